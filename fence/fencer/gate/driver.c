/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the fence driver `gate`. It puts a dm device on top of the volume, which blocks
 * this host's writes unless the host is the leader.
 *
 * The driver loads the dm table and passes the daemon's permission to write (GRANT) to the
 * kernel. The kernel module dm-ringfence then checks the epoch against the quorum disks
 * (ringfence/gate.h). If that module is missing, the driver uses dm-flakey (flakey_gate.h).
 *
 * Each epoch gets a new dm table (rule ONE_EPOCH). If a program or mount still uses the dm
 * device, the driver refuses to load the new table and lists them in its reply.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "cache.h"
#include "daemon/lib/sys/clock.h"
#include "fence/fencer/multi_device.h"
#include "instance.h"
#include "ringfence/error.h"

/*
 * Writes cannot be enabled for a new epoch while a program still has the fence's dm device open
 * from an older epoch. The driver waits this long for such a program, for example udev, to
 * close the device.
 */
#define OPENER_WAIT_MS 1000u
#define GRANT_ATTEMPTS 3u

static void free_gate_driver(struct gate *g)
{
	close(g->events_fd);
	close(g->timer_fd);
	close(g->control_fd);
	free(g);
}

static int create_gate_epoll(struct gate *g)
{
	struct epoll_event in = {.events = EPOLLIN};

	g->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	g->events_fd = epoll_create1(EPOLL_CLOEXEC);
	return epoll_ctl(g->events_fd, EPOLL_CTL_ADD, g->timer_fd, &in) ? -errno : 0;
}

/*
 * Arrange for the fencer to wake up when the gate closes by itself, for example at the lease
 * deadline. A dm-ringfence gate raises a dm event for this. A dm-flakey gate needs a timer.
 *
 * The fencer listens for dm events only while a dm-ringfence gate is open. Otherwise each lease
 * renewal of any dm-flakey gate on this host would wake it.
 */
static void arm_gate_events(struct gate *g)
{
	uint64_t at = g->epoch && g->is_flakey ? g->flakey_gate.until_ns + 1 : 0;
	struct itimerspec t = {.it_value = {(time_t)(at / RF_FLAKEY_NS_PER_S),
					    (long)(at % RF_FLAKEY_NS_PER_S)}};
	struct epoll_event in = {.events = EPOLLIN};

	timerfd_settime(g->timer_fd, TFD_TIMER_ABSTIME, &t, NULL);
	epoll_ctl(g->events_fd, g->epoch && !g->is_flakey ? EPOLL_CTL_ADD : EPOLL_CTL_DEL,
		  g->control_fd, &in);
}

static int gate_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct gate *g = calloc(1, sizeof(*g));
	int rc;

	if (!g)
		return -ENOMEM;
	rc = rf_gate_parse_params(g, params, err, err_bytes);
	if (rc) {
		free(g);
		return rc;
	}
	rc = rf_dm_events_open(&g->control_fd);
	if (rc) {
		snprintf(err, err_bytes,
			 "Failed to open /dev/mapper/control: %s. Check that the module dm_mod "
			 "is loaded",
			 rf_error_text(-rc));
		free(g);
		return rc;
	}
	rc = create_gate_epoll(g);
	if (rc) {
		snprintf(err, err_bytes,
			 "Failed to start the gate driver: out of memory or file descriptors");
		free_gate_driver(g);
		return rc;
	}
	*state = g;
	return 0;
}

static bool is_gate_closed(const struct rf_dm_status *s)
{
	return s->state == RF_GATE_SHUTTING || s->state == RF_GATE_SHUT;
}

static const char *get_close_reason(const struct rf_dm_status *s)
{
	return s->is_gate ? s->close_reason : "table removed";
}

static void revoke_gate(struct gate *g, const struct rf_fence_request *request,
			struct rf_fence_reply *reply)
{
	struct rf_dm_status s;

	if (!rf_gate_get_status(g, &s, reply))
		return;
	g->epoch = 0;
	/*
	 * The request to block an epoch's writes succeeds at once if the fence's dm device does
	 * not exist, has never allowed writes, or already belongs to a later epoch. In the last
	 * case, the writes of the older epoch completed before the later epoch began.
	 */
	if ((!s.is_gate && !s.is_flakey) || (s.state == RF_GATE_CLOSED && !s.epoch) ||
	    (request->epoch && s.epoch > request->epoch)) {
		reply->result = RF_FENCE_OK;
		rf_reply_set_text(reply, "gate %.60s has no open epoch to revoke", g->name);
		return;
	}
	/*
	 * Close the gate and wait for its writes in flight. A REVOKE request also applies to a
	 * gate that is open for an older epoch than the one requested.
	 */
	rf_gate_drain(g, &s, reply);
}

