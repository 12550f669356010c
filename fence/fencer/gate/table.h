/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table line of a gate, from what the quorum area says. */
#ifndef RF_FENCE_FENCER_GATE_TABLE_H
#define RF_FENCE_FENCER_GATE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/area/open.h"
#include "ringfence/gate.h"

#define RF_GATE_PARAMS_BYTES 4096u

struct rf_gate_table {
	/* given */
	const char *device; /* the data lies on it */
	uint32_t position;  /* of that among the devices of the volume, from 1 */
	uint32_t node, volume;
	uint32_t check_ms; /* 0: a quarter of the lease */
	bool gate_reads, conflict;
	/* found */
	uint64_t area; /* rf_uuid_short() */
	bool check_by_lease;
	uint64_t sectors;
	char data[48]; /* MAJOR:MINOR OFFSET, as the kernel prints them */
	uint32_t lease_ms, hold_ms, grace_ms;
	char uuid[64]; /* of the dm device */
	char params[RF_GATE_PARAMS_BYTES];
};

/* Fill in the table from an open area. This blocks as long as a disk does. Return 0, or -errno
 * and a message. */
int rf_gate_table_make(struct rf_gate_table *t, const struct rf_area *area, char *err,
		       size_t err_bytes);

/* May a gate that was loaded with a line, and never opened, stay with another one made now? If
 * they differ only in the order of the regions and in which are absent, and, unless somebody
 * has the device open, none has come back. */
bool rf_gate_table_is_reusable(const char *loaded, const char *current, bool is_open);

#endif
