/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts causes, roles and fencing methods to the names that are shown to users. */
#include "names.h"

#include "ringfence/control.h"
#include "ringfence/format.h"

static const char *const cause_names[] = {
	[RF_CAUSE_NONE] = "none",
	[RF_CAUSE_FIRST] = "first",
	[RF_CAUSE_SILENCE] = "silence",
	[RF_CAUSE_RELEASED] = "released",
	[RF_CAUSE_HANDOVER] = "handover",
	[RF_CAUSE_RESIGNED] = "resigned",
	[RF_CAUSE_SUPERSEDED] = "superseded",
	[RF_CAUSE_EXPIRED] = "expired",
	[RF_CAUSE_ORDERED] = "ordered",
	[RF_CAUSE_ISOLATED] = "isolated",
	[RF_CAUSE_RECONCILE] = "reconcile",
	[RF_CAUSE_GATE] = "gate",
	[RF_CAUSE_SHUTDOWN] = "shutdown",
	[RF_CAUSE_STOLEN] = "stolen",
	[RF_CAUSE_WATCHDOG] = "watchdog",
	[RF_CAUSE_UNHEALTHY] = "unhealthy",
	[RF_CAUSE_START_FAILED] = "start-failed",
};

static const char *const role_names[] = {
	[RF_ROLE_JOINING] = "joining",     [RF_ROLE_FOLLOWER] = "follower",
	[RF_ROLE_CANDIDATE] = "candidate", [RF_ROLE_CLAIMING] = "claiming",
	[RF_ROLE_EXCLUDING] = "excluding", [RF_ROLE_OPENING] = "opening",
	[RF_ROLE_LOADING] = "loading",     [RF_ROLE_RECONCILING] = "reconciling",
	[RF_ROLE_ACTIVE] = "active",       [RF_ROLE_CLOSING] = "closing",
	[RF_ROLE_STOPPED] = "stopped",
};

static_assert(sizeof(cause_names) / sizeof(*cause_names) == RF_CAUSE_LAST + 1,
	      "cause_names must have an entry for each RF_CAUSE_* value");
static_assert(sizeof(role_names) / sizeof(*role_names) == RF_ROLE_LAST + 1,
	      "role_names must have an entry for each role");

const char *const rf_exclusion_method_names[RF_EXCLUSION_METHODS] = {"closed", "acknowledged",
								     "aborted", "expired"};

const char *rf_cause_name(uint32_t cause)
{
	return cause <= RF_CAUSE_LAST ? cause_names[cause] : "unknown";
}

const char *rf_role_name(uint32_t role)
{
	return role <= RF_ROLE_LAST ? role_names[role] : "unknown";
}

const char *rf_lock_mode_name(uint32_t mode)
{
	return mode == RF_MODE_EXCLUSIVE ? "exclusive"
	       : mode == RF_MODE_SHARED  ? "shared"
					 : "none";
}
