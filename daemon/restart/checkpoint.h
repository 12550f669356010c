/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the checkpoint, which is the state that one daemon passes to the next across a
 * restart.
 *
 * - The checkpoint is a memfd. The state holder process (holder.c) keeps it while no daemon
 *   runs. If a pool has reservations, it is a file that also outlives that process
 *   (state_file.c).
 * - It contains no cluster keys.
 * - The next daemon may be of another ringfence version. It ignores a checkpoint with an
 *   unknown layout version.
 * - File descriptor numbers in it are valid in the daemon and in the state holder, which share
 *   one descriptor table. -1 means no descriptor.
 */
#ifndef RF_DAEMON_RESTART_CHECKPOINT_H
#define RF_DAEMON_RESTART_CHECKPOINT_H

#include <stdatomic.h>

#include "daemon/lib/sys/helper.h"
#include "daemon/control/server.h"
#include "daemon/io/helper_client.h"
#include "daemon/stop/stop.h"
#include "holder_life.h"
#include "restart.h"

/*
 * The layout version of the structs in this file, in core/checkpoint.h, in locks/arbiter.h and
 * in the fencer protocol (ringfence/fence.h).
 */
#define RF_CHECKPOINT_VERSION 1u

/* This sentence follows each message about volumes that a restart has released. */
#define RF_POOLS_KEPT_TEXT " Locks in a pool with reservations are not affected."

struct rf_saved_volume {
	/*
	 * `area` is the volume's quorum area, as an index into rf_daemon_checkpoint.area.
	 * `number` is the volume's number within that area.
	 */
	uint32_t area, number;
	/* The leader that was last reported to hooks, or 0 for none. */
	uint32_t leader;
	bool enforced; /* True if the volume needs a fencer process to block its writes. */
	/* Copies of the fields of struct volume_state. */
	uint8_t is_service_down; /* Is 2 if a move has stopped the services. */
	uint8_t is_service_starting, takeover_failure;
	uint64_t sequence; /* Sequence number of the volume's last hook event. */
	/* Hash of the arguments with which the volume's fencer was started. */
	uint8_t fence_digest[16];
	struct rf_fencer_checkpoint fencer;
};

/*
 * Identifies the LUNs of a kept area independently of their names. An array with one element
 * for each area forms the end of a checkpoint that has such an area.
 */
struct rf_saved_luns {
	uint32_t count;
	uint64_t device[RF_DEVICES_MAX]; /* The device numbers; 0 = the LUN was missing. */
};

struct rf_daemon_checkpoint {
	uint32_t node, areas, volumes;
	int32_t hooks;          /* Socket to the hook runner. */
	uint32_t hooks_pending; /* Number of events that the hook runner has not completed. */
	uint32_t hooks_version; /* The runner's rf_hooks_version(). */
	/*
	 * CLOCK_BOOTTIME of the daemon's last crash since this node joined the cluster, or 0 if
	 * none.
	 */
	uint64_t crashed_ns;
	/* Deadline of the restart in progress, or 0 if there is none. */
	uint64_t restart_deadline_ns;
	/* The last datagram counter used, from rf_aead_counter(). */
	uint64_t datagrams;
	struct rf_saved_area {
		uint8_t id[RF_UUID_BYTES];
		/*
		 * The byte offset, in the memory file that is saved for a daemon restart, of
		 * this quorum area's election and lease state. Two copies are stored there, so
		 * that one stays intact if the daemon dies while writing the other.
		 */
		uint64_t offset;
		uint32_t volumes;
		atomic_uint newest;
	} area[RF_AREAS_MAX];
	struct rf_control_checkpoint control;
	struct rf_saved_volume volume[];
};

static_assert(sizeof(struct rf_daemon_checkpoint) == 48 + 32 * RF_AREAS_MAX + 16 + 320 * 24 &&
		      sizeof(struct rf_saved_volume) == 320,
	      "a change of layout requires a new RF_CHECKPOINT_VERSION");

/*
 * The message types for passing the saved state (checkpoint) from the state holder process to a
 * restarted daemon. They are listed in the order in which they are sent, and must be the same
 * in all ringfence versions.
 */
