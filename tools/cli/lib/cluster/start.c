/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the daemon for `ringfence init` and `ringfence join`, and waits until it is ready. */
#include <stdio.h>
#include <unistd.h>

#include "daemon/lib/format/obstacle.h"
#include "daemon/lib/status/fault_table.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/drain.h"
#include "install.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/common/control_client.h"

#define DAEMON_UNIT "ringfenced.service"
#define SYSTEMCTL_MS 180000u
#define POLL_MS 100u
#define FIRST_PROGRESS_MS 5000
#define PROGRESS_MS 20000

bool install_is_daemon_running(void)
{
	int fd = control_connect(true);

	return fd >= 0 && !close(fd);
}

int install_check_startable(bool is_configured)
{
	bool is_running = install_is_daemon_running();

	if (is_running && !is_configured)
		return fail(RF_EXIT_UNSAFE,
			    "ringfenced is running although %s does not exist. Stop the "
			    "daemon, or restore its configuration.",
			    RF_CONFIG_PATH);
	if (is_running || install.no_start || systemd_is_running())
		return 0;
	return fail(RF_EXIT_UNREACHABLE,
		    "ringfenced cannot be started, because systemd is not running. Add "
		    "--no-start, and start the daemon with your service manager.");
}

/* Reads a string property of the daemon's unit, and returns an exit code. */
static int query_daemon_unit(const char *property, char text[PATH_MAX])
{
	struct rf_bus_object o = systemd_open_unit(DAEMON_UNIT);

	rf_bus_get_text(&o, property, text);
	return systemd_close_unit(&o, DAEMON_UNIT);
}

static int change_daemon_unit(const char *verb)
{
	const struct host_command command = {
		.argv = HOST_ARGV("systemctl", "--quiet", verb, DAEMON_UNIT),
		.timeout_ms = SYSTEMCTL_MS};

	if (!install.dry_run && host_run(hosts_local(), &command, NULL))
		return fail(RF_EXIT_UNREACHABLE,
			    "Failed to %s " DAEMON_UNIT
			    ". Read `journalctl -u ringfenced`, correct the cause, and run "
			    "this command again.",
			    verb);
	out_note_change(true);
	if (install.doc)
		install_record_change(verb);
	return 0;
}

int install_restart_daemon(void)
{
	char state[PATH_MAX] = "";
	int rc = 0;

	if (!install_is_daemon_running())
		return 0;
	if (!install.no_start && systemd_is_running())
		rc = query_daemon_unit("Unit.ActiveState", state);
	if (rc)
		return rc;
	if (!strcmp(state, "active") || !strcmp(state, "reloading"))
		return change_daemon_unit("restart");
	note("Restart ringfenced on %s to apply the new configuration.", hosts_local()->name);
	return 0;
}

static bool lacks_configured_section(const struct rf_config *c)
{
	struct control_status s = {0};
	bool lacks = false;

	if (install_is_daemon_running() && !control_get_status(&s))
		for (uint32_t i = 0; s.volumes && i < c->volumes; i++)
			lacks |= !control_find_volume(&s, c->volume[i].name);
	control_status_free(&s);
	return lacks;
}

int install_start_daemon(const struct rf_config *config)
{
	char state[PATH_MAX];
	int rc;

	if (lacks_configured_section(config))
		return install_restart_daemon();
	if (install.no_start || !systemd_is_running())
		return 0;
	rc = query_daemon_unit("Unit.UnitFileState", state);
	if (!rc && strcmp(state, "enabled"))
		rc = change_daemon_unit("enable");
	if (rc || install_is_daemon_running())
		return rc;
	install_print("%s ringfenced.", install.dry_run ? "Would start" : "Starting");
	return change_daemon_unit("start");
}

static bool is_pool_row(const struct rf_config *c, const struct status_volume *v)
{
	uint32_t i = rf_config_find_volume(c, v->name);

	return i < c->volumes && c->volume[i].is_pool;
}

