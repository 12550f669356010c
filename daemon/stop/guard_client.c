/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the steps of an epoch to its guard. Each step is idempotent, so a new guard simply
 * repeats all steps that are due.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/lib/cache/writeback.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/data_path.h"
#include "daemon/node/fencer_args.h"
#include "ringfence/error.h"
#include "state.h"

static_assert(RF_GUARD_PATH_BYTES >= RF_CONFIG_PATH_BYTES, "a request holds each path");

static const struct rf_config_volume *get_config(const struct rf_volume_stop *s)
{
	return &s->daemon->config.volume[s->volume];
}

/* In a pool, the guard of each session keeps the errors of its locks. */
bool rf_epoch_guard_watches(const struct rf_volume_stop *s)
{
	return !get_config(s)->is_pool && rf_fencer_has_cache(get_config(s));
}

/* The address of a guard is a number, so this function hashes the volume's name with FNV-1a. */
static uint64_t get_guard_number(const char *name)
{
	uint64_t hash = 0xcbf29ce484222325;

	while (*name)
		hash = (hash ^ (uint8_t)*name++) * 0x100000001b3;
	return hash;
}

static void disconnect_guard(struct rf_volume_stop *s)
{
	rf_guard_link_close(&s->link, s->daemon->stops->epoll);
	s->done = 0;
	s->probed_ns = 0;
	s->needs_fresh_guard = true;
}

/* Logs only the first of a series of failures. An earlier guard may have been about to exit. */
static void replace_guard(struct rf_volume_stop *s, const char *what, const char *cause)
{
	const bool is_failure = s->done || s->needs_fresh_guard || *cause;

	if (is_failure && !s->has_logged_guard)
		rf_log(RF_LOG_WARNING,
		       "guard volume=%s: The process " RF_GUARD_NAME
		       " %s%s%s, and is replaced.",
		       get_config(s)->name, what, *cause ? ": " : "", cause);
	s->connect_ns = s->has_logged_guard ? rf_loop_clock_ns() + RF_GUARD_CHECK_NS : 0;
	s->has_logged_guard |= is_failure;
	disconnect_guard(s);
}

bool rf_epoch_guard_connect(struct rf_volume_stop *s)
{
	struct daemon *d = s->daemon;
	struct rf_guard_identity id = {.session = get_guard_number(get_config(s)->name),
				       .lease_ms = rf_stop_timing(s)->lease_ms,
				       .is_epoch = true,
				       .is_fresh = s->needs_fresh_guard};
	int rc;

	if (s->link.fd >= 0 || rf_loop_clock_ns() < s->connect_ns)
		return s->link.fd >= 0;
	strcpy(id.name, get_config(s)->name);
	snprintf(id.socket, sizeof(id.socket), "%s", d->socket);
	rc = rf_guard_link_open(&s->link, d->guard_forker, &id, d->stops->epoll, s->volume);
	if (rc)
		replace_guard(s, "has failed to start", rf_error_text(-rc));
	return !rc;
}

/* Stores at most RF_DEVICES_MAX paths as an argz(3) vector, and returns its end. */
static char *list_quorum_disks(const struct rf_config *c, char *end)
{
	uint32_t count = 0;

	for (const struct rf_config_area *a = c->area; a < c->area + c->areas; a++)
		for (uint32_t i = 0; i < a->disks && count++ < RF_DEVICES_MAX; i++)
			end = stpcpy(end, a->disk[i]) + 1;
	return end;
}

static void list_request_paths(struct rf_guard_epoch_request *q, const struct rf_config *c,
			       const struct rf_config_volume *v)
{
	const uint32_t devices = rf_fencer_has_cache(v) ? v->devices : 0;
	char *end = q->flags & RF_GUARD_USES_SERVER ? list_quorum_disks(c, q->paths) : q->paths;

	for (uint32_t i = 0; i < devices; i++)
		end = stpcpy(end, rf_config_device(c, v, i)) + 1;
	q->devices_bytes = (uint32_t)(end - q->paths);
	for (uint32_t i = 0; i < devices && rf_config_find_fence(v, RF_CAP_MAPS_DEVICE); i++) {
		rf_format_data_path(end, RF_GUARD_PATH_BYTES, c, v, i);
		end += strlen(end) + 1;
	}
	q->gates_bytes = (uint32_t)(end - q->paths) - q->devices_bytes;
}

