/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends a leadership, in the daemon or in the state holder. While the host can write, the end
 * begins with the orderly stop (rules STOP_FIRST and STOP_LAPSE):
 *
 * 1. The units, the scripts of the event pre-demote and the clients of the control socket stop
 *    in parallel.
 * 2. The caches are written back, and the supervisor unmounts the filesystems of the services.
 *
 * The volumes of a group pass through each of these steps together. In any case, the end
 * continues as follows:
 *
 * 3. The caller closes the gate, ends the sessions and runs the demote hook.
 * 4. The cleanup repeats until nothing of the epoch is left (rule END_CLEAN).
 *
 * Everything that can block runs in the guard of the epoch (guard/guard.h). These functions
 * have no event loop. daemon_side.h connects them to that of the daemon.
 */
#ifndef RF_DAEMON_STOP_STOP_H
#define RF_DAEMON_STOP_STOP_H

#include "daemon/node/daemon.h"

struct rf_stop_ops {
	/* Call rf_stop_serve() soon, but not from this callback. */
	void (*wake)(struct daemon *daemon);
	/* Ask the clients to stop, and call rf_stop_on_clients_stopped() when they have. */
	void (*stop_clients)(struct daemon *daemon, uint32_t volume, uint64_t deadline_ns);
	void (*kill_clients)(struct daemon *daemon, uint32_t volume);
	/* The orderly stop has advanced, or is complete. */
	void (*on_progress)(struct daemon *daemon, uint32_t volume, uint64_t epoch,
			    bool is_done);
	/* These callbacks are optional. The first follows volume_state.is_unclean. */
	void (*on_unclean)(struct daemon *daemon, uint32_t volume);
	void (*on_devices_work)(struct daemon *daemon, uint32_t volume);
};

struct rf_stop_order {
	uint64_t epoch, prev_epoch;
	uint32_t prev_owner, cause;
	bool is_planned; /* Each program gets its own stop timeout. */
	bool runs_hooks; /* A hook runner is available. */
};

/* Allocates the state of all configured volumes. Returns 0 or -ENOMEM. */
[[nodiscard]] int rf_stop_init(struct daemon *daemon);
/*
 * Reads the records of the volumes, and returns a descriptor that is readable when
 * rf_stop_serve() has work, or -errno. Only one process may do that for a volume.
 */
[[nodiscard]] int rf_stop_open(struct daemon *daemon, const struct rf_stop_ops *ops);
/* Lets all guards exit. */
void rf_stop_close(struct daemon *daemon);
/* Does all work that is due. Returns the time of the next call, or UINT64_MAX. */
uint64_t rf_stop_serve(struct daemon *daemon);

/* Begins the orderly stop of a configured volume. It may be called during a step of the core.
 */
void rf_stop_start(struct daemon *daemon, uint32_t volume, const struct rf_stop_order *order);
/* Kills the programs of an orderly stop, because the writeback needs the remaining time. */
void rf_stop_hurry(struct daemon *daemon, uint32_t volume);
/* Begins the third step. An orderly stop that is not complete by now has failed. */
void rf_stop_end(struct daemon *daemon, uint32_t volume, const struct rf_stop_order *order);

void rf_stop_on_clients_stopped(struct daemon *daemon, uint32_t volume);
/* Receives the result of any hook. */
void rf_stop_on_hook_done(struct daemon *daemon, uint32_t volume, uint32_t hook, uint64_t epoch,
			  int32_t status);

/*
 * Returns the outcome of the stop that ended `epoch` as an exit code, with a message in `text`:
 * - RF_EXIT_YES if all data was written back. The message is empty unless it is a warning.
 * - RF_EXIT_IO if data may be lost.
 * - RF_EXIT_TIMED_OUT if the stop continues. The message names what it waits for.
 * - RF_EXIT_CANNOT_TELL if that epoch has had no stop on this host.
 */
uint32_t rf_stop_get_result(const struct daemon *daemon, uint32_t volume, uint64_t epoch,
			    char text[RF_CTL_TEXT_BYTES]);

#endif
