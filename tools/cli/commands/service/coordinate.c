/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the steps of `ringfence setup service` on all hosts, and prints the result. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "originals.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/request.h"

#define CHECK_TIMEOUT_MS 300000
/* A unit that one host adds can bring further units on another. */
#define CHECK_ROUNDS_MAX 4
#define UNCHANGED \
	"No host was changed. Correct the error and try again, or use --local on each host."

static struct host_list hosts;
/* These arrays hold the last check of each host, in the order of the list. */
static struct host_output check[RF_NODES_MAX + 1];
static int check_status[RF_NODES_MAX + 1];

static bool is_alone(const struct setup *s)
{
	return s->is_local || !s->config.hosts;
}

static void list_hosts(const struct setup *s)
{
	if (is_alone(s))
		hosts = (struct host_list){1, {*hosts_local()}};
	else
		hosts_list(&s->config, &hosts);
}

int setup_fetch_installed(struct setup *s)
{
	char path[PATH_MAX], error[RF_SERVICE_ERROR_BYTES];
	const struct host_command command = {.argv = HOST_ARGV("cat", path),
					     .timeout_ms = CHECK_TIMEOUT_MS,
					     .captures_errors = true};
	int rc = 0;

	snprintf(path, sizeof(path), RF_SERVICES_DIR "/%s.conf", s->name);
	list_hosts(s);
	for (const struct host *h = hosts.host;
	     !rc && !s->is_installed && h < hosts.host + hosts.count; h++) {
		struct host_output output;
		int status;

		if (h->is_local)
			continue;
		status = host_run(h, &command, &output);
		s->is_installed = !status && !rf_service_parse(&s->installed, output.text,
							       output.bytes, path, error);
		if (s->is_installed)
			s->installed_text = check_alloc(strdup(output.text));
		else
			memset(&s->installed, 0, sizeof(s->installed));
		/* cat exits with 1 for a missing file. */
		if (status && status != 1) {
			service_relay_messages(h, output.errors);
			rc = fail(host_report_failure(h, status, "read the service"),
				  UNCHANGED);
		}
		host_output_free(&output);
	}
	return rc;
}

/* Returns the version that was in force on a host at its check, or "". */
static const char *get_previous(uint32_t i)
{
	return json_row_text(check[i].json, "previous");
}

static int run_step(const struct setup *s, uint32_t i, bool is_check,
		    struct host_output *output)
{
	const struct host *host = &hosts.host[i];
	struct json_object *request = setup_write_request(s, is_check ? "" : get_previous(i));
	const char *argv[12] = {"ringfence", "setup",    "--json",
				"--step",    "--config", s->config_path};
	struct host_command command = {
		.argv = argv,
		.timeout_ms = is_check ? CHECK_TIMEOUT_MS : HOST_NO_TIMEOUT,
		.activity = is_check ? NULL : "",
		/* The user sees the progress of a copy and of a start. */
		.captures_errors = is_check || !host->is_local || s->former_volume};
	unsigned count = 6;
	int status;

	if (s->copies && !host->is_local) {
		out_bool(request, "copies", false);
		out_bool(request, "replaces_local", true);
	}
	if (is_check)
		argv[count++] = "--check";
	if (tool.quiet)
		argv[count++] = "--quiet";
	argv[count++] = "--";
	argv[count++] = "service";
	argv[count] = s->name;
	command.input = json_object_to_json_string_length(request, 0, &command.input_bytes);
	if (!is_check && !host->is_local)
		command.activity = "the change of the service";
	status = host_run(host, &command, output);
	json_object_put(request);
	return status;
}

static void relay_messages(const struct setup *s, const struct host *host, char *messages)
{
	if (is_alone(s))
		fputs(messages, stderr);
	else
		service_relay_messages(host, messages);
}

static void run_checks(const struct setup *s)
{
	for (uint32_t i = 0; i < hosts.count; i++) {
		host_output_free(&check[i]);
		check_status[i] = run_step(s, i, true, &check[i]);
	}
}

static struct json_object *get_survey(uint32_t i)
{
	return json_object_object_get(check[i].json, "survey");
}

/* Checks the hosts until their surveys add nothing to the service. */
static int settle_definition(struct setup *s, bool keeps_ids)
{
	struct json_object *survey[RF_NODES_MAX + 1];
	bool is_settled = false;
	int rc = 0;

	for (unsigned round = 1; !rc && !is_settled; round++) {
		const char *checked = strdupa(s->text);

		run_checks(s);
		for (uint32_t i = 0; i < hosts.count; i++)
			if (!(survey[i] = get_survey(i)))
				return 0;
		if (round < CHECK_ROUNDS_MAX)
			rc = setup_merge_surveys(s, &hosts, survey, keeps_ids)
				     ?: s->is_verbatim ? 0
						       : setup_end_draft(s);
		is_settled = !strcmp(checked, s->text);
	}
	return rc ?: setup_check_copy_source(s, &hosts, survey);
}

