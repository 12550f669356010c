/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the driver `reservation` as the reservation at the array and a gate on this host.
 * The array cannot distinguish two epochs of one host, so the gate is closed and drained before
 * a new epoch registers (rule PR_CLOSED), and before a REVOKE succeeds.
 *
 * - With name=, the gate has a deadline, and all programs write through it.
 * - With map=, the gate consists of the linear maps of a service, if there is one. Other
 *   programs write to the LUN itself, so the fencer declares no gate.
 * - A pool has no gate.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "fence/fencer/gate/local.h"
#include "gate.h"
#include "ringfence/rule.h"

struct gated_array {
	void *array, *gate;
	const struct rf_driver *gate_driver; /* NULL without a gate. */
	uint64_t
		open_epoch; /* The epoch that this process has granted and not revoked, or 0. */
	uint64_t first_epoch; /* The epoch whose first EVICT has not reached the array, or 0. */
	int epoll_fd;         /* Combines the events of both parts, or is -1. */
	char *params[];       /* The parameter lists of the array and the gate. */
};

static bool has_key(const char *param, const char *const *keys)
{
	for (; *keys; keys++)
		if (!strncmp(param, *keys, strlen(*keys)))
			return true;
	return false;
}

static bool has_deadline(const struct gated_array *g)
{
	return g->gate_driver == &rf_driver_lease_gate;
}

/* Choose the kind of gate, and fill both lists, which must be zeroed. */
static void split_params(struct gated_array *g, char *const *params, char **array, char **gate)
{
	static const char *const own[] = {
		"name=", "map=", "disk=", "reads=", "refuse-as=", "flight=", "module=", NULL};
	static const char *const shared[] = {"area=", "volume=", "node=", NULL};

	for (char *const *p = params; *p && !has_deadline(g); p++)
		if (!strncmp(*p, "name=", 5))
			g->gate_driver = &rf_driver_lease_gate;
		else if (!strncmp(*p, "map=", 4))
			g->gate_driver = &rf_driver_linear_gate;
	for (; *params; params++) {
		const bool is_own = g->gate_driver && has_key(*params, own);

		if (is_own || (g->gate_driver && has_key(*params, shared)) ||
		    (has_deadline(g) && !strncmp(*params, "device=", 7)))
			*gate++ = *params;
		if (!is_own)
			*array++ = *params;
	}
	if (has_deadline(g))
		*gate = "reserved=1";
}

static void gated_stop(void *state)
{
	struct gated_array *g = state;

	if (g->gate_driver)
		g->gate_driver->stop(g->gate);
	rf_driver_array.stop(g->array);
	if (g->epoll_fd >= 0)
		close(g->epoll_fd);
	free(g);
}

static bool combine_events(struct gated_array *g)
{
	struct epoll_event array = {.events = EPOLLIN},
			   gate = {.events = EPOLLIN, .data.u32 = 1};

	g->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	return !epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, rf_driver_array.event_fd(g->array),
			  &array) &&
	       !epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, g->gate_driver->event_fd(g->gate), &gate);
}

static int start_gate(struct gated_array *g, char *const *params, char *err, size_t err_bytes)
{
	int rc = g->gate_driver->start(&g->gate, params, err, err_bytes);

	if (rc)
		g->gate_driver = NULL;
	if (rc || !g->gate_driver->event_fd || combine_events(g))
		return rc;
	snprintf(err, err_bytes, "Failed to start the gate: out of memory or file descriptors");
	return -ENOMEM;
}

static int gated_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct gated_array *g;
	size_t slots = 2;
	int rc;

	for (char *const *p = params; *p; p++)
		slots++;
	g = calloc(1, sizeof(*g) + 2 * slots * sizeof(*g->params));
	if (!g)
		return -ENOMEM;
	g->epoll_fd = -1;
	split_params(g, params, g->params, g->params + slots);
	rc = rf_driver_array.start(&g->array, g->params, err, err_bytes);
	if (rc) {
		free(g);
		return rc;
	}
	rc = g->gate_driver ? start_gate(g, g->params + slots, err, err_bytes) : 0;
	if (rc)
		gated_stop(g);
	else
		*state = g;
	return rc;
}

