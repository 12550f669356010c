/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the views and findings of the services current, and summarizes them for each volume. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/faults/reports.h"
#include "daemon/faults/service_reports.h"
#include "daemon/health/takeover_record.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/status/service_table.h"
#include "daemon/lib/sys/clock.h"
#include "service_view.h"
#include "ringfence/claim.h"
#include "supervision.h"

static void get_leader_facts(struct rf_leader_facts *f, const struct volume_state *m,
			     const struct rf_local_service *s, uint64_t now_ns)
{
	const struct daemon *d = m->area_state->daemon;

	*f = (struct rf_leader_facts){.now_ns = now_ns,
				      .epoch = m->epoch,
				      .since_ns = MAX(m->role_since_ns, d->started_ns),
				      .is_starting = m->is_service_starting,
				      .is_stopping = m->is_stopping,
				      .is_move_planned = m->planned_move.epoch == m->epoch,
				      .is_command_failing = m->is_command_failing};
	if (rf_service_records_get(d, (uint32_t)(m - d->volume_state), s->report.name,
				   &f->record))
		f->wanted = rf_derive_wanted(&f->record);
}

/* Returns when a service that ran under the previous leader has become unavailable. */
static uint64_t get_outage_start_ns(const struct volume_state *m,
				    const struct rf_local_service *s, uint64_t now_ns)
{
	struct rf_core_peer peer = {0};

	if (!s->view.node || s->view.epoch == m->epoch)
		return now_ns;
	if (s->view.node != m->area_state->daemon->config.node)
		rf_core_peer(rf_node_core(m->area_state->node), s->view.node, &peer);
	return MAX(s->view_ns, peer.net_ns);
}

static void copy_report_to_view(struct rf_service_view *v, const struct rf_service_report *r)
{
	v->serial = r->epoch == v->epoch ? r->serial : 0;
	v->links = r->links;
	v->definition = r->definition;
	v->files = r->files;
	for (unsigned i = 0; i < r->files; i++)
		v->digest[i] = r->file[i].digest;
}

static void update_leader_view(struct volume_state *m, struct rf_local_service *s,
			       uint64_t now_ns)
{
	const struct rf_service_view old = s->view;
	struct rf_service_view v = old;
	struct rf_leader_facts f;
	bool has_changed;

	get_leader_facts(&f, m, s, now_ns);
	/* Until a restarted daemon has a leader's report, the request may be an old one. */
	if (s->taken_up_ns > f.since_ns && f.record.serial &&
	    f.record.serial != s->request_serial) {
		s->request_serial = f.record.serial;
		s->request_ns = now_ns;
		s->is_requested = true;
	}
	s->wants_move = rf_derive_view(&v, s, &f);
	if (!v.state)
		return;
	v.node = m->area_state->daemon->config.node;
	copy_report_to_view(&v, &s->report);
	if (v.serial == s->request_serial && (rf_service_is_settled(&v) || v.problem))
		s->is_requested = false;
	/* A stop on purpose is no outage. */
	v.down_since_ns = rf_service_is_settled(&v)
				  ? 0
				  : old.down_since_ns ?: get_outage_start_ns(m, s, now_ns);
	has_changed = v.state != old.state || v.problem != old.problem || v.epoch != old.epoch;
	if (has_changed)
		v.since_unix_ns = rf_unix_ns();
	if (v.state == RF_RUN_STOPPED && f.record.unix_ns)
		v.since_unix_ns = f.record.unix_ns;
	else if (!old.state && v.state == RF_RUN_RUNNING)
		v.since_unix_ns = rf_unix_ns() - (now_ns - MIN(now_ns, s->report.since_ns));
	s->failures += rf_service_has_failed(&v) &&
		       (v.epoch != old.epoch || !rf_service_has_failed(&old));
	s->is_outage_planned =
		!rf_service_has_failed(&v) &&
		(v.is_planned || old.is_planned ||
		 (s->is_outage_planned && v.epoch == old.epoch && old.down_since_ns));
	if (memcmp(&v, &old, sizeof(v)))
		rf_reports_send_service_soon(s);
	s->view = v;
	s->view_ns = now_ns;
	/* A restarted daemon must not announce what its predecessor has announced. */
	if (has_changed && (old.state || m->is_service_down || !rf_service_is_settled(&v)))
		rf_announce_service_change(m, s, &old);
	rf_service_remember_view(s);
}

