/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence move`, which requests a handover and waits until the services run on
 * the next leader. The leader's daemon stops the services, as for any other handover. The
 * command talks only to the local daemon, which reaches the leader over the heartbeat network.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/text.h"
#include "tools/cli/lib/hosts/operation.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/node_arg.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/request.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/status/status_json.h"

#define POLL_MS 50
#define LEADER_REPLY_MS 10000
/* The reports of two hosts arrive at different times, so a brief verdict may be outdated. */
#define VERDICT_SETTLE_MS 3000
/* A volume whose service has failed leaves its host within this time, if it can. */
#define RETURN_MS 15000

static const char *wanted_host, *reason, *step, *config_path = RF_CONFIG_PATH;
static uint32_t timeout_ms = SERVICE_START_MS;
static bool has_timeout;

static const struct opt opts[] = {
	{"to", "HOST", "Move to this host name or node ID instead of the best standby",
	 OPT_TEXT, &wanted_host, NULL},
	{"reason", "TEXT", "Show TEXT in `ringfence history`", OPT_TEXT, &reason, NULL},
	{"timeout", "TIME",
	 "Wait at most TIME each for the handover, the start and, if given, the stop; default "
	 "300s",
	 OPT_SEC, &timeout_ms, &has_timeout},
	{"config", "FILE", "Read the list of hosts from FILE", OPT_CONFIG, &config_path, NULL},
	{"step", "STEP",
	 "Run only one step: release hands the volume over, and await waits on the new leader",
	 OPT_TEXT, &step, NULL},
	{0},
};

struct move_host {
	char name[RF_CONFIG_PATH_BYTES];
	uint32_t node;
};

struct move_plan {
	const char *name; /* Names the service or volume as the user gave it. */
	struct status_volume volume;
	char services[256]; /* Lists all services that move, or describes the volume's users. */
	struct move_host from, to;
	long long start_ms;
	enum { STOP_UNKNOWN, STOP_CLEAN, STOP_UNCLEAN } stop_result;
	bool is_verified; /* The command has seen the services run. */
	bool is_stopped;  /* All services are stopped on purpose. */
	/* The last failure of a service on the next leader, or "". */
	char failure[RF_SUPERVISE_TEXT_BYTES];
};

static struct rf_config move_config;

static int find_moved_volume(const struct control_status *s, struct move_plan *p)
{
	const struct status_service *service = control_find_service(s, p->name);
	const char *volume = service ? service->volume : p->name;

	/* Other hosts pass the volume's name, so a volume takes precedence over a service. */
	for (unsigned i = 0; i < s->volumes; i++)
		if (!strcmp(s->volume[i].name, p->name) ||
		    (!p->volume.name[0] && !strcmp(s->volume[i].name, volume)))
			p->volume = s->volume[i];
	if (p->volume.name[0] && p->volume.is_pool)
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

static struct move_host describe_move_host(const struct control_status *s, uint32_t area,
					   uint32_t node)
{
	struct move_host host = {"", node};

	for (const struct status_node *n = s->node; n < s->node + s->nodes; n++)
		if (n->area == area && n->node == node)
			snprintf(host.name, sizeof(host.name), "%s", n->host);
	if (node <= move_config.hosts && *move_config.host[node - 1])
		snprintf(host.name, sizeof(host.name), "%s", move_config.host[node - 1]);
	return host;
}

/* Selects the next leader. The leader's daemon checks it again before it stops anything. */
static int select_target(const struct control_status *s, const struct move_plan *p,
			 uint32_t *node)
{
	struct handover_check check;
	int rc = 0;

	*node = wanted_host ? rf_config_find_host(&move_config, wanted_host) : 0;
	if (wanted_host && !*node)
		rc = node_arg_from_status(s, p->volume.area, wanted_host, node);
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

static void list_moved_services(const struct control_status *s, struct move_plan *p)
{
	for (const struct status_service *v = s->service; v < s->service + s->services; v++)
		if (control_is_same_group(&p->volume, control_find_volume(s, v->volume)))
			rf_append(p->services, sizeof(p->services), "%s%s",
				  *p->services ? ", " : "", v->name);
	if (!*p->services)
		snprintf(p->services, sizeof(p->services), "the users of %s", p->volume.name);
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
	list_moved_services(s, p);
	p->from = describe_move_host(s, p->volume.area, p->volume.owner);
	p->to = describe_move_host(s, p->volume.area, target);
	return 0;
}

static int report_stop_result(struct move_plan *p, int rc, const char *text)
{
	if (rc == RF_EXIT_IO)
		return fail(rc,
			    "%s %s has released %s, and data that was not synced may be lost. "
			    "Check the storage of that host, and run `ringfence status`.",
			    text, p->from.name, p->volume.name);
	if (rc)
		return fail(rc, "%s", text);
	p->stop_result = *text ? STOP_UNCLEAN : STOP_CLEAN;
	/* --quiet must not hide this warning. */
	return !*text ? 0
		      : fail(0,
			     "Warning: %s The next start may have to recover the data. Check "
			     "the "
			     "journal on %s.",
			     text, p->from.name);
}

/* Repeats the request until the leader has stopped. A daemon may restart meanwhile. */
static int request_stop(struct move_plan *p)
{
	struct progress progress = progress_begin(0);
	char text[RF_CTL_TEXT_BYTES], awaited[RF_CTL_TEXT_BYTES] = "a reply";
	long long reply_ms = rf_boot_ms();
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_MOVE, p->volume.name);

	request.node = p->to.node;
	request.epoch = p->volume.epoch;
	for (; !rc; tool_sleep_ms(POLL_MS)) {
		const int code = control_query_text(&request, NULL, NULL, text);

		out_note_change(handover_has_begun(code));
		if (code != RF_EXIT_TIMED_OUT && code != RF_EXIT_UNREACHABLE)
			return report_stop_result(p, code, text);
		if (code == RF_EXIT_TIMED_OUT && *text) {
			strcpy(awaited, text);
			reply_ms = rf_boot_ms();
		}
		if (rf_boot_ms() - reply_ms > LEADER_REPLY_MS)
			rc = fail(RF_EXIT_UNREACHABLE,
				  "ringfenced on %s does not reply to the request. Run "
				  "`ringfence "
				  "status`. If the heartbeat network is down, or that host "
				  "runs an "
				  "earlier release, run the command there.",
				  p->from.name);
		else if (progress_note(&progress, "%s on %s", awaited, p->from.name) >
				 timeout_ms &&
			 has_timeout)
			rc = fail(
				RF_EXIT_TIMED_OUT,
				"Timed out while waiting for %s on %s. The move continues. Run "
				"`ringfence status` to follow it.",
				awaited, p->from.name);
	}
	return rc;
}

