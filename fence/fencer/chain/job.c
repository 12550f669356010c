/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Forwards one request of the daemon to the fences of a chain and combines their replies. */
#include <errno.h>
#include <string.h>
#include <stdio.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"
#include "ringfence/rule.h"

/* This time limit applies to the daemon's VERIFY and STATUS requests. */
#define QUERY_TIMEOUT_MS 1500u
/*
 * The fencer waits this long for a volume's fences to answer a REVOKE request (block this
 * node's writes). The limit exceeds the timeout of every driver, because the daemon can use
 * even a late confirmation that no write is in flight (rule DRAIN).
 */
#define DRAIN_TIMEOUT_MS 6000u

static bool forward_to_method(struct chain_job *j, unsigned i)
{
	struct chain_method *m = &rf_chain.method[i];

	j->result[i] = RESULT_PENDING;
	if (rf_method_send(m, &j->request))
		return true;
	j->result[i] = RESULT_FAILED;
	j->reply.error = EPIPE;
	rf_reply_set_text(&j->reply, "%s: %s", m->name,
			  rf_method_is_alive(m) ? "The fencer process does not accept requests"
						: "The fencer process has failed or exited");
	return false;
}

static void finish_chain_job(struct chain_job *j, enum rf_fence_result result)
{
	j->reply.verb = j->request.verb;
	j->reply.id = j->request.id;
	j->reply.result = result;
	/* A REVOKE can succeed although a fence that cannot drain has failed. */
	if (result == RF_FENCE_OK)
		j->reply.error = 0;
	else if (!*j->reply.text)
		rf_reply_set_text(&j->reply, "No fence of this volume supports the operation "
					     "that ringfenced requested");
	if (j->request.verb == RF_FENCE_GRANT && result == RF_FENCE_OK)
		rf_chain.epoch = j->request.epoch;
	rf_chain_send_reply(&j->reply);
	j->request.verb = 0;
}

static bool applies_to_method(const struct chain_job *j, const struct chain_method *m)
{
	if (j->request.verb == RF_FENCE_EVICT)
		return m->can & RF_FENCE_CAN_EVICT;
	if (j->request.verb == RF_FENCE_GRANT)
		return (m->can & RF_FENCE_CAN_DEADLINE) || m->granted_epoch != j->request.epoch;
	return true;
}

/*
 * Forward the daemon's EVICT (fence the previous leader) or GRANT (allow this node's writes)
 * request to the volume's next fence, in the configured order. Send the result to the daemon
 * when a fence has failed or none is left.
 */
static void advance_sequential_job(struct chain_job *j)
{
	bool is_done = j->request.verb == RF_FENCE_GRANT;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		if (!applies_to_method(j, &rf_chain.method[i]))
			continue;
		if (j->result[i] == RESULT_NOT_SENT)
			forward_to_method(j, i);
		if (j->result[i] == RESULT_PENDING)
			return;
		is_done = j->result[i] == RESULT_OK;
		/* A fence that has lost the epoch since its reply must accept it again. */
		if (!is_done || (j->request.verb == RF_FENCE_GRANT &&
				 rf_chain.method[i].granted_epoch != j->request.epoch)) {
			finish_chain_job(j, RF_FENCE_FAILED);
			return;
		}
	}
	finish_chain_job(j, is_done ? RF_FENCE_OK : RF_FENCE_FAILED);
}

/*
 * Return true if the chain needs a reply from this fence before it can answer the daemon.
 * - For VERIFY and STATUS, every fence must reply.
 * - For REVOKE, every fence that can drain writes must reply, even if it has failed or is still
 *   starting. An earlier run of the daemon may have left such a fence open (rule
 *   EARLIER_GATES).
 * - For REVOKE in a chain where no fence can drain writes, every fence must reply.
 */
static bool is_reply_required(const struct chain_job *j, const struct chain_method *m)
{
	bool drains = false;

	if (j->request.verb == RF_FENCE_VERIFY || j->request.verb == RF_FENCE_STATUS)
		return true;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		drains |= rf_chain.method[i].can_drain;
	return !drains || m->can_drain;
}

/* Return the index of the fence at the storage, whose epoch a STATUS reply has, or -1. */
static int find_storage_method(void)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_fencer_has(rf_chain.method[i].can, RF_CAP_ABORTS))
			return (int)i;
	return -1;
}

/*
 * Finish a request that was sent to all fences at once, such as REVOKE, if all required replies
 * have arrived.
 */
static void advance_parallel_job(struct chain_job *j)
{
	bool succeeded = true, any = false;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		bool needed = is_reply_required(j, &rf_chain.method[i]);

		if (j->result[i] == RESULT_PENDING && needed)
			return;
		any |= j->result[i] == RESULT_OK;
		succeeded &= j->result[i] == RESULT_OK || !needed;
	}
	if (j->request.verb == RF_FENCE_STATUS) {
		int storage = find_storage_method();

		succeeded = storage < 0 || j->result[storage] == RESULT_OK;
	}
	finish_chain_job(j, succeeded && any ? RF_FENCE_OK : RF_FENCE_FAILED);
}

