/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends messages to dm-multipath (multipath_message() in drivers/md/dm-mpath.c) and commands to
 * multipathd. Its library libmpathcmd has no development package in Debian 12.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "multipath.h"

#define MULTIPATHD_SOCKET "\0/org/kernel/linux/storage/multipathd"
#define REPLY_TIMEOUT_S 2

/* A command or a reply is its length, followed by the text with its NUL (mpath_cmd.c). */
struct multipathd_packet {
	size_t bytes;
	char text[96];
};

static int exchange_packets(int fd, struct multipathd_packet *packet)
{
	const struct sockaddr_un address = {AF_UNIX, MULTIPATHD_SOCKET};
	const struct timeval limit = {.tv_sec = REPLY_TIMEOUT_S};

	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) ||
	    connect(fd, (const struct sockaddr *)&address,
		    sizeof(address.sun_family) + sizeof(MULTIPATHD_SOCKET) - 1) ||
	    send(fd, packet, sizeof(packet->bytes) + packet->bytes, MSG_NOSIGNAL) < 0)
		return -errno;
	/* The first two letters distinguish the replies "ok", "fail" and "timeout". */
	if (recv(fd, packet, sizeof(packet->bytes) + 2, MSG_WAITALL) !=
	    sizeof(packet->bytes) + 2)
		return -ETIMEDOUT;
	if (!memcmp(packet->text, "ti", 2))
		return -ETIMEDOUT;
	return memcmp(packet->text, "ok", 2) ? -ENODEV : 0;
}

static int run_multipathd_command(const char *verb, const char *kind, const char *name)
{
	struct multipathd_packet packet;
	int rc, fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	packet.bytes = 1 + (size_t)snprintf(packet.text, sizeof(packet.text), "%s %s %s", verb,
					    kind, name);
	rc = exchange_packets(fd, &packet);
	close(fd);
	return rc == -ECONNREFUSED || rc == -ENODEV ? 0 : rc;
}

/*
 * Send `verb` for a path to the kernel, and then to multipathd. Its command `fail path` also
 * disables the path checker, which would otherwise reinstate the path (cli_fail() in
 * multipathd/cli_handlers.c). Nothing reinstates a path if multipathd is not running or does
 * not know the path.
 */
static int change_path(const struct rf_pr_blockdev *path, const char *verb)
{
	char text[64];
	int rc;

	snprintf(text, sizeof(text), "%s_path %u:%u", verb, path->major, path->minor);
	rc = rf_dm_message_target(path->map, text);
	/* multipathd must enable its checker again even if the path has left the table. */
	if (rc && (rc != -EINVAL || !strcmp(verb, "fail")))
		return rc;
	return run_multipathd_command(verb, "path", path->name);
}

int rf_pr_multipath_reload(dev_t map)
{
	char name[16];

	snprintf(name, sizeof(name), "dm-%u", minor(map));
	return run_multipathd_command("reload", "map", name);
}

int rf_pr_multipath_fail(const struct rf_pr_blockdev *path)
{
	return change_path(path, "fail");
}

int rf_pr_multipath_reinstate(const struct rf_pr_blockdev *path)
{
	return change_path(path, "reinstate");
}

static int find_text(void *text, const char *type, const char *parameters)
{
	return !strcmp(type, "multipath") && strstr(parameters, text);
}

/* multipath_status() prints each path with A for active or F for failed. */
bool rf_pr_multipath_is_failed(const struct rf_pr_blockdev *path)
{
	char failed[32];

	snprintf(failed, sizeof(failed), " %u:%u F ", path->major, path->minor);
	return rf_dm_visit_targets(path->map, RF_DM_STATUS, find_text, failed) > 0;
}

int rf_pr_multipath_is_queueing(dev_t map)
{
	char feature[] = " queue_if_no_path ";

	return rf_dm_visit_targets(map, RF_DM_TABLE, find_text, feature);
}

int rf_pr_multipath_set_queueing(dev_t map, bool is_queueing)
{
	return rf_dm_message_target(map, is_queueing ? "queue_if_no_path" : "fail_if_no_path");
}
