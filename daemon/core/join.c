/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Joins the quorum area as a new daemon run (incarnation). The node checks that no other host
 * uses its slot on the quorum disks, and recovers the Paxos promises of its earlier runs. It
 * also waits until no write of an earlier run can be in flight.
 */
#include <string.h>

#include "state.h"

/* Interval at which a joining node logs its remaining wait. */
#define COUNTDOWN_LOG_NS (15000 * RF_MS_NS)

void rf_join_init(struct rf_core *c)
{
	c->join.began_ns = c->now;
}

void rf_join_restore(struct rf_core *c, const struct rf_core_checkpoint *saved,
		     uint64_t until_ns)
{
	struct join *j = &c->join;

	rf_assert(j->stage == JOIN_READ);
	j->stage = JOIN_RESUME;
	j->generation = c->slot.record.generation;
	j->old_incarnation = saved->old_incarnation;
	j->old_seq = saved->old_seq;
	j->old_generation = saved->old_generation;
	j->until_ns = until_ns;
}

void rf_join_schedule_read(struct rf_core *c, uint64_t at_ns)
{
	c->join.next_read_ns = at_ns;
}

static uint64_t subtract_or_zero(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

static void enter_join_stage(struct rf_core *c, enum join_stage stage)
{
	struct join *j = &c->join;

	rf_assert(stage > j->stage || stage == JOIN_WATCH);
	j->stage = stage;
	j->done = j->failed = 0;
	j->next_read_ns = c->now;
}

/*
 * Limit a repeated action to once per heartbeat interval. Returns true if the time `*at_ns` has
 * been reached, and then sets `*at_ns` to one interval from now.
 */
static bool is_retry_due(struct rf_core *c, uint64_t *at_ns)
{
	if (c->now < *at_ns)
		return false;
	*at_ns = c->now + c->hb_ns;
	return true;
}

/*
 * Return true if a node's slot record shows that the node has no write access to any volume.
 * That is the case after a clean shutdown. It is also the case after a daemon crash, once the
 * surviving state holder process has set RF_HEALTH_DIED (rule CRASH_RECORD).
 */
static bool is_slot_closed(const struct rf_slot *s)
{
	return s->state == RF_SLOT_FREE || RF_RULE(CRASH_RECORD, s->health & RF_HEALTH_DIED);
}

/*
 * Return true if the daemon that wrote this slot record has certainly exited. Either the record
 * shows the exit, or the daemon crashed on this host since the last boot. A daemon with a
 * different boot ID might only be stalled on another host that uses the same node ID.
 */
static bool is_slot_writer_gone(const struct rf_core *c, const struct rf_slot *s)
{
	return is_slot_closed(s) ||
	       (c->cfg.crashed && !memcmp(s->boot_id, c->cfg.boot_id, sizeof(s->boot_id)));
}

/*
 * Return how long the slot had been unused when this daemon started, or 0 if that is unknown.
 * If an earlier boot of this host wrote the record, the result is the uptime (rule
 * BOOT_REMAINDER). A clone has the same name and files as a host that may still be running, so
 * the result is also limited to the age of the record (rule CLONE_AGE).
 */
static uint64_t get_unused_time_ns(const struct rf_core *c, const struct rf_slot *s)
{
	const struct rf_core_config *cfg = &c->cfg;
	bool is_own = !memcmp(s->host, cfg->host, sizeof(s->host)) &&
		      (cfg->previous_boot == RF_BOOT_CRASHED || is_slot_closed(s));
	uint64_t age_ns = rf_slot_age_ns(s, cfg->unix_ns);

	if (!RF_RULE(BOOT_REMAINDER, is_own) || cfg->crashed ||
	    !memcmp(s->boot_id, cfg->boot_id, sizeof(s->boot_id)))
		return 0;
	return RF_RULE(CLONE_AGE, age_ns < cfg->now_ns) ? age_ns : cfg->now_ns;
}

/*
 * Return true if the slot record declares a fence at the storage for every volume. Such a fence
 * rejects an old epoch regardless of its lease (rule JOIN_FENCED).
 */
static bool is_fenced_at_storage(const struct rf_core *c, const struct rf_slot *s)
{
	rf_each_volume (c, v) {
		uint32_t kind = rf_fence_kinds_get(&s->fenced, v->number);

		if (!v->is_candidate && !rf_fence_has(kind, RF_CAP_DECLARED))
			continue;
		if (!rf_fence_has(kind, RF_CAP_ABORTS) || rf_fence_has(kind, RF_CAP_TWO_PATHS))
			return false;
	}
	return true;
}

static void record_own_slot(struct rf_core *c, uint32_t disk, const uint8_t *record)
{
	struct join *j = &c->join;
	struct rf_slot s;

	if (rf_slot_decode(record, &c->super.id, c->me, &s) != RF_RECORD_OK) {
		j->unreadable = true;
		return;
	}
	j->readable_disks |= DISK_BIT(disk);
	j->watched[disk] = (struct watched_slot){.seq = s.seq, .incarnation = s.incarnation};
	if (s.seq < j->old_seq)
		return;
	if (s.seq > j->old_seq)
		j->newest_disks = 0;
	j->newest_disks |= DISK_BIT(disk);
	j->old_seq = s.seq;
	j->old_incarnation = s.incarnation;
	j->old_generation = s.generation;
	j->unclean = !is_slot_closed(&s);
	j->unused_ns = get_unused_time_ns(c, &s);
	j->is_kernel_dead =
		!RF_RULE(SAME_MACHINE, memcmp(s.boot_id, c->cfg.dead_boot_id, RF_UUID_BYTES));
	j->skips_lease_wait =
		is_slot_writer_gone(c, &s) ||
		(j->unused_ns && !RF_RULE(JOIN_FENCED, !is_fenced_at_storage(c, &s)));
	/*
	 * If another host last used this node ID, this node must wait for any writes that the
	 * other kernel has delayed. Writes from this host need no wait, because the node drains
	 * them (rule EARLIER_GATES).
	 */
	j->held_s = memcmp(s.host, c->cfg.host, sizeof(s.host)) ? s.held_s : 0;
	rf_admin_restore_stop_seq(c, s.order_seq);
	rf_earlier_gates_on_slot(c, &s, record + c->super.id.stride_bytes);
}

void rf_join_on_slots(struct rf_core *c, uint32_t disk, const uint8_t *slots)
{
	if (c->join.stage != JOIN_READ && c->join.stage != JOIN_RESUME)
		return;
	for (uint32_t n = 1; n <= c->nodes; n++) {
		const uint8_t *record = slots + 2ull * (n - 1) * c->super.id.stride_bytes;

		if (n != c->me)
			rf_peer_on_slot(c, n, disk, record);
		else if (c->join.stage == JOIN_RESUME)
			rf_resume_check_slot(c, disk, record);
		else
			record_own_slot(c, disk, record);
	}
	c->join.done |= DISK_BIT(disk);
}

/*
 * Return how long a joining node monitors its heartbeat record (slot) on the quorum disks if
 * the previous daemon did not leave cleanly. The time must cover:
 *
 * - the slot timeout, within which another host with this node ID would write the record,
 * - the in-flight time of the previous daemon's writes, and
 * - the time until the previous daemon's write access to volumes expires and its last data
 *   writes complete, in case that access cannot be revoked on request (rule EARLIER_GATES).
 *
 * These times started `unused_ns` ago (rule BOOT_REMAINDER). That value depends on the wall
 * clock, so the watch always lasts long enough to detect a running host (rule JOIN_WATCH).
 */
static uint64_t get_watch_time_ns(const struct rf_core *c, uint64_t unused_ns)
{
	const struct rf_timing *t = &c->super.timing;
	uint64_t slot_ns = t->slot_timeout_ms * RF_MS_NS;
	uint64_t writes_ns = rf_max_u64(c->expiry_ns + rf_extra_inflight_ns(c, c->join.held_s),
					t->inflight_ms * RF_MS_NS);

	if (!RF_RULE(JOIN_WAIT, true))
		return 0;
	/* Only the storage can still hold a write of a dead kernel (assumption A8). */
	if (RF_RULE(DEAD_KERNEL, unused_ns && c->join.is_kernel_dead))
		writes_ns = c->grace_ns;
	return rf_max_u64(c->suspect_ns < slot_ns ? c->suspect_ns : slot_ns,
			  subtract_or_zero(rf_max_u64(slot_ns, writes_ns), unused_ns));
}

/*
 * Return how much longer a write from before this host's boot may be in flight although the
 * slot is free (rules CRASHED and CLEAN_BOOT).
 */
static uint64_t get_boot_wait_ns(const struct rf_core *c)
{
	if (RF_RULE(CLEAN_BOOT, c->cfg.previous_boot == RF_BOOT_CLEAN) ||
	    !RF_RULE(CRASHED, true))
		return 0;
	return subtract_or_zero(c->super.timing.inflight_ms * RF_MS_NS, c->cfg.now_ns);
}

/*
 * Return the time between the first slot write and the final read (rule JOIN_LEASE_WAIT). The
 * short wait is one heartbeat interval plus a margin that exceeds the largest clock drift.
 */
static uint64_t get_verify_time_ns(const struct rf_core *c, bool is_short)
{
	return RF_RULE(JOIN_LEASE_WAIT, !is_short) ? c->expiry_ns : c->hb_ns + c->hb_ns / 4;
}

static void begin_watch(struct rf_core *c, uint64_t watch_ns)
{
	uint64_t wait = rf_max_u64(
		watch_ns, RF_RULE(OLD_AREA_WAIT, true) ? rf_migrate_wait_left_ns(c) : 0);

	/*
	 * The node must not write its heartbeat record before it has checked that no other host
	 * uses the same node ID.
	 */
	rf_assert(!c->io.slot.version);
	c->join.until_ns = c->now + wait;
	enter_join_stage(c, JOIN_WATCH);
	rf_emit_own_decision(c, NULL, RF_DECISION_JOIN_WAIT,
			     wait + get_verify_time_ns(c, c->join.skips_lease_wait),
			     c->join.old_generation);
}

static void begin_ballot_reads(struct rf_core *c)
{
	enter_join_stage(c, JOIN_BALLOTS);
	c->join.until_ns = c->now + c->hb_ns;
	rf_each_volume (c, v)
		v->join.done = v->join.readable = 0;
}

static void finish_slot_reads(struct rf_core *c)
{
	struct join *j = &c->join;
	bool known = rf_is_majority(c, j->readable_disks);

	/*
	 * If this node's heartbeat record is unreadable, assume that the node ID may still be
	 * in use. The record's counters are lost, so continue with values derived from the wall
	 * clock to keep the counters increasing.
	 */
	if (!known) {
		j->unclean = true;
		j->skips_lease_wait = false;
		rf_emit_own_decision(c, NULL, RF_DECISION_UNREADABLE, 0, RF_KIND_SLOT);
		j->old_seq = rf_max_u64(j->old_seq, rf_seq_after_loss(c));
		j->old_generation = rf_max_u64(j->old_generation, c->cfg.unix_ns / 1000000000);
	}
	/*
	 * The disks may show a clean shutdown although another daemon was started after it and
	 * crashed while joining. That daemon's write, which marks the node ID as used, may
	 * still be in flight (rule CRASHED).
	 */
	if (RF_RULE(CRASHED, c->cfg.crashed))
		j->unclean = true;
	/*
	 * Treat the previous shutdown as unclean unless every quorum disk holds the last record
	 * that the previous daemon wrote. A daemon waits for only a majority of the disks
	 * before it exits, so its write to the others may still be in flight (rule
	 * FREE_EVERYWHERE).
	 */
	if (RF_RULE(FREE_EVERYWHERE, rf_count_disks(j->newest_disks) < c->disks))
		j->unclean = true;
	if (j->unclean || RF_RULE(OLD_AREA_WAIT, rf_migrate_wait_left_ns(c)))
		begin_watch(c,
			    get_watch_time_ns(c, known && !j->unreadable ? j->unused_ns : 0));
	else if (get_boot_wait_ns(c))
		begin_watch(c, get_boot_wait_ns(c));
	else
		begin_ballot_reads(c);
}

static void poll_own_slot(struct rf_core *c)
{
	if (is_retry_due(c, &c->join.next_read_ns))
		rf_op_read(c, OP_OWN_SLOT, RF_NO_VOLUME, 0, 0);
}

/*
 * Detect another host with this node ID by watching for changes to this node's slot on one disk
 * (rule JOIN_WATCH). One change is tolerated, because the previous daemon may have had one
 * write in flight. A second change proves that another daemon is running. Each disk is checked
 * separately, because a crash can leave different copies on the disks.
 */
static void check_watched_slot(struct rf_core *c, uint32_t disk, const struct rf_slot *s)
{
	struct join *j = &c->join;
	struct watched_slot *w = &j->watched[disk];
	/*
	 * Sequence number 0 means that this is the first read, because on-disk numbers start at
	 * 1.
	 */
	bool first = w->seq == 0;

	if (w->seq == s->seq && w->incarnation == s->incarnation)
		return;
	*w = (struct watched_slot){.seq = s->seq, .incarnation = s->incarnation};
	j->old_seq = rf_max_u64(j->old_seq, s->seq);
	if (RF_RULE(GENERATION, s->generation > j->old_generation))
		j->old_generation = s->generation;
	if (first)
		return;
	j->skips_lease_wait = is_slot_writer_gone(c, s);
	if (j->changed_disks & DISK_BIT(disk)) {
		rf_halt_on_conflict(c, RF_DECISION_JOIN_REFUSED, s->incarnation, s->generation);
		return;
	}
	/*
	 * This node's heartbeat record on disk has changed although this daemon has not written
	 * it yet. The change may be the last lease renewal of another daemon, so postpone
	 * joining until that lease has expired.
	 */
	j->changed_disks |= DISK_BIT(disk);
	j->until_ns = rf_max_u64(j->until_ns, c->now + get_watch_time_ns(c, 0));
	j->done = 0;
}

/*
 * Check this node's heartbeat record again just before the first write to it (rule
 * JOIN_RECHECK). The earlier check for a duplicate node ID may be outdated, because revoking
 * old write access and reading the ballots can take a long time. If the record has changed, the
 * node repeats the period of monitoring it. If it is unreadable (`s` is NULL), another host may
 * be writing it.
 */
static void recheck_slot_before_write(struct rf_core *c, const struct disk_op *op,
				      const struct rf_slot *s)
{
	struct join *j = &c->join;
	const struct watched_slot *w = &j->watched[op->disk];
	bool same = !s || (w->seq == s->seq && w->incarnation == s->incarnation);

	rf_assert(!c->io.slot.version);
	if (RF_RULE(JOIN_RECHECK, !same)) {
		check_watched_slot(c, op->disk, s);
		if (!c->admin.is_halted && j->changed_disks & DISK_BIT(op->disk))
			begin_watch(c, get_watch_time_ns(c, 0));
		return;
	}
	j->skips_lease_wait &= s != NULL;
	j->checked_ns[op->disk] = op->submitted_ns;
	j->done |= DISK_BIT(op->disk);
}

/*
 * Return the time until which another host with the same node ID could hold a lease (rule
 * JOIN_LEASE_WAIT). Such a host may have renewed its lease just before this node first wrote
 * its heartbeat record to `disk`.
 *
 * A short wait is enough if both of these conditions hold:
 * - The previous daemon has certainly exited, or rule JOIN_FENCED makes its lease irrelevant.
 * - This node wrote the record within one heartbeat interval of reading it.
 * Another host that is joining with this ID will detect the conflict when it rereads the record
 * at the end of its join.
 */
static uint64_t get_old_lease_end_ns(const struct rf_core *c, uint32_t disk)
{
	const struct join *j = &c->join;
	uint64_t written_ns = j->written_ns[disk];
	bool quick = j->skips_lease_wait && written_ns - j->checked_ns[disk] <= c->hb_ns;

	rf_assert(written_ns >= j->checked_ns[disk] &&
		  c->io.slot.durable[disk] == c->io.slot.version);
	return written_ns + get_verify_time_ns(c, quick);
}

/*
 * Complete the join by checking that no other host has overwritten this node's slot (rule
 * JOIN_CHECK). This node writes the slot only once while joining, so it cannot have erased the
 * evidence of a host with the same node ID.
 */
static void verify_new_slot(struct rf_core *c, const struct disk_op *op,
			    const struct rf_slot *s)
{
	struct join *j = &c->join;
	uint64_t written_ns = j->written_ns[op->disk];

	if (!written_ns || op->submitted_ns < written_ns)
		return;
	if (RF_RULE(JOIN_CHECK, s->incarnation != c->incarnation))
		rf_halt_on_conflict(c, RF_DECISION_JOIN_REFUSED, s->incarnation, s->generation);
	else if (op->submitted_ns >= get_old_lease_end_ns(c, op->disk))
		j->done |= DISK_BIT(op->disk);
}

void rf_join_on_own_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record)
{
	struct join *j = &c->join;
	bool readable;
	struct rf_slot s;

	readable = rf_slot_decode(record, &c->super.id, c->me, &s) == RF_RECORD_OK;
	if (readable) /* Keep the host name, to report it if another host uses this node ID. */
		memcpy(j->host, s.host, sizeof(s.host));
	if (readable && j->stage == JOIN_WATCH && RF_RULE(JOIN_WATCH, j->readable_disks))
		check_watched_slot(c, op->disk, &s);
	/*
	 * A joining node monitors its heartbeat record until `until_ns` to detect another host
	 * with the same node ID. Only a read that was submitted after that time completes the
	 * check. Elapsed time alone is not enough, because this daemon may have been stalled
	 * and missed the other host's writes.
	 */
	if (j->stage == JOIN_WATCH && op->submitted_ns >= j->until_ns)
		j->done |= DISK_BIT(op->disk);
	else if (j->stage == JOIN_RECHECK && op->submitted_ns >= j->until_ns)
		recheck_slot_before_write(c, op, readable ? &s : NULL);
	else if (j->stage == JOIN_VERIFY && readable)
		verify_new_slot(c, op, &s);
}

