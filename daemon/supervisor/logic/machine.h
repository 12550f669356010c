/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides what happens to one service. It performs no I/O and reads no clock. The caller passes
 * each event to a function machine_on_*(), and then calls machine_step() with what it observes.
 * ringfence-services(7) states the rules and their bounds.
 */
#ifndef RF_DAEMON_SUPERVISOR_LOGIC_MACHINE_H
#define RF_DAEMON_SUPERVISOR_LOGIC_MACHINE_H

#include "daemon/service/checks/check.h"
#include "daemon/service/local_request.h"
#include "part.h"
#include "ringfence/supervision.h"

/* The count of failures starts again when the service has run for this long. */
#define FORGET_FAILURES_MS (10 * 60000)
/* A service that has used up its restarts counts as failed until it has run for this long. */
#define STABLE_MS 5000
#define RETRY_MAX_MS 30000
/* A start that makes progress counts as failed after this multiple of `start-timeout`. */
#define SLOW_START_FACTOR 10
/* Without `stop-timeout`, the units are killed after these times. */
#define KILL_HUNG_MS 10000
#define KILL_FENCED_MS 30000
#define KILL_PLANNED_MS (15 * 60000)
#define KILLED_WAIT_MS 3000
/* The parts of an earlier leadership may delay a start for this long. */
#define LEFTOVERS_MS 5000
#define PART_STOP_MS 30000
/* An adopted service has no state for this long, which is below RF_SUPERVISE_SILENCE_MS. */
#define FIRST_CHECK_WAIT_MS 10000

enum leadership {
	LEAD_UNKNOWN, /* The daemon has not replied, so nothing changes. */
	LEAD_NONE,
	LEAD_ACTIVE,
	LEAD_STOPPING,  /* An orderly stop or a shutdown stops the units. */
	LEAD_RELEASING, /* The orderly stop has written the caches back. */
};

/* Sums up the units of a service. */
struct unit_summary {
	bool is_known;
	bool are_active;     /* Each unit that must run does, and none has a pending job. */
	bool has_stopped;    /* A unit that must run is inactive, and has no pending job. */
	bool is_stopping;    /* A unit that must run is deactivating. */
	bool has_running;    /* Any unit of the service has yet to stop. */
	bool is_cleaning_up; /* Such a unit runs its ExecStopPost=. */
	bool has_user;       /* The dependents of a generated unit may still run. */
	bool awaits_service; /* Another service, which is not ready, has one of the units. */
	const char *name;    /* The first unit that must run and does not. */
	const char *running; /* A unit that has yet to stop. */
	uint32_t pid;        /* Its main process; 0 = none. */
};

struct machine_input {
	long long now_ms;
	const struct rf_service *service;
	enum leadership leadership;
	uint64_t epoch;
	const struct rf_service_orders *orders;
	bool is_held; /* RF_SERVICE_HOLD_FILE exists. */
	bool has_check;
	bool is_replaced;     /* The storage must stop, so that a changed file can apply. */
	bool is_removed;      /* The service no longer exists. */
	bool is_package_busy; /* A package manager runs. */
	bool has_old_devices; /* The devices belong to an earlier leadership. */
	const struct part *devices;
	struct unit_summary units;
};

struct machine_actions {
	enum part_action filesystems, addresses;
	bool starts_units, stops_units, kills_units;
	bool starts_check, starts_jobs, ends_hold;
	long long wake_ms; /* The time of the next call if nothing happens; 0 = any. */
};

struct failure {
	enum rf_run_problem problem;
	/* The service stops down to this level before it starts again. */
	enum rf_service_level restart_level;
	bool is_step;     /* No unit is the cause, so a retry is quick and may well succeed. */
	bool is_hopeless; /* A move cannot help. */
	bool is_final;    /* A local restart cannot help. */
	char unit[RF_SERVICE_UNIT_BYTES], text[RF_SUPERVISE_TEXT_BYTES];
};

/* Contains no pointer, because the supervisor keeps it in /run. Times of 0 mean "none". */
struct machine {
	/* What is wanted. */
	uint64_t epoch, serial, restart_serial;
	bool has_wanted, has_override, was_held;
	enum rf_service_level wanted, override;
	enum rf_service_level level; /* The level at which the last step has aimed. */
	bool is_frozen;              /* The last step has left the parts as they were. */

	/* What has been done. */
	struct part filesystems, addresses;
	bool is_ready;    /* The units may start. */
	bool needs_start; /* The units that do not run are to be started. */
	bool has_jobs;    /* The timers have been started. */
	bool is_recycling;
	enum rf_service_level recycle_level;
	long long users_ms; /* The time at which the wait for `has_user` becomes a failure. */
	long long stop_ms, kill_ms; /* The beginning of the stop of the units; the next kill. */
	bool has_delayed_kill;      /* This stop has granted ExecStopPost= its own time. */

	/* How the service does. */
	bool has_run, is_passing, is_checking, is_full;
	unsigned check_failures;
	long long check_ms, check_delay_ms;
	long long passing_ms; /* The time since which the check has passed. */
	long long start_ms, progress_ms, retry_ms;
	long long halt_ms;    /* The time at which a unit was first seen stopped. */
	bool is_package_stop; /* A package manager ran when a unit was stopped. */
	bool is_halted, is_exhausted;
	unsigned failures, restarts;
	struct failure pending; /* Awaits the next step, if it has a problem. */
	struct failure lost;    /* Describes the lost storage, if it has a problem. */
	struct failure last;    /* Is the reason why the service does not run. */
	char note[RF_SUPERVISE_TEXT_BYTES]; /* The text of the last check that did not pass. */

	/* What is reported. */
	enum rf_run_state state;
	enum rf_run_problem problem;
	long long since_ms, deadline_ms;
	bool wants_move;
	char unit[RF_SERVICE_UNIT_BYTES], text[RF_SUPERVISE_TEXT_BYTES];
};

void machine_init(struct machine *m);
void machine_step(struct machine *m, const struct machine_input *in, struct machine_actions *a);

/* Reports a failed step, or a unit that has failed. The first one before a step counts. */
void machine_on_failure(struct machine *m, const struct failure *f);
/* Reports that the storage above `level` is unusable, or with a `text` of NULL that it works.
 */
void machine_on_storage(struct machine *m, enum rf_service_level level, const char *text);
void machine_on_check(struct machine *m, const struct rf_service *s,
		      enum rf_check_result result, const char *text, long long now_ms);
void machine_on_progress(struct machine *m, long long now_ms);
/* Starts a service again that has failed or was stopped with systemctl. */
void machine_revive(struct machine *m);
/* Stops the service down to a level, from which it then starts again. */
void machine_recycle(struct machine *m, enum rf_service_level level);
/* Replaces the wanted level on this host. See RF_LOCAL_UP. */
void machine_override(struct machine *m, enum rf_service_level level);

/* Returns the level that the administrator wants. */
static inline enum rf_service_level machine_get_goal(const struct machine *m)
{
	return m->has_override ? m->override : m->wanted;
}

static inline bool machine_has_parts(const struct machine *m)
{
	return m->filesystems.state != PART_DOWN || m->addresses.state != PART_DOWN;
}

#endif
