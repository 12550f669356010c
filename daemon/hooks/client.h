/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's interface to the hook runner, the process that runs hooks and health checks.
 *
 * - The runner is forked at startup, before the daemon sets real-time priority and locks its
 *   memory. It has normal priority, so a user's script cannot delay a lease renewal.
 * - The leadership events of one volume (such as promote and demote) run in the order of
 *   submission. Its notification events run in order in a separate sequence. Different volumes
 *   run in parallel.
 * - An event is complete when all processes that it started have exited.
 * - If the runner dies, its scripts are killed. After rf_hooks_enable_restart(), a new runner
 *   then repeats the unfinished leadership events.
 * - If no runner can be started, the daemon cannot confirm that a volume's scripts have exited,
 *   which the callback `on_quiet` normally reports. It then cannot hand over the leadership,
 *   and the other nodes wait for its lease to expire.
 * - A helper process keeps the runner alive while the daemon restarts. When both the daemon and
 *   that helper have exited, the runner terminates all scripts and exits.
 */
#ifndef RF_DAEMON_HOOKS_CLIENT_H
#define RF_DAEMON_HOOKS_CLIENT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "daemon/lib/config/sections.h"
#include "observers.h"

#define RF_HOOKS_LINE_BYTES 400u
#define RF_HOOKS_GROUPS_MAX 32

struct rf_hooks;

/*
 * The [hooks] and [health] settings, with the user and group IDs of the hook user. The IDs are
 * looked up in advance, because a lookup can block.
 */
struct rf_hooks_setup {
	struct rf_hooks_config config;
	bool change_user;
	uid_t uid;
	gid_t gid;
	int groups;
	gid_t group[RF_HOOKS_GROUPS_MAX];
};

/*
 * Describes one hook event. The fields become the RINGFENCE_* environment variables. All text
 * fields are NUL-terminated.
 */
struct rf_hooks_call {
	uint32_t volume; /* Index of the volume in the daemon's list of configured volumes. */
	/*
	 * A number by which the caller identifies the hook event. It is passed back to on_done.
	 */
	uint32_t hook;
	/*
	 * True for a hook event that only notifies, such as leader-change. It runs in parallel
	 * with leadership events, such as promote, and is never cancelled.
	 */
	bool is_notification;
	/*
	 * If true, the hook runner runs the volume's health check (`[health] leader-command`)
	 * instead of hook scripts. The check runs in parallel with other events. The caller
	 * must also set is_notification.
	 */
	bool is_health_check;
	uint32_t node, leader, prev_leader; /* Node IDs, where 0 means no node. */
	uint64_t epoch, prev_epoch, sequence, unix_ns;
	uint64_t deadline_ns; /* Lease deadline on CLOCK_BOOTTIME, or 0 if there is no lease. */
	uint32_t timeout_ms;  /* Time limit of the event, or 0 for the configured one. */
	char event[20], role[20], prev_role[20], reason[24];
	char cluster[RF_NAME_BYTES], volume_name[RF_NAME_BYTES], host[RF_HOST_BYTES];
	char device[RF_HOOKS_PATH_BYTES];
	char desc[640];
	/* The remaining fields are set only for the event service-change. */
	char service[RF_NAME_BYTES], state[20], prev_state[20], user[40];
	uint64_t outage_ms;
};

/* Returns the time limit of an event, or of the health command if `call` is NULL. */
static inline uint32_t rf_hooks_get_timeout_ms(const struct rf_hooks_config *config,
					       const struct rf_hooks_call *call)
{
	if (!call || call->is_health_check)
		return config->health_timeout_ms;
	return call->timeout_ms ?: config->timeout_ms;
}

struct rf_config;

/* Provides the pools for RINGFENCE_POOL and RINGFENCE_DEVICES. Call it before rf_hooks_start().
 */
void rf_hooks_set_pools(const struct rf_config *config);
/* Names the control socket, beside which the jobs of leadership events are then recorded. */
void rf_hooks_set_socket(const char *socket);

struct rf_hooks_ops {
	void *ctx;
	/*
	 * Reports a completed event. `status` is 0 on success, the exit code of the first
	 * script that failed, -ETIME after a timeout, -ECANCELED after a cancel, or -EIO if the
	 * event could not be run.
	 */
	void (*on_done)(void *ctx, uint32_t volume, uint32_t hook, uint64_t epoch,
			int32_t status);
	/*
	 * Reports that rf_hooks_cancel() has completed. The scripts of all cancelled hook
	 * events have then exited.
	 */
	void (*on_quiet)(void *ctx, uint32_t volume, uint64_t epoch);
	/*
	 * Reports one line of script output, or a warning about a script. `from` has the form
	 * "EVENT VOLUME".
	 */
	void (*on_line)(void *ctx, bool warning, const char *from, const char *text);
	void (*on_health)(void *ctx, bool passed);
	/* Reports that the process that runs hook scripts has died and was not restarted. */
	void (*on_runner_exit)(void *ctx);
	/*
	 * Reports that the hook runner was restarted. The callback must send each volume's
	 * state to the new runner with rf_hooks_set_state().
	 */
	void (*on_runner_restart)(void *ctx);
};

