/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Limits how long a session uses its locks while the host could be evicted unnoticed (rule
 * LOCK_ISOLATION). A host learns of its eviction from the quorum disks, or from the host that
 * has evicted it. Only a lease renewal, or heartbeats of all hosts in the pool, therefore rule
 * an eviction out. The program measures the time itself, because the daemon may hang.
 */
#include <string.h>
#include <sys/param.h>

#include "internal.h"
#include "ringfence/rule.h"

#define MS_NS 1000000ull
#define DEFAULT_LEASES 3
/* A short lease must not turn an ordinary stall into the loss of all locks. */
#define DEFAULT_MIN_NS (30000 * MS_NS)
/* This lease time, that of the profile "san", applies until the daemon has answered. */
#define ASSUMED_LEASE_NS (10000 * MS_NS)
#define QUERIES_PER_TIMEOUT 4

/* Collects the rows of the replies to VOLUME and CLUSTER that concern the session's pool. */
struct contact_report {
	struct ringfence *lease;
	uint32_t area;      /* Holds the index of the pool's area; UINT32_MAX = unknown. */
	uint32_t area_rows; /* Counts the AREA rows so far. */
	uint64_t now_ns;
	uint64_t deadline_ns; /* Holds the deadline of the host lease; 0 = unknown. */
	uint64_t silence_ms;  /* Holds the longest silence of another host in the pool. */
	bool has_peer;
};

static void note_contact(struct ringfence *r, uint64_t at_ns, uint64_t age_ns)
{
	if (at_ns > age_ns)
		r->isolation.contact_ns = MAX(r->isolation.contact_ns, at_ns - age_ns);
}

static void collect_contact_row(void *report, const union rf_ctl_packet *p)
{
	struct contact_report *c = report;
	struct ringfence *r = c->lease;

	if (p->h.kind == RF_CTL_ROW_VOLUME && !strcmp(p->volume.name, r->volume) &&
	    p->volume.epoch == r->epoch) {
		c->area = p->volume.area;
		if (p->volume.lease_left_ms)
			c->deadline_ns = c->now_ns + (uint64_t)p->volume.lease_left_ms * MS_NS;
	} else if (p->h.kind == RF_CTL_ROW_AREA && c->area_rows++ == c->area) {
		r->longest_lease_ns = p->area.lease_ms * MS_NS;
		r->isolation.heartbeat_ms = p->area.heartbeat_ms;
	} else if (p->h.kind == RF_CTL_ROW_NODE && p->node.area == c->area &&
		   p->node.node != r->begin_event.node && p->node.state == RF_SLOT_JOINED) {
		c->has_peer = true;
		c->silence_ms =
			MAX(c->silence_ms, MIN((uint64_t)p->node.net_age_ms, UINT32_MAX));
	}
}

static int query_contact(struct contact_report *c, uint16_t verb)
{
	struct rf_ctl_request q = {.verb = verb};

	return rfl_query_daemon(c->lease, &q,
				&(struct rfl_query){.row = collect_contact_row, .arg = c});
}

static uint64_t get_isolation_timeout_ns(const struct ringfence *r)
{
	const uint64_t default_ns = MAX(DEFAULT_LEASES * r->longest_lease_ns, DEFAULT_MIN_NS);

	/* A shorter timeout would expire between two heartbeats. */
	return MAX(r->isolation.timeout_ns ?: default_ns,
		   2 * MS_NS * r->isolation.heartbeat_ms);
}

/*
 * Updates the time of the last contact and schedules the next query. The reply to CLUSTER is
 * long, so it is requested only at first, while renewals are overdue, and when the lease
 * time has changed. Returns 0, or -errno if the daemon has not answered.
 */
static int update_contact(struct ringfence *r, bool is_first)
{
	struct contact_report c = {.lease = r, .area = UINT32_MAX, .now_ns = rf_ctl_now_ns()};
	uint64_t interval_ns = get_isolation_timeout_ns(r) / QUERIES_PER_TIMEOUT;
	int rc = query_contact(&c, RF_CTL_VOLUME);

	if (!rc && (is_first || c.deadline_ns > c.now_ns + r->longest_lease_ns ||
		    c.deadline_ns + interval_ns < c.now_ns + r->longest_lease_ns))
		rc = query_contact(&c, RF_CTL_CLUSTER);
	if (!rc && c.has_peer)
		note_contact(r, c.now_ns, c.silence_ms * MS_NS);
	note_contact(r, MIN(c.deadline_ns, c.now_ns + r->longest_lease_ns),
		     r->longest_lease_ns);
	if (!r->isolation.contact_ns)
		r->isolation.contact_ns = c.now_ns;
	r->next_query_ns = MIN(c.now_ns + get_isolation_timeout_ns(r) / QUERIES_PER_TIMEOUT,
			       r->isolation.contact_ns + get_isolation_timeout_ns(r));
	rfl_arm_timer(r, r->isolation.check ? r->next_query_ns : 0);
	return rc;
}

static const char *check_isolation(struct ringfence *r)
{
	const uint64_t now_ns = rf_ctl_now_ns();
	int rc;

	if (now_ns < r->next_query_ns)
		return NULL;
	rc = update_contact(r, false);
	if (now_ns < r->isolation.contact_ns + get_isolation_timeout_ns(r))
		return NULL;
	return rc ? "The daemon does not answer, so the host may have been evicted"
		  : "The host reaches neither the quorum disks nor all other hosts, so it may "
		    "have been evicted";
}

void rfl_isolation_set_timeout(struct ringfence *r, int timeout_ms)
{
	if (r->lost)
		return;
	r->isolation.check = RF_RULE(LOCK_ISOLATION, timeout_ms >= 0) ? check_isolation : NULL;
	r->isolation.timeout_ns = (uint64_t)MAX(timeout_ms, 0) * MS_NS;
	r->longest_lease_ns = r->longest_lease_ns ?: ASSUMED_LEASE_NS;
	update_contact(r, true);
}
