/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the parsers for reservation data from SCSI and NVMe targets with complete, truncated
 * and malformed input. Also tests the discovery of a device's paths in a fake sysfs tree.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "fence/fencer/reservation/reservation.h"

/* ---- what targets send ---- */

static void full_status(void **state)
{
	uint8_t d[256] = {0, 0, 0, 9, 0, 0, 0, 24 + 8 + 24};
	struct rf_pr_state look;

	(void)state;
	d[8 + 7] = 0x11;
	d[8 + 12] = 1;
	d[8 + 13] = 5;
	d[8 + 23] = 8;
	d[8 + 32 + 7] = 0x22;
	assert_int_equal(rf_pr_parse_full_status(d, sizeof(d), &look), 0);
	assert_int_equal(look.count, 2);
	assert_true(look.is_reserved);
	assert_int_equal(look.holder, 0x11);
	assert_int_equal(look.key[1], 0x22);
	assert_int_equal(look.type, 5);
	for (size_t n = 0; n < 64; n++)
		assert_int_equal(rf_pr_parse_full_status(d, n, &look), -EPROTO);
	d[8 + 20] = 0xff; /* a transport id of 4 GiB */
	assert_int_equal(rf_pr_parse_full_status(d, sizeof(d), &look), -EPROTO);
}

static void keys_and_holder(void **state)
{
	uint8_t k[24] = {0, 0, 0, 1, 0, 0, 0, 16}, h[24] = {0, 0, 0, 1, 0, 0, 0, 16};
	struct rf_pr_state look;

	(void)state;
	k[15] = 1;
	k[23] = 2;
	h[15] = 2;
	h[21] = 5;
	assert_int_equal(rf_pr_parse_keys(k, sizeof(k), &look), 0);
	assert_int_equal(rf_pr_parse_holder(h, sizeof(h), &look), 0);
	assert_int_equal(look.count, 2);
	assert_int_equal(look.holder, 2);
	assert_int_equal(look.type, 5);
	assert_int_equal(rf_pr_parse_keys(k, 23, &look), -EPROTO);
	assert_int_equal(rf_pr_parse_holder(h, 23, &look), -EPROTO);
	k[4] = 0xff; /* a list of 4 GiB */
	assert_int_equal(rf_pr_parse_keys(k, sizeof(k), &look), -EPROTO);
	h[4] = 0xff;
	assert_int_equal(rf_pr_parse_holder(h, sizeof(h), &look), -EPROTO);
	h[4] = 0;
	h[7] = 0;
	assert_int_equal(rf_pr_parse_holder(h, 8, &look), 0);
	assert_false(look.is_reserved);
	h[7] = 8;
	assert_int_equal(rf_pr_parse_holder(h, sizeof(h), &look), -EPROTO);
}

static void nvme_report(void **state)
{
	uint8_t d[72] = {7, 0, 0, 0, 3, 2, 0};
	struct rf_pr_state look;

	(void)state;
	d[24 + 2] = 1;
	d[24 + 16] = 0x11;
	d[48 + 16] = 0x22;
	assert_int_equal(rf_pr_parse_nvme(d, sizeof(d), false, &look), 0);
	assert_int_equal(look.count, 2);
	assert_int_equal(look.holder, 0x11);
	assert_int_equal(look.type, RF_PR_REGISTRANTS_ONLY);
	assert_int_equal(rf_pr_parse_nvme(d, 71, false, &look), -EPROTO);
	assert_int_equal(rf_pr_parse_nvme(d, 8, false, &look), -EPROTO);
	d[6] = 0xff;
	assert_int_equal(rf_pr_parse_nvme(d, sizeof(d), false, &look), -EPROTO);
}

static void nvme_extended_report(void **state)
{
	uint8_t d[3 * 64] = {7, 0, 0, 0, 3, 2, 0};
	struct rf_pr_state look;

	(void)state;
	d[64 + 8] = 0x11;
	d[128 + 2] = 1;
	d[128 + 8] = 0x22;
	memset(d + 128 + 16, 0xee, 16); /* the host's identifier */
	assert_int_equal(rf_pr_parse_nvme(d, sizeof(d), true, &look), 0);
	assert_int_equal(look.count, 2);
	assert_int_equal(look.key[0], 0x11);
	assert_int_equal(look.holder, 0x22);
	for (size_t n = 0; n < sizeof(d); n++)
		assert_int_equal(rf_pr_parse_nvme(d, n, true, &look), -EPROTO);
}

