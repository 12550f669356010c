/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives device events (uevents) directly from the kernel, without waiting for udev. */
#ifndef RF_DAEMON_LIB_SYS_UEVENTS_H
#define RF_DAEMON_LIB_SYS_UEVENTS_H

#include <stddef.h>

/*
 * Opens a socket for kernel uevents. Returns a descriptor to poll, or -1 if uevents are
 * unavailable.
 */
int rf_uevents_open(void);
/*
 * Reads all pending uevents, and returns true if the callback `wanted` returns true for any of
 * them. If `lost` is true, an overflow of the socket buffer also counts as a match.
 */
bool rf_uevents_drain(int fd, bool (*wanted)(const char *event, size_t bytes), bool lost);
/*
 * Returns true if a string in the uevent equals `text`, or starts with `text` if `exact` is
 * false. A uevent consists of NUL-terminated strings: "ACTION@PATH", followed by KEY=VALUE
 * pairs.
 */
bool rf_uevent_contains(const char *event, size_t bytes, const char *text, bool exact);

#endif
