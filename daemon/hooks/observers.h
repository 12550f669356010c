/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The observers are two children of the hook runner that send findings to the daemon.
 *
 * - The rehearsal tests that the hooks could run.
 * - The target watch reports the state of ringfence-leader@VOLUME.target, so that the checks of
 *   the [health] section do not mistake a stop of that target for a failure.
 *
 * They are separate, because a name service or a network filesystem can block the rehearsal.
 */
#ifndef RF_DAEMON_HOOKS_OBSERVERS_H
#define RF_DAEMON_HOOKS_OBSERVERS_H

#include <stdint.h>

#define RF_OBSERVER_INTERVAL_MS 1000u

enum rf_observation {
	/* These findings concern one volume. */
	RF_TARGET_ACTIVE,
	RF_TARGET_STOPPING,
	/* One of these findings ends each round of the target watch. */
	RF_TARGETS_COMPLETE,
	RF_TARGETS_TIMED_OUT,
	/* Without a volume, the findings of the rehearsal concern all volumes. */
	RF_REHEARSAL_COMPLETE, /* The text is the validity of the result in milliseconds. */
	RF_REHEARSAL_TAKEOVER_HOOK,
	RF_REHEARSAL_OTHER_HOOK,
};

struct rf_observer_report {
	uint32_t finding;
	uint64_t round_ns; /* Holds the boot-clock time at which the round began. */
	const char *volume, *text;
};
typedef void rf_observer_fn(void *ctx, const struct rf_observer_report *report);

/* Sends a finding to the daemon, and waits while the socket is full. */
void rf_observer_send(const struct rf_observer_report *report);
/* Runs the rehearsal with the hook settings that were current when it was forked. */
[[noreturn]] void rf_rehearsal_main(void);
[[noreturn]] void rf_target_watch_main(void);

#endif
