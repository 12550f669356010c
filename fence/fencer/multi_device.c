/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences all devices of a volume together, so that the volume's leader can write to all of
 * them. See multi_device.h.
 */
#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "multi_device.h"
#include "ringfence/error.h"
#include "worker.h"

#define PARAMS_MAX 64u
#define DEVICE_PARAM "device="
#define MISSING_PARAM "missing-devices="
#define POOL_PARAM "pool=1"
#define CAPABILITY_MASK ((1u << RF_FENCE_HOLDS_SHIFT) - 1)

struct device_instance {
	void *state;
	char *params[PARAMS_MAX + 2];
	char position[24];
	/* `reply` holds the device's last result or event if `has_reply` is true. */
	bool has_reply;
	struct rf_fence_reply reply;
};

struct multi_device {
	const struct rf_driver *driver;
	unsigned count;
	unsigned missing_max; /* A request may succeed without this many devices. */
	bool is_pool;
	/*
	 * `granted_epoch` is the epoch for which every device of the volume accepts writes, or
	 * 0 if any device does not.
	 */
	uint64_t granted_epoch;
	/* This epoll descriptor combines the event descriptors of all devices. */
	int epoll_fd;
	struct device_instance device[];
};

/* Holds the arguments of one pass over the devices. */
struct device_pass {
	struct multi_device *all;
	const struct rf_fence_request *request;
	const struct epoll_event *ready;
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
	if (count <= RF_DEVICES_MAX && all - count < PARAMS_MAX)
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
	struct multi_device *all = calloc(1, sizeof(*all) + count * sizeof(*all->device));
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
	/* The driver has already validated the value. */
	for (; !rc && *params; params++)
		if (!strncmp(*params, POOL_PARAM, strlen(POOL_PARAM)))
			all->is_pool = true;
		else if (!strncmp(*params, MISSING_PARAM, strlen(MISSING_PARAM)))
			all->missing_max =
				(unsigned)strtoul(*params + strlen(MISSING_PARAM), NULL, 10);
	if (!rc && count > 1)
		rc = create_device_epoll(all, err, err_bytes);
	if (rc)
		rf_multi_device_stop(all);
	else
		*state = all;
	return rc;
}

/* Return true if a request is answered from memory, so that threads would only add cost. */
static bool is_routine_request(const struct multi_device *all, const struct rf_fence_request *q)
{
	return q->verb == RF_FENCE_STATUS ||
	       (q->verb == RF_FENCE_GRANT && q->epoch == all->granted_epoch);
}

/* Call `visit` for each device until it returns false, in the order that multi_device.h states.
 */
static void visit_devices(struct device_pass *pass, bool (*visit)(void *pass, unsigned i))
{
	const struct multi_device *all = pass->all;
	bool is_parallel = all->driver->is_concurrent &&
			   !(pass->request && is_routine_request(all, pass->request));
	unsigned serial = is_parallel ? 1 : all->count;

	for (unsigned i = 0; i < serial; i++)
		if (!visit(pass, i))
			return;
	rf_workers_for_each(serial, all->count, visit, pass);
}

static bool begin_device(void *arg, unsigned i)
{
	const struct device_pass *pass = arg;

	pass->all->driver->begin(pass->all->device[i].state);
	return true;
}

void rf_multi_device_begin(void *state)
{
	visit_devices(&(struct device_pass){.all = state}, begin_device);
}

void rf_multi_device_maintain(void *state)
{
	struct multi_device *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->driver->maintain(all->device[i].state);
}

