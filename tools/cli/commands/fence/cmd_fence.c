/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence fence`, `unfence` and `confirm-fenced`, which manage stop requests on
 * the quorum disks. The commands need no local daemon. They write the request, read it back,
 * and monitor the node's heartbeat record (slot). `fence` reports success only if it has
 * verified that the node has stopped (tests/CASES, case 1).
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/lock_record.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/node_arg.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/fence/stop_request.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/disk/worker.h"

#define MARGIN_MS 5000u

static bool wait_wanted, force, timeout_given;
static uint32_t timeout_ms;

#define TIMEOUT_OPT                                                                         \
	{"timeout", "TIME",      "Give up after TIME; see the manual page for the default", \
	 OPT_SEC,   &timeout_ms, &timeout_given}

static const struct opt fence_opts[] = {
	{"wait", NULL, "Wait until the node is verified to have stopped", OPT_FLAG,
	 &wait_wanted, NULL},
	TIMEOUT_OPT,
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static const struct opt unfence_opts[] = {
	TIMEOUT_OPT,
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static const struct opt confirm_opts[] = {
	{"force", NULL, "Confirm that you have powered the node off (required)", OPT_FLAG,
	 &force, NULL},
	TIMEOUT_OPT,
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static struct stop_request_set requests;

/* Finds the node `name`, and this host's node unless the configuration has given its ID. */
static int resolve_nodes(struct stop_request *s, const char *name)
{
	const uint32_t nodes = s->set.area.super.id.nodes;
	char host[HOST_NAME_MAX + 1] = "";
	struct rf_host_match match = {.wanted = name}, self = {.wanted = host};
	struct rf_slot slot;
	uint64_t id;
	bool is_id = parse_u64(name, 10, &id);
	int rc;

	gethostname(host, sizeof(host));
	rf_utf8_make_printable(host);
	for (uint32_t n = 1; (!is_id || !s->caller) && n <= nodes; n++) {
		if (!mailbox_read_slot(&s->set, n, &slot))
			continue;
		rf_host_match_add(&self, n, slot.host);
		if (!is_id)
			rf_host_match_add(&match, n, slot.host);
	}
	rc = node_arg_resolve(&match, nodes, &s->node);
	if (!s->caller && !self.is_ambiguous)
		s->caller = self.node;
	if (s->caller == s->node)
		s->caller = 0;
	return rc;
}

static const char *stop_method_name(const struct stop_request *s)
{
	static const char *const t[] = {"unverified", "left", "answered"};

	return s->method == STOP_LEASE_EXPIRED ? proofs_method(&s->proofs) : t[s->method];
}

static const char *describe_stop_result(const struct stop_request *s)
{
	if (s->method != STOP_UNVERIFIED && rf_super_is_pool(&s->set.area.super) &&
	    s->proofs.volume[0].excluded_by)
		return "stopped: the node was evicted from the pool, and its locks are free";
	switch (s->method) {
	case STOP_CLEAN_EXIT:
		return "stopped: the node left the cluster cleanly";
	case STOP_ACKNOWLEDGED:
		return "stopped: the node acknowledged the stop request, blocked new writes, "
		       "completed its in-flight writes, and stopped the programs that it ran "
		       "as leader";
	case STOP_LEASE_EXPIRED:
		if (!strcmp(stop_method_name(s), "aborted"))
			return "stopped: a new leader has fenced the node at the storage, so "
			       "the node can no longer write";
		if (!strcmp(stop_method_name(s), "reset"))
			return "stopped: the watchdog has reset the host";
		return s->node_stopped.has_later_incarnation
			       ? "stopped and restarted: the node's previous ringfenced "
				 "process has lost all its leases, and a new ringfenced "
				 "process has joined the cluster with the same node ID"
			       : "stopped: the node is considered stopped because it writes no "
				 "heartbeats, its leases have expired, and the grace period "
				 "for "
				 "in-flight writes has passed";
	case STOP_UNVERIFIED:
		break;
	}
	return "stop requested, but not verified: the node may still be writing";
}

static void add_stop_result_row(struct json_object *a, const struct stop_request *s)
{
	struct json_object *o = out_row(a);

	out_text(o, "cluster", s->set.area.super.cluster_name);
	out_uuid(o, "area_uuid", rf_super_origin(&s->set.area.super));
	out_int(o, "node", s->node);
	out_text(o, "host", s->slot.host[0] ? s->slot.host : NULL);
	out_incarnation(o, "incarnation", s->slot.incarnation);
	out_u64_if(o, "order_sequence", s->order.seq, s->order.seq);
	out_int(o, "disks_ordered", s->disks_written);
	out_bool(o, "verified", s->method != STOP_UNVERIFIED && !s->rc);
	out_text(o, "way", stop_method_name(s));
	out_bool(o, "later_life", s->node_stopped.has_later_incarnation);
	out_int(o, "waited_ms", (int64_t)((s->end_ns - s->begin_ns) / RF_MS_NS));
	out_int(o, "exit", s->rc);
	proofs_add_json(o, "volumes", &s->proofs, &s->set);
}

static int report_stop_results(const char *const outcome[RF_AREAS_MAX])
{
	struct json_object *doc = out_doc(), *a = out_array(doc, "areas");
	int rc = 0;

	for (unsigned i = 0; i < requests.count; i++) {
		const struct stop_request *s = &requests.area[i];

		add_stop_result_row(a, s);
		if (!rc)
			rc = s->rc;
		if (!tool.json && outcome[i])
			printf("node %u%s%s%s: %s (%s)\n", s->node, s->slot.host[0] ? " (" : "",
			       s->slot.host, s->slot.host[0] ? ")" : "", outcome[i],
			       s->set.disk[0].path);
	}
	out_end(doc);
	return rc;
}

static uint64_t stop_deadline_ns(const struct stop_request *s, uint64_t begin_ns)
{
	uint64_t ns = timeout_given ? timeout_ms * RF_MS_NS
				    : 2 * node_stopped_expiry_ns(&s->set.area.super.timing,
								 s->slot.held_s) +
					      MARGIN_MS * RF_MS_NS;

	worker_extend_deadline(begin_ns + ns + MARGIN_MS * RF_MS_NS);
	return begin_ns + ns;
}

static int open_stop_requests(int argc, char **argv)
{
	int rc = stop_request_set_open(&requests, argc - 1, argv + 1);

	for (unsigned i = 0; i < requests.count && !rc; i++)
		rc = resolve_nodes(&requests.area[i], argv[0]);
	return rc;
}

static int check_fence_allowed(const struct stop_request *s)
{
	struct mailbox_state box;

	mailbox_read(&s->set, s->node, &box);
	if (!rf_maintenance_left_ns(&box.maintenance, rf_unix_ns()))
		return 0;
	return fail(RF_EXIT_AGAIN,
		    "Node %u is NOT stopped, because fencing is disabled in maintenance mode "
		    "(%s). Run `ringfence maintenance off` first.",
		    s->node, box.maintenance.reason);
}

static int fence_in_worker(int argc, char **argv)
{
	const char *outcome[RF_AREAS_MAX] = {NULL};
	int rc = open_stop_requests(argc, argv);

	for (unsigned i = 0; i < requests.count && !rc; i++)
		rc = check_fence_allowed(&requests.area[i]);
	rc = rc
		     ?: fence_race_win(&requests, timeout_given
							  ? rf_boot_ns() + timeout_ms * RF_MS_NS
							  : UINT64_MAX);
	if (rc)
		return rc;
	for (unsigned i = 0; i < requests.count; i++)
		requests.area[i].rc = stop_request_send(&requests.area[i]);
	for (unsigned i = 0; i < requests.count; i++) {
		struct stop_request *s = &requests.area[i];

		if (!s->rc && wait_wanted)
			s->rc = stop_request_wait(s, stop_deadline_ns(s, s->begin_ns));
		else if (!s->rc && s->method == STOP_UNVERIFIED)
			s->rc = RF_EXIT_CANNOT_TELL;
		if (!s->rc || s->rc == RF_EXIT_CANNOT_TELL)
			outcome[i] = describe_stop_result(s);
	}
	return report_stop_results(outcome);
}

/*
 * Checks whether `ringfence unfence` may clear a stop request, and returns an exit code. The
 * request must stay on the quorum disks until the node has acknowledged it, or until the daemon
 * instance to which it was sent has exited (rule ORDER).
 */
static int check_unfence_allowed(const struct stop_request *s, const struct mailbox_state *box)
{
	if (box->readable < rf_area_majority(&s->set.area))
		return fail(RF_EXIT_CANNOT_TELL,
			    "Failed to read the record that stores stop requests for node %u "
			    "(its mailbox) on %u quorum disks, so it is unknown whether a stop "
			    "request is pending. Run `ringfence verify` to check the disks.",
			    s->node, box->unreadable);
	for (unsigned i = 0; i < box->stops; i++) {
		const struct rf_mailbox *m = &box->stop[i];

		if (m->incarnation == s->slot.incarnation &&
		    node_stopped_check_slot(&s->slot, m->incarnation, m->seq) ==
			    STOP_UNVERIFIED)
			return fail(RF_EXIT_UNSAFE,
				    "Node %u has not acknowledged stop request %" PRIu64
				    ". A pending request cannot be withdrawn. Run `ringfence "
				    "fence %u --wait` to wait until the node has stopped.",
				    s->node, m->seq, s->node);
	}
	return 0;
}

