/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence watch`, a live view of the nodes' heartbeats, write access, elections
 * and disk latencies, as recorded on the quorum disks. A separate thread reads the disks, so
 * the display and the keyboard keep working while a disk hangs.
 */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/disk/each_area.h"
#include "watch.h"

#define INTERVAL_MIN_MS 100u
#define INTERVAL_MAX_MS 60000u
#define HUNG_MS 1000

static uint32_t interval_ms = 1000;
static bool once;
static const char *sort_key = "node";

static const struct opt opts[] = {
	{"interval", "TIME", "Set the refresh interval, 100ms to 1min; default 1s", OPT_SEC,
	 &interval_ms, NULL},
	{"sort", "KEY",
	 "Sort the nodes by node, age, worst or host (node ID, age of the last disk heartbeat, "
	 "worst disk latency or host name)",
	 OPT_TEXT, &sort_key, NULL},
	{"once", NULL, "Read the disks for one interval, print the result and exit", OPT_FLAG,
	 &once, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static const char *const sort_names[] = {"node", "age", "worst", "host"};

static struct {
	struct watch w;
	enum watch_sort sort;
	bool reverse, help, leaves_area;
	unsigned top;
} view;

/*
 * Returns the interval at which `ringfence watch` reads the disks. It reads once per cluster
 * heartbeat, but at most every 100 ms, and at least once per screen refresh.
 */
static uint32_t sample_interval_ms(void)
{
	uint32_t ms = view.w.set->area.super.timing.heartbeat_ms;

	ms = MAX(ms, INTERVAL_MIN_MS);
	return ms < interval_ms ? ms : interval_ms;
}

static void *run_reader_thread(void *arg)
{
	for (;;) {
		tool_sleep_ms(sample_interval_ms());
		watch_read(&view.w);
	}
	return arg;
}

/*
 * Starts the thread that reads the disks. It blocks all signals, because the display thread
 * must handle them to restore the terminal. Returns an exit code.
 */
static int start_reader_thread(void)
{
	sigset_t all, before;
	pthread_t t;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	errno = pthread_create(&t, NULL, run_reader_thread, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return errno ? fail(RF_EXIT_AGAIN,
			    "Failed to start the thread that reads the quorum disks: %m")
		     : 0;
}

static struct json_object *build_watch_snapshot(void)
{
	struct watch *copy = check_alloc(malloc(sizeof(*copy)));
	struct json_object *doc;

	pthread_mutex_lock(&view.w.lock);
	*copy = view.w;
	pthread_mutex_unlock(&view.w.lock);
	doc = watch_build_json(copy, view.sort, view.reverse);
	free(copy);
	return doc;
}

static const char help_text[] =
	"\n  q        Quit                        s      Select the next sort order\n  h or ?  "
	" Show or hide this help      r      Reverse the sort order\n  + or -   Double or "
	"halve interval    space  Refresh now\n  j or k   Scroll down or up (also with the "
	"arrow keys)\n\n  AGE      Time since this host saw a new disk heartbeat from the "
	"node\n  BEAT     Time between the node's last two disk heartbeats\n  GATES    Volumes "
	"to which the node may write, according to its last report\n           (it may still "
	"be able to write after it has stopped responding)\n  CLAIM    Election in progress: "
	"node N \"tries\" (phase 1) or \"votes in\"\n           (phase 2) the epoch shown. "
	"Ballots are the nodes' election records.\n  WRITE, READ, WORST  Quorum disk latencies "
	"that the node measured\n";

static void print_watch_header(struct json_object *doc)
{
	int64_t waiting = json_row_number(doc, "waiting_ms");
	char buf[64];

	printf("%s  %s  every %u ms  by %s%s  last read %.1f ms, worst %.1f ms",
	       json_row_text(doc, "cluster"),
	       out_value(json_object_object_get(doc, "unix_ms"), OUT_TIME, buf, sizeof(buf)),
	       interval_ms, sort_names[view.sort], view.reverse ? " reversed" : "",
	       json_object_get_double(json_object_object_get(doc, "reading_us")) / 1000,
	       json_object_get_double(json_object_object_get(doc, "worst_reading_us")) / 1000);
	if (each_area_is_one_of_several())
		printf("  area of %s (a: next)", disk_volume);
	if (waiting > HUNG_MS)
		printf("  A QUORUM DISK HAS NOT RESPONDED FOR %" PRId64 " ms", waiting);
	puts(view.help ? "" : "  h: help");
}

/*
 * Renders the whole screen into one string, so that it can be drawn at once. The caller frees
 * the string.
 */
static char *render_watch_text(struct json_object *doc)
{
	FILE *terminal = stdout;
	char *text = NULL;
	size_t bytes;
	FILE *f = check_alloc(open_memstream(&text, &bytes));

	stdout = f;
	print_watch_header(doc);
	if (view.help)
		fputs(help_text, stdout);
	putchar('\n');
	watch_print(doc);
	stdout = terminal;
	fclose(f);
	return text;
}

static void draw_watch_screen(void)
{
	struct json_object *doc = build_watch_snapshot();
	char *text = render_watch_text(doc);
	unsigned lines = 0, visible_lines;
	const char *c;

	for (c = text; *c; c++)
		lines += *c == '\n';
	visible_lines = screen_show(text, view.top);
	if (lines <= visible_lines)
		view.top = 0;
	else if (view.top > lines - visible_lines)
		view.top = lines - visible_lines;
	free(text);
	json_object_put(doc);
}

/* Handles a key press. Returns false if the command must exit. */
static bool handle_watch_key(int key)
{
	switch (key) {
	case 'q':
	case -1:
		return false;
	case 'a':
		view.leaves_area = each_area_is_one_of_several();
		return !view.leaves_area;
	case 'h':
	case '?':
		view.help = !view.help;
		break;
	case 's':
		view.sort = view.sort == SORT_LAST ? SORT_NODE : view.sort + 1;
		break;
	case 'r':
		view.reverse = !view.reverse;
		break;
	case '+':
		interval_ms = MIN(2ull * interval_ms, INTERVAL_MAX_MS);
		break;
	case '-':
		interval_ms = MAX(interval_ms / 2, INTERVAL_MIN_MS);
		break;
	case 'j':
		view.top++;
		break;
	case 'k':
		view.top -= view.top > 0;
		break;
	}
	return true;
}

static int watch_interactively(void)
{
	int rc = start_reader_thread();

	if (!rc && screen_begin())
		rc = fail(RF_EXIT_IO, "Failed to configure the terminal: %m");
	if (rc)
		return rc;
	do
		draw_watch_screen();
	while (handle_watch_key(screen_read_key(interval_ms)) && !ferror(stdout));
	screen_end();
	/*
	 * Exit with _exit() instead of returning. watch_area() would close the disks, but the
	 * reader thread may still be blocked in a read from one of them.
	 */
	fflush(stdout);
	_exit(ferror(stdout) ? RF_EXIT_IO : view.leaves_area ? EACH_AREA_NEXT : 0);
}

static int watch_as_json_lines(void)
{
	int rc = start_reader_thread();

	while (!rc) {
		tool_sleep_ms(interval_ms);
		each_area_print_line(build_watch_snapshot());
		if (fflush(stdout) || ferror(stdout))
			rc = RF_EXIT_IO;
	}
	return rc;
}

static int watch_once(void)
{
	struct json_object *doc;
	uint32_t ms = 0;

	for (; ms < interval_ms; ms += sample_interval_ms()) {
		tool_sleep_ms(sample_interval_ms());
		watch_read(&view.w);
	}
	doc = build_watch_snapshot();
	if (tool.json) {
		out_print(doc);
		return 0;
	}
	watch_print(doc);
	json_object_put(doc);
	return 0;
}

static int check_watch_options(void)
{
	unsigned i = 0;

	if (interval_ms < INTERVAL_MIN_MS || interval_ms > INTERVAL_MAX_MS)
		return fail(RF_EXIT_BAD_VALUE,
			    "--interval: The value is out of range. Use %u ms to 1 min.",
			    INTERVAL_MIN_MS);
	while (i <= SORT_LAST && strcmp(sort_names[i], sort_key))
		i++;
	if (i > SORT_LAST)
		return fail(RF_EXIT_BAD_VALUE,
			    "--sort %s: Invalid sort key. Use node, age, worst or host.",
			    sort_key);
	view.sort = (enum watch_sort)i;
	if (!once && !tool.json && (!isatty(STDOUT_FILENO) || !isatty(STDIN_FILENO)))
		return fail(RF_EXIT_USAGE,
			    "The live view requires a terminal. Use --once to print a single "
			    "view, or --json to print one JSON object per line.");
	return 0;
}

static int watch_area(int argc, char **argv)
{
	struct disk_set set;
	int rc = disk_use_default(&argc, &argv);

	if (rc)
		return rc;
	rc = disk_set_open_available(&set, argc, argv);
	if (!rc) {
		pthread_mutex_init(&view.w.lock, NULL);
		view.w.set = &set;
		watch_read(&view.w);
		rc = once        ? watch_once()
		     : tool.json ? watch_as_json_lines()
				 : watch_interactively();
	}
	disk_set_close(&set);
	return rc;
}

static int run_watch(int argc, char **argv)
{
	const unsigned flags = once        ? EACH_AREA_AT_ONCE
			       : tool.json ? EACH_AREA_STREAMS
					   : EACH_AREA_CYCLES;

	return check_watch_options() ?: each_area_run(watch_area, argc, argv, flags);
}

const struct command_handler cmd_watch = {.opts = opts, .run = run_watch};
