/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts a fencer process, sends requests to it, and handles its replies, timeouts and exit. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/utf8.h"
#include "fencer_client.h"
#include "ringfence/claim.h"
#include "ringfence/error.h"

/* A fencer can have this many pending requests, and one more for each foreign lease. */
#define PENDING_REQUESTS_MAX 16u
#define STOP_TIMEOUT_MS 4000
/*
 * The saved HELLO message has this value in its unused field `refused`. A daemon takes a fencer
 * without it for one that lacks RF_FENCE_FLUSH.
 */
#define CHECKPOINT_CAN_FLUSH 1u
/* The field `epoch` of that message identifies the fencer's version. */
#define CHECKPOINT_VERSION rf_crc32c(RF_VERSION, strlen(RF_VERSION))

struct pending_request {
	uint64_t id; /* The request ID, or 0 if this entry is free. */
	uint64_t deadline_ns, epoch;
	uint32_t verb;
};

struct rf_fencer {
	struct rf_fencer_ops ops;
	struct rf_loop *loop;
	struct rf_op op;
	struct rf_timer timer;
	uint64_t next_id;
	uint32_t volume;
	pid_t pid; /* Process ID if the fencer is a child of the daemon, otherwise 0. */
	int pidfd; /* A pidfd for a fencer process that is not a child of this daemon, or -1. */
	int fd;
	bool is_outdated; /* The fencer belongs to another ringfence version. */
	bool lacks_maps;  /* Its last HELLO had no RF_FENCE_HAS_MAPS. */
	/* The fencer's entry in the restart checkpoint, or NULL. */
	struct rf_fencer_checkpoint *checkpoint;
	/* The fencer is still starting, or has sent nothing since a request that needs a reply.
	 */
	bool is_silent;
	uint32_t silent_checks; /* Calls of rf_fencer_count_silence() since then. */
	uint32_t pending_max;
	struct pending_request pending[];
};

static struct rf_fencer *allocate_fencer(const struct rf_fencer_ops *ops, uint32_t volume)
{
	const uint32_t pending_max = PENDING_REQUESTS_MAX + ops->foreign_leases;
	struct rf_fencer *f = calloc(1, sizeof(*f) + pending_max * sizeof(*f->pending));

	if (f) {
		f->ops = *ops;
		f->volume = volume;
		f->pending_max = pending_max;
		f->is_silent = true;
	}
	return f;
}

int rf_fencer_start(struct rf_fencer **fencer, const struct rf_helper *fork_server,
		    char *const *argv, uint32_t volume, const struct rf_fencer_ops *ops,
		    char *err, size_t n)
{
	struct rf_fencer *f = allocate_fencer(ops, volume);
	int pair[2], rc;

	if (!f || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
		rc = f ? -errno : -ENOMEM;
		snprintf(err, n, "Failed to create the socket for the fencer of volume %u: %s",
			 volume, rf_error_text(-rc));
		free(f);
		return rc;
	}
	f->fd = pair[0];
	f->pidfd = -1;
	f->next_id = RF_FENCE_SHUT_ID + 1;
	rc = rf_fork_server_spawn(fork_server, argv, pair[1], &f->pid);
	close(pair[1]);
	if (rc) {
		snprintf(err, n,
			 "%s: Failed to start the fencer: %s. Check that ringfence is "
			 "installed completely.",
			 argv[0], rf_error_text(-rc));
		close(f->fd);
		free(f);
		return rc;
	}
	fcntl(f->fd, F_SETFL, O_NONBLOCK);
	*fencer = f;
	return 0;
}

int rf_fencer_resume(struct rf_fencer **fencer, struct rf_fencer_checkpoint *checkpoint,
		     uint32_t volume, const struct rf_fencer_ops *ops)
{
	struct rf_fencer *f = allocate_fencer(ops, volume);

	if (!f)
		return -ENOMEM;
	f->fd = checkpoint->fd;
	f->pidfd = checkpoint->pidfd;
	f->checkpoint = checkpoint;
	f->is_outdated = checkpoint->hello.epoch != CHECKPOINT_VERSION;
	/* Count from the clock, so that no ID of the previous daemon is used again. */
	f->next_id = rf_loop_clock_ns();
	*fencer = f;
	return 0;
}

bool rf_fencer_can_resume(const struct rf_fencer_checkpoint *checkpoint)
{
	return !checkpoint->hello.magic || checkpoint->hello.refused == CHECKPOINT_CAN_FLUSH;
}

bool rf_fencer_is_outdated(const struct rf_fencer *f)
{
	return f->is_outdated;
}

bool rf_fencer_lacks_maps(const struct rf_fencer *f)
{
	return f->lacks_maps;
}