/* ---- what the kernel returns ---- */

static void status_of_ioctls(void **state)
{
	static const struct {
		int r, error;
		enum rf_pr_status status;
	} seen[] = {
		{0, 0, RF_PR_OK},
		{0x83, 0, RF_PR_CONFLICT}, /* Linux 6.1 */
		{0x4083, 0, RF_PR_CONFLICT},
		{0x18, 0, RF_PR_CONFLICT},
		{0x4001, 0, RF_PR_UNSUPPORTED},
		{0x4002, 0, RF_PR_UNSUPPORTED},
		{2, 0, RF_PR_AMBIGUOUS}, /* any error, may have happened */
		{0x371, 0, RF_PR_FAILED},
		{0x10000, 0, RF_PR_FAILED},
		{0xe0000, 0, RF_PR_FAILED},
		{-1, EINVAL, RF_PR_UNSUPPORTED},
		{-1, EOPNOTSUPP, RF_PR_UNSUPPORTED},
		{-1, EIO, RF_PR_FAILED},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(seen) / sizeof(*seen); i++)
		assert_int_equal(rf_pr_decode_nvme_status(seen[i].r, seen[i].error),
				 seen[i].status);
}

/* Fixed format, as disks send it. */
static enum rf_pr_status sense(uint8_t format, uint8_t key, uint8_t asc)
{
	const uint8_t fixed[18] = {format, 0, key, [12] = asc};
	const uint8_t descriptors[8] = {format, key, asc};

	return format < 0x72 ? rf_pr_decode_scsi_status(0, 2, fixed, sizeof(fixed))
			     : rf_pr_decode_scsi_status(0, 2, descriptors, sizeof(descriptors));
}

static void status_of_scsi_commands(void **state)
{
	const uint8_t attention[18] = {0x70, 0, 6};

	(void)state;
	assert_int_equal(rf_pr_decode_scsi_status(0, 0, NULL, 0), RF_PR_OK);
	assert_int_equal(rf_pr_decode_scsi_status(0, 0x18, NULL, 0), RF_PR_CONFLICT);
	assert_int_equal(rf_pr_decode_scsi_status(7, 0x18, NULL, 0), RF_PR_CONFLICT);
	assert_int_equal(rf_pr_decode_scsi_status(3, 0, NULL, 0), RF_PR_FAILED); /* timed out */
	assert_int_equal(rf_pr_decode_scsi_status(0xe, 0, NULL, 0), RF_PR_FAILED);
	assert_int_equal(rf_pr_decode_scsi_status(0, 0x08, NULL, 0),
			 RF_PR_ATTENTION); /* busy */
	assert_int_equal(rf_pr_decode_scsi_status(0, 0x40, NULL, 0),
			 RF_PR_AMBIGUOUS); /* aborted */
	for (uint8_t format = 0x70; format <= 0x72; format += 2) {
		assert_int_equal(sense(format, 6, 0x2a), RF_PR_ATTENTION);
		assert_int_equal(sense(format, 5, 0x20), RF_PR_UNSUPPORTED);
		assert_int_equal(sense(format, 5, 0x24), RF_PR_UNSUPPORTED);
		assert_int_equal(sense(format, 5, 0x25),
				 RF_PR_AMBIGUOUS); /* no such unit: yet */
		assert_int_equal(sense(format, 2, 0x08), RF_PR_AMBIGUOUS);
		assert_int_equal(sense(format, 1, 0), RF_PR_OK);            /* recovered */
		assert_int_equal(sense(format + 1, 4, 0), RF_PR_ATTENTION); /* deferred */
	}
	assert_int_equal(rf_pr_decode_scsi_status(0, 2, NULL, 0), RF_PR_AMBIGUOUS);
	assert_int_equal(rf_pr_decode_scsi_status(0, 2, attention, 12),
			 RF_PR_AMBIGUOUS); /* cut off */
}

