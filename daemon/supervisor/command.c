/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends the request of a generated unit to the supervisor. See command.h. */
#include <fnmatch.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-login.h>
#include <unistd.h>

#include "command.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "daemon/service/systemd_bus.h"
#include "fronts.h"
#include "ringfence/error.h"

/* systemd restarts a supervisor well within this time. */
#define CONNECT_MS 15000
#define CONNECT_RETRY_MS 100
#define USERS_POLL_MS 100

static int print_usage(void)
{
	fputs("Usage: ringfence-supervisor [up|down devices|mounts|addresses|service NAME]\n"
	      "       ringfence-supervisor refresh VOLUME\n"
	      "systemd runs this program. See ringfence-services(7).\n",
	      stderr);
	return RF_EXIT_USAGE;
}

static bool is_started_by_supervisor(const char *unit, const char *verb)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), SYNC_DIRECTORY "/%s.%s", unit, verb);
	return !access(path, F_OK);
}

static void note_restart_job(const struct rf_bus_unit *unit, void *is_restart)
{
	*(bool *)is_restart = !strcmp(unit->job, "restart");
}

static bool is_restarting(char *unit)
{
	bool is_restart = false;
	sd_bus *bus = NULL;

	if (rf_bus_connect(&bus, RF_BUS_DIRECT, TASK_BUS_TIMEOUT_MS))
		rf_bus_list_units(bus, (char *[]){unit, NULL}, false, note_restart_job,
				  &is_restart);
	rf_bus_close(&bus);
	return is_restart;
}

static void note_stopping_user(const struct rf_bus_unit *unit, void *is_stopping)
{
	*(bool *)is_stopping |= (!strcmp(unit->job, "stop") || !strcmp(unit->job, "restart")) &&
				fnmatch("ringfence-*-teardown.service", unit->name, 0);
}

/* systemd stops the units that are ordered after the target at the same time as the caller. */
static void await_users_of_target(const char *service)
{
	char target[RF_SERVICE_UNIT_BYTES], *path = NULL;
	bool is_stopping = true;

	snprintf(target, sizeof(target), "ringfence-%s.target", service);
	if (sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", target, &path) < 0)
		return;
	for (int pause_ms = 0; is_stopping; pause_ms = USERS_POLL_MS) {
		struct rf_bus_object o = {.path = path};
		char **users = NULL;

		poll(NULL, 0, pause_ms);
		is_stopping = false;
		if (rf_bus_connect(&o.bus, RF_BUS_DIRECT, TASK_BUS_TIMEOUT_MS) &&
		    (users = rf_bus_get_list(&o, "Unit.Before")))
			rf_bus_list_units(o.bus, users, false, note_stopping_user,
					  &is_stopping);
		rf_bus_free_list(users);
		rf_bus_close(&o.bus);
	}
	free(path);
}

/* Returns what the command of a generated unit requests, or 0 if it requests nothing. */
static enum rf_local_verb refine_verb(enum rf_local_verb verb, const char *word,
				      enum rf_service_level level, const char *name)
{
	char control[RF_SERVICE_UNIT_BYTES], *unit = NULL;

	if (sd_pid_get_unit(0, &unit) < 0)
		return verb;
	/* The supervisor stops the teardown unit through the control unit. */
	snprintf(control, sizeof(control), "ringfence-%s-control.service", name);
	if (is_started_by_supervisor(level == RF_LEVEL_SERVICE ? control : unit, word))
		verb = 0;
	else if (verb == RF_LOCAL_DOWN && is_restarting(unit))
		verb = RF_LOCAL_RESTART;
	free(unit);
	return verb;
}

/* Each request is idempotent, so it is repeated if the supervisor restarts. */
static void send_request(enum rf_local_verb verb, enum rf_service_level level, const char *name,
			 struct rf_local_reply *reply)
{
	for (long long until_ms = rf_boot_ms() + CONNECT_MS;; poll(NULL, 0, CONNECT_RETRY_MS)) {
		const int fd = rf_local_request_send(verb, level, name);

		if (fd >= 0) {
			while (!rf_local_request_receive(fd, -1, reply))
				;
			close(fd);
			if (reply->code != RF_EXIT_UNREACHABLE)
				return;
			until_ms = rf_boot_ms() + CONNECT_MS;
		} else if (rf_boot_ms() >= until_ms) {
			*reply = (struct rf_local_reply){.code = RF_EXIT_UNREACHABLE};
			snprintf(
				reply->text, sizeof(reply->text),
				"Failed to connect to the supervisor: %s. Run `systemctl start "
				"ringfence-supervisor`.",
				rf_error_text(-fd));
			return;
		}
	}
}

static int change_wanted_state(enum rf_local_verb verb, char *name)
{
	char *const start[] = {"ringfence", "start", "--", name, NULL};
	char *const stop[] = {"ringfence",      "stop", "--unmount", "--reason",
			      "systemctl stop", "--",   name,        NULL};

	rf_exec("ringfence", verb == RF_LOCAL_UP ? start : stop);
	fprintf(stderr, "Failed to run ringfence: %s.\n", rf_error_text(errno));
	return RF_EXIT_UNREACHABLE;
}

int command_run(int argc, char **argv)
{
	static const char *const levels[] = {"", "devices", "mounts", "addresses", "service"};
	enum rf_local_verb verb = !strcmp(*argv, "up")     ? RF_LOCAL_UP
				  : !strcmp(*argv, "down") ? RF_LOCAL_DOWN
							   : RF_LOCAL_REFRESH;
	enum rf_service_level level = RF_LEVEL_SERVICE;
	struct rf_local_reply reply;

	while (level && (argc != 3 || strcmp(argv[1], levels[level])))
		level--;
	if (verb == RF_LOCAL_REFRESH ? argc != 2 || strcmp(*argv, "refresh") : !level)
		return print_usage();
	verb = refine_verb(verb, *argv, level, argv[argc - 1]);
	if (!verb)
		return 0;
	if (verb != RF_LOCAL_UP && level == RF_LEVEL_SERVICE)
		await_users_of_target(argv[argc - 1]);
	send_request(verb, level, argv[argc - 1], &reply);
	if (!reply.code && reply.has_work && level == RF_LEVEL_SERVICE)
		return change_wanted_state(verb, argv[argc - 1]);
	if (reply.code) {
		fprintf(stderr, "%s\n", reply.text);
		sd_notifyf(0, "STATUS=%s", reply.text);
	}
	return (int)reply.code;
}
