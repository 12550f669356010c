/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Coordinates the failover test, which has one round for each pair of a leader and a standby.
 *
 * A step that changes a host runs there as a transient unit, whose ExecStopPost= undoes the
 * change. systemd runs those commands however the step ends (systemd.service(5)), so the
 * recovery depends neither on this process nor on ssh.
 */
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/sys/clock.h"
#include "failover.h"
#include "tools/cli/lib/history/history.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/lib/service/all_hosts.h"
#include "tools/cli/lib/service/await.h"

#define POLL_MS 250
#define REJOIN_MS 180000
/* The command for a step has the name of that step between these two parts. */
#define STEP "env " FAILOVER_STEP_VARIABLE "="
#define DOCTOR " ringfence doctor --test-failover"
#define TEST_UNIT "ringfence-failover-test"
#define PAUSE_UNIT "ringfence-failover-pause"
#define RUN_UNIT "systemd-run --quiet --collect -E PATH=\"$PATH\" -p After=ringfenced.service "

/*
 * The start of a oneshot unit returns after its ExecStopPost= commands. NotifyAccess= gives the
 * step the socket for the keep-alives of the daemon.
 */
static const char hang_script[] =
	"d=$(mktemp -d /run/ringfence/failover.XXXXXX) || exit; " RUN_UNIT "--unit " TEST_UNIT
	" -p Type=oneshot -p TimeoutSec=900 -p NotifyAccess=main "
	"-p StandardOutput=append:$d/out -p StandardError=append:$d/err "
	"-p 'ExecStopPost=-systemctl kill --kill-who main --signal CONT ringfenced.service' "
	"-p 'ExecStopPost=" STEP "recover" DOCTOR "' " STEP "hang" DOCTOR "; "
	"status=$?; cat $d/out; cat $d/err >&2; rm -r $d; exit $status";
static const char pause_script[] = RUN_UNIT
	"--unit " PAUSE_UNIT " -p RuntimeMaxSec=900 "
	"-p 'ExecStartPre=env ringfence pause' -p 'ExecStopPost=env ringfence resume' " STEP
	"abstain" DOCTOR;
static const char await_script[] =
	"while jobs=$(systemctl list-jobs) || exit; echo \"$jobs\" | grep -q " TEST_UNIT
	"; do sleep 1; done";
/* This script prints the units whose main process works in a filesystem of a volume. */
static const char users_script[] =
	"for u in $(sed -n 's,.*/\\(.*\\.service\\)\\.d/.*,\\1,p' " SERVICES_DIR "/*); do\n"
	"pid=$(systemctl show -P MainPID $u) || exit\n"
	"n=$(findmnt -rno MAJ:MIN -T /proc/$pid/cwd | tail -n 1)\n"
	"! grep -qs \"^$n \" /run/ringfence-*/mounted || printf ' %s ' $u; done";

static const struct out_col round_cols[] = {
	{"Stop of the services", "stop_ms", OUT_MS, 0},
	{"Takeover", "takeover_ms", OUT_MS, 0},
	{"Start of the services", "start_ms", OUT_MS, 0},
	{"Outage", "outage_ms", OUT_MS, 0},
	{"Move back", "return_ms", OUT_MS, 0},
};

static struct host_list test_hosts;

static const struct host *find_test_host(int64_t node)
{
	for (uint32_t i = 0; i < test_hosts.count; i++)
		if (test_hosts.host[i].node == node)
			return &test_hosts.host[i];
	return hosts_local();
}

