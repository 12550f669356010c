/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the quorum disks, and the requests that the core sends to a fencer (fence.h). A
 * claim takes effect at once. A read of the claim region takes time, returns the state of some
 * moment in between, and can fail. No administrator ever confirms that a host is fenced.
 */
#include <errno.h>
#include <string.h>

#include "world.h"

#define SILENCE_US (15 * SECOND)

struct host hosts[HOSTS_MAX];
struct lease leases[HOSTS_MAX];
static uint64_t last_request_id;

static void start_read(struct campaign *c);

bool is_active(struct host *h)
{
	const struct campaign *c = own_campaign(h);

	return c->phase == OPEN && c->epoch == leases[c->lease].claimed &&
	       h->user_epoch == c->epoch;
}

static bool is_own(const struct campaign *c)
{
	return c->lease == get_lease(c->host);
}

/* Returns true if the event was postponed, because the host is paused. */
static bool postpone(const struct host *h, event_fn *what, void *who, uint64_t arg)
{
	if (h->frozen_until > now)
		schedule_event(h->frozen_until - now, what, who, arg);
	return h->frozen_until > now;
}

static void send_request(struct campaign *c, uint32_t verb, uint64_t value)
{
	const struct rf_fence_request q = {.magic = RF_FENCE_MAGIC,
					   .verb = verb,
					   .id = ++last_request_id,
					   .epoch = c->epoch,
					   .evidence = value,
					   .node = c->host->number + 1,
					   .volume = c->lease};

	if (verb != RF_FENCE_CONFIRM) {
		c->request = q.id;
		c->requested_at = now;
	}
	fencer_submit(c->host, &q);
}

static void send_evict(struct campaign *c)
{
	const bool is_quiet = is_pool && !hosts[c->lease].shows_open;

	if (leases[c->lease].drained + 1 == c->epoch)
		c->evidence |= RF_FENCE_DRAINED;
	send_request(c, RF_FENCE_EVICT, c->evidence | (is_quiet ? RF_FENCE_QUIET : 0));
	c->evidence &= ~(uint64_t)RF_FENCE_FIRST;
}

static void set_idle(struct campaign *c)
{
	c->phase = IDLE;
	c->request = c->read_at = 0;
	c->turn++;
}

static void claim(struct campaign *c)
{
	struct lease *l = &leases[c->lease];

	c->epoch = ++l->claimed;
	c->phase = EVICTING;
	c->failures = 0;
	c->claimed_at = c->renewed_at = now;
	c->evidence = RF_FENCE_FIRST | l->opened << RF_FENCE_OPENED_SHIFT |
		      (l->opened + 1 == c->epoch ? RF_FENCE_FOLLOWS : 0);
	trace("host %u: claims epoch %lu of lease %u", c->host->number + 1,
	      (unsigned long)c->epoch, c->lease + 1);
	if (is_own(c))
		before_admission(c->host);
	send_evict(c);
}

/* A daemon campaigns even if a program of its last epoch has escaped the stop. */
void supersede(struct host *h, const struct host *victim)
{
	struct campaign *c = &h->campaign[get_lease(victim)];

	if (h->is_off || h->is_old || h->frozen_until > now || c->phase != IDLE)
		return;
	if (!is_pool || (h != victim && own_campaign(h)->phase == OPEN))
		claim(c);
}

static void stop_programs(void *host, uint64_t epoch)
{
	struct host *h = host;

	if (h->user_epoch != epoch || postpone(h, stop_programs, h, epoch))
		return;
	trace("host %u: its programs have stopped", h->number + 1);
	h->user_epoch = 0;
}

/* The programs continue to write for some time after the REVOKE (rule GATE_FIRST). */
void end_lease(struct host *h)
{
	struct campaign *own = own_campaign(h);

	if (own->phase == IDLE || own->phase == ENDING)
		return;
	trace("host %u: ends epoch %lu", h->number + 1, (unsigned long)own->epoch);
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		set_idle(&h->campaign[i]);
	own->phase = ENDING;
	if (h->user_epoch)
		schedule_event(draw_time(MS, faults_have_ended ? 100 * MS : 3 * SECOND),
			       stop_programs, h, h->user_epoch);
	send_request(own, RF_FENCE_REVOKE, 0);
}

