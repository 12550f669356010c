/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a previous leader has been fenced, that is, prevented from writing.
 *
 * Only rf_fence_evaluate() makes this decision, from evidence that its callers collect. It is
 * called by the protocol core, by the code that joins the cluster or cleans up after the daemon
 * has exited, and by the commands fence, status and doctor. The function considers the
 * capabilities of each node's fence, not the name of its driver.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H
#define RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H

#include "codec.h"
#include "fence_caps.h"

/* The fence of one node for one volume, as that node declares it. */
struct rf_fence {
	uint32_t kind; /* The kind of fence that the node uses, as an RF_FENCED_* value. */
	struct rf_fence_identity id;
	/*
	 * The host's setup makes the fence unsafe, for example because writes can stay in
	 * flight indefinitely.
	 */
	bool is_unsafe;
	/*
	 * For this node in a pool, the part of id.device_digest of each device; otherwise NULL.
	 */
	const uint64_t *device_digests;
};

/* What is known about a node that may have had the volume open. */
struct rf_fence_evidence {
	/* The fence that confirmed that it has revoked the node's write access, or NULL. */
	const struct rf_fence *revoked_by;
	/*
	 * The fence that confirmed that it has aborted the node's writes at the storage, or
	 * NULL.
	 */
	const struct rf_fence *aborted_by;
	/* The fence of the node that is about to become leader, or NULL. */
	const struct rf_fence *next;
	/*
	 * The node's lease has expired, and the additional waits for clock drift and for its
	 * writes in flight are over.
	 */
	bool is_expired;
	/*
	 * After the node in question was the leader, another leader took over and fenced all
	 * earlier leaders.
	 */
	bool is_superseded;
	/* The node's host was reset or rebooted, or is confirmed to be powered off. */
	bool is_host_down;
};

/* The degrees to which a node is fenced, from weakest to strongest. */
enum rf_exclusion {
	RF_EXCLUSION_PENDING, /* The node's lease may still be running. */
	/*
	 * The node may still be able to write. It relies on a fence at the storage, and no
	 * other node has blocked its writes there.
	 */
	RF_EXCLUSION_UNENFORCED,
	/*
	 * The next leader may start to write, although it is not proven that the previous
	 * leader's writes have stopped.
	 */
	RF_EXCLUSION_SUFFICIENT,
	RF_EXCLUSION_PROVEN, /* No write of the node can reach the medium. */
};

/*
 * Return true if the new leader can make the storage abort all writes of the previous leader.
 * `leader` and `old` are the fences of these two nodes. Earlier software versions do not
 * publish the kind or identity of their fence. A missing value is assumed to match.
 */
bool rf_fence_aborts(const struct rf_fence *leader, const struct rf_fence *old);
/*
 * Return true if two nodes are known to use different data devices for a volume. Return false
 * if either node has not published its devices.
 */
bool rf_fence_devices_differ(const struct rf_fence_identity *a,
			     const struct rf_fence_identity *b);

enum rf_exclusion rf_fence_evaluate(const struct rf_fence *old,
				    const struct rf_fence_evidence *e);
/*
 * Predict how completely a hung leader would be fenced in a failover, after its lease has
 * expired. `old` is the fence of the hung leader, and `next` is the fence of the node that
 * takes over.
 */
enum rf_exclusion rf_fence_evaluate_takeover(const struct rf_fence *old,
					     const struct rf_fence *next);
/*
 * Return true if a failover stops the writes of a leader whose daemon hangs. `hangs` is the
 * kind of fence of that leader, and `leader` is the kind of fence of the node that takes over.
 * The result is also true if either node has not published its kind of fence.
 */
bool rf_fenced_stops(uint32_t leader, uint32_t hangs);

#endif
