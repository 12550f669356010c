/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What happens becomes events for hooks; see dispatch.c. */
#ifndef RF_DAEMON_HOOKS_DISPATCH_H
#define RF_DAEMON_HOOKS_DISPATCH_H

#include "daemon/core/core.h"

struct daemon;
struct area_state;
struct rf_fault_report;

enum rf_hook_event { /* numbers follow enum rf_hook */
		     RF_HOOK_EVENT_LEADER_CHANGE = RF_HOOK_LAST + 1,
		     RF_HOOK_EVENT_FENCED,
		     RF_HOOK_EVENT_GATE_REFUSED,
		     RF_HOOK_EVENT_DEGRADED,
		     RF_HOOK_EVENT_RECOVERED,
		     RF_HOOK_EVENT_PRE_CAMPAIGN,
		     RF_HOOK_EVENT_LAST = RF_HOOK_EVENT_PRE_CAMPAIGN,
		     RF_HOOK_EVENT_HEALTH, /* for no script: [health] leader-command */
};

const char *rf_hook_event_name(uint32_t hook); /* of enum rf_hook, too; "" = none;
						* see script_header.c */
/* RF_DO_HOOK. 0, or -errno: not started. */
int rf_hook_dispatch_leadership(struct daemon *daemon, uint32_t volume,
				const struct rf_effect *e);
/* What a hook wrote, into the log: rf_hooks_ops.line. */
void rf_hook_log_output(void *unused, bool warning, const char *from, const char *text);
void rf_hook_dispatch_leader_change(struct daemon *daemon, uint32_t volume,
				    const struct rf_core_volume *now, uint32_t leader);
void rf_hook_dispatch_decision(struct daemon *daemon, uint32_t volume,
			       const struct rf_decision *decision);
void rf_hook_dispatch_gate_refused(struct daemon *daemon, uint32_t volume, uint64_t refused);
/* NULL: nothing is wrong any more. */
void rf_hook_dispatch_fault(struct daemon *daemon, uint32_t volume,
			    const struct rf_fault_report *fault);
void rf_hook_dispatch_health(struct daemon *daemon, uint32_t volume);
/* Asks pre-campaign where nobody leads. */
void rf_hook_poll_pre_campaign(struct area_state *area_state);
void rf_hook_on_pre_campaign_done(struct daemon *daemon, uint32_t volume, uint32_t hook,
				  int32_t status);
/* Before the first step, and when the configuration was reloaded. */
void rf_hook_init_pre_campaign(struct daemon *daemon);

#endif
