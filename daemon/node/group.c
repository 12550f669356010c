/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the volumes of a group on the same leader. See group.h. */
#include <string.h>

#include "daemon.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"

#define for_each_in_group(first, m) for (struct volume_state *m = (first); m; m = m->group.next)

/*
 * Summarizes the state of a volume group on this node. Each pointer refers to the first volume
 * in one state, or is NULL if there is none. For example, `not_owned` is the first volume that
 * this node does not own.
 */
struct group_summary {
	const struct volume_state *ineligible, *not_owned, *not_ready, *closing, *active;
	uint32_t handed_to;
};

static bool owns_volume(const struct rf_core_volume *v)
{
	return v->role >= RF_ROLE_EXCLUDING && v->role <= RF_ROLE_ACTIVE;
}

static bool can_campaign_for(const struct volume_state *m, const struct rf_core_volume *v)
{
	return !m->abstains && !m->is_declined && !m->is_unclean && !m->fence_unavailable &&
	       !m->device_missing[0] && !v->backs_off && !v->has_no_device &&
	       !rf_unsafe_is_refused(m);
}

static void set_first_match(const struct volume_state **first, const struct volume_state *m,
			    bool matches)
{
	if (matches && !*first)
		*first = m;
}

static struct group_summary summarize_group(struct volume_state *first)
{
	struct group_summary s = {0};
	struct rf_core_volume v;

	for_each_in_group (first, m) {
		rf_volume_core_view(m, &v);
		set_first_match(&s.ineligible, m,
				v.role < RF_ROLE_CLAIMING && !can_campaign_for(m, &v));
		set_first_match(&s.not_owned, m, !owns_volume(&v));
		set_first_match(&s.closing, m, v.role == RF_ROLE_CLOSING || v.stop_cause);
		set_first_match(&s.active, m, v.role == RF_ROLE_ACTIVE);
		set_first_match(&s.not_ready, m,
				v.role != RF_ROLE_ACTIVE &&
					(v.role != RF_ROLE_RECONCILING ||
					 m->group.reconciled_epoch != v.epoch));
		if (v.handed_to)
			s.handed_to = v.handed_to;
	}
	return s;
}

/*
 * The volumes of a group must all have the same leader. Return the volume that prevents this
 * node from leading its group, or NULL if the node can lead the group now or later.
 */
static const struct volume_state *find_group_blocker(const struct volume_state *first,
						     const struct group_summary *s)
{
	if (s->closing)
		return s->closing;
	return s->not_owned == first || s->active ? s->not_owned : s->ineligible;
}

static void set_blocked_by(struct volume_state *m, const struct volume_state *by)
{
	bool changed = !by != !m->group.blocked_by;

	m->group.blocked_by = by;
	if (changed)
		rf_volume_update_eligibility(m);
}

static void release_grouped_volume(struct volume_state *m, const struct volume_state *blocker,
				   uint32_t to)
{
	struct rf_event e = {.kind = RF_EV_ADMIN};
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	/*
	 * Do not release a volume that has an unreadable record on the quorum disks. No other
	 * node could take it over, so the protocol core would refuse the release.
	 */
	if (!owns_volume(&v) || v.stop_cause || v.unreadable)
		return;
	rf_log(RF_LOG_INFO,
	       "group %s: Releasing volume %s because this node cannot lead volume %s of the "
	       "same group.",
	       rf_config_of(m)->group, rf_config_of(m)->name, rf_config_of(blocker)->name);
	e.admin.verb = to ? RF_ADMIN_HANDOVER : RF_ADMIN_RESIGN;
	e.admin.volume = m->number;
	e.admin.node = to;
	rf_area_dispatch(m->area_state, &e);
}

static void activate_grouped_volume(struct volume_state *m)
{
	struct rf_event e = {.kind = RF_EV_HOOK};

	e.hook.volume = m->number;
	e.hook.hook = RF_HOOK_RECONCILE;
	e.hook.epoch = m->group.reconciled_epoch;
	m->group.reconciled_epoch = 0;
	if (e.hook.epoch)
		rf_area_dispatch(m->area_state, &e);
}

/*
 * Log a warning if this node has won only some volumes of a group and has waited too long for
 * the others. The node does not resign, because the next leader would have to wait for the same
 * volumes.
 */
static void warn_if_group_incomplete(struct volume_state *first,
				     const struct volume_state *not_owned)
{
	uint64_t now = rf_loop_clock_ns(), *at = &first->group.warn_at_ns;

	if (!not_owned) {
		*at = 0;
	} else if (!*at) {
		*at = now + 2 * rf_timing_expiry_ns(&first->area_state->area.super.timing);
	} else if (now >= *at) {
		*at = UINT64_MAX;
		rf_log(RF_LOG_WARNING,
		       "group %s: This node won the election for volume %s, but cannot "
		       "activate it until it also wins volume %s of the same group. Run "
		       "`ringfence status`, and check that all hosts configure the same group.",
		       rf_config_of(first)->group, rf_config_of(first)->name,
		       rf_config_of(not_owned)->name);
	}
}

static void update_group(struct volume_state *first)
{
	const struct volume_state *blocker;
	struct group_summary s;

	/*
	 * Guard against recursion. The code below sends events to the protocol core, and each
	 * event calls this function again.
	 */
	if (first->group.is_updating)
		return;
	first->group.is_updating = true;
	s = summarize_group(first);
	blocker = find_group_blocker(first, &s);
	set_blocked_by(first, s.closing               ? s.closing
			      : s.ineligible == first ? NULL
						      : s.ineligible);
	for_each_in_group (first->group.next, m)
		set_blocked_by(m, blocker ? first : NULL);
	for_each_in_group (first, m) {
		if (blocker)
			release_grouped_volume(m, blocker, s.handed_to);
		else if (!s.not_ready)
			activate_grouped_volume(m);
	}
	warn_if_group_incomplete(first, blocker ? NULL : s.not_owned);
	first->group.is_updating = false;
}

/*
 * Return the volume with this number in the area, or NULL if it is not configured on this host
 * or is not in a group.
 */
static struct volume_state *find_grouped_volume(const struct area_state *p, uint32_t number)
{
	uint32_t volume = p->config_index[number];

	return volume != UINT32_MAX && *p->daemon->config.volume[volume].group
		       ? &p->daemon->volume_state[volume]
		       : NULL;
}

static void link_group(struct volume_state *first)
{
	const struct area_state *p = first->area_state;
	struct volume_state *last = first;

	first->group.first = first;
	for (uint32_t n = first->number + 1; n < p->area.super.volumes; n++) {
		struct volume_state *m = find_grouped_volume(p, n);

		if (!m || strcmp(rf_config_of(m)->group, rf_config_of(first)->group))
			continue;
		m->group.first = first;
		last->group.next = m;
		last = m;
	}
}

void rf_groups_link(struct area_state *p)
{
	for (uint32_t n = 0; n < p->area.super.volumes; n++) {
		struct volume_state *m = find_grouped_volume(p, n);

		if (m && !m->group.first)
			link_group(m);
	}
}

void rf_groups_update(struct area_state *p)
{
	rf_groups_link(p);
	for (uint32_t n = 0; n < p->area.super.volumes && !p->halted; n++) {
		struct volume_state *m = find_grouped_volume(p, n);

		if (m && m->group.first == m)
			update_group(m);
	}
}

bool rf_group_handle_reconciled(struct volume_state *m, uint64_t epoch)
{
	if (!m->group.first)
		return false;
	m->group.reconciled_epoch = epoch;
	update_group(m->group.first);
	return true;
}
