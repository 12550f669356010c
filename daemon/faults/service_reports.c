/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encodes and stores the reports about single services. See service_reports.h. */
#include <stdio.h>
#include <sys/param.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/status/service_table.h"
#include "service_reports.h"

/* An unchanged report is repeated after this time, or after two heartbeat intervals. */
#define REPEAT_MIN_MS 2000u
#define REPEATS_UNTIL_STALE 4u

uint64_t rf_report_repeat_ns(const struct area_state *p)
{
	return MAX(REPEAT_MIN_MS, 2 * p->area.super.timing.heartbeat_ms) * RF_MS_NS;
}

bool rf_report_is_current(const struct area_state *p, uint64_t at_ns)
{
	return at_ns &&
	       rf_loop_clock_ns() - at_ns < REPEATS_UNTIL_STALE * rf_report_repeat_ns(p);
}

enum rf_obstacle rf_finding_get_obstacle(enum rf_run_finding finding)
{
	static const enum rf_obstacle obstacles[RF_FINDINGS] = {
#define FINDING(id, name, obstacle, ...) [RF_FINDING_##id] = RF_OBSTACLE_##obstacle,
#include "daemon/lib/status/service_table.def"
	};

	return obstacles[finding];
}

bool rf_finding_is_worse(enum rf_run_finding a, enum rf_run_finding b)
{
	return a && (!b || rf_obstacles[rf_finding_get_obstacle(a)].effect >
				   rf_obstacles[rf_finding_get_obstacle(b)].effect);
}

static void encode_view(struct rf_wire_service *out, const struct rf_service_view *v,
			uint64_t now_ns)
{
	out->epoch = put64(v->epoch);
	out->serial = put64(v->serial);
	out->links = put64(v->links);
	out->since_unix_ns = put64(v->since_unix_ns);
	out->outage_ns = put64(
		v->down_since_ns ? MAX(now_ns, v->down_since_ns + 1) - v->down_since_ns : 0);
	out->definition = put32(v->definition);
	out->state = (uint8_t)v->state;
	out->problem = (uint8_t)v->problem;
	out->wanted = (uint8_t)v->wanted;
	out->is_planned = v->is_planned;
	out->files = (uint8_t)v->files;
	for (unsigned i = 0; i < v->files; i++)
		out->digest[i] = put32(v->digest[i]);
	put_text(out->user, v->user, sizeof(out->user));
	put_text(out->text, v->text, sizeof(out->text));
}

bool rf_service_report_encode(struct rf_wire_service *out, const struct volume_state *m,
			      struct rf_local_service *s, uint64_t now_ns)
{
	const bool has_view = m->role == RF_ROLE_ACTIVE && s->view.epoch == m->epoch;

	/* The end of a finding is repeated too, until the peers have dropped the finding. */
	if (s->sent_ns && (now_ns - s->sent_ns < rf_report_repeat_ns(m->area_state) ||
			   (!has_view && !s->finding.kind &&
			    !rf_report_is_current(m->area_state, s->finding_since_ns))))
		return false;
	s->sent_ns = now_ns;
	*out = (struct rf_wire_service){.volume = put16((uint16_t)m->number),
					.finding = (uint8_t)s->finding.kind};
	put_text(out->name, s->report.name, sizeof(out->name));
	put_text(out->finding_text, s->finding.text, sizeof(out->finding_text));
	if (has_view)
		encode_view(out, &s->view, now_ns);
	return true;
}

#define DECODE_TEXT(to, from)                                           \
	(snprintf(to, sizeof(to), "%.*s", (int)sizeof(from) - 1, from), \
	 rf_utf8_make_printable(to))

/* A value of a later release decodes as the most general one. */
static void decode_view(struct rf_service_view *v, const struct rf_wire_service *in,
			uint64_t now_ns)
{
	const uint64_t outage_ns = rf_get64(in->outage_ns);

	*v = (struct rf_service_view){
		.epoch = rf_get64(in->epoch),
		.serial = rf_get64(in->serial),
		.links = rf_get64(in->links),
		.since_unix_ns = rf_get64(in->since_unix_ns),
		.down_since_ns = outage_ns ? now_ns - MIN(outage_ns, now_ns - 1) : 0,
		.definition = rf_get32(in->definition),
		.files = MIN(in->files, RF_SUPERVISE_FILES_MAX),
		.state = in->state < RF_RUN_STATES ? in->state : RF_RUN_UNKNOWN,
		.problem = in->problem < RF_PROBLEMS ? in->problem : RF_PROBLEM_START,
		.wanted = in->wanted <= RF_WANTED_UNMOUNTED ? in->wanted : RF_WANTED_UNKNOWN,
		.is_planned = in->is_planned};
	for (unsigned i = 0; i < v->files; i++)
		v->digest[i] = rf_get32(in->digest[i]);
	DECODE_TEXT(v->user, in->user);
	DECODE_TEXT(v->text, in->text);
}

