/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the guard of a session, with and without a daemon. See guard.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/file_lock.h"
#include "daemon/lib/sys/process.h"
#include "guard.h"
#include "ringfence/error.h"

#define ALONE_POLL_MS 100
/* Without a daemon, an unsupervised job gets the least default of the isolation timeout. */
#define ISOLATION_NS (30000 * RF_MS_NS)

struct guard {
	struct rf_guard_identity id;
	struct sockaddr_un address;
	int listen;
	int daemon;        /* The connection to the daemon, or -1. */
	uint64_t alone_ns; /* The time at which that connection was closed. */
	int sessions;      /* The file RF_CTL_SESSIONS_SUFFIX, or -1. */
	struct rf_guard_job job;
	/* A second thread accesses the LUNs. Between the two semaphores, it owns the fields
	 * below. */
	sem_t has_work, has_result;
	struct rf_guard_luns luns;
	struct rf_guard_request request;
	struct rf_guard_reply reply;
};

int rf_guard_open_directory(const char *socket)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.guards", socket);
	mkdir(path, 0700);
	return open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* The real path can be too long for an address. */
struct sockaddr_un rf_guard_get_address(int directory, uint64_t session)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};

	snprintf(a.sun_path, sizeof(a.sun_path), "/proc/self/fd/%d/%016" PRIx64, directory,
		 session);
	return a;
}

/* While no daemon knows the job, the session's byte keeps the host from rejoining. */
static void set_session_byte(const struct guard *g, short type)
{
	fcntl(g->sessions, F_OFD_SETLK,
	      &(struct flock){.l_type = type,
			      .l_start = rf_ctl_session_byte(g->id.session),
			      .l_len = 1});
}

static void send_greeting(const struct guard *g)
{
	const struct rf_guard_reply greeting = {.kind = RF_GUARD_GREETING,
						.pid = (uint32_t)getpid()};

	rf_packet_try_send(g->daemon, &greeting, sizeof(greeting));
}

static void set_daemon(struct guard *g, int fd)
{
	if (g->daemon >= 0)
		close(g->daemon);
	g->daemon = fd;
	g->alone_ns = rf_boot_ns();
	if (fd < 0)
		return;
	set_session_byte(g, F_UNLCK);
	send_greeting(g);
}

/* Returns true if a new daemon has replaced the connection. */
static bool accept_daemon(struct guard *g)
{
	/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
	const int fd = accept4(g->listen, NULL, NULL, SOCK_CLOEXEC);

	if (fd >= 0)
		set_daemon(g, fd);
	return fd >= 0;
}

static void *run_lun_thread(void *guard)
{
	for (struct guard *g = guard;;) {
		if (sem_wait(&g->has_work))
			continue;
		if (!rf_guard_luns_serve(&g->luns, &g->request, g->reply.text))
			g->reply.error = EREMOTEIO;
		sem_post(&g->has_result);
	}
	return NULL;
}

/*
 * Has the LUN steps of the request performed, and shows each daemon meanwhile that the guard
 * runs. Returns false if the daemon that has sent the request was replaced.
 */
static bool await_lun_thread(struct guard *g)
{
	bool is_same_daemon = true;

	sem_post(&g->has_work);
	for (;;) {
		struct timespec until;

		clock_gettime(CLOCK_MONOTONIC, &until);
		until.tv_sec += RF_GUARD_HEARTBEAT_S;
		if (!sem_clockwait(&g->has_result, CLOCK_MONOTONIC, &until))
			return is_same_daemon;
		is_same_daemon &= !accept_daemon(g);
		send_greeting(g);
	}
}

[[noreturn]] static void exit_guard(struct guard *g)
{
	rf_guard_job_remove(&g->job);
	unlink(g->address.sun_path);
	_exit(0);
}

static void report_file_error(const struct guard *g, int error, struct rf_guard_reply *r)
{
	r->error = ENOTSUP;
	snprintf(r->text, sizeof(r->text),
		 "%.88s.guards: Failed to create a file: %.30s. Check that filesystem.",
		 g->id.socket, rf_error_text(error));
}