/* Runs a script on a host, and copies the keys of its reply to `row` unless that is NULL. */
static int run_test_script(const struct host *host, const char *script, struct json_object *row)
{
	const struct host_command command = {.argv = HOST_ARGV("sh", "-c", script),
					     .timeout_ms = 2 * HOST_STEP_MS,
					     .activity = "a step of the test",
					     .captures_errors = true};
	struct host_output output;
	int status = host_run(host, &command, &output);
	struct json_object *reply = json_object_get(output.json);

	service_relay_messages(host, output.errors);
	host_output_free(&output);
	if (row && json_object_is_type(reply, json_type_object)) {
		status = status ?: (int)json_row_number(reply, "status");
		json_object_object_foreach (reply, key, value)
			if (strcmp(key, "schema") && strcmp(key, "status"))
				json_object_object_add(row, key, json_object_get(value));
	} else if (row && (!status || status == RF_EXIT_NO)) {
		status = fail(RF_EXIT_NO,
			      "%s: A step of the test ended without a result. Check the "
			      "journal of that host.",
			      host->name);
	}
	json_object_put(reply);
	return service_relay_failure(host, status, "run a step of the failover test");
}

/* Adds the round in which `to` replaces a leader, and shows that part of the plan. */
static void plan_round(struct json_object *leader, const struct host *to)
{
	struct json_object *round = out_row(json_object_object_get(leader, "rounds"));
	struct handover_check check = {.node = to->node};
	char volumes[256];

	out_text(round, "to", to->name);
	out_int(round, "node", to->node);
	out_text(round, "result", "not-run");
	for (size_t i = 0; i < OUT_COLUMN_COUNT(round_cols); i++)
		out_null(round, round_cols[i].key);
	out_array(round, "volumes");
	out_array(round, "paths");
	for_each_row (volume, leader, "leads")
		if (handover_check(json_object_get_string(volume), &check)) {
			out_text(round, "result", "skipped");
			note("%s is skipped. %s", to->name, check.text);
			return;
		}
	note("Plan: Stop the services of %s on %s cleanly, let ringfenced hang there until %s "
	     "has taken over, and move them back.\n"
	     "Expected outage: %.1f s plus one restart of the services, and another restart "
	     "for the move back.",
	     out_value(json_object_object_get(leader, "leads"), OUT_LIST, volumes,
		       sizeof(volumes)),
	     json_row_text(leader, "host"), to->name,
	     (double)json_row_number(leader, "expected_takeover_ms") / 1000);
}

static bool is_round_skipped(struct json_object *round)
{
	return !strcmp(json_row_text(round, "result"), "skipped");
}

static int plan_test(struct json_object *doc)
{
	struct json_object *rows = out_array(doc, "hosts");
	bool has_round = false;

	for (const struct host *h = test_hosts.host; h < test_hosts.host + test_hosts.count;
	     h++) {
		struct json_object *row = out_row(rows);
		int rc;

		out_text(row, "host", h->name);
		out_int(row, "node", h->node);
		rc = run_test_script(h, STEP "plan" DOCTOR, row);
		if (rc)
			return fail(rc, "Nothing was stopped.");
		out_array(row, "rounds");
		for (uint32_t i = 0; i < test_hosts.count; i++)
			if (&test_hosts.host[i] != h &&
			    json_row_number(row, "expected_takeover_ms"))
				plan_round(row, &test_hosts.host[i]);
		for_each_row (round, row, "rounds")
			has_round |= !is_round_skipped(round);
	}
	return has_round
		       ? 0
		       : fail(RF_EXIT_AGAIN,
			      "No service has a leader and a standby. Run `ringfence status`, "
			      "and check that `hosts` in ringfence.conf lists all hosts.");
}

/* Runs a script on the standbys that must not take over in `round`. */
static int run_on_other_standbys(struct json_object *leader, const struct json_object *round,
				 const char *script)
{
	int rc = 0;

	for_each_row (other, leader, "rounds")
		if (other != round && !is_round_skipped(other))
			rc = failover_get_worse(
				rc,
				run_test_script(find_test_host(json_row_number(other, "node")),
						script, NULL));
	return rc;
}

