/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Probes devices with libblkid. See content.h. */
#include <blkid.h>
#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "content.h"

/* `ringfence setup service --copy` sets this label and a node ID until it has finished. */
#define COPY_LABEL "rf-copy-"

/* These values are from Documentation/filesystems/ext4/super.rst in the kernel. */
#define EXT4_SUPER_AT 1024u
#define EXT4_MOUNT_COUNT_AT 0x34u /* The maximum count follows in the upper half. */
#define EXT4_MAGIC_AT 0x38u       /* The state follows in the upper half. */
#define EXT4_LAST_CHECK_AT 0x40u
#define EXT4_CHECK_INTERVAL_AT 0x44u
#define EXT4_INCOMPAT_AT 0x60u
#define EXT4_RO_COMPAT_AT 0x64u
#define EXT4_LAST_ORPHAN_AT 0xe8u
#define EXT4_ERROR_COUNT_AT 0x194u
#define EXT4_STATE_CLEAN 1u
#define EXT4_INCOMPAT_RECOVER 0x4u
#define EXT4_RO_COMPAT_ORPHAN_PRESENT 0x10000u

static uint32_t read_ext4_field(const uint32_t *head, unsigned offset)
{
	return le32toh(head[(EXT4_SUPER_AT + offset) / sizeof(*head)]);
}

/*
 * The journal can hold the record of an error, so an unclean filesystem always gets its check.
 * tune2fs(8) sets the count and the interval of the periodic checks.
 */
static bool needs_ext4_check(const uint32_t *head)
{
	const uint32_t counts = read_ext4_field(head, EXT4_MOUNT_COUNT_AT);
	const uint32_t interval = read_ext4_field(head, EXT4_CHECK_INTERVAL_AT);
	const uint32_t age = (uint32_t)time(NULL) - read_ext4_field(head, EXT4_LAST_CHECK_AT);
	const int16_t max_count = (int16_t)(counts >> 16);

	return read_ext4_field(head, EXT4_MAGIC_AT) >> 16 != EXT4_STATE_CLEAN ||
	       read_ext4_field(head, EXT4_INCOMPAT_AT) & EXT4_INCOMPAT_RECOVER ||
	       read_ext4_field(head, EXT4_RO_COMPAT_AT) & EXT4_RO_COMPAT_ORPHAN_PRESENT ||
	       read_ext4_field(head, EXT4_LAST_ORPHAN_AT) ||
	       read_ext4_field(head, EXT4_ERROR_COUNT_AT) ||
	       (max_count > 0 && (int)(counts & 0xffff) >= max_count) ||
	       (interval && age >= interval);
}

static const char *get_probe_value(blkid_probe probe, const char *name)
{
	const char *value;

	return blkid_probe_lookup_value(probe, name, &value, NULL) ? "" : value;
}

/* Probes for ext4 and XFS first, because all types need many more reads. */
static int run_probes(blkid_probe probe)
{
	int rc;

	blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL);
	blkid_probe_filter_superblocks_type(probe, BLKID_FLTR_ONLYIN,
					    (char *[]){"ext4", "xfs", NULL});
	rc = blkid_do_safeprobe(probe);
	if (rc != 1)
		return rc;
	blkid_probe_reset_superblocks_filter(probe);
	blkid_probe_enable_partitions(probe, 1);
	return blkid_do_safeprobe(probe);
}

#define reject_content(text, ...) step_report(text, RF_STEP_FAILED_EVERYWHERE, __VA_ARGS__)

static enum rf_step_result check_probe_result(blkid_probe probe, const char *device, char *text)
{
	const char *type = get_probe_value(probe, "TYPE");
	const char *label = get_probe_value(probe, "LABEL");
	const size_t n = strlen(COPY_LABEL);

