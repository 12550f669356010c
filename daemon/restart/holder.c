/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state holder process, ringfence-will. It sleeps until its daemon exits, and then holds
 * the checkpoint and the descriptors for the next daemon. It has no key and renews no lease, so
 * every gate keeps its current deadline.
 *
 * The two processes share one descriptor table (CLONE_FILES in clone(2)), so fencers and
 * clients stay connected when the daemon dies. The holder therefore must not open or close
 * anything while the daemon runs.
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
#include "daemon/net/exit_message.h"
#include "daemon/watchdog/device.h"

/* ---- slot writes, in one process per disk because any disk can hang ---- */

enum outcome { WRITTEN, NOT_TRIED, UNKNOWN, HANGS };

/* In the process of one disk. before: the life as that disk may know it. */
static enum outcome write_slot(const struct member *p, uint32_t disk,
			       const struct rf_life *before, const uint8_t *record)
{
	const struct rf_restart_disk *on = &p->daemon->restart->disk[p->index][disk];
	const struct rf_super *s = &p->area.super;
	const uint32_t node = p->daemon->config.node;
	const off_t at = (off_t)(on->offset + rf_geo_slot(s, node));
	struct iovec io = {aligned_alloc(s->id.stride_bytes, s->id.stride_bytes),
			   s->sector_bytes};

	if (!io.iov_base || dup2(on->fd, 3) < 0)
		return NOT_TRIED;
	close_range(4, ~0u, 0);
	if (preadv(3, &io, 1, at) != (ssize_t)io.iov_len ||
	    !rf_life_slot_writable(before, s, node, disk, io.iov_base))
		return NOT_TRIED;
	memset(io.iov_base, 0, io.iov_len);
	memcpy(io.iov_base, record, RF_RECORD_BYTES);
	/* rule DURABLE */
	return pwritev2(3, &io, 1, at, RWF_DSYNC) == (ssize_t)io.iov_len ? WRITTEN : UNKNOWN;
}

static enum outcome await(pid_t pid, uint64_t until_ns)
{
	int fd = pid < 0 ? -1 : pidfd_open(pid, 0), status = 0;

	if (pid < 0)
		return NOT_TRIED;
	rf_readable_by(fd, until_ns);
	if (fd >= 0)
		close(fd);
	if (waitpid(pid, &status, WNOHANG) == pid)
		return WIFEXITED(status) ? (enum outcome)WEXITSTATUS(status) : UNKNOWN;
	kill(pid, SIGKILL); /* no write is to follow a read that comes back late */
	return HANGS;
}

/* The slot of the life as it is now. How many disks have it; -1: one hangs. */
static int write_everywhere(const struct member *p, const struct rf_life *before,
			    uint64_t until_ns)
{
	struct rf_life *life = rf_kept_life(p->daemon->restart->kept, p->index);
	pid_t pid[RF_DISKS_MAX], standin = getpid();
	bool hangs = false;
	int written = 0;

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		pid[i] = fork();
		if (pid[i])
			continue;
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		_exit(getppid() == standin ? (int)write_slot(p, i, before, life->slot)
					   : NOT_TRIED);
	}
	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		enum outcome how = await(pid[i], until_ns);

		if (how != NOT_TRIED)
			rf_bit_set(&life->slot_in_flight, i, how != WRITTEN);
		written += how == WRITTEN;
		hangs |= how == HANGS;
	}
	return hangs ? -1 : written;
}

/* Records the restart in the slot of each area in the bit set. Returns false if a write has not
 * completed by until_ns. */
static bool rf_standin_say_restarting(struct daemon *d, uint32_t areas, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->members; a++) {
		struct rf_life *life = rf_kept_life(d->restart->kept, a), before = *life;
		uint64_t now = rf_boot_ns();

		if (!(areas >> a & 1) || now >= until_ns)
			continue;
		rf_life_slot_restarting(life, &d->member[a]->area.super, d->config.node,
					(uint32_t)((until_ns - now) / RF_MS_NS), rf_unix_ns());
		if (write_everywhere(d->member[a], &before, until_ns) < 0)
			return false;
	}
	return true;
}