/* The array comes first, because the I/O of the gate may wait for a path that is held. */
static void gated_begin(void *state)
{
	struct gated_array *g = state;

	rf_driver_array.begin(g->array);
	if (g->gate_driver && g->gate_driver->begin)
		g->gate_driver->begin(g->gate);
}

static void gated_maintain(void *state)
{
	struct gated_array *g = state;

	if (rf_driver_array.maintain)
		rf_driver_array.maintain(g->array);
	if (g->gate_driver && g->gate_driver->maintain)
		g->gate_driver->maintain(g->gate);
}

/* A write that is delayed below the gate does not make it unsafe, because the array rejects it.
 */
static uint32_t gated_get_caps(void *state, char *text, size_t bytes)
{
	struct gated_array *g = state;
	uint32_t can = rf_driver_array.get_caps(g->array, text, bytes), gate_can = rf_can_gate;
	char gate_text[RF_FENCE_TEXT_BYTES] = "";

	if (!can || !has_deadline(g))
		return can;
	if (g->gate_driver->get_caps)
		gate_can = g->gate_driver->get_caps(g->gate, gate_text, sizeof(gate_text));
	if (gate_can)
		return can | (gate_can & ~RF_FENCE_UNSAFE);
	snprintf(text, bytes, "%s", gate_text);
	return 0;
}

static void gated_confirm(void *state, const struct rf_fence_request *request)
{
	rf_driver_array.confirm(((struct gated_array *)state)->array, request);
}

static struct rf_fence_reply ask_gate(const struct gated_array *g,
				      const struct rf_fence_request *request)
{
	struct rf_fence_reply r = {.epoch = request->epoch, .result = RF_FENCE_FAILED};

	g->gate_driver->serve(g->gate, request, &r);
	return r;
}

static void copy_result(struct rf_fence_reply *reply, const struct rf_fence_reply *from)
{
	reply->result = from->result;
	reply->error = from->error;
	reply->epoch = from->epoch;
	reply->in_flight = from->in_flight;
	memcpy(reply->text, from->text, sizeof(reply->text));
}

/* Close the gate for all earlier epochs. Return false, and fill in `reply`, if that fails. */
static bool close_older_epochs(struct gated_array *g, const struct rf_fence_request *evict,
			       struct rf_fence_reply *reply)
{
	const struct rf_fence_request revoke = {.magic = RF_FENCE_MAGIC,
						.verb = RF_FENCE_REVOKE,
						.epoch = evict->epoch - 1,
						.node = evict->node,
						.volume = evict->volume};
	struct rf_fence_reply gate;

	if (!RF_RULE(PR_CLOSED, evict->epoch > g->open_epoch))
		return true;
	g->open_epoch = 0;
	gate = ask_gate(g, &revoke);
	if (gate.result == RF_FENCE_OK)
		return true;
	reply->error = EBUSY;
	rf_reply_set_text(reply, "Cannot take the reservation: %s", gate.text);
	return false;
}

static void evict_older_epochs(struct gated_array *g, const struct rf_fence_request *request,
			       struct rf_fence_reply *reply)
{
	struct rf_fence_request evict = *request;

	if (evict.evidence & RF_FENCE_FIRST)
		g->first_epoch = evict.epoch;
	if (!close_older_epochs(g, &evict, reply))
		return;
	if (evict.epoch == g->first_epoch)
		evict.evidence |= RF_FENCE_FIRST;
	g->first_epoch = 0;
	rf_driver_array.serve(g->array, &evict, reply);
}

/*
 * A newer epoch at the array does not replace the drain, because the takeover of that epoch may
 * be incomplete. A drained gate with a deadline needs no reply from the array.
 */
static void revoke_epoch(struct gated_array *g, const struct rf_fence_request *request,
			 struct rf_fence_reply *reply)
{
	struct rf_fence_reply gate = ask_gate(g, request);

	g->open_epoch = 0;
	rf_driver_array.serve(g->array, request, reply);
	/* The drain of the gate does not cover a write that has failed below it. */
	if (gate.result == RF_FENCE_OK)
		gate.error = reply->error;
	if (gate.result != RF_FENCE_OK || (has_deadline(g) && reply->result != RF_FENCE_STALE))
		copy_result(reply, &gate);
}

