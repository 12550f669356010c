/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the driver `reservation`, which fences at the array with a persistent reservation
 * whose key contains the epoch (ringfence/reservation.h). This fence also stops writes that
 * have already left a host, and writes of a host that was paused. See reservation.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "fence/fencer/multi_device.h"
#include "daemon/lib/cache/page_cache.h"
#include "fence/fencer/params.h"
#include "daemon/lib/sys/uevents.h"
#include "admission.h"
#include "failures.h"
#include "gate.h"
#include "inspection.h"
#include "keys.h"
#include "probe.h"

#define CHECK_MS 1000u
#define GRACE_MS 2000u
#define HOLD_REPORT_MS 5000u /* The status names a path that has been held this long. */
/*
 * The normal interval between reservation checks (check-ms) is divided by this number while a
 * path still cannot be used.
 */
#define FAST_CHECK_DIVISOR 10u
/*
 * The cached list of the array's reservation keys expires after this many check intervals
 * (check-ms).
 */
#define STATE_MAX_AGE_CHECKS 5u

struct reservation {
	struct rf_pr pr;
	const char *device;
	uint8_t area[RF_UUID_BYTES];
	uint32_t volume, position, check_ms, missing_max;
	enum rf_array_drain drain;
	struct rf_pr_inspection inspection;
	bool has_open_commands;  /* A command that passes the fence could not be disabled. */
	uint64_t restricted_key; /* The last key whose grant has renewed the restrictions. */
	bool has_asked_caps;     /* The array has answered the query for its capabilities. */
	uint64_t deferred_epoch; /* This epoch was opened without the device, or 0. */
	uint64_t admitted_ms;    /* The time at which the last admission was complete. */
	uint64_t held_since_ms;  /* Since then, each check has found a held path; or 0. */
	/* For each lease, the time at which its eviction began, and the last logged outcome. */
	struct eviction_log {
		uint64_t epoch, began_ms;
		int error;
		bool is_logged;
	} log[RF_NODES_MAX];
	/* `epoll_fd` combines `timer_fd` and `uevent_fd`. */
	int timer_fd, uevent_fd, epoll_fd;
	/* `unusable_reason` explains why the device cannot be reserved, or is "" if it can. */
	char unusable_reason[RF_FENCE_TEXT_BYTES];
};

static bool parse_drain_param(void *ctx, const char *value)
{
	struct reservation *r = ctx;

	r->drain = rf_array_parse_drain(value);
	return r->drain != RF_ARRAY_DRAIN_AUTO || !strcmp(value, "auto");
}

static int parse_reservation_params(struct reservation *r, char *const *params, char *err,
				    size_t err_bytes)
{
	uint32_t pool = 0;
	struct rf_param table[] = {
		{.key = "device", .path = &r->device, .required = true},
		/* The first device has position 1. All devices of a volume use the same key. */
		{.key = "position", .number = &r->position, .max = RF_DEVICES_MAX},
		RF_PARAMS_VOLUME_ID(r->area, &r->volume, &r->pr.node),
		{.key = "missing-devices",
		 .number = &r->missing_max,
		 .max = RF_DEVICES_MAX / 2 - 1},
		{.key = "grace-ms", .number = &r->pr.grace_ms, .min = 1, .max = 3600000},
		{.key = "abort-ms", .number = &r->pr.abort_ms, .min = 1, .max = 3600000},
		{.key = "drain", .parse = parse_drain_param},
		{.key = "check-ms", .number = &r->check_ms, .min = 50, .max = 60000},
		{.key = "pool", .number = &pool, .max = 1},
		{.key = NULL},
	};
	int rc = rf_params_parse("reservation", table, r, params, err, err_bytes);

	r->pr.is_pool = pool;
	r->pr.may_be_missing = r->missing_max;
	if (rc || !pool || (r->volume + 1 == r->pr.node && !r->missing_max))
		return rc;
	snprintf(err, err_bytes,
		 "Invalid parameters for a pool. Set volume= to the node ID minus 1, and omit "
		 "missing-devices=");
	return -EINVAL;
}

