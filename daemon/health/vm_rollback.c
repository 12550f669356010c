/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles a virtual machine that was restored from a snapshot with its memory (sys/vmgen.h).
 *
 * The daemon's memory is then older than its promises on the quorum disks, and later epochs may
 * exist. The daemon therefore writes, sends and grants nothing more, not even to leave the
 * area. It closes all gates and exits, and the service manager starts a new incarnation.
 */
#include "daemon/lib/sys/vmgen.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "health.h"

static struct rf_vmgen vmgen;
static struct rf_op changed;

static bool over(struct daemon *d)
{
	if (!d->restored)
		rf_log(RF_LOG_ERR,
		       "restored: this virtual machine was put back to an earlier state with "
		       "its "
		       "memory: all gates are shut, ringfenced ends and has to be started "
		       "again%s",
		       d->watchdog_ns ? ", which the service manager does" : "");
	d->restored = true;
	rf_loop_stop(d->loop);
	return true;
}

bool rf_restored(struct daemon *d)
{
	return (d->restored || rf_vmgen_changed(&vmgen)) && over(d);
}

static void heard(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;

	if (res >= 0 && rf_vmgen_heard(&vmgen))
		over(d);
	if (!more)
		rf_loop_poll(d->loop, op, vmgen.events);
}

void rf_restored_attach(struct daemon *d)
{
	rf_vmgen_open(&vmgen, RF_VMGEN_CLOCK);
	changed = (struct rf_op){.done = heard, .owner = d};
	if (vmgen.events >= 0)
		rf_loop_poll(d->loop, &changed, vmgen.events);
}