static int report_check(const struct setup *s, uint32_t i)
{
	const struct host *host = &hosts.host[i];

	if (check_status[i] == RF_EXIT_USAGE && !check[i].json)
		return fail(RF_EXIT_CONFIG,
			    "%s runs an older release of ringfence. Upgrade it before you "
			    "change a service.",
			    host->name);
	relay_messages(s, host, check[i].errors);
	if (!check_status[i] && !s->is_removal && !get_survey(i))
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The result of the check is incomplete. Run the command with "
			    "--local --check there.",
			    host->name);
	return service_relay_failure(host, check_status[i], "check the service");
}

/* A removal skips the hosts that lack the service. */
static bool is_skipped(const struct setup *s, uint32_t i)
{
	return s->is_removal && !is_alone(s) && check_status[i] == RF_EXIT_NO_SUCH;
}

static int report_checks(const struct setup *s)
{
	bool exists = false;
	int rc = 0;

	for (uint32_t i = 0; i < hosts.count; i++) {
		const int status = is_skipped(s, i) ? 0 : report_check(s, i);

		exists |= !is_skipped(s, i);
		/* A running unit must not hide an invalid service on another host. */
		rc = status && (!rc || rc == RF_EXIT_NO) ? status : rc;
	}
	if (rc && !is_alone(s))
		return fail(rc, UNCHANGED);
	return rc || exists ? rc
			    : fail(RF_EXIT_NO_SUCH, "Service '%s' does not exist on any host.",
				   s->name);
}

/* Returns true if the installed service has the volume mounted and gains no mount. */
static bool is_data_on_volume(const struct setup *s)
{
	bool is_in_use = false;

	for (uint32_t i = 0; i < hosts.count; i++)
		is_in_use |= json_row_flag(get_survey(i), "in_use") ||
			     json_row_flag(check[i].json, "stopped");
	for (unsigned i = 0; i < s->wanted.mounts; i++)
		is_in_use &= setup_has_directory(&s->installed, s->wanted.mount[i].path);
	/* After an interrupted copy, the filesystems that are complete can be mounted. */
	return is_in_use && !originals_await_any_copy(s);
}

int setup_fail_other_version(const struct setup *s, const struct host *host, const char *key)
{
	return fail(RF_EXIT_UNSAFE,
		    "%s has another version of service %s%s%s. No host was changed. "
		    "Compare `ringfence service show %s` on both hosts, and run "
		    "`ringfence service apply " RF_SERVICES_DIR
		    "/%s.conf` on the host with the right one.",
		    host->name, s->name, key ? ", which differs in the key " : "", key ?: "",
		    s->name, s->name);
}

static int examine_hosts(struct setup *s, bool keeps_ids)
{
	int rc = 0;

	if (s->is_removal) {
		run_checks(s);
		return report_checks(s);
	}
	rc = settle_definition(s, keeps_ids);
	for (uint32_t i = 0; !rc && s->check_previous && i < hosts.count; i++)
		if (*get_previous(i))
			rc = s->check_previous(s, &hosts.host[i], get_previous(i));
	if (rc)
		return rc;
	note("Service %s has these settings in " RF_SERVICES_DIR "/%s.conf:", s->name, s->name);
	setup_note_changes(s);
	rc = (is_alone(s) ? 0 : setup_probe_addresses(s)) ?: report_checks(s);
	if (!rc && s->copies && is_data_on_volume(s)) {
		note("Nothing is copied, because service %s already uses the volume.", s->name);
		s->copies = false;
	}
	return rc ?: setup_plan_watch(s);
}

struct json_object *setup_begin_result(const struct setup *s)
{
	struct json_object *doc = out_doc(), *file;
	const bool is_same =
		s->installed_text && s->text && !strcmp(s->installed_text, s->text);

	out_text(doc, "service", s->name);
	out_null(doc, "leader");
	out_bool(doc, "running", false);
	out_array(doc, "hosts");
	file = out_row(out_array(doc, "files"));
	out_format(file, "path", RF_SERVICES_DIR "/%s.conf", s->name);
	out_text(file, "action", s->is_removal ? "remove" : is_same ? "keep" : "write");
	out_text(file, "text", s->text);
	return doc;
}

/* Merges the result of one host into the document, and prints a line for the host. */
static void record_result(const struct setup *s, const struct host *host,
			  struct json_object *result, struct json_object *doc)
{
	struct json_object *file = json_row_item(doc, "files", 0);
	const bool has_changed = json_row_flag(result, "changed");
	const bool is_running = json_row_flag(result, "running") && !s->is_removal;

