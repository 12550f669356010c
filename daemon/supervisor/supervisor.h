/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Holds the state of ringfence-supervisor. The callbacks of its event loop only record what has
 * happened. When no event is pending, one pass (main.c) acts on all of it. See THE SUPERVISOR
 * in ringfence-internals(7).
 */
#ifndef RF_DAEMON_SUPERVISOR_SUPERVISOR_H
#define RF_DAEMON_SUPERVISOR_SUPERVISOR_H

#include <stdio.h>
#include <systemd/sd-daemon.h>
#include <systemd/sd-event.h>

#include "logic/machine.h"
#include "logic/unit.h"
#include "tasks/task.h"

/* Writes a line to the journal. `level` is a prefix of sd-daemon(3), such as SD_INFO. */
#define journal(level, format, ...) fprintf(stderr, level format "\n", ##__VA_ARGS__)

/* A child process that runs one task at a time. See worker.h. */
struct worker {
	sd_event_source *source; /* Is NULL while no process exists. */
	pid_t pid;
	enum task_kind task; /* Is TASK_NONE while the worker is idle. */
	bool has_reply;
	long long start_ms; /* The time at which the last task was submitted. */
	struct task_reply reply;
};

/* A unit whose signals are followed. See bus.h. */
struct watch {
	struct watch *next;
	char name[RF_SERVICE_UNIT_BYTES], *path;
	struct unit_state state;
	struct unit_properties staged; /* Collects the properties of all interfaces. */
	enum unit_event event;         /* Holds the event for the next pass. */
	bool has_changed;              /* A signal has arrived since the last pass. */
	char cause[120];               /* Describes that event. */
	long long exit_ms;             /* The time of the last UNIT_EXITED; 0 = none. */
	bool is_stop_requested;        /* The supervisor's last request was a stop. */
	long long request_ms;          /* The time of that request or kill; 0 = none. */
	bool is_marked;                /* Its file in SYNC_DIRECTORY may exist. */
};

/* A connection to ringfenced. See channel.h. */
struct channel {
	sd_event_source *source; /* Is NULL while it is closed. */
	long long retry_ms;      /* The earliest time of the next connection. */
	void (*on_packet)(void *owner, const void *packet);
	void *owner;
};

struct volume {
	struct volume *next;
	char name[RF_NAME_BYTES];

	/* session.c writes these members. */
	struct channel guard, programs, query;
	enum leadership role; /* Is never LEAD_RELEASING. */
	uint64_t epoch;
	long long role_ms;  /* The time at which `role` has changed. */
	long long cut_ms;   /* The earliest time of the cut after the end of the leadership. */
	long long query_ms; /* The time of the next query of the role; 0 = none is needed. */
	bool is_begun;      /* The guard session has received BEGIN, and has not sent QUIET. */
	bool is_refused;    /* The refusal of the session has been logged. */

	/* shutdown.c writes these members. */
	struct channel resignation;
	bool is_leaving; /* The volume is given up for an announced shutdown. */

	enum leadership leadership; /* Combines `role` with the holds and a shutdown. */
	bool is_releasing;          /* RF_LOCAL_RELEASE was requested during this stop. */
	bool is_adopted, is_wanted;
	struct part devices;
	struct part groups;     /* Follows the volume groups only during LEAD_RELEASING. */
	uint64_t devices_epoch; /* The epoch in which the devices were opened; 0 = unknown. */
	bool is_cut;
	unsigned updates; /* Counts the completed refreshes of the devices. */
	bool has_update_failed;
	struct worker worker, cutter;
	struct watch *target, *device_unit, *cutoff_unit;
};

/* The supervisor maps this structure from a file in /run, so that its successor finds it. */
struct saved_service {
	char layout[64]; /* Identifies the version of the program. */
	struct machine machine;
	struct rf_service definition; /* The definition in force. */
	uint64_t devices_epoch;
	uint32_t takeover_ms;    /* The value with which the addresses were last started. */
	bool has_stopped_target; /* The administrator has stopped ringfence-leader@.target. */
	bool has_started_target; /* ringfence-NAME.target was started since `ready` appeared. */
};

