/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence timeline`, which draws the leadership history of each volume as text or
 * as an SVG image.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "daemon/lib/status/terms.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/format/names.h"
#include "tools/cli/output.h"
#include "timeline.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/common/tool.h"

#define LAST_DEFAULT 30u
#define NAME_WIDTH 20
#define BAR_MAX 160u

static const char *volume, *svg;
static uint32_t last = LAST_DEFAULT;

static const struct opt opts[] = {
	{"svg", "FILE", "Write an SVG image to FILE, or to standard output if FILE is -",
	 OPT_TEXT, &svg, NULL},
	{"volume", "NAME", "Show only the volume with this name or number", OPT_TEXT, &volume,
	 NULL},
	{"last", "N", "Show the last N leaders of each volume; default 30", OPT_U32, &last,
	 NULL},
	{OPT_DISK_CONFIG},
	{0},
};

static const char phase_letters[PHASE_COUNT + 1] = "spcxor";
static const char *const phase_ansi[PHASE_COUNT] = {"37", "33", "34", "35", "36", "32"};

static unsigned bar_width(void)
{
	struct winsize w;
	const char *columns = getenv("COLUMNS");
	uint64_t n = 100;

	if (!ioctl(STDOUT_FILENO, TIOCGWINSZ, &w) && w.ws_col)
		n = w.ws_col;
	else if (columns)
		parse_u64(columns, 10, &n);
	n = n > NAME_WIDTH + 24 ? n - NAME_WIDTH - 4 : 20;
	return n > BAR_MAX ? BAR_MAX : (unsigned)n;
}

static unsigned time_to_column(const struct timeline *t, uint64_t ns, unsigned width)
{
	double part = (double)(ns - t->from_ns) / (double)(t->to_ns - t->from_ns);
	unsigned at = (unsigned)(part * width);

	return at < width ? at : width - 1;
}

/*
 * Prints one row of the timeline, which marks the periods in which the node was the leader.
 * Node 0 selects the periods without a leader.
 */
static void print_lane(const struct timeline *t, uint32_t node, unsigned width)
{
	char bar[BAR_MAX + 1], name[64];
	size_t length;
	unsigned i;

	memset(bar, node ? '.' : ' ', width);
	bar[width] = 0;
	for (i = 0; i < t->count; i++) {
		unsigned from = time_to_column(t, t->list[i].from_ns, width);
		unsigned to = time_to_column(t, t->list[i].to_ns, width);

		if (t->list[i].owner == node)
			memset(bar + from, node ? '#' : '!', to - from + 1);
	}
	length = (size_t)snprintf(name, sizeof(name), "%u ", node);
	rf_utf8_abbreviate(name + length, NAME_WIDTH + 1 - length, t->all->host[node]);
	printf("%-*.*s  %s\n", NAME_WIDTH, NAME_WIDTH, node ? name : "no leader", bar);
}

static void print_time_axis(const struct timeline *t, unsigned width)
{
	uint64_t step = timeline_step_ns(t, width / 16 + 1);
	uint64_t at = (t->from_ns + step - 1) / step * step;
	char line[BAR_MAX + 40], label[32];
	size_t end = 0;

	memset(line, ' ', sizeof(line));
	for (; at <= t->to_ns; at += step) {
		timeline_format_tick(label, at, step);
		memcpy(line + time_to_column(t, at, width), label, strlen(label));
		end = time_to_column(t, at, width) + strlen(label);
	}
	line[end] = 0;
	printf("%*s  %s\n", NAME_WIDTH, "UTC", line);
}

static void print_phase_bar(const struct timeline *t, const struct rf_history *h,
			    unsigned width)
{
	bool color = out_use_color();
	int i;

	for (i = 0; i < PHASE_COUNT; i++) {
		uint64_t us = history_phase_us(h, i);
		unsigned n = t->longest_us ? (unsigned)(us * width / t->longest_us) : 0;

		if (us && !n)
			n = 1;
		if (color && n)
			printf("\033[%sm", phase_ansi[i]);
		while (n--)
			putchar(phase_letters[i]);
	}
	puts(color ? "\033[0m" : "");
}

static void print_leader_changes(const struct timeline *t, unsigned width)
{
	char duration[32];
	unsigned n;

	printf("\n%6s %-4s %-9s %-15s %9s  s suspect, p prevote, c claim, x exclude, o open, "
	       "r reconcile\n",
	       "EPOCH", "NODE", "CAUSE", "PREVIOUS-ENDED", "CHANGE");
	for (n = 0; n < t->history->count; n++) {
		const struct rf_history *h = &t->history->entry[n];

		timeline_format_duration(duration, history_change_us(h));
		printf("%6" PRIu64 " %4u %-9s %-15s %9s  ", h->epoch, h->owner,
		       rf_cause_name(h->cause),
		       n ? rf_term("ended", history_end_reason(t->history, n - 1)) : "-",
		       duration);
		print_phase_bar(t, h, width > 60 ? width - 32 : 28);
	}
	printf("\nPhases: s detect the failure, p ask for votes, c win the election,\n"
	       "        x fence the old leader, o allow writes, r load the state and "
	       "recover\n");
}

static void print_volume_timeline(const struct timeline *t)
{
	const struct history *p = t->history;
	unsigned i, width = bar_width();

	if (!p->count) {
		printf("%s: the history has no record of a leader\n", p->name);
		return;
	}
	printf("%s: epoch %" PRIu64 ", %s%s\n", p->name, p->entry[p->count - 1].epoch,
	       history_is_leading(p, p->count - 1) ? "" : "ended: ",
	       rf_term("ended", history_end_reason(p, p->count - 1)));
	for (i = 0; i < t->lanes; i++)
		print_lane(t, t->lane[i], width);
	print_lane(t, 0, width);
	print_time_axis(t, width);
	print_leader_changes(t, width);
}

static void print_timelines(const struct history_set *all)
{
	struct timeline t;
	unsigned i;

	for (i = 0; i < all->count; i++) {
		if (i)
			putchar('\n');
		timeline_build(&t, all, &all->list[i]);
		print_volume_timeline(&t);
		timeline_free(&t);
	}
}

static struct json_object *build_volume_timeline(const struct timeline *t)
{
	struct json_object *o = json_object_new_object(), *list;
	unsigned i;

	out_text(o, "volume", t->history->name);
	out_int(o, "index", t->history->volume);
	out_int_if(o, "median_us", t->longest_us, (int64_t)t->median_us);
	out_int_if(o, "longest_us", t->longest_us, (int64_t)t->longest_us);
	list = out_array(o, "stretches");
	for (i = 0; i < t->count; i++) {
		struct json_object *s = out_row(list);

		out_int(s, "from_unix_ms", (int64_t)(t->list[i].from_ns / 1000000));
		out_int(s, "to_unix_ms", (int64_t)(t->list[i].to_ns / 1000000));
		if (t->list[i].owner) {
			out_int(s, "owner", t->list[i].owner);
			out_u64(s, "epoch", t->list[i].epoch);
		} else {
			out_null(s, "owner");
			out_u64_null(s, "epoch");
		}
		out_bool(s, "goes_on", t->list[i].is_ongoing);
	}
	return o;
}

static void print_timelines_json(const struct disk_set *set, const struct history_set *all)
{
	struct json_object *doc = out_doc();
	struct timeline t;
	unsigned i;

	out_text(doc, "cluster", set->area.super.cluster_name);
	out_list_begin(doc, "volumes");
	for (i = 0; i < all->count; i++) {
		timeline_build(&t, all, &all->list[i]);
		out_list_add(build_volume_timeline(&t));
		timeline_free(&t);
	}
	out_list_end();
}

static int write_svg_file(const struct disk_set *set, const struct history_set *all)
{
	bool out = output_file_is_stdout(svg);
	FILE *f;
	int rc;

	f = out ? stdout : fopen(svg, "we");
	if (!f)
		return fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
			    "%s: Failed to create the SVG file: %m", svg);
	rc = timeline_write_svg(f, set, all);
	if (!out && fclose(f) && !rc)
		rc = -errno;
	errno = -rc;
	if (rc)
		return fail(RF_EXIT_IO, "%s: Failed to write the SVG file: %m", svg);
	if (each_area_is_one_of_several() && !tool.json)
		printf("Wrote %s.\n", svg);
	return 0;
}

static int output_timelines(const struct disk_set *set, const struct history_set *all)
{
	unsigned i, bad = 0;
	int rc = 0;

	if (svg)
		rc = write_svg_file(set, all);
	else if (tool.json)
		print_timelines_json(set, all);
	else
		print_timelines(all);
	for (i = 0; i < all->count; i++)
		bad += all->list[i].unreadable;
	if (!rc && bad)
		return fail(RF_EXIT_BAD_DATA,
			    "%u history records are corrupt or unreadable and are missing from "
			    "the timeline. Run `ringfence verify` for repair instructions.",
			    bad);
	return rc;
}

static int draw_area_timelines(int argc, char **argv)
{
	struct history_set all;
	int rc = disk_use_default(&argc, &argv);

	if (!rc && svg)
		rc = each_area_name_file(&svg) ?: output_file_check(svg, argc, argv);
	if (rc)
		return rc;
	rc = history_open(&all, argc, argv, volume);
	if (!rc) {
		history_load_all(&all, last);
		rc = output_timelines(&all.disks, &all);
	}
	history_close(&all);
	return rc;
}

static int run_timeline(int argc, char **argv)
{
	if (!last)
		return fail(RF_EXIT_BAD_VALUE, "--last 0: Invalid value. The minimum is 1.");
	volume = disk_select_shown_volume(volume, argc);
	if (svg && output_file_is_stdout(svg) && each_area_require_one(argc, "--svg -"))
		return RF_EXIT_USAGE;
	return each_area_run(draw_area_timelines, argc, argv, EACH_AREA_LARGE);
}

const struct command_handler cmd_timeline = {.opts = opts, .run = run_timeline};
