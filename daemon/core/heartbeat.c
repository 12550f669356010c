/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the periodic heartbeat. In each heartbeat, the node reads its slot and mailbox, writes
 * its slot, and sends a datagram (heartbeat_send.c). It also reads the slots of the leaders,
 * but only at every ninth heartbeat if their datagrams arrive and the fence can evict them. An
 * idle follower of one leader needs at most three operations per disk and heartbeat.
 */
#include <string.h>

#include "state.h"

#define STOLEN_SEQ_WINDOW 8u
/*
 * A follower reads the leader's disk heartbeat at least once in this many heartbeat intervals,
 * even while the leader is reachable over the network.
 */
#define LEADER_READ_HEARTBEATS 8u

uint32_t rf_health_flags(const struct rf_core *c)
{
	return c->heartbeat.health | c->io.health |
	       (c->impaired.no_disks_ns ? RF_HEALTH_WRITE_FAILING : 0) |
	       (rf_own_lease_has_lapsed(c) ? RF_HEALTH_NO_RENEWAL : 0) |
	       (c->admin.is_paused ? RF_HEALTH_PAUSED : 0) |
	       (c->admin.is_stopped ? RF_HEALTH_STOPPED : 0) |
	       (c->maintenance.is_active ? RF_HEALTH_MAINTENANCE : 0) |
	       (c->rollback.is_fatal ? RF_HEALTH_WENT_BACK : 0) |
	       (c->is_damaged ? RF_HEALTH_DAMAGED : 0) |
	       (c->is_undrained ? RF_HEALTH_UNDRAINED : 0);
}

static void fill_grants(const struct rf_core *c, struct rf_slot *s)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->volumes && n < RF_SLOT_GRANTS; i++) {
		const struct vote *vote = &c->volume[i].vote;

		if (!vote->candidate || vote->candidate == c->me || !vote->round ||
		    vote->until_ns <= c->now)
			continue;
		s->grants[n++] = (struct rf_grant){.epoch = vote->epoch,
						   .round = vote->round,
						   .volume = (uint16_t)i,
						   .candidate = (uint8_t)vote->candidate};
	}
}

/*
 * Publish a prevote request in this node's slot on the quorum disks. The slot has space for
 * only one request, so the volumes with a running election take turns.
 */
static void fill_prevote(const struct rf_core *c, struct rf_slot *s)
{
	for (uint32_t n = 0; n < c->volumes; n++) {
		const struct volume *v = &c->volume[(n + c->heartbeat.count) % c->volumes];

		if (v->role != RF_ROLE_CANDIDATE)
			continue;
		s->want_epoch = v->campaign.epoch;
		s->want_round = v->campaign.round;
		s->want_volume = (uint16_t)v->number;
		return;
	}
}

/*
 * Store in this node's slot record which volumes it leads and which it may write to.
 *
 * The first record after the daemon starts marks all volumes as possibly written, for two
 * reasons (rule FIRST_OPEN):
 * - If this write is delayed, it can overwrite the record of a later daemon. It must not make
 *   the other nodes conclude that the later daemon has stopped writing.
 * - Another host with the same node ID may hold a lease, until join.c has ruled that out.
 */
static void fill_gates(struct rf_core *c, struct rf_slot *s)
{
	bool first = RF_RULE(FIRST_OPEN, c->join.stage != JOIN_DONE);

	rf_each_volume (c, v) {
		bool open = v->leadership.is_slot_open;

		rf_assert(!open || (v->leadership.epoch && v->role >= RF_ROLE_OPENING));
		rf_lease_on_slot_encoded(v, c->slot.seq);
		rf_leadership_on_slot_encoded(v, c->slot.seq);
		/*
		 * Other nodes must be able to read "gate open" from this node's slot before the
		 * gate admits writes (rule OPEN_BEFORE).
		 */
		rf_bit_set(s->gate_open, v->number,
			   first || v->earlier.is_open ||
				   (open && (RF_RULE(OPEN_BEFORE, true) || v->lease.opened)));
		rf_bit_set(s->leads, v->number,
			   rf_heartbeat_announces(c, v) &&
				   (open || v->role != RF_ROLE_CLOSING));
	}
}

