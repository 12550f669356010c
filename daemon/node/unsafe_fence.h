/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks setups in which a fence operates but cannot guarantee that stale writes are rejected.
 * Such a setup is reported as the fault "unsafe-fence".
 *
 * The fault also prevents the node from campaigning for the volume. It never ends an
 * existing leadership.
 */
#ifndef RF_DAEMON_NODE_UNSAFE_FENCE_H
#define RF_DAEMON_NODE_UNSAFE_FENCE_H

struct volume_state;

/*
 * Identifies the safety check that found an unsafe fence setup. Each check sets and clears only
 * its own message.
 */
enum rf_unsafe_source {
	/* The fencer process reported that its fence is unsafe (RF_FENCE_UNSAFE). */
	RF_UNSAFE_DRIVER,
	/*
	 * A file system is mounted on the volume's device. The fencer process detects this when
	 * it flushes the page cache.
	 */
	RF_UNSAFE_CACHE,
	RF_UNSAFE_NUMBERS, /* This host numbers the devices differently than the last leader. */
	RF_UNSAFE_SEPARATE, /* The leader's reservation is not visible from this host. */
	/*
	 * The leader uses a different fence than this node. This node may still campaign,
	 * because it waits for that leader's writes to drain before it takes over. An
	 * administrator can therefore change the fence one host at a time.
	 */
	RF_UNSAFE_MISMATCH,
	/* The array has a defect (RF_FENCE_DEFECT). No other node could lead more safely. */
	RF_UNSAFE_ARRAY,
	RF_UNSAFE_SOURCES
};

/*
 * Store the message (cause and remedy) of the safety check `source`, or clear it if `text` is
 * empty. Returns true if the message was set or cleared. The caller must then call
 * rf_volume_update_eligibility().
 */
bool rf_unsafe_set(struct volume_state *m, enum rf_unsafe_source source, const char *text);
/*
 * Return the message (cause and remedy) of the first failed safety check, or NULL if the fence
 * setup is safe.
 */
const char *rf_unsafe_text(const struct volume_state *m);
/*
 * Return true if this node's own fence is unsafe, which prevents it from campaigning. A fence
 * that only differs from the leader's fence or relies on a defective array does not count.
 */
bool rf_unsafe_is_refused(const struct volume_state *m);

#endif
