/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the sending of heartbeat datagrams, and the preparation of the datagrams that
 * announce this daemon's exit.
 */
#ifndef RF_DAEMON_CORE_HEARTBEAT_SEND_H
#define RF_DAEMON_CORE_HEARTBEAT_SEND_H

#include "core.h"

struct volume;

struct heartbeat_sender {
	/*
	 * This node has not yet sent a heartbeat datagram for its latest slot write to the
	 * quorum disks.
	 */
	bool is_pending;
	uint64_t sent_ns; /* Time at which the last heartbeat datagram was sent. */
	uint64_t due_ns;  /* Deadline for the next heartbeat datagram; 0 = none. */
	/*
	 * Sequence number of a disk heartbeat that reports a fault; 0 = none. An extra datagram
	 * is sent as soon as that write is durable.
	 */
	uint64_t urgent_seq;
	uint32_t health, priority; /* Values in the last heartbeat datagram. */
};

/*
 * Return true if this node should announce itself as the leader of the volume in the heartbeat
 * datagrams that it sends.
 */
bool rf_heartbeat_announces(const struct rf_core *c, const struct volume *v);
uint64_t rf_heartbeat_clock(const struct rf_core *c);
void rf_heartbeat_send(struct rf_core *c);
/* Send a heartbeat now, in addition to the one that waits for a slot write. */
void rf_heartbeat_send_extra(struct rf_core *c);
/*
 * Schedule the network heartbeat for the interval that began at `due_ns`. It is normally sent
 * after the disk heartbeat is written.
 */
void rf_heartbeat_send_schedule(struct rf_core *c, uint64_t due_ns);
void rf_heartbeat_send_after_write(struct rf_core *c);
/*
 * Announce a fault to the peers without delay. The datagram is sent as soon as the disk
 * heartbeat with sequence number `seq` is durable.
 */
void rf_heartbeat_send_on_fault(struct rf_core *c, uint64_t seq);
void rf_heartbeat_send_on_written(struct rf_core *c, uint64_t seq);
void rf_heartbeat_send_answer(struct rf_core *c, const struct volume *v);
/* Send an extra heartbeat soon, because a peer has not received one yet (rule GREET). */
void rf_heartbeat_send_on_new_peer(struct rf_core *c);
void rf_heartbeat_send_advance(struct rf_core *c);
void rf_heartbeat_prepare_exit(struct rf_core *c);

#endif
