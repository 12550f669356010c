/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence metrics` writes the daemon's metrics in the Prometheus text format to standard
 * output or a file.
 */
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/lib/disk/output_file.h"
#include "tools/common/prometheus.h"
#include "tools/common/tool.h"

static const char *textfile;

static const struct opt opts[] = {
	{"textfile", "FILE",
	 "Write the metrics atomically to FILE, for the node exporter's textfile collector",
	 OPT_TEXT, &textfile, NULL},
	{0},
};

static bool flush_stream(FILE *f)
{
	return !fflush(f) && !ferror(f);
}

/*
 * Write the metrics to a temporary file and rename it, so that a reader never sees a partial
 * file. Returns an exit code.
 */
static int write_metrics_textfile(const struct metric_rows *p)
{
	char path[PATH_MAX];
	bool ok;
	FILE *f;

	if ((size_t)snprintf(path, sizeof(path), "%s.new", textfile) >= sizeof(path))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid value for --textfile: the path is too long.");
	/* Remove any leftover temporary file, or a symlink that another user placed there. */
	unlink(path);
	f = fopen(path, "wxe");
	if (!f)
		return fail(RF_EXIT_IO, "%s: Failed to create the temporary metrics file: %m",
			    path);
	prometheus_print(p, f);
	ok = flush_stream(f) && !fchmod(fileno(f), 0644);
	if (fclose(f) || !ok || rename(path, textfile)) {
		fail(RF_EXIT_IO, "%s: Failed to write the metrics file: %m", textfile);
		unlink(path);
		return RF_EXIT_IO;
	}
	return 0;
}

static int run_metrics(int argc, char **argv)
{
	struct metric_rows p;
	int rc = textfile ? output_file_check(textfile, argc, argv) : 0;

	if (rc)
		return rc;
	if (textfile && output_file_is_stdout(textfile))
		textfile = NULL;
	rc = prometheus_query(&p, false);
	/*
	 * If the daemon is unreachable, remove the file so that stale metrics are not scraped.
	 */
	if (rc && textfile && !unlink(textfile))
		note("Removed %s because its metrics are stale.", textfile);
	if (!rc && textfile)
		rc = write_metrics_textfile(&p);
	else if (!rc)
		prometheus_print(&p, stdout);
	if (!rc && !textfile && !flush_stream(stdout))
		rc = fail(RF_EXIT_IO, "Failed to write to standard output: %m");
	prometheus_free(&p);
	return rc;
}

const struct command_handler cmd_metrics = {.opts = opts, .run = run_metrics};
