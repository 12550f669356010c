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

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/file_lock.h"
#include "ringfence/error.h"
#include "ringfence/rule.h"
#include "service.h"

/* The kernel reports no release of a file lock, so the daemon polls at this interval. */
#define POLL_NS (50 * RF_MS_NS)
#define WRITEBACK_RETRY_US 100000u

static struct rf_locks *get_volume_locks(void *daemon, uint32_t volume)
{
	return ((struct daemon *)daemon)->volume_state[volume].area_state->locks;
}

static bool is_byte_locked(const struct rf_locks *l, uint64_t id)
{
	return l->area->is_kept && l->area->daemon->sessions_fd &&
	       rf_file_byte_is_locked(l->area->daemon->sessions_fd, rf_ctl_session_byte(id));
}

bool rf_locks_open_session(void *daemon, uint32_t client, uint32_t volume, uint64_t id,
			   uint32_t pid)
{
	struct rf_locks *l = get_volume_locks(daemon, volume);

	if (!l || volume != l->lease || id == RF_ORPHAN ||
	    rf_owners_find_session(l->arbiter.owners, id))
		return false;
	l->arbiter.owners->session[client] = (struct rf_lock_session){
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

		for (uint32_t i = 0; l && i < RF_CONTROL_CLIENTS_MAX; i++)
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

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (t->session[i].id && !rf_control_is_run_client(control, i)) {
			t->session[i].was_cut = l->area->is_kept;
			rf_control_restore_session(control, i, l->lease, t->epoch);
		}
	l->has_checked_sessions = true;
	schedule_session_poll(l, rf_loop_clock_ns());
	rf_locks_wake(l);
}

/*
 * Waits for the cached and queued writes of a session that closes while it holds locks (rule
 * LOCK_WRITEBACK). A program that unlocks does this itself, but a killed program cannot.
 *
 * One helper process serves all sessions that had closed when it started. The sessions stay in
 * the checkpoint until then, so a restarted daemon repeats the writeback.
 */

/* A write error is reported only once, so this loop repeats only while a device is unusable. */
static void write_back_pool(void *locks, int socket)
{
	const struct rf_locks *l = locks;
	const struct rf_config *c = &l->area->daemon->config;
	const struct rf_config_volume *v = &c->volume[l->lease];
	struct rf_lun_release release = {.inflight_ms = l->area->area.super.timing.inflight_ms};
	struct rf_writeback_reply r = {0};

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		release.is_buffered |=
			l->writeback.state[i] && l->arbiter.owners->session[i].is_buffered;
	for (bool has_reported = false; r.device < v->devices; r.device += !r.error) {
		r.error = -rf_lun_settle(rf_config_device(c, v, r.device), release);
		if (r.error && !has_reported)
			rf_packet_send(socket, &r, sizeof(r), NULL, 0);
		has_reported = r.error != 0;
		if (r.error)
			usleep(WRITEBACK_RETRY_US);
	}
	rf_packet_send(socket, &r, sizeof(r), NULL, 0);
}

static void on_writeback_reply(void *locks, const struct rf_helper_request *request,
			       int fd[RF_HELPER_FDS])
{
	struct rf_locks *l = locks;
	const struct rf_writeback_reply *r = &l->writeback.reply;
	const struct rf_config *c = &l->area->daemon->config;
	const struct rf_config_volume *v = &c->volume[l->lease];

	(void)request;
	(void)fd;
	if (r->error)
		rf_log(RF_LOG_ERR,
		       "pool %s: Failed to write back the page cache of %s: %s. The locks of "
		       "killed programs stay held until that succeeds. Check the device and "
		       "its paths.",
		       v->name, rf_config_device(c, v, r->device), rf_error_text(r->error));
	for (uint32_t i = 0; !r->error && i < RF_CONTROL_CLIENTS_MAX; i++)
		if (l->writeback.state[i] == RF_WRITEBACK_RUNNING)
			l->writeback.state[i] = RF_WRITEBACK_DONE;
}

static void on_writeback_exit(void *locks, bool had_pending)
{
	struct area_state *p = ((struct rf_locks *)locks)->area;

	(void)had_pending;
	p->writeback_since_ns = 0;
	rf_control_wake(p->daemon->control);
}

static void start_writeback(struct rf_locks *l)
{
	static const struct rf_helper_ops ops = {.on_reply = on_writeback_reply,
						 .on_exit = on_writeback_exit};
	struct rf_writeback *w = &l->writeback;

	if (!w->helper.ops) {
		w->helper = (struct rf_helper_client){.ops = &ops,
						      .ctx = l,
						      .reply = &w->reply,
						      .reply_bytes = sizeof(w->reply)};
		rf_helper_client_attach(&w->helper, l->area->daemon->loop);
	}
	if (rf_helper_client_start(&w->helper, "ringfence-sync", write_back_pool, l))
		return;
	l->area->writeback_since_ns = rf_loop_clock_ns();
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (w->state[i] == RF_WRITEBACK_NEEDED)
			w->state[i] = RF_WRITEBACK_RUNNING;
}

/*
 * Return true if the locks of a session whose program has exited may be released. Otherwise
 * start to wait for its writes, and wake the control server afterwards.
 */
static bool is_writeback_done(struct rf_locks *l, uint32_t client)
{
	const struct rf_lock_owners *t = l->arbiter.owners;
	struct rf_writeback *w = &l->writeback;

	/* When the lease ends, the fencer waits for the writes. An orphan stays held. */
	if (w->state[client] == RF_WRITEBACK_DONE ||
	    !l->area->daemon->config.volume[l->lease].devices || !rf_locks_get_epoch(l) ||
	    !rf_owners_has_locks(t, client, t->session[client].is_buffered)) {
		w->state[client] = RF_WRITEBACK_NONE;
		return true;
	}
	if (w->state[client] == RF_WRITEBACK_NONE)
		w->state[client] = RF_WRITEBACK_NEEDED;
	if (!rf_helper_client_is_running(&w->helper))
		start_writeback(l);
	return false;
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

bool rf_locks_may_close_session(void *daemon, uint32_t client, uint32_t volume)
{
	struct rf_locks *l = get_volume_locks(daemon, volume);

	if (!l || (!has_program(l, &l->arbiter.owners->session[client]) &&
		   is_writeback_done(l, client)))
		return true;
	schedule_session_poll(l, rf_loop_clock_ns() + POLL_NS);
	return false;
}
