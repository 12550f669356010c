/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the guard of an epoch or a session, with and without a daemon. See guard.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/file_lock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/process.h"
#include "guard.h"
#include "ringfence/error.h"

#define ALONE_POLL_MS 100
/* Without a daemon, an unsupervised job gets the least default of the isolation timeout. */
#define ISOLATION_NS (30000 * RF_MS_NS)

struct guard_request {
	union {
		uint32_t flags;
		struct rf_guard_request session;
		struct rf_guard_epoch_request epoch;
	};
	int fd; /* The descriptor that the request has carried, or -1. */
};

/* Most of this structure consists of buffers whose pages are never touched. */
struct guard {
	struct rf_guard_identity id;
	struct sockaddr_un address;
	int listen;
	int daemon;         /* The connection to the daemon, or -1. */
	int daemon_process; /* A pidfd of the process at the other end, for an epoch, or -1. */
	uint64_t alone_ns;  /* The time at which that connection was closed. */
	uint64_t saved_ns;  /* The time of the last RF_GUARD_SAVE. */
	int sessions;       /* The file RF_CTL_SESSIONS_SUFFIX, or -1. */
	struct rf_guard_job job;
	int reports[2];  /* The pipe on which the other threads pass packets to this one. */
	bool is_busy;    /* The second thread owns `work`, `luns` and most of `epoch`. */
	bool is_awaited; /* The present daemon has sent `work`. */
	int group;       /* The descriptor that the result of `work` carries, or -1. */
	bool has_next;   /* `next` waits for the end of `work`. */
	struct guard_request *work, *next, *received, buffer[3];
	sem_t has_work;
	struct rf_guard_luns luns;
	struct rf_guard_epoch epoch;
};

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

static void drop_next_request(struct guard *g)
{
	if (g->has_next && g->next->fd >= 0)
		close(g->next->fd);
	g->has_next = false;
}

/* A state holder that hangs keeps the connection of its dead daemon open. */
static int open_peer_process(int connection)
{
	struct ucred peer = {};

	getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)});
	return peer.pid > 0 ? pidfd_open(peer.pid, 0) : -1;
}

static void set_daemon(struct guard *g, int fd)
{
	if (g->daemon >= 0)
		close(g->daemon);
	if (g->daemon_process >= 0)
		close(g->daemon_process);
	g->daemon_process = fd >= 0 && g->id.is_epoch ? open_peer_process(fd) : -1;
	g->daemon = fd;
	g->alone_ns = rf_boot_ns();
	g->is_awaited = false;
	if (fd < 0)
		return;
	drop_next_request(g);
	set_session_byte(g, F_UNLCK);
	send_greeting(g);
}

static void accept_daemon(struct guard *g)
{
	/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
	const int fd = accept4(g->listen, NULL, NULL, SOCK_CLOEXEC);

	if (fd >= 0)
		set_daemon(g, fd);
}

static void *run_blocking_steps(void *guard)
{
	for (struct guard *g = guard;;) {
		struct rf_guard_reply r = {};

		if (sem_wait(&g->has_work))
			continue;
		if (g->id.is_epoch)
			rf_guard_epoch_serve(&g->epoch, &g->work->epoch, &r);
		else
			rf_guard_luns_serve(&g->luns, &g->work->session, &r);
		(void)!write(g->reports[1], &r, sizeof(r));
	}
	return NULL;
}