static void explain_grant_failure(struct gate *g, int r, struct rf_fence_reply *reply)
{
	struct rf_dm_status s;

	rf_gate_set_error(reply, r, "");
	rf_reply_set_text(reply, "gate %.60s refused epoch %" PRIu64 ": %s", g->name,
			  (uint64_t)reply->epoch, rf_error_text(-r));
	if (!rf_gate_get_status(g, &s, reply))
		return;
	if (r == -ESTALE) {
		reply->result = RF_FENCE_STALE;
		reply->epoch = s.highest_epoch;
		rf_reply_set_text(reply,
				  "gate %.60s refused to enable writes for a stale epoch: the "
				  "current epoch is %" PRIu64,
				  g->name, s.highest_epoch);
	} else if (r == -EBUSY && s.open_count > 0) {
		rf_gate_report_busy(g, &s, reply);
	} else if (r == -ETIMEDOUT) {
		rf_reply_set_text(reply,
				  "gate %.60s: Failed to renew the lease because I/O to the "
				  "underlying device hangs. Check the device and its paths",
				  g->name);
	} else if (r == -EIO && !s.is_flakey) {
		rf_reply_set_text(reply,
				  "gate %.60s: Failed to read the election records on a "
				  "majority of quorum disks. Run `ringfence verify`",
				  g->name);
	} else if (r == -ESHUTDOWN) {
		rf_reply_set_text(reply,
				  "gate %.60s has already closed by itself and rejects writes, "
				  "reason: %s",
				  g->name, get_close_reason(&s));
	}
}

static int grant_module_gate(struct gate *g, const struct rf_fence_request *request)
{
	char message[96];

	snprintf(message, sizeof(message), RF_GATE_GRANT " %" PRIu64 " %" PRIu64 " %" PRIu64,
		 (uint64_t)request->epoch, (uint64_t)request->deadline_ns,
		 (uint64_t)request->incarnation);
	return rf_dm_send_message(g->name, message, NULL, 0);
}

static int grant_flakey_gate(struct gate *g, const struct rf_fence_request *request,
			     struct rf_fence_reply *reply)
{
	struct rf_dm_status s;
	int r;

	if (!rf_gate_get_status(g, &s, reply))
		return -reply->error;
	r = s.is_flakey ? rf_flakey_gate_grant(&g->flakey_gate, &s, request, g->table.lease_ms)
			: -ESHUTDOWN;
	/*
	 * If the gate has already closed, clear its deadline. The fencer's timer then fires at
	 * once and notifies the daemon, which stops leading.
	 */
	if (r == -ESHUTDOWN)
		g->flakey_gate.until_ns = 0;
	return r;
}

/*
 * Get the gate ready for a new epoch. A dm-flakey table refers to no quorum disk, so a gate
 * that was prepared on the standby needs no disk read. A dm-ringfence table must list the
 * quorum disks that are present now.
 */
static bool prepare_new_epoch(struct gate *g, uint64_t until_ms, struct rf_fence_reply *reply)
{
	if (!g->is_flakey || !rf_gate_is_table_current(g))
		return rf_gate_attach(g, until_ms, reply);
	rf_gate_update_size(g);
	g->is_table_applied = rf_gate_apply_table(g, until_ms, reply);
	return g->is_table_applied;
}

static void try_grant(struct gate *g, const struct rf_fence_request *request, uint64_t until_ms,
		      struct rf_fence_reply *reply)
{
	bool renewal = request->epoch == g->epoch && request->incarnation == g->incarnation;
	int r;

	if (!renewal && !prepare_new_epoch(g, until_ms, reply))
		return;
	r = g->is_flakey ? grant_flakey_gate(g, request, reply) : grant_module_gate(g, request);
	if (r) {
		g->is_table_applied &= renewal;
		explain_grant_failure(g, r, reply);
		return;
	}
	g->epoch = request->epoch;
	g->incarnation = request->incarnation;
	reply->result = RF_FENCE_OK;
}

/*
 * Open the gate for the epoch of a GRANT request, or renew its lease. If programs still use the
 * gate device from an older epoch, wait briefly for them to close it, because a failed GRANT
 * makes this node stop leading. The wait takes at most a third of the remaining lease.
 */
