/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node knows about the other nodes. */
#ifndef RF_DAEMON_CORE_PEERS_H
#define RF_DAEMON_CORE_PEERS_H

#include "core.h"

struct volume;

struct peer {
	uint32_t state; /* RF_SLOT_*; 0 = never read, 1 = unreadable */
	uint32_t health, priority, rtt_us;
	uint64_t incarnation, generation;
	uint64_t disk_seq;                /* the newest sequence read from a disk */
	uint8_t seq_disk;                 /* the disk that showed it */
	uint64_t disk_seq_ns;             /* when it was first read */
	uint64_t seq;                     /* the newest sequence from a disk or the network */
	uint64_t progress_ns;             /* when that last advanced; 0 = never */
	uint64_t first_ns;                /* when this incarnation was first read */
	uint64_t heard_ns;                /* its last accepted heartbeat; 0 = never */
	uint64_t died_seq;                /* from its exit message; 0 = none */
	uint64_t restart_seq, restart_ns; /* from its restart message, and the deadline */
	uint64_t read_submitted_ns;       /* when the last read of its slot was submitted */
	uint64_t read_ns;                 /* when a read last completed */
	uint64_t clock_ns, clock_at_ns;   /* its clock, to be echoed, and when that arrived */
	uint64_t echo_at_ns;              /* when it last echoed this node's clock; 0 = never */
	uint64_t last_slot_prevote;       /* volume and round of the last prevote in its slot */
	uint8_t gate_open[RF_VOLUMES_MAX / 8];
	uint8_t hears[RF_NODES_MAX / 8];
	struct rf_fence_kinds fenced;
	uint16_t held_s;
	char host[RF_HOST_BYTES];
	bool loss_logged;
	bool copied; /* RF_CHANGE_COPIED */
};

void rf_peers_init(struct rf_core *c, struct peer *peers);
void rf_peers_on_resumed(struct rf_core *c);
void rf_peer_read_slot(struct rf_core *c, uint32_t node);
void rf_peer_on_slot(struct rf_core *c, uint32_t node, uint32_t disk, const uint8_t *record);
void rf_peer_on_message(struct rf_core *c, const struct rf_event *e);
/* Count the time of an announced restart as a heartbeat (rule RESTARTING). */
void rf_peers_extend_restarting(struct rf_core *c);
void rf_peers_scan(struct rf_core *c);

/* Return true if heartbeats of the node arrive over the network. */
bool rf_peer_is_heard(const struct rf_core *c, uint32_t node);
/* Return true if its slot advances, or has not been observed for long enough to tell. */
bool rf_peer_may_be_alive(const struct rf_core *c, uint32_t node);
/* Return the same, but false if its last progress is older than the suspect timeout. */
bool rf_peer_is_alive(const struct rf_core *c, uint32_t node);
/* Return true if it echoed this node's clock recently, so its datagrams are not replays. */
bool rf_peer_has_echoed(const struct rf_core *c, const struct peer *p);
bool rf_peer_has_died(const struct peer *p);
bool rf_peer_is_restarting(const struct rf_core *c, const struct peer *p);
/* Fill in the bitmap of the nodes that this node hears, including itself. */
void rf_peers_fill_heard(struct rf_core *c, uint8_t *hears);
uint32_t rf_peers_rank(const struct rf_core *c, const struct volume *v);

#endif
