/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the commands of write_commands.h as passthrough commands, which reach the array even
 * if they are disabled on this host (restrict.c). The layouts are those of the sd_setup_*()
 * functions in drivers/scsi/sd.c and the nvme_setup_*() functions in drivers/nvme/host/core.c.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "device.h"
#include "write_commands.h"

#define TIMEOUT_MS 30000u
#define ATTENTIONS_MAX 8u
#define WRITE_10 0x2a
#define NVME_FLUSH 0x00
#define VERIFY_10 0x2f
/* These values of BYTCHK have the same effect on a range of one block. */
#define BYTCHK_EACH_BLOCK 0x02
#define BYTCHK_ONE_BLOCK 0x06
#define UNMAP_BIT 0x08
#define UNMAP_LIST_BYTES 24u
#define NVME_DEALLOCATE_ZEROES (1u << 25)
#define NVME_DEALLOCATE_RANGE (1u << 2)
#define NVME_STATUS_DNR 0x4000

struct block_range {
	uint32_t first, count, block_bytes;
	uint8_t byte_check; /* The field BYTCHK of a VERIFY, at its place in the CDB. */
};

static void put_big_endian(uint8_t *to, uint32_t value, unsigned bytes)
{
	while (bytes--) {
		to[bytes] = (uint8_t)value;
		value >>= 8;
	}
}

static enum rf_pr_status send_scsi_write(int fd, const struct rf_pr_write_form *form,
					 struct block_range range, uint8_t *data)
{
	uint8_t cdb[16] = {form->opcode, form->deallocates ? UNMAP_BIT : 0}, sense[64] = {0};
	uint8_t list[UNMAP_LIST_BYTES] = {0, UNMAP_LIST_BYTES - 2, 0, UNMAP_LIST_BYTES - 8};
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = range.count ? SG_DXFER_TO_DEV : SG_DXFER_NONE,
			       .cmd_len = form->opcode & 0x80 ? 16 : 10,
			       .mx_sb_len = sizeof(sense),
			       .dxfer_len = range.count ? range.block_bytes : 0,
			       .dxferp = data,
			       .cmdp = cdb,
			       .sbp = sense,
			       .timeout = TIMEOUT_MS};

	if (form->opcode == VERIFY_10)
		cdb[1] = range.byte_check;
	if (form->command == RF_ARRAY_UNMAP) {
		cdb[8] = io.dxfer_len = sizeof(list);
		io.dxferp = list;
		put_big_endian(list + 12, range.first, 4);
		put_big_endian(list + 16, range.count, 4);
	} else if (io.cmd_len == 16) {
		put_big_endian(cdb + 6, range.first, 4);
		put_big_endian(cdb + 12, range.count, 2);
	} else {
		put_big_endian(cdb + 2, range.first, 4);
		put_big_endian(cdb + 7, range.count, 2);
	}
	if (ioctl(fd, SG_IO, &io) || rf_pr_is_temporary_error(io.status, sense, io.sb_len_wr))
		return RF_PR_FAILED;
	return rf_pr_decode_scsi_status(io.host_status, io.status, sense, io.sb_len_wr);
}

/*
 * Return the answer of the reservation to a VERIFY, which sends one block and only compares it.
 * LIO decides by the direction of the data (core_scsi3_pr_seq_non_holder() in
 * drivers/target/target_core_pr.c), so it accepts an empty WRITE even from a fenced host.
 *
 * QEMU's scsi-block completes an empty WRITE and the older form of VERIFY without the array
 * (scsi_block_is_passthrough() and scsi_write_data() in hw/scsi/scsi-disk.c).
 */
static enum rf_pr_status send_verify(int fd, struct block_range range, uint8_t *data)
{
	static const struct rf_pr_write_form verify = {RF_ARRAY_EMPTY_WRITE,
						       .opcode = VERIFY_10};
	enum rf_pr_status s;

	range.count = 1;
	range.byte_check = BYTCHK_ONE_BLOCK;
	s = send_scsi_write(fd, &verify, range, data);
	range.byte_check = BYTCHK_EACH_BLOCK;
	if (s == RF_PR_AMBIGUOUS || s == RF_PR_UNSUPPORTED)
		s = send_scsi_write(fd, &verify, range, data);
	/* After a miscompare or without the command, the success of the empty WRITE remains. */
	return s == RF_PR_AMBIGUOUS || s == RF_PR_UNSUPPORTED ? RF_PR_OK : s;
}

static enum rf_pr_status send_nvme_write(int fd, const struct rf_pr_write_form *form,
					 struct block_range range, uint8_t *data)
{
	/* A range has its attributes, its length and a 64-bit first block. */
	uint32_t list[4] = {0, htole32(range.count), htole32(range.first)};
	int r, nsid = ioctl(fd, NVME_IOCTL_ID);
	struct nvme_passthru_cmd c = {.opcode = form->opcode, .nsid = (uint32_t)nsid};

