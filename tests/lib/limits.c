/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This preloaded library makes setrlimit() always report success. Programs that exit if they
 * cannot raise a limit, as in a container, then continue with the current limit.
 */
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((visibility("default"))) int setrlimit(__rlimit_resource_t resource,
						     const struct rlimit *limit)
{
	syscall(SYS_prlimit64, 0, resource, limit, NULL);
	return 0;
}