static int verify_new_leader(const struct host *to, struct json_object *round)
{
	struct json_object *reply = out_doc(), *time;
	int rc = run_test_script(to, STEP "verify" DOCTOR, reply);
	bool is_timed = !rc;
	int64_t ms = 0;

	for_each_row (row, round, "volumes") {
		const char *volume = json_row_text(row, "volume");

		if (!json_object_object_get_ex(json_object_object_get(reply, "start_ms"),
					       volume, &time) &&
		    !rc)
			rc = fail(RF_EXIT_NO,
				  "The services of %s do not run on %s. Run `journalctl -u "
				  "ringfenced` there.",
				  volume, to->name);
		is_timed &= time != NULL;
		ms = MAX(ms, json_object_get_int64(time));
	}
	out_int_if(round, "start_ms", is_timed, ms);
	out_int_if(round, "outage_ms", is_timed,
		   json_row_number(round, "stop_ms") + json_row_number(round, "takeover_ms") +
			   ms);
	json_object_put(reply);
	return rc;
}

static int list_volume_users(const struct host *host, struct host_output *output)
{
	/* tcsh as a login shell rejects a newline in an argument. */
	const struct host_command command = {HOST_ARGV("sh", "-s"), users_script,
					     sizeof(users_script) - 1, HOST_STEP_MS,
					     .activity = "a step of the test"};

	return service_relay_failure(host, host_run(host, &command, output),
				     "examine the services");
}

/* A database whose configuration names a local directory starts well, but with other data. */
static int verify_volume_users(const struct host *to, const char *expected)
{
	char unit[UNIT_NAME_BYTES], word[UNIT_NAME_BYTES + 2];
	struct host_output users;
	int rc = list_volume_users(to, &users);

	for (int length; !rc && sscanf(expected, "%255s%n", unit, &length) == 1;
	     expected += length) {
		snprintf(word, sizeof(word), " %s ", unit);
		if (!strstr(users.text, word))
			rc = fail(RF_EXIT_NO,
				  "%s runs on %s, but its working directory is not on the "
				  "volume, as it was on the old leader. It may serve local "
				  "data. Compare its configuration on both hosts.",
				  unit, to->name);
	}
	host_output_free(&users);
	return rc;
}

/* Waits until `home` is a standby, moves the volume there, and waits for its services. */
static int move_volume_home(const char *volume, const struct host *home)
{
	struct progress progress = progress_begin(0);
	const uint32_t node = home->node;
	struct handover_check check = {.node = node};
	char script[256];
	struct status_volume v;
	int rc;

	while (!(rc = service_await_leader(volume, rf_boot_ms() + REJOIN_MS, &v)) &&
	       v.owner != node && handover_check(volume, &check) &&
	       progress_note(&progress, "%s to become a standby", home->name) < REJOIN_MS)
		tool_sleep_ms(POLL_MS);
	if (!rc && v.owner != node) {
		note("Moving %s back to %s.", volume, home->name);
		snprintf(script, sizeof(script), "ringfence move --step release --to %u -- %s",
			 node, v.name);
		rc = run_test_script(find_test_host(v.owner), script, NULL);
	}
	if (!rc) {
		snprintf(script, sizeof(script), "ringfence move --step await -- %s", v.name);
		rc = run_test_script(home, script, NULL);
	}
	if (rc)
		return fail(rc,
			    "Failed to return %s to %s. Check `ringfence status`, and run "
			    "`ringfence move %s --to %s`.",
			    volume, home->name, volume, home->name);
	return 0;
}

static const char *get_result_name(int rc)
{
	return !rc ? "passed" : rc == RF_EXIT_CANNOT_TELL ? "inconclusive" : "failed";
}