/* Return true if this host has an epoch, but a path cannot carry its data yet. */
static bool has_unusable_path(const struct rf_pr *p)
{
	for (unsigned i = 0; p->key && i < p->path_count; i++) {
		const struct rf_pr_condition *c = &p->path[i].condition;

		if (!rf_pr_may_use_path(p, i) || c->is_failed || c->is_withdrawn)
			return true;
	}
	return false;
}

static void arm_check_timer(struct reservation *r)
{
	bool soon = r->deferred_epoch || has_unusable_path(&r->pr);
	uint32_t ms = soon ? r->check_ms / FAST_CHECK_DIVISOR : r->check_ms;
	struct itimerspec t = {
		.it_value = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000}};

	timerfd_settime(r->timer_fd, 0, &t, NULL);
}

/*
 * Combine the timer and the uevents for new disks in one epoll descriptor. Use only the timer
 * if uevents are unavailable.
 */
static void subscribe_to_uevents(struct reservation *r)
{
	struct epoll_event in = {.events = EPOLLIN};

	r->uevent_fd = rf_uevents_open();
	if (r->uevent_fd < 0)
		return;
	r->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (r->epoll_fd >= 0 && !epoll_ctl(r->epoll_fd, EPOLL_CTL_ADD, r->timer_fd, &in) &&
	    !epoll_ctl(r->epoll_fd, EPOLL_CTL_ADD, r->uevent_fd, &in))
		return;
	close(r->uevent_fd);
	if (r->epoll_fd >= 0)
		close(r->epoll_fd);
	r->uevent_fd = r->epoll_fd = -1;
}

static int init_reservation(struct reservation *r, char *const *params, char *err,
			    size_t err_bytes)
{
	int rc = parse_reservation_params(r, params, err, err_bytes);

	if (rc)
		return rc;
	r->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	r->pr.dev = rf_pr_dev_create(r->device, rf_fencer_has_urgent_request);
	if (r->timer_fd >= 0 && r->pr.dev) {
		if (r->pr.is_pool)
			rf_pr_dev_use_for_pool(r->pr.dev);
		rf_pr_dev_set_drain(r->pr.dev, r->drain);
		rf_pr_dev_track_failures(r->pr.dev);
		rf_pr_share_search(r->device);
		subscribe_to_uevents(r);
		return 0;
	}
	snprintf(err, err_bytes,
		 "Failed to start the reservation driver: out of memory or file descriptors");
	return -ENOMEM;
}

static int pr_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct reservation *r = calloc(1, sizeof(*r));
	int rc;

	if (!r)
		return -ENOMEM;
	r->timer_fd = r->uevent_fd = r->epoll_fd = -1;
	r->check_ms = CHECK_MS;
	r->pr.ops = &rf_pr_dev_ops;
	r->pr.grace_ms = GRACE_MS;
	r->pr.abort_ms = RF_ARRAY_ABORT_MS;
	rc = init_reservation(r, params, err, err_bytes);
	if (rc) {
		if (r->timer_fd >= 0)
			close(r->timer_fd);
		free(r);
		return rc;
	}
	r->pr.max_age_ms = STATE_MAX_AGE_CHECKS * r->check_ms;
	r->pr.tag = rf_pr_tag(r->area, r->pr.is_pool ? 0 : r->volume);
	rf_pr_start(&r->pr);
	*state = r;
	return 0;
}

/* Let the device find out whether the array keeps its keys, even if this host has none. */
static void ask_capabilities(struct reservation *r)
{
	const struct rf_pr *p = &r->pr;
	const struct rf_pr_path *path = &p->path[p->preferred_path];
	struct rf_pr_caps caps;
	enum rf_pr_status s;

	if (r->has_asked_caps || !p->is_state_valid || p->preferred_path >= p->path_count ||
	    path->is_pending)
		return;
	s = p->ops->read_caps(p->dev, path->id, &caps);
	r->has_asked_caps = s != RF_PR_ATTENTION && s != RF_PR_FAILED && s != RF_PR_PENDING;
}

static const char *find_held_path(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].condition.is_held)
			return rf_pr_dev_get_blockdev(p->dev, p->path[i].id)->name;
	return NULL;
}

