/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which answers to MODE SENSE make a host send flushes, with a sysfs made of files. */
#include <scsi/sg.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/sys/block.h"
#include "fence/fencer/reservation/caching.h"

static struct rf_block disk = {.dir = "/tmp/rf-caching-XXXXXX"};

static struct target {
	bool has_cache, lacks_short_command, has_other_page;
	uint8_t status, host_status;
	unsigned commands;
} target;

int __wrap_rf_block_find(struct rf_block *block, const char *sysfs, dev_t number);
int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *io);

int __wrap_rf_block_find(struct rf_block *block, const char *sysfs, dev_t number)
{
	(void)sysfs, (void)number;
	*block = disk;
	return 0;
}

/* The target sends a block descriptor although the command has asked for none. */
int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *io)
{
	static const uint8_t invalid_opcode[] = {0x70, 0, 5, [7] = 10, [12] = 0x20, [17] = 0};
	const unsigned header = io->cmd_len == 6 ? 4 : 8;
	uint8_t *data = io->dxferp;

	(void)fd, (void)request;
	target.commands++;
	io->status = target.status;
	io->host_status = target.host_status;
	if (target.lacks_short_command && io->cmd_len == 6) {
		io->status = 2;
		io->sb_len_wr = sizeof(invalid_opcode);
		memcpy(io->sbp, invalid_opcode, sizeof(invalid_opcode));
	}
	data[header - 1] = 8;
	data[header + 8] = target.has_other_page ? 0x0a : 0x88;
	data[header + 10] = target.has_cache ? 0x04 : 0x01;
	return 0;
}

static int run_in_disk(const char *script)
{
	char command[PATH_MAX + 256];

	snprintf(command, sizeof(command), "cd %s && %s", disk.dir, script);
	return system(command);
}

static void expect(struct target answers, enum rf_pr_status status, bool enables_flushes)
{
	target = answers;
	assert_int_equal(run_in_disk(": >device/scsi_disk/0/cache_type"), 0);
	assert_int_equal(rf_pr_adopt_write_cache(-1, &(struct rf_pr_blockdev){0}), status);
	assert_int_equal(rf_block_matches(&disk, "device/scsi_disk/0/cache_type",
					  "temporary write back"),
			 enables_flushes);
}

static void flushes_follow_the_caching_page(void **state)
{
	(void)state;
	assert_int_equal(run_in_disk("echo write through >queue/write_cache"), 0);
	expect((struct target){.has_cache = true}, RF_PR_OK, true);
	expect((struct target){0}, RF_PR_OK, false);
	expect((struct target){.has_cache = true, .lacks_short_command = true}, RF_PR_OK, true);
	expect((struct target){.lacks_short_command = true}, RF_PR_OK, false);
	expect((struct target){.has_other_page = true}, RF_PR_OK, true);
	expect((struct target){.status = RF_PR_SCSI_CONFLICT}, RF_PR_OK, true);
	expect((struct target){.host_status = 1}, RF_PR_FAILED, false);
}

static void known_cache_costs_no_command(void **state)
{
	(void)state;
	assert_int_equal(run_in_disk("echo write back >queue/write_cache"), 0);
	expect((struct target){.has_cache = true}, RF_PR_OK, false);
	assert_int_equal(target.commands, 0);
}

static int create_disk(void **state)
{
	(void)state;
	return !mkdtemp(disk.dir) || run_in_disk("mkdir -p queue device/scsi_disk/0");
}

static int remove_disk(void **state)
{
	(void)state;
	return run_in_disk("rm -r queue device") || remove(disk.dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(flushes_follow_the_caching_page),
		cmocka_unit_test(known_cache_costs_no_command),
	};

	return cmocka_run_group_tests(tests, create_disk, remove_disk);
}