/* The address of an epoch may belong to the next guard by now, and is reused in any case. */
[[noreturn]] static void exit_guard(struct guard *g)
{
	if (g->id.is_epoch) {
		rf_guard_jobs_kill(g->job.directory, g->id.name, true);
	} else {
		rf_guard_job_remove(&g->job);
		unlink(g->address.sun_path);
	}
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
static bool is_request_complete(const struct guard *g, const struct guard_request *q,
				ssize_t bytes)
{
	const size_t head = g->id.is_epoch ? offsetof(struct rf_guard_epoch_request, paths)
					   : offsetof(struct rf_guard_request, device);

	if (bytes < (ssize_t)head || g->id.is_epoch != !!(q->flags & RF_GUARD_EPOCH))
		return false;
	if (g->id.is_epoch)
		return (size_t)bytes == rf_guard_epoch_request_bytes(&q->epoch) &&
		       ((size_t)bytes == head || !q->epoch.paths[(size_t)bytes - head - 1]);
	if (q->flags & RF_GUARD_HAS_HOLDERS &&
	    (size_t)bytes != offsetof(struct rf_guard_request, holder) +
				     q->session.holders * sizeof(*q->session.holder))
		return false;
	return q->session.devices <= RF_DEVICES_MAX &&
	       (size_t)bytes >= head + q->session.devices * sizeof(*q->session.device);
}

static void send_result(struct guard *g, const struct rf_guard_reply *r)
{
	if (g->is_awaited)
		rf_packet_send(g->daemon, r, sizeof(*r), &g->group, g->group >= 0);
	if (g->group >= 0)
		close(g->group);
	g->group = -1;
	g->is_busy = false;
}

/* Performs the steps of a session that concern its job. */
static void serve_session_job(struct guard *g, struct rf_guard_reply *r)
{
	const struct rf_guard_request *q = &g->work->session;

	if (q->flags & RF_GUARD_START_JOB)
		g->group = start_job(g, q, g->work->fd, r);
	if (q->flags & RF_GUARD_CHECK_JOB)
		check_job(g, q, r);
	if (q->flags & RF_GUARD_ERROR_SEEN)
		*g->luns.write_error = 0;
}

static void swap_requests(struct guard_request **a, struct guard_request **b)
{
	struct guard_request *first = *a;

	*a = *b;
	*b = first;
}

static void begin_next_request(struct guard *g)
{
	struct rf_guard_reply r = {};

	swap_requests(&g->work, &g->next);
	g->has_next = false;
	g->is_busy = true;
	g->is_awaited = g->daemon >= 0;
	/* A guard that exits by itself keeps this record, because its session may be restored.
	 */
	if (g->work->flags & RF_GUARD_EXIT && !g->id.is_epoch)
		rf_job_users_end(&g->luns.users);
	if (g->work->flags & RF_GUARD_EXIT)
		exit_guard(g);
	if (!g->id.is_epoch)
		serve_session_job(g, &r);
	if (g->work->fd >= 0)
		close(g->work->fd);
	if (r.error)
		send_result(g, &r);
	else
		sem_post(&g->has_work);
}

/*
 * Performs the steps of an epoch that must not wait for a hung device. A job that has lost its
 * supervisor is killed, as that supervisor's parent would have done. Returns true if the
 * request has no other step.
 */
static bool serve_urgent_steps(struct guard *g, const struct rf_guard_epoch_request *q)
{
	if (q->flags & RF_GUARD_PROBE) {
		send_greeting(g);
		rf_guard_epoch_probe(&g->epoch, q);
		return true;
	}
	if ((q->flags & RF_GUARD_STEPS) == RF_GUARD_THAW) {
		rf_guard_epoch_thaw(&g->epoch, q);
		return true;
	}
	g->id.lease_ms = (uint32_t)q->lease_ms;
	g->epoch.kill_ns = q->kill_ns;
	rf_guard_jobs_kill(g->job.directory, g->id.name, !(q->flags & RF_GUARD_KILL));
	return q->flags & RF_GUARD_KILL;
}

static void receive_request(struct guard *g)
{
	struct guard_request *q = g->received;
	const ssize_t bytes = rf_packet_try_receive(
		g->daemon, q, offsetof(struct guard_request, fd), &q->fd, 1);

	/* ECONNRESET precedes the packets that the daemon has sent before it closed. */
	if (bytes < 0 && (errno == EAGAIN || errno == ECONNRESET))
		return;
	if (!is_request_complete(g, q, bytes)) {
		if (q->fd >= 0)
			close(q->fd);
		set_daemon(g, -1);
	} else if (!g->id.is_epoch || !serve_urgent_steps(g, &q->epoch)) {
		drop_next_request(g);
		swap_requests(&g->next, &g->received);
		g->has_next = true;
	}
}

static void forward_report(struct guard *g)
{
	struct rf_guard_reply r;

	if (read(g->reports[0], &r, sizeof(r)) != sizeof(r))
		return;
	if (r.kind == RF_GUARD_RESULT)
		send_result(g, &r);
	else
		rf_packet_try_send(g->daemon, &r, sizeof(r));
}

/*
 * Nothing else would notify an unsupervised job of a loss. Without reservations, the host lease
 * can end together with the daemon, so the job is killed at once.
 */
static void run_session_without_daemon(struct guard *g)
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

/*
 * No daemon can resume the epoch after its lease and hold time, and none has ended it. Until
 * then the state holder may hang too, and another node may fence this one at any time. Only a
 * fence makes the writeback safe, because the guard does not know the deadline of the lease.
 */
static void run_epoch_without_daemon(struct guard *g)
{
	const uint64_t now_ns = rf_boot_ns();
	uint32_t *flags = &g->work->epoch.flags;

	if (now_ns - g->alone_ns >= 2ull * g->id.lease_ms * RF_MS_NS)
		exit_guard(g);
	if (g->is_busy || now_ns - MAX(g->alone_ns, g->saved_ns) < RF_GUARD_SAVE_NS ||
	    !(*flags & RF_GUARD_OWNS_DEVICES) || *flags & RF_GUARD_ALLOWS_OPENERS)
		return;
	g->saved_ns = now_ns;
	*flags = (*flags & ~RF_GUARD_STEPS) | RF_GUARD_SAVE;
	g->is_busy = true;
	sem_post(&g->has_work);
}

/* The next two functions return false with errno on failure. */
static bool listen_for_daemons(struct guard *g)
{
	const int directory = rf_job_open_directory(g->id.socket);

	rf_guard_job_init(&g->job, directory, g->id.session);
	if (directory < 0)
		return false;
	g->address = rf_guard_get_address(directory, g->id.session);
	g->listen = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	unlink(g->address.sun_path);
	if (!bind(g->listen, (struct sockaddr *)&g->address, sizeof(g->address)) &&
	    !listen(g->listen, SOMAXCONN))
		return true;
	g->listen = -1;
	return false;
}

static bool open_session_files(struct guard *g)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.errors", g->id.name);
	g->luns.error_log =
		openat(g->job.directory, path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (g->luns.error_log < 0)
		return false;
	g->luns.logged_errors = -1;
	rf_job_users_init(&g->luns.users, g->job.directory, g->id.session);
	snprintf(path, sizeof(path), "%s" RF_CTL_SESSIONS_SUFFIX, g->id.socket);
	g->sessions = g->id.has_byte ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	return g->sessions >= 0 || !g->id.has_byte;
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

/* The guard of an epoch also works without an address, so that a full /run prevents no stop. */
static void set_up_guard(struct guard *g, struct rf_guard_reply *r)
{
	pthread_t thread;
	int error;

	g->daemon = g->daemon_process = g->listen = g->sessions = g->group = -1;
	g->work = &g->buffer[0];
	g->next = &g->buffer[1];
	g->received = &g->buffer[2];
	/* Only the lost guard could have confirmed the earlier writes (rule LOCK_WRITEBACK). */
	if (g->id.is_replacement)
		strcpy(g->luns.write_error, RF_GUARD_REPLACED_TEXT);
	sem_init(&g->has_work, 0, 0);
	error = pipe2(g->reports, O_CLOEXEC)
			? errno
			: pthread_create(&thread, NULL, run_blocking_steps, g);
	if (error) {
		r->error = ENOTSUP;
		snprintf(r->text, sizeof(r->text),
			 RF_GUARD_NAME
			 ": Failed to create a thread: %.40s. Check the limit of tasks.",
			 rf_error_text(error));
	} else if (g->id.is_epoch) {
		listen_for_daemons(g);
	} else if (!listen_for_daemons(g) || !open_session_files(g)) {
		report_file_error(g, errno, r);
	}
	g->epoch.volume = g->id.name;
	g->epoch.directory = g->job.directory;
	g->epoch.reports = g->reports[1];
}

/* Returns true if the running request has a LUN that has left the pool since. */
static bool is_work_outdated(const struct guard *g)
{
	for (uint32_t i = 0; !g->id.is_epoch && g->has_next && i < g->work->session.devices;
	     i++)
		if (!rf_guard_request_lists(&g->next->session, g->work->session.device[i]))
			return true;
	return false;
}

/*
 * Makes way for a new guard. The thread that waits for the hung LUN cannot be interrupted, and
 * would keep the sockets open after the exit.
 */
[[noreturn]] static void abandon_session(struct guard *g)
{
	unlink(g->address.sun_path);
	close(g->listen);
	close(g->daemon);
	_exit(0);
}

static void on_guard_idle(struct guard *g)
{
	if (g->daemon < 0)
		return;
	if (is_work_outdated(g))
		abandon_session(g);
	send_greeting(g);
}

static void serve_guard_events(struct guard *g)
{
	struct pollfd fds[] = {{.fd = g->reports[0], .events = POLLIN},
			       {.fd = g->daemon, .events = POLLIN},
			       {.fd = g->listen, .events = POLLIN},
			       {.fd = g->daemon_process, .events = POLLIN}};

	if (!poll(fds, 4,
		  g->daemon < 0 ? ALONE_POLL_MS
		  : g->is_busy  ? RF_GUARD_HEARTBEAT_S * 1000
				: -1))
		on_guard_idle(g);
	if (fds[0].revents)
		forward_report(g);
	else if (fds[1].revents)
		receive_request(g);
	else if (fds[2].revents)
		accept_daemon(g);
	else if (fds[3].revents)
		set_daemon(g, -1);
	if (g->has_next && !g->is_busy)
		begin_next_request(g);
	if (g->daemon < 0 && g->id.is_epoch)
		run_epoch_without_daemon(g);
	else if (g->daemon < 0 && !g->is_busy)
		run_session_without_daemon(g);
}

[[noreturn]] static void run_guard(const struct rf_guard_identity *id, int connection)
{
	struct guard *g = mmap(NULL, sizeof(*g), PROT_READ | PROT_WRITE,
			       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	struct rf_guard_reply r = {};

	/* If the daemon has closed the connection, another guard may have the address by now.
	 */
	if (g == MAP_FAILED || poll(&(struct pollfd){.fd = connection}, 1, 0))
		_exit(0);
	g->id = *id;
	set_up_guard(g, &r);
	if (r.error)
		reject_request(connection, &r);
	set_daemon(g, connection);
	for (;;)
		serve_guard_events(g);
}

void rf_guard_serve_forks(void *unused, int socket)
{
	struct rf_guard_identity id = {};
	int fd;

	(void)unused;
	/* The state holder would pass on its real-time priority. */
	sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){});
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