enum rf_handoff_type {
	/*
	 * The process that keeps the old daemon's saved state (the state holder) sends the new
	 * daemon a memfd that contains this state. The message's `index` field carries the
	 * layout version, RF_CHECKPOINT_VERSION.
	 */
	RF_HANDOFF_OFFER = 1,
	/*
	 * The new daemon replies to the process that offered the old daemon's saved state. The
	 * reply lists the quorum areas and volumes whose state the new daemon accepts. An empty
	 * list rejects the saved state. `index` is then 1 if the new daemon will not resume any
	 * pool from the state file either.
	 */
	RF_HANDOFF_TAKE,
	/*
	 * The process that keeps the old daemon's state (the state holder) passes one of that
	 * daemon's file descriptors to the new daemon. `index` is the number under which the
	 * saved state refers to the descriptor.
	 */
	RF_HANDOFF_FD,
	/*
	 * The state holder process has passed all descriptors. The new daemon must not use them
	 * or the checkpoint before this message.
	 */
	RF_HANDOFF_COMPLETE,
	/*
	 * The state holder process reports that it has stopped all use of a volume that the new
	 * daemon did not take over. `index` is area * RF_VOLUMES_MAX + volume number.
	 */
	RF_HANDOFF_CLOSED,
};

struct rf_handoff {
	uint32_t type, index;
	struct rf_handoff_set {
		/*
		 * Bit mask of the quorum areas whose state the restarted daemon takes over from
		 * the previous daemon.
		 */
		uint32_t areas;
		/*
		 * Non-zero if the restarted daemon keeps the previous daemon's process for
		 * running hook scripts.
		 */
		uint32_t hooks;
		uint8_t volumes[RF_CONFIG_VOLUMES_MAX / 8];
	} taken;
};

/*
 * This structure is in memory that the daemon shares with the helper process that outlives it
 * during a restart (the state holder). The structure itself is not passed to the restarted
 * daemon. Only the saved state that `checkpoint` points to is passed on.
 */
struct rf_restart {
	struct rf_daemon_checkpoint *checkpoint;
	int checkpoint_fd;
	/*
	 * Descriptors of two files that are named after the control socket. `listen` is
	 * SOCKET.restart, to which the next daemon connects to receive the saved state. `lock`
	 * is SOCKET.lock, a lock file that the systemd unit checks.
	 */
	int listen, lock;
	/*
	 * A pipe that reaches end of file when the kernel has completed all I/O of the exited
	 * daemon.
	 */
	int io_done_pipe[2];
	/*
	 * True if the I/O engine could not keep io_done_pipe open until all I/O has completed.
	 * Writes may then still be in flight when the pipe reaches end of file.
	 */
	bool io_done_unreliable;
	/* An eventfd that signals that the daemon has replaced itself with execve(2). */
	int reexec_fd;
	/* True if the daemon is about to replace itself with execve(2). */
	bool in_place;
	int watchdog;
	struct rf_restart_disk {
		int fd;
		uint64_t offset;
	} disk[RF_AREAS_MAX][RF_DISKS_MAX];
	/*
	 * The socket of each fencer whose device list a reload has replaced, or -1. The next
	 * daemon does not get it, but the state holder needs it to close the volume.
	 */
	int32_t replaced_fencer[RF_CONFIG_VOLUMES_MAX];
	/* True if ringfenced is expected to be restarted after this daemon process exits. */
	bool restart_expected;
	/*
	 * True if the state holder process must block writes to this node's volumes and release
	 * them after a daemon crash, even if the daemon will not be restarted.
	 */
	bool needs_teardown;
	/* True if the daemon exited deliberately for a restart. */
	bool planned;
	bool is_published; /* The checkpoint has replaced the previous daemon's state file. */
	/*
	 * The reason why the next daemon cannot resume from the checkpoint, or NULL if it can.
	 */
	const char *no_resume_reason;
	/*
	 * The number of volumes that this daemon did not take over after a restart, and for
	 * which a helper process of the previous daemon (the state holder) is still blocking
	 * writes and stopping hooks.
	 */
	uint32_t holder_volume_count;
	/* Only the daemon uses the following fields. */
	uint8_t holder_volumes[RF_AREAS_MAX][RF_VOLUMES_MAX / 8];
	/* Maps the previous daemon's area indexes to this daemon's. */
	uint32_t area_by_old_index[RF_AREAS_MAX];
	/*
	 * The connection to the helper process that kept the previous daemon's state during the
	 * restart (the state holder).
	 */
	struct rf_helper old_holder;
	pid_t holder_pid;
	/* True if the configuration file lists LUNs of a pool that a reload must still add. */
	bool has_deferred_luns;
};

