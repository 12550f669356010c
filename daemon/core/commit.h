/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The committed state blob of a leader (commit.c); a part of state.h. */
#ifndef RF_CORE_COMMIT_H
#define RF_CORE_COMMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/limits.h"

struct commit {
	bool loading, writing, is_put;
	uint8_t done, failed; /* disks */
	uint8_t known, given; /* disks whose `own` was read; that got the pending write */
	uint64_t id;          /* of the pending write */
	uint64_t version;     /* last tried; never used twice under one epoch */
	uint64_t committed;   /* last that counts */
	struct stamp {
		uint64_t epoch, version;
	} best;                            /* newest found while loading */
	struct stamp own[RF_DISKS_MAX][2]; /* durable in my halves; 0 = nothing to keep */
	uint32_t length;                   /* of the blob in `payload` */
};

struct rf_core;
struct volume;
struct op;

void rf_commit_load(struct rf_core *c, struct volume *v);
void rf_commit_states(struct rf_core *c, struct volume *v, const struct op *op,
		      const uint8_t *states);
bool rf_commit_recalled(const struct volume *v); /* resuming: the committed one was found */
void rf_commit_put(struct rf_core *c, struct volume *v, const uint8_t *data, uint32_t len);
void rf_commit_wrote(struct rf_core *c, struct volume *v, const struct op *op,
		     const uint8_t *region);
void rf_commit_lost(struct rf_core *c, struct volume *v); /* the leadership is */
void rf_commit_advance(struct rf_core *c, struct volume *v);

#endif
