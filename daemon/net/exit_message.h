/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Datagrams that go out when this daemon has ended (wire.h): it died, or it restarts. The
 * stand-in sends them (daemon/restart). It has no key: they were sealed beforehand, and lie in
 * memory that both see.
 */
#ifndef RF_IO_LAST_WILL_H
#define RF_IO_LAST_WILL_H

#include "net.h"

#define RF_LAST_WILLS 2u /* of an area, to choose from */

struct rf_last_will;

/* Before the stand-in is started. 0 or -errno. */
int rf_last_will_start(struct rf_last_will **will);
/* From here on they can be sent. */
void rf_last_will_net(struct rf_last_will *will, const struct rf_net *net);
/* The newest counts. len 0: none, this node has left. */
void rf_last_will_set(struct rf_last_will *will, unsigned area, unsigned which,
		      const uint8_t *datagram, size_t len);
/* In the stand-in. The two sockets: IPv4, IPv6; -1 = none. */
int *rf_last_will_sockets(struct rf_last_will *will);
void rf_last_will_send(struct rf_last_will *will, unsigned area, unsigned which);

#endif
