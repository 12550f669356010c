/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates the restart checkpoint in the running daemon, and chooses the moment to exit for a
 * restart.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <sys/eventfd.h>

#include "daemon/control/listen.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/client.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/net/exit_message.h"
#include "daemon/state/leader_state.h"
#include "daemon/state/service_records.h"
#include "daemon/stop/daemon_side.h"
#include "daemon/watchdog/policy.h"
#include "checkpoint.h"
#include "declined.h"
#include "ringfence/error.h"

#define IDLE_POLL_NS RF_MS_NS
#define STOP_POLL_NS (50 * RF_MS_NS)
#define IDLE_TIMEOUT_NS (2000 * RF_MS_NS)
/*
 * Maximum time to wait for running operations to finish before the daemon restarts with
 * execve(2). It is short, because leases are not renewed during this wait.
 */
#define IN_PLACE_TIMEOUT_NS (10 * RF_MS_NS)
/*
 * A restarted daemon adds this number to the saved datagram counter, so that it never reuses a
 * counter value. The previous daemon cannot have sent more datagrams than this after it last
 * saved the counter.
 */
#define DATAGRAMS_PER_STEP (1u << 16)

static struct {
	void (*resumed)(struct daemon *d);
	void (*before_exit)(struct daemon *d);
	struct rf_helper_client last_holder;
	struct rf_handoff handoff;
	struct rf_timer exit_timer, holder_timer;
	int holder_fd; /* The connection to the previous state holder, or -1 after its exit. */
	uint64_t exit_deadline_ns, closing_deadline_ns, idle_timeout_ns, new_area_id;
	/* True after SIGUSR2 has asked the daemon to exit for a restart without a failover. */
	bool is_requested;
	/*
	 * True if the next stop signal must be ignored. A service manager that restarts the
	 * daemon sends its usual stop signal after the restart request (SIGUSR2), and that
	 * signal must not turn the restart into a shutdown.
	 */
	bool expects_stop_signal;
} restart_state;

/*
 * Creates the socket to which the next daemon connects. Only the daemon that owns the control
 * socket may call this, because it removes an existing socket.
 */
static void open_restart_listener(struct daemon *d)
{
	struct rf_restart *r = d->restart;
	char err[512];

	if (r->listen >= 0 || (!d->config.restart.within_ms && !r->in_place))
		return;
	unlink(rf_restart_path(d, "restart"));
	r->listen =
		rf_control_listen(rf_restart_path(d, "restart"), getegid(), err, sizeof(err));
	if (r->listen < 0) {
		rf_log(RF_LOG_WARNING, "%s. A restart of this daemon will cause a failover.",
		       err);
		return;
	}
	chmod(rf_restart_path(d, "restart"), 0600);
	r->lock = open(rf_restart_path(d, "lock"), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
		       0600);
	if (r->lock >= 0)
		flock(r->lock, LOCK_SH);
}

static bool is_restarted_after_crash(const struct daemon *d)
{
	uint8_t mode = d->config.restart.after_crash;

	return d->restart->listen >= 0 &&
	       (mode == RF_AFTER_CRASH_AUTO ? rf_sd_notify_is_enabled()
					    : mode == RF_AFTER_CRASH_YES);
}

/*
 * Returns a description of a fault that prevents the next daemon from resuming with the saved
 * state, or NULL if there is none.
 */
static const char *find_no_resume_reason(const struct daemon *d)
{
	if (d->helper_died || !rf_hooks_is_alive(d->hooks))
		return "a helper process of ringfenced has failed";
	if (d->heartbeat_lost)
		return "this node's heartbeat on the quorum disks has stalled";
	if (d->vm_rolled_back)
		return "this virtual machine was restored from a snapshot";
	if (d->restart->holder_volume_count)
		return "this node is still stopping writes to volumes that the previous daemon "
		       "led";
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].is_fencer_hung)
			return "a fencer is not responding";
	return NULL;
}