enum worker_role {
	WORKER_STORAGE,
	WORKER_ADDRESSES,
	WORKER_MONITOR,
	WORKER_CHECK,
	WORKER_REHEARSAL,
	WORKER_ROLES
};

/* A service has a unit for each mount, and at most six others. */
#define FRONTS_MAX (RF_SERVICE_ITEMS_MAX + 6)

/* A generated unit whose state follows that of a level. */
struct front_unit {
	struct watch *watch;
	enum rf_service_level level;
};

struct service {
	struct service *next;
	struct volume *volume;
	struct saved_service *saved;
	struct machine *m;
	struct task_context context; /* The workers have a copy. */
	struct rf_service *changed;  /* The definition that is to replace it, or NULL. */
	bool is_replaced;            /* `changed` has other storage. */
	uint32_t digest;
	bool is_removed, is_adopted, is_prepared, is_held;
	char file_problem[RF_SERVICE_ERROR_BYTES];
	struct worker worker[WORKER_ROLES];

	bool has_members, needs_members, has_check, has_ready_file;
	struct watch *member[MEMBERS_MAX]; /* These correspond to context.members. */
	unsigned fronts;
	struct front_unit front[FRONTS_MAX];
	struct watch *target;
	bool has_new_stamps, needs_timers;
	char members_error[RF_SERVICE_ERROR_BYTES]; /* Is "" if the last search has succeeded.
						     */

	long long change_ms;  /* The time at which a step has last begun or ended. */
	long long monitor_ms; /* The time at which the last completed observation began. */
	long long move_ms; /* The time since which the machine wants a move; 0 = it does not. */
	long long vacated_ms; /* The time at which the service last stopped on another host. */
	long long check_request_ms; /* A check that began before this time is outdated. */
	struct observation observed;
	struct findings findings;
	long long rehearsal_ms; /* The time at which `findings` were received; 0 = never. */
	long long next_rehearsal_ms;
	unsigned probe_failures;
	char probe_text[RF_CHECK_TEXT_BYTES];

	struct rf_service_orders orders;
	struct rf_service_report sent;
	bool is_report_due;
};

struct supervisor {
	sd_event *loop;
	struct volume *volumes;
	struct service *services;
	long long now_ms;  /* The time at which the current pass began. */
	long long wake_ms; /* The time of the next pass if nothing happens. */
	bool has_news;     /* An event has been recorded since the last pass began. */
	bool is_shutdown;
	bool has_daemon;   /* A daemon that knows RF_CTL_SUPERVISE has replied. */
	bool has_reloaded; /* Another program has reloaded systemd since the last pass. */
	bool has_services; /* The service files have been loaded once. */
	bool is_syncing;   /* A worker derives the units, and may reload systemd. */
	bool awaits_files; /* Changed files have not been loaded yet. */
};

extern struct supervisor supervisor;

#define each_service(s) for (struct service *s = supervisor.services; s; s = s->next)
#define each_volume(v) for (struct volume *v = supervisor.volumes; v; v = v->next)
#define each_service_of(v, s) \
	each_service (s)      \
		if (s->volume == (v))

static inline const char *service_name(const struct service *s)
{
	return s->context.service.name;
}

/* Returns true if `time_ms` has come, and otherwise requests a pass at that time. */
static inline bool has_time_come(long long time_ms)
{
	if (time_ms > supervisor.now_ms && time_ms < supervisor.wake_ms)
		supervisor.wake_ms = time_ms;
	return time_ms <= supervisor.now_ms;
}

/* Exits if `pointer` is NULL. systemd then starts a supervisor that continues the work. */
void *require_memory(void *pointer);

#endif
