/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ringfence change: options, and finding the area. See change.h. */
#include "change.h"
#include "daemon/lib/config/config.h"
#include "tools/cli/timing_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static struct wish w;
static const char *config_path = RF_CONFIG_PATH;
static bool wished, dry_run, yes, finish, abandon;

static const struct opt opts[] = {
	{"nodes", "N", "node ids 1..N may take part", OPT_U32, &w.nodes, &w.has_nodes},
	{"voters", "IDS", "node ids that vote, as 1-3,5", OPT_TEXT, &w.voters, &wished},
	{"quorum", "RULE", "majority or survivors", OPT_TEXT, &w.quorum, &wished},
	{"disks", "DEVICES", "the 1, 3 or 5 quorum disks, joined by commas", OPT_TEXT, &w.disks,
	 &wished},
	{"volume-add", "NAME", "one more volume; may be repeated, as the next three", OPT_LIST,
	 &w.add, &wished},
	{"volume-remove", "NAME", "one that no running node has configured", OPT_LIST,
	 &w.remove, &wished},
	{"volume-rename", "OLD=NEW", "the old name goes on finding it", OPT_LIST, &w.rename,
	 &wished},
	{"volume-grow", "NAME", "its data reach to the end of its device, as that grows",
	 OPT_LIST, &w.grow, &wished},
	{"profile", "NAME", "timings: " RF_PROFILE_NAMES, OPT_TEXT, &w.profile, &wished},
#define X(value, member, option, name, symbol, meaning) \
	{option, "TIME", meaning, OPT_MS, &w.timing.member, &w.given[value]},
	TIMING_TIMES(X)
#undef X
		{"drift", "DRIFT", "largest difference of clock rates, as 1% or 10000ppm",
		 OPT_TEXT, &w.epsilon, &wished},
	{"history", "K", "leaderships remembered per volume (8 to 1024)", OPT_U32, &w.history,
	 &w.has_history},
	{"state-bytes", "BYTES", "largest state a leader commits", OPT_U32, &w.state_bytes,
	 &w.has_state},
	{"cluster-rename", "NAME", "another name of the cluster; with --offline", OPT_TEXT,
	 &w.cluster, &wished},
	{"offline", NULL, "all daemons are stopped", OPT_FLAG, &w.offline, NULL},
	{"finish", NULL, "end a change whose command was killed", OPT_FLAG, &finish, NULL},
	{"abandon", NULL, "go back from a decided change whose new disks are lost", OPT_FLAG,
	 &abandon, NULL},
	{"config", "FILE", "names the disks unless DEVICEs do; default " RF_CONFIG_PATH,
	 OPT_TEXT, &config_path, NULL},
	{"dry-run", NULL, "show the plan, write nothing", OPT_FLAG, &dry_run, NULL},
	{"force", NULL, "overwrite a new disk; take a silent node for switched off", OPT_FLAG,
	 &w.force, NULL},
	{"yes", NULL, "do not ask on a terminal", OPT_FLAG, &yes, NULL},
	{0},
};

static struct {
	unsigned count;
	char text[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	char *path[RF_DISKS_MAX];
} given;

static int add_path(const char *path)
{
	given.path[given.count] = given.text[given.count];
	return place_absolute(given.path[given.count++], path);
}

static int configured_paths(void)
{
	static struct rf_config config;
	char err[512];
	int rc = rf_config_load(&config, config_path, NULL, NULL, err, sizeof(err));

	if (rc)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG,
			    "%s; or name the quorum disks", err);
	if (config.areas != 1)
		return fail(RF_EXIT_USAGE, "%s has %u areas: name the quorum disks of one",
			    config_path, config.areas);
	for (uint32_t i = 0; i < config.area[0].disks && !rc; i++)
		rc = add_path(config.area[0].disk[i]);
	return rc;
}