	out_note_change(has_changed);
	if (json_row_flag(result, "leader") && !s->is_removal)
		out_text(doc, "leader", host->name);
	if (is_running)
		out_bool(doc, "running", true);
	if (!is_alone(s)) {
		struct json_object *row = out_row(json_object_object_get(doc, "hosts"));

		out_text(row, "host", host->name);
		out_bool(row, "changed", has_changed);
	}
	if (tool.json || tool.quiet)
		return;
	if (is_alone(s))
		printf("%-6s %s\n", json_row_text(file, "action"), json_row_text(file, "path"));
	else
		printf("Service %s %s on %s%s.\n", s->name,
		       s->is_check_only && has_changed ? "would change"
		       : s->is_removal                 ? "was removed"
		       : has_changed                   ? "is installed"
						       : "is unchanged",
		       host->name, is_running ? " and runs there" : "");
	fflush(stdout);
	if (json_row_flag(result, "leader") && json_row_flag(result, "stopped") &&
	    !s->is_removal)
		note("Service %s stays stopped until you run `ringfence start %s`.", s->name,
		     s->name);
}

/* Makes this host the leader, because only the leader can write to the volume. */
static int fetch_volume(const struct setup *s, const struct host *leader)
{
	const char *volume = s->wanted.volume;
	char node[12], error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list all;
	int rc = rf_service_load_all(&all, 0, error) ? fail(RF_EXIT_IO, "%s", error) : 0;

	snprintf(node, sizeof(node), "%u", s->config.node);
	for (const struct rf_service_entry *e = all.entry; !rc && e < all.entry + all.count;
	     e++)
		if (!strcmp(e->service.volume, volume) && strcmp(e->service.name, s->name))
			rc = fail(RF_EXIT_NO,
				  "--copy needs this host to lead %s, and a move interrupts "
				  "service %s. Run `ringfence move %s --to %s` first. No host "
				  "was changed.",
				  volume, e->service.name, volume, node);
	rf_service_list_free(&all);
	if (rc)
		return rc;
	note("Moving volume %s from %s to this host, which has the data.", volume,
	     leader->name);
	return host_run_step(
		leader, "hand the volume over",
		HOST_ARGV("ringfence", "move", "--step", "release", "--to", node, volume));
}

/* Returns the exit code, and sets `is_installed` if the other hosts must follow even so. */
static int change_host(const struct setup *s, uint32_t i, struct json_object *doc,
		       bool *is_installed)
{
	const struct host *host = &hosts.host[i];
	struct json_object *checked = check[i].json;
	struct host_output output;
	int status;

	if (!json_row_flag(checked, "changed") && !(s->copies && host->is_local) &&
	    (!json_row_flag(checked, "leader") || json_row_flag(checked, "running"))) {
		record_result(s, host, checked, doc);
		return 0;
	}
	status = run_step(s, i, false, &output);
	relay_messages(s, host, output.errors);
	out_note_change(!output.json); /* A host whose result is lost may have changed. */
	*is_installed = json_row_flag(output.json, "installed");
	if (!status)
		record_result(s, host, output.json, doc);
	host_output_free(&output);
	if (!status || is_alone(s))
		return service_relay_failure(host, status, "change the service");
	return fail(service_relay_failure(host, status, "change the service"),
		    "The command did not complete on %s. Correct the error and run the command "
		    "again.",
		    host->name);
}

/*
 * The leader comes first, so that no other host has changed if the volume is unsuitable or the
 * previous definition is restored.
 */
static int change_hosts(const struct setup *s, struct json_object *doc)
{
	uint32_t first = 0;
	bool is_installed = false;
	int rc = 0, first_rc;

	operation_detach();
	for (uint32_t i = 0; !rc && i < hosts.count; i++) {
		const bool leads = json_row_flag(check[i].json, "leader");

		if (s->copies ? hosts.host[i].is_local : leads)
			first = i;
		else if (leads)
			rc = fetch_volume(s, &hosts.host[i]);
	}
	first_rc = rc ?: is_skipped(s, first) ? 0 : change_host(s, first, doc, &is_installed);
	if (first_rc && !is_installed)
		return first_rc;
	for (uint32_t i = 0; !rc && i < hosts.count; i++)
		if (i != first && !is_skipped(s, i))
			rc = change_host(s, i, doc, &is_installed);
	return first_rc ?: rc;
}

/* Returns a host whose daemon knows that the service is stopped, preferably the leader, or -1.
 */
