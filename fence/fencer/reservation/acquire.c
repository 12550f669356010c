/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Taking a device over with persistent reservations.
 *
 * Reservation type: write exclusive, registrants only. One key is registered, the
 * leader's, on each of its paths. What the target reports decides, never the return
 * code of a command: an error may hide success.
 *
 * The budget of a takeover on one path is four commands: register, preempt and
 * abort, one look that verifies (READ FULL STATUS or the NVMe report; a target that
 * knows neither needs two reads), and settling the key. Which keys to preempt is known before,
 * from looks that a follower takes from time to time; a wrong guess costs a round, not safety,
 * because PREEMPT names the key.
 *
 * Nothing is granted while an older write may be in flight. Who could write was registered,
 * or nothing was reserved. So each registration is followed to its end: aborted by this
 * takeover, or the grace is waited from the look on that no longer shows it. That holds
 * only if nobody takes off a registration behind which writes may be in flight, and if a
 * key tells whether the takeover behind it was finished:
 *
 *   not settled  until the takeover has been verified (drain.c). Who finds such a key of
 *                somebody else cannot rely on what was done there, and waits
 *   stepping back  see rf_pr_step_back()
 *
 * Never: register-and-ignore, clear, and unregistering as the holder: with this type
 * the reservation would go with it and everybody could write.
 */
#include <errno.h>
#include <inttypes.h>

#include "commands.h"
#include "ringfence/rule.h"

#define ROUNDS 6u
#define REST_MS 20u

/* ---- one round: register, reserve or preempt, look ---- */

static unsigned register_all(struct rf_pr *p, uint64_t mine)
{
	unsigned good = 0;

	/* A path that was registered for this epoch and has lost its key was preempted. */
	rf_pr_change_key(p, mine ^ RF_PR_UNSETTLED, mine);
	for (unsigned i = 0; i < p->paths; i++)
		if (!rf_pr_key_same(p->path[i].key, mine))
			rf_pr_ahead(p, i, mine);
	for (unsigned i = 0; i < p->paths; i++) {
		bool is_free = rf_pr_heard(p, i);

		if (is_free && !rf_pr_key_same(p->path[i].key, mine))
			rf_pr_register(p, i, mine);
		good += is_free && p->path[i].key == mine;
	}
	return good;
}

/* Registered by this process for this very epoch, or granted to it: it knows what was left
 * in doubt. */
static bool own_work(const struct rf_pr *p, uint64_t key, uint64_t mine)
{
	for (unsigned i = 0; key == mine && i < p->paths; i++)
		if (p->path[i].key == mine)
			return true;
	return rf_pr_key_same(key, p->held);
}

/*
 * A key that was never settled, of somebody who went away or of this node, before its
 * fencer died: what it preempted may still have writes on their way, whatever becomes of
 * the key itself.
 */
static void distrust(struct rf_pr *p, uint64_t mine)
{
	for (unsigned i = 0; i < rf_pr_keys_seen(p); i++) {
		uint64_t key = rf_pr_key_seen(p, i);

		if (RF_RULE(PR_UNSETTLED, rf_pr_key_ours(key, p->tag) &&
						  key & RF_PR_UNSETTLED &&
						  !own_work(p, key, mine)))
			rf_pr_doubt(p, "the takeover before this one was not finished");
	}
}

/* Linux's target tags every write with the holder's key (see drain.c). If this host is the
 * holder, the abort of another host's key therefore selects none of that host's writes. */
static void distrust_registrants(struct rf_pr *p)
{
	if (!p->seen.held || rf_pr_key_node(p->seen.holder) != p->node)
		return;
	for (unsigned i = 0; i < p->seen.count; i++)
		if (RF_RULE(PR_REGISTRANT, rf_pr_key_test(p->seen.key[i]) ||
						   rf_pr_key_node(p->seen.key[i]) != p->node))
			rf_pr_doubt(p, "another host registered beside this one");
}

static void reserve(struct rf_pr *p, uint64_t mine)
{
	for (unsigned i = 0; i < p->paths; i++)
		if (p->path[i].key == mine) {
			enum rf_pr_status s = rf_pr_send(p, i, RF_PR_RESERVE, mine, 0);

			if (s == RF_PR_OK || s == RF_PR_CONFLICT)
				return;
		}
}

/* Moved in place by rf_pr_register: these keys are no victims any more. */
static void forget_moved(struct rf_pr *p, uint64_t mine, uint64_t before)
{
	if (!before || before == mine)
		return;
	for (unsigned i = 0; i < p->paths; i++)
		if (p->path[i].key == before)
			return;
	for (unsigned i = 0; i < p->seen.count; i++)
		if (rf_pr_key_same(p->seen.key[i], before)) /* may be settled since */
			p->seen.key[i] = mine;
	if (rf_pr_key_same(p->seen.holder, before))
		p->seen.holder = mine;
}

