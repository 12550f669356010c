/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the device-mapper operations for one gate. Only dm.c uses libdevmapper.
 * ringfence/gate.h defines the table, the messages and the status line.
 */
#ifndef RF_FENCE_FENCER_GATE_DM_H
#define RF_FENCE_FENCER_GATE_DM_H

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
	bool exists; /* A dm device with this name exists. */
	/*
	 * True if the dm UUID of the device starts with RF_GATE_UUID_PREFIX, which marks a
	 * device that ringfence created.
	 */
	bool has_gate_uuid;
	/* The device's live dm table shows that the device is a ringfence gate. */
	bool is_gate;
	/*
	 * True if the gate uses dm-flakey instead of dm-ringfence (flakey_gate.h). `state` is
	 * then derived from the dm-flakey table.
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

/*
 * Parse the KEY=VALUE fields that `dmsetup status` shows for a dm-ringfence target. Store the
 * values in `s`, which must be zeroed.
 */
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
 * Create a dm device with `table`. If `exists` is true, replace the table of the existing
 * device, which must be a closed dm-ringfence gate with no write in flight. Returns 0, or
 * -errno with a message in `err`.
 */
int rf_dm_load(const char *name, const char *uuid, const struct rf_dm_table *table, bool exists,
	       char *err, size_t err_bytes);
/*
 * These two functions replace the table of a dm device while it is in use. rf_dm_preload()
 * loads the new table as the inactive table, and rf_dm_swap_table() makes it live. The swap
 * returns 0 once all I/O through the old table has completed. It returns -ETIMEDOUT if that
 * takes longer than `limit_ms`, and the old table then stays live.
 */
int rf_dm_preload(const char *name, const struct rf_dm_table *table);
int rf_dm_swap_table(const char *name, uint32_t limit_ms);
/* Work like rf_dm_swap_table(), but let udev probe the device and keep its links. */
int rf_dm_swap_visible_table(const char *name, uint32_t limit_ms);
/*
 * Make the preloaded table of a dm-ringfence device live. Unlike rf_dm_swap_table(), this does
 * not wait for the old table's reads of a hung quorum disk.
 *
 * Instead, it polls until the device shows the initial state (RF_GATE_CLOSED) or different
 * table arguments. If both tables have the same arguments, revoke and drain the old table
 * first, so that its state differs from that of the new table.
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
 * Open a descriptor that becomes readable after any device-mapper event. Call
 * rf_dm_events_arm() again after each event.
 */
int rf_dm_events_open(int *fd);
int rf_dm_events_arm(int fd);

#endif
