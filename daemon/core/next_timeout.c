/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the time of the core's next timer event, which is the earliest of all future
 * deadlines. Deadlines of a previous role are not filtered out, because an extra tick is
 * harmless.
 */
#include "state.h"

static void take_earlier_time(const struct rf_core *c, uint64_t *at, uint64_t when)
{
	if (when > c->now && when < *at)
		*at = when;
}

static void scan_volume_timeouts(const struct rf_core *c, const struct volume *v, uint64_t *at)
{
	const struct campaign *campaign = &v->campaign;
	const uint64_t times[] = {
		/* These deadlines apply to a follower or a candidate. */
		v->detector.seen_ns + c->suspect_ns, v->detector.recovery_ns,
		v->holdoff.until_ns, campaign->start_ns, campaign->resend_ns,
		campaign->until_ns, campaign->until_ns + c->suspect_ns,
		/* These deadlines apply while the node is becoming leader. */
		v->io.read_retry_ns, v->exclusion.poll_ns, v->exclusion.evict_retry_ns,
		v->leadership.stage_ns + 2 * c->lease_ns,
		/* These deadlines apply while this node is the leader or is stepping down. */
		v->lease.deadline_ns, v->lease.deadline_ns + c->hold_ns, v->flush.retry_ns,
		rf_stop_get_lapse_ns(c, v), v->closing.retry_ns,
		v->closing.since_ns + c->grace_ns};

	for (uint32_t i = 0; i < sizeof(times) / sizeof(times[0]); i++)
		take_earlier_time(c, at, times[i]);
	if (v->role == RF_ROLE_EXCLUDING)
		rf_each_other (c, j)
			take_earlier_time(c, at, v->exclusion.node[j].until_ns);
}

void rf_next_timeout_update(struct rf_core *c)
{
	if (c->step.volume) {
		scan_volume_timeouts(c, c->step.volume, &c->volume_timeout_ns);
		return;
	}
	c->volume_timeout_ns = UINT64_MAX;
	rf_each_volume (c, v)
		scan_volume_timeouts(c, v, &c->volume_timeout_ns);
}

static uint64_t get_join_timeout_ns(const struct rf_core *c)
{
	const struct join *j = &c->join;
	uint64_t at = UINT64_MAX;

	take_earlier_time(c, &at, j->retry_ns);
	take_earlier_time(c, &at, j->next_read_ns);
	take_earlier_time(c, &at, j->until_ns);
	take_earlier_time(c, &at, j->abort_ns);
	return at == UINT64_MAX ? c->now + RF_MS_NS : at;
}

uint64_t rf_core_next_timeout_ns(const struct rf_core *c)
{
	uint64_t at = c->heartbeat.next_ns;

	if (c->admin.is_halted)
		return UINT64_MAX;
	if (c->join.stage != JOIN_DONE)
		return get_join_timeout_ns(c);
	if (c->io.busy[OP_OWN_SLOT])
		take_earlier_time(c, &at, c->heartbeat.write_after_ns);
	take_earlier_time(c, &at, c->sender.due_ns);
	take_earlier_time(c, &at, c->impaired.probe_ns);
	take_earlier_time(c, &at, c->impaired.link_probe_ns);
	take_earlier_time(c, &at, c->locks.timeout_ns);
	take_earlier_time(c, &at, c->volume_timeout_ns);
	return at;
}
