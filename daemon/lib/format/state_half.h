/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the bytes that follow a state record: the payload, and the tail of the annex
 * (ringfence/annex.h). The annex is opaque here.
 *
 * Releases up to 0.4.0 ignore the annex and commit their states without one. The current annex
 * is therefore that of the newest state that has one, which need not be the newest state.
 */
#ifndef RF_DAEMON_LIB_FORMAT_STATE_HALF_H
#define RF_DAEMON_LIB_FORMAT_STATE_HALF_H

#include "codec.h"
#include "ringfence/annex.h"

struct rf_newest_annex {
	uint8_t *data; /* The caller provides rf_annex_capacity() bytes. */
	uint32_t bytes;
	uint64_t epoch, version; /* Identify the state that held the annex; 0 = none. */
	/* Bit i-1 is set if a state half of node i was readable on any disk. */
	uint8_t readable_nodes[RF_NODES_MAX / 8];
};

/* Returns the size of the largest annex that a state half of the area can hold. */
uint32_t rf_annex_capacity(const struct rf_super *super);

/*
 * Copies the payload of s->length_bytes, and as much of the annex as fits, into `half` and `s`,
 * and sets their checksums. The caller then encodes `s`. Returns the bytes used in the half.
 */
uint32_t rf_state_pack(void *half, size_t half_bytes, struct rf_state *s, const void *payload,
		       const uint8_t *annex, uint32_t annex_bytes);
/* Returns false if the payload or the annex does not match its length and checksum in `s`. */
bool rf_state_payload_is_valid(const void *half, size_t half_bytes, const struct rf_state *s);

/* Takes the annex of a valid half of `node`, if the half has one and is newer. */
void rf_newest_annex_scan(struct rf_newest_annex *newest, uint32_t node, const void *half,
			  const struct rf_state *s);
/*
 * Replaces the annex with RF_ANNEX_LOST if a newer one may be unreadable, and then returns
 * true. `state_epoch` is that of the newest readable state, and `last_epoch` is the highest
 * epoch in which a leader can have committed.
 */
bool rf_newest_annex_check_loss(struct rf_newest_annex *newest, uint32_t nodes,
				uint64_t state_epoch, uint64_t last_epoch);

#endif
