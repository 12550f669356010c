/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "names.h"

#include "ringfence/control.h"
#include "ringfence/format.h"

static const char *const causes[] = {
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

static const char *const roles[] = {
	[RF_ROLE_JOINING] = "joining",     [RF_ROLE_FOLLOWER] = "follower",
	[RF_ROLE_CANDIDATE] = "candidate", [RF_ROLE_CLAIMING] = "claiming",
	[RF_ROLE_EXCLUDING] = "excluding", [RF_ROLE_OPENING] = "opening",
	[RF_ROLE_LOADING] = "loading",     [RF_ROLE_RECONCILING] = "reconciling",
	[RF_ROLE_ACTIVE] = "active",       [RF_ROLE_CLOSING] = "closing",
	[RF_ROLE_STOPPED] = "stopped",
};

_Static_assert(sizeof(causes) / sizeof(*causes) == RF_CAUSE_LAST + 1, "a word per cause");
_Static_assert(sizeof(roles) / sizeof(*roles) == RF_ROLE_LAST + 1, "a word per role");

const char *const rf_way_words[RF_WAYS] = {"closed", "acknowledged", "aborted", "expired"};

const char *rf_cause_word(uint32_t cause)
{
	return cause <= RF_CAUSE_LAST ? causes[cause] : "unknown";
}

const char *rf_role_word(uint32_t role)
{
	return role <= RF_ROLE_LAST ? roles[role] : "unknown";
}

const char *const rf_health_words[32] = {"paused",
					 "barred",
					 "write-failing",
					 "read-failing",
					 "slow-disk",
					 "stopped",
					 "undrained",
					 "damaged-record",
					 "disk-put-back",
					 "dead",
					 "no-link",
					 "restarting",
					 [13] = "maintenance",
					 [23] = "single-path",
					 [24] = "unsafe-fence",
					 [25] = "other-key",
					 [26] = "no-multicast",
					 [27] = "fence-failing",
					 [28] = "helper-died",
					 [29] = "leadership-fails",
					 [30] = "no-heartbeat",
					 [31] = "timing-misfit"};

_Static_assert(RF_HEALTH_MAINTENANCE == 1u << 13, "its word");
_Static_assert(RF_CTL_HEALTH_SINGLE_PATH == 1u << 23, "its word");
_Static_assert(RF_CTL_HEALTH_UNSAFE == 1u << 24, "its word");
_Static_assert(RF_CTL_HEALTH_KEY == 1u << 25, "its word");
_Static_assert(RF_CTL_HEALTH_UNHEARD == 1u << 26, "its word");
_Static_assert(RF_CTL_HEALTH_FENCE == 1u << 27, "its word");
_Static_assert(RF_CTL_HEALTH_HELPER == 1u << 28, "its word");
_Static_assert(RF_CTL_HEALTH_FRUITLESS == 1u << 29, "its word");
_Static_assert(RF_CTL_HEALTH_STILL == 1u << 30, "its word");
_Static_assert(RF_CTL_HEALTH_MISFIT == 1u << 31, "its word");