static void save_daemon_state(struct daemon *d)
{
	struct rf_daemon_checkpoint *k = d->restart->checkpoint;

	d->restart->no_resume_reason = find_no_resume_reason(d);
	k->hooks = rf_hooks_is_alive(d->hooks) ? rf_hooks_fd(d->hooks) : -1;
	k->hooks_pending = rf_hooks_pending_count(d->hooks);
	k->hooks_version = rf_hooks_version();
}

static int fail_restart_setup(const char *what, int error)
{
	char text[160];

	snprintf(text, sizeof(text), "%s: %s", what, rf_error_text(error));
	return rf_log_fatal(RF_EXIT_AGAIN, text);
}

int rf_restart_begin(struct daemon *d)
{
	int code = rf_state_file_lock(d);
	struct rf_restart *r;

	if (code)
		return code;
	r = d->restart = rf_checkpoint_create(d);
	if (!r || pipe2(r->io_done_pipe, O_CLOEXEC) != 0 ||
	    (r->reexec_fd = eventfd(0, EFD_CLOEXEC)) < 0)
		return fail_restart_setup("Failed to create the restart checkpoint", errno);
	code = rf_restore_checkpoint(d);
	if (code || d->leaving)
		return code;
	save_daemon_state(d);
	/*
	 * If this daemon fails while it is resuming from the saved state, the next daemon may
	 * try again until the restart deadline.
	 */
	r->restart_expected = r->checkpoint->restart_deadline_ns != 0;
	r->holder_pid = rf_holder_start(d);
	if (r->holder_pid < 0)
		return fail_restart_setup("Failed to start the helper process ringfence-will, "
					  "which keeps the daemon's state during a restart",
					  -r->holder_pid);
	if (r->restart_expected)
		open_restart_listener(d);
	return RF_EXIT_YES;
}

int rf_state_file_publish(const struct daemon *d)
{
	char from[PATH_MAX];

	snprintf(from, sizeof(from), "%s", rf_restart_path(d, "state.new"));
	if (d->sessions_fd && rename(from, rf_restart_path(d, "state")) != 0)
		return fail_restart_setup("Failed to rename the restart checkpoint", errno);
	d->restart->is_published = true;
	return RF_EXIT_YES;
}

void rf_restart_restore_area(struct area_state *p, struct rf_core_config *cfg)
{
	struct daemon *d = p->daemon;
	const struct rf_core_checkpoint *core_checkpoint;

	if (!d->restart)
		return;
	cfg->restart_ms = d->config.restart.within_ms;
	cfg->is_kept = p->is_kept;
	core_checkpoint = rf_checkpoint_current_core(d->restart->checkpoint, p->index);
	if (!core_checkpoint->incarnation)
		return;
	p->resuming = true;
	cfg->checkpoint = core_checkpoint;
	cfg->incarnation = core_checkpoint->incarnation;
	rf_aead_resume(d->aead, p->index, core_checkpoint->incarnation,
		       d->restart->checkpoint->datagrams + DATAGRAMS_PER_STEP);
}

struct rf_fencer_checkpoint *rf_restart_fencer_checkpoint(const struct daemon *d,
							  uint32_t volume)
{
	return d->restart ? &d->restart->checkpoint->volume[volume].fencer : NULL;
}

struct rf_control_checkpoint *rf_restart_control_checkpoint(const struct daemon *d)
{
	return d->restart ? &d->restart->checkpoint->control : NULL;
}

void *rf_restart_lock_checkpoint(const struct area_state *p)
{
	const struct rf_restart *r = p->daemon->restart;

	return r ? (char *)r->checkpoint + rf_checkpoint_locks_offset(r->checkpoint, p->index)
		 : NULL;
}

bool rf_restart_gate_was_open(const struct daemon *d, uint32_t volume)
{
	return d->restart && rf_checkpoint_leadership(d->restart->checkpoint, volume)->open;
}

