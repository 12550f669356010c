/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One leadership over several devices; see multi_device.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "multi_device.h"
#include "ringfence/error.h"

#define PARAMS_MAX 64u
#define DEVICE "device="
#define CAN_BITS ((1u << RF_FENCE_HOLDS_SHIFT) - 1)

struct device {
	void *state;
	char *params[PARAMS_MAX + 2];
	char position[24];
};

struct devices {
	const struct rf_driver *one;
	unsigned count;
	struct device device[RF_DEVICES_MAX];
	uint64_t granted; /* the epoch that all have been opened for; 0 = none */
	int events;       /* those of several devices in one descriptor */
};

/* ---- parameters ---- */

static bool is_device(const char *param)
{
	return !strncmp(param, DEVICE, strlen(DEVICE));
}

/* At least one: that there is none, the driver says itself. 0: too many, and that is said. */
static unsigned count_devices(char *const *params, char *err, size_t err_bytes)
{
	unsigned count = 0, all = 0;

	for (; params[all]; all++)
		count += is_device(params[all]);
	if (count <= RF_DEVICES_MAX && all <= PARAMS_MAX)
		return count ? count : 1;
	snprintf(err, err_bytes, "more than %u devices or %u parameters", RF_DEVICES_MAX,
		 PARAMS_MAX);
	return 0;
}

/* All but the other devices. */
static char *const *params_of(struct device *d, unsigned i, char *const *params)
{
	unsigned n = 0, seen = 0;

	for (; *params; params++)
		if (!is_device(*params) || seen++ == i)
			d->params[n++] = *params;
	snprintf(d->position, sizeof(d->position), "position=%u", i + 1);
	d->params[n++] = d->position;
	d->params[n] = NULL;
	return d->params;
}

int rf_devices_order(int (*order)(char *const *params, struct rf_fence_reply *reply),
		     char *const *params, struct rf_fence_reply *reply)
{
	unsigned count = count_devices(params, reply->text, sizeof(reply->text));
	int rc = count ? 0 : -EINVAL;
	struct device d;

	for (unsigned i = 0; i < count && !rc; i++) {
		if (i)
			puts(reply->text);
		rc = order(params_of(&d, i, params), reply);
	}
	return rc;
}

/* ---- beginning and end ---- */

static int listen_to_all(struct devices *all, char *err, size_t err_bytes)
{
	int rc;

	all->events = epoll_create1(EPOLL_CLOEXEC);
	rc = all->events < 0 ? -errno : 0;
	for (unsigned i = 0; i < all->count && !rc; i++) {
		struct epoll_event in = {.events = EPOLLIN, .data.u32 = i};

		if (epoll_ctl(all->events, EPOLL_CTL_ADD,
			      all->one->event_fd(all->device[i].state), &in))
			rc = -errno;
	}
	if (rc)
		snprintf(err, err_bytes, "cannot wait for events of its devices: %s",
			 rf_error_text(-rc));
	return rc;
}

int rf_devices_start(const struct rf_driver *one, void **state, char *const *params, char *err,
		     size_t err_bytes)
{
	unsigned count = count_devices(params, err, err_bytes);
	struct devices *all = calloc(1, sizeof(*all));
	int rc = count ? 0 : -EINVAL;

	if (!all)
		return -ENOMEM;
	all->one = one;
	all->events = -1;
	while (all->count < count && !rc) {
		struct device *d = &all->device[all->count];

		rc = one->start(&d->state, params_of(d, all->count, params), err, err_bytes);
		all->count += !rc;
	}
	if (!rc && count > 1)
		rc = listen_to_all(all, err, err_bytes);
	if (rc)
		rf_devices_stop(all);
	else
		*state = all;
	return rc;
}

void rf_devices_begin(void *state)
{
	struct devices *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->one->begin(all->device[i].state);
}

void rf_devices_stop(void *state)
{
	struct devices *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->one->stop(all->device[i].state);
	if (all->events >= 0)
		close(all->events);
	free(all);
}

/* A driver is of use on a device or it is not. Others wait for as long as the slowest device
 * may hold a write (rule HELD). */
uint32_t rf_devices_able(void *state, char *text, size_t bytes)
{
	struct devices *all = state;
	uint32_t bits = 0, holds_s = 0;

	for (unsigned i = 0; i < all->count; i++) {
		char said[RF_FENCE_TEXT_BYTES] = "";
		uint32_t can = all->one->able(all->device[i].state, said, sizeof(said));
		bool is_slowest = RF_FENCE_HOLDS_S(can) > holds_s;

		if (is_slowest)
			holds_s = RF_FENCE_HOLDS_S(can);
		if (!can ||
		    (!(bits & RF_FENCE_UNSAFE) && (is_slowest || can & RF_FENCE_UNSAFE)))
			snprintf(text, bytes, "%s", said);
		if (!can)
			return 0;
		bits |= can & CAN_BITS;
	}
	return bits | holds_s << RF_FENCE_HOLDS_SHIFT;
}

