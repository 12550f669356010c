/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence attach` and `ringfence detach`, which create and remove the gate device
 * of a volume without the daemon. Both commands run the daemon's startup checks and then
 * execute ringfence-fencer to do the work. They check no privileges themselves, because the
 * kernel does.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/area/configured.h"
#include "daemon/lib/config/fence_args.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/log/log.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/output.h"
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

static int find_gate_volume(const char *name, uint32_t *volume)
{
	int rc = hosts_load_config(&config, config_path);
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

/* Returns a number that changes when the volume's gate is created, replaced or removed. */
static ino_t identify_gate(const struct rf_config_volume *v)
{
	char path[sizeof("/dev/mapper/") + sizeof(v->gate)];
	struct stat st;

	snprintf(path, sizeof(path), "/dev/mapper/%s", v->gate);
	return stat(path, &st) ? 0 : st.st_ino;
}

/* Runs the fencer, which attaches or detaches the gate. Returns an exit code. */
static int run_gate_driver(const char *option, uint32_t volume, bool with_area)
{
	const struct rf_config_volume *v = &config.volume[volume];
	const struct rf_driver_facts *f = rf_config_find_fence(v, RF_CAP_MAPS_DEVICE);
	static struct rf_fence_args a;
	const struct host_command fencer = {(const char *const *)a.argv,
					    .timeout_ms = HOST_NO_TIMEOUT, .activity = ""};
	const ino_t before = identify_gate(v);
	struct host_output output;
	int status;

	a.count = 0;
	rf_fence_args_add(&a, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_args_add(&a, "%s", option);
	rf_fence_args_add(&a, "%s", f->name);
	if (with_area)
		rf_fence_args_add_driver(&a, &config, v, f, &area.super,
					 volumes.number[volume]);
	else
		rf_fence_args_add(&a, "name=%s", v->gate);
	for (uint32_t i = 0; !with_area && i < v->devices; i++)
		rf_fence_args_add(&a, "device=%s", rf_config_device(&config, v, i));
	status = host_run(hosts_local(), &fencer, &output);
	if (!tool.quiet && !tool.json)
		fputs(output.text, stdout);
	host_output_free(&output);
	out_note_change(identify_gate(v) != before);
	return status < HOST_NOT_FOUND
		       ? status
		       : host_report_failure(hosts_local(), status, "run the fencer");
}

static int run_attach(int argc, char **argv)
{
	uint32_t volume = 0;
	int rc = find_gate_volume(argv[0], &volume);

	(void)argc;
	if (!rc)
		rc = open_gate_area(volume);
	return rc ? rc : run_gate_driver("--attach", volume, true);
}

/* Removes as many gates as possible, and returns the exit code of the first failure. */
static int detach_all_volumes(void)
{
	unsigned retries = 0;
	int result = 0, rc;

	for (uint32_t i = 0; i < config.volumes; i++) {
		if (!rf_config_find_fence(&config.volume[i], RF_CAP_MAPS_DEVICE))
			continue;
		while ((rc = run_gate_driver("--detach", i, false)) == RF_EXIT_NO &&
		       retries++ < BUSY_RETRIES)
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
		return hosts_load_config(&config, config_path) ?: detach_all_volumes();
	rc = find_gate_volume(argv[0], &volume);
	return rc ? rc : run_gate_driver("--detach", volume, false);
}

const struct command_handler cmd_attach = {.opts = opts, .run = run_attach, .can_change = true};

const struct command_handler cmd_detach = {
	.opts = detach_opts, .run = run_detach, .can_change = true};
