/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the jobs of the hook runner process. A job is one run of a health check, or of the
 * scripts for one hook such as promote. This file starts a job, forwards its output, enforces
 * its time limit and reports its result to the daemon.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/helper.h"
#include "daemon/lib/sys/nofile_limit.h"
#include "daemon/lib/sys/process.h"
#include "runner.h"

#define LINES_PER_SECOND 200

static_assert(RF_HOOKS_SOCKET_FD == RF_CHILD_FD, "rf_runner_fork() keeps the socket open.");

struct rf_runner rf_runner;
static const char *control_socket;

void rf_hooks_set_socket(const char *socket)
{
	control_socket = socket;
}

bool rf_runner_reply(const struct hook_reply *r)
{
	int rc = rf_runner.daemon_gone ? 0 : rf_packet_try_send(rf_runner.fd, r, sizeof(*r));

	if (rc == -EAGAIN || rc == -ENOBUFS)
		return false;
	if (rc)
		rf_runner.daemon_gone = true;
	return true;
}

pid_t rf_runner_fork(const char *name)
{
	return rf_fork(&(struct rf_child){.name = name,
					  .death_signal = SIGKILL,
					  .fds = RF_STREAMS_AND(RF_INHERIT),
					  .closes_other_fds = true});
}

/*
 * Adds advice to an EPERM error in a hook script's output, because ringfenced.service drops
 * some capabilities that only a few hooks need. Returns true and fills in `advice` if the line
 * reports EPERM and this process lacks one of those capabilities.
 */
static bool format_permission_hint(const char *line, char *advice, size_t bytes)
{
	static const struct {
		int capability;
		const char *file;
	} rights[] = {
		{CAP_SYS_CHROOT, " hooks-chroot.conf"},
		{CAP_SYS_MODULE, " hooks-modules.conf"},
		{CAP_SYS_BOOT, " hooks-reboot.conf"},
	};
	char files[80] = "";

	if (!strstr(line, "Operation not permitted"))
		return false;
	for (size_t i = 0; i < sizeof(rights) / sizeof(rights[0]); i++)
		if (prctl(PR_CAPBSET_READ, rights[i].capability, 0, 0, 0) == 0)
			strcat(files, rights[i].file);
	snprintf(advice, bytes,
		 "Hooks run without a capability that chroot, modprobe or reboot needs. To "
		 "grant it, install a systemd drop-in. See RIGHTS OF HOOKS in "
		 "ringfence-hooks(7) for these drop-in files:%s",
		 files);
	return *files;
}

static void send_job_log_line(struct hook_job *j, bool warning, const char *text)
{
	struct hook_reply r = {.kind = HOOK_LINE, .status = warning};

	snprintf(r.from, sizeof(r.from), "%s", j->from);
	snprintf(r.text, sizeof(r.text), "%s", text);
	if (!rf_runner_reply(&r))
		j->dropped++;
}

static void log_permission_hint(struct hook_job *j)
{
	char text[RF_HOOKS_LINE_BYTES];

	if (j->hint_logged || !format_permission_hint(j->line, text, sizeof(text)))
		return;
	j->hint_logged = true;
	send_job_log_line(j, true, text);
}

static void rf_job_line_end(struct hook_job *j)
{
	uint64_t now = rf_runner_now_ns();

	j->line[j->len] = 0;
	if (now >= j->rate_window_end_ns) {
		char text[96];

		snprintf(text, sizeof(text),
			 "%u lines of output dropped because the hook writes too fast.",
			 j->dropped);
		if (j->dropped) {
			j->dropped = 0;
			send_job_log_line(j, true, text);
		}
		j->rate_window_end_ns = now + 1000000000u;
		j->lines = 0;
	}
	if (j->len && j->lines++ < LINES_PER_SECOND) {
		send_job_log_line(j, false, j->line);
		log_permission_hint(j);
	} else if (j->len) {
		j->dropped++;
	}
	j->len = 0;
}

static void split_output_lines(struct hook_job *j, const char *data, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		/* A carriage return also ends a line, for DOS line ends and progress bars. */
		if (data[i] == '\n' || data[i] == '\r')
			rf_job_line_end(j);
		else if (data[i]) /* Skip NUL bytes, which occur in UTF-16 output. */
			j->line[j->len++] = data[i];
		if (j->len == sizeof(j->line) - 1)
			rf_job_line_end(j);
	}
}

