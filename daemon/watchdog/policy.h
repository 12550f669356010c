/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who pets the watchdog: this host is reset rather than left with a gate that does
 * not drain.
 *
 * It is petted only while every volume is either safely led (its lease is valid, or
 * its hold time runs) or shut and drained. A drain that takes longer than the grace
 * is not what peers count with (A4): the petting ends, after that was written down
 * durably for the next start. If it drains after all before the reset, it goes on.
 *
 * A volume whose writes are refused at the target needs no reset of this host: nobody
 * waits for its drain, and a target that is away must not reset all of its hosts.
 */
#ifndef RF_DAEMON_WATCHDOG_POLICY_H
#define RF_DAEMON_WATCHDOG_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/config/config.h"
#include "daemon/io/loop.h"
#include "device.h"

struct daemon;
struct volume_state;
struct rf_ctl_daemon;

#define RF_WATCHDOG_TEXT_BYTES 160u
#define RF_WATCHDOG_RESET_FILE "/var/lib/ringfence/watchdog"

struct rf_watchdog_policy {
	struct rf_watchdog device;
	struct rf_timer timer;
	uint64_t interval_ns;
	bool unsafe;             /* not petted now, for what text says */
	bool pet_failure_logged; /* that it cannot be petted */
	char boot_id[40];
	char text[RF_WATCHDOG_TEXT_BYTES], last_reset[RF_WATCHDOG_TEXT_BYTES];
	struct rf_watchdog_gate {
		bool maybe_open;      /* granted, and no revoke of that was answered */
		uint64_t draining_ns; /* a revoke was asked then; 0 = none is unanswered */
	} gate[RF_CONFIG_VOLUMES_MAX];
};

/* What the verdict rests on, for one volume. */
struct rf_watchdog_volume {
	const char *name;
	bool fences_at_storage; /* stale writes are refused at the target */
	uint64_t draining_ns;   /* a revoke was asked then and is not answered; 0 = none */
	uint64_t lease_ns;      /* deadline of the lease; 0 = does not lead */
	uint64_t grace_ns, hold_ns;
};

/* Pure: may it be petted now? false: why is in text. */
bool rf_watchdog_is_volume_safe(const struct rf_watchdog_volume *v, uint64_t now_ns,
				char text[RF_WATCHDOG_TEXT_BYTES]);

/* The record. Durable when it returns. 0 or -errno. */
int rf_watchdog_save_reset_reason(const char *path, const char *boot_id, const char *text);
/* What an earlier boot wrote down, and when; false: nothing, or by this boot. */
bool rf_watchdog_load_reset_reason(const char *path, const char *boot_id,
				   char text[RF_WATCHDOG_TEXT_BYTES], uint64_t *unix_ns);
/* Into the history, of the volume that `why` names: what ended its last leadership here.
 * Before the nodes run. */
void rf_watchdog_record_in_history(struct daemon *d, const char *why, uint64_t unix_ns);
/* Lease and grace of the slowest area, in seconds as a watchdog counts, rounded up. */
uint32_t rf_watchdog_timeout_s(uint32_t lease_ms, uint32_t grace_ms);

/* Opens the watchdog as the configuration says. RF_EXIT_YES or the exit code. */
int rf_watchdog_start(struct daemon *d);
void rf_watchdog_attach(struct daemon *d); /* petting begins */
/* Told what is asked of the fence of a volume, and what it answered. */
void rf_watchdog_on_fence_request(const struct volume_state *m, uint32_t verb, uint64_t now_ns);
void rf_watchdog_on_fence_reply(const struct volume_state *m, uint32_t verb, uint32_t result);
void rf_watchdog_stop(struct daemon *d); /* disarms only when every gate is shut and drained */
void rf_watchdog_fill_status(const struct daemon *d, struct rf_ctl_daemon *row);

#endif