	if (!strncmp(label, COPY_LABEL, n) && isdigit((unsigned char)label[n]))
		return reject_content(text,
				      "The copy to %s is incomplete. Run ringfence setup again "
				      "with --copy on node %s.",
				      device, label + n);
	if (!strcmp(type, "ext4") || !strcmp(type, "xfs"))
		return rf_steps_rehearse_type(type, text);
	if (!strcmp(type, "LVM2_member"))
		return reject_content(text,
				      "%s belongs to an LVM volume group. Run ringfence setup "
				      "again with --vg.",
				      device);
	if (*type)
		return reject_content(
			text, "%s contains %s, which is not supported. Use ext4 or xfs.",
			device, type);
	if (*get_probe_value(probe, "PTTYPE"))
		return reject_content(
			text,
			"%s has a partition table (%s), but a service mounts only "
			"whole devices and logical volumes. Do not erase it. See "
			"ringfence-services(7).",
			device, get_probe_value(probe, "PTTYPE"));
	return reject_content(
		text,
		"No filesystem was found on %s. If the device is new, run ringfence "
		"setup again with --mkfs.",
		device);
}

enum rf_step_result step_content_probe(const char *device, struct step_content *c,
				       char text[RF_STEP_TEXT_BYTES])
{
	const int fd = open(device, O_RDONLY | O_CLOEXEC);
	blkid_probe probe = blkid_new_probe();
	enum rf_step_result result;
	uint32_t head[1024];
	int rc = -1;

	if (fd >= 0 && probe && !blkid_probe_set_device(probe, fd, 0, 0) &&
	    pread(fd, head, sizeof(head), 0) == sizeof(head))
		rc = run_probes(probe);
	if (rc == -2)
		result = reject_content(
			text, "%s has several signatures. List them with `wipefs %s`.", device,
			device);
	else if (rc < 0)
		result = step_fail(text,
				   "Failed to read %s. Check the storage paths of this host.",
				   device);
	else
		result = check_probe_result(probe, device, text);
	if (!result) {
		snprintf(c->type, sizeof(c->type), "%s", get_probe_value(probe, "TYPE"));
		/* XFS checks and replays its log when it is mounted (fsck.xfs(8)). */
		c->needs_check = !strcmp(c->type, "ext4") && needs_ext4_check(head);
	}
	blkid_free_probe(probe);
	if (fd >= 0)
		close(fd);
	return result;
}

/* mkfs and the repair programs open a device exclusively. A move would fail their writes. */
static bool is_device_claimed(const char *device)
{
	const int fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd < 0)
		return errno == EBUSY;
	close(fd);
	return false;
}

enum rf_step_result step_content_check(const char *device, const struct step_content *c,
				       char text[RF_STEP_TEXT_BYTES])
{
	struct step_output out;
	int status;

	if (is_device_claimed(device))
		return reject_content(
			text,
			"%s is in use by another program, such as mkfs or a repair. "
			"Wait until it has finished.",
			device);
	if (!c->needs_check)
		return RF_STEP_OK;
	status = step_run(STEP_ARGV("e2fsck", "-p", device), 0, &out);
	fprintf(stderr, "e2fsck: %s%s%s\n", out.output, *out.errors ? " " : "", out.errors);
	/* The exit codes 1 and 2 of e2fsck(8) mean that errors were corrected. */
	if (status >= 0 && status < 4)
		return RF_STEP_OK;
	return step_fail(text,
			 "The filesystem on %s is corrupt or unreadable. Run e2fsck on it.",
			 device);
}

enum rf_step_result rf_steps_rehearse_type(const char *type, char text[RF_STEP_TEXT_BYTES])
{
	if (!strcmp(type, "ext4") && step_need_programs(STEP_ARGV("e2fsck"), text))
		return RF_STEP_FAILED;
	if (step_exists(rf_record_path("/sys/fs/%s", type)) ||
	    step_can_load_module(rf_record_path("fs-%s", type)))
		return RF_STEP_OK;
	return step_fail(
		text,
		"The running kernel cannot load its %s module. Check /etc/modprobe.d, or "
		"reboot if the kernel was replaced.",
		type);
}
