/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the commands that change a cluster, independently of their caller. See operation.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "daemon/lib/config/last_valid.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/sysfs.h"
#include "operation.h"
#include "ssh.h"
#include "tools/cli/output.h"

#define LOCK_PATH "/run/ringfence-operation.lock"
/* The caller's process locks the first byte. The worker inherits the lock on the second. */
#define CALLER_BYTE 0
#define WORKER_BYTE 1
#define WORKER_WAIT_MS 900000
#define POLL_MS 50
#define STEP_MS 60000

static volatile sig_atomic_t worker, is_cancelled;

static bool lock_operation_byte(int fd, int command, off_t byte)
{
	return !fcntl(fd, command,
		      &(struct flock){.l_type = F_WRLCK, .l_start = byte, .l_len = 1});
}

int operation_lock(void)
{
	struct progress progress = progress_begin(0);
	char path[PATH_MAX] = LOCK_PATH;
	static int fd; /* The locks are held until the process exits. */

	if (fd || context_get(CONTEXT_LOCKED) || geteuid())
		return 0;
	if (strcmp(tool.socket, RF_CTL_PATH))
		snprintf(path, sizeof(path), "%s.operation", tool.socket);
	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno == ENOENT
			       ? 0
			       : fail(RF_EXIT_IO, "%s: Failed to open the lock file: %m", path);
	/* The caller of a remote command may have died, so its repetition must wait for it. */
	if (!context_get(CONTEXT_REMOTE) && !lock_operation_byte(fd, F_SETLK, CALLER_BYTE))
		return fail(RF_EXIT_AGAIN, "Another ringfence command on this host is changing "
					   "the cluster. Wait until it has finished.");
	for (; !lock_operation_byte(fd, F_OFD_SETLK, WORKER_BYTE); tool_sleep_ms(POLL_MS))
		if (progress_note(&progress,
				  "an interrupted command to finish in the background") >
		    WORKER_WAIT_MS)
			return fail(RF_EXIT_AGAIN,
				    "An interrupted command still runs as the process "
				    "ringfence-op. Wait longer, or kill that process.");
	context_set(CONTEXT_LOCKED, "1");
	return 0;
}

static void on_interrupt(int number)
{
	static const char text[] =
		"\nringfence: The current change is completed or undone first. Press Ctrl-C "
		"again to leave that to the background.\n";

	is_cancelled = number;
	if (worker > 0 && !kill(worker, SIGUSR1))
		(void)!write(STDERR_FILENO, text, sizeof(text) - 1);
}

bool operation_is_cancelled(void)
{
	return is_cancelled;
}

/* Copies the worker's output until it has exited, and exits with its status. */
[[noreturn]] static void relay_worker(const int from[2])
{
	struct pollfd pipes[2] = {{from[0], POLLIN, 0}, {from[1], POLLIN, 0}};
	bool has_exited = false;
	char data[4096];
	int status = -1;

	for (bool has_data = true; has_data || !has_exited;) {
		has_exited = has_exited ||
			     waitpid(worker, &status,
				     pipes[0].fd < 0 && pipes[1].fd < 0 ? 0 : WNOHANG) > 0;
		has_data = poll(pipes, 2, has_exited ? 0 : POLL_MS) > 0;
		for (int i = 0; has_data && i < 2; i++) {
			ssize_t bytes =
				pipes[i].revents ? read(pipes[i].fd, data, sizeof(data)) : -1;

			if (!bytes)
				pipes[i].fd = -1;
			else if (bytes > 0)
				(void)!write(STDOUT_FILENO + i, data, (size_t)bytes);
		}
	}
	out_finish();
	_exit(WIFEXITED(status)
		      ? WEXITSTATUS(status)
		      : fail(RF_EXIT_AGAIN, "The process that made the change was killed. Run "
					    "the same command again to complete the change."));
}

static void log_orphan_result(int status, void *caller)
{
	if (getppid() != (pid_t)(intptr_t)caller && getpid() == -worker)
		syslog(status ? LOG_ERR : LOG_INFO,
		       "The interrupted command `ringfence %s` has %s.", tool.command,
		       status ? "failed. Run it again" : "finished");
}

