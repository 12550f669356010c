/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The running daemon and a change, see migrate.h. While there is none, this costs one read of
 * each anchor in ten beats. The scout is the one process that is forked after the start: what
 * comes next is a new start anyway.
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

#define LOOK_BEATS 10u
#define LOOK_LEAST_MS 500u
#define LOOK_MOST_MS 5000u
#define LIMIT_NS (10000 * RF_MS_NS)
#define SEAL_AFTER_NS \
	(40 * RF_MS_NS) /* all have seen the decision, and their puts have ended */
#define HOLD_NS (300 * RF_MS_NS)

static struct watch {
	struct member *member;
	struct rf_timer timer;
	uint32_t reading;   /* disks */
	uint64_t known_seq; /* of a notice that a scout has looked into */
	uint64_t seen_seq;
	struct rf_helper_client scout;
	struct rf_scouted heard;
	enum rf_consent answer;
	uint64_t decided_ns;
	bool ends; /* the daemon was told to; a second time would mean at once */
} watches[RF_AREAS_MAX];

static struct fence {
	uint32_t verb; /* what it has yet to say OK to; 0 = nothing */
	uint64_t area; /* about which */
	bool asked;
	char refusal[RF_FENCE_TEXT_BYTES];
} fences[RF_CONFIG_VOLUMES_MAX];

static struct rf_timer hold;
static bool holding;
static struct rf_op *held;

/* ---- fences ---- */

static void ask_fence(const struct daemon *d, uint32_t volume)
{
	const struct managed *m = &d->managed[volume];
	const struct rf_timing *t = &m->member->area.super.timing;
	struct fence *f = &fences[volume];
	struct rf_fence_request q = {.verb = f->verb,
				     .incarnation = f->area,
				     .node = d->config.node,
				     .volume = m->number};

	if (f->verb == RF_FENCE_MOVE) {
		q.deadline_ns = t->grace_ms * RF_MS_NS;
		q.epoch = (uint64_t)t->lease_ms << 32 | rf_timing_answer_ms(t);
	}
	if (f->verb && !f->asked)
		f->asked = rf_fencer_ask(m->fencer, &q, LIMIT_NS) == 0;
}

void rf_change_fence_said(struct daemon *d, uint32_t volume, const struct rf_fence_reply *r)
{
	struct fence *f = &fences[volume];

	f->asked = false;
	if (r->result == RF_FENCE_OK) {
		*f = (struct fence){.area = f->area};
		return;
	}
	if (r->verb == RF_FENCE_MOVE && !f->refusal[0] && rf_restart_was_open(d, volume))
		rf_log(RF_LOG_ERR, "change: the fence of volume %s does not follow: %s",
		       d->config.volume[volume].name, r->text);
	snprintf(f->refusal, sizeof(f->refusal), "%s", r->text);
}

static enum rf_consent fences_consent(struct watch *w, const char **why)
{
	const struct daemon *d = w->member->daemon;
	uint64_t successor = rf_uuid_short(w->heard.successor);
	enum rf_consent all = RF_CONSENT_YES;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct fence *f = &fences[i];

		if (d->managed[i].member != w->member)
			continue;
		if (f->area != successor && f->verb != RF_FENCE_MOVE && !f->asked) {
			*f = (struct fence){.verb = RF_FENCE_PREPARE, .area = successor};
			ask_fence(d, i);
		}
		*why = f->refusal;
		if (f->refusal[0])
			return RF_CONSENT_NO_FENCE;
		if (f->verb)
			all = RF_CONSENT_NONE;
	}
	return all;
}

/* ---- what the scout finds ---- */

static void tell_core(struct watch *w, bool decided)
{
	struct rf_event e = {.kind = RF_EV_CHANGE,
			     .change = {.answer = w->answer, .decided = decided}};

	memcpy(e.change.successor, w->heard.successor, RF_UUID_BYTES);
	rf_member_event(w->member, &e);
}

static void proposed(struct watch *w)
{
	const char *impossible = rf_restart_impossible(w->member->daemon), *why = w->heard.why;
	enum rf_consent answer = w->heard.answer;

	if (answer == RF_CONSENT_YES)
		answer = fences_consent(w, &why);
	if (answer == RF_CONSENT_YES && impossible) {
		answer = RF_CONSENT_NO_STATE;
		why = impossible;
	}
	if (answer != w->answer && answer > RF_CONSENT_YES)
		rf_log(RF_LOG_WARNING, "change: this node cannot follow: %s", why);
	w->answer = answer;
	tell_core(w, false);
}

static void release_clients(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	(void)now_ns;
	holding = false;
	if (held)
		rf_loop_poll(d->loop, held, rf_control_fd(d->control));
	held = NULL;
}

bool rf_change_holds_clients(struct rf_op *poll)
{
	held = holding ? poll : NULL;
	return holding;
}

static void decided(struct watch *w)
{
	struct daemon *d = w->member->daemon;
	uint64_t now = rf_loop_clock_ns();

	if (!w->decided_ns) {
		rf_log(RF_LOG_INFO, "change: decided: sealing the area on %s",
		       w->member->area.disks.disk[0]);
		w->decided_ns = now;
		holding = true;
		rf_loop_timer(d->loop, &hold, now + HOLD_NS);
	}
	if (now - w->decided_ns >= SEAL_AFTER_NS)
		tell_core(w, true);
}

