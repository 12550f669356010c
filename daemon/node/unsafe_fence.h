/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Setups in which the fence works but its guarantee does not hold.
 *
 * An upgrade must not stop a running service, so in an area of an earlier release such a setup
 * is only reported, as the fault "unsafe-fence". In an area with RF_COMPAT_STRICT the node also
 * does not campaign. A leadership that has already begun continues in both cases.
 */
#ifndef RF_DAEMON_NODE_UNSAFE_FENCE_H
#define RF_DAEMON_NODE_UNSAFE_FENCE_H

#include <stdbool.h>

struct volume_state;

/* The check that found the fault. Each check sets and clears only its own entry. */
enum rf_unsafe_source {
	RF_UNSAFE_CONFIG, /* The configuration combines fences in an unsafe way. */
	RF_UNSAFE_DRIVER, /* The fencer reported RF_FENCE_UNSAFE. */
	/* The page cache flush found a mounted file system on the device. */
	RF_UNSAFE_CACHE,
	RF_UNSAFE_SEPARATE, /* The leader's reservation is not visible from this host. */
	/* The leader declares another fence. This never prevents a campaign, because the core
	 * waits for that leader to drain, and a fence can be changed host by host. */
	RF_UNSAFE_MISMATCH,
	RF_UNSAFE_SOURCES
};

/* Store the cause and the remedy that `source` found, or clear them if `text` is empty.
 * Returns true if the entry was set or cleared; the caller then calls
 * rf_volume_update_eligibility(). */
bool rf_unsafe_set(struct volume_state *m, enum rf_unsafe_source source, const char *text);
/* Return the cause and the remedy of the first fault, or NULL if the setup is safe. */
const char *rf_unsafe_text(const struct volume_state *m);
/*
 * Return true if this node's own fence is unsafe, as opposed to only differing from the
 * leader's fence.
 */
bool rf_unsafe_is_local(const struct volume_state *m);
/* Return true if an unsafe setup prevents this node from campaigning for the volume. */
bool rf_unsafe_is_refused(const struct volume_state *m);

#endif
