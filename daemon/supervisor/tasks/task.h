/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the operations that can block, which the workers of the supervisor run. */
#ifndef RF_DAEMON_SUPERVISOR_TASKS_TASK_H
#define RF_DAEMON_SUPERVISOR_TASKS_TASK_H

#include "daemon/service/checks/check.h"
#include "daemon/service/steps/steps.h"
#include "ringfence/supervision.h"

#define MEMBERS_MAX 64u
#define BINDINGS_MAX 16u
#define TASK_BUS_TIMEOUT_MS 10000u

enum task_kind {
	TASK_NONE,
	TASK_SYNC, /* Derives the units from the service files. */
	TASK_ADOPT,
	TASK_PREPARE,
	TASK_START_DEVICES,
	TASK_STOP_DEVICES,
	TASK_CUT_DEVICES,
	TASK_STOP_GROUPS,
	TASK_START_FILESYSTEMS,
	TASK_STOP_FILESYSTEMS,
	TASK_START_ADDRESSES,
	TASK_STOP_ADDRESSES,
	TASK_LOAD_STAMPS,
	TASK_SAVE_STAMPS,
	TASK_FIND_MEMBERS,
	TASK_OBSERVE,
	TASK_PREPARE_CHECK,
	TASK_CHECK,
	TASK_PROBE,
	TASK_REHEARSE,
};

enum member_role {
	MEMBER_MAIN,      /* The unit must run. */
	MEMBER_ACTIVATOR, /* A socket or path unit is started first, and is not judged. */
	MEMBER_TIMER,     /* A timer is started when the service runs. */
	MEMBER_TRIGGERED, /* Another member starts the unit, so it is only stopped. */
	MEMBER_FORMER,    /* The unit has left the service, and the storage awaits its stop. */
};

/* Lists the units of a service, each after those that it is ordered after. */
struct members {
	unsigned count;
	struct member {
		char name[RF_SERVICE_UNIT_BYTES];
		enum member_role role;
		bool is_optional; /* Another member wants it, so a condition may skip it. */
		bool is_oneshot;
	} member[MEMBERS_MAX];
	/* Lists the other services that a member names in BindsTo=. Their exit stops it. */
	unsigned bindings;
	char binding[BINDINGS_MAX][RF_SERVICE_UNIT_BYTES];
};

struct task_context {
	struct rf_service service; /* A worker of a volume has only `volume`. */
	struct members members;
};

struct task_request {
	enum task_kind kind;
	bool converts;        /* TASK_SYNC also converts the services of release 0.4.0. */
	bool keeps_former;    /* See members_find(). */
	uint32_t takeover_ms; /* See rf_addresses_start(). */
	uint64_t timers;      /* TASK_LOAD_STAMPS: a bit for each member that is to start. */
	/* These members select what TASK_OBSERVE examines. */
	bool has_devices, has_filesystems, has_addresses, is_starting;
	uint64_t exited; /* Has a bit for each member that RemainAfterExit= keeps active. */
	struct rf_service_orders orders;
};

struct observation {
	enum rf_part_state devices, filesystems, addresses;
	uint64_t devices_epoch; /* TASK_ADOPT: the result of rf_devices_get_epoch(). */
	bool has_progress;
	uint64_t dead;  /* Has a bit for each member whose daemon has exited. */
	uint32_t flags; /* Holds RF_REPORT_* bits. */
	uint64_t links;
	char interface[IF_NAMESIZE], gateway_text[RF_CTL_TEXT_BYTES];
};

struct findings {
	enum rf_run_finding finding;
	char text[RF_SUPERVISE_TEXT_BYTES];
	unsigned files;
	struct rf_service_file_digest file[RF_SUPERVISE_FILES_MAX];
};

struct task_reply {
	bool has_died; /* The worker has exited, so only `text` is valid. */
	int result;    /* Holds an enum rf_step_result or rf_check_result, or 0 or -errno. */
	char text[RF_SERVICE_ERROR_BYTES];
	bool has_check;
	union {
		struct observation observation;
		struct findings findings;
		struct members members;
	};
};

/* Runs a task, and returns the number of bytes of `reply` that are significant. */
size_t task_run(const struct task_context *c, const struct task_request *q,
		struct task_reply *reply);

#endif