bool rf_restart_is_left_to_holder(const struct area_state *p, uint32_t number)
{
	return p->daemon->restart &&
	       rf_bit_get(p->daemon->restart->holder_volumes[p->index], number);
}

static void dispatch_revoke_result(struct area_state *p, uint32_t number,
				   enum rf_fence_result result)
{
	struct rf_restart *r = p->daemon->restart;
	struct rf_event e = {
		.kind = RF_EV_FENCE,
		.fence = {.volume = number, .verb = RF_FENCE_REVOKE, .result = result}};

	if (!rf_restart_is_left_to_holder(p, number))
		return;
	if (p->config_index[number] != UINT32_MAX)
		rf_stop_set_foreign(p->daemon, p->config_index[number], false);
	e.fence.epoch =
		rf_checkpoint_current_core(r->checkpoint, p->index)->volume[number].epoch;
	if (result == RF_FENCE_OK) {
		rf_bit_set(r->holder_volumes[p->index], number, false);
		r->holder_volume_count--;
	}
	rf_area_dispatch(p, &e);
}

static void on_old_holder_packet(void *daemon, const struct rf_helper_request *q,
				 int fd[RF_HELPER_FDS])
{
	struct daemon *d = daemon;
	uint32_t index = restart_state.handoff.index;
	uint32_t area = d->restart->area_by_old_index[index / RF_VOLUMES_MAX % RF_AREAS_MAX];

	(void)q;
	(void)fd;
	if (restart_state.handoff.type == RF_HANDOFF_CLOSED && area < d->areas)
		dispatch_revoke_result(d->area_state[area], index % RF_VOLUMES_MAX,
				       RF_FENCE_OK);
}

static void on_old_holder_exit(void *daemon, bool had_pending)
{
	struct daemon *d = daemon;

	(void)had_pending;
	restart_state.holder_fd = -1;
	for (uint32_t a = 0; a < d->areas; a++)
		for (uint32_t i = 0; i < d->area_state[a]->area.super.volumes; i++)
			dispatch_revoke_result(d->area_state[a], i, RF_FENCE_FAILED);
}

static void on_old_holder_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	if (restart_state.holder_fd < 0)
		return;
	rf_holder_check(restart_state.holder_fd);
	rf_loop_set_timer(d->loop, t, now_ns + RF_HOLDER_CHECK_MS * RF_MS_NS);
}

/*
 * Exits for a restart, without closing the volumes or notifying other nodes. The state holder
 * process keeps the volumes for the next daemon.
 */
[[noreturn]] static void exit_without_cleanup(struct daemon *d, int code)
{
	for (uint32_t a = 0; a < d->areas; a++)
		if (d->area_state[a]->resuming && d->area_state[a]->halted)
			rf_checkpoint_current_core(d->restart->checkpoint, a)->resumable =
				false;
	/* An outdated state file is no failure of this start, so start again without it. */
	if (code && !d->restart->checkpoint->restart_deadline_ns && !d->leaving)
		rf_reexec(d->restart, 0);
	rf_log_set_async_writer(NULL, NULL);
	_exit(code);
}

static void finish_resume_if_done(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_old_holder_packet,
						 .on_exit = on_old_holder_exit};

	for (uint32_t a = 0; a < d->areas; a++)
		if (d->area_state[a]->resuming)
			return;
	d->restart->checkpoint->restart_deadline_ns = 0;
	d->restart->restart_expected = is_restarted_after_crash(d);
	/*
	 * After a daemon crash, a surviving helper process (the state holder) blocks writes to
	 * this node's volumes and gives up their leadership. It does so only if both conditions
	 * hold:
	 * - The Unix socket on which a restarted daemon contacts that process is open. The
	 *   restarted daemon uses it to wait for the cleanup to finish.
	 * - The watchdog is not armed. An armed watchdog resets the host instead.
	 */
	d->restart->needs_teardown = d->restart->listen >= 0 && d->restart->watchdog < 0;
	restart_state.last_holder =
		(struct rf_helper_client){.ops = &ops,
					  .ctx = d,
					  .reply = &restart_state.handoff,
					  .reply_bytes = sizeof(restart_state.handoff)};
	rf_helper_client_adopt(&restart_state.last_holder, d->restart->old_holder.fd);
	rf_helper_client_attach(&restart_state.last_holder, d->loop);
	restart_state.holder_fd = d->restart->old_holder.fd;
	restart_state.holder_timer = (struct rf_timer){.fire = on_old_holder_timer, .owner = d};
	on_old_holder_timer(&restart_state.holder_timer, rf_loop_clock_ns());
	d->restart->old_holder.fd = -1;
	rf_control_on_resumed(d->control);
	restart_state.resumed(d);
}

