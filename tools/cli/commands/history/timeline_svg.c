/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Draws the timeline as a self-contained SVG image without scripts or external files. Each
 * volume has one row of wall-clock time per node, followed by one bar per leader change that
 * shows its phases on a common scale.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "daemon/lib/status/terms.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "timeline.h"
#include "tools/cli/names.h"

#define PAGE_WIDTH 1200
#define MARGIN_LEFT 190
#define MARGIN_RIGHT 40
#define PLOT_WIDTH (PAGE_WIDTH - MARGIN_LEFT - MARGIN_RIGHT)
#define LANE_HEIGHT 34
#define ROW_HEIGHT 30
#define TITLE_MAX_CHARS 36
#define HOST_MAX_CHARS 14 /* The maximum number of characters of a host name in a label. */
#define BARS_LEFT 480
#define BARS_RIGHT 330
#define BARS_WIDTH (PAGE_WIDTH - BARS_LEFT - BARS_RIGHT)

/*
 * The colours of the nodes, in order of node ID, and of the phases of a leader change. Red and
 * green are never adjacent, because colour-blind readers confuse them.
 */
static const char *const node_colors[] = {"#3b6fb6", "#d9822b", "#3a9a8c", "#8e5ea2",
					  "#b8a02a", "#5a6b7d", "#c2527c", "#6b8e23"};
static const char *const phase_colors[PHASE_COUNT] = {"#9aa3ad", "#e3b23c", "#3b6fb6",
						      "#8e5ea2", "#3a9a8c", "#74b266"};
static const char *const phase_labels[PHASE_COUNT] = {
	"detect the failure",   "ask for votes", "win the election",
	"fence the old leader", "allow writes",  "load state, recover"};

struct svg_page {
	FILE *f;
	unsigned y;
};

static const char *node_color(uint32_t node)
{
	return node_colors[(node - 1) % (sizeof(node_colors) / sizeof(node_colors[0]))];
}

/*
 * Writes text with XML escaping, because names from the disk must not be interpreted as markup.
 */
static void write_xml_escaped(FILE *f, const char *bytes)
{
	char copy[512], *text = copy;

	snprintf(copy, sizeof(copy), "%s", bytes);
	rf_utf8_sanitize(copy);
	/* XML 1.0 excludes U+FFFE and U+FFFF (section 2.2). U+FFFD is the replacement
	 * character. */
	for (char *at = copy; (at = strstr(at, "\xef\xbf")); at += 3)
		if ((unsigned char)at[2] > 0xbd)
			at[2] = '\xbd';
	for (; *text; text++)
		switch (*text) {
		case '<':
			fputs("&lt;", f);
			break;
		case '>':
			fputs("&gt;", f);
			break;
		case '&':
			fputs("&amp;", f);
			break;
		case '"':
			fputs("&quot;", f);
			break;
		default:
			fputc((unsigned char)*text < 0x20 ? '?' : *text, f);
		}
}

/*
 * Draws a text label. `style` is a CSS class from draw_page_header(), and `anchor` is "start",
 * "middle" or "end".
 */
static void draw_text(const struct svg_page *p, double x, double y, const char *style,
		      const char *anchor, const char *label)
{
	fprintf(p->f, "<text x='%.1f' y='%.1f' class='%s' text-anchor='%s'>", x, y, style,
		anchor);
	write_xml_escaped(p->f, label);
	fputs("</text>\n", p->f);
}

static void draw_box(const struct svg_page *p, double x, double y, double w, double h,
		     const char *fill, double round)
{
	fprintf(p->f,
		"<rect x='%.2f' y='%.2f' width='%.2f' height='%.2f' rx='%.1f' fill='%s'/>\n", x,
		y, w, h, round, fill);
}

static void draw_line(const struct svg_page *p, double x1, double y1, double x2, double y2,
		      const char *style)
{
	fprintf(p->f, "<line x1='%.1f' y1='%.1f' x2='%.1f' y2='%.1f' class='%s'/>\n", x1, y1,
		x2, y2, style);
}

