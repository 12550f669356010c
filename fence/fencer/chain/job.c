/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A request of the daemon, and who of the chain has answered it; see job.h. */
#include <errno.h>
#include <string.h>
#include <stdio.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"
#include "ringfence/rule.h"

#define LOOK_MS 1500u /* verify, status */
/* A late "drained" still counts (rule DRAIN): longer than any driver takes. */
#define DRAIN_MS 6000u

static bool pass_on(struct job *j, unsigned i)
{
	struct method *m = &rf_chain.method[i];

	j->answer[i] = WAITING;
	if (rf_method_send(m, &j->request))
		return true;
	j->answer[i] = BAD;
	j->reply.error = EPIPE;
	rf_reply_text(&j->reply, "%s: its fencer %s", m->name,
		      rf_method_alive(m) ? "takes no request" : "has failed or died");
	return false;
}

static void finish(struct job *j, enum rf_fence_result result)
{
	j->reply.verb = j->request.verb;
	j->reply.id = j->request.id;
	j->reply.result = result;
	if (result == RF_FENCE_OK)
		j->reply.error = 0; /* of a method before the one that did it */
	else if (!*j->reply.text)
		rf_reply_text(&j->reply, "no fence of this volume can do that");
	if (j->request.verb == RF_FENCE_GRANT && result == RF_FENCE_OK)
		rf_chain.epoch = j->request.epoch;
	rf_chain_hello();
	rf_chain_send(&j->reply);
	j->request.verb = 0;
}

static bool concerns(const struct job *j, const struct method *m)
{
	if (j->request.verb == RF_FENCE_EVICT)
		return m->can & RF_FENCE_CAN_EVICT;
	if (j->request.verb == RF_FENCE_GRANT)
		return (m->can & RF_FENCE_CAN_DEADLINE) || m->granted != j->request.epoch;
	return true;
}

/* Without those that the data passes through there is no leading; the others had their
 * turn when the epoch was granted first, and must not hold up its renewals. */
static bool waits_for(const struct job *j, const struct method *m)
{
	return j->request.verb != RF_FENCE_GRANT || j->request.epoch != rf_chain.epoch ||
	       m->can & (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN);
}

static void offer(const struct job *j, struct method *m)
{
	if (!m->offered)
		m->offered = rf_method_send(m, &j->request);
}

/* The data passes through those that can drain: without them there is no leading, nor where
 * the device refuses this host. Of the others one must have granted; `none` always does. */
static bool granted(const struct job *j)
{
	bool any = false;

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		const struct method *m = &rf_chain.method[i];
		bool good = j->answer[i] == GOOD ||
			    (rf_method_alive(m) && !(m->can & RF_FENCE_CAN_DEADLINE) &&
			     m->granted == j->request.epoch);

		if ((!good && m->can & RF_FENCE_CAN_DRAIN) ||
		    RF_RULE(CHAIN_BLOCKED, m->kept_out))
			return false;
		any |= good;
	}
	return any;
}

/* After which the next method is tried. */
static uint64_t patience(const struct job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;
	unsigned n = 0;

	for (unsigned i = 0; i < rf_chain.methods; i++)
		n += concerns(j, &rf_chain.method[i]);
	return (evict ? rf_chain.evict_ms : rf_chain.grant_ms) / (n ? n : 1);
}

/* One after the other: EVICT, GRANT. */
static void go_on(struct job *j)
{
	bool evict = j->request.verb == RF_FENCE_EVICT;

	for (; j->at < rf_chain.methods; j->at++) {
		if (!concerns(j, &rf_chain.method[j->at]))
			continue;
		if (!waits_for(j, &rf_chain.method[j->at])) {
			offer(j, &rf_chain.method[j->at]);
			continue;
		}
		if (j->answer[j->at] == GOOD && evict)
			break;
		if (j->answer[j->at] == OUT && pass_on(j, j->at)) {
			j->until_ms = rf_fencer_now_ms() + patience(j);
			return;
		}
		if (j->answer[j->at] == WAITING)
			return;
		if (j->answer[j->at] == BAD)
			rf_method_weaken(&rf_chain.method[j->at]);
	}
	if (evict)
		finish(j, j->at < rf_chain.methods ? RF_FENCE_OK : RF_FENCE_FAILED);
	else
		finish(j, granted(j) ? RF_FENCE_OK : RF_FENCE_FAILED);
}

