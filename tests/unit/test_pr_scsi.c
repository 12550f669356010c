/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the transfer lengths, the results and the log of SCSI commands against a mock SG_IO. */
#include <errno.h>
#include <scsi/sg.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/device.h"

#define QEMU_BYTES_MAX 8192u
#define DESCRIPTOR_BYTES 128u

static unsigned registrations;
static bool hides_truncation; /* as Linux's target does */
static uint8_t sense_key;     /* PERSISTENT RESERVE OUT fails with this key, unless it is 0. */

static void put(uint8_t *to, uint64_t value, unsigned bytes)
{
	while (bytes--)
		*to++ = (uint8_t)(value >> (8 * bytes));
}

int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *io);
int __wrap_ioctl(int fd, unsigned long request, struct sg_io_hdr *io)
{
	unsigned action = io->cmdp[1], size = action == 3 ? DESCRIPTOR_BYTES : 8, n = 0;
	unsigned count = action == 1 ? 0 : registrations;
	uint8_t *data = io->dxferp;

	(void)fd, (void)request;
	if (io->cmdp[0] == 0x5f) {
		io->status = sense_key ? 2 : 0;
		io->sb_len_wr = sense_key ? 18 : 0;
		io->sbp[0] = 0x70;
		io->sbp[2] = sense_key;
		return 0;
	}
	if (io->dxfer_len > QEMU_BYTES_MAX) {
		errno = EINVAL;
		return -1;
	}
	for (; n < count && 8 + (n + 1) * size <= io->dxfer_len; n++) {
		put(data + 8 + (size_t)n * size, n + 1, 8);
		if (action == 3)
			put(data + 8 + (size_t)n * size + 20, size - 24, 4);
	}
	put(data + 4, (uint64_t)(hides_truncation ? n : count) * size, 4);
	return 0;
}

/* Read the keys, check that all were found, and return the number of commands. */
static unsigned read_keys(unsigned count)
{
	static struct rf_pr_dev_path path;
	struct rf_pr_state look;
	unsigned commands = 0;

	memset(&path, 0, sizeof(path));
	registrations = count;
	assert_int_equal(rf_pr_scsi_read_state(&path, &look, &commands), RF_PR_OK);
	assert_int_equal(look.count, count);
	assert_int_equal(look.key[count - 1], count);
	return commands;
}

static void full_status_fits(void **state)
{
	(void)state;
	assert_int_equal(read_keys(8), 1);
}

static void long_list_falls_back_to_read_keys(void **state)
{
	(void)state;
	assert_int_equal(read_keys(RF_PR_KEYS_MAX), 3);
	hides_truncation = true;
	assert_int_equal(read_keys(RF_PR_KEYS_MAX), 3);
}

static void temporary_error_of_an_abort_is_a_failure(void **state)
{
	static struct rf_pr_dev_path path;

	(void)state;
	sense_key = 0x2; /* Not Ready */
	assert_int_equal(rf_pr_scsi_command(&path, RF_PR_PREEMPT_ABORT, 1, 2), RF_PR_FAILED);
	sense_key = 0xb; /* Aborted Command */
	assert_int_equal(rf_pr_scsi_command(&path, RF_PR_PREEMPT_ABORT, 1, 2), RF_PR_FAILED);
	sense_key = 0x5; /* Illegal Request */
	assert_int_equal(rf_pr_scsi_command(&path, RF_PR_PREEMPT_ABORT, 1, 2), RF_PR_AMBIGUOUS);
}

/* Send a command that ends with this sense key, and return true if that writes to stderr. */
static bool is_logged(struct rf_pr_dev_path *path, enum rf_pr_verb verb, uint8_t key)
{
	FILE *original = stderr;
	char text[256] = "";

	sense_key = key;
	stderr = fmemopen(text, sizeof(text), "w");
	rf_pr_scsi_command(path, verb, 1, 2);
	fclose(stderr);
	stderr = original;
	return text[0];
}

static void only_a_lasting_failure_is_logged_once(void **state)
{
	static struct rf_pr_dev_path path;

	(void)state;
	assert_true(is_logged(&path, RF_PR_RESERVE, 0xb));
	assert_false(is_logged(&path, RF_PR_RESERVE, 0xb));
	assert_true(is_logged(&path, RF_PR_PREEMPT_ABORT, 0xb));
	assert_false(is_logged(&path, RF_PR_RESERVE, 0));
	assert_false(is_logged(&path, RF_PR_PREEMPT_ABORT, 0xb));
	assert_false(is_logged(&path, RF_PR_PREEMPT_ABORT, 0));
	assert_true(is_logged(&path, RF_PR_PREEMPT_ABORT, 0xb));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(temporary_error_of_an_abort_is_a_failure),
		cmocka_unit_test(only_a_lasting_failure_is_logged_once),
		cmocka_unit_test(full_status_fits),
		cmocka_unit_test(long_list_falls_back_to_read_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