static void errors_are_described(void **state)
{
	const uint8_t fixed[18] = {0x70, 0, 2, [12] = 0x04, 0x0b};
	const uint8_t descriptors[8] = {0x72, 5, 0x55, 0x04};
	char text[RF_PR_ERROR_BYTES];

	(void)state;
	rf_pr_describe_scsi_status(0, 2, fixed, sizeof(fixed), text, sizeof(text));
	assert_string_equal(
		text,
		"sense key 0x2 (Not Ready), ASC/ASCQ 0x04/0x0b (target port in standby state)");
	rf_pr_describe_scsi_status(0, 2, descriptors, sizeof(descriptors), text, sizeof(text));
	assert_string_equal(text, "sense key 0x5 (Illegal Request), ASC/ASCQ 0x55/0x04 "
				  "(insufficient registration resources)");
	rf_pr_describe_scsi_status(0, 2, fixed, 13, text, sizeof(text));
	assert_string_equal(text, "SCSI status 0x02 (CHECK CONDITION)");
	rf_pr_describe_scsi_status(0, 0x7e, NULL, 0, text, sizeof(text));
	assert_string_equal(text, "SCSI status 0x7e (unknown)");
	rf_pr_describe_scsi_status(3, 0, NULL, 0, text, sizeof(text));
	assert_string_equal(text, "path or transport error, host status 0x03 (DID_TIME_OUT)");
	rf_pr_describe_nvme_status(0x4302, text, sizeof(text));
	assert_string_equal(text, "NVMe status 0x302 (Asymmetric Access Inaccessible)");
	rf_pr_describe_nvme_status(0x10000, text, sizeof(text));
	assert_string_equal(text, "path or transport error");
	rf_pr_describe_nvme_status(2, text, sizeof(text));
	assert_string_equal(text, "Input/output error");
}

/* ---- paths, in a sysfs made of files ---- */

static char sysfs[64];

__attribute__((format(printf, 2, 3))) static void put(const char *text, const char *fmt, ...)
{
	char path[256], *p;
	va_list ap;
	FILE *f;

	snprintf(path, sizeof(path), "%s/", sysfs);
	va_start(ap, fmt);
	vsnprintf(path + strlen(path), sizeof(path) - strlen(path), fmt, ap);
	va_end(ap);
	for (p = path + strlen(sysfs) + 1; (p = strchr(p, '/')); *p++ = '/') {
		*p = 0;
		mkdir(path, 0700);
	}
	f = fopen(path, "w");
	assert_non_null(f);
	fputs(text, f);
	fclose(f);
}

static void put_disk(const char *dir, const char *name, unsigned minor)
{
	char text[64];

	snprintf(text, sizeof(text), "MAJOR=8\nMINOR=%u\nDEVNAME=%s\nDEVTYPE=disk\n", minor,
		 name);
	put(text, "%s/uevent", dir);
	snprintf(text, sizeof(text), "8:%u\n", minor);
	put(text, "%s/dev", dir);
	put("42\n", "%s/diskseq", dir);
}

static int find(unsigned major, unsigned minor, struct rf_pr_blockdev *node)
{
	char err[160] = "";
	int n = rf_pr_find_blockdevs(sysfs, major, minor, node, err, sizeof(err));

	assert_true(n > 0 || *err);
	return n;
}

static void put_alike(const char *name, unsigned minor, const char *wwid)
{
	char dir[32];

	snprintf(dir, sizeof(dir), "block/%s", name);
	put_disk(dir, name, minor);
	put(wwid, "%s/device/wwid", dir);
}