static void format_node_label(char out[RF_HOST_BYTES + 24], const struct history_set *all,
			      uint32_t node)
{
	const char *host = all->host[node];
	size_t first = strcspn(host, ".");

	if (!*host)
		snprintf(out, RF_HOST_BYTES + 24, "node %u", node);
	else if (strlen(host) <= HOST_MAX_CHARS)
		snprintf(out, RF_HOST_BYTES + 24, "%s", host);
	/*
	 * Shorten a long host name by dropping its domain. The node ID next to the name keeps
	 * the label unambiguous.
	 */
	else if (first <= HOST_MAX_CHARS)
		snprintf(out, RF_HOST_BYTES + 24, "%.*s", (int)first, host);
	else
		snprintf(out, RF_HOST_BYTES + 24, "%.*s…", HOST_MAX_CHARS - 1, host);
}

static double time_to_x(const struct timeline *t, uint64_t ns)
{
	return MARGIN_LEFT +
	       PLOT_WIDTH * ((double)(ns - t->from_ns) / (double)(t->to_ns - t->from_ns));
}

static void draw_time_axis(const struct svg_page *p, const struct timeline *t, unsigned bottom)
{
	uint64_t step = timeline_step_ns(t, 9), at = (t->from_ns + step - 1) / step * step;
	char label[32];

	for (; at <= t->to_ns; at += step) {
		draw_line(p, time_to_x(t, at), p->y, time_to_x(t, at), bottom, "grid");
		timeline_format_tick(label, at, step);
		draw_text(p, time_to_x(t, at), bottom + 16, "small", "middle", label);
	}
}

static void draw_lane_labels(const struct svg_page *p, const struct timeline *t)
{
	char host[RF_HOST_BYTES + 24], id[32];
	unsigned i, y;

	for (i = 0; i < t->lanes; i++) {
		y = p->y + i * LANE_HEIGHT;
		if (i % 2 == 0)
			draw_box(p, MARGIN_LEFT, y, PLOT_WIDTH, LANE_HEIGHT, "#f6f8fa", 0);
		format_node_label(host, t->all, t->lane[i]);
		draw_text(p, MARGIN_LEFT - 14, y + 22, "name", "end", host);
		snprintf(id, sizeof(id), "%u", t->lane[i]);
		fprintf(p->f, "<circle cx='36' cy='%u' r='10' fill='%s'/>\n", y + 17,
			node_color(t->lane[i]));
		draw_text(p, 36, y + 21, "inbar", "middle", id);
	}
	y = p->y + t->lanes * LANE_HEIGHT;
	draw_text(p, MARGIN_LEFT - 14, y + 14, "soft", "end", "no leader");
}

static unsigned find_node_lane(const struct timeline *t, uint32_t node)
{
	unsigned i = 0;

	while (i < t->lanes && t->lane[i] != node)
		i++;
	return i;
}

static void draw_leadership(const struct svg_page *p, const struct timeline *t,
			    const struct time_span *s)
{
	double x = time_to_x(t, s->from_ns), w = time_to_x(t, s->to_ns) - x;
	double y = p->y + find_node_lane(t, s->owner) * LANE_HEIGHT + 5;
	char label[32];

	if (w < 1.5)
		w = 1.5;
	draw_box(p, x, y, w, LANE_HEIGHT - 10, node_color(s->owner), w > 8 ? 3 : 0);
	snprintf(label, sizeof(label), "%" PRIu64, s->epoch);
	if (w > 9 + 7.0 * (double)strlen(label))
		draw_text(p, x + w / 2, y + 16.5, "inbar", "middle", label);
	if (s->is_ongoing)
		fprintf(p->f, "<path d='M%.1f %.1f l9 %.1f l-9 %.1f z' fill='%s'/>\n",
			x + w + 2, y, (LANE_HEIGHT - 10) / 2.0, (LANE_HEIGHT - 10) / 2.0,
			node_color(s->owner));
}

