/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state holder process, ringfence-will. It sleeps until its daemon exits, and then keeps
 * the daemon's saved state (checkpoint) and descriptors for the next daemon. It has no cluster
 * key and renews no lease, so each gate device still closes when its current lease expires.
 *
 * The two processes share one descriptor table (CLONE_FILES in clone(2)), so fencers and
 * clients stay connected when the daemon dies. The state holder therefore must not open or
 * close anything while the daemon runs.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "checkpoint.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/process.h"
#include "daemon/net/exit_message.h"
#include "daemon/watchdog/device.h"

enum slot_write_result { SLOT_WRITTEN, SLOT_NOT_TRIED, SLOT_RESULT_UNKNOWN, SLOT_WRITE_HUNG };

/* The child processes that were killed while a quorum disk hung, and may still have I/O. */
static struct {
	pid_t pid[RF_AREAS_MAX * RF_DISKS_MAX];
	uint32_t count;
} hung_writers;

/*
 * Writes this node's slot (heartbeat record) to one quorum disk. Runs in a child process. It
 * first reads the slot, and writes only if the slot matches `previous`, the last state that was
 * saved for this node.
 */
static enum slot_write_result write_slot_to_disk(const struct area_state *p, uint32_t disk,
						 const struct rf_core_checkpoint *previous,
						 const uint8_t *record)
{
	const struct rf_restart_disk *device = &p->daemon->restart->disk[p->index][disk];
	const struct rf_super *s = &p->area.super;
	const uint32_t node = p->daemon->config.node;
	const off_t at = (off_t)(device->offset + rf_geo_slot(s, node));
	struct iovec io = {aligned_alloc(s->id.stride_bytes, s->id.stride_bytes),
			   s->sector_bytes};

	if (!io.iov_base || dup2(device->fd, 3) < 0)
		return SLOT_NOT_TRIED;
	close_range(4, ~0u, 0);
	if (preadv(3, &io, 1, at) != (ssize_t)io.iov_len ||
	    !rf_checkpoint_can_write_slot(previous, s, node, disk, io.iov_base))
		return SLOT_NOT_TRIED;
	memset(io.iov_base, 0, io.iov_len);
	memcpy(io.iov_base, record, RF_RECORD_BYTES);
	/* The write must be on stable storage when it completes (rule DURABLE). */
	return pwritev2(3, &io, 1, at, RWF_DSYNC) == (ssize_t)io.iov_len ? SLOT_WRITTEN
									 : SLOT_RESULT_UNKNOWN;
}

static enum slot_write_result wait_for_slot_writer(pid_t pid, uint64_t until_ns)
{
	int fd = pid < 0 ? -1 : pidfd_open(pid, 0), status = 0;

	if (pid < 0)
		return SLOT_NOT_TRIED;
	rf_wait_readable(fd, until_ns);
	if (fd >= 0)
		close(fd);
	if (waitpid(pid, &status, WNOHANG) == pid)
		return WIFEXITED(status) ? (enum slot_write_result)WEXITSTATUS(status)
					 : SLOT_RESULT_UNKNOWN;
	/*
	 * The child process that updates this node's heartbeat record has timed out on the
	 * quorum disk, so kill it. The child reads before it writes. If it is stuck in that
	 * read and is left running, it could write an outdated record much later.
	 */
	kill(pid, SIGKILL);
	return SLOT_WRITE_HUNG;
}

/*
 * Returns true once all hung writers have exited. Their I/O is synchronous, so the kernel has
 * then completed it. Returns false if a writer still hangs at until_ns.
 */
static bool wait_for_hung_writers(uint64_t until_ns)
{
	for (; hung_writers.count; hung_writers.count--)
		if (wait_for_slot_writer(hung_writers.pid[hung_writers.count - 1], until_ns) ==
		    SLOT_WRITE_HUNG)
			return false;
	return true;
}

/*
 * Writes this node's slot (heartbeat record), as saved in the checkpoint, to all disks of a
 * quorum area. It uses one process per disk, because any disk can hang. Returns the number of
 * disks written, or -1 if a write hangs.
 */
