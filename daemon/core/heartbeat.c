/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The heartbeat: write the own slot, look into the own slot and mailbox,
 * read the slots of leaders, tell everybody (heartbeat_send.c). Everything a follower
 * does when nothing happens begins in this file: three disk operations a beat at most.
 */
#include <string.h>

#include "state.h"

#define STOLEN_BEATS 8u
#define HEARD_BEATS 8u /* between two reads of a leader that is heard */

/* ---- own slot: content ---- */

static void fill_grants(const struct rf_core *c, struct rf_slot *s)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->volumes && n < RF_SLOT_GRANTS; i++) {
		const struct vote *w = &c->volume[i].vote;

		if (!w->candidate || w->candidate == c->me || !w->round ||
		    w->until_ns <= c->now)
			continue;
		s->grants[n++] = (struct rf_grant){.epoch = w->epoch,
						   .round = w->round,
						   .volume = (uint16_t)i,
						   .candidate = (uint8_t)w->candidate};
	}
}

/* A prevote asked through the disk, for one volume at a time. */
static void fill_want(const struct rf_core *c, struct rf_slot *s)
{
	for (uint32_t n = 0; n < c->volumes; n++) {
		const struct volume *v = &c->volume[(n + c->scan) % c->volumes];

		if (v->role != RF_ROLE_CANDIDATE)
			continue;
		s->want_epoch = v->campaign.epoch;
		s->want_round = v->campaign.round;
		s->want_volume = (uint16_t)v->number;
		return;
	}
}

/*
 * The first write of an incarnation says that every gate may be open. Until it is durable
 * the slot on disk may still say FREE, and an incarnation after this one would not wait for
 * it: should it then land late, as a ghost over a newer slot, it makes
 * others wait. If it said "closed" it would make them hurry. Nor is it known until
 * the last look (join.c) that no other host renewed a lease in this slot.
 */
static void fill_gates(struct rf_core *c, struct rf_slot *s)
{
	bool first = RF_RULE(FIRST_OPEN, c->join.stage != JOIN_DONE);

	rf_each_volume (c, v) {
		bool open = v->slot_open;

		rf_assert(!open || (v->my_epoch && v->role >= RF_ROLE_OPENING));
		if (open && !v->lease.open_seq)
			v->lease.open_seq = c->seq;
		if (!open && v->role == RF_ROLE_CLOSING && !v->closing.close_seq)
			v->closing.close_seq = c->seq;
		/* the slot says OPEN before the gate opens */
		rf_bit_set(s->gate_open, v->number,
			   first || v->earlier.is_open ||
				   (open && (RF_RULE(OPEN_BEFORE, true) || v->lease.opened)));
		rf_bit_set(s->leads, v->number,
			   rf_announced(c, v) && (open || v->role != RF_ROLE_CLOSING));
	}
}

/* Rules SAME_METHOD and HELD are about the fence that is open, not about the next one. */
static void fill_fences(const struct rf_core *c, struct rf_slot *s)
{
	rf_each_volume (c, v) {
		bool earlier =
			v->slot_open && v->lease.fenced && (!v->fence.kind || !rf_owning(v));
		uint16_t held_s = earlier ? v->lease.held_s : v->held_s;

		rf_fenced_set(&s->fenced, v->number,
			      v->earlier.is_open ? v->earlier.kind
			      : earlier          ? v->lease.fenced
						 : v->fence.kind);
		if (held_s > s->held_s)
			s->held_s = held_s;
	}
}

static bool idle(const struct rf_core *c)
{
	rf_each_volume (c, v) {
		if (v->slot_open || v->role == RF_ROLE_CLOSING ||
		    RF_RULE(FREE_IDLE, rf_volume_writes(v)))
			return false;
	}
	return !rf_resume_haunted(c);
}

/*
 * On disks that went back a slot may say closed of a gate that a dead host left open. This
 * incarnation knows, the next one does not: but where the slot was not left free that one
 * waits out any lease.
 */
static bool went_back(const struct rf_core *c)
{
	return RF_RULE(FREE_INTACT, c->health & RF_HEALTH_WENT_BACK);
}

/* FREE promises the next incarnation that nothing of this one will land any more. */
static bool must_stay_joined(const struct rf_core *c)
{
	return went_back(c) || rf_earlier_gates_are_open(c);
}

static bool may_free(const struct rf_core *c)
{
	return c->leaving && !must_stay_joined(c) && idle(c);
}

