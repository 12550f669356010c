/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Types for the columns of status_keys.def, shared by the daemon and the tool. */
#ifndef RF_DAEMON_LIB_STATUS_STATUS_KEYS_H
#define RF_DAEMON_LIB_STATUS_STATUS_KEYS_H

#include <stdint.h>

#include "ringfence/control.h"

/*
 * The kinds of JSON object in the status output. An object inside a JSON list has the name of
 * that list, so RF_STATUS_VOLUMES describes one element of "volumes".
 */
enum rf_status_object {
	RF_STATUS_ROOT,
	RF_STATUS_DAEMON,
	RF_STATUS_REJECTED,
	RF_STATUS_AREAS,
	RF_STATUS_VOLUMES,
	RF_STATUS_FENCES,
	RF_STATUS_NODES,
	RF_STATUS_DAMAGE,
	RF_STATUS_KEYS,
	RF_STATUS_REFUSED,
	RF_STATUS_SERVICES,
	RF_STATUS_STANDBYS,
	RF_STATUS_PROCESSES,
	RF_STATUS_EVENT,
	RF_STATUS_OBJECT_COUNT
};

enum rf_status_type {
	RF_STATUS_TYPE_INT,
	/*
	 * An unsigned 64-bit number. The JSON also contains it as a string, under the key name
	 * plus "_str".
	 */
	RF_STATUS_TYPE_U64,
	/*
	 * The 64-bit ID of one daemon run (incarnation). `ringfence --json status` prints such
	 * a field NAME three times: as a number, as a decimal string NAME_str, and as a
	 * hexadecimal string NAME_hex.
	 */
	RF_STATUS_TYPE_INCARNATION,
	RF_STATUS_TYPE_BOOL,
	RF_STATUS_TYPE_TEXT,
	RF_STATUS_TYPE_UUID,
	/* The next types travel as numbers of the control protocol, and are printed as words.
	 */
	RF_STATUS_TYPE_ROLE,     /* enum rf_role */
	RF_STATUS_TYPE_CAUSE,    /* RF_CAUSE_* */
	RF_STATUS_TYPE_METHODS,  /* RF_WAY_* bits */
	RF_STATUS_TYPE_HEALTH,   /* RF_HEALTH_* and RF_CTL_HEALTH_* bits */
	RF_STATUS_TYPE_SLOT,     /* RF_SLOT_*; 0 = never read, 1 = unreadable */
	RF_STATUS_TYPE_WATCHDOG, /* RF_CTL_WATCHDOG_* */
	RF_STATUS_TYPE_QUORUM,   /* RF_QUORUM_* */
	RF_STATUS_TYPE_FENCE,    /* RF_FENCED_* */
	/*
	 * The status field is a nested JSON object. In status_keys.def, the column `value`
	 * holds the object's type (enum rf_status_object).
	 */
	RF_STATUS_TYPE_OBJECT,
	/*
	 * The status field is a JSON array. In status_keys.def, the column `value` holds the
	 * type of its elements (enum rf_status_object).
	 */
	RF_STATUS_TYPE_LIST,
	RF_STATUS_TYPE_SCHEMA, /* The schema version, which out_doc() adds to every document. */
};

/* Returns the name of a kind of object, which is also its path in the JSON. */
static inline const char *rf_status_object_name(enum rf_status_object object)
{
	static const char *const names[RF_STATUS_OBJECT_COUNT] = {
		[RF_STATUS_ROOT] = "",
		[RF_STATUS_DAEMON] = "daemon",
		[RF_STATUS_REJECTED] = "daemon.rejected_by_reason",
		[RF_STATUS_AREAS] = "areas",
		[RF_STATUS_VOLUMES] = "volumes",
		[RF_STATUS_FENCES] = "volumes.fences",
		[RF_STATUS_NODES] = "nodes",
		[RF_STATUS_DAMAGE] = "damage",
		[RF_STATUS_KEYS] = "keys",
		[RF_STATUS_REFUSED] = "refused",
		[RF_STATUS_SERVICES] = "services",
		[RF_STATUS_STANDBYS] = "standbys",
		[RF_STATUS_PROCESSES] = "processes",
		[RF_STATUS_EVENT] = "event",
	};

	return names[object];
}

/*
 * The value of one field of the JSON status output. The field's type determines whether
 * `number`, `text` or `uuid` holds the value.
 */
struct rf_status_value {
	const char *key;
	/* False if the status field has no value. The JSON output then shows null. */
	bool is_known;
	/*
	 * The value of a numeric or boolean status field. A negative integer is stored in two's
	 * complement.
	 */
	uint64_t number;
	const char *text;
	const uint8_t *uuid;
};

#define RF_STATUS_MEMBER_INT number
#define RF_STATUS_MEMBER_U64 number
#define RF_STATUS_MEMBER_INCARNATION number
#define RF_STATUS_MEMBER_BOOL number
#define RF_STATUS_MEMBER_TEXT text
#define RF_STATUS_MEMBER_UUID uuid
#define RF_STATUS_MEMBER_ROLE number
#define RF_STATUS_MEMBER_CAUSE number
#define RF_STATUS_MEMBER_METHODS number
#define RF_STATUS_MEMBER_HEALTH number
#define RF_STATUS_MEMBER_SLOT number
#define RF_STATUS_MEMBER_WATCHDOG number
#define RF_STATUS_MEMBER_QUORUM number
#define RF_STATUS_MEMBER_FENCE number
#define RF_STATUS_MEMBER_OBJECT number
#define RF_STATUS_MEMBER_LIST number
#define RF_STATUS_MEMBER_SCHEMA number

/* Return true if a node in this role holds a lease, so that its lease values are meaningful. */
static inline bool rf_status_has_lease(enum rf_role role)
{
	return role >= RF_ROLE_LOADING && role <= RF_ROLE_ACTIVE;
}

/*
 * Evaluate the `condition` and `value` expressions of one row of status_keys.def. `value` is
 * evaluated only if `condition` is true.
 */
#define RF_STATUS_VALUE(name, type, value, condition)                               \
	((condition) ? (struct rf_status_value){.key = (name),                      \
						.is_known = true,                   \
						.RF_STATUS_MEMBER_##type = (value)} \
		     : (struct rf_status_value){.key = (name)})

#endif
