/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ports of node.h over io: what the core orders becomes system calls, messages to fencers
 * and hooks, lines for people. What comes of them returns through events.c.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/control/server.h"
#include "daemon/storage/scrub.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/net/exit_message.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/decision_text.h"
#include "daemon/node/decision_log.h"
#include "daemon/restart/restart.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/health/health.h"

static int port_io(void *world, const struct rf_effect *e)
{
	struct member *p = world;
	struct rf_disk_request r = {
		.done = rf_events_disk,
		.op = e->io.op,
		.disk = e->io.disk,
		.write_offset = e->io.write_offset,
		.read_offset = e->io.read_offset,
		.write_len = e->io.write_len,
		.read_len = e->io.read_len,
		.data_len = e->io.data_len,
		.data = e->io.data,
		.deadline_ns = e->io.deadline_ns,
	};

	if (rf_restored(p->daemon))
		return 0;        /* never told how it ended: nothing follows from it */
	p->left &= !r.write_len; /* from here on it may land, however this ends */
	return rf_disks_submit(p->disks, &r);
}

static int port_fence(void *world, uint32_t verb, const struct rf_effect *e)
{
	struct member *p = world;
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_of[e->fence.volume];
	const struct rf_timing *t = &p->area.super.timing;
	struct rf_fence_request r = {
		.verb = verb,
		.epoch = e->fence.epoch,
		.incarnation = e->fence.incarnation,
		.deadline_ns = e->fence.deadline_ns,
		.node = d->config.node,
		.volume = e->fence.volume,
	};

	if (rf_restart_left_behind(p, e->fence.volume))
		return 0;
	if (volume == UINT32_MAX)
		return -ENOENT;
	if (verb == RF_FENCE_FLUSH)
		return rf_fencers_flush(d, volume, &r);
	if (verb != RF_FENCE_REVOKE && rf_restored(d))
		return 0;
	rf_metrics_asked(&d->metrics->volume[volume], verb, r.epoch, r.deadline_ns);
	rf_policy_asked(&d->managed[volume], verb, rf_loop_clock_ns());
	return rf_fencer_ask(d->managed[volume].fencer, &r,
			     (verb == RF_FENCE_EVICT ? rf_timing_answer_ms(t) : t->lease_ms) *
				     RF_MS_NS);
}

/* The claim takes three writes: time to get ready. */
static void expect_evict(const struct daemon *d, const struct managed *m, uint64_t epoch)
{
	const struct rf_fence_request r = {.verb = RF_FENCE_EXPECT,
					   .epoch = epoch,
					   .node = d->config.node,
					   .volume = m->number};

	if (m->can & RF_FENCE_CAN_EXPECT)
		rf_fencer_hint(m->fencer, &r);
}

static int port_cancel(void *world, const struct rf_effect *e)
{
	struct member *p = world;
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_of[e->cancel.volume];
	struct managed *m;

	if (volume == UINT32_MAX)
		return -ENOENT;
	m = &d->managed[volume];
	m->cancel_epoch = e->cancel.epoch;
	m->control_quiet = m->hooks_quiet = false;
	rf_control_cancel(d->control, volume, e->cancel.epoch);
	return rf_hooks_cancel(d->hooks, volume, e->cancel.epoch);
}

static int port_hook(void *world, const struct rf_effect *e)
{
	struct member *p = world;
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_of[e->hook.volume];

	if (volume == UINT32_MAX)
		return -ENOENT;
	if (e->hook.hook == RF_HOOK_RECONCILE)
		rf_leader_state_load(d, volume, e->hook.epoch);
	if (rf_leader_state_tell(d, volume) != 0)
		return -EAGAIN; /* not without the work that it is to go on with */
	return rf_hook_event_leadership(d, volume, e);
}

static int port_send(void *world, const struct rf_effect *e)
{
	struct member *p = world;
	uint8_t datagram[RF_DATAGRAM_BYTES];
	size_t len = 0;

	if (!rf_restored(p->daemon))
		len = rf_seal_close(p->daemon->seal, p->index, datagram, e->send.data,
				    e->send.len);
	if (len)
		rf_net_send(p->daemon->net, datagram, len);
	return 0;
}

_Static_assert(RF_WILLS == RF_LAST_WILLS, "a place for each");