static bool run_monitor(struct reservation *r, struct rf_pr_result *a)
{
	struct rf_pr *p = &r->pr;
	bool is_lost = rf_pr_monitor(p, a);

	r->held_since_ms = find_held_path(p) ? r->held_since_ms ?: p->listed_ms : 0;
	r->has_open_commands = !rf_pr_dev_restrict_commands(p->dev);
	rf_pr_dev_guard_paths(p);
	ask_capabilities(r);
	rf_pr_inspect(&r->inspection, p, r->position <= 1);
	return is_lost;
}

static void pr_begin(void *state)
{
	struct reservation *r = state;
	struct rf_pr_result a = {0};

	/* udev may be holding a path that appeared before this fencer started (await-key). */
	rf_pr_dev_expect_new_path(r->pr.dev);
	run_monitor(r, &a);
	if (r->pr.is_unsupported)
		snprintf(r->unusable_reason, sizeof(r->unusable_reason),
			 "%.64s does not support persistent reservations", r->device);
	/* Only ENOTBLK and EINVAL are permanent. Other errors may clear. */
	else if (a.error == ENOTBLK || a.error == EINVAL)
		snprintf(r->unusable_reason, sizeof(r->unusable_reason), "%.128s", a.text);
	arm_check_timer(r);
}

/* Return the flags of the risks that the administrator can accept. */
static uint32_t get_array_risks(const struct reservation *r, char *text, size_t bytes)
{
	const struct rf_array *array = r->pr.ops->get_array(r->pr.dev);
	uint32_t untested = array->test.is_done || !r->pr.path_count ? 0 : RF_FENCE_UNTESTED;

	if (!rf_pr_dev_loses_keys(r->pr.dev))
		return untested;
	snprintf(
		text, bytes,
		"The array loses its keys when it restarts. Enable APTPL or PTPL on the array");
	return untested | RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS;
}

/* Return the flags that state how far the array is known to enforce the fence. */
static uint32_t get_array_caps(const struct reservation *r, char *text, size_t bytes)
{
	const struct rf_array *array = r->pr.ops->get_array(r->pr.dev);
	const char *defect = rf_array_find_defect(array);
	uint64_t key;

	if (r->pr.is_state_valid && rf_pr_find_foreign_key(&r->pr, &key)) {
		snprintf(text, bytes,
			 "The foreign key 0x%016" PRIx64
			 " lets its host write, and prevents a takeover. Find its owner with "
			 "`sg_persist`, and remove it",
			 key);
		return rf_pr_is_reserved_by_other(&r->pr) ? RF_FENCE_UNSAFE : RF_FENCE_DEFECT;
	}
	if (defect)
		snprintf(text, bytes,
			 "The reservation is unreliable, because %s. Move the data to "
			 "another array",
			 defect);
	else if (r->has_open_commands)
		snprintf(text, bytes,
			 "Failed to disable WRITE SAME and UNMAP, or to limit max_sectors_kb, "
			 "as "
			 "this array requires. Check that /sys is writable for ringfenced");
	else if (r->inspection.unanswered >= RF_PR_UNANSWERED_MAX)
		snprintf(text, bytes,
			 "It is unknown whether the array fences this standby, because its "
			 "test writes fail or hang. Check the array's log");
	else
		return get_array_risks(r, text, bytes);
	return RF_FENCE_DEFECT;
}

static uint32_t pr_get_caps(void *state, char *text, size_t bytes)
{
	struct reservation *r = state;
	uint32_t can = rf_can_reservation;

	if (*r->unusable_reason) {
		snprintf(text, bytes, "%.128s. Use another device or fence",
			 r->unusable_reason);
		return 0;
	}
	can |= get_array_caps(r, text, bytes);
	if (*r->inspection.unfenced_path) {
		snprintf(text, bytes,
			 "The array does not fence this standby on %.16s. It may share the "
			 "leader's hypervisor or initiator name. Separate the two hosts",
			 r->inspection.unfenced_path);
		return can | RF_FENCE_UNSAFE;
	}
	if (*r->pr.user) {
		snprintf(text, bytes,
			 "A takeover would admit the writes of %s, which uses a LUN. Stop that "
			 "user",
			 r->pr.user);
		return can | RF_FENCE_UNSAFE;
	}
	return can | (rf_pr_dev_lacks_iostats(r->pr.dev, text, bytes) ? RF_FENCE_UNSAFE : 0);
}

