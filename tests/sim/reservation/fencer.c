/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the real driver in a fiber. This file replaces the main loop of fence/fencer/main.c. */
#include <stdio.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "world.h"

#define REQUESTS_MAX (sizeof(hosts->requests) / sizeof(*hosts->requests))

static const struct rf_driver *const driver = &rf_driver_reservation;
static struct fiber fencers[HOSTS_MAX];

bool rf_fencer_has_urgent_request(void)
{
	const struct host *h = running->host;

	for (unsigned i = 0; i < h->request_count; i++)
		if (h->requests[i].verb == RF_FENCE_REVOKE)
			return true;
	return h->is_stopping;
}

bool rf_fencer_has_request(void)
{
	return running->host->request_count;
}

/* Wakes the fencer only if it is idle, because another wakeup would interrupt a command. */
void fencer_wake(struct host *h)
{
	if (h->waits)
		fiber_wake(&fencers[h->number], fencers[h->number].run_id, 0);
	h->waits = false;
}

static void on_fencer_timer(void *who, uint64_t at)
{
	struct host *h = who;

	if (h->timer_at == at)
		fencer_wake(h);
}

void fencer_set_timer(struct host *h, uint64_t us)
{
	h->timer_at = us ? now + us : NEVER;
	if (us)
		schedule_event(us, on_fencer_timer, h, h->timer_at);
}

void fencer_submit(struct host *h, const struct rf_fence_request *q)
{
	if (q->verb == RF_FENCE_CONFIRM && h->request_count >= REQUESTS_MAX / 4)
		return;
	/* The daemon replaces a fencer that has stopped reading its requests. */
	if (h->request_count == REQUESTS_MAX) {
		schedule_event(0, fencer_restart, h, 0);
		return;
	}
	h->requests[h->request_count++] = *q;
	fencer_wake(h);
}

static void forward_event(struct host *h)
{
	struct rf_fence_reply r = {.id = RF_FENCE_SHUT_ID};

	if (!driver->read_event(h->state, &r))
		return;
	trace("host %u: event: %s", h->number + 1, r.text);
	daemon_handle_reply(h, &r);
}

static void serve_status(struct host *h, const struct rf_fence_request *q)
{
	char text[RF_FENCE_TEXT_BYTES] = "";

	h->status = (struct rf_fence_reply){.result = RF_FENCE_FAILED};
	driver->serve(h->state, q, &h->status);
	h->can = driver->get_caps(h->state, text, sizeof(text));
}

static void serve_request(struct host *h, const struct rf_fence_request *q)
{
	struct rf_fence_reply r = {
		.verb = q->verb, .id = q->id, .epoch = q->epoch, .result = RF_FENCE_FAILED};

	driver->serve(h->state, q, &r);
	if (mix.other_luns_us && q->verb == RF_FENCE_EVICT)
		fiber_sleep(draw_time(1, mix.other_luns_us));
	if (q->verb != RF_FENCE_GRANT || r.result != RF_FENCE_OK)
		trace("host %u: lease %u verb %u epoch %lu evidence %lx: result %u %s",
		      h->number + 1, q->volume + 1, q->verb, (unsigned long)q->epoch,
		      q->verb == RF_FENCE_EVICT ? (unsigned long)q->evidence : 0, r.result,
		      r.text);
	daemon_handle_reply(h, &r);
}

static void serve_next_request(struct host *h)
{
	const struct rf_fence_request q = h->requests[0];

	memmove(h->requests, h->requests + 1, --h->request_count * sizeof(q));
	if (q.verb == RF_FENCE_CONFIRM)
		driver->confirm(h->state, &q);
	else if (q.verb == RF_FENCE_STATUS)
		serve_status(h, &q);
	else
		serve_request(h, &q);
}

static void run_fencer(void *who)
{
	static char *const gates[] = {[GATE_MAP] = "map=data", [GATE_DEADLINE] = "name=data"};
	struct host *h = who;
	const struct {
		const char *key;
		unsigned value;
	} numbers[] = {{"volume", get_lease(h)},
		       {"node", h->number + 1},
		       {"grace-ms", mix.grace_ms},
		       {"check-ms", mix.check_ms},
		       {"abort-ms", mix.abort_ms}};
	enum { COUNT = sizeof(numbers) / sizeof(*numbers) };
	char *params[COUNT + 4] = {"device=/dev/mapper/data", "area=" AREA_ID};
	char text[COUNT][32], err[RF_FENCE_TEXT_BYTES] = "";

	for (unsigned i = 0; i < COUNT; i++) {
		snprintf(text[i], sizeof(text[i]), "%s=%u", numbers[i].key, numbers[i].value);
		params[2 + i] = text[i];
	}
	params[2 + COUNT] = is_pool ? "pool=1" : gates[mix.gate];
	if (driver->start(&h->state, params, err, sizeof(err))) {
		report_violation("the fencer does not start: %s", err);
		return;
	}
	driver->begin(h->state);
	while (!h->is_stopping) {
		if (h->request_count) {
			serve_next_request(h);
		} else if (h->timer_at <= now || h->has_new_disk) {
			forward_event(h);
		} else {
			h->waits = true;
			fiber_wait();
		}
	}
	driver->stop(h->state);
	schedule_event(0, fencer_restart, h, 0);
}

void fencer_start(struct host *h)
{
	h->timer_at = NEVER;
	fiber_start(&fencers[h->number], h, run_fencer, h);
}

void fencer_kill(struct host *h)
{
	fiber_end(&fencers[h->number]);
	workers_kill(h);
	kernel_reap(h);
	guard_exits(h);
	h->state = NULL;
	h->waits = h->is_stopping = h->has_new_disk = false;
	h->request_count = h->dies_in = 0;
	h->paused_until = 0;
}

void fencer_restart(void *host, uint64_t arg)
{
	struct host *h = host;

	(void)arg;
	if (h->is_off || h->is_old)
		return;
	trace("host %u: its fencer is restarted", h->number + 1);
	fencer_kill(h);
	daemon_lose_requests(h);
	fencer_start(h);
}

void fencer_stop(struct host *h)
{
	if (h->is_off)
		return;
	trace("host %u: its daemon exits", h->number + 1);
	h->is_stopping = true;
	fencer_wake(h);
	end_lease(h);
}
