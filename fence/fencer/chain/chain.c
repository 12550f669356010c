/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Combines several fences for one volume into a chain:
 *
 *     ringfence-fencer chain [evict-ms=N] [grant-ms=N] driver=NAME KEY=VALUE... driver=...
 *
 * The daemon uses it for `fence = reservation, gate`. Every fence of a chain must work, and
 * none replaces another. Each fence, called a method in this code, runs in its own fencer
 * process, so a hung reservation does not delay the closing of the gate. The chain never
 * blocks. It forwards the daemon's requests as follows:
 * - EVICT (fence the previous leader) goes to the fences that can evict.
 * - GRANT (allow this node's writes) goes to the fences in order, and the first failure fails
 *   it. The gate therefore opens only after the reservation has accepted the epoch. A fence
 *   that enforces no lease deadline gets no renewals while it holds the epoch.
 * - REVOKE (block this node's writes) goes to all fences at once. It succeeds when every fence
 *   that can drain, which means wait for its writes in flight, has drained.
 * - If any fence replies STALE (a newer epoch exists), the chain replies STALE.
 *
 * The chain refuses EVICT and GRANT while a fence is starting or has failed, and while this
 * host's gate may have writes of an older epoch in flight.
 *
 * If a fence exits or reports that it is unusable, the chain reports itself as failed in a
 * capability message (HELLO). A fence that exited is restarted with increasing delays, and
 * must accept the current epoch before the gate is renewed again.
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
#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/cache/flusher.h"
#include "fence/fencer/driver.h"
#include "job.h"

/*
 * DEFAULT_TIMEOUT_MS is the default time limit for one EVICT or GRANT request, in total for all
 * fences of the volume.
 */
#define DEFAULT_TIMEOUT_MS 3000u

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

/*
 * Handle the capability message (HELLO) of one fence, and always send the daemon a new HELLO. A
 * leading daemon responds by repeating its GRANT request, which a restarted fence needs to
 * learn the epoch.
 */
static void handle_method_hello(struct chain_method *m, const struct rf_fence_reply *r)
{
	/*
	 * Record whether this fence can wait for its writes in flight. Use only the fence's
	 * first capability message (HELLO), because that message lists everything that the
	 * driver supports, even if the driver failed to start.
	 */
	if (!m->hello_received)
		m->can_drain = r->can & RF_FENCE_CAN_DRAIN;
	m->hello_received = true;
	m->failed = r->result != RF_FENCE_OK && r->result != RF_FENCE_BUSY;
	m->can = r->can ?: m->can;
	m->identity = r->identity;
	memcpy(m->reason, r->text, sizeof(m->reason));
	if (m->failed) {
		m->granted_epoch = 0;
		fprintf(stderr, "ringfence-fencer: chain: %s: %s\n", m->name, m->reason);
	}
	rf_chain_send_hello();
}

static void handle_method_exit(unsigned i)
{
	struct chain_method *m = &rf_chain.method[i];

	/* Keep the reason if this process has already reported why it failed. */
	if (!m->failed || !m->hello_received) {
		snprintf(m->reason, sizeof(m->reason),
			 "The fencer process exited unexpectedly");
		fprintf(stderr, "ringfence-fencer: chain: %s: %s\n", m->name, m->reason);
	}
	close(m->fd);
	m->fd = -1;
	m->failed = true;
	m->granted_epoch = 0;
	rf_method_schedule_restart(m);
	rf_chain_send_hello();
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
		/*
		 * The fence reports that it has started to block writes without being asked,
		 * for example because the lease expired. Forward the report to the daemon.
		 */
		rf_chain_send_reply(&r);
	} else {
		/* A reply after the timeout can still confirm that the gate has drained. */
		rf_method_record_reply(m, &r);
		j = rf_chain_job_find(i, &r);
		if (j)
			rf_chain_job_handle_reply(j, i, &r);
	}
}

static int get_chain_timeout_ms(void)
{
	uint64_t now = rf_fencer_now_ms(), earliest_ms = UINT64_MAX;

	for (unsigned k = 0; k < JOBS_MAX; k++)
		if (rf_chain.job[k].request.verb && rf_chain.job[k].deadline_ms < earliest_ms)
			earliest_ms = rf_chain.job[k].deadline_ms;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_chain.method[i].restart_at_ms &&
		    rf_chain.method[i].restart_at_ms < earliest_ms)
			earliest_ms = rf_chain.method[i].restart_at_ms;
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
}

static bool parse_ms_param(const char *param, const char *key, uint32_t *to)
{
	size_t n = strlen(key);

	return !strncmp(param, key, n) && strlen(param + n) <= 9 &&
	       !param[n + strspn(param + n, "0123456789")] &&
	       sscanf(param + n, "%" SCNu32, to) == 1 && *to;
}

/* Return the method whose driver has the RF_CAP_* bit `cap`, or NULL. */
static struct chain_method *find_method_with(uint32_t cap)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct rf_driver_facts *f = rf_driver_facts(rf_chain.method[i].name);

		if (f && rf_fencer_has(f->can, cap))
			return &rf_chain.method[i];
	}
	return NULL;
}

/* Keep the gate from warning about late writes that a reservation rejects. */
static void announce_reservation_to_gate(void)
{
	struct chain_method *gate = find_method_with(RF_CAP_MAPS_DEVICE);

	if (gate && find_method_with(RF_CAP_RESERVES_DEVICE) &&
	    gate->arg_count < RF_METHOD_ARGS_MAX)
		gate->argv[2 + gate->arg_count++] = "reserved=1";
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
			/*
			 * Until the fence reports its capabilities, assume that it can drain
			 * writes, so that a REVOKE request waits for it.
			 */
			m->can_drain = true;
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
	announce_reservation_to_gate();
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
		rf_chain_send_start_failure(-rc);
		return 1;
	}
	while (!rf_chain.daemon_closed)
		poll_chain_sockets();
	rf_methods_stop(rf_chain.method, rf_chain.method_count);
	return 0;
}
