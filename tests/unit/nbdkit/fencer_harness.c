/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the daemon's side of the fencer protocol for tests (see fencer_harness.h). */
#include "fencer_harness.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static void run_fencer(int fd, const char *const *argv)
{
	char path[400];
	const char *dir = getenv("RF_BUILD");

	snprintf(path, sizeof(path), "%s/bin/ringfence-fencer", dir ? dir : "build");
	if (fd == RF_FENCE_FD)
		fcntl(fd, F_SETFD, 0);
	else
		dup2(fd, RF_FENCE_FD);
	if (getenv("LAB_PRELOAD"))
		lab_preload(getenv("LAB_PRELOAD"));
	execv(path, (char **)argv);
	_exit(127);
}

struct rf_fence_reply receive_fencer_message(struct fencer *f)
{
	struct pollfd p = {.fd = f->fd, .events = POLLIN};
	struct rf_fence_reply r = {0};

	assert_int_equal(poll(&p, 1, (int)LAB_LIMIT_MS), 1);
	assert_int_equal(recv(f->fd, &r, sizeof(r), 0), sizeof(r));
	assert_int_equal(r.magic, RF_FENCE_MAGIC);
	return r;
}

struct fencer spawn_fencer(const char *const *argv, struct rf_fence_reply *hello)
{
	struct fencer f = {.id = 10};
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
	f.pid = fork();
	assert_true(f.pid >= 0);
	if (!f.pid)
		run_fencer(fds[1], argv);
	close(fds[1]);
	f.fd = fds[0];
	*hello = receive_fencer_message(&f);
	assert_int_equal(hello->id, RF_FENCE_HELLO_ID);
	return f;
}

int stop_fencer(struct fencer *f)
{
	int status;

	close(f->fd);
	assert_int_equal(waitpid(f->pid, &status, 0), f->pid);
	return status;
}

void send_fencer_request(struct fencer *f, uint32_t verb, uint32_t node, uint64_t incarnation,
			 uint64_t epoch)
{
	struct rf_fence_request q = {.magic = RF_FENCE_MAGIC,
				     .verb = verb,
				     .id = ++f->id,
				     .epoch = epoch,
				     .incarnation = incarnation,
				     .node = node};

	assert_int_equal(send(f->fd, &q, sizeof(q), 0), sizeof(q));
}

struct rf_fence_reply wait_for_fencer_event(struct fencer *f, uint64_t id, uint32_t result)
{
	struct rf_fence_reply r;

	do {
		r = receive_fencer_message(f);
		assert_int_equal(r.verb, 0);
	} while (r.id != id || r.result != result);
	return r;
}

struct rf_fence_reply receive_fencer_reply(struct fencer *f)
{
	struct rf_fence_reply r;

	do
		r = receive_fencer_message(f);
	while (r.verb == 0 && r.id == RF_FENCE_HELLO_ID);
	return r;
}

struct rf_fence_reply call_fencer(struct fencer *f, uint32_t verb, uint32_t node,
				  uint64_t incarnation, uint64_t epoch)
{
	struct rf_fence_reply r;

	send_fencer_request(f, verb, node, incarnation, epoch);
	r = receive_fencer_reply(f);
	assert_int_equal(r.id, f->id);
	assert_int_equal(r.verb, verb);
	return r;
}

struct fencer start_target(const struct lab *lab, uint32_t node, const char *timeout)
{
	char uri[400], key[400], number[16], limit[32];
	const char *argv[] = {"ringfence-fencer", "target", uri,   key,       AREA,
			      "volume=0",         number,   limit, "first=1", NULL};
	struct rf_fence_reply first;
	struct fencer f;

	snprintf(uri, sizeof(uri), "uri=nbd+unix:///?socket=%s", lab->sock);
	snprintf(key, sizeof(key), "key-file=%s", lab->key);
	snprintf(number, sizeof(number), "node=%u", node);
	snprintf(limit, sizeof(limit), "timeout-ms=%s", timeout);
	f = spawn_fencer(argv, &first);
	/* The first result is BUSY because the fencer has not yet contacted the server. */
	assert_int_equal(first.result, RF_FENCE_BUSY);
	assert_int_equal(first.can, RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN |
					    RF_FENCE_CAN_EXPECT | RF_FENCE_AT_TARGET);
	assert_string_equal(first.driver, "target");
	return f;
}