static bool round_of(struct rf_pr *p, uint64_t mine)
{
	uint64_t before = p->paths ? p->path[0].key : 0;

	distrust_registrants(p);
	distrust(p, mine);
	p->may_hide_writes |= p->seen.held && p->seen.holder != mine &&
			      rf_pr_key_node(p->seen.holder) == p->node;
	p->refused = !register_all(p, mine);
	if (p->refused)
		return false;
	forget_moved(p, mine, before);
	if (!p->seen.held)
		reserve(p, mine);
	if (RF_RULE(PR_FREE, !p->seen.held)) /* who wrote here until now is not aborted */
		rf_pr_doubt(p, "nothing was reserved");
	rf_pr_preempt_older(p, mine);
	p->seen_ms = 0; /* The last reading is outdated, even if the next one fails. */
	if (rf_pr_is_aborting(p) || !rf_pr_look(p))
		return false;
	if (!rf_pr_there(p, mine)) /* preempted meanwhile: nothing of ours stands there */
		for (unsigned i = 0; i < p->paths; i++)
			p->path[i].key = 0;
	if (RF_RULE(PR_STILL, p->waits && p->seen.generation != p->still))
		p->doubt = true;
	if (p->doubt) /* one more: a millisecond is cut off now and then */
		p->quiet_ms = p->ops->now_ms(p->dev) + p->grace_ms + 1;
	p->doubt = !p->seen.held; /* A RESERVE without a response may still be executed. */
	return true;
}

/* ---- rounds, until nobody else is left ---- */

/*
 * Nobody else may change anything meanwhile, which the generation tells (SPC-4, 5.13.4):
 * a preempt whose answer was lost may be carried out only now, and take away a registration
 * that nobody has seen. Then the grace begins anew.
 */
static bool wait_grace(struct rf_pr *p)
{
	p->waits = true;
	p->still = p->seen.generation;
	while (p->ops->now_ms(p->dev) < p->quiet_ms) {
		if (p->begins_only || p->ops->urgent(p->dev))
			return false;
		p->ops->rest(p->dev, REST_MS);
	}
	return true;
}

static void taken(struct rf_pr *p, uint64_t mine, bool waited, struct rf_pr_answer *a)
{
	unsigned good = 0;

	for (unsigned i = 0; i < p->paths; i++)
		good += p->path[i].key == mine;
	p->held = mine;
	p->cost = p->commands;
	rf_pr_say(a, RF_FENCE_OK, 0, "reserved on %u of %u paths, commands=%u%s%s%s", good,
		  p->paths, p->commands, waited ? "; " : "", waited ? p->why : "",
		  waited ? ": waited the grace" : "");
}

/* EINPROGRESS keeps a chain from leading with its next fence instead. */
static void report_failure(struct rf_pr *p, struct rf_pr_answer *a)
{
	const char *pending = rf_pr_find_pending_abort(p);

	if (pending)
		rf_pr_say(a, RF_FENCE_FAILED, EINPROGRESS,
			  "%s, so an older write may still land. Check the array", pending);
	else
		rf_pr_not_taken(p, a);
}

/* Wait until no abort can be pending. Return false, and fill in `a`, if one still can or if the
 * takeover is superseded. */
static bool wait_for_aborts(struct rf_pr *p, struct rf_pr_answer *a)
{
	uint64_t end_ms = p->begins_only ? 0 : p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;

	while (rf_pr_may_go_on(p, p->taking, a)) {
		if (!rf_pr_find_pending_abort(p))
			return true;
		if (!rf_pr_pause(p, end_ms) || !rf_pr_look(p)) {
			report_failure(p, a);
			return false;
		}
	}
	rf_pr_step_back(p);
	return false;
}

/* Return the key to register. A fencer that was restarted during a leadership keeps the
 * holder's key, because the leader's writes are in flight. */
static uint64_t choose_key(const struct rf_pr *p)
{
	return p->seen.held && rf_pr_key_same(p->seen.holder, p->taking) ? p->seen.holder
									 : p->taking;
}

static bool is_registered(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->paths; i++)
		if (rf_pr_key_same(p->path[i].key, p->taking))
			return true;
	return rf_pr_there(p, p->taking);
}

