/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Updates the counters and histograms for the daemon's metrics. See counters.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "counters.h"

int rf_metrics_open(struct rf_metrics *m, uint32_t volumes, uint32_t areas)
{
	m->volume = calloc(volumes, sizeof(*m->volume));
	m->area = calloc(areas, sizeof(*m->area));
	return m->volume && m->area ? 0 : -ENOMEM;
}

static void count_election_result(struct rf_metrics_volume *v, enum rf_election result,
				  uint64_t now_ns)
{
	if (!v->campaign_ns)
		return;
	v->elections[result]++;
	if (result == RF_ELECTION_WON)
		rf_histogram_add(&v->election, now_ns - v->campaign_ns);
	v->campaign_ns = 0;
}

static void start_failover_clock(struct rf_metrics_volume *v, uint64_t since_ns)
{
	if (!v->leader_lost_ns)
		v->leader_lost_ns = since_ns;
}

static void stop_failover_clock(struct rf_metrics_volume *v, uint64_t now_ns)
{
	if (v->leader_lost_ns)
		rf_histogram_add(&v->failover, now_ns - v->leader_lost_ns);
	v->leader_lost_ns = 0;
}

void rf_metrics_on_decision(struct rf_metrics_volume *v, const struct rf_decision *decision,
			    uint32_t own_node, uint64_t incarnation, uint64_t now_ns)
{
	switch (decision->code) {
	case RF_DECISION_CAMPAIGN:
		if (!v->campaign_ns)
			v->campaign_ns = now_ns;
		break;
	case RF_DECISION_CAMPAIGN_OVER:
		count_election_result(v, RF_ELECTION_NO_QUORUM, now_ns);
		break;
	case RF_DECISION_DECIDED:
		count_election_result(
			v, decision->a == incarnation ? RF_ELECTION_WON : RF_ELECTION_LOST,
			now_ns);
		break;
	case RF_DECISION_LEARNED:
	case RF_DECISION_SUPERSEDED:
		count_election_result(v, RF_ELECTION_LOST, now_ns);
		break;
	case RF_DECISION_SUSPECT:
		start_failover_clock(v, now_ns - decision->a);
		break;
	case RF_DECISION_NO_LEADER:
		if (decision->epoch)
			start_failover_clock(v, now_ns);
		break;
	/*
	 * If another node is the new leader, stop measuring the failover. If this node is the
	 * new leader, keep measuring until it may write (RF_DECISION_ACTIVE).
	 */
	case RF_DECISION_LEADER:
		if (decision->node != own_node)
			v->leader_lost_ns = 0;
		break;
	case RF_DECISION_ACTIVE:
		stop_failover_clock(v, now_ns);
		break;
	case RF_DECISION_LEASE_HELD:
		v->renewals[RF_RENEWAL_EXPIRED]++;
		break;
	default:
		break;
	}
}

void rf_metrics_on_leader(struct rf_metrics_volume *v, uint32_t leader, uint64_t epoch)
{
	/*
	 * Count a leader change only for a new epoch. This node may briefly lose track of a
	 * leader and then see it again in the same epoch.
	 */
	if (!leader || epoch == v->leader_epoch)
		return;
	v->leader_epoch = epoch;
	v->leader_changes++;
}

/*
 * Compute when the lease renewal started, to measure its duration. The new deadline is that
 * start time plus the lease length.
 */
void rf_metrics_on_lease(struct rf_metrics_volume *v, uint64_t lease_ns, uint64_t length_ns,
			 uint64_t now_ns)
{
	if (lease_ns > v->lease_ns) {
		uint64_t begun_ns = lease_ns - length_ns;
		bool late = v->lease_ns && now_ns > v->lease_ns;

		v->renewals[late ? RF_RENEWAL_LATE : RF_RENEWAL_OK]++;
		rf_histogram_add(&v->renewal, now_ns > begun_ns ? now_ns - begun_ns : 0);
	}
	v->lease_ns = lease_ns;
}