/*
 * Store the kind of each volume's fence in this node's slot record. If the configuration
 * changes while the node has write access, keep publishing the old fence, because the writes
 * still pass through it (rules SAME_METHOD and HELD).
 */
static void fill_fences(const struct rf_core *c, struct rf_slot *s)
{
	rf_each_volume (c, v) {
		bool earlier = v->leadership.is_slot_open && v->lease.restored_fence_kind &&
			       (!v->local.fence.kind || !rf_owns_epoch(v));
		uint16_t held_s = earlier ? v->lease.restored_held_s : v->local.held_s;

		rf_fence_kinds_set(&s->fenced, v->number,
				   v->earlier.is_open ? v->earlier.kind
				   : earlier          ? v->lease.restored_fence_kind
						      : v->local.fence.kind);
		if (held_s > s->held_s)
			s->held_s = held_s;
	}
}

static bool are_volumes_idle(const struct rf_core *c)
{
	rf_each_volume (c, v) {
		if (v->leadership.is_slot_open || v->role == RF_ROLE_CLOSING ||
		    RF_RULE(FREE_IDLE, rf_op_pending_writes(v)))
			return false;
	}
	return !rf_resume_pending_disks(c) && !rf_resume_lock_disks(c) &&
	       !RF_RULE(FREE_IDLE, rf_op_lock_write_disks(c));
}

/*
 * Return true if the quorum disks were rolled back, so this node must not record a clean
 * shutdown (rule FREE_INTACT). The disks may have lost the evidence that a failed host can
 * still write. Without a clean shutdown, the next daemon waits until all leases have expired.
 */
static bool is_rolled_back(const struct rf_core *c)
{
	return RF_RULE(FREE_INTACT, c->rollback.is_fatal);
}

/*
 * Return true if this node must not mark its slot on the quorum disks as free. A free slot
 * guarantees to the next daemon run that no earlier write is still in flight.
 */
static bool must_stay_joined(const struct rf_core *c)
{
	return is_rolled_back(c) || rf_earlier_gates_are_open(c);
}

/* A shutdown can precede the first slot record, which never frees the slot (rule FIRST_OPEN).
 */
static bool may_free_slot(const struct rf_core *c)
{
	return c->admin.is_leaving && c->join.stage == JOIN_DONE && !must_stay_joined(c) &&
	       are_volumes_idle(c);
}

static void encode_slot(struct rf_core *c)
{
	struct rf_slot *s = &c->slot.record;
	alignas(8) uint8_t record[RF_RECORD_BYTES];

	rf_assert(c->io.slot.version == c->slot.seq + 1);
	memset(s, 0, sizeof(*s));
	s->seq = c->slot.seq = c->io.slot.version;
	s->incarnation = c->incarnation;
	s->generation = c->join.generation;
	s->unix_ns = c->unix_ns;
	s->order_seq = c->admin.stop_seq;
	memcpy(s->boot_id, c->cfg.boot_id, sizeof(s->boot_id));
	memcpy(s->host, c->admin.host, sizeof(s->host));
	rf_self_repair_fill_slot(c, s);
	s->state = may_free_slot(c) ? RF_SLOT_FREE : RF_SLOT_JOINED;
	s->health = rf_health_flags(c);
	s->priority = c->admin.priority;
	s->write_us = c->io.write_us;
	s->read_us = c->io.read_us;
	s->worst_us = c->io.worst_us;
	rf_peers_fill_heard(c, s->hears);
	s->heard_age = rf_peers_heard_age(c);
	fill_gates(c, s);
	fill_grants(c, s);
	fill_prevote(c, s);
	fill_fences(c, s);
	rf_migrate_fill_slot(c, s);
	rf_assert(s->state == RF_SLOT_JOINED || !rf_bitmap_count(s->gate_open, c->volumes));
	rf_slot_encode(record, &c->super.id, c->me, s);
	rf_push_slot_update(c, record);
}

