/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Installs or removes a service on all hosts. Each host generates its own files, because the
 * hosts may differ in their configuration and in the names of their interfaces.
 */
#include <stdlib.h>
#include <string.h>

#include "all_hosts.h"
#include "await.h"
#include "survey.h"
#include "tools/cli/output.h"

#define CHECK_TIMEOUT_MS 300000
/* This limit includes the creation of the filesystems and the start of the service. */
#define APPLY_TIMEOUT_MS 4000000
#define LAST_TURN 2
#define ARGUMENTS_MAX (8 * RF_VOLUMES_MAX + 64)

struct argument_list {
	unsigned count;
	char *item[ARGUMENTS_MAX];
};

/* Hold the first survey and the last check result of each host, in the order of the host list.
 */
static struct json_object *survey[RF_NODES_MAX + 1], *check_result[RF_NODES_MAX + 1];

static void add_argument(struct argument_list *a, const char *prefix, const char *text)
{
	if (asprintf(&a->item[a->count++], "%s%s", prefix, text) < 0)
		check_alloc(NULL);
}

static void add_option_value(struct argument_list *a, const struct opt *o, const char *value)
{
	add_argument(a, "--", o->name);
	add_argument(a, "", value);
}

static void forward_option(struct argument_list *a, const struct opt *o)
{
	const struct opt_list *list = o->target;
	char time[16];

	if (o->kind == OPT_FLAG && *(bool *)o->target && strcmp(o->name, "yes"))
		add_argument(a, "--", o->name);
	if ((o->kind == OPT_TEXT || o->kind == OPT_CONFIG) && *(const char **)o->target &&
	    o->target != &hosts_ssh_option)
		add_option_value(a, o, *(const char **)o->target);
	for (unsigned i = 0; o->kind == OPT_LIST && i < list->count; i++)
		add_option_value(a, o, list->item[i]);
	if (o->kind == OPT_SEC && *o->given) {
		snprintf(time, sizeof(time), "%ums", *(uint32_t *)o->target);
		add_option_value(a, o, time);
	}
}

static int run_setup_on_host(const struct setup_request *r, const struct host *host,
			     bool is_check, struct host_output *output)
{
	const struct service_spec *spec = r->spec;
	const bool is_source = spec->copies && host->is_local && !spec->is_in_use;
	const bool is_copy = is_source && !is_check;
	struct argument_list a = {0};
	const struct host_command command = {
		.argv = (const char *const *)a.item,
		.timeout_ms = is_check  ? CHECK_TIMEOUT_MS
			      : is_copy ? HOST_NO_TIMEOUT
					: APPLY_TIMEOUT_MS,
		.activity = is_copy ? "" : NULL, /* The user sees the progress of a copy. */
		.captures_errors = !is_copy};
	int status;

	add_argument(&a, "", "ringfence");
	add_argument(&a, "", "setup");
	add_argument(&a, "--", "json");
	add_argument(&a, "--", "local");
	if (is_check)
		add_argument(&a, "--", "check");
	if (tool.quiet)
		add_argument(&a, "--", "quiet");
	if (spec->copies)
		add_argument(&a, "--", is_source ? "copy" : "replace-local");
	for (const struct opt *o = r->opts; o->name; o++)
		if (o->target != &spec->copies)
			forward_option(&a, o);
	add_argument(&a, "--", "");
	add_argument(&a, "", "service");
	add_argument(&a, "", r->spec->name);
	status = host_run(host, &command, output);
	while (a.count)
		free(a.item[--a.count]);
	return status;
}

void service_relay_messages(const struct host *host, char *messages)
{
	for (const char *line; (line = strsep(&messages, "\n"));)
		if (*line)
			fprintf(stderr, "%s: %s\n", host->name, line);
}

int service_relay_failure(const struct host *host, int status, const char *action)
{
	return status < 0 || status >= HOST_NOT_FOUND
		       ? host_report_failure(host, status, action)
		       : status;
}