static void rf_standin_say_free(struct daemon *d, uint32_t areas, bool died, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->members; a++) {
		struct rf_life *life = rf_kept_life(d->restart->kept, a), before = *life;
		struct member *p = d->member[a];
		const struct rf_super *s = &p->area.super;

		if (!(areas >> a & 1) || !life->resumable ||
		    !rf_life_slot_free(life, s, d->config.node, died, rf_unix_ns()) ||
		    write_everywhere(p, &before, until_ns) != (int)s->disk_count)
			continue;
		if (rf_crash_marker_path(p->marker, d->socket, rf_super_origin(s),
					 d->config.node))
			rf_crash_marker_end(p->marker);
		rf_log(RF_LOG_INFO, "left node=%u area=%s", d->config.node,
		       d->config.area[a].disk[0]);
	}
}

/* ---- the holder's state ---- */

#define STACK_BYTES (1u << 20)

struct standin {
	struct daemon *daemon; /* as it was at its start */
	struct rf_restart *shared;
	struct rf_kept *kept;
	int ended;             /* pidfd of the daemon */
	uint32_t areas;        /* that it had joined */
	uint32_t told_died;    /* to which of them the last will has gone */
	bool writing;          /* a write of the stand-in hangs */
	struct rf_helper next; /* the daemon that took over, */
	struct rf_taken taken; /* and what */
};

/* ---- descriptors ---- */

struct held {
	int fd[RF_CONTROL_CLIENTS_MAX + 2 * RF_CONFIG_VOLUMES_MAX +
	       RF_AREAS_MAX * RF_DISKS_MAX + 16];
	size_t count;
};

/* The daemon may have died between closing one and noting that. */
static void hold(int32_t *fd, void *held)
{
	struct held *h = held;

	if (*fd >= 0 && fcntl(*fd, F_GETFD) >= 0)
		h->fd[h->count++] = *fd;
	else
		*fd = -1;
}

