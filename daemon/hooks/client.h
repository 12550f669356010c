/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The user's hooks and health command, run by a process of their own.
 *
 * The runner is forked at start, before real-time priority and memory lock, and
 * keeps normal scheduling: nothing the user wrote is ever in the timing path.
 * Per volume the events of a leadership run one after the other in the order asked,
 * so do those that only tell; volumes in parallel. An event is over when every
 * process that came of it is gone. rf_hooks_cancel() ends what was asked before it:
 * SIGTERM to all of them, SIGKILL after kill_ms, and `on_quiet` when they are gone.
 *
 * If the runner dies, its scripts are killed. After rf_hooks_enable_restart(), a new runner
 * then repeats the unfinished events of leaderships. If no runner can be started, `on_quiet` is
 * never reported, so the slot stays open and peers wait for the lease.
 *
 * When neither a daemon nor its stand-in is left, it ends all events and exits.
 */
#ifndef RF_DAEMON_HOOKS_CLIENT_H
#define RF_DAEMON_HOOKS_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "daemon/lib/config/sections.h"

#define RF_HOOKS_LINE_BYTES 400u
#define RF_HOOKS_GROUPS_MAX 32

struct rf_hooks;

/* [hooks] with the user looked up, which may take its time. */
struct rf_hooks_setup {
	struct rf_hooks_config config;
	bool change_user;
	uid_t uid;
	gid_t gid;
	int groups;
	gid_t group[RF_HOOKS_GROUPS_MAX];
};

/* One event. Text fields are NUL-terminated; they become RINGFENCE_*. */
struct rf_hooks_call {
	uint32_t volume;      /* index of the owner's choice */
	uint32_t hook;        /* the owner's number, given back */
	bool is_notification; /* only tells: beside the events of a leadership, never cancelled
			       */
	bool is_health_check; /* with `is_notification`: no scripts but leader-command, beside
				 both */
	uint32_t node, leader, prev_leader; /* ids, 0 = none */
	uint64_t epoch, prev_epoch, sequence, unix_ns;
	uint64_t deadline_ns; /* lease deadline on the boot clock, 0 = none */
	char event[20], role[20], prev_role[20], reason[24];
	char cluster[RF_NAME_BYTES], volume_name[RF_NAME_BYTES], host[RF_HOST_BYTES];
	char device[RF_HOOKS_PATH_BYTES];
	char desc[400];
};

struct rf_hooks_ops {
	void *ctx;
	/* status: exit code of the first script that failed, 0 = all well;
	 * < 0: -ETIME killed at its limit, -ECANCELED, -EIO not run. */
	void (*on_done)(void *ctx, uint32_t volume, uint32_t hook, uint64_t epoch,
			int32_t status);
	/* All that was asked before rf_hooks_cancel() is gone. */
	void (*on_quiet)(void *ctx, uint32_t volume, uint64_t epoch);
	/* One line of output or complaint; `from`: "EVENT VOLUME". */
	void (*on_line)(void *ctx, bool warning, const char *from, const char *text);
	void (*on_health)(void *ctx, bool passed);
	void (*on_runner_exit)(void *ctx); /* the runner died and was not restarted */
	/* A new runner has started. Call rf_hooks_set_state() again for each volume. */
	void (*on_runner_restart)(void *ctx);
};

/* 0, or -errno and one line in err: there is no such user. */
int rf_hooks_prepare(struct rf_hooks_setup *setup, const struct rf_hooks_config *config,
		     char *err, size_t err_bytes);
/* How a line begins that says which script is not obeyed, and why. */
#define RF_HOOKS_REFUSED "refused: "

/* Forks the runner. 0, or -errno and one line in err. Allocates once. */
int rf_hooks_start(struct rf_hooks **hooks, const struct rf_hooks_config *config,
		   const struct rf_hooks_ops *ops, char *err, size_t err_bytes);
/* Allocates what is needed to replace a runner that dies. Returns 0 or -ENOMEM. */
int rf_hooks_enable_restart(struct rf_hooks *hooks, uint32_t volumes);
/* For what begins from here on. 0 or -errno: the old one stays. */
int rf_hooks_configure(struct rf_hooks *hooks, const struct rf_hooks_setup *setup);
/* Ends the runner (and with it all groups) and waits for it. */
void rf_hooks_stop(struct rf_hooks *hooks);
/* Readable: call rf_hooks_dispatch(), which calls ops. */
int rf_hooks_fd(const struct rf_hooks *hooks);
void rf_hooks_dispatch(struct rf_hooks *hooks);
/* Never call ops from inside. 0, or -errno: not started. */
int rf_hooks_run(struct rf_hooks *hooks, const struct rf_hooks_call *call);
/* State and unfinished work for the events that are asked from here on. 0 or -errno. */
int rf_hooks_set_state(struct rf_hooks *hooks, uint32_t volume, const void *state,
		       uint32_t state_bytes, const void *work, uint32_t work_bytes);
#define RF_HOOKS_STATE_MAX 131072u /* of both together */
/* demote will come when the gate has drained: what has to be known then is asked meanwhile. */
void rf_hooks_prepare_demote(struct rf_hooks *hooks, uint32_t volume, const char *name,
			     uint64_t epoch);
int rf_hooks_cancel(struct rf_hooks *hooks, uint32_t volume, uint64_t epoch);

/* ---- over a restart of the daemon ---- */

uint32_t rf_hooks_version(void);                               /* of the packets */
uint32_t rf_hooks_pending_count(const struct rf_hooks *hooks); /* events that are not over */
bool rf_hooks_is_alive(const struct rf_hooks *hooks);
/* The runner of an earlier daemon takes the place of this one, which was asked nothing yet. */
void rf_hooks_adopt(struct rf_hooks *hooks, int fd, uint32_t pending);
/* In the stand-in: it hears the answers now. ops->health may be NULL. */
void rf_hooks_redirect(struct rf_hooks *hooks, const struct rf_hooks_ops *ops);

#endif
