/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The limit of open files, see nofile_limit.h. */
#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>

#include "nofile_limit.h"

static rlim_t soft; /* as it was; 0 = it was not raised */

int rf_descriptors_raise(unsigned need, char *err, size_t bytes)
{
	struct rlimit now;

	if (getrlimit(RLIMIT_NOFILE, &now) != 0)
		return 0;
	if (now.rlim_max < need) {
		snprintf(
			err, bytes,
			"%llu files may be open, %u are needed: raise LimitNOFILE (ulimit -Hn)",
			(unsigned long long)now.rlim_max, need);
		return -EMFILE;
	}
	if (now.rlim_cur < now.rlim_max)
		soft = now.rlim_cur;
	now.rlim_cur = now.rlim_max;
	setrlimit(RLIMIT_NOFILE, &now); /* up to the hard limit everybody may */
	return 0;
}

void rf_descriptors_restore(void)
{
	struct rlimit now;

	if (!soft || getrlimit(RLIMIT_NOFILE, &now) != 0)
		return;
	now.rlim_cur = soft;
	setrlimit(RLIMIT_NOFILE, &now);
}
