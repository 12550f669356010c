/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the request RF_CTL_SUPERVISE, with which ringfence-supervisor reports a service to
 * the daemon and receives its orders.
 *
 * The request is stateless, so either program can restart at any time. It needs a connection
 * without a subscription, on which several requests may be sent before their replies are read.
 *
 * - A report is an rf_ctl_request followed by one rf_service_report. request.volume names the
 *   volume of the service. The reply is one rf_service_orders row and RF_CTL_DONE. The result
 * is RF_EXIT_NO_SUCH for an unknown volume, and RF_EXIT_AGAIN while the daemon waits for its
 *   quorum disks. Neither has a row.
 * - A request without a report ends a round. The daemon forgets a service that two consecutive
 *   rounds have omitted.
 *
 * The supervisor reports all services every RF_SUPERVISE_INTERVAL_MS. It reports one service at
 * once when its state changes, and after a BEGIN event, because it needs the orders for that
 * epoch. Clients of RF_CTL_WATCH receive RF_CTL_EV_ORDERS when the orders have changed.
 *
 * Peers and history records carry the values of the enumerations, so add values only at the
 * end.
 */
#ifndef RINGFENCE_SUPERVISION_H
#define RINGFENCE_SUPERVISION_H

#include "control.h"

#define RF_SUPERVISE_INTERVAL_MS 1000u
/* After this silence of the supervisor, the daemon treats its services as failed. */
#define RF_SUPERVISE_SILENCE_MS 30000u
/* A daemon accepts this many more services than it has volumes. */
#define RF_SUPERVISE_SPARE_SERVICES 32u
#define RF_SUPERVISE_TEXT_BYTES 320u
#define RF_SUPERVISE_FILES_MAX 16u

/* The observed state of a service on one host. */
enum rf_run_state {
	RF_RUN_UNKNOWN,  /* The supervisor has not examined the service yet. */
	RF_RUN_STANDBY,  /* This host does not lead, and no part of the service exists here. */
	RF_RUN_STARTING, /* It has not run since the takeover or since `ringfence start`. */
	RF_RUN_RUNNING,  /* Its check has passed. */
	RF_RUN_RESTARTING, /* It is restarted here. Without a problem, that was requested.
			    */
	RF_RUN_STOPPING,
	RF_RUN_STOPPED, /* This host leads, and the wanted stop is complete. */
	RF_RUN_FAILED,  /* It should run and does not. The supervisor may still retry. */
	RF_RUN_STATES
};

/* Why a service does not run. The daemon adds the remedy (daemon/lib/status/remedy.def). */
enum rf_run_problem {
	RF_PROBLEM_NONE,
	RF_PROBLEM_START,   /* A step or a unit has failed to start. */
	RF_PROBLEM_EXIT,    /* A unit has exited or crashed. */
	RF_PROBLEM_CHECK,   /* The check of the service fails. */
	RF_PROBLEM_TIMEOUT, /* A state has exceeded its bound. */
	RF_PROBLEM_LOST,    /* A device, mount or address has disappeared. */
	RF_PROBLEM_HALTED,  /* With RF_RUN_FAILED: a unit was stopped with systemctl. */
	RF_PROBLEM_PACKAGE, /* With RF_RUN_RESTARTING: a package manager has stopped a unit. */
	RF_PROBLEM_STOP,    /* A unit or a step has failed to stop. */
	RF_PROBLEM_SILENT,  /* The supervisor does not report. Only the daemon sets this value.
			     */
	RF_PROBLEM_RECORDS, /* The wanted state is unreadable. Only the daemon sets this value.
			     */
	RF_PROBLEMS
};

/* Why the next start of a service would fail, or why clients could not use it. */
enum rf_run_finding {
	RF_FINDING_NONE,
	RF_FINDING_PENDING,      /* No rehearsal has completed yet, or its result is too old. */
	RF_FINDING_BAD_FILE,     /* The service file is invalid. Its last valid copy applies. */
	RF_FINDING_IDS,          /* A user or group is missing or has another ID. */
	RF_FINDING_CANNOT_START, /* The rehearsal of a step or a unit has failed. */
	RF_FINDING_CONFIG_TEST,
	/* On a standby: the address does not answer, or does not belong to the leader. */
	RF_FINDING_PROBE,
	/* Only the daemon sets the remaining values. */
	RF_FINDING_SILENT,
	RF_FINDING_STOPPING, /* A part of the service has outlived a leadership. */
	RF_FINDING_OTHER_DEFINITION,
	RF_FINDING_OTHER_FILES,
	RF_FINDINGS
};

/* The local restarts are used up, and another host could do better. */
#define RF_REPORT_WANTS_MOVE 0x1u
#define RF_REPORT_HAS_CHECK \
	0x2u                /* The service has its own check, which tests it as a client. */