/* Rule ORDER: a node that was told to stop does not come back by itself. */
static void go(struct watch *w)
{
	struct daemon *d = w->member->daemon;
	struct rf_core_self self;

	rf_core_self(rf_node_core(w->member->node), &self);
	if (self.health & RF_HEALTH_STOPPED || w->heard.found == RF_SCOUT_FENCED) {
		w->ends = true;
		rf_log(RF_LOG_WARNING,
		       "change: the area has moved, and this node was told to stop: it leaves");
		kill(getpid(), SIGTERM);
	} else if (w->heard.found == RF_SCOUT_FOUNDED) {
		rf_restart_in_place(d, 0);
	} else if (self.joined) {
		rf_restart_in_place(
			d, rf_restart_impossible(d) ? 0 : rf_uuid_short(w->heard.successor));
	}
}

static void scouted(void *watch, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct watch *w = watch;

	(void)q;
	(void)fd;
	if (w->heard.found == RF_SCOUT_NOTHING) {
		w->known_seq = w->seen_seq;
		w->answer = RF_CONSENT_NONE;
		tell_core(w, false);
	} else if (w->ends || w->member->daemon->leaving || w->member->resuming ||
		   w->member->halted) {
		return;
	} else if (w->heard.found == RF_SCOUT_PROPOSED) {
		proposed(w);
	} else if (w->heard.found == RF_SCOUT_DECIDED) {
		decided(w);
	} else {
		go(w);
	}
}

static void scout_ended(void *watch, bool had_pending)
{
	(void)had_pending;
	((struct watch *)watch)->heard.found = RF_SCOUT_NOTHING;
}

/* ---- noticing ---- */

static void anchor_read(void *member, uint32_t op, uint32_t disk, int status, bool wrote,
			const uint8_t *data, size_t len, bool late)
{
	struct member *p = member;
	struct watch *w = &watches[p->index];
	struct rf_notice n;

	(void)op, (void)wrote;
	if (status != -ETIME || late)
		w->reading &= ~(1u << disk);
	if (status || late || len < RF_STRIDE_MIN || !rf_notice_decode(data, &n) ||
	    !rf_uuid_same(n.id.area, rf_super_origin(&p->area.super)) ||
	    rf_uuid_same(n.to.area, p->area.super.id.area) || n.seq <= w->known_seq)
		return;
	if (rf_helper_client_start(&w->scout, "ringfence-scout", rf_scout, p) == 0)
		w->seen_seq = n.seq;
}

static void read_anchors(struct watch *w, uint64_t now_ns)
{
	const struct rf_super *s = &w->member->area.super;
	struct rf_disk_request q = {.done = anchor_read,
				    .read_len = s->id.stride_bytes,
				    .deadline_ns = now_ns + LIMIT_NS};
	uint64_t base;

	for (q.disk = 0; q.disk < s->disk_count; q.disk++) {
		if (w->reading >> q.disk & 1 ||
		    rf_disks_device(w->member->disks, q.disk, &base) < 0)
			continue;
		q.read_offset = s->place == RF_PLACE_END ? rf_geo_copy(s)
							 : 0 - base; /* from the area */
		w->reading |= (uint32_t)(rf_disks_submit(w->member->disks, &q) == 0) << q.disk;
	}
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	struct watch *w = t->owner;
	const struct daemon *d = w->member->daemon;
	uint32_t ms = LOOK_BEATS * w->member->area.super.timing.heartbeat_ms;

	rf_replace_reap();
	if (w->member->halted || d->leaving)
		return;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->managed[i].member == w->member &&
		    (fences[i].verb == RF_FENCE_MOVE || w->heard.found == RF_SCOUT_PROPOSED))
			ask_fence(d, i);
	read_anchors(w, now_ns);
	ms = ms < LOOK_LEAST_MS ? LOOK_LEAST_MS : ms > LOOK_MOST_MS ? LOOK_MOST_MS : ms;
	rf_loop_timer(d->loop, t, now_ns + ms * RF_MS_NS);
}

int rf_migrate_protect_buffers(const struct daemon *d, const struct iovec *buffers)
{
	return d->restart && madvise(buffers->iov_base, buffers->iov_len, MADV_DONTFORK)
		       ? -errno
		       : 0;
}

void rf_change_attach(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = scouted, .on_exit = scout_ended};

	hold = (struct rf_timer){.fire = release_clients, .owner = d};
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_super *s = &d->managed[i].member->area.super;

		fences[i] = (struct fence){.verb = s->changes ? RF_FENCE_MOVE : 0,
					   .area = rf_uuid_short(s->id.area)};
	}
	for (uint32_t i = 0; i < d->members && d->restart; i++) {
		struct watch *w = &watches[i];

		w->member = d->member[i];
		w->timer = (struct rf_timer){.fire = look, .owner = w};
		w->scout = (struct rf_helper_client){.ops = &ops,
						     .ctx = w,
						     .reply = &w->heard,
						     .reply_bytes = sizeof(w->heard)};
		rf_helper_client_attach(&w->scout, d->loop);
		look(&w->timer, rf_loop_clock_ns());
	}
}

void rf_change_status(const struct member *p, char *text, size_t bytes)
{
	const struct watch *w = &watches[p->index];
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	if (self.sealed || w->heard.found >= RF_SCOUT_DECIDED)
		snprintf(text, bytes,
			 "a change is decided, and this node has yet to reach the new area: "
			 "see `ringfence change`");
	else if (w->heard.found == RF_SCOUT_PROPOSED)
		snprintf(text, bytes, "a change is proposed and not begun%s",
			 w->answer > RF_CONSENT_YES ? "; this node cannot follow: see its log"
						    : "");
	else if (self.settling)
		snprintf(text, bytes,
			 "a change is made; leases of the old area are running out");
}
