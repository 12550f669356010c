/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the users of a gate. See openers.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/cache/users.h"
#include "daemon/lib/sys/text.h"
#include "openers.h"

struct opener_list {
	char *text;
	size_t bytes;
	int count;
	pid_t last_pid;
};

static int append_opener(const struct rf_user *user, void *list)
{
	struct opener_list *l = list;

	if (user->id.kind == RF_USER_MOUNT)
		rf_append(l->text, l->bytes, " mount %s", user->name);
	else if (!user->id.pid || user->id.pid != l->last_pid)
		rf_append(l->text, l->bytes, " %s", user->text);
	l->last_pid = user->id.pid;
	l->count++;
	return strlen(l->text) + 1 == l->bytes;
}

/* A gate is a device-mapper device, and the kernel names its node after the minor number. */
void rf_describe_openers(dev_t device, int open_count, char *text, size_t bytes)
{
	struct opener_list list = {.text = text, .bytes = bytes};
	char path[32];
	struct rf_user_search search = {
		.devices = path,
		.devices_bytes = (size_t)sprintf(path, "/dev/dm-%u", minor(device)) + 1,
		.kinds = RF_USER_MOUNT | RF_USER_LOOP | RF_USER_DEVICE | RF_USER_SWAP,
		.includes_readers = true,
		.is_shallow = true,
		.visit = append_opener,
		.ctx = &list};
	int rc;

	text[0] = 0;
	rc = rf_users_visit(&search);
	/* The search of all processes is slow and delays the failover. */
	search.kinds = RF_USER_PROCESS;
	if (rc <= 0 && list.count < open_count)
		rc = rf_users_visit(&search);
	if (!text[0])
		rf_append(text, bytes, rc < 0 ? " an unknown user" : " a hidden user");
}

bool rf_has_loop_device(dev_t device)
{
	[[gnu::cleanup(rf_stack_scan_free)]] struct rf_stack_scan scan = {};

	if (rf_stack_scan_devices(&scan))
		return true;
	rf_each_loop_device (&scan.loops, l)
		if (l->lower == device)
			return true;
	return false;
}
