/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The committed state blob: small, replaced as a whole, found by every later
 * leader.
 *
 * A put is [write own state -> read the claim region] on a majority of disks,
 * and counts only when no region shows this epoch superseded: a later leader
 * reads all states after its own ballot is durable, so either it sees this
 * write, or this read sees its ballot. A new leader writes what it loaded again
 * under its own epoch before it acts on it, so that a late write of an older
 * leader, never acknowledged, cannot come to light under a third one.
 *
 * A blob is written to one half while the other keeps the last committed one: a
 * torn write never destroys what was acknowledged. Disks differ: one may have missed
 * what the others committed, or hold what they have not. So each gets the blob over the
 * half that it can spare, and none before it is known which that is.
 */
#include <string.h>

#include "state.h"

static void refuse(struct rf_core *c, struct volume *v)
{
	rf_emit_own_decision(c, v, RF_SAY_STATE_REFUSED, v->commit.version, 0);
}

static bool newer(struct stamp a, struct stamp b)
{
	return a.epoch > b.epoch || (a.epoch == b.epoch && a.version > b.version);
}

/* ---- writing ---- */

/* Over the older one: the newest that is durable on this disk stays. */
static uint32_t spare_half(const struct commit *k, uint32_t disk)
{
	const struct stamp *own = k->own[RF_RULE(SPARE_HALF, true) ? disk : 0];

	return newer(own[0], own[1]);
}

static void write_to(struct rf_core *c, struct volume *v, uint32_t disk)
{
	struct commit *k = &v->commit;
	uint32_t half = spare_half(k, disk);
	struct io io = {.purpose = OP_COMMIT,
			.volume = v->number,
			.index = half,
			.tag = k->id,
			.data = v->commit.halves + half * rf_geo_half_bytes(&c->super),
			.data_len = RF_RECORD_BYTES + k->length};

	rf_assert(k->writing && !(k->given & DISK_BIT(disk)));
	rf_assert(io.data_len <= rf_geo_half_bytes(&c->super));
	/* it has a later one of mine (the other disks went back), or is busy with an older */
	if (!newer((struct stamp){v->leadership.epoch, k->version}, k->own[disk][!half]) ||
	    !rf_op_start(c, disk, &io)) {
		k->failed |= DISK_BIT(disk);
		return;
	}
	k->given |= DISK_BIT(disk);
	k->own[disk][half] = (struct stamp){0};
}

/* To each disk once. One that did not answer while the state was loaded is read first. */
static void give(struct rf_core *c, struct volume *v)
{
	struct commit *k = &v->commit;
	uint8_t known = RF_RULE(HALVES_KNOWN, true) ? k->known : (uint8_t)~0;

	for (uint32_t d = 0; d < c->disks; d++)
		if (known & (uint8_t) ~(k->given | k->failed) & DISK_BIT(d))
			write_to(c, v, d);
	rf_op_read(c, OP_STATES, v->number, 0, known | k->failed);
}

static void write_state(struct rf_core *c, struct volume *v)
{
	struct commit *k = &v->commit;
	struct rf_state s = {.seq = ++k->id,
			     .epoch = v->leadership.epoch,
			     .version = k->version,
			     .length_bytes = k->length,
			     .payload_crc = rf_crc32c(v->commit.payload, k->length)};

	rf_assert(!k->writing && v->role >= RF_ROLE_LOADING && v->role <= RF_ROLE_ACTIVE);
	k->writing = true;
	k->done = k->failed = k->given = 0;
	for (uint32_t h = 0; h < 2; h++) {
		uint8_t *at = v->commit.halves + h * rf_geo_half_bytes(&c->super);

		rf_state_encode(at, &c->super.id, v->number, c->me, h, &s);
		memcpy(at + RF_RECORD_BYTES, v->commit.payload, k->length);
	}
	give(c, v);
}