static void pr_confirm(void *state, const struct rf_fence_request *request)
{
	struct reservation *r = state;

	if (request->volume == r->volume)
		rf_pr_confirm(&r->pr, request->epoch, request->read_ns / 1000000);
}

static void copy_result_to_reply(struct rf_fence_reply *reply, const struct rf_pr_result *a)
{
	reply->result = a->result;
	reply->error = a->error;
	reply->epoch = a->epoch;
	rf_reply_set_text(reply, "%s", a->text);
}

static int pr_event_fd(void *state)
{
	const struct reservation *r = state;

	return r->epoll_fd >= 0 ? r->epoll_fd : r->timer_fd;
}

/* Exclude the older epochs of a lease, and log each change of the outcome. */
static void evict_and_log(struct reservation *r, uint32_t node, uint64_t epoch,
			  uint64_t evidence, struct rf_pr_result *a)
{
	struct eviction_log *log = &r->log[node - 1];
	const uint64_t key = r->pr.key;
	char host[24] = "";

	if (log->epoch != epoch)
		*log = (struct eviction_log){.epoch = epoch, .began_ms = rf_fencer_now_ms()};
	rf_pr_evict(&r->pr, node, epoch, evidence, a);
	if (r->pr.key != key) {
		r->admitted_ms = rf_pr_now_ms(&r->pr);
		arm_check_timer(r);
	}
	if (log->is_logged && log->error == a->error)
		return;
	log->is_logged = true;
	log->error = a->error;
	if (r->pr.is_pool)
		snprintf(host, sizeof(host), "host=%u ", node);
	fprintf(stderr,
		"ringfence-fencer: reservation %sepoch=%" PRIu64 " ms=%" PRIu64 ": %s (%s)\n",
		host, epoch, rf_fencer_now_ms() - log->began_ms, a->text, r->device);
}

static bool is_device_responding(const struct rf_pr *p)
{
	return p->path_count && (p->is_state_valid || p->is_unsupported);
}

/* A device with a pending abort is not missing, because it may be executing an old write. */
static enum rf_device_presence pr_get_presence(void *state)
{
	struct reservation *r = state;

	if (r->deferred_epoch)
		return RF_DEVICE_DEFERRED;
	return is_device_responding(&r->pr) || rf_pr_is_preempting(&r->pr, NULL) ||
			       rf_pr_has_orphan(&r->pr)
		       ? RF_DEVICE_PRESENT
		       : RF_DEVICE_UNREACHABLE;
}

static void pr_defer(void *state, uint64_t epoch)
{
	struct reservation *r = state;
	struct rf_pr *p = &r->pr;

	if (epoch == r->deferred_epoch || (epoch && rf_pr_key_epoch(p->key) == epoch))
		return;
	r->deferred_epoch = epoch;
	rf_pr_defer(p, epoch);
	if (epoch)
		fprintf(stderr,
			"ringfence-fencer: %s: This node leads without the device, as "
			"missing-devices allows. The device will be fenced when it responds.\n",
			r->device);
	arm_check_timer(r);
}

/* Continue to take over a device that has returned. Return true if it has a newer epoch. */
static bool continue_deferred_takeover(struct reservation *r, struct rf_pr_result *a)
{
	struct rf_pr *p = &r->pr;
	const uint64_t epoch = r->deferred_epoch;
	/* A restarted fencer can find that its predecessor has fenced the device. */
	const bool is_inherited = p->exclusion[p->node - 1].epoch != epoch &&
				  rf_pr_is_holder(p, rf_pr_make_key(p, p->node, epoch)) &&
				  !p->ops->is_read_only(p->dev);

	if (!p->key && !is_inherited)
		evict_and_log(r, p->node, epoch, 0, a);
	/* udev may have cached blocks that the former leader changed later (rule CACHE_OPEN).
	 */
	else if ((is_inherited || p->confirmed_ms > r->admitted_ms) &&
		 !rf_page_cache_drop(r->device))
		rf_pr_grant(p, epoch, a);
	if (!p->is_deferred)
		r->deferred_epoch = 0;
	a->epoch = epoch;
	return a->result == RF_FENCE_STALE;
}

