/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Is the old leader excluded? rf_fence_evaluate() is the only place that answers this question.
 * The core, joining, teardown, `ringfence fence`, status and doctor collect the evidence and
 * call it. It depends only on the capabilities of the declared fences.
 */
#ifndef RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H
#define RF_DAEMON_LIB_FORMAT_FENCE_VERDICT_H

#include "codec.h"
#include "fence_caps.h"

/* The fence of one node for one volume, as that node declares it. */
struct rf_fence {
	uint32_t kind; /* RF_FENCED_* */
	struct rf_fence_identity id;
	bool is_unsafe; /* one of its conditions does not hold, such as a bounded in-flight time
			 */
};

/* What is known about a node that may have had the volume open. */
struct rf_fence_evidence {
	const struct rf_fence *revoked_by; /* the fence that confirmed a revoke, or NULL */
	const struct rf_fence *aborted_by; /* the fence that confirmed an eviction, or NULL */
	const struct rf_fence *next;       /* the fence that is about to open, or NULL */
	bool is_expired;    /* its lease, the drift and its in-flight time have passed */
	bool is_superseded; /* a later leader has completed its exclusion */
	bool is_host_down;  /* its host was reset or rebooted, or is confirmed to be off */
};

/* In ascending order of strength. */
enum rf_exclusion {
	RF_EXCLUSION_PENDING,    /* its lease may still be running */
	RF_EXCLUSION_UNENFORCED, /* its fence has no deadline, and no other fence stops it */
	RF_EXCLUSION_SUFFICIENT, /* the next leader may open, but the node may still write */
	RF_EXCLUSION_PROVEN,     /* no write of the node can reach the medium any more */
};

/* Return true if an eviction by `leader` stops every write that passes `old` at the storage.
 * A kind or an identity that an earlier release does not declare matches any other. */
bool rf_fence_aborts(const struct rf_fence *leader, const struct rf_fence *old);
/* Return true if both identities name their devices and the two lists differ. */
bool rf_fence_devices_differ(const struct rf_fence_identity *a,
			     const struct rf_fence_identity *b);

enum rf_exclusion rf_fence_evaluate(const struct rf_fence *old,
				    const struct rf_fence_evidence *e);
/* Return the best result that `next` can reach if the daemon that uses `old` hangs. */
enum rf_exclusion rf_fence_evaluate_takeover(const struct rf_fence *old,
					     const struct rf_fence *next);
/* Return false if a hung daemon with the kind `hangs` can write after `leader` took over. */
bool rf_fenced_stops(uint32_t leader, uint32_t hangs);

#endif