/* Returns the descriptor of the control group, or -1 after storing the error. */
static int start_job(struct guard *g, const struct rf_guard_request *q, int parent,
		     struct rf_guard_reply *r)
{
	const int fd = rf_guard_job_start(&g->job, parent, (pid_t)q->pid);

	if (fd >= 0)
		return fd;
	if (g->job.fd >= 0) {
		report_file_error(g, -fd, r);
		return -1;
	}
	r->error = ENOTSUP;
	snprintf(r->text, sizeof(r->text),
		 "Failed to create a control group for the command: %s. Mount cgroup2 "
		 "writable for this program or for ringfenced.",
		 rf_error_text(-fd));
	return -1;
}

/* A client that unlocks or confirms the stop has seen the empty group itself. */
static void check_job(struct guard *g, const struct rf_guard_request *q,
		      struct rf_guard_reply *r)
{
	const int rc = rf_guard_job_is_running(&g->job);

	if (!rc || (rc < 0 && !(q->flags & RF_GUARD_UNSUPERVISED)))
		return;
	r->error = EBUSY;
	if (rc < 0) {
		snprintf(r->text, sizeof(r->text),
			 "Failed to find the control group of a command: %.30s. If it has "
			 "ended, "
			 "delete %.64s.guards/%016" PRIx64 ".job.",
			 rf_error_text(-rc), g->id.socket, g->id.session);
		return;
	}
	r->pid = (uint32_t)rf_tree_signal_members(&g->job.tree, 0);
	if (q->flags & RF_GUARD_UNSUPERVISED && q->flags & (RF_GUARD_STOPPING | RF_GUARD_LOST))
		rf_guard_job_stop(&g->job, q->flags & RF_GUARD_LOST);
}

/* The daemon may be of another release, so the packet must contain the paths that it counts. */
static bool is_request_complete(const struct rf_guard_request *q, ssize_t bytes)
{
	const size_t head = offsetof(struct rf_guard_request, device);

	return bytes >= (ssize_t)head &&
	       (size_t)bytes >= head + (size_t)q->devices * sizeof(*q->device);
}

static void serve_daemon(struct guard *g)
{
	struct rf_guard_request *q = &g->request;
	struct rf_guard_reply *r = &g->reply;
	int parent, group = -1;
	const ssize_t bytes = rf_packet_try_receive(g->daemon, q, sizeof(*q), &parent, 1);

	/* ECONNRESET precedes the packets that the daemon has sent before it closed. */
	if (bytes < 0 && (errno == EAGAIN || errno == ECONNRESET))
		return;
	if (!is_request_complete(q, bytes)) {
		if (parent >= 0)
			close(parent);
		set_daemon(g, -1);
		return;
	}
	*r = (struct rf_guard_reply){};
	if (q->flags & RF_GUARD_EXIT)
		exit_guard(g);
	if (q->flags & RF_GUARD_START_JOB)
		group = start_job(g, q, parent, r);
	if (q->flags & RF_GUARD_CHECK_JOB)
		check_job(g, q, r);
	if (q->flags & RF_GUARD_ERROR_SEEN)
		*g->luns.write_error = 0;
	if (r->error || await_lun_thread(g))
		rf_packet_send(g->daemon, r, sizeof(*r), &group, group >= 0);
	if (parent >= 0)
		close(parent);
	if (group >= 0)
		close(group);
}

/*
 * Nothing else would notify an unsupervised job of a loss. Without reservations, the host lease
 * can end together with the daemon, so the job is killed at once.
 */
static void run_without_daemon(struct guard *g)
{
	const uint64_t alone_ns = rf_boot_ns() - g->alone_ns;
	const bool is_running = rf_guard_job_is_running(&g->job) > 0;

	set_session_byte(g, is_running ? F_RDLCK : F_UNLCK);
	if (rf_guard_job_is_supervised(&g->job))
		return;
	if (is_running && (!g->id.has_byte || alone_ns >= ISOLATION_NS))
		rf_guard_job_stop(&g->job, true);
	if (is_running)
		return;
	if (access(g->address.sun_path, F_OK) ||
	    (g->id.has_byte
		     ? !rf_file_byte_is_locked(g->sessions, rf_ctl_session_byte(g->id.session))
		     : alone_ns >= g->id.lease_ms * RF_MS_NS))
		exit_guard(g);
}

