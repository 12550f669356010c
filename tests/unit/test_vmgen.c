/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the detection of a restored virtual machine through the VMClock page (the kernel's
 * include/uapi/linux/vmclock-abi.h) and through uevents.
 */
#include <endian.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/vmgen.h"

#define PAGE_BYTES 4096u
#define VMCLOCK_MAGIC 0x4b4c4356u
#define VMCLOCK_FLAG_VM_GEN_COUNTER_PRESENT (1ull << 8)

static char path[] = "/tmp/rf-vmgen.XXXXXX";
static struct {
	uint32_t magic, size;
	uint16_t version;
	uint8_t counter_id, time_type;
	uint32_t seq_count;
	uint64_t disruption_marker, flags;
	uint8_t pad[2], clock_status, smearing_hint;
	uint16_t tai_offset_sec;
	uint8_t leap_indicator, counter_period_shift;
	uint64_t counter[4], time[4];
	uint64_t vm_generation_counter;
	uint8_t rest[PAGE_BYTES - 112];
} *page;

static int page_of_the_hypervisor(void **state)
{
	int fd = mkstemp(path);

	(void)state;
	assert_int_equal(sizeof(*page), PAGE_BYTES);
	assert_int_equal(ftruncate(fd, PAGE_BYTES), 0);
	page = mmap(NULL, PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	page->magic = htole32(VMCLOCK_MAGIC);
	page->version = htole16(1);
	page->flags = htole64(VMCLOCK_FLAG_VM_GEN_COUNTER_PRESENT);
	page->vm_generation_counter = htole64(7);
	return 0;
}

static int page_is_gone(void **state)
{
	(void)state;
	munmap(page, PAGE_BYTES);
	unlink(path);
	strcpy(path + strlen(path) - 6, "XXXXXX");
	return 0;
}

static void counter_detects_rollback(void **state)
{
	struct rf_vmgen v;

	(void)state;
	rf_vmgen_open(&v, path);
	assert_false(rf_vmgen_has_changed(&v));
	page->disruption_marker++; /* a live migration: nothing is lost by it */
	page->seq_count += 2;
	assert_false(rf_vmgen_has_changed(&v));
	page->vm_generation_counter = htole64(6); /* another one, not a later one */
	assert_true(rf_vmgen_has_changed(&v));
	rf_vmgen_close(&v);
	assert_false(rf_vmgen_has_changed(&v));
}

/* An older hypervisor leaves the field to chance; another file may lie there. */
static void no_counter_detects_nothing(void **state)
{
	struct rf_vmgen v;

	(void)state;
	page->flags = 0;
	rf_vmgen_open(&v, path);
	page->vm_generation_counter++;
	assert_false(rf_vmgen_has_changed(&v));
	rf_vmgen_close(&v);
	page->flags = htole64(VMCLOCK_FLAG_VM_GEN_COUNTER_PRESENT);
	page->magic = 0;
	rf_vmgen_open(&v, path);
	assert_null(v.page);
	rf_vmgen_close(&v);
	assert_int_equal(truncate(path, 100), 0);
	rf_vmgen_open(&v, path);
	assert_null(v.page);
	rf_vmgen_close(&v);
	rf_vmgen_open(&v, "/nowhere/vmclock0");
	assert_null(v.page);
	rf_vmgen_close(&v);
}

static void uevent_detects_rollback(void **state)
{
	static const char other[] = "change@/devices/virtual/block/loop0\0ACTION=change\0"
				    "XNEW_VMGENID=1\0NEW_VMGENID=10\0SEQNUM=4";
	static const char ours[] = "change@/devices/LNXSYSTM:00/VMGENCTR:00\0ACTION=change\0"
				   "SUBSYSTEM=acpi\0NEW_VMGENID=1\0SEQNUM=5";
	struct rf_vmgen v = {.page = NULL};
	int pair[2];

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair), 0);
	v.uevent_fd = pair[0];
	assert_false(rf_vmgen_drain_uevents(&v));
	assert_int_equal(send(pair[1], other, sizeof(other), 0), sizeof(other));
	assert_false(rf_vmgen_drain_uevents(&v));
	assert_int_equal(send(pair[1], ours, sizeof(ours), 0), sizeof(ours));
	assert_int_equal(send(pair[1], other, sizeof(other), 0), sizeof(other));
	assert_true(rf_vmgen_drain_uevents(&v));
	assert_false(rf_vmgen_drain_uevents(&v));
	close(pair[1]);
	rf_vmgen_close(&v);
}

/* On this kernel; that it says something cannot be made to happen. */
static void uevent_socket_opens(void **state)
{
	struct rf_vmgen v;

	(void)state;
	rf_vmgen_open(&v, "/nowhere/vmclock0");
	assert_true(v.uevent_fd >= 0);
	assert_false(rf_vmgen_drain_uevents(&v));
	rf_vmgen_close(&v);
}

int main(void)
{
#define PAGED(test) cmocka_unit_test_setup_teardown(test, page_of_the_hypervisor, page_is_gone)
	const struct CMUnitTest tests[] = {
		PAGED(counter_detects_rollback),
		PAGED(no_counter_detects_nothing),
		cmocka_unit_test(uevent_detects_rollback),
		cmocka_unit_test(uevent_socket_opens),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
