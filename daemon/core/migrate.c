/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An area gets a successor. A node seals the old one: it writes its ballots so that they are
 * unreadable to every claim, renewal and commit. Its incarnation then crosses, in another
 * process (daemon/migrate/switch.h), and resumes in the successor.
 */
#include "state.h"
#include <string.h>

/* ---- sealing ---- */

static void seal(struct rf_core *c, const uint8_t *successor)
{
	if (c->succession.sealed)
		return;
	c->succession.sealed = true;
	memcpy(c->succession.successor, successor, RF_UUID_BYTES);
}

void rf_succession_event(struct rf_core *c, const struct rf_event *e)
{
	rf_assert(e->kind == RF_EV_CHANGE);
	c->succession.asked = e->change.answer ? rf_uuid_short(e->change.successor) : 0;
	c->succession.answer = e->change.answer;
	if (e->change.decided)
		seal(c, e->change.successor);
}

bool rf_succession_seen(struct rf_core *c, const struct volume *v, const uint8_t *region)
{
	const uint8_t *successor = rf_region_sealed(region, &c->super.id, v->number);

	if (successor)
		seal(c, successor);
	return successor != NULL;
}

/* A seal is a promise: a later incarnation keeps it, and the name in it. */
bool rf_own_ballot_decode(struct rf_core *c, const struct volume *v, const uint8_t *record,
			  struct rf_ballot *b)
{
	const uint8_t *successor = rf_ballot_sealed(record, &c->super.id, v->number, c->me, b);

	rf_assert(c->join.stage != JOIN_DONE);
	if (!successor)
		return rf_ballot_decode(record, &c->super.id, v->number, c->me, b) ==
		       RF_RECORD_OK;
	c->succession.sealed = true;
	memcpy(c->succession.successor, successor, RF_UUID_BYTES);
	return true;
}

void rf_own_ballot_encode(const struct rf_core *c, struct volume *v)
{
	rf_assert(!v->own_unreadable);
	rf_ballot_encode(v->ballot.bytes, &c->super.id, v->number, c->me, &v->mine);
	if (c->succession.sealed)
		rf_ballot_seal(v->ballot.bytes, c->succession.successor);
}

/* Not behind a seal: the successor may never hear of it, and would seem an old copy (rule
 * FLOOR). */
void rf_own_ballot_learn(struct rf_core *c, struct volume *v)
{
	if (c->succession.sealed || v->mine.instance <= v->epoch + 1)
		return;
	v->instance = v->mine.instance;
	rf_decided_learn(c, v, v->instance - 1, 0, 0);
}

/* Anew with each beat, for disks that missed or lost them. */
static void write_seals(struct rf_core *c)
{
	bool due = c->now >= c->succession.write_ns && !c->leaving;

	if (due)
		c->succession.write_ns = c->now + c->hb_ns;
	rf_each_volume (c, v) {
		if (v->role == RF_ROLE_CANDIDATE || v->role == RF_ROLE_CLAIMING)
			rf_campaign_abandon(c, v, c->hb_ns);
		if (due && !v->own_unreadable) {
			v->mine.seq++;
			v->ballot.version++;
			rf_own_ballot_encode(c, v);
		}
		rf_push(c, &v->ballot);
	}
}

/* ---- what the predecessor has left; it was sealed before this core began ---- */

uint64_t rf_settle_left_ns(const struct rf_core *c)
{
	uint64_t at = c->cfg.now_ns + c->cfg.old.settle_ms * RF_MS_NS;

	rf_assert(c->cfg.old.settle_ms >= c->cfg.old.expiry_ms);
	return at > c->now ? at - c->now : 0;
}

static bool old_leases_run(const struct rf_core *c)
{
	return c->now < c->cfg.now_ns + c->cfg.old.expiry_ms * RF_MS_NS;
}

/* A lease of this area may be the shorter one. */
uint64_t rf_old_lease_ends(const struct rf_core *c, uint32_t node)
{
	return RF_RULE(OLD_LEASES, rf_bit_get(c->cfg.old.open, node - 1))
		       ? c->cfg.now_ns + c->cfg.old.expiry_ms * RF_MS_NS
		       : 0;
}

/* A copied slot is older than the seal: that it says closed proves nothing. */
uint32_t rf_old_lease_holder(const struct rf_core *c, const struct volume *v)
{
	rf_assert(v->role == RF_ROLE_EXCLUDING);
	for (uint32_t j = 1; j <= RF_NODES_MAX && old_leases_run(c); j++)
		if (j != c->me && rf_old_lease_ends(c, j) &&
		    (j > c->nodes || !v->exclusion[j].arrived))
			return j;
	return 0;
}

/* An owner that has yet to cross is not silent: nobody could take its place sooner anyway. */
static void await_owners(struct rf_core *c)
{
	rf_each_other (c, j) {
		if (!c->peer[j].copied || !rf_bit_get(c->cfg.old.open, j - 1))
			continue;
		rf_each_volume (c, v)
			if (!v->owner || v->owner == j)
				v->seen_ns = c->now;
	}
}

void rf_succession_advance(struct rf_core *c)
{
	rf_assert(c->join.stage == JOIN_DONE);
	if (c->succession.sealed)
		write_seals(c);
	else if (old_leases_run(c))
		await_owners(c);
}

void rf_succession_fill(const struct rf_core *c, struct rf_slot *s)
{
	s->asked = c->succession.asked;
	s->answer = c->succession.answer;
	s->change = RF_CHANGE_ABLE;
	if (c->super.changes && !rf_settle_left_ns(c))
		s->change |= RF_CHANGE_SETTLED;
}
