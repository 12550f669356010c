/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when to pet the watchdog, so that a host is reset if its writes outlast its lease.
 * The watchdog is petted only while every volume meets one of these conditions:
 * - This node has a valid lease for it.
 * - Its lease has just expired, and new writes are still being queued (the hold time).
 * - Its gate device rejects writes, and no write is in flight.
 *
 * The other nodes assume that in-flight writes complete within the grace period (assumption
 * A4). If they take longer, the daemon saves the reason to a file and stops petting. Petting
 * resumes if the writes complete before the reset.
 *
 * A volume never causes a reset if the NBD server or the array rejects its stale writes. No
 * node waits for those writes, and a storage outage must not reset all hosts.
 */
#ifndef RF_DAEMON_WATCHDOG_POLICY_H
#define RF_DAEMON_WATCHDOG_POLICY_H

#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/config/config.h"
#include "daemon/io/loop.h"
#include "device.h"

struct daemon;
struct volume_state;
struct rf_watchdog_status;

#define RF_WATCHDOG_TEXT_BYTES 160u
#define RF_WATCHDOG_RESET_FILE "/var/lib/ringfence/watchdog"

struct rf_watchdog_policy {
	struct rf_watchdog device;
	struct rf_timer timer;
	uint64_t interval_ns;
	/*
	 * True while the daemon deliberately sends no keepalives to the watchdog, so that the
	 * host will be reset. `text` holds the reason.
	 */
	bool unsafe;
	/* True if the last attempt to pet failed, which has been logged. */
	bool pet_failure_logged;
	char boot_id[40];
	char text[RF_WATCHDOG_TEXT_BYTES], last_reset[RF_WATCHDOG_TEXT_BYTES];
	struct rf_watchdog_gate {
		/*
		 * True if the gate device may accept writes. Set when the daemon asks the
		 * fencer to open the gate, and cleared when the fencer confirms that it is
		 * closed.
		 */
		bool maybe_open;
		/*
		 * Time of the oldest unconfirmed request to close the gate device, or 0 if
		 * there is none.
		 */
		uint64_t draining_ns;
	} gate[RF_CONFIG_VOLUMES_MAX];
};

/* The state of one volume that determines whether the watchdog may be petted. */
struct rf_watchdog_volume {
	const char *name;
	bool fences_at_storage; /* True if the NBD server or the array refuses stale writes. */
	/*
	 * Time of the oldest unconfirmed request to close the gate device, or 0 if there is
	 * none.
	 */
	uint64_t draining_ns;
	/* Deadline of the lease, or 0 if this node does not lead the volume. */
	uint64_t lease_ns;
	uint64_t grace_ns, hold_ns;
};

/*
 * Returns true if the volume's state allows petting the watchdog. Otherwise writes the reason,
 * which begins with the volume's name, to `text`.
 */
bool rf_watchdog_is_volume_safe(const struct rf_watchdog_volume *v, uint64_t now_ns,
				char text[RF_WATCHDOG_TEXT_BYTES]);

/*
 * Writes the reason for a watchdog reset to a file and syncs it to disk. Returns 0 or -errno.
 */
int rf_watchdog_save_reset_reason(const char *path, const char *boot_id, const char *text);
/*
 * Reads the reason and the time of a watchdog reset. Returns false if the file is missing or
 * invalid, or was written during the current boot.
 */
bool rf_watchdog_load_reset_reason(const char *path, const char *boot_id,
				   char text[RF_WATCHDOG_TEXT_BYTES], uint64_t *unix_ns);
/*
 * Records in the leadership history on the quorum disks that a watchdog reset ended this node's
 * leadership of a volume. `why` is the saved reason for the reset, which begins with the
 * volume's name. Call this before the event loop runs.
 */
void rf_watchdog_record_in_history(struct daemon *d, const char *why, uint64_t unix_ns);
/*
 * Returns the watchdog timeout in seconds: lease plus grace period, rounded up, and at least 2.
 */
uint32_t rf_watchdog_timeout_s(uint32_t lease_ms, uint32_t grace_ms);

/* Opens the watchdog according to the configuration. Returns RF_EXIT_YES or an exit code. */
int rf_watchdog_start(struct daemon *d);
void rf_watchdog_attach(struct daemon *d); /* Starts the timer that pets the watchdog. */
/*
 * The next two functions track the requests to a volume's fence and its replies. They measure
 * how long the writes in flight take to complete after the fence is asked to block new writes.
 */
void rf_watchdog_on_fence_request(const struct volume_state *m, uint32_t verb, uint64_t now_ns);
void rf_watchdog_on_fence_reply(const struct volume_state *m, uint32_t verb, uint32_t result);
/*
 * Closes the watchdog device. The watchdog is disarmed only if this host's writes to every
 * volume are blocked and none is still in flight.
 */
void rf_watchdog_stop(struct daemon *d);
void rf_watchdog_fill_status(const struct daemon *d, struct rf_watchdog_status *status);

#endif
