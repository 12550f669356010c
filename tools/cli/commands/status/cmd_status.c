/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence status` shows the areas and volumes as the local daemon sees them, once or
 * continuously.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/drain.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "daemon/lib/format/last_run.h"
#include "daemon/lib/status/fault_table.h"
#include "daemon/lib/status/terms.h"
#include "daemon/service/definition.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/lock_processes.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/common/tool.h"
#include "area_table.h"
#include "verdict_lines.h"

#define REDRAW_MS 1000
#define PROCESSES_PER_STATE 10

static bool watch, check;

static const struct opt opts[] = {
	{"watch", NULL,
	 "Refresh the status every second and on each event until interrupted (-w)", OPT_FLAG,
	 &watch, NULL},
	{"check", NULL,
	 "Print only the verdicts, and exit like a monitoring plugin (0 if protected)",
	 OPT_FLAG, &check, NULL},
	{0},
};

static const struct out_col area_cols[] = {
	{"CLUSTER", "cluster", 0, 0},
	{"NODE", "node", 0, true},
	{"JOINED", "joined", OUT_YESNO, 0},
	{"DISKS", "disks", 0, true},
	{"GOOD", "disks_good", 0, true},
	{"QUORUM", "quorum", 0, 0},
	{"HEARTBEAT", "heartbeat_ms", OUT_MS, true},
	{"LEASE", "lease_ms", OUT_MS, true},
	{"WORST-IO", "worst_us", OUT_US, true},
	{"HEALTH", "health", 0, 0},
};

static const struct out_col volume_cols[] = {
	{"VOLUME", "volume", 0, 0},
	{"ROLE", "role", 0, 0},
	{"LEADER", "leader", 0, true},
	{"HOST", "leader_host", 0, 0},
	{"EPOCH", "epoch", 0, true},
	{"SINCE", "since_unix_ms", OUT_TIME, 0},
	{"CAUSE", "cause", 0, 0},
	{"LEASE-LEFT", "lease_left_ms", OUT_MS, true},
	{"SILENT", "silent_ms", OUT_MS, true},
	{"REFUSED", "writes_refused", 0, true},
	{"FENCE", "fence", 0, 0},
};

static const struct out_col pool_cols[] = {
	{"POOL", "volume", 0, 0},    {"LEASE", "role", 0, 0},
	{"EPOCH", "epoch", 0, true}, {"SINCE", "since_unix_ms", OUT_TIME, 0},
	{"LOCKS", "locks", 0, true}, {"FENCE", "fence", 0, 0},
};

static const struct out_col pool_host_cols[] = {
	{"POOL", "volume", 0, 0},      {"NODE", "node", 0, true},    {"HOST", "host", 0, 0},
	{"STATE", "pool_state", 0, 0}, {"PROBLEM", "problem", 0, 0},
};

static void add_pool_host_rows(struct json_object *rows, const struct control_status *s,
			       const struct status_volume *pool)
{
	for (unsigned i = 0; i < s->nodes; i++) {
		const struct status_node *n = &s->node[i];
		struct json_object *row;

		if (n->area != pool->area || !n->incarnation)
			continue;
		row = out_row(rows);
		json_node(row, s, n);
		out_text(row, "volume", pool->name);
		if (n->state == RF_SLOT_FREE)
			out_null(row, "problem");
	}
}

static void print_table_unless_empty(struct json_object *rows, const struct out_col *cols,
				     unsigned count)
{
	if (!json_object_array_length(rows))
		return;
	putchar('\n');
	out_table(rows, cols, count);
}

static void print_volume_tables(const struct control_status *s)
{
	struct json_object *doc = out_doc(), *volumes = out_array(doc, "volumes");
	struct json_object *pools = out_array(doc, "pools"), *hosts = out_array(doc, "hosts");

	for (unsigned i = 0; i < s->volumes; i++) {
		const struct status_volume *v = &s->volume[i];
		bool is_pool = v->is_pool;
		struct json_object *row = out_row(is_pool ? pools : volumes);

		json_volume(row, s, v);
		if (is_pool && v->role == RF_ROLE_FOLLOWER)
			out_text(row, "role", "none");
		if (is_pool)
			add_pool_host_rows(hosts, s, v);
	}
	print_table_unless_empty(volumes, volume_cols, OUT_COLUMN_COUNT(volume_cols));
	print_table_unless_empty(pools, pool_cols, OUT_COLUMN_COUNT(pool_cols));
	print_table_unless_empty(hosts, pool_host_cols, OUT_COLUMN_COUNT(pool_host_cols));
	json_object_put(doc);
}

static void print_wait_reason(const struct status_volume *v)
{
	if (!v->is_pool)
		printf("%s: no leader: %s\n", v->name, v->waiting);
	else if (!strstr(v->trouble, v->waiting))
		printf("%s: not active in the pool: %s\n", v->name, v->waiting);
}

static void print_watchdog_notes(const struct status_daemon *d)
{
	if (d->watchdog == RF_CTL_WATCHDOG_NONE)
		printf("watchdog: none: %s\n", d->watchdog_text);
	if (d->watchdog == RF_CTL_WATCHDOG_SOFT)
		puts("watchdog: soft: This host uses a software watchdog, which cannot reset "
		     "the host if the kernel hangs.");
	if (d->watchdog == RF_CTL_WATCHDOG_FIRING)
		printf("watchdog: This host is about to be reset: %s\n", d->watchdog_text);
	if (d->watchdog_last[0])
		printf("reset by watchdog: %s\n", d->watchdog_last);
}

static void print_drained_note(const struct status_daemon *d)
{
	struct json_object *at = json_object_new_int64((int64_t)(d->drained_unix_ns / 1000000));
	char text[32], path[PATH_MAX], *by;

	rf_drain_get_path(path, sizeof(path), tool.socket);
	by = hosts_read_file(path);
	printf("drained since %s%s%.*s. This host takes over no volume until `ringfence "
	       "admit`.\n",
	       out_value(at, OUT_TIME, text, sizeof(text)), by ? " by " : "",
	       by ? (int)strcspn(by, "\n") : 0, by ?: "");
	free(by);
	json_object_put(at);
}