/* What drained is proved by all that the data passes through (rule EARLIER_GATES: also of an
 * earlier incarnation), also by one that fails or has not said yet what it is. Where nothing
 * can drain, who is of no use has nothing to say. */
static bool must_answer(const struct job *j, const struct method *m)
{
	bool drains = false;

	if (j->request.verb == RF_FENCE_VERIFY || j->request.verb == RF_FENCE_STATUS)
		return true;
	for (unsigned i = 0; i < rf_chain.methods; i++)
		drains |= rf_chain.method[i].drains;
	return drains ? m->drains : rf_method_alive(m) && !m->weak;
}

/* Return the index of the method whose epoch a STATUS reply carries, or -1 if no fence at the
 * storage is in force. */
static int find_storage_method(void)
{
	int found = -1;

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		const struct method *m = &rf_chain.method[i];

		if (rf_method_alive(m) && !m->weak && rf_fencer_has(m->can, RF_CAP_ABORTS) &&
		    (found < 0 || rf_fencer_has(m->can, RF_CAP_RESERVES_DEVICE)))
			found = (int)i;
	}
	return found;
}

/* All at once: REVOKE, VERIFY, STATUS. */
static void all_answered(struct job *j)
{
	bool good = true, any = false;

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		bool needed = must_answer(j, &rf_chain.method[i]);

		if (j->answer[i] == WAITING && needed)
			return;
		any |= j->answer[i] == GOOD;
		good &= j->answer[i] == GOOD || !needed;
	}
	if (j->request.verb == RF_FENCE_STATUS) {
		int storage = find_storage_method();

		good = storage < 0 || j->answer[storage] == GOOD;
	}
	finish(j, good && any ? RF_FENCE_OK : RF_FENCE_FAILED);
}

static bool in_order(const struct job *j)
{
	return j->request.verb == RF_FENCE_EVICT || j->request.verb == RF_FENCE_GRANT;
}

static void advance(struct job *j)
{
	if (in_order(j))
		go_on(j);
	else
		all_answered(j);
}

/* What people read: of the first that has something to say, or of who failed; of an
 * evict, who was asked last. */
static void merge(struct job *j, const struct method *m, const struct rf_fence_reply *r)
{
	if (r->result != RF_FENCE_OK || !*j->reply.text || r->verb == RF_FENCE_EVICT)
		rf_reply_text(&j->reply, "%s: %.130s", m->name, r->text);
	if (r->result != RF_FENCE_OK)
		j->reply.error = r->error;
	j->reply.in_flight += r->in_flight;
	j->reply.admitted += r->admitted;
	j->reply.refused += r->refused;
	for (unsigned i = 0; i < RF_FENCE_REFUSED_COUNT; i++)
		j->reply.refused_by[i] += r->refused_by[i];
}

void rf_job_answered(struct job *j, unsigned i, const struct rf_fence_reply *r)
{
	struct method *m = &rf_chain.method[i];

	merge(j, m, r);
	rf_method_heard(m, r);
	if (r->result == RF_FENCE_STALE) {
		j->reply.epoch = r->epoch;
		finish(j, RF_FENCE_STALE);
		return;
	}
	j->answer[i] = r->result == RF_FENCE_OK ? GOOD : BAD;
	if (r->verb == RF_FENCE_STATUS && find_storage_method() == (int)i)
		j->reply.epoch = r->epoch;
	if (in_order(j) && r->result == RF_FENCE_OK)
		rf_method_in_force(m, r->verb, r->epoch);
	advance(j);
}

void rf_job_late(struct job *j)
{
	for (unsigned i = 0; i < rf_chain.methods; i++) {
		if (j->answer[i] != WAITING)
			continue;
		j->answer[i] = RF_RULE(CHAIN_LATE, true) ? BAD : GOOD;
		rf_reply_text(&j->reply, "%s does not answer", rf_chain.method[i].name);
		j->reply.error = ETIMEDOUT;
		/* The reservation may be waiting for an abort, with this host registered. */
		if (j->request.verb == RF_FENCE_GRANT &&
		    rf_fencer_has(rf_chain.method[i].can, RF_CAP_RESERVES_DEVICE))
			rf_chain.method[i].kept_out = true;
	}
	advance(j);
}