/*
 * Fills in `setup` from the configuration and looks up the hook user. Returns 0, or -EINVAL
 * with a message in `err` if the user does not exist.
 */
int rf_hooks_prepare(struct rf_hooks_setup *setup, const struct rf_hooks_config *config,
		     char *err, size_t err_bytes);
/*
 * If a hook script is not run because it is unsafe or unreadable, the message about it begins
 * with this prefix.
 */
#define RF_HOOKS_REFUSED "refused: "

/* Forks the hook runner. Returns 0, or -errno with a message in `err`. */
int rf_hooks_start(struct rf_hooks **hooks, const struct rf_hooks_config *config,
		   const struct rf_hooks_ops *ops, char *err, size_t err_bytes);
/*
 * Allocates the memory that is needed to restart the hook runner (the process that runs hook
 * scripts) if it dies. Returns 0 or -ENOMEM.
 */
int rf_hooks_enable_restart(struct rf_hooks *hooks, uint32_t volumes);
/*
 * Sends a new configuration to the hook runner. It applies to hooks that start after this call.
 * Returns 0, or -errno on failure, in which case the old configuration stays in effect.
 */
int rf_hooks_configure(struct rf_hooks *hooks, const struct rf_hooks_setup *setup);
/* Sets the callback for the findings of the observers. It receives rf_hooks_ops.ctx. */
void rf_hooks_subscribe_observers(struct rf_hooks *hooks, rf_observer_fn *on_report);
/* Stops the hook runner and all its scripts, and waits until they have exited. */
void rf_hooks_stop(struct rf_hooks *hooks);
/*
 * Returns the runner's socket. When it is readable, call rf_hooks_dispatch(), which invokes the
 * callbacks.
 */
int rf_hooks_fd(const struct rf_hooks *hooks);
void rf_hooks_dispatch(struct rf_hooks *hooks);
/*
 * Asks the hook runner process to run the scripts of one hook, such as promote. No callback is
 * invoked during this call. Returns 0, or -errno if the request was not submitted.
 */
int rf_hooks_run(struct rf_hooks *hooks, const struct rf_hooks_call *call);
/*
 * Sets the application state that was last committed for the volume, and its list of unfinished
 * work. Later hook scripts of the volume receive both as files. `state` is NULL if the stored
 * state could not be decoded, and the scripts then cannot open either file. Returns 0 or
 * -errno.
 */
int rf_hooks_set_state(struct rf_hooks *hooks, uint32_t volume, const void *state,
		       uint32_t state_bytes, const void *work, uint32_t work_bytes);
/*
 * Maximum combined size in bytes of a volume's committed state and its list of unfinished work.
 */
#define RF_HOOKS_STATE_MAX 131072u
/*
 * Notifies the hook runner that the volume's gate is closing. With `has_units`, the runner
 * drops the addresses of the services at once, so that their clients get no I/O errors. To save
 * time in the demote hook, it also queries systemd for the dependencies of the volume's unit.
 */
void rf_hooks_prepare_demote(struct rf_hooks *hooks, uint32_t volume, const char *name,
			     uint64_t epoch, bool has_units);
/*
 * Cancels the volume's leadership events that were submitted so far. Their processes receive
 * SIGTERM, and SIGKILL after kill_ms. `on_quiet` is called when all have exited. Returns 0 or
 * -errno.
 */
int rf_hooks_cancel(struct rf_hooks *hooks, uint32_t volume, uint64_t epoch);

/* The following functions support a restart of the daemon without a failover. */

/* Returns the version of the runner's packet format. */
uint32_t rf_hooks_version(void);
/* Returns the number of submitted hooks whose scripts are still queued or running. */
uint32_t rf_hooks_pending_count(const struct rf_hooks *hooks);
bool rf_hooks_is_alive(const struct rf_hooks *hooks);
/* Call this periodically. It kills a runner that hangs, and retries a restart that has failed.
 */
void rf_hooks_check_runner(struct rf_hooks *hooks);
/*
 * Takes over the previous daemon's hook runner after a restart, and kills the runner that this
 * daemon started. Call this before submitting any hook event.
 */
void rf_hooks_adopt(struct rf_hooks *hooks, int fd, uint32_t pending);
/*
 * Replaces the callbacks that receive the results and output of hook scripts. After the daemon
 * has exited, the helper process that holds its state for a restart calls this to receive them
 * instead. ops->on_health may be NULL.
 */
void rf_hooks_redirect(struct rf_hooks *hooks, const struct rf_hooks_ops *ops);

#endif
