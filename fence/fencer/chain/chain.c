/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Several fences for one volume: `ringfence-fencer chain [evict-ms=N] [grant-ms=N]
 * driver=NAME KEY=VALUE… driver=NAME KEY=VALUE…`, in the order tried. Each driver runs in a
 * fencer of its own, so that one which is stuck in a device holds up no other; the chain passes
 * requests on and answers for all of them. It never blocks.
 *
 *   EVICT   in order, until one has verified it.
 *   GRANT   in order; good when all that the data passes through granted (they can
 *           drain), and at least one did. What is granted for an epoch without a
 *           deadline is not asked again. One that did not grant is offered each later
 *           grant of the epoch, and not waited for.
 *   REVOKE  all at once; good when each that can drain has drained.
 *   STALE from anyone is the answer: a newer epoch rules there.
 * With a reservation, EVICT and GRANT are refused until the gate of every older epoch has
 * drained, and GRANT fails if the reservation does not answer or finds an older write.
 * EVICT and GRANT before all methods have said what they can are refused: or the last of the
 * order would do for a leadership because the first takes its time to start.
 *
 * A method counts only when verified: one that failed, died or does not answer in time
 * is taken out of what this fence can do, and the daemon hears it (HELLO again); tried
 * again it is after a while, or when it is verified by what it answered too late. One
 * that died is started again, later each time, and nothing of before is believed of it:
 * in a leadership that goes on it is in force when it has granted that epoch itself.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "chain.h"
#include "fence/fencer/cache/flusher.h"
#include "fence/fencer/driver.h"
#include "job.h"
#include "ringfence/error.h"

#define METHODS_MS 3000u /* unless told otherwise: what all of them together may take */

/* ---- from the daemon ---- */

static void pass_hint(const struct rf_fence_request *q)
{
	for (unsigned i = 0; i < rf_chain.methods; i++)
		if (rf_chain.method[i].can & RF_FENCE_CAN_EXPECT)
			rf_method_send(&rf_chain.method[i], q);
}

static void from_daemon(void)
{
	struct rf_fence_request q;
	ssize_t n = recv(RF_FENCE_FD, &q, sizeof(q), MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0)
		rf_chain.ended = true;
	if (n != (ssize_t)sizeof(q) || q.magic != RF_FENCE_MAGIC || rf_flusher_take(&q))
		return;
	if (q.verb == RF_FENCE_EXPECT)
		pass_hint(&q);
	else if (q.verb >= RF_FENCE_GRANT && q.verb <= RF_FENCE_MOVE)
		rf_job_begin(&q);
}

/* ---- from the methods ---- */

/* To a grant that was only offered, or too late. A newer epoch there ends what is led. */
static void answered_late(struct method *m, struct rf_fence_reply *r)
{
	rf_method_heard(m, r);
	if (r->verb != RF_FENCE_GRANT && r->verb != RF_FENCE_EVICT)
		return;
	if (r->verb == RF_FENCE_GRANT)
		m->offered = false;
	if (r->result == RF_FENCE_OK)
		rf_method_in_force(m, r->verb, r->epoch);
	else
		rf_method_weaken(m);
	rf_chain_hello();
	if (r->result == RF_FENCE_STALE && rf_chain.epoch) {
		r->verb = 0;
		r->id = RF_FENCE_SHUT_ID;
		r->epoch = rf_chain.epoch;
		rf_chain_send(r);
	}
}

/* Who comes back is said anew, even if that changes nothing of what all of them can: a
 * daemon that leads grants its epoch again then. */
static void take_hello(struct method *m, const struct rf_fence_reply *r)
{
	if (!m->hello) /* its first word is what its kind can, also when it fails */
		m->drains = r->can & RF_FENCE_CAN_DRAIN;
	m->hello = true;
	rf_chain.said_name = NULL;
	m->failed = r->result != RF_FENCE_OK && r->result != RF_FENCE_BUSY;
	m->can = m->failed ? 0 : r->can;
	m->identity = r->identity;
	memcpy(m->unsafe, r->text, sizeof(m->unsafe));
	if (m->failed)
		rf_chain_fail("%s: %.130s", m->name, r->text);
	rf_chain_hello();
}

static void method_died(unsigned i)
{
	struct method *m = &rf_chain.method[i];

	if (!m->failed) /* else it has said why */
		rf_chain_fail("the fencer of %s died", m->name);
	close(m->fd);
	m->fd = -1;
	m->granted = 0;
	m->offered = m->kept_out = false;
	rf_method_again_later(m);
	rf_chain_hello();
	rf_jobs_without(i);
}

