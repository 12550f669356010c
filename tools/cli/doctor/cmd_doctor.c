/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ringfence doctor: will it work on this host, and does it protect? */
#include <string.h>
#include <unistd.h>

#include "daemon/lib/status/fault_table.h"
#include "doctor.h"
#include "ringfence/key.h"
#include "tools/cli/status/status_json.h"
#include "tools/common/tool.h"
#include "tools/cli/disk/worker.h"
#include "tools/cli/names.h"

#define LIMIT_MS 60000u

static const char *config_path = RF_CONFIG_PATH;
static struct doctor doctor; /* too large for the stack */

static const struct opt opts[] = {
	{"config", "FILE", "configuration of this node; default " RF_CONFIG_PATH, OPT_TEXT,
	 &config_path, NULL},
	{"in-use", NULL, "try reservations also on a device that is in use", OPT_FLAG,
	 &doctor.in_use, NULL},
	{0},
};

/* ---- configuration and key ---- */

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
		doctor_report(DOCTOR_FAIL, "config", NULL, "nothing else can be looked at",
			      "%s", err);
		return false;
	}
	doctor_report(DOCTOR_PASS, "config", config_path, NULL, "node %u of '%s', %u volumes",
		      d->config.node, d->config.cluster, d->config.volumes);
	if (rf_keys_load(&keys, d->config.key_file, err, sizeof(err)))
		doctor_report(DOCTOR_FAIL, "key", NULL,
			      "`ringfence keygen`, or copy another node's", "%s", err);
	else
		for (unsigned i = 0; i < keys.count; i++) {
			rf_key_print(fingerprint, &keys.key[i]);
			doctor_report(DOCTOR_PASS, "key", d->config.key_file, NULL,
				      "%u accepted; key %u has the fingerprint %s%s",
				      keys.count, keys.key[i].id, fingerprint,
				      i ? "" : " and seals");
		}
	explicit_bzero(&keys, sizeof(keys));
	return true;
}

/* A datagram that this host refuses is no fault of the network. */
static void report_key_mismatches(const struct control_status *s)
{
	char sender[KEY_SENDER_BYTES];

	for (unsigned i = 0; i < s->keys; i++) {
		if (!s->key[i].node)
			continue;
		format_key_sender(sender, s, &s->key[i]);
		doctor_report(DOCTOR_FAIL, "key", sender, NULL, "datagrams refused: %s",
			      s->key[i].text);
	}
}

static void report_disk_heartbeat(const struct rf_ctl_area *a)
{
	bool is_stalled = a->health & RF_CTL_HEALTH_STILL;

	doctor_report(
		is_stalled ? DOCTOR_FAIL : DOCTOR_PASS, "heartbeat", a->cluster,
		"see the daemon's log; when the quorum disks are good, restart ringfenced",
		"node %u %s", a->node,
		is_stalled ? "does not reach the quorum disks any more" : "is written in time");
}

/* What `ringfence status` has under HEALTH, and what that means for each volume. */
static void report_node_health(const struct doctor *d, uint32_t area)
{
	uint32_t flags = d->status.area[area].health & ~RF_CTL_HEALTH_STILL;
	char health_text[FLAG_NAMES_BYTES];

	if (flags)
		doctor_report(DOCTOR_WARN, "health", d->status.area[area].cluster,
			      "each word is explained in ringfence-status(8)", "%s",
			      format_health_flags(health_text, flags));
	for (unsigned i = 0; i < d->status.volumes; i++) {
		const struct rf_ctl_volume *v = &d->status.volume[i];
		const struct rf_fault_type *type = rf_fault_find_type(v->trouble_word);
		bool fence = type && type->check == RF_FAULT_CHECK_FENCE;

		if (control_volume_has_fault(v) && v->area == area)
			doctor_report(fence ? DOCTOR_FAIL : DOCTOR_WARN,
				      fence ? "fence" : "health", v->name, NULL, "%s",
				      v->trouble);
	}
}

static void report_volume_leader(const struct rf_ctl_volume *v)
{
	if (v->waiting[0])
		doctor_report(DOCTOR_WARN, "leader", v->name,
			      "ask the other hosts, too: each knows its own part of the reason",
			      "nobody leads: %s", v->waiting);
	else if (v->has_leader)
		doctor_report(DOCTOR_PASS, "leader", v->name, NULL, "node %u leads, epoch %llu",
			      v->owner, (unsigned long long)v->epoch);
}

static void check_daemon_status(struct doctor *d)
{
	int fd = control_connect(true);

	if (fd < 0) {
		doctor_report(DOCTOR_WARN, "daemon", tool.socket,
			      "start ringfenced and look again",
			      "not running: what only it knows cannot be told");
		return;
	}
	close(fd);
	if (control_get_status(&d->status)) {
		doctor_report(DOCTOR_FAIL, "daemon", tool.socket, "look at its log",
			      "does not answer");
		return;
	}
	d->has_status = true;
	for (unsigned i = 0; i < d->status.areas; i++) {
		const struct rf_ctl_area *a = &d->status.area[i];

		doctor_report(a->joined ? DOCTOR_PASS : DOCTOR_WARN, "daemon", tool.socket,
			      a->waiting, "%s, %u of %u quorum disks good",
			      a->joined ? "has joined" : "has not joined", a->disks_good,
			      a->disks);
		if (a->joined)
			report_disk_heartbeat(a);
		report_node_health(d, i);
	}
	if (d->status.areas && d->status.area[0].health & RF_CTL_HEALTH_HELPER)
		doctor_report(
			DOCTOR_WARN, "helper", tool.socket, "restart ringfenced when it suits",
			"a process that helps the daemon died: the log names what is not done "
			"any more");
	report_key_mismatches(&d->status);
	for (unsigned i = 0; i < d->status.volumes; i++)
		report_volume_leader(&d->status.volume[i]);
}

/* ---- the whole ---- */

static int run_doctor_checks(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	worker_set_activity(config_path, "reading it");
	if (!check_config_and_keys(&doctor))
		return doctor_print_summary();
	worker_set_activity(tool.socket, "asking the daemon");
	check_daemon_status(&doctor);
	doctor_check_disks(&doctor);
	doctor_check_volumes(&doctor);
	doctor_check_fences(&doctor);
	doctor_check_reservations(&doctor);
	worker_set_activity("the network", "looking at it");
	doctor_check_network(&doctor);
	worker_set_activity("the firewall's rules", "reading them");
	doctor_check_firewall(&doctor);
	worker_set_activity("this host", "looking at it");
	doctor_check_host(&doctor);
	return doctor_print_summary();
}

static int run_doctor(int argc, char **argv)
{
	return worker_run(run_doctor_checks, argc, argv, LIMIT_MS);
}

const struct command_handler cmd_doctor = {.opts = opts, .run = run_doctor};