/* Run the periodic check. Return true, with the reason in `a`, if the leadership must end. */
static bool check_reservation(struct reservation *r, struct rf_pr_result *a)
{
	struct rf_pr *p = &r->pr;
	bool was_missing = r->missing_max && !is_device_responding(p);

	if (run_monitor(r, a)) {
		if (!was_missing || rf_pr_count_state_keys(&p->state))
			return true;
		/*
		 * The disk has returned without any key, so it was replaced or has lost power.
		 */
		r->deferred_epoch = 0;
		pr_defer(r, a->epoch);
	}
	return r->deferred_epoch && is_device_responding(p) && continue_deferred_takeover(r, a);
}

static bool pr_read_event(void *state, struct rf_fence_reply *reply)
{
	struct reservation *r = state;
	struct rf_pr_result a = {.result = RF_FENCE_FAILED};
	uint64_t expirations;
	bool lost, due = read(r->timer_fd, &expirations, sizeof(expirations)) ==
			 (ssize_t)sizeof(expirations);

	if (r->uevent_fd >= 0 && rf_pr_has_new_disk(r->uevent_fd)) {
		rf_pr_dev_expect_new_path(r->pr.dev);
		/* The disk may be a new path, whose uevent waits for the check (path_guard.h).
		 */
		due = true;
	}
	if (!due)
		return false;
	lost = check_reservation(r, &a);
	arm_check_timer(r);
	if (lost)
		copy_result_to_reply(reply, &a);
	return lost;
}

/* In a pool, the volume of an EVICT request selects the host lease. */
static bool is_valid_request(const struct reservation *r,
			     const struct rf_fence_request *request)
{
	return request->node == r->pr.node &&
	       (request->volume == r->volume ||
		(r->pr.is_pool && request->verb == RF_FENCE_EVICT &&
		 request->volume < RF_NODES_MAX));
}

/* Serve EVICT or GRANT. */
static void serve_takeover(struct reservation *r, const struct rf_fence_request *request,
			   struct rf_pr_result *a)
{
	struct rf_pr *p = &r->pr;
	const uint64_t key = p->key;

	if (r->deferred_epoch) {
		rf_pr_set_result(a, RF_FENCE_FAILED, ENODEV,
				 "%.100s is missing or not fenced yet", r->device);
	} else if (request->verb == RF_FENCE_EVICT) {
		evict_and_log(r, p->is_pool ? request->volume + 1 : p->node, request->epoch,
			      request->evidence, a);
	} else {
		rf_pr_grant(p, request->epoch, a);
		/* A renewal must not restart the timer, or the check would never run. */
		if (p->key != key)
			arm_check_timer(r);
	}
}

/*
 * List the registered hosts, so that the daemon can detect hosts that do not share
 * reservations.
 */
static void report_pool_status(const struct rf_pr *p, struct rf_fence_reply *reply)
{
	static_assert(RF_NODES_MAX <= 8 * sizeof(reply->present), "Each node needs one bit");

	for (unsigned i = 0; i < p->state.count; i++) {
		unsigned bit = rf_pr_key_node(p->state.key[i]) - 1;

		if (rf_pr_key_ours(p->state.key[i], p->tag))
			reply->present[bit / 8] |= (uint8_t)(1u << bit % 8);
	}
	rf_reply_set_text(reply, "%u paths, reserved for the pool, %u registrations",
			  p->path_count, p->state.count);
}

static void report_reservation_status(struct reservation *r, struct rf_fence_reply *reply)
{
	const struct rf_pr *p = &r->pr;
	const uint64_t epoch = rf_pr_get_newest_epoch(p, p->node), now_ms = rf_pr_now_ms(p);
	const bool is_fresh =
		p->is_state_valid && now_ms - p->state_read_ms < p->max_age_ms / 2;
	const char *held = find_held_path(p);

	reply->result = is_fresh ? RF_FENCE_OK : RF_FENCE_FAILED;
	reply->error = is_fresh ? 0 : EIO;
	reply->epoch = is_fresh ? epoch : 0;
	if (!is_fresh)
		rf_reply_set_text(reply, "No path has responded to a reservation command "
					 "recently. Check the paths to the array");
	else if (!p->state.is_reserved)
		rf_reply_set_text(reply, "%u paths, the device is not reserved", p->path_count);
	else if (p->is_pool)
		report_pool_status(p, reply);
	else
		rf_reply_set_text(reply,
				  "%u paths, reserved by node %u epoch %" PRIu64
				  ", %u registrations, last takeover commands=%u%s",
				  p->path_count, rf_pr_key_node(p->state.holder),
				  (uint64_t)rf_pr_key_epoch(p->state.holder), p->state.count,
				  p->admission_commands,
				  p->exclusion[p->node - 1].lacks_abort
					  ? "; this array does not support PREEMPT AND ABORT"
					  : "");
	if (is_fresh && held && r->held_since_ms && now_ms - r->held_since_ms >= HOLD_REPORT_MS)
		rf_reply_set_text(
			reply,
			"Path %s is held until the quorum disks confirm this host's epoch "
			"and the array accepts the path. Check both",
			held);
}