static int write_slot_to_all_disks(const struct area_state *p,
				   const struct rf_core_checkpoint *previous, uint64_t until_ns)
{
	struct rf_core_checkpoint *core_checkpoint =
		rf_checkpoint_current_core(p->daemon->restart->checkpoint, p->index);
	pid_t pid[RF_DISKS_MAX];
	const uint32_t hung_before = hung_writers.count;
	int written = 0;

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		pid[i] = rf_fork(&(struct rf_child){.death_signal = SIGKILL});
		if (!pid[i])
			_exit((int)write_slot_to_disk(p, i, previous, core_checkpoint->slot));
	}
	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		enum slot_write_result result = wait_for_slot_writer(pid[i], until_ns);

		if (result != SLOT_NOT_TRIED)
			rf_bit_set(&core_checkpoint->slot_in_flight, i, result != SLOT_WRITTEN);
		written += result == SLOT_WRITTEN;
		if (result == SLOT_WRITE_HUNG)
			hung_writers.pid[hung_writers.count++] = pid[i];
	}
	return hung_writers.count > hung_before ? -1 : written;
}

/*
 * Marks this node as restarting in its heartbeat record (slot) on the quorum disks, for each
 * quorum area in the bit mask `areas`. Returns false if a write has not completed by until_ns.
 */
static bool rf_holder_mark_restarting(struct daemon *d, uint32_t areas, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->areas; a++) {
		struct rf_core_checkpoint *core_checkpoint = rf_checkpoint_current_core(
						  d->restart->checkpoint, a),
					  previous = *core_checkpoint;
		uint64_t now = rf_boot_ns();

		if (!(areas >> a & 1) || now >= until_ns)
			continue;
		rf_checkpoint_mark_restarting(
			core_checkpoint, &d->area_state[a]->area.super, d->config.node,
			(uint32_t)((until_ns - now) / RF_MS_NS), rf_unix_ns());
		if (write_slot_to_all_disks(d->area_state[a], &previous, until_ns) < 0)
			return false;
	}
	return true;
}

static void rf_holder_mark_free(struct daemon *d, uint32_t areas, bool died, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->areas; a++) {
		struct rf_core_checkpoint *core_checkpoint = rf_checkpoint_current_core(
						  d->restart->checkpoint, a),
					  previous = *core_checkpoint;
		struct area_state *p = d->area_state[a];
		const struct rf_super *s = &p->area.super;

		if (!(areas >> a & 1) || !core_checkpoint->resumable ||
		    !rf_checkpoint_release_slot(core_checkpoint, s, d->config.node, died,
						rf_unix_ns()) ||
		    write_slot_to_all_disks(p, &previous, until_ns) != (int)s->disk_count)
			continue;
		if (rf_crash_marker_path(p->crash_marker, d->socket, rf_super_origin(s),
					 d->config.node))
			rf_crash_marker_remove(p->crash_marker);
		rf_persistent_marker_remove(d->socket, rf_super_origin(s), d->config.node);
		rf_log(RF_LOG_INFO, "left node=%u area=%s", d->config.node,
		       d->config.area[a].disk[0]);
	}
}

#define STACK_BYTES (1u << 20)

struct state_holder {
	/* A copy of the daemon's state from when the state holder process was started. */
	struct daemon *daemon;
	struct rf_restart *shared;
	struct rf_daemon_checkpoint *checkpoint;
	pid_t daemon_pid;
	int daemon_pidfd;
	/* Bit mask of the quorum areas of which the daemon was a member when it exited. */
	uint32_t areas;
	/* The areas that any later daemon can resume. This process writes nothing to them. */
	uint32_t kept;
	/*
	 * Bit mask of the quorum areas in which the daemon's crash has been announced to the
	 * other nodes.
	 */
	uint32_t death_announced;
	/*
	 * The connection to the restarted daemon on this host, which receives the saved state.
	 */
	struct rf_helper next_daemon;
	/*
	 * The quorum areas and volumes whose saved state the restarted daemon on this host has
	 * accepted.
	 */
	struct rf_handoff_set taken;
};

struct fd_list {
	int fd[RF_CONTROL_SLOTS + 2 * RF_CONFIG_VOLUMES_MAX + RF_AREAS_MAX * RF_DISKS_MAX + 16];
	size_t count;
};

/*
 * Adds the file descriptor *fd to the list of descriptors that stay open for the restarted
 * daemon. If the descriptor is already closed, sets *fd to -1 instead. This happens if the old
 * daemon died after closing a descriptor but before updating its saved state.
 */
static void add_held_fd(int32_t *fd, void *list)
{
	struct fd_list *h = list;

	if (*fd >= 0 && fcntl(*fd, F_GETFD) >= 0)
		h->fd[h->count++] = *fd;
	else
		*fd = -1;
}