static void from_method(unsigned i)
{
	struct method *m = &rf_chain.method[i];
	struct rf_fence_reply r;
	struct job *j;
	ssize_t n = recv(m->fd, &r, sizeof(r), MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		method_died(i);
		return;
	}
	if (n != (ssize_t)sizeof(r) || r.magic != RF_FENCE_MAGIC)
		return;
	r.text[sizeof(r.text) - 1] = 0;
	if (r.verb == 0 && r.id == RF_FENCE_HELLO_ID) {
		take_hello(m, &r);
	} else if (r.verb == 0) {
		m->granted = 0;
		rf_chain_send(&r); /* shut by itself */
	} else {
		j = rf_job_of(i, &r);
		if (j)
			rf_job_answered(j, i, &r);
		else
			answered_late(m, &r);
	}
}

/* ---- time ---- */

/* It may have another try: at the next claim, or, said now, in what is led. */
static void try_weak_again(struct method *m)
{
	m->weak = false;
	rf_chain.said_name = NULL;
	rf_chain_hello();
}

static int next_ms(void)
{
	uint64_t now = rf_fencer_now_ms(), least = UINT64_MAX;

	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb && rf_chain.job[k].until_ms < least)
			least = rf_chain.job[k].until_ms;
	for (unsigned i = 0; i < rf_chain.methods; i++)
		if (rf_method_next_ms(&rf_chain.method[i]) < least)
			least = rf_method_next_ms(&rf_chain.method[i]);
	if (least == UINT64_MAX)
		return -1;
	return least > now ? (int)(least - now) : 0;
}

static void tick(void)
{
	uint64_t now = rf_fencer_now_ms();

	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb && rf_chain.job[k].until_ms <= now)
			rf_job_late(&rf_chain.job[k]);
	for (unsigned i = 0; i < rf_chain.methods; i++)
		if (rf_chain.method[i].again_ms && rf_chain.method[i].again_ms <= now)
			rf_method_start_again(&rf_chain.method[i]);
	for (unsigned i = 0; i < rf_chain.methods; i++)
		if (rf_chain.method[i].weak && rf_chain.method[i].weak_until_ms <= now)
			try_weak_again(&rf_chain.method[i]);
}

/* ---- start and end ---- */

static bool number(const char *param, const char *key, uint32_t *to)
{
	size_t n = strlen(key);

	return !strncmp(param, key, n) && sscanf(param + n, "%" SCNu32, to) == 1 && *to;
}

static int parse(char *const *params)
{
	struct method *m = NULL;

	memset(&rf_chain, 0, sizeof(rf_chain));
	rf_chain.evict_ms = rf_chain.grant_ms = METHODS_MS;
	for (; *params; params++) {
		if (!strncmp(*params, "driver=", 7)) {
			if (rf_chain.methods == METHODS_MAX)
				return -E2BIG;
			m = &rf_chain.method[rf_chain.methods++];
			m->fd = -1;
			m->drains = true; /* until it says otherwise */
			m->argv[0] = "ringfence-fencer";
			m->argv[1] = *params + 7;
			snprintf(m->name, sizeof(m->name), "%s", *params + 7);
		} else if (!m && (number(*params, "evict-ms=", &rf_chain.evict_ms) ||
				  number(*params, "grant-ms=", &rf_chain.grant_ms))) {
			continue;
		} else if (!m || m->args == RF_METHOD_ARGS_MAX) {
			return -EINVAL;
		} else {
			m->argv[2 + m->args++] = *params;
		}
	}
	return rf_chain.methods ? 0 : -EINVAL;
}

static void wait_events(void)
{
	struct pollfd p[METHODS_MAX + 1];
	unsigned i;

	for (i = 0; i < rf_chain.methods; i++)
		p[i] = (struct pollfd){.fd = rf_chain.method[i].fd, .events = POLLIN};
	p[i] = (struct pollfd){.fd = RF_FENCE_FD, .events = POLLIN};
	if (poll(p, rf_chain.methods + 1, next_ms()) > 0) {
		for (i = 0; i < rf_chain.methods; i++)
			if (p[i].revents)
				from_method(i);
		if (p[i].revents)
			from_daemon();
	}
	tick();
}

int rf_chain_run(char *const *params)
{
	int rc = parse(params);

	if (fcntl(RF_FENCE_FD, F_SETFD, FD_CLOEXEC))
		rc = -errno;
	for (unsigned i = 0; i < rf_chain.methods && !rc; i++)
		rc = rf_method_start(&rf_chain.method[i]);
	if (rc) {
		rf_chain_fail("driver chain cannot start: %s", rf_error_text(-rc));
		rf_chain_failed(-rc);
		return 1;
	}
	while (!rf_chain.ended)
		wait_events();
	rf_methods_stop(rf_chain.method, rf_chain.methods);
	return 0;
}
