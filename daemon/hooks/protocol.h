/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the interfaces between the daemon, the hook runner and the process of one hook event.
 */
#ifndef RF_DAEMON_HOOKS_PROTOCOL_H
#define RF_DAEMON_HOOKS_PROTOCOL_H

#include <argz.h>
#include <errno.h>
#include <limits.h>

#include "daemon/lib/sys/file_permissions.h"
#include "daemon/lib/sys/program.h"
#include "client.h"

/*
 * The version of the packet format between the daemon and the hook runner, which can still run
 * an older program after an upgrade. Increase it for a format change that leaves the packet
 * sizes unchanged. rf_hooks_version() detects size changes by itself.
 */
#define HOOK_PACKETS_VERSION 2u

/*
 * The requests that the daemon sends to the process that runs hook scripts. Each request is one
 * struct in one packet on a SOCK_SEQPACKET socket.
 */
enum hook_verb {
	HOOK_RUN = 1,
	HOOK_CANCEL = 2,
	HOOK_SET_STATE = 3,
	HOOK_SETUP = 4,
	HOOK_PREPARE_DEMOTE = 5,
	HOOK_PING = 7, /* The packet has only the verb. */
};

struct hook_request {
	uint32_t verb;
	/*
	 * For HOOK_RUN, this describes the hook to run. HOOK_CANCEL, which stops a volume's
	 * queued and running leadership hooks, sets only the volume and the epoch.
	 */
	struct rf_hooks_call call;
};

/*
 * The header of a HOOK_SET_STATE request. The request gives the hook runner a volume's
 * application state and list of unfinished work. The runner passes both to the volume's hook
 * scripts.
 */
struct hook_state_packet {
	uint32_t verb, volume;
	/*
	 * Sizes in bytes of the application state and of the list of unfinished work. Both
	 * follow this header, in that order.
	 */
	uint32_t state_bytes, work_bytes;
	uint32_t is_unreadable; /* Nonzero if the stored state could not be decoded. */
};

/* HOOK_SETUP sets the configuration for later events and health checks. */
struct hook_setup_packet {
	uint32_t verb;
	struct rf_hooks_setup setup;
};

/* HOOK_PREPARE_DEMOTE announces that a gate is closing. See rf_hooks_prepare_demote(). */
struct hook_demote_hint {
	uint32_t verb, volume;
	uint64_t epoch;
	char volume_name[RF_NAME_BYTES];
	bool has_units;
};

enum hook_reply_kind {
	HOOK_DONE = 1,
	HOOK_QUIET = 2,
	HOOK_LINE = 3,
	HOOK_HEALTH = 4,
	/* Carries a struct rf_observer_report in the fields hook, epoch, from and text. */
	HOOK_OBSERVED = 5,
	HOOK_PONG = 7, /* Carries the runner's process ID in the field status. */
};

struct hook_reply {
	uint32_t kind, volume, hook;
	/*
	 * The meaning depends on `kind`:
	 * - HOOK_DONE: the exit status of the hook event.
	 * - HOOK_HEALTH: 1 if the health check passed.
	 * - HOOK_LINE: 1 if the line is a warning.
	 */
	int32_t status;
	uint64_t epoch;
	char from[RF_NAME_BYTES + 24];
	char text[RF_HOOKS_LINE_BYTES];
};

/*
 * The fixed descriptor numbers that hook scripts inherit. RF_HOOKS_LEASE_FD must be a single
 * digit, because a POSIX shell cannot redirect from a higher descriptor.
 */
#define RF_HOOKS_LEASE_FD 3
/*
 * Descriptor number of the socket to the daemon, in the hook runner and its subreaper
 * processes. Scripts do not inherit the socket.
 */
#define RF_HOOKS_SOCKET_FD 3
#define RF_HOOKS_STATE_FD 20
#define RF_HOOKS_WORK_FD 21
/*
 * The process that supervises a hook's scripts writes their exit status to this file
 * descriptor, for the hook runner to read. The scripts themselves do not use it.
 */
