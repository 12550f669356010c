/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds a gate without the dm-ringfence module, from two devices:
 *
 * - NAME is a dm-linear device that changes only to grow. Filesystems, udev and LVM use this
 * device.
 * - NAME+lease is a dm-flakey device (flakey.h). The fencer replaces its table to renew or
 *   close the gate.
 *
 * The kernel enforces the deadline. Unlike dm-ringfence, this gate does not read the claim
 * region and does not queue writes while a renewal is late.
 */
#ifndef RF_FENCE_FENCER_GATE_FLAKEY_GATE_H
#define RF_FENCE_FENCER_GATE_FLAKEY_GATE_H

#include "flakey.h"
#include "table.h"

#define RF_GATE_NAME_BYTES 128u

struct rf_flakey_gate {
	const char *name;
	char lease_name[RF_GATE_NAME_BYTES];
	/* The active dm table of the dm-flakey device, as last read from the kernel. */
	struct rf_flakey live;
	/*
	 * The following fields hold the dm-flakey table that this process last loaded, the
	 * epoch for which this process enabled writes, and the time until which writes pass.
	 */
	struct rf_flakey loaded;
	uint64_t epoch, until_ns;
	uint64_t deadline_ns; /* The lease deadline of the latest grant. */
};

void rf_flakey_gate_init(struct rf_flakey_gate *k, const char *name, bool gate_reads);
/*
 * Add the state of the dm-flakey device NAME+lease, if it exists, to the gate status `s`. Call
 * this before the other functions in this header. Returns 0 or -errno.
 */
int rf_flakey_gate_get_status(struct rf_flakey_gate *k, struct rf_dm_status *s, char *err,
			      size_t err_bytes);
/*
 * Return true if the existing gate maps the same device, offset and size as the table `t`. A
 * different size is accepted if `is_open` is true, which means that the gate device is in use.
 */
bool rf_flakey_gate_matches(const struct rf_flakey_gate *k, const struct rf_gate_table *t,
			    bool is_open);
/*
 * Create a closed gate. An existing gate must be drained and must not be open. Returns 0 or
 * -errno.
 */
int rf_flakey_gate_load(struct rf_flakey_gate *k, const struct rf_gate_table *t,
			const struct rf_dm_status *s, char *err, size_t err_bytes);
/*
 * Open the gate for an epoch or extend its deadline. Returns 0 or -errno. -ETIMEDOUT means that
 * I/O to the lower device hangs. The other errors are the same as for dm-ringfence (see the
 * `grant` message in ringfence/gate.h).
 */
int rf_flakey_gate_grant(struct rf_flakey_gate *k, const struct rf_dm_status *s,
			 const struct rf_fence_request *q, uint32_t lease_ms);
/*
 * Make the dm-flakey device reject writes, and wait up to `limit_ms` for the writes in flight.
 * Returns 0 once none is in flight, or -errno.
 */
int rf_flakey_gate_drain(struct rf_flakey_gate *k, uint32_t limit_ms);
/*
 * Extend a gate that is open or has never been open to `sectors`, without changing its state.
 * Returns 0 or -errno. After a failure, the gate works with its old size.
 */
int rf_flakey_gate_grow(struct rf_flakey_gate *k, uint64_t sectors, uint32_t limit_ms);
/* Remove the gate device, whichever target it uses, and its lease device if there is one. */
int rf_flakey_gate_remove(const struct rf_flakey_gate *k, const struct rf_dm_status *s,
			  char *err, size_t err_bytes);

#endif