static void print_paused_note(const struct status_daemon *d)
{
	struct json_object *at = json_object_new_int64((int64_t)(d->paused_unix_ns / 1000000));
	char text[32];

	printf("paused since %s: This node does not campaign. Run `ringfence resume` to end "
	       "the pause.\n",
	       out_value(at, OUT_TIME, text, sizeof(text)));
	json_object_put(at);
}

/*
 * Print a volume's most serious fault and the limitations of its fence. The fault "no leader"
 * is omitted because it is printed on a separate line. The limitations are omitted if the fence
 * itself has failed.
 */
static void print_fence_notes(const struct status_volume *v)
{
	bool fails = !strcmp(v->trouble_cause, rf_fault_types[RF_FAULT_FENCE].cause);
	char text[2 * sizeof(v->weakest)];

	if (control_volume_has_fault(v))
		printf("%s: %s: %s\n", v->name, v->trouble_cause, v->trouble);
	if (v->weakest[0] && !fails)
		printf("%s: %s\n", v->name,
		       rf_get_term("weakest", v->weakest, text, sizeof(text)));
}

/* A file that was never valid names no volume, so the daemon does not know its service. */
static void print_unusable_services(void)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list all = {};

	if (geteuid() || strcmp(tool.socket, RF_CTL_PATH))
		return;
	if (rf_service_load_all(&all, 0, error))
		puts(error);
	for (unsigned i = 0; i < all.count; i++)
		if (!all.entry[i].is_usable)
			printf("service %s: not in use: %s\n", all.entry[i].service.name,
			       all.entry[i].problem);
	rf_service_list_free(&all);
}

/* The verdict has the state in the cluster, so this line only describes this host. */
static void print_service_note(const struct status_service *service)
{
	const char *unit = status_find_value(service->object, "unit")->text,
		   *text = status_find_value(service->object, "text")->text;

	printf("On this host, %s: service %s: %s%s%s%s%s\n", service->volume, service->name,
	       status_find_value(service->object, "state")->text, *unit ? ": " : "", unit,
	       *text ? ": " : "", text);
}