/*
 * Reads the output of a running hook script or health check. The amount per call is limited, so
 * that a script that writes continuously cannot keep this process from enforcing timeouts.
 */
static void rf_job_read_output(struct hook_job *j)
{
	char data[4096];

	for (int i = 0; i < 32 && j->output_fd >= 0; i++) {
		ssize_t n = read(j->output_fd, data, sizeof(data));

		if (n < 0)
			return;
		if (n == 0) {
			close(j->output_fd);
			j->output_fd = -1;
			return;
		}
		split_output_lines(j, data, (size_t)n);
	}
}

/*
 * Creates a read-only (sealed) memfd with the given contents. Returns the descriptor, or -1 on
 * failure.
 */
static int create_sealed_memfd(const char *name, const void *bytes, uint32_t n)
{
	int fd = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);

	if (fd < 0)
		return -1;
	if ((n && write(fd, bytes, n) != (ssize_t)n) ||
	    fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL) <
		    0) {
		close(fd);
		return -1;
	}
	return fd;
}

/*
 * The file descriptors that are passed to the child process that runs a hook's scripts. An
 * unused descriptor is -1.
 */
struct job_fds {
	const struct rf_hooks_call *call;
	int out, status, lease, state, work;
	bool is_state_unreadable;
};

static void dup_to_fd(int fd, int at)
{
	if (fd >= 0)
		dup2(fd, at);
}