static void add_gate_counters(const struct gated_array *g,
			      const struct rf_fence_request *status,
			      struct rf_fence_reply *reply)
{
	const struct rf_fence_reply gate = ask_gate(g, status);

	reply->in_flight = gate.in_flight;
	reply->admitted = gate.admitted;
	reply->refused = gate.refused;
	memcpy(reply->refused_by, gate.refused_by, sizeof(reply->refused_by));
}

/* The gate opens only after the array has accepted the epoch. */
static void serve_in_order(struct gated_array *g, const struct rf_fence_request *request,
			   struct rf_fence_reply *reply)
{
	rf_driver_array.serve(g->array, request, reply);
	if (request->verb == RF_FENCE_STATUS && has_deadline(g)) {
		add_gate_counters(g, request, reply);
	} else if (reply->result == RF_FENCE_OK && has_deadline(g)) {
		const struct rf_fence_reply gate = ask_gate(g, request);

		if (gate.result != RF_FENCE_OK)
			copy_result(reply, &gate);
	}
	if (request->verb == RF_FENCE_GRANT && reply->result == RF_FENCE_OK)
		g->open_epoch = request->epoch;
}

static void gated_serve(void *state, const struct rf_fence_request *request,
			struct rf_fence_reply *reply)
{
	struct gated_array *g = state;

	if (g->gate_driver == &rf_driver_linear_gate && request->verb == RF_FENCE_MAP)
		g->gate_driver->serve(g->gate, request, reply);
	else if (g->gate_driver && request->verb == RF_FENCE_REVOKE)
		revoke_epoch(g, request, reply);
	else if (g->gate_driver && request->verb == RF_FENCE_EVICT)
		evict_older_epochs(g, request, reply);
	else
		serve_in_order(g, request, reply);
}

static int gated_event_fd(void *state)
{
	struct gated_array *g = state;

	return g->epoll_fd >= 0 ? g->epoll_fd : rf_driver_array.event_fd(g->array);
}

/* epoll_wait(2) returns the ready descriptors in turn, so neither part can starve the other. */
static bool gated_read_event(void *state, struct rf_fence_reply *reply)
{
	struct gated_array *g = state;
	struct epoll_event ready = {0};

	if (g->epoll_fd >= 0 && epoll_wait(g->epoll_fd, &ready, 1, 0) < 1)
		return false;
	return ready.data.u32 ? g->gate_driver->read_event(g->gate, reply)
			      : rf_driver_array.read_event(g->array, reply);
}

static int gated_examine(char *const *params, struct rf_fence_reply *reply)
{
	return rf_driver_array.examine(params, reply);
}

const struct rf_driver rf_driver_reservation = {
	.name = "reservation",
	.help = "  reservation          Fence with a SCSI or NVMe persistent reservation\n"
		"    device=PATH        Reserve this LUN or multipath device (repeatable)\n"
		"    missing-devices=N  Tolerate this many unreachable devices (default 0)\n"
		"    area=HEX           Set the ID of the quorum area (32 hexadecimal digits)\n"
		"    volume=N node=N    Set the volume number and the node ID\n"
		"    pool=1             Serve the host leases of a pool\n"
		"    name=NAME          Add a gate, with the parameters of the driver gate\n"
		"    map=VOLUME         Own the maps of the service on this volume\n"
		"    grace-ms=N         Wait this long after an unconfirmed abort (default "
		"2000)\n"
		"    abort-ms=N         Assume that an abort can run this long (default "
		"30000)\n"
		"    drain=METHOD       End old writes by auto, abort or reset\n"
		"    check-ms=N         Check the reservation at this interval (default "
		"1000)\n",
	.can = rf_can_reservation,
	.start = gated_start,
	.begin = gated_begin,
	.maintain = gated_maintain,
	.get_caps = gated_get_caps,
	.confirm = gated_confirm,
	.serve = gated_serve,
	.event_fd = gated_event_fd,
	.read_event = gated_read_event,
	.stop = gated_stop,
	.examine = gated_examine,
};