int service_relay_step(const struct host *host, const char *action,
		       const struct host_command *command, struct json_object **result)
{
	struct host_output output;
	int status = host_run(host, command, &output);

	service_relay_messages(host, output.errors);
	if (result)
		*result = json_object_get(output.json);
	host_output_free(&output);
	return service_relay_failure(host, status, action);
}

/* Checks every host. A removal drops the hosts that lack the service from the list. */
static int check_all_hosts(const struct setup_request *r, struct host_list *hosts)
{
	uint32_t count = 0;
	int rc = 0;

	for (uint32_t i = 0; i < hosts->count; i++) {
		struct host host = hosts->host[i];
		struct host_output output;
		int status = run_setup_on_host(r, &host, true, &output);

		if (!r->is_removal || status != RF_EXIT_NO_SUCH) {
			if (status || (r->is_check_only && !survey[count]))
				service_relay_messages(&host, output.errors);
			status = service_relay_failure(&host, status, "check the service");
			/* A running unit must not hide an invalid service on another host. */
			rc = status && (!rc || rc == RF_EXIT_NO) ? status : rc;
			survey[count] = survey[count]
						?: json_object_get(json_object_object_get(
							   output.json, "survey"));
			json_object_put(check_result[count]);
			check_result[count] = json_object_get(output.json);
			hosts->host[count++] = host;
		}
		host_output_free(&output);
	}
	hosts->count = count;
	if (rc)
		return fail(rc, "No host was changed. Correct the error and try again, or use "
				"--local on each host.");
	return count ? 0
		     : fail(RF_EXIT_NO_SUCH, "Service '%s' does not exist on any host.",
			    r->spec->name);
}

/* Merges the JSON output of one host into the result, and prints a line for the host. */
static void record_host_result(const struct setup_request *r, const struct host *host,
			       struct json_object *result, struct json_object *doc)
{
	struct json_object *row = out_row(json_object_object_get(doc, "hosts"));
	bool has_changed = json_row_flag(result, "changed");

	out_text(row, "host", host->name);
	out_bool(row, "changed", has_changed);
	out_note_change(has_changed);
	if (json_object_object_get(result, "leader"))
		out_text(doc, "leader", host->name);
	if (json_row_flag(result, "running"))
		out_bool(doc, "running", true);
	if (host->is_local)
		json_object_object_add(
			doc, "files", json_object_get(json_object_object_get(result, "files")));
	if (!tool.json && !tool.quiet)
		printf("Service %s %s on %s%s.\n", r->spec->name,
		       r->is_check_only && has_changed ? "would change"
		       : r->is_removal                 ? "was removed"
		       : has_changed                   ? "is installed"
						       : "is unchanged",
		       host->name, json_row_flag(result, "running") ? " and runs there" : "");
}

static int apply_on_host(const struct setup_request *r, const struct host *host,
			 struct json_object *doc)
{
	struct host_output output;
	int status = run_setup_on_host(r, host, false, &output);

	service_relay_messages(host, output.errors);
	out_note_change(!output.json); /* A host whose result is lost may have changed. */
	if (!status)
		record_host_result(r, host, output.json, doc);
	host_output_free(&output);
	if (!status)
		return 0;
	return fail(service_relay_failure(host, status, "change the service"),
		    "The command did not complete on %s. Correct the error and run the command "
		    "again.",
		    host->name);
}

/* Checks the hosts, and checks them again with the options that their surveys have added. */
static int examine_all_hosts(const struct setup_request *r, struct host_list *hosts)
{
	struct service_spec *spec = r->spec;
	const unsigned units = spec->units.count, ids = spec->ids.count;
	int rc = check_all_hosts(r, hosts);

	if (rc || r->is_removal || (rc = survey_merge(spec, hosts, survey)))
		return rc;
	if (spec->copies && spec->is_in_use)
		note("Nothing is copied, because service %s already uses the volume.",
		     spec->name);
	return spec->units.count > units || spec->ids.count > ids ? check_all_hosts(r, hosts)
								  : 0;
}