/* ---- requests ---- */

static void tell_of(const struct devices *all, unsigned i, const struct rf_fence_reply *r,
		    struct rf_fence_reply *reply)
{
	reply->result = r->result;
	reply->error = r->error;
	reply->epoch = r->epoch;
	if (all->count > 1)
		rf_reply_text(reply, "device %u of %u: %s", i + 1, all->count, r->text);
	else
		rf_reply_text(reply, "%s", r->text);
}

/*
 * The answer that weighs most is that of all. STALE to a revoke counts as a proof, so there it
 * must not cover a device that has none. The errors of rf_forbids_leading() must reach a
 * chain, which would else lead with its next fence.
 */
static unsigned weight(uint32_t verb, const struct rf_fence_reply *r)
{
	if (r->result == RF_FENCE_OK)
		return 0;
	if (r->result == RF_FENCE_STALE)
		return verb == RF_FENCE_REVOKE ? 1 : 4;
	return rf_forbids_leading(r->error) ? 3 : 2;
}

static void ask(struct devices *all, unsigned i, const struct rf_fence_request *q,
		struct rf_fence_reply *reply)
{
	struct rf_fence_reply r = {.epoch = q->epoch, .result = RF_FENCE_FAILED};

	all->one->serve(all->device[i].state, q, &r);
	if (!i || weight(q->verb, &r) > weight(q->verb, reply))
		tell_of(all, i, &r, reply);
	if (q->verb == RF_FENCE_STATUS && r.epoch < reply->epoch)
		reply->epoch = r.epoch; /* An epoch counts only if every device has it. */
	if (__builtin_add_overflow(reply->in_flight, r.in_flight, &reply->in_flight))
		reply->in_flight = UINT32_MAX;
	reply->admitted += r.admitted;
	reply->refused += r.refused;
	for (unsigned k = 0; k < RF_FENCE_REFUSED_COUNT; k++)
		reply->refused_by[k] += r.refused_by[k];
}

/* What the data passes through opens for all devices, or is shut again. */
static void open_all(struct devices *all, const struct rf_fence_request *q,
		     struct rf_fence_reply *reply)
{
	struct rf_fence_request back = *q;
	struct rf_fence_reply unheard = {
		0}; /* the daemon revokes for itself, to have a proof */
	unsigned opened;

	for (opened = 0; opened < all->count; opened++) {
		ask(all, opened, q, reply);
		if (reply->result != RF_FENCE_OK)
			break;
	}
	all->granted = opened == all->count ? q->epoch : 0;
	back.verb = RF_FENCE_REVOKE;
	for (unsigned i = 0; i < opened && !all->granted; i++)
		ask(all, i, &back, &unheard);
}

bool rf_devices_prepare(void *state, const struct rf_fence_request *q)
{
	struct devices *all = state;

	for (unsigned i = 0; all->one->prepare && i < all->count; i++)
		if (!all->one->prepare(all->device[i].state, q))
			return false;
	return true;
}

/* A device that fails does not keep the others from being shut, renewed, or taken from an
 * older epoch. Who is stale at one takes no further. */
void rf_devices_serve(void *state, const struct rf_fence_request *q,
		      struct rf_fence_reply *reply)
{
	struct devices *all = state;

	if (q->verb == RF_FENCE_GRANT && q->epoch != all->granted &&
	    all->one->can & RF_FENCE_CAN_DRAIN) {
		open_all(all, q, reply);
		return;
	}
	if (q->verb == RF_FENCE_REVOKE)
		all->granted = 0;
	if (all->count > 1)
		rf_devices_prepare(all, q);
	for (unsigned i = 0; i < all->count; i++) {
		ask(all, i, q, reply);
		if (reply->result == RF_FENCE_STALE && q->verb != RF_FENCE_REVOKE)
			return;
	}
}

/* ---- events ---- */

int rf_devices_event_fd(void *state)
{
	struct devices *all = state;

	return all->count > 1 ? all->events : all->one->event_fd(all->device[0].state);
}

/* One at a time, in turns (epoll_wait(2)): a request does not wait for looks at all of them. */
bool rf_devices_event(void *state, struct rf_fence_reply *reply)
{
	struct devices *all = state;
	struct rf_fence_reply r;
	struct epoll_event e = {0};

	if (all->count > 1 && epoll_wait(all->events, &e, 1, 0) != 1)
		return false;
	if (!all->one->event(all->device[e.data.u32].state, reply))
		return false;
	r = *reply;
	tell_of(all, e.data.u32, &r, reply);
	return true;
}
