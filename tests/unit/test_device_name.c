/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that the IDs which the kernel, udev and multipath give to one device are recognized as
 * equal.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/sys/block.h"

static const struct {
	const char *a, *b;
	bool same;
} pairs[] = {
	{"naa.60014054a3b7d5e8f1c4a2b9d0e6f718", "mpath-360014054a3b7d5e8f1c4a2b9d0e6f718",
	 true},
	{"naa.60014054a3b7d5e8f1c4a2b9d0e6f718", "mpath-360014054a3b7d5e8f1c4a2b9d0e6f719",
	 false},
	{"eui.0025385b71b0c4d2", "mpath-20025385b71b0c4d2", true},
	{"eui.0025385b71b0c4d2", "mpath-eui.0025385b71b0c4d2", true}, /* NVMe */
	{"eui.0025385b71b0c4d2", "mpath-30025385b71b0c4d2", false},
	{"t10.ATA_____QEMU_HARDDISK___________________________QM00001",
	 "mpath-1ATA_QEMU_HARDDISK_QM00001", true},
	{"naa.6001405-p2", "part2-mpath-36001405", true},
	{"naa.6001405-p2", "mpath-36001405-p2", true},
	{"naa.6001405-p2", "part1-mpath-36001405", false},
	{"naa.6001405-p2", "naa.6001405", false},
	{"mpath-36001405", "mpath-36001405", true},
	{"LVM-abc", "LVM-abc", true},
	{"LVM-abc", "LVM-abd", false},
	{"uuid.0f3c-4711", "mpath-uuid.0f3c-4711", true},
};

static void names_of_one_device(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		if (rf_device_ids_equal(pairs[i].a, pairs[i].b) != pairs[i].same ||
		    rf_device_ids_equal(pairs[i].b, pairs[i].a) != pairs[i].same)
			fail_msg("%s and %s", pairs[i].a, pairs[i].b);
}

/* A target that gives its unit four names: the kernel takes the longest, udev the NAA. */
static void all_names_of_page_83(void **state)
{
	static const uint8_t page[] = {
		0,   0x83, 0,   66, 1,    0x03, 0,   8,   0x50, 0x01, 0x40, 0x5a, 1,
		2,   3,    4, /* NAA */
		2,   0x01, 0,   12, 'L',  'I',  'O', ' ', ' ',  ' ',  ' ',  ' ',  'd',
		'i', 's',  'k', 1,  0x02, 0,    8,   0,   0x25, 0x38, 0x5b, 1,    2,
		3,   4,                                        /* EUI-64 */
		2,   0x00, 0,   5,  'q',  'u',  'o', 'r', '1', /* the vendor's */
		1,   0x13, 0,   8,  0x50, 0,    0,   0,   0,    0,    0,    1, /* NAA of the
										  port */
	};
	static const char model[] = "LIO-ORG quorum          ";
	size_t n = sizeof(page);

	(void)state;
	assert_true(rf_device_page83_has_id(page, n, model, "mpath-35001405a01020304"));
	assert_true(rf_device_page83_has_id(page, n, model, "naa.5001405a01020304"));
	assert_true(rf_device_page83_has_id(page, n, model, "eui.0025385b01020304"));
	assert_true(rf_device_page83_has_id(page, n, model, "mpath-1LIO_disk"));
	assert_true(rf_device_page83_has_id(page, n, model, "mpath-0LIO-ORG_quorum_quor1"));
	assert_false(rf_device_page83_has_id(page, n, model, "naa.5000000000000001"));
	assert_false(rf_device_page83_has_id(page, n, model, "naa.5001405a01020305"));
	for (n = 0; n < 16; n++) /* cut short */
		assert_false(rf_device_page83_has_id(page, n, model, "naa.5001405a01020304"));
}

static char sysfs[] = "/tmp/rf-device-name-XXXXXX";

int __wrap_fstat(int fd, struct stat *st);
int __real_rf_block_find(struct rf_block *block, const char *root, dev_t number);
int __wrap_rf_block_find(struct rf_block *block, const char *root, dev_t number);

/* The descriptor is the minor number of a virtio disk in `sysfs`. */
int __wrap_fstat(int fd, struct stat *st)
{
	*st = (struct stat){.st_mode = S_IFBLK, .st_rdev = makedev(254, (unsigned)fd)};
	return 0;
}

int __wrap_rf_block_find(struct rf_block *block, const char *root, dev_t number)
{
	(void)root;
	return __real_rf_block_find(block, sysfs, number);
}

/* The serial number is an attribute of the disk (serial_show() in drivers/block/virtio_blk.c).
 */
static void partition_of_virtio_disk(void **state)
{
	char command[512], id[RF_DEVICE_ID_BYTES];

	(void)state;
	assert_non_null(mkdtemp(sysfs));
	snprintf(command, sizeof(command),
		 "cd %s && mkdir -p dev/block vda/vda2 && printf quorum >vda/serial && "
		 "echo 2 >vda/vda2/partition && ln -s ../../vda dev/block/254:0 && "
		 "ln -s ../../vda/vda2 dev/block/254:2",
		 sysfs);
	assert_int_equal(system(command), 0);
	rf_device_id(id, 0);
	assert_string_equal(id, "quorum");
	rf_device_id(id, 2);
	assert_string_equal(id, "quorum-p2");
	assert_false(rf_device_has_id(2, id, "other-p2"));
	snprintf(command, sizeof(command), "rm -r %s", sysfs);
	assert_int_equal(system(command), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_of_one_device),
		cmocka_unit_test(all_names_of_page_83),
		cmocka_unit_test(partition_of_virtio_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