static void encode_slot(struct rf_core *c)
{
	struct rf_slot *s = &c->slot_record;

	rf_assert(c->slot.version == c->seq + 1);
	memset(s, 0, sizeof(*s));
	s->seq = c->seq = c->slot.version;
	c->slot.since_ns = c->now;
	s->incarnation = c->incarnation;
	s->generation = c->generation;
	s->unix_ns = c->unix_ns;
	s->order_seq = c->order_seq;
	memcpy(s->boot_id, c->cfg.boot_id, sizeof(s->boot_id));
	memcpy(s->host, c->cfg.host, sizeof(s->host));
	rf_mend_fill(c, s);
	s->state = may_free(c) ? RF_SLOT_FREE : RF_SLOT_JOINED;
	s->health = c->health;
	s->priority = c->cfg.priority;
	s->write_us = c->write_us;
	s->read_us = c->read_us;
	s->worst_us = c->worst_us;
	rf_peers_fill(c, s->hears);
	fill_gates(c, s);
	fill_grants(c, s);
	fill_want(c, s);
	fill_fences(c, s);
	rf_succession_fill(c, s);
	rf_assert(s->state == RF_SLOT_JOINED || !rf_map_count(s->gate_open, c->volumes));
	rf_slot_encode(c->slot.bytes, &c->super.id, c->me, s);
}

/* Behind a record that says free comes none: it would land on the next incarnation's. */
void rf_slot_change(struct rf_core *c)
{
	if (!RF_RULE(FREE_LAST, c->slot_record.state == RF_SLOT_FREE))
		c->slot.version = c->seq + 1;
}

/* ---- own slot: writing ---- */

/* The volume whose region is read behind the slot write: one that opens comes
 * first, for it waits. The others are read when the write is done. */
static uint32_t chained_volume(const struct rf_core *c)
{
	uint32_t found = RF_NO_VOLUME;

	rf_each_volume (c, v) {
		if (v->role == RF_ROLE_OPENING)
			return v->number;
		if (rf_lease_is_renewed(v) && found == RF_NO_VOLUME)
			found = v->number;
	}
	return found;
}

void rf_slot_push(struct rf_core *c)
{
	if (!rf_push_wanted(c, &c->slot))
		return;
	c->slot.volume = chained_volume(c);
	if (c->seq != c->slot.version) {
		encode_slot(c);
		rf_will_make(c);
	}
	rf_push(c, &c->slot); /* [write own slot -> read claim region] */
}

uint64_t rf_slot_majority(const struct rf_core *c)
{
	return rf_majority_reaches(c->slot.done, c->disks);
}

static void renew_others(struct rf_core *c, const struct op *op)
{
	struct io io = {.purpose = OP_RENEW, .tag = op->tag, .begun_ns = op->counts_ns};

	for (io.volume = 0; io.volume < c->volumes; io.volume++)
		if (io.volume != op->volume && rf_lease_is_renewed(&c->volume[io.volume]))
			rf_op_start(c, op->disk, &io);
}

void rf_slot_wrote(struct rf_core *c, struct volume *v, const struct op *op,
		   const uint8_t *region)
{
	rf_assert(op->tag <= c->seq);
	if (!op->wrote || c->join.stage != JOIN_DONE)
		return;
	if (region)
		rf_lease_observe(c, v, op, region);
	renew_others(c, op);
	if ((c->beat_unsent && rf_slot_majority(c) >= op->tag) ||
	    (c->damage_seq && rf_slot_majority(c) >= c->damage_seq))
		rf_heartbeat_send(c);
}

/* ---- own slot and mailbox: reading ---- */

static void obey_mailbox(struct rf_core *c, const struct rf_mailbox *m)
{
	if (m->order != RF_ORDER_STOP || RF_RULE(ORDER, m->incarnation != c->incarnation) ||
	    m->seq <= c->order_seq || c->order_pending)
		return;
	c->order_pending = m->seq;
	c->order_from = m->from;
	c->stopped = true;
	c->health |= RF_HEALTH_STOPPED;
	rf_say_own(c, NULL, RF_SAY_ORDERED, m->from, m->seq);
}

/* Another incarnation in my slot. A disk that missed my join still shows an older
 * generation, and a ghost of an incarnation that died while it joined an older sequence:
 * neither is theft. One who lives keeps up with my sequence, beat for beat. */
static bool stolen(const struct rf_core *c, const struct rf_slot *s)
{
	return s->incarnation != c->incarnation && s->generation >= c->generation &&
	       s->seq + STOLEN_BEATS > c->seq;
}

/* The mailbox is never this node's to write. When it is a good one of another area,
 * somebody formatted this one under its daemons: their records must not come back. */
static bool formatted(struct rf_core *c, uint32_t disk, enum rf_record_verdict mailbox)
{
	c->foreign &= (uint8_t)~DISK_BIT(disk);
	c->foreign |= mailbox == RF_RECORD_FOREIGN ? DISK_BIT(disk) : 0;
	return RF_RULE(FORMATTED, rf_most(c, c->foreign));
}

