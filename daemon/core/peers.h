/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the state that this node tracks about the other nodes. */
#ifndef RF_DAEMON_CORE_PEERS_H
#define RF_DAEMON_CORE_PEERS_H

#include "core.h"

struct volume;

/* The faults that a peer can have in common with this node (rule COMMON_FAULT). */
enum peer_fault {
	PEER_FAULT_NONE,
	PEER_FAULT_DISKS,
	PEER_FAULT_FENCE,
	PEER_FAULT_LINK,
	PEER_FAULT_CHECK,
	PEER_FAULTS,
};

struct peer {
	/* State of the peer's slot (RF_SLOT_*); 0 = never read, 1 = unreadable. */
	uint32_t state;
	uint32_t health, priority, rtt_us;
	uint64_t incarnation, generation;
	/* Newest sequence number of the peer's slot that was read from a disk. */
	uint64_t disk_seq;
	/* Index of the quorum disk that supplied the peer's newest disk heartbeat. */
	uint8_t seq_disk;
	/* Time at which this node first read the peer's newest disk heartbeat. */
	uint64_t disk_seq_ns;
	/* Newest slot sequence number, from either a disk or a heartbeat datagram. */
	uint64_t seq;
	/* Time at which the peer's sequence number last increased; 0 = never. */
	uint64_t progress_ns;
	uint64_t previous_progress_ns; /* Time of the increase before that one; 0 = none. */
	/* Time at which the peer last had each fault; 0 = never. */
	uint64_t fault_ns[PEER_FAULTS];
	/*
	 * Time at which this node first read the slot of the peer's current daemon run
	 * (incarnation).
	 */
	uint64_t first_ns;
	/* Age of that record on the wall clock at `first_ns` (rule SLOT_AGE); 0 = unknown. */
	uint64_t first_age_ns;
	/* Time of the peer's last accepted heartbeat datagram; 0 = never. */
	uint64_t heard_ns;
	/*
	 * Heartbeat sequence number at which the peer's daemon exited, as its host reported by
	 * datagram; 0 = no exit was reported.
	 */
	uint64_t died_seq;
	/*
	 * restart_seq is the sequence number of the heartbeat in which the peer announced a
	 * restart of its daemon. restart_ns is the time until which this node waits for the
	 * peer to return.
	 */
	uint64_t restart_seq, restart_ns;
	/* Time at which the last read of the peer's slot was submitted. */
	uint64_t read_submitted_ns;
	/* Time at which a read of the peer's slot last completed. */
	uint64_t read_ns;
	/*
	 * The peer's latest timestamp, and the time at which it arrived. This node sends the
	 * timestamp back to prove that its own heartbeats are recent.
	 */
	uint64_t clock_ns, clock_at_ns;
	/* Time at which the peer last echoed this node's clock; 0 = never. */
	uint64_t echo_at_ns;
	/*
	 * Before an election, a candidate asks the other nodes for support (a prevote). This
	 * identifies the volume and round of the last such request that the peer made through
	 * the quorum disks.
	 */
	uint64_t last_slot_prevote;
	uint8_t gate_open[RF_VOLUMES_MAX / 8];
	uint8_t hears[RF_NODES_MAX / 8];
	struct rf_fence_kinds fenced;
	uint16_t held_s;
	char host[RF_HOST_BYTES];
	bool loss_logged;
	bool is_retired; /* This incarnation of a pool's host was confirmed as powered off. */
	/*
	 * True if the peer has not written a heartbeat to this quorum area yet. Its heartbeat
	 * record here is only a copy that a migration made from the previous quorum area
	 * (RF_CHANGE_COPIED).
	 */
	bool copied;
	bool has_switched; /* The peer's slot has the flag RF_CHANGE_RUNNING. */
};

void rf_peers_init(struct rf_core *c, struct peer *peers);
void rf_peers_on_resumed(struct rf_core *c);
void rf_peer_read_slot(struct rf_core *c, uint32_t node);
void rf_peer_on_slot(struct rf_core *c, uint32_t node, uint32_t disk, const uint8_t *record);
void rf_peer_on_message(struct rf_core *c, const struct rf_event *e);
/*
 * Treat each peer that has announced a restart as if it had sent a heartbeat (rule RESTARTING).
 */
void rf_peers_extend_restarting(struct rf_core *c);
void rf_peers_scan(struct rf_core *c);

/* Return true if this node receives network heartbeats from `node`. */
bool rf_peer_is_heard(const struct rf_core *c, uint32_t node);
/*
 * Return true if `node` is updating its slot, or has not been observed for long enough to rule
 * that out.
 */
bool rf_peer_may_be_alive(const struct rf_core *c, uint32_t node);
/*
 * Return true if `node` counts as alive. Unlike rf_peer_may_be_alive(), this returns false as
 * soon as the node's last heartbeat is older than the suspect timeout, even if its failure is
 * not confirmed yet.
 */
bool rf_peer_is_alive(const struct rf_core *c, uint32_t node);
/*
 * Return true if the peer has recently echoed this node's clock, which shows that its datagrams
 * are not replays.
 */
bool rf_peer_has_echoed(const struct rf_core *c, const struct peer *p);
/* Return true if the peer's last heartbeat reported failing writes and no new slot record. */
bool rf_peer_has_lost_disks(const struct peer *p);
bool rf_peer_has_died(const struct peer *p);
bool rf_peer_is_restarting(const struct rf_core *c, const struct peer *p);
/*
 * Fill in the bitmap of the nodes from which this node receives heartbeats, including itself.
 */
void rf_peers_fill_heard(struct rf_core *c, uint8_t *hears);
/* Return the value of `heard_age` for this node's slot. */
uint8_t rf_peers_heard_age(const struct rf_core *c);
uint32_t rf_peers_rank(const struct rf_core *c, const struct volume *v);

#endif
