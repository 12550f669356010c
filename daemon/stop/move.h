/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the request of `ringfence move` on any host. A host that does not own the epoch
 * forwards the request to the owner in a datagram, and answers with the owner's latest reply.
 * The request names its epoch and is idempotent, so the command simply repeats it.
 */
#ifndef RF_DAEMON_STOP_MOVE_H
#define RF_DAEMON_STOP_MOVE_H

#include "daemon/faults/reports.h"

/* Answers RF_CTL_MOVE. Returns an exit code, with a message in `text`. */
uint32_t rf_move_serve(struct daemon *daemon, uint32_t volume, const struct rf_ctl_request *q,
		       rf_report_send_fn send, char text[RF_CTL_TEXT_BYTES]);
/* Handles a datagram of the kind RF_WIRE_MOVE. Returns false if it is malformed. */
bool rf_move_receive(struct area_state *area, const struct rf_datagram_info *from,
		     const uint8_t *message, rf_report_send_fn send);

#endif
