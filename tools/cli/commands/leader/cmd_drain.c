/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence drain`, which moves all volumes off a host and keeps it from taking any
 * over, and `ringfence admit`, which ends that. Both can be repeated after an interruption.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/lib/sys/drain.h"
#include "move_step.h"
#include "tools/cli/lib/hosts/operation.h"
#include "tools/cli/lib/status/handover.h"
#include "tools/cli/output.h"

#define REASON_BYTES 128u
#define FILE_TIMEOUT_MS 60000u
#define POLL_MS 50u
/* A campaign that had begun before the drain ends within this time, or is won. */
#define CAMPAIGN_MS 10000

static const char *reason = "", *config_path = RF_CONFIG_PATH;
static uint32_t timeout_ms;

static const struct opt drain_opts[] = {
	{"reason", "TEXT", "Show TEXT in the status of that host", OPT_TEXT, &reason, NULL},
	{"timeout", "TIME", "Wait at most TIME for each step of a move, as `move` does",
	 OPT_SEC, &timeout_ms, NULL},
	{"config", "FILE", "Read the list of hosts from FILE", OPT_CONFIG, &config_path, NULL},
	{HOSTS_OPT_SSH},
	{0},
};

static const struct opt admit_opts[] = {
	{"config", "FILE", "Read the list of hosts from FILE", OPT_CONFIG, &config_path, NULL},
	{HOSTS_OPT_SSH},
	{0},
};

/* Stores the host that the operand names, or this host. Returns an exit code. */
static int find_named_host(int argc, char **argv, struct host *host)
{
	static struct rf_config config;
	int rc;

	*host = *hosts_local();
	if (!argc)
		return 0;
	rc = hosts_load_config(&config, config_path);
	host->node = rc ? 0 : rf_config_find_host(&config, argv[0]);
	if (host->node)
		*host = (struct host){config.host[host->node - 1], host->node,
				      host->node == config.node};
	else if (!rc && strcmp(argv[0], host->name))
		rc = fail(RF_EXIT_NO_SUCH,
			  "%s is not in the list `hosts` of %s. Correct the name, or run the "
			  "command "
			  "on that host.",
			  argv[0], config_path);
	return rc;
}

static int run_on_other_host(const struct host *host, const char *const *argv)
{
	struct host_output output;
	const int status = host_run(
		host, &(struct host_command){.argv = argv, .timeout_ms = HOST_NO_TIMEOUT},
		&output);

	host_output_free(&output);
	return status < 0 || status >= HOST_NOT_FOUND
		       ? host_report_failure(host, status, "run the command")
		       : status;
}

/* A daemon that does not run finds the state in the file when it starts. */
static bool is_daemon_running(void)
{
	const int fd = control_connect(true);

	if (fd >= 0)
		close(fd);
	return fd != -RF_EXIT_UNREACHABLE;
}

static int notify_daemon(unsigned verb)
{
	struct rf_ctl_request request;
	const int rc = control_init_request(&request, verb, "");

	request.node = RF_CTL_DRAIN;
	return rc ?: control_query(&request, NULL, NULL);
}

static bool is_led_here(const struct status_volume *v)
{
	return !v->is_pool && v->role >= RF_ROLE_CANDIDATE && v->role <= RF_ROLE_CLOSING;
}

static int check_targets(void)
{
	struct control_status s = {0};
	int rc = control_get_status(&s);

	for (unsigned i = 0; !rc && i < s.volumes; i++) {
		struct handover_check check = {0};

		if (s.volume[i].role == RF_ROLE_ACTIVE && !s.volume[i].is_pool &&
		    (rc = handover_await_check(s.volume[i].name, &check)))
			fail(rc, "%s Nothing was changed.", check.text);
	}
	control_status_free(&s);
	return rc;
}

/* Stores a volume that this host leads or is about to lead. Its name is "" if there is none. */
static int find_led_volume(struct status_volume *led)
{
	struct control_status s = {0};
	const int rc = control_get_status(&s);

	*led = (struct status_volume){0};
	for (unsigned i = 0; !rc && i < s.volumes && led->role != RF_ROLE_ACTIVE; i++)
		if (is_led_here(&s.volume[i]))
			*led = s.volume[i];
	control_status_free(&s);
	return rc;
}

static int move_all_volumes(void)
{
	struct progress progress = progress_begin(0);
	struct status_volume v;
	int rc;

	while (!(rc = find_led_volume(&v)) && *v.name) {
		if (v.role == RF_ROLE_ACTIVE) {
			note("Moving %s.", v.name);
			rc = move_step_run(v.name, 0, timeout_ms, "drain");
			progress = progress_begin(0);
		} else if (progress_note(&progress, "the role of %s to settle", v.name) >
			   CAMPAIGN_MS + timeout_ms) {
			rc = RF_EXIT_TIMED_OUT;
		} else {
			tool_sleep_ms(POLL_MS);
		}
		if (rc)
			return fail(rc,
				    "%s takes over no more volumes, but failed to move %s "
				    "away. Run `ringfence status`, "
				    "and then repeat the command or run `ringfence admit`.",
				    hosts_local()->name, v.name);
	}
	return rc;
}

/* Without a new reason, a repeated drain keeps the file and its time. */
static int record_drain(void)
{
	char path[PATH_MAX], text[2 * REASON_BYTES], *old;
	int status = 0;

	rf_drain_get_path(path, sizeof(path), tool.socket);
	snprintf(text, sizeof(text), "%.64s%s%s\n", getenv("SUDO_USER") ?: "root",
		 *reason ? ": " : "", reason);
	old = hosts_read_file(path);
	if (!old || (*reason && strcmp(old, text)))
		status = host_replace_file(
			hosts_local(), &(struct host_file){path, text, "644"}, FILE_TIMEOUT_MS);
	free(old);
	return status ? host_report_failure(hosts_local(), status, "record the drain") : 0;
}

static int drain_this_host(void)
{
	const int rc = (is_daemon_running() ? check_targets() : 0) ?: record_drain();

	if (rc || !is_daemon_running())
		return rc;
	return notify_daemon(RF_CTL_PAUSE) ?: move_all_volumes();
}

static int run_drain(int argc, char **argv)
{
	char timeout[32];
	struct host host;
	int rc = find_named_host(argc, argv, &host);

	if (strlen(reason) >= REASON_BYTES || strpbrk(reason, "\n\r\033"))
		return fail(RF_EXIT_BAD_VALUE,
			    "--reason must be one line of less than %u bytes.", REASON_BYTES);
	/* An unmount kills every process whose working directory is on the volume. */
	operation_make_absolute(&tool.socket);
	if (!rc && chdir("/"))
		rc = fail(RF_EXIT_AGAIN, "Failed to change to the root directory: %m.");
	snprintf(timeout, sizeof(timeout), "%ums", timeout_ms);
	if (!rc)
		rc = host.is_local ? drain_this_host()
				   : run_on_other_host(&host,
						       HOST_ARGV("ringfence", "--json",
								 "--quiet", "drain", "--reason",
								 reason, "--timeout", timeout));
	if (!rc)
		note("%s is drained. It takes over no volume until `ringfence admit`, also "
		     "after a reboot.",
		     host.name);
	return rc;
}

static int admit_this_host(void)
{
	char path[PATH_MAX];
	int directory, rc;

	rf_drain_get_path(path, sizeof(path), tool.socket);
	if (!unlink(path)) {
		out_note_change(true);
		directory = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		rc = directory < 0 || fsync(directory)
			     ? fail(RF_EXIT_IO, "Failed to flush %s: %m. Repeat the command.",
				    path)
			     : 0;
		if (directory >= 0)
			close(directory);
	} else {
		rc = errno == ENOENT ? 0
				     : fail(errno == EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO,
					    "Failed to delete %s: %m.", path);
	}
	return rc || !is_daemon_running() ? rc : notify_daemon(RF_CTL_RESUME);
}

static int run_admit(int argc, char **argv)
{
	struct host host;
	int rc = find_named_host(argc, argv, &host);

	if (!rc)
		rc = host.is_local ? admit_this_host()
				   : run_on_other_host(&host, HOST_ARGV("ringfence", "--json",
									"--quiet", "admit"));
	if (!rc)
		note("%s may take over volumes again. `ringfence rebalance` spreads them now.",
		     host.name);
	return rc;
}

const struct command_handler cmd_drain = {
	.opts = drain_opts, .run = run_drain, .can_change = true};

const struct command_handler cmd_admit = {
	.opts = admit_opts, .run = run_admit, .can_change = true};