static void check_area_resumed(struct area_state *p)
{
	struct daemon *d = p->daemon;
	struct rf_core_self self;
	struct rf_core_volume v;

	rf_core_self(rf_node_core(p->node), &self);
	if (self.halted)
		exit_without_cleanup(d, RF_EXIT_AGAIN);
	if (!self.joined)
		return;
	p->resuming = false;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		if (d->volume_state[i].area_state != p)
			continue;
		rf_volume_core_view(&d->volume_state[i], &v);
		d->volume_state[i].epoch = v.epoch;
		if (v.role != RF_ROLE_ACTIVE)
			continue;
		rf_leader_state_load(d, i, v.epoch);
		rf_service_records_on_loaded(d, i);
	}
	finish_resume_if_done(d);
}

void rf_restart_attach(struct daemon *d, void (*resumed)(struct daemon *d))
{
	struct rf_restart *r = d->restart;

	if (!r) {
		resumed(d);
		return;
	}
	restart_state.resumed = resumed;
	r->watchdog = d->watchdog->device.fd;
	r->io_done_unreliable =
		rf_loop_hold_files(d->loop, (int[]){r->io_done_pipe[1], d->sessions_fd},
				   d->sessions_fd ? 2 : 1) != 0;
	/* The next daemon could not determine when the writes of this daemon have ended. */
	if (r->io_done_unreliable)
		unlink(rf_restart_path(d, "state"));
	rf_state_file_await_old_io(d);
	open_restart_listener(d);
	finish_resume_if_done(d);
}

void rf_restart_save_checkpoint(struct area_state *p)
{
	struct rf_restart *r = p->daemon->restart;

	if (!r || !rf_core_checkpoint(rf_node_core(p->node),
				      rf_checkpoint_next_core(r->checkpoint, p->index)))
		return;
	r->checkpoint->datagrams = rf_aead_counter(p->daemon->aead);
	r->checkpoint->area[p->index].newest++;
	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		struct rf_restart_disk *disk = &r->disk[p->index][i];

		disk->fd = rf_disks_device(p->disks, i, &disk->offset);
	}
}

void rf_restart_after_step(struct area_state *p)
{
	struct daemon *d = p->daemon;

	if (!d->restart)
		return;
	if (p->resuming)
		check_area_resumed(p);
	save_daemon_state(d);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct rf_saved_volume *saved = &d->restart->checkpoint->volume[i];
		const struct volume_state *m = &d->volume_state[i];

		saved->leader = m->leader;
		saved->sequence = m->sequence;
		saved->is_service_down = m->is_service_down ? 1 + m->is_moving : 0;
		saved->is_service_starting = m->is_service_starting;
		saved->takeover_failure = (uint8_t)m->takeover.failure;
	}
}

/*
 * Returns true if no hook is running, no client awaits a reply, and no role change is in
 * progress.
 */
static bool is_daemon_idle(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].is_stopping ||
		    (d->volume_state[i].role > RF_ROLE_CANDIDATE &&
		     d->volume_state[i].role != RF_ROLE_ACTIVE))
			return false;
	return !d->is_reading_next_config && !rf_hooks_pending_count(d->hooks) &&
	       rf_control_is_idle(d->control);
}

/*
 * Returns true if the next daemon can use an area at once. A kept area needs only a majority of
 * its disks, because that daemon does not wait for the others.
 */
