/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles a virtual machine that was restored from a snapshot with its memory (sys/vmgen.h).
 *
 * After a restore, the daemon's memory is older than the Paxos promises that it wrote to the
 * quorum disks, and another node may have become leader. The daemon therefore stops all disk
 * writes, datagrams and grants of write access, and does not even record that it leaves the
 * cluster. It closes all gate devices and exits. The service manager then starts a new daemon.
 */
#include "daemon/lib/sys/vmgen.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "health.h"

static struct rf_vmgen vm_generation;
static struct rf_op uevent_op;

static bool stop_after_rollback(struct daemon *d)
{
	if (!d->vm_rolled_back)
		rf_log(RF_LOG_ERR,
		       "restored: This virtual machine was restored from a snapshot that "
		       "includes its memory, so the state of ringfenced is stale. ringfenced "
		       "revokes this node's write access to all volumes and exits. %s",
		       d->sd_watchdog_ns ? "systemd will restart ringfenced."
					 : "Start ringfenced again.");
	d->vm_rolled_back = true;
	rf_loop_stop(d->loop);
	return true;
}

bool rf_vm_rollback_detected(struct daemon *d)
{
	return (d->vm_rolled_back || rf_vmgen_has_changed(&vm_generation)) &&
	       stop_after_rollback(d);
}

static void on_vmgen_uevent(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;

	if (res >= 0 && rf_vmgen_drain_uevents(&vm_generation))
		stop_after_rollback(d);
	if (!more)
		rf_loop_poll(d->loop, op, vm_generation.uevent_fd);
}

void rf_vm_rollback_attach(struct daemon *d)
{
	rf_vmgen_open(&vm_generation, RF_VMGEN_CLOCK);
	uevent_op = (struct rf_op){.done = on_vmgen_uevent, .owner = d};
	if (vm_generation.uevent_fd >= 0)
		rf_loop_poll(d->loop, &uevent_op, vm_generation.uevent_fd);
}
