/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares this node's fence with the leader's fence. See fence_mismatch.h. */
#include <stdio.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/node/daemon.h"
#include "fence_mismatch.h"
#include "cluster_view.h"

/*
 * A follower reports a fault when the leader's SCSI reservation is missing from this many
 * consecutive status replies of its fencer process. One reply is not enough, because the leader
 * may not have registered its key yet. If the key has been visible, the array has probably lost
 * it. The leader then gets more time to notice that, because the fault prevents a takeover.
 */
#define MISSES_MAX 3
#define MISSES_AFTER_LOSS_MAX 16

/*
 * Counts, for each volume, how many more times in a row the fencer process may miss the
 * leader's SCSI reservation. `epoch` identifies the leadership that the count applies to.
 */
static struct reservation_view {
	uint64_t epoch;
	int64_t misses_left;
} reservation_views[RF_CONFIG_VOLUMES_MAX];

#define NO_TAKEOVER "so this node cannot take over the volume if the leader fails"

static void describe_fence_mismatch(char *text, size_t bytes, const struct volume_state *m,
				    const struct rf_core_volume *v)
{
	const struct rf_fence *leader = &v->leader_fence;

	if (rf_fence_devices_differ(&m->fence.id, &leader->id))
		snprintf(text, bytes,
			 "Node %u lists different devices for this volume (%u there, %u here), "
			 "so this node cannot fence all of them. List the same devices on all "
			 "hosts",
			 v->owner, leader->id.device_count, m->fence.id.device_count);
	else if (rf_fence_evaluate_takeover(leader, &m->fence) != RF_EXCLUSION_UNENFORCED)
		*text = 0;
	else if (leader->id.server == RF_SERVER_SEPARATE)
		snprintf(text, bytes,
			 "Node %u does not see the reservations of the other hosts, %s. "
			 "Connect all hosts to the LUN through the same target or gateway",
			 v->owner, NO_TAKEOVER);
	else if (leader->kind == m->fence.kind)
		snprintf(text, bytes,
			 "Node %u writes through another NBD server, %s. Set nbd-uri to the "
			 "same server on all hosts",
			 v->owner, NO_TAKEOVER);
	else
		snprintf(text, bytes,
			 "Node %u has fence %s and this node has %s, %s. Configure the same "
			 "fence on all hosts",
			 v->owner, rf_fence_kind_name(leader->kind),
			 rf_fence_kind_name(m->fence.kind), NO_TAKEOVER);
}

/*
 * Compares this node's fence with that of the host of a foreign lease. The fault remains after
 * that host has failed, because it explains why the host cannot be evicted.
 */
static void check_pool_host(struct volume_state *m, const struct rf_core_volume *v)
{
	const uint32_t node = rf_host_of_lease(m->number);
	const struct rf_fence *other = &v->leader_fence;
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(m->area_state->node), node, &peer);
	if (peer.state == RF_SLOT_FREE || (v->owner != node && v->fenced_below >= v->epoch)) {
		m->fence.id.server = 0;
		if (rf_unsafe_set(m, RF_UNSAFE_SEPARATE, ""))
			rf_volume_update_eligibility(m);
	} else if (!other->kind || !m->fence.kind) {
		return;
	} else if (other->kind != m->fence.kind) {
		snprintf(text, sizeof(text),
			 "Node %u has fence %s and this node has %s, so they cannot evict each "
			 "other. Configure the same fence on all hosts",
			 node, rf_fence_kind_name(other->kind),
			 rf_fence_kind_name(m->fence.kind));
	} else if (rf_fence_devices_differ(&m->fence.id, &other->id)) {
		snprintf(text, sizeof(text),
			 "Node %u lists different devices for this pool (%u there, %u here), "
			 "so an eviction can fail. Repeat any interrupted `ringfence change`, "
			 "or list the same devices on all hosts",
			 node, other->id.device_count, m->fence.id.device_count);
	}
	rf_unsafe_set(m, RF_UNSAFE_MISMATCH, text);
}

static void check_device_numbers(struct volume_state *m, const struct rf_number_conflict *c)
{
	char text[RF_CTL_TEXT_BYTES] = "";

	if (c->own_number)
		snprintf(
			text, sizeof(text),
			"Device %u of this host was device %u when node %u became leader. List "
			"the devices in that order, and restart ringfenced",
			c->own_number, c->valid_number, c->node);
	else if (c->node)
		snprintf(text, sizeof(text),
			 "Node %u has renumbered the devices. Copy its list and `numbering = "
			 "%u` to this host, and restart ringfenced",
			 c->node, c->numbering);
	if (rf_unsafe_set(m, RF_UNSAFE_NUMBERS, text))
		rf_volume_update_eligibility(m);
}

void rf_fence_mismatch_check(struct volume_state *m)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (m->own_lease) {
		check_pool_host(m, &v);
		return;
	}
	check_device_numbers(m, &v.number_conflict);
	/*
	 * While the volume has no leader, keep any warning that this node's fence configuration
	 * differs from that of the last leader. The warning explains why this node does not
	 * take over.
	 */
	if (!v.has_leader)
		return;
	if (v.leader_fence.kind && m->fence.id.server != RF_SERVER_SEPARATE)
		describe_fence_mismatch(text, sizeof(text), m, &v);
	rf_unsafe_set(m, RF_UNSAFE_MISMATCH, text);
}

void rf_fence_mismatch_check_view(struct volume_state *m, uint64_t visible)
{
	struct reservation_view *view =
		&reservation_views[m - m->area_state->daemon->volume_state];
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (!v.is_leader_open || !rf_fence_has(m->fence.kind, RF_CAP_RESERVES_DEVICE) ||
	    !rf_fence_has(v.leader_fence.kind, RF_CAP_RESERVES_DEVICE) ||
	    rf_fence_devices_differ(&m->fence.id, &v.leader_fence.id))
		return;
	if (visible >= v.epoch || view->epoch != v.epoch)
		*view = (struct reservation_view){
			.epoch = v.epoch,
			.misses_left = visible >= v.epoch ? MISSES_AFTER_LOSS_MAX : MISSES_MAX,
		};
	if (visible < v.epoch && --view->misses_left > 0)
		return;
	m->fence.id.server = visible < v.epoch ? RF_SERVER_SEPARATE : 0;
	if (visible < v.epoch)
		snprintf(text, sizeof(text),
			 "The reservation of node %u is not visible on this host, so the hosts "
			 "do not share reservations and cannot fence each other. Connect all "
			 "hosts to the LUN through the same target or gateway",
			 v.owner);
	if (rf_unsafe_set(m, RF_UNSAFE_SEPARATE, text))
		rf_volume_update_eligibility(m);
}

void rf_fence_mismatch_check_keys(struct volume_state *pool, const uint8_t *registered)
{
	/*
	 * If the own key is missing too, the array has lost all keys or this host is evicted.
	 * A host whose lease is ending has removed its key itself.
	 */
	if (!rf_bit_get(registered, pool->number))
		return;
	for (struct volume_state *m = pool; (m = rf_next_foreign_lease(m));)
		if (rf_get_pool_host_state(m->area_state, rf_host_of_lease(m->number)) ==
		    RF_POOL_HOST_ACTIVE)
			rf_fence_mismatch_check_view(
				m, rf_bit_get(registered, m->number) ? UINT64_MAX : 0);
}
