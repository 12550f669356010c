/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which fences work for a data device, and chooses the strongest. Functions that return
 * int print any error and return an exit code. */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_FENCE_CHOICE_H
#define RF_TOOLS_CLI_LIB_CLUSTER_FENCE_CHOICE_H

#include "daemon/lib/config/config.h"
#include "tools/cli/lib/checks/array_test.h"

struct fence_facts {
	bool has_reservations;
	struct rf_array array;    /* Describes the array of the data device. */
	struct array_probe probe; /* Holds the findings about the data device. */
	char untested_reason[ARRAY_REASON_BYTES]; /* Why the array test did not run, or "". */
	bool has_gate_module;
	bool has_quorum_disk; /* True if the quorum area gets a device of its own. */
	bool is_virtual;
	bool is_pool;
	/* True if the kernel delays a write below a gate for at most inflight_ms. */
	bool is_inflight_bounded;
	uint32_t inflight_ms;
};

struct fence_choice {
	const char *list;       /* The value for `fence` in the configuration. */
	const char *protection; /* What the fence does and does not prevent, for the plan. */
	bool has_reservation, has_gate;
};

/* Returns the choice for a value of --fence, or NULL if the value is invalid. */
const struct fence_choice *fence_find_choice(const char *list);
/*
 * Returns `requested` if it works, or the strongest safe fence if `requested` is NULL.
 * Otherwise returns NULL, and sets *refusal to the cause and the advice.
 */
const struct fence_choice *fence_choose(const struct fence_facts *facts,
					const struct fence_choice *requested,
					const char **refusal);

/*
 * Tests the array and this host, and fills in all facts except has_quorum_disk and is_pool.
 * Fails if the device has reservation keys.
 */
int fence_test_device(struct fence_facts *facts, const char *device);
/*
 * Runs the array test on the empty LUN `device` with the host `second`, and updates the facts.
 * The test is skipped if that LUN comes from another product than the data device.
 */
int fence_test_array(struct fence_facts *facts, const char *device, const char *second);
/* Fails if a device has reservation keys, other than those of an interrupted array test. */
int fence_check_no_keys(const char *device);
/*
 * Checks that this host, with the ID `node`, can use the fences of a volume on one of its
 * devices. `results` is the cluster's results file of the array test, or NULL.
 */
int fence_check_on_joining_host(const struct rf_config_volume *v, const char *device,
				const struct rf_super *area, uint32_t node,
				const char *results);

#endif