static void open_epoch(struct campaign *c)
{
	struct lease *l = &leases[c->lease];

	trace("host %u: opens epoch %lu of lease %u", c->host->number + 1,
	      (unsigned long)c->epoch, c->lease + 1);
	l->opened = c->epoch > l->opened ? c->epoch : l->opened;
	oracle_exclude(c->lease, c->epoch);
	if (is_own(c)) {
		c->phase = OPEN;
		c->host->opened_epoch = c->epoch;
	} else {
		set_idle(c);
	}
}

static void on_superseded(void *campaign, uint64_t turn)
{
	struct campaign *c = campaign;

	if (c->turn != turn || postpone(c->host, on_superseded, c, turn))
		return;
	if (is_own(c))
		end_lease(c->host);
	else
		set_idle(c);
}

static void on_confirmed(void *campaign, uint64_t turn)
{
	struct campaign *c = campaign;

	if (c->turn != turn || postpone(c->host, on_confirmed, c, turn))
		return;
	c->renewed_at = c->read_at;
	c->read_at = 0;
	if (c->phase == PROVED && c->renewed_at >= c->proved_at)
		open_epoch(c);
	else if (c->phase == PROVED)
		start_read(c);
	if (c->phase == EVICTING && !c->request)
		send_evict(c);
	if (c->phase != OPEN)
		return;
	send_request(c, RF_FENCE_CONFIRM, c->renewed_at * 1000);
	if (!c->request)
		send_request(c, RF_FENCE_GRANT, (c->renewed_at + mix.lease_us) * 1000);
}

static void on_disk_read(void *campaign, uint64_t turn)
{
	struct campaign *c = campaign;

	if (c->turn != turn)
		return;
	if (c->host->unreadable_until > now)
		c->read_at = 0;
	else
		schedule_event(draw_time(50, mix.read_us),
			       leases[c->lease].claimed > c->epoch ? on_superseded
								   : on_confirmed,
			       c, turn);
}

static void start_read(struct campaign *c)
{
	if (c->read_at)
		return;
	c->read_at = now;
	schedule_event(draw_time(50, mix.read_us), on_disk_read, c, c->turn);
}

/* The daemon replaces the fencer of a pool that hangs, and gives up a volume. */
static void check_silence(const struct campaign *c)
{
	if (!c->request || now - c->requested_at < SILENCE_US)
		return;
	if (is_settled)
		report_violation("the fencer of host %u does not reply", c->host->number + 1);
	else if (is_pool)
		fencer_restart(c->host, 0);
	else
		end_lease(c->host);
}

static void on_heartbeat(void *host, uint64_t boots)
{
	struct host *h = host;
	struct campaign *own = own_campaign(h);

	if (h->boots != boots || h->is_old || postpone(h, on_heartbeat, h, boots))
		return;
	schedule_event(HEARTBEAT_US, on_heartbeat, h, boots);
	/* A host lease survives its expiry until another host claims it. */
	if (!is_pool && own->phase == OPEN && now > own->renewed_at + mix.lease_us)
		end_lease(h);
	if (own->phase == ENDING && !own->request)
		send_request(own, RF_FENCE_REVOKE, 0);
	if (is_pool && own->phase == IDLE && !h->stays_out && (faults_have_ended || one_in(3)))
		claim(own);
	for (struct campaign *c = h->campaign; c < h->campaign + HOSTS_MAX; c++) {
		check_silence(c);
		if (c->phase != IDLE && c->phase != ENDING)
			start_read(c);
	}
}

/* Follows rf_evidence_is_drained(). An epoch that was never opened passes the evidence on. */
static void record_drain(const struct campaign *c)
{
	struct lease *l = &leases[c->lease];

	if ((!is_pool && mix.gate != GATE_DEADLINE) || l->drained > c->epoch ||
	    (c->host->opened_epoch != c->epoch && l->drained + 1 != c->epoch))
		return;
	l->drained = c->epoch;
	if (!c->host->misses_failure)
		oracle_exclude(c->lease, c->epoch + 1);
}

