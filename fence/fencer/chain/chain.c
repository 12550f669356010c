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

/* Default for the time that all methods together may take. */
#define DEFAULT_TIMEOUT_MS 3000u

/* ---- from the daemon ---- */

static void forward_expect_hint(const struct rf_fence_request *request)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_chain.method[i].can & RF_FENCE_CAN_EXPECT)
			rf_method_send(&rf_chain.method[i], request);
}

static void handle_daemon_request(void)
{
	struct rf_fence_request request;
	ssize_t n = recv(RF_FENCE_FD, &request, sizeof(request), MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0)
		rf_chain.daemon_closed = true;
	if (n != (ssize_t)sizeof(request) || request.magic != RF_FENCE_MAGIC ||
	    rf_flusher_handle_request(&request))
		return;
	if (request.verb == RF_FENCE_EXPECT)
		forward_expect_hint(&request);
	else if (request.verb >= RF_FENCE_GRANT && request.verb <= RF_FENCE_MOVE)
		rf_chain_job_start(&request);
}

/* ---- from the methods ---- */

/* To a grant that was only offered, or too late. A newer epoch there ends what is led. */
static void handle_late_reply(struct chain_method *m, struct rf_fence_reply *r)
{
	rf_method_record_reply(m, r);
	if (r->verb != RF_FENCE_GRANT && r->verb != RF_FENCE_EVICT)
		return;
	if (r->verb == RF_FENCE_GRANT)
		m->grant_offered = false;
	if (r->result == RF_FENCE_OK)
		rf_method_mark_verified(m, r->verb, r->epoch);
	else
		rf_method_mark_degraded(m);
	rf_chain_update_hello();
	if (r->result == RF_FENCE_STALE && rf_chain.epoch) {
		r->verb = 0;
		r->id = RF_FENCE_SHUT_ID;
		r->epoch = rf_chain.epoch;
		rf_chain_send_reply(r);
	}
}

/* Who comes back is said anew, even if that changes nothing of what all of them can: a
 * daemon that leads grants its epoch again then. */
static void handle_method_hello(struct chain_method *m, const struct rf_fence_reply *r)
{
	if (!m->hello_received) /* its first word is what its kind can, also when it fails */
		m->can_drain = r->can & RF_FENCE_CAN_DRAIN;
	m->hello_received = true;
	rf_chain.reported_name = NULL;
	m->failed = r->result != RF_FENCE_OK && r->result != RF_FENCE_BUSY;
	m->can = m->failed ? 0 : r->can;
	m->identity = r->identity;
	memcpy(m->unsafe_reason, r->text, sizeof(m->unsafe_reason));
	if (m->failed)
		rf_chain_log_error("%s: %.130s", m->name, r->text);
	rf_chain_update_hello();
}

static void handle_method_exit(unsigned i)
{
	struct chain_method *m = &rf_chain.method[i];

	if (!m->failed) /* else it has said why */
		rf_chain_log_error("the fencer of %s died", m->name);
	close(m->fd);
	m->fd = -1;
	m->granted_epoch = 0;
	m->grant_offered = m->forbids_leading = false;
	rf_method_schedule_restart(m);
	rf_chain_update_hello();
	rf_chain_jobs_fail_method(i);
}

static void handle_method_reply(unsigned i)
{
	struct chain_method *m = &rf_chain.method[i];
	struct rf_fence_reply r;
	struct chain_job *j;
	ssize_t n = recv(m->fd, &r, sizeof(r), MSG_DONTWAIT | MSG_TRUNC);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		handle_method_exit(i);
		return;
	}
	if (n != (ssize_t)sizeof(r) || r.magic != RF_FENCE_MAGIC)
		return;
	r.text[sizeof(r.text) - 1] = 0;
	if (r.verb == 0 && r.id == RF_FENCE_HELLO_ID) {
		handle_method_hello(m, &r);
	} else if (r.verb == 0) {
		m->granted_epoch = 0;
		rf_chain_send_reply(&r); /* shut by itself */
	} else {
		j = rf_chain_job_find(i, &r);
		if (j)
			rf_chain_job_handle_reply(j, i, &r);
		else
			handle_late_reply(m, &r);
	}
}

/* ---- time ---- */

