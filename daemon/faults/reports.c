/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends this node's status reports and stores those of its peers. See reports.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "daemon/lib/format/codec_bytes.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/node/daemon.h"
#include "faults.h"
#include "own_condition.h"
#include "readiness.h"
#include "reports.h"
#include "ringfence/claim.h"
#include "service_reports.h"

#define CHANGE_POLL_NS (250 * RF_MS_NS)
#define SERVICE_OFFSET (offsetof(struct rf_wire_report, volume) + rf_report_details_bytes(0))

struct stored_report {
	struct rf_wire_condition condition;
	struct rf_wire_services services;
	uint64_t incarnation;
	uint64_t at_ns; /* Time at which the report was received or sent; 0 = never. */
};

static struct {
	struct rf_timer timer;
	uint64_t slack_ns;
	rf_report_send_fn send;
	struct area_reports {
		struct stored_report *report; /* One element for each node and volume. */
		char interface[RF_NODES_MAX + 1][16]; /* The index is the node ID. */
		uint64_t compared_ns; /* Time of the last comparison; 0 = one is due. */
		bool has_new_peer;    /* A peer has started and needs this node's report. */
	} area[RF_AREAS_MAX];
} reports;

uint32_t rf_reports_count(const struct area_state *p)
{
	return rf_is_pool(p) ? 1 : p->area.super.volumes;
}

static struct stored_report *find_stored_report(const struct area_state *p, uint32_t node,
						uint32_t number)
{
	return &reports.area[p->index].report[(node - 1) * rf_reports_count(p) + number];
}

static uint32_t get_host_sum(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return rf_crc32c(peer.host, strlen(peer.host));
}

/* Send the report for the volumes from number `first` on, if it has changed or is due. */
static void send_report_if_due(struct area_state *p, uint32_t first, uint64_t now_ns)
{
	struct stored_report *sent = find_stored_report(p, p->daemon->config.node, first);
	struct rf_wire_report r = {
		.kind = RF_WIRE_REPORT,
		.count = (uint8_t)MIN(rf_reports_count(p) - first, RF_WIRE_REPORT_VOLUMES),
		.first = put16((uint16_t)first),
		.host_sum = put32(get_host_sum(p, p->daemon->config.node)),
	};
	bool is_due = reports.area[p->index].has_new_peer ||
		      now_ns - sent->at_ns >= rf_report_repeat_ns(p);
	const size_t bytes =
		offsetof(struct rf_wire_report, volume) + r.count * sizeof(r.volume[0]);
	uint64_t area_faults = rf_faults_detect_area(p);
	struct rf_wire_report_details details;
	uint8_t message[sizeof(r) + sizeof(details)];
	struct rf_condition c;

	for (uint32_t i = 0; i < r.count; i++) {
		rf_get_own_condition(&c, p, first + i, area_faults);
		rf_condition_encode(&r.volume[i], &details.volume[i], &c);
		memcpy(details.interface, c.interface, sizeof(details.interface));
		is_due |= memcmp(&sent[i].condition, &r.volume[i], sizeof(r.volume[i])) ||
			  memcmp(&sent[i].services, &details.volume[i],
				 sizeof(details.volume[i]));
		sent[i].condition = r.volume[i];
		sent[i].services = details.volume[i];
	}
	if (!is_due)
		return;
	strcpy(reports.area[p->index].interface[p->daemon->config.node], details.interface);
	for (uint32_t i = 0; i < r.count; i++) {
		sent[i].at_ns = now_ns;
		sent[i].incarnation = p->incarnation;
	}
	reports.area[p->index].compared_ns = 0;
	memcpy(mempcpy(message, &r, bytes), &details, rf_report_details_bytes(r.count));
	reports.send(p, message, bytes + rf_report_details_bytes(r.count));
}

static void send_service_reports(struct volume_state *m, uint64_t now_ns)
{
	struct area_state *p = m->area_state;
	const uint32_t self = p->daemon->config.node;
	const struct rf_wire_report header = {.kind = RF_WIRE_REPORT,
					      .host_sum = put32(get_host_sum(p, self))};
	uint8_t message[RF_MESSAGE_BYTES],
		*end = mempcpy(message, &header, offsetof(struct rf_wire_report, volume));

	end = mempcpy(end, reports.area[p->index].interface[self], rf_report_details_bytes(0));
	rf_each_local_service (m, s) {
		if (reports.area[p->index].has_new_peer)
			s->sent_ns = 0;
		if (rf_service_report_encode((void *)end, m, s, now_ns))
			reports.send(p, message,
				     (size_t)(end - message) + sizeof(struct rf_wire_service));
	}
}

static void compare_reports(struct area_state *p, uint32_t number)
{
	static struct rf_condition condition[RF_NODES_MAX + 1];
	const struct rf_condition *report[RF_NODES_MAX + 1] = {0};

	if (rf_is_pool(p) || p->halted || p->resuming || p->config_index[number] == UINT32_MAX)
		return;
	for (uint32_t n = 1; n <= p->area.super.id.nodes; n++)
		report[n] = rf_reports_get(&condition[n], p, n, number) ? &condition[n] : NULL;
	rf_readiness_update(&p->daemon->volume_state[p->config_index[number]], report);
}