/* Returns false with errno on failure. */
static bool open_guard_files(struct guard *g)
{
	const int directory = rf_guard_open_directory(g->id.socket);
	char path[PATH_MAX];

	if (directory < 0)
		return false;
	g->job = (struct rf_guard_job){
		.directory = directory, .session = g->id.session, .fd = -1};
	snprintf(path, sizeof(path), "%s.errors", g->id.pool);
	g->luns.error_log =
		openat(directory, path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (g->luns.error_log < 0)
		return false;
	g->luns.logged_errors = -1;
	snprintf(path, sizeof(path), "%s" RF_CTL_SESSIONS_SUFFIX, g->id.socket);
	g->sessions = g->id.has_byte ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (g->sessions < 0 && g->id.has_byte)
		return false;
	g->address = rf_guard_get_address(directory, g->id.session);
	g->listen = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	unlink(g->address.sun_path);
	return !bind(g->listen, (struct sockaddr *)&g->address, sizeof(g->address)) &&
	       !listen(g->listen, SOMAXCONN);
}

/* The guard can outlive the daemon, so it must not keep the daemon's log open. */
static void close_standard_streams(void)
{
	const int null = open("/dev/null", O_RDWR);

	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		dup2(null, fd);
	close(null);
}

/* Fails the first request, so that the cause is reported. The next request gets a new guard. */
[[noreturn]] static void reject_request(int connection, const struct rf_guard_reply *r)
{
	uint32_t flags;

	poll(&(struct pollfd){.fd = connection, .events = POLLIN}, 1, -1);
	if (recv(connection, &flags, sizeof(flags), 0) > 0)
		rf_packet_try_send(connection, r, sizeof(*r));
	_exit(1);
}

[[noreturn]] static void run_guard(const struct rf_guard_identity *id, int connection)
{
	struct guard g = {.id = *id, .daemon = -1};
	struct rf_guard_reply r = {};
	pthread_t thread;
	int error;

	/* If the daemon has closed the connection, another guard may have the address by now.
	 */
	if (poll(&(struct pollfd){.fd = connection}, 1, 0))
		_exit(0);
	/* Only the lost guard could have confirmed the earlier writes (rule LOCK_WRITEBACK). */
	if (id->is_replacement)
		strcpy(g.luns.write_error,
		       "The process " RF_GUARD_NAME
		       " was replaced, so a write error may have gone unnoticed.");
	sem_init(&g.has_work, 0, 0);
	sem_init(&g.has_result, 0, 0);
	error = pthread_create(&thread, NULL, run_lun_thread, &g);
	if (error) {
		r.error = ENOTSUP;
		snprintf(r.text, sizeof(r.text),
			 RF_GUARD_NAME
			 ": Failed to create a thread: %.40s. Check the limit of tasks.",
			 rf_error_text(error));
	} else if (!open_guard_files(&g)) {
		report_file_error(&g, errno, &r);
	}
	if (r.error)
		reject_request(connection, &r);
	set_daemon(&g, connection);
	for (;;) {
		struct pollfd fds[] = {{.fd = g.daemon, .events = POLLIN},
				       {.fd = g.listen, .events = POLLIN}};

		poll(fds, 2, g.daemon < 0 ? ALONE_POLL_MS : -1);
		if (fds[0].revents)
			serve_daemon(&g);
		else if (fds[1].revents)
			accept_daemon(&g);
		if (g.daemon < 0)
			run_without_daemon(&g);
	}
}

void rf_guard_serve_forks(void *unused, int socket)
{
	struct rf_guard_identity id = {};
	int fd;

	(void)unused;
	signal(SIGCHLD, SIG_IGN);
	close_standard_streams();
	while (poll(&(struct pollfd){.fd = socket, .events = POLLIN}, 1, -1) > 0 &&
	       rf_packet_try_receive(socket, &id, sizeof(id), &fd, 1) == sizeof(id)) {
		if (!rf_fork(&(struct rf_child){.name = RF_GUARD_NAME,
						.fds = RF_STREAMS_AND(fd),
						.closes_other_fds = true}))
			run_guard(&id, RF_CHILD_FD);
		close(fd);
	}
}