void rf_metrics_on_fence_request(struct rf_metrics_volume *v, uint32_t verb, uint64_t epoch,
				 uint64_t deadline_ns)
{
	if (verb == RF_FENCE_GRANT) {
		v->requested_epoch = epoch;
		v->requested_ns = deadline_ns;
	} else if (verb == RF_FENCE_REVOKE) {
		v->granted = false;
		/*
		 * Write access is being revoked, so forget any unanswered request for it.
		 * Otherwise a late confirmation of that request would make the metrics show the
		 * gate as open.
		 */
		v->requested_epoch = 0;
	}
}

void rf_metrics_on_fence_reply(struct rf_metrics_volume *v, const struct rf_fence_reply *r)
{
	if (r->verb == RF_FENCE_STATUS && r->result == RF_FENCE_OK) {
		v->admitted = r->admitted;
		v->refused = r->refused;
		memcpy(v->refused_by, r->refused_by, sizeof(v->refused_by));
	}
	if (r->verb < RF_METRICS_VERBS && r->result < RF_METRICS_RESULTS)
		v->fence[r->verb][r->result]++;
	if (r->verb == 0)
		v->granted = false;
	if (r->verb == RF_FENCE_GRANT && r->result == RF_FENCE_OK && v->requested_epoch) {
		v->granted = true;
		v->granted_ns = v->requested_ns;
	}
}

bool rf_metrics_is_gate_open(const struct rf_metrics_volume *v, uint32_t can, uint64_t now_ns)
{
	return v->granted && (!(can & RF_FENCE_CAN_DEADLINE) || now_ns < v->granted_ns);
}

void rf_metrics_on_hook(struct rf_metrics_volume *v, const char *event, int32_t status)
{
	enum rf_hook_result result = status < 0 ? RF_HOOK_KILLED
				     : status   ? RF_HOOK_FAILED
						: RF_HOOK_SUCCEEDED;

	for (uint32_t i = 0; i < RF_METRICS_HOOKS_MAX; i++) {
		struct rf_metrics_hook *h = &v->hook[i];

		if (!h->event[0])
			snprintf(h->event, sizeof(h->event), "%s", event);
		if (strncmp(h->event, event, sizeof(h->event) - 1))
			continue;
		h->result[result]++;
		return;
	}
}

void rf_metrics_on_disk_io(struct rf_metrics_area *a, uint32_t disk, int status)
{
	enum rf_disk_fault fault = RF_DISK_IO;

	if (status >= 0 || status == -ECANCELED || disk >= RF_DISKS_MAX)
		return;
	if (status == -ETIME)
		fault = RF_DISK_TIMEOUT;
	else if (status == -ENODEV || status == -ENXIO)
		fault = RF_DISK_GONE;
	else if (status == -EBUSY || status == -EAGAIN)
		fault = RF_DISK_BUSY;
	else if (status == -EPERM || status == -EROFS || status == -EBADE)
		fault = RF_DISK_REFUSED;
	a->disk[disk][fault]++;
}

void rf_metrics_on_datagram(struct rf_metrics_peer *h, const struct rf_core_peer *peer)
{
	if (h->at_ns && h->incarnation == peer->incarnation && peer->net_ns > h->at_ns)
		rf_histogram_add(&h->gap, peer->net_ns - h->at_ns);
	h->incarnation = peer->incarnation;
	h->at_ns = peer->net_ns;
}

void rf_metrics_on_message(struct rf_metrics_area *a, const struct rf_super *super,
			   uint32_t own_node, uint32_t from, const uint8_t *data, size_t len,
			   uint32_t rtt_us)
{
	struct rf_msg m;

	if (!rtt_us || from > RF_NODES_MAX ||
	    rf_msg_decode(data, len, super->id.nodes, super->volumes, &m) != 0)
		return;
	if (m.kind == RF_WIRE_HEARTBEAT && m.heartbeat.echo == own_node)
		rf_histogram_add(&a->rtt[from], rtt_us * 1000ull);
}
