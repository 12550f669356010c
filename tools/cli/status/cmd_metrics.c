/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ringfence metrics: the daemon's metrics as Prometheus' text, on stdout or in a file. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/prometheus.h"
#include "tools/common/tool.h"

static const char *textfile;

static const struct opt opts[] = {
	{"textfile", "FILE", "write FILE instead, all at once (node exporter's textfiles)",
	 OPT_TEXT, &textfile, NULL},
	{0},
};

static bool flush_stream(FILE *f)
{
	return !fflush(f) && !ferror(f);
}

/* A reader sees the old file or the new one, never a part. */
static int write_metrics_textfile(const struct metric_rows *p)
{
	char path[PATH_MAX];
	bool ok;
	FILE *f;

	if ((size_t)snprintf(path, sizeof(path), "%s.new", textfile) >= sizeof(path))
		return fail(RF_EXIT_BAD_VALUE, "--textfile: the path is too long");
	unlink(path); /* what an earlier run left, or somebody's link */
	f = fopen(path, "wxe");
	if (!f)
		return fail(RF_EXIT_IO, "%s: %m", path);
	prometheus_print(p, f);
	ok = flush_stream(f) && !fchmod(fileno(f), 0644);
	if (fclose(f) || !ok || rename(path, textfile)) {
		fail(RF_EXIT_IO, "%s: %m", textfile);
		unlink(path);
		return RF_EXIT_IO;
	}
	return 0;
}

static int run_metrics(int argc, char **argv)
{
	struct metric_rows p;
	int rc = prometheus_query(&p, false);

	(void)argc;
	(void)argv;
	if (rc && textfile && !unlink(textfile)) /* metrics of a dead daemon would lie */
		note("%s removed: what it said is no longer so", textfile);
	if (!rc && textfile)
		rc = write_metrics_textfile(&p);
	else if (!rc)
		prometheus_print(&p, stdout);
	if (!rc && !textfile && !flush_stream(stdout))
		rc = fail(RF_EXIT_IO, "output could not be written: %m");
	prometheus_free(&p);
	return rc;
}

const struct command_handler cmd_metrics = {.opts = opts, .run = run_metrics};
