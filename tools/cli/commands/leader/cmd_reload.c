/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence reload`, which makes the daemon read its configuration and keys again.
 * The command lists each changed setting, and whether the setting was applied or needs a
 * restart.
 */
#include <string.h>

#include "tools/common/control_client.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

#define WAIT_MS 10000

static uint32_t wait_ms = WAIT_MS;

static const struct opt opts[] = {
	{"timeout", "TIME", "Wait at most TIME for the daemon's reply; default 10s", OPT_SEC,
	 &wait_ms, NULL},
	{0},
};

static const struct out_col cols[] = {
	{"KEY", "key", 0, 0},
	{"FROM", "from", 0, 0},
	{"TO", "to", 0, 0},
	{"APPLIED", "applied", OUT_YESNO, 0},
};

struct reload_result {
	struct json_object *changes;
	unsigned restart_count;
};

static void on_config_change_row(void *arg, const union rf_ctl_packet *p)
{
	struct reload_result *t = arg;
	struct json_object *o;

	if (p->h.kind != RF_CTL_ROW_CHANGE)
		return;
	o = out_row(t->changes);
	out_text(o, "key", p->change.key);
	out_text(o, "from", p->change.from);
	out_text(o, "to", p->change.to);
	out_bool(o, "applied", p->change.applied);
	out_note_change(p->change.applied);
	t->restart_count += !p->change.applied;
}

static int run_reload(int argc, char **argv)
{
	struct json_object *doc = out_doc();
	struct reload_result t = {.changes = out_array(doc, "changes")};
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_RELOAD, "");

	(void)argc;
	(void)argv;
	/* Send 1 ms instead of 0, because the daemon treats a timeout of 0 as unlimited. */
	request.timeout_ms = wait_ms ? wait_ms : 1;
	if (!rc)
		rc = control_query(&request, on_config_change_row, &t);
	out_bool(doc, "restart_needed", t.restart_count != 0);
	if (!rc && tool.json) {
		out_print(doc);
		return rc;
	}
	if (!rc && json_object_array_length(t.changes))
		out_table(t.changes, cols, OUT_COLUMN_COUNT(cols));
	else if (!rc)
		note("The configuration was reloaded. No setting has changed.");
	if (!rc && t.restart_count)
		note("Some settings were not applied. Restart ringfenced to apply them.");
	json_object_put(doc);
	return rc;
}

const struct command_handler cmd_reload = {.opts = opts, .run = run_reload, .can_change = true};
