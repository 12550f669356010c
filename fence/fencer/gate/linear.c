/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and closes the linear maps through which a service writes to its LUNs. See local.h.
 *
 * A map claims its LUN exclusively (open_table_device() in drivers/md/dm.c), which would
 * prevent a mount of the LUN itself. It therefore exists only while a service has asked for it.
 *
 * Each map has a closer, and all closers wait for one timer. A renewal of the lease postpones
 * that timer, and a REVOKE makes it expire.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sysmacros.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/text.h"
#include "fence/fencer/params.h"
#include "local.h"
#include "map_closer.h"
#include "ringfence/error.h"

/* A REVOKE waits this long for the I/O of all maps. */
#define REVOKE_MS 2000u
#define DRAIN_POLL_MS 1
#define EXPIRED_NS 1u
#define SECOND_NS 1000000000u

struct linear_gate {
	const char *volume_name;
	const char *deadline_path; /* NULL if the maps have no deadline. */
	uint8_t area[RF_UUID_BYTES];
	uint32_t volume, node, lease_ms;
	int control, timer, deadline_fd; /* Each is negative until it is needed. */
	/* The newest epoch of any request, and the newest that was revoked. */
	uint64_t epoch, ended_epoch;
	uint64_t deadline_ns; /* The time at which the maps close; 0 = never. */
	struct rf_map_closer *closer[RF_DEVICES_MAX]; /* NULL until the device has had a map. */
};

static int report_map_error(const struct rf_map *map, const char *action, int rc,
			    struct rf_fence_reply *reply)
{
	if (rc == -ETIMEDOUT)
		rf_reply_set_text(
			reply,
			"%.70s: Failed to %s the map, because I/O is in flight. Check "
			"the device and its paths",
			map->name, action);
	else if (rc)
		rf_reply_set_text(reply,
				  "%.70s: Failed to %s the map: %s. Check the kernel log",
				  map->name, action, rf_error_text(-rc));
	return rc;
}

static struct rf_map identify_map(const struct linear_gate *g, unsigned index)
{
	struct rf_map map = {.control = g->control};

	snprintf(map.name, sizeof(map.name), RF_MAP_NAME_FORMAT, g->volume_name, index + 1);
	snprintf(map.uuid, sizeof(map.uuid), RF_MAP_UUID_PREFIX "%s-%u-%u-%u",
		 rf_uuid_hex(g->area), g->volume, g->node, index + 1);
	return map;
}

/* The descriptor stays open, so that closing a map needs no free one. Returns 0 or -errno. */
static int open_device_mapper(struct linear_gate *g)
{
	if (g->control < 0)
		g->control = rf_map_open_control();
	return MIN(g->control, 0);
}

/* Adopts a map that has the right name and no UUID, as release 0.5.0 has created them. */
static int find_map(const struct rf_map *map, struct rf_map_info *info)
{
	struct rf_map by_name = *map;
	struct rf_map_info named;
	int rc = rf_map_query(map, info);

	if (rc || info->state != RF_MAP_ABSENT)
		return rc;
	*by_name.uuid = 0;
	rc = rf_map_query(&by_name, &named);
	if (rc || named.state == RF_MAP_ABSENT || named.has_uuid)
		return rc;
	return rf_map_set_uuid(map) ?: rf_map_query(map, info);
}

/* Returns 0, or -errno if the deadline file exists and was not updated. */
static int move_deadline(struct linear_gate *g, uint64_t deadline_ns)
{
	const struct itimerspec at = {.it_value = {(time_t)(deadline_ns / SECOND_NS),
						   (long)(deadline_ns % SECOND_NS)}};

	g->deadline_ns = deadline_ns;
	if (g->timer >= 0)
		timerfd_settime(g->timer, TFD_TIMER_ABSTIME, &at, NULL);
	if (g->deadline_fd < 0 ||
	    pwrite(g->deadline_fd, &deadline_ns, sizeof(deadline_ns), 0) > 0)
		return 0;
	return -errno;
}