static void begin_revoke(struct rf_core *c)
{
	enter_join_stage(c, JOIN_REVOKE);
	c->join.until_ns = c->now + c->lease_ns + c->grace_ns;
	c->join.retry_ns = c->now;
	rf_earlier_gates_begin(c);
}

static void run_revoke_stage(struct rf_core *c)
{
	struct join *j = &c->join;
	bool are_revoked = rf_earlier_gates_revoke(c, is_retry_due(c, &j->retry_ns));

	if (RF_RULE(EARLIER_GATES, !are_revoked && c->now < j->until_ns))
		return;
	if (!are_revoked)
		rf_emit_own_decision(c, NULL, RF_DECISION_UNDRAINED, c->now - j->began_ns, 0);
	begin_ballot_reads(c);
}

void rf_join_on_region(struct rf_core *c, struct volume *v, uint32_t disk,
		       const uint8_t *region)
{
	const uint8_t *at = region + (uint64_t)c->me * c->super.id.stride_bytes;

	v->join.done |= DISK_BIT(disk);
	if (rf_ballot_recover(c, v, at))
		v->join.readable |= DISK_BIT(disk);
}

/*
 * Return true if the joining node can stop reading its Paxos ballot record from the quorum
 * disks. It stops when a majority of the copies is readable or all disks have answered. If a
 * copy is torn (assumption A1), it waits only briefly for the remaining disks.
 */
