/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects in the running daemon that `ringfence change` proposes a new quorum area, and accepts
 * or rejects the proposal. See migrate.h. While no change is in progress, the only cost is one
 * read of each device header every 0.5 to 2 s. The checks run in ringfence-scout, the only
 * helper process that the daemon forks after startup. That fork is acceptable because the
 * daemon restarts after a change anyway.
 */
#include "migrate.h"
#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/restart/restart.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define POLL_HEARTBEATS 10u
#define POLL_MIN_MS 500u
#define POLL_MAX_MS 2000u
#define REQUEST_TIMEOUT_NS (10000 * RF_MS_NS)
/*
 * Once a move to a new quorum area is final, the daemon waits this long before it blocks
 * elections and commits in the old area (the freeze). In that time, all nodes can learn of the
 * move and finish their commits.
 */
#define FREEZE_DELAY_NS (40 * RF_MS_NS)
#define DEFER_CLIENTS_NS (300 * RF_MS_NS)

static struct change_monitor {
	struct area_state *area_state;
	struct rf_timer timer;
	/*
	 * Bit mask of the quorum disks whose device header is currently being read, to detect a
	 * migration by `ringfence change`.
	 */
	uint32_t busy_disks;
	/*
	 * `ringfence change` writes its progress to a record on the quorum disks. This is the
	 * sequence number of the last such record that was examined and required no action.
	 */
	uint64_t known_seq;
	uint64_t seen_seq;
	struct rf_helper_client preflight;
	struct rf_preflight_report report;
	enum rf_consent ack;
	uint64_t decided_ns;
	/*
	 * True if the daemon has sent itself SIGTERM to shut down. It must not send the signal
	 * again, because a second SIGTERM forces an immediate exit.
	 */
	bool is_stopping;
} monitors[RF_AREAS_MAX];

static struct fence_migration {
	/*
	 * The type of the request that switches the volume's fence to a new quorum area, until
	 * the fencer process has accepted it. 0 means that there is no such request.
	 */
	uint32_t verb;
	/* Short ID of the quorum area that the request to the fencer refers to. */
	uint64_t area;
	bool is_pending;
	char refusal[RF_FENCE_TEXT_BYTES];
} fence_migrations[RF_CONFIG_VOLUMES_MAX];

static struct rf_timer defer_timer;
static bool is_deferring;
static struct rf_op *deferred_poll;

static void send_fence_migration(const struct daemon *d, uint32_t volume)
{
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_timing *t = &m->area_state->area.super.timing;
	struct fence_migration *f = &fence_migrations[volume];
	struct rf_fence_request q = {.verb = f->verb,
				     .incarnation = f->area,
				     .node = d->config.node,
				     .volume = m->number};

	if (f->verb == RF_FENCE_MOVE) {
		q.deadline_ns = t->grace_ms * RF_MS_NS;
		q.epoch = (uint64_t)t->lease_ms << 32 | rf_timing_response_timeout_ms(t);
	}
	if (f->verb && !f->is_pending)
		f->is_pending = rf_fencer_send_request(m->fencer, &q, REQUEST_TIMEOUT_NS) == 0;
}

void rf_migrate_on_fence_reply(struct daemon *d, uint32_t volume,
			       const struct rf_fence_reply *r)
{
	struct fence_migration *f = &fence_migrations[volume];

	f->is_pending = false;
	if (r->result == RF_FENCE_OK) {
		*f = (struct fence_migration){.area = f->area};
		return;
	}
	if (r->verb == RF_FENCE_MOVE && !f->refusal[0] && rf_restart_gate_was_open(d, volume))
		rf_log(RF_LOG_ERR,
		       "change: The fence of volume %s failed to switch to the new quorum "
		       "area: %s",
		       d->config.volume[volume].name, r->text);
	snprintf(f->refusal, sizeof(f->refusal), "%s", r->text);
}

static enum rf_consent collect_fence_acks(struct change_monitor *w, const char **why)
{
	const struct daemon *d = w->area_state->daemon;
	uint64_t new_area_id = rf_uuid_short(w->report.new_area);
	enum rf_consent all = RF_CONSENT_YES;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct fence_migration *f = &fence_migrations[i];

		if (d->volume_state[i].area_state != w->area_state)
			continue;
		if (f->area != new_area_id && f->verb != RF_FENCE_MOVE && !f->is_pending) {
			*f = (struct fence_migration){.verb = RF_FENCE_PREPARE,
						      .area = new_area_id};
			send_fence_migration(d, i);
		}
		*why = f->refusal;
		if (f->refusal[0])
			return RF_CONSENT_NO_FENCE;
		if (f->verb)
			all = RF_CONSENT_NONE;
	}
	return all;
}

