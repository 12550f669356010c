/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences all devices of a volume together, so that the volume's leader can write to all of
 * them. See multi_device.h.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "multi_device.h"
#include "ringfence/error.h"

#define PARAMS_MAX 64u
#define DEVICE_PARAM "device="
#define CAPABILITY_MASK ((1u << RF_FENCE_HOLDS_SHIFT) - 1)

struct device_instance {
	void *state;
	char *params[PARAMS_MAX + 2];
	char position[24];
};

struct multi_device {
	const struct rf_driver *driver;
	unsigned count;
	struct device_instance device[RF_DEVICES_MAX];
	/*
	 * `granted_epoch` is the epoch for which every device of the volume accepts writes, or
	 * 0 if any device does not.
	 */
	uint64_t granted_epoch;
	/* This epoll descriptor combines the event descriptors of all devices. */
	int epoll_fd;
};

static bool is_device_param(const char *param)
{
	return !strncmp(param, DEVICE_PARAM, strlen(DEVICE_PARAM));
}

/*
 * Return the number of driver instances to start, which is one for each device= parameter.
 * Without such a parameter, return 1, so that the driver itself reports the error. If there are
 * too many parameters, return 0 with a message in `err`.
 */
static unsigned count_devices(char *const *params, char *err, size_t err_bytes)
{
	unsigned count = 0, all = 0;

	for (; params[all]; all++)
		count += is_device_param(params[all]);
	if (count <= RF_DEVICES_MAX && all <= PARAMS_MAX)
		return count ? count : 1;
	snprintf(err, err_bytes,
		 "Too many arguments: the fencer accepts at most %u devices and %u parameters",
		 RF_DEVICES_MAX, PARAMS_MAX);
	return 0;
}

/*
 * Build the parameter list for the fence driver instance that handles device `i` of the volume.
 * Copy `params` without the device= entries of the other devices. Add position=N, where N is
 * the device's number in the volume, starting at 1.
 */
static char *const *build_device_params(struct device_instance *d, unsigned i,
					char *const *params)
{
	unsigned n = 0, seen = 0;

	for (; *params; params++)
		if (!is_device_param(*params) || seen++ == i)
			d->params[n++] = *params;
	snprintf(d->position, sizeof(d->position), "position=%u", i + 1);
	d->params[n++] = d->position;
	d->params[n] = NULL;
	return d->params;
}

int rf_multi_device_run_command(int (*command)(char *const *params,
					       struct rf_fence_reply *reply),
				char *const *params, struct rf_fence_reply *reply)
{
	unsigned count = count_devices(params, reply->text, sizeof(reply->text));
	int rc = count ? 0 : -EINVAL;
	struct device_instance d;

	for (unsigned i = 0; i < count && !rc; i++) {
		if (i)
			puts(reply->text);
		rc = command(build_device_params(&d, i, params), reply);
	}
	return rc;
}

static int create_device_epoll(struct multi_device *all, char *err, size_t err_bytes)
{
	int rc;

	all->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	rc = all->epoll_fd < 0 ? -errno : 0;
	for (unsigned i = 0; i < all->count && !rc; i++) {
		struct epoll_event in = {.events = EPOLLIN, .data.u32 = i};

		if (epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD,
			      all->driver->event_fd(all->device[i].state), &in))
			rc = -errno;
	}
	if (rc)
		snprintf(err, err_bytes,
			 "Failed to set up event polling for the volume's devices: %s",
			 rf_error_text(-rc));
	return rc;
}

int rf_multi_device_start(const struct rf_driver *driver, void **state, char *const *params,
			  char *err, size_t err_bytes)
{
	unsigned count = count_devices(params, err, err_bytes);
	struct multi_device *all = calloc(1, sizeof(*all));
	int rc = count ? 0 : -EINVAL;

	if (!all)
		return -ENOMEM;
	all->driver = driver;
	all->epoll_fd = -1;
	while (all->count < count && !rc) {
		struct device_instance *d = &all->device[all->count];

		rc = driver->start(&d->state, build_device_params(d, all->count, params), err,
				   err_bytes);
		all->count += !rc;
	}
	if (!rc && count > 1)
		rc = create_device_epoll(all, err, err_bytes);
	if (rc)
		rf_multi_device_stop(all);
	else
		*state = all;
	return rc;
}

void rf_multi_device_begin(void *state)
{
	struct multi_device *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->driver->begin(all->device[i].state);
}

void rf_multi_device_maintain(void *state)
{
	struct multi_device *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->driver->maintain(all->device[i].state);
}

void rf_multi_device_stop(void *state)
{
	struct multi_device *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->driver->stop(all->device[i].state);
	if (all->epoll_fd >= 0)
		close(all->epoll_fd);
	free(all);
}

/*
 * Return the combined capabilities of all devices, or 0 if any device is unusable. The maximum
 * in-flight time is that of the slowest device (rule HELD).
 */
uint32_t rf_multi_device_get_caps(void *state, char *text, size_t bytes)
{
	struct multi_device *all = state;
	uint32_t bits = 0, holds_s = 0;

	for (unsigned i = 0; i < all->count; i++) {
		char device_text[RF_FENCE_TEXT_BYTES] = "";
		uint32_t can = all->driver->get_caps(all->device[i].state, device_text,
						     sizeof(device_text));
		bool is_slowest = RF_FENCE_HOLDS_S(can) > holds_s;

		if (is_slowest)
			holds_s = RF_FENCE_HOLDS_S(can);
		if (!can ||
		    (!(bits & RF_FENCE_UNSAFE) && (is_slowest || can & RF_FENCE_UNSAFE)))
			snprintf(text, bytes, "%s", device_text);
		if (!can)
			return 0;
		bits |= can & CAPABILITY_MASK;
	}
	return bits | holds_s << RF_FENCE_HOLDS_SHIFT;
}