/* The file lets the next fencer and the supervisor keep the deadline if this process fails. */
static int record_deadline(struct linear_gate *g)
{
	if (!g->deadline_path)
		return 0;
	if (g->deadline_fd < 0)
		g->deadline_fd = open(g->deadline_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	return g->deadline_fd < 0 ? -errno : move_deadline(g, g->deadline_ns);
}

static void remove_deadline_file(struct linear_gate *g)
{
	if (g->deadline_path)
		unlink(g->deadline_path);
	if (g->deadline_fd >= 0)
		close(g->deadline_fd);
	g->deadline_fd = -1;
}

/* Returns 0 or -errno. */
static int provide_closer(struct linear_gate *g, unsigned index, const struct rf_map *map)
{
	if (g->closer[index])
		return 0;
	if (g->timer < 0) {
		g->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
		if (g->timer < 0)
			return -errno;
		move_deadline(g, g->deadline_ns);
		/* This thread postpones the timer, so it must keep up with the closers. */
		if (g->deadline_path)
			rf_raise_priority();
	}
	g->closer[index] = rf_map_closer_start(map, g->timer, g->deadline_path);
	return g->closer[index] ? 0 : -errno;
}

/* Passes each open map to its closer. Returns their number, or the last error. */
static int watch_open_maps(struct linear_gate *g, struct rf_fence_reply *reply)
{
	int count = 0, failure = open_device_mapper(g);

	if (failure) {
		if (failure == -ENODEV)
			return 0;
		rf_reply_set_text(reply, "Failed to open /dev/mapper/control: %s",
				  rf_error_text(-failure));
		return failure;
	}
	for (unsigned i = 0; i < RF_DEVICES_MAX; i++) {
		const struct rf_map map = identify_map(g, i);
		struct rf_map_info info;
		int rc = report_map_error(&map, "find", find_map(&map, &info), reply);

		if (!rc && info.state != RF_MAP_OPEN)
			continue;
		rc = rc ?: report_map_error(&map, "watch", provide_closer(g, i, &map), reply);
		if (g->closer[i])
			rf_map_closer_arm(g->closer[i], 0);
		failure = rc ?: failure;
		count++;
	}
	return failure ?: count;
}

static int await_closed_map(const struct rf_map *map, const struct rf_map_closer *closer,
			    uint64_t end_ms)
{
	struct rf_map_info info;
	int rc;

	while (!(rc = rf_map_query(map, &info)) && info.state == RF_MAP_OPEN) {
		if (rf_fencer_now_ms() >= end_ms)
			return rf_map_closer_get_error(closer) ?: -ETIMEDOUT;
		poll(NULL, 0, DRAIN_POLL_MS);
	}
	return rc;
}

/* After a timeout, the closers go on, and their maps pass no new I/O. */
static int close_all_maps(struct linear_gate *g, struct rf_fence_reply *reply)
{
	const uint64_t end_ms = rf_fencer_now_ms() + REVOKE_MS;
	int rc;

	g->ended_epoch = g->epoch;
	move_deadline(g, EXPIRED_NS);
	rc = MIN(watch_open_maps(g, reply), 0);
	for (unsigned i = 0; !rc && i < RF_DEVICES_MAX; i++) {
		struct rf_map map;

		if (!g->closer[i])
			continue;
		map = identify_map(g, i);
		rc = report_map_error(&map, "close",
				      await_closed_map(&map, g->closer[i], end_ms), reply);
	}
	if (!rc)
		remove_deadline_file(g);
	return rc;
}

static bool has_epoch_ended(const struct linear_gate *g, uint64_t epoch)
{
	return epoch <= g->ended_epoch || epoch < g->epoch;
}

static void linear_set_deadline(void *state, const struct rf_fence_request *request)
{
	struct linear_gate *g = state;

	if (has_epoch_ended(g, request->epoch))
		return;
	g->epoch = request->epoch;
	move_deadline(g, g->deadline_path ? request->deadline_ns : 0);
}

static int check_lease(const struct linear_gate *g, const struct rf_fence_request *request,
		       const struct rf_map *map, struct rf_fence_reply *reply)
{
	if (!has_epoch_ended(g, request->epoch) &&
	    (!g->deadline_path || rf_boot_ns() < request->deadline_ns))
		return 0;
	rf_reply_set_text(reply,
			  "%.70s: The map was refused, because epoch %llu has ended. Run "
			  "`ringfence status`",
			  map->name, (unsigned long long)request->epoch);
	return -ESTALE;
}

/* A closed map stays closed, and the user of an open map would not notice another LUN. */
static int check_existing_map(const struct rf_map *map, const struct rf_map_info *info,
			      const struct rf_fence_map *wanted, struct rf_fence_reply *reply)
{
	if (info->state == RF_MAP_ABSENT ? !wanted->must_exist : info->lun == wanted->lun)
		return 0;
	rf_reply_set_text(reply, "%.70s: The map %s. Check its service with `ringfence status`",
			  map->name,
			  info->state == RF_MAP_ABSENT   ? "does not exist"
			  : info->state == RF_MAP_CLOSED ? "was closed"
							 : "leads to another device");
	return -EEXIST;
}

static int open_map(struct linear_gate *g, const struct rf_fence_request *request,
		    struct rf_fence_reply *reply)
{
	const unsigned index = request->map.index;
	int rc = index < RF_DEVICES_MAX && request->map.lun ? open_device_mapper(g) : -EINVAL;
	const struct rf_map map = identify_map(g, index);
	struct rf_map_info info;
	struct rf_block lun;
	uint64_t sectors;

	rc = report_map_error(&map, "create", rc ?: rf_block_find(&lun, "/sys", request->map.lun),
			      reply)
		     ?: check_lease(g, request, &map, reply)
		     ?: report_map_error(&map, "find", find_map(&map, &info), reply)
		     ?: check_existing_map(&map, &info, &request->map, reply);
	if (rc)
		return rc;
	linear_set_deadline(g, request);
	rc = record_deadline(g);
	if (rc) {
		rf_reply_set_text(reply,
				  "%.70s: Failed to write the file: %s. Check its filesystem",
				  g->deadline_path, rf_error_text(-rc));
		return rc;
	}
	sectors = rf_block_read_u64(&lun, "size");
	rc = provide_closer(g, index, &map);
	if (!rc && info.state == RF_MAP_ABSENT)
		rc = rf_map_create(&map, request->map.lun, sectors);
	if (g->closer[index])
		rf_map_closer_arm(g->closer[index], sectors);
	return report_map_error(&map, "create", rc, reply);
}

static void linear_serve(void *state, const struct rf_fence_request *request,
			 struct rf_fence_reply *reply)
{
	struct linear_gate *g = state;
	int rc;

	if (request->verb == RF_FENCE_MAP) {
		rc = open_map(g, request, reply);
	} else {
		g->epoch = MAX(g->epoch, request->epoch);
		rc = close_all_maps(g, reply);
	}
	reply->result = rc ? RF_FENCE_FAILED : RF_FENCE_OK;
	reply->error = -rc;
}

/* Maps without a recorded deadline get one lease time for the daemon's next renewal. */
static int adopt_maps(struct linear_gate *g, char *err, size_t err_bytes)
{
	struct rf_fence_reply reply = {0};
	int rc;

	if (g->deadline_path)
		g->deadline_ns = rf_map_read_deadline(g->deadline_path)
					 ?: rf_boot_ns() + g->lease_ms * 1000000ull;
	rc = watch_open_maps(g, &reply);
	if (rc < 0) {
		snprintf(err, err_bytes, "%s", reply.text);
		return rc;
	}
	/* A missing file only disables the backstop, but a failed start would end the closers.
	 */
	if (rc)
		record_deadline(g);
	else
		remove_deadline_file(g);
	return 0;
}

static int linear_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct linear_gate g = {.control = -1, .timer = -1, .deadline_fd = -1};
	struct rf_param table[] = {
		{.key = "map", .text = &g.volume_name, .required = true},
		RF_PARAMS_VOLUME_ID(g.area, &g.volume, &g.node),
		{.key = "deadline-file", .text = &g.deadline_path},
		{.key = "lease-ms", .number = &g.lease_ms, .max = UINT32_MAX},
		{.key = NULL}};
	int rc = rf_params_parse("of the maps", table, NULL, params, err, err_bytes);

	if (rc)
		return rc;
	/* During an upgrade, a daemon of 0.5.0 passes a path that ends in the volume's name. */
	g.volume_name = basename(g.volume_name);
	rc = adopt_maps(&g, err, err_bytes);
	*state = rc ? NULL : malloc(sizeof(g));
	if (!*state)
		return rc ?: -ENOMEM;
	memcpy(*state, &g, sizeof(g));
	return 0;
}

/*
 * Maps without a deadline stay open, because the next fencer may continue the epoch. The other
 * maps need their closers, and thus this process, until their I/O has ended.
 */
static void linear_stop(void *state)
{
	struct linear_gate *g = state;

	while (g->deadline_path && close_all_maps(g, &(struct rf_fence_reply){0}) == -ETIMEDOUT)
		;
	free(g);
}

const struct rf_driver rf_driver_linear_gate = {
	.start = linear_start,
	.set_deadline = linear_set_deadline,
	.serve = linear_serve,
	.stop = linear_stop,
};