static void serve_request(struct reservation *r, const struct rf_fence_request *request,
			  struct rf_fence_reply *reply)
{
	struct rf_pr_result a = {
		.result = RF_FENCE_FAILED, .error = EIO, .epoch = request->epoch};

	if (!is_valid_request(r, request)) {
		reply->error = EINVAL;
		rf_reply_set_text(reply,
				  "Internal error: the request is for node %u, volume %u, but "
				  "this fencer serves node %u, volume %u",
				  request->node, request->volume, r->pr.node, r->volume);
		return;
	}
	switch (request->verb) {
	/*
	 * A move to a new quorum area needs no new reservation key, because keys do not
	 * identify the area.
	 */
	case RF_FENCE_PREPARE:
	case RF_FENCE_MOVE:
		if (request->deadline_ns)
			r->pr.grace_ms = (uint32_t)(request->deadline_ns / 1000000);
		reply->result = RF_FENCE_OK;
		return;
	case RF_FENCE_STATUS:
		report_reservation_status(r, reply);
		return;
	case RF_FENCE_GRANT:
	case RF_FENCE_EVICT:
		serve_takeover(r, request, &a);
		break;
	case RF_FENCE_REVOKE:
		rf_pr_revoke(&r->pr, request->epoch, &a);
		break;
	case RF_FENCE_VERIFY:
		rf_pr_verify(&r->pr, request->epoch, &a);
		break;
	}
	copy_result_to_reply(reply, &a);
}

static void pr_serve(void *state, const struct rf_fence_request *request,
		     struct rf_fence_reply *reply)
{
	struct reservation *r = state;

	serve_request(r, request, reply);
	/* The device may have appeared since the last check, and programs write after the
	 * reply. */
	if (r->pr.key && r->pr.key != r->restricted_key) {
		r->has_open_commands = !rf_pr_dev_restrict_commands(r->pr.dev);
		r->restricted_key = r->pr.key;
	}
	rf_pr_dev_guard_paths(&r->pr);
}

/* Free the driver. The reservation stays in place until the next leader preempts it. */
static void pr_stop(void *state)
{
	struct reservation *r = state;

	rf_pr_open_paths(&r->pr);
	rf_pr_inspection_free(&r->inspection);
	rf_pr_dev_free(r->pr.dev);
	close(r->timer_fd);
	if (r->epoll_fd >= 0) {
		close(r->epoll_fd);
		close(r->uevent_fd);
	}
	free(r);
}

static int start_reserved_devices(void **state, char *const *params, char *err,
				  size_t err_bytes)
{
	static const struct rf_driver device_driver = {
		.can = rf_can_reservation,
		.start = pr_start,
		.begin = pr_begin,
		.get_caps = pr_get_caps,
		.confirm = pr_confirm,
		.is_concurrent = true,
		.get_presence = pr_get_presence,
		.defer = pr_defer,
		.serve = pr_serve,
		.event_fd = pr_event_fd,
		.read_event = pr_read_event,
		.stop = pr_stop,
	};

	return rf_multi_device_start(&device_driver, state, params, err, err_bytes);
}

const struct rf_driver rf_driver_array = {
	.can = rf_can_reservation,
	.start = start_reserved_devices,
	.begin = rf_multi_device_begin,
	.get_caps = rf_multi_device_get_caps,
	.confirm = rf_multi_device_confirm,
	.serve = rf_multi_device_serve,
	.event_fd = rf_multi_device_event_fd,
	.read_event = rf_multi_device_read_event,
	.stop = rf_multi_device_stop,
	.examine = rf_pr_examine,
};
