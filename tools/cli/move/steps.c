/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the steps of a move on the old and on the new leader. See steps.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/sys/clock.h"
#include "steps.h"
#include "tools/cli/hosts/hosts.h"
#include "tools/cli/service/await.h"

static volatile sig_atomic_t is_interrupted, worker;

struct service_wait {
	const char *volume;
	long long until_ms;
	int rc;
};

static void await_volume_service(const struct service *s, void *ctx)
{
	struct service_wait *w = ctx;

	if (!w->rc && !strcmp(s->volume, w->volume))
		w->rc = service_await_running(s, w->until_ms);
}

int move_await_services(const char *volume, uint32_t timeout_ms)
{
	struct service_wait w = {volume, rf_boot_ms() + timeout_ms, 0};
	struct rf_ctl_volume row;

	w.rc = service_await_leader(volume, w.until_ms, &row);
	if (!w.rc && row.role != RF_ROLE_ACTIVE)
		return fail(RF_EXIT_NO,
			    "Volume %s is now led by %s instead of this host. Run `ringfence "
			    "history` to find the cause.",
			    volume, row.owner_host);
	service_for_each(await_volume_service, &w);
	return w.rc;
}

/* Starts or stops the volume's units, under both names that the hook 50-systemd uses. */
static int control_leader_units(const char *verb, const char *volume, uint32_t timeout_ms)
{
	char plain[UNIT_NAME_BYTES], escaped[UNIT_NAME_BYTES];
	const char *argv[] = {"systemctl", verb, plain, escaped, NULL};
	struct host_command command = {.argv = argv, .timeout_ms = timeout_ms};
	char *end = stpcpy(escaped, "ringfence-leader@");
	int status;

	if (!systemd_is_running())
		return 0;
	snprintf(plain, sizeof(plain), "ringfence-leader@%s.target", volume);
	for (const char *c = volume; *c; c++)
		end += sprintf(end, *c == '-' || (*c == '.' && c == volume) ? "\\x%02x" : "%c",
			       *c);
	strcpy(end, ".target");
	if (!strcmp(plain, escaped))
		argv[3] = NULL;
	status = host_run(hosts_local(), &command, NULL);
	return status ? host_report_failure(hosts_local(), status,
					    strcmp(verb, "stop") ? "start the services"
								 : "stop the services")
		      : 0;
}

/* Returns true after a signal, or if the ssh connection that reads the output has closed. */
static bool is_move_cancelled(void)
{
	struct pollfd output = {.fd = STDOUT_FILENO};

	return is_interrupted ||
	       (poll(&output, 1, 0) > 0 && output.revents & (POLLERR | POLLHUP));
}

static int stop_and_hand_over(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	struct rf_ctl_request request;
	char devices[PATH_MAX];
	int rc = control_init_request(&request, RF_CTL_HANDOVER, volume)
			 ?: control_leader_units("stop", volume, timeout_ms);

	if (rc)
		return rc;
	snprintf(devices, sizeof(devices), "/dev/ringfence/%s", volume);
	/* The services cannot restart on this host while their stop hangs, so hand over. */
	if (!access(devices, F_OK))
		note("Warning: The services of %s did not stop in time, so the next leader "
		     "must recover the filesystem. Run `ringfence status` on this host.",
		     volume);
	else if (is_move_cancelled())
		return fail(RF_EXIT_NO, "The move was interrupted before the handover.");
	request.node = node;
	request.timeout_ms = timeout_ms;
	return control_query(&request, NULL, NULL);
}

static int release_or_restart(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	struct rf_ctl_volume row;
	int rc = stop_and_hand_over(volume, node, timeout_ms);

	if (!rc)
		return 0;
	/* If the role is unknown, try the start. The units refuse to start on a standby. */
	if (!control_get_volume(volume, &row) && row.role != RF_ROLE_ACTIVE)
		return fail(rc,
			    "This host has released %s, and the next leader starts the "
			    "services. Run `ringfence status`.",
			    volume);
	if (control_leader_units("start", volume, SERVICE_START_MS) ||
	    move_await_services(volume, SERVICE_START_MS))
		return fail(rc,
			    "Volume %s was not moved, and its services failed to restart. Run "
			    "`ringfence status`.",
			    volume);
	return fail(rc, "Volume %s was not moved. Its services run on this host again.",
		    volume);
}

static void on_move_signal(int number)
{
	(void)number;
	is_interrupted = 1;
	if (worker > 0)
		kill(worker, SIGTERM);
}

/* Releases the volume in a separate session, which completes even if this command is killed. */
static int run_release_worker(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};
	sighandler_t previous[sizeof(signals) / sizeof(*signals)];
	int status = -1;

	for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++)
		previous[i] = signal(signals[i], on_move_signal);
	fflush(NULL);
	worker = fork();
	if (!worker) {
		setsid();
		prctl(PR_SET_PDEATHSIG, SIGTERM);
		_exit(release_or_restart(volume, node, timeout_ms));
	}
	if (worker < 0)
		return fail(RF_EXIT_AGAIN, "Failed to start a child process: %m.");
	waitpid(worker, &status, 0);
	for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++)
		signal(signals[i], previous[i]);
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	return fail(RF_EXIT_AGAIN,
		    "The move was killed. If this host still leads, run `systemctl start "
		    "ringfence-leader@%s.target`.",
		    volume);
}

int move_release_volume(const char *volume, uint32_t node, uint32_t timeout_ms)
{
	char path[PATH_MAX];
	int lock, rc;

	snprintf(path, sizeof(path), "%s.move-%s", tool.socket, volume);
	lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (lock < 0)
		return fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
			    "%s: Failed to create the lock file: %m. Run the command as root.",
			    path);
	if (flock(lock, LOCK_EX | LOCK_NB))
		rc = fail(RF_EXIT_AGAIN,
			  "Another command is already moving %s. Wait until it has finished.",
			  volume);
	else
		rc = run_release_worker(volume, node, timeout_ms);
	close(lock);
	return rc;
}
