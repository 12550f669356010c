/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the faults that keep this node from serving a volume, and defines how long each must
 * last. policy.c decides whether the volume moves.
 */
#include "state.h"

#define DISKS_CONFIRM_NS (RF_PATH_CONFIRM_MS * RF_MS_NS)
/* A fencer checks a failed NBD server every 2 s, so even a brief fault is reported for 2 s. */
#define FENCE_CONFIRM_MIN_NS (3000 * RF_MS_NS)
/*
 * A peer that has lost its carrier too gets one heartbeat and this time to report that. Linux
 * reports a lost carrier up to a second late (linkwatch_schedule_work() in
 * net/core/link_watch.c).
 */
#define CARRIER_MARGIN_NS (250 * RF_MS_NS)
#define LINK_PROBE_MIN_NS (25 * RF_MS_NS)

static uint64_t get_onset_ns(uint64_t since_ns, bool is_present, uint64_t now_ns)
{
	return !is_present ? 0 : since_ns ? since_ns : now_ns;
}

void rf_impairment_on_report(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	struct host_impairments *h = &c->impaired;
	enum rf_impairment_kind kind = e->impairment.kind;
	bool is_present = e->impairment.state.since_ns;

	rf_assert(kind < RF_IMPAIRMENTS);
	if (kind == RF_IMPAIRED_DISKS) {
		if (is_present != (h->no_disks_ns != 0))
			h->probe_ns = h->no_disks_ns = is_present ? c->now : 0;
	} else if (v && kind == RF_IMPAIRED_DEVICE) {
		v->impaired.no_device_ns =
			get_onset_ns(v->impaired.no_device_ns, is_present, c->now);
	} else if (v && kind >= RF_IMPAIRED_FIRST_CHECK && v->role == RF_ROLE_ACTIVE) {
		v->impaired.check[kind - RF_IMPAIRED_FIRST_CHECK] = e->impairment.state;
	}
}

void rf_impairment_on_closing(struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CLOSING);
	__builtin_memset(v->impaired.check, 0, sizeof(v->impaired.check));
}

/* A fence that is only unsafe keeps its capabilities, and its leader can still write. */
void rf_impairment_on_fence_report(const struct rf_core *c, struct volume *v)
{
	bool has_failed = v->local.is_failing && !v->local.can &&
			  rf_fence_has(v->local.fence.kind, RF_CAP_ENFORCES);

	v->impaired.no_fence_ns = get_onset_ns(v->impaired.no_fence_ns, has_failed, c->now);
}

void rf_impairment_on_link(struct rf_core *c, bool is_up)
{
	c->impaired.no_carrier_ns = get_onset_ns(c->impaired.no_carrier_ns, !is_up, c->now);
}

/*
 * A received datagram shows that the link is up. Ignore datagrams just after the loss of the
 * carrier, because they may have been queued in the socket.
 */
void rf_impairment_on_datagram(struct rf_core *c)
{
	if (c->now - c->impaired.no_carrier_ns > c->hb_ns)
		c->impaired.no_carrier_ns = 0;
	/* Check rule ISOLATION again, because a handover can precede the next heartbeat. */
	if (c->impaired.minority_ns)
		rf_impairment_tick(c);
}

bool rf_is_on_larger_side(const struct rf_core *c, uint32_t node)
{
	rf_assert(node != c->me);
	return rf_peer_may_be_alive(c, node) && !rf_peer_is_heard(c, node) &&
	       !RF_RULE(ISOLATION,
			rf_bitmap_count(c->peer[node].hears, c->nodes) <= c->impaired.heard);
}

/* Determine whether this node is on the smaller side of a partition (rule ISOLATION). */
void rf_impairment_tick(struct rf_core *c)
{
	struct host_impairments *h = &c->impaired;
	bool has_larger_side = false;

	h->alive = h->heard = 1;
	rf_each_other (c, j) {
		bool is_alive = rf_peer_may_be_alive(c, j) && c->peer[j].progress_ns;

		h->alive += is_alive;
		h->heard += is_alive && rf_peer_is_heard(c, j);
	}
	rf_assert(h->heard <= h->alive && h->alive <= c->nodes);
	rf_each_other (c, j)
		has_larger_side |= rf_is_on_larger_side(c, j);
	/* Count from the heartbeat's due time, so that timer jitter cannot add an interval. */
	h->minority_ns =
		get_onset_ns(h->minority_ns, has_larger_side && 2 * h->heard < h->alive,
			     c->heartbeat.next_ns - c->hb_ns);
}

