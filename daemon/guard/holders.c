/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests whether a process or a device belongs to another holder. See job_users.h. */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/sysfs.h"
#include "job_users.h"
#include "ringfence/control.h"

/* The reuse of a process ID during the walk could otherwise close a cycle. */
#define ANCESTORS_MAX 256u

#define each_holder(list, h)                                  \
	for (const struct rf_other_holder *h = (list).holder; \
	     h < (list).holder + (list).count; h++)

/* These are the fields 4 and 22 of proc_pid_stat(5). */
bool rf_process_read_origin(pid_t pid, pid_t *parent, uint64_t *start_ticks)
{
	char path[32], text[1024] = "";
	const char *field;

	snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	field = rf_sysfs_read(path, text, sizeof(text) - 1) > 0 ? strrchr(text, ')') : NULL;
	if (!field || sscanf(field, ") %*c %d", parent) != 1)
		return false;
	for (unsigned i = 2; field && i < 22; i++)
		field = strchr(field + 1, ' ');
	return field && sscanf(field, "%" SCNu64, start_ticks) == 1;
}

/* Stores the process and its ancestors other than init, and returns their number. */
static unsigned list_ancestors(pid_t pid, pid_t ancestor[ANCESTORS_MAX])
{
	unsigned count = 0;
	uint64_t ticks;

	while (pid > 1 && count < ANCESTORS_MAX) {
		ancestor[count++] = pid;
		if (!rf_process_read_origin(pid, &pid, &ticks))
			break;
	}
	return count;
}

static bool contains_process(const pid_t *list, unsigned count, pid_t pid)
{
	while (count--)
		if (list[count] == pid)
			return true;
	return false;
}

bool rf_holders_own_process(struct rf_other_holders holders, pid_t pid, bool includes_callers)
{
	char path[32], groups[2 * PATH_MAX] = "";
	pid_t ancestor[ANCESTORS_MAX];
	const unsigned count = list_ancestors(pid, ancestor);

	snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
	rf_sysfs_read(path, groups, sizeof(groups) - 1);
	each_holder(holders, h) if (contains_process(ancestor, count, (pid_t)h->pid) ||
				    (h->job &&
				     strstr(groups, rf_ctl_job_name(h->job).text))) return true;
	each_holder(holders,
		    h) if (includes_callers &&
			   contains_process(ancestor, list_ancestors((pid_t)h->pid, ancestor),
					    pid)) return true;
	return false;
}

/* Only cached attributes are used, because the file may be on a filesystem that hangs. */
static bool leads_to_device(int directory, const char *link, const struct rf_user_id *user)
{
	struct statx st;

	if (statx(directory, link, AT_STATX_DONT_SYNC, STATX_TYPE, &st))
		return false;
	if (S_ISBLK(st.stx_mode))
		return user->kind == RF_USER_LOOP &&
		       user->device == makedev(st.stx_rdev_major, st.stx_rdev_minor);
	return user->device == makedev(st.stx_dev_major, st.stx_dev_minor);
}

static bool has_file_on_device(pid_t pid, const struct rf_user_id *user)
{
	const struct dirent *e;
	char path[32];
	bool is_found;
	DIR *files;

	snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	files = opendir(path);
	if (!files)
		return false;
	is_found = leads_to_device(dirfd(files), "../cwd", user);
	while (!is_found && (e = readdir(files)))
		is_found = leads_to_device(dirfd(files), e->d_name, user);
	closedir(files);
	return is_found;
}

bool rf_holders_use_device(struct rf_other_holders holders, const struct rf_user_id *user)
{
	DIR *processes = holders.count ? opendir("/proc") : NULL;
	const struct dirent *e;
	bool is_found = false;

	while (processes && !is_found && (e = readdir(processes))) {
		const pid_t pid = atoi(e->d_name);

		is_found = pid > 0 && rf_holders_own_process(holders, pid, false) &&
			   has_file_on_device(pid, user);
	}
	if (processes)
		closedir(processes);
	return is_found;
}