static bool are_promises_known(const struct rf_core *c, const struct volume *v)
{
	return rf_is_majority(c, v->join.readable) ||
	       rf_count_disks(v->join.done) == c->disks ||
	       (rf_is_majority(c, v->join.done) && c->now >= c->join.until_ns);
}

static void run_ballots_stage(struct rf_core *c)
{
	bool due = is_retry_due(c, &c->join.next_read_ns), all = true;

	rf_each_volume (c, v) {
		if (are_promises_known(c, v))
			continue;
		all = false;
		if (due)
			rf_op_read(c, OP_REGION, v->number, 0, v->join.done);
	}
	if (!all)
		return;
	enter_join_stage(c, JOIN_RECHECK);
	/*
	 * Ignore reads that are already in flight, so that the final check for a duplicate node
	 * ID uses current data.
	 */
	c->join.until_ns = c->now;
}

static void adopt_promises(struct rf_core *c)
{
	rf_assert(c->join.generation > c->join.old_generation);
	rf_each_volume (c, v) {
		rf_ballot_begin_incarnation(
			c, v, RF_RULE(PROMISE_LOST, !rf_is_majority(c, v->join.readable)));
		if (!v->ballot.is_lost)
			continue;
		rf_emit_decision(c, v, RF_DECISION_UNREADABLE, c->me, v->claim.epoch, 0,
				 RF_KIND_BALLOT);
		rf_self_repair_lost_ballot(c, v);
	}
}