static void draw_leaderless_gap(const struct svg_page *p, const struct timeline *t,
				const struct time_span *s)
{
	double x = time_to_x(t, s->from_ns), w = time_to_x(t, s->to_ns) - x;

	draw_box(p, x, p->y + t->lanes * LANE_HEIGHT + 3, w < 2 ? 2 : w, 14, "#c8372d", 0);
}

static void draw_lanes(struct svg_page *p, const struct timeline *t)
{
	unsigned i, bottom = p->y + t->lanes * LANE_HEIGHT + 22;

	draw_lane_labels(p, t);
	draw_time_axis(p, t, bottom);
	for (i = 0; i < t->count; i++)
		if (t->list[i].owner)
			draw_leadership(p, t, &t->list[i]);
		else
			draw_leaderless_gap(p, t, &t->list[i]);
	draw_line(p, MARGIN_LEFT, bottom, PAGE_WIDTH - MARGIN_RIGHT, bottom, "axis");
	p->y = bottom + 30;
}

static void draw_legend(struct svg_page *p)
{
	double x = 36;
	int i;

	for (i = 0; i < PHASE_COUNT; i++) {
		draw_box(p, x, p->y, 14, 14, phase_colors[i], 3);
		draw_text(p, x + 20, p->y + 11.5, "small", "start", phase_labels[i]);
		x += 44 + 6.3 * (double)strlen(phase_labels[i]);
	}
	p->y += 34;
}

/*
 * Returns a round tick interval in microseconds that gives about five ticks on the duration
 * axis.
 */
static uint64_t bar_step_us(uint64_t longest_us)
{
	uint64_t step = 1000;

	while (longest_us / step > 5) {
		step *= 2;
		if (longest_us / step <= 5)
			break;
		step = step / 2 * 5;
		if (longest_us / step <= 5)
			break;
		step *= 2;
	}
	return step;
}

static double duration_to_width(const struct timeline *t, uint64_t us)
{
	return t->longest_us ? BARS_WIDTH * ((double)us / (double)t->longest_us) : 0;
}

static void draw_duration_axis(const struct svg_page *p, const struct timeline *t,
			       unsigned bottom)
{
	uint64_t step = bar_step_us(t->longest_us), at;
	char label[32];

	for (at = 0; at <= t->longest_us; at += step) {
		draw_line(p, BARS_LEFT + duration_to_width(t, at), p->y,
			  BARS_LEFT + duration_to_width(t, at), bottom, "grid");
		if (at)
			timeline_format_duration(label, at);
		draw_text(p, BARS_LEFT + duration_to_width(t, at), p->y - 5, "small", "middle",
			  at ? label : "0");
	}
}

static void draw_phases(const struct svg_page *p, const struct timeline *t,
			const struct rf_history *h)
{
	double x = BARS_LEFT, w;
	char label[32];
	int i;

	for (i = 0; i < PHASE_COUNT; i++) {
		w = duration_to_width(t, history_phase_us(h, i));
		if (w <= 0)
			continue;
		draw_box(p, x, p->y + 6, w, ROW_HEIGHT - 12, phase_colors[i], 0);
		timeline_format_duration(label, history_phase_us(h, i));
		if (w > 12 + 6.3 * (double)strlen(label))
			draw_text(p, x + w / 2, p->y + 19.5, "inbar", "middle", label);
		x += w;
	}
	timeline_format_duration(label, history_change_us(h));
	draw_text(p, x + 8, p->y + 19.5, "total", "start", label);
}

/*
 * Draws the row for one leader change. It shows the epoch, the start time, the new leader, the
 * cause, the duration of each phase, and how the previous leader was fenced.
 */
