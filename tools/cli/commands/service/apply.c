/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Installs or removes a service on this host, after all hosts have passed their checks.
 *
 * The supervisor leaves the service alone while this process holds it. The filesystems are
 * prepared while the application still runs on its local data, so an unsuitable volume causes
 * no outage. The units are guarded before they stop, so that they never run on that data again.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/service/local_request.h"
#include "daemon/service/steps/volume_group.h"
#include "daemon/service/steps/write_protection.h"
#include "daemon/service/systemd/sync.h"
#include "originals.h"
#include "tools/cli/lib/service/await.h"
#include "tools/cli/lib/service/data_use.h"

#define POLL_MS 100
/* systemd restarts the supervisor well within this time. */
#define CONNECT_MS 10000
/* A unit of Type=simple is active before its program can fail, and the status lags behind. */
#define STABLE_MS 1000

static int hold_fd = -1;
static char hold_path[PATH_MAX];
/* Holds the locks of rf_mount_point_suspend(). */
static int suspension[2 * RF_SERVICE_ITEMS_MAX];
static unsigned suspensions;

/* The supervisor bounds each state of a service, so the wait for its reply needs no limit. */
static int request_level(enum rf_local_verb verb, enum rf_service_level level, const char *name)
{
	struct progress progress = progress_begin(0);
	struct rf_local_reply reply;
	int fd;

	while ((fd = rf_local_request_send(verb, level, name)) < 0) {
		errno = -fd;
		if (rf_boot_ms() > progress.start_ms + CONNECT_MS)
			return fail(RF_EXIT_UNREACHABLE,
				    "Failed to reach ringfence-supervisor: %m. Run `systemctl "
				    "start ringfence-supervisor`, and repeat the command.");
		tool_sleep_ms(POLL_MS);
	}
	while (!rf_local_request_receive(fd, 10 * POLL_MS, &reply))
		progress_note(&progress, "%s to %s", name,
			      verb == RF_LOCAL_DOWN ? "stop" : "start");
	close(fd);
	return reply.code ? fail((int)reply.code, "%s", reply.text) : 0;
}

/* A supervisor that does not run reads the files when it starts. */
static void reload_supervisor(void)
{
	const int fd = rf_local_request_send(RF_LOCAL_RELOAD, RF_LEVEL_NONE, "");
	struct rf_local_reply reply;

	if (fd < 0)
		return;
	rf_local_request_receive(fd, CONNECT_MS, &reply);
	close(fd);
}

