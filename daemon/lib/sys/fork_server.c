/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements both sides of a fork server. See fork_server.h. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fork_server.h"

#define SERVER_OPTION "--fork-server"
#define REQUEST_BYTES 4096u
#define REQUEST_ARGS 128u

/* The contiguous arguments of main(), which the kernel shows in /proc/PID/cmdline. */
static char *command_line;
static size_t command_line_bytes;

int rf_fork_server_start(struct rf_helper *server, const char *program)
{
	/* This argument reserves the space for the command line of each child. */
	char padding[REQUEST_BYTES + 1] = "";
	char *argv[] = {(char *)program, SERVER_OPTION, padding, NULL};
	int pair[2], rc;

	memset(padding, ' ', REQUEST_BYTES);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return -errno;
	rc = rf_spawn(argv, pair[1], &server->pid);
	close(pair[1]);
	if (rc) {
		close(pair[0]);
		return rc;
	}
	server->fd = pair[0];
	prctl(PR_SET_CHILD_SUBREAPER, 1ul);
	return 0;
}

/* Returns the size of the request, or 0 if the command line does not fit. */
static size_t pack_command_line(char request[REQUEST_BYTES], char *const *argv)
{
	size_t used = 0;

	for (unsigned i = 0; argv[i]; i++) {
		size_t bytes = strlen(argv[i]) + 1;

		if (i == REQUEST_ARGS || bytes > REQUEST_BYTES - used)
			return 0;
		memcpy(request + used, argv[i], bytes);
		used += bytes;
	}
	return used;
}

int rf_fork_server_spawn(const struct rf_helper *server, char *const *argv, int child_fd,
			 pid_t *pid)
{
	char request[REQUEST_BYTES];
	size_t bytes = server ? pack_command_line(request, argv) : 0;

	/*
	 * A child keeps the server's socket open until it has replied. The end of the
	 * connection therefore proves that no process uses `child_fd`.
	 */
	if (bytes && !rf_packet_send(server->fd, request, bytes, &child_fd, 1) &&
	    rf_packet_receive(server->fd, pid, sizeof(*pid)))
		return 0;
	return rf_spawn(argv, child_fd, pid);
}

void rf_fork_server_stop(const struct rf_helper *server)
{
	close(server->fd);
	waitpid(server->pid, NULL, 0);
	prctl(PR_SET_CHILD_SUBREAPER, 0ul);
}

/*
 * Forks a child that has `fd` as its descriptor 3, and returns true in that child. If the child
 * is killed before it has replied, the server exits, so that the client does not wait forever.
 */
static bool fork_requested_child(int fd)
{
	int replied[2];
	char byte = 0;
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, replied) || (pid = rf_fork(NULL)) < 0)
		_exit(1);
	if (!pid) {
		pid_t self = getpid();

		if (rf_packet_send(RF_CHILD_FD, &self, sizeof(self), NULL, 0) ||
		    dup2(fd, RF_CHILD_FD) < 0)
			_exit(1);
		rf_packet_try_send(replied[1], &byte, 1);
	}
	close(fd);
	close(replied[1]);
	if (pid && !rf_packet_receive(replied[0], &byte, 1))
		_exit(1);
	close(replied[0]);
	return !pid;
}

void rf_fork_server_run(int *argc, char ***argv)
{
	static char *args[REQUEST_ARGS + 1];
	ssize_t bytes;
	int fd;

	command_line = (*argv)[0];
	for (int i = 0; i < *argc; i++)
		command_line_bytes += strlen((*argv)[i]) + 1;
	if (*argc != 3 || strcmp((*argv)[1], SERVER_OPTION) ||
	    strlen((*argv)[2]) != REQUEST_BYTES)
		return;
	do {
		poll(&(struct pollfd){.fd = RF_CHILD_FD, .events = POLLIN}, 1, -1);
		memset(command_line, 0, command_line_bytes);
		bytes = rf_packet_try_receive(RF_CHILD_FD, command_line, REQUEST_BYTES, &fd, 1);
		if (bytes <= 0 || fd < 0)
			_exit(bytes ? 1 : 0);
	} while (!fork_requested_child(fd));
	*argc = 0;
	for (char *at = command_line; at < command_line + bytes && *argc < (int)REQUEST_ARGS;
	     at += strlen(at) + 1)
		args[(*argc)++] = at;
	*argv = args;
}

int rf_command_line_replace(char **argv)
{
	size_t used = 0;

	for (char **arg = argv; *arg; arg++)
		if (!(*arg = strdup(*arg)))
			return -ENOMEM;
	memset(command_line, 0, command_line_bytes);
	for (; *argv && strlen(*argv) < command_line_bytes - used; argv++) {
		memcpy(command_line + used, *argv, strlen(*argv));
		used += strlen(*argv) + 1;
	}
	return 0;
}