static void draw_leader_change(struct svg_page *p, const struct timeline *t, unsigned n)
{
	const struct rf_history *h = &t->history->entry[n];
	char label[FLAG_NAMES_BYTES + 64], methods[FLAG_NAMES_BYTES];

	snprintf(label, sizeof(label), "%" PRIu64, h->epoch);
	draw_box(p, 24, p->y + 6, 24 + 4.0 * (double)strlen(label), ROW_HEIGHT - 12,
		 node_color(h->owner), 3);
	draw_text(p, 36 + 2.0 * (double)strlen(label), p->y + 19.5, "inbar", "middle", label);
	timeline_format_tick(label, h->start_unix_ns, 1000000000);
	if (!history_valid_time_ns(h->start_unix_ns))
		snprintf(label, sizeof(label), "?");
	draw_text(p, 76, p->y + 19.5, "soft", "start", label);
	format_node_label(label, t->all, h->owner);
	draw_text(p, 142, p->y + 19.5, "name", "start", label);
	if (h->cause == RF_CAUSE_SILENCE && n)
		snprintf(label, sizeof(label), "old leader silent: %s",
			 rf_term("ended", history_end_reason(t->history, n - 1)));
	else
		snprintf(label, sizeof(label), "%s", rf_cause_name(h->cause));
	draw_text(p, 270, p->y + 19.5, "soft", "start", label);
	draw_phases(p, t, h);
	if (h->excluded_by)
		draw_text(p, PAGE_WIDTH - MARGIN_RIGHT, p->y + 19.5, "soft", "end",
			  rf_term("excluded_by",
				  format_exclusion_methods(methods, h->excluded_by)));
	p->y += ROW_HEIGHT;
}

static void draw_unused_epochs(struct svg_page *p, uint64_t from, uint64_t to)
{
	char label[128];

	if (from > to)
		return;
	if (from == to)
		snprintf(label, sizeof(label),
			 "epoch %" PRIu64 ": the elected node never started to act as leader",
			 from);
	else
		snprintf(label, sizeof(label),
			 "epochs %" PRIu64 " to %" PRIu64
			 ": the elected nodes never started to act as leader",
			 from, to);
	draw_text(p, 76, p->y + 15, "soft", "start", label);
	p->y += ROW_HEIGHT - 8;
}

static void draw_leader_changes(struct svg_page *p, const struct timeline *t)
{
	const struct history *v = t->history;
	unsigned n, bottom = p->y + 20 + v->count * ROW_HEIGHT;

	for (n = 1; n < v->count; n++)
		if (v->entry[n].epoch - v->entry[n - 1].epoch > 1)
			bottom += ROW_HEIGHT - 8;
	draw_text(p, 24, p->y + 14, "head", "start", "Leader changes");
	draw_text(p, PAGE_WIDTH - MARGIN_RIGHT, p->y + 14, "small", "end",
		  "how the previous leader was fenced");
	p->y += 20;
	draw_duration_axis(p, t, bottom);
	for (n = 0; n < v->count; n++) {
		if (n)
			draw_unused_epochs(p, v->entry[n - 1].epoch + 1, v->entry[n].epoch - 1);
		draw_leader_change(p, t, n);
	}
	p->y += 34;
}

static unsigned volume_section_height(const struct timeline *t)
{
	const struct history *v = t->history;
	unsigned n, h = 154 + t->lanes * LANE_HEIGHT;

	if (!v->count)
		return 48;
	for (n = 0; n < v->count; n++)
		h += ROW_HEIGHT +
		     (n && v->entry[n].epoch - v->entry[n - 1].epoch > 1 ? ROW_HEIGHT - 8 : 0);
	return h;
}

