/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests against a mock SG_IO which answers count as the acceptance of a standby's write. */
#include <linux/fs.h>
#include <scsi/sg.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fence/fencer/reservation/write_commands.h"

#define CHECK_CONDITION 0x02
#define VERIFY_10 0x2f

/* The mock accepts the empty WRITE, as LIO does, and gives this answer to VERIFY. */
static uint8_t verify_status, verify_sense_key;
/* A VERIFY with this value of BYTCHK does not get that answer, but the sense key `other_key`.
 */
static uint8_t other_byte_check, other_key;

int __wrap_ioctl(int fd, unsigned long request, void *argument);
int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
	struct sg_io_hdr *io = argument;

	(void)fd;
	if (request == BLKSSZGET) {
		*(int *)argument = 512;
	} else if (io->cmdp[0] == VERIFY_10) {
		const bool is_other = io->cmdp[1] >> 1 == other_byte_check;

		io->status = !is_other ? verify_status : other_key ? CHECK_CONDITION : 0;
		io->sb_len_wr = 18;
		io->sbp[0] = 0x70;
		io->sbp[2] = is_other ? other_key : verify_sense_key;
	}
	return 0;
}

static enum rf_pr_status inspect(uint8_t status, uint8_t sense_key)
{
	const struct rf_pr_blockdev path = {.name = "null", .major = 1, .minor = 3};
	char revision[RF_ARRAY_REVISION_BYTES] = "";

	verify_status = status;
	verify_sense_key = sense_key;
	return rf_pr_inspect_path(&path, true, revision);
}

static void temporary_error_is_no_acceptance(void **state)
{
	(void)state;
	assert_int_equal(inspect(RF_PR_SCSI_CONFLICT, 0), RF_PR_CONFLICT);
	assert_int_equal(inspect(0, 0), RF_PR_OK);
	assert_int_equal(inspect(CHECK_CONDITION, 0xe), RF_PR_OK);        /* Miscompare */
	assert_int_equal(inspect(CHECK_CONDITION, 0x2), RF_PR_FAILED);    /* Not Ready */
	assert_int_equal(inspect(CHECK_CONDITION, 0x6), RF_PR_ATTENTION); /* Unit Attention */
	assert_int_equal(inspect(0x08, 0), RF_PR_ATTENTION);              /* Busy */
}

static void either_form_of_verify_finds_the_conflict(void **state)
{
	(void)state;
	other_byte_check = 1; /* QEMU completes this form itself. */
	assert_int_equal(inspect(RF_PR_SCSI_CONFLICT, 0), RF_PR_CONFLICT);
	other_byte_check = 3;
	other_key = 0x5; /* An older array answers Illegal Request. */
	assert_int_equal(inspect(RF_PR_SCSI_CONFLICT, 0), RF_PR_CONFLICT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(temporary_error_is_no_acceptance),
		cmocka_unit_test(either_form_of_verify_finds_the_conflict)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
