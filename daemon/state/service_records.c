/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the service records of the volumes that this node leads. See service_records.h. */
#include "service_records.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/node/daemon.h"
#include "leader_state.h"

static void (*on_records_change)(struct daemon *daemon, uint32_t volume);

void rf_service_records_watch(void (*on_change)(struct daemon *daemon, uint32_t volume))
{
	on_records_change = on_change;
}

void rf_service_records_on_loaded(struct daemon *d, uint32_t volume)
{
	const struct rf_leader_state *k = d->volume_state[volume].state;
	const char *name = d->config.volume[volume].name;
	const int rc = rf_service_log_check(&k->annex);

	if (rc && !rf_is_pool(d->volume_state[volume].area_state))
		rf_log(RF_LOG_ERR,
		       "state volume=%s epoch=%" PRIu64
		       ": The list of stopped services on the quorum disks %s. No service of "
		       "this volume starts, because it may have been stopped on purpose. Run "
		       "`ringfence start %s` to start all of them.",
		       name, k->epoch,
		       rc == -EPROTONOSUPPORT ? "was written by a newer version of ringfence"
					      : "is corrupt",
		       name);
	if (on_records_change)
		on_records_change(d, volume);
}

static void find_serials(const struct rf_leader_state *k, const char *service,
			 struct rf_wanted_state *w)
{
	struct rf_service_event e;

	for (uint32_t at = 0; rf_service_log_next(&k->annex, &at, &e) && e.epoch == k->epoch;) {
		if (!e.action || e.action > RF_ACTION_RESTART ||
		    (*e.service && strcmp(e.service, service)))
			continue;
		if (!w->serial)
			strcpy(w->user, e.user);
		w->serial = MAX(w->serial, e.unix_ns);
		if (e.action == RF_ACTION_RESTART)
			w->restart_serial = MAX(w->restart_serial, e.unix_ns);
	}
}

bool rf_service_records_get(const struct daemon *d, uint32_t volume, const char *service,
			    struct rf_wanted_state *w)
{
	const struct rf_leader_state *k = d->volume_state[volume].state;
	struct rf_service_event stop;

	*w = (struct rf_wanted_state){.action = RF_ACTION_STOP};
	if (!rf_leader_state_is_loaded(d, volume))
		return false;
	w->is_unreadable = rf_service_log_check(&k->annex);
	if (w->is_unreadable)
		return true;
	find_serials(k, service, w);
	if (!rf_service_log_find_stop(&k->annex, service, &stop)) {
		w->action = RF_ACTION_START;
		return true;
	}
	w->action = stop.action;
	w->unix_ns = stop.unix_ns;
	w->node = stop.node;
	strcpy(w->user, stop.user);
	strcpy(w->reason, stop.text);
	return true;
}

/* A stopped service is also "stopping" while a leader mounts or unmounts its filesystems. */
static bool is_repeated_state(const struct rf_leader_state *k,
			      const struct rf_service_event *new)
{
	struct rf_service_event e;

	for (uint32_t at = 0; rf_service_log_next(&k->annex, &at, &e);) {
		if (strcmp(e.service, new->service))
			continue;
		/* An entry after a request shows that the supervisor has acted on it. */
		return (e.epoch == k->epoch && !strcmp(e.state, new->state)) ||
		       (!strcmp(e.state, "stopped") && !strcmp(new->state, "stopping"));
	}
	return false;
}

void rf_service_records_add_event(struct daemon *d, uint32_t volume, const char *service,
				  const char *state, const char *cause)
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	struct rf_service_event e = {
		.unix_ns = rf_unix_ns(), .epoch = k->epoch, .node = d->config.node};

	snprintf(e.service, sizeof(e.service), "%s", service);
	snprintf(e.state, sizeof(e.state), "%s", state);
	rf_utf8_abbreviate(e.text, sizeof(e.text), cause ? cause : "");
	if (!rf_leader_state_is_loaded(d, volume) || rf_service_log_check(&k->annex) ||
	    is_repeated_state(k, &e))
		return;
	rf_service_log_add(&k->annex, &e);
	rf_leader_state_save_annex(d, volume, 1);
}

/* Returns the present time, unless the clock was set back since a request of this epoch. */
static uint64_t choose_serial(const struct rf_leader_state *k)
{
	uint64_t serial = rf_unix_ns();
	struct rf_service_event e;

	for (uint32_t at = 0; rf_service_log_next(&k->annex, &at, &e) && e.epoch == k->epoch;)
		if (e.action)
			serial = MAX(serial, e.unix_ns + 1);
	return serial;
}

/* Returns true if the service is in the state that the request asks for, and stays there. */
static bool is_request_fulfilled(const struct rf_leader_state *k,
				 const struct rf_service_event *r)
{
	struct rf_service_event stop, e;
	const bool is_stopped = rf_service_log_find_stop(&k->annex, r->service, &stop);

	if (rf_action_is_stop(r->action)
		    ? !is_stopped || stop.action != r->action || strcmp(stop.text, r->text)
		    : is_stopped || r->action != RF_ACTION_START)
		return false;
	/* The last entry is a request if the supervisor has not acted on that yet. */
	for (uint32_t at = 0; rf_service_log_next(&k->annex, &at, &e) && e.epoch == k->epoch;)
		if (*e.service && !strcmp(e.service, r->service))
			return !strcmp(e.state, is_stopped ? "stopped" : "running");
	return false;
}

int rf_service_records_add_request(struct daemon *d, uint32_t volume,
				   struct rf_service_event *request, bool may_reset)
{
	struct rf_leader_state *k = d->volume_state[volume].state;
	int rc = rf_service_log_check(&k->annex);
	struct rf_service_event stop;

	if (rc && !(may_reset && request->action == RF_ACTION_START))
		return rc;
	if (rc)
		k->annex.bytes = 0;
	if (rf_service_log_find_stop(&k->annex, request->service, &stop)) {
		if (request->action == RF_ACTION_RESTART)
			return -EPERM;
		if (rf_action_is_stop(request->action) && !*request->text)
			strcpy(request->text, stop.text);
	}
	if (is_request_fulfilled(k, request))
		return -EALREADY;
	request->epoch = k->epoch;
	request->unix_ns = choose_serial(k);
	rc = rf_service_log_add(&k->annex, request);
	if (!rc && on_records_change)
		on_records_change(d, volume);
	return rc;
}
