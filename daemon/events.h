/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What happens, as events of the core: callbacks for those who see it happen. */
#ifndef RF_EVENTS_H
#define RF_EVENTS_H

#include "daemon/hooks/client.h"
#include "daemon/node/daemon.h"

void rf_events_wake(struct rf_timer *timer, uint64_t now_ns);     /* of a member */
void rf_events_counters(struct rf_timer *timer, uint64_t now_ns); /* every now and then */
/* As in struct rf_disk_request, and rf_disks_note: every operation, of the core or not. */
void rf_events_disk(void *member, uint32_t op, uint32_t disk, int status, bool wrote,
		    const uint8_t *data, size_t len, bool late);
void rf_events_disk_noted(void *member, uint32_t disk, int status, bool late, uint64_t took_ns);
void rf_events_datagram(void *daemon, const uint8_t *data, size_t len);
/* As in struct rf_control_ops. */
void rf_events_control_quiet(void *daemon, uint32_t volume, uint64_t epoch);
extern const struct rf_fencer_ops rf_events_fencer_ops;
extern const struct rf_hooks_ops rf_events_hooks_ops;

#endif