/* Return true if the last reading can be used. An unsettled key changes within milliseconds. */
static bool has_usable_look(const struct rf_pr *p)
{
	for (unsigned i = 0; i < rf_pr_keys_seen(p); i++)
		if (rf_pr_key_seen(p, i) & RF_PR_UNSETTLED)
			return false;
	return p->seen_good && p->ops->now_ms(p->dev) - p->seen_ms < p->fresh_ms;
}

/* Read the keys unless the last reading can be used. Return false, and fill in `a`, on failure.
 */
static bool refresh_look(struct rf_pr *p, struct rf_pr_answer *a)
{
	if (has_usable_look(p) || rf_pr_look(p))
		return true;
	report_failure(p, a);
	return false;
}

/*
 * A registration admits the writes of this host before the old holder is preempted. Linux's
 * target tags them with the old holder's key, so this host's own abort selects them. The abort
 * then waits for an acknowledgement that only its own session's receive thread could process,
 * and never ends (core_tmr_drain_state_list() in drivers/target/target_core_tmr.c). The device
 * is therefore read-only on this host during a takeover. This also keeps it idle for the key
 * change.
 *
 * Return true if the flag was set by this call, so that earlier writes may still be in flight.
 */
static bool block_writers(struct rf_pr *p)
{
	if (!RF_RULE(PR_READ_ONLY, rf_pr_keys_seen(p)) || p->is_read_only ||
	    (p->seen.held && rf_pr_key_same(p->seen.holder, p->taking)))
		return false;
	p->ops->set_read_only(p->dev, true);
	p->is_read_only = true;
	return true;
}

static void take_rounds(struct rf_pr *p, struct rf_pr_answer *a)
{
	bool waited = false, is_busy = false;

	for (unsigned n = 0; n < ROUNDS && !is_busy; n++) {
		uint64_t mine;

		if (block_writers(p) && !(rf_pr_drain(p, a) && refresh_look(p, a)))
			return;
		if (!wait_for_aborts(p, a))
			return;
		mine = choose_key(p);
		if (!round_of(p, mine))
			break;
		waited |= p->ops->now_ms(p->dev) < p->quiet_ms;
		if (!rf_pr_alone(p, mine) || rf_pr_find_pending_abort(p))
			continue;
		if (p->ops->now_ms(p->dev) < p->quiet_ms) {
			if (wait_grace(p))
				continue;
			rf_pr_say(a, RF_FENCE_FAILED, EAGAIN, "interrupted in the grace");
			return;
		}
		p->waits = false;
		if (mine != choose_key(p))
			continue;
		if (rf_pr_settle(p, &mine)) {
			taken(p, mine, waited, a);
			return;
		}
		is_busy = !rf_pr_wait_idle(p, RF_PR_WAIT_MS);
	}
	if (is_busy)
		rf_pr_report_busy(p, a);
	else
		report_failure(p, a);
}

/* Wait for the response to this fencer's abort. Return false if it does not arrive. */
static bool wait_for_own_abort(struct rf_pr *p)
{
	uint64_t end_ms = p->begins_only ? 0 : p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;

	while (rf_pr_is_aborting(p))
		if (!rf_pr_pause(p, end_ms))
			return false;
	return true;
}

void rf_pr_take(struct rf_pr *p, uint64_t epoch, struct rf_pr_answer *a)
{
	uint64_t mine = rf_pr_key(p->tag, p->node, epoch) | RF_PR_UNSETTLED;

	a->epoch = epoch;
	if (!rf_pr_fits(epoch, a))
		return;
	if (rf_pr_key_same(p->held, mine)) {
		rf_pr_say(a, RF_FENCE_OK, 0, "reserved"); /* checked from time to time */
		return;
	}
	if (p->taking != mine) { /* of one before this the key tells, if it stands */
		p->taking = mine;
		p->doubt = p->waits = p->is_settling = false;
		p->quiet_ms = 0;
	}
	p->commands = 0;
	p->refused = p->no_abort = false; /* a target may learn it, or be another one by now */
	p->has_left = false;
	if (!rf_pr_find_paths(p, a))
		return;
	if (!wait_for_own_abort(p)) {
		report_failure(p, a);
		return;
	}
	if (!refresh_look(p, a))
		return;
	if (!rf_pr_may_go_on(p, mine, a))
		rf_pr_step_back(p);
	else if ((!block_writers(p) && is_registered(p)) ||
		 (rf_pr_drain(p, a) && refresh_look(p, a)))
		take_rounds(p, a);
	/* A fencer that was killed during a takeover has left the flag set. */
	if (p->is_read_only || a->result == RF_FENCE_OK)
		p->ops->set_read_only(p->dev, false);
	p->is_read_only = false;
}