/* Send extra heartbeats, which the peers answer with a disk write (rule STORAGE_PROBE). */
void rf_impairment_advance(struct rf_core *c)
{
	struct host_impairments *h = &c->impaired;

	if (!h->probe_ns || c->now < h->probe_ns)
		return;
	rf_assert(h->no_disks_ns);
	h->probe_ns = c->now - h->no_disks_ns < 2 * DISKS_CONFIRM_NS
			      ? c->now + DISKS_CONFIRM_NS / 2
			      : 0;
	rf_heartbeat_send_extra(c);
}

static uint64_t get_carrier_confirm_ns(const struct rf_core *c)
{
	return c->hb_ns + rf_min_u64(c->hb_ns, CARRIER_MARGIN_NS);
}

bool rf_lacks_carrier(const struct rf_core *c, uint32_t node)
{
	if (node == c->me)
		return c->impaired.no_carrier_ns;
	return node && c->peer[node].health & RF_HEALTH_NO_LINK && rf_peer_is_alive(c, node);
}

/* The nodes are tested first, because this function runs in each step. */
static bool has_owner_without_carrier(const struct rf_core *c)
{
	for (uint32_t j = 1; j <= c->nodes; j++) {
		if (!rf_lacks_carrier(c, j))
			continue;
		rf_each_volume (c, v)
			if (v->claim.owner == j)
				return true;
	}
	return false;
}

/* A release is written after the slot that ends the leadership, so both records are read. */
static void read_link_partners(struct rf_core *c)
{
	rf_each_other (c, j)
		if (c->impaired.no_carrier_ns ? rf_peer_is_alive(c, j) : rf_lacks_carrier(c, j))
			rf_peer_read_slot(c, j);
	rf_each_volume (c, v)
		if (v->claim.owner != c->me && v->claim.state == RF_EPOCH_CLAIMED &&
		    rf_lacks_carrier(c, v->claim.owner))
			rf_claim_request_read(c, v);
}

void rf_impairment_probe_link(struct rf_core *c)
{
	const uint64_t interval_ns = rf_max_u64(c->hb_ns / 8, LINK_PROBE_MIN_NS);
	struct host_impairments *h = &c->impaired;

	h->link_fault_ns = get_onset_ns(h->link_fault_ns,
					RF_RULE(LINK_PROBE, !rf_super_is_pool(&c->super)) &&
						has_owner_without_carrier(c),
					c->now);
	if (!h->link_fault_ns || c->now - h->link_fault_ns >= c->isolation_ns) {
		h->link_probe_ns = 0;
		return;
	}
	if (c->now < h->link_probe_ns)
		return;
	h->link_probe_ns = c->now + interval_ns;
	read_link_partners(c);
	/* The owner waits for new slot records of a node with a carrier (rule PEER_PROOF). */
	if (!h->no_carrier_ns &&
	    c->now - h->link_fault_ns <= get_carrier_confirm_ns(c) + interval_ns)
		rf_slot_mark_dirty(c);
}

struct rf_impairment rf_impairment_get(const struct rf_core *c, const struct volume *v,
				       enum rf_impairment_kind kind)
{
	const struct host_impairments *h = &c->impaired;
	struct rf_impairment i = {.recovery_ns = rf_max_u64(c->isolation_ns, RECOVERY_MIN_NS)};

	rf_assert(kind < RF_IMPAIRMENTS);
	switch (kind) {
	case RF_IMPAIRED_DISKS:
		i.since_ns = h->no_disks_ns;
		i.confirm_ns = DISKS_CONFIRM_NS;
		return i;
	case RF_IMPAIRED_DEVICE:
		/* A standby does not use the device, so its kernel notices a failure late. */
		i.since_ns = v->impaired.no_device_ns;
		i.confirm_ns = i.recovery_ns;
		return i;
	case RF_IMPAIRED_FENCE:
		i.since_ns = v->impaired.no_fence_ns;
		i.confirm_ns = rf_max_u64(c->isolation_ns / 2, FENCE_CONFIRM_MIN_NS);
		return i;
	case RF_IMPAIRED_CARRIER:
		i.since_ns = RF_RULE(CARRIER, true) ? h->no_carrier_ns : 0;
		i.confirm_ns = get_carrier_confirm_ns(c);
		i.recovery_ns = c->isolation_ns;
		return i;
	case RF_IMPAIRED_PARTITION:
		i.since_ns = h->minority_ns;
		i.confirm_ns = c->isolation_ns;
		return i;
	default:
		return v->impaired.check[kind - RF_IMPAIRED_FIRST_CHECK];
	}
}

bool rf_impairment_blocks_release(const struct rf_core *c, const struct volume *v)
{
	return c->impaired.no_disks_ns || v->impaired.no_device_ns || v->impaired.no_fence_ns;
}
