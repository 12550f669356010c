/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence maintenance`, which writes the maintenance setting to every node's
 * request record (mailbox) on the quorum disks (rule MAINTENANCE). A daemon reads its mailbox
 * before it joins and at each heartbeat. It acknowledges the setting in its heartbeat record
 * (slot).
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/lib/fence/stop_request.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

/*
 * Sets the timeout for each step of quorum disk I/O. A step either accesses one node's request
 * record (mailbox) or reads the heartbeat records (slots) of all nodes.
 */
#define DISK_TIMEOUT_MS 10000u
#define DURATION_MIN_MS 1000u
/*
 * Sets how many heartbeat intervals the command waits for acknowledgements. A node reads the
 * request from the quorum disk at one heartbeat and acknowledges it at the next. The other two
 * intervals are a safety margin.
 */
#define ACK_HEARTBEATS 4u

enum maintenance_action { ACTION_STATUS, ACTION_ON, ACTION_OFF, ACTION_COUNT };
enum maintenance_ack { ACK_ABSENT, ACK_SILENT, ACK_AGREES, ACK_DISAGREES };

static const char *reason;
static uint32_t duration_ms;
static bool duration_given;
static enum maintenance_action action;
static struct stop_request_set requests;

static const struct opt opts[] = {
	{"for", "TIME", "With `on`, end maintenance mode automatically after TIME; 1s to 24h",
	 OPT_MS, &duration_ms, &duration_given},
	{"reason", "TEXT", "With `on`, show TEXT as the reason in status output and logs",
	 OPT_TEXT, &reason, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static void extend_disk_deadline(const struct disk_set *set)
{
	worker_extend_deadline(rf_boot_ns() +
			       (DISK_TIMEOUT_MS + set->area.super.timing.lease_ms) * RF_MS_NS);
}

/*
 * Reads a node's mailbox from the quorum disks, and fails unless it is readable on a majority
 * of them. An unreadable mailbox must not be overwritten, because it may contain a stop
 * request. Returns an exit code.
 */
static int read_mailbox_majority(const struct disk_set *set, uint32_t node,
				 struct mailbox_state *box)
{
	extend_disk_deadline(set);
	mailbox_read(set, node, box);
	if (box->readable >= rf_area_majority(&set->area))
		return 0;
	return fail(RF_EXIT_CANNOT_TELL,
		    "%s: Failed to read the record that stores maintenance requests for node "
		    "%u (its mailbox) on a majority of the quorum disks. Run `ringfence "
		    "verify` to check the disks.",
		    set->disk[0].path, node);
}

static int read_latest_maintenance(const struct disk_set *set, struct rf_maintenance *m)
{
	struct mailbox_state box;
	int rc = 0;

	memset(m, 0, sizeof(*m));
	for (uint32_t n = 1; n <= set->area.super.id.nodes; n++) {
		if (read_mailbox_majority(set, n, &box))
			rc = RF_EXIT_CANNOT_TELL;
		if (box.maintenance.seq > m->seq)
			*m = box.maintenance;
	}
	return rc;
}

static int write_node_maintenance(const struct disk_set *set, uint32_t node,
				  const struct rf_maintenance *m)
{
	struct rf_mailbox mail = {.order = RF_ORDER_NONE, .unix_ns = m->unix_ns};
	struct mailbox_state box;
	int rc = read_mailbox_majority(set, node, &box);

	if (rc)
		return rc;
	/*
	 * The maintenance setting and stop requests share one record on the quorum disks. Copy
	 * the newest stop request into the new record, so that writing the setting does not
	 * cancel the request (rule ORDER).
	 */
	for (unsigned i = 0; i < box.stops; i++)
		if (box.stop[i].seq >= mail.seq)
			mail = box.stop[i];
	mail.seq = box.seq + 1;
	mail.from = 0; /* An NBD server rejects the announcement of another node. */
	mail.maintenance = *m;
	if (mailbox_write(set, node, &mail) >= rf_area_majority(&set->area))
		return 0;
	return fail(RF_EXIT_IO,
		    "%s: Failed to write the maintenance request for node %u to a majority of "
		    "the quorum disks. Fix the disks and run the command again.",
		    set->disk[0].path, node);
}

/*
 * Writes a new maintenance setting to every node's request record (mailbox) on the quorum
 * disks, and returns an exit code. A new setting needs a higher sequence number than all
 * earlier settings. The number is therefore at least the current Unix time in milliseconds,
 * which works even if `ringfence repair` has erased the earlier numbers.
 */