static void push_first_slot(struct rf_core *c)
{
	if (is_retry_due(c, &c->join.retry_ns))
		rf_push_retry(c);
	rf_slot_push(c);
	for (uint32_t d = 0; d < c->disks; d++)
		if (!c->join.written_ns[d] && c->io.slot.durable[d] == c->io.slot.version)
			c->join.written_ns[d] = c->now;
}

static void run_write_stage(struct rf_core *c)
{
	struct join *j = &c->join;

	rf_assert(c->io.slot.version || c->slot.seq == 0);
	if (c->io.slot.version == 0) {
		c->join.generation = j->old_generation + 1;
		rf_earlier_gates_evaluate(c);
		adopt_promises(c);
		rf_slot_continue_after(c, j->old_seq + SEQUENCE_JUMP);
		rf_slot_mark_dirty(c);
	}
	push_first_slot(c);
	rf_assert(c->join.generation > j->old_generation && c->slot.seq > j->old_seq);
	if (rf_push_is_durable(c, &c->io.slot))
		enter_join_stage(c, JOIN_VERIFY);
}

void rf_join_complete(struct rf_core *c)
{
	rf_assert(rf_is_majority(c, c->join.done));
	enter_join_stage(c, JOIN_DONE);
	c->join.joined_ns = c->now;
	rf_heartbeat_start(c);
	rf_detector_on_joined(c);
	rf_each_volume (c, v) {
		rf_role_set(v, RF_ROLE_FOLLOWER);
		rf_claim_on_joined(c, v);
	}
}

