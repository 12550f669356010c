/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence doctor`, which checks that ringfence can run on this host and that the
 * volumes are protected. This file checks the configuration, the keys and the daemon, and calls
 * the other checks.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "doctor.h"
#include "daemon/lib/status/fault_table.h"
#include "daemon/lib/sys/clock.h"
#include "failover.h"
#include "ringfence/key.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/common/prometheus.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/names.h"

#define LIMIT_MS 60000u

static const char *config_path = RF_CONFIG_PATH, *spare_lun;
static const char *tested_service;
static bool tests_failover, yes;
/*
 * The state of `ringfence doctor` is a static variable because it is too large for the stack.
 */
static struct doctor doctor;

static const struct opt opts[] = {
	{"config", "FILE", "Read the node configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_TEXT, &config_path, NULL},
	{"test-array", "DEVICE",
	 "Test on this empty LUN how the array fences a host, instead of the other checks",
	 OPT_TEXT, &spare_lun, NULL},
	{"test-failover", NULL,
	 "Test a real failover to each standby, which interrupts the services", OPT_FLAG,
	 &tests_failover, NULL},
	{"service", "NAME", "Test the failover of only this service", OPT_TEXT, &tested_service,
	 NULL},
	{"yes", NULL, "Run the failover test without asking for confirmation", OPT_FLAG, &yes,
	 NULL},
	{HOSTS_OPT_SSH},
	{0},
};

static void on_doctor_config_warning(void *arg, const char *line)
{
	(void)arg;
	doctor_report(DOCTOR_WARN, "config", NULL, NULL, "%s", line);
}

static bool check_config_and_keys(struct doctor *d)
{
	char err[512];
	char fingerprint[RF_KEY_PRINT_BYTES];
	struct rf_keys keys;
	int rc = rf_config_load(&d->config, config_path, on_doctor_config_warning, NULL, err,
				sizeof(err));

	if (rc) {
		doctor_report(DOCTOR_FAIL, "config", NULL,
			      "Correct the configuration file. The other checks were skipped "
			      "because they need it.",
			      "%s", err);
		return false;
	}
	doctor_report(
		DOCTOR_PASS, "config", config_path, NULL,
		"This host is node %u of cluster '%s' and has %u configured volumes or pools.",
		d->config.node, d->config.cluster, d->config.volumes);
	if (rf_keys_load(&keys, d->config.key_file, err, sizeof(err)))
		doctor_report(DOCTOR_FAIL, "key", NULL,
			      "Copy the key file from another node. For a new cluster, create "
			      "the key file with `ringfence keygen`.",
			      "%s", err);
	else
		for (unsigned i = 0; i < keys.count; i++) {
			rf_key_print(fingerprint, &keys.key[i]);
			doctor_report(DOCTOR_PASS, "key", d->config.key_file, NULL,
				      "The key file contains %u cluster keys. Key %u has the "
				      "fingerprint %s.%s",
				      keys.count, keys.key[i].id, fingerprint,
				      i ? ""
					: " This cluster key encrypts the datagrams that this "
					  "node sends.");
		}
	explicit_bzero(&keys, sizeof(keys));
	return true;
}

/*
 * Reports each host whose network heartbeats the daemon rejects because the two hosts use
 * different cluster keys. Without this report, a key mismatch would look like a network fault.
 */
static void report_key_mismatches(const struct control_status *s)
{
	char sender[KEY_SENDER_BYTES];

	for (unsigned i = 0; i < s->keys; i++) {
		if (!s->key[i].node)
			continue;
		format_key_sender(sender, &s->key[i]);
		doctor_report(DOCTOR_FAIL, "key", sender, NULL,
			      "This node rejects datagrams from this sender: %s",
			      s->key[i].text);
	}
}

static void report_disk_heartbeat(const struct status_area *a)
{
	bool is_stalled = a->health & RF_CTL_HEALTH_STILL;

	doctor_report(is_stalled ? DOCTOR_FAIL : DOCTOR_PASS, "heartbeat", a->cluster,
		      "Check the quorum disks and the log of ringfenced. Restart ringfenced "
		      "when the disks work again.",
		      is_stalled ? "The heartbeats of node %u no longer reach the quorum disks."
				 : "Node %u writes its heartbeat to the quorum disks on time.",
		      a->node);
}

static void report_volume_fault(const char *volume, const char *cause, const char *text)
{
	const struct rf_fault_type *type = rf_fault_find_type(cause);
	bool fence = type && type->check == RF_FAULT_CHECK_FENCE;

	doctor_report(fence ? DOCTOR_FAIL : DOCTOR_WARN, fence ? "fence" : "health", volume,
		      NULL, "%s", text);
}

/*
 * Reports all faults of a volume. The status has only the first, and the metrics have the rest.
 */
static void report_volume_faults(const struct status_volume *v,
				 const struct metric_rows *metrics)
{
	report_volume_fault(v->name, v->trouble_cause, v->trouble);
	for (size_t i = 0; i < metrics->count; i++) {
		const struct rf_ctl_metric *m = &metrics->row[i];
		char text[RF_CTL_TROUBLE_BYTES];

		if (m->metric != RF_METRIC_TROUBLE || !m->value ||
		    strcmp(m->volume, v->name) != 0 || !strcmp(m->label, v->trouble_cause))
			continue;
		snprintf(text, sizeof(text),
			 "The fault `%s` is also active. Run `journalctl -u ringfenced -g "
			 "degraded` "
			 "for its cause and remedy.",
			 m->label);
		report_volume_fault(v->name, m->label, text);
	}
}