static int write_maintenance(const struct disk_set *set, struct rf_maintenance *m)
{
	uint64_t now_ns = rf_unix_ns(), now_ms = now_ns / RF_MS_NS;
	int worst = 0, rc = disk_set_check_not_copied(set);

	if (rc)
		return rc;
	*m = (struct rf_maintenance){.seq = m->seq < now_ms ? now_ms : m->seq + 1,
				     .unix_ns = now_ns,
				     .ms = duration_ms};
	snprintf(m->reason, sizeof(m->reason), "%s", reason ? reason : "");
	rf_utf8_make_printable(m->reason);
	for (uint32_t n = 1; n <= set->area.super.id.nodes; n++) {
		rc = write_node_maintenance(set, n, m);
		worst = rc ? rc : worst;
	}
	/*
	 * `ringfence change` may have started to copy the quorum area while the maintenance
	 * setting was being written. The copy could then lack the setting, so check for that
	 * again.
	 */
	rc = disk_set_check_not_copied(set);
	return rc ? rc : worst;
}

static bool is_maintenance_active(const struct rf_maintenance *m)
{
	return rf_maintenance_left_ns(m, rf_unix_ns());
}

/*
 * Reads a node's heartbeat record (slot) on the quorum disks, and returns whether the node has
 * applied the maintenance setting `on`. The first record that is read may be older than the
 * request. Its sequence number is therefore kept in `*first_seq`, and only a record with a
 * different number counts as an answer.
 */
static enum maintenance_ack read_maintenance_ack(const struct disk_set *set, uint32_t node,
						 bool on, uint64_t *first_seq)
{
	struct rf_slot slot;

	if (!mailbox_read_slot(set, node, &slot))
		return ACK_SILENT;
	if (slot.state != RF_SLOT_JOINED)
		return ACK_ABSENT;
	if (!*first_seq)
		*first_seq = slot.seq;
	if (slot.seq == *first_seq)
		return ACK_SILENT;
	return !!(slot.health & RF_HEALTH_MAINTENANCE) == on ? ACK_AGREES : ACK_DISAGREES;
}

static void await_maintenance_acks(const struct disk_set *set, const struct rf_maintenance *m,
				   enum maintenance_ack answer[RF_NODES_MAX + 1])
{
	const struct rf_timing *t = &set->area.super.timing;
	uint64_t until_ns =
		rf_boot_ns() + (t->suspect_ms + ACK_HEARTBEATS * t->heartbeat_ms) * RF_MS_NS;
	uint64_t first_seq[RF_NODES_MAX + 1] = {0};

	for (;;) {
		bool last = rf_boot_ns() >= until_ns, pending = false;

		extend_disk_deadline(set);
		for (uint32_t n = 1; n <= set->area.super.id.nodes; n++) {
			answer[n] = read_maintenance_ack(set, n, is_maintenance_active(m),
							 &first_seq[n]);
			pending |= answer[n] == ACK_SILENT || answer[n] == ACK_DISAGREES;
		}
		if (!pending || last)
			return;
		tool_sleep_ms(t->heartbeat_ms / 2);
	}
}

static void output_maintenance_state(struct json_object *o, const struct disk_set *set,
				     const struct rf_maintenance *m)
{
	bool on = is_maintenance_active(m);
	char until[32];

	out_text(o, "cluster", set->area.super.cluster_name);
	out_uuid(o, "area_uuid", rf_super_origin(&set->area.super));
	out_bool(o, "maintenance", on);
	out_unix_ms(o, "since_unix_ms", on ? m->unix_ns : 0);
	out_unix_ms(o, "until_unix_ms", on ? m->unix_ns + m->ms * RF_MS_NS : 0);
	out_text(o, "reason", on ? m->reason : NULL);
	if (!tool.json && on)
		printf("%s: maintenance mode is on, with no failover until %s. Reason: %s\n",
		       set->disk[0].path,
		       out_value(json_object_object_get(o, "until_unix_ms"), OUT_TIME, until,
				 sizeof(until)),
		       m->reason);
	else if (!tool.json)
		printf("%s: maintenance mode is off\n", set->disk[0].path);
}

