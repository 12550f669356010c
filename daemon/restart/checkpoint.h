/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What outlives a daemon, in a file without a name that it shares with its stand-in: it ends
 * with the two, and no key is in it. The next daemon may be of another release. It takes only
 * a version that it knows, and says so otherwise.
 *
 * Descriptors are numbers in the table that daemon and stand-in share; -1 = none.
 */
#ifndef RF_DAEMON_RESTART_CHECKPOINT_H
#define RF_DAEMON_RESTART_CHECKPOINT_H

#include <stdatomic.h>

#include "daemon/lib/sys/helper.h"
#include "daemon/control/server.h"
#include "daemon/io/helper_client.h"
#include "restart.h"

/* Of the structs here and in core/checkpoint.h, and of what a fencer says (ringfence/fence.h).
 */
#define RF_CHECKPOINT_VERSION 1u

struct rf_saved_volume {
	uint32_t area, number;    /* index in `area`; number there */
	uint32_t leader;          /* as hooks were last told */
	bool enforced;            /* by a fencer */
	uint64_t sequence;        /* of hook events */
	uint8_t fence_digest[16]; /* digest of what its fencer was started with */
	struct rf_fencer_checkpoint fencer;
};

struct rf_daemon_checkpoint {
	uint32_t node, areas, volumes;
	int32_t hooks;          /* the runner, */
	uint32_t hooks_pending; /* the answers that it owes, */
	uint32_t hooks_version; /* and rf_hooks_version() */
	uint64_t crashed_ns;    /* the last time in this life, on the boot clock; 0 = never */
	uint64_t restart_deadline_ns; /* of a restart that is not over yet */
	uint64_t datagrams;           /* rf_aead_counter() */
	struct rf_saved_area {
		uint8_t id[RF_UUID_BYTES];
		uint64_t offset; /* two lives: the daemon may die while it writes one */
		uint32_t volumes;
		atomic_uint newest;
	} area[RF_AREAS_MAX];
	struct rf_control_checkpoint control;
	struct rf_saved_volume volume[];
};

_Static_assert(sizeof(struct rf_daemon_checkpoint) == 48 + 32 * RF_AREAS_MAX + 16 + 320 * 24 &&
		       sizeof(struct rf_saved_volume) == 320,
	       "see RF_CHECKPOINT_VERSION");

/* Between a stand-in and the next daemon, in this order. The same in every version. */
enum rf_handoff_type {
	RF_HANDOFF_OFFER = 1, /* index: RF_CHECKPOINT_VERSION; with the file */
	RF_HANDOFF_TAKE,      /* the daemon's answer; no area: nothing */
	RF_HANDOFF_FD,        /* index: what the descriptor that comes along is called there */
	RF_HANDOFF_COMPLETE,  /* only from here on may the daemon use any of it */
	RF_HANDOFF_CLOSED,    /* index: area * RF_VOLUMES_MAX + number, of one not taken */
};

struct rf_handoff {
	uint32_t type, index;
	struct rf_handoff_set {
		uint32_t areas; /* bits */
		uint32_t hooks; /* the runner, too */
		uint8_t volumes[RF_CONFIG_VOLUMES_MAX / 8];
	} taken;
};

/* What else a daemon shares with its own stand-in. */
struct rf_restart {
	struct rf_daemon_checkpoint *checkpoint;
	int checkpoint_fd;
	int listen, lock;    /* beside the control socket: for the next daemon, for the unit */
	int io_done_pipe[2]; /* a pipe that ends when the kernel is done with the daemon's I/O
			      */
	bool io_done_unreliable; /* its end says nothing: the loop could not be made to hold it
				  */
	int reexec_fd;           /* an eventfd: the process goes on as another daemon */
	bool in_place;           /* it is about to */
	int watchdog;
	struct rf_restart_disk {
		int fd;
		uint64_t offset;
	} disk[RF_AREAS_MAX][RF_DISKS_MAX];
	bool restart_expected;        /* another daemon comes when this one has ended */
	bool needs_teardown;          /* if none does, the stand-in ends what this one leaves */
	bool planned;                 /* it stepped aside */
	const char *no_resume_reason; /* why this life must not go on; NULL = it may */
	uint32_t holder_volume_count; /* leaderships that the last stand-in has yet to end */
	/* the daemon's alone */
	uint8_t holder_volumes[RF_AREAS_MAX][RF_VOLUMES_MAX / 8];
	uint32_t area_by_old_index[RF_AREAS_MAX]; /* mine, by that stand-in's index */
	struct rf_helper old_holder;              /* the connection to that stand-in */
	pid_t holder_pid;
};

/* ---- checkpoint.c ---- */

/* Of the daemon as it is configured, with nothing in it yet. NULL: errno. */
struct rf_restart *rf_checkpoint_create(const struct daemon *d);
struct rf_core_checkpoint *rf_checkpoint_current_core(const struct rf_daemon_checkpoint *k,
						      uint32_t area);
struct rf_core_checkpoint *rf_checkpoint_next_core(const struct rf_daemon_checkpoint *k,
						   uint32_t area);
struct rf_checkpoint_volume *rf_checkpoint_leadership(const struct rf_daemon_checkpoint *k,
						      uint32_t volume);
/* Calls back with the place of each descriptor that goes with what is taken; NULL: all. */
void rf_checkpoint_for_each_fd(struct rf_daemon_checkpoint *k,
			       const struct rf_handoff_set *taken,
			       void (*callback)(int32_t *fd, void *arg), void *arg);
void rf_checkpoint_digest_fence(const struct daemon *d, uint32_t volume,
				struct rf_saved_volume *v);
/* SOCKET.restart and SOCKET.lock; good until the next call. */
const char *rf_restart_path(const struct daemon *d, const char *suffix);
/* True: fd is readable, or has ended. until_ns: boot clock. */
bool rf_wait_readable(int fd, uint64_t until_ns);

/* ---- reexec.c ---- */

__attribute__((noreturn)) void rf_reexec(struct rf_restart *r, uint64_t new_area_id);

/* ---- restore.c ---- */

/* Into d->restart; nothing is taken when there is none. RF_EXIT_YES, or the exit code. */
int rf_restore_from_holder(struct daemon *d);

/* ---- in the state holder: holder.c, teardown.c ---- */

pid_t rf_holder_start(struct daemon *d); /* or -errno */
/* Ends the leaderships that were not taken. Those that are proven over are no longer `open`. */
void rf_teardown(struct daemon *d, const struct rf_handoff_set *taken, enum rf_cause cause);
/* Every gate is drained, or has a daemon again. */
void rf_teardown_disarm_watchdog(struct rf_restart *r);

#endif