static void dispatch_change_event(struct change_monitor *w, bool decided)
{
	struct rf_event e = {.kind = RF_EV_CHANGE,
			     .change = {.answer = w->ack, .decided = decided}};

	memcpy(e.change.new_area, w->report.new_area, RF_UUID_BYTES);
	rf_area_dispatch(w->area_state, &e);
}

static void handle_change_proposed(struct change_monitor *w)
{
	const char *blocker = rf_restart_blocker(w->area_state->daemon),
		   *why = w->report.reason;
	enum rf_consent ack = w->report.ack;

	if (ack == RF_CONSENT_YES)
		ack = collect_fence_acks(w, &why);
	if (ack == RF_CONSENT_YES && blocker) {
		ack = RF_CONSENT_NO_STATE;
		why = blocker;
	}
	if (ack != w->ack && ack > RF_CONSENT_YES)
		rf_log(RF_LOG_WARNING,
		       "change: This node rejects the proposed change of the quorum area: %s",
		       why);
	w->ack = ack;
	dispatch_change_event(w, false);
}

static void on_defer_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	(void)now_ns;
	is_deferring = false;
	if (deferred_poll)
		rf_loop_poll(d->loop, deferred_poll, rf_control_fd(d->control));
	deferred_poll = NULL;
}

bool rf_migrate_defer_clients(struct rf_op *poll)
{
	deferred_poll = is_deferring ? poll : NULL;
	return is_deferring;
}

static void handle_change_decided(struct change_monitor *w)
{
	struct daemon *d = w->area_state->daemon;
	uint64_t now = rf_loop_clock_ns();

	if (!w->decided_ns) {
		rf_log(RF_LOG_INFO,
		       "change: The change is decided, so the nodes will switch to the new "
		       "quorum area. Freezing the old quorum area on %s to prevent further "
		       "elections there.",
		       w->area_state->area.disks.disk[0]);
		w->decided_ns = now;
		is_deferring = true;
		rf_loop_set_timer(d->loop, &defer_timer, now + DEFER_CLIENTS_NS);
	}
	if (now - w->decided_ns >= FREEZE_DELAY_NS)
		dispatch_change_event(w, true);
}

/*
 * Restarts the daemon in the new quorum area. If this node was ordered to stop, for example by
 * `ringfence fence`, the daemon exits instead. Such a node must not rejoin the cluster by
 * itself (rule ORDER).
 */
static void restart_into_new_area(struct change_monitor *w)
{
	struct daemon *d = w->area_state->daemon;
	struct rf_core_self self;

	rf_core_self(rf_node_core(w->area_state->node), &self);
	if (self.health & RF_HEALTH_STOPPED || w->report.stage == RF_PREFLIGHT_FENCED) {
		w->is_stopping = true;
		rf_log(RF_LOG_WARNING,
		       "change: The quorum area has moved, but this node has a stop request "
		       "from `ringfence fence` or from another node. ringfenced therefore "
		       "exits instead of switching to the new quorum area. Start ringfenced "
		       "again to rejoin.");
		kill(getpid(), SIGTERM);
	} else if (w->report.stage == RF_PREFLIGHT_POPULATED) {
		rf_restart_in_place(d, 0);
	} else if (self.joined) {
		rf_restart_in_place(
			d, rf_restart_blocker(d) ? 0 : rf_uuid_short(w->report.new_area));
	}
}

static void on_preflight_report(void *ctx, const struct rf_helper_request *q,
				int fd[RF_HELPER_FDS])
{
	struct change_monitor *w = ctx;

	(void)q;
	(void)fd;
	if (w->report.stage == RF_PREFLIGHT_NONE) {
		w->known_seq = w->seen_seq;
		w->ack = RF_CONSENT_NONE;
		dispatch_change_event(w, false);
	} else if (w->is_stopping || w->area_state->daemon->leaving ||
		   w->area_state->resuming || w->area_state->halted) {
		return;
	} else if (w->report.stage == RF_PREFLIGHT_PROPOSED) {
		handle_change_proposed(w);
	} else if (w->report.stage == RF_PREFLIGHT_DECIDED) {
		handle_change_decided(w);
	} else {
		restart_into_new_area(w);
	}
}

static void on_preflight_exit(void *ctx, bool had_pending)
{
	(void)had_pending;
	((struct change_monitor *)ctx)->report.stage = RF_PREFLIGHT_NONE;
}

