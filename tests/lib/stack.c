/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls the functions of daemon/lib/cache on one device, without a cluster.
 *
 *   rf-stack epoch DEVICE WORK STOP   Watch the device, run the shell commands WORK, begin a
 * stop, run STOP, and write back. Exits with 74 after a failure. rf-stack users DEVICE Print
 * the identity and the text of each user and reader. rf-stack leftover DEVICE          Print
 * the first leftover and exit with 1, if there is one. rf-stack thaw DEVICE
 */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/cache/thaw.h"
#include "daemon/lib/cache/users.h"
#include "daemon/lib/cache/writeback.h"

static int run_epoch(const char *device, const char *work, const char *stop)
{
	struct rf_write_watch watch = {};
	struct rf_writeback request = {.devices = device,
				       .devices_bytes = strlen(device) + 1,
				       .watch = &watch,
				       .is_preliminary = true,
				       .stall_ms = RF_WRITEBACK_STALL_MS};
	char text[RF_WRITEBACK_TEXT_BYTES];
	bool is_written;
	int unheld;

	if (rf_watch_begin(&watch, device, request.devices_bytes) || system(work))
		return 2;
	/* A stop can be requested again, which must change nothing. */
	unheld = rf_watch_filesystems(&watch);
	if (rf_watch_filesystems(&watch) != unheld)
		return 2;
	printf("unheld=%d\n", unheld);
	if (unheld)
		(void)rf_writeback_run(&request, text);
	if (system(stop))
		return 2;
	signal(SIGCHLD, SIG_IGN); /* A guard does the same. */
	request.is_preliminary = false;
	is_written = rf_writeback_run(&request, text);
	rf_watch_end(&watch);
	puts(text);
	return is_written ? 0 : 74;
}

static int print_user(const struct rf_user *user, void *)
{
	printf("%u/%" PRIx64 "/%d/%" PRIu64 " %s%s\n", user->id.kind, user->id.device,
	       user->id.pid, user->id.generation, user->text, user->is_reader ? " reads" : "");
	return 0;
}

int main(int argc, char **argv)
{
	const size_t bytes = argc > 2 ? strlen(argv[2]) + 1 : 0;
	char text[RF_USER_TEXT_BYTES];

	if (argc == 5 && !strcmp(argv[1], "epoch"))
		return run_epoch(argv[2], argv[3], argv[4]);
	if (argc != 3)
		return 2;
	if (!strcmp(argv[1], "users"))
		return -rf_users_visit(&(struct rf_user_search){.devices = argv[2],
								.devices_bytes = bytes,
								.kinds = RF_USER_ANY,
								.includes_readers = true,
								.visit = print_user});
	if (!strcmp(argv[1], "leftover"))
		return rf_users_find_leftover(argv[2], bytes, text) && puts(text) >= 0;
	if (strcmp(argv[1], "thaw") != 0)
		return 2;
	rf_stack_thaw(argv[2], bytes, -1);
	return 0;
}
