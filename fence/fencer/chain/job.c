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
 * The time limit for a REVOKE request is longer than that of any driver, because even a late
 * confirmation that the writes have drained is useful (rule DRAIN).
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
	rf_reply_set_text(&j->reply, "%s: The fencer process %s", m->name,
			  rf_method_is_alive(m) ? "does not accept requests"
						: "has failed or exited");
	return false;
}

static void finish_chain_job(struct chain_job *j, enum rf_fence_result result)
{
	j->reply.verb = j->request.verb;
	j->reply.id = j->request.id;
	j->reply.result = result;
	if (result == RF_FENCE_OK)
		j->reply.error = 0; /* Discard the error of a fence that was tried earlier. */
	else if (!*j->reply.text)
		rf_reply_set_text(&j->reply, "No fence of this volume supports the request");
	if (j->request.verb == RF_FENCE_GRANT && result == RF_FENCE_OK)
		rf_chain.epoch = j->request.epoch;
	rf_chain_update_hello();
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
 * Return true if the daemon's request must wait for the reply of this fence. A lease renewal
 * waits only for fences that enforce a deadline or can drain writes, because the data passes
 * through them. The other fences must not delay the renewal.
 */
static bool must_wait_for_method(const struct chain_job *j, const struct chain_method *m)
{
	return j->request.verb != RF_FENCE_GRANT || j->request.epoch != rf_chain.epoch ||
	       m->can & (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN);
}

static void offer_grant(const struct chain_job *j, struct chain_method *m)
{
	if (!m->grant_offered)
		m->grant_offered = rf_method_send(m, &j->request);
}

/*
 * Return true if the daemon's GRANT request has succeeded. All of these must be true:
 * - Every fence that can drain writes has granted the epoch, because the data passes through
 *   it.
 * - At least one fence has granted the epoch. The driver `none` always does.
 * - No fence has failed with an error that forbids this host to lead.
 */
static bool is_grant_complete(const struct chain_job *j)
{
	bool any = false;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct chain_method *m = &rf_chain.method[i];
		bool succeeded = j->result[i] == RESULT_OK ||
				 (rf_method_is_alive(m) && !(m->can & RF_FENCE_CAN_DEADLINE) &&
				  m->granted_epoch == j->request.epoch);

		if ((!succeeded && m->can & RF_FENCE_CAN_DRAIN) ||
		    RF_RULE(CHAIN_BLOCKED, m->forbids_leading))
			return false;
		any |= succeeded;
	}
	return any;
}

/* Return how long to wait for one fence before trying the next fence. */
static uint64_t get_method_timeout_ms(const struct chain_job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;
	unsigned n = 0;

	for (unsigned i = 0; i < rf_chain.method_count; i++)
		n += applies_to_method(j, &rf_chain.method[i]);
	return (evict ? rf_chain.evict_ms : rf_chain.grant_ms) / (n ? n : 1);
}

/* Send an EVICT or GRANT to the next fence in order, or finish the job if no fence is left. */
static void advance_sequential_job(struct chain_job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;

	for (; j->current_method < rf_chain.method_count; j->current_method++) {
		if (!applies_to_method(j, &rf_chain.method[j->current_method]))
			continue;
		if (!must_wait_for_method(j, &rf_chain.method[j->current_method])) {
			offer_grant(j, &rf_chain.method[j->current_method]);
			continue;
		}
		if (j->result[j->current_method] == RESULT_OK && evict)
			break;
		if (j->result[j->current_method] == RESULT_NOT_SENT &&
		    forward_to_method(j, j->current_method)) {
			j->deadline_ms = rf_fencer_now_ms() + get_method_timeout_ms(j);
			return;
		}
		if (j->result[j->current_method] == RESULT_PENDING)
			return;
		if (j->result[j->current_method] == RESULT_FAILED)
			rf_method_mark_degraded(&rf_chain.method[j->current_method]);
	}
	if (evict)
		finish_chain_job(j, j->current_method < rf_chain.method_count
					    ? RF_FENCE_OK
					    : RF_FENCE_FAILED);
	else
		finish_chain_job(j, is_grant_complete(j) ? RF_FENCE_OK : RF_FENCE_FAILED);
}

/*
 * Return true if the daemon's request needs a reply from this fence.
 * - VERIFY and STATUS need a reply from every fence.
 * - REVOKE needs a reply from every fence that can drain writes, even if that fence has failed
 *   or has not started yet. This also covers gates that an earlier run of the daemon left open
 *   (rule EARLIER_GATES).
 * - If no fence can drain writes, only the working fences must reply.
 */
static bool is_reply_required(const struct chain_job *j, const struct chain_method *m)
{
	bool drains = false;

	if (j->request.verb == RF_FENCE_VERIFY || j->request.verb == RF_FENCE_STATUS)
		return true;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		drains |= rf_chain.method[i].can_drain;
	return drains ? m->can_drain : rf_method_is_alive(m) && !m->is_degraded;
}