static int by_number(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

/* What the end of the daemon would have closed, its io_uring too. */
static void close_the_rest(struct standin *s)
{
	struct rf_restart *r = s->shared;
	int *sockets = rf_last_will_sockets(s->daemon->will);
	int *own[] = {&r->file,     &r->listen,  &r->lock,   &r->completed[0],
		      &r->watchdog, &sockets[0], &sockets[1]};
	struct held h = {.count = 0};
	int from = STDERR_FILENO + 1;

	for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
		hold(own[i], &h);
	for (uint32_t a = 0; a < s->kept->areas; a++)
		for (uint32_t i = 0; i < s->daemon->member[a]->area.super.disk_count; i++)
			hold(&r->disk[a][i].fd, &h);
	rf_kept_each_fd(s->kept, NULL, hold, &h);
	qsort(h.fd, h.count, sizeof(*h.fd), by_number);
	for (size_t i = 0; i < h.count; i++) {
		if (h.fd[i] > from)
			close_range((unsigned)from, (unsigned)h.fd[i] - 1, 0);
		from = h.fd[i] < from ? from : h.fd[i] + 1;
	}
	close_range((unsigned)from, ~0u, 0);
}

static void let_go(int32_t *fd, void *unused)
{
	(void)unused;
	close(*fd);
	*fd = -1;
}

/* ---- may it go on, and until when? ---- */

static void tell(struct standin *s, uint32_t areas, enum rf_will which)
{
	areas &= ~s->told_died; /* twice is a replay */
	s->told_died |= which == RF_WILL_DIED ? areas : 0;
	for (uint32_t a = 0; a < s->kept->areas; a++)
		if (areas >> a & 1)
			rf_last_will_send(s->daemon->will, a, which);
}

/* A start that fails is no crash, and does not make the time longer. */
static const char *judge_end(struct standin *s)
{
	const struct rf_config *c = &s->daemon->config;
	struct rf_kept *k = s->kept;
	uint64_t now = rf_boot_ns(), before = k->crashed_ns;

	for (uint32_t a = 0; a < k->areas; a++)
		if (s->areas >> a & 1 && !rf_kept_life(k, a)->resumable)
			return "this incarnation cannot go on";
	if (!s->shared->expected)
		return "nothing starts it again, see [restart] after-crash";
	if (s->shared->spent || k->until_ns)
		return s->shared->spent;
	k->until_ns = s->shared->in_place ? UINT64_MAX : now + c->restart.within_ms * RF_MS_NS;
	for (uint32_t a = 0; a < k->areas; a++) {
		uint64_t end = rf_life_deadline_ns(rf_kept_life(k, a), k->area[a].volumes);

		if (end == UINT64_MAX)
			end = now + s->daemon->member[a]->area.super.timing.lease_ms * RF_MS_NS;
		k->until_ns = end < k->until_ns ? end : k->until_ns;
	}
	if (k->until_ns <= now)
		return "its lease has run out";
	if (s->shared->planned)
		return NULL;
	k->crashed_ns = now;
	return before && now - before < c->restart.crash_window_ms * RF_MS_NS
		       ? "it crashed for the second time within [restart] crash-window"
		       : NULL;
}

/* Rule ONE_PROCESS. Waits for the kernel only where a write was in flight. */
static bool at_rest_by(const struct standin *s, uint64_t until_ns)
{
	for (uint32_t a = 0; a < s->kept->areas; a++)
		if (!rf_life_at_rest(rf_kept_life(s->kept, a), false))
			return !s->shared->unproven &&
			       rf_readable_by(s->shared->completed[0], until_ns);
	return true;
}

/* ---- passing it on ---- */

static bool say(const struct standin *s, enum rf_handoff_word word, uint32_t index, int fd)
{
	const struct rf_handoff m = {.word = word, .index = index};

	return rf_packet_send(s->next.fd, &m, sizeof(m), &fd, fd >= 0) == 0;
}

/* When one does not pass, nothing behind it does. */
static void pass(int32_t *fd, void *standin)
{
	struct standin *s = standin;

	if (!say(s, RF_HANDOFF_FD, (uint32_t)*fd, *fd))
		shutdown(s->next.fd, SHUT_RDWR);
}

/* False: it went away, or is not who may have this; another may come. */
static bool offer(struct standin *s)
{
	const struct timeval limit = {.tv_sec = 1};
	struct ucred who;
	socklen_t bytes = sizeof(who);
	struct rf_handoff m;

	setsockopt(s->next.fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (getsockopt(s->next.fd, SOL_SOCKET, SO_PEERCRED, &who, &bytes) != 0 ||
	    who.uid != geteuid() ||
	    !say(s, RF_HANDOFF_OFFER, RF_KEPT_VERSION, s->shared->file) ||
	    !rf_readable_by(s->next.fd, s->kept->until_ns) ||
	    !rf_packet_receive(s->next.fd, &m, sizeof(m)) || m.word != RF_HANDOFF_TAKE)
		return false;
	if (!m.taken.areas)
		return true;
	rf_kept_each_fd(s->kept, &m.taken, pass, s);
	rf_wind_up_watchdog(s->shared); /* one opener at a time, and that one may want none */
	if (!say(s, RF_HANDOFF_YOURS, 0, -1))
		return false;
	s->taken = m.taken; /* rule ONE_PROCESS: it is offered to nobody else */
	let_go(&s->shared->listen, NULL);
	let_go(&s->shared->lock, NULL);
	rf_kept_each_fd(s->kept, &s->taken, let_go, NULL);
	return true;
}

/* NULL: a daemon has taken over. Else why none has. */
static const char *await_daemon(struct standin *s)
{
	const uint64_t until = s->kept->until_ns;

	rf_log(s->shared->planned ? RF_LOG_INFO : RF_LOG_WARNING,
	       "restarting node=%u wait_ms=%" PRId64
	       " msg=\"ringfenced %s: all goes on as it is, "
	       "if the next one is there by then\"",
	       s->kept->node, (int64_t)(until - rf_boot_ns()) / (int64_t)RF_MS_NS,
	       s->shared->planned ? "has stepped aside" : "has died");
	if (!at_rest_by(s, until))
		return "a quorum disk has not answered its last write";
	s->writing = !rf_standin_say_restarting(s->daemon, s->areas, until);
	if (s->writing)
		return "a quorum disk does not answer";
	while (rf_readable_by(s->shared->listen, until) && rf_boot_ns() < until) {
		/* cppcheck-suppress nullPointer ; nobody asks for the address, accept(2) */
		s->next.fd = accept4(s->shared->listen, NULL, NULL, SOCK_CLOEXEC);
		if (offer(s))
			return s->taken.areas ? NULL : "the next one cannot go on with it";
		let_go(&s->next.fd, NULL);
	}
	return "the next one did not come in time";
}

/* ---- ending what is left ---- */

/* Rule FREE_IDLE: a write whose end nobody heard may land for the grace time after it. */
static void free_slots(struct standin *s, uint32_t areas)
{
	uint64_t expiry_ns = rf_members_expiry_ms(s->daemon) * RF_MS_NS, completed_ns;

	if (!areas || s->writing || s->shared->left_behind ||
	    !at_rest_by(s, rf_boot_ns() + expiry_ns))
		return;
	completed_ns = rf_boot_ns();
	for (uint32_t a = 0; a < s->kept->areas; a++) {
		struct rf_life *life = rf_kept_life(s->kept, a);
		uint32_t grace_ms = s->daemon->member[a]->area.super.timing.grace_ms;

		if (!(areas >> a & 1) || rf_life_at_rest(life, false))
			continue;
		rf_readable_by(-1, completed_ns + grace_ms * RF_MS_NS);
		life->slot_in_flight = life->rest_in_flight = 0;
	}
	rf_standin_say_free(s->daemon, areas, !s->shared->planned && !s->taken.areas,
			    rf_boot_ns() + expiry_ns);
}

static void wind_up(struct standin *s)
{
	int *sockets = rf_last_will_sockets(s->daemon->will);
	uint32_t rest = s->areas & ~s->taken.areas;
	const struct rf_kept *k = s->kept;

	tell(s, rest, RF_WILL_DIED);
	let_go(&sockets[0], NULL);
	let_go(&sockets[1], NULL);
	let_go(&s->kept->control.listen, NULL);
	rf_wind_up(s->daemon, &s->taken, s->taken.areas ? RF_CAUSE_SHUTDOWN : RF_CAUSE_EXPIRED);
	for (uint32_t i = 0; i < k->volumes && s->taken.areas; i++)
		if (!rf_bit_get(s->taken.volumes, i) && !rf_kept_leadership(k, i)->open)
			say(s, RF_HANDOFF_CLOSED,
			    k->volume[i].area * RF_VOLUMES_MAX + k->volume[i].number, -1);
	free_slots(s, rest);
}

static void stand_in(struct standin *s)
{
	const struct rf_config *c = &s->daemon->config;
	const char *why = judge_end(s);

	tell(s, s->areas, why ? RF_WILL_DIED : RF_WILL_RESTARTS);
	close_the_rest(s);
	rf_log_forget();
	rf_log_open(c->log_file, c->log_level);
	rf_watchdog_pet(
		&(struct rf_watchdog){.ops = &rf_watchdog_kernel, .fd = s->shared->watchdog});
	if (!why)
		why = await_daemon(s);
	if (why)
		rf_log(RF_LOG_ERR,
		       "restart-failed node=%u msg=\"ringfenced has ended, and %s: gates are "
		       "shut "
		       "and its leaderships given away; the next start joins anew\"",
		       s->kept->node, why);
	wind_up(s);
}

static int outlive(void *standin)
{
	const struct sched_param first = {.sched_priority = 1};
	struct standin *s = standin;
	struct pollfd end[] = {{s->ended, POLLIN, 0}, {s->shared->replaced, POLLIN, 0}};

	prctl(PR_SET_NAME, "ringfence-will");
	sched_setscheduler(0, SCHED_RR, &first); /* a busy host: it wakes for one thing only */
	while (poll(end, 2, -1) <= 0)
		;
	for (uint32_t a = 0; a < s->kept->areas; a++)
		s->areas |= (uint32_t)(rf_kept_life(s->kept, a)->incarnation != 0) << a;
	if (s->areas && (s->shared->expected || s->shared->winds_up))
		stand_in(s);
	else
		tell(s, s->areas, RF_WILL_DIED);
	let_go(&s->kept->control.listen, NULL); /* before the next daemon hears of this end */
	_exit(0);
}

pid_t rf_standin_start(struct daemon *d)
{
	struct standin s = {.daemon = d,
			    .shared = d->restart,
			    .kept = d->restart->kept,
			    .ended = pidfd_open(getpid(), 0),
			    .next.fd = -1};
	char *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
	pid_t pid;

	if (s.ended < 0 || stack == MAP_FAILED)
		return -errno;
	pid = clone(outlive, stack + STACK_BYTES, CLONE_FILES | SIGCHLD, &s);
	pid = pid < 0 ? -errno : pid;
	munmap(stack, STACK_BYTES);
	return pid;
}
