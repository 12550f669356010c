/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements support.h. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/config/config.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/lib/sys/program.h"
#include "support.h"

#define PAUSE_MS 2

const char *rf_step_socket = RF_CTL_PATH, *rf_step_config = RF_CONFIG_PATH;

void step_format(char text[RF_STEP_TEXT_BYTES], const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, RF_STEP_TEXT_BYTES, format, ap);
	va_end(ap);
}

enum rf_step_result step_check_record(int rc, const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	if (!rc)
		return RF_STEP_OK;
	return step_fail(text,
			 "%s: Failed to access the records of the services in /run: %s. Check "
			 "that /run is not full.",
			 volume, rf_error_text(-rc));
}

bool step_exists(const char *path)
{
	return !faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW);
}

bool step_pause(long long until_ms)
{
	return rf_boot_ms() < until_ms && poll(NULL, 0, PAUSE_MS) <= 0;
}

/* Removes what a child must not inherit from an event loop or from a unit of systemd. */
static void reset_child_state(void)
{
	sigset_t none;

	for (int sig = 1; sig < SIGRTMIN; sig++)
		signal(sig, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	unsetenv("NOTIFY_SOCKET");
	setenv("RINGFENCE_SOCKET", rf_step_socket, 1);
	setenv("LC_ALL", "C", 1);
}

/* Returns the exit status of a child as rf_exit_code() does, or -errno. */
static int await_child(pid_t pid)
{
	int status;

	if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
		return -errno;
	return rf_exit_code(status);
}

/* Stores the last words in a file with single spaces between them, and closes the file. */
static void take_output(int fd, char *text, size_t bytes)
{
	const off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END), room = (off_t)bytes - 1;
	const ssize_t length =
		fd < 0 ? 0 : pread(fd, text, (size_t)room, size > room ? size - room : 0);
	size_t used = 0;

	for (ssize_t i = 0; i < length; i++)
		if ((unsigned char)text[i] > ' ')
			text[used++] = text[i];
		else if (used && text[used - 1] != ' ')
			text[used++] = ' ';
	text[used - (used && text[used - 1] == ' ')] = 0;
	if (fd >= 0)
		close(fd);
}

int step_run(const char *const *argv, uint32_t limit_ms, struct step_output *out)
{
	const int output = memfd_create("ringfence-output", MFD_CLOEXEC);
	const int errors = memfd_create("ringfence-errors", MFD_CLOEXEC);
	/* e2fsck and LVM handle SIGTERM at a safe point. */
	const struct rf_child child = {.death_signal = SIGTERM,
				       .fds = RF_FDS(RF_INHERIT, output, errors),
				       .closes_other_fds = true};
	const pid_t pid = output < 0 || errors < 0 ? -1 : rf_fork(&child);
	int status;

	if (!pid) {
		reset_child_state();
		rf_exec(argv[0], (char *const *)argv);
		dprintf(STDERR_FILENO, "Failed to run %s: %s.", argv[0], rf_error_text(errno));
		_exit(RF_CHILD_SETUP_FAILED);
	}
	status = pid > 0 && limit_ms ? rf_program_wait_within(pid, limit_ms) : await_child(pid);
	take_output(output, out->output, sizeof(out->output));
	take_output(errors, out->errors, sizeof(out->errors));
	if (status < 0)
		snprintf(out->errors, sizeof(out->errors), "Failed to run %.150s: %s.", argv[0],
			 rf_error_text(-status));
	return status;
}

static bool is_program_installed(const char *name)
{
	for (char *rest = strdupa(getenv("PATH") ?: RF_PROGRAM_PATH); rest;)
		if (!access(rf_record_path("%s/%s", strsep(&rest, ":"), name), X_OK))
			return true;
	return false;
}

enum rf_step_result step_need_programs(const char *const *names, char text[RF_STEP_TEXT_BYTES])
{
	for (; *names; names++)
		if (!is_program_installed(*names))
			return step_fail(text, "The program %s is missing. Install it.",
					 *names);
	return RF_STEP_OK;
}

/*
 * A blacklist leaves the output of modprobe empty, and an install command replaces its last
 * line (modprobe.d(5)). The other lines begin with "insmod" or "builtin".
 */
bool step_can_load_module(const char *name)
{
	static const char *const verbs[] = {"install ", "insmod ", "builtin "};
	const char *last = NULL;
	struct step_output out;

	step_run(STEP_ARGV("modprobe", "--show-depends", "--use-blacklist", name), 0, &out);
	for (const char *at = out.output; *at; at++)
		for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
			if (!strncmp(at, verbs[i], strlen(verbs[i])))
				last = verbs[i];
	return last && last != verbs[0];
}

/* The service would lose its storage or its addresses with this process. */
static void exempt_from_oom_killer(void)
{
	const int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)!write(fd, "-1000", 5);
	close(fd);
}

