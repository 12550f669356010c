/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Installs or removes a service on all hosts. Each host generates its own files, because the
 * hosts may differ in their configuration and in the names of their interfaces.
 */
#include <stdlib.h>
#include <string.h>

#include "all_hosts.h"
#include "await.h"
#include "tools/cli/output.h"

#define CHECK_TIMEOUT_MS 300000
/* This limit includes the creation of the filesystems and the start of the service. */
#define APPLY_TIMEOUT_MS 4000000
#define ARGUMENTS_MAX (6 * RF_VOLUMES_MAX + 64)

struct argument_list {
	unsigned count;
	char *item[ARGUMENTS_MAX];
};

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

	if (o->kind == OPT_FLAG && *(bool *)o->target && strcmp(o->name, "check"))
		add_argument(a, "--", o->name);
	if (o->kind == OPT_TEXT && *(const char **)o->target && o->target != &hosts_ssh_option)
		add_option_value(a, o, *(const char **)o->target);
	for (unsigned i = 0; o->kind == OPT_LIST && i < list->count; i++)
		add_option_value(a, o, list->item[i]);
	if (o->kind == OPT_SEC) {
		snprintf(time, sizeof(time), "%ums", *(uint32_t *)o->target);
		add_option_value(a, o, time);
	}
}

static int run_setup_on_host(const struct setup_request *r, const struct host *host,
			     bool is_check, struct host_output *output)
{
	struct argument_list a = {0};
	struct host_command command = {.argv = (const char *const *)a.item,
				       .timeout_ms =
					       is_check ? CHECK_TIMEOUT_MS : APPLY_TIMEOUT_MS,
				       .captures_errors = true};
	int status;

	add_argument(&a, "", "ringfence");
	add_argument(&a, "", "setup");
	add_argument(&a, "--", "json");
	add_argument(&a, "--", "local");
	if (is_check)
		add_argument(&a, "--", "check");
	if (tool.quiet)
		add_argument(&a, "--", "quiet");
	for (const struct opt *o = r->opts; o->name; o++)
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
			hosts->host[count++] = host;
			if (status || r->is_check_only)
				service_relay_messages(&host, output.errors);
			if (status)
				rc = service_relay_failure(&host, status, "check the service");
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

static bool is_json_true(struct json_object *o, const char *key)
{
	return json_object_get_boolean(json_object_object_get(o, key));
}

/* Merges the JSON output of one host into the result, and prints a line for the host. */
static void record_host_result(const struct setup_request *r, const struct host *host,
			       const char *text, struct json_object *doc)
{
	struct json_object *result = json_tokener_parse(text);
	struct json_object *row = out_row(json_object_object_get(doc, "hosts"));
	bool has_changed = is_json_true(result, "changed");

	out_text(row, "host", host->name);
	out_bool(row, "changed", has_changed);
	if (has_changed)
		out_bool(doc, "changed", true);
	if (json_object_object_get(result, "leader"))
		out_text(doc, "leader", host->name);
	if (is_json_true(result, "running"))
		out_bool(doc, "running", true);
	if (host->is_local)
		json_object_object_add(
			doc, "files", json_object_get(json_object_object_get(result, "files")));
	if (!tool.json && !tool.quiet)
		printf("Service %s %s on %s%s.\n", r->spec->name,
		       r->is_removal ? "was removed"
		       : has_changed ? "is installed"
				     : "is unchanged",
		       host->name, is_json_true(result, "running") ? " and runs there" : "");
	json_object_put(result);
}

static int apply_on_host(const struct setup_request *r, const struct host *host,
			 struct json_object *doc)
{
	struct host_output output;
	int status = run_setup_on_host(r, host, false, &output);

	service_relay_messages(host, output.errors);
	if (!status)
		record_host_result(r, host, output.text, doc);
	host_output_free(&output);
	if (!status)
		return 0;
	return fail(service_relay_failure(host, status, "change the service"),
		    "The command did not complete on %s. Correct the error and run the command "
		    "again.",
		    host->name);
}

int setup_all_hosts(const struct setup_request *r)
{
	struct json_object *doc = out_doc();
	struct host_list hosts;
	int rc;

	out_text(doc, "service", r->spec->name);
	out_bool(doc, "dry_run", r->is_check_only);
	out_bool(doc, "changed", false);
	out_null(doc, "leader");
	out_bool(doc, "running", false);
	out_array(doc, "files");
	out_array(doc, "hosts");
	hosts_list(&r->spec->config, &hosts);
	rc = check_all_hosts(r, &hosts);
	if (!rc && !r->is_check_only)
		operation_detach();
	/* The leader comes last, so that the service is protected as soon as it runs. */
	for (int is_leader = 0; is_leader <= 1 && !r->is_check_only; is_leader++)
		for (uint32_t i = 0; !rc && i < hosts.count; i++)
			if ((hosts.host[i].node == r->leader) == is_leader)
				rc = apply_on_host(r, &hosts.host[i], doc);
	if (!rc && !r->is_check_only && r->leader && !json_object_object_get(doc, "leader"))
		rc = fail(RF_EXIT_AGAIN,
			  "The service is installed, but no host led volume %s during its "
			  "installation. Run the command again.",
			  r->spec->volume);
	if (!rc && is_json_true(doc, "running"))
		service_await_verdict(r->spec->volume);
	if (rc)
		json_object_put(doc);
	else
		out_end(doc);
	return rc;
}