/* Stores the failure of a service on the next leader. Returns true while a leader retries. */
static bool follow_failure(struct move_plan *p, const struct control_status *s)
{
	bool is_retrying = false;

	for (const struct status_service *v = s->service; v < s->service + s->services; v++) {
		if (strcmp(v->volume, p->volume.name))
			continue;
		is_retrying |= v->problem && v->state != RF_RUN_FAILED;
		if (v->failure_epoch > p->volume.epoch && v->failure_node == p->to.node)
			strcpy(p->failure, v->failure);
	}
	return is_retrying;
}

/* Returns true if the next leader has failed to start a service and has passed the volume on.
 */
static bool has_start_failed(struct move_plan *p)
{
	struct control_status s = {0};

	if (!control_volume_status(p->volume.name, &s))
		follow_failure(p, &s);
	control_status_free(&s);
	return *p->failure;
}

static int await_next_leader(struct move_plan *p)
{
	struct progress progress = progress_begin(0);
	struct status_volume row;
	int rc;

	for (; !(rc = control_get_volume(p->volume.name, &row)); tool_sleep_ms(POLL_MS)) {
		if (row.epoch > p->volume.epoch && row.has_leader &&
		    (row.role == RF_ROLE_ACTIVE || row.role == RF_ROLE_FOLLOWER))
			break;
		if (progress_note(&progress, "%s to take over", p->to.name) > timeout_ms)
			return fail(
				RF_EXIT_TIMED_OUT,
				"%s has released %s, but timed out waiting for a new leader. "
				"Run `ringfence status` to see why.",
				p->from.name, p->volume.name);
	}
	if (rc || row.owner == p->to.node || (!step && has_start_failed(p)))
		return rc;
	return fail(
		RF_EXIT_AGAIN,
		"%s has released %s, but %s became the leader instead of %s. Run `ringfence "
		"status`.",
		p->from.name, p->volume.name, row.owner_host, p->to.name);
}

/*
 * Returns true if the daemon has restarted a moment ago, or does not reply. Until it receives a
 * report from the leader, a new daemon shows that leader as active.
 */
static bool has_just_restarted(const struct move_plan *p)
{
	struct control_status s = {0};
	const bool is_new = control_get_status_quiet(&s) ||
			    (s.daemon.uptime_ms < VERDICT_SETTLE_MS &&
			     s.daemon.uptime_ms < rf_boot_ms() - p->start_ms);

	control_status_free(&s);
	return is_new;
}

/*
 * Interprets the verdict on the volume, which was last changing at `*settling_ms`. After a
 * failed start, the wait follows the services back. Returns an exit code, or -1 to continue.
 */