static void draw_volume_header(struct svg_page *p, const struct timeline *t)
{
	const struct history *v = t->history;
	char label[160], median[32], longest[32], name[RF_NAME_BYTES + 8];
	double after_name;

	snprintf(name, sizeof(name), "%.*s%s", TITLE_MAX_CHARS, v->name,
		 strlen(v->name) > TITLE_MAX_CHARS ? "…" : "");
	after_name = 42 + 12.5 * (double)strlen(name);
	draw_text(p, 24, p->y + 20, "title", "start", name);
	if (v->is_epoch_readable && v->epoch.epoch)
		snprintf(label, sizeof(label), "epoch %" PRIu64 ", %s by node %u",
			 v->epoch.epoch, epoch_state_name(v->epoch.state), v->epoch.owner);
	else
		snprintf(label, sizeof(label), "%s",
			 v->is_epoch_readable ? "no node has ever been the leader"
					      : "epoch record unreadable");
	draw_text(p, after_name > MARGIN_LEFT ? after_name : MARGIN_LEFT, p->y + 20, "sub",
		  "start", label);
	if (v->count) {
		timeline_format_duration(median, t->median_us);
		timeline_format_duration(longest, t->longest_us);
		snprintf(label, sizeof(label), "%u leader changes: median %s, longest %s",
			 v->count, median, longest);
		draw_text(p, PAGE_WIDTH - MARGIN_RIGHT, p->y + 20, "sub", "end", label);
	}
	p->y += 40;
}

static void draw_page_header(struct svg_page *p, const struct disk_set *set,
			     const struct history_set *all, unsigned height)
{
	char label[160], when[32];

	fprintf(p->f,
		"<svg xmlns='http://www.w3.org/2000/svg' width='%u' height='%u' viewBox='0 0 "
		"%u "
		"%u' font-family='DejaVu Sans, Verdana, sans-serif'>\n"
		"<style>text{fill:#24292f;font-size:12px}.title{font-size:19px;font-weight:"
		"bold}"
		".sub{font-size:13px;fill:#57606a}.head{font-size:14px;font-weight:bold}"
		".name{font-size:13px}.soft{fill:#57606a}.small{font-size:11px;fill:#57606a}"
		".inbar{font-size:11px;fill:#fff;font-weight:bold}"
		".total{font-weight:bold}.grid{stroke:#d8dee4;stroke-width:1}"
		".axis{stroke:#8c959f;stroke-width:1}</style>\n",
		(unsigned)PAGE_WIDTH, height, (unsigned)PAGE_WIDTH, height);
	draw_box(p, 0, 0, PAGE_WIDTH, height, "#ffffff", 0);
	snprintf(label, sizeof(label), "Leadership timeline of cluster %s",
		 set->area.super.cluster_name);
	draw_text(p, 24, 30, "sub", "start", label);
	timeline_format_tick(when, all->newest_ns, 86400000000000ull);
	snprintf(label, sizeof(label), "The newest record on the quorum disks is from %s ",
		 when);
	timeline_format_tick(when, all->newest_ns, 1000000000);
	snprintf(label + strlen(label), sizeof(label) - strlen(label), "%s UTC", when);
	draw_text(p, PAGE_WIDTH - MARGIN_RIGHT, 30, "sub", "end", label);
	p->y = 48;
}

static void draw_volume_section(struct svg_page *p, const struct timeline *t)
{
	draw_line(p, 24, p->y, PAGE_WIDTH - 24, p->y, "axis");
	p->y += 8;
	draw_volume_header(p, t);
	if (!t->history->count)
		return;
	draw_lanes(p, t);
	draw_leader_changes(p, t);
}

int timeline_write_svg(FILE *f, const struct disk_set *set, const struct history_set *all)
{
	struct svg_page p = {.f = f};
	unsigned i, height = 48 + 34;
	struct timeline t;

	for (i = 0; i < all->count; i++) {
		timeline_build(&t, all, &all->list[i]);
		height += volume_section_height(&t);
		timeline_free(&t);
	}
	draw_page_header(&p, set, all, height);
	for (i = 0; i < all->count; i++) {
		timeline_build(&t, all, &all->list[i]);
		draw_volume_section(&p, &t);
		timeline_free(&t);
	}
	draw_legend(&p);
	fputs("</svg>\n", f);
	return ferror(f) ? -EIO : 0;
}