static void finish_join(struct rf_core *c)
{
	rf_assert(rf_push_is_durable(c, &c->io.slot));
	rf_join_complete(c);
	rf_emit_own_decision(c, NULL, RF_DECISION_JOINED, c->join.generation, c->incarnation);
}

static void run_read_stage(struct rf_core *c)
{
	struct join *j = &c->join;

	if (rf_count_disks(j->done) == c->disks ||
	    (rf_is_majority(c, j->done) && c->now - j->began_ns >= c->hb_ns))
		finish_slot_reads(c);
	else if (is_retry_due(c, &j->next_read_ns))
		rf_op_read(c, OP_SLOTS, RF_NO_VOLUME, 0, j->done);
}

static void run_watch_stage(struct rf_core *c)
{
	poll_own_slot(c);
	/* Submit the read that ends the watch as soon as the time has passed. */
	if (c->now < c->join.until_ns && c->join.next_read_ns > c->join.until_ns)
		c->join.next_read_ns = c->join.until_ns;
	if (c->now >= c->join.until_ns && rf_is_majority(c, c->join.done))
		begin_revoke(c);
}

static void run_recheck_stage(struct rf_core *c)
{
	if (rf_is_majority(c, c->join.done))
		enter_join_stage(c, JOIN_WRITE);
	else
		poll_own_slot(c);
}

