/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Volumes that are led together; see group.h. */
#include <string.h>

#include "daemon.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"

#define each_of_group(first, m) for (struct managed *m = (first); m; m = m->group.next)

/* Of each kind the first volume that is so, or NULL. */
struct survey {
	const struct managed *unable, *lacking, *unready, *closing, *active;
	uint32_t handed_to;
};

static const struct rf_config_volume *config_of(const struct managed *m)
{
	return &m->member->daemon->config.volume[m->member->config_of[m->number]];
}

static bool owns(const struct rf_core_volume *v)
{
	return v->role >= RF_ROLE_EXCLUDING && v->role <= RF_ROLE_ACTIVE;
}

static bool could_take(const struct managed *m, const struct rf_core_volume *v)
{
	return !m->abstains && !m->unfit && !m->device_missing[0] && !v->backs_off &&
	       !rf_unsafe_is_refused(m);
}

static void note(const struct managed **first, const struct managed *m, bool is_so)
{
	if (is_so && !*first)
		*first = m;
}

static struct survey survey(struct managed *first)
{
	struct survey s = {0};
	struct rf_core_volume v;

	each_of_group (first, m) {
		rf_volume_now(m, &v);
		note(&s.unable, m, v.role < RF_ROLE_CLAIMING && !could_take(m, &v));
		note(&s.lacking, m, !owns(&v));
		note(&s.closing, m, v.role == RF_ROLE_CLOSING);
		note(&s.active, m, v.role == RF_ROLE_ACTIVE);
		note(&s.unready, m,
		     v.role != RF_ROLE_ACTIVE &&
			     (v.role != RF_ROLE_RECONCILING || m->group.reconciled != v.epoch));
		if (v.handed_to)
			s.handed_to = v.handed_to;
	}
	return s;
}

/* Because of which volume this node is to lead none of them; NULL: it may, or may yet. */
static const struct managed *spoiled_by(const struct managed *first, const struct survey *s)
{
	if (s->closing)
		return s->closing;
	return s->lacking == first || s->active ? s->lacking : s->unable;
}

static void keep_back(struct managed *m, const struct managed *by)
{
	bool changes = !by != !m->group.kept_by;

	m->group.kept_by = by;
	if (changes)
		rf_volume_can(m);
}

static void give_up(struct managed *m, const struct managed *because, uint32_t to)
{
	struct rf_event e = {.kind = RF_EV_ADMIN};
	struct rf_core_volume v;

	rf_volume_now(m, &v);
	if (!owns(&v) || v.unreadable) /* the core keeps what nobody could claim */
		return;
	rf_log(RF_LOG_INFO, "group %s: %s is given up with %s", config_of(m)->group,
	       config_of(m)->name, config_of(because)->name);
	e.admin.verb = to ? RF_ADMIN_HANDOVER : RF_ADMIN_RESIGN;
	e.admin.volume = m->number;
	e.admin.node = to;
	rf_member_event(m->member, &e);
}

static void activate(struct managed *m)
{
	struct rf_event e = {.kind = RF_EV_HOOK};

	e.hook.volume = m->number;
	e.hook.hook = RF_HOOK_RECONCILE;
	e.hook.epoch = m->group.reconciled;
	m->group.reconciled = 0;
	if (e.hook.epoch)
		rf_member_event(m->member, &e);
}

/* To resign would not bring it: the next node would wait for it, too. */
static void wait_for(struct managed *first, const struct managed *lacking)
{
	uint64_t now = rf_loop_clock_ns(), *at = &first->group.complain_ns;

	if (!lacking) {
		*at = 0;
	} else if (!*at) {
		*at = now + 2 * rf_timing_expiry_ns(&first->member->area.super.timing);
	} else if (now >= *at) {
		*at = UINT64_MAX;
		rf_log(RF_LOG_WARNING,
		       "group %s: %s is not promoted before this node has %s: see `ringfence "
		       "status`; has every host the same group?",
		       config_of(first)->group, config_of(first)->name,
		       config_of(lacking)->name);
	}
}

static void look(struct managed *first)
{
	const struct managed *spoiled;
	struct survey s;

	if (first->group.looking) /* what is done here is an event, too */
		return;
	first->group.looking = true;
	s = survey(first);
	spoiled = spoiled_by(first, &s);
	keep_back(first, s.closing ? s.closing : s.unable == first ? NULL : s.unable);
	each_of_group (first->group.next, m)
		keep_back(m, spoiled ? first : NULL);
	each_of_group (first, m) {
		if (spoiled)
			give_up(m, spoiled, s.handed_to);
		else if (!s.unready)
			activate(m);
	}
	wait_for(first, spoiled ? NULL : s.lacking);
	first->group.looking = false;
}

/* NULL: this host has no such volume, or it is in no group. */
static struct managed *grouped(const struct member *p, uint32_t number)
{
	uint32_t volume = p->config_of[number];

	return volume != UINT32_MAX && *p->daemon->config.volume[volume].group
		       ? &p->daemon->managed[volume]
		       : NULL;
}

static void gather(struct managed *first)
{
	const struct member *p = first->member;
	struct managed *last = first;

	first->group.first = first;
	for (uint32_t n = first->number + 1; n < p->area.super.volumes; n++) {
		struct managed *m = grouped(p, n);

		if (!m || strcmp(config_of(m)->group, config_of(first)->group))
			continue;
		m->group.first = first;
		last->group.next = m;
		last = m;
	}
}

void rf_groups_look(struct member *p)
{
	for (uint32_t n = 0; n < p->area.super.volumes && !p->halted; n++) {
		struct managed *m = grouped(p, n);

		if (m && !m->group.first)
			gather(m);
		if (m && m->group.first == m)
			look(m);
	}
}

bool rf_group_reconciled(struct managed *m, uint64_t epoch)
{
	if (!m->group.first)
		return false;
	m->group.reconciled = epoch;
	look(m->group.first);
	return true;
}