static bool is_sequential_job(const struct chain_job *j)
{
	return j->request.verb == RF_FENCE_EVICT || j->request.verb == RF_FENCE_GRANT;
}

static void advance_chain_job(struct chain_job *j)
{
	if (is_sequential_job(j))
		advance_sequential_job(j);
	else
		advance_parallel_job(j);
}

/*
 * Merge the reply of one fence into the chain's reply to the daemon. The counters are added up.
 * The first message text is kept, unless a later fence reports a failure or the request is an
 * EVICT.
 */
static void merge_method_reply(struct chain_job *j, const struct chain_method *m,
			       const struct rf_fence_reply *r)
{
	if (r->result != RF_FENCE_OK || !*j->reply.text || r->verb == RF_FENCE_EVICT)
		rf_reply_set_text(&j->reply, "%s: %s", m->name, r->text);
	if (r->result != RF_FENCE_OK)
		j->reply.error = r->error;
	j->reply.in_flight += r->in_flight;
	j->reply.admitted += r->admitted;
	j->reply.refused += r->refused;
	for (unsigned i = 0; i < RF_FENCE_REFUSED_COUNT; i++)
		j->reply.refused_by[i] += r->refused_by[i];
}

void rf_chain_job_handle_reply(struct chain_job *j, unsigned i, const struct rf_fence_reply *r)
{
	struct chain_method *m = &rf_chain.method[i];

	merge_method_reply(j, m, r);
	if (r->result == RF_FENCE_STALE) {
		j->reply.epoch = r->epoch;
		finish_chain_job(j, RF_FENCE_STALE);
		return;
	}
	j->result[i] = r->result == RF_FENCE_OK ? RESULT_OK : RESULT_FAILED;
	if (r->verb == RF_FENCE_STATUS && find_storage_method() == (int)i)
		j->reply.epoch = r->epoch;
	if (r->verb == RF_FENCE_GRANT && r->result == RF_FENCE_OK)
		m->granted_epoch = j->request.epoch;
	advance_chain_job(j);
}

void rf_chain_job_handle_timeout(struct chain_job *j)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		if (j->result[i] != RESULT_PENDING)
			continue;
		j->result[i] = RESULT_FAILED;
		if (!RF_RULE(CHAIN_LATE, true)) {
			j->result[i] = RESULT_OK;
			rf_chain.method[i].granted_epoch = j->request.epoch;
		}
		rf_reply_set_text(&j->reply, "%s: The request to the fencer process timed out",
				  rf_chain.method[i].name);
		j->reply.error = ETIMEDOUT;
	}
	advance_chain_job(j);
}

void rf_chain_jobs_fail_method(unsigned i)
{
	for (unsigned k = 0; k < JOBS_MAX; k++) {
		struct chain_job *j = &rf_chain.job[k];

		if (!j->request.verb || j->result[i] != RESULT_PENDING)
			continue;
		j->result[i] = RESULT_FAILED;
		rf_reply_set_text(&j->reply, "%s: The fencer process exited unexpectedly",
				  rf_chain.method[i].name);
		advance_chain_job(j);
	}
}

struct chain_job *rf_chain_job_find(unsigned i, const struct rf_fence_reply *r)
{
	for (unsigned k = 0; k < JOBS_MAX; k++) {
		struct chain_job *j = &rf_chain.job[k];

		if (j->request.verb && j->request.verb == r->verb && j->request.id == r->id &&
		    j->result[i] == RESULT_PENDING)
			return j;
	}
	return NULL;
}

/*
 * Fail all pending requests to allow this node's writes (GRANT), and forget the epoch in which
 * writes were allowed. Call this when the daemon asks the fencer to block the writes (REVOKE).
 */
static void cancel_pending_grants(void)
{
	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb == RF_FENCE_GRANT) {
			rf_reply_set_text(&rf_chain.job[k].reply,
					  "Write access was not enabled, because this node's "
					  "leadership ended first");
			finish_chain_job(&rf_chain.job[k], RF_FENCE_FAILED);
		}
	rf_chain.epoch = 0;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		rf_chain.method[i].granted_epoch = 0;
}

/*
 * Adopt new timeouts when the daemon reports that the volume has moved to a new quorum area (a
 * MOVE request). Also update the grace-ms argument of each fence, so that a restarted fencer
 * process uses the new grace period.
 */