static void on_retry_timer(void *campaign, uint64_t turn)
{
	struct campaign *c = campaign;

	if (c->turn == turn && c->phase == EVICTING && !c->request &&
	    !postpone(c->host, on_retry_timer, c, turn))
		send_evict(c);
}

/* After the first second, the heartbeat repeats the request. */
static void handle_failed_eviction(struct campaign *c, int error)
{
	c->failures = rf_fence_is_waiting(error) ? 0 : c->failures + 1;
	if (!is_pool && c->failures == 2)
		end_lease(c->host);
	else if (!c->failures && now - c->claimed_at < SECOND)
		schedule_event(2 * MS + (now - c->claimed_at) / 4, on_retry_timer, c, c->turn);
}

static void handle_success(struct campaign *c, const struct rf_fence_reply *r)
{
	const uint32_t verb = r->verb;
	struct host *h = c->host;

	if (verb == RF_FENCE_EVICT) {
		c->phase = PROVED;
		c->proved_at = now;
		/* The slot shows the gate as open before the next read (rule OPEN_BEFORE). */
		h->shows_open |= is_own(c);
		start_read(c);
	} else if (verb == RF_FENCE_GRANT && !h->user_epoch) {
		h->user_epoch = c->epoch;
		/* The script that starts a service loads its linear map. */
		if (mix.gate == GATE_MAP) {
			h->gate_epoch = c->epoch;
			h->gate_deadline = NEVER;
		}
		writers_wake(h);
	} else if (verb == RF_FENCE_REVOKE) {
		if (r->result == RF_FENCE_OK && !r->error)
			record_drain(c);
		h->shows_open = false;
		set_idle(c);
	}
}

void daemon_handle_reply(struct host *h, const struct rf_fence_reply *r)
{
	struct campaign *c = h->campaign;

	if (!r->verb) {
		if (r->id == RF_FENCE_SHUT_ID &&
		    (r->result == RF_FENCE_STALE || r->epoch == own_campaign(h)->epoch))
			end_lease(h);
		return;
	}
	while (c->request != r->id)
		if (++c == h->campaign + HOSTS_MAX)
			return;
	c->request = 0;
	if (r->result == RF_FENCE_OK ||
	    (r->result == RF_FENCE_STALE && r->verb == RF_FENCE_REVOKE))
		handle_success(c, r);
	else if (r->result == RF_FENCE_STALE)
		on_superseded(c, c->turn);
	else if (r->verb == RF_FENCE_EVICT)
		handle_failed_eviction(c, r->error);
	else if (r->verb == RF_FENCE_GRANT && h->user_epoch != c->epoch)
		end_lease(h); /* The core repeats only a renewal. */
}

void daemon_lose_requests(struct host *h)
{
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		h->campaign[i].request = 0;
}

void daemon_kill(struct host *h)
{
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		set_idle(&h->campaign[i]);
}

void daemon_crash(struct host *h)
{
	if (mix.gate == GATE_NONE || h->is_off)
		return;
	trace("host %u: its daemon crashes", h->number + 1);
	daemon_kill(h);
	fencer_restart(h, 0);
	schedule_event(draw_time(SECOND, 10 * SECOND), stop_programs, h, h->user_epoch);
}

void daemon_start(struct host *h)
{
	h->shows_open = false;
	schedule_event(rng_below(&sim_rng, HEARTBEAT_US), on_heartbeat, h, h->boots);
}

void daemons_begin(void)
{
	last_request_id = RF_FENCE_SHUT_ID;
	memset(leases, 0, sizeof(leases));
	memset(hosts, 0, sizeof(hosts));
	for_each_host (h) {
		h->number = (unsigned)(h - hosts);
		for (unsigned i = 0; i < HOSTS_MAX; i++)
			h->campaign[i] = (struct campaign){.host = h, .lease = i};
		paths_begin(h);
		fencer_start(h);
		daemon_start(h);
	}
}
