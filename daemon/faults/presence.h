/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds hosts that serve a volume or pool of this host from other quorum disks (rule ONE_AREA).
 *
 * A heartbeat names only its area, and other areas on the network are legitimate. A node
 * therefore answers such heartbeats with a presence message, which lists its volumes. No such
 * message is sent while all hosts with the cluster key share their disks.
 */
#ifndef RF_DAEMON_FAULTS_PRESENCE_H
#define RF_DAEMON_FAULTS_PRESENCE_H

#include "daemon/node/daemon.h"
#include "reports.h"

/*
 * Inspect an authenticated message of any area, and answer it through `send` if necessary.
 * Return true if it is a valid presence message, which needs no further processing.
 */
bool rf_presence_on_message(struct daemon *d, const struct rf_datagram_info *from,
			    const uint8_t *message, rf_report_send_fn send);

#endif