static void run_event_process(void *arg)
{
	const struct job_fds *e = arg;
	int null = open("/dev/null", O_RDONLY);
	sigset_t none;

	setpgid(0, 0);
	dup2(null, 0);
	dup2(e->out, 1);
	dup2(e->out, 2);
	/*
	 * Move the descriptors to the fixed numbers that scripts expect. They all have higher
	 * numbers at this point, so no dup2() call closes a descriptor that is still needed.
	 */
	dup_to_fd(e->lease, RF_HOOKS_LEASE_FD);
	dup_to_fd(e->state, RF_HOOKS_STATE_FD);
	dup_to_fd(e->work, RF_HOOKS_WORK_FD);
	close_range(RF_HOOKS_LEASE_FD + 1, RF_HOOKS_STATE_FD - 1, 0);
	close_range(RF_HOOKS_WORK_FD + 1, ~0u, 0);
	rf_nofile_limit_restore();
	signal(SIGTERM, SIG_DFL);
	signal(SIGINT, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
	signal(SIGXFSZ, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	rf_hooks_event_main(rf_runner.setup, e->call, e->is_state_unreadable);
}

/*
 * Moves a descriptor above the fixed numbers that scripts use. Returns the new descriptor or
 * -1.
 */
static int move_fd_up(int fd)
{
	int to = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, RF_HOOKS_STATUS_FD + 1);

	if (fd >= 0)
		close(fd);
	return to;
}

static void close_fds(const int *fd, int n)
{
	for (int i = 0; i < n; i++)
		if (fd[i] >= 0)
			close(fd[i]);
}

/*
 * Closes the job pipes that a newly forked child has inherited from the hook runner. The child
 * needs their descriptor numbers for other files.
 */
static void close_job_pipes(const struct hook_job *own)
{
	for (const struct hook_job *j = rf_runner.job; j < rf_runner.job + JOBS_MAX; j++)
		if (j->reaper || j == own)
			close_fds((int[]){j->output_fd, j->status_fd, j->lease_fd}, 3);
}

[[noreturn]] static void run_job_child(struct hook_job *own, struct job_fds *e, pid_t runner)
{
	close_job_pipes(own);
	e->out = move_fd_up(e->out);
	e->lease = move_fd_up(e->lease);
	e->state = move_fd_up(e->state);
	e->work = move_fd_up(e->work);
	dup2(e->status, RF_HOOKS_STATUS_FD);
	rf_hooks_reaper_main(runner, &own->tree, run_event_process, e);
}

/*
 * Creates the descriptors for a job's scripts and stores them in `e`. They are three pipes
 * (output, exit status and end of the lease) and two files (the volume's application state and
 * its list of unfinished work). Returns 0 or -errno.
 */
static int open_job_fds(struct hook_job *j, struct job_fds *e, const struct rf_hooks_call *call)
{
	const struct hook_volume_state *k =
		call ? &rf_runner.volume_state[call->volume % RF_VOLUMES_MAX] : NULL;
	int pipes[6] = {-1, -1, -1, -1, -1, -1};

	*e = (struct job_fds){.out = -1, .status = -1, .lease = -1, .state = -1, .work = -1};
	if (pipe2(pipes, O_CLOEXEC) < 0 || pipe2(pipes + 2, O_CLOEXEC) < 0 ||
	    pipe2(pipes + 4, O_CLOEXEC) < 0) {
		int err = errno;

		close_fds(pipes, 6);
		return -err;
	}
	j->output_fd = pipes[0];
	j->status_fd = pipes[2];
	j->lease_fd = pipes[5];
	fcntl(j->output_fd, F_SETFL, O_NONBLOCK);
	fcntl(j->status_fd, F_SETFL, O_NONBLOCK);
	*e = (struct job_fds){
		.call = call,
		.is_state_unreadable = k && k->is_unreadable,
		.out = pipes[1],
		.status = pipes[3],
		.lease = pipes[4],
		.state = k ? create_sealed_memfd("ringfence-state", k->state, k->state_bytes)
			   : -1,
		.work = k ? create_sealed_memfd("ringfence-work", k->work, k->work_bytes) : -1};
	if (k && (e->state < 0 || e->work < 0))
		/*
		 * The input files for the hook's scripts (the volume's committed state and its
		 * list of unfinished work) could not be created. Return an error, so that the
		 * scripts do not run without them.
		 */
		return -EMFILE;
	return 0;
}

static void rf_job_close(struct hook_job *j)
{
	close_fds((int[]){j->output_fd, j->status_fd, j->lease_fd}, 3);
	j->output_fd = j->status_fd = j->lease_fd = -1;
	rf_tree_destroy(&j->tree);
	rf_volume_job_end(&j->record);
}

static void signal_lease_lost(struct hook_job *j)
{
	if (j->lease_fd < 0)
		return;
	(void)!write(j->lease_fd, "", 1);
	/*
	 * Hook scripts inherit a pipe that notifies them when this node loses its lease. A
	 * script that reads the pipe then gets one byte, followed by end of file.
	 */
	close(j->lease_fd);
	j->lease_fd = -1;
}

static bool runs_under_lease(const struct rf_hooks_call *c)
{
	return !strcmp(c->event, "reconcile") || !strcmp(c->event, "promote") ||
	       !strcmp(c->event, "pre-demote");
}

static void init_job_from_call(struct hook_job *j, const struct rf_hooks_call *call)
{
	const struct rf_hooks_config *c = &rf_runner.setup->config;

	j->deadline_ns = rf_runner_deadline_ns(rf_hooks_get_timeout_ms(c, call));
	snprintf(j->from, sizeof(j->from), "health");
	if (!call)
		return;
	j->volume = call->volume;
	j->hook = call->hook;
	j->is_notification = call->is_notification;
	j->epoch = call->epoch;
	snprintf(j->from, sizeof(j->from), "%s %s", call->event, call->volume_name);
	if (!runs_under_lease(call))
		signal_lease_lost(j);
}

int rf_job_start(struct hook_job *j, const struct rf_hooks_call *call)
{
	pid_t runner = getpid(), pid = -1;
	char name[64];
	struct job_fds e;
	int err;

	memset(j, 0, sizeof(*j));
	j->output_fd = j->status_fd = j->lease_fd = -1;
	err = -open_job_fds(j, &e, call);
	if (!err) {
		snprintf(name, sizeof(name), "ringfence-hooks.%d.%d", (int)runner,
			 (int)(j - rf_runner.job));
		rf_tree_create(&j->tree, name);
		if (call && !call->is_notification && control_socket)
			rf_volume_job_begin(&j->record, control_socket, call->volume_name,
					    &j->tree);
		fflush(NULL);
		pid = rf_fork(NULL);
		if (pid == 0)
			run_job_child(j, &e, runner);
		err = errno;
	}
	close_fds((int[]){e.out, e.status, e.lease, e.state, e.work}, 5);
	if (pid < 0) {
		rf_job_close(j);
		return -err;
	}
	j->reaper = pid;
	init_job_from_call(j, call);
	return 0;
}

void rf_job_terminate(struct hook_job *j, int32_t why)
{
	if (j->kill_reason || j->is_finished)
		return;
	j->kill_reason = why;
	j->kill_ns = rf_runner_deadline_ns(rf_runner.setup->config.kill_ms);
	signal_lease_lost(j);
	rf_tree_signal(&j->tree, j->reaper, 0, SIGTERM);
}

static void rf_job_hear_keeper(struct hook_job *j)
{
	int status;

	if (j->status_fd < 0 || read(j->status_fd, &status, sizeof(status)) != sizeof(status))
		return;
	j->exited = true;
	j->status = rf_exit_code(status);
}

bool rf_job_report(struct hook_job *j, int32_t status)
{
	struct hook_reply r = {
		.kind = HOOK_DONE,
		.volume = j->volume,
		.hook = j->hook,
		.epoch = j->epoch,
		.status = status,
	};

	return j->hook == HOOK_ANSWERED || rf_runner_reply(&r);
}

bool rf_runner_report_health(bool passed)
{
	struct hook_reply r = {.kind = HOOK_HEALTH, .status = passed};

	return rf_runner_reply(&r);
}

static void enforce_job_timeouts(struct hook_job *j, bool health)
{
	uint64_t now = rf_runner_now_ns();

	if (!j->kill_reason && now >= j->deadline_ns) {
		send_job_log_line(j, true,
				  j->exited
					  ? "Timed out because background processes of the "
					    "script are still running. Sending SIGTERM to them."
					  : "Timed out. Sending SIGTERM to the script.");
		/*
		 * Report the timed-out health check as failed now, because its process might
		 * never exit.
		 */
		if (health && !rf_runner.health_reported)
			rf_runner.health_reported = rf_runner_report_health(false);
		rf_job_terminate(j, -ETIME);
	}
	if (j->kill_reason && !j->killed && now >= j->kill_ns) {
		send_job_log_line(j, true,
				  "The script did not exit after SIGTERM. Sending SIGKILL.");
		j->killed = true;
	}
	/*
	 * Repeat SIGKILL until all processes of the script have exited, because one of them may
	 * have forked in the meantime. If their supervising parent (the subreaper) has exited
	 * too, find them by their cgroup instead of by its PID.
	 */
	if (j->reaper_exited ? !rf_tree_is_empty(&j->tree) : j->killed)
		rf_tree_signal(&j->tree, j->reaper_exited ? 0 : j->reaper, 0, SIGKILL);
}

static void finish_job(struct hook_job *j, bool health)
{
	int32_t status = j->kill_reason ? j->kill_reason : j->status;

	if (!j->is_finished) {
		if (!j->reaper_exited || !rf_tree_is_empty(&j->tree))
			return;
		j->is_finished = true;
		rf_job_read_output(j);
		rf_job_line_end(j);
		rf_job_close(j);
	}
	if (health ? !rf_runner.health_reported && !rf_runner_report_health(status == 0)
		   : !rf_job_report(j, status))
		return;
	j->reaper = 0;
}

void rf_jobs_reap(void)
{
	struct signalfd_siginfo info;
	pid_t pid;

	while (read(rf_runner.signals, &info, sizeof(info)) > 0)
		;
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
		for (int i = 0; i < JOBS_MAX; i++) {
			struct hook_job *j = &rf_runner.job[i];

			if (j->reaper != pid || j->reaper_exited)
				continue;
			j->reaper_exited = true;
			rf_job_hear_keeper(j);
			if (!j->exited)
				/*
				 * The job's subreaper process was killed before it reported the
				 * exit status of the scripts.
				 */
				j->status = 128 + SIGKILL;
			j->exited = true;
		}
	}
}

void rf_jobs_supervise(void)
{
	for (int i = 0; i < JOBS_MAX; i++) {
		struct hook_job *j = &rf_runner.job[i];

		if (!j->reaper)
			continue;
		rf_job_read_output(j);
		if (!j->exited)
			rf_job_hear_keeper(j);
		if (!j->is_finished)
			enforce_job_timeouts(j, i == HEALTH_JOB);
		finish_job(j, i == HEALTH_JOB);
	}
}
