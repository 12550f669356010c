/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows the announcement and the progress of a shutdown. See shutdown.h. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bus.h"
#include "channel.h"
#include "daemon/service/systemd_bus.h"
#include "shutdown.h"

#define LOGIND "org.freedesktop.login1"
#define LOGIND_PATH "/org/freedesktop/login1"
/* logind refuses the lock with this error for as long as it carries out a shutdown. */
#define IN_PROGRESS LOGIND ".OperationInProgress"
#define LOCK_RETRY_MS 60000
#define ANNOUNCED_RETRY_MS 1000
/* This file passes `is_paused` to the next supervisor, which may have to end the pause. */
#define PAUSE_FILE RF_SERVICES_RUN_DIR "/.paused"
/* The shutdown waits this long for the next leader, whose start may share its processors. */
#define SUCCESSOR_MS 2000

static sd_bus *system_bus;
static int inhibitor_fd = -1;
static long long lock_request_ms = -LOCK_RETRY_MS;
/* These hold the last signal or reply of logind, and the last request to the daemon. */
static bool is_announced, is_paused;

static void ignore_packet(void *, const void *)
{
}

static void release_inhibitor(void)
{
	if (inhibitor_fd >= 0)
		close(inhibitor_fd);
	inhibitor_fd = -1;
}

static int on_inhibit_reply(sd_bus_message *m, void *, sd_bus_error *)
{
	int fd;

	if (!supervisor.is_shutdown)
		is_announced = sd_bus_message_is_method_error(m, IN_PROGRESS) > 0;
	supervisor.has_news = true;
	if (sd_bus_message_is_method_error(m, nullptr) || sd_bus_message_read(m, "h", &fd) <= 0)
		return 0;
	release_inhibitor();
	inhibitor_fd = fcntl(fd, F_DUPFD_CLOEXEC, 3);
	return 0;
}

static int on_prepare_for_shutdown(sd_bus_message *m, void *, sd_bus_error *)
{
	int begins;

	if (sd_bus_message_read(m, "b", &begins) > 0)
		is_announced = begins;
	lock_request_ms = -LOCK_RETRY_MS;
	supervisor.has_news = true;
	return 0;
}

/* The broker delivers the signal only if the owner of the name LOGIND has sent it. */
static bool connect_to_logind(void)
{
	if (system_bus && sd_bus_is_open(system_bus) > 0)
		return true;
	rf_bus_close(&system_bus);
	return sd_bus_open_system(&system_bus) >= 0 &&
	       sd_bus_attach_event(system_bus, supervisor.loop, SD_EVENT_PRIORITY_NORMAL) >=
		       0 &&
	       sd_bus_match_signal_async(system_bus, nullptr, LOGIND, LOGIND_PATH,
					 LOGIND ".Manager", "PrepareForShutdown",
					 on_prepare_for_shutdown, nullptr, nullptr) >= 0;
}

/*
 * Without the connection, the lock would delay a shutdown whose announcement is lost. The
 * request also tests an announcement, because a restarted logind drops it without a signal.
 */
static void maintain_inhibitor(void)
{
	if (!supervisor.services || !system_bus || sd_bus_is_open(system_bus) <= 0)
		release_inhibitor();
	if ((!supervisor.services && !is_announced) || inhibitor_fd >= 0 ||
	    !has_time_come(lock_request_ms +
			   (is_announced ? ANNOUNCED_RETRY_MS : LOCK_RETRY_MS)))
		return;
	lock_request_ms = supervisor.now_ms;
	if (connect_to_logind())
		sd_bus_call_method_async(system_bus, nullptr, LOGIND, LOGIND_PATH,
					 LOGIND ".Manager", "Inhibit", on_inhibit_reply,
					 nullptr, "ssss", "shutdown", "ringfence",
					 "Moving the services to another host", "delay");
}

/* The daemon refuses if no other host can take over. */
static void on_resignation_packet(void *volume, const void *packet)
{
	const union rf_ctl_packet *p = packet;
	struct volume *v = volume;

	if (p && p->h.kind != RF_CTL_DONE)
		return;
	v->is_leaving = p && p->done.code == RF_EXIT_YES;
	channel_close(&v->resignation);
	supervisor.has_news = true;
}

/*
 * The pause keeps two hosts that shut down together from starting each other's services. It is
 * repeated, because a restart of the daemon ends it. Returns true if `is_paused` has changed.
 */
static bool update_pause(void)
{
	static struct channel requests;
	static long long repeat_ms;
	const struct rf_ctl_request q = {.verb = is_announced ? RF_CTL_PAUSE : RF_CTL_RESUME,
					 .node = RF_CTL_FOR_SHUTDOWN};

	if ((is_paused == is_announced && (!is_paused || !has_time_come(repeat_ms))) ||
	    (!requests.source && channel_open(&requests, ignore_packet, nullptr)) ||
	    !channel_send(&requests, q, "", nullptr, 0))
		return false;
	repeat_ms = supervisor.now_ms + ANNOUNCED_RETRY_MS;
	if (is_paused == is_announced)
		return false;
	is_paused = is_announced;
	if (is_paused)
		mknod(PAUSE_FILE, S_IFREG | 0600, 0);
	else
		unlink(PAUSE_FILE);
	return true;
}

/* Gives up each volume that this host leads, or forgets those requests after a cancellation. */
static void update_resignations(void)
{
	const struct rf_ctl_request q = {.verb = RF_CTL_RESIGN, .node = RF_CTL_FOR_SHUTDOWN};

	each_volume (v) {
		channel_close(&v->resignation);
		v->is_leaving = is_announced && v->role >= LEAD_ACTIVE &&
				!channel_open(&v->resignation, on_resignation_packet, v) &&
				channel_send(&v->resignation, q, v->name, nullptr, 0);
	}
}

static bool is_any_service_moving(void)
{
	each_service (s) {
		const struct volume *v = s->volume;

		if (v->is_leaving &&
		    (v->role > LEAD_NONE || (!(s->orders.flags & RF_ORDER_RUNS_ELSEWHERE) &&
					     !has_time_come(v->role_ms + SUCCESSOR_MS))))
			return true;
	}
	return false;
}

/*
 * systemd begins to stop the daemon when the units that are ordered after it have stopped. The
 * orderly stop then need not wait for the ExecStop= of the daemon.
 */
static void follow_stop_jobs(void)
{
	static struct watch *shutdown_target, *daemon_unit;
	static struct channel leave;

	shutdown_target = shutdown_target ?: bus_watch("shutdown.target");
	daemon_unit = daemon_unit ?: bus_watch("ringfenced.service");
	if (shutdown_target->state.now.activity)
		supervisor.is_shutdown = !unit_is_down(&shutdown_target->state);
	if (supervisor.is_shutdown && supervisor.services &&
	    daemon_unit->state.now.activity == UNIT_DEACTIVATING && !leave.source &&
	    !channel_open(&leave, ignore_packet, nullptr))
		channel_send(&leave, (struct rf_ctl_request){.verb = RF_CTL_LEAVE}, "", nullptr,
			     0);
}

void shutdown_adopt(void)
{
	is_announced = is_paused = !access(PAUSE_FILE, F_OK);
}

void shutdown_examine(void)
{
	follow_stop_jobs();
	if (update_pause())
		update_resignations();
	if ((is_announced || supervisor.is_shutdown) && !is_any_service_moving())
		release_inhibitor();
	if (!supervisor.is_shutdown)
		maintain_inhibitor();
}
