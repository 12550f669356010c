/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves RF_CTL_SERVICE on any host. A host that does not own the epoch forwards the request to
 * the owner in a datagram, and answers with the owner's reply. The owner recognizes a request
 * by its ID, so the command simply repeats it.
 */
#ifndef RF_DAEMON_STATE_SERVICE_REQUESTS_H
#define RF_DAEMON_STATE_SERVICE_REQUESTS_H

#include "daemon/node/daemon.h"

typedef void rf_service_send_fn(struct area_state *area, const uint8_t *message, size_t len);

/* Answers RF_CTL_SERVICE. Returns an exit code, with a message in `text`. */
uint32_t rf_service_request_serve(struct daemon *daemon, uint32_t volume, uint64_t epoch,
				  const struct rf_service_request *request,
				  rf_service_send_fn *send, char text[RF_CTL_TEXT_BYTES]);
/* Handles a datagram of the kind RF_WIRE_SERVICE_REQUEST. Returns false if it is malformed. */
bool rf_service_request_receive(struct area_state *area, const struct rf_datagram_info *from,
				const uint8_t *message, rf_service_send_fn *send);

#endif