void rf_slot_continue_after(struct rf_core *c, uint64_t seq)
{
	rf_assert(!c->io.slot.version);
	c->slot.seq = seq;
}

void rf_slot_restore(struct rf_core *c, const struct rf_core_checkpoint *saved)
{
	c->slot.record = rf_checkpoint_decode_slot(saved, &c->super, c->me);
	/*
	 * Skip one heartbeat sequence number. The other nodes have already seen it in the
	 * datagram that announced the exit of the previous daemon.
	 */
	rf_slot_continue_after(c, c->slot.record.seq + 1);
	rf_push_slot_restore(c, saved->slot, saved->durable);
}

/*
 * After this node has marked its slot as free, it must not write the slot again. The write
 * could overwrite the record of the next daemon run (rule FREE_LAST).
 */
void rf_slot_mark_dirty(struct rf_core *c)
{
	if (!RF_RULE(FREE_LAST, c->slot.record.state == RF_SLOT_FREE))
		rf_push_slot_request(c, c->slot.seq + 1);
}

/*
 * To renew a lease, the leader writes its disk heartbeat and then reads the volume's election
 * records. For one volume, both steps are combined in a single disk operation. Return that
 * volume, or RF_NO_VOLUME. A volume that is waiting for its first lease has priority. The other
 * volumes use separate reads after the write has completed (vacancy.c).
 */
static uint32_t choose_chained_volume(const struct rf_core *c)
{
	uint32_t found = RF_NO_VOLUME;

	rf_each_volume (c, v) {
		if (v->role == RF_ROLE_OPENING)
			return v->number;
		if (found == RF_NO_VOLUME && rf_lease_is_renewed(v) &&
		    !rf_vacancy_defers_renewal(c, v))
			found = v->number;
	}
	return found;
}

void rf_slot_push(struct rf_core *c)
{
	if (!rf_push_slot_is_due(c))
		return;
	if (c->slot.seq != c->io.slot.version) {
		encode_slot(c);
		rf_heartbeat_prepare_exit(c);
		rf_vacancy_plan(c);
	}
	rf_push_slot(c, choose_chained_volume(c));
}

uint64_t rf_slot_durable_seq(const struct rf_core *c)
{
	return rf_majority_value(c->io.slot.durable, c->disks);
}

void rf_slot_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			const uint8_t *region)
{
	rf_assert(op->tag <= c->slot.seq);
	if (!op->wrote || c->join.stage != JOIN_DONE)
		return;
	if (region)
		rf_lease_on_renewal(c, v, op, region);
	rf_vacancy_renew_leases(c, op);
	rf_heartbeat_send_on_written(c, op->tag);
}

void rf_slot_require_verification(struct rf_core *c, uint64_t since_ns)
{
	c->slot.verify_since_ns = since_ns;
	c->slot.verified_disks = 0;
}

/*
 * Return true if the slot record `s` was written by another running daemon with this node's ID.
 * A record from another daemon is harmless in two cases:
 * - Its join counter (generation) is lower, so the disk has merely missed this node's writes.
 * - Its sequence number is much lower, so it is a delayed write of a daemon that crashed while
 *   joining.
 */
static bool is_slot_stolen(const struct rf_core *c, const struct rf_slot *s)
{
	return s->incarnation != c->incarnation && s->generation >= c->join.generation &&
	       s->seq + STOLEN_SEQ_WINDOW > c->slot.seq;
}

/*
 * Return true if the quorum disks were reformatted while this daemon was running (rule
 * FORMATTED). The check uses this node's mailbox, the on-disk record in which other hosts leave
 * requests, because this node never overwrites that record. A different area ID in the mailbox
 * on a majority of the disks indicates a reformat.
 */
