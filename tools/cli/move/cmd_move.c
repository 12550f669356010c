/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence move`. The host on which the command runs opens all ssh connections, so
 * the other hosts need no access to each other.
 */
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "steps.h"
#include "tools/cli/hosts/membership.h"
#include "tools/cli/leader/handover.h"
#include "tools/cli/node_arg.h"
#include "tools/cli/output.h"
#include "tools/cli/service/all_hosts.h"
#include "tools/cli/service/await.h"

static const char *wanted_host, *step, *config_path = RF_CONFIG_PATH;
static uint32_t timeout_ms = SERVICE_START_MS;
static bool has_timeout;
/* The result is unknown if nothing was stopped, or if the leader runs an earlier release. */
static enum { STOP_UNKNOWN, STOP_CLEAN, STOP_UNCLEAN } stop_result;

static const struct opt opts[] = {
	{"to", "HOST", "Move to this host name or node ID instead of the best standby",
	 OPT_TEXT, &wanted_host, NULL},
	{"timeout", "TIME",
	 "Wait at most TIME each for the handover, the start and, if given, the stop; default "
	 "300s",
	 OPT_SEC, &timeout_ms, &has_timeout},
	{HOSTS_OPT_SSH},
	{"config", "FILE", "Read the list of hosts from FILE", OPT_CONFIG, &config_path, NULL},
	{"step", "STEP",
	 "Run only one step, without ssh: release on the leader, or await on the new leader",
	 OPT_TEXT, &step, NULL},
	{0},
};

struct move_plan {
	const char *name; /* Names the service or volume as the user gave it. */
	struct rf_ctl_volume volume;
	uint32_t first_owner; /* The leader before the command waited for an interrupted one. */
	struct host from, to;
	bool uses_ssh;
};

static struct rf_config move_config;

static int find_moved_volume(const struct control_status *s, struct move_plan *p)
{
	static struct service service;
	const char *volume = is_valid_name(p->name) && !service_load(&service, p->name)
				     ? service.volume
				     : p->name;

	/* Other hosts pass the volume's name, so a volume takes precedence over a service. */
	for (unsigned i = 0; i < s->volumes; i++)
		if (!strcmp(s->volume[i].name, p->name) ||
		    (!p->volume.name[0] && !strcmp(s->volume[i].name, volume)))
			p->volume = s->volume[i];
	if (p->volume.name[0] && control_is_pool(s, &p->volume))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s is a pool, which cannot be moved because all of its hosts use "
			    "it. Release a lock to let another host acquire it.",
			    p->volume.name);
	if (p->volume.name[0])
		return 0;
	return fail(
		RF_EXIT_NO_SUCH,
		"This host has no service or volume '%s'. Run `ringfence status` to list them.",
		p->name);
}

static struct host describe_move_host(const struct control_status *s, uint32_t area,
				      uint32_t node)
{
	struct host host = {"", node, node == s->area[area].node};

	for (const struct rf_ctl_node *n = s->node; n < s->node + s->nodes; n++)
		if (n->area == area && n->node == node)
			host.name = n->host;
	if (node <= move_config.hosts && *move_config.host[node - 1])
		host.name = move_config.host[node - 1];
	return host;
}

/*
 * Selects the next leader. The daemon checks it again at the handover, after the services have
 * stopped.
 */
static int select_target(const struct control_status *s, const struct move_plan *p,
			 uint32_t *node)
{
	struct handover_check check;
	int rc = 0;

	*node = wanted_host ? rf_config_find_host(&move_config, wanted_host) : 0;
	if (wanted_host && !*node)
		rc = node_arg_from_status(s, p->volume.area, wanted_host, node);
	/* A repeated command must not undo the move that it has just waited for. */
	if (!wanted_host && p->first_owner && p->first_owner != p->volume.owner)
		*node = p->volume.owner;
	if (rc || *node == p->volume.owner)
		return rc;
	check.node = *node;
	rc = handover_await_check(p->volume.name, &check);
	if (rc)
		return fail(rc, "%s Nothing was stopped.", check.text);
	if (check.obstacles && !step)
		note("Warning: %s moves to %s.", p->name, check.text);
	*node = check.node;
	return 0;
}

static int plan_move(const struct control_status *s, struct move_plan *p)
{
	uint32_t target;
	int rc;

	if (!p->volume.has_leader || !p->volume.owner)
		return fail(RF_EXIT_NOBODY_LEADS,
			    "Cannot move %s, because volume %s has no leader. Run `ringfence "
			    "status`.",
			    p->name, p->volume.name);
	rc = select_target(s, p, &target);
	if (rc)
		return rc;
	p->from = describe_move_host(s, p->volume.area, p->volume.owner);
	p->to = describe_move_host(s, p->volume.area, target);
	p->uses_ssh = !step && (move_config.hosts || hosts_ssh_option);
	if (!p->from.is_local && !p->uses_ssh)
		return fail(RF_EXIT_NO, "This host does not lead %s. Run the command on %s%s.",
			    p->volume.name, p->from.name, step ? "" : ", or add `--ssh ssh`");
	return 0;
}

static int check_host_reachable(const struct move_plan *p, const struct host *host)
{
	int rc = host->is_local || !p->uses_ssh
			 ? 0
			 : host_run_step(host, "run ringfence",
					 HOST_ARGV("ringfence", "--version"));

	return !rc ? 0
		   : fail(rc,
			  "Nothing was stopped. To move without ssh, run `ringfence move %s "
			  "--step release` on the leader.",
			  p->volume.name);
}

struct installed_check {
	const struct move_plan *plan;
	int rc;
};

/*
 * The status report of the next leader does not yet show a service that was just removed there.
 */
