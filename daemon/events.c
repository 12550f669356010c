/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts timer ticks and the results of disk requests into events for the protocol core. The
 * files events_*.c do the same for the other sources. None of them makes protocol decisions.
 */
#include "daemon/metrics/counters.h"
#include "daemon/storage/heartbeat_progress.h"
#include "daemon/storage/reopen.h"
#include "daemon/storage/timing_monitor.h"
#include "ringfenced.h"

void rf_events_on_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_event e = {.kind = RF_EV_TICK};

	(void)now_ns;
	rf_area_dispatch(t->owner, &e);
}

void rf_events_observe_disk(void *owner, uint32_t disk, int status, bool late, uint64_t took_ns)
{
	struct area_state *p = owner;
	struct rf_metrics_area *a = &p->daemon->metrics->area[p->index];

	rf_heartbeat_progress_on_io(p->heartbeat, disk, status, late, rf_loop_clock_ns());
	if (!late)
		rf_metrics_on_disk_io(a, disk, status);
	if (took_ns)
		rf_histogram_add(&a->operation, took_ns);
	/* Failed and timed-out requests are reported as disk faults, not as latency. */
	if (status == 0 && !late)
		rf_timing_monitor_add_latency(p, took_ns);
	rf_reopen_on_io_result(p, disk, status);
}

void rf_events_on_disk_done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			    const uint8_t *data, size_t len, bool late)
{
	struct rf_event e = {.kind = late ? RF_EV_IO_LATE : RF_EV_IO};

	(void)disk;
	e.io.op = op;
	e.io.status = status;
	e.io.wrote = wrote;
	e.io.data = data;
	e.io.len = len;
	rf_area_dispatch(owner, &e);
	rf_timing_monitor_on_io(owner);
}
