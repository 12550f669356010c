/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages one gate, which is the dm device that blocks this host's writes to a data device
 * unless the host is the leader. The fence driver `gate` and the commands `ringfence attach`
 * and `ringfence detach` use these functions.
 */
#ifndef RF_FENCE_FENCER_GATE_INSTANCE_H
#define RF_FENCE_FENCER_GATE_INSTANCE_H

#include "dm.h"
#include "inflight.h"
#include "flakey_gate.h"
#include "table.h"

/*
 * A configured gate name has at most this length, which leaves space for suffixes such as
 * "+lease".
 */
#define RF_GATE_NAME_MAX 100u

enum rf_gate_module { RF_MODULE_AUTO, RF_MODULE_RINGFENCE, RF_MODULE_FLAKEY };

struct gate {
	/* `first_name` is the name of the gate on the volume's first device. */
	const char *first_name;
	char name[RF_GATE_NAME_BYTES]; /* `name` is the name of this gate's dm device. */
	struct rf_gate_table table;
	/* True if the gate was set up from `table`, and the quorum area has not moved since. */
	bool is_table_applied;
	/* rf_gate_maintain() has failed and does nothing until this time; 0 = no failure. */
	uint64_t upkeep_retry_ms;
	struct rf_config_area disks; /* `disks` holds the paths of the quorum disks. */
	struct rf_gate_inflight inflight;
	uint8_t area_uuid[RF_UUID_BYTES];
	/*
	 * These fields hold the epoch for which the dm device allows writes, and the run of the
	 * daemon (incarnation) that requested this. `epoch` is 0 while writes are blocked.
	 */
	uint64_t epoch, incarnation;
	enum rf_gate_module module; /* `module` is the configured choice of dm target. */
	/* True if the gate uses dm-flakey, and false if it uses dm-ringfence. */
	bool is_flakey;
	struct rf_flakey_gate flakey_gate;
	int events_fd; /* This epoll descriptor combines `control_fd` and `timer_fd`. */
	int control_fd, timer_fd;
};

int rf_gate_parse_params(struct gate *g, char *const *params, char *err, size_t err_bytes);
/* Parse only the driver parameters that determine the name of the fence's dm device. */
int rf_gate_parse_name(struct gate *g, char *const *params, char *err, size_t err_bytes);

/* Set `reply` to FAILED with the message `text`. `r` is 0 or -errno. */
void rf_gate_set_error(struct rf_fence_reply *reply, int r, const char *text);
/*
 * Read the gate's status into `s` and its counters into `reply`. On failure, return false and
 * store the error in `reply`.
 */
bool rf_gate_get_status(struct gate *g, struct rf_dm_status *s, struct rf_fence_reply *reply);
/*
 * Set `reply` to BUSY, and list the mounts, stacked devices and processes that have kept the
 * fence's dm device open since an older epoch.
 */
void rf_gate_report_busy(struct gate *g, const struct rf_dm_status *s,
			 struct rf_fence_reply *reply);
/*
 * Make the fence's dm device reject new writes, and wait for the writes in flight. Return true
 * if both succeeded. `s` must hold the device's current status from rf_gate_get_status().
 */
bool rf_gate_drain(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply);
/*
 * Create the gate device if necessary, and give it a dm table that no epoch has used yet.
 * Returns false on failure.
 *
 * Pass 0 as `grant_by_ms` if the gate is to stay closed. Otherwise the gate's page cache is
 * also emptied, and `grant_by_ms` is the deadline for that (rf_fencer_now_ms()).
 */
bool rf_gate_attach(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply);
/* Work like rf_gate_attach(), but use g->table as it is and read no quorum disk. */
bool rf_gate_apply_table(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply);
/* Return true if g->table still has the right quorum area, data device and dm target. */
bool rf_gate_is_table_current(const struct gate *g);
/* Extend g->table if the data device has grown. The gate itself is not changed (upkeep.c). */
void rf_gate_update_size(struct gate *g);
/* Create, reset or grow the gate if necessary. Call this periodically (upkeep.c). */
void rf_gate_maintain(struct gate *g);

/*
 * Build the gate's dm table in g->table. `new_area` is 0 to use the current quorum area, or the
 * short ID (rf_uuid_short()) of the area to which the cluster is moving. On failure, return
 * false and store the error in `reply`.
 */
bool rf_gate_make_table(struct gate *g, uint64_t new_area, struct rf_fence_reply *reply);
/*
 * Handle the daemon's requests to switch the fence's dm device to a new quorum area.
 * RF_FENCE_PREPARE checks that the switch is possible, and RF_FENCE_MOVE performs it
 * (migrate.c).
 */
void rf_gate_prepare_migration(const struct gate *g, uint64_t new_area,
			       struct rf_fence_reply *reply);
void rf_gate_migrate(struct gate *g, uint64_t area, struct rf_fence_reply *reply);

/*
 * Create (`ringfence attach`) or remove (`ringfence detach`) the dm devices that fence a volume
 * on this host, without a daemon (attach.c).
 */
int rf_gate_attach_command(char *const *params, struct rf_fence_reply *reply);
int rf_gate_detach_command(char *const *params, struct rf_fence_reply *reply);

#endif