static int unfence_in_area(struct stop_request *s, const char **outcome)
{
	struct mailbox_state box;
	int rc = stop_request_read_slot(s);

	s->begin_ns = s->end_ns = rf_boot_ns();
	if (rc)
		return rc;
	mailbox_read(&s->set, s->node, &box);
	rc = check_unfence_allowed(s, &box);
	if (rc)
		return rc;
	*outcome = "no stop request is pending";
	if (box.stops || box.unreadable)
		rc = stop_request_write(s, RF_ORDER_NONE, 0);
	/*
	 * Keep the words "stays stopped" in this message, because the fence agent
	 * fence_ringfence searches for them.
	 */
	if (!rc && s->slot.state == RF_SLOT_JOINED && (s->slot.health & RF_HEALTH_STOPPED))
		*outcome = "no stop request is pending, but the node stays stopped and cannot "
			   "become a leader until you restart ringfenced on it";
	return rc;
}

/*
 * Runs `action` for the node in each quorum area and prints the outcomes. Returns the first
 * nonzero exit code, or 0.
 */
static int run_in_each_area(int argc, char **argv,
			    int (*action)(struct stop_request *s, const char **outcome))
{
	const char *outcome[RF_AREAS_MAX] = {NULL};
	int rc = open_stop_requests(argc, argv);

	if (rc)
		return rc;
	for (unsigned i = 0; i < requests.count; i++) {
		struct stop_request *s = &requests.area[i];

		s->rc = action(s, &outcome[i]);
		if (s->rc)
			outcome[i] = NULL;
	}
	return report_stop_results(outcome);
}

