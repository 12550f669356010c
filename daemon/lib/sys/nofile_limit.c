/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The limit of open files, see nofile_limit.h. */
#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>

#include "nofile_limit.h"

static rlim_t saved_soft_limit; /* as it was; 0 = it was not raised */

int rf_nofile_limit_raise(unsigned need, char *err, size_t bytes)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return 0;
	if (limit.rlim_max < need) {
		snprintf(
			err, bytes,
			"%llu files may be open, %u are needed: raise LimitNOFILE (ulimit -Hn)",
			(unsigned long long)limit.rlim_max, need);
		return -EMFILE;
	}
	if (limit.rlim_cur < limit.rlim_max)
		saved_soft_limit = limit.rlim_cur;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit); /* up to the hard limit everybody may */
	return 0;
}

void rf_nofile_limit_restore(void)
{
	struct rlimit limit;

	if (!saved_soft_limit || getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = saved_soft_limit;
	setrlimit(RLIMIT_NOFILE, &limit);
}
