/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a previous leader is excluded, which means that it has been fenced.
 * rf_fence_evaluate() is the only function that makes this decision. The core, the join and
 * teardown code, `ringfence fence`, status and doctor collect the evidence and call it. The
 * result depends only on the capabilities of the declared fences.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H
#define RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H

#include "codec.h"
#include "fence_caps.h"

/* The fence of one node for one volume, as that node declares it. */
struct rf_fence {
	uint32_t kind; /* The kind is an RF_FENCED_* value. */
	struct rf_fence_identity id;
	/* A condition of the fence, such as a bounded in-flight time, does not hold. */
	bool is_unsafe;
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
	/* The next leader's fence, which is about to open, or NULL. */
	const struct rf_fence *next;
	/* The node's lease, the clock drift and the node's in-flight time have passed. */
	bool is_expired;
	bool is_superseded; /* A later leader has finished fencing the earlier leaders. */
	/* The node's host was reset or rebooted, or is confirmed to be powered off. */
	bool is_host_down;
};

/* The degrees to which a node is fenced, from weakest to strongest. */
enum rf_exclusion {
	RF_EXCLUSION_PENDING, /* The node's lease may still be running. */
	/* The node's fence has no deadline, and no other fence stops its writes. */
	RF_EXCLUSION_UNENFORCED,
	/* The next leader may open its gate, but the node may still write. */
	RF_EXCLUSION_SUFFICIENT,
	RF_EXCLUSION_PROVEN, /* No write of the node can reach the medium. */
};

/*
 * Return true if the new leader's fence, `leader`, can abort at the storage every write that
 * the previous leader's fence, `old`, admits. If an earlier software version publishes no kind
 * or identity for its fence, that value is assumed to match.
 */
bool rf_fence_aborts(const struct rf_fence *leader, const struct rf_fence *old);
/* Return true if both identities name their devices and the two lists differ. */
bool rf_fence_devices_differ(const struct rf_fence_identity *a,
			     const struct rf_fence_identity *b);

enum rf_exclusion rf_fence_evaluate(const struct rf_fence *old,
				    const struct rf_fence_evidence *e);
/*
 * Return how completely a next leader with the fence `next` can fence a hung node that uses the
 * fence `old`.
 */
enum rf_exclusion rf_fence_evaluate_takeover(const struct rf_fence *old,
					     const struct rf_fence *next);
/*
 * Return false if a node with the fence kind `hangs` can still write after its daemon has hung
 * and a node with the fence `leader` has taken over.
 */
bool rf_fenced_stops(uint32_t leader, uint32_t hangs);

#endif