static int unfence_in_worker(int argc, char **argv)
{
	return run_in_each_area(argc, argv, unfence_in_area);
}

/*
 * Records that an administrator has powered a node off. The confirmation is rejected if the
 * node still writes heartbeats, because the wrong host may have been powered off. Returns an
 * exit code.
 */
static int confirm_in_area(struct stop_request *s, const char **outcome)
{
	struct rf_slot first;
	int rc = stop_request_read_slot(s);

	s->begin_ns = s->end_ns = rf_boot_ns();
	if (rc == RF_EXIT_CANNOT_TELL) {
		*outcome = "power-off confirmed manually; no stop request was written, because "
			   "the node's heartbeat record on the quorum disks is unreadable";
		return 0;
	}
	first = s->slot;
	if (!rc && first.state != RF_SLOT_FREE) {
		tool_sleep_ms(s->set.area.super.timing.suspect_ms);
		rc = stop_request_read_slot(s);
	}
	if (rc)
		return rc;
	if (s->slot.seq != first.seq)
		return fail(RF_EXIT_NO,
			    "Node %u is still running, because it writes heartbeats to the "
			    "quorum disks. Run `ringfence fence %u` to stop it.",
			    s->node, s->node);
	*outcome = "confirmed manually; the node had already left the cluster cleanly";
	if (first.state == RF_SLOT_FREE)
		return 0;
	*outcome = "the node's power-off was confirmed manually, not verified; a stop request "
		   "was written, so the node will stop if it turns out to be only paused";
	s->is_confirmed_off = true;
	rc = stop_request_write(s, RF_ORDER_STOP, s->slot.incarnation);
	if (!rc)
		stop_request_evict(s);
	return rc;
}

static int confirm_in_worker(int argc, char **argv)
{
	return run_in_each_area(argc, argv, confirm_in_area);
}

static int run_fence(int argc, char **argv)
{
	if (timeout_given && !wait_wanted)
		return fail(RF_EXIT_USAGE, "--timeout requires --wait.");
	return worker_run(fence_in_worker, argc, argv, FENCE_TURN_MS);
}

static int run_unfence(int argc, char **argv)
{
	return worker_run(unfence_in_worker, argc, argv,
			  timeout_given ? timeout_ms : MARGIN_MS);
}

static int run_confirm_fenced(int argc, char **argv)
{
	if (!force)
		return fail(RF_EXIT_UNSAFE,
			    "This command declares that node %s is powered off, without "
			    "verification. If the node is still running, it can write at the "
			    "same time as the next leader and corrupt the data (split brain). "
			    "Power the node off, then run the command again with --force.",
			    argv[0]);
	return worker_run(confirm_in_worker, argc, argv, timeout_given ? timeout_ms : 30000);
}

const struct command_handler cmd_fence = {
	.opts = fence_opts, .run = run_fence, .can_change = true};

const struct command_handler cmd_unfence = {
	.opts = unfence_opts, .run = run_unfence, .can_change = true};

const struct command_handler cmd_confirm_fenced = {
	.opts = confirm_opts, .run = run_confirm_fenced, .can_change = true};
