/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gate of one volume, as the driver and orders by hand find, make and drain it. */
#ifndef RF_FENCE_FENCER_GATE_INSTANCE_H
#define RF_FENCE_FENCER_GATE_INSTANCE_H

#include "dm.h"
#include "inflight.h"
#include "flakey_gate.h"
#include "table.h"

#define RF_GATE_NAME_MAX 100u /* as given: there is room for what is put behind it */

enum rf_gate_module { RF_MODULE_AUTO, RF_MODULE_RINGFENCE, RF_MODULE_FLAKEY };

struct gate {
	const char *first_name;        /* of the gate over the volume's first device */
	char name[RF_GATE_NAME_BYTES]; /* of the dm device */
	struct rf_gate_table table;
	struct rf_config_area disks; /* the paths of the quorum disks */
	struct rf_gate_inflight inflight;
	uint8_t area_uuid[RF_UUID_BYTES];
	uint64_t epoch, incarnation; /* what was granted last; 0 = nothing */
	enum rf_gate_module module;  /* as configured */
	bool is_flakey;              /* as chosen for the last instance */
	struct rf_flakey_gate flakey_gate;
	int events_fd; /* the next two in one */
	int control_fd, timer_fd;
};

int rf_gate_parse_params(struct gate *g, char *const *params, char *err, size_t err_bytes);
/* Only what is needed to find it. */
int rf_gate_parse_name(struct gate *g, char *const *params, char *err, size_t err_bytes);

/* r: 0 or -errno. The result is FAILED. */
void rf_gate_set_error(struct rf_fence_reply *reply, int r, const char *text);
/* Its status and counters; false: one cannot tell, and why is said. */
bool rf_gate_get_status(struct gate *g, struct rf_dm_status *s, struct rf_fence_reply *reply);
/* It is open since an older epoch, and who has it open. */
void rf_gate_report_busy(struct gate *g, const struct rf_dm_status *s,
			 struct rf_fence_reply *reply);
/* True when the target says drained: no write is in flight, and none will be. s: just asked. */
bool rf_gate_drain(struct gate *g, const struct rf_dm_status *s, struct rf_fence_reply *reply);
/* Provide an instance that has never been open for an epoch. If a grant follows, also ensure
 * that its page cache contains nothing from before this call. `grant_by_ms` is the time limit
 * for that step (rf_fencer_now_ms()), or 0 if no grant follows. */
bool rf_gate_attach(struct gate *g, uint64_t grant_by_ms, struct rf_fence_reply *reply);

/* Reads g->table from the area of now, or from this successor (rf_uuid_short(); 0 = none). */
bool rf_gate_make_table(struct gate *g, uint64_t new_area, struct rf_fence_reply *reply);
/* migrate.c: RF_FENCE_PREPARE and RF_FENCE_MOVE. */
void rf_gate_prepare_migration(const struct gate *g, uint64_t new_area,
			       struct rf_fence_reply *reply);
void rf_gate_migrate(struct gate *g, uint64_t area, struct rf_fence_reply *reply);

/* By hand (attach.c), as rf_driver.attach and .detach. */
int rf_gate_attach_command(char *const *params, struct rf_fence_reply *reply);
int rf_gate_detach_command(char *const *params, struct rf_fence_reply *reply);

#endif