/* It may have another try: at the next claim, or, said now, in what is led. */
static void retry_degraded_method(struct chain_method *m)
{
	m->is_degraded = false;
	rf_chain.reported_name = NULL;
	rf_chain_update_hello();
}

static int get_chain_timeout_ms(void)
{
	uint64_t now = rf_fencer_now_ms(), earliest_ms = UINT64_MAX;

	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb && rf_chain.job[k].deadline_ms < earliest_ms)
			earliest_ms = rf_chain.job[k].deadline_ms;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_method_next_timer_ms(&rf_chain.method[i]) < earliest_ms)
			earliest_ms = rf_method_next_timer_ms(&rf_chain.method[i]);
	if (earliest_ms == UINT64_MAX)
		return -1;
	return earliest_ms > now ? (int)(earliest_ms - now) : 0;
}

static void run_chain_timers(void)
{
	uint64_t now = rf_fencer_now_ms();

	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb && rf_chain.job[k].deadline_ms <= now)
			rf_chain_job_handle_timeout(&rf_chain.job[k]);
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_chain.method[i].restart_at_ms && rf_chain.method[i].restart_at_ms <= now)
			rf_method_restart(&rf_chain.method[i]);
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_chain.method[i].is_degraded &&
		    rf_chain.method[i].degraded_until_ms <= now)
			retry_degraded_method(&rf_chain.method[i]);
}

/* ---- start and end ---- */

static bool parse_ms_param(const char *param, const char *key, uint32_t *to)
{
	size_t n = strlen(key);

	return !strncmp(param, key, n) && sscanf(param + n, "%" SCNu32, to) == 1 && *to;
}

static int parse_chain_params(char *const *params)
{
	struct chain_method *m = NULL;

	memset(&rf_chain, 0, sizeof(rf_chain));
	rf_chain.evict_ms = rf_chain.grant_ms = DEFAULT_TIMEOUT_MS;
	for (; *params; params++) {
		if (!strncmp(*params, "driver=", 7)) {
			if (rf_chain.method_count == METHODS_MAX)
				return -E2BIG;
			m = &rf_chain.method[rf_chain.method_count++];
			m->fd = -1;
			m->can_drain = true; /* until it says otherwise */
			m->argv[0] = "ringfence-fencer";
			m->argv[1] = *params + 7;
			snprintf(m->name, sizeof(m->name), "%s", *params + 7);
		} else if (!m && (parse_ms_param(*params, "evict-ms=", &rf_chain.evict_ms) ||
				  parse_ms_param(*params, "grant-ms=", &rf_chain.grant_ms))) {
			continue;
		} else if (!m || m->arg_count == RF_METHOD_ARGS_MAX) {
			return -EINVAL;
		} else {
			m->argv[2 + m->arg_count++] = *params;
		}
	}
	return rf_chain.method_count ? 0 : -EINVAL;
}

static void poll_chain_sockets(void)
{
	struct pollfd p[METHODS_MAX + 1];
	unsigned i;

	for (i = 0; i < rf_chain.method_count; i++)
		p[i] = (struct pollfd){.fd = rf_chain.method[i].fd, .events = POLLIN};
	p[i] = (struct pollfd){.fd = RF_FENCE_FD, .events = POLLIN};
	if (poll(p, rf_chain.method_count + 1, get_chain_timeout_ms()) > 0) {
		for (i = 0; i < rf_chain.method_count; i++)
			if (p[i].revents)
				handle_method_reply(i);
		if (p[i].revents)
			handle_daemon_request();
	}
	run_chain_timers();
}

int rf_chain_run(char *const *params)
{
	int rc = parse_chain_params(params);

	if (fcntl(RF_FENCE_FD, F_SETFD, FD_CLOEXEC))
		rc = -errno;
	for (unsigned i = 0; i < rf_chain.method_count && !rc; i++)
		rc = rf_method_start(&rf_chain.method[i]);
	if (rc) {
		rf_chain_log_error("driver chain cannot start: %s", rf_error_text(-rc));
		rf_chain_send_failure(-rc);
		return 1;
	}
	while (!rf_chain.daemon_closed)
		poll_chain_sockets();
	rf_methods_stop(rf_chain.method, rf_chain.method_count);
	return 0;
}