static void grant_gate(struct gate *g, const struct rf_fence_request *request,
		       struct rf_fence_reply *reply)
{
	const struct rf_fence_reply initial_reply = *reply;
	uint64_t now_ns = rf_boot_ns(), until_ms = rf_fencer_now_ms();
	uint64_t third_ms =
		request->deadline_ns > now_ns ? (request->deadline_ns - now_ns) / 3000000 : 0;

	until_ms += third_ms < OPENER_WAIT_MS ? third_ms : OPENER_WAIT_MS;
	for (unsigned attempt = 1;; attempt++) {
		try_grant(g, request, until_ms, reply);
		if (reply->result != RF_FENCE_BUSY || attempt == GRANT_ATTEMPTS ||
		    request->epoch == g->epoch || !rf_gate_wait_unused(g->name, until_ms))
			return;
		*reply = initial_reply;
	}
}

/*
 * Close any gate that an earlier run of the daemon left open, and then create the volume's gate
 * device in the closed state. If the device cannot be created yet, rf_gate_maintain() and the
 * first GRANT request try again.
 */
static void gate_begin(void *state)
{
	struct gate *g = state;
	struct rf_fence_reply reply = {0};
	struct rf_dm_status s;

	if (rf_gate_get_status(g, &s, &reply) && (s.is_gate || s.is_flakey) &&
	    s.state != RF_GATE_CLOSED)
		rf_gate_drain(g, &s, &reply);
	if (!rf_gate_attach(g, 0, &reply))
		fprintf(stderr, "ringfence-fencer: %s\n", reply.text);
}

static void gate_maintain(void *state)
{
	rf_gate_maintain(state);
	arm_gate_events(state);
}

/*
 * Return the gate's capabilities. The fencer calls this periodically, because device timeouts
 * and cgroup limits can change at any time.
 */
static uint32_t gate_get_caps(void *state, char *text, size_t bytes)
{
	struct rf_fence_reply ignored = {0};
	struct gate *g = state;

	/*
	 * Retry reading the grace period from the quorum area if that failed at startup. With
	 * the setting gate-flight = refuse, this fence is unusable while the grace period is
	 * unknown. The daemon then never asks to enable writes, so nothing else would repeat
	 * the read.
	 */
	if (!g->table.grace_ms && g->inflight.mode == RF_INFLIGHT_REFUSE)
		rf_gate_make_table(g, 0, &ignored);
	rf_gate_inflight_update(&g->inflight, g->name, g->table.device, g->is_flakey,
				g->table.grace_ms, rf_fencer_now_ms());
	snprintf(text, bytes, "%s", g->inflight.text);
	return rf_gate_inflight_apply(
		&g->inflight, rf_driver_gate.can | (g->is_flakey ? RF_FENCE_DEADLINE_ONLY : 0));
}

static void verify_gate(struct gate *g, const struct rf_fence_request *request,
			struct rf_fence_reply *reply)
{
	static const char *const state_names[] = {RF_GATE_STATE_WORDS};
	struct rf_dm_status s;

	if (!rf_gate_get_status(g, &s, reply))
		return;
	rf_reply_set_text(reply,
			  "The fence's dm device %.60s is %s, epoch %" PRIu64 ", %" PRIu64
			  " writes in flight",
			  g->name, s.is_gate ? state_names[s.state] : "absent", s.epoch,
			  s.in_flight);
	if (request->verb == RF_FENCE_STATUS) {
		reply->epoch = s.epoch;
		reply->result = RF_FENCE_OK;
	} else if (s.highest_epoch > request->epoch) {
		reply->epoch = s.highest_epoch;
		reply->result = RF_FENCE_STALE;
		reply->error = ESTALE;
	} else if (s.is_gate && s.state == RF_GATE_OPEN && s.epoch == request->epoch) {
		reply->result = RF_FENCE_OK;
	} else {
		reply->error = ENOENT;
	}
}

static void gate_serve(void *state, const struct rf_fence_request *request,
		       struct rf_fence_reply *reply)
{
	struct gate *g = state;

	if (request->node != g->table.node || request->volume != g->table.volume) {
		rf_gate_set_error(reply, -EINVAL,
				  "Internal error: the request is for a node or volume that "
				  "this fencer does not serve");
		return;
	}
	switch (request->verb) {
	case RF_FENCE_GRANT:
		grant_gate(g, request, reply);
		break;
	case RF_FENCE_REVOKE:
		revoke_gate(g, request, reply);
		break;
	case RF_FENCE_PREPARE:
		rf_gate_prepare_migration(g, request->incarnation, reply);
		break;
	case RF_FENCE_MOVE:
		rf_gate_migrate(g, request->incarnation, reply);
		break;
	case RF_FENCE_EVICT:
		reply->result = RF_FENCE_UNSUPPORTED;
		reply->error = EOPNOTSUPP;
		rf_reply_set_text(reply, "The fence driver `gate` cannot fence other nodes, "
					 "because it blocks only the writes of its own host");
		break;
	default:
		verify_gate(g, request, reply);
	}
	arm_gate_events(g);
}

