/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the kernel tells of devices, before udev has heard it. */
#ifndef RF_DAEMON_LIB_SYS_UEVENTS_H
#define RF_DAEMON_LIB_SYS_UEVENTS_H

#include <stdbool.h>
#include <stddef.h>

/* A descriptor to poll, or -1: nothing can be heard. */
int rf_uevents_open(void);
/* Takes all that is there. True: one is wanted; or some were lost, and `lost` counts as one. */
bool rf_uevents_drain(int fd, bool (*wanted)(const char *event, size_t bytes), bool lost);
/* An event is "ACTION@PATH", then KEY=VALUE, each with its NUL. Is this one of them? Not whole:
 * does one begin so? */
bool rf_uevent_contains(const char *event, size_t bytes, const char *text, bool exact);

#endif