static bool is_same_file(int a, int b)
{
	struct stat x, y;

	return !fstat(a, &x) && !fstat(b, &y) && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

void operation_detach(void)
{
	static const int ignored[] = {SIGHUP, SIGINT, SIGQUIT, SIGPIPE, SIGTSTP};
	const bool uses_terminal = ssh_can_prompt();
	const pid_t caller = getpid();
	int out[2], err[2];

	/* A step that a worker has started is independent of the caller already. */
	if (worker || context_get(CONTEXT_DETACHED))
		return;
	fflush(NULL);
	signal(SIGUSR1, on_interrupt);
	if (chdir("/") || pipe2(out, O_CLOEXEC) || pipe2(err, O_CLOEXEC) ||
	    (worker = rf_fork(&(struct rf_child){.name = "ringfence-op"})) < 0)
		exit(fail(RF_EXIT_AGAIN,
			  "Failed to start a child process: %m. Nothing was changed."));
	if (worker) {
		close(out[1]);
		close(err[1]);
		sigaction(SIGINT,
			  &(struct sigaction){.sa_handler = on_interrupt,
					      .sa_flags = (int)SA_RESETHAND},
			  NULL);
		relay_worker((int[]){out[0], err[0]});
	}
	worker = -getpid();
	for (size_t i = 0; i < sizeof(ignored) / sizeof(*ignored); i++)
		signal(ignored[i], SIG_IGN);
	/* On a terminal, ssh and sudo may still have to ask for a password. */
	if (!uses_terminal)
		setsid();
	/* One pipe preserves the order of the messages and the results. */
	dup2(is_same_file(STDOUT_FILENO, STDERR_FILENO) ? out[1] : err[1], STDERR_FILENO);
	dup2(out[1], STDOUT_FILENO);
	close(out[0]);
	close(err[0]);
	(void)!freopen("/dev/null", "r", stdin);
	context_set(CONTEXT_DETACHED, "1");
	on_exit(log_orphan_result, (void *)(intptr_t)caller);
	process_enter_own_scope();
}

void operation_make_absolute(const char **path)
{
	char directory[PATH_MAX], *absolute;

	if (*path && **path != '/' && strcmp(*path, "-") &&
	    getcwd(directory, sizeof(directory)) &&
	    asprintf(&absolute, "%s/%s", directory, *path) > 0)
		*path = absolute;
}

int operation_check_caller(void)
{
	const char *caller = context_get(CONTEXT_CALLER);
	static struct rf_config config;
	char err[512];

	if (!caller ||
	    rf_config_load_in_force(&config, RF_CONFIG_PATH, NULL, NULL, err, sizeof(err)) ||
	    !config.hosts || rf_config_find_host(&config, caller))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s is not a member of cluster '%s' according to %s. To clean it up, run "
		    "`ringfence remove %s --local` there.",
		    caller, config.cluster, hosts_local()->name, config.cluster);
}

void operation_store_ssh_command(const char *command, bool on_all_hosts)
{
	static struct rf_config config;
	struct host_list hosts;
	char err[512], line[1024];

	if (!command ||
	    rf_config_load_in_force(&config, RF_CONFIG_PATH, NULL, NULL, err, sizeof(err)))
		return;
	if (!hosts_ssh_option)
		note("This host adopts the cluster's ssh command `%s`. To change it, "
		     "edit " HOSTS_SSH_FILE ".",
		     command);
	snprintf(line, sizeof(line), "%s\n", command);
	hosts_list(&config, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++)
		if ((h->is_local || on_all_hosts) &&
		    host_replace_file(h, &(struct host_file){HOSTS_SSH_FILE, line, "644"},
				      STEP_MS))
			note("%s: Failed to store the value of --ssh. Repeat that option for "
			     "commands on that host.",
			     h->name);
}

/* Makes the paths in the options absolute. Returns false if the command must store nothing. */
static bool prepare_options(const struct opt *opts)
{
	bool may_store = !tool.is_dry_run;

	operation_make_absolute(&tool.socket);
	for (const struct opt *o = opts; o->name; o++) {
		struct opt_list *list = o->target;
		const char **path = o->target;

		if (o->kind == OPT_CONFIG && *path && strcmp(*path, RF_CONFIG_PATH))
			may_store = false;
		if (o->kind == OPT_PATH || o->kind == OPT_CONFIG)
			operation_make_absolute(path);
		for (unsigned i = 0; o->kind == OPT_PATHS && i < list->count; i++)
			operation_make_absolute(&list->item[i]);
	}
	return may_store;
}

int operation_run(const struct opt *opts, int (*run)(int argc, char **argv), int argc,
		  char **argv)
{
	const bool may_store = prepare_options(opts);
	int rc = run(argc, argv);
	char stored[1024] = "ssh";

	rf_sysfs_read_line(stored, sizeof(stored), HOSTS_SSH_FILE);
	if (!rc && may_store && hosts_has_logged_in && hosts_ssh_option &&
	    strcmp(stored, hosts_ssh_option))
		operation_store_ssh_command(hosts_ssh_option, true);
	return rc;
}
