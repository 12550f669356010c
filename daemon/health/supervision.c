/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Maintains the table of services, and serves the supervisor's requests. See supervision.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/control/server.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/service_reports.h"
#include "daemon/health/failover.h"
#include "daemon/health/takeover_record.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/service/definition.h"
#include "placement.h"
#include "service_view.h"
#include "supervision.h"

#define UPDATE_NS (RF_SUPERVISE_INTERVAL_MS * RF_MS_NS)
/* The end of the first round that a service misses can belong to an earlier daemon's round. */
#define MISSED_ROUNDS_MAX 2u
/* A longer gap between two updates means that the daemon itself was stalled. */
#define STALL_NS (5 * UPDATE_NS)

static struct {
	struct rf_local_service *table, *unused;
	uint32_t capacity;
	struct rf_timer timer;
	uint64_t updated_ns;
} supervision;

/* Returns the service with this name, which is added if it is new, or NULL if there is no room.
 */
static struct rf_local_service *find_or_add_service(struct volume_state *m, const char *name)
{
	struct rf_local_service **link = &m->first_service, *s = supervision.unused;

	while (*link && strcmp((*link)->report.name, name) < 0)
		link = &(*link)->next;
	if (*link && !strcmp((*link)->report.name, name))
		return *link;
	if (!s)
		return NULL;
	supervision.unused = s->next;
	*s = (struct rf_local_service){.next = *link, .reported_ns = rf_loop_clock_ns()};
	strcpy(s->report.name, name);
	/* The first start of a service that is created on the leader is no outage. */
	s->is_requested = m->role == RF_ROLE_ACTIVE;
	s->request_ns = s->is_requested ? s->reported_ns : 0;
	return *link = s;
}

static void add_defined_services(struct daemon *d)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;

	/* The supervisor reports the cause, and any service that is missing here. */
	if (rf_service_load_all(&list, 0, error))
		return;
	for (const struct rf_service_entry *e = list.entry; e < list.entry + list.count; e++) {
		const uint32_t volume = rf_config_find_volume(&d->config, e->service.volume);
		struct rf_local_service *s;

		if (!e->is_usable || volume >= d->config.volumes ||
		    d->config.volume[volume].is_pool ||
		    !(s = find_or_add_service(&d->volume_state[volume], e->service.name)))
			continue;
		s->is_requested = false;
		if (!(e->service.failover & RF_SERVICE_FAILOVER_UNIT))
			s->report.flags = RF_REPORT_PINNED;
	}
	rf_service_list_free(&list);
}

int rf_supervision_init(struct daemon *d)
{
	supervision.capacity = d->config.volumes + RF_SUPERVISE_SPARE_SERVICES;
	supervision.table = calloc(supervision.capacity, sizeof(*supervision.table));
	if (!supervision.table)
		return -ENOMEM;
	supervision.unused = supervision.table;
	for (uint32_t i = 1; i < supervision.capacity; i++)
		supervision.table[i - 1].next = &supervision.table[i];
	/* The first status report must not deny the services, even if the supervisor is
	 * missing. */
	if (d->has_units)
		add_defined_services(d);
	return 0;
}

void rf_supervision_free(void)
{
	free(supervision.table);
	memset(&supervision, 0, sizeof(supervision));
}

/* A daemon that was frozen has not read the reports, so that time is no silence. */
static void excuse_stall(struct daemon *d, uint64_t now_ns)
{
	const bool has_stalled =
		supervision.updated_ns && now_ns - supervision.updated_ns > STALL_NS;

	for (uint32_t i = 0; has_stalled && i < d->config.volumes; i++)
		rf_each_local_service (&d->volume_state[i], s)
			s->reported_ns = s->taken_up_ns = now_ns;
	supervision.updated_ns = now_ns;
}

static void on_supervision_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool has_services = false;

	excuse_stall(d, now_ns);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct volume_state *m = &d->volume_state[i];

		has_services |= m->first_service != NULL;
		if (!m->area_state->resuming && (m->first_service || m->services.count))
			rf_supervision_update(m, now_ns);
	}
	rf_supervision_update_network(d, now_ns);
	if (has_services)
		rf_loop_set_timer(d->loop, t, now_ns + UPDATE_NS);
	else
		supervision.updated_ns = 0;
	rf_failover_on_services(d);
}

static void update_services_soon(struct daemon *d)
{
	if (supervision.timer.fire)
		rf_loop_set_timer(d->loop, &supervision.timer, rf_loop_clock_ns());
}

static void on_records_change(struct daemon *d, uint32_t volume)
{
	struct rf_ctl_event e = {.event = RF_CTL_EV_ORDERS, .node = d->config.node};

	if (!d->volume_state[volume].first_service)
		return;
	strcpy(e.volume, d->config.volume[volume].name);
	rf_control_broadcast_event(d->control, &e);
	update_services_soon(d);
}

void rf_supervision_attach(struct daemon *d)
{
	supervision.timer = (struct rf_timer){.fire = on_supervision_timer, .owner = d};
	rf_service_records_watch(on_records_change);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_supervision_update_set(&d->volume_state[i]);
	update_services_soon(d);
}

void rf_supervision_on_role_change(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	if (m->role != RF_ROLE_ACTIVE)
		rf_each_local_service (m, s) {
			s->is_requested = s->wants_move = false;
			s->request_serial = s->request_ns = 0;
		}
	if (m->first_service)
		update_services_soon(d);
}

