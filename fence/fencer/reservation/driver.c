/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Driver `reservation`: the fence stands at the array, as a persistent reservation
 * whose key carries the epoch (ringfence/reservation.h). It also stops what already
 * left a host, and a host whose clock stood still. The work is in acquire.c.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "fence/fencer/multi_device.h"
#include "fence/fencer/params.h"
#include "daemon/lib/sys/uevents.h"
#include "reservation.h"

#define CHECK_MS 1000u
#define GRACE_MS 2000u
#define ABORT_MS 30000u         /* the default timeout of a SCSI or NVMe command in Linux */
#define FAST_CHECK_DIVISOR 10u  /* checks in the time of one, while something is to be done */
#define STATE_MAX_AGE_CHECKS 5u /* a look is relied on for so many checks */

struct reservation {
	struct rf_pr pr;
	const char *device;
	uint8_t area[RF_UUID_BYTES];
	uint32_t volume, check_ms;
	int timer_fd, uevent_fd, epoll_fd;         /* the last: the two before in one */
	char unusable_reason[RF_FENCE_TEXT_BYTES]; /* why the device cannot carry a reservation
						    */
};

/* ---- parameters ---- */

static int parse_reservation_params(struct reservation *r, char *const *params, char *err,
				    size_t err_bytes)
{
	struct rf_param table[] = {
		{.key = "device", .path = &r->device, .required = true},
		{.key = "position"}, /* the key is the same on all devices */
		RF_PARAMS_VOLUME_ID(r->area, &r->volume, &r->pr.node),
		{.key = "grace-ms", .number = &r->pr.grace_ms, .min = 1, .max = 3600000},
		{.key = "abort-ms", .number = &r->pr.abort_ms, .min = 1, .max = 3600000},
		{.key = "check-ms", .number = &r->check_ms, .min = 50, .max = 60000},
		{.key = NULL},
	};

	return rf_params_parse("reservation", table, r, params, err, err_bytes);
}

/* Soon, when a path lacks the key: a path that comes back is to
 * have it before anybody sends data there. Also when a stale key is to go. */
static void arm_check_timer(struct reservation *r)
{
	bool soon = r->pr.has_stale_key || (r->pr.held_key && r->pr.unregistered_paths);
	uint32_t ms = soon ? r->check_ms / FAST_CHECK_DIVISOR : r->check_ms;
	struct itimerspec t = {
		.it_value = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000}};

	timerfd_settime(r->timer_fd, 0, &t, NULL);
}

/* One descriptor for the timer and for disks that appear, if the latter can be had. */
static void subscribe_to_uevents(struct reservation *r)
{
	struct epoll_event in = {.events = EPOLLIN};

	r->uevent_fd = rf_uevents_open();
	if (r->uevent_fd < 0)
		return;
	r->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (r->epoll_fd >= 0 && !epoll_ctl(r->epoll_fd, EPOLL_CTL_ADD, r->timer_fd, &in) &&
	    !epoll_ctl(r->epoll_fd, EPOLL_CTL_ADD, r->uevent_fd, &in))
		return;
	close(r->uevent_fd);
	if (r->epoll_fd >= 0)
		close(r->epoll_fd);
	r->uevent_fd = r->epoll_fd = -1;
}

static int init_reservation(struct reservation *r, char *const *params, char *err,
			    size_t err_bytes)
{
	int rc = parse_reservation_params(r, params, err, err_bytes);

	if (rc)
		return rc;
	r->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	r->pr.dev = rf_pr_dev_create(r->device, rf_fencer_has_urgent_request);
	if (r->timer_fd >= 0 && r->pr.dev) {
		subscribe_to_uevents(r);
		return 0;
	}
	snprintf(err, err_bytes, "driver reservation: out of memory or descriptors");
	return -ENOMEM;
}

static int pr_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct reservation *r = calloc(1, sizeof(*r));
	int rc;

	if (!r)
		return -ENOMEM;
	r->timer_fd = r->uevent_fd = r->epoll_fd = -1;
	r->check_ms = CHECK_MS;
	r->pr.ops = &rf_pr_dev_ops;
	r->pr.grace_ms = GRACE_MS;
	r->pr.abort_ms = ABORT_MS;
	rc = init_reservation(r, params, err, err_bytes);
	if (rc) {
		if (r->timer_fd >= 0)
			close(r->timer_fd);
		free(r);
		return rc;
	}
	r->pr.state_max_age_ms = STATE_MAX_AGE_CHECKS * r->check_ms;
	r->pr.tag = rf_pr_tag(r->area, r->volume);
	*state = r;
	return 0;
}

/* ---- the first look, and one from time to time ---- */

static void pr_begin(void *state)
{
	struct reservation *r = state;
	struct rf_pr_result a = {0};

	rf_pr_monitor(&r->pr, &a);
	if (r->pr.is_unsupported)
		snprintf(r->unusable_reason, sizeof(r->unusable_reason),
			 "%.64s knows no persistent reservations", r->device);
	else if (a.error == ENOTBLK || a.error == EINVAL) /* others may pass */
		snprintf(r->unusable_reason, sizeof(r->unusable_reason), "%.100s", a.text);
	arm_check_timer(r);
}