static int hold_service(const struct setup *s)
{
	snprintf(hold_path, sizeof(hold_path), RF_SERVICES_RUN_DIR "/%s", s->name);
	mkdir(RF_SERVICES_RUN_DIR, 0755);
	mkdir(hold_path, 0755);
	strcat(hold_path, "/" RF_SERVICE_HOLD_FILE);
	/* The supervisor may delete the file until it is locked. */
	for (struct stat st = {0}; !st.st_nlink;) {
		if (hold_fd >= 0)
			close(hold_fd);
		hold_fd = open(hold_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
		if (hold_fd < 0 || flock(hold_fd, LOCK_EX) || fstat(hold_fd, &st))
			return fail(RF_EXIT_IO, "%s: Failed to create and lock the file: %m.",
				    hold_path);
	}
	return 0;
}

/* Without the hold, the supervisor would report the stop as a failure. */
static int unmount_service(const struct setup *s)
{
	const int rc = hold_service(s);

	if (rc || (!s->is_running && !s->is_mounted))
		return rc;
	return request_level(RF_LOCAL_DOWN, RF_LEVEL_MOUNTS, s->name);
}

/* The copy must see the local files, and sets them aside. */
static int suspend_protection(const struct setup *s)
{
	char text[RF_STEP_TEXT_BYTES];
	const char *directory;

	while ((directory = rf_service_directory(&s->wanted, suspensions)))
		if (rf_mount_point_suspend(&s->wanted, directory, &suspension[suspensions++],
					   text))
			return fail(RF_EXIT_IO, "%s", text);
	return 0;
}

static void resume_protection(void)
{
	while (suspensions)
		if (suspension[--suspensions] >= 0)
			close(suspension[suspensions]);
}

/*
 * Makes the former mount points writable, and protects those of the service. The supervisor
 * does the same, but possibly after this command has returned. It also adds any covers.
 */
static int update_protection(const struct setup *s)
{
	char error[RF_SERVICE_ERROR_BYTES], ignored[RF_STEP_TEXT_BYTES];
	const struct rf_service_entry *e;
	struct rf_service_list all;
	int rc;

	if (rf_service_load_all(&all, 0, error))
		return fail(RF_EXIT_IO, "%s", error);
	rc = rf_mount_points_release(&all, error) ? fail(RF_EXIT_IO, "%s", error) : 0;
	e = rf_service_find(&all, s->name);
	if (e && e->is_usable)
		(void)!rf_mount_points_protect(&e->service, false, ignored);
	rf_service_list_free(&all);
	return rc;
}

/* With `is_kept`, the service stays stopped until `ringfence start` or the next leadership. */
static void release_service(bool is_kept)
{
	if (hold_fd < 0)
		return;
	/* The supervisor would otherwise start the previous definition. */
	reload_supervisor();
	if (!is_kept)
		unlink(hold_path);
	close(hold_fd);
	hold_fd = -1;
}

/* Stores the file of the service, or deletes it if `text` is NULL, and updates systemd. */
static int store_service(const struct setup *s, const char *text)
{
	char error[RF_SERVICE_ERROR_BYTES];
	int rc = text ? rf_service_store(s->name, text, error)
		      : rf_service_delete(s->name, error);

	return rc || rf_service_sync_units(error) ? fail(RF_EXIT_IO, "%s", error) : 0;
}

static void restore_service(const struct setup *s)
{
	char *text = s->is_installed ? rf_service_format(&s->installed) : NULL;
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service parsed;

	if (text && s->installed_text &&
	    !rf_service_check(&parsed, s->name, s->installed_text, "", error))
		store_service(s, s->installed_text);
	else
		store_service(s, text);
	originals_forget_marks(&s->wanted, &s->installed);
	free(text);
}

/* Stops the units that join the service, or all of its units. */
static int stop_units(const struct setup *s, bool stops_all)
{
	const char *argv[2 * RF_SERVICE_UNITS_MAX + 4] = {"systemctl", "stop", "--quiet"},
						    *unit;
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_NO_TIMEOUT};
	unsigned count = 3;
	int status;

	for (unsigned i = 0; (unit = setup_get_unit(&s->wanted, i)); i++)
		if (stops_all || !setup_controls_unit(s, unit))
			argv[count++] = unit;
	if (count == 3 || !systemd_is_running())
		return 0;
	status = host_run(hosts_local(), &command, NULL);
	if (status)
		return host_report_failure(hosts_local(), status, "stop the units");
	/* An earlier failure must not count against the service. An unloaded unit has none. */
	argv[1] = "reset-failed";
	host_run(hosts_local(),
		 &(struct host_command){argv, .timeout_ms = HOST_STEP_MS,
					.captures_errors = true},
		 NULL);
	return 0;
}

static int prepare_storage(const struct setup *s)
{
	const struct rf_service *w = &s->wanted;
	char text[RF_STEP_TEXT_BYTES];
	int rc = request_level(RF_LOCAL_UP, RF_LEVEL_DEVICES, w->volume);

	if (!rc && *w->vg && step_group_activate(w->volume, w->vg, text))
		rc = fail(RF_EXIT_CONFIG, "%s", text);
	rc = rc ?: setup_create_filesystems(s);
	if (rc || !s->copies)
		return rc ?: s->mkfs || w->binds ? setup_run_data_action(s, "prepare") : 0;
	return setup_run_data_action(s, "check") ?: setup_run_data_action(s, "mark");
}

static int undo_preparation(const struct setup *s, int rc)
{
	char device[PATH_MAX];

	setup_find_device(s, 0, device);
	if (s->copies && !s->is_installed && rc != RF_EXIT_CONFIG && !access(device, F_OK))
		setup_run_data_action(s, "unmark");
	resume_protection();
	restore_service(s);
	release_service(false);
	return fail(rc,
		    s->is_installed ? "Service %s keeps its previous definition."
				    : "Service %s was not installed, and no unit was stopped.",
		    s->name);
}