static void print_standby_note(const struct standby_report *r)
{
	struct json_object *at = json_object_new_int64(r->last_run_ms);
	char text[32];

	if (r->last_run_ms)
		printf("standby %s: last seen running %s at %s\n", r->host, r->service,
		       out_value(at, OUT_TIME, text, sizeof(text)));
	else
		printf("standby %s: This host has no record of %s running there. Run "
		       "`ringfence doctor --test-failover`.\n",
		       r->host, r->service);
	json_object_put(at);
}

/*
 * Print the lines below the status tables, such as wait reasons, faults and fence limitations.
 */
static void print_status_notes(const struct control_status *s)
{
	unsigned i;

	for (i = 0; i < s->areas; i++) {
		if (s->area[i].waiting[0])
			printf("node %u of '%s': %s\n", s->area[i].node, s->area[i].cluster,
			       s->area[i].waiting);
		if (s->area[i].health & RF_CTL_HEALTH_STILL)
			printf("node %u of '%s': The heartbeat of this node has not reached "
			       "the "
			       "quorum disks for %" PRId64
			       " ms. Check the disks and the log.\n",
			       s->area[i].node, s->area[i].cluster,
			       s->area[i].heartbeat_age_ms);
	}
	for (i = 0; i < s->volumes; i++)
		if (s->volume[i].waiting[0])
			print_wait_reason(&s->volume[i]);
	for (i = 0; i < s->volumes; i++)
		print_fence_notes(&s->volume[i]);
	/* A message about a whole disk already starts with the device name. */
	for (i = 0; i < s->damages; i++)
		printf("%s%s%s\n", s->damage[i].record[0] ? s->damage[i].device : "",
		       s->damage[i].record[0] ? ": " : "", s->damage[i].text);
	for (i = 0; i < s->services; i++)
		print_service_note(&s->service[i]);
	print_unusable_services();
	for (i = 0; i < s->standbys; i++)
		print_standby_note(&s->standby[i]);
	print_key_notes(s);
	if (s->daemon.drained_unix_ns)
		print_drained_note(&s->daemon);
	else if (s->daemon.paused_unix_ns)
		print_paused_note(&s->daemon);
	print_watchdog_notes(&s->daemon);
	if (s->daemon.threads)
		puts("disks: The daemon uses threads for disk I/O because io_uring is not "
		     "available.");
	if (s->daemon.log_lost)
		printf("log: %llu lines were lost because the log was too slow or not "
		       "writable.\n",
		       (unsigned long long)s->daemon.log_lost);
}

static void print_status(const struct control_status *s)
{
	struct json_object *doc = json_status(s);

	if (tool.json) {
		if (watch)
			out_line(doc);
		else
			out_print(doc);
		return;
	}
	print_verdict_lines(doc);
	putchar('\n');
	area_table_print(s, json_object_object_get(doc, "areas"), area_cols,
			 OUT_COLUMN_COUNT(area_cols));
	print_volume_tables(s);
	lock_processes_print(json_object_object_get(doc, "processes"), true,
			     PROCESSES_PER_STATE);
	print_status_notes(s);
	json_object_put(doc);
}

static bool all_volumes_have_leader(const struct control_status *s)
{
	for (unsigned i = 0; i < s->volumes; i++)
		if (s->volume[i].waiting[0])
			return false;
	return true;
}

/* Returns the Unix time in ms at which a host last ran a service, or 0. */
static int64_t find_last_run(const struct control_status *s,
			     const struct status_service *service, uint32_t host_id)
{
	char path[sizeof(RF_LAST_RUN_PATH) + RF_NAME_BYTES + 8];
	unsigned siblings = 0;
	struct stat st;

	snprintf(path, sizeof(path), RF_LAST_RUN_PATH, service->volume,
		 rf_last_run_service_id(host_id, service->name));
	if (!stat(path, &st))
		return st.st_mtime * 1000LL;
	/* A record of release 0.4.0 does not tell which of several services has run. */
	for (unsigned i = 0; i < s->services; i++)
		siblings += !strcmp(s->service[i].volume, service->volume);
	snprintf(path, sizeof(path), RF_LAST_RUN_PATH, service->volume, host_id);
	return siblings == 1 && !stat(path, &st) ? st.st_mtime * 1000LL : 0;
}