/* An area without a notice is as one whose last change is done. */
static int find_unnoticed(struct rf_route *r, bool write)
{
	struct disk_set set;
	int rc = disk_set_open_some(&set, (int)given.count, given.path);

	for (struct disk *d = set.disk; !rc && d < set.disk + set.count; d++) {
		if (d->base_bytes != d->super.area_offset_bytes ||
		    (d->super.incompat &&
		     !rf_area_is_standalone(d->fd, &d->super, d->base_bytes)))
			rc = fail(RF_EXIT_BAD_DATA,
				  "%s: holds a copy or an export of the area: name the disk "
				  "itself",
				  d->path);
		if (!rc && write)
			rc = disk_writable(d, false);
		if (!rc &&
		    !rf_area_add_device(&r->to, d->fd, d->path, &d->super, d->base_bytes))
			rc = fail(RF_EXIT_BAD_VALUE, "%s: this quorum disk is given twice",
				  d->path);
	}
	disk_set_close(&set);
	rf_area_drop_replaced(&r->to);
	r->notice.stage = RF_STAGE_DONE;
	r->progress = RF_PROGRESS_SETTLED;
	return rc;
}

static int find(struct rf_route *r, bool write)
{
	const struct rf_area *site;
	int rc = 0;

	rf_route_close(r);
	if (!rf_route_find(r, (const char *const *)given.path, given.count,
			   write ? RF_ROUTE_WRITE : 0))
		rc = find_unnoticed(r, write);
	site = rf_route_site(r, 0);
	if (rc)
		return rc;
	if (!site->present)
		return fail(RF_EXIT_IO,
			    "%s: its area lies on %s, where this host cannot open it: name the "
			    "disks that it has now",
			    given.path[0], site->where.path[0]);
	if ((write || wished) && !rf_store_most(&site->store, site->present))
		return fail(RF_EXIT_IO,
			    "%d of the area's %u quorum disks are here: a majority is needed",
			    __builtin_popcount(site->present), site->store.super.disk_count);
	if (write && site->store.super.ro_compat)
		return fail(RF_EXIT_BAD_DATA, "the area has features that this version may "
					      "only read: use a newer one");
	return 0;
}

static int plan_and_change(struct change *c)
{
	int rc;

	if (c->route.notice.stage != RF_STAGE_DONE)
		return fail(RF_EXIT_AGAIN,
			    "an earlier change is not over: `ringfence change --finish`");
	c->route.from = c->route.to;
	c->route.to = (struct rf_area){.present = 0};
	rc = wish_take(c);
	rc = rc ? rc : place_find(c);
	rc = rc || w.offline ? rc : consent_possible(c);
	if (rc)
		return rc;
	if (!tool.json)
		show_plan(c, dry_run);
	if (!dry_run && show_differences(c)) {
		rc = ask_yes(yes, "\nChange it? Releases without `ringfence change` cannot use "
				  "the area afterwards.");
		rc = rc ? rc : steps_change(c);
	}
	if (!rc && tool.json)
		show_plan(c, dry_run);
	return rc;
}

static int run(int argc, char **argv)
{
	static struct change c = {.wish = &w};
	bool write;
	int rc = 0;

	wished |= w.has_nodes || w.has_history || w.has_state ||
		  memchr(w.given, 1, sizeof(w.given));
	write = (wished || finish || abandon) && !dry_run;
	if (abandon && (wished || finish || !w.offline || !w.force))
		return fail(RF_EXIT_USAGE,
			    "--abandon loses what was committed on the new disks, which must "
			    "never come back: it goes with --offline --force alone");
	for (int i = 0; i < argc && !rc; i++)
		rc = add_path(argv[i]);
	rc = argc ? rc : configured_paths();
	rc = rc ? rc : find(&c.route, write);
	if (!rc && write) {
		rc = abandon ? steps_abandon(&c) : steps_finish(&c);
		rc = rc ? rc : find(&c.route, write);
	}
	if (!rc && wished)
		rc = plan_and_change(&c);
	else if (!rc)
		show_state(&c.route);
	rf_route_close(&c.route);
	while (c.plan.disks)
		disk_close(&c.plan.disk[--c.plan.disks]);
	return rc;
}

const struct handler cmd_change = {.opts = opts, .run = run};
