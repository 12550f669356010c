/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A request of the daemon, and who of the chain has answered it; see job.h. */
#include <errno.h>
#include <string.h>
#include <stdio.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"
#include "ringfence/rule.h"

#define QUERY_TIMEOUT_MS 1500u /* verify, status */
/* A late "drained" still counts (rule DRAIN): longer than any driver takes. */
#define DRAIN_TIMEOUT_MS 6000u

static bool forward_to_method(struct chain_job *j, unsigned i)
{
	struct chain_method *m = &rf_chain.method[i];

	j->result[i] = RESULT_PENDING;
	if (rf_method_send(m, &j->request))
		return true;
	j->result[i] = RESULT_FAILED;
	j->reply.error = EPIPE;
	rf_reply_set_text(&j->reply, "%s: its fencer %s", m->name,
			  rf_method_is_alive(m) ? "takes no request" : "has failed or died");
	return false;
}

static void finish_chain_job(struct chain_job *j, enum rf_fence_result result)
{
	j->reply.verb = j->request.verb;
	j->reply.id = j->request.id;
	j->reply.result = result;
	if (result == RF_FENCE_OK)
		j->reply.error = 0; /* of a method before the one that did it */
	else if (!*j->reply.text)
		rf_reply_set_text(&j->reply, "no fence of this volume can do that");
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

/* Without those that the data passes through there is no leading; the others had their
 * turn when the epoch was granted first, and must not hold up its renewals. */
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

/* The data passes through those that can drain: without them there is no leading, nor where
 * the device refuses this host. Of the others one must have granted; `none` always does. */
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

/* After which the next method is tried. */
static uint64_t get_method_timeout_ms(const struct chain_job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;
	unsigned n = 0;

	for (unsigned i = 0; i < rf_chain.method_count; i++)
		n += applies_to_method(j, &rf_chain.method[i]);
	return (evict ? rf_chain.evict_ms : rf_chain.grant_ms) / (n ? n : 1);
}

/* One after the other: EVICT, GRANT. */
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

/* What drained is proved by all that the data passes through (rule EARLIER_GATES: also of an
 * earlier incarnation), also by one that fails or has not said yet what it is. Where nothing
 * can drain, who is of no use has nothing to say. */
static bool is_reply_required(const struct chain_job *j, const struct chain_method *m)
{
	bool drains = false;

	if (j->request.verb == RF_FENCE_VERIFY || j->request.verb == RF_FENCE_STATUS)
		return true;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		drains |= rf_chain.method[i].can_drain;
	return drains ? m->can_drain : rf_method_is_alive(m) && !m->is_degraded;
}

/* Return the index of the method whose epoch a STATUS reply carries, or -1 if no fence at the
 * storage is in force. */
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

/* All at once: REVOKE, VERIFY, STATUS. */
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

/* What people read: of the first that has something to say, or of who failed; of an
 * evict, who was asked last. */
static void merge_method_reply(struct chain_job *j, const struct chain_method *m,
			       const struct rf_fence_reply *r)
{
	if (r->result != RF_FENCE_OK || !*j->reply.text || r->verb == RF_FENCE_EVICT)
		rf_reply_set_text(&j->reply, "%s: %.130s", m->name, r->text);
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
		rf_reply_set_text(&j->reply, "%s does not answer", rf_chain.method[i].name);
		j->reply.error = ETIMEDOUT;
		/* The reservation may be waiting for an abort, with this host registered. */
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
		rf_reply_set_text(&j->reply, "%s: its fencer died", rf_chain.method[i].name);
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

/* A grant that is still on its way to somebody is over, too. */
static void cancel_pending_grants(void)
{
	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb == RF_FENCE_GRANT) {
			rf_reply_set_text(&rf_chain.job[k].reply, "revoked meanwhile");
			finish_chain_job(&rf_chain.job[k], RF_FENCE_FAILED);
		}
	rf_chain.epoch = 0;
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		rf_chain.method[i].granted_epoch = 0;
		rf_chain.method[i].grant_offered = false;
	}
	rf_chain_update_hello();
}

/* The grace is for a method that is started again. */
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
 * Return true if a reservation must not be taken yet, because the registration would admit the
 * writes of an older gate. Such a gate is revoked again, so that a later request can succeed.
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
		return; /* the daemon counts what is not answered as failed */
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
		rf_reply_set_text(&j->reply,
				  "its fences have not all started yet: claim again");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	if (is_sequential_job(j) && has_older_gate(request)) {
		j->reply.error = EBUSY;
		rf_reply_set_text(
			&j->reply,
			"cannot take the reservation: the gate of an older epoch has not "
			"drained. Check the paths of the device");
		finish_chain_job(j, RF_FENCE_FAILED);
		return;
	}
	advance_chain_job(j);
}
