/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares what the quorum disks show about the writes of earlier epochs on reserved LUNs. */
#ifndef RF_DAEMON_CORE_EVIDENCE_H
#define RF_DAEMON_CORE_EVIDENCE_H

#include "core.h"

struct volume;

/* An epoch, and the devices that its owner had declared. Epoch 0 means that none is known. */
struct declared_epoch {
	uint64_t epoch;
	struct rf_fence_identity fence;
};

struct evidence {
	struct declared_epoch opened;  /* The last epoch that a ballot has shown as opened. */
	struct declared_epoch drained; /* The last epoch that was released as drained. */
	uint64_t requested_epoch;      /* The last epoch for which this node has sent EVICT. */
};

/* Learn from one disk's claim region. */
void rf_evidence_learn(const struct rf_core *c, struct volume *v, const uint8_t *region);
/* Send an EVICT request with its evidence (ringfence/fence.h). */
void rf_evidence_send_evict(struct rf_core *c, struct volume *v, bool is_quiet);
/* Return true if a successful revoke by the current fence proves that no write is left. */
bool rf_evidence_revoke_drains(const struct volume *v);
/* Return true if no write of this node's closed epoch or of an earlier epoch is left. */
bool rf_evidence_is_drained(const struct volume *v);

#endif