static void on_report_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	for (uint32_t i = 0; i < d->areas; i++) {
		struct area_state *p = d->area_state[i];
		struct area_reports *a = &reports.area[i];

		if (p->halted || p->resuming)
			continue;
		for (uint32_t first = 0; first < rf_reports_count(p);
		     first += RF_WIRE_REPORT_VOLUMES)
			send_report_if_due(p, first, now_ns);
		for (struct volume_state *m = d->volume_state;
		     m < d->volume_state + d->config.volumes; m++)
			if (m->area_state == p && m->first_service)
				send_service_reports(m, now_ns);
		a->has_new_peer = false;
		/*
		 * Without a change, the comparison only has to notice that a report is stale.
		 */
		if (!a->compared_ns || now_ns - a->compared_ns >= rf_report_repeat_ns(p)) {
			a->compared_ns = now_ns;
			for (uint32_t number = 0; number < rf_reports_count(p); number++)
				compare_reports(p, number);
		}
	}
	t->slack_ns = reports.slack_ns;
	rf_loop_set_timer(d->loop, t, now_ns + CHANGE_POLL_NS);
}

void rf_reports_send_soon(void)
{
	const struct daemon *d = reports.timer.owner;

	reports.timer.slack_ns = 0;
	if (d)
		rf_loop_set_timer(d->loop, &reports.timer, rf_loop_clock_ns());
}

void rf_reports_send_service_soon(struct rf_local_service *s)
{
	s->sent_ns = 0;
	rf_reports_send_soon();
}

/*
 * Return true if a report comes from the daemon run that the peer's slot names. A joining
 * daemon has not written its slot yet, so its report counts while no other run is alive. While
 * this node joins, it does not know the runs of its peers.
 */
static bool is_from_current_run(const struct area_state *p, uint32_t node,
				const struct stored_report *r)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return r->incarnation == peer.incarnation || !p->joined ||
	       (r->condition.obstacle == RF_OBSTACLE_JOINING &&
		r->at_ns > MAX(peer.net_ns, peer.disk_ns));
}

static void note_equipped_peer(const struct area_state *p, uint32_t number)
{
	if (p->config_index[number] != UINT32_MAX)
		p->daemon->volume_state[p->config_index[number]].expected.has_equipped_peer =
			true;
}

bool rf_reports_receive(struct area_state *p, const struct rf_datagram_info *from,
			const uint8_t *message)
{
	const struct rf_wire_report *r = (const void *)message;
	struct area_reports *a = &reports.area[p->index];
	struct rf_wire_report_details details = {0};

	if (!rf_report_is_valid(message, from->len, rf_reports_count(p)))
		return false;
	if (from->from == p->daemon->config.node)
		return true;
	memcpy(&details, r->volume + r->count, rf_report_details_bytes(r->count));
	details.interface[sizeof(details.interface) - 1] = 0;
	strcpy(a->interface[from->from], rf_utf8_make_printable(details.interface));
	for (uint32_t i = 0; i < r->count; i++) {
		struct stored_report *old =
			find_stored_report(p, from->from, rf_get16(r->first) + i);
		struct stored_report new = {r->volume[i], details.volume[i], from->incarnation,
					    rf_loop_clock_ns()};
		const bool has_new_obstacle = new.condition.obstacle != old->condition.obstacle;

		/*
		 * A replay from an earlier run must not displace the report of the current run.
		 */
		if (old->incarnation != new.incarnation &&
		    rf_report_is_current(p, old->at_ns) &&
		    is_from_current_run(p, from->from, old) &&
		    !is_from_current_run(p, from->from, &new))
			continue;
		a->has_new_peer |= old->incarnation != new.incarnation;
		if (memcmp(old, &new,
			   offsetof(struct stored_report, services) + sizeof(new.services)) ||
		    a->has_new_peer)
			a->compared_ns = 0;
		if (old->incarnation != new.incarnation && new.condition.services)
			note_equipped_peer(p, rf_get16(r->first) + i);
		*old = new;
		/* A handover must respect an obstacle as soon as the status shows it. */
		if (has_new_obstacle)
			compare_reports(p, rf_get16(r->first) + i);
	}
	if (!r->count && from->len >= SERVICE_OFFSET + sizeof(struct rf_wire_service))
		rf_service_report_store(p, from->from,
					(const void *)(message + SERVICE_OFFSET));
	if (!rf_get16(r->first) && rf_get32(r->host_sum) != get_host_sum(p, from->from))
		rf_area_dispatch(
			p, &(struct rf_event){.kind = RF_EV_RENAME, .rename.node = from->from});
	return true;
}

bool rf_reports_get(struct rf_condition *c, const struct area_state *p, uint32_t node,
		    uint32_t number)
{
	const struct stored_report *r = find_stored_report(p, node, number);

	if (!rf_report_is_current(p, r->at_ns) || !is_from_current_run(p, node, r))
		return false;
	rf_condition_decode(c, &r->condition, &r->services);
	return true;
}

const char *rf_reports_get_interface(const struct area_state *p, uint32_t node)
{
	return reports.area[p->index].interface[node];
}

int rf_reports_create(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->areas; i++) {
		const struct rf_super *s = &d->area_state[i]->area.super;

		reports.area[i].report =
			calloc((size_t)s->id.nodes * rf_reports_count(d->area_state[i]),
			       sizeof(struct stored_report));
		if (!reports.area[i].report)
			return -ENOMEM;
	}
	return 0;
}

void rf_reports_attach(struct daemon *d, rf_report_send_fn send)
{
	uint32_t heartbeat_ms = UINT32_MAX;

	for (uint32_t i = 0; i < d->areas; i++)
		heartbeat_ms =
			MIN(heartbeat_ms, d->area_state[i]->area.super.timing.heartbeat_ms);
	reports.send = send;
	/* The slack lets the timer share the wakeups of the heartbeat. */
	reports.slack_ns = heartbeat_ms * RF_MS_NS;
	reports.timer = (struct rf_timer){
		.fire = on_report_timer, .owner = d, .slack_ns = reports.slack_ns};
	rf_loop_set_timer(d->loop, &reports.timer, rf_loop_clock_ns());
}

void rf_reports_free(void)
{
	for (uint32_t i = 0; i < RF_AREAS_MAX; i++)
		free(reports.area[i].report);
}