static void run_verify_stage(struct rf_core *c)
{
	struct join *j = &c->join;
	uint8_t due_disks = 0;

	push_first_slot(c);
	j->until_ns = 0;
	for (uint32_t d = 0; d < c->disks; d++) {
		uint64_t at;

		if (!j->written_ns[d])
			continue;
		at = get_old_lease_end_ns(c, d);
		if (c->now >= at)
			due_disks |= DISK_BIT(d);
		else if (!j->until_ns || at < j->until_ns)
			j->until_ns = at;
	}
	if (rf_is_majority(c, j->done))
		finish_join(c);
	else if (rf_is_majority(c, due_disks))
		poll_own_slot(c);
}

/* Return the time at which the final read is due on a majority of the disks. */
static uint64_t get_verify_end_ns(const struct rf_core *c)
{
	uint64_t end_ns[RF_DISKS_MAX] = {0};

	/* The number of disks is odd, so the majority value is the median. */
	for (uint32_t d = 0; d < c->disks; d++)
		end_ns[d] = c->join.written_ns[d] ? get_old_lease_end_ns(c, d) : UINT64_MAX;
	return rf_majority_value(end_ns, c->disks);
}

uint64_t rf_join_expected_ns(const struct rf_core *c)
{
	const struct join *j = &c->join;

	if (j->stage == JOIN_RESUME)
		return j->until_ns;
	if (j->stage == JOIN_VERIFY && c->now < get_verify_end_ns(c))
		return get_verify_end_ns(c);
	if ((j->stage != JOIN_WATCH && j->stage != JOIN_REVOKE) || c->now >= j->until_ns)
		return 0;
	return j->until_ns + get_verify_time_ns(c, j->skips_lease_wait);
}

