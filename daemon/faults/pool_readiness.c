/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks what the locks of a pool need beyond a renewed lease. See pool_readiness.h. A hung
 * fencer and a lost or stalled disk have faults of their own.
 */
#include <stdio.h>

#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "faults.h"
#include "path_monitor.h"
#include "pool_readiness.h"

/* A single status request also fails if an eviction has delayed the fencer's last check. */
#define FAILED_POLLS_MIN 2u
/* A writeback may take this long, in addition to the maximum in-flight time of each LUN. */
#define WRITEBACK_MS 15000ull

/* For each pool, the number of consecutive failed status requests that no other fault explains.
 */
static uint32_t failed_polls[RF_AREAS_MAX];

static bool has_luns(const struct volume_state *m)
{
	const struct rf_path_state *luns = rf_path_monitor_get(m, RF_LUN_DATA);

	return !luns->stalled_lun && !luns->unreachable_devices;
}

static bool is_writeback_overdue(const struct volume_state *m)
{
	const struct area_state *p = m->area_state;
	const uint64_t inflight_ms = p->area.super.timing.inflight_ms;

	return p->writeback_since_ns &&
	       rf_loop_clock_ns() - p->writeback_since_ns >
		       (WRITEBACK_MS + rf_config_of(m)->devices * inflight_ms) * RF_MS_NS;
}

void rf_pool_readiness_on_poll(const struct volume_state *m, bool has_failed)
{
	uint32_t *count = &failed_polls[m->area_state->index];

	*count = has_failed && has_luns(m) ? *count + 1 : 0;
}

/* Return the cause and its remedy, or NULL if nothing blocks the locks. */
static const char *find_blocking_cause(const struct volume_state *m)
{
	const struct area_state *p = m->area_state;

	if (!rf_is_pool(p) || m->role != RF_ROLE_ACTIVE || p->is_heartbeat_late)
		return NULL;
	if (rf_core_is_lock_io_hung(rf_node_core(p->node)))
		return "I/O of a lock record hangs, so this host cannot acquire or release "
		       "some locks. Check the quorum disks and their paths.";
	if (failed_polls[p->index] >= FAILED_POLLS_MIN)
		return "A LUN does not answer reservation commands, so this host cannot evict "
		       "another host. Check the paths and the log of the array.";
	if (has_luns(m) && is_writeback_overdue(m))
		return "The writeback of the page cache does not end, so this host cannot "
		       "release some locks. Check the LUNs and the processes ringfence-cache.";
	if (p->daemon->is_control_full)
		return "ringfenced has reached its limit of clients, so no further program can "
		       "get a lock. Stop some of the programs that `ringfence locks` lists.";
	return NULL;
}

bool rf_are_locks_blocked(const struct volume_state *m)
{
	return find_blocking_cause(m);
}

void rf_describe_blocked_locks(struct rf_fault_report *r, const struct volume_state *m)
{
	snprintf(r->text, sizeof(r->text), "%s", find_blocking_cause(m) ?: "");
}
