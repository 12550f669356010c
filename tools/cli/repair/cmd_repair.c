/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence repair: writes what is certain, and nothing else. Of all that is damaged it
 * says which of the two it is, and why.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/fence/node_alive.h"
#include "tools/cli/output.h"
#include "repair.h"
#include "ringfence/reservation.h"
#include "tools/common/tool.h"

static bool dry_run, all_stopped, yes, accept_identity;
static uint64_t above_epoch;
static struct opt_list names;
static const char *replacement_path;
static struct repair_options options;

static const struct opt opts[] = {
	{"replace", "DEVICE",
	 "fill this blank device: it becomes the quorum disk that is missing", OPT_TEXT,
	 &replacement_path, NULL},
	{"accept-identity", NULL,
	 "another device took the place of the one the area was made on: it is meant", OPT_FLAG,
	 &accept_identity, NULL},
	{"dry-run", NULL, "say what would be written and why, write nothing", OPT_FLAG,
	 &dry_run, NULL},
	{"all-stopped", NULL, "I looked: ringfenced runs on no host of this cluster", OPT_FLAG,
	 &all_stopped, NULL},
	{"above", "EPOCH", "open an epoch above this one, which an NBD server or a log named",
	 OPT_U64, &above_epoch, NULL},
	{"name", "N=NAME",
	 "volume N has this name, and its descriptor is lost; may be repeated", OPT_LIST,
	 &names, NULL},
	{"yes", NULL, "do not ask on a terminal", OPT_FLAG, &yes, NULL},
	{0},
};

struct repair_context {
	struct disk_set set;
	struct merge_reader merge;
	struct repair_plan plan;
};

static const char *const verdict_names[] = {"good", "repair", "left", "refused"};

/* ---- nobody may write meanwhile ---- */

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
 * Who is in the way, or false. A frozen node may wake up and go on with what it read before:
 * only the operator can know that there is none. And what a node had under way when it was
 * stopped may still land (rule JOIN_WAIT): for that it is waited like by one that joins.
 */
static bool find_running_nodes(const struct disk_set *set, char why[280])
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
		snprintf(why, 280, "alive: %s; stop ringfenced there first", nodes);
	} else if (!all_stopped && a->count[unsure]) {
		node_alive_format_list(a, unsure, nodes, sizeof(nodes));
		snprintf(why, 280,
			 "not left cleanly, perhaps alive: %s; when ringfenced runs nowhere "
			 "say --all-stopped",
			 nodes);
	}
	free(a);
	return *why;
}

static int check_nodes_stopped(const struct disk_set *set, struct repair_plan *plan)
{
	unsigned refused = plan->total[REPAIR_REFUSE];
	char why[280];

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
 * The plan was read before the slots were watched, and whoever was asked took his time:
 * a node may have joined, voted and left in between, and what is written now must not be
 * older than what it wrote: ballots keep their promises. So judge anew.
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

		if (planned->verdict != REPAIR_WRITE)
			continue;
		if (p)
			*planned = *p;
		else
			rc = fail(RF_EXIT_AGAIN, "nothing was written: the area changed while "
						 "it was judged. Stop ringfenced on all hosts "
						 "and repair again");
	}
	repair_plan_free(&now);
	return rc;
}

/* ---- write ---- */

static int fail_repair_write(const struct repair_context *w, const struct repair *p, int rc)
{
	char name[RECORD_NAME_BYTES];

	record_name(name, &p->record);
	return disk_fail_io(&w->set.disk[p->disk], rc, "%s: cannot be written", name);
}

/* Behind the record of a state its payload begins, in the same sector. */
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
	for (i = 0; i < w->plan.count && !rc; i++)
		if (w->plan.list[i].verdict == REPAIR_WRITE)
			rc = write_repaired_record(w, &w->plan.list[i]);
	return rc;
}

/* ---- tell ---- */

static void print_repair_plan_json(const struct repair_context *w)
{
	struct json_object *doc = out_doc(), *a;
	char name[RECORD_NAME_BYTES];
	unsigned i;

	out_text(doc, "cluster", w->set.area.super.cluster_name);
	out_bool(doc, "dry_run", dry_run);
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
		fail(rc, "%u records were not repaired; why stands above",
		     w->plan.total[REPAIR_REFUSE]);
	if (w->plan.total[REPAIR_WRITE] && !tool.json)
		printf("%u records %s\n", w->plan.total[REPAIR_WRITE],
		       dry_run ? "would be written" : "written and read back");
	return rc;
}

static int repair_area(struct repair_context *w)
{
	int liveness_rc, rc = 0;

	merge_init(&w->merge, &w->set);
	build_repair_plan(w, &w->plan);
	liveness_rc = check_nodes_stopped(&w->set, &w->plan);
	print_repair_plan(w);
	if (w->plan.total[REPAIR_WRITE] && !dry_run) {
		rc = prompt_for_confirmation(yes, "Write these %u records?",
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

/* A disk and a copy of it are one witness: with both a minority would look like more. */
static int reject_duplicate_disks(const struct disk_set *set)
{
	const struct disk *d = disk_set_find_duplicate(set);

	if (!d)
		return 0;
	return fail(RF_EXIT_BAD_VALUE,
		    "%s and %s are both disk %u of the area: give each of its disks once",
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
		    "--name %s: wants the number of a volume and its name, "
		    "as 0=data",
		    text);
}

static int check_repair_options(void)
{
	int rc = 0;

	if (accept_identity && (replacement_path || all_stopped || above_epoch || names.count))
		return fail(RF_EXIT_USAGE, "--accept-identity goes alone");
	if (replacement_path && (all_stopped || above_epoch || names.count))
		return fail(RF_EXIT_USAGE,
			    "--replace goes alone: repair the other disks first");
	if (above_epoch && !all_stopped)
		return fail(RF_EXIT_USAGE, "--above wants --all-stopped: stop ringfenced on "
					   "all hosts first");
	if (above_epoch >= RF_PR_EPOCH_MAX / 2)
		return fail(RF_EXIT_BAD_VALUE,
			    "--above %" PRIu64 ": no cluster has had so many epochs",
			    above_epoch);
	options.all_stopped = all_stopped;
	options.above_epoch = above_epoch;
	for (unsigned i = 0; i < names.count && !rc; i++)
		rc = parse_volume_name_option(names.item[i]);
	return rc;
}

static int run_repair(int argc, char **argv)
{
	struct repair_context w;
	int rc = check_repair_options();

	if (rc)
		return rc;
	rc = disk_set_open(&w.set, argc, argv);
	if (!rc)
		rc = disk_set_check_no_change(&w.set);
	if (!rc)
		rc = reject_duplicate_disks(&w.set);
	if (!rc)
		rc = accept_identity    ? repair_accept_identity(&w.set, dry_run)
		     : replacement_path ? repair_replace_disk(&w.set, replacement_path, dry_run)
					: repair_area(&w);
	if (!rc && !dry_run)
		rc = disk_set_check_not_copied(&w.set);
	disk_set_close(&w.set);
	return rc;
}

const struct command_handler cmd_repair = {.opts = opts, .run = run_repair};
