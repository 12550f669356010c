/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the scripts of profiles and service files. See script.h. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/program.h"
#include "daemon/lib/sys/text.h"
#include "ringfence/error.h"
#include "script.h"

#define QUERY_TIMEOUT_MS 30000u
#define KILLED_SCRIPTS_MAX 8u
#define PRIVATE_TMPDIR "/dev/shm"
#define end_script(run, code, ...) \
	rf_errmsg((run)->message, sizeof((run)->message), code, __VA_ARGS__)

/* Stalled storage can keep a killed script in an uninterruptible sleep. 0 = a free entry. */
static pid_t killed_script[KILLED_SCRIPTS_MAX];

/* Reaps the killed scripts that have exited. Returns a free entry, or NULL. */
static pid_t *reap_killed_scripts(void)
{
	pid_t *unused = NULL;

	for (pid_t *pid = killed_script; pid < killed_script + KILLED_SCRIPTS_MAX; pid++) {
		if (*pid && waitpid(*pid, NULL, WNOHANG))
			*pid = 0;
		if (!*pid)
			unused = pid;
	}
	return unused;
}

static void export_service(const struct rf_service *s)
{
	char list[2 * RF_SERVICE_ITEMS_MAX * RF_SERVICE_PATH_BYTES] = "";

	setenv("RINGFENCE_SERVICE", s->name, 1);
	setenv("RINGFENCE_VOLUME", s->volume, 1);
	for (unsigned i = 0; i < s->addresses; i++)
		rf_append(list, sizeof(list), "%s%.*s", i ? " " : "",
			  (int)strcspn(s->address[i].text, "/"), s->address[i].text);
	setenv("RINGFENCE_ADDRESSES", list, 1);
	*list = 0;
	for (unsigned i = 0; i < s->mounts + s->binds; i++)
		rf_append(list, sizeof(list), "%s%s", i ? "\n" : "",
			  i < s->mounts ? s->mount[i].path : s->bind[i - s->mounts].path);
	setenv("RINGFENCE_MOUNTS", list, 1);
}

static void export_environment(const struct rf_script *run)
{
	char ports[RF_PROFILE_PORTS_MAX * sizeof("65535")] = "";

	clearenv();
	setenv("PATH", RF_PROGRAM_PATH, 1);
	setenv("HOME", "/root", 1);
	export_service(run->service);
	if (run->profile)
		setenv("RINGFENCE_UNIT", run->profile->unit, 1);
	if (!run->facts)
		return;
	setenv("RINGFENCE_INSTANCE", run->facts->instance, 1);
	for (unsigned i = 0; i < run->facts->ports; i++)
		rf_append(ports, sizeof(ports), "%s%u", i ? " " : "", run->facts->port[i]);
	setenv("RINGFENCE_PORTS", ports, 1);
}

/* A mount below another one would keep the volume busy, so the volume is detached first. */
static bool cover_directory(const char *path)
{
	while (!umount2(path, MNT_DETACH))
		;
	return !mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, "mode=1777") ||
	       errno == ENOENT;
}

/*
 * Gives a test the same result on all hosts, and keeps it away from the data of a running
 * server and from the local directories. The kernel deletes its temporary files and System V
 * memory.
 */
static bool hide_volume(const struct rf_service *s)
{
	bool is_hidden = !unshare(CLONE_NEWNS | CLONE_NEWIPC) &&
			 !mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) &&
			 cover_directory(PRIVATE_TMPDIR);

	for (unsigned i = 0; is_hidden && i < s->binds; i++)
		is_hidden = cover_directory(s->bind[i].path);
	for (unsigned i = 0; is_hidden && i < s->mounts; i++)
		is_hidden = cover_directory(s->mount[i].path);
	return is_hidden && !setenv("TMPDIR", PRIVATE_TMPDIR, 1);
}

