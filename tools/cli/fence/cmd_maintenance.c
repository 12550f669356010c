/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence maintenance: rule MAINTENANCE, written into every mailbox. A daemon reads its own
 * at each heartbeat and before it joins, and says in its slot what it has understood.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/utf8.h"
#include "stop_request.h"
#include "tools/cli/disk/worker.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

#define DISK_MS 10000u /* for one mailbox, or one look at the slots */
#define LEAST_MS 1000u
#define LATE_BEATS 4u /* read at one beat, said at the next; and as much to spare */

enum verb { STATUS, ON, OFF, VERBS };
enum answer { ABSENT, SILENT, AGREES, DISAGREES };

static const char *config_path = RF_CONFIG_PATH, *reason;
static uint32_t for_ms;
static bool for_given;
static enum verb verb;
static struct scenes all;

static const struct opt opts[] = {
	{"for", "TIME", "on: it ends by itself then; 1s to 24h", OPT_MS, &for_ms, &for_given},
	{"reason", "TEXT", "on: what everybody is told", OPT_TEXT, &reason, NULL},
	{"config", "FILE", "names the disks unless DEVICEs do; default " RF_CONFIG_PATH,
	 OPT_TEXT, &config_path, NULL},
	{0},
};

static void more_time(const struct disk_set *set)
{
	worker_deadline(rf_boot_ns() + (DISK_MS + set->super.timing.lease_ms) * RF_MS_NS);
}

/* ---- the mailboxes ---- */

/* One that cannot be read may hold a stop order, and must not be written over. */
static int read_box(const struct disk_set *set, uint32_t node, struct mailbox_state *box)
{
	more_time(set);
	mailbox_read(set, node, box);
	if (box->readable >= mailbox_majority(set))
		return 0;
	return fail(RF_EXIT_CANNOT_TELL,
		    "%s: the mailbox of node %u cannot be read: see `ringfence verify`",
		    set->disk[0].path, node);
}

static int latest(const struct disk_set *set, struct rf_maintenance *m)
{
	struct mailbox_state box;
	int rc = 0;

	memset(m, 0, sizeof(*m));
	for (uint32_t n = 1; n <= set->super.id.nodes; n++) {
		if (read_box(set, n, &box))
			rc = RF_EXIT_CANNOT_TELL;
		if (box.maintenance.seq > m->seq)
			*m = box.maintenance;
	}
	return rc;
}

static int post(const struct disk_set *set, uint32_t node, const struct rf_maintenance *m)
{
	struct rf_mailbox mail = {.order = RF_ORDER_NONE, .unix_ns = m->unix_ns};
	struct mailbox_state box;
	int rc = read_box(set, node, &box);

	if (rc)
		return rc;
	for (unsigned i = 0; i < box.stops; i++) /* rule ORDER: it stays */
		if (box.stop[i].seq >= mail.seq)
			mail = box.stop[i];
	mail.seq = box.seq + 1;
	mail.maintenance = *m;
	if (mailbox_write(set, node, &mail) >= mailbox_majority(set))
		return 0;
	return fail(
		RF_EXIT_IO,
		"%s: failed to write the maintenance request for node %u to a majority of the "
		"quorum disks. Fix the disks and run the command again",
		set->disk[0].path, node);
}

/* The number begins at the clock, so that it grows over mailboxes that were repaired. */
static int post_all(const struct disk_set *set, struct rf_maintenance *m)
{
	uint64_t now_ns = rf_unix_ns(), now_ms = now_ns / RF_MS_NS;
	int worst = 0, rc = disk_set_check_not_copied(set);

	if (rc)
		return rc;
	*m = (struct rf_maintenance){
		.seq = m->seq < now_ms ? now_ms : m->seq + 1, .unix_ns = now_ns, .ms = for_ms};
	snprintf(m->reason, sizeof(m->reason), "%s", reason ? reason : "");
	rf_shown(m->reason);
	for (uint32_t n = 1; n <= set->super.id.nodes; n++) {
		rc = post(set, n, m);
		worst = rc ? rc : worst;
	}
	rc = disk_set_check_not_copied(set); /* a change may have begun in the meantime */
	return rc ? rc : worst;
}

/* ---- the slots ---- */

static bool lasts(const struct rf_maintenance *m)
{
	return rf_maintenance_left_ns(m, rf_unix_ns());
}

/* *first_seq: of its slot at the first look; only one that has moved since says anything. */
static enum answer ask(const struct disk_set *set, uint32_t node, bool on, uint64_t *first_seq)
{
	struct rf_slot slot;

	if (!mailbox_slot(set, node, &slot))
		return SILENT;
	if (slot.state != RF_SLOT_JOINED)
		return ABSENT;
	if (!*first_seq)
		*first_seq = slot.seq;
	if (slot.seq == *first_seq)
		return SILENT;
	return !!(slot.health & RF_HEALTH_MAINTENANCE) == on ? AGREES : DISAGREES;
}

