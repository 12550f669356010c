/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends messages to dm-multipath (multipath_message() in drivers/md/dm-mpath.c) and commands to
 * multipathd. Its library libmpathcmd has no development package in Debian 12.
 */
#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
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
	/* The first two letters distinguish "fail" and "timeout" from any other reply. */
	if (recv(fd, packet, sizeof(packet->bytes) + 2, MSG_WAITALL) !=
	    sizeof(packet->bytes) + 2)
		return -ETIMEDOUT;
	if (!memcmp(packet->text, "ti", 2))
		return -ETIMEDOUT;
	return memcmp(packet->text, "fa", 2) ? 0 : -ENODEV;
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

/*
 * `show map` makes multipathd read the table (show_map_topology() in cli_handlers.c). It then
 * drops a path that has left the table without another reload (ev_remove_path() in main.c).
 */
int rf_pr_multipathd_forget(dev_t map, const struct rf_pr_blockdev *const path[],
			    unsigned count)
{
	char name[32];
	int rc;

	snprintf(name, sizeof(name), "dm-%u topology", minor(map));
	rc = map ? run_multipathd_command("show", "map", name) : 0;
	for (unsigned i = 0; !rc && i < count; i++)
		rc = run_multipathd_command("del", "path", path[i]->name);
	return rc;
}

int rf_pr_multipathd_add(const struct rf_pr_blockdev *path)
{
	return run_multipathd_command("add", "path", path->name);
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

static int copy_parameters(void *text, const char *type, const char *parameters)
{
	if (strcmp(type, "multipath") || *(char *)text)
		return -EPROTO;
	if (strlen(parameters) >= RF_PR_TABLE_BYTES)
		return -E2BIG;
	strcpy(text, parameters);
	return 0;
}

int rf_pr_multipath_read_table(dev_t map, char table[RF_PR_TABLE_BYTES])
{
	*table = 0;
	return rf_dm_visit_targets(map, RF_DM_TABLE, copy_parameters, table);
}

struct table_request {
	struct dm_ioctl header;
	struct dm_target_spec target;
	char parameters[RF_PR_TABLE_BYTES];
};

static int send_dm_ioctl(int control, unsigned long command, dev_t map, struct table_request *q)
{
	q->header.version[0] = DM_VERSION_MAJOR;
	q->header.data_size = sizeof(*q);
	q->header.data_start = offsetof(struct table_request, target);
	q->header.dev = map;
	return ioctl(control, command, q) ? -errno : 0;
}

static bool keeps_any_path(dev_t number, const void *ctx)
{
	(void)number, (void)ctx;
	return true;
}

/*
 * Return the flags with which multipathd marks a reload, and a table without paths, for
 * 11-dm-mpath.rules. udev then keeps the links of the device, and does not read it.
 */
static uint32_t choose_udev_flags(const char *table)
{
	char copy[RF_PR_TABLE_BYTES];
	uint32_t flags = DM_UDEV_PRIMARY_SOURCE_FLAG | DM_SUBSYSTEM_UDEV_FLAG0;

	if (!rf_pr_filter_table(table, keeps_any_path, NULL, copy))
		flags |= DM_SUBSYSTEM_UDEV_FLAG2;
	return flags << DM_UDEV_FLAGS_SHIFT;
}

/*
 * libdevmapper passes udev flags only with a cookie, for which the caller must then wait. udev
 * may in turn wait for a read that the device queues, so this function uses the ioctls.
 *
 * One ioctl suspends the device, swaps the table and resumes it (do_resume() in
 * drivers/md/dm-ioctl.c), so a process that is killed does not leave it suspended.
 */
static int swap_table(dev_t map, uint64_t sectors, const char *table)
{
	struct table_request load = {.header.target_count = 1,
				     .target = {.length = sectors, .target_type = "multipath"}};
	struct table_request resume = {
		.header = {.flags = DM_NOFLUSH_FLAG | DM_SKIP_LOCKFS_FLAG,
			   .event_nr = choose_udev_flags(table)}};
	int rc, control = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);

	if (control < 0)
		return -errno;
	snprintf(load.parameters, sizeof(load.parameters), "%s", table);
	rc = send_dm_ioctl(control, DM_TABLE_LOAD, map, &load)
		     ?: send_dm_ioctl(control, DM_DEV_SUSPEND, map, &resume);
	close(control);
	return rc;
}

struct former_status {
	dev_t map;
	char text[RF_PR_TABLE_BYTES];
};

static bool fail_path_again(dev_t number, const void *ctx)
{
	const struct former_status *status = ctx;
	char text[48];

	snprintf(text, sizeof(text), " %u:%u F ", major(number), minor(number));
	if (!strstr(status->text, text))
		return false;
	snprintf(text, sizeof(text), "fail_path %u:%u", major(number), minor(number));
	return !rf_dm_message_target(status->map, text);
}

/* A new table starts with all paths active (alloc_pgpath() in drivers/md/dm-mpath.c). */
int rf_pr_multipath_load_table(dev_t map, const char *table)
{
	struct former_status status = {.map = map};
	char failed[RF_PR_TABLE_BYTES];
	struct rf_block block;
	int rc = rf_block_find(&block, "/sys", map);

	rc = rc ?: rf_dm_visit_targets(map, RF_DM_STATUS, copy_parameters, status.text);
	rc = rc ?: swap_table(map, rf_block_read_u64(&block, "size"), table);
	if (!rc)
		rf_pr_filter_table(table, fail_path_again, &status, failed);
	return rc;
}
