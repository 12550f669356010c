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
	 * An extra heartbeat is sent when the slot with this sequence number is durable; 0 =
	 * none.
	 */
	uint64_t urgent_seq;
};

/* Return true if the heartbeats name this node as the leader of the volume. */
bool rf_heartbeat_announces(const struct rf_core *c, const struct volume *v);
uint64_t rf_heartbeat_clock(const struct rf_core *c);
void rf_heartbeat_send(struct rf_core *c);
/* Schedule the datagram of the heartbeat that was due at `due_ns`. */
void rf_heartbeat_send_schedule(struct rf_core *c, uint64_t due_ns);
void rf_heartbeat_send_after_write(struct rf_core *c);
/* Send a datagram as soon as the slot record `seq`, which reports a fault, is durable. */
void rf_heartbeat_send_on_fault(struct rf_core *c, uint64_t seq);
void rf_heartbeat_send_on_written(struct rf_core *c, uint64_t seq);
void rf_heartbeat_send_on_prevote(struct rf_core *c, const struct volume *v);
void rf_heartbeat_send_advance(struct rf_core *c);
void rf_heartbeat_prepare_exit(struct rf_core *c);

#endif