static int compare_fds(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

/*
 * Closes all descriptors that the state holder process does not need, including the daemon's
 * io_uring. They are still open after the daemon's exit, because the two processes shared one
 * descriptor table.
 */
static void close_unheld_fds(struct state_holder *s)
{
	struct rf_restart *r = s->shared;
	int *sockets = rf_exit_message_sockets(s->daemon->exit_messages);
	int *own[] = {&r->checkpoint_fd, &r->listen,
		      &r->lock,          &r->io_done_pipe[0],
		      &r->watchdog,      &sockets[0],
		      &sockets[1],       rf_holder_open_life_file(s->daemon->socket)};
	struct fd_list h = {.count = 0};
	int from = STDERR_FILENO + 1;

	for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
		add_held_fd(own[i], &h);
	for (uint32_t a = 0; a < s->checkpoint->areas; a++)
		for (uint32_t i = 0; i < s->daemon->area_state[a]->area.super.disk_count; i++)
			add_held_fd(&r->disk[a][i].fd, &h);
	for (uint32_t i = 0; i < s->checkpoint->volumes; i++)
		add_held_fd(&r->replaced_fencer[i], &h);
	rf_checkpoint_for_each_fd(s->checkpoint, NULL, add_held_fd, &h);
	qsort(h.fd, h.count, sizeof(*h.fd), compare_fds);
	for (size_t i = 0; i < h.count; i++) {
		if (h.fd[i] > from)
			close_range((unsigned)from, (unsigned)h.fd[i] - 1, 0);
		from = h.fd[i] < from ? from : h.fd[i] + 1;
	}
	close_range((unsigned)from, ~0u, 0);
}

static void close_held_fd(int32_t *fd, void *unused)
{
	(void)unused;
	close(*fd);
	*fd = -1;
}

static void send_exit_messages(struct state_holder *s, uint32_t areas,
			       enum rf_exit_message kind)
{
	/*
	 * Announce a crash only once per area, because the other nodes would reject the same
	 * datagram as a replay.
	 */
	areas &= ~s->death_announced;
	s->death_announced |= kind == RF_EXIT_MESSAGE_DIED ? areas : 0;
	for (uint32_t a = 0; a < s->checkpoint->areas; a++)
		if (areas >> a & 1)
			rf_exit_message_send(s->daemon->exit_messages, a, kind);
}

/*
 * Returns the time until which the leases of one area allow the next daemon to resume. The rest
 * of a lease is kept for the orderly stop (rule HOLDER_STOPS).
 */
static uint64_t get_area_deadline_ns(const struct state_holder *s, uint32_t area, uint64_t now)
{
	const struct rf_config *c = &s->daemon->config;
	const struct rf_timing *timing = &s->daemon->area_state[area]->area.super.timing;
	uint32_t ms = timing->lease_ms;
	uint64_t end =
		rf_checkpoint_deadline_ns(rf_checkpoint_current_core(s->checkpoint, area),
					  s->checkpoint->area[area].volumes);

	/* This host lease does not expire (rule LEASE_KEPT), and a peer can still evict it. */
	if (s->kept >> area & 1)
		return now + (c->restart.within_ms > ms ? c->restart.within_ms : ms) * RF_MS_NS;
	return end == UINT64_MAX ? now + ms * RF_MS_NS
				 : end - rf_timing_stop_reserve_ns(timing);
}

/*
 * Returns NULL if the next daemon may resume from the saved state, or else the reason why it
 * may not. Also sets the deadline by which that daemon must start. A daemon that fails while
 * resuming leaves the deadline and the crash count unchanged.
 */
static const char *check_resumable(struct state_holder *s)
{
	const struct rf_config *c = &s->daemon->config;
	struct rf_daemon_checkpoint *k = s->checkpoint;
	uint64_t now = rf_boot_ns(), last_crash_ns = k->crashed_ns;

	for (uint32_t a = 0; a < k->areas; a++)
		if (s->areas >> a & 1 && !rf_checkpoint_current_core(k, a)->resumable)
			return "the daemon's saved state is not usable, as this node has not "
			       "joined the cluster or must rejoin it";
	if (!s->shared->restart_expected)
		return "no automatic restart is expected after a crash (see after-crash in "
		       "section [restart] of ringfence.conf)";
	if (s->shared->no_resume_reason || k->restart_deadline_ns)
		return s->shared->no_resume_reason;
	k->restart_deadline_ns =
		s->shared->in_place ? UINT64_MAX : now + c->restart.within_ms * RF_MS_NS;
	for (uint32_t a = 0; a < k->areas; a++) {
		uint64_t end = get_area_deadline_ns(s, a, now);

		k->restart_deadline_ns =
			end < k->restart_deadline_ns ? end : k->restart_deadline_ns;
	}
	if (k->restart_deadline_ns <= now)
		return "the lease has expired or is about to expire";
	if (s->shared->planned)
		return NULL;
	k->crashed_ns = now;
	return last_crash_ns && now - last_crash_ns < c->restart.crash_window_ms * RF_MS_NS
		       ? "the daemon crashed for the second time within [restart] crash-window"
		       : NULL;
}

/*
 * Waits until the kernel has completed any write to `areas` that the exited daemon had in
 * flight (rule ONE_PROCESS). Returns false if that is not confirmed by until_ns.
 */
static bool wait_for_daemon_io(const struct state_holder *s, uint32_t areas, uint64_t until_ns)
{
	for (uint32_t a = 0; a < s->checkpoint->areas; a++)
		if (areas >> a & 1 &&
		    !rf_checkpoint_is_quiescent(rf_checkpoint_current_core(s->checkpoint, a),
						false))
			return !s->shared->io_done_unreliable &&
			       rf_wait_readable(s->shared->io_done_pipe[0], until_ns);
	return true;
}

static bool send_handoff(const struct state_holder *s, enum rf_handoff_type type,
			 uint32_t index, int fd)
{
	const struct rf_handoff m = {.type = type, .index = index};

	return rf_packet_send(s->next_daemon.fd, &m, sizeof(m), &fd, fd >= 0) == 0;
}

/*
 * Passes one descriptor to the next daemon. On failure it shuts the connection down, so that
 * all later messages fail too.
 */
static void send_handoff_fd(int32_t *fd, void *holder)
{
	struct state_holder *s = holder;

	if (!send_handoff(s, RF_HANDOFF_FD, (uint32_t)*fd, *fd))
		shutdown(s->next_daemon.fd, SHUT_RDWR);
}

/*
 * Offers the exited daemon's saved state to a newly started daemon that has connected. Returns
 * false if the new daemon disconnects or belongs to another user. The caller then waits for
 * another connection.
 */
static bool offer_checkpoint(struct state_holder *s)
{
	const struct timeval limit = {.tv_sec = 1};
	struct ucred credentials;
	socklen_t bytes = sizeof(credentials);
	struct rf_handoff m;

	setsockopt(s->next_daemon.fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (getsockopt(s->next_daemon.fd, SOL_SOCKET, SO_PEERCRED, &credentials, &bytes) != 0 ||
	    credentials.uid != geteuid() ||
	    !send_handoff(s, RF_HANDOFF_OFFER, RF_CHECKPOINT_VERSION,
			  s->shared->checkpoint_fd) ||
	    !rf_wait_readable(s->next_daemon.fd, s->checkpoint->restart_deadline_ns) ||
	    !rf_packet_receive(s->next_daemon.fd, &m, sizeof(m)) || m.type != RF_HANDOFF_TAKE)
		return false;
	if (!m.taken.areas) {
		s->kept = m.index ? 0 : s->kept;
		return true;
	}
	for (uint32_t i = 0; i < s->checkpoint->volumes; i++)
		if (rf_bit_get(m.taken.volumes, i) && s->shared->replaced_fencer[i] >= 0)
			close_held_fd(&s->shared->replaced_fencer[i], NULL);
	rf_checkpoint_for_each_fd(s->checkpoint, &m.taken, send_handoff_fd, s);
	/*
	 * Disarm and close the watchdog instead of passing it to the next daemon, which may be
	 * configured without one. If that daemon needs the watchdog, it can open the device
	 * only after this close.
	 */
	rf_teardown_disarm_watchdog(s->shared);
	if (!send_handoff(s, RF_HANDOFF_COMPLETE, 0, -1))
		return false;
	/*
	 * The new daemon now owns the saved state. Close the restart socket, so that no second
	 * daemon can receive that state (rule ONE_PROCESS).
	 */
	s->taken = m.taken;
	s->kept = 0;
	close_held_fd(&s->shared->listen, NULL);
	close_held_fd(&s->shared->lock, NULL);
	rf_checkpoint_for_each_fd(s->checkpoint, &s->taken, close_held_fd, NULL);
	return true;
}

/*
 * Waits for ringfenced to be restarted on this host and to take over the exited daemon's saved
 * state. Returns NULL on success, or a text that explains why no daemon took over the state.
 */
static const char *wait_for_next_daemon(struct state_holder *s)
{
	const uint64_t until = s->checkpoint->restart_deadline_ns;

	rf_log(s->shared->planned ? RF_LOG_INFO : RF_LOG_WARNING,
	       "restarting node=%u wait_ms=%" PRId64
	       " msg=\"ringfenced %s. This node keeps its volumes if the daemon restarts "
	       "within "
	       "wait_ms.\"",
	       s->checkpoint->node, (int64_t)(until - rf_boot_ns()) / (int64_t)RF_MS_NS,
	       s->shared->planned ? "exited for a restart" : "crashed");
	if (!wait_for_daemon_io(s, s->areas & ~s->kept, until))
		return "a quorum disk has not completed the daemon's last write";
	if (!rf_holder_mark_restarting(s->daemon, s->areas & ~s->kept, until))
		return "a quorum disk is not responding";
	while (rf_wait_readable(s->shared->listen, until) && rf_boot_ns() < until) {
		/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
		s->next_daemon.fd = accept4(s->shared->listen, NULL, NULL, SOCK_CLOEXEC);
		if (offer_checkpoint(s))
			return s->taken.areas ? NULL
					      : "the new daemon did not accept the saved state";
		close_held_fd(&s->next_daemon.fd, NULL);
	}
	return "no new daemon started in time";
}

/*
 * Records on the quorum disks that this node has left the cluster, by marking its slots
 * (heartbeat records) as free. If the result of an earlier write of the daemon or of this
 * process is unknown, first waits for its completion and then for the grace period, which is
 * the longest time that a write may take (rule FREE_IDLE).
 */
static void release_slots(struct state_holder *s, uint32_t areas)
{
	const uint64_t expiry_ns = rf_max_lease_expiry_ms(s->daemon) * RF_MS_NS;
	const uint64_t until_ns = rf_boot_ns() + expiry_ns;
	uint64_t completed_ns;

	if (!areas || s->shared->holder_volume_count || !wait_for_hung_writers(until_ns) ||
	    !wait_for_daemon_io(s, areas, until_ns))
		return;
	completed_ns = rf_boot_ns();
	for (uint32_t a = 0; a < s->checkpoint->areas; a++) {
		struct rf_core_checkpoint *core_checkpoint =
			rf_checkpoint_current_core(s->checkpoint, a);
		uint32_t grace_ms = s->daemon->area_state[a]->area.super.timing.grace_ms;

		if (!(areas >> a & 1) || rf_checkpoint_is_quiescent(core_checkpoint, false))
			continue;
		rf_wait_readable(-1, completed_ns + grace_ms * RF_MS_NS);
		core_checkpoint->slot_in_flight = core_checkpoint->other_in_flight = 0;
	}
	rf_holder_mark_free(s->daemon, areas, !s->shared->planned && !s->taken.areas,
			    rf_boot_ns() + expiry_ns);
}

static void teardown_remaining(struct state_holder *s)
{
	int *sockets = rf_exit_message_sockets(s->daemon->exit_messages);
	uint32_t rest = s->areas & ~s->taken.areas & ~s->kept;
	const struct rf_daemon_checkpoint *k = s->checkpoint;
	const enum rf_cause cause = s->taken.areas ? RF_CAUSE_SHUTDOWN : RF_CAUSE_EXPIRED;
	struct rf_handoff_set kept = {0};
	const struct rf_handoff_set *spared = s->kept ? &kept : &s->taken;

	/* Close the sessions of the kept pools without an END event, so that they reconnect. */
	for (uint32_t i = 0; i < k->volumes; i++)
		rf_bit_set(kept.volumes, i, s->kept >> k->volume[i].area & 1);
	if (s->kept)
		rf_checkpoint_for_each_fd(s->checkpoint, &kept, close_held_fd, NULL);
	/* The queries of a program that stops must fail at once. */
	close_held_fd(&s->checkpoint->control.listen, NULL);
	rf_holder_stop(s->daemon, spared, cause);
	send_exit_messages(s, rest, RF_EXIT_MESSAGE_DIED);
	close_held_fd(&sockets[0], NULL);
	close_held_fd(&sockets[1], NULL);
	for (uint32_t i = 0; i < k->volumes; i++)
		if (s->shared->replaced_fencer[i] >= 0)
			s->checkpoint->volume[i].fencer.fd = s->shared->replaced_fencer[i];
	rf_teardown(s->daemon, spared, cause);
	for (uint32_t i = 0; i < k->volumes && s->taken.areas; i++)
		if (!rf_bit_get(s->taken.volumes, i) && !rf_checkpoint_leadership(k, i)->open)
			send_handoff(s, RF_HANDOFF_CLOSED,
				     k->volume[i].area * RF_VOLUMES_MAX + k->volume[i].number,
				     -1);
	release_slots(s, rest);
}

static void hold_daemon_state(struct state_holder *s)
{
	const struct rf_config *c = &s->daemon->config;
	const char *why = check_resumable(s);
	uint32_t restarting = !why ? s->areas : s->shared->restart_expected ? s->kept : 0;

	/* The other nodes must not take over during the orderly stop (rule HOLDER_STOPS). */
	for (uint32_t i = 0; i < s->checkpoint->volumes; i++)
		if (rf_holder_can_stop(s->daemon, i))
			restarting |= 1u << s->checkpoint->volume[i].area & s->areas & ~s->kept;
	send_exit_messages(s, restarting, RF_EXIT_MESSAGE_RESTARTING);
	send_exit_messages(s, s->areas & ~restarting, RF_EXIT_MESSAGE_DIED);
	close_unheld_fds(s);
	rf_log_reset_to_stderr();
	rf_log_open(c->log_file, c->log_level);
	rf_watchdog_pet(
		&(struct rf_watchdog){.ops = &rf_watchdog_kernel, .fd = s->shared->watchdog});
	if (!why)
		why = wait_for_next_daemon(s);
	if (why && s->areas != s->kept)
		rf_log(RF_LOG_ERR,
		       "restart-failed node=%u msg=\"ringfenced exited and cannot resume "
		       "because %s. This node stops its programs and releases its volumes. "
		       "It rejoins the cluster when ringfenced next starts.%s\"",
		       s->checkpoint->node, why, s->kept ? RF_POOLS_KEPT_TEXT : "");
	teardown_remaining(s);
}

static int holder_main(void *holder)
{
	const struct sched_param priority = {.sched_priority = 1};
	struct state_holder *s = holder;
	struct pollfd end[] = {{s->daemon_pidfd, POLLIN, 0}, {s->shared->reexec_fd, POLLIN, 0}};

	prctl(PR_SET_NAME, "ringfence-will");
	rf_holder_announce(s->daemon_pid);
	/* A stopped state holder would keep the daemon's sockets and block the next daemon. */
	prctl(PR_SET_PDEATHSIG, SIGCONT);
	/* Real-time priority lets the state holder process react promptly on a busy host. */
	sched_setscheduler(0, SCHED_RR, &priority);
	while (poll(end, 2, -1) <= 0)
		;
	rf_holder_show_life();
	for (uint32_t a = 0; a < s->checkpoint->areas; a++) {
		const struct rf_core_checkpoint *core =
			rf_checkpoint_current_core(s->checkpoint, a);

		s->areas |= (uint32_t)(core->incarnation != 0) << a;
		if (s->shared->is_published ? rf_checkpoint_is_kept(core) : core->is_kept)
			s->kept |= 1u << a;
	}
	if (s->areas && (s->shared->restart_expected || s->shared->needs_teardown))
		hold_daemon_state(s);
	else
		send_exit_messages(s, s->areas, RF_EXIT_MESSAGE_DIED);
	/*
	 * Close the control socket explicitly, so that it is free by the time the next daemon
	 * notices that this process has exited.
	 */
	close_held_fd(&s->checkpoint->control.listen, NULL);
	_exit(0);
}

pid_t rf_holder_start(struct daemon *d)
{
	struct state_holder s = {.daemon = d,
				 .shared = d->restart,
				 .checkpoint = d->restart->checkpoint,
				 .daemon_pid = getpid(),
				 .daemon_pidfd = pidfd_open(getpid(), 0),
				 .next_daemon.fd = -1};
	char *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
	pid_t pid;

	if (s.daemon_pidfd < 0 || stack == MAP_FAILED)
		return -errno;
	rf_holder_open_life_file(d->socket);
	pid = clone(holder_main, stack + STACK_BYTES, CLONE_FILES | SIGCHLD, &s);
	pid = pid < 0 ? -errno : pid;
	munmap(stack, STACK_BYTES);
	return pid;
}
