/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence attach` and `ringfence detach`, which create and remove the gate device
 * of a volume without the daemon. Both commands run the daemon's startup checks and then
 * execute ringfence-fencer to do the work. They check no privileges themselves, because the
 * kernel does.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/area/configured.h"
#include "daemon/lib/config/fence_args.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/log/log.h"
#include "tools/common/tool.h"

/* With --all, a busy gate is tried again, because udev or an exiting fencer may have it open.
 */
#define BUSY_RETRIES 5u
#define BUSY_RETRY_MS 1000u

static const char *config_path = RF_CONFIG_PATH;
static bool all_volumes;
/* These variables are static because they are too large for the stack. */
static struct rf_config config;
static struct rf_area area;
static struct rf_area_volumes volumes;

static const struct opt opts[] = {
	{"config", "FILE", "Read the node configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_TEXT, &config_path, NULL},
	{0},
};

static const struct opt detach_opts[] = {
	{"all", NULL, "Remove the gates of all configured volumes", OPT_FLAG, &all_volumes,
	 NULL},
	{"config", "FILE", "Read the node configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_TEXT, &config_path, NULL},
	{0},
};

static void on_attach_config_warning(void *arg, const char *line)
{
	(void)arg;
	note_verbose("%s", line);
}

static int load_gate_config(void)
{
	char err[512];
	int rc = rf_config_load(&config, config_path, on_attach_config_warning, NULL, err,
				sizeof(err));

	return rc ? fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err) : 0;
}

static int find_gate_volume(const char *name, uint32_t *volume)
{
	int rc = load_gate_config();
	uint32_t i;

	if (rc)
		return rc;
	i = rf_config_find_volume(&config, name);
	if (i == config.volumes)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not defined in %s.", name,
			    config_path);
	*volume = i;
	if (!rf_config_find_fence(&config.volume[i], RF_CAP_MAPS_DEVICE))
		return fail(RF_EXIT_CONFIG,
			    "Volume %s has fence = %s, so it has no gate device. This command "
			    "requires fence = gate.",
			    name, config.volume[i].fence);
	return 0;
}

static int open_gate_area(uint32_t volume)
{
	char err[512] = "";
	int rc;

	rf_log_open("", RF_LOG_WARNING);
	rc = rf_area_open_configured(&area, &volumes, &config, config.volume[volume].area, 0, 0,
				     err, sizeof(err));
	if (!rc)
		return 0;
	return fail(rc == -EBADMSG || rc == -EMEDIUMTYPE             ? RF_EXIT_BAD_DATA
		    : rc == -EACCES || rc == -EPERM                  ? RF_EXIT_PERMISSION
		    : rc == -EINVAL || rc == -ENOENT || rc == -ESRCH ? RF_EXIT_CONFIG
								     : RF_EXIT_IO,
		    "%s", err);
}

/*
 * Replaces this process with the fencer, which attaches or detaches the gate and then exits.
 * Returns an exit code only if the fencer cannot be executed.
 */
static int exec_gate_driver(const char *option, uint32_t volume, bool with_area)
{
	const struct rf_config_volume *v = &config.volume[volume];
	const struct rf_driver_facts *f = rf_config_find_fence(v, RF_CAP_MAPS_DEVICE);
	const char *path = rf_helper_path("ringfence-fencer");
	static struct rf_fence_args a;

	rf_fence_args_add(&a, "%s", path);
	rf_fence_args_add(&a, "%s", option);
	rf_fence_args_add(&a, "%s", f->name);
	if (with_area)
		rf_fence_args_add_driver(&a, &config, v, f, &area.super,
					 volumes.number[volume]);
	else
		rf_fence_args_add(&a, "name=%s", v->gate);
	for (uint32_t i = 0; !with_area && i < v->devices; i++)
		rf_fence_args_add(&a, "device=%s", rf_config_device(&config, v, i));
	if (tool.quiet && !freopen("/dev/null", "w", stdout))
		return fail(RF_EXIT_IO, "Failed to open /dev/null: %m.");
	execvp(path, a.argv);
	return fail(RF_EXIT_UNREACHABLE,
		    "Failed to execute %s: %m. Check that ringfence is completely installed.",
		    path);
}

static int run_attach(int argc, char **argv)
{
	uint32_t volume = 0;
	int rc = find_gate_volume(argv[0], &volume);

	(void)argc;
	if (!rc)
		rc = open_gate_area(volume);
	return rc ? rc : exec_gate_driver("--attach", volume, true);
}

static int detach_in_child(uint32_t volume)
{
	pid_t pid = fork();
	int status;

	if (!pid)
		_exit(exec_gate_driver("--detach", volume, false));
	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		return fail(RF_EXIT_IO, "Failed to run ringfence-fencer: %m.");
	return WIFEXITED(status) ? WEXITSTATUS(status) : RF_EXIT_IO;
}

/* Removes as many gates as possible, and returns the exit code of the first failure. */
static int detach_all_volumes(void)
{
	unsigned retries = 0;
	int result = 0, rc;

	for (uint32_t i = 0; i < config.volumes; i++) {
		if (!rf_config_find_fence(&config.volume[i], RF_CAP_MAPS_DEVICE))
			continue;
		while ((rc = detach_in_child(i)) == RF_EXIT_NO && retries++ < BUSY_RETRIES)
			tool_sleep_ms(BUSY_RETRY_MS);
		result = result ?: rc;
	}
	return result;
}

static int run_detach(int argc, char **argv)
{
	uint32_t volume = 0;
	int rc;

	if (all_volumes == (argc > 0))
		return fail(RF_EXIT_USAGE,
			    "Invalid arguments. Specify either a VOLUME or --all.");
	if (all_volumes)
		return load_gate_config() ?: detach_all_volumes();
	rc = find_gate_volume(argv[0], &volume);
	return rc ? rc : exec_gate_driver("--detach", volume, false);
}

const struct command_handler cmd_attach = {.opts = opts, .run = run_attach};

const struct command_handler cmd_detach = {.opts = detach_opts, .run = run_detach};