static int report_maintenance(struct json_object *o, const struct disk_set *set,
			      const struct rf_maintenance *m)
{
	static const char *const names[] = {"absent", "silent", "agrees", "disagrees"};
	enum maintenance_ack answer[RF_NODES_MAX + 1];
	struct json_object *nodes;
	int rc = 0;

	await_maintenance_acks(set, m, answer);
	output_maintenance_state(o, set, m);
	nodes = out_array(o, "nodes");
	for (uint32_t n = 1; n <= set->area.super.id.nodes; n++) {
		struct json_object *row = out_row(nodes);

		out_int(row, "node", n);
		out_text(row, "answer", names[answer[n]]);
		if (answer[n] == ACK_SILENT && !tool.json)
			printf("Node %u is not responding. It will apply the setting when it "
			       "returns.\n",
			       n);
		if (answer[n] == ACK_DISAGREES)
			rc = fail(RF_EXIT_NO,
				  "%s: Node %u has not applied the maintenance setting. Its "
				  "clock may be wrong. Correct the clock, then run the command "
				  "again.",
				  set->disk[0].path, n);
	}
	return rc;
}

static int maintenance_in_area(struct json_object *areas, const struct disk_set *set)
{
	struct rf_maintenance m;
	int rc = read_latest_maintenance(set, &m), answered;
	const bool is_repeated =
		!rc && action == ACTION_OFF && !is_maintenance_active(&m) && !out_has_changed();

	/*
	 * `maintenance on` fails here if the mailbox of any node is unreadable. `maintenance
	 * off` continues, so that it reaches as many nodes as possible.
	 */
	if (rc && action == ACTION_ON)
		return rc;
	if (action != ACTION_STATUS)
		rc = write_maintenance(set, &m);
	if (is_repeated)
		out_set_changed(false);
	if (rc && action != ACTION_STATUS)
		return rc;
	answered = report_maintenance(out_row(areas), set, &m);
	return rc ? rc : answered;
}

static int maintenance_in_worker(int argc, char **argv)
{
	struct json_object *doc, *areas;
	int first = stop_request_set_open(&requests, argc, argv);

	if (first)
		return first;
	doc = out_doc();
	areas = out_array(doc, "areas");
	for (unsigned i = 0; i < requests.count; i++) {
		int rc = maintenance_in_area(areas, &requests.area[i].set);

		first = first ? first : rc;
	}
	out_end(doc);
	return first;
}

static int check_maintenance_options(void)
{
	char printable[RF_REASON_BYTES];

	if (action != ACTION_ON)
		return duration_given || reason
			       ? fail(RF_EXIT_USAGE, "--for and --reason are valid only with "
						     "`ringfence maintenance on`.")
			       : 0;
	if (!duration_given || !reason || !*reason)
		return fail(RF_EXIT_USAGE, "Maintenance mode requires a duration and a reason, "
					   "for example --for 2h --reason 'new switch'.");
	if (duration_ms < DURATION_MIN_MS)
		return fail(RF_EXIT_BAD_VALUE,
			    "--for: Invalid duration. The range is 1s to 24h.");
	if (strlen(reason) >= RF_REASON_BYTES)
		return fail(RF_EXIT_BAD_VALUE,
			    "--reason: The text has %zu bytes, but the limit is %u bytes.",
			    strlen(reason), RF_REASON_BYTES - 1);
	snprintf(printable, sizeof(printable), "%s", reason);
	if (strcmp(rf_utf8_make_printable(printable), reason))
		note("--reason: The text contains control characters or invalid UTF-8, so it "
		     "is stored as '%s'.",
		     printable);
	return 0;
}

static int run_maintenance(int argc, char **argv)
{
	static const char *const names[ACTION_COUNT] = {"status", "on", "off"};
	int rc;

	if (argc && !strchr(argv[0], '/')) {
		while (action < ACTION_COUNT && strcasecmp(argv[0], names[action]))
			action++;
		if (action == ACTION_COUNT)
			return fail(RF_EXIT_USAGE,
				    "Invalid action '%s'. Use on, off or status.", argv[0]);
		argc--;
		argv++;
	}
	if (argc > (int)RF_DISKS_MAX)
		return fail(RF_EXIT_USAGE,
			    "Too many devices. A quorum area has at most %u disks.",
			    RF_DISKS_MAX);
	rc = check_maintenance_options();
	return rc ? rc : worker_run(maintenance_in_worker, argc, argv, DISK_TIMEOUT_MS);
}

const struct command_handler cmd_maintenance = {
	.opts = opts, .run = run_maintenance, .can_change = true};
