/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects that this virtual machine was restored from a memory snapshot. See vmgen.h. */
#include <endian.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "uevents.h"
#include "vmgen.h"

/*
 * This layout is from the kernel's include/uapi/linux/vmclock-abi.h. All fields are
 * little-endian.
 */
#define PAGE_BYTES 4096u
#define VMCLOCK_MAGIC 0x4b4c4356u
#define OFFSET_MAGIC 0
#define OFFSET_FLAGS 24
#define OFFSET_GENERATION 104
#define HAS_GENERATION (1ull << 8)

/*
 * Reads a field with a single aligned load, so that a concurrent update by the hypervisor
 * yields either the old or the new value.
 */
static uint64_t read_page_u64(const volatile uint8_t *page, unsigned at)
{
	return le64toh(*(const volatile uint64_t *)(const volatile void *)(page + at));
}

static bool has_generation_counter(const volatile uint8_t *page)
{
	return (uint32_t)read_page_u64(page, OFFSET_MAGIC) == VMCLOCK_MAGIC &&
	       read_page_u64(page, OFFSET_FLAGS) & HAS_GENERATION;
}

static const volatile uint8_t *map_vmclock(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	void *page = MAP_FAILED;
	uint8_t byte;

	/* Check that the file covers a whole page, because access beyond its end would fault.
	 */
	if (fd >= 0 && pread(fd, &byte, 1, PAGE_BYTES - 1) == 1)
		page = mmap(NULL, PAGE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
	if (fd >= 0)
		close(fd);
	if (page == MAP_FAILED)
		return NULL;
	if (has_generation_counter(page))
		return page;
	munmap(page, PAGE_BYTES);
	return NULL;
}

void rf_vmgen_open(struct rf_vmgen *v, const char *clock)
{
	v->page = map_vmclock(clock);
	v->initial_generation = v->page ? read_page_u64(v->page, OFFSET_GENERATION) : 0;
	v->uevent_fd = rf_uevents_open();
}

void rf_vmgen_close(struct rf_vmgen *v)
{
	if (v->page)
		munmap((void *)v->page, PAGE_BYTES);
	if (v->uevent_fd >= 0)
		close(v->uevent_fd);
	v->page = NULL;
	v->uevent_fd = -1;
}

bool rf_vmgen_has_changed(const struct rf_vmgen *v)
{
	return v->page && read_page_u64(v->page, OFFSET_GENERATION) != v->initial_generation;
}

static bool is_vmgenid_event(const char *event, size_t bytes)
{
	return rf_uevent_contains(event, bytes, "NEW_VMGENID=1", true);
}

bool rf_vmgen_drain_uevents(const struct rf_vmgen *v)
{
	/*
	 * Do not treat an overflow of the uevent socket as a restore of the virtual machine. If
	 * a restore event was lost, the VMClock generation counter may still reveal the
	 * restore.
	 */
	return rf_uevents_drain(v->uevent_fd, is_vmgenid_event, false);
}