void rf_commit_on_written(struct rf_core *c, struct volume *v, const struct op *op,
			  const uint8_t *region)
{
	struct commit *k = &v->commit;
	enum rf_claim_verdict verdict;

	if (op->tag != k->id || !(k->given & DISK_BIT(op->disk)))
		return;
	if (op->wrote)
		k->own[op->disk][op->index] = (struct stamp){v->leadership.epoch, k->version};
	if (!k->writing)
		return;
	rf_assert(v->role >= RF_ROLE_LOADING && v->role <= RF_ROLE_ACTIVE);
	verdict = rf_claim_evaluate(c, v, op, region, v->leadership.epoch);
	if (!k->writing)
		return; /* the disks went back: nothing is led any more */
	if (RF_RULE(COMMIT_CHECK, verdict == RF_CLAIM_SUPERSEDED))
		rf_leadership_on_superseded(c, v);
	else if (verdict == RF_CLAIM_UNREADABLE)
		k->failed |= DISK_BIT(op->disk);
	else
		k->done |= DISK_BIT(op->disk);
}

void rf_commit_put(struct rf_core *c, struct volume *v, const uint8_t *data, uint32_t len)
{
	struct commit *k = &v->commit;

	/* reconciling, too: that is when what is left of the work is ended */
	if (v->role < RF_ROLE_RECONCILING || v->role > RF_ROLE_ACTIVE || k->writing ||
	    len > rf_geo_payload_bytes(&c->super) || (len && !data)) {
		refuse(c, v);
		return;
	}
	memcpy(v->commit.payload, data, len);
	k->length = len;
	k->version++;
	k->is_put = true;
	write_state(c, v);
}

/* ---- loading ---- */

void rf_commit_init(struct volume *v, uint8_t *payload, uint8_t *halves)
{
	v->commit.payload = payload;
	v->commit.halves = halves;
}

void rf_commit_restore(struct volume *v, const struct rf_life_volume *saved)
{
	v->commit.id = saved->state_seq;
	v->commit.version = saved->state_tried;
	v->commit.committed = saved->state_committed;
}

void rf_commit_load(struct volume *v)
{
	struct commit *k = &v->commit;

	rf_assert(v->role == RF_ROLE_LOADING);
	*k = (struct commit){
		.id = k->id, .loading = true, .payload = k->payload, .halves = k->halves};
	rf_op_reset_read_backoff(v);
}

/* False: torn; such a write was never acknowledged. */
static bool readable(const struct rf_core *c, const struct volume *v, uint32_t node,
		     uint32_t half, const uint8_t *bytes, struct rf_state *s)
{
	return rf_state_decode(bytes, &c->super.id, v->number, node, half, s) == RF_RECORD_OK &&
	       rf_state_payload_ok(bytes, rf_geo_half_bytes(&c->super), s);
}

static void weigh_half(struct rf_core *c, struct volume *v, uint32_t node, uint32_t half,
		       const uint8_t *bytes)
{
	struct commit *k = &v->commit;
	struct rf_state s;

	if (!readable(c, v, node, half, bytes, &s))
		return;
	if (node == c->me)
		k->id = rf_max_u64(k->id, s.seq);
	if (!newer((struct stamp){s.epoch, s.version}, k->best))
		return;
	rf_assert(s.length_bytes <= rf_geo_payload_bytes(&c->super));
	k->best = (struct stamp){s.epoch, s.version};
	k->length = s.length_bytes;
	memcpy(v->commit.payload, bytes + RF_RECORD_BYTES, s.length_bytes);
}

/* What this disk has in my own halves, before anything is written there. */
static void know_own(struct rf_core *c, struct volume *v, uint32_t disk, const uint8_t *halves)
{
	struct commit *k = &v->commit;
	struct rf_state s;

	if (k->known & DISK_BIT(disk))
		return;
	k->known |= DISK_BIT(disk);
	for (uint32_t h = 0; h < 2; h++)
		if (readable(c, v, c->me, h, halves + h * rf_geo_half_bytes(&c->super), &s))
			k->own[disk][h] = (struct stamp){s.epoch, s.version};
}

/* The one that the process before this had committed: a newer one may be on a minority. */
static void recall(struct rf_core *c, struct volume *v, uint32_t disk, const uint8_t *halves)
{
	const struct stamp *own = v->commit.own[disk];

	for (uint32_t h = 0; h < 2; h++)
		if (own[h].epoch == v->leadership.epoch &&
		    own[h].version == v->commit.committed)
			weigh_half(c, v, c->me, h, halves + h * rf_geo_half_bytes(&c->super));
}