/*
 * Reports this node's health problems in one quorum area, as column HEALTH of `ringfence
 * status` shows them. Also reports the active faults of each volume in that area.
 */
static void report_node_health(const struct doctor *d, uint32_t area)
{
	uint32_t flags = d->status.area[area].health & ~RF_CTL_HEALTH_STILL;
	char health_text[FLAG_NAMES_BYTES];
	struct metric_rows metrics = {0};

	if (flags)
		doctor_report(DOCTOR_WARN, "health", d->status.area[area].cluster,
			      "See ringfence-json(7) for the meaning of each flag.",
			      "This node reports these health flags: %s",
			      format_health_flags(health_text, flags));
	for (unsigned i = 0; i < d->status.volumes; i++) {
		const struct status_volume *v = &d->status.volume[i];

		if (!control_volume_has_fault(v) || v->area != area)
			continue;
		if (!metrics.count)
			prometheus_query(&metrics, true);
		report_volume_faults(v, &metrics);
	}
	prometheus_free(&metrics);
}

static void report_volume_leader(const struct rf_config *c, const struct status_volume *v)
{
	uint32_t i = rf_config_find_volume(c, v->name);
	bool is_pool = i < c->volumes && c->volume[i].is_pool;

	if (is_pool && v->role == RF_ROLE_ACTIVE)
		doctor_report(DOCTOR_PASS, "pool", v->name, NULL,
			      "This host is a member of the pool in epoch %llu.",
			      (unsigned long long)v->epoch);
	else if (is_pool)
		doctor_report(
			DOCTOR_WARN, "pool", v->name, "Run `ringfence status` for details.",
			"This host cannot take locks, because its host lease is not active. %s",
			v->waiting);
	else if (v->waiting[0])
		doctor_report(DOCTOR_WARN, "leader", v->name,
			      "Run `ringfence status` on the other hosts too. They may report "
			      "further reasons why the volume has no leader.",
			      "no leader: %s", v->waiting);
	else if (v->has_leader)
		doctor_report(DOCTOR_PASS, "leader", v->name, NULL,
			      "Node %u is the leader in epoch %llu.", v->owner,
			      (unsigned long long)v->epoch);
}

