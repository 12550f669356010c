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

static bool dry_run, stopped, yes, accept;
static uint64_t above;
static struct opt_list names;
static const char *replace;
static struct repair_wish wish;

static const struct opt opts[] = {
	{"replace", "DEVICE",
	 "fill this blank device: it becomes the quorum disk that is missing", OPT_TEXT,
	 &replace, NULL},
	{"accept-identity", NULL,
	 "another device took the place of the one the area was made on: it is meant", OPT_FLAG,
	 &accept, NULL},
	{"dry-run", NULL, "say what would be written and why, write nothing", OPT_FLAG,
	 &dry_run, NULL},
	{"all-stopped", NULL, "I looked: ringfenced runs on no host of this cluster", OPT_FLAG,
	 &stopped, NULL},
	{"above", "EPOCH", "open an epoch above this one, which an NBD server or a log named",
	 OPT_U64, &above, NULL},
	{"name", "N=NAME",
	 "volume N has this name, and its descriptor is lost; may be repeated", OPT_LIST,
	 &names, NULL},
	{"yes", NULL, "do not ask on a terminal", OPT_FLAG, &yes, NULL},
	{0},
};

struct work {
	struct disk_set set;
	struct merge g;
	struct repairs plan;
};

static const char *const verdict_names[] = {"good", "repair", "left", "refused"};

/* ---- nobody may write meanwhile ---- */

static bool quiet_needed(const struct repairs *plan)
{
	for (unsigned i = 0; i < plan->count; i++)
		if (plan->list[i].verdict == REPAIR_WRITE && !plan->list[i].while_alive)
			return true;
	return false;
}

static void refuse_living(struct repairs *plan, const char *why)
{
	for (unsigned i = 0; i < plan->count; i++) {
		struct repair *p = &plan->list[i];

		if (p->verdict != REPAIR_WRITE || p->while_alive)
			continue;
		p->verdict = p->otherwise ? REPAIR_LEAVE : REPAIR_REFUSE;
		plan->total[REPAIR_WRITE]--;
		plan->total[p->verdict]++;
		snprintf(p->why, sizeof(p->why), "%s", p->otherwise ? p->otherwise : why);
	}
}

/*
 * Who is in the way, or false. A frozen node may wake up and go on with what it read before:
 * only the operator can know that there is none. And what a node had under way when it was
 * stopped may still land (rule JOIN_WAIT): for that it is waited like by one that joins.
 */
static bool somebody(const struct disk_set *set, char why[280])
{
	struct alive *a = need(malloc(sizeof(*a)));
	enum life unsure;
	char who[160];

	node_alive_watch(set, a);
	if (stopped && !dry_run && a->count[LIFE_SILENT] + a->count[LIFE_UNREADABLE])
		node_alive_watch_longer(set, a);
	unsure = a->count[LIFE_SILENT] ? LIFE_SILENT : LIFE_UNREADABLE;
	*why = 0;
	if (a->count[LIFE_ALIVE]) {
		node_alive_words(a, LIFE_ALIVE, who, sizeof(who));
		snprintf(why, 280, "alive: %s; stop ringfenced there first", who);
	} else if (!stopped && a->count[unsure]) {
		node_alive_words(a, unsure, who, sizeof(who));
		snprintf(why, 280,
			 "not left cleanly, perhaps alive: %s; when ringfenced runs nowhere "
			 "say --all-stopped",
			 who);
	}
	free(a);
	return *why;
}

static int judge_life(const struct disk_set *set, struct repairs *plan)
{
	unsigned refused = plan->total[REPAIR_REFUSE];
	char why[280];

	if (quiet_needed(plan) && somebody(set, why))
		refuse_living(plan, why);
	return plan->total[REPAIR_REFUSE] > refused ? RF_EXIT_UNSAFE : 0;
}

static void make(struct work *w, struct repairs *plan)
{
	repairs_make(plan, &w->set, &w->g, &wish);
}

static const struct repair *find(const struct repairs *plan, const struct repair *p)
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
static int judge_again(struct work *w)
{
	struct repairs now;
	int rc = 0;

	make(w, &now);
	if (asks(yes))
		judge_life(&w->set, &now);
	for (unsigned i = 0; i < w->plan.count && !rc; i++) {
		struct repair *was = &w->plan.list[i];
		const struct repair *p = find(&now, was);

		if (was->verdict != REPAIR_WRITE)
			continue;
		if (p)
			*was = *p;
		else
			rc = fail(RF_EXIT_AGAIN, "nothing was written: the area changed while "
						 "it was judged. Stop ringfenced on all hosts "
						 "and repair again");
	}
	repairs_free(&now);
	return rc;
}

/* ---- write ---- */

static int write_failed(const struct work *w, const struct repair *p, int rc)
{
	char name[RECORD_NAME_BYTES];

	record_name(name, &p->record);
	return disk_failed(&w->set.disk[p->disk], rc, "%s: cannot be written", name);
}