static void add_standby_reports(struct control_status *s, const struct status_service *service)
{
	const struct status_volume *v = control_find_volume(s, service->volume);

	for (const struct status_node *n = s->node; v && n < s->node + s->nodes; n++) {
		if (n->area != v->area || n->node == v->owner || n->state != RF_SLOT_JOINED ||
		    n->is_silent)
			continue;
		s->standby = check_alloc(
			reallocarray(s->standby, s->standbys + 1, sizeof(*s->standby)));
		s->standby[s->standbys++] = (struct standby_report){
			service->name, n->host,
			find_last_run(s, service,
				      rf_last_run_id(s->area[v->area].cluster_uuid, n->host))};
	}
}

/* Query the daemon, and add the standbys and the processes of the pools. Return an exit code.
 */
static int collect_status(struct control_status *s)
{
	int rc = control_get_status(s);

	for (unsigned i = 0; !rc && i < s->services; i++)
		add_standby_reports(s, &s->service[i]);
	for (unsigned i = 0; !rc && (tool.json || !check) && i < s->volumes; i++)
		if (s->volume[i].is_pool)
			lock_processes_add(s, s->volume[i].name, NULL, NULL);
	return rc;
}

static enum plugin_state run_as_plugin(void)
{
	enum plugin_state state = PLUGIN_UNKNOWN;
	struct control_status s;

	if (!collect_status(&s)) {
		struct json_object *doc = json_status(&s);

		state = get_plugin_state(doc);
		if (tool.json)
			out_print(json_object_get(doc));
		else
			print_plugin_lines(doc);
		json_object_put(doc);
	} else if (!tool.json) {
		puts("UNKNOWN: Failed to query ringfenced on this host. Run `ringfence "
		     "status`.");
	}
	control_status_free(&s);
	return state;
}

static int query_and_print_status(bool *has_leaders)
{
	struct control_status s;
	int rc = collect_status(&s);

	if (!rc)
		print_status(&s);
	*has_leaders = all_volumes_have_leader(&s);
	control_status_free(&s);
	return rc;
}

/*
 * Wait for an event, but at most one second. All queued events are consumed, so that they cause
 * only one refresh. Returns an exit code.
 */
static int wait_for_status_event(int fd)
{
	union rf_ctl_packet p;
	int rc = rf_ctl_receive(fd, &p, REDRAW_MS);

	while (rc > 0)
		rc = rf_ctl_receive(fd, &p, 0);
	return rc < 0 ? control_fail_unreachable(rc) : 0;
}

static int watch_status(void)
{
	bool clear = !tool.json && isatty(STDOUT_FILENO);
	int rc = 0, fd = control_open(RF_CTL_WATCH, "");
	bool has_leaders;

	if (fd < 0)
		return -fd;
	while (!rc) {
		if (clear)
			fputs("\033[H\033[2J", stdout);
		rc = query_and_print_status(&has_leaders);
		fflush(stdout);
		if (!rc)
			rc = ferror(stdout) ? RF_EXIT_IO : wait_for_status_event(fd);
	}
	close(fd);
	return rc;
}

static int run_status(int argc, char **argv)
{
	bool has_leaders = true;
	int rc;

	(void)argc;
	(void)argv;
	if (check && watch)
		return fail(RF_EXIT_USAGE, "Specify only one of --check and --watch.");
	if (check)
		return run_as_plugin();
	rc = watch ? watch_status() : query_and_print_status(&has_leaders);
	return rc || has_leaders ? rc : RF_EXIT_NOBODY_LEADS;
}

const struct command_handler cmd_status = {.opts = opts, .run = run_status};