	if (nsid <= 0)
		return RF_PR_FAILED;
	if (form->command == RF_ARRAY_UNMAP) {
		c.addr = (uintptr_t)list;
		c.data_len = sizeof(list);
		c.cdw11 = NVME_DEALLOCATE_RANGE;
	} else if (range.count) {
		c.cdw10 = range.first;
		c.cdw12 = (range.count - 1) | (form->deallocates ? NVME_DEALLOCATE_ZEROES : 0);
	}
	if (form->command == RF_ARRAY_WRITE) {
		c.addr = (uintptr_t)data;
		c.data_len = range.block_bytes;
	}
	r = ioctl(fd, NVME_IOCTL_IO_CMD, &c);
	return r < 0 ? RF_PR_FAILED : rf_pr_decode_nvme_status(r ? r | NVME_STATUS_DNR : 0, 0);
}

const char *rf_pr_get_path_name(void *dev, uint64_t path)
{
	return rf_pr_dev_find_path(dev, path)->blockdev.name;
}

static int open_path(const char *name, int flags)
{
	char node[80];

	snprintf(node, sizeof(node), "/dev/%s", name);
	return open(node, flags | O_CLOEXEC);
}

static enum rf_pr_status send_write(int fd, const struct rf_pr_write_form *form,
				    uint32_t offset, uint8_t *data)
{
	enum rf_pr_status s = RF_PR_FAILED;
	int size;

	if (!ioctl(fd, BLKSSZGET, &size) && size > 0 && size <= (int)RF_PR_WRITE_BYTES) {
		/* The count is never 0 for WRITE SAME, which could mean the rest of the LUN. */
		struct block_range range = {offset / (uint32_t)size,
					    RF_PR_WRITE_BYTES / (uint32_t)size, (uint32_t)size,
					    0};

		if (form->command == RF_ARRAY_WRITE || form->command == RF_ARRAY_EMPTY_WRITE)
			range.count = form->command == RF_ARRAY_WRITE;
		s = form->is_nvme ? send_nvme_write(fd, form, range, data)
				  : send_scsi_write(fd, form, range, data);
		if (s == RF_PR_OK && !form->is_nvme && !range.count)
			s = send_verify(fd, range, data);
	}
	return s;
}

enum rf_pr_status rf_pr_try_write(void *dev, uint64_t path, const struct rf_pr_write_form *form,
				  uint32_t offset, uint8_t *data)
{
	int fd = open_path(rf_pr_get_path_name(dev, path), O_RDONLY);
	enum rf_pr_status s = fd < 0 ? RF_PR_FAILED : send_write(fd, form, offset, data);

	if (fd >= 0)
		close(fd);
	return s;
}

enum rf_pr_status rf_pr_test_write(int fd, const struct rf_pr_blockdev *path)
{
	const struct rf_pr_write_form form = {RF_ARRAY_EMPTY_WRITE, path->is_nvme,
					      path->is_nvme ? NVME_FLUSH : WRITE_10, false};
	uint8_t block[RF_PR_WRITE_BYTES] = {0};
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned n = 0; n < ATTENTIONS_MAX && s == RF_PR_ATTENTION; n++)
		s = send_write(fd, &form, 0, block);
	return s;
}

enum rf_pr_status rf_pr_inspect_path(const struct rf_pr_blockdev *path, bool sends_write,
				     char revision[RF_ARRAY_REVISION_BYTES])
{
	enum rf_pr_status s = RF_PR_FAILED;
	int fd = open_path(path->name, O_RDONLY | O_NONBLOCK);
	struct stat st;

	if (fd < 0)
		return RF_PR_FAILED;
	if (!fstat(fd, &st) && st.st_rdev == makedev(path->major, path->minor)) {
		rf_array_read_revision(fd, revision);
		s = sends_write ? rf_pr_test_write(fd, path) : RF_PR_OK;
	}
	close(fd);
	return s;
}

int rf_pr_transfer(void *dev, uint64_t path, bool is_write, uint32_t offset, uint8_t *data,
		   size_t bytes)
{
	int rc, fd = open_path(rf_pr_get_path_name(dev, path),
			       O_DIRECT | (is_write ? O_WRONLY : O_RDONLY));
	ssize_t done;

	if (fd < 0)
		return -errno;
	done = is_write ? pwrite(fd, data, bytes, offset) : pread(fd, data, bytes, offset);
	rc = done < 0 ? -errno : 0;
	close(fd);
	return !rc && (size_t)done != bytes ? -ENOSPC : rc;
}
