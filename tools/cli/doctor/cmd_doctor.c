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

static void on_warning(void *arg, const char *line)
{
	(void)arg;
	doctor_say(DOCTOR_WARN, "config", NULL, NULL, "%s", line);
}

static bool load(struct doctor *d)
{
	char err[512];
	char print[RF_KEY_PRINT_BYTES];
	struct rf_keys keys;
	int rc = rf_config_load(&d->config, config_path, on_warning, NULL, err, sizeof(err));

	if (rc) {
		doctor_say(DOCTOR_FAIL, "config", NULL, "nothing else can be looked at", "%s",
			   err);
		return false;
	}
	doctor_say(DOCTOR_PASS, "config", config_path, NULL, "node %u of '%s', %u volumes",
		   d->config.node, d->config.cluster, d->config.volumes);
	if (rf_keys_load(&keys, d->config.key_file, err, sizeof(err)))
		doctor_say(DOCTOR_FAIL, "key", NULL,
			   "`ringfence keygen`, or copy another node's", "%s", err);
	else
		for (unsigned i = 0; i < keys.count; i++) {
			rf_key_print(print, &keys.key[i]);
			doctor_say(DOCTOR_PASS, "key", d->config.key_file, NULL,
				   "%u accepted; key %u has the fingerprint %s%s", keys.count,
				   keys.key[i].id, print, i ? "" : " and seals");
		}
	explicit_bzero(&keys, sizeof(keys));
	return true;
}

/* A datagram that this host refuses is no fault of the network. */
static void other_keys(const struct control_status *s)
{
	char who[JSON_OWNER_BYTES];

	for (unsigned i = 0; i < s->keys; i++) {
		if (!s->key[i].node)
			continue;
		json_key_owner(who, s, &s->key[i]);
		doctor_say(DOCTOR_FAIL, "key", who, NULL, "datagrams refused: %s",
			   s->key[i].text);
	}
}

static void heartbeat(const struct rf_ctl_area *a)
{
	bool still = a->health & RF_CTL_HEALTH_STILL;

	doctor_say(still ? DOCTOR_FAIL : DOCTOR_PASS, "heartbeat", a->cluster,
		   "see the daemon's log; when the quorum disks are good, restart ringfenced",
		   "node %u %s", a->node,
		   still ? "does not reach the quorum disks any more" : "is written in time");
}

/* What `ringfence status` has under HEALTH, and what that means for each volume. */
static void health(const struct doctor *d, uint32_t area)
{
	uint32_t is = d->status.area[area].health & ~RF_CTL_HEALTH_STILL;
	char words[WORDS_BYTES];

	if (is)
		doctor_say(DOCTOR_WARN, "health", d->status.area[area].cluster,
			   "each word is explained in ringfence-status(8)", "%s",
			   words_health(words, is));
	for (unsigned i = 0; i < d->status.volumes; i++) {
		const struct rf_ctl_volume *v = &d->status.volume[i];
		const struct rf_fault_type *type = rf_fault_find_type(v->trouble_word);
		bool fence = type && type->check == RF_FAULT_CHECK_FENCE;

		if (control_trouble(v) && v->area == area)
			doctor_say(fence ? DOCTOR_FAIL : DOCTOR_WARN,
				   fence ? "fence" : "health", v->name, NULL, "%s", v->trouble);
	}
}

static void leader(const struct rf_ctl_volume *v)
{
	if (v->waiting[0])
		doctor_say(DOCTOR_WARN, "leader", v->name,
			   "ask the other hosts, too: each knows its own part of the reason",
			   "nobody leads: %s", v->waiting);
	else if (v->has_leader)
		doctor_say(DOCTOR_PASS, "leader", v->name, NULL, "node %u leads, epoch %llu",
			   v->owner, (unsigned long long)v->epoch);
}

static void ask_daemon(struct doctor *d)
{
	int fd = control_connect(true);

	if (fd < 0) {
		doctor_say(DOCTOR_WARN, "daemon", tool.socket,
			   "start ringfenced and look again",
			   "not running: what only it knows cannot be told");
		return;
	}
	close(fd);
	if (control_status(&d->status)) {
		doctor_say(DOCTOR_FAIL, "daemon", tool.socket, "look at its log",
			   "does not answer");
		return;
	}
	d->daemon = true;
	for (unsigned i = 0; i < d->status.areas; i++) {
		const struct rf_ctl_area *a = &d->status.area[i];

		doctor_say(a->joined ? DOCTOR_PASS : DOCTOR_WARN, "daemon", tool.socket,
			   a->waiting, "%s, %u of %u quorum disks good",
			   a->joined ? "has joined" : "has not joined", a->disks_good,
			   a->disks);
		if (a->joined)
			heartbeat(a);
		health(d, i);
	}
	if (d->status.areas && d->status.area[0].health & RF_CTL_HEALTH_HELPER)
		doctor_say(
			DOCTOR_WARN, "helper", tool.socket, "restart ringfenced when it suits",
			"a process that helps the daemon died: the log names what is not done "
			"any more");
	other_keys(&d->status);
	for (unsigned i = 0; i < d->status.volumes; i++)
		leader(&d->status.volume[i]);
}

/* ---- the whole ---- */

static int examine(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	worker_doing(config_path, "reading it");
	if (!load(&doctor))
		return doctor_conclude();
	worker_doing(tool.socket, "asking the daemon");
	ask_daemon(&doctor);
	doctor_disks(&doctor);
	doctor_volumes(&doctor);
	doctor_fences(&doctor);
	doctor_reservations(&doctor);
	worker_doing("the network", "looking at it");
	doctor_network(&doctor);
	worker_doing("the firewall's rules", "reading them");
	doctor_firewall(&doctor);
	worker_doing("this host", "looking at it");
	doctor_host(&doctor);
	return doctor_conclude();
}

static int run(int argc, char **argv)
{
	return worker_run(examine, argc, argv, LIMIT_MS);
}

const struct handler cmd_doctor = {.opts = opts, .run = run};
