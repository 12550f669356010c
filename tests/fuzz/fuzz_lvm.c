/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the parsers that read a shared VG: the records on the lvmlock LV, and LVM's label and
 * metadata on a PV. The input is the content of the device.
 */
#include <endian.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/codec.h"
#include "fuzz.h"
#include "tools/lvm/devices.h"

#define VG_ID "0123456789abcdef0123456789abcdef"
#define DEVICE_BYTES 8192u

static uint8_t device[DEVICE_BYTES];

int __wrap_lvm_read_direct(const char *path, uint64_t offset, void *out, size_t bytes);
void __wrap_syslog(int priority, const char *format, ...);

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}

int __wrap_lvm_read_direct(const char *path, uint64_t offset, void *out, size_t bytes)
{
	(void)path;
	if (offset > DEVICE_BYTES || bytes > DEVICE_BYTES - offset)
		return -EMSGSIZE;
	memcpy(out, device + offset, bytes);
	return 0;
}

/* Formats the message, so that the sanitizer checks the strings that come from the device. */
void __wrap_syslog(int priority, const char *format, ...)
{
	char text[1024];
	va_list ap;

	(void)priority;
	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
}

/* Checks that a record is accepted only with its kind, and never after a change of one byte. */
static void check_record(enum lvm_record_kind kind, uint8_t position)
{
	const struct sl_location at = {.path = "lvmlock"};
	const size_t checked_bytes = offsetof(struct lvm_record, crc);
	const uint32_t crc = htole32(rf_crc32c(device, checked_bytes));
	struct lvm_record record;

	if (lvm_record_read(&at, kind, &record) == 0)
		rf_assert(record.crc == crc);
	memcpy(device + checked_bytes, &crc, sizeof(crc));
	if (lvm_record_read(&at, kind, &record) != 0)
		return;
	rf_assert(le32toh(record.magic) == kind && le32toh(record.version) == 1);
	rf_assert(!memcmp(&record, device, sizeof(record)));
	device[position % sizeof(record)] ^= 1;
	rf_assert(lvm_record_read(&at, kind, &record) != 0);
}

/* Checks that only a passed check leaves a proof, and that a new header invalidates it. */
static void check_metadata(void)
{
	static char paths[1][256] = {"pv"};
	const struct ringfence_pool_info pool = {.name = "pool", .devices = 1, .device = paths};
	const struct lvm_id vg = {VG_ID};
	struct lvm_pv_proof proof = {0};
	bool has_passed = lvm_pv_check(&pool, "vg", &vg, &proof) == 0;

	rf_assert(lvm_pv_proof_is_current(&proof) == has_passed);
	if (!has_passed)
		return;
	device[proof.offset] ^= 1;
	rf_assert(!lvm_pv_proof_is_current(&proof));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct feed f = {data, size, 0};
	uint8_t choice = feed_u8(&f), position = feed_u8(&f);

	feed_bytes(&f, device, sizeof(device));
	if (choice % 3 == 2)
		check_metadata();
	else
		check_record(choice % 3 ? LVM_RECORD_RESOURCE : LVM_RECORD_LOCKSPACE, position);
	return 0;
}
