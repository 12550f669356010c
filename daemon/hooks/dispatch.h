/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates hook events from state changes in the daemon and submits them to the hook runner. */
#ifndef RF_DAEMON_HOOKS_DISPATCH_H
#define RF_DAEMON_HOOKS_DISPATCH_H

#include "daemon/core/core.h"

struct daemon;
struct area_state;
struct rf_fault_report;

/*
 * The hook events that the daemon triggers itself, in addition to those that the protocol core
 * requests (enum rf_hook). The values of the two enums do not overlap.
 */
enum rf_hook_event {
	RF_HOOK_EVENT_LEADER_CHANGE = RF_HOOK_LAST + 1,
	RF_HOOK_EVENT_FENCED,
	RF_HOOK_EVENT_GATE_REFUSED,
	RF_HOOK_EVENT_DEGRADED,
	RF_HOOK_EVENT_RECOVERED,
	RF_HOOK_EVENT_PRE_CAMPAIGN,
	RF_HOOK_EVENT_PRE_DEMOTE,
	RF_HOOK_EVENT_SERVICE_CHANGE,
	RF_HOOK_EVENT_LAST = RF_HOOK_EVENT_SERVICE_CHANGE,
	/*
	 * This event runs the health check `[health] leader-command` instead of hook scripts.
	 */
	RF_HOOK_EVENT_HEALTH,
};

struct rf_service_change {
	const char *service, *state, *previous_state, *cause;
	const char *user;   /* The user who has asked for the change, or "". */
	uint64_t outage_ms; /* The outage that this change ends; 0 = none. */
	char text[640];
};

/* Returns the name of an enum rf_hook or enum rf_hook_event value, or "" if it is invalid. */
const char *rf_hook_event_name(uint32_t hook);
/*
 * Submits a leadership event, such as one that the core has requested with RF_DO_HOOK. A
 * `timeout_ms` of 0 selects the configured limit. Returns 0, or -errno if the event was not
 * submitted.
 */
int rf_hook_dispatch_leadership(struct daemon *daemon, uint32_t volume,
				const struct rf_effect *e, uint32_t timeout_ms);
/* Logs one line of a hook's output. This is the rf_hooks_ops.on_line callback. */
void rf_hook_log_output(void *unused, bool warning, const char *from, const char *text);
void rf_hook_dispatch_leader_change(struct daemon *daemon, uint32_t volume,
				    const struct rf_core_volume *now, uint32_t leader);
/* Run the `fenced` hook for a host of a pool, or for the former leader of a volume. */
void rf_hook_dispatch_eviction(struct daemon *daemon, uint32_t pool,
			       const struct rf_decision *s);
void rf_hook_dispatch_exclusion(struct daemon *daemon, uint32_t volume,
				const struct rf_decision *decision);
void rf_hook_dispatch_gate_refused(struct daemon *daemon, uint32_t volume, uint64_t refused);
/* Submits the event `degraded` for a fault, or `recovered` if `fault` is NULL. */
void rf_hook_dispatch_fault(struct daemon *daemon, uint32_t volume,
			    const struct rf_fault_report *fault);
void rf_hook_dispatch_service_change(struct daemon *daemon, uint32_t volume,
				     const struct rf_service_change *change);
void rf_hook_dispatch_health(struct daemon *daemon, uint32_t volume);
/* Runs the pre-campaign hook for each volume of the area that has no leader. */
void rf_hook_poll_pre_campaign(struct area_state *area_state);
void rf_hook_on_pre_campaign_done(struct daemon *daemon, uint32_t volume, uint32_t hook,
				  int32_t status);
/*
 * Applies the settings `pre-campaign` and `priority`, which determine whether this node may
 * campaign. Call this before the protocol core first runs and after each configuration reload.
 */
void rf_hook_init_pre_campaign(struct daemon *daemon);

#endif