static int judge_start(struct move_plan *p, const struct control_status *s,
		       long long *settling_ms)
{
	const struct status_volume *v = s->volume;
	const char *state = status_find_value(v->object, "service_state")->text;
	const bool is_up = !strcmp(state, "up") || !strcmp(state, "stopped");
	const bool is_retrying = follow_failure(p, s);

	/* A restart of a daemon forgets that the takeover belongs to a move. */
	if (is_retrying || !strcmp(state, "moving") ||
	    !strcmp(status_find_value(v->object, "protection_cause")->text, "leader-change"))
		*settling_ms = rf_boot_ms();
	if (is_up && v->role != RF_ROLE_ACTIVE && has_just_restarted(p))
		return -1;
	if (!is_up &&
	    rf_boot_ms() - *settling_ms < (*p->failure ? RETURN_MS : VERDICT_SETTLE_MS))
		return -1;
	if (v->has_leader && v->owner != p->to.node)
		return fail(RF_EXIT_NO, "%s did not start on %s, and %s %s. %s", p->name,
			    p->to.name, is_up ? "now runs on" : "does not run on",
			    v->owner == p->from.node ? p->from.name : v->owner_host,
			    *p->failure ? p->failure
					: "Run `ringfence history` to find the cause.");
	p->is_verified = is_up;
	p->is_stopped = !strcmp(state, "stopped");
	return strcmp(state, "down")
		       ? 0
		       : fail(RF_EXIT_NO, "%s did not start on %s. %s", p->name, p->to.name,
			      status_find_value(v->object, "protection_text")->text);
}

static int await_start(struct move_plan *p)
{
	struct progress progress = progress_begin(0);
	long long settling_ms = rf_boot_ms();

	for (;; tool_sleep_ms(POLL_MS)) {
		struct control_status s = {0};
		const int rc = control_volume_status(p->volume.name, &s)
				       ?: judge_start(p, &s, &settling_ms);

		control_status_free(&s);
		if (rc >= 0)
			return rc;
		if (progress_note(&progress, "the services to start on %s", p->to.name) >
		    timeout_ms)
			return fail(
				RF_EXIT_TIMED_OUT,
				"Timed out while waiting for %s to start on %s. Run `ringfence "
				"status` to follow its progress.",
				p->name, p->to.name);
	}
}

static void print_move_result(const struct move_plan *p, long long took_ms)
{
	struct json_object *doc = out_doc();

	out_text(doc, "volume", p->volume.name);
	out_text(doc, "from", p->from.name);
	out_text(doc, "to", p->to.name);
	out_bool(doc, "verified", p->is_verified);
	if (p->stop_result == STOP_UNKNOWN)
		out_null(doc, "clean");
	else
		out_bool(doc, "clean", p->stop_result == STOP_CLEAN);
	out_int(doc, "duration_ms", took_ms);
	out_end(doc);
	if (tool.json || tool.quiet)
		return;
	if (p->from.node == p->to.node)
		printf("%s is already on %s.\n", p->name, p->to.name);
	else if (p->is_stopped)
		printf("%s has moved from %s to %s, and stays stopped until `ringfence "
		       "start`.\n",
		       p->name, p->from.name, p->to.name);
	else if (p->is_verified)
		printf("%s runs on %s. The move from %s took %.1f s.\n", p->name, p->to.name,
		       p->from.name, (double)took_ms / 1000);
	else
		printf("%s was handed over to %s in %.1f s. Run `ringfence status` on that "
		       "host to check that the services start.\n",
		       p->name, p->to.name, (double)took_ms / 1000);
	if (p->stop_result == STOP_UNCLEAN)
		printf("The stop on %s was NOT clean.\n", p->from.name);
}

static int execute_move(struct move_plan *p)
{
	int rc;

	p->start_ms = rf_boot_ms();
	if (!step)
		note("Stopping %s on %s.", p->services, p->from.name);
	service_request_note(p->volume.name, RF_ACTION_MOVE, reason);
	rc = request_stop(p) ?: await_next_leader(p);
	if (!rc && !step) {
		note("%s has taken over. Waiting for %s to start.", p->to.name, p->services);
		rc = await_start(p);
	}
	if (!rc)
		print_move_result(p, rf_boot_ms() - p->start_ms);
	if (!rc && !step)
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
	if (service_request_check_reason(reason))
		return RF_EXIT_BAD_VALUE;
	service_load_hosts(&move_config, config_path);
	/* The unmount kills every process whose working directory is on the volume. */
	operation_make_absolute(&tool.socket);
	if (chdir("/"))
		return fail(RF_EXIT_AGAIN, "Failed to change to the root directory: %m.");
	rc = control_get_status(&s) ?: find_moved_volume(&s, &plan);
	if (!rc && step && !strcmp(step, "await")) {
		rc = service_await_volume(plan.volume.name, timeout_ms);
	} else if (!rc && !(rc = plan_move(&s, &plan))) {
		if (plan.from.node == plan.to.node)
			print_move_result(&plan, 0);
		else
			rc = execute_move(&plan);
	}
	control_status_free(&s);
	return rc;
}

const struct command_handler cmd_move = {.opts = opts, .run = run_move, .can_change = true};