[[noreturn]] static void execute_script(const struct rf_script *run, const char *text)
{
	const int oom = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	sigset_t none;

	/* The supervisor is exempt from the OOM killer, but a script must not be. */
	(void)!write(oom, "0", 1);
	setpgid(0, 0);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	signal(SIGTERM, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
	export_environment(run);
	if (!chdir("/") && (!run->hides_volume || hide_volume(run->service)) &&
	    rf_pass_script(text))
		rf_exec(*RF_SCRIPT_ARGV, RF_SCRIPT_ARGV);
	dprintf(STDERR_FILENO, "Failed to prepare the script: %s.", rf_error_text(errno));
	_exit(RF_SCRIPT_CANNOT_EXECUTE);
}

/* Appends the available output to `text`, and discards what does not fit. */
static void collect_output(struct pollfd *pipe, char text[RF_SCRIPT_OUTPUT_BYTES])
{
	char chunk[65536];
	const ssize_t bytes = pipe->revents ? read(pipe->fd, chunk, sizeof(chunk)) : -1;

	if (bytes > 0)
		rf_append(text, RF_SCRIPT_OUTPUT_BYTES, "%.*s", (int)bytes, chunk);
	else if (!bytes)
		pipe->fd = -1;
}

/* Waits for the shell, and not for the end of its output, which a daemon could keep open. */
static bool await_script(struct rf_script *run, pid_t pid, int output, int errors,
			 char error_text[RF_SCRIPT_OUTPUT_BYTES])
{
	const long long end_ms = rf_boot_ms() + run->timeout_ms;
	struct pollfd p[] = {
		{output, POLLIN, 0}, {errors, POLLIN, 0}, {pidfd_open(pid, 0), POLLIN, 0}};
	long long left_ms = run->timeout_ms;

	for (; p[2].fd >= 0 && !p[2].revents && left_ms > 0; left_ms = end_ms - rf_boot_ms()) {
		poll(p, 3, (int)left_ms);
		/* A script can write and exit after poll(2) has examined the pipes. */
		if (p[2].revents)
			poll(p, 2, 0);
		collect_output(&p[0], run->output);
		collect_output(&p[1], error_text);
	}
	if (p[2].fd >= 0)
		close(p[2].fd);
	return p[2].revents;
}

/* Joins the lines of a script's output into one sentence. */
static void set_script_message(struct rf_script *run, const char *text, int status)
{
	size_t used = 0;

	for (; *text && used < sizeof(run->message) - 2; text++)
		/* The shell begins its messages with this path, which means nothing to a user.
		 */
		if (!strncmp(text, RF_SCRIPT_PATH ": ", sizeof(RF_SCRIPT_PATH) + 1))
			text += sizeof(RF_SCRIPT_PATH);
		else if (!strchr(" \t\r\n", *text))
			run->message[used++] = *text;
		else if (used && run->message[used - 1] != ' ')
			run->message[used++] = ' ';
	used -= used && run->message[used - 1] == ' ';
	if (used && !strchr(".!?", run->message[used - 1]))
		run->message[used++] = '.';
	run->message[used] = 0;
	rf_utf8_make_printable(run->message);
	if (!used)
		end_script(run, 0, "The command has exited with status %d.", status);
}

static int finish_script(struct rf_script *run, pid_t pid, int output, int errors,
			 pid_t *killed)
{
	char error_text[RF_SCRIPT_OUTPUT_BYTES] = "";
	bool has_exited;
	int status;

	setpgid(pid, pid);
	has_exited = await_script(run, pid, output, errors, error_text);
	/* The shell is not reaped yet, so its process group cannot belong to another program.
	 */
	kill(-pid, SIGKILL);
	if (!has_exited) {
		*killed = pid;
		return end_script(run, -ETIMEDOUT, "The command has timed out after %.1f s.",
				  run->timeout_ms / 1000.0);
	}
	if (waitpid(pid, &status, 0) < 0)
		return end_script(run, -errno, "Failed to wait for the command: %s.",
				  rf_error_text(errno));
	set_script_message(run, *error_text ? error_text : run->output, rf_exit_code(status));
	return rf_exit_code(status);
}

int rf_script_run(struct rf_script *run, const char *text)
{
	int fd[] = {-1, -1, -1, -1, open("/dev/null", O_RDONLY | O_CLOEXEC)}, rc;
	pid_t *killed = reap_killed_scripts(), pid = -1;

	*run->output = 0;
	if (killed && fd[4] >= 0 && !pipe2(fd, O_CLOEXEC) && !pipe2(fd + 2, O_CLOEXEC))
		pid = rf_fork(&(struct rf_child){.death_signal = SIGKILL,
						 .fds = RF_FDS(fd[4], fd[1], fd[3]),
						 .closes_other_fds = true});
	if (!pid)
		execute_script(run, text);
	if (!killed)
		rc = end_script(run, -ETIMEDOUT,
				"%u earlier commands are blocked in the kernel.",
				KILLED_SCRIPTS_MAX);
	else if (pid < 0)
		rc = end_script(run, -errno, "Failed to start the command: %s.",
				rf_error_text(errno));
	else
		rc = finish_script(run, pid, fd[0], fd[2], killed);
	for (size_t i = 0; i < sizeof(fd) / sizeof(*fd); i++)
		if (fd[i] >= 0)
			close(fd[i]);
	return rc;
}

static bool parse_ports(struct rf_script *run, struct rf_profile_facts *facts)
{
	char *rest = run->output, *end;

	for (const char *word; (word = strsep(&rest, " \t\n"));) {
		const unsigned long port = strtoul(word, &end, 10);
		bool is_new = port && facts->ports < RF_PROFILE_PORTS_MAX;

		if (*end || port > UINT16_MAX)
			return end_script(run, false,
					  "The profile has printed the invalid port %.40s.",
					  word);
		for (unsigned i = 0; i < facts->ports; i++)
			is_new &= facts->port[i] != port;
		if (is_new)
			facts->port[facts->ports++] = (uint16_t)port;
	}
	return true;
}

bool rf_script_get_instance(struct rf_script *run, struct rf_profile_facts *facts)
{
	size_t length;

	*facts = (struct rf_profile_facts){0};
	run->facts = facts;
	if (!*run->profile->instance)
		return true;
	if (rf_script_run(run, run->profile->instance))
		return false;
	for (length = strlen(run->output); length && run->output[length - 1] == '\n';)
		length--;
	if (length >= sizeof(facts->instance))
		return end_script(run, false,
				  "The key `instance` has printed more than %zu bytes.",
				  sizeof(facts->instance) - 1);
	memcpy(facts->instance, run->output, length);
	return true;
}

bool rf_script_get_facts(struct rf_script *run, struct rf_profile_facts *facts)
{
	struct rf_profile_facts found;
	bool is_complete;

	is_complete = rf_script_get_instance(run, &found) &&
		      (!*run->profile->ports ||
		       (!rf_script_run(run, run->profile->ports) && parse_ports(run, &found)));
	if (is_complete)
		*facts = found;
	run->facts = facts;
	return is_complete;
}

int rf_profile_query(const struct rf_service *s, const struct rf_server_profile *p,
		     const char *text, char output[RF_SCRIPT_OUTPUT_BYTES],
		     char error[RF_SERVICE_ERROR_BYTES])
{
	struct rf_script run = {.service = s, .profile = p, .timeout_ms = QUERY_TIMEOUT_MS};
	struct rf_profile_facts facts;

	*output = 0;
	if (!*text)
		return 0;
	if (!rf_script_get_instance(&run, &facts) || rf_script_run(&run, text))
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EIO,
				 "The profile %s has failed to query %.100s. %s", p->name,
				 p->unit, run.message);
	strcpy(output, run.output);
	return 0;
}