static int find_host_with_stop(void)
{
	int found = -1;

	for (uint32_t i = 0; i < hosts.count; i++)
		if (json_row_flag(check[i].json, "stopped") &&
		    (found < 0 || json_row_flag(check[i].json, "leader")))
			found = (int)i;
	return found;
}

/* Host `i` passes the request on, because the daemon of this host may be stopped. */
static void delete_stop_record(struct setup *s, uint32_t i, const char *volume)
{
	struct host_output output;

	s->former_volume = volume;
	/* --quiet must not hide this warning. */
	if (run_step(s, i, false, &output))
		fail(0,
		     "Warning: Failed to delete the record that service %s is stopped. A later "
		     "service with this name on volume %s stays stopped until `ringfence "
		     "start`.",
		     s->name, volume);
	s->former_volume = nullptr;
	host_output_free(&output);
}

/*
 * The record of a stop belongs to a volume. It must follow the service to another volume, and a
 * later service with this name must not inherit it.
 */
static int change_hosts_and_stop(struct setup *s, struct json_object *doc)
{
	const int i = find_host_with_stop();
	const char *volume = i < 0 ? "" : json_row_text(check[i].json, "previous_volume");
	const bool leaves = *volume && (s->is_removal || strcmp(volume, s->wanted.volume));
	struct service_receipt receipt;
	int rc = 0;

	if (leaves && !s->is_removal)
		rc = service_request_record(s->wanted.volume, s->name, RF_ACTION_UNMOUNT,
					    "changed volume", &receipt);
	rc = rc ?: change_hosts(s, doc);
	if (!rc && leaves && !is_alone(s))
		delete_stop_record(s, (uint32_t)i, volume);
	return rc;
}

static void print_advice(const struct setup *s, struct json_object *doc)
{
	const bool is_running = json_row_flag(doc, "running");

	if (s->config.hosts) {
		if (!is_running || s->is_local)
			return;
		if (out_has_changed())
			service_await_verdict(s->wanted.volume);
	} else if (is_running) {
		note("Service %s runs on this host. Run the same command on every other host.",
		     s->name);
	} else if (s->mkfs && !*json_row_text(doc, "leader")) {
		note("Run the same command on every host. It creates the filesystem only on "
		     "the leader of %s.",
		     s->wanted.volume);
	} else {
		note("Run the same command on every host. Service %s starts when a host next "
		     "becomes the leader of %s. To start it now, run `ringfence start %s`.",
		     s->name, s->wanted.volume, s->name);
	}
	note("Next, prove that a failover works with `ringfence doctor --test-failover`.");
}

int setup_all_hosts(struct setup *s, bool keeps_ids)
{
	const bool needs_leader =
		!is_alone(s) && !s->is_removal && !s->is_check_only &&
		(s->mkfs || s->copies || (!s->skips_start && systemd_is_running()));
	struct status_volume row;
	struct json_object *doc;
	int rc = 0;

	list_hosts(s);
	s->owners = check_alloc(json_object_new_object());
	if (needs_leader)
		rc = service_await_leader(s->wanted.volume,
					  rf_boot_ms() + SETUP_LEADER_TIMEOUT_MS, &row);
	rc = rc ?: examine_hosts(s, keeps_ids);
	doc = setup_begin_result(s);
	for (uint32_t i = 0; !rc && s->is_check_only && i < hosts.count; i++)
		if (!is_skipped(s, i))
			record_result(s, &hosts.host[i], check[i].json, doc);
	if (!rc && !s->is_check_only)
		rc = change_hosts_and_stop(s, doc);
	if (!rc && needs_leader && !*json_row_text(doc, "leader"))
		rc = fail(RF_EXIT_AGAIN,
			  "The service is installed, but no host led volume %s during its "
			  "installation. Run the command again.",
			  s->wanted.volume);
	if (!rc && !s->is_check_only && !s->is_removal)
		print_advice(s, doc);
	out_end(doc);
	return rc;
}

int setup_apply_text(struct setup *s, const char *text)
{
	char error[RF_SERVICE_ERROR_BYTES];
	int rc = hosts_load_config(&s->config, s->config_path);

	s->is_verbatim = true;
	s->text = check_alloc(strdup(text));
	if (!rc && !is_alone(s))
		rc = membership_begin_operation(&s->config);
	rc = rc ?: setup_load_installed(s);
	if (!rc && !s->is_installed && !s->installed_text)
		rc = setup_fetch_installed(s);
	if (!rc && rf_service_parse(&s->wanted, text, strlen(text), s->name, error))
		rc = fail(RF_EXIT_BAD_VALUE, "%s", error);
	return rc ?: setup_resolve_volume(s) ?: setup_all_hosts(s, true);
}