static int copy_data(const struct setup *s)
{
	const int rc = setup_run_data_action(s, "copy");

	if (rc)
		return fail(
			rc,
			"The service stays stopped until the copy is complete. To return to "
			"the local data instead, run `ringfence setup --remove %s`, and start "
			"your units.",
			s->name);
	originals_set_aside(s);
	return s->wanted.binds ? setup_run_data_action(s, "prepare") : 0;
}

static int await_service(const struct setup *s)
{
	return request_level(RF_LOCAL_UP, RF_LEVEL_SERVICE, s->name)
		       ?: service_await_running(s->name, rf_boot_ms() + SERVICE_START_MS,
						STABLE_MS);
}

static int start_service(const struct setup *s, struct setup_outcome *outcome)
{
	int rc = await_service(s);

	outcome->is_running = !rc;
	/* The previous definition would look for the originals that the copy has set aside. */
	if (rc && s->is_running && !s->copies && strcmp(s->installed_text ?: "", s->text)) {
		note("Restoring the previous definition of service %s.", s->name);
		restore_service(s);
		outcome->is_installed = false;
		outcome->is_running = !await_service(s);
	}
	if (rc)
		return rc;
	rc = service_check_data_use(&s->wanted, NULL);
	return rc == RF_EXIT_CANNOT_TELL || setup_accepts_local_data(s) ? 0 : rc;
}

/* Returns true if the step examines or writes the devices before the service starts. */
static bool needs_storage(const struct setup *s, const struct setup_outcome *outcome)
{
	const bool is_changed = !s->is_installed || setup_find_storage_change(s);

	if (!outcome->is_leader || !s->wanted.mounts)
		return false;
	if (s->copies && originals_await_any_copy(s))
		return true;
	if (s->mkfs || s->copies)
		return is_changed || (!s->is_mounted && (s->copies || !outcome->is_stopped));
	return is_changed && !s->skips_start;
}

static int install_service(struct setup *s, struct setup_outcome *outcome)
{
	const bool has_storage_work = needs_storage(s, outcome);
	const bool stays_up = s->is_running && !has_storage_work;
	int rc = 0;

	if (s->copies && !outcome->is_leader)
		return fail(RF_EXIT_NO,
			    "--copy works only on the leader of %s. If this host has the data, "
			    "run `ringfence move %s --to %u` first. Otherwise use "
			    "--replace-local instead.",
			    s->wanted.volume, s->wanted.volume, s->config.node);
	s->copies &= has_storage_work;
	/* The supervisor would adopt a new unit that runs on local data. */
	rc = stays_up           ? stop_units(s, false)
	     : has_storage_work ? unmount_service(s)
				: hold_service(s);
	rc = rc ?: originals_mark_current(s) ?: store_service(s, s->text);
	if (!rc && s->copies)
		rc = suspend_protection(s);
	if (!rc && has_storage_work)
		rc = prepare_storage(s);
	if (rc)
		return undo_preparation(s, rc);
	if (!stays_up)
		rc = stop_units(s, s->copies || s->replaces_local);
	if (!rc && s->copies)
		rc = copy_data(s);
	resume_protection();
	/* The label of an incomplete copy keeps the service stopped, and the status shows it.
	 */
	if (!rc)
		originals_forget_marks(&s->wanted, NULL);
	release_service(outcome->is_leader && s->skips_start && !s->is_running);
	outcome->is_installed = !rc;
	if (rc || !outcome->is_leader || outcome->is_stopped ||
	    (s->skips_start && !s->is_running))
		return rc;
	return start_service(s, outcome);
}

/* The protection comes last, so that many local files do not prolong the outage. */
int setup_install_service(struct setup *s, struct setup_outcome *outcome)
{
	const int rc = install_service(s, outcome), protection_rc = update_protection(s);

	return rc ?: protection_rc;
}

int setup_remove_service(struct setup *s)
{
	const int rc = unmount_service(s) ?: store_service(s, NULL);

	release_service(false);
	if (rc)
		return rc;
	originals_forget_marks(&s->installed, NULL);
	rmdir(RF_SERVICES_DIR); /* The directory is removed only if it is empty. */
	for (unsigned i = 0; i < s->installed.units; i++)
		note("%s no longer depends on this host being the leader of volume %s, so "
		     "nothing prevents it from running on several hosts at once. Make sure "
		     "that the unit does not start at boot.",
		     s->installed.unit[i], s->installed.volume);
	return update_protection(s);
}