static bool is_report_valid(const struct rf_service_report *r)
{
	return *r->name && memchr(r->name, 0, sizeof(r->name)) && r->state < RF_RUN_STATES &&
	       r->problem < RF_PROBLEMS && r->finding < RF_FINDINGS &&
	       r->files <= RF_SUPERVISE_FILES_MAX;
}

#define MAKE_PRINTABLE(text) ((text)[sizeof(text) - 1] = 0, rf_utf8_make_printable(text))

/* The texts quote the output of programs, which must not control a terminal or split a log. */
static void sanitize_report(struct rf_service_report *r)
{
	MAKE_PRINTABLE(r->name);
	MAKE_PRINTABLE(r->interface);
	MAKE_PRINTABLE(r->unit);
	MAKE_PRINTABLE(r->text);
	MAKE_PRINTABLE(r->finding_text);
	MAKE_PRINTABLE(r->gateway_text);
	MAKE_PRINTABLE(r->prefer);
	MAKE_PRINTABLE(r->apart);
	for (unsigned i = 0; i < r->files; i++)
		MAKE_PRINTABLE(r->file[i].path);
}

static void get_orders(struct rf_service_orders *o, const struct volume_state *m,
		       const struct rf_local_service *s)
{
	const struct area_state *p = m->area_state;
	const struct rf_service_view *leader = rf_service_get_view(m, s);
	const unsigned types = m->expected.of_leader.filesystems;
	struct rf_core_peer peer = {.host = ""};
	struct rf_wanted_state record;
	struct rf_core_volume v;
	struct rf_core_self self;

	rf_volume_core_view(m, &v);
	rf_core_self(rf_node_core(p->node), &self);
	*o = (struct rf_service_orders){.h.kind = RF_CTL_ROW_ORDERS,
					.epoch = v.role == RF_ROLE_ACTIVE ? v.epoch : 0,
					.suspect_ms = p->area.super.timing.suspect_ms,
					.leader = v.has_leader ? v.owner : 0};
	strcpy(o->name, s->report.name);
	if (o->leader)
		rf_core_peer(rf_node_core(p->node), o->leader, &peer);
	strcpy(o->leader_host, peer.host);
	if (o->epoch &&
	    rf_service_records_get(p->daemon, (uint32_t)(m - p->daemon->volume_state), o->name,
				   &record)) {
		o->wanted = rf_derive_wanted(&record);
		o->serial = record.serial;
		o->restart_serial = record.restart_serial;
	}
	o->flags = (self.health & RF_HEALTH_MAINTENANCE ? RF_ORDER_MAINTENANCE : 0) |
		   (m->no_handover_reason ? RF_ORDER_STAYS : 0) |
		   (types & RF_WIRE_USES_EXT4 ? RF_ORDER_USES_EXT4 : 0) |
		   (types & RF_WIRE_USES_XFS ? RF_ORDER_USES_XFS : 0);
	if (o->epoch && rf_volume_has_successor(m))
		o->flags |= RF_ORDER_HAS_STANDBY;
	if (!o->epoch && leader && leader->state == RF_RUN_RUNNING) {
		o->flags |= RF_ORDER_RUNS_ELSEWHERE;
		o->leader_links = leader->links;
	}
}

uint32_t rf_supervision_on_report(void *daemon, uint32_t volume,
				  const struct rf_service_report *report,
				  struct rf_service_orders *orders,
				  char text[RF_CTL_TEXT_BYTES])
{
	struct daemon *d = daemon;
	struct volume_state *m = &d->volume_state[volume];
	struct rf_service_report r = *report;
	struct rf_local_service *s;

	if (!is_report_valid(&r) || d->config.volume[volume].is_pool) {
		strcpy(text,
		       "Invalid request: the report does not describe a service of a volume.");
		return RF_EXIT_BAD_VALUE;
	}
	sanitize_report(&r);
	s = find_or_add_service(m, r.name);
	if (!s) {
		snprintf(text, RF_CTL_TEXT_BYTES,
			 "ringfenced supports at most %u services with its number of volumes. "
			 "Combine or remove services.",
			 supervision.capacity);
		return RF_EXIT_CONFIG;
	}
	/* A failed start is no evidence about another definition. */
	if (s->report.definition && s->report.definition != r.definition)
		rf_takeover_on_result(m, RF_OBSTACLE_START_FAILED, false);
	excuse_stall(d, rf_loop_clock_ns());
	s->reported_ns = rf_loop_clock_ns();
	s->missed_rounds = 0;
	if (r.epoch == m->epoch && r.state > RF_RUN_STANDBY)
		s->taken_up_ns = s->reported_ns;
	if (strcmp(s->report.prefer, r.prefer) || strcmp(s->report.apart, r.apart))
		rf_placement_update_soon(d);
	if (memcmp(&s->report, &r, sizeof(r))) {
		s->report = r;
		/* The next report may already follow, so a timer could miss this state. */
		if (!m->area_state->resuming)
			rf_supervision_update(m, s->reported_ns);
		update_services_soon(d);
	}
	get_orders(orders, m, s);
	return RF_EXIT_YES;
}

void rf_supervision_on_round_end(void *daemon)
{
	struct daemon *d = daemon;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct rf_local_service **link = &d->volume_state[i].first_service, *s;

		while ((s = *link)) {
			if (s->missed_rounds++ < MISSED_ROUNDS_MAX) {
				link = &s->next;
				continue;
			}
			*link = s->next;
			s->next = supervision.unused;
			supervision.unused = s;
			update_services_soon(d);
		}
	}
}