static void check_still_installed(const struct service *s, void *ctx)
{
	struct installed_check *c = ctx;
	const struct host *host = &c->plan->to;
	const struct host_command command = {
		.argv = HOST_ARGV("sh", "-c", "test -e " SERVICES_DIR "/\"$1\"", "sh", s->name),
		.timeout_ms = HOST_STEP_MS};

	if (!c->rc && c->plan->uses_ssh && !strcmp(s->volume, c->plan->volume.name) &&
	    host_run(host, &command, NULL) == 1)
		c->rc = fail(RF_EXIT_CONFIG,
			     "Service %s is not installed on %s. Repeat `ringfence join` on "
			     "that host. Nothing was stopped.",
			     s->name, host->name);
}

static int run_remote_step(const struct move_plan *p, const struct host *host, const char *name,
			   const char *action)
{
	char node[12], time[32];
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "move", "--json", "--step", name, "--to", node,
				  p->volume.name, has_timeout ? time : NULL),
		.timeout_ms = has_timeout || strcmp(name, "release")
				      ? 2 * (timeout_ms + SERVICE_START_MS)
				      : HOST_NO_TIMEOUT,
		.activity = strcmp(name, "release") ? "the services to start"
						    : "the services to stop",
		.captures_errors = true};
	struct json_object *result, *clean;
	int rc;

	snprintf(node, sizeof(node), "%u", p->to.node);
	snprintf(time, sizeof(time), "--timeout=%ums", timeout_ms);
	rc = service_relay_step(host, action, &command, &result);
	clean = json_object_object_get(result, "clean");
	if (clean)
		stop_result = json_object_get_boolean(clean) ? STOP_CLEAN : STOP_UNCLEAN;
	json_object_put(result);
	return rc;
}

static void print_move_result(const struct move_plan *p, bool is_verified, long long took_ms)
{
	struct json_object *doc = out_doc();

	out_text(doc, "volume", p->volume.name);
	out_text(doc, "from", p->from.name);
	out_text(doc, "to", p->to.name);
	out_bool(doc, "verified", is_verified);
	if (stop_result == STOP_UNKNOWN)
		out_null(doc, "clean");
	else
		out_bool(doc, "clean", stop_result == STOP_CLEAN);
	out_int(doc, "duration_ms", took_ms);
	out_end(doc);
	if (tool.json || tool.quiet)
		return;
	if (p->from.node == p->to.node)
		printf("%s is already on %s.\n", p->name, p->to.name);
	else if (is_verified)
		printf("%s runs on %s. The move from %s took %.1f s.\n", p->name, p->to.name,
		       p->from.name, (double)took_ms / 1000);
	else
		printf("%s was handed over to %s in %.1f s. Run `ringfence status` on that "
		       "host to check that the services start.\n",
		       p->name, p->to.name, (double)took_ms / 1000);
	if (stop_result == STOP_UNCLEAN)
		printf("The stop on %s was NOT clean.\n", p->from.name);
}

static int execute_move(const struct move_plan *p)
{
	struct installed_check check = {p, check_host_reachable(p, &p->from)
						   ?: check_host_reachable(p, &p->to)};
	long long start_ms;
	int rc;

	service_for_each(check_still_installed, &check);
	if (check.rc)
		return check.rc;
	start_ms = rf_boot_ms();
	operation_detach();
	out_note_change(true);
	if (!step)
		note("Stopping the services of %s on %s.", p->volume.name, p->from.name);
	rc = p->from.is_local ? move_release_volume(p->volume.name, p->to.node,
						    has_timeout ? timeout_ms : 0)
			      : run_remote_step(p, &p->from, "release", "hand the volume over");
	if (p->from.is_local)
		stop_result = move_was_stop_clean() ? STOP_CLEAN : STOP_UNCLEAN;
	if (!rc && p->uses_ssh) {
		note("%s now leads %s. Waiting for the services to start.", p->to.name,
		     p->volume.name);
		/* An ssh login would take CPU time from the starting services. */
		if (!p->to.is_local)
			service_await_verdict(p->volume.name);
		rc = p->to.is_local
			     ? move_await_services(p->volume.name, timeout_ms)
			     : run_remote_step(p, &p->to, "await", "wait for the services");
	}
	if (!rc)
		print_move_result(p, p->uses_ssh, rf_boot_ms() - start_ms);
	if (!rc && p->uses_ssh)
		service_await_verdict(p->volume.name);
	return rc;
}

static int run_move(int argc, char **argv)
{
	struct move_plan plan = {.name = argv[0]};
	struct control_status s = {0};
	int rc;

	(void)argc;
	if (step && strcmp(step, "release") && strcmp(step, "await"))
		return fail(RF_EXIT_BAD_VALUE, "--step %s: Invalid step. Use release or await.",
			    step);
	if (!timeout_ms)
		return fail(RF_EXIT_BAD_VALUE, "--timeout must be greater than 0.");
	service_load_hosts(&move_config, config_path);
	rc = control_get_status(&s) ?: find_moved_volume(&s, &plan);
	if (!rc && !step) {
		plan = (struct move_plan){.name = argv[0], .first_owner = plan.volume.owner};
		control_status_free(&s);
		rc = membership_begin_operation(&move_config) ?: control_get_status(&s) ?: find_moved_volume(&s, &plan);
	}
	if (!rc && step && !strcmp(step, "await")) {
		rc = move_await_services(plan.volume.name, timeout_ms);
	} else if (!rc && !(rc = plan_move(&s, &plan))) {
		if (plan.from.node == plan.to.node)
			print_move_result(&plan, false, 0);
		else
			rc = execute_move(&plan);
	}
	control_status_free(&s);
	return rc;
}

const struct command_handler cmd_move = {.opts = opts, .run = run_move, .is_operation = true};