bool rf_commit_is_restored(const struct volume *v)
{
	rf_assert(v->leadership.epoch && !v->commit.loading);
	return v->commit.best.epoch == v->leadership.epoch;
}

void rf_commit_on_read(struct rf_core *c, struct volume *v, const struct op *op,
		       const uint8_t *states)
{
	struct commit *k = &v->commit;
	uint64_t half = rf_geo_half_bytes(&c->super);

	/* what was read under an earlier epoch of mine is older than what came between */
	rf_assert(!k->loading || v->role == RF_ROLE_LOADING);
	if (RF_RULE(STATES_EPOCH, op->tag != v->leadership.epoch))
		return;
	if (!states) {
		rf_op_back_off_reads(c, v);
		k->failed |= DISK_BIT(op->disk);
		return;
	}
	know_own(c, v, op->disk, states + 2ull * (c->me - 1) * half);
	if (c->join.stage == JOIN_RESUME)
		recall(c, v, op->disk, states + 2ull * (c->me - 1) * half);
	if (!k->loading)
		return;
	for (uint32_t j = 1; j <= c->nodes; j++)
		for (uint32_t h = 0; h < 2; h++)
			weigh_half(c, v, j, h, states + (2ull * (j - 1) + h) * half);
	k->done |= DISK_BIT(op->disk);
}

static void read_states(struct rf_core *c, struct volume *v)
{
	/* Only disks that have my ballot: a put of an older leader that reaches such a
	 * disk after this read, reads the ballot there and is not acknowledged. */
	uint8_t never = RF_RULE(STATES_DISKS, true) ? (uint8_t)~v->ballot.phase2_disks : 0;

	if (c->now >= v->io.read_retry_ns)
		rf_op_read(c, OP_STATES, v->number, 0, v->commit.done | never);
}

static void loaded(struct rf_core *c, struct volume *v)
{
	struct commit *k = &v->commit;

	k->loading = false;
	/* Epoch 0: nothing was ever committed. That is written, too: else a late write
	 * of an older leader would come to light under the next one. */
	if (k->best.epoch >=
	    v->leadership.epoch) { /* a later leader has been at work already */
		rf_leadership_on_superseded(c, v);
		return;
	}
	k->version = k->best.version;
	k->is_put = false;
	k->id += SEQUENCE_JUMP;
#ifdef RF_MUTANT
	if (!RF_RULE(RECOMMIT, true)) {
		rf_emit_own_decision(c, v, RF_SAY_LOADED, k->version, k->length);
		rf_leadership_on_loaded(c, v);
		return;
	}
#endif
	write_state(c, v);
}

/* ---- going on, and ending ---- */

void rf_commit_abort(struct rf_core *c, struct volume *v)
{
	if (v->commit.writing && v->commit.is_put)
		refuse(c, v);
	v->commit.loading = v->commit.writing = false;
}

void rf_commit_discard_disk(struct volume *v, uint32_t disk)
{
	v->commit.done &= (uint8_t)~DISK_BIT(disk);
	v->commit.failed |= DISK_BIT(disk);
}

static void settle(struct rf_core *c, struct volume *v)
{
	struct commit *k = &v->commit;
	enum rf_verdict verdict = rf_disks_verdict(c, k->done, k->failed);

	if (verdict == RF_PENDING)
		return; /* each write ends, at the latest by its deadline */
	k->writing = false;
	if (verdict == RF_WON) {
		k->committed = k->version;
		rf_emit_own_decision(c, v, k->is_put ? RF_SAY_STATE_COMMITTED : RF_SAY_LOADED,
				     k->version, k->length);
		if (!k->is_put)
			rf_leadership_on_loaded(c, v);
	} else if (k->is_put) {
		refuse(c, v); /* it may still come to light; the version is not used again */
	} else {
		rf_leadership_lose(c, v, RF_CAUSE_EXPIRED, 0);
	}
}

void rf_commit_advance(struct rf_core *c, struct volume *v)
{
	struct commit *k = &v->commit;

	if (k->loading && rf_is_majority(c, k->done)) {
		loaded(c, v);
	} else if (k->loading) {
		read_states(c, v);
	} else if (k->writing) {
		give(c, v);
		settle(c, v);
	}
}
