/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the event loop of ringfence-supervisor. See supervisor.h. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bus.h"
#include "command.h"
#include "daemon/lib/sys/clock.h"
#include "definitions.h"
#include "fronts.h"
#include "report.h"
#include "requests.h"
#include "service.h"
#include "shutdown.h"
#include "volume.h"
#include "ringfence/error.h"

/* This time is below TimeoutStopSec= of the unit. */
#define FINISH_MS 8000
#define LOCK_FILE RF_SERVICES_RUN_DIR "/.lock"

static long long sigterm_ms; /* Is 0 until SIGTERM has arrived. */

static int on_sigterm(sd_event_source *source, const struct signalfd_siginfo *info,
		      void *unused)
{
	(void)source;
	(void)info;
	(void)unused;
	sigterm_ms = sigterm_ms ?: rf_boot_ms();
	supervisor.has_news = true;
	return 0;
}

/*
 * The services of a leader continue, and the next supervisor adopts them. After a leadership,
 * the devices are removed first, because no supervisor may follow.
 */
static void exit_if_requested(void)
{
	if (!sigterm_ms)
		return;
	each_volume (v)
		if (v->role <= LEAD_NONE && v->devices.state != PART_DOWN &&
		    (v->role == LEAD_NONE || supervisor.is_shutdown) &&
		    !has_time_come(sigterm_ms + FINISH_MS))
			return;
	sd_event_exit(supervisor.loop, 0);
}

static void run_pass(void)
{
	supervisor.has_news = false;
	supervisor.now_ms = rf_boot_ms();
	supervisor.wake_ms = supervisor.now_ms + RF_SUPERVISE_INTERVAL_MS;
	bus_maintain();
	definitions_maintain();
	shutdown_examine();
	each_volume (v)
		volume_examine(v);
	each_service (s)
		service_act(s);
	each_volume (v) {
		volume_act(v);
		fronts_follow_volume(v);
	}
	requests_serve();
	report_services();
	volume_free_unused();
	bus_clear_events();
	supervisor.has_reloaded = false;
	exit_if_requested();
}

/* A pass runs when no event is pending, so it sees the signals that belong together at once. */
static int run_loop(void)
{
	/* A stream of signals must not postpone the pass indefinitely. */
	const long long batch_ms = 100;
	int rc = 0;

	while (rc >= 0 && sd_event_get_state(supervisor.loop) != SD_EVENT_FINISHED) {
		const long long now_ms = rf_boot_ms();
		const bool is_due = supervisor.has_news || now_ms >= supervisor.wake_ms;

		rc = sd_event_run(supervisor.loop,
				  is_due ? 0 : (uint64_t)(supervisor.wake_ms - now_ms) * 1000);
		if (is_due && (!rc || now_ms >= supervisor.wake_ms + batch_ms) &&
		    sd_event_get_state(supervisor.loop) != SD_EVENT_FINISHED)
			run_pass();
	}
	return rc < 0 ? rc : 0;
}

/* Unlike flock(2), this lock is not inherited by the workers. */
static int lock_run_directory(void)
{
	int fd;

	mkdir(RF_SERVICES_RUN_DIR, 0755);
	mkdir(SYNC_DIRECTORY, 0755);
	fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	return fd < 0 || fcntl(fd, F_SETLK, &(struct flock){.l_type = F_WRLCK}) ? -errno : 0;
}

static int create_loop(void)
{
	sigset_t signals;
	int rc;

	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	if ((rc = sd_event_new(&supervisor.loop)) < 0 ||
	    (rc = sd_event_add_signal(supervisor.loop, NULL, SIGTERM, on_sigterm, NULL)) < 0 ||
	    (rc = sd_event_set_watchdog(supervisor.loop, true)) < 0)
		return rc;
	return requests_listen();
}

int main(int argc, char **argv)
{
	int rc;

	if (argc > 1)
		return command_run(argc - 1, argv + 1);
	rc = lock_run_directory();
	if (rc) {
		journal(SD_ERR,
			"Failed to lock " LOCK_FILE
			": %s. Only one supervisor can run, as root.",
			rf_error_text(-rc));
		return EXIT_FAILURE;
	}
	shutdown_adopt();
	rc = create_loop();
	if (rc >= 0) {
		sd_notify(0, "READY=1");
		rc = run_loop();
	}
	if (rc)
		journal(SD_ERR, "The event loop has failed: %s.", rf_error_text(-rc));
	return rc ? EXIT_FAILURE : 0;
}