void rf_multi_device_confirm(void *state, const struct rf_fence_request *request)
{
	struct multi_device *all = state;

	for (unsigned i = 0; i < all->count; i++)
		all->driver->confirm(all->device[i].state, request);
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
	bool has_defect = false;

	for (unsigned i = 0; i < all->count; i++) {
		char device_text[RF_FENCE_TEXT_BYTES] = "";
		uint32_t can = all->driver->get_caps(all->device[i].state, device_text,
						     sizeof(device_text));
		bool is_slowest = RF_FENCE_HOLDS_S(can) > holds_s;

		if (is_slowest)
			holds_s = RF_FENCE_HOLDS_S(can);
		/* An accepted loss of keys must not hide the defect of another device. */
		if (has_defect && can & RF_FENCE_LOSES_KEYS)
			can &= ~(RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS);
		has_defect |= rf_fence_has_defect(can);
		if (!can || (!(bits & RF_FENCE_UNSAFE) &&
			     (is_slowest || can & (RF_FENCE_UNSAFE | RF_FENCE_DEFECT))))
			snprintf(text, bytes, "%s", device_text);
		if (!can)
			return 0;
		bits |= can & CAPABILITY_MASK;
	}
	if (has_defect)
		bits &= ~RF_FENCE_LOSES_KEYS;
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
 * - a wait during an EVICT request, which must not hide the error of another device
 * - STALE for a REVOKE request, which still proves that the device has no write in flight
 * - success with an error, for a REVOKE request after which a write may remain in the array
 * - success
 */
static unsigned get_reply_severity(uint32_t verb, const struct rf_fence_reply *r)
{
	if (r->result == RF_FENCE_OK)
		return r->error != 0;
	if (r->result == RF_FENCE_STALE)
		return verb == RF_FENCE_REVOKE ? 2 : 5;
	if (verb == RF_FENCE_EVICT && rf_fence_is_waiting(r->error))
		return 2;
	return rf_error_forbids_leading(r->error) ? 4 : 3;
}

/* Without missing-devices=, every device counts as present, so its errors fail the request. */
static enum rf_device_presence get_device_presence(const struct multi_device *all, unsigned i)
{
	return all->missing_max ? all->driver->get_presence(all->device[i].state)
				: RF_DEVICE_PRESENT;
}

static unsigned count_by_presence(const struct multi_device *all,
				  enum rf_device_presence presence)
{
	unsigned count = 0;

	for (unsigned i = 0; i < all->count; i++)
		count += get_device_presence(all, i) == presence;
	return count;
}

/* Execute the request on one device. Return false if the remaining devices are to be skipped.
 */
static bool serve_device(void *arg, unsigned i)
{
	const struct device_pass *pass = arg;
	struct device_instance *d = &pass->all->device[i];

	d->reply = (struct rf_fence_reply){.epoch = pass->request->epoch,
					   .result = RF_FENCE_FAILED};
	d->has_reply = true;
	pass->all->driver->serve(d->state, pass->request, &d->reply);
	return d->reply.result != RF_FENCE_STALE || pass->request->verb == RF_FENCE_REVOKE;
}

static void add_device_counters(struct rf_fence_reply *reply, const struct rf_fence_reply *r)
{
	if (ckd_add(&reply->in_flight, reply->in_flight, r->in_flight))
		reply->in_flight = UINT32_MAX;
	reply->admitted += r->admitted;
	reply->refused += r->refused;
	for (unsigned k = 0; k < RF_FENCE_REFUSED_COUNT; k++)
		reply->refused_by[k] += r->refused_by[k];
}

/* Combine the replies of the devices. STATUS reports the lowest epoch of all devices. */
static void merge_device_replies(const struct multi_device *all, uint32_t verb,
				 struct rf_fence_reply *reply)
{
	bool has_enough =
		all->count - count_by_presence(all, RF_DEVICE_PRESENT) <= all->missing_max;
	bool is_first = true;

	for (unsigned i = 0; i < all->count; i++) {
		const struct rf_fence_reply *r = &all->device[i].reply;
		bool is_missing = get_device_presence(all, i) != RF_DEVICE_PRESENT;

		if (!all->device[i].has_reply ||
		    (is_missing && has_enough && r->result != RF_FENCE_STALE))
			continue;
		if (is_first || get_reply_severity(verb, r) > get_reply_severity(verb, reply))
			copy_device_reply(all, i, r, reply);
		if (verb == RF_FENCE_STATUS && r->epoch < reply->epoch)
			reply->epoch = r->epoch;
		add_device_counters(reply, r);
		is_first = false;
	}
}

/*
 * Enable this node's writes on all devices of the volume. If that fails on one device, block
 * writes again on the devices that were already enabled.
 */
static void grant_all_devices(struct device_pass *pass, struct rf_fence_reply *reply)
{
	struct rf_fence_request revoke_request = *pass->request;
	struct multi_device *all = pass->all;
	unsigned opened;

	for (opened = 0; opened < all->count; opened++) {
		serve_device(pass, opened);
		if (all->device[opened].reply.result != RF_FENCE_OK)
			break;
	}
	merge_device_replies(all, RF_FENCE_GRANT, reply);
	all->granted_epoch = opened == all->count ? pass->request->epoch : 0;
	/* The replies are ignored, because the daemon sends its own REVOKE after a failed
	 * GRANT. */
	revoke_request.verb = RF_FENCE_REVOKE;
	for (unsigned i = 0; i < opened && !all->granted_epoch; i++)
		serve_device(&(struct device_pass){.all = all, .request = &revoke_request}, i);
}

/* With missing-devices=, an epoch may have been opened before it had fenced every device. */
static struct rf_fence_request limit_evidence(const struct multi_device *all,
					      const struct rf_fence_request *request)
{
	struct rf_fence_request limited = *request;

	if (request->verb == RF_FENCE_EVICT && all->missing_max)
		limited.evidence &= ~(uint64_t)RF_FENCE_FOLLOWS;
	return limited;
}

static void report_present_devices(const struct multi_device *all, struct rf_fence_reply *reply)
{
	reply->device_count = all->count;
	memset(reply->present, 0, sizeof(reply->present));
	for (unsigned i = 0; i < all->count; i++)
		if (get_device_presence(all, i) == RF_DEVICE_PRESENT)
			reply->present[i / 8] |= (uint8_t)(1u << i % 8);
}

/* Report the hosts of a pool that have a key on every device, and one that lacks some keys. */
static void report_registered_hosts(const struct multi_device *all,
				    struct rf_fence_reply *reply)
{
	memset(reply->present, 0, sizeof(reply->present));
	for (unsigned bit = 0; bit < RF_NODES_MAX; bit++) {
		unsigned devices = 0;

		for (unsigned i = 0; i < all->count; i++)
			devices += all->device[i].reply.present[bit / 8] >> bit % 8 & 1;
		if (devices == all->count)
			reply->present[bit / 8] |= (uint8_t)(1u << bit % 8);
		else if (devices)
			reply->partial_node = bit + 1;
	}
}

/* Record the epoch in which this node leads, or 0, and pass it to the missing devices. */
static void set_granted_epoch(struct multi_device *all, uint64_t epoch)
{
	all->granted_epoch = epoch;
	for (unsigned i = 0; i < all->count; i++)
		if (get_device_presence(all, i) != RF_DEVICE_PRESENT)
			all->driver->defer(all->device[i].state, epoch);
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
	const struct rf_fence_request limited = limit_evidence(all, request);
	struct device_pass pass = {.all = all, .request = &limited};
	/* In a pool, the epoch of an EVICT request can belong to the lease of another host. */
	bool is_new_epoch = (request->verb == RF_FENCE_GRANT ||
			     (request->verb == RF_FENCE_EVICT && !all->is_pool)) &&
			    request->epoch != all->granted_epoch;

	for (unsigned i = 0; i < all->count; i++)
		all->device[i].has_reply = false;
	if (request->verb == RF_FENCE_GRANT && is_new_epoch &&
	    all->driver->can & RF_FENCE_CAN_DRAIN) {
		grant_all_devices(&pass, reply);
		return;
	}
	/* A revoke forgets which devices the epoch has not fenced, so report them first. */
	if (all->missing_max && request->verb == RF_FENCE_REVOKE && all->granted_epoch &&
	    request->epoch == all->granted_epoch)
		report_present_devices(all, reply);
	if (request->verb == RF_FENCE_REVOKE || is_new_epoch)
		set_granted_epoch(all, 0);
	visit_devices(&pass, serve_device);
	merge_device_replies(all, request->verb, reply);
	if (request->verb == RF_FENCE_GRANT && reply->result == RF_FENCE_OK)
		set_granted_epoch(all, request->epoch);
	if (all->missing_max &&
	    (request->verb == RF_FENCE_GRANT || request->verb == RF_FENCE_STATUS))
		report_present_devices(all, reply);
	if (all->is_pool && request->verb == RF_FENCE_STATUS)
		report_registered_hosts(all, reply);
}

int rf_multi_device_event_fd(void *state)
{
	struct multi_device *all = state;

	return all->count > 1 ? all->epoll_fd : all->driver->event_fd(all->device[0].state);
}

static bool read_device_event(void *arg, unsigned n)
{
	const struct device_pass *pass = arg;
	struct device_instance *d = &pass->all->device[pass->ready[n].data.u32];

	d->has_reply = pass->all->driver->read_event(d->state, &d->reply);
	return true;
}

/*
 * Handle the events of as many devices as can run at once, so that a request does not wait for
 * checks of all devices. epoll_wait(2) returns the ready devices in turn. If several fences
 * have closed, report the newest epoch.
 */
bool rf_multi_device_read_event(void *state, struct rf_fence_reply *reply)
{
	struct multi_device *all = state;
	struct epoll_event ready[RF_WORKER_LANES] = {0};
	int width = all->driver->is_concurrent ? (int)RF_WORKER_LANES : 1;
	int count = all->count > 1 ? epoll_wait(all->epoll_fd, ready, width, 0) : 1;
	bool has_event = false;

	if (count < 1)
		return false;
	for (int n = 0; n < count; n++)
		all->device[ready[n].data.u32].reply = *reply;
	rf_workers_for_each(0, (unsigned)count, read_device_event,
			    &(struct device_pass){.all = all, .ready = ready});
	for (int n = 0; n < count; n++) {
		const struct device_instance *d = &all->device[ready[n].data.u32];

		if (!d->has_reply || (has_event && d->reply.epoch <= reply->epoch))
			continue;
		*reply = d->reply;
		copy_device_reply(all, ready[n].data.u32, &d->reply, reply);
		has_event = true;
	}
	if (!has_event && count_by_presence(all, RF_DEVICE_DEFERRED) > all->missing_max) {
		reply->result = RF_FENCE_FAILED;
		reply->error = ENOENT;
		reply->epoch = all->granted_epoch;
		rf_reply_set_text(
			reply, "The reservation is lost on more devices than missing-devices "
			       "allows. Check whether the array was restarted without APTPL");
		has_event = true;
	}
	/* A node that has lost the leadership must not take over a returning device. */
	if (has_event && all->missing_max && reply->epoch >= all->granted_epoch)
		set_granted_epoch(all, 0);
	return has_event;
}
