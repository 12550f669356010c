/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The data that a volume's leader passes on to the next leader: the user's state blob and the
 * list of unfinished work. This module encodes both into one payload. The protocol core commits
 * that payload without interpreting it.
 */
#ifndef RF_DAEMON_STATE_LEADER_STATE_H
#define RF_DAEMON_STATE_LEADER_STATE_H

#include "daemon/lib/area/service_log.h"
#include "daemon/lib/area/state_payload.h"
#include "daemon/control/server.h"
#include "daemon/io/loop.h"
#include "daemon/lib/area/newest_state.h"

struct daemon;
struct rf_core_volume;
struct area_state;
struct volume_state;

struct rf_leader_state {
	/*
	 * Both buffers hold a volume's encoded application state and work list. `committed` is
	 * the version on the quorum disks, and `next` is the version that is being written.
	 */
	uint8_t *committed, *next;
	uint32_t capacity, committed_bytes, next_bytes;
	/*
	 * The epoch in which this node loaded the committed state from the quorum disks, or 0
	 * if it has not loaded the state.
	 */
	uint64_t epoch;
	int decode_error; /* The -errno from decoding `committed`, or 0 on success. */
	/* The volume's application state and work list, decoded from the `committed` buffer. */
	struct rf_blob blob;
	/*
	 * True if the volume's latest application state and work list have not yet been sent to
	 * the process that runs the hook scripts.
	 */
	bool needs_hook_update;
	/* A client's change is pending, and may still wait for a commit of the annex. */
	bool is_committing, is_queued;
	/* The service records, which may be newer than the committed annex. */
	struct rf_service_log annex;
	bool is_saving_annex;
	/* The number of annex commits that have succeeded, and that must succeed. */
	uint64_t annex_commits, annex_commits_due;
	struct rf_timer timer; /* Starts the next commit. */
	/*
	 * The reply that the client receives once its change to the application state or work
	 * list is stored on the quorum disks.
	 */
	char reply_text[24];
	/*
	 * True while the daemon sends the state that it read from disk to the waiting clients.
	 */
	bool is_replying;
	/*
	 * A client has requested this volume's state, but the read must wait for another read
	 * in the same quorum area.
	 */
	bool read_queued;
};

/* Reads the committed state from the quorum disks of an area, for one volume at a time. */
struct rf_state_reader {
	bool busy;
	/* The volume's index in the configuration and its number in the area. */
	uint32_t volume, number;
	/* Distinguishes the current read from earlier reads that complete late. */
	uint32_t read_id;
	/* Bitmaps of the disks whose read succeeded, failed, or is still outstanding. */
	uint32_t done_disks, failed_disks, busy_disks;
	struct rf_timer timer;
	/* The result of the read. `payload` has a capacity of rf_geo_payload_bytes(). */
	uint8_t *payload;
	struct rf_newest_state newest;
	struct rf_blob blob;
	int error; /* The -errno from reading or decoding the state, or 0. */
};

/* Allocate the buffers of a volume in an area with this superblock. Returns 0 or -ENOMEM. */
int rf_leader_state_open(struct volume_state *volume, const struct rf_super *super);
/*
 * Commit the annex `times` more times, and retry until the leadership ends. Returns the value
 * that `annex_commits` has afterwards.
 */
uint64_t rf_leader_state_save_annex(struct daemon *daemon, uint32_t volume, uint32_t times);
/* Return true if this node leads the volume and has loaded its state. */
bool rf_leader_state_is_loaded(const struct daemon *daemon, uint32_t volume);
/*
 * Copy the volume's committed state from the protocol core, which loaded it from the quorum
 * disks after this node won `epoch`.
 */
void rf_leader_state_load(struct daemon *daemon, uint32_t volume, uint64_t epoch);
/* Finish the pending state change with the result from the core, and reply to the client. */
void rf_leader_state_finish_commit(struct daemon *daemon, uint32_t volume, bool committed);
/*
 * Send the volume's application state and list of unfinished work to the process that runs the
 * hook scripts, unless that process already has them. Returns 0 or -errno.
 */
int rf_leader_state_sync_hooks(struct daemon *daemon, uint32_t volume);
/* Return the committed state if `view` shows this node as the leader that has loaded it, or
 * NULL. */
const struct rf_blob *rf_leader_state_get_loaded(const struct daemon *daemon, uint32_t volume,
						 const struct rf_core_volume *view);

/*
 * Start reading a volume's state from the quorum disks. The event loop calls
 * rf_control_finish_read() when the read is complete.
 */
void rf_follower_state_read(struct daemon *daemon, uint32_t volume);
/* Allocate the read buffer of an open area. Returns 0 or -ENOMEM. */
int rf_follower_state_init(struct area_state *area_state);

/*
 * These two functions are the read_state and change_state callbacks of struct rf_control_ops.
 */
uint32_t rf_leader_state_read(void *daemon, const struct rf_ctl_request *request,
			      uint32_t volume, rf_control_row_fn row, void *client,
			      char text[RF_CTL_TEXT_BYTES]);
uint32_t rf_leader_state_change(void *daemon, const struct rf_ctl_request *request,
				uint32_t volume, const void *data, size_t bytes,
				char text[RF_CTL_TEXT_BYTES]);

#endif
