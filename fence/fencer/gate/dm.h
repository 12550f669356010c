/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Talking to device-mapper about one gate. The only file that knows
 * libdevmapper is dm.c; ringfence/gate.h is what is said.
 */
#ifndef RF_FENCE_FENCER_GATE_DM_H
#define RF_FENCE_FENCER_GATE_DM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/fence.h"
#include "ringfence/gate.h"

#define RF_DM_TARGETS_MAX 2u

struct rf_dm_table {
	bool hidden; /* from all that udev would tell of its content */
	unsigned target_count;
	struct rf_dm_target {
		uint64_t sectors;
		char type[16], params[1024];
	} target[RF_DM_TARGETS_MAX];
};

struct rf_dm_status {
	bool exists;        /* a device of that name, */
	bool has_gate_uuid; /* with a UUID of ours, */
	bool is_gate;       /* and the table of a gate */
	bool is_flakey; /* there is a lease device for that name (flakey_gate.h): the state is
			 * its
			 */
	bool is_suspended;
	int open_count;
	uint32_t major, minor;
	enum rf_gate_state state;
	char close_reason[16];
	uint64_t epoch, left_ms, highest_epoch, in_flight, held, admitted, refused;
	uint64_t refused_by[RF_FENCE_REFUSED_COUNT];
};

/* The words behind the type, into what is zero. */
void rf_dm_status_parse(struct rf_dm_status *s, const char *params);
/* The kernel counts in 64 bits, a reply in 32: never 0 because it was cut. */
uint32_t rf_dm_clamp_count(uint64_t n);
/* The answer to a revoke. false: writes are in flight, as many as it says. */
bool rf_dm_parse_revoke_reply(const char *response, uint32_t *in_flight);

/* 0 also when there is no such device; -errno and a line when one cannot tell. */
int rf_dm_get_status(const char *name, struct rf_dm_status *s, char *err, size_t err_bytes);
/* Create the device, or if it `exists`, replace the table of a drained gate of the module. */
int rf_dm_load(const char *name, const char *uuid, const struct rf_dm_table *table, bool exists,
	       char *err, size_t err_bytes);
/* The same in two steps, for a hidden device that is in use. 0 of the swap: no request that the
 * old table let through is in flight. -ETIMEDOUT: some still are, and the old table stays. */
int rf_dm_preload(const char *name, const struct rf_dm_table *table);
int rf_dm_swap_table(const char *name, uint32_t limit_ms);
/* Like rf_dm_swap_table(), but for a gate of the module. Returns as soon as the new table is
 * live, even if a quorum disk still holds a read of the old table. The old gate must be
 * drained, or the arguments of the two tables must differ. */
int rf_dm_swap_gate(const char *name, uint32_t limit_ms);
/* Forgets what was preloaded. */
void rf_dm_clear_inactive_table(const char *name);
/* The live table; without targets if there is no such device. */
int rf_dm_get_table(const char *name, struct rf_dm_table *table);
void rf_dm_table_add(struct rf_dm_table *table, uint64_t sectors, const char *type,
		     const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Return true if the device only remaps requests, and so caches neither data nor metadata. */
bool rf_dm_is_stateless(const char *name);
/* False also where the kernel cannot be asked: before Linux 5.4. */
bool rf_dm_has_target(const char *type);
int rf_dm_remove(const char *name, char *err, size_t err_bytes);
/* 0 and the answer ("" if none), or -errno of the target. */
int rf_dm_send_message(const char *name, const char *message, char *response, size_t bytes);
/* Who has the device open: mounts, devices on top, processes. Cut to fit. */
void rf_dm_describe_openers(const struct rf_dm_status *s, char *text, size_t bytes);
/* Return true if the device is the backing file of a loop device. */
bool rf_dm_has_loop_device(const struct rf_dm_status *s);
/* A descriptor that polls readable after any dm event; arm it again each time. */
int rf_dm_events_open(int *fd);
int rf_dm_events_arm(int fd);

#endif