static void update_chain_timings(const struct rf_fence_request *request)
{
	static char param[32];

	rf_chain.grant_ms = (uint32_t)(request->epoch >> 32);
	rf_chain.evict_ms = (uint32_t)request->epoch;
	snprintf(param, sizeof(param), "grace-ms=%u",
		 (unsigned)(request->deadline_ns / 1000000));
	for (struct chain_method *m = rf_chain.method;
	     m < rf_chain.method + rf_chain.method_count; m++)
		for (unsigned i = 2; i < 2 + m->arg_count; i++)
			if (!strncmp(m->argv[i], param, strlen("grace-ms=")))
				m->argv[i] = param;
}

/*
 * Return true if the volume uses a reservation and this host's gate may still have writes of an
 * older epoch in flight. The reservation must then wait, because registering a key would let
 * those writes reach the disk. The gate is sent another REVOKE request to drain the writes.
 */
static bool has_older_gate(const struct rf_fence_request *request)
{
	struct rf_fence_request revoke = {.magic = RF_FENCE_MAGIC,
					  .verb = RF_FENCE_REVOKE,
					  .epoch = request->epoch - 1,
					  .node = request->node,
					  .volume = request->volume};
	bool has_reservation = false, found = false;

	for (unsigned i = 0; i < rf_chain.method_count; i++)
		has_reservation |=
			rf_fencer_has(rf_chain.method[i].can, RF_CAP_RESERVES_DEVICE);
	for (unsigned i = 0; has_reservation && i < rf_chain.method_count; i++) {
		struct chain_method *m = &rf_chain.method[i];

		if (m->unrevoked_epoch && m->unrevoked_epoch < request->epoch) {
			rf_method_send(m, &revoke);
			found = true;
		}
	}
	return RF_RULE(CHAIN_OLD_GATE, found);
}

/*
 * Repeat a revoke that a gate has not confirmed. The daemon stops asking once the reservation
 * shows a newer epoch. The gate would then stay undrained and delay this host's next takeover.
 */
static void repeat_unconfirmed_revoke(const struct rf_fence_request *status)
{
	struct rf_fence_request revoke = {.magic = RF_FENCE_MAGIC,
					  .verb = RF_FENCE_REVOKE,
					  .node = status->node,
					  .volume = status->volume};

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		revoke.epoch = rf_chain.method[i].unrevoked_epoch;
		if (revoke.epoch && revoke.epoch == rf_chain.revoked_epoch)
			rf_method_send(&rf_chain.method[i], &revoke);
	}
}

static uint32_t get_timeout_ms(uint32_t verb)
{
	if (verb == RF_FENCE_EVICT)
		return rf_chain.evict_ms;
	if (verb == RF_FENCE_GRANT)
		return rf_chain.grant_ms;
	return verb == RF_FENCE_REVOKE ? DRAIN_TIMEOUT_MS : QUERY_TIMEOUT_MS;
}

/* Return a fence that is starting or has failed, or NULL if all fences work. */
static const struct chain_method *find_unavailable_method(void)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (!rf_method_is_alive(&rf_chain.method[i]))
			return &rf_chain.method[i];
	return NULL;
}

void rf_chain_job_start(const struct rf_fence_request *request)
{
	const struct chain_method *unavailable = find_unavailable_method();
	struct chain_job *j = NULL;

	for (unsigned i = 0; i < JOBS_MAX && !j; i++)
		if (!rf_chain.job[i].request.verb)
			j = &rf_chain.job[i];
	if (!j)
		return; /* Drop the request, because all job entries are in use. The daemon
			   treats the missing reply as a failure. */
	memset(j, 0, sizeof(*j));
	j->request = *request;
	j->reply.epoch = request->epoch;
	j->deadline_ms = rf_fencer_now_ms() + get_timeout_ms(request->verb);
	for (unsigned i = 0; i < METHODS_MAX; i++)
		j->result[i] = RESULT_NOT_SENT;
	if (request->verb == RF_FENCE_REVOKE) {
		cancel_pending_grants();
		rf_chain.revoked_epoch = request->epoch;
	}
	if (request->verb == RF_FENCE_MOVE)
		update_chain_timings(request);
	for (unsigned i = 0; i < rf_chain.method_count && !is_sequential_job(j); i++)
		forward_to_method(j, i);
	if (request->verb == RF_FENCE_STATUS && !rf_chain.epoch)
		repeat_unconfirmed_revoke(request);
	if (is_sequential_job(j) && unavailable) {
		j->reply.error = EPIPE;
		rf_reply_set_text(&j->reply, "%s: %s", unavailable->name,
				  unavailable->failed ? unavailable->reason
						      : "The fencer process is still starting");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	if (is_sequential_job(j) && has_older_gate(request)) {
		j->reply.error = EBUSY;
		rf_reply_set_text(&j->reply, "Cannot take the reservation: this host's gate "
					     "device may have old writes in flight from an "
					     "earlier epoch. Check the paths of the device");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	advance_chain_job(j);
}
