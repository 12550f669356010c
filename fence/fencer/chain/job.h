/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Internal interface of the fence chain.
 *
 *   chain.c         the event loop, startup and shutdown
 *   job.c           forwards one request of the daemon until it is answered
 *   capabilities.c  combines the capabilities of all fences
 *   method.c        tracks the state of one fence
 *   process.c       starts and stops the process of one fence
 */
#ifndef RF_FENCE_FENCER_CHAIN_JOB_H
#define RF_FENCE_FENCER_CHAIN_JOB_H

#include "method.h"

#define METHODS_MAX 2u
#define JOBS_MAX 16u

enum method_result { RESULT_PENDING, RESULT_OK, RESULT_FAILED, RESULT_NOT_SENT };

struct chain_job {
	/* `request` is the daemon's request. Its type (`verb`) is 0 if this entry is unused. */
	struct rf_fence_request request;
	struct rf_fence_reply reply; /* `reply` accumulates the reply to the daemon. */
	enum method_result result[METHODS_MAX];
	uint64_t deadline_ms;
};

struct chain {
	struct chain_method method[METHODS_MAX];
	unsigned method_count;
	struct chain_job job[JOBS_MAX];
	/* The time limits for fencing the previous leader and for allowing writes. */
	uint32_t evict_ms, grant_ms;
	/* `epoch` is the epoch that every fence has granted, or 0 if there is none. */
	uint64_t epoch;
	uint64_t revoked_epoch; /* The epoch of the daemon's last REVOKE request, or 0. */
	bool daemon_closed;
};
extern struct chain rf_chain;

/* Send a reply to the daemon, with the combined capabilities and the first fence's name. */
void rf_chain_send_reply(struct rf_fence_reply *r);
/*
 * Send the daemon a capability message (HELLO), which reports a failure unless every fence
 * works. While a fence is starting and no other fence has failed, send nothing.
 */
void rf_chain_send_hello(void);
/* Log that the chain cannot start, and report that to the daemon. */
void rf_chain_send_start_failure(int error);

void rf_chain_job_start(const struct rf_fence_request *request);
/*
 * Return the pending request of the daemon to which the fence's reply `r` belongs, or NULL if
 * there is none.
 */
struct chain_job *rf_chain_job_find(unsigned method, const struct rf_fence_reply *r);
void rf_chain_job_handle_reply(struct chain_job *j, unsigned method,
			       const struct rf_fence_reply *r);
/* Handle the timeout of a request. Every fence that has not replied counts as failed. */
void rf_chain_job_handle_timeout(struct chain_job *j);
/*
 * Record a failure of this fence in all pending requests, after the process of the fence has
 * exited.
 */
void rf_chain_jobs_fail_method(unsigned method);

#endif