static bool detect_reformat(struct rf_core *c, uint32_t disk, enum rf_record_verdict mailbox)
{
	c->slot.foreign_disks &= (uint8_t)~DISK_BIT(disk);
	c->slot.foreign_disks |= mailbox == RF_RECORD_FOREIGN ? DISK_BIT(disk) : 0;
	return RF_RULE(FORMATTED, rf_is_majority(c, c->slot.foreign_disks));
}

void rf_slot_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		     const uint8_t *read)
{
	const uint8_t *mailbox_record = read + c->super.id.stride_bytes;
	struct rf_mailbox m;
	struct rf_slot s;
	bool readable;
	enum rf_record_verdict mailbox =
		rf_mailbox_decode(mailbox_record, &c->super.id, c->me, &m);

	(void)v;
	if (detect_reformat(c, op->disk, mailbox)) {
		rf_halt_on_conflict(c, RF_DECISION_FORMATTED, 0, 0);
		return;
	}
	if (mailbox == RF_RECORD_OK)
		rf_maintenance_on_read(c, &m.maintenance);
	if (c->join.stage != JOIN_DONE) {
		rf_join_on_own_slot(c, op, read);
		return;
	}
	readable = rf_slot_decode(read, &c->super.id, c->me, &s) == RF_RECORD_OK;
	if (RF_RULE(STOLEN, readable && is_slot_stolen(c, &s))) {
		rf_halt_on_conflict(c, RF_DECISION_STOLEN, s.incarnation, s.generation);
		return;
	}
	rf_rollback_check_slot(c, op, read);
	rf_sharing_on_slot(c, c->me, op, read);
	rf_push_slot_confirm(c, op->disk,
			     readable && s.incarnation == c->incarnation &&
				     s.seq == c->slot.seq);
	/*
	 * This node's heartbeat record was just read from this disk, and no other host has
	 * overwritten it. Count the disk as proof that no other host uses this node ID. If the
	 * quorum area has ever been migrated, also require a valid record, because a newer area
	 * may be using the same disk space.
	 */
	if (op->submitted_ns >= c->slot.verify_since_ns &&
	    (!c->super.changes || readable || mailbox == RF_RECORD_OK))
		c->slot.verified_disks |= DISK_BIT(op->disk);
	if (c->slot.verify_since_ns && rf_is_majority(c, c->slot.verified_disks))
		c->slot.verify_since_ns = 0;
	if (mailbox == RF_RECORD_OK)
		rf_admin_on_mailbox(c, &m);
}

/*
 * Return true if the leader's recent network heartbeat makes it unnecessary to read its disk
 * heartbeat. Skipping the read keeps the disk load from growing with the square of the number
 * of nodes.
 *
 * The read is never skipped if this node cannot fence the leader at the storage. A takeover
 * must then wait for the lease to expire, and that wait counts from a disk read (exclusion.c).
 */
static bool can_skip_leader_read(const struct rf_core *c, const struct volume *v)
{
	const struct peer *p = &c->peer[v->claim.owner];
	struct rf_fence leader;

	return v->local.can & RF_FENCE_CAN_EVICT && rf_declaration_of_leader(c, v, &leader) &&
	       rf_fence_aborts(&v->local.fence, &leader) && rf_peer_has_echoed(c, p) &&
	       c->now - p->heard_ns < c->hb_ns && c->now - v->detector.seen_ns < c->hb_ns &&
	       c->now - p->read_ns < LEADER_READ_HEARTBEATS * c->hb_ns;
}

static void read_leader_slots(struct rf_core *c)
{
	rf_each_volume (c, v)
		if (v->claim.owner && v->claim.owner != c->me &&
		    v->claim.state == RF_EPOCH_CLAIMED &&
		    c->peer[v->claim.owner].read_submitted_ns != c->now &&
		    !can_skip_leader_read(c, v))
			rf_peer_read_slot(c, v->claim.owner);
}

static bool has_all_work_stopped(const struct rf_core *c)
{
	rf_each_volume (c, v)
		if (rf_owns_epoch(v) ||
		    (v->role == RF_ROLE_CLOSING && !rf_leadership_awaits_slot_write(v)))
			return false;
	return true;
}