static void update_own_finding(struct volume_state *m, struct rf_local_service *s,
			       uint64_t now_ns)
{
	const bool is_leader = m->role == RF_ROLE_ACTIVE;
	const struct rf_service_view *leader = is_leader ? NULL : rf_service_get_view(m, s);
	struct rf_service_finding f = {.node = m->area_state->daemon->config.node};
	struct rf_core_peer peer = {.host = ""};

	if (leader)
		rf_core_peer(rf_node_core(m->area_state->node), leader->node, &peer);
	rf_derive_finding(&f, s, is_leader, leader, peer.host, now_ns);
	if (f.kind != s->finding.kind) {
		s->finding_since_ns = now_ns;
		rf_reports_send_service_soon(s);
	}
	s->finding = f;
	/* A finding that explains a failed start replaces it, so that a repair needs no
	 * command. */
	if (!is_leader && rf_finding_is_from_rehearsal(f.kind))
		rf_takeover_on_result(m, RF_OBSTACLE_START_FAILED, false);
}

void rf_supervision_update_set(struct volume_state *m)
{
	struct rf_service_set set = {0};

	m->takeover.is_volume_full = false;
	rf_each_local_service (m, s) {
		const uint32_t flags = s->report.flags;

		set.count += set.count < UINT8_MAX;
		set.names += (uint16_t)rf_crc32c(s->report.name, strlen(s->report.name));
		set.filesystems |= (flags & RF_REPORT_USES_EXT4 ? RF_WIRE_USES_EXT4 : 0) |
				   (flags & RF_REPORT_USES_XFS ? RF_WIRE_USES_XFS : 0);
		m->takeover.is_volume_full |= !!(flags & RF_REPORT_FULL);
	}
	m->services = set;
}

/* Until each service has been reported, the flags from the restart checkpoint stay. */
static void summarize_leader_views(struct volume_state *m)
{
	const struct rf_local_service *failed = NULL;
	bool is_down = false;

	rf_each_local_service (m, s) {
		if (s->view.epoch != m->epoch)
			return;
		is_down |= !rf_service_is_settled(&s->view);
		if (rf_service_has_failed(&s->view) && (!failed || s->wants_move))
			failed = s;
	}
	if (is_down != m->is_service_down)
		rf_reports_send_soon();
	m->is_service_down = is_down;
	m->is_service_starting &= is_down;
	*m->service_fault = 0;
	if (failed)
		rf_describe_problem(m->service_fault, sizeof(m->service_fault),
				    &(struct rf_service_subject){failed->report.name,
								 rf_config_of(m)->name,
								 m->area_state->daemon->host},
				    failed->view.problem, failed->view.text);
}

void rf_supervision_update(struct volume_state *m, uint64_t now_ns)
{
	rf_supervision_update_set(m);
	rf_each_local_service (m, s) {
		if (m->role == RF_ROLE_ACTIVE)
			update_leader_view(m, s, now_ns);
		update_own_finding(m, s, now_ns);
	}
	if (m->role == RF_ROLE_ACTIVE && !m->is_stopping)
		summarize_leader_views(m);
}

void rf_supervision_update_network(struct daemon *d, uint64_t now_ns)
{
	*d->gateway_fault = 0;
	d->lacks_service_link = false;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_each_local_service (&d->volume_state[i], s) {
			const struct rf_service_report *r = &s->report;

			if (now_ns > s->reported_ns + RF_SUPERVISE_SILENCE_MS * RF_MS_NS ||
			    d->lacks_service_link)
				continue;
			if (*r->interface)
				strcpy(d->service_interface, r->interface);
			if (!(r->flags & (RF_REPORT_NO_GATEWAY | RF_REPORT_NO_LINK)))
				continue;
			snprintf(d->gateway_fault, sizeof(d->gateway_fault), "%s",
				 *r->gateway_text ? r->gateway_text
						  : "A gateway does not reply.");
			d->lacks_service_link = r->flags & RF_REPORT_NO_LINK;
		}
}