void rf_jobs_without(unsigned i)
{
	for (unsigned k = 0; k < JOBS_MAX; k++) {
		struct job *j = &rf_chain.job[k];

		if (!j->request.verb || j->answer[i] != WAITING)
			continue;
		j->answer[i] = BAD;
		rf_reply_text(&j->reply, "%s: its fencer died", rf_chain.method[i].name);
		advance(j);
	}
}

struct job *rf_job_of(unsigned i, const struct rf_fence_reply *r)
{
	for (unsigned k = 0; k < JOBS_MAX; k++) {
		struct job *j = &rf_chain.job[k];

		if (j->request.verb && j->request.verb == r->verb && j->request.id == r->id &&
		    j->answer[i] == WAITING)
			return j;
	}
	return NULL;
}

/* A grant that is still on its way to somebody is over, too. */
static void forget_grants(void)
{
	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb == RF_FENCE_GRANT) {
			rf_reply_text(&rf_chain.job[k].reply, "revoked meanwhile");
			finish(&rf_chain.job[k], RF_FENCE_FAILED);
		}
	rf_chain.epoch = 0;
	for (unsigned i = 0; i < rf_chain.methods; i++) {
		rf_chain.method[i].granted = 0;
		rf_chain.method[i].offered = false;
	}
	rf_chain_hello();
}

/* The grace is for a method that is started again. */
static void note_timings(const struct rf_fence_request *q)
{
	static char param[32];

	rf_chain.grant_ms = (uint32_t)(q->epoch >> 32);
	rf_chain.evict_ms = (uint32_t)q->epoch;
	snprintf(param, sizeof(param), "grace-ms=%u", (unsigned)(q->deadline_ns / 1000000));
	for (struct method *m = rf_chain.method; m < rf_chain.method + rf_chain.methods; m++)
		for (unsigned i = 2; i < 2 + m->args; i++)
			if (!strncmp(m->argv[i], param, strlen("grace-ms=")))
				m->argv[i] = param;
}

/*
 * Return true if a reservation must not be taken yet, because the registration would admit the
 * writes of an older gate. Such a gate is revoked again, so that a later request can succeed.
 */
static bool has_older_gate(const struct rf_fence_request *q)
{
	struct rf_fence_request revoke = {.magic = RF_FENCE_MAGIC,
					  .verb = RF_FENCE_REVOKE,
					  .epoch = q->epoch - 1,
					  .node = q->node,
					  .volume = q->volume};
	bool has_reservation = false, found = false;

	for (unsigned i = 0; i < rf_chain.methods; i++)
		has_reservation |=
			rf_fencer_has(rf_chain.method[i].can, RF_CAP_RESERVES_DEVICE);
	for (unsigned i = 0; has_reservation && i < rf_chain.methods; i++) {
		struct method *m = &rf_chain.method[i];

		if (m->can && m->unrevoked && m->unrevoked < q->epoch) {
			rf_method_send(m, &revoke);
			found = true;
		}
	}
	return RF_RULE(CHAIN_OLD_GATE, found);
}

void rf_job_begin(const struct rf_fence_request *q)
{
	struct job *j = NULL;

	for (unsigned i = 0; i < JOBS_MAX && !j; i++)
		if (!rf_chain.job[i].request.verb)
			j = &rf_chain.job[i];
	if (!j)
		return; /* the daemon counts what is not answered as failed */
	memset(j, 0, sizeof(*j));
	j->request = *q;
	j->reply.epoch = q->epoch;
	j->until_ms = rf_fencer_now_ms() + (q->verb == RF_FENCE_REVOKE ? DRAIN_MS : LOOK_MS);
	for (unsigned i = 0; i < METHODS_MAX; i++)
		j->answer[i] = OUT;
	if (q->verb == RF_FENCE_REVOKE)
		forget_grants();
	if (q->verb == RF_FENCE_MOVE)
		note_timings(q);
	for (unsigned i = 0; i < rf_chain.methods && !in_order(j); i++)
		pass_on(j, i);
	if (in_order(j) && !rf_chain.hello) {
		rf_reply_text(&j->reply, "its fences have not all started yet: claim again");
		finish(j, RF_FENCE_FAILED);
		return;
	}
	if (in_order(j) && has_older_gate(q)) {
		j->reply.error = EBUSY;
		rf_reply_text(&j->reply,
			      "cannot take the reservation: the gate of an older epoch has not "
			      "drained. Check the paths of the device");
		finish(j, RF_FENCE_FAILED);
		return;
	}
	advance(j);
}
