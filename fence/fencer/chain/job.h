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
#ifndef RF_FENCE_CHAIN_JOB_H
#define RF_FENCE_CHAIN_JOB_H

#include "method.h"

#define METHODS_MAX 4u
#define JOBS_MAX 16u

enum answer { WAITING, GOOD, BAD, OUT };

struct job {
	struct rf_fence_request request; /* verb 0 = free */
	struct rf_fence_reply reply;     /* as it stands */
	enum answer answer[METHODS_MAX];
	unsigned at; /* in order: whose turn it is */
	uint64_t until_ms;
};

struct chain {
	struct method method[METHODS_MAX];
	unsigned methods;
	struct job job[JOBS_MAX];
	uint32_t evict_ms, grant_ms; /* the daemon waits so long; each method gets its part */
	uint64_t epoch;              /* granted, until it is revoked or shuts */
	uint32_t said_can;
	const char *said_name;
	bool hello, said_alive, ended;
	char failure[RF_FENCE_TEXT_BYTES]; /* the last one */
};
extern struct chain rf_chain;

/* ---- capabilities.c ---- */

/* With what the chain can, and who is in force. */
void rf_chain_send(struct rf_fence_reply *r);
/* HELLO, once all have said what they can, and again whenever that changes. */
void rf_chain_hello(void);
void rf_chain_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Of no use: HELLO with the last failure. */
void rf_chain_failed(int error);

/* ---- job.c ---- */

void rf_job_begin(const struct rf_fence_request *q);
/* The job that waits for this answer of a method, or NULL. */
struct job *rf_job_of(unsigned method, const struct rf_fence_reply *r);
void rf_job_answered(struct job *j, unsigned method, const struct rf_fence_reply *r);
/* Its time is over. In order: who does not answer is passed over. All at once: what is there
 * counts. */
void rf_job_late(struct job *j);
/* A method has died: its part of everything open has failed. */
void rf_jobs_without(unsigned method);

#endif