static bool is_area_quiescent(const struct area_state *p)
{
	const struct rf_core_checkpoint *k =
		rf_checkpoint_current_core(p->daemon->restart->checkpoint, p->index);
	unsigned busy = (k->slot_in_flight | k->other_in_flight | k->locks_in_flight) &
			~RF_LOCK_WRITE_IN_FLIGHT;

	if (rf_checkpoint_is_kept(k))
		return (unsigned)__builtin_popcount(busy) <= p->area.super.disk_count / 2;
	return rf_checkpoint_is_quiescent(k, false);
}

/*
 * Each step of an orderly stop has a limit of its own. The closing gets as long as in a
 * shutdown, because no later daemon can drain a fence with the old settings.
 */
static bool awaits_declined_volumes(struct daemon *d, uint64_t now_ns)
{
	enum rf_role role;

	if (!restart_state.is_requested || d->leaving)
		return false;
	role = rf_restart_follow_declined(d, now_ns >= restart_state.exit_deadline_ns);
	if (role != RF_ROLE_CLOSING || !restart_state.closing_deadline_ns)
		restart_state.closing_deadline_ns =
			now_ns + rf_shutdown_timeout_ms(d) * RF_MS_NS;
	return role != RF_ROLE_FOLLOWER && now_ns < restart_state.closing_deadline_ns;
}

/*
 * Exits for a restart when the daemon is idle or the wait has timed out. The next daemon
 * recovers any unfinished operation as it would after a crash.
 */
static void on_restart_exit_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool is_quiescent = rf_log_is_idle(), is_shutting_down = false;

	if (awaits_declined_volumes(d, now_ns)) {
		restart_state.exit_deadline_ns = now_ns + restart_state.idle_timeout_ns;
		rf_sd_notify_extend_timeout(rf_shutdown_timeout_ms(d));
		rf_loop_set_timer(d->loop, t, now_ns + STOP_POLL_NS);
		return;
	}
	for (uint32_t a = 0; a < d->areas; a++) {
		struct area_state *p = d->area_state[a];

		rf_restart_save_checkpoint(p);
		rf_restart_after_step(p);
		is_quiescent &= p->halted || is_area_quiescent(p);
		is_shutting_down |= d->leaving && !p->is_spared && !p->halted;
	}
	if (is_shutting_down ||
	    (now_ns < restart_state.exit_deadline_ns + restart_state.idle_timeout_ns &&
	     !(is_quiescent &&
	       (is_daemon_idle(d) || now_ns >= restart_state.exit_deadline_ns)))) {
		rf_loop_set_timer(d->loop, t, now_ns + IDLE_POLL_NS);
		return;
	}
	if (d->leaving) {
		rf_loop_stop(d->loop);
		return;
	}
	if (restart_state.before_exit)
		restart_state.before_exit(d);
	rf_control_save_all_clients(d->control);
	d->restart->planned = d->restart->restart_expected = true;
	if (d->restart->in_place)
		rf_reexec(d->restart, restart_state.new_area_id);
	exit_without_cleanup(d, RF_EXIT_YES);
}

static void exit_when_idle(struct daemon *d, uint64_t timeout_ns)
{
	restart_state.exit_timer.fire = on_restart_exit_timer;
	restart_state.exit_timer.owner = d;
	restart_state.idle_timeout_ns = timeout_ns;
	restart_state.exit_deadline_ns = rf_loop_clock_ns() + timeout_ns;
	rf_loop_set_timer(d->loop, &restart_state.exit_timer, rf_loop_clock_ns());
}

/*
 * The state holder is not replaced, because it works on a copy of the daemon's memory from
 * before the event loop and the fencers were started.
 */