static int run_test_round(struct json_object *leader, struct json_object *round)
{
	const struct host *from = find_test_host(json_row_number(leader, "node")),
			  *to = find_test_host(json_row_number(round, "node"));
	struct host_output users;
	int rc, return_rc = 0;
	long long start_ms;

	if (operation_is_cancelled())
		return fail(RF_EXIT_NO, "The test was interrupted before the failover to %s.",
			    to->name);
	note("Testing the failover from %s to %s.", from->name, to->name);
	rc = list_volume_users(from, &users)
		     ?: run_on_other_standbys(leader, round, pause_script);
	rc = rc ?: run_test_script(from, hang_script, round);
	/* The unit outlives a lost connection. */
	if (rc)
		run_test_script(from, await_script, NULL);
	run_on_other_standbys(leader, round, "systemctl stop '" PAUSE_UNIT ".*'");
	if (json_row_number(round, "takeover_ms"))
		rc = failover_get_worse(rc, verify_new_leader(to, round)
						    ?: verify_volume_users(to, users.text));
	host_output_free(&users);
	start_ms = rf_boot_ms();
	for_each_row (volume, leader, "leads")
		return_rc = failover_get_worse(
			return_rc, move_volume_home(json_object_get_string(volume), from));
	out_int_if(round, "return_ms", !return_rc && json_row_number(round, "takeover_ms"),
		   rf_boot_ms() - start_ms);
	for_each_row (volume, leader, "leads")
		service_await_verdict(json_object_get_string(volume));
	rc = failover_get_worse(rc, return_rc);
	out_text(round, "result", get_result_name(rc));
	return rc;
}

static void print_report_table(struct json_object *o, const char *key,
			       const struct out_col *cols, size_t count)
{
	if (json_object_array_length(json_object_object_get(o, key)))
		out_table(json_object_object_get(o, key), cols, count);
}

static void print_test_report(struct json_object *doc)
{
	static const struct out_col devices[] = {{"DEVICE", "device", 0, 0},
						 {"ARRAY", "array", 0, 0},
						 {"TRANSPORT", "transport", 0, 0},
						 {"PATHS", "paths", 0, true},
						 {"WORKING", "paths_working", 0, true},
						 {"FENCE", "fence", 0, 0}};
	static const struct out_col phases[] = {{"VOLUME", "volume", 0, 0},
						{"EXCLUDED-BY", "excluded_by", 0, 0},
						HISTORY_PHASE_COLS};
	static const struct out_col paths[] = {{"DEVICE", "device", 0, 0},
					       {"PATH", "path", 0, 0},
					       {"OLD-LEADER", "answer", 0, 0}};

	for_each_row (host, doc, "hosts") {
		printf("\nHost %s runs ringfence %s on Linux %s.\n",
		       json_row_text(host, "host"), json_row_text(host, "release"),
		       json_row_text(host, "kernel"));
		print_report_table(host, "devices", devices, OUT_COLUMN_COUNT(devices));
	}
	for_each_row (host, doc, "hosts")
		for_each_row (round, host, "rounds") {
			printf("\nFailover from %s to %s: %s\n", json_row_text(host, "host"),
			       json_row_text(round, "to"), json_row_text(round, "result"));
			if (json_row_number(round, "stop_ms"))
				out_pairs(round, round_cols, OUT_COLUMN_COUNT(round_cols));
			print_report_table(round, "volumes", phases, OUT_COLUMN_COUNT(phases));
			print_report_table(round, "paths", paths, OUT_COLUMN_COUNT(paths));
		}
	printf("\nResult of the failover test: %s\n", json_row_text(doc, "result"));
}

int failover_run_test(const struct rf_config *config, bool yes)
{
	struct json_object *doc = out_doc();
	int rc = membership_begin_operation(config);

	hosts_list(config, &test_hosts);
	rc = rc ?: plan_test(doc) ?: prompt_for_confirmation(yes, "Interrupt the services for this test?");
	if (rc) {
		json_object_put(doc);
		return rc;
	}
	operation_detach();
	out_note_change(true);
	for_each_row (leader, doc, "hosts")
		for_each_row (round, leader, "rounds")
			if ((!rc || rc == RF_EXIT_CANNOT_TELL) && !is_round_skipped(round))
				rc = failover_get_worse(rc, run_test_round(leader, round));
	out_text(doc, "result", get_result_name(rc));
	if (!tool.json)
		print_test_report(doc);
	out_end(doc);
	return rc && rc != RF_EXIT_CANNOT_TELL ? RF_EXIT_NO : rc;
}