void rf_fencer_set_checkpoint(struct rf_fencer *f, struct rf_fencer_checkpoint *checkpoint)
{
	f->checkpoint = checkpoint;
	if (!checkpoint)
		return;
	if (f->pid && f->pidfd < 0)
		f->pidfd = pidfd_open(f->pid, 0);
	*checkpoint = (struct rf_fencer_checkpoint){.fd = f->fd, .pidfd = f->pidfd};
}

static void arm_request_timeout(struct rf_fencer *f)
{
	uint64_t at = 0;

	for (uint32_t i = 0; i < f->pending_max; i++)
		if (f->pending[i].id && (!at || f->pending[i].deadline_ns < at))
			at = f->pending[i].deadline_ns;
	rf_loop_set_timer(f->loop, &f->timer, at);
}

static void fail_fencer_request(struct rf_fencer *f, struct pending_request *a, int error,
				const char *text)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC,
				   .verb = a->verb,
				   .id = a->id,
				   .epoch = a->epoch,
				   .result = RF_FENCE_FAILED,
				   .error = error};

	a->id = 0;
	snprintf(r.text, sizeof(r.text), "%s", text);
	f->ops.on_reply(f->ops.owner, f->volume, &r);
}

static void on_fencer_timeout(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_fencer *f = t->owner;

	for (uint32_t i = 0; i < f->pending_max; i++)
		if (f->pending[i].id && f->pending[i].deadline_ns <= now_ns)
			fail_fencer_request(f, &f->pending[i], ETIMEDOUT,
					    "the request to the fencer timed out");
	arm_request_timeout(f);
}

int rf_fencer_send_request(struct rf_fencer *f, const struct rf_fence_request *request,
			   uint64_t timeout_ns)
{
	struct rf_fence_request r = *request;
	struct pending_request *a = NULL;

	if (f->fd < 0)
		return -EPIPE;
	for (uint32_t i = 0; i < f->pending_max && !a; i++)
		if (!f->pending[i].id)
			a = &f->pending[i];
	if (!a)
		return -EAGAIN;
	r.magic = RF_FENCE_MAGIC;
	r.id = f->next_id++ * RF_VOLUMES_MAX + r.volume;
	if (send(f->fd, &r, sizeof(r), MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)sizeof(r))
		return errno == EAGAIN ? -EAGAIN : -EPIPE;
	*a = (struct pending_request){.id = r.id,
				      .deadline_ns = rf_loop_clock_ns() + timeout_ns,
				      .epoch = r.epoch,
				      .verb = r.verb};
	f->is_silent |= r.verb != RF_FENCE_FLUSH;
	arm_request_timeout(f);
	return 0;
}

void rf_fencer_send_hint(struct rf_fencer *f, const struct rf_fence_request *request)
{
	struct rf_fence_request r = *request;

	r.magic = RF_FENCE_MAGIC;
	if (f->fd >= 0)
		(void)!send(f->fd, &r, sizeof(r), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void handle_fencer_reply(struct rf_fencer *f, struct rf_fence_reply *r)
{
	bool expected = false;

	f->is_silent = !r->verb && r->id == RF_FENCE_HELLO_ID && r->result == RF_FENCE_BUSY;
	f->silent_checks = 0;
	if (!r->verb)
		r->driver[sizeof(r->driver) - 1] = 0;
	r->text[sizeof(r->text) - 1] = 0;
	/*
	 * Sanitize the text of the fencer's reply, because it may come from an NBD server or a
	 * storage array.
	 */
	rf_utf8_make_printable(r->text);
	if (r->verb == 0 && r->id == RF_FENCE_HELLO_ID) {
		f->lacks_maps = !(r->features & RF_FENCE_HAS_MAPS);
		r->refused = CHECKPOINT_CAN_FLUSH;
		r->epoch = f->is_outdated ? 0 : CHECKPOINT_VERSION;
		if (f->checkpoint)
			f->checkpoint->hello = *r;
		if (r->result == RF_FENCE_OK || r->result == RF_FENCE_BUSY)
			f->ops.on_hello(f->ops.owner, f->volume, r);
		else
			f->ops.on_failure(f->ops.owner, f->volume, r->driver, r->text);
		return;
	}
	for (uint32_t i = 0; i < f->pending_max; i++)
		if (f->pending[i].id == r->id && f->pending[i].verb == r->verb) {
			/*
			 * The daemon matches a fencer's reply to its request by epoch, so copy
			 * the request's epoch into the reply. If the fencer rejected the
			 * request as stale, the reply contains a newer epoch. Pass that epoch
			 * to the on_newer_epoch callback before overwriting it.
			 */
			if (r->result == RF_FENCE_STALE && f->ops.on_newer_epoch)
				f->ops.on_newer_epoch(f->ops.owner, f->volume, r->epoch);
			if (r->verb != RF_FENCE_STATUS)
				r->epoch = f->pending[i].epoch;
			f->pending[i].id = 0;
			expected = true;
		}
	/*
	 * A reply has no effect on the protocol if its request has already timed out. A late
	 * confirmation that writes are blocked (RF_FENCE_REVOKE) is still delivered, because it
	 * proves that no write is in flight.
	 */
	if (expected || r->verb == 0 || (r->verb == RF_FENCE_FLUSH && !r->id) ||
	    (r->verb == RF_FENCE_REVOKE && r->result == RF_FENCE_OK))
		f->ops.on_reply(f->ops.owner, f->volume, r);
	else if (r->result != RF_FENCE_OK && f->ops.on_late_failure)
		f->ops.on_late_failure(f->ops.owner, f->volume, r);
}

static void handle_fencer_exit(struct rf_fencer *f)
{
	close(f->fd);
	f->fd = -1;
	rf_fencer_set_checkpoint(f, f->checkpoint);
	f->ops.on_exit(f->ops.owner, f->volume);
	for (uint32_t i = 0; i < f->pending_max; i++)
		if (f->pending[i].id)
			fail_fencer_request(f, &f->pending[i], EPIPE, "the fencer exited");
	arm_request_timeout(f);
}

static void on_fencer_readable(struct rf_op *op, int res, bool more)
{
	struct rf_fencer *f = op->owner;
	struct rf_fence_reply r;
	ssize_t n = 0;

	if (f->fd < 0)
		return;
	while ((n = recv(f->fd, &r, sizeof(r), MSG_DONTWAIT)) > 0)
		if (n == (ssize_t)sizeof(r) && r.magic == RF_FENCE_MAGIC)
			handle_fencer_reply(f, &r);
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR) || res < 0) {
		handle_fencer_exit(f);
		return;
	}
	arm_request_timeout(f);
	if (!more)
		rf_loop_poll(f->loop, &f->op, f->fd);
}

