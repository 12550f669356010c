/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds and sends the reports of the services. See report.h. */
#include <string.h>

#include "channel.h"
#include "daemon/lib/sys/text.h"
#include "daemon/lib/sys/clock.h"
#include "report.h"

/* The daemon closes a connection whose replies do not fit into the socket. */
#define UNANSWERED_MAX 8u
/* A rehearsal may block on a name service, and its last result then stops counting. */
#define REHEARSAL_AGE_MS 120000
/* A request to move waits at most this long for the test whether a filesystem is full. */
#define FULL_TEST_MS 2000

static struct channel reports, notices;
static unsigned unanswered;
static bool is_round_open; /* The end of the current round has not been sent. */

static void request_all_reports(void)
{
	supervisor.has_news = true;
	each_service (s)
		s->is_report_due = true;
}

static void on_notice_packet(void *unused, const void *packet)
{
	const union rf_ctl_packet *p = packet;

	(void)unused;
	if (p && p->h.kind == RF_CTL_DONE && p->done.code != RF_EXIT_YES)
		channel_close(&notices);
	else if (p && p->h.kind == RF_CTL_EVENT && p->event.event == RF_CTL_EV_ORDERS)
		request_all_reports();
}

static void on_report_packet(void *unused, const void *packet)
{
	const union daemon_packet *p = packet;

	(void)unused;
	if (!p) {
		unanswered = 0;
		request_all_reports();
	} else if (p->common.h.kind == RF_CTL_DONE) {
		supervisor.has_news |= unanswered == UNANSWERED_MAX || !supervisor.has_daemon;
		unanswered -= !!unanswered;
		supervisor.has_daemon |= p->common.done.code == RF_EXIT_YES;
	} else if (p->common.h.kind == RF_CTL_ROW_ORDERS) {
		each_service (s) {
			if (strncmp(service_name(s), p->orders.name, RF_NAME_BYTES) ||
			    !memcmp(&s->orders, &p->orders, sizeof(s->orders)))
				continue;
			if (s->orders.flags & ~p->orders.flags & RF_ORDER_RUNS_ELSEWHERE)
				s->vacated_ms = rf_boot_ms();
			s->orders = p->orders;
			supervisor.has_news = true;
		}
	}
}

static void set_finding(struct rf_service_report *r, enum rf_run_finding finding,
			const char *text)
{
	r->finding = finding;
	snprintf(r->finding_text, sizeof(r->finding_text), "%.319s", text);
}

static void describe_findings(const struct service *s, struct rf_service_report *r)
{
	if (*s->file_problem)
		set_finding(r, RF_FINDING_BAD_FILE, s->file_problem);
	else if (*s->members_error && !s->has_members)
		set_finding(r, RF_FINDING_CANNOT_START, s->members_error);
	else if (!s->rehearsal_ms || supervisor.now_ms - s->rehearsal_ms > REHEARSAL_AGE_MS)
		set_finding(r, RF_FINDING_PENDING, "");
	else if (s->findings.finding)
		set_finding(r, s->findings.finding, s->findings.text);
	else if (s->probe_failures > 1)
		set_finding(r, RF_FINDING_PROBE, s->probe_text);
	r->files = (uint8_t)s->findings.files;
	memcpy(r->file, s->findings.file, sizeof(r->file));
}

static void describe_definition(const struct service *s, struct rf_service_report *r)
{
	const struct rf_service *d = &s->context.service;

	strcpy(r->name, d->name);
	r->definition = s->digest;
	for (unsigned i = 0; i < d->prefers; i++)
		rf_append(r->prefer, sizeof(r->prefer), "%s%s", i ? " " : "", d->prefer[i]);
	for (unsigned i = 0; i < d->aparts; i++)
		rf_append(r->apart, sizeof(r->apart), "%s%s", i ? " " : "", d->apart[i]);
	r->flags |= (d->failback ? RF_REPORT_FAILBACK : 0) |
		    (d->failover & RF_SERVICE_FAILOVER_UNIT ? 0 : RF_REPORT_PINNED) |
		    (s->has_check ? RF_REPORT_HAS_CHECK : 0);
}

static void build_report(const struct service *s, struct rf_service_report *r)
{
	const struct machine *m = s->m;

	memset(r, 0, sizeof(*r));
	describe_definition(s, r);
	describe_findings(s, r);
	r->epoch = m->state == RF_RUN_STANDBY ? 0 : m->epoch;
	r->since_ns = (uint64_t)m->since_ms * 1000000;
	/* Whole seconds keep a bound that moves with the time from causing a report in each
	 * pass. */
	r->deadline_ns = (uint64_t)(m->deadline_ms + 999) / 1000 * 1000000000;
	r->serial = m->serial;
	r->restarts = m->restarts;
	r->state = m->state;
	r->problem = m->problem;
	strcpy(r->unit, m->unit);
	strcpy(r->text, m->text);
	r->flags |= s->observed.flags;
	if (s->move_ms &&
	    (s->monitor_ms >= s->move_ms || has_time_come(s->move_ms + FULL_TEST_MS)))
		r->flags |= RF_REPORT_WANTS_MOVE;
	r->links = s->observed.links;
	strcpy(r->interface, s->observed.interface);
	strcpy(r->gateway_text, s->observed.gateway_text);
}

static bool send_report(const char *volume, const struct rf_service_report *r)
{
	if (unanswered == UNANSWERED_MAX ||
	    !channel_send(&reports, (struct rf_ctl_request){.verb = RF_CTL_SUPERVISE}, volume,
			  r, r ? sizeof(*r) : 0))
		return false;
	unanswered++;
	return true;
}

static void log_change(const struct service *s, const struct rf_service_report *r)
{
	static const char *const names[RF_RUN_STATES] = {"unknown", "standby",    "starting",
							 "running", "restarting", "stopping",
							 "stopped", "failed"};

	if (r->state != s->sent.state || r->problem != s->sent.problem ||
	    r->restarts > s->sent.restarts)
		journal("%s", "%s: %s%s%s", r->problem ? SD_WARNING : SD_INFO, r->name,
			names[r->state], *r->text ? ": " : "", r->text);
}

/* Returns false if the report is due but could not be sent. */
static bool report_service(struct service *s)
{
	struct rf_service_report r;

	build_report(s, &r);
	if (memcmp(&r, &s->sent, sizeof(r))) {
		log_change(s, &r);
		s->sent = r;
		s->is_report_due = true;
	}
	s->is_report_due = s->is_report_due && !send_report(s->volume->name, &r);
	return !s->is_report_due;
}

void report_services(void)
{
	static long long round_ms;
	bool is_complete = supervisor.has_services;

	if (!notices.source && !channel_open(&notices, on_notice_packet, NULL))
		channel_send(&notices, (struct rf_ctl_request){.verb = RF_CTL_WATCH}, "", NULL,
			     0);
	if (!reports.source)
		channel_open(&reports, on_report_packet, NULL);
	if (has_time_come(round_ms)) {
		round_ms = supervisor.now_ms + RF_SUPERVISE_INTERVAL_MS;
		is_round_open = true;
		each_service (s)
			s->is_report_due = true;
	}
	each_service (s)
		is_complete &= report_service(s);
	if (is_round_open && is_complete)
		is_round_open = !send_report("", NULL);
}