/*
 * Becomes the only daemon that may use the state file, and sets d->sessions_fd. Does nothing if
 * no area is kept. Returns RF_EXIT_YES or an exit code.
 */
int rf_state_file_lock(struct daemon *d);
/* Replaces the previous daemon's state file with this daemon's. Returns an exit code. */
int rf_state_file_publish(const struct daemon *d);
/* Notifies the kept areas when the kernel has completed all I/O of the earlier daemons. */
void rf_state_file_await_old_io(struct daemon *d);

/*
 * Creates an empty checkpoint for the daemon's configuration. Returns NULL and sets errno on
 * failure.
 */
struct rf_restart *rf_checkpoint_create(const struct daemon *d);
struct rf_core_checkpoint *rf_checkpoint_current_core(const struct rf_daemon_checkpoint *k,
						      uint32_t area);
struct rf_core_checkpoint *rf_checkpoint_next_core(const struct rf_daemon_checkpoint *k,
						   uint32_t area);
/* Returns the byte offset of a pool's locks (rf_locks_saved_bytes()) in the checkpoint. */
size_t rf_checkpoint_locks_offset(const struct rf_daemon_checkpoint *k, uint32_t area);
struct rf_checkpoint_volume *rf_checkpoint_leadership(const struct rf_daemon_checkpoint *k,
						      uint32_t volume);
/*
 * Calls `callback` for each file descriptor in the checkpoint, with a pointer to its number. If
 * `taken` is not NULL, only the quorum areas and volumes in that set are included.
 */
void rf_checkpoint_for_each_fd(struct rf_daemon_checkpoint *k,
			       const struct rf_handoff_set *taken,
			       void (*callback)(int32_t *fd, void *arg), void *arg);
/* Stores the configured LUNs of the pool `p`, and the digests of its leases' fence settings. */
void rf_checkpoint_store_luns(const struct rf_restart *r, const struct area_state *p);
struct rf_saved_luns *rf_checkpoint_luns(const struct rf_daemon_checkpoint *k, size_t bytes,
					 uint32_t area);
void rf_checkpoint_digest_fence(const struct daemon *d, uint32_t volume,
				struct rf_saved_volume *v);
/*
 * Returns the path of the control socket with "." and `suffix` appended. The string is valid
 * until the next call.
 */
const char *rf_restart_path(const struct daemon *d, const char *suffix);
/*
 * Waits until `fd` is readable or at end of file. Returns false if CLOCK_BOOTTIME reaches
 * until_ns first.
 */
bool rf_wait_readable(int fd, uint64_t until_ns);

/*
 * Restarts the daemon with execve(2). If new_area_id is not 0, the restarted daemon switches to
 * the new quorum area with that ID.
 */

[[noreturn]] void rf_reexec(struct rf_restart *r, uint64_t new_area_id);

/* Starts the state holder process. Returns its process ID or -errno. */
pid_t rf_holder_start(struct daemon *d);
/* Returns true if the host has worked in an epoch of the volume, and may still write there. */
bool rf_holder_can_stop(const struct daemon *d, uint32_t volume);
/* Runs the orderly stop of each such volume that is not in `taken`. It precedes rf_teardown().
 */
void rf_holder_stop(struct daemon *d, const struct rf_handoff_set *taken, enum rf_cause cause);
struct rf_stop_order rf_holder_describe_end(const struct daemon *d, uint32_t volume,
					    enum rf_cause cause);
/* Sends END to a client. A `deadline_ns` other than 0 announces an orderly stop. */
void rf_holder_send_end(const struct daemon *d, const struct rf_client_checkpoint *client,
			uint64_t deadline_ns);
/*
 * Cleans up after the daemon has exited. For each volume that this node led and that no
 * restarted daemon took over, it blocks writes and stops the clients and hooks. On success, it
 * records in the saved state that this node has stopped using the volume. Runs in the helper
 * process that outlives the daemon (the state holder).
 */
void rf_teardown(struct daemon *d, const struct rf_handoff_set *taken, enum rf_cause cause);
/*
 * Disarms the watchdog. Call this only if each volume is in one of these states:
 * - Its gate device rejects writes, and no write is in flight.
 * - The next daemon has taken it over.
 */
void rf_teardown_disarm_watchdog(struct rf_restart *r);

#endif
