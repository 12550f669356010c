/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps of an orderly stop that can block, in one child of the hook runner for each
 * volume. The child stops the units, waits until the daemon has seen all other programs stop,
 * writes the caches back, and unmounts. It reports directly to the daemon, and keeps the units
 * from starting until the leadership has ended.
 *
 * The child is not a job, because nothing may wait for its exit: a writeback can block on lost
 * storage while the leadership must end.
 */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "daemon/lib/cache/thaw.h"
#include "daemon/service/stop/units.h"
#include "daemon/service/stop/writeback.h"
#include "runner.h"

#define REPORT_INTERVAL_MS 500
#define REPORT_RETRY_MS 20
#define WRITE_BACK_SIGNAL SIGUSR1

/* Holds the process of each volume, or 0. An entry is cleared before its ID can be reused. */
static pid_t stopper_pid[RF_VOLUMES_MAX];
static uint64_t stopper_epoch[RF_VOLUMES_MAX];

static void send_stop_report(const struct rf_stop_order *o, enum rf_stop_stage stage,
			     const char *text)
{
	struct hook_reply r = {.kind = HOOK_STOP_REPORT,
			       .volume = o->volume,
			       .hook = stage,
			       .epoch = o->epoch};

	snprintf(r.text, sizeof(r.text), "%s", text);
	while (!rf_runner_reply(&r))
		poll(NULL, 0, REPORT_RETRY_MS);
}

static void report_stop_progress(void *order, const char *awaited)
{
	static long long reported_ms;

	if (rf_boot_ms() - reported_ms < REPORT_INTERVAL_MS)
		return;
	reported_ms = rf_boot_ms();
	send_stop_report(order, RF_STOP_WAITING, awaited);
}

static void write_back_and_unmount(struct hook_stop_packet *q, struct rf_unit_stop *units)
{
	char error[RF_STOP_TEXT_BYTES], warning[RF_STOP_TEXT_BYTES] = "";
	/* The devices of a service are gone when the writeback is repeated. */
	const bool has_service = rf_writeback_has_service(q->order.name);
	const struct rf_volume_storage storage = {
		.volume = q->order.name,
		.devices = q->devices,
		.devices_bytes = q->order.uses_server ? 0 : q->order.devices_bytes,
		.quorum_disks = q->devices,
		.quorum_disks_bytes = q->order.uses_server ? q->order.devices_bytes : 0,
		.uses_server = q->order.uses_server && !has_service};
	const struct rf_writeback writeback = {.warning = warning,
					       .stall_ms = q->order.stall_ms,
					       .on_wait = report_stop_progress,
					       .ctx = &q->order};

	/* A process that kept a filesystem busy may have written until it was killed. */
	if (rf_volume_write_back(&storage, writeback, error) && q->order.has_units &&
	    rf_units_stop_storage(units))
		(void)rf_volume_write_back(&storage, writeback, error);
	if (*error)
		send_stop_report(&q->order, RF_STOP_FAILED, error);
	else
		send_stop_report(&q->order, RF_STOP_WRITTEN,
				 *warning ? warning : units->defect);
}

static void thaw_volume(const struct hook_stop_packet *q)
{
	const struct rf_volume_storage storage = {
		.volume = q->order.name,
		.devices = q->devices,
		.devices_bytes = q->order.uses_server ? 0 : q->order.devices_bytes};
	struct rf_volume_devices list;

	(void)rf_volume_list_devices(&storage, &list);
	rf_stack_thaw(list.paths, list.bytes);
	free(list.paths);
}

[[noreturn]] static void run_stopper(struct hook_stop_packet *q, const sigset_t *go)
{
	const struct timespec interval = {.tv_nsec = REPORT_INTERVAL_MS * 1000000};
	struct rf_unit_stop units = {.volume = q->order.name,
				     .kill_ns = q->order.kill_ns,
				     .on_wait = report_stop_progress,
				     .ctx = &q->order};

	if (q->order.has_units)
		rf_units_hold(q->order.name);
	thaw_volume(q);
	if (q->order.has_units)
		rf_units_stop_programs(&units);
	do
		send_stop_report(&q->order, RF_STOP_UNITS_STOPPED, "");
	while (sigtimedwait(go, NULL, &interval) < 0);
	write_back_and_unmount(q, &units);
	for (;;) {
		poll(NULL, 0, REPORT_INTERVAL_MS);
		send_stop_report(&q->order, RF_STOP_WAITING, "");
	}
}

/* If the fork fails, the daemon receives no report and repeats its request. */
static pid_t start_stopper(struct hook_stop_packet *q)
{
	sigset_t go;
	pid_t pid;

	sigemptyset(&go);
	sigaddset(&go, WRITE_BACK_SIGNAL);
	sigprocmask(SIG_BLOCK, &go, NULL);
	pid = rf_runner_fork("ringfence-stop");
	if (!pid)
		run_stopper(q, &go);
	return pid < 0 ? 0 : pid;
}

void rf_stopper_handle_packet(struct hook_stop_packet *q)
{
	pid_t *pid = &stopper_pid[q->order.volume % RF_VOLUMES_MAX];

	if (q->action == RF_STOP_BEGIN)
		stopper_epoch[q->order.volume % RF_VOLUMES_MAX] = q->order.epoch;
	if (*pid)
		kill(*pid, q->action == RF_STOP_WRITE_BACK ? WRITE_BACK_SIGNAL : SIGKILL);
	if (q->action != RF_STOP_WRITE_BACK)
		*pid = q->action == RF_STOP_BEGIN ? start_stopper(q) : 0;
}

/* If the report does not fit into the socket, the daemon notices the silence instead. */
void rf_stopper_on_exit(pid_t pid)
{
	for (uint32_t i = 0; i < RF_VOLUMES_MAX; i++) {
		if (stopper_pid[i] != pid)
			continue;
		stopper_pid[i] = 0;
		rf_runner_reply(&(struct hook_reply){.kind = HOOK_STOP_REPORT,
						     .volume = i,
						     .hook = RF_STOP_EXITED,
						     .epoch = stopper_epoch[i]});
	}
}