static void paths_of_a_device(void **state)
{
	struct rf_pr_blockdev node[RF_PR_PATHS_MAX];
	char command[96];

	(void)state;
	snprintf(sysfs, sizeof(sysfs), "/tmp/rf-sysfs-XXXXXX");
	assert_non_null(mkdtemp(sysfs));
	put_disk("dev/block/8:0", "sda", 0);
	put("1\n", "dev/block/8:1/partition");
	put_disk("dev/block/253:0/slaves/sdb", "sdb", 16);
	put_disk("dev/block/253:0/slaves/sdc", "sdc", 32);
	put("mpath-360014\n", "dev/block/253:0/dm/uuid");
	put("253:0\n", "dev/block/253:0/dev");
	put("LVM-abc\n", "dev/block/253:1/dm/uuid");
	put("mpath-360014\n", "dev/block/253:1/slaves/dm-0/dm/uuid");
	put_disk("dev/block/253:1/slaves/dm-0/slaves/sdb", "sdb", 16);
	put("LVM-two\n", "dev/block/253:2/dm/uuid");
	put_disk("dev/block/253:2/slaves/sdb", "sdb", 16);
	put_disk("dev/block/253:2/slaves/sdd", "sdd", 48);
	put_disk("dev/block/8:64", "../../etc", 64);
	put_disk("dev/block/259:0", "nvme0n1", 0);
	put_disk("dev/block/253:3/slaves/sdb", "sdb", 16);
	put("running\n", "dev/block/253:3/slaves/sdb/device/state");
	put_disk("dev/block/253:4/slaves/sdc", "sdc", 32);
	put("blocked\n", "dev/block/253:4/slaves/sdc/device/state");
	put("mpath-1\n", "dev/block/253:3/dm/uuid");
	put("mpath-1\n", "dev/block/253:4/dm/uuid");

	assert_int_equal(find(8, 0, node), 1);
	assert_string_equal(node[0].name, "sda");
	assert_int_equal(node[0].diskseq, 42);
	assert_int_equal(find(8, 1, node), -EINVAL);
	assert_int_equal(find(253, 0, node), 2);
	assert_int_equal(node[0].minor + node[1].minor, 48);
	assert_int_equal(find(253, 1, node), 1);
	assert_string_equal(node[0].name, "sdb");
	assert_int_equal(find(253, 2, node), -EINVAL);
	assert_int_equal(find(8, 64, node), -ENODEV);
	assert_int_equal(find(8, 99, node), -ENODEV);
	assert_int_equal(find(259, 0, node), 1);
	assert_true(node[0].is_nvme);
	assert_int_equal(find(253, 3, node), 1);
	assert_false(node[0].is_offline);
	assert_int_equal(find(253, 4, node), 1); /* a path it is */
	assert_true(node[0].is_offline);
	put_alike("sdb", 16, "naa.60014\n");
	put_alike("sdc", 32, "naa.60014\n");
	put_alike("sdd", 48, "naa.60015\n");
	put_alike("sde", 64, "naa.60014\n");
	put_disk("block/sdf", "sdf", 80); /* says nothing of itself */
	assert_int_equal(find(253, 0, node), 2);
	assert_int_equal(rf_pr_find_same_wwid(sysfs, "naa.60014", node, 2), 3);
	assert_string_equal(node[2].name, "sde");
	assert_int_equal(node[2].map, 0);
	/* The paths are also found after dev_loss_tmo has emptied the multipath device. */
	assert_int_equal(rf_pr_find_same_wwid(sysfs, "naa.60014", node, 0), 3);
	assert_int_equal(rf_pr_find_same_wwid(sysfs, "", node, 0), 0);
	/* A path of another multipath device is not new. */
	put("mpath-other\n", "block/sde/holders/dm-9/dm/uuid");
	assert_int_equal(rf_pr_find_same_wwid(sysfs, "naa.60014", node, 0), 2);
	snprintf(command, sizeof(command), "rm -r %s", sysfs);
	assert_int_equal(system(command), 0);
}

static void disks_that_appear(void **state)
{
#define EVENT(action, type, name)                                                        \
	action "@/devices/x/" name "\0ACTION=" action "\0SUBSYSTEM=block\0DEVNAME=" name \
	       "\0DEVTYPE=" type "\0SEQNUM=7"
	static const char disk[] = EVENT("add", "disk", "sdb");
	static const char part[] = EVENT("add", "partition", "sdb1");
	static const char gone[] = EVENT("remove", "disk", "sdb");
	static const char other[] = EVENT("add", "disk", "dm-1");

	(void)state;
	assert_true(rf_pr_is_new_disk_event(disk, sizeof(disk)));
	assert_false(rf_pr_is_new_disk_event(disk, sizeof(disk) - 20)); /* cut off */
	assert_false(rf_pr_is_new_disk_event(part, sizeof(part)));
	assert_false(rf_pr_is_new_disk_event(gone, sizeof(gone)));
	assert_false(rf_pr_is_new_disk_event(other, sizeof(other)));
	assert_false(rf_pr_is_new_disk_event("", 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(full_status),
		cmocka_unit_test(keys_and_holder),
		cmocka_unit_test(nvme_report),
		cmocka_unit_test(nvme_extended_report),
		cmocka_unit_test(status_of_ioctls),
		cmocka_unit_test(status_of_scsi_commands),
		cmocka_unit_test(paths_of_a_device),
		cmocka_unit_test(disks_that_appear),
		cmocka_unit_test(errors_are_described),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
