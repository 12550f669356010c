/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements system_calls.h. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/program.h"
#include "system_calls.h"
#include "ringfence/control.h"
#include "tools/common/tool.h"

#define EXIT_NOT_RUN 127

/* Flushes the remaining paths also after an error. */
static int flush_paths(int (*flush)(int fd), char **paths)
{
	int rc = 0;

	for (; *paths; paths++) {
		const int fd = open(*paths, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

		if (fd < 0 || flush(fd))
			rc = fail(RF_EXIT_IO, "%s: Failed to sync: %m", *paths);
		if (fd >= 0)
			close(fd);
	}
	return rc;
}

static int run_with_limit(char **argv, uint32_t ms)
{
	const int status = rf_program_run_within((const char *const *)argv, ms);

	if (status == -ETIMEDOUT)
		return fail(RF_EXIT_TIMED_OUT, "%s timed out after %u ms and was killed.",
			    *argv, ms);
	errno = -status;
	return status < 0 ? fail(EXIT_NOT_RUN, "Failed to run %s: %m", *argv) : status;
}

/* Mounts, swap, md and device-mapper all claim a device exclusively (open(2), O_EXCL). */
static int check_unclaimed(const char *device)
{
	const int fd = open(device, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return fail(errno == EBUSY ? RF_EXIT_UNSAFE : RF_EXIT_IO,
			    "%s: Failed to open the device exclusively: %m", device);
	close(fd);
	return 0;
}

int system_calls_run(int argc, char **argv)
{
	uint32_t ms;

	if (argc > 1 && !strcmp(argv[0], "fsync"))
		return flush_paths(fsync, argv + 1);
	if (argc > 1 && !strcmp(argv[0], "syncfs"))
		return flush_paths(syncfs, argv + 1);
	if (argc > 2 && !strcmp(argv[0], "limit") && parse_ms(argv[1], true, &ms))
		return run_with_limit(argv + 2, ms);
	if (argc == 2 && !strcmp(argv[0], "unused"))
		return check_unclaimed(argv[1]);
	return fail(RF_EXIT_USAGE,
		    "Invalid arguments. Use --sys fsync PATH..., --sys syncfs PATH..., --sys "
		    "unused DEVICE or --sys limit TIME "
		    "COMMAND...");
}