enum rf_join_reason rf_join_wait_reason(const struct rf_core *c)
{
	const struct join *j = &c->join;
	uint8_t short_disks = 0;

	if (!rf_join_expected_ns(c) || j->stage == JOIN_RESUME)
		return RF_JOIN_FOR_DISKS;
	if (j->stage != JOIN_VERIFY)
		return j->stage == JOIN_WATCH ? RF_JOIN_FOR_OLD_WRITES : RF_JOIN_FOR_OLD_GATES;
	for (uint32_t d = 0; d < c->disks; d++)
		if (j->written_ns[d] &&
		    get_old_lease_end_ns(c, d) < j->written_ns[d] + c->expiry_ns)
			short_disks |= DISK_BIT(d);
	return rf_is_majority(c, short_disks) ? RF_JOIN_FOR_SLOT_CHECK : RF_JOIN_FOR_OLD_LEASE;
}

/* Log the remaining time when a long wait begins, and periodically while it lasts. */
static void log_countdown(struct rf_core *c)
{
	struct join *j = &c->join;
	enum rf_join_reason reason = rf_join_wait_reason(c);

	if (reason == RF_JOIN_FOR_DISKS || reason == RF_JOIN_FOR_SLOT_CHECK ||
	    (reason == j->logged_reason && c->now < j->next_log_ns))
		return;
	/*
	 * A fence normally replies at once, so its timeout matters only after the grace period.
	 */
	if (reason == RF_JOIN_FOR_OLD_GATES && j->until_ns - c->now > c->lease_ns)
		return;
	j->logged_reason = reason;
	j->next_log_ns = c->now + COUNTDOWN_LOG_NS;
	rf_emit_own_decision(c, NULL, RF_DECISION_JOIN_COUNTDOWN,
			     rf_join_expected_ns(c) - c->now, reason);
}

/*
 * The first slot record shows every gate as open, and only a node that has joined may free the
 * slot. A node that has written that record therefore completes a join that is about to end
 * (rule JOIN_THEN_LEAVE).
 */
bool rf_join_must_abort(struct rf_core *c)
{
	struct join *j = &c->join;

	if (!j->abort_ns)
		j->abort_ns = c->now + 4 * c->hb_ns;
	return !RF_RULE(JOIN_THEN_LEAVE, j->stage >= JOIN_WRITE) ||
	       rf_max_u64(c->now, rf_join_expected_ns(c)) >= j->abort_ns;
}

/*
 * Run the current join stage. Run each newly entered stage immediately, because no event may
 * arrive to trigger it.
 */
void rf_join_advance(struct rf_core *c)
{
	static void (*const stage[JOIN_DONE])(struct rf_core *) = {
		[JOIN_READ] = run_read_stage,       [JOIN_WATCH] = run_watch_stage,
		[JOIN_REVOKE] = run_revoke_stage,   [JOIN_BALLOTS] = run_ballots_stage,
		[JOIN_RECHECK] = run_recheck_stage, [JOIN_WRITE] = run_write_stage,
		[JOIN_VERIFY] = run_verify_stage,   [JOIN_RESUME] = rf_resume_advance};
	enum join_stage before = JOIN_DONE;

	while (c->join.stage != before && c->join.stage != JOIN_DONE) {
		before = c->join.stage;
		stage[before](c);
	}
	if (c->join.stage < JOIN_RESUME)
		log_countdown(c);
}