/* Forks a child that has no tie to the caller's session, working directory or descriptors. */
static pid_t fork_detached(int inherited_fd)
{
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	const struct rf_child child = {
		.fds = RF_FDS(null, null, RF_INHERIT, inherited_fd ?: null),
		.closes_other_fds = true};
	const pid_t pid = null < 0 ? -1 : rf_fork(&child);

	if (pid) {
		const int error = errno;

		close(null);
		errno = error;
		return pid;
	}
	reset_child_state();
	setsid();
	(void)!chdir("/");
	exempt_from_oom_killer();
	/* cppcheck-suppress resourceLeak ; rf_fork() has closed `null` in the child. */
	return 0;
}

int step_start_detached(const char *const *argv, const char *pid_record)
{
	pid_t pid = fork_detached(0);
	int rc;

	if (pid) {
		rc = await_child(pid);
		return rc > 0 ? -rc : rc;
	}
	rc = rf_spawn((char *const *)argv, RF_INHERIT, &pid);
	if (!rc && (rc = rf_record_write(pid_record, "%d\n", (int)pid)))
		kill(pid, SIGKILL);
	_exit(-rc);
}

/* Writes an empty string to `report` once the keeper is prepared, and otherwise a message. */
[[noreturn]] static void run_keeper(const struct step_keeper *k, int report)
{
	const int lock = open(k->lock, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	char text[RF_STEP_TEXT_BYTES] = "";

	signal(SIGPIPE, SIG_IGN);
	if (lock < 0 || fcntl(lock, F_SETLK, &(struct flock){.l_type = F_WRLCK}))
		step_format(text, "%s: Failed to lock the file: %s.", k->lock,
			    rf_error_text(errno));
	else if (k->prepare && k->prepare(k->ctx, text))
		*text = 0;
	(void)!write(report, text, strlen(text) + 1);
	close(report);
	if (!*text)
		k->serve(k->ctx);
	_exit(0);
}

/* Runs in an intermediate process, which passes the keeper's report on and exits. */
[[noreturn]] static void launch_keeper(const struct step_keeper *k,
				       char text[RF_STEP_TEXT_BYTES])
{
	int report[2];
	const pid_t pid =
		pipe2(report, O_CLOEXEC) ? -1 : rf_fork(&(struct rf_child){.name = k->name});

	if (pid < 0)
		_exit(1);
	close(report[!!pid]);
	if (!pid)
		run_keeper(k, report[1]);
	_exit(read(report[0], text, RF_STEP_TEXT_BYTES) <= 0);
}

enum rf_step_result step_start_keeper(const struct step_keeper *k,
				      char text[RF_STEP_TEXT_BYTES])
{
	char *shared;
	pid_t pid;

	if (rf_keeper_find(k->lock) > 0)
		return RF_STEP_OK;
	shared = mmap(NULL, RF_STEP_TEXT_BYTES, PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid = shared == MAP_FAILED ? -1 : fork_detached(k->fd);
	if (!pid)
		launch_keeper(k, shared);
	if (await_child(pid))
		step_format(text,
			    "Failed to start the process %s. Check the memory of this host.",
			    k->name);
	else
		step_format(text, "%s", shared);
	if (shared != MAP_FAILED)
		munmap(shared, RF_STEP_TEXT_BYTES);
	return *text ? RF_STEP_FAILED : RF_STEP_OK;
}

/* A request waits in the socket while the daemon restarts. */
enum rf_step_result step_query(unsigned verb, const char *volume, rf_ctl_row row, void *arg,
			       char text[RF_STEP_TEXT_BYTES])
{
	struct rf_ctl_request q = {.verb = (uint16_t)verb};
	const int fd = rf_ctl_connect(rf_step_socket);
	struct rf_ctl_done done = {0};
	int rc;

	snprintf(q.volume, sizeof(q.volume), "%s", volume);
	rc = fd < 0 ? fd : rf_ctl_send(fd, &q, NULL, 0);
	if (!rc)
		rc = rf_ctl_read_reply(fd, STEP_SOON_MS, row, arg, &done);
	if (fd >= 0)
		close(fd);
	if (!rc)
		return done.code ? step_fail(text, "%s", done.text) : RF_STEP_OK;
	rf_ctl_format_error(text, RF_STEP_TEXT_BYTES, rf_step_socket, rc);
	return RF_STEP_FAILED;
}

static void note_active_epoch(void *epoch, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_VOLUME && p->volume.role == RF_ROLE_ACTIVE)
		*(uint64_t *)epoch = p->volume.epoch;
}

enum rf_step_result step_check_leader(const char *volume, uint64_t *epoch,
				      char text[RF_STEP_TEXT_BYTES])
{
	*epoch = 0;
	if (step_query(RF_CTL_VOLUME, volume, note_active_epoch, epoch, text))
		return RF_STEP_FAILED;
	return *epoch ? RF_STEP_OK
		      : step_fail(text,
				  "%s: This host is not the leader. Run `ringfence status`.",
				  volume);
}
