/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows units and requests their jobs over D-Bus, without ever waiting for systemd. */
#ifndef RF_DAEMON_SUPERVISOR_BUS_H
#define RF_DAEMON_SUPERVISOR_BUS_H

#include "supervisor.h"

/* Connects to systemd if necessary. The state of each unit is unknown until then. */
void bus_maintain(void);
/* Returns the watch of a unit, which is never freed. */
struct watch *bus_watch(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Forgets the events that a pass has handled. */
void bus_clear_events(void);

/* A failure to queue the job becomes the event UNIT_START_FAILED. */
void bus_start_unit(struct watch *w);
void bus_stop_unit(struct watch *w);
void bus_kill_unit(struct watch *w);
/* Clears the state `failed` and the count for the start limit. */
void bus_reset_unit(struct watch *w);

#endif