/* Behind the record of a state its payload begins, in the same sector. */
static int write_one(struct work *w, const struct repair *p)
{
	const struct disk *d = &w->set.disk[p->disk];
	uint32_t stride = w->set.super.id.stride_bytes;
	void *buf = disk_buffer(stride);
	int rc = 0;

	if (p->record.kind == RF_KIND_STATE)
		rc = disk_read(d, buf, stride, d->base_bytes + p->record.offset_bytes);
	memcpy(buf, p->raw, RF_RECORD_BYTES);
	if (!rc && p->whole)
		rc = disk_write(d, buf, stride, d->base_bytes + p->record.offset_bytes);
	else if (!rc)
		rc = disk_put(d, &p->record, buf);
	memset(buf, 0, RF_RECORD_BYTES);
	if (!rc)
		rc = disk_record(d, &p->record, buf);
	if (!rc && memcmp(buf, p->raw, RF_RECORD_BYTES))
		rc = -EIO;
	free(buf);
	return rc ? write_failed(w, p, rc) : 0;
}

static int write_all(struct work *w)
{
	unsigned i;
	int rc = 0;

	for (i = 0; i < w->set.count && !rc; i++)
		rc = disk_writable(&w->set.disk[i], false);
	for (i = 0; i < w->plan.count && !rc; i++)
		if (w->plan.list[i].verdict == REPAIR_WRITE)
			rc = write_one(w, &w->plan.list[i]);
	return rc;
}

/* ---- tell ---- */

static void tell_json(const struct work *w)
{
	struct json_object *doc = out_doc(), *a;
	char name[RECORD_NAME_BYTES];
	unsigned i;

	out_text(doc, "cluster", w->set.super.cluster_name);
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
		out_text(o, "why", p->why);
	}
	out_print(doc);
}

static void tell(const struct work *w)
{
	char name[RECORD_NAME_BYTES];
	unsigned i;

	if (tool.json) {
		tell_json(w);
		return;
	}
	for (i = 0; i < w->plan.count; i++) {
		const struct repair *p = &w->plan.list[i];

		record_name(name, &p->record);
		printf("%s: %s: %s, byte %" PRIu64 "\n    %s\n", verdict_names[p->verdict],
		       w->set.disk[p->disk].path, name,
		       w->set.disk[p->disk].base_bytes + p->record.offset_bytes, p->why);
	}
	if (!w->plan.count)
		printf("nothing to repair: cluster '%s'\n", w->set.super.cluster_name);
	fflush(stdout);
}

static int finish(struct work *w, int rc)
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

static int repair(struct work *w)
{
	int life, rc = 0;

	merge_init(&w->g, &w->set);
	make(w, &w->plan);
	life = judge_life(&w->set, &w->plan);
	tell(w);
	if (w->plan.total[REPAIR_WRITE] && !dry_run) {
		rc = ask_yes(yes, "Write these %u records?", w->plan.total[REPAIR_WRITE]);
		if (!rc)
			rc = judge_again(w);
		if (!rc)
			rc = write_all(w);
	}
	if (!rc)
		rc = finish(w, life);
	merge_free(&w->g);
	repairs_free(&w->plan);
	return rc;
}

/* A disk and a copy of it are one witness: with both a minority would look like more. */
static int refuse_twins(const struct disk_set *set)
{
	for (unsigned i = 0; i < set->count; i++)
		for (unsigned j = 0; j < i; j++)
			if (set->disk[i].super.disk_index == set->disk[j].super.disk_index)
				return fail(RF_EXIT_BAD_VALUE,
					    "%s and %s are both disk %u of the area: give each "
					    "of its disks once",
					    set->disk[j].path, set->disk[i].path,
					    set->disk[i].super.disk_index + 1);
	return 0;
}

static int take_name(const char *text)
{
	const char *equals = strchr(text, '=');
	char number[8];
	uint64_t n;

	if (equals && equals - text < (long)sizeof(number)) {
		snprintf(number, sizeof(number), "%.*s", (int)(equals - text), text);
		if (parse_u64(number, 10, &n) && n < RF_VOLUMES_MAX && is_name(equals + 1)) {
			wish.name[n] = equals + 1;
			return 0;
		}
	}
	return fail(RF_EXIT_BAD_VALUE,
		    "--name %s: wants the number of a volume and its name, "
		    "as 0=data",
		    text);
}

static int take_wishes(void)
{
	int rc = 0;

	if (accept && (replace || stopped || above || names.count))
		return fail(RF_EXIT_USAGE, "--accept-identity goes alone");
	if (replace && (stopped || above || names.count))
		return fail(RF_EXIT_USAGE,
			    "--replace goes alone: repair the other disks first");
	if (above && !stopped)
		return fail(RF_EXIT_USAGE, "--above wants --all-stopped: stop ringfenced on "
					   "all hosts first");
	if (above >= RF_PR_EPOCH_MAX / 2)
		return fail(RF_EXIT_BAD_VALUE,
			    "--above %" PRIu64 ": no cluster has had so many epochs", above);
	wish.stopped = stopped;
	wish.above = above;
	for (unsigned i = 0; i < names.count && !rc; i++)
		rc = take_name(names.item[i]);
	return rc;
}

static int run(int argc, char **argv)
{
	struct work w;
	int rc = take_wishes();

	if (rc)
		return rc;
	rc = disk_set_open(&w.set, argc, argv);
	if (!rc)
		rc = disk_set_steady(&w.set);
	if (!rc)
		rc = refuse_twins(&w.set);
	if (!rc)
		rc = accept    ? identity_accept(&w.set, dry_run)
		     : replace ? replace_disk(&w.set, replace, dry_run)
			       : repair(&w);
	if (!rc && !dry_run)
		rc = disk_set_check_not_copied(&w.set);
	disk_set_close(&w.set);
	return rc;
}

const struct handler cmd_repair = {.opts = opts, .run = run};
