/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the device-mapper operations for one gate. Only dm.c uses libdevmapper.
 * ringfence/gate.h defines the table, the messages and the status line.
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
	bool hidden; /* udev must not probe the content of the device. */
	unsigned target_count;
	struct rf_dm_target {
		uint64_t sectors;
		char type[16], params[1024];
	} target[RF_DM_TARGETS_MAX];
};

struct rf_dm_status {
	bool exists;        /* A dm device with this name exists. */
	bool has_gate_uuid; /* The UUID of the device has the ringfence prefix. */
	bool is_gate;       /* The live table of the device is that of a gate. */
	/*
	 * The gate is built on a dm-flakey device (flakey_gate.h), and `state` comes from the
	 * table of that device.
	 */
	bool is_flakey;
	bool is_suspended;
	int open_count;
	uint32_t major, minor;
	enum rf_gate_state state;
	char close_reason[16];
	uint64_t epoch, left_ms, highest_epoch, in_flight, held, admitted, refused;
	uint64_t refused_by[RF_FENCE_REFUSED_COUNT];
};

/* Parse the status parameters of a gate into `s`, which must be zeroed. */
void rf_dm_status_parse(struct rf_dm_status *s, const char *params);
/*
 * Convert a 64-bit kernel counter to the 32 bits of a reply. Large values saturate, so they
 * never become 0.
 */
uint32_t rf_dm_clamp_count(uint64_t n);
/*
 * Parse the response to a revoke message. Return true if the gate has drained. Otherwise store
 * the number of writes in flight.
 */
bool rf_dm_parse_revoke_reply(const char *response, uint32_t *in_flight);

/*
 * Read the status of a dm device. Returns 0, even if the device does not exist, or -errno with
 * a message in `err`.
 */
int rf_dm_get_status(const char *name, struct rf_dm_status *s, char *err, size_t err_bytes);
/*
 * Create the dm device. If it `exists`, replace the table of a drained dm-ringfence gate
 * instead. Returns 0, or -errno with a message in `err`.
 */
int rf_dm_load(const char *name, const char *uuid, const struct rf_dm_table *table, bool exists,
	       char *err, size_t err_bytes);
/*
 * Replace the table of an internal dm device that is in use. First preload the new table, then
 * swap it in. If the swap returns 0, no request of the old table is in flight. If it returns
 * -ETIMEDOUT, requests are still in flight and the old table stays live.
 */
int rf_dm_preload(const char *name, const struct rf_dm_table *table);
int rf_dm_swap_table(const char *name, uint32_t limit_ms);
/*
 * Swap the table like rf_dm_swap_table(), but for a dm-ringfence gate. Returns as soon as the
 * new table is live, even if a quorum disk still blocks a read of the old table. The old gate
 * must be drained, or the arguments of the two tables must differ.
 */
int rf_dm_swap_gate(const char *name, uint32_t limit_ms);
/* Discard the table that rf_dm_preload() loaded. */
void rf_dm_clear_inactive_table(const char *name);
/* Read the live table of a dm device. The table has no targets if the device does not exist. */
int rf_dm_get_table(const char *name, struct rf_dm_table *table);
void rf_dm_table_add(struct rf_dm_table *table, uint64_t sectors, const char *type,
		     const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Return true if the device only remaps requests, and so caches neither data nor metadata. */
bool rf_dm_is_stateless(const char *name);
/*
 * Return true if the kernel has the dm target `type`. This always returns false before Linux
 * 5.4, which lacks the ioctl.
 */
bool rf_dm_has_target(const char *type);
int rf_dm_remove(const char *name, char *err, size_t err_bytes);
/*
 * Send a message to the dm target. Returns 0 and stores the response, which may be empty, or
 * returns the target's -errno.
 */
int rf_dm_send_message(const char *name, const char *message, char *response, size_t bytes);
/*
 * List the mounts, stacked devices and processes that have the device open. The text is
 * truncated to fit.
 */
void rf_dm_describe_openers(const struct rf_dm_status *s, char *text, size_t bytes);
/* Return true if the device is the backing file of a loop device. */
bool rf_dm_has_loop_device(const struct rf_dm_status *s);
/*
 * Open a descriptor that becomes readable after any device-mapper event. Call
 * rf_dm_events_arm() again after each event.
 */
int rf_dm_events_open(int *fd);
int rf_dm_events_arm(int fd);

#endif