void rf_fencer_attach(struct rf_fencer *f, struct rf_loop *loop)
{
	f->loop = loop;
	f->op = (struct rf_op){.done = on_fencer_readable, .owner = f};
	f->timer = (struct rf_timer){.fire = on_fencer_timeout, .owner = f};
	rf_loop_poll(loop, &f->op, f->fd);
	if (f->checkpoint && f->checkpoint->hello.magic)
		handle_fencer_reply(f, &f->checkpoint->hello);
}

void rf_fencer_adopt(struct rf_fencer *f, int fd, int pidfd)
{
	if (f->fd >= 0) { /* The volume already has a running fencer. */
		close(fd);
		close(pidfd);
		return;
	}
	if (f->pid)
		waitpid(f->pid, NULL, WNOHANG);
	f->pid = 0;
	if (f->pidfd >= 0)
		close(f->pidfd);
	f->pidfd = pidfd;
	f->fd = fd;
	f->is_outdated = f->lacks_maps = false;
	f->is_silent = true;
	f->silent_checks = 0;
	fcntl(fd, F_SETFL, O_NONBLOCK);
	rf_fencer_set_checkpoint(f, f->checkpoint);
	rf_loop_poll(f->loop, &f->op, fd);
}

static bool has_fencer_exited(const struct rf_fencer *f)
{
	struct pollfd p = {.fd = f->pidfd, .events = POLLIN};

	return f->pid ? waitpid(f->pid, NULL, WNOHANG) != 0 : poll(&p, 1, 0) != 0;
}

void rf_fencer_shutdown(struct rf_fencer *f)
{
	if (f->fd >= 0)
		/* close() is not enough, because io_uring may still hold a reference to the
		 * socket. */
		shutdown(f->fd, SHUT_RDWR);
}

uint32_t rf_fencer_count_silence(struct rf_fencer *f)
{
	return f->fd >= 0 && f->is_silent ? f->silent_checks++ : 0;
}

void rf_fencer_kill(struct rf_fencer *f)
{
	if (f->pid)
		kill(f->pid, SIGKILL);
	else
		pidfd_send_signal(f->pidfd, SIGKILL, NULL, 0);
	/* A thread in uninterruptible sleep would keep the fencer's end of the socket open. */
	rf_fencer_shutdown(f);
}

void rf_fencer_stop(struct rf_fencer *f)
{
	rf_fencer_shutdown(f);
	if (f->fd >= 0)
		close(f->fd);
	for (int ms = 0; ms < STOP_TIMEOUT_MS && !has_fencer_exited(f); ms += 10)
		poll(NULL, 0, 10);
	if (!has_fencer_exited(f) && f->pid) {
		kill(f->pid, SIGKILL);
		waitpid(f->pid, NULL, 0);
	} else if (!f->pid) {
		pidfd_send_signal(f->pidfd, SIGKILL, NULL, 0);
		close(f->pidfd);
	}
	free(f);
}
