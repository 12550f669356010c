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
	/*
	 * The daemon's request can succeed even if one of the volume's fences failed. Do not
	 * report that fence's error code in a successful reply.
	 */
	if (result == RF_FENCE_OK)
		j->reply.error = 0;
	else if (!*j->reply.text)
		rf_reply_set_text(&j->reply, "No fence of this volume supports the operation "
					     "that ringfenced requested");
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
 * Return true if the chain must wait for this fence before it answers the daemon. It always
 * must, except for a lease renewal. A renewal waits only for fences in the data path, which are
 * those that enforce the lease deadline or can drain writes.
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
 * Return true if the daemon's GRANT request has succeeded, which requires all of the following:
 * - Every fence in the data path (every fence that can drain writes) has accepted the epoch.
 * - At least one fence has accepted the epoch. The driver `none` always accepts it.
 * - No fence has reported an error that makes leading unsafe (rf_error_forbids_leading()).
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

/*
 * Return true if a timeout of this fence forbids this host to lead, even with another fence.
 * The PREEMPT AND ABORT of a reservation may still be running, so the previous leader's writes
 * may still reach the disk (rule CHAIN_BLOCKED).
 */
static bool is_timeout_fatal(const struct chain_job *j, unsigned i)
{
	return j->request.verb == RF_FENCE_GRANT &&
	       rf_fencer_has(rf_chain.method[i].can, RF_CAP_RESERVES_DEVICE);
}

/* Return how long to wait for one fence before trying the next fence. */
static uint64_t get_method_timeout_ms(const struct chain_job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;
	unsigned n = 0;

	/* No fallback is possible, so leave only enough time to open the gate and to reply. */
	if (is_timeout_fatal(j, j->current_method))
		return rf_chain.grant_ms - rf_chain.grant_ms / 8;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		n += applies_to_method(j, &rf_chain.method[i]);
	return (evict ? rf_chain.evict_ms : rf_chain.grant_ms) / (n ? n : 1);
}

/*
 * Forward the daemon's EVICT (fence the previous leader) or GRANT (allow this node's writes)
 * request to the volume's next fence, in the configured order. If no fence is left, send the
 * result to the daemon.
 */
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
 * Return true if the chain needs a reply from this fence before it can answer the daemon.
 * - For VERIFY and STATUS, every fence must reply.
 * - For REVOKE, every fence that can drain writes must reply, even if it has failed or is still
 *   starting. An earlier run of the daemon may have left such a fence open (rule
 *   EARLIER_GATES).
 * - For REVOKE in a chain where no fence can drain writes, every working fence must reply.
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
 * Return the index of a working reservation fence, or else of a working NBD server fence, or -1
 * if there is neither. When the daemon requests the volume's fence status, the reply contains
 * the epoch of the returned fence.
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
		if (is_timeout_fatal(j, i))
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
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		rf_chain.method[i].granted_epoch = 0;
		rf_chain.method[i].grant_offered = false;
	}
	rf_chain_update_hello();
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

		if (m->can && m->unrevoked_epoch && m->unrevoked_epoch < request->epoch) {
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

void rf_chain_job_start(const struct rf_fence_request *request)
{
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
	j->deadline_ms =
		rf_fencer_now_ms() +
		(request->verb == RF_FENCE_REVOKE ? DRAIN_TIMEOUT_MS : QUERY_TIMEOUT_MS);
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
	if (is_sequential_job(j) && !rf_chain.hello_sent) {
		rf_reply_set_text(&j->reply, "Not all fences of this volume have started yet. "
					     "The node will try again");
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
