/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence events` prints the daemon's events, one JSON object per line. */
#include <stdio.h>
#include <unistd.h>

#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/common/tool.h"

static bool follow;

static const struct opt opts[] = {
	{"follow", NULL,
	 "Print events until interrupted, instead of exiting after the first event", OPT_FLAG,
	 &follow, NULL},
	{0},
};

static int print_event(const struct rf_ctl_event *e)
{
	struct json_object *doc = out_doc();

	json_event(doc, e);
	out_line(doc);
	/* Flush each line, so that a reader on a pipe receives the event immediately. */
	return fflush(stdout) ? fail(RF_EXIT_IO, "Failed to write to standard output: %m") : 0;
}

static int stream_events(int fd)
{
	union rf_ctl_packet p;
	int rc, got;

	do {
		got = rf_ctl_receive(fd, &p, -1);
		if (got < 0)
			return control_fail_unreachable(got);
		rc = p.h.kind == RF_CTL_EVENT ? print_event(&p.event) : 0;
	} while (!rc && follow);
	return rc;
}

static int run_events(int argc, char **argv)
{
	int rc, fd = control_open(RF_CTL_WATCH, argc ? argv[0] : "");

	if (fd < 0)
		return -fd;
	rc = stream_events(fd);
	close(fd);
	return rc;
}

const struct command_handler cmd_events = {.opts = opts, .run = run_events};
