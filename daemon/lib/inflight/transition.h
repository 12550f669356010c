/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks an array how long it may pause I/O while a LUN moves to another controller. SCSI calls
 * that an ALUA state transition, and NVMe calls it an ANA change. sysfs shows neither time.
 */
#ifndef RF_DAEMON_LIB_INFLIGHT_TRANSITION_H
#define RF_DAEMON_LIB_INFLIGHT_TRANSITION_H

#include <stddef.h>
#include <stdint.h>

#define RF_NVME_IDENTIFY_BYTES 4096u

struct rf_transition {
	uint32_t ms;     /* How long Linux waits for a transition; 0 if none is expected. */
	char source[80]; /* The origin of `ms`, for a message. */
};

/*
 * Query a SCSI disk with ALUA or an NVMe controller by its kernel name. The result is 0 ms if
 * the caller lacks the permission. The call can block for several command timeouts.
 */
struct rf_transition rf_transition_query(const char *name);
/* Evaluate the reply to REPORT TARGET PORT GROUPS. `bytes` is 0 if the command has failed. */
struct rf_transition rf_transition_parse_alua(const uint8_t *reply, size_t bytes);
/* Evaluate the Identify Controller data structure. */
struct rf_transition rf_transition_parse_ana(const uint8_t id[RF_NVME_IDENTIFY_BYTES]);

#endif
