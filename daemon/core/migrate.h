/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node keeps of a change of its area (migrate.c); a part of state.h. */
#ifndef RF_CORE_SUCCESSION_H
#define RF_CORE_SUCCESSION_H

#include "core.h"

struct succession {
	uint64_t asked; /* as the slot says them */
	uint8_t answer;
	bool sealed;
	uint8_t successor[RF_UUID_BYTES];
	uint64_t write_ns; /* when the seals are written next */
};

struct volume;

/* ---- in the area that is left ---- */

void rf_succession_event(struct rf_core *c, const struct rf_event *e);
/* Of a claim region that is not whole: is that because of a seal? */
bool rf_succession_seen(struct rf_core *c, const struct volume *v, const uint8_t *region);
/* My ballot as it was read, sealed or not; and as it is to be written. */
bool rf_own_ballot_decode(struct rf_core *c, const struct volume *v, const uint8_t *record,
			  struct rf_ballot *b);
void rf_own_ballot_encode(const struct rf_core *c, struct volume *v);
/* Rule BALLOT_BEYOND, for a ballot of mine that no disk shows yet. */
void rf_own_ballot_learn(struct rf_core *c, struct volume *v);

/* ---- in its successor ---- */

uint64_t rf_settle_left_ns(const struct rf_core *c);
/* When a lease that the node may have from the predecessor is over; 0 = it has none. */
uint64_t rf_old_lease_ends(const struct rf_core *c, uint32_t node);
/* Of one that excludes: a node that may still write by a lease of the predecessor; 0 = none. */
uint32_t rf_old_lease_holder(const struct rf_core *c, const struct volume *v);

/* ---- in both ---- */

void rf_succession_advance(struct rf_core *c);
void rf_succession_fill(const struct rf_core *c, struct rf_slot *s);

#endif
