/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-pair-client ID KIND ARGUMENT...: a program that uses a lock in the test of pairs.
 *
 *   exclusive LOCK   Use a session of libringfence. Each byte of input is a command:
 *   shared LOCK      'l' waits for the lock, 'u' unlocks, and 'f' forks.
 *   job              Run under `ringfence lock`, and exit at once.
 *   guest DEVICE     Run under `ringfence lock`, and write to DEVICE each second.
 *
 * The program reports each event as a line "ID PID EVENT TEXT". All clients share one pipe, so
 * the order of the lines is the order of the events.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <liburing.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "ringfence/ringfence.h"

static const char *client_id;

static void report_event(const char *event, const char *text)
{
	dprintf(STDOUT_FILENO, "%s %d %s %s\n", client_id, getpid(), event, text);
}

/* Writes as QEMU does. An asynchronous direct write can outlive its process. */
static int run_guest(const char *device)
{
	static alignas(4096) char block[4096];
	int fd = open(device, O_WRONLY | O_DIRECT | O_CLOEXEC);
	bool is_writing = false;
	struct io_uring_cqe *done;
	struct io_uring ring;
	sigset_t term;

	if (fd < 0 || io_uring_queue_init(1, &ring, 0))
		errx(1, "%s: Failed to open the device for io_uring.", device);
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	snprintf(block, sizeof(block), "client %s", client_id);
	report_event("held", "");
	while (sigtimedwait(&term, NULL, &(struct timespec){.tv_sec = 1}) != SIGTERM) {
		/* The completion of a write interrupts the wait. */
		if (errno == EINTR || (is_writing && io_uring_peek_cqe(&ring, &done)))
			continue;
		io_uring_cq_advance(&ring, is_writing);
		io_uring_prep_write(io_uring_get_sqe(&ring), fd, block, sizeof(block), 0);
		is_writing = io_uring_submit(&ring) == 1;
	}
	report_event("lost", "SIGTERM");
	return 0;
}

/* Returns 0 at the end of the input, or -errno. */
static int serve_commands(struct ringfence_pool *session, const char *lock,
			  enum ringfence_mode mode, struct ringfence_failure *failure)
{
	struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.events = POLLIN}};
	int rc = 0;

	while (!rc) {
		char command = 0;

		fds[1].fd = ringfence_pool_fd(session);
		poll(fds, 2, -1);
		if (ringfence_pool_check(session, failure) != 1)
			return -ESTALE;
		if (fds[0].revents && read(STDIN_FILENO, &command, 1) != 1)
			break;
		if (command == 'l') {
			report_event("waiting", "");
			rc = ringfence_lock(session, lock, mode, RINGFENCE_LOCK_WAIT, -1,
					    failure);
			if (!rc)
				report_event("held", "");
		} else if (command == 'u') {
			rc = ringfence_unlock(session, lock, -1, failure);
		} else if (command == 'f' && !fork()) {
			fds[0].fd = -1;
			report_event("forked", "");
		}
	}
	return rc;
}

int main(int argc, char **argv)
{
	struct ringfence_failure failure;
	struct ringfence_pool *session;
	int rc;

	if (argc < 3)
		errx(64, "Usage: rf-pair-client ID KIND ARGUMENT...");
	client_id = argv[1];
	if (!strcmp(argv[2], "job")) {
		report_event("held", "");
		return 0;
	}
	if (!strcmp(argv[2], "guest"))
		return run_guest(argv[3]);
	while (ringfence_pool_open(&session, "pool0", NULL, -1, &failure))
		sleep(1);
	rc = serve_commands(session, argv[3],
			    strcmp(argv[2], "shared") ? RINGFENCE_EXCLUSIVE : RINGFENCE_SHARED,
			    &failure);
	if (rc)
		report_event(rc == -ESTALE ? "lost" : "failed", failure.text);
	ringfence_pool_close(session);
	return 0;
}
