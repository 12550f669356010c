/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Announces the changes of a service's state. See supervision.h. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/status/service_table.h"
#include "daemon/lib/sys/text.h"
#include "daemon/state/service_records.h"
#include "supervision.h"

static void describe_service_change(struct rf_service_change *c, const struct volume_state *m,
				    const struct rf_service_view *v)
{
	const char *host = m->area_state->daemon->host;

	if (v->problem) {
		rf_describe_problem(
			c->text, sizeof(c->text),
			&(struct rf_service_subject){c->service, rf_config_of(m)->name, host},
			v->problem, v->text);
		return;
	}
	snprintf(c->text, sizeof(c->text), "%s is %s on %s", c->service, c->state, host);
	if (c->outage_ms)
		rf_append(c->text, sizeof(c->text), " after an outage of %.1f s",
			  (double)c->outage_ms / 1000);
	if (*c->user)
		rf_append(c->text, sizeof(c->text), ", as %s has requested", c->user);
	rf_append(c->text, sizeof(c->text), ".");
	if (v->state == RF_RUN_STOPPED && *v->text)
		rf_append(c->text, sizeof(c->text), " Reason: %s", v->text);
}

static void log_service_change(const struct volume_state *m, const struct rf_service_change *c,
			       bool is_failure)
{
	struct daemon *d = m->area_state->daemon;
	struct rf_ctl_event e = {.event = RF_CTL_EV_DECISION, .node = d->config.node};
	char text[sizeof(c->text)];

	strcpy(e.volume, rf_config_of(m)->name);
	snprintf(e.text, sizeof(e.text),
		 "service-change volume=%s service=%s state=%s cause=%s", rf_config_of(m)->name,
		 c->service, c->state, c->cause);
	rf_control_broadcast_event(d->control, &e);
	strcpy(text, c->text);
	for (char *quote = text; (quote = strchr(quote, '"'));)
		*quote = '\''; /* A double quote would terminate msg="..." in the log. */
	rf_log(is_failure ? RF_LOG_WARNING : RF_LOG_INFO, "%s outage_ms=%" PRIu64 " msg=\"%s\"",
	       e.text, c->outage_ms, text);
}

/* The end of a failure is never "requested", so that a hook which ignores requests reports it.
 */
static const char *get_change_cause(const struct rf_local_service *s)
{
	if (s->view.problem)
		return rf_problem_types[s->view.problem].name;
	if (s->view.state == RF_RUN_RUNNING)
		return s->is_outage_planned && !s->has_failed_since_run ? "requested" : "none";
	return s->is_outage_planned || s->view.state == RF_RUN_STOPPED ? "requested"
								       : "leader-change";
}

void rf_announce_service_change(struct volume_state *m, const struct rf_local_service *s,
				const struct rf_service_view *old)
{
	struct daemon *d = m->area_state->daemon;
	const uint32_t volume = (uint32_t)(m - d->volume_state);
	const struct rf_service_view *v = &s->view;
	struct rf_service_change c = {.service = s->report.name,
				      .state = rf_run_state_types[v->state].name,
				      .previous_state = rf_run_state_types[old->state].name,
				      .cause = get_change_cause(s),
				      .user = v->user};

	if (v->state == RF_RUN_RUNNING && old->is_planned)
		c.user = old->user;
	if (v->state == RF_RUN_RUNNING && old->down_since_ns)
		c.outage_ms = (rf_loop_clock_ns() - old->down_since_ns) / RF_MS_NS;
	describe_service_change(&c, m, v);
	log_service_change(m, &c, rf_service_has_failed(v));
	rf_hook_dispatch_service_change(d, volume, &c);
	rf_service_records_add_event(d, volume, c.service, c.state,
				     !v->problem ? ""
				     : *v->text  ? v->text
						 : c.cause);
}