static void check_daemon_status(struct doctor *d)
{
	int fd = control_connect(true);

	if (fd < 0) {
		doctor_report(DOCTOR_WARN, "daemon", tool.socket,
			      "Start ringfenced and run `ringfence doctor` again.",
			      "Failed to connect to ringfenced, which is probably not running. "
			      "The checks that need the daemon are skipped.");
		return;
	}
	close(fd);
	if (control_get_status(&d->status)) {
		doctor_report(DOCTOR_FAIL, "daemon", tool.socket,
			      "Check the daemon's log with `journalctl -u ringfenced`.",
			      "ringfenced accepted the connection but did not answer the "
			      "status request.");
		return;
	}
	d->has_status = true;
	for (unsigned i = 0; i < d->status.areas; i++) {
		const struct status_area *a = &d->status.area[i];

		doctor_report(a->joined ? DOCTOR_PASS : DOCTOR_WARN, "daemon", tool.socket,
			      a->waiting,
			      "ringfenced %s the cluster. %u of %u quorum disks are working.",
			      a->joined ? "has joined" : "has not joined", a->disks_good,
			      a->disks);
		if (a->joined)
			report_disk_heartbeat(a);
		report_node_health(d, i);
	}
	if (d->status.areas && d->status.area[0].health & RF_CTL_HEALTH_HELPER)
		doctor_report(
			DOCTOR_WARN, "helper", tool.socket,
			"Check the log of ringfenced to see which helper process exited and "
			"what no longer works. Restart ringfenced at a convenient time.",
			"A helper process of ringfenced has exited unexpectedly.");
	report_key_mismatches(&d->status);
	for (unsigned i = 0; i < d->status.volumes; i++)
		report_volume_leader(&d->config, &d->status.volume[i]);
}

static int run_doctor_checks(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	doctor.start_ns = rf_boot_ns();
	worker_set_activity("nbdkit", "checking the NBD server");
	doctor_check_nbd_server();
	worker_set_activity(config_path, "reading the configuration file");
	if (!check_config_and_keys(&doctor))
		return doctor_print_summary();
	worker_set_activity(tool.socket, "querying the daemon");
	check_daemon_status(&doctor);
	doctor_check_disks(&doctor);
	doctor_check_volumes(&doctor);
	doctor_check_fences(&doctor);
	doctor_check_reservations(&doctor);
	doctor_check_pools(&doctor);
	worker_set_activity("network", "checking the network connections");
	doctor_check_network(&doctor);
	worker_set_activity("firewall", "querying the firewall");
	doctor_check_firewall(&doctor);
	worker_set_activity("services", "checking the mount points of the services");
	doctor_check_services(&doctor);
	worker_set_activity("host",
			    "doctor was checking this host's kernel modules and watchdog");
	doctor_check_host(&doctor);
	return doctor_print_summary();
}

static int run_failover_test(void)
{
	const char *step = getenv(FAILOVER_STEP_VARIABLE);

	if (spare_lun || strcmp(config_path, RF_CONFIG_PATH) ||
	    strcmp(tool.socket, RF_CTL_PATH))
		return fail(RF_EXIT_USAGE, "--test-failover tests the installed cluster. Omit "
					   "--test-array, --config and --socket.");
	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "Only root may test a failover. Use sudo.");
	if (hosts_load_config(&doctor.config, config_path))
		return RF_EXIT_CONFIG;
	return step ? failover_run_step(&doctor.config, step)
		    : failover_run_test(&doctor.config, tested_service, yes);
}

static int run_doctor(int argc, char **argv)
{
	if (spare_lun || (tests_failover && !getenv(FAILOVER_STEP_VARIABLE)))
		out_begin();
	if (tests_failover)
		return run_failover_test();
	if (tested_service)
		return fail(RF_EXIT_USAGE, "--service requires --test-failover.");
	if (spare_lun)
		return check_config_and_keys(&doctor)
			       ? doctor_test_array(&doctor.config, spare_lun)
			       : doctor_print_summary();
	return worker_run(run_doctor_checks, argc, argv, LIMIT_MS);
}

const struct command_handler cmd_doctor = {.opts = opts, .run = run_doctor};
