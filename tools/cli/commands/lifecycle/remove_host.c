/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the steps of `ringfence remove` that change one host. Each can be repeated. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/array/array.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/service/definition.h"
#include "daemon/service/local_request.h"
#include "daemon/service/systemd/sync.h"
#include "lifecycle.h"
#include "tools/cli/lib/disk/pool_read.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/common/control_client.h"

#define DAEMON_UNIT "ringfenced.service"
#define EXIT_WAIT_MS 120000
#define EXIT_POLL_MS 50u

static bool is_daemon_listening(void)
{
	int fd = control_connect(true);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

/* Stores the process ID of the cluster's daemon, or 0 if no daemon is running. */
static int find_cluster_daemon(const struct removal *r, pid_t *pid)
{
	struct control_status status = {0};
	int rc = is_daemon_listening() ? control_get_status(&status) : 0;

	if (rc)
		return rc;
	*pid = (pid_t)status.daemon.pid;
	if (status.areas && *status.area->cluster &&
	    strcmp(status.area->cluster, r->config.cluster))
		rc = fail(RF_EXIT_BAD_VALUE,
			  "%s: The running ringfenced belongs to cluster '%s', not '%s'. Check "
			  "--config and --socket.",
			  hosts_local()->name, status.area->cluster, r->config.cluster);
	control_status_free(&status);
	return rc;
}

int remove_check_no_daemon(const struct removal *r)
{
	if (!is_daemon_listening())
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: ringfenced is still running. Stop it, or use --config if its "
		    "configuration is not %s.",
		    hosts_local()->name, r->config_path);
}

/* The command does not manage the users of a pool, so it must not take their locks away. */
static int check_no_pool_locks(const struct rf_config *c, const struct rf_config_volume *pool)
{
	struct pool_locks locks;
	struct disk_set set;
	int rc = disk_set_open_configured(&set, &c->area[pool->area]);

	if (rc)
		return rc;
	locks = pool_read_locks(&set, NULL);
	for (size_t i = 0; !rc && i < locks.count; i++)
		if (locks.list[i].node == c->node)
			rc = fail(RF_EXIT_UNSAFE,
				  "%s: The host still holds locks in pool %s. Nothing was "
				  "changed. List them with `ringfence locks %s`, and stop "
				  "their users. For LVM, run `vgchange -an` and `vgchange "
				  "--lockstop` for each volume group of the pool.",
				  hosts_local()->name, pool->name, pool->name);
	free(locks.list);
	disk_set_close(&set);
	return rc;
}

int remove_check_host(const struct removal *r)
{
	pid_t pid = 0;
	int rc;

	if (geteuid())
		return fail(RF_EXIT_PERMISSION, "%s: This command must run as root.",
			    hosts_local()->name);
	rc = find_cluster_daemon(r, &pid);
	for (uint32_t i = 0; !rc && pid && i < r->config.volumes; i++)
		if (r->config.volume[i].is_pool)
			rc = check_no_pool_locks(&r->config, &r->config.volume[i]);
	return rc;
}

int remove_pause_node(const struct removal *r)
{
	struct rf_ctl_request request;

	(void)r;
	if (!is_daemon_listening())
		return 0;
	control_init_request(&request, RF_CTL_PAUSE, "");
	return control_query(&request, NULL, NULL);
}

static bool is_process_running(pid_t pid)
{
	char line[128];
	const char *name_end;

	if (!rf_sysfs_read_line(line, sizeof(line), "/proc/%d/stat", (int)pid))
		return false;
	name_end = strrchr(line, ')');
	return !name_end || strncmp(name_end, ") Z", 3);
}

/* Returns true if the process is a ringfenced. The daemon may be in another PID namespace. */
static bool is_daemon_process(pid_t pid)
{
	char name[32];

	return rf_sysfs_read_line(name, sizeof(name), "/proc/%d/comm", (int)pid) &&
	       !strcmp(name, "ringfenced");
}

/* Stops a daemon that systemd does not manage, and waits until it has exited. */
static int stop_unmanaged_daemon(const struct removal *r)
{
	struct progress progress = progress_begin(0);
	pid_t pid = 0;
	int rc = find_cluster_daemon(r, &pid);

	if (rc || !pid)
		return rc;
	if (is_daemon_process(pid) && !kill(pid, SIGTERM))
		for (; progress_note(&progress, "ringfenced to exit") < EXIT_WAIT_MS;
		     tool_sleep_ms(EXIT_POLL_MS))
			if (!is_process_running(pid))
				return 0;
	return fail(RF_EXIT_AGAIN,
		    "%s: Failed to stop ringfenced (process %d). Check its log, and stop it "
		    "manually.",
		    hosts_local()->name, (int)pid);
}

/* Returns true if ringfenced.service runs the configuration that is being removed. */
static bool is_managed_by_systemd(const struct removal *r)
{
	struct unit_state unit = {.name = DAEMON_UNIT};
	pid_t pid = 0;

	if (!systemd_is_running() ||
	    (systemd_query_units(&unit, 1, 60) && strcmp(unit.load, "loaded")))
		return false;
	return !strcmp(r->config_path, RF_CONFIG_PATH) ||
	       (!find_cluster_daemon(r, &pid) && pid && unit.pid == (uint64_t)pid);
}