struct volume_user {
	const struct service_spec *spec;
	int rc;
};

static void refuse_to_move_service(const struct service *s, void *ctx)
{
	struct volume_user *user = ctx;

	if (!user->rc && !strcmp(s->volume, user->spec->volume) &&
	    strcmp(s->name, user->spec->name))
		user->rc =
			fail(RF_EXIT_NO,
			     "--copy needs this host to lead %s, and a move interrupts service "
			     "%s. Run `ringfence move %s --to %u` first. No host was changed.",
			     s->volume, s->name, s->volume, user->spec->config.node);
}

/* Makes this host the leader, because only the leader can write to the volume. */
static int fetch_volume(const struct service_spec *spec, const struct host *leader)
{
	struct volume_user user = {spec, 0};
	char node[12];

	service_for_each(refuse_to_move_service, &user);
	if (user.rc)
		return user.rc;
	note("Moving volume %s from %s to this host, which has the data.", spec->volume,
	     leader->name);
	snprintf(node, sizeof(node), "%u", spec->config.node);
	return host_run_step(leader, "hand the volume over",
			     HOST_ARGV("ringfence", "move", "--step", "release", "--to", node,
				       spec->volume));
}

/*
 * The leader comes last, so that the service is protected as soon as it runs. The source of a
 * copy comes first, so that no other host has changed if the volume is unsuitable. So does a
 * restart, so that all other hosts have the previous definition if the start fails.
 */
static unsigned find_turn(const struct setup_request *r, const struct host *h,
			  bool runs_service)
{
	if (r->spec->copies && !r->spec->is_in_use)
		return !h->is_local;
	if (r->spec->may_restart && runs_service)
		return 0;
	return h->node == r->leader ? LAST_TURN : 1;
}

static int apply_on_all_hosts(const struct setup_request *r, const struct host_list *hosts,
			      struct json_object *doc)
{
	const struct host *end = hosts->host + hosts->count;
	const bool is_copy = r->spec->copies && !r->spec->is_in_use;
	int rc = 0;

	operation_detach();
	for (const struct host *h = hosts->host; is_copy && h < end; h++)
		if (h->node == r->leader && !h->is_local)
			rc = fetch_volume(r->spec, h);
	for (unsigned turn = 0; turn <= LAST_TURN; turn++)
		for (uint32_t i = 0; !rc && i < hosts->count; i++)
			if (turn == find_turn(r, &hosts->host[i],
					      json_row_flag(check_result[i], "running")))
				rc = apply_on_host(r, &hosts->host[i], doc);
	return rc;
}

int setup_all_hosts(const struct setup_request *r)
{
	struct json_object *doc = out_doc();
	struct host_list hosts;
	int rc;

	out_text(doc, "service", r->spec->name);
	out_null(doc, "leader");
	out_bool(doc, "running", false);
	out_array(doc, "files");
	out_array(doc, "hosts");
	hosts_list(&r->spec->config, &hosts);
	rc = examine_all_hosts(r, &hosts);
	for (uint32_t i = 0; !rc && r->is_check_only && i < hosts.count; i++)
		record_host_result(r, &hosts.host[i], check_result[i], doc);
	if (!rc && !r->is_check_only)
		rc = apply_on_all_hosts(r, &hosts, doc);
	if (!rc && !r->is_check_only && r->leader && !json_object_object_get(doc, "leader"))
		rc = fail(RF_EXIT_AGAIN,
			  "The service is installed, but no host led volume %s during its "
			  "installation. Run the command again.",
			  r->spec->volume);
	if (!rc && json_row_flag(doc, "running")) {
		service_await_verdict(r->spec->volume);
		fflush(stdout);
		note("Next, prove that a failover works with `ringfence doctor "
		     "--test-failover`.");
	}
	out_end(doc);
	return rc;
}