void rf_own_read(struct rf_core *c, struct volume *v, const struct op *op, const uint8_t *read)
{
	const uint8_t *box = read + c->super.id.stride_bytes;
	struct rf_mailbox m;
	struct rf_slot s;
	bool readable;
	enum rf_record_verdict mailbox = rf_mailbox_decode(box, &c->super.id, c->me, &m);

	(void)v;
	if (formatted(c, op->disk, mailbox)) {
		rf_over(c, RF_SAY_FORMATTED, 0, 0);
		return;
	}
	if (mailbox == RF_RECORD_OK)
		rf_maintenance_read(c, &m.maintenance);
	if (c->join.stage != JOIN_DONE) {
		rf_join_own(c, op, read);
		return;
	}
	readable = rf_slot_decode(read, &c->super.id, c->me, &s) == RF_RECORD_OK;
	if (RF_RULE(STOLEN, readable && stolen(c, &s))) {
		rf_over(c, RF_SAY_STOLEN, s.incarnation, s.generation);
		return;
	}
	rf_rollback_slot(c, op, read);
	/* where a changed area lay, any part of a later one may lie now */
	if (op->begun_ns >= c->doubt_ns &&
	    (!c->super.changes || readable || mailbox == RF_RECORD_OK))
		c->doubt_seen |= DISK_BIT(op->disk);
	if (c->doubt_ns && rf_most(c, c->doubt_seen))
		c->doubt_ns = 0;
	if (mailbox == RF_RECORD_OK)
		obey_mailbox(c, &m);
}

/*
 * Its last heartbeat has said what its slot would, and is no replay. Else the reads of a
 * cluster grow with the square of its nodes. Who cannot evict reads all the same: the wait for
 * a lease begins at a read (exclusion.c).
 */
static bool heard_enough(const struct rf_core *c, const struct volume *v)
{
	const struct peer *p = &c->peer[v->owner];
	struct rf_fence leader;

	return v->can & RF_FENCE_CAN_EVICT && rf_declaration_of_leader(c, v, &leader) &&
	       rf_fence_aborts(&v->fence, &leader) && rf_peer_answers(c, p) &&
	       c->now - p->net_ns < c->hb_ns && c->now - v->seen_ns < c->hb_ns &&
	       c->now - p->read_ns < HEARD_BEATS * c->hb_ns;
}

static void read_leaders(struct rf_core *c)
{
	rf_each_volume (c, v)
		if (v->owner && v->owner != c->me && v->epoch_state == RF_EPOCH_CLAIMED &&
		    c->peer[v->owner].asked_ns != c->now && !heard_enough(c, v))
			rf_peer_read(c, v->owner);
}

/* ---- the beat ---- */

static void leave(struct rf_core *c)
{
	bool freed = c->slot_record.state == RF_SLOT_FREE;

	if (!c->leaving)
		return;
	if (must_stay_joined(c) && idle(c)) {
		rf_halt(c, RF_CAUSE_SHUTDOWN);
		return;
	}
	/* as soon as it may be said, and once: a write that hangs must not make this
	 * node write its slot as fast as the disk can */
	if (!freed && may_free(c))
		rf_slot_change(c);
	if (!freed || rf_slot_majority(c) < c->slot_record.seq)
		return;
	rf_say_own(c, NULL, RF_SAY_LEFT, c->generation, 0);
	rf_halt(c, RF_CAUSE_SHUTDOWN);
}

static void beat(struct rf_core *c)
{
	rf_announce_beat(c, c->beat_ns);
	c->beat_ns += c->hb_ns;
	if (c->beat_ns <= c->now)
		c->beat_ns = c->now + c->hb_ns;
	rf_assert(c->join.stage == JOIN_DONE && c->beat_ns > c->now);
	c->health &= ~(RF_HEALTH_PAUSED | RF_HEALTH_BARRED | RF_HEALTH_NO_LINK);
	c->health &= ~(RF_HEALTH_FENCE | RF_HEALTH_UNSAFE);
	rf_each_volume (c, v) {
		c->health |= v->fence_fails ? RF_HEALTH_FENCE : 0;
		c->health |= v->fence.is_unsafe ? RF_HEALTH_UNSAFE : 0;
	}
	c->health |= c->unplugged_ns ? RF_HEALTH_NO_LINK : 0;
	c->health |= (c->paused ? RF_HEALTH_PAUSED : 0) | (c->barred ? RF_HEALTH_BARRED : 0);
	rf_maintenance_beat(c);
	rf_push_retry(c);
	rf_slot_change(c);
	c->look_ns = c->now + c->hb_ns / 16;
	rf_read(c, OP_OWN, RF_NO_VOLUME, 0, 0);
	rf_will_beat(c);
	read_leaders(c);
	rf_peers_scan(c);
	rf_isolation_beat(c);
	rf_mend_beat(c);
	c->scan++;
}

void rf_heartbeat_advance(struct rf_core *c)
{
	rf_assert(!c->halted && c->join.stage == JOIN_DONE);
	leave(c);
	if (c->halted)
		return;
	if (c->now >= c->beat_ns)
		beat(c);
	rf_slot_push(c);
	rf_announce_advance(c);
}