static int gate_event_fd(void *state)
{
	return ((struct gate *)state)->events_fd;
}

/*
 * Handle a device-mapper event, or the timer for the lease deadline of a dm-flakey device.
 * Return true, and fill in `reply`, if the fence's dm device has stopped accepting writes
 * without a request from the daemon.
 */
static bool gate_read_event(void *state, struct rf_fence_reply *reply)
{
	struct gate *g = state;
	struct rf_dm_status s;

	rf_dm_events_arm(g->control_fd);
	timerfd_settime(g->timer_fd, 0, &(struct itimerspec){0}, NULL);
	if (!g->epoch || !rf_gate_get_status(g, &s, reply))
		return false;
	if (s.is_gate && s.epoch == g->epoch && !is_gate_closed(&s))
		return false;
	reply->epoch = g->epoch;
	/*
	 * Report STALE if the kernel blocked writes because a newer epoch exists. The daemon
	 * then skips writing a release record for its outdated epoch to the quorum disks (rule
	 * RELEASE).
	 */
	reply->result = s.is_gate && !strcmp(s.close_reason, "superseded") ? RF_FENCE_STALE
									   : RF_FENCE_OK;
	rf_reply_set_text(reply, "gate %.60s closed by itself and rejects writes, reason: %s",
			  g->name, get_close_reason(&s));
	g->epoch = 0;
	return true;
}

static void gate_stop(void *state)
{
	struct gate *g = state;
	struct rf_fence_reply reply = {0};
	struct rf_dm_status s;

	if (rf_gate_get_status(g, &s, &reply) && s.state != RF_GATE_CLOSED &&
	    (s.is_flakey ? s.state != RF_GATE_SHUT : s.is_gate && !is_gate_closed(&s)))
		rf_gate_drain(g, &s, &reply);
	free_gate_driver(g);
}

static int start_gate_devices(void **state, char *const *params, char *err, size_t err_bytes)
{
	static const struct rf_driver device_driver = {
		.can = rf_can_gate,
		.start = gate_start,
		.begin = gate_begin,
		.maintain = gate_maintain,
		.get_caps = gate_get_caps,
		.serve = gate_serve,
		.event_fd = gate_event_fd,
		.read_event = gate_read_event,
		.stop = gate_stop,
	};

	return rf_multi_device_start(&device_driver, state, params, err, err_bytes);
}

const struct rf_driver rf_driver_gate = {
	.name = "gate",
	.help = "  gate                 Block this host's writes with a device-mapper device\n"
		"                       (the gate) unless the host is the leader\n"
		"    name=NAME          Create the gate as /dev/mapper/NAME\n"
		"    device=PATH        Protect this data device (repeatable)\n"
		"    disk=PATH          Read this quorum disk (repeatable)\n"
		"    area=HEX           Set the ID of the quorum area (32 hexadecimal digits)\n"
		"    volume=N node=N    Set the volume number and the node ID\n"
		"    check-ms=N         Check the quorum disks for a new leader at this\n"
		"                       interval (default lease/4)\n"
		"    module=auto|ringfence|flakey\n"
		"                       Select the device-mapper target (default auto)\n"
		"    reads=refuse|pass  Refuse or pass reads on a non-leader (default pass)\n"
		"    refuse-as=offline|conflict\n"
		"                       Select the error for refused I/O (default offline)\n"
		"    reserved=1         Log no warnings about delayed writes, because a\n"
		"                       reservation rejects them\n"
		"    flight=wait|warn|refuse\n"
		"                       Select what to do if the kernel can delay a write for\n"
		"                       longer than a new leader waits after lease expiry\n"
		"                       (default: set by the quorum area)\n",
	.can = rf_can_gate,
	.start = start_gate_devices,
	.begin = rf_multi_device_begin,
	.maintain = rf_multi_device_maintain,
	.get_caps = rf_multi_device_get_caps,
	.serve = rf_multi_device_serve,
	.event_fd = rf_multi_device_event_fd,
	.read_event = rf_multi_device_read_event,
	.stop = rf_multi_device_stop,
	.attach = rf_gate_attach_command,
	.detach = rf_gate_detach_command,
};
