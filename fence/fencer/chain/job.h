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

#define METHODS_MAX 4u
#define JOBS_MAX 16u

enum method_result { RESULT_PENDING, RESULT_OK, RESULT_FAILED, RESULT_NOT_SENT };

struct chain_job {
	/* `request` is the daemon's request. Its type (`verb`) is 0 if this entry is unused. */
	struct rf_fence_request request;
	struct rf_fence_reply reply; /* `reply` accumulates the reply to the daemon. */
	enum method_result result[METHODS_MAX];
	/*
	 * The index in rf_chain.method[] of the fence that is handling the request. It is used
	 * for the requests that go to one fence at a time: EVICT (fence the previous leader)
	 * and GRANT (allow this node's writes).
	 */
	unsigned current_method;
	uint64_t deadline_ms;
};

struct chain {
	struct chain_method method[METHODS_MAX];
	unsigned method_count;
	struct chain_job job[JOBS_MAX];
	/*
	 * The total time limits for fencing the previous leader and for allowing this node's
	 * writes. If the volume has several fences, each gets an equal share.
	 */
	uint32_t evict_ms, grant_ms;
	/* `epoch` is the epoch in which this node may write, or 0 if there is none. */
	uint64_t epoch;
	uint64_t revoked_epoch; /* The epoch of the daemon's last REVOKE request, or 0. */
	uint32_t reported_caps;
	const char *reported_name;
	bool hello_sent, reported_alive, daemon_closed;
	char last_error[RF_FENCE_TEXT_BYTES];
};
extern struct chain rf_chain;

/*
 * Send a reply to the daemon. Add the combined capabilities of all fences of the volume, and
 * the name of the active fence.
 */
void rf_chain_send_reply(struct rf_fence_reply *r);
/*
 * Send the daemon a capability message (HELLO) once all fences have reported their
 * capabilities, and again whenever the capabilities change.
 */
void rf_chain_update_hello(void);
void rf_chain_log_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/*
 * Notify the daemon that no fence of the volume is usable. The notification is a capability
 * message (HELLO) that contains the last logged error.
 */
void rf_chain_send_failure(int error);

void rf_chain_job_start(const struct rf_fence_request *request);
/*
 * Return the pending request of the daemon to which the fence's reply `r` belongs, or NULL if
 * there is none.
 */
struct chain_job *rf_chain_job_find(unsigned method, const struct rf_fence_reply *r);
void rf_chain_job_handle_reply(struct chain_job *j, unsigned method,
			       const struct rf_fence_reply *r);
/*
 * Handle the timeout of a request. Every fence that has not replied counts as failed, and the
 * request continues with the remaining fences.
 */
void rf_chain_job_handle_timeout(struct chain_job *j);
/*
 * Record a failure of this fence in all pending requests, after the process of the fence has
 * exited.
 */
void rf_chain_jobs_fail_method(unsigned method);

#endif