/*
 * Return the index of the working fence at the storage (reservation or NBD server), or -1 if
 * there is none. A STATUS reply reports the epoch of this fence. A reservation takes
 * precedence.
 */
static int find_storage_method(void)
{
	int found = -1;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct chain_method *m = &rf_chain.method[i];

		if (rf_method_is_alive(m) && !m->is_degraded &&
		    rf_fencer_has(m->can, RF_CAP_ABORTS) &&
		    (found < 0 || rf_fencer_has(m->can, RF_CAP_RESERVES_DEVICE)))
			found = (int)i;
	}
	return found;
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
 * Add the counters and the message of one fence to the chain's reply. The message of a failed
 * fence replaces an earlier message. For EVICT, the message of the last fence is kept.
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
	rf_method_record_reply(m, r);
	if (r->result == RF_FENCE_STALE) {
		j->reply.epoch = r->epoch;
		finish_chain_job(j, RF_FENCE_STALE);
		return;
	}
	j->result[i] = r->result == RF_FENCE_OK ? RESULT_OK : RESULT_FAILED;
	if (r->verb == RF_FENCE_STATUS && find_storage_method() == (int)i)
		j->reply.epoch = r->epoch;
	if (is_sequential_job(j) && r->result == RF_FENCE_OK)
		rf_method_mark_verified(m, r->verb, r->epoch);
	advance_chain_job(j);
}

void rf_chain_job_handle_timeout(struct chain_job *j)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		if (j->result[i] != RESULT_PENDING)
			continue;
		j->result[i] = RF_RULE(CHAIN_LATE, true) ? RESULT_FAILED : RESULT_OK;
		rf_reply_set_text(&j->reply, "%s: The request to the fencer process timed out",
				  rf_chain.method[i].name);
		j->reply.error = ETIMEDOUT;
		/*
		 * If the reservation fence timed out, this host may be registered while a
		 * PREEMPT AND ABORT is still pending. Older writes may then still be active, so
		 * the host must not lead with another fence.
		 */
		if (j->request.verb == RF_FENCE_GRANT &&
		    rf_fencer_has(rf_chain.method[i].can, RF_CAP_RESERVES_DEVICE))
			rf_chain.method[i].forbids_leading = true;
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
 * Fail all pending GRANT requests and forget the granted epoch, because the daemon has sent a
 * REVOKE request.
 */
static void cancel_pending_grants(void)
{
	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb == RF_FENCE_GRANT) {
			rf_reply_set_text(
				&rf_chain.job[k].reply,
				"The grant was cancelled because the epoch was revoked");
			finish_chain_job(&rf_chain.job[k], RF_FENCE_FAILED);
		}
	rf_chain.epoch = 0;
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		rf_chain.method[i].granted_epoch = 0;
		rf_chain.method[i].grant_offered = false;
	}
	rf_chain_update_hello();
}

/*
 * Apply the timeouts of the new quorum area. The grace period is also written to the
 * command-line arguments of each fence, so that a restarted fencer process uses the new value.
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
 * Return true if the reservation must not be taken yet, because this host's gate may still have
 * writes of an older epoch in flight. Registering a key would let those writes reach the disk.
 * The function sends such a gate another REVOKE request, so that a later attempt can succeed.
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

		if (m->can && m->unrevoked_epoch && m->unrevoked_epoch < request->epoch) {
			rf_method_send(m, &revoke);
			found = true;
		}
	}
	return RF_RULE(CHAIN_OLD_GATE, found);
}

void rf_chain_job_start(const struct rf_fence_request *request)
{
	struct chain_job *j = NULL;

	for (unsigned i = 0; i < JOBS_MAX && !j; i++)
		if (!rf_chain.job[i].request.verb)
			j = &rf_chain.job[i];
	if (!j)
		return; /* The daemon treats a request without a reply as failed. */
	memset(j, 0, sizeof(*j));
	j->request = *request;
	j->reply.epoch = request->epoch;
	j->deadline_ms =
		rf_fencer_now_ms() +
		(request->verb == RF_FENCE_REVOKE ? DRAIN_TIMEOUT_MS : QUERY_TIMEOUT_MS);
	for (unsigned i = 0; i < METHODS_MAX; i++)
		j->result[i] = RESULT_NOT_SENT;
	if (request->verb == RF_FENCE_REVOKE)
		cancel_pending_grants();
	if (request->verb == RF_FENCE_MOVE)
		update_chain_timings(request);
	for (unsigned i = 0; i < rf_chain.method_count && !is_sequential_job(j); i++)
		forward_to_method(j, i);
	if (is_sequential_job(j) && !rf_chain.hello_sent) {
		rf_reply_set_text(&j->reply, "Not all fences of this volume have started yet. "
					     "The node will try again");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	if (is_sequential_job(j) && has_older_gate(request)) {
		j->reply.error = EBUSY;
		rf_reply_set_text(&j->reply,
				  "Cannot take the reservation: the gate of an older epoch has "
				  "not drained. Check the paths of the device");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	advance_chain_job(j);
}
