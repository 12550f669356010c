/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Does the platform say that this machine was put back to an earlier state, memory and all?
 * Two ways reach user space:
 *
 *   /dev/vmclock0   a page of the hypervisor (UAPI.13 VMClock) with a generation counter;
 *                   Linux 6.13 has the device, the hypervisor fills the counter in or not
 *   a uevent        NEW_VMGENID=1 of the ACPI device: Linux 6.8.0 to 6.8.7 and kernels of
 *                   some vendors; taken back in 6.9 (3aadf100f93d)
 *
 * The page is as new as the memory is old: it tells before anything is done with that.
 */
#ifndef RF_DAEMON_LIB_SYS_VMGEN_H
#define RF_DAEMON_LIB_SYS_VMGEN_H

#include <stdbool.h>
#include <stdint.h>

#define RF_VMGEN_CLOCK "/dev/vmclock0"

struct rf_vmgen {
	const volatile uint8_t *page; /* NULL = no such device, or without the counter */
	uint64_t initial_generation;  /* the counter at the start */
	int uevent_fd;                /* -1 = none can be heard */
};

/* What is not there says nothing: no error. */
void rf_vmgen_open(struct rf_vmgen *v, const char *clock);
void rf_vmgen_close(struct rf_vmgen *v);
/* As cheap as reading a word: may be asked before every write. */
bool rf_vmgen_has_changed(const struct rf_vmgen *v);
/* v->events is readable: takes all that is there. True: one of them says so. */
bool rf_vmgen_drain_uevents(const struct rf_vmgen *v);

#endif