void rf_restart_check_holder(struct daemon *d)
{
	struct rf_restart *r = d->restart;

	if (!r || !r->holder_pid || waitpid(r->holder_pid, NULL, WNOHANG) == 0)
		return;
	r->holder_pid = 0;
	d->helper_died = true;
	rf_log(RF_LOG_WARNING,
	       "The helper process ringfence-will has exited, so no hook would run after a "
	       "crash of the daemon. Restart ringfenced, which causes a failover.");
}

const char *rf_restart_blocker(struct daemon *d)
{
	struct rf_restart *r = d->restart;

	rf_restart_check_holder(d);
	if (!r->holder_pid)
		return "the helper process ringfence-will, which keeps the daemon's state "
		       "during a restart, has exited";
	for (uint32_t a = 0; a < d->areas; a++)
		if (!rf_checkpoint_current_core(r->checkpoint, a)->resumable)
			return "this node has not joined the cluster or must rejoin it";
	return find_no_resume_reason(d);
}

bool rf_restart_absorb_stop_signal(void)
{
	bool was_expected = restart_state.expects_stop_signal;

	restart_state.expects_stop_signal = false;
	return was_expected;
}

bool rf_restart_request_exit(struct daemon *d)
{
	uint32_t spared = 0;
	const char *why;

	if (d->leaving || restart_state.is_requested)
		return true;
	restart_state.is_requested = restart_state.expects_stop_signal = true;
	why = !d->restart || d->restart->listen < 0
		      ? "the restart socket is not open, so the next daemon cannot receive the "
			"saved state (check that the key \"within\" in section [restart] is "
			"not 0)"
		      : rf_restart_blocker(d);
	for (uint32_t a = 0; why && d->restart && a < d->areas; a++)
		spared += d->area_state[a]->is_spared = rf_checkpoint_is_kept(
			rf_checkpoint_current_core(d->restart->checkpoint, a));
	if (why && spared < d->areas)
		rf_log(RF_LOG_WARNING,
		       "restart: Cannot restart without a failover because %s. Releasing all "
		       "volumes and exiting instead.%s",
		       why, spared ? RF_POOLS_KEPT_TEXT : "");
	if (why && !spared)
		return false;
	/*
	 * The daemon does not re-execute itself, because the sender of SIGUSR2 starts the next
	 * daemon.
	 */
	d->restart->in_place = false;
	exit_when_idle(d, IDLE_TIMEOUT_NS);
	return !why;
}

void rf_restart_before_exit(void (*callback)(struct daemon *d))
{
	restart_state.before_exit = callback;
}

void rf_restart_in_place(struct daemon *d, uint64_t new_area_id)
{
	if (restart_state.exit_timer.fire)
		return;
	d->restart->in_place = true;
	restart_state.new_area_id = new_area_id;
	open_restart_listener(d);
	if (!d->loop)
		rf_reexec(d->restart, new_area_id);
	exit_when_idle(d, IN_PLACE_TIMEOUT_NS);
}

void rf_restart_discard(struct daemon *d)
{
	struct rf_restart *r = d->restart;
	bool left = true, has_spared = false;

	if (!r)
		return;
	r->restart_expected = r->needs_teardown = false;
	unlink(rf_restart_path(d, "restart"));
	unlink(rf_restart_path(d, "lock"));
	for (uint32_t a = 0; a < d->areas; a++) {
		const struct area_state *p = d->area_state[a];

		left &= p->left_cleanly || p->is_spared;
		if (!p->is_spared)
			continue;
		has_spared = true;
		rf_exit_message_send(d->exit_messages, a, RF_EXIT_MESSAGE_RESTARTING);
		rf_exit_message_set(d->exit_messages, a, RF_EXIT_MESSAGE_DIED, NULL, 0);
	}
	if (d->vm_rolled_back || (left && !has_spared))
		unlink(rf_restart_path(d, "state"));
	/*
	 * Kill the state holder process after a clean exit. It has nothing to do and would keep
	 * the quorum disks open.
	 */
	if (left && r->holder_pid > 0) {
		kill(r->holder_pid, SIGKILL);
		waitpid(r->holder_pid, NULL, 0);
	}
}