/* There is room for the finding of one peer. The obstacles cover any further peers. */
static void store_peer_finding(const struct area_state *p, struct rf_local_service *s,
			       uint32_t from, const struct rf_wire_service *in)
{
	const enum rf_run_finding kind =
		in->finding < RF_FINDINGS ? in->finding : RF_FINDING_CANNOT_START;
	struct rf_service_finding *f = &s->peer_finding;

	if (from != f->node && rf_report_is_current(p, s->peer_finding_ns) &&
	    !rf_finding_is_worse(kind, f->kind))
		return;
	f->node = from;
	f->kind = kind;
	DECODE_TEXT(f->text, in->finding_text);
	s->peer_finding_ns = rf_loop_clock_ns();
}

void rf_service_report_store(const struct area_state *p, uint32_t from,
			     const struct rf_wire_service *in)
{
	const uint32_t number = rf_get16(in->volume);
	const uint64_t epoch = rf_get64(in->epoch);
	const struct volume_state *m;

	if (number >= p->area.super.volumes || p->config_index[number] == UINT32_MAX)
		return;
	m = &p->daemon->volume_state[p->config_index[number]];
	rf_each_local_service (m, s) {
		if (strncmp(s->report.name, in->name, sizeof(in->name)))
			continue;
		store_peer_finding(p, s, from, in);
		/* A leader that was frozen still reports its old epoch. */
		if (!epoch || m->role == RF_ROLE_ACTIVE ||
		    (epoch < s->view.epoch && epoch != m->epoch))
			return;
		s->view_ns = rf_loop_clock_ns();
		decode_view(&s->view, in, s->view_ns);
		s->view.node = from;
		rf_service_remember_view(s);
	}
}

void rf_service_forget_stale_views(struct volume_state *m)
{
	rf_each_local_service (m, s)
		if (!rf_report_is_current(m->area_state, MAX(s->view_ns, m->role_since_ns)))
			s->view = (struct rf_service_view){0};
}

const struct rf_service_view *rf_service_get_view(const struct volume_state *m,
						  const struct rf_local_service *s)
{
	const struct rf_service_view *v = &s->view;

	if (!v->state || v->node != m->leader || v->epoch != m->epoch)
		return NULL;
	if (v->node == m->area_state->daemon->config.node)
		return m->role == RF_ROLE_ACTIVE ? v : NULL;
	return rf_report_is_current(m->area_state, s->view_ns) ? v : NULL;
}

const struct rf_service_finding *rf_service_get_finding(const struct volume_state *m,
							const struct rf_local_service *s,
							uint32_t node)
{
	if (node == m->area_state->daemon->config.node)
		return s->finding.kind ? &s->finding : NULL;
	return node == s->peer_finding.node && s->peer_finding.kind &&
			       rf_report_is_current(m->area_state, s->peer_finding_ns)
		       ? &s->peer_finding
		       : NULL;
}

const struct rf_local_service *rf_service_find_worst(const struct volume_state *m,
						     uint32_t node)
{
	const struct rf_local_service *worst = NULL;
	enum rf_run_finding kind = RF_FINDING_NONE;

	rf_each_local_service (m, s) {
		const struct rf_service_finding *f = rf_service_get_finding(m, s, node);

		if (f && rf_finding_is_worse(f->kind, kind)) {
			worst = s;
			kind = f->kind;
		}
	}
	return worst;
}

const struct rf_local_service *rf_service_find_fault(const struct volume_state *m,
						     bool is_rehearsal)
{
	rf_each_local_service (m, s) {
		const enum rf_run_finding kind = s->finding.kind;

		if (kind > RF_FINDING_PENDING &&
		    is_rehearsal == rf_finding_is_from_rehearsal(kind) &&
		    (is_rehearsal ||
		     rf_loop_clock_ns() - s->finding_since_ns > RF_FINDING_DELAY_MS * RF_MS_NS))
			return s;
	}
	return NULL;
}

void rf_service_describe_fault(char *text, size_t bytes, const struct volume_state *m,
			       bool is_rehearsal)
{
	const struct rf_local_service *s = rf_service_find_fault(m, is_rehearsal);

	if (!s)
		return;
	rf_describe_finding(text, bytes,
			    &(struct rf_service_subject){s->report.name, rf_config_of(m)->name,
							 m->area_state->daemon->host},
			    s->finding.kind, s->finding.text);
}
