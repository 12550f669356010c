/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence repair`, which rewrites a corrupt record if its correct contents can be
 * derived with certainty from other records or disks. The command explains each repair and each
 * refusal.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/signature.h"
#include "tools/cli/lib/fence/node_alive.h"
#include "tools/cli/lib/format/format.h"
#include "tools/cli/output.h"
#include "lock_records.h"
#include "ringfence/reservation.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/common/tool.h"

static bool dry_run, all_stopped, yes, accept_identity;
static uint64_t above_epoch;
static struct opt_list names;
static const char *replacement_path;
static struct repair_options options;

static const struct opt opts[] = {
	{"replace", "DEVICE",
	 "Initialize this blank device as the replacement for the missing quorum disk",
	 OPT_TEXT, &replacement_path, NULL},
	{"accept-identity", NULL,
	 "Record the identities (WWIDs) of these devices after they have permanently replaced "
	 "the original quorum disks",
	 OPT_FLAG, &accept_identity, NULL},
	{"dry-run", NULL, "Show the planned repairs without writing anything", OPT_DRY_RUN,
	 &dry_run, NULL},
	{"all-stopped", NULL, "Confirm that ringfenced is stopped on every host of the cluster",
	 OPT_FLAG, &all_stopped, NULL},
	{"above", "EPOCH",
	 "Make the next leader's epoch higher than EPOCH; use this after the quorum disks were "
	 "restored from an older copy",
	 OPT_U64, &above_epoch, NULL},
	{"name", "N=NAME",
	 "Recreate the lost on-disk record of volume number N with the volume name NAME; may "
	 "be repeated",
	 OPT_LIST, &names, NULL},
	{FORMAT_OPT_STORAGE_HOST},
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &yes, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

struct repair_context {
	struct disk_set set;
	struct merge_reader merge;
	struct repair_plan plan;
	struct lock_repairs locks;
};

static const char *const verdict_names[] = {"good", "repair", "left", "refused"};

static bool needs_stopped_nodes(const struct repair_plan *plan)
{
	for (unsigned i = 0; i < plan->count; i++)
		if (plan->list[i].verdict == REPAIR_WRITE && !plan->list[i].is_safe_online)
			return true;
	return false;
}

static void refuse_offline_repairs(struct repair_plan *plan, const char *why)
{
	for (unsigned i = 0; i < plan->count; i++) {
		struct repair *p = &plan->list[i];

		if (p->verdict != REPAIR_WRITE || p->is_safe_online)
			continue;
		p->verdict = p->fallback_reason ? REPAIR_LEAVE : REPAIR_REFUSE;
		plan->total[REPAIR_WRITE]--;
		plan->total[p->verdict]++;
		snprintf(p->reason, sizeof(p->reason), "%s",
			 p->fallback_reason ? p->fallback_reason : why);
	}
}

/*
 * Returns true if any node is or may be running, and writes an explanation to `why`. An
 * unresponsive node counts as running unless the administrator confirms that it is stopped,
 * because it could resume and act on records from before the repair. The function then also
 * waits for that node's in-flight writes (rule JOIN_WAIT).
 */
static bool find_running_nodes(const struct disk_set *set, char why[REPAIR_REASON_BYTES])
{
	struct liveness_report *a = check_alloc(malloc(sizeof(*a)));
	enum node_liveness unsure;
	char nodes[160];

	node_alive_watch(set, a);
	if (all_stopped && !dry_run &&
	    a->count[LIVENESS_SILENT] + a->count[LIVENESS_UNREADABLE])
		node_alive_watch_longer(set, a);
	unsure = a->count[LIVENESS_SILENT] ? LIVENESS_SILENT : LIVENESS_UNREADABLE;
	*why = 0;
	if (a->count[LIVENESS_ALIVE]) {
		node_alive_format_list(a, LIVENESS_ALIVE, nodes, sizeof(nodes));
		snprintf(why, REPAIR_REASON_BYTES,
			 "At least these nodes are running: %s. Nodes rewrite their own "
			 "records, so repeat the command. If it is refused again, stop "
			 "ringfenced on all hosts first.",
			 nodes);
	} else if (!all_stopped && a->count[unsure]) {
		node_alive_format_list(a, unsure, nodes, sizeof(nodes));
		snprintf(why, REPAIR_REASON_BYTES,
			 "These nodes did not shut down cleanly and may still be running: %s. "
			 "Make sure that ringfenced is stopped on all hosts, then use "
			 "--all-stopped.",
			 nodes);
	}
	free(a);
	return *why;
}

static int check_nodes_stopped(const struct disk_set *set, struct repair_plan *plan)
{
	unsigned refused = plan->total[REPAIR_REFUSE];
	char why[REPAIR_REASON_BYTES];

	if (needs_stopped_nodes(plan) && find_running_nodes(set, why))
		refuse_offline_repairs(plan, why);
	return plan->total[REPAIR_REFUSE] > refused ? RF_EXIT_UNSAFE : 0;
}

static void build_repair_plan(struct repair_context *w, struct repair_plan *plan)
{
	repair_plan_build(plan, &w->set, &w->merge, &options);
}

static const struct repair *find_planned_write(const struct repair_plan *plan,
					       const struct repair *p)
{
	for (unsigned i = 0; i < plan->count; i++)
		if (plan->list[i].disk == p->disk && plan->list[i].verdict == REPAIR_WRITE &&
		    plan->list[i].record.offset_bytes == p->record.offset_bytes)
			return &plan->list[i];
	return NULL;
}

/*
 * Builds the repair plan again just before writing, and returns an exit code. The first plan
 * may be stale, because a node can start, vote and stop while the command waits. Writing the
 * stale plan would erase that node's Paxos vote.
 */
static int revalidate_repair_plan(struct repair_context *w)
{
	struct repair_plan now;
	int rc = 0;

	build_repair_plan(w, &now);
	if (should_prompt(yes))
		check_nodes_stopped(&w->set, &now);
	for (unsigned i = 0; i < w->plan.count && !rc; i++) {
		struct repair *planned = &w->plan.list[i];
		const struct repair *p = find_planned_write(&now, planned);

		/* The repair of a lock record stays safe when its node changes state. */
		if (planned->verdict != REPAIR_WRITE || planned->record.kind == RF_KIND_LOCKS)
			continue;
		if (p)
			*planned = *p;
		else
			rc = fail(RF_EXIT_AGAIN,
				  "The quorum area changed while the repair was being planned, "
				  "so nothing was written. Stop ringfenced on all hosts, and "
				  "run the command again.");
	}
	repair_plan_free(&now);
	return rc;
}

static int fail_repair_write(const struct repair_context *w, const struct repair *p, int rc)
{
	char name[RECORD_NAME_BYTES];

	record_name(name, &p->record);
	return disk_fail_io(&w->set.disk[p->disk], rc, "Failed to write %s", name);
}

/*
 * Writes one repaired record, verifies it by reading it back, and returns an exit code. A state
 * record is followed by application data in the same sector, so that sector is updated by
 * read-modify-write.
 */
static int write_repaired_record(struct repair_context *w, const struct repair *p)
{
	const struct disk *d = &w->set.disk[p->disk];
	uint32_t stride = w->set.area.super.id.stride_bytes;
	void *buf = disk_alloc_buffer(stride);
	int rc = 0;

	if (p->record.kind == RF_KIND_STATE)
		rc = disk_read(d, buf, stride, d->base_bytes + p->record.offset_bytes);
	memcpy(buf, p->raw, RF_RECORD_BYTES);
	if (!rc && p->writes_whole_stride)
		rc = disk_write(d, buf, stride, d->base_bytes + p->record.offset_bytes);
	else if (!rc)
		rc = disk_write_record(d, &p->record, buf);
	memset(buf, 0, RF_RECORD_BYTES);
	if (!rc)
		rc = disk_read_record(d, &p->record, buf);
	if (!rc && memcmp(buf, p->raw, RF_RECORD_BYTES))
		rc = -EIO;
	free(buf);
	return rc ? fail_repair_write(w, p, rc) : 0;
}

static int write_repaired_records(struct repair_context *w)
{
	unsigned i;
	int rc = 0;

	for (i = 0; i < w->set.count && !rc; i++)
		rc = disk_reopen_writable(&w->set.disk[i], false);
	for (i = 0; i < w->plan.count && !rc; i++) {
		const struct repair *p = &w->plan.list[i];

		if (p->verdict == REPAIR_WRITE)
			rc = p->record.kind == RF_KIND_LOCKS ? lock_repairs_write(&w->locks, p)
							     : write_repaired_record(w, p);
	}
	return rc;
}

static void print_repair_plan_json(const struct repair_context *w)
{
	struct json_object *doc = out_doc(), *a;
	char name[RECORD_NAME_BYTES];
	unsigned i;

	out_text(doc, "cluster", w->set.area.super.cluster_name);
	out_note_change(dry_run && w->plan.total[REPAIR_WRITE]);
	a = out_array(doc, "records");
	for (i = 0; i < w->plan.count; i++) {
		const struct repair *p = &w->plan.list[i];
		struct json_object *o = out_row(a);

		record_name(name, &p->record);
		out_text(o, "verdict", verdict_names[p->verdict]);
		out_text(o, "device", w->set.disk[p->disk].path);
		out_text(o, "record", name);
		out_u64(o, "offset_bytes",
			w->set.disk[p->disk].base_bytes + p->record.offset_bytes);
		out_text(o, "why", p->reason);
	}
	out_print(doc);
}

static void print_repair_plan(const struct repair_context *w)
{
	char name[RECORD_NAME_BYTES];
	unsigned i;

	if (tool.json) {
		print_repair_plan_json(w);
		return;
	}
	for (i = 0; i < w->plan.count; i++) {
		const struct repair *p = &w->plan.list[i];

		record_name(name, &p->record);
		printf("%s: %s: %s, byte %" PRIu64 "\n    %s\n", verdict_names[p->verdict],
		       w->set.disk[p->disk].path, name,
		       w->set.disk[p->disk].base_bytes + p->record.offset_bytes, p->reason);
	}
	if (!w->plan.count)
		printf("nothing to repair: cluster '%s'\n", w->set.area.super.cluster_name);
	fflush(stdout);
}

static int report_repair_result(struct repair_context *w, int rc)
{
	if (!rc && w->plan.total[REPAIR_REFUSE])
		rc = RF_EXIT_NO;
	if (rc == RF_EXIT_UNSAFE || rc == RF_EXIT_NO)
		fail(rc,
		     "Records that were not repaired: %u. See the reasons in the list of "
		     "records.",
		     w->plan.total[REPAIR_REFUSE]);
	if (w->plan.total[REPAIR_WRITE] && !tool.json)
		printf(dry_run ? "Records that would be written: %u\n"
			       : "Records written and read back from the quorum disks: %u\n",
		       w->plan.total[REPAIR_WRITE]);
	return rc;
}

static int repair_area(struct repair_context *w)
{
	int liveness_rc, rc = 0;

	merge_init(&w->merge, &w->set);
	build_repair_plan(w, &w->plan);
	w->locks = (struct lock_repairs){.set = &w->set, .merge = &w->merge};
	lock_repairs_plan(&w->locks, &w->plan);
	liveness_rc = check_nodes_stopped(&w->set, &w->plan);
	print_repair_plan(w);
	if (w->plan.total[REPAIR_WRITE] && !dry_run) {
		rc = prompt_for_confirmation(yes, "Write the listed records (%u)?",
					     w->plan.total[REPAIR_WRITE]);
		if (!rc)
			rc = revalidate_repair_plan(w);
		if (!rc)
			rc = write_repaired_records(w);
	}
	if (!rc)
		rc = report_repair_result(w, liveness_rc);
	merge_free(&w->merge);
	repair_plan_free(&w->plan);
	return rc;
}

/*
 * Fails if two devices are the same quorum disk, because counting a disk and its copy could
 * turn a minority into a false majority. Returns an exit code.
 */
static int reject_duplicate_disks(const struct disk_set *set)
{
	const struct disk *d = disk_set_find_duplicate(set);

	if (!d)
		return 0;
	return fail(RF_EXIT_BAD_VALUE,
		    "%s and %s are both disk %u of the quorum area. Specify each quorum disk "
		    "only once.",
		    d->duplicate_of, d->path, d->super.disk_index + 1);
}

static int parse_volume_name_option(const char *text)
{
	const char *equals = strchr(text, '=');
	char number[8];
	uint64_t n;

	if (equals && equals - text < (long)sizeof(number)) {
		snprintf(number, sizeof(number), "%.*s", (int)(equals - text), text);
		if (parse_u64(number, 10, &n) && n < RF_VOLUMES_MAX &&
		    is_valid_name(equals + 1)) {
			options.name[n] = equals + 1;
			return 0;
		}
	}
	return fail(RF_EXIT_BAD_VALUE,
		    "--name %s: Invalid value. Specify the volume number and a valid name, "
		    "such as 0=data.",
		    text);
}

static int check_repair_options(void)
{
	int rc = 0;

	if (accept_identity && (replacement_path || all_stopped || above_epoch || names.count))
		return fail(RF_EXIT_USAGE, "--accept-identity cannot be combined with "
					   "--replace, --all-stopped, --above or --name.");
	if (replacement_path && (all_stopped || above_epoch || names.count))
		return fail(RF_EXIT_USAGE,
			    "--replace cannot be combined with --all-stopped, --above or "
			    "--name. Repair the remaining disks first.");
	if (above_epoch && !all_stopped)
		return fail(
			RF_EXIT_USAGE,
			"--above requires --all-stopped. Stop ringfenced on all hosts first.");
	if (above_epoch >= RF_PR_EPOCH_MAX / 2)
		return fail(RF_EXIT_BAD_VALUE,
			    "--above %" PRIu64
			    ": The epoch is too large. Specify the highest epoch that appears "
			    "in the logs of the NBD server and the daemons.",
			    above_epoch);
	options.all_stopped = all_stopped;
	options.above_epoch = above_epoch;
	for (unsigned i = 0; i < names.count && !rc; i++)
		rc = parse_volume_name_option(names.item[i]);
	return rc;
}

/* Adds the guard signature to a disk that lacks it, and returns an exit code. */
static int restore_guard_signature(struct disk *d)
{
	void *header = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_super s;
	bool is_missing = d->super.place != RF_PLACE_END &&
			  !disk_read(d, header, RF_STRIDE_MIN, 0) &&
			  rf_super_decode(header, &s) == RF_RECORD_OK && rf_guard_add(header);
	int rc = 0;

	out_note_change(is_missing && dry_run);
	if (is_missing && !dry_run && !(rc = disk_reopen_writable(d, false))) {
		rc = disk_write(d, header, RF_STRIDE_MIN, 0);
		if (rc)
			rc = disk_fail_io(d, rc, "Failed to write the guard signature");
		else if (!tool.json)
			note("%s: Added the signature that shows other programs that the "
			     "device is in use.",
			     d->path);
	}
	free(header);
	return rc;
}

static int open_and_repair_area(int argc, char **argv)
{
	struct repair_context w;
	int rc = disk_use_default(&argc, &argv);

	if (rc)
		return rc;
	rc = disk_set_open(&w.set, argc, argv);
	if (!rc)
		rc = disk_set_check_no_change(&w.set);
	if (!rc)
		rc = reject_duplicate_disks(&w.set);
	if (!rc)
		rc = accept_identity ? repair_accept_identity(&w.set, dry_run, yes)
		     : replacement_path
			     ? repair_replace_disk(&w.set, replacement_path, dry_run, yes)
			     : repair_area(&w);
	if (!rc && !dry_run)
		rc = disk_set_check_not_copied(&w.set);
	for (unsigned i = 0; i < w.set.count && !rc; i++)
		rc = restore_guard_signature(&w.set.disk[i]);
	disk_set_close(&w.set);
	return rc;
}

static int run_repair(int argc, char **argv)
{
	int rc = check_repair_options();

	if (rc)
		return rc;
	if (replacement_path && !argc)
		return fail(RF_EXIT_USAGE,
			    "--replace cannot determine from the configuration which quorum "
			    "disk to replace. Give the quorum disks that remain as arguments.");
	if (above_epoch || names.count)
		rc = each_area_require_one(argc, above_epoch ? "--above" : "--name");
	return rc ?: each_area_run(open_and_repair_area, argc, argv, 0);
}

const struct command_handler cmd_repair = {.opts = opts, .run = run_repair, .can_change = true};
