/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests on the leader whether a client could use a service. */
#ifndef RF_DAEMON_SERVICE_CHECKS_CHECK_H
#define RF_DAEMON_SERVICE_CHECKS_CHECK_H

#include "script.h"

#define RF_CHECK_TEXT_BYTES 320u

enum rf_check_result {
	RF_CHECK_PASSED,
	RF_CHECK_FAILED,
	/* The server replies that it is starting or recovering. Treat that like a start. */
	RF_CHECK_BUSY,
	/* The check itself cannot run. Report that, but neither restart nor move the service.
	 */
	RF_CHECK_UNKNOWN,
};

/* Caches what a check needs. It is large, and holds no pointer or descriptor. */
struct rf_check {
	struct rf_service service;
	struct rf_profiles profiles;
	struct rf_profile_facts facts[RF_PROFILES_MAX];
	long long facts_ms[RF_PROFILES_MAX]; /* The boot time of the last query; 0 = none. */
	long long loaded_ms; /* The boot time at which the profiles were last read. */
};

/* Loads the profiles, and starts no process. Call it again when the definition changes. */
void rf_check_init(struct rf_check *c, const struct rf_service *s);
/* Returns false if the service has no check, so that rf_check_run() would always pass. */
bool rf_check_exists(const struct rf_check *c);
/* Describes the checks for a plan, as in "a ping of the server". Stores "" if there are none.
 */
void rf_check_describe(const struct rf_check *c, char text[RF_SERVICE_ERROR_BYTES]);
/* Runs on a standby the queries that would delay the first check. It blocks for seconds. */
void rf_check_prepare(struct rf_check *c);
/*
 * Runs the checks, and blocks for at most `check-timeout`. Call it only while the units are
 * active, because a client can activate a socket unit. Any result but RF_CHECK_PASSED comes
 * with complete sentences in `text`.
 */
enum rf_check_result rf_check_run(struct rf_check *c, char text[RF_CHECK_TEXT_BYTES]);

#endif