#define RF_HOOKS_STATUS_FD 22
/* Number of file descriptors that the hook runner needs to start the scripts of one event. */
#define RF_HOOKS_FILES 32

struct rf_tree;

/*
 * Runs the subreaper of one hook event. The subreaper forks a child that calls `event`, which
 * must not return, and writes the child's wait status to RF_HOOKS_STATUS_FD. It adopts all
 * orphans of the scripts (PR_SET_CHILD_SUBREAPER) and exits after the last one. If the runner
 * dies, the subreaper kills the event's processes and removes their cgroup.
 */
[[noreturn]] void rf_hooks_reaper_main(pid_t runner, struct rf_tree *tree,
				       void (*event)(void *arg), void *arg);

/*
 * Runs the hook runner. It serves requests on `fd` until the other end is closed, then
 * terminates all jobs and exits.
 */
[[noreturn]] void rf_hooks_runner_main(const struct rf_hooks_setup *setup, int fd);

/*
 * Runs the scripts of one hook event in sorted order, or the health command if `call` is NULL.
 * The caller must be a process group leader and must have redirected its output. The process
 * exits with the status of the first script that failed, or with 126 if a script or directory
 * is unsafe or unreadable.
 */
[[noreturn]] void rf_hooks_event_main(const struct rf_hooks_setup *setup,
				      const struct rf_hooks_call *call,
				      bool is_state_unreadable);

struct rf_script_list {
	char *paths; /* An argz(3) vector in the order of execution, which the caller frees. */
	size_t bytes;
	char error[RF_PROGRAM_TEXT_BYTES]; /* Why the list is incomplete, or "". */
};
#define rf_each_script(list, path) \
	for (const char *path = NULL; (path = argz_next((list)->paths, (list)->bytes, path));)

/* Appends the scripts in a directory whose headers select `event`, or all if it is NULL. */
void rf_hooks_list_scripts(struct rf_script_list *list, const char *directory,
			   const char *event);
/* Appends the scripts of all volumes, and then those of the call's volume. */
void rf_hooks_list_call_scripts(struct rf_script_list *list, const struct rf_hooks_setup *setup,
				const struct rf_hooks_call *call);
bool rf_hooks_is_executable(const char *path);
/* Returns true if a script's header selects the event, and the path that it needs exists. */
bool rf_hooks_script_handles(const char *path, const char *event);
bool rf_hooks_has_unknown_event(const char *path);
/* Applies rf_hooks_check_permissions() to a script and its directory. */
bool rf_hooks_is_script_trusted(const char *path, char why[RF_PROGRAM_TEXT_BYTES]);
/* Applies rf_program_examine() to a script and its interpreter. */
bool rf_hooks_examine_script(struct rf_program *script, const char *path,
			     char why[RF_PROGRAM_TEXT_BYTES]);

/* Returns true if no script handles the event, so that no process needs to be started. */
bool rf_hooks_has_no_script(const struct rf_hooks_setup *setup,
			    const struct rf_hooks_call *call);
/*
 * Returns true if exactly one script handles the event and its header declares that it only
 * starts and stops a systemd unit. Stores the unit's template name in `template`.
 */
bool rf_hooks_is_unit_only(const struct rf_hooks_setup *setup, const struct rf_hooks_call *call,
			   char template[NAME_MAX + 1]);

/*
 * Checks that a hook script or directory is safe to run. The path and all its parent
 * directories must belong to root or to the user that started the daemon, and must not be
 * group-writable or world-writable. There are two exceptions for parent directories: a sticky
 * one may be writable by all, and one with group root may be group-writable.
 *
 * Returns 0, or -EPERM with a message in `err` that names the path and its owner or mode.
 */
static inline int rf_hooks_check_permissions(const char *path, char *err, size_t err_bytes)
{
	return rf_check_file_writers(path, err, err_bytes) == RF_WRITERS_ROOT ? 0 : -EPERM;
}

#endif