static void ask_all(const struct disk_set *set, const struct rf_maintenance *m,
		    enum answer answer[RF_NODES_MAX + 1])
{
	const struct rf_timing *t = &set->super.timing;
	uint64_t until_ns =
		rf_boot_ns() + (t->suspect_ms + LATE_BEATS * t->heartbeat_ms) * RF_MS_NS;
	uint64_t first_seq[RF_NODES_MAX + 1] = {0};

	for (;;) {
		bool last = rf_boot_ns() >= until_ns, open = false;

		more_time(set);
		for (uint32_t n = 1; n <= set->super.id.nodes; n++) {
			answer[n] = ask(set, n, lasts(m), &first_seq[n]);
			open |= answer[n] == SILENT || answer[n] == DISAGREES;
		}
		if (!open || last)
			return;
		rest_ms(t->heartbeat_ms / 2);
	}
}

/* ---- what is said ---- */

static void describe(struct json_object *o, const struct disk_set *set,
		     const struct rf_maintenance *m)
{
	bool on = lasts(m);
	char until[32];

	out_text(o, "cluster", set->super.cluster_name);
	out_uuid(o, "area_uuid", rf_super_origin(&set->super));
	out_bool(o, "maintenance", on);
	out_unix_ms(o, "since_unix_ms", on ? m->unix_ns : 0);
	out_unix_ms(o, "until_unix_ms", on ? m->unix_ns + m->ms * RF_MS_NS : 0);
	out_text(o, "reason", on ? m->reason : NULL);
	if (!tool.json && on)
		printf("%s: maintenance, no failover until %s: %s\n", set->disk[0].path,
		       out_value(json_object_object_get(o, "until_unix_ms"), OUT_TIME, until,
				 sizeof(until)),
		       m->reason);
	else if (!tool.json)
		printf("%s: no maintenance\n", set->disk[0].path);
}

static int report(struct json_object *o, const struct disk_set *set,
		  const struct rf_maintenance *m)
{
	static const char *const words[] = {"absent", "silent", "agrees", "disagrees"};
	enum answer answer[RF_NODES_MAX + 1];
	struct json_object *nodes;
	int rc = 0;

	ask_all(set, m, answer);
	describe(o, set, m);
	nodes = out_array(o, "nodes");
	for (uint32_t n = 1; n <= set->super.id.nodes; n++) {
		struct json_object *row = out_row(nodes);

		out_int(row, "node", n);
		out_text(row, "answer", words[answer[n]]);
		if (answer[n] == SILENT && !tool.json)
			printf("node %u is silent: it learns of it when it is back\n", n);
		if (answer[n] == DISAGREES)
			rc = fail(RF_EXIT_NO,
				  "%s: node %u does not keep to it: upgrade its ringfenced or "
				  "set "
				  "its clock, and say it again",
				  set->disk[0].path, n);
	}
	return rc;
}

/* ---- the command ---- */

static int in_area(struct json_object *areas, const struct disk_set *set)
{
	struct rf_maintenance m;
	int rc = latest(set, &m), answered;

	if (rc && verb == ON)
		return rc; /* not for some only; but whoever can be reached may end it */
	if (verb != STATUS)
		rc = post_all(set, &m);
	if (rc && verb != STATUS)
		return rc;
	answered = report(out_row(areas), set, &m);
	return rc ? rc : answered;
}

static int work(int argc, char **argv)
{
	struct json_object *doc, *areas;
	int first = scenes_open(&all, config_path, argc, argv);

	if (first)
		return first;
	doc = out_doc();
	areas = out_array(doc, "areas");
	for (unsigned i = 0; i < all.count; i++) {
		int rc = in_area(areas, &all.area[i].set);

		first = first ? first : rc;
	}
	out_end(doc);
	return first;
}

static int check_options(void)
{
	if (verb != ON)
		return for_given || reason
			       ? fail(RF_EXIT_USAGE, "--for and --reason go with on")
			       : 0;
	if (!for_given || !reason || !*reason)
		return fail(
			RF_EXIT_USAGE,
			"on wants to know how long and why: --for 2h --reason 'new switch'");
	if (for_ms < LEAST_MS)
		return fail(RF_EXIT_BAD_VALUE, "--for: from 1s to 24h");
	if (strlen(reason) >= RF_REASON_BYTES)
		return fail(RF_EXIT_BAD_VALUE, "--reason: %zu bytes, and there is room for %u",
			    strlen(reason), RF_REASON_BYTES - 1);
	return 0;
}

static int run(int argc, char **argv)
{
	static const char *const words[VERBS] = {"status", "on", "off"};
	int rc;

	if (argc && !strchr(argv[0], '/')) {
		while (verb < VERBS && strcasecmp(argv[0], words[verb]))
			verb++;
		if (verb == VERBS)
			return fail(RF_EXIT_USAGE, "%s: wants on, off or status", argv[0]);
		argc--;
		argv++;
	}
	if (argc > (int)RF_DISKS_MAX)
		return fail(RF_EXIT_USAGE, "an area has at most %u disks", RF_DISKS_MAX);
	rc = check_options();
	return rc ? rc : worker_run(work, argc, argv, DISK_MS);
}

const struct handler cmd_maintenance = {.opts = opts, .run = run};