/* Returns why this host is neither the leader nor a standby of a volume, or NULL if it is. */
static const char *explain_not_ready(const struct control_status *s,
				     const struct status_volume *v, const struct rf_config *c)
{
	/* A drained host stays out on purpose, so a repeated command must not wait for it. */
	if (v->role == RF_ROLE_ACTIVE || !access(RF_DRAIN_PATH, F_OK))
		return NULL;
	if (v->role != RF_ROLE_FOLLOWER || !v->has_leader || is_pool_row(c, v))
		return *v->waiting ? v->waiting
		       : *v->trouble
			       ? v->trouble
			       : "The daemon is joining the cluster or electing a leader.";
	for (unsigned i = 0; i < s->nodes; i++)
		if (s->node[i].area == v->area && s->node[i].node == c->node &&
		    (rf_obstacle_from_health(s->node[i].health) ||
		     s->node[i].health & RF_HEALTH_UNSAFE))
			return *v->trouble ? v->trouble
					   : "This host cannot take over. `ringfence nodes` "
					     "shows its state.";
	return NULL;
}

static void report_ready_volumes(const struct control_status *s, const struct rf_config *c)
{
	bool is_leader = false, has_volume = false;

	for (const struct status_volume *v = s->volume; v < s->volume + s->volumes; v++) {
		if (is_pool_row(c, v)) {
			install_print("%s is a member of the pool %s.", hosts_local()->name,
				      v->name);
			continue;
		}
		has_volume = true;
		is_leader |= v->role == RF_ROLE_ACTIVE;
		if (v->role == RF_ROLE_ACTIVE)
			install_print("%s is the leader of %s.", hosts_local()->name, v->name);
		else
			install_print("%s is a standby for %s. The leader is %s.",
				      hosts_local()->name, v->name, v->owner_host);
	}
	out_text(install.doc, "role", is_leader ? "leader" : has_volume ? "standby" : "member");
}

/* Returns the mistake that keeps the daemon from using the new configuration, or NULL. */
static const char *find_config_mistake(const struct control_status *s)
{
	for (const struct status_volume *v = s->volume; v < s->volume + s->volumes; v++)
		if (!strcmp(v->trouble_cause, rf_fault_types[RF_FAULT_CONFIG_INVALID].cause))
			return v->trouble;
	return NULL;
}

/*
 * Reports the role of this host and returns true if it is ready. Otherwise stores the reason.
 */
static bool poll_readiness(const struct rf_config *c, char reason[RF_CTL_TROUBLE_BYTES])
{
	const char *why = "The daemon is not running or does not respond.";
	struct control_status s = {0};

	if (install_is_daemon_running() && !control_get_status(&s) && s.volumes)
		why = s.volumes < c->volumes ? find_config_mistake(&s) : NULL;
	for (unsigned i = 0; !why && i < s.volumes; i++)
		why = explain_not_ready(&s, &s.volume[i], c);
	snprintf(reason, RF_CTL_TROUBLE_BYTES, "%s", why ? why : "");
	if (!why)
		report_ready_volumes(&s, c);
	control_status_free(&s);
	return !*reason;
}

int install_wait_until_ready(const struct rf_config *config, const struct rf_timing *t)
{
	/*
	 * The default covers the waits of a join after a crash (rules JOIN_WAIT and
	 * JOIN_LEASE_WAIT).
	 */
	long long limit_ms = install.timeout_ms
				     ?: 60000ll + t->inflight_ms + t->slot_timeout_ms +
						2ll * t->lease_ms + t->grace_ms;
	long long start = rf_boot_ms(), progress_at = start + FIRST_PROGRESS_MS;
	char reason[RF_CTL_TROUBLE_BYTES];

	while (!poll_readiness(config, reason)) {
		if (rf_boot_ms() - start >= limit_ms) {
			fail(0, "%s", reason);
			return fail(RF_EXIT_TIMED_OUT,
				    "This host is configured, but it did not become ready "
				    "within %lld s. Run `ringfence doctor`, "
				    "correct the cause, and run this command again.",
				    limit_ms / 1000);
		}
		if (rf_boot_ms() >= progress_at) {
			note("Waiting: %s", reason);
			progress_at = rf_boot_ms() + PROGRESS_MS;
		}
		tool_sleep_ms(POLL_MS);
	}
	return 0;
}