/* Without a supervisor, the stop of the daemon ends the services. */
static int stop_volume_services(const char *volume)
{
	const int fd = rf_local_request_send(RF_LOCAL_DOWN, RF_LEVEL_DEVICES, volume);
	struct progress progress = progress_begin(0);
	struct rf_local_reply reply = {.code = RF_EXIT_TIMED_OUT,
				       .text = "The stop has timed out."};

	if (fd < 0)
		return 0;
	while (!rf_local_request_receive(fd, EXIT_POLL_MS, &reply) &&
	       progress_note(&progress, "the services of %s to stop", volume) < HOST_STEP_MS)
		;
	close(fd);
	return reply.code ? fail((int)reply.code, "%s: Failed to stop the services of %s: %s",
				 hosts_local()->name, volume, reply.text)
			  : 0;
}

int remove_stop_services(const struct removal *r)
{
	int rc;

	if (!is_managed_by_systemd(r))
		return 0;
	rc = systemctl_run("stop", "ringfence-leader@*.target");
	for (uint32_t i = 0; !rc && i < r->config.volumes; i++)
		rc = stop_volume_services(r->config.volume[i].name);
	return rc;
}

static int remove_services(const struct removal *r)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list all;
	int rc = 0;

	if (rf_service_convert_all(error) || rf_service_load_all(&all, 0, error))
		return fail(RF_EXIT_IO, "%s: %s", hosts_local()->name, error);
	for (const struct rf_service_entry *e = all.entry; !rc && e < all.entry + all.count;
	     e++)
		if (!e->is_usable ||
		    rf_config_find_volume(&r->config, e->service.volume) < r->config.volumes)
			rc = host_run_step(hosts_local(), "remove a service",
					   HOST_ARGV("ringfence", "setup", "--remove",
						     "--force", "--local", "--config",
						     r->config_path, "--", "service",
						     e->service.name));
	rf_service_list_free(&all);
	return rc;
}

/* Without the reservation, a leftover mount on a fenced host could write its stale cache. */
static int check_reserved_devices_unused(const struct removal *r)
{
	const struct rf_config *c = &r->config;

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0;
		     i < v->devices && rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE); i++) {
			int fd = open(rf_config_device(c, v, i), O_RDONLY | O_EXCL | O_CLOEXEC);

			if (fd >= 0)
				close(fd);
			else if (errno == EBUSY)
				return fail(
					RF_EXIT_UNSAFE,
					"%s: %s is still mounted or held by another device. "
					"Find its users with `lsblk` and remove them.",
					hosts_local()->name, rf_config_device(c, v, i));
		}
	return 0;
}

int remove_stop_host(const struct removal *r)
{
	bool is_managed = is_managed_by_systemd(r);
	int rc = is_managed ? host_run_step(hosts_local(), "stop " DAEMON_UNIT,
					    HOST_ARGV("systemctl", "--quiet", "disable",
						      "--now", DAEMON_UNIT))
			    : 0;

	rc = rc ?: stop_unmanaged_daemon(r);
	if (rc)
		return rc;
	if (is_managed || !strcmp(r->config_path, RF_CONFIG_PATH))
		rc = remove_services(r);
	if (!rc && is_managed)
		rc = systemctl_run("stop", "ringfence-supervisor.service");
	return rc ?: host_run_step(hosts_local(), "remove the gates", HOST_ARGV("ringfence", "detach", "--all", "--config", r->config_path)) ?: check_reserved_devices_unused(r);
}

static int delete_cluster_file(const char *path)
{
	if (!unlink(path) || errno == ENOENT)
		return 0;
	return fail(RF_EXIT_IO, "%s: Failed to delete %s: %m.", hosts_local()->name, path);
}

/* The files of the epochs name this host's node ID, which may differ if it joins again. */
static int delete_host_notes(const struct removal *r)
{
	static const char pattern[] =
		"{" HOSTS_SSH_FILE "," OPERATION_JOIN_FILE "," OPERATION_RETIRE_FILE
		",/var/lib/ringfence/{config-*,drained,epochs-*,ran-*},/run/ringfence/"
		"epochs-*}";
	glob_t found;
	int rc = 0;

	if (strcmp(r->config_path, RF_CONFIG_PATH) || glob(pattern, GLOB_BRACE, NULL, &found))
		return 0;
	for (size_t i = 0; !rc && i < found.gl_pathc; i++)
		rc = delete_cluster_file(found.gl_pathv[i]);
	globfree(&found);
	return rc;
}

int remove_delete_files(const struct removal *r)
{
	char marker[512];
	int rc;

	/* Otherwise the daemon of a new cluster would start paused (daemon/node/pause.c). */
	snprintf(marker, sizeof(marker), "%s.paused", tool.socket);
	rc = remove_check_no_daemon(r) ?: delete_cluster_file(marker) ?: delete_cluster_file(r->config.key_file);
	rc = rc ?: delete_cluster_file(rf_array_results_path) ?: delete_host_notes(r);
	for (uint32_t i = r->config.files; !rc && i--;)
		rc = delete_cluster_file(r->config.file[i]);
	return rc;
}
