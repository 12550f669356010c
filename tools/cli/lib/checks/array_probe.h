/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the persistent reservations of a device with ringfence-fencer. */
#ifndef RF_TOOLS_CLI_LIB_CHECKS_ARRAY_PROBE_H
#define RF_TOOLS_CLI_LIB_CHECKS_ARRAY_PROBE_H

#include <signal.h>

#include "daemon/lib/array/array.h"
#include "daemon/lib/config/config.h"
#include "report.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/lib/hosts/hosts.h"

#define ARRAY_FINDINGS_MAX 24u
#define ARRAY_PATHS_MAX 64u
#define ARRAY_PATH_INACTIVE (RF_ARRAY_ACCEPTED + 1)
#define ARRAY_KEYS_MAX (4 * RF_NODES_MAX)
#define ARRAY_HOLDER_UNKNOWN UINT64_MAX

struct array_finding {
	enum doctor_verdict verdict;
	char text[384], advice[256]; /* The advice may be empty. */
};

struct array_probe {
	bool has_failed;      /* True if a finding shows that reservations are unusable. */
	bool is_incomplete;   /* True if the fencer failed. The last finding reports that. */
	bool has_abort;       /* True if PREEMPT AND ABORT was tested and works. */
	bool lacks_aptpl;     /* True if the array may lose the keys with its power. */
	bool has_wrong_state; /* True if a path showed the wrong keys or reservation. */
	enum rf_array_answer answer[RF_ARRAY_COMMANDS];
	unsigned working; /* Has bit N if command N has succeeded for a registered host. */
	unsigned paths, registrations, probed_paths;
	struct {
		char name[32];
		unsigned answer; /* The rf_array_answer to the empty write, or
				    ARRAY_PATH_INACTIVE. */
	} path[ARRAY_PATHS_MAX];
	/* The key that holds the reservation, 0 if there is none, or ARRAY_HOLDER_UNKNOWN. */
	uint64_t holder;
	unsigned keys;
	uint64_t key[ARRAY_KEYS_MAX]; /* The registered keys, without duplicates. */
	unsigned findings;
	struct array_finding finding[ARRAY_FINDINGS_MAX];
};

/* Selects a step of the array test, and the initiator that runs it. */
struct array_step {
	const struct host *host;
	const char *device, *name;
	bool is_pool;
	uint32_t test; /* The number that identifies one test. */
	unsigned path; /* The only path to use, counted from 1, or 0 for all paths. */
};

/* Runs one step and stores its findings without printing them. */
void array_probe_run_step(struct array_probe *t, const struct array_step *step);
void array_probe_add(struct array_probe *t, enum doctor_verdict verdict, const char *advice,
		     const char *format, ...) __attribute__((format(printf, 4, 5)));
/*
 * Checks without changing data that the array rejects this host on each path. An accepted empty
 * write proves a fault only if the array test has seen it rejected. Prints any problem, and
 * returns 0, RF_EXIT_UNSAFE or RF_EXIT_CANNOT_TELL.
 */
int array_probe_check_fenced(struct array_probe *t, const struct rf_array *array,
			     const char *device);
/* Blocks the signals that would interrupt a test and leave its keys on the LUN. */
void array_block_signals(sigset_t *before);
/* Runs the probe, which only reads, and stores its findings without printing them. */
void array_probe_run(struct array_probe *t, const char *device, bool is_pool);
/* Returns true if the device has the key of this node of the pool. */
bool array_probe_has_pool_key(const struct array_probe *t, const struct rf_super *pool,
			      uint32_t node);
/* Returns true if the device has a key of the volume with this number. A pool has number 0. */
bool array_probe_has_volume_key(const struct array_probe *t, const struct rf_super *area,
				uint32_t volume);

#endif
