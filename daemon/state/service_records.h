/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the wanted state and the events of the services of each volume that this node leads.
 * They are the annex of the committed state (ringfence/annex.h), so a new leader has loaded
 * them before its reconcile hook runs. No function waits for the quorum disks.
 */
#ifndef RF_DAEMON_STATE_SERVICE_RECORDS_H
#define RF_DAEMON_STATE_SERVICE_RECORDS_H

#include "daemon/lib/area/service_log.h"

struct daemon;

struct rf_wanted_state {
	/* RF_ACTION_START, RF_ACTION_STOP or RF_ACTION_UNMOUNT. */
	enum rf_service_action action;
	/*
	 * The records are unreadable, so the service may have been stopped. The action is then
	 * RF_ACTION_STOP, and `ringfence start VOLUME` is the remedy.
	 */
	bool is_unreadable;
	/*
	 * Identify the last start, stop or restart of the service in this epoch, and the last
	 * restart. The values increase. 0 means that the records no longer hold such a request.
	 */
	uint64_t serial, restart_serial;
	char user[RF_SERVICE_USER_BYTES]; /* The user of the stop or the last request, or "". */
	/* The remaining fields describe a stop. They are 0 or "" if they are unknown. */
	uint64_t unix_ns;
	uint32_t node;
	char reason[RF_SERVICE_REASON_BYTES];
};

/*
 * Gets the wanted state of a service. `volume` is an index in the configuration. Returns false
 * unless this node owns the volume's epoch and has loaded the records. No service may start
 * then.
 */
bool rf_service_records_get(const struct daemon *daemon, uint32_t volume, const char *service,
			    struct rf_wanted_state *wanted);

/* Registers the function that is called after a load, and after each request. */
void rf_service_records_watch(void (*on_change)(struct daemon *daemon, uint32_t volume));

/*
 * Adds a change of a service's state to the history, unless this node does not lead the volume
 * or the last event of the service in this epoch has the same state. `state` is the word that
 * the status shows. An outage lasts from any other state until "running". `ringfence history`
 * derives the outage and the user from the neighbouring entries.
 */
void rf_service_records_add_event(struct daemon *daemon, uint32_t volume, const char *service,
				  const char *state, const char *cause);

/* Reports the records that rf_leader_state_load() has loaded. */
void rf_service_records_on_loaded(struct daemon *daemon, uint32_t volume);
/*
 * Adds an administrator's request, which takes effect at once, and sets its time and epoch. The
 * time is its serial. With `may_reset`, a start replaces unreadable records. A repeated stop
 * keeps the reason unless it has another one. Returns 0, the error of rf_service_log_check() or
 * rf_service_log_add(), -EALREADY if nothing would change, or -EPERM for the restart of a
 * stopped service.
 */
int rf_service_records_add_request(struct daemon *daemon, uint32_t volume,
				   struct rf_service_event *request, bool may_reset);

#endif