static void port_will(void *world, const struct rf_effect *e)
{
	struct member *p = world;
	uint8_t datagram[RF_DATAGRAM_BYTES];

	if (!rf_restored(p->daemon))
		rf_last_will_set(p->daemon->will, p->index, e->send.will, datagram,
				 rf_seal_close(p->daemon->seal, p->index, datagram,
					       e->send.data, e->send.len));
}

/* The device of the disk that it is about; and the area, when there are several and no volume
 * tells. */
static const char *where(const struct member *p, const struct rf_decision *s, char *text,
			 size_t bytes)
{
	const struct rf_config *c = &p->daemon->config;
	const char *device = "";
	size_t n = 0;

	*text = 0;
	if (rf_decision_of_disk(s->code) && s->a < p->area.super.disk_count)
		device = rf_scrub_device(p, (uint32_t)s->a);
	if (*device)
		n = (size_t)snprintf(text, bytes, " device=%s", device);
	if (s->volume == RF_NO_VOLUME && p->daemon->members > 1 && n < bytes)
		snprintf(text + n, bytes - n, " area=%s", c->area[p->index].disk[0]);
	return text;
}

static void port_say(void *world, const struct rf_decision *s)
{
	struct member *p = world;
	struct daemon *d = p->daemon;
	uint32_t volume =
		s->volume < p->area.super.volumes ? p->config_of[s->volume] : UINT32_MAX;
	const char *name = volume == UINT32_MAX ? NULL : d->config.volume[volume].name;
	struct rf_ctl_event ev = {
		.event = RF_CTL_EV_DECISION, .epoch = s->epoch, .node = s->node};
	static struct rf_repeats repeats[RF_CONFIG_VOLUMES_MAX];
	struct rf_repeats *repeated = volume < RF_CONFIG_VOLUMES_MAX ? &repeats[volume] : NULL;
	char at[2 * RF_CONFIG_PATH_BYTES];

	if (s->code == RF_SAY_MESSAGE_REFUSED && s->a < RF_REJECT_COUNT)
		d->rejected[s->a]++;
	if (name && s->code == RF_SAY_CLOSED)
		rf_fencers_replace_outdated(d, volume);
	if (name && s->code == RF_SAY_QUORUM)
		expect_evict(d, &d->managed[volume], s->epoch);
	if (name)
		rf_metrics_say(&d->metrics->volume[volume], s, d->config.node, p->incarnation,
			       rf_loop_clock_ns());
	rf_log_decision(s, name, where(p, s, at, sizeof(at)), repeated, ev.text,
			sizeof(ev.text));
	if (name)
		snprintf(ev.volume, sizeof(ev.volume), "%s", name);
	rf_control_event(d->control, &ev);
	if (volume != UINT32_MAX)
		rf_hook_event_said(d, volume, s);
	if (volume != UINT32_MAX &&
	    (s->code == RF_SAY_STATE_COMMITTED || s->code == RF_SAY_STATE_REFUSED))
		rf_leader_state_settled(d, volume, s->code == RF_SAY_STATE_COMMITTED);
	if (s->code == RF_SAY_LEFT) {
		p->left = true;
		rf_last_will_set(d->will, p->index, RF_WILL_DIED, NULL, 0);
	}
	if (s->code == RF_SAY_JOIN_REFUSED)
		rf_log(RF_LOG_ERR, "node-id %u is in use by host %s: this host does not join",
		       s->node, rf_core_holder(rf_node_core(p->node)));
}

static void port_halt(void *world, uint32_t reason)
{
	struct member *p = world;
	bool all = true;

	p->halted = true;
	p->reason = reason;
	for (uint32_t i = 0; i < p->daemon->members; i++)
		all &= p->daemon->member[i]->halted;
	if (all)
		rf_loop_stop(p->daemon->loop);
}

static void port_wake(void *world, uint64_t at_ns)
{
	struct member *p = world;

	rf_loop_timer(p->daemon->loop, &p->timer, at_ns == UINT64_MAX ? 0 : at_ns);
}

static void port_keep(void *world)
{
	rf_restart_keep(world);
}

void rf_ports_get(struct member *p, struct rf_ports *ports)
{
	*ports = (struct rf_ports){.world = p,
				   .io = port_io,
				   .fence = port_fence,
				   .cancel = port_cancel,
				   .hook = port_hook,
				   .send = port_send,
				   .will = port_will,
				   .say = port_say,
				   .halt = port_halt,
				   .keep = port_keep,
				   .wake = port_wake};
}