static void advance_shutdown(struct rf_core *c)
{
	bool freed = c->slot.record.state == RF_SLOT_FREE;

	if (!c->admin.is_leaving)
		return;
	if ((must_stay_joined(c) && are_volumes_idle(c)) ||
	    (rf_overwrite_is_fatal(c) && has_all_work_stopped(c))) {
		rf_halt(c, RF_CAUSE_SHUTDOWN);
		return;
	}
	/*
	 * Record the clean shutdown on the quorum disks only once. If the request were
	 * repeated, one hung disk would cause continuous writes to the other disks.
	 */
	if (!freed && may_free_slot(c))
		rf_slot_mark_dirty(c);
	if (!freed || rf_slot_durable_seq(c) < c->slot.record.seq)
		return;
	if (RF_RULE(LEAVE_NOTICE, true))
		rf_heartbeat_send(c);
	rf_emit_own_decision(c, NULL, RF_DECISION_LEFT, c->join.generation, 0);
	rf_halt(c, RF_CAUSE_SHUTDOWN);
}

/* Return the health flags that are set only once per heartbeat. */
static uint32_t sample_health(const struct rf_core *c)
{
	uint32_t flags = (c->impaired.no_carrier_ns ? RF_HEALTH_NO_LINK : 0) |
			 (c->admin.is_unhealthy ? RF_HEALTH_BARRED : 0) |
			 (c->admin.lacks_link ? RF_HEALTH_SERVICE_LINK : 0);

	rf_each_volume (c, v) {
		flags |= v->local.is_failing || v->impaired.no_device_ns ? RF_HEALTH_FENCE : 0;
		flags |= v->local.fence.is_unsafe ? RF_HEALTH_UNSAFE : 0;
	}
	return flags;
}

void rf_heartbeat_start(struct rf_core *c)
{
	c->heartbeat.next_ns = c->now;
}

static void run_heartbeat(struct rf_core *c)
{
	rf_heartbeat_send_schedule(c, c->heartbeat.next_ns);
	c->heartbeat.next_ns += c->hb_ns;
	if (c->heartbeat.next_ns <= c->now)
		c->heartbeat.next_ns = c->now + c->hb_ns;
	rf_assert(c->join.stage == JOIN_DONE && c->heartbeat.next_ns > c->now);
	c->heartbeat.health = sample_health(c);
	rf_maintenance_tick(c);
	rf_push_retry(c);
	rf_slot_mark_dirty(c);
	c->heartbeat.write_after_ns = c->now + c->hb_ns / 16;
	rf_op_read(c, OP_OWN_SLOT, RF_NO_VOLUME, 0, 0);
	rf_peers_extend_restarting(c);
	read_leader_slots(c);
	rf_peers_scan(c);
	rf_impairment_tick(c);
	rf_self_repair_tick(c);
	rf_lock_table_tick(c);
	rf_overwrite_tick(c);
	rf_sharing_tick(c);
	c->heartbeat.count++;
}

void rf_heartbeat_advance(struct rf_core *c)
{
	rf_assert(!c->admin.is_halted && c->join.stage == JOIN_DONE);
	advance_shutdown(c);
	if (c->admin.is_halted)
		return;
	if (c->now >= c->heartbeat.next_ns)
		run_heartbeat(c);
	/* Clear the flag of a temporary fault as soon as it ends (rule READY_NOTICE). */
	else if (c->heartbeat.health & c->sender.health & ~RF_HEALTH_UNSAFE)
		c->heartbeat.health &= sample_health(c);
	/* No slot record may hide a lost carrier, because it could serve as a peer's proof. */
	if (c->impaired.no_carrier_ns && !(c->heartbeat.health & RF_HEALTH_NO_LINK)) {
		c->heartbeat.health |= RF_HEALTH_NO_LINK;
		rf_slot_mark_dirty(c);
	}
	rf_slot_push(c);
	rf_heartbeat_send_advance(c);
}