static void copy_device_reply(const struct multi_device *all, unsigned i,
			      const struct rf_fence_reply *r, struct rf_fence_reply *reply)
{
	reply->result = r->result;
	reply->error = r->error;
	reply->epoch = r->epoch;
	if (all->count > 1)
		rf_reply_set_text(reply, "device %u of %u: %s", i + 1, all->count, r->text);
	else
		rf_reply_set_text(reply, "%s", r->text);
}

/*
 * Rank the reply of one device. The reply with the highest rank is sent to the daemon for the
 * whole volume. From highest to lowest, the ranks are:
 * - STALE (a newer epoch exists), for any request but REVOKE
 * - an error that forbids this node to lead with any fence (rf_error_forbids_leading())
 * - any other error
 * - STALE for a REVOKE request, which still proves that the device has no write in flight
 * - success
 */
static unsigned get_reply_severity(uint32_t verb, const struct rf_fence_reply *r)
{
	if (r->result == RF_FENCE_OK)
		return 0;
	if (r->result == RF_FENCE_STALE)
		return verb == RF_FENCE_REVOKE ? 1 : 4;
	return rf_error_forbids_leading(r->error) ? 3 : 2;
}

static void serve_device(struct multi_device *all, unsigned i,
			 const struct rf_fence_request *request, struct rf_fence_reply *reply)
{
	struct rf_fence_reply r = {.epoch = request->epoch, .result = RF_FENCE_FAILED};

	all->driver->serve(all->device[i].state, request, &r);
	if (!i ||
	    get_reply_severity(request->verb, &r) > get_reply_severity(request->verb, reply))
		copy_device_reply(all, i, &r, reply);
	if (request->verb == RF_FENCE_STATUS && r.epoch < reply->epoch)
		reply->epoch = r.epoch; /* Report the lowest epoch of all devices as the epoch
					   of the volume. */
	if (__builtin_add_overflow(reply->in_flight, r.in_flight, &reply->in_flight))
		reply->in_flight = UINT32_MAX;
	reply->admitted += r.admitted;
	reply->refused += r.refused;
	for (unsigned k = 0; k < RF_FENCE_REFUSED_COUNT; k++)
		reply->refused_by[k] += r.refused_by[k];
}

/*
 * Enable this node's writes on all devices of the volume. If that fails on one device, block
 * writes again on the devices that were already enabled.
 */
static void grant_all_devices(struct multi_device *all, const struct rf_fence_request *request,
			      struct rf_fence_reply *reply)
{
	struct rf_fence_request revoke_request = *request;
	/*
	 * The replies to the REVOKE requests below are ignored, because the daemon sends its
	 * own REVOKE after a failed GRANT.
	 */
	struct rf_fence_reply ignored_reply = {0};
	unsigned opened;

	for (opened = 0; opened < all->count; opened++) {
		serve_device(all, opened, request, reply);
		if (reply->result != RF_FENCE_OK)
			break;
	}
	all->granted_epoch = opened == all->count ? request->epoch : 0;
	revoke_request.verb = RF_FENCE_REVOKE;
	for (unsigned i = 0; i < opened && !all->granted_epoch; i++)
		serve_device(all, i, &revoke_request, &ignored_reply);
}

bool rf_multi_device_prepare(void *state, const struct rf_fence_request *request)
{
	struct multi_device *all = state;

	for (unsigned i = 0; all->driver->prepare && i < all->count; i++)
		if (!all->driver->prepare(all->device[i].state, request))
			return false;
	return true;
}

/*
 * Execute a request on every device of the volume, even if one device fails. If a device
 * reports a newer epoch, skip the remaining devices. A REVOKE request always goes to all
 * devices.
 */
void rf_multi_device_serve(void *state, const struct rf_fence_request *request,
			   struct rf_fence_reply *reply)
{
	struct multi_device *all = state;

	if (request->verb == RF_FENCE_GRANT && request->epoch != all->granted_epoch &&
	    all->driver->can & RF_FENCE_CAN_DRAIN) {
		grant_all_devices(all, request, reply);
		return;
	}
	if (request->verb == RF_FENCE_REVOKE)
		all->granted_epoch = 0;
	if (all->count > 1)
		rf_multi_device_prepare(all, request);
	for (unsigned i = 0; i < all->count; i++) {
		serve_device(all, i, request, reply);
		if (reply->result == RF_FENCE_STALE && request->verb != RF_FENCE_REVOKE)
			return;
	}
}

int rf_multi_device_event_fd(void *state)
{
	struct multi_device *all = state;

	return all->count > 1 ? all->epoll_fd : all->driver->event_fd(all->device[0].state);
}

/*
 * Handle the event of one device per call, so that a request does not wait for checks of all
 * devices. epoll_wait(2) returns the ready devices in turn.
 */
bool rf_multi_device_read_event(void *state, struct rf_fence_reply *reply)
{
	struct multi_device *all = state;
	struct rf_fence_reply r;
	struct epoll_event e = {0};

	if (all->count > 1 && epoll_wait(all->epoll_fd, &e, 1, 0) != 1)
		return false;
	if (!all->driver->read_event(all->device[e.data.u32].state, reply))
		return false;
	r = *reply;
	copy_device_reply(all, e.data.u32, &r, reply);
	return true;
}
