/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the leader of a volume keeps for the next one: the user's blob and the list
 * of unfinished work. Here they are made into one payload for the core, which
 * commits it and knows nothing of what is in it.
 */
#ifndef RF_DAEMON_STATE_LEADER_STATE_H
#define RF_DAEMON_STATE_LEADER_STATE_H

#include "daemon/lib/area/state_payload.h"
#include "daemon/control/server.h"
#include "daemon/io/loop.h"
#include "daemon/lib/area/newest_state.h"

struct daemon;
struct area_state;

struct rf_leader_state {
	uint8_t *committed, *next; /* committed; being committed */
	uint32_t capacity, next_bytes;
	uint64_t epoch;         /* of the leadership that `committed` belongs to, 0 = none */
	int decode_error;       /* why `committed` cannot be understood, 0 = it is */
	struct rf_blob blob;    /* of `committed` */
	bool needs_hook_update; /* the hook runner has not got it yet */
	bool is_committing;
	char reply_text[24]; /* the answer once committed */
	/* what a node that does not lead read from the disks (follower_state.c) */
	uint8_t *disk_payload;
	struct rf_newest_state newest;
	struct rf_blob disk_blob;
	int disk_error;   /* 0, or why there is none */
	bool is_replying; /* it is being given to those who asked */
	bool read_queued; /* asked for while another volume is read */
};

/* Of an area: one read at a time, of one volume. */
struct rf_state_reader {
	bool busy;
	uint32_t volume, number; /* in the configuration, in the area */
	uint32_t read_id;        /* tells it from those before */
	uint32_t done_disks, failed_disks,
		busy_disks; /* disks; stuck: the kernel has a read of ours */
	struct rf_timer timer;
};

/* Allocates, for an area with so much room in a payload. 0 or -ENOMEM. */
int rf_leader_state_open(struct rf_leader_state *state, uint32_t payload_bytes);
/* The core has loaded: this node leads in this epoch. */
void rf_leader_state_load(struct daemon *daemon, uint32_t volume, uint64_t epoch);
/* The core says that the put in flight is committed, or is not. */
void rf_leader_state_finish_commit(struct daemon *daemon, uint32_t volume, bool committed);
/* Give it to the hook runner, unless it has it. 0 or -errno. */
int rf_leader_state_sync_hooks(struct daemon *daemon, uint32_t volume);
/* For the row of a volume. */
void rf_leader_state_fill_status(struct daemon *daemon, uint32_t volume,
				 struct rf_ctl_volume *row);

/* follower_state.c: reads the disks, rf_control_finish_read() follows from the loop. */
void rf_follower_state_read(struct daemon *daemon, uint32_t volume);
void rf_follower_state_init(struct area_state *area_state);

/* As in struct rf_control_ops. */
uint32_t rf_leader_state_read(void *daemon, const struct rf_ctl_request *request,
			      uint32_t volume, rf_control_row_fn row, void *client,
			      char text[RF_CTL_TEXT_BYTES]);
uint32_t rf_leader_state_change(void *daemon, const struct rf_ctl_request *request,
				uint32_t volume, const void *data, size_t bytes,
				char text[RF_CTL_TEXT_BYTES]);

#endif
