/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects that this virtual machine was restored from a snapshot that includes its memory. The
 * platform can report a restore to user space in two forms:
 *
 *   /dev/vmclock0   The hypervisor shares a page with a generation counter (UAPI.13 VMClock).
 *                   Linux 6.13 added the device. Not every hypervisor provides the counter.
 *   a uevent        The ACPI device sends NEW_VMGENID=1. Linux 6.8.0 to 6.8.7 and some vendor
 *                   kernels have this event. Linux 6.9 reverted it (commit 3aadf100f93d).
 *
 * The hypervisor updates the page before the restored machine runs, so the daemon can detect
 * the restore before it acts on stale memory.
 */
#ifndef RF_DAEMON_LIB_SYS_VMGEN_H
#define RF_DAEMON_LIB_SYS_VMGEN_H

#include <stdint.h>

#define RF_VMGEN_CLOCK "/dev/vmclock0"

struct rf_vmgen {
	/* The VMClock page, or NULL if the device or its generation counter is missing. */
	const volatile uint8_t *page;
	/*
	 * The hypervisor's VM generation counter at the time /dev/vmclock0 was opened. A
	 * different value later means that this virtual machine was restored from a snapshot.
	 */
	uint64_t initial_generation;
	int uevent_fd; /* The uevent socket, or -1 if uevents are unavailable. */
};

/*
 * Opens the VMClock device `clock` and the uevent socket. A source that is unavailable is
 * ignored.
 */
void rf_vmgen_open(struct rf_vmgen *v, const char *clock);
void rf_vmgen_close(struct rf_vmgen *v);
/*
 * Returns true if the VM generation counter has changed. This is a single memory read, so it
 * can be called before every disk write.
 */
bool rf_vmgen_has_changed(const struct rf_vmgen *v);
/*
 * Reads all pending kernel uevents. Returns true if one of them reports that this virtual
 * machine was restored from a snapshot.
 */
bool rf_vmgen_drain_uevents(const struct rf_vmgen *v);

#endif
