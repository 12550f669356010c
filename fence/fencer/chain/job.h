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
	struct rf_fence_request request; /* verb 0 = free */
	struct rf_fence_reply reply;     /* as it stands */
	enum method_result result[METHODS_MAX];
	unsigned current_method; /* in order: whose turn it is */
	uint64_t deadline_ms;
};

struct chain {
	struct chain_method method[METHODS_MAX];
	unsigned method_count;
	struct chain_job job[JOBS_MAX];
	uint32_t evict_ms, grant_ms; /* the daemon waits so long; each method gets its part */
	uint64_t epoch;              /* granted, until it is revoked or shuts */
	uint32_t reported_caps;
	const char *reported_name;
	bool hello_sent, reported_alive, daemon_closed;
	char last_error[RF_FENCE_TEXT_BYTES]; /* the last one */
};
extern struct chain rf_chain;

/* ---- capabilities.c ---- */

/* With what the chain can, and who is in force. */
void rf_chain_send_reply(struct rf_fence_reply *r);
/* HELLO, once all have said what they can, and again whenever that changes. */
void rf_chain_update_hello(void);
void rf_chain_log_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Of no use: HELLO with the last failure. */
void rf_chain_send_failure(int error);

/* ---- job.c ---- */

void rf_chain_job_start(const struct rf_fence_request *request);
/* The job that waits for this answer of a method, or NULL. */
struct chain_job *rf_chain_job_find(unsigned method, const struct rf_fence_reply *r);
void rf_chain_job_handle_reply(struct chain_job *j, unsigned method,
			       const struct rf_fence_reply *r);
/* Its time is over. In order: who does not answer is passed over. All at once: what is there
 * counts. */
void rf_chain_job_handle_timeout(struct chain_job *j);
/* A method has died: its part of everything open has failed. */
void rf_chain_jobs_fail_method(unsigned method);

#endif
