/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between the daemon, its hook runner, and the process of one event. */
#ifndef RF_DAEMON_HOOKS_PROTOCOL_H
#define RF_DAEMON_HOOKS_PROTOCOL_H

#include <errno.h>
#include <limits.h>

#include "daemon/lib/sys/file_permissions.h"
#include "client.h"

/* A runner may be of an earlier release. Their sizes count by themselves: rf_hooks_version().
 */
#define HOOK_PACKETS_VERSION 1u

/* One struct per packet of the SOCK_SEQPACKET pair. */
enum hook_verb {
	HOOK_RUN = 1,
	HOOK_CANCEL = 2,
	HOOK_SET_STATE = 3,
	HOOK_SETUP = 4,
	HOOK_PREPARE_DEMOTE = 5
};

struct hook_request {
	uint32_t verb;
	struct rf_hooks_call call; /* CANCEL: volume and epoch only */
};

/* KEEP: what the leader of a volume keeps now, for the events that begin from here on. */
struct hook_state_packet {
	uint32_t verb, volume;
	uint32_t state_bytes, work_bytes; /* what follows, the state first */
};

/* SETUP: for the events and health checks that begin from here on. */
struct hook_setup_packet {
	uint32_t verb;
	struct rf_hooks_setup setup;
};

/* ENDING: a hint. Earlier runners pass over a packet of this size. */
struct hook_demote_hint {
	uint32_t verb, volume;
	uint64_t epoch;
	char volume_name[RF_NAME_BYTES];
};

enum hook_reply_kind { HOOK_DONE = 1, HOOK_QUIET = 2, HOOK_LINE = 3, HOOK_HEALTH = 4 };

struct hook_reply {
	uint32_t kind, volume, hook;
	int32_t status; /* DONE; HEALTH: 1 = good; LINE: 1 = a warning */
	uint64_t epoch;
	char from[RF_NAME_BYTES + 24];
	char text[RF_HOOKS_LINE_BYTES];
};

/*
 * What the scripts of an event inherit. The runner puts them there; RF_HOOKS_LEASE_FD
 * is a single digit, or a POSIX shell could not read it.
 */
#define RF_HOOKS_LEASE_FD 3
#define RF_HOOKS_SOCKET_FD \
	3 /* in the runner and the keepers; the lease replaces it in scripts */
#define RF_HOOKS_STATE_FD 20
#define RF_HOOKS_WORK_FD 21
#define RF_HOOKS_STATUS_FD 22 /* the keeper's only */
#define RF_HOOKS_FILES 32     /* for one event: these, and their ends out of the way */

/*
 * The keeper of one event: a process between the runner and the event's own. It
 * adopts all that the scripts start (PR_SET_CHILD_SUBREAPER) and ends only when
 * nothing of it is left. It writes the event's wait status to RF_HOOKS_STATUS_FD as
 * soon as that ended. When the runner dies it kills all, tidies up, and ends. `event`
 * never returns.
 */
struct rf_tree;
__attribute__((noreturn)) void rf_hooks_reaper_main(pid_t runner, struct rf_tree *tree,
						    void (*event)(void *arg), void *arg);

/* The runner: serves fd until its other end closes, then ends everything. */
__attribute__((noreturn)) void rf_hooks_runner_main(const struct rf_hooks_setup *setup, int fd);

/*
 * In the process of one event (leader of its group, output already in place): runs
 * the scripts in order. call NULL: the health command. Exits with the first
 * non-zero status, 126 when a script or directory was refused.
 */
__attribute__((noreturn)) void rf_hooks_event_main(const struct rf_hooks_setup *setup,
						   const struct rf_hooks_call *call);

/* Of a file in a directory of scripts: by its name, its mode, and what it says itself. */
struct dirent;
int rf_hooks_is_script_name(const struct dirent *entry);
bool rf_hooks_is_executable(const char *path);
bool rf_hooks_script_handles(const char *path, const char *event);

/* There is no script for this call: nothing needs to be started. */
bool rf_hooks_has_no_script(const struct rf_hooks_setup *setup,
			    const struct rf_hooks_call *call);
/* There is one, and it says that all it does is to start and stop units of this template. */
bool rf_hooks_is_unit_only(const struct rf_hooks_setup *setup, const struct rf_hooks_call *call,
			   char template[NAME_MAX + 1]);

/*
 * A script, or directory of scripts, is obeyed only when it and every directory
 * above it belong to root (or to this process's user) and nobody else can write
 * there. 0, or -errno and one line in err that names path and bit.
 */
static inline int rf_hooks_check_permissions(const char *path, char *err, size_t err_bytes)
{
	return rf_check_file_writers(path, err, err_bytes) == RF_WRITERS_ROOT ? 0 : -EPERM;
}

#endif
