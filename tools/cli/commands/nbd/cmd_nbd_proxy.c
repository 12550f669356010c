/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence nbd-proxy`, which offers a device of a volume on a private Unix socket.
 * NBD clients accept an export name only as an argument, where ps(1) shows it to every user. A
 * client of the proxy needs no name, because the proxy signs the name in its own memory.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/sys/process.h"
#include "tools/common/control_client.h"
#include "export_name.h"
#include "forward.h"

/* This is the first descriptor of socket activation (sd_listen_fds(3)). */
#define ACTIVATION_FD 3

static bool takes_over;

static const struct opt opts[] = {
	{"take-over", NULL,
	 "Make all existing connections to the device read-only at once, instead of at the "
	 "first write",
	 OPT_FLAG, &takes_over, NULL},
	EXPORT_OPTS,
	{0},
};

static void on_device_row(void *data, const union rf_ctl_packet *p)
{
	struct upstream *u = data;

	if (p->h.kind == RF_CTL_ROW_DEVICE && rf_fencer_has(p->device.at, RF_CAP_USES_SERVER))
		snprintf(u->uri, sizeof(u->uri), "%s", p->device.path);
}

static int find_server(struct upstream *u)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_DEVICES, u->volume);

	if (!rc)
		rc = control_query(&request, on_device_row, u);
	if (rc || *u->uri)
		return rc;
	return fail(RF_EXIT_CONFIG,
		    "%s: The volume has no NBD server. Use the path that `ringfence devices "
		    "%s` prints.",
		    u->volume, u->volume);
}

/* Removes `path` if it is a socket on which no process listens. */
static void remove_stale_socket(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct stat st;
	int fd;

	if (lstat(path, &st) || !S_ISSOCK(st.st_mode))
		return;
	snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	/* A datagram socket gets EPROTOTYPE from a live listener, and creates no connection. */
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) && errno == ECONNREFUSED)
		unlink(path);
	close(fd);
}

/* Checks that the socket can be created, and removes a stale one. Returns an exit code. */
static int prepare_path(const char *path)
{
	struct sockaddr_un address;
	struct stat st;

	if (!*path || strlen(path) + sizeof("~") > sizeof(address.sun_path))
		return fail(RF_EXIT_BAD_VALUE, "%s: Invalid socket path. Use 1 to %zu bytes.",
			    path, sizeof(address.sun_path) - sizeof("~"));
	remove_stale_socket(path);
	if (!lstat(path, &st))
		return fail(RF_EXIT_CONFIG,
			    "%s: The path exists and is not an unused socket. Stop its owner, "
			    "or use another path.",
			    path);
	return 0;
}

/*
 * Creates a socket with mode 0600. It gets its name only after listen(), so that a script can
 * wait for the file. Returns the descriptor, or -1 with errno.
 */
static int listen_at(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	snprintf(address.sun_path, sizeof(address.sun_path), "%s~", path);
	remove_stale_socket(address.sun_path);
	umask(0177);
	if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) ||
	    listen(fd, SOMAXCONN) || rename(address.sun_path, path))
		return -1;
	return fd;
}

static int accept_client(int listener)
{
	/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
	return accept4(listener, NULL, NULL, SOCK_CLOEXEC);
}

/*
 * Blocks the signals that request a stop, and returns them. `ringfence run`, systemd and a
 * terminal send them to the client and the proxy at once, and the client may still have to save
 * its data.
 */
static sigset_t block_stop_signals(void)
{
	static const int signals[] = {SIGTERM, SIGINT, SIGHUP};
	struct sigaction action;
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++)
		if (!sigaction(signals[i], NULL, &action) && action.sa_handler != SIG_IGN)
			sigaddset(&set, signals[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return set;
}

/* Serves a client in a child process, which is killed if this process dies. */
static void start_forwarder(struct upstream *u, const char *path, int listener, int client)
{
	const pid_t child = rf_fork(&(struct rf_child){.death_signal = SIGKILL});

	if (!child) {
		close(listener);
		_exit(forward_requests(u, client));
	}
	if (child < 0)
		fail(RF_EXIT_IO, "%s: Failed to start a process for a client: %m", path);
	close(client);
}

/* Accepts clients until a stop signal, and then waits until they have left. Returns an exit
 * code. */
static int serve_clients(struct upstream *u, const char *path)
{
	const sigset_t stop_signals = block_stop_signals();
	const int stop = signalfd(-1, &stop_signals, SFD_CLOEXEC);
	const int listener = stop < 0 ? -1 : listen_at(path);
	struct pollfd fds[] = {{.fd = stop, .events = POLLIN},
			       {.fd = listener, .events = POLLIN}};
	int client, rc = 0;

	if (listener < 0)
		return fail(RF_EXIT_IO, "%s: Failed to create the socket: %m", path);
	signal(SIGCHLD, SIG_IGN);
	while (!rc && !fds[0].revents) {
		if (poll(fds, 2, -1) <= 0 || !fds[1].revents)
			continue;
		client = accept_client(listener);
		if (client < 0)
			rc = fail(RF_EXIT_IO, "%s: Failed to accept a client: %m", path);
		else
			start_forwarder(u, path, listener, client);
	}
	close(listener);
	remove_stale_socket(path);
	/* Because SIGCHLD is ignored, this call returns when all children have exited
	 * (wait(2)). */
	wait(NULL);
	return rc;
}

static bool is_socket_activated(void)
{
	const char *pid = getenv("LISTEN_PID"), *count = getenv("LISTEN_FDS");

	return pid && count && atol(pid) == getpid() && !strcmp(count, "1");
}

/* Serves the program that has started this process (nbd_connect_systemd_socket_activation(3)).
 */
static int serve_parent(struct upstream *u)
{
	int client = accept_client(ACTIVATION_FD);

	if (client < 0)
		return fail(RF_EXIT_IO, "Failed to accept a client: %m");
	close(ACTIVATION_FD);
	block_stop_signals();
	return forward_requests(u, client);
}

static int run_nbd_proxy(int argc, char **argv)
{
	struct upstream u = {.volume = argv[0], .conn.kind = RF_CONN_DATA};
	const char *path = argc > 1 ? argv[1] : NULL;
	int rc;

	if (!path && !is_socket_activated())
		return fail(RF_EXIT_USAGE,
			    "The socket is missing. Specify its path, or let a client start "
			    "this command, as in `nbdinfo -- [ ringfence nbd-proxy %s ]`.",
			    u.volume);
	rc = find_server(&u);
	if (!rc)
		rc = export_find(u.volume, &u.conn, u.name);
	if (!rc && path)
		rc = prepare_path(path);
	if (!rc)
		rc = upstream_probe(&u, takes_over);
	if (rc)
		return rc;
	return path ? serve_clients(&u, path) : serve_parent(&u);
}

const struct command_handler cmd_nbd_proxy = {.opts = opts, .run = run_nbd_proxy};
