/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence doctor --test-failover`. failover_test.c coordinates the
 * hosts, each of which runs steps and replies in JSON. Functions that return int print any
 * error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_DOCTOR_FAILOVER_H
#define RF_TOOLS_CLI_COMMANDS_DOCTOR_FAILOVER_H

#include "tools/cli/lib/checks/array_test.h"
#include "tools/cli/lib/hosts/remote.h"
#include "tools/cli/output.h"
#include "tools/common/status.h"

/* This environment variable selects a step. A step is not safe outside the test. */
#define FAILOVER_STEP_VARIABLE "RINGFENCE_FAILOVER_STEP"

/* Tests all services, or only the volume of `service` unless that is NULL. */
int failover_run_test(const struct rf_config *config, const char *service, bool yes);
/*
 * Runs a step and prints its reply, in which the key "status" holds its exit code. The steps
 * plan, verify and probe read a JSON object from standard input.
 */
int failover_run_step(const struct rf_config *config, const char *step);

/*
 * Appends a description of each device of `v` to `devices`. Returns how long a takeover waits
 * for old writes to them, in milliseconds.
 */
uint32_t failover_describe_devices(struct json_object *devices, const struct rf_config *config,
				   const struct rf_config_volume *v, uint32_t grace_ms);
/*
 * Checks that the array rejects this host, and appends each path to `paths`. Returns
 * RF_EXIT_CANNOT_TELL if the answers prove neither a rejection nor a fault.
 */
int failover_check_paths(struct json_object *paths, const struct rf_config_volume *v,
			 const char *device);

/*
 * Checks the mounts and data directories of the services of a volume on this host. On its
 * leader, adds a description of each running service to `services`.
 */
int failover_plan_services(struct json_object *services, const struct rf_config *config,
			   const struct control_status *status, const struct status_volume *v);
/* Checks where the services that an old leader has described keep their data on this host. */
int failover_verify_services(struct json_object *services);
/*
 * Connects to the addresses of such services on the leader that `request` names. Returns them
 * in the key "services" of `reply`. With "is_first", drops the ports that this host cannot
 * reach.
 */
int failover_probe_services(struct json_object *reply, struct json_object *request);

/* Combines two exit codes. A failure takes precedence over an inconclusive result. */
static inline int failover_get_worse(int a, int b)
{
	return b && (!a || a == RF_EXIT_CANNOT_TELL) ? b : a;
}

#endif
