/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Raises and restores the limit on open files. See nofile_limit.h. */
#include <errno.h>
#include <sys/resource.h>

#include "errmsg.h"
#include "nofile_limit.h"

static rlim_t saved_soft_limit; /* The original soft limit, or 0 if the limit was not raised. */

int rf_nofile_limit_raise(unsigned need, char *err, size_t bytes)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return 0;
	if (limit.rlim_max < need)
		return rf_errmsg(
			err, bytes, -EMFILE,
			"The open file limit is %llu, but %u descriptors are needed. Raise "
			"LimitNOFILE in the unit, or `ulimit -Hn`.",
			(unsigned long long)limit.rlim_max, need);
	if (limit.rlim_cur < limit.rlim_max)
		saved_soft_limit = limit.rlim_cur;
	limit.rlim_cur = limit.rlim_max;
	/* Raising the soft limit to the hard limit needs no privilege. */
	setrlimit(RLIMIT_NOFILE, &limit);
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
