/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a gate in step with its data device between the daemon's requests.
 *
 * On a standby, the gate is created or reset in advance, so that a takeover does not create a
 * device or wait for udev. On every host, the gate grows when its data device has grown.
 *
 * A read of the quorum disks can block, so they are read only on a standby, and only after the
 * data device or the quorum area has changed.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/sysmacros.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/sysfs.h"
#include "fence/fencer/driver.h"
#include "instance.h"
#include "ringfence/error.h"

/* A failed attempt to create, reset or grow a gate is repeated after this time. */
#define RETRY_MS 10000u
/* Growing a gate delays I/O and lease renewals for at most this time per dm device. */
#define SWAP_MS_MAX 2000u

/* Return the size of a block device in sectors without opening it, or 0 if it is unknown. */
static uint64_t read_device_sectors(dev_t device)
{
	uint64_t sectors = 0;
	char line[32];

	if (rf_sysfs_read_line(line, sizeof(line), "/sys/dev/block/%u:%u/size", major(device),
			       minor(device)))
		sscanf(line, "%" SCNu64, &sectors);
	return sectors;
}

void rf_gate_update_size(struct gate *g)
{
	struct rf_gate_table *t = &g->table;
	uint64_t end = t->extends_to_end ? read_device_sectors(t->device_number) : 0;

	if (end > t->offset_sectors + t->sectors)
		t->sectors = end - t->offset_sectors;
}

/* Load a longer dm-ringfence table, which continues the epoch (fence/dm/table_swap.c). */
static int grow_module_gate(struct gate *g, uint32_t limit_ms)
{
	struct rf_dm_table table;
	int r;

	if (rf_dm_send_message(g->name, RF_GATE_GROWABLE, NULL, 0))
		return -EOPNOTSUPP;
	r = rf_dm_get_table(g->name, &table);
	table.target[0].sectors = g->table.sectors;
	r = r ? r : rf_dm_preload(g->name, &table);
	return r ? r : rf_dm_swap_gate(g->name, limit_ms);
}

static bool grow_gate(struct gate *g, const struct rf_dm_status *s,
		      struct rf_fence_reply *reply)
{
	uint32_t limit_ms = g->table.lease_ms / 8;
	int r;

	limit_ms = limit_ms < SWAP_MS_MAX ? limit_ms : SWAP_MS_MAX;
	r = s->is_flakey ? rf_flakey_gate_grow(&g->flakey_gate, g->table.sectors, limit_ms)
			 : grow_module_gate(g, limit_ms);
	if (r)
		rf_reply_set_text(reply, "gate %.40s: Failed to grow the device: %s. %s",
				  g->name, rf_error_text(-r),
				  r == -EOPNOTSUPP
					  ? "Load the current version of " RF_GATE_MODULE
					  : "The fencer will try again");
	else
		fprintf(stderr,
			"ringfence-fencer: gate %s: The device has grown to %" PRIu64
			" bytes.\n",
			g->name, g->table.sectors * 512);
	return !r;
}

/* Do the work that is due. Return false, with a message in `reply`, if that work fails. */
static bool update_gate(struct gate *g, struct rf_fence_reply *reply)
{
	struct rf_dm_status s;
	bool is_too_small;

	if (!rf_gate_get_status(g, &s, reply))
		return false;
	rf_gate_update_size(g);
	is_too_small =
		s.is_gate && read_device_sectors(makedev(s.major, s.minor)) < g->table.sectors;
	if (s.is_suspended)
		return true;
	if (g->epoch)
		return !is_too_small || s.state != RF_GATE_OPEN || grow_gate(g, &s, reply);
	/* Only a request of the daemon may wait for the writes of an epoch. */
	if ((s.is_gate || s.is_flakey) && s.state != RF_GATE_CLOSED && s.state != RF_GATE_SHUT)
		return true;
	if (!rf_block_device_number(g->table.device))
		return true;
	if (!rf_gate_is_table_current(g))
		return s.open_count > 0 || rf_gate_attach(g, 0, reply);
	if (is_too_small && s.is_flakey && s.state == RF_GATE_CLOSED)
		return grow_gate(g, &s, reply);
	/* A gate that `ringfence detach` has removed stays absent until the next grant. */
	if (!s.is_gate || s.open_count > 0 || (s.state == RF_GATE_CLOSED && !is_too_small))
		return true;
	return rf_gate_apply_table(g, 0, reply);
}

void rf_gate_maintain(struct gate *g)
{
	struct rf_fence_reply reply = {0};

	if (rf_fencer_now_ms() < g->upkeep_retry_ms ||
	    (g->epoch ? rf_fencer_has_urgent_request() : rf_fencer_has_request()))
		return;
	/* `ringfence attach` and `ringfence detach` hold this lock exclusively (attach.c). */
	if (flock(g->control_fd, LOCK_SH | LOCK_NB))
		return;
	if (update_gate(g, &reply) || reply.result == RF_FENCE_BUSY) {
		g->upkeep_retry_ms = 0;
	} else {
		if (!g->upkeep_retry_ms)
			fprintf(stderr, "ringfence-fencer: %s\n", reply.text);
		g->upkeep_retry_ms = rf_fencer_now_ms() + RETRY_MS;
	}
	flock(g->control_fd, LOCK_UN);
}