static uint32_t describe_epoch(const struct rf_volume_stop *s)
{
	const struct rf_config_volume *v = get_config(s);

	return RF_GUARD_EPOCH | (s->record.is_watched ? RF_GUARD_WAS_WATCHED : 0) |
	       (s->daemon->has_units ? RF_GUARD_HAS_UNITS : 0) |
	       (rf_config_find_fence(v, RF_CAP_USES_SERVER) ? RF_GUARD_USES_SERVER : 0) |
	       (rf_epoch_guard_watches(s) ? RF_GUARD_OWNS_DEVICES : 0) |
	       (rf_fencer_is_needed(v) ? 0 : RF_GUARD_ALLOWS_OPENERS);
}

static bool send_steps(struct rf_volume_stop *s, uint32_t steps)
{
	static struct rf_guard_epoch_request q;
	const bool has_limit =
		s->step >= RF_EPOCH_STEP_PROGRAMS && (!s->is_planned || s->is_hurried);
	int rc;

	if (!rf_epoch_guard_connect(s))
		return false;
	q.flags = steps | describe_epoch(s);
	q.stall_ms =
		MAX(RF_WRITEBACK_STALL_MS, s->is_planned ? rf_stop_timing(s)->inflight_ms : 0);
	q.epoch = s->record.epoch;
	q.lease_ms = rf_stop_timing(s)->lease_ms;
	q.first_write_ns = s->step == RF_EPOCH_STEP_WATCH ? s->step_ns + RF_EPOCH_WATCH_NS : 0;
	q.kill_ns = has_limit ? s->clients_ns : 0;
	list_request_paths(&q, &s->daemon->config, get_config(s));
	rc = rf_packet_try_send(s->link.fd, &q, rf_guard_epoch_request_bytes(&q));
	if (rc && rc != -EAGAIN)
		replace_guard(s, "has exited", "");
	return !rc;
}

void rf_epoch_guard_request(struct rf_volume_stop *s, uint32_t steps)
{
	if (!s->link.work && send_steps(s, steps))
		s->link.work = steps;
}

/* A guard that does not read would otherwise have no room left for its next request. */
void rf_epoch_guard_notify(struct rf_volume_stop *s, uint32_t step)
{
	if (step == RF_GUARD_PROBE && s->probed_ns)
		return;
	if (send_steps(s, step) && step == RF_GUARD_PROBE)
		s->probed_ns = rf_loop_clock_ns();
}

bool rf_epoch_guard_receive(struct rf_volume_stop *s, struct rf_guard_reply *r, uint32_t *work)
{
	int fd = -1;
	const int rc = s->link.fd < 0 ? 0
				      : rf_guard_link_receive(&s->link, s->daemon->guard_forker,
							      r, &fd);

	s->probed_ns = 0;
	if (fd >= 0)
		close(fd);
	if (rc < 0)
		replace_guard(s, "has exited", "");
	if (rc > 0 && r->kind == RF_GUARD_RESULT && r->error == ENOTSUP)
		replace_guard(s, "has failed to start", r->text);
	if (rc <= 0 || s->link.fd < 0)
		return false;
	*work = r->kind == RF_GUARD_RESULT ? s->link.work : 0;
	s->done |= *work;
	s->link.work &= ~*work;
	s->has_logged_guard = false;
	return true;
}

/* The guard greets each probe at once, and its successor must still have time for the stop. */
static bool has_ignored_probe(const struct rf_volume_stop *s, uint64_t now_ns)
{
	const uint64_t limit_ns = MAX(RF_GUARD_HEARTBEAT_S * 1000 * RF_MS_NS,
				      rf_timing_stop_reserve_ns(rf_stop_timing(s)) / 4);

	return s->probed_ns && s->overdue_ns && now_ns >= s->probed_ns + limit_ns;
}

void rf_epoch_guard_check(struct rf_volume_stop *s, uint64_t now_ns)
{
	if (now_ns < s->check_ns)
		return;
	s->check_ns = now_ns + RF_GUARD_CHECK_NS;
	if (!rf_guard_link_is_hung(&s->link) && !has_ignored_probe(s, now_ns))
		return;
	rf_guard_link_kill(&s->link);
	replace_guard(s, "does not run", "");
}

void rf_epoch_guard_abort(struct rf_volume_stop *s)
{
	rf_guard_link_kill(&s->link);
	disconnect_guard(s);
}

void rf_epoch_guard_dismiss(struct rf_volume_stop *s)
{
	if (s->link.fd >= 0)
		send_steps(s, RF_GUARD_EXIT);
	disconnect_guard(s);
}
