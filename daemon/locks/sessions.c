/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the sessions of a pool, and decides when they have ended (rule RESUME_SESSIONS).
 *
 * With reservations, a session outlives its connection for as long as its program exists. It
 * remains a disconnected client of the control server, so it keeps its locks and counts as work
 * under the host lease.
 */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/file_lock.h"
#include "ringfence/rule.h"
#include "service.h"

/* The kernel reports no release of a file lock, so the daemon polls at this interval. */
#define POLL_NS (50 * RF_MS_NS)

static struct rf_locks *get_volume_locks(void *daemon, uint32_t volume)
{
	return ((struct daemon *)daemon)->volume_state[volume].area_state->locks;
}

static bool is_byte_locked(const struct rf_locks *l, uint64_t id)
{
	return l->area->is_kept && l->area->daemon->sessions_fd &&
	       rf_file_byte_is_locked(l->area->daemon->sessions_fd, rf_ctl_session_byte(id));
}

bool rf_locks_open_session(void *daemon, uint32_t slot, uint32_t volume, uint64_t id,
			   uint32_t pid)
{
	struct rf_locks *l = get_volume_locks(daemon, volume);

	if (!l || volume != l->lease || id == RF_ORPHAN ||
	    rf_owners_find_session(l->arbiter.owners, id))
		return false;
	l->arbiter.owners->session[slot] = (struct rf_lock_session){
		.id = id, .pid = pid, .has_byte = is_byte_locked(l, id)};
	return true;
}

int rf_locks_find_session(void *daemon, uint32_t volume, uint64_t id)
{
	const struct rf_locks *l = get_volume_locks(daemon, volume);
	const struct rf_lock_session *s =
		l ? rf_owners_find_session(l->arbiter.owners, id) : NULL;

	return s && s->has_byte ? (int)(s - l->arbiter.owners->session) : -1;
}

/* Return true if the bytes [start, end) show a session that no pool has opened or restored. */
static bool has_unknown_session(const struct daemon *d, off_t start, off_t end)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = start, .l_len = end - start};

	if (start == end ||
	    (!fcntl(d->sessions_fd, F_OFD_GETLK, &lock) && lock.l_type == F_UNLCK))
		return false;
	for (uint32_t a = 0; a < d->areas && lock.l_len == 1; a++) {
		const struct rf_locks *l = d->area_state[a]->locks;

		for (uint32_t i = 0; l && i < RF_CONTROL_SLOTS; i++)
			if (rf_ctl_session_byte(l->arbiter.owners->session[i].id) ==
			    lock.l_start)
				return has_unknown_session(d, start, lock.l_start) ||
				       has_unknown_session(d, lock.l_start + 1, end);
	}
	return true;
}

static void on_session_timer(struct rf_timer *timer, uint64_t now_ns)
{
	struct rf_locks *l = timer->owner;
	struct daemon *d = l->area->daemon;

	rf_control_wake(d->control);
	if (!l->area->has_old_sessions)
		return;
	l->area->has_old_sessions = has_unknown_session(d, rf_ctl_session_byte(0), INT64_MAX);
	if (l->area->has_old_sessions)
		rf_loop_set_timer(d->loop, timer, now_ns + POLL_NS);
	else
		rf_volume_update_eligibility(&d->volume_state[l->lease]);
}

static void schedule_session_poll(struct rf_locks *l, uint64_t at_ns)
{
	l->session_timer.fire = on_session_timer;
	l->session_timer.owner = l;
	if (!l->session_timer.at_ns)
		rf_loop_set_timer(l->area->daemon->loop, &l->session_timer, at_ns);
}

void rf_sessions_restore(struct rf_locks *l)
{
	struct rf_lock_owners *t = l->arbiter.owners;
	struct rf_control *control = l->area->daemon->control;

	for (uint32_t i = 0; i < RF_CONTROL_SLOTS; i++)
		if (t->session[i].id && !rf_control_is_run_client(control, i)) {
			t->session[i].was_cut = l->area->is_kept;
			rf_control_restore_session(control, i, l->lease, t->epoch);
		}
	l->has_checked_sessions = true;
	rf_guards_check(l);
	schedule_session_poll(l, rf_loop_clock_ns());
	rf_locks_wake(l);
}

/*
 * A program without a byte cannot reconnect, and stops when it notices the closed connection.
 * Only its exit, or the end of the lease, shows that it no longer uses its locks.
 */
static bool has_program(const struct rf_locks *l, const struct rf_lock_session *s)
{
	if (s->has_byte)
		return RF_RULE(RESUME_SESSIONS, is_byte_locked(l, s->id));
	return s->was_cut && rf_locks_get_epoch(l) &&
	       (!s->pid || kill((pid_t)s->pid, 0) == 0 || errno != ESRCH);
}

bool rf_locks_may_close_session(void *daemon, uint32_t slot, uint32_t volume)
{
	struct rf_locks *l = get_volume_locks(daemon, volume);

	if (!l || (!has_program(l, &l->arbiter.owners->session[slot]) &&
		   rf_guards_may_close(l, slot)))
		return true;
	schedule_session_poll(l, rf_loop_clock_ns() + POLL_NS);
	return false;
}

void rf_locks_close_session(void *daemon, uint32_t slot, uint32_t volume)
{
	struct rf_locks *l = get_volume_locks(daemon, volume);

	if (!l)
		return;
	l->area->is_lock_table_full &= !rf_owners_has_locks(l->arbiter.owners, slot, true);
	rf_guards_close(l, slot);
	rf_arbiter_close_session(&l->arbiter, slot);
	rf_locks_wake(l);
}
