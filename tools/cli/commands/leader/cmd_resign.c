/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the commands `ringfence resign`, `handover`, `pause` and `resume`, which send a
 * leadership request to the local daemon.
 */
#include <string.h>

#include "daemon/service/stop/units.h"
#include "tools/cli/lib/service/request.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/output.h"
#include "tools/cli/node_arg.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

static struct handover_timeout timeout;
static const char *target;

static const struct opt resign_opts[] = {
	{"timeout", "TIME",
	 "Wait at most TIME until this node has given up the leadership (0 does not wait); "
	 "default 10s after the stop",
	 OPT_SEC, &timeout.ms, &timeout.is_given},
	{0},
};

static const struct opt handover_opts[] = {
	{"to", "NODE",
	 "Hand over to this node ID or host name instead of choosing a node by priority and "
	 "health",
	 OPT_TEXT, &target, NULL},
	{"timeout", "TIME",
	 "Wait at most TIME for the new leader (0 does not wait); default 10s after the stop",
	 OPT_SEC, &timeout.ms, &timeout.is_given},
	{0},
};

static int send_leader_command(unsigned verb, const char *volume, uint32_t node)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, verb, volume);

	if (rc)
		return rc;
	request.node = node;
	if (*volume)
		handover_set_timeout(&request, timeout);
	rc = control_query(&request, NULL, NULL);
	out_note_change(*volume && handover_has_begun(rc));
	return rc;
}

/* The stop waits for the volume's units, so a command in such a unit cannot wait for it. */
static void avoid_waiting_for_own_unit(const char *volume)
{
	if ((timeout.is_given && !timeout.ms) || !rf_units_include_caller(volume))
		return;
	timeout = (struct handover_timeout){.is_given = true};
	note("The command does not wait, because its own unit must stop first.");
}

static int run_resign(int argc, char **argv)
{
	(void)argc;
	avoid_waiting_for_own_unit(argv[0]);
	return send_leader_command(RF_CTL_RESIGN, argv[0], 0);
}

static int resolve_handover_target(const char *volume, uint32_t *node)
{
	struct control_status s;
	uint64_t id;
	const struct status_volume *row;
	int rc;

	if (parse_u64(target, 10, &id)) {
		*node = (uint32_t)id;
		return id >= 1 && id <= RF_NODES_MAX
			       ? 0
			       : fail(RF_EXIT_BAD_VALUE,
				      "--to %s: Invalid node ID. Node IDs range from 1 to %u.",
				      target, RF_NODES_MAX);
	}
	rc = control_get_status(&s);
	if (rc)
		return rc;
	row = control_find_volume(&s, volume);
	rc = !row ? fail(RF_EXIT_NO_SUCH, "Volume '%s' is not configured on this host.", volume)
		  : node_arg_from_status(&s, row->area, target, node);
	control_status_free(&s);
	return rc;
}

/*
 * Lets the daemon choose the next leader of a volume, and prints the daemon's choice. Returns
 * an exit code.
 */
static int hand_over_to_best_node(const char *volume)
{
	struct rf_ctl_request request;
	char text[RF_CTL_TEXT_BYTES] = "";
	int rc = control_init_request(&request, RF_CTL_HANDOVER, volume);

	handover_set_timeout(&request, timeout);
	if (!rc)
		rc = control_query_data(&request, NULL, 0, text);
	out_note_change(handover_has_begun(rc));
	if (!rc && !tool.verbose)
		note("%s: %s", volume, text);
	return rc;
}

static int run_handover(int argc, char **argv)
{
	uint32_t node = 0;
	int rc = target ? resolve_handover_target(argv[0], &node) : 0;
	struct handover_check check = {.node = node};
	struct rf_ctl_lease lease;

	(void)argc;
	if (rc)
		return rc;
	/* The request itself reports a refusal. */
	rc = handover_await_check(argv[0], &check);
	if (!rc && check.obstacles)
		note("Warning: The volume goes to %s.", check.text);
	if (!rc && !control_get_lease(argv[0], &lease, true) && lease.role == RF_ROLE_ACTIVE)
		service_request_note(argv[0], RF_ACTION_MOVE, NULL);
	avoid_waiting_for_own_unit(argv[0]);
	return target ? send_leader_command(RF_CTL_HANDOVER, argv[0], node)
		      : hand_over_to_best_node(argv[0]);
}

static int run_pause_or_resume(int argc, char **argv)
{
	const bool pauses = !strcmp(tool.command, "pause");
	struct control_status s = {0};
	int rc = tool.json ? control_get_status(&s) : 0;

	(void)argc;
	(void)argv;
	rc = rc ?: send_leader_command(pauses ? RF_CTL_PAUSE : RF_CTL_RESUME, "", 0);
	out_note_change((!rc || rc == RF_EXIT_IO) && pauses != (s.daemon.paused_unix_ns != 0));
	control_status_free(&s);
	return rc;
}

const struct command_handler cmd_resign = {
	.opts = resign_opts, .run = run_resign, .can_change = true};

const struct command_handler cmd_handover = {
	.opts = handover_opts, .run = run_handover, .can_change = true};

const struct command_handler cmd_pause = {.run = run_pause_or_resume, .can_change = true};

const struct command_handler cmd_resume = {.run = run_pause_or_resume, .can_change = true};