#define RF_REPORT_FULL 0x4u /* A mounted filesystem is full. */
#define RF_REPORT_USES_EXT4 0x8u /* The service has mounted this type. */
#define RF_REPORT_USES_XFS 0x10u
/* With `failover = network`, on any host: a gateway has not replied for three seconds. */
#define RF_REPORT_NO_GATEWAY 0x20u
#define RF_REPORT_NO_LINK 0x40u  /* In addition, `interface` has no link or does not exist. */
#define RF_REPORT_FAILBACK 0x80u /* The service file enables `failback`. */
#define RF_REPORT_PINNED 0x100u  /* The key `failover` excludes a move after a failed unit. */

/* All times are on the boot clock. Each text consists of complete sentences. */
struct rf_service_report {
	char name[RF_NAME_BYTES];
	__u64 epoch; /* The epoch of the last BEGIN event, to which the state belongs, or 0. */
	__u64 since_ns; /* The time at which the state began. */
	/* The bound of a transient state, which progress may postpone; 0 = the state is stable.
	 */
	__u64 deadline_ns;
	__u64 serial;     /* rf_service_orders.serial of the orders that the state reflects. */
	__u64 links;      /* Identifies the interfaces of this host (rf_probe_get_links()). */
	__u32 definition; /* The digest of the definition in force; not 0. */
	__u32 flags;      /* RF_REPORT_* */
	__u32 restarts;   /* The number of local restarts after failures in this epoch. */
	__u8 state;       /* enum rf_run_state */
	__u8 problem;     /* enum rf_run_problem */
	__u8 finding;     /* enum rf_run_finding */
	__u8 files;       /* The number of elements in `file`; 0 = none, or not read yet. */
	char interface[16]; /* The interface of an address, preferably one without a link. */
	char unit[256];     /* The unit that has the problem or is awaited, or "". */
	char text[RF_SUPERVISE_TEXT_BYTES]; /* The problem, or what the state waits for. */
	char finding_text[RF_SUPERVISE_TEXT_BYTES];
	char gateway_text[RF_CTL_TEXT_BYTES]; /* Describes RF_REPORT_NO_GATEWAY. */
	char prefer[256], apart[256]; /* These keys of the file, as words between spaces. */
	/*
	 * The entries of `same-files` and of the profile, in the same order on all hosts. The
	 * last element also covers any further entries.
	 */
	struct rf_service_file_digest {
		__u32 digest;
		char path[124];
	} file[RF_SUPERVISE_FILES_MAX];
};

enum rf_wanted {
	RF_WANTED_UNKNOWN, /* The record is not loaded or is unreadable, so change nothing. */
	RF_WANTED_RUNNING,
	RF_WANTED_STOPPED,   /* The units are stopped, and the filesystems stay mounted. */
	RF_WANTED_UNMOUNTED, /* The filesystems are unmounted too. */
};

/*
 * This value of request.node reports a shutdown that has been announced. RF_CTL_RESIGN records
 * that cause, and fails if no other node can take over. RF_CTL_PAUSE and RF_CTL_RESUME leave an
 * administrator's pause or drain as it is.
 */
#define RF_CTL_FOR_SHUTDOWN 2u

#define RF_ORDER_MAINTENANCE 0x1u /* Maintenance mode suspends restarts and moves. */
#define RF_ORDER_HAS_STANDBY 0x2u /* Another host would take over if this daemon hung. */
/* RF_REPORT_WANTS_MOVE cannot be granted at present, so only a local retry can help. */
#define RF_ORDER_STAYS 0x4u
#define RF_ORDER_RUNS_ELSEWHERE 0x8u /* The leader runs the service, so a probe must pass. */
#define RF_ORDER_USES_EXT4 0x10u     /* The leader has mounted this type for the volume. */
#define RF_ORDER_USES_XFS 0x20u

struct rf_service_orders {
	struct rf_ctl_head h; /* RF_CTL_ROW_ORDERS */
	char name[RF_NAME_BYTES];
	__u64 epoch; /* The epoch in which this host is the active leader, or 0. */
	/*
	 * Identifies the last `ringfence start`, `stop` or `restart`. A new value ends
	 * RF_PROBLEM_HALTED and resets the count of restarts. It is 0, which is no new value,
	 * after a takeover and after a restart of the daemon.
	 */
	__u64 serial;
	__u64 restart_serial; /* The serial of the last `ringfence restart`, or 0. */
	__u32 wanted;         /* enum rf_wanted; valid only if `epoch` is not 0. */
	__u32 flags;          /* RF_ORDER_* */
	__u32 suspect_ms;     /* The silence after which a standby takes over. */
	__u32 leader;         /* The node ID of the leader, or 0. */
	char leader_host[RF_HOST_BYTES];
	__u64 leader_links; /* The leader's `links`; 0 = unknown. */
};

#endif