static uint32_t pr_get_caps(void *state, char *text, size_t bytes)
{
	struct reservation *r = state;

	if (!*r->unusable_reason)
		return rf_can_reservation |
		       (rf_pr_dev_lacks_iostats(r->pr.dev, text, bytes) ? RF_FENCE_UNSAFE : 0);
	snprintf(text, bytes, "%.100s: use another device or fence for this volume",
		 r->unusable_reason);
	return 0;
}

static void copy_result_to_reply(struct rf_fence_reply *reply, const struct rf_pr_result *a)
{
	reply->result = a->result;
	reply->error = a->error;
	reply->epoch = a->epoch;
	rf_reply_set_text(reply, "%s", a->text);
}

static int pr_event_fd(void *state)
{
	const struct reservation *r = state;

	return r->epoll_fd >= 0 ? r->epoll_fd : r->timer_fd;
}

static bool pr_read_event(void *state, struct rf_fence_reply *reply)
{
	struct reservation *r = state;
	struct rf_pr_result a = {.result = RF_FENCE_FAILED};
	uint64_t expirations;
	bool lost, due = read(r->timer_fd, &expirations, sizeof(expirations)) ==
			 (ssize_t)sizeof(expirations);

	if (r->uevent_fd >= 0 && rf_pr_has_new_disk(r->uevent_fd)) {
		rf_pr_dev_expect_new_path(r->pr.dev);
		due |= r->pr.held_key != 0; /* a path that is new is to have the key at once */
	}
	if (!due)
		return false;
	lost = rf_pr_monitor(&r->pr, &a);
	arm_check_timer(r);
	if (lost)
		copy_result_to_reply(reply, &a);
	return lost;
}

/* ---- verbs ---- */

/* One line for each takeover: what it cost. */
static void acquire_and_log(struct reservation *r, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t held = r->pr.held_key, since = rf_fencer_now_ms();

	rf_pr_acquire(&r->pr, epoch, a);
	if (r->pr.held_key != held) /* not at each renewal, or it would never come */
		arm_check_timer(r);
	if ((a->result != RF_FENCE_OK && !r->pr.is_nonblocking) || r->pr.held_key != held)
		fprintf(stderr,
			"ringfence-fencer: reservation epoch=%" PRIu64 " ms=%" PRIu64
			": %s (%s)\n",
			epoch, rf_fencer_now_ms() - since, a->text, r->device);
}

/* Where each LUN needs the grace, they would together outlast what a takeover may take. */
static bool pr_prepare(void *state, const struct rf_fence_request *request)
{
	struct reservation *r = state;
	struct rf_pr_result a = {.result = RF_FENCE_FAILED};

	if ((request->verb != RF_FENCE_GRANT && request->verb != RF_FENCE_EVICT) ||
	    request->node != r->pr.node || request->volume != r->volume)
		return true;
	r->pr.is_nonblocking = true;
	acquire_and_log(r, request->epoch, &a);
	r->pr.is_nonblocking = false;
	return a.result == RF_FENCE_OK || a.error == EAGAIN;
}

static void report_reservation_status(struct reservation *r, struct rf_fence_reply *reply)
{
	const struct rf_pr *p = &r->pr;
	uint64_t epoch;
	bool is_fresh = rf_pr_get_visible_epoch(p, &epoch);

	reply->result = is_fresh ? RF_FENCE_OK : RF_FENCE_FAILED;
	reply->error = is_fresh ? 0 : EIO;
	reply->epoch = is_fresh ? epoch : 0;
	if (!is_fresh)
		rf_reply_set_text(reply, "no path has answered a reservation command recently");
	else if (!p->state.is_reserved)
		rf_reply_set_text(reply, "%u paths, nothing is reserved", p->path_count);
	else
		rf_reply_set_text(reply,
				  "%u paths, reserved by node %u epoch %" PRIu64
				  ", %u registrations, last takeover commands=%u%s",
				  p->path_count, rf_pr_key_node(p->state.holder),
				  (uint64_t)rf_pr_key_epoch(p->state.holder), p->state.count,
				  p->takeover_commands,
				  p->lacks_abort ? ", no abort: grace instead" : "");
}

static void pr_serve(void *state, const struct rf_fence_request *request,
		     struct rf_fence_reply *reply)
{
	struct reservation *r = state;
	struct rf_pr_result a = {
		.result = RF_FENCE_FAILED, .error = EIO, .epoch = request->epoch};