static void on_device_header_read(void *area_state, uint32_t op, uint32_t disk, int status,
				  bool wrote, const uint8_t *data, size_t len, bool late)
{
	struct area_state *p = area_state;
	struct change_monitor *w = &monitors[p->index];
	struct rf_change_record n;

	(void)op, (void)wrote;
	if (status != -ETIME || late)
		w->busy_disks &= ~(1u << disk);
	if (status || late || len < RF_STRIDE_MIN || !rf_change_record_decode(data, &n) ||
	    !rf_uuid_equal(n.id.area, rf_super_origin(&p->area.super)) ||
	    rf_uuid_equal(n.to.area, p->area.super.id.area) || n.seq <= w->known_seq)
		return;
	if (rf_helper_client_start(&w->preflight, "ringfence-scout", rf_preflight_main, p) == 0)
		w->seen_seq = n.seq;
}

static void read_device_headers(struct change_monitor *w, uint64_t now_ns)
{
	const struct rf_super *s = &w->area_state->area.super;
	struct rf_disk_request q = {.done = on_device_header_read,
				    .read_len = s->id.stride_bytes,
				    .deadline_ns = now_ns + REQUEST_TIMEOUT_NS};
	uint64_t base;

	for (q.disk = 0; q.disk < s->disk_count; q.disk++) {
		if (w->busy_disks >> q.disk & 1 ||
		    rf_disks_device(w->area_state->disks, q.disk, &base) < 0)
			continue;
		/*
		 * Read the backup superblock if the quorum area is at the end of the device,
		 * otherwise the start of the device. Offsets are relative to the area, which
		 * begins at byte `base`, so the start of the device is at offset -base.
		 */
		q.read_offset = s->place == RF_PLACE_END ? rf_geo_backup_super(s) : 0 - base;
		w->busy_disks |= (uint32_t)(rf_disks_submit(w->area_state->disks, &q) == 0)
				 << q.disk;
	}
}

static void on_change_poll_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct change_monitor *w = t->owner;
	const struct daemon *d = w->area_state->daemon;
	uint32_t ms = POLL_HEARTBEATS * w->area_state->area.super.timing.heartbeat_ms;

	rf_reexec_reap_children();
	if (w->area_state->halted || d->leaving)
		return;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].area_state == w->area_state &&
		    (fence_migrations[i].verb == RF_FENCE_MOVE ||
		     w->report.stage == RF_PREFLIGHT_PROPOSED))
			send_fence_migration(d, i);
	read_device_headers(w, now_ns);
	ms = ms < POLL_MIN_MS ? POLL_MIN_MS : ms > POLL_MAX_MS ? POLL_MAX_MS : ms;
	rf_loop_set_timer(d->loop, t, now_ns + ms * RF_MS_NS);
}

int rf_migrate_protect_buffers(const struct daemon *d, const struct iovec *buffers)
{
	return d->restart && madvise(buffers->iov_base, buffers->iov_len, MADV_DONTFORK)
		       ? -errno
		       : 0;
}

void rf_migrate_attach(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_preflight_report,
						 .on_exit = on_preflight_exit};

	defer_timer = (struct rf_timer){.fire = on_defer_timer, .owner = d};
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_super *s = &d->volume_state[i].area_state->area.super;

		fence_migrations[i] =
			(struct fence_migration){.verb = s->changes ? RF_FENCE_MOVE : 0,
						 .area = rf_uuid_short(s->id.area)};
	}
	for (uint32_t i = 0; i < d->areas && d->restart; i++) {
		struct change_monitor *w = &monitors[i];

		w->area_state = d->area_state[i];
		w->timer = (struct rf_timer){.fire = on_change_poll_timer, .owner = w};
		w->preflight = (struct rf_helper_client){.ops = &ops,
							 .ctx = w,
							 .reply = &w->report,
							 .reply_bytes = sizeof(w->report)};
		rf_helper_client_attach(&w->preflight, d->loop);
		on_change_poll_timer(&w->timer, rf_loop_clock_ns());
	}
}

void rf_migrate_describe_status(const struct area_state *p, char *text, size_t bytes)
{
	const struct change_monitor *w = &monitors[p->index];
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	if (self.frozen || w->report.stage >= RF_PREFLIGHT_DECIDED)
		snprintf(text, bytes,
			 "`ringfence change` has committed to a new quorum area, but this node "
			 "has not switched to it yet. Run `ringfence change` to see the "
			 "progress");
	else if (w->report.stage == RF_PREFLIGHT_PROPOSED)
		snprintf(text, bytes, "%s",
			 w->ack > RF_CONSENT_YES
				 ? "`ringfence change` has proposed a new quorum area and is "
				   "waiting for the nodes to accept it. This node rejects the "
				   "change, and its log gives the reason"
				 : "`ringfence change` has proposed a new quorum area and is "
				   "waiting for the nodes to accept it");
	else if (self.waits_for_old_area)
		snprintf(text, bytes,
			 "the quorum area was changed, and the leases of the old area have not "
			 "expired yet");
}