	if (request->node != r->pr.node || request->volume != r->volume) {
		reply->error = EINVAL;
		rf_reply_set_text(reply, "request for node %u volume %u, started for %u, %u",
				  request->node, request->volume, r->pr.node, r->volume);
		return;
	}
	switch (request->verb) {
	case RF_FENCE_PREPARE: /* its keys name no area */
	case RF_FENCE_MOVE:
		if (request->deadline_ns)
			r->pr.grace_ms = (uint32_t)(request->deadline_ns / 1000000);
		reply->result = RF_FENCE_OK;
		return;
	case RF_FENCE_STATUS:
		report_reservation_status(r, reply);
		return;
	case RF_FENCE_GRANT:
	case RF_FENCE_EVICT:
		acquire_and_log(r, request->epoch, &a);
		break;
	case RF_FENCE_REVOKE:
		rf_pr_release(&r->pr, request->epoch, &a);
		break;
	case RF_FENCE_VERIFY:
		rf_pr_verify(&r->pr, request->epoch, &a);
		break;
	}
	copy_result_to_reply(reply, &a);
}

/* The reservation stays: whoever leads next preempts it. */
static void pr_stop(void *state)
{
	struct reservation *r = state;

	rf_pr_dev_free(r->pr.dev);
	close(r->timer_fd);
	if (r->epoll_fd >= 0) {
		close(r->epoll_fd);
		close(r->uevent_fd);
	}
	free(r);
}

/* ---- ringfence doctor ---- */

static void print_finding(enum rf_pr_finding finding, const char *text, const char *advice)
{
	static const char *const labels[] = {[RF_PR_FINDING_PASS] = "PASS",
					     [RF_PR_FINDING_WARN] = "WARN",
					     [RF_PR_FINDING_FAIL] = "FAIL",
					     [RF_PR_FINDING_SKIP] = "SKIP"};

	printf("%s\t%s\t%s\n", labels[finding], text, advice ? advice : "");
	fflush(stdout);
}

static void print_holder(uint64_t key)
{
	printf("HOLDER %016" PRIx64 "\n", key);
}

static bool parse_try_param(void *ctx, const char *value)
{
	struct rf_pr_probe *t = ctx;

	t->may_be_in_use = !strcmp(value, "always");
	t->may_register = t->may_be_in_use || !strcmp(value, "idle");
	return t->may_register || !strcmp(value, "no");
}

static int pr_examine(char *const *params, struct rf_fence_reply *reply)
{
	struct rf_pr_probe t = {.ops = &rf_pr_dev_ops,
				.report_finding = print_finding,
				.report_holder = print_holder};
	struct rf_param table[] = {
		{.key = "device", .path = &t.name, .required = true},
		{.key = "try", .parse = parse_try_param, .required = true},
		{.key = NULL},
	};
	char text[RF_FENCE_TEXT_BYTES];
	int rc = rf_params_parse("reservation", table, &t, params, reply->text,
				 sizeof(reply->text));

	if (rc)
		return rc;
	if (getrandom(&t.key, sizeof(t.key), 0) != (ssize_t)sizeof(t.key))
		return -errno;
	t.key = rf_pr_key_for_test(t.key);
	t.dev = rf_pr_dev_create(t.name, rf_fencer_has_urgent_request);
	if (!t.dev)
		return -ENOMEM;
	rf_pr_dev_wait_for_each_path(t.dev);
	rf_pr_probe_device(&t);
	if (rf_pr_dev_lacks_iostats(t.dev, text, sizeof(text)))
		print_finding(RF_PR_FINDING_FAIL, text, NULL);
	rf_pr_dev_free(t.dev);
	return 0;
}

static int start_reserved_devices(void **state, char *const *params, char *err,
				  size_t err_bytes)
{
	static const struct rf_driver device_driver = {
		.can = rf_can_reservation,
		.start = pr_start,
		.begin = pr_begin,
		.get_caps = pr_get_caps,
		.prepare = pr_prepare,
		.serve = pr_serve,
		.event_fd = pr_event_fd,
		.read_event = pr_read_event,
		.stop = pr_stop,
	};

	return rf_multi_device_start(&device_driver, state, params, err, err_bytes);
}

const struct rf_driver rf_driver_reservation = {
	.name = "reservation",
	.help = "  reservation          persistent reservation of a SCSI or NVMe device\n"
		"    device=PATH        a LUN or multipath device; once for each\n"
		"    area=HEX           area id, 32 digits\n"
		"    volume=N node=N    numbers of the volume and of this node\n"
		"    grace-ms=N         waited where the target lacks abort (default 2000)\n"
		"    abort-ms=N         wait for an abort whose result is unknown (default "
		"30000)\n"
		"    check-ms=N         between two looks at the reservation (default 1000)\n",
	.can = rf_can_reservation,
	.start = start_reserved_devices,
	.begin = rf_multi_device_begin,
	.get_caps = rf_multi_device_get_caps,
	.prepare = rf_multi_device_prepare,
	.serve = rf_multi_device_serve,
	.event_fd = rf_multi_device_event_fd,
	.read_event = rf_multi_device_read_event,
	.stop = rf_multi_device_stop,
	.examine = pr_examine,
};
