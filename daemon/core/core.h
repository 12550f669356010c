/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the protocol core, a pure state machine that implements one node in one quorum area.
 *
 *     rf_core_step(core, event, effects)
 *
 * An event reports something that has happened, and an effect is an action that the caller must
 * perform. The core does no I/O or logging and reads no clock, so the daemon, the simulator and
 * the fuzzers can link the same objects. Each event carries the time on the boot clock, which
 * must never decrease. Random numbers come from a seeded generator, and the caller supplies all
 * memory at initialization.
 *
 * The caller must apply the effects in the order in which they are returned. Effects that
 * remove write access come first (revoke, halt), then disk I/O, then effects that grant write
 * access, and finally notifications (hook, send, decision). If an effect cannot be applied, the
 * later grants and notifications must not be applied either. node.c enforces this and reports
 * each skipped effect to the core as a failure.
 */
#ifndef RF_DAEMON_CORE_CORE_H
#define RF_DAEMON_CORE_CORE_H

#include "daemon/lib/format/obstacle.h"
#include "daemon/lib/format/change_record.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/device_numbers.h"
#include "daemon/lib/format/fence_verdict.h"
#include "checkpoint.h"
#include "policy_types.h"
#include "pool.h"
#include "ringfence/control.h"
#include "ringfence/fence.h"

struct rf_core;

/* Describes how this host's daemon ended before the current boot (node/crash_marker.h). */
enum rf_previous_boot {
	RF_BOOT_UNKNOWN = 0, /* The host has no record that survives a reboot. */
	RF_BOOT_CLEAN,       /* The daemon left the area cleanly, or never wrote to it. */
	RF_BOOT_CRASHED,     /* The daemon did not leave the area. */
};

/* The reasons why a node has not joined yet. rf_join_reason_text() describes each reason. */
enum rf_join_reason {
	RF_JOIN_FOR_DISKS = 0,
	RF_JOIN_FOR_OLD_WRITES,
	RF_JOIN_FOR_OLD_GATES,
	RF_JOIN_FOR_OLD_LEASE,
	RF_JOIN_FOR_SLOT_CHECK,
	RF_JOIN_REASONS,
};

struct rf_core_config {
	/* Superblock of the first disk. The other disks have the same settings. */
	struct rf_super super;
	uint32_t node; /* ID of this node. */
	/* Random, nonzero number that identifies this daemon run (incarnation). */
	uint64_t incarnation;
	/* Seed of the random generator, which is used for back-off and never for secrets. */
	uint64_t seed;
	/*
	 * Wall-clock time at startup. If a record on disk is unreadable, its next sequence
	 * number is derived from this time.
	 */
	uint64_t unix_ns;
	uint64_t now_ns; /* Boot clock at startup. */
	/*
	 * A daemon on this host has crashed since the last boot. The quorum disks may show this
	 * node ID as unused, but that is not reliable. The crashed daemon may have been
	 * joining, and the write that marks the ID as used may still be in flight.
	 */
	bool crashed;
	enum rf_previous_boot previous_boot;
	uint8_t boot_id[RF_UUID_BYTES];
	/* ID of a boot whose kernel has certainly ended with all its queues, or else `boot_id`.
	 */
	uint8_t dead_boot_id[RF_UUID_BYTES];
	char host[RF_HOST_BYTES];
	/* Election priority of this node. Nodes with a higher priority campaign first. */
	uint32_t priority;
	/* Bitmap of the volumes that this node may lead. The node only observes the others. */
	uint8_t candidate[RF_VOLUMES_MAX / 8];
	/* RF_FENCE_CAN_* flags of each volume's fence at startup. */
	uint32_t can[RF_VOLUMES_MAX];
	/*
	 * Highest epoch that this host has seen for each volume. The quorum disks must not be
	 * older (rule FLOOR).
	 */
	uint64_t seen_epochs[RF_VOLUMES_MAX];
	/*
	 * Longest time that a daemon restart may take before the saved state is discarded; 0 =
	 * no helper process is running to keep that state.
	 */
	uint32_t restart_ms;
	/*
	 * Saved state of the previous daemon to resume from, or NULL to join the cluster from
	 * the beginning. The memory must stay valid until the core has resumed.
	 */
	const struct rf_core_checkpoint *checkpoint;
	/*
	 * The area is a pool with a fence at the storage, and its checkpoint stays valid until
	 * the host reboots (rule RESUME_KEPT). After a restart, the caller must send
	 * RF_ADMIN_OLD_IO_DONE.
	 */
	bool is_kept;
	/*
	 * After a migration to a new quorum area, the leases from the old area that may not
	 * have expired yet.
	 */
	struct rf_old_leases old_leases;
	/* Writes to the preceding area may be in flight for this long after the start. */
	uint32_t old_writes_ms;
	/*
	 * In a pool, aligned memory of rf_core_lock_table_bytes() in which the core keeps this
	 * host's locks. It is zeroed at first, and is consistent even if the daemon is killed.
	 * With a checkpoint, it must be the memory that the previous daemon used.
	 */
	void *lock_table;
};

/* The rank that another host reports for its side (rule ONE_AREA). */
struct rf_presence {
	uint32_t node; /* The sender's ID if it names this area, otherwise 0. */
	bool yields;
	uint64_t incarnation;
	uint64_t age_ns; /* Time since that side first claimed an epoch; 0 = it has not. */
	uint32_t sender; /* The sender's ID in its own area. */
	bool has_left;   /* The event only reports that the sender has freed its slot. */
};

enum rf_event_kind {
	/* The time returned by rf_core_next_timeout_ns() has been reached. */
	RF_EV_TICK = 1,
	RF_EV_IO, /* A disk operation has completed or timed out. */
	/* The kernel has completed a disk operation that timed out earlier. */
	RF_EV_IO_LATE,
	RF_EV_MESSAGE, /* An authenticated datagram has arrived. */
	/*
	 * The fencer process has answered a request, or reports that the fence has started to
	 * block writes without being asked to.
	 */
	RF_EV_FENCE,
	RF_EV_HOOK, /* A hook has finished. */
	/*
	 * This event reports that the hooks and client programs of an ending leadership have
	 * stopped, as the core requested with RF_DO_CANCEL.
	 */
	RF_EV_WORK_STOPPED,
	/*
	 * This event delivers an administrative command (enum rf_admin), such as resign, pause
	 * or shut down.
	 */
	RF_EV_ADMIN,
	RF_EV_HEALTH, /* The health check has returned a result. */
	/* The capabilities or the availability of a volume's fence have been reported. */
	RF_EV_CAPABILITIES,
	RF_EV_LINK,       /* The host's network link has gone down or come up. */
	RF_EV_CHANGE,     /* A migration to a new quorum area is proposed or decided. */
	RF_EV_RENAME,     /* The host name of this node or of a peer has changed. */
	RF_EV_IMPAIRMENT, /* The storage paths or a health check have failed or recovered. */
	RF_EV_HISTORY,    /* The caller has read a part of a volume's history from disk. */
	RF_EV_LOCK,       /* The host requests, converts or releases a lock of its pool. */
	RF_EV_PRESENCE,   /* A host that uses a volume of this area has reported its rank. */
	RF_EV_OBSTACLE,   /* The status report of this node or of a peer has changed. */
	RF_EV_STOP,       /* The stop that RF_DO_STOP has requested continues or has ended. */
	RF_EV_PLACEMENT,  /* The services of a volume now suit a node better or worse. */
	/* The data devices of `stop.volume` have answered while a renewal is overdue. */
	RF_EV_DEVICES_WORK,
	RF_EV_LAST = RF_EV_DEVICES_WORK,
};

enum rf_admin {
	RF_ADMIN_RESIGN = 1,   /* Give up the leadership of `volume`. */
	RF_ADMIN_HANDOVER = 2, /* Hand `volume` over to `node`. */
	RF_ADMIN_PAUSE = 3,
	RF_ADMIN_RESUME = 4,
	/*
	 * Give up all volumes, mark this node's slot on the quorum disks as free, and then
	 * halt.
	 */
	RF_ADMIN_SHUTDOWN = 5,
	/*
	 * Commit `len` bytes of `data` as the state of `volume`. The core answers with
	 * RF_DECISION_STATE_COMMITTED or RF_DECISION_STATE_REFUSED.
	 */
	RF_ADMIN_STATE_PUT = 6,
	/*
	 * Set this node's election priority. This command has no node ID argument, so the
	 * event's field `node` carries the new priority instead.
	 */
	RF_ADMIN_PRIORITY = 7,
	RF_ADMIN_CHECK_AREA = 8, /* Check that each quorum disk still holds the area. */
	/* Set the handovers per hour of rule RATE_LIMIT to the value of `node`. */
	RF_ADMIN_HANDOVER_LIMIT = 9,
	/* In a pool, evict the host `node` even if it responds. */
	RF_ADMIN_EVICT = 10,
	/* In a pool, make `node` rewrite its lock record for the bucket given in `len`. */
	RF_ADMIN_REWRITE_LOCKS = 11,
	/* Take over the devices that a reload adds to `volume` (rule ADD_DEVICES). */
	RF_ADMIN_ADD_DEVICES = 12,
	/* The kernel has completed all I/O of the earlier daemons (rule RESUME_OLD_IO). */
	RF_ADMIN_OLD_IO_DONE = 13,
	/* Pause, and give up all volumes because the host shuts down. A pool ignores this. */
	RF_ADMIN_LEAVE = 14,
	/* In a pool, remove the key of the host `node` if it has left (rule EVICT_LEFT). */
	RF_ADMIN_REMOVE_KEY = 15,
	/* Act like RF_ADMIN_RESIGN, but record that the host is about to shut down. */
	RF_ADMIN_LEAVE_VOLUME = 16,
	/* `node` is the bitmap of the disks whose device header is lost (rule OVERWRITTEN). */
	RF_ADMIN_HEADERS_OVERWRITTEN = 17,
	RF_ADMIN_LAST = 17,
};

struct rf_event {
	enum rf_event_kind kind;
	/*
	 * Current boot clock. For RF_EV_IO, the clock must be read after the I/O has completed.
	 */
	uint64_t now_ns;
	uint64_t unix_ns; /* Current wall-clock time for timestamps in records; 0 = unknown. */
	union {
		struct {
			/* ID of the disk operation, as the core passed it in RF_DO_IO. */
			uint32_t op;
			/*
			 * Result of the I/O: 0, or the negative errno of the first failure.
			 * After -ETIME (timeout), the core does not access the record on that
			 * disk until RF_EV_IO_LATE reports the completion.
			 */
			int32_t status;
			/*
			 * A disk operation can be a write followed by a read. This flag is true
			 * if the write is durable, even if the read then failed.
			 */
			bool wrote;
			/*
			 * The `len` bytes that were read. They need to stay valid only during
			 * this call of rf_core_step().
			 */
			const uint8_t *data;
			size_t len;
		} io;
		struct {
			uint32_t from;
			uint64_t incarnation;
			const uint8_t *data;
			size_t len;
		} message;
		struct {
			uint32_t volume;
			/*
			 * The request (RF_FENCE_*) that the fencer has answered; 0 = the fence
			 * has started to block writes without a request.
			 */
			uint32_t verb;
			uint64_t epoch;
			/* Result of the request (enum rf_fence_result). */
			uint32_t result;
			/* With the result STALE, the fence's current epoch; 0 = unknown. */
			uint64_t ruling_epoch;
			int32_t error; /* The errno value of a failure; 0 = unknown. */
			/*
			 * This failure of an EVICT request follows the report of its timeout.
			 */
			bool is_late;
			/* This REVOKE has succeeded, but a write may remain on a device. */
			bool is_partial;
		} fence;
		struct {
			/* Volume number, and type of the hook (enum rf_hook). */
			uint32_t volume, hook;
			uint64_t epoch;
			/*
			 * Exit code of the hook; negative if the hook timed out or was not run.
			 */
			int32_t status;
		} hook;
		struct {
			uint32_t volume;
			uint64_t epoch;
		} quiet;
		struct {
			uint32_t volume;
			uint64_t epoch;
			bool is_done;
		} stop;
		struct {
			uint32_t verb, volume, node;
			const uint8_t *data;
			uint32_t len;
			/* For RF_ADMIN_STATE_PUT, a length of 0 keeps the current annex. */
			uint32_t annex_len;
			const uint8_t *annex;
		} admin;
		struct {
			bool is_healthy;
			bool lacks_link; /* The check fails because an interface has no link. */
		} health;
		struct {
			uint32_t volume, node;
			uint8_t reported; /* enum rf_obstacle plus 1; 0 = no report. */
		} obstacle;
		struct {
			uint32_t volume, node;
			uint8_t cost; /* A node with a lower cost is preferred. The default is
					 0. */
		} placement;
		struct {
			uint32_t volume;
			enum rf_impairment_kind kind;
			/* For lost paths, the core only tests whether since_ns is 0. */
			struct rf_impairment state;
		} impairment;
		struct {
			uint32_t volume;
			/*
			 * If this is not 0, all handovers before this epoch have been reported,
			 * and `handover` is unused.
			 */
			uint64_t complete_epoch;
			struct rf_past_handover handover;
		} history;
		struct {
			bool up;
		} link;
		struct {
			uint32_t node;
			/* RF_HOST_BYTES with this node's new name. Unused for a peer. */
			const char *host;
		} rename;
		struct {
			uint8_t new_area[RF_UUID_BYTES];
			/*
			 * This node's answer to the proposed migration (enum rf_consent), which
			 * it publishes in its slot on the quorum disks.
			 */
			uint8_t answer;
			/*
			 * The migration to the new quorum area is final. The node must block
			 * all further elections and lease renewals in the old area.
			 */
			bool decided;
		} change;
		struct {
			uint32_t volume, can;
			/* This node must not campaign for the volume at present. */
			bool abstains;
			/*
			 * The volume's fence or device is failing. The node publishes this as a
			 * health flag.
			 */
			bool is_failing;
			/*
			 * The fence that this node uses. The node publishes it on the quorum
			 * disks, in its slot and its Paxos ballot.
			 */
			struct rf_fence fence;
			/* This node's numbers of the data devices; NULL = unknown. */
			const struct rf_device_numbers *numbers;
			/*
			 * Longest time in seconds for which this host's kernel may delay a data
			 * write. The node publishes it so that the next leader waits long
			 * enough (rule HELD).
			 */
			uint16_t held_s;
			/* The volume's data can pass through this host's page cache. */
			bool has_cache;
		} can;
		struct rf_core_lock_request lock;
		struct rf_presence presence;
	};
};

enum rf_effect_kind {
	/*
	 * Make the fence block this node's new writes and wait for those in flight. Report the
	 * result with RF_EV_FENCE.
	 */
	RF_DO_REVOKE = 1,
	/*
	 * Stop this daemon run. The core has already requested the closing of the write gates
	 * of all volumes.
	 */
	RF_DO_HALT,
	RF_DO_IO,    /* Write to a quorum disk, read from it, or write and then read. */
	RF_DO_EVICT, /* Abort the writes of older epochs at the array or NBD server. */
	/*
	 * Make the fence allow this node's writes, or extend the deadline until which it allows
	 * them. Report the result with RF_EV_FENCE.
	 */
	RF_DO_GRANT,
	RF_DO_CONFIRM, /* Confirm the epoch to the fence. This request gets no reply. */
	RF_DO_LOCK,    /* Report the result of a lock request. */
	/* Stop all work under this leadership. Report completion with RF_EV_WORK_STOPPED. */
	RF_DO_CANCEL,
	/*
	 * Stop the programs and write the caches back, while the gate stays open. Report the
	 * progress and the end with RF_EV_STOP. RF_DO_CANCEL aborts the stop.
	 */
	RF_DO_STOP,
	RF_DO_HOOK, /* Run the hooks of one type. Report the result with RF_EV_HOOK. */
	RF_DO_SEND, /* Send a datagram. */
	/* Prepare the datagram that notifies the other nodes if this daemon exits. */
	RF_DO_EXIT_MESSAGE,
	/*
	 * Flush the page cache and report the result with RF_EV_FENCE. A request with a
	 * deadline schedules the flush for that time and gets no reply.
	 */
	RF_DO_FLUSH,
	/*
	 * Report a protocol event from decision.def, such as a won election, to the log and to
	 * event subscribers.
	 */
	RF_DO_DECISION,
	RF_DO_LAST = RF_DO_DECISION,
};

enum rf_hook {
	/*
	 * The reconcile hook is the recovery script that a new leader runs before it becomes
	 * active. If the hook fails, the node gives up the leadership.
	 */
	RF_HOOK_RECONCILE = 1,
	RF_HOOK_PROMOTE = 2,
	RF_HOOK_DEMOTE = 3,
	RF_HOOK_LOST = 4,
	RF_HOOK_LAST = 4,
};

enum rf_exit_message { RF_EXIT_MESSAGE_DIED, RF_EXIT_MESSAGE_RESTARTING, RF_EXIT_MESSAGES };

struct rf_effect {
	enum rf_effect_kind kind;
	union {
		struct {
			/* ID that identifies the operation in RF_EV_IO and RF_EV_IO_LATE. */
			uint32_t op;
			uint32_t disk;
			/*
			 * Offsets are relative to the start of the quorum area. Lengths are
			 * multiples of the sector size, and a length of 0 omits the write or
			 * the read. The write must be durable before the read is submitted.
			 */
			uint64_t write_offset, read_offset;
			uint32_t write_len, read_len;
			/*
			 * The first data_len bytes of the write, valid until the next call of
			 * rf_core_step(). The caller pads them with zeros to write_len.
			 */
			const uint8_t *data;
			uint32_t data_len;
			/*
			 * If the I/O has not completed by this time, report RF_EV_IO with
			 * -ETIME.
			 */
			uint64_t deadline_ns;
		} io;
		struct {
			uint32_t volume;
			uint64_t epoch;
			union {
				uint64_t incarnation, flags, grace_ns;
			};
			union {
				uint64_t deadline_ns, evidence, read_ns;
			};
			/*
			 * The request answers RF_ADMIN_ADD_DEVICES, and needs no RF_EV_FENCE.
			 */
			bool is_for_added_devices;
		} fence; /* Arguments of a request to the fence (ringfence/fence.h). */
		struct {
			uint32_t volume;
			uint64_t epoch;
		} cancel;
		struct rf_stop_request {
			uint32_t volume, cause;
			uint64_t epoch;
		} stop;
		struct {
			uint32_t volume, hook;
			uint64_t epoch, prev_epoch, deadline_ns;
			uint32_t prev_owner, cause;
		} hook;
		struct {
			uint32_t to; /* ID of the receiving node; 0 = all nodes. */
			/* The encoded message, valid until the next call of rf_core_step(). */
			const uint8_t *data;
			size_t len;
			enum rf_exit_message exit_message;
		} send; /* Arguments of RF_DO_SEND and RF_DO_EXIT_MESSAGE. */
		struct {
			uint32_t reason; /* Why the node halted (RF_CAUSE_*). */
		} halt;
		struct rf_decision {
			uint32_t code; /* Type of the log event (enum rf_decision_code). */
			/*
			 * Volume number, or RF_NO_VOLUME for a decision about the node or area.
			 */
			uint32_t volume;
			/* ID of the node that the log event concerns; 0 = none. */
			uint32_t node;
			uint64_t epoch;
			/*
			 * Values of two additional log fields. decision.def defines their keys
			 * for each type of log event.
			 */
			uint64_t a, b;
			/*
			 * The caller must act on this decision, so the core never drops it.
			 * Other decisions may be dropped and serve only logs and statistics.
			 */
			bool needs_action;
		} decision;
		struct rf_core_lock_reply lock;
	};
};

#define RF_NO_VOLUME 0xffffffffu

/* decision.def defines the name, log level and fields of each decision. */
enum rf_decision_code {
#define RF_DECISION(code, name, level, a, b, words) RF_DECISION_##code,
#include "decision.def"
#undef RF_DECISION
	RF_DECISION_COUNT
};

struct rf_effects {
	uint32_t count;
	/* Array supplied by the caller, with rf_core_effects_max() elements. */
	struct rf_effect *effect;
	/*
	 * Number of the volume that rf_core_step() has processed, or RF_NO_VOLUME if any volume
	 * may have changed.
	 */
	uint32_t volume;
};

/*
 * These functions return the memory size of a core in bytes, and the maximum number of actions
 * (effects) that one call of rf_core_step() can return.
 */
size_t rf_core_bytes(const struct rf_core_config *config);
uint32_t rf_core_effects_max(const struct rf_core_config *config);

/*
 * Return the size in bytes of the largest quorum disk read that rf_core_step() can request. The
 * largest write is one copy of a volume's application state, whose size is rf_geo_half_bytes().
 */
size_t rf_core_io_max(const struct rf_core_config *config);

/*
 * Initialize a core in `memory`, which must hold rf_core_bytes() bytes and be aligned for any
 * type. The function asserts that the timings and IDs in `config` are valid.
 */
struct rf_core *rf_core_init(void *memory, const struct rf_core_config *config);

/*
 * Process one event and store the resulting effects in `effects`. The core ignores unknown
 * operation IDs, stale replies and invalid messages, and reports a decision for a rejected
 * message. It asserts only that the event kind is valid and that the time has not decreased.
 */
void rf_core_step(struct rf_core *core, const struct rf_event *event,
		  struct rf_effects *effects);

/*
 * Return the latest time at which the core needs RF_EV_TICK. The result is never 0, but may be
 * in the past.
 */
uint64_t rf_core_next_timeout_ns(const struct rf_core *core);

/*
 * Store the core's state in `checkpoint`, which must hold rf_core_checkpoint_bytes() bytes.
 * Returns false and stores nothing if the node has not yet joined or resumed.
 */
bool rf_core_checkpoint(const struct rf_core *core, struct rf_core_checkpoint *checkpoint);

/* The rest of this header gives status, metrics and tests a read-only view of the core. */

struct rf_core_self {
	bool joined, halted, paused;
	/*
	 * A new quorum area replaces this area, so elections and lease renewals are blocked
	 * here.
	 */
	bool frozen;
	/*
	 * After a migration to a new quorum area, this flag is true while writes to the
	 * previous quorum area may still be in flight.
	 */
	bool waits_for_old_area;
	/*
	 * `incarnation` is the random ID of this daemon run, and `generation` counts the node's
	 * joins. `seq` is the sequence number of the node's newest disk heartbeat. `durable` is
	 * the newest such number that has reached a majority of the quorum disks.
	 */
	uint64_t incarnation, generation, seq, durable;
	uint32_t health, disks, disks_good, write_us, read_us, worst_us;
	/* Bitmap of the failing or rolled-back disks. Bit 0 is the first disk. */
	uint32_t disks_bad;
	/* Bitmaps of the bad disks that no longer hold the area, or that were rolled back. */
	uint32_t disks_overwritten, disks_rolled_back;
	/* Bitmap of the disks on which a write of the previous daemon may be in flight. */
	uint8_t disks_pending;
	int write_error[RF_DISKS_MAX]; /* The errno of the last write to each disk, or 0. */
	uint32_t unshared_node; /* A running node that uses other quorum disks; 0 = none. */
	/* A host on other disks has reported its rank, and this node ranks behind that host. */
	bool has_rival, yields;
	bool has_rival_locks; /* Such a host may hold locks of this pool. */
	uint64_t age_ns;      /* This node's own value for struct rf_presence. */
	uint64_t clock_ns;    /* The clock in this node's heartbeats, as of the last event. */
	/*
	 * While the node is joining, the time at which all of its remaining waits will have
	 * ended; 0 = the node is waiting for I/O.
	 */
	uint64_t join_until_ns;
	enum rf_join_reason join_reason; /* Reason for the current wait. */
	/* The maintenance request, valid if RF_HEALTH_MAINTENANCE is set. */
	const struct rf_maintenance *maintenance;
};

struct rf_core_volume {
	enum rf_role role;
	/* Highest known epoch, and the ID of the daemon run (incarnation) that owns it. */
	uint64_t epoch, owner_incarnation;
	/*
	 * The last epoch that this node won, or 0. It is lower than `epoch` once another node
	 * has taken over, which can happen while this node is still closing.
	 */
	uint64_t own_epoch;
	/* The epoch that the host may store to detect a later rollback (rule FLOOR_PROVEN). */
	uint64_t proven_epoch;
	uint32_t owner;
	bool has_leader, suspected, unreadable;
	/*
	 * The leadership is ending, and waits only for the fence to confirm that this node's
	 * in-flight writes to the volume have completed.
	 */
	bool undrained;
	/* The leadership is ending, and waits only for writes to the quorum disks. */
	bool unwritten;
	uint64_t lease_ns; /* Deadline of this node's lease; 0 = no lease. */
	int64_t margin_min_ns;
	uint64_t silent_since_ns;
	uint64_t since_unix_ns;
	/* The epoch before this node's newest leadership, and its owner; 0 = none. */
	uint64_t prev_epoch;
	uint32_t prev_owner;
	uint32_t cause, excluded_by, can;
	/* The fence that the leader uses. All zero if this node leads or there is no leader. */
	struct rf_fence leader_fence;
	/* The leader has published that its fence grants it write access for `epoch`. */
	bool is_leader_open;
	struct rf_number_conflict number_conflict; /* See rule DEVICE_NUMBERS. */
	/* All epochs below this one are known to be fenced (rule LOCK_FENCED). */
	uint64_t fenced_below;
	bool is_removing_key; /* This node is applying rule EVICT_LEFT to the lease. */
	/* While the leader stops its programs, why it gives the volume up; otherwise 0. */
	uint32_t stop_cause;
	/* While the leadership is ending, the ID of the handover target; 0 = none. */
	uint32_t handed_to;
	/* The node delays its next campaign because its fence or reconcile hook failed. */
	bool backs_off;
	const uint8_t *reported; /* For each node ID, the value of the last RF_EV_OBSTACLE. */
	const uint8_t *cost;     /* For each node ID, the value of the last RF_EV_PLACEMENT. */
	bool has_no_device, has_no_fence; /* RF_IMPAIRED_DEVICE and RF_IMPAIRED_FENCE. */
	bool has_no_disks;                /* RF_IMPAIRED_DISKS is present. */
	/* Why this leader keeps the volume, and the impairment to which that applies. */
	enum rf_policy_verdict verdict;
	enum rf_impairment_kind impairment;
	/*
	 * Size and content of the application data that the leader stores on the quorum disks.
	 * Both are valid once the new leader has loaded the data and starts its recovery script
	 * (the reconcile hook). After a failed commit, this is the data that the leader tried
	 * to write.
	 */
	uint32_t state_bytes, annex_bytes;
	const uint8_t *state, *annex;
};

struct rf_core_peer {
	/* State of the node's slot (RF_SLOT_*); 0 = never read, 1 = unreadable. */
	uint32_t state;
	uint32_t health, priority, rtt_us;
	uint64_t incarnation, seq;
	/* Times of the node's last network heartbeat and last slot update; 0 = never. */
	uint64_t net_ns, disk_ns;
	/* This run of the daemon has accepted a network heartbeat of that incarnation. */
	bool has_sent_heartbeat;
	uint64_t clock_ns; /* The clock in that heartbeat, or the current one of this node. */
	/* The node has stopped sending heartbeats without leaving cleanly. */
	bool lost;
	/*
	 * The incarnation whose heartbeat the disks have contradicted (rule NOT_SHARED), or 0.
	 */
	uint64_t unshared_incarnation;
	/*
	 * Bitmaps of the volumes that the node may write to, and of the nodes whose heartbeats
	 * it receives. Both point into the core's memory.
	 */
	const uint8_t *gate_open;
	const uint8_t *hears;
	/* The kind of fence that the node declares for each volume. */
	const struct rf_fence_kinds *fenced;
	const char *host;
};

/*
 * The reasons why a volume has no leader, from this node's point of view (wait_reason.c).
 * Details are in the fields of struct rf_core_wait.
 */
enum rf_wait_reason {
	/* The volume has a leader, or this node does not know why it has none. */
	RF_WAIT_NOTHING = 0,
	/*
	 * This node was stopped by a request (`ringfence fence`). The field `node` is the ID of
	 * the sender, or 0 for the command-line tool.
	 */
	RF_WAIT_STOPPED,
	RF_WAIT_LEAVING,
	RF_WAIT_PAUSED,    /* An administrator has paused this node. */
	RF_WAIT_UNHEALTHY, /* This node's health check is failing. */
	/* This node's configuration or fence does not allow it to lead the volume. */
	RF_WAIT_ABSTAINS,
	RF_WAIT_ROLLBACK, /* The quorum disks were rolled back. */
	/* One of the volume's election records on the quorum disks is unreadable. */
	RF_WAIT_DAMAGED,
	RF_WAIT_LAST_EPOCH, /* The epoch has reached the maximum that a record can store. */
	/*
	 * Maintenance mode reserves the leadership of the volume for `node` until `until_ns`.
	 */
	RF_WAIT_MAINTENANCE,
	/* This node gave up the volume and lets other nodes campaign first until `until_ns`. */
	RF_WAIT_HOLDOFF,
	/* The reconcile hook failed, and this node retries at `until_ns`. */
	RF_WAIT_HOOK_FAILS,
	RF_WAIT_GATE_FAILS, /* The fence failed, and this node retries at `until_ns`. */
	/*
	 * There is no quorum. `votes` voters are reachable, but `needed` are required. `node`
	 * is a missing voter, last seen at `since_ns`.
	 */
	RF_WAIT_VOTES,
	RF_WAIT_ELECTION, /* Enough voters are reachable, and an election is imminent. */
	RF_WAIT_DISK,     /* This node is waiting for I/O on the quorum disks. */
	/*
	 * This node waits because the previous leader, `node`, may still write until
	 * `until_ns`.
	 */
	RF_WAIT_EXCLUSION,
	RF_WAIT_FENCE, /* This node is waiting for its fence to allow writes to the volume. */
	/* Writes of this node's previous leadership are still in flight. */
	RF_WAIT_DRAIN,
	/* The work of this node's previous leadership has not stopped yet. */
	RF_WAIT_WORK_STOP,
	/*
	 * The previous leader (`node`) may still be writing, and this node is unable to fence
	 * it.
	 */
	RF_WAIT_CANNOT_FENCE,
	RF_WAIT_COUNT,
};
struct rf_core_wait {
	enum rf_wait_reason reason;
	uint32_t node, votes, needed;
	/*
	 * Start and expected end of the condition that keeps the volume without a leader; 0 =
	 * unknown.
	 */
	uint64_t since_ns, until_ns;
};

/* Return a sentence that explains why a node has not joined yet. */
const char *rf_join_reason_text(enum rf_join_reason reason);
void rf_core_wait(const struct rf_core *core, uint32_t volume, struct rf_core_wait *out);
void rf_core_self(const struct rf_core *core, struct rf_core_self *out);
void rf_core_volume(const struct rf_core *core, uint32_t volume, struct rf_core_volume *out);
void rf_core_peer(const struct rf_core *core, uint32_t node, struct rf_core_peer *out);
/* Return why `node`, which may be this node, cannot take over the volume. */
enum rf_obstacle rf_core_obstacle(const struct rf_core *core, uint32_t volume, uint32_t node);
/* Return the rule of the core that would keep this node from campaigning for the volume. */
enum rf_obstacle rf_core_own_obstacle(const struct rf_core *core, uint32_t volume);
/* Return how often faults have moved the volume in the last hour (rule RATE_LIMIT). */
uint32_t rf_core_count_handovers(const struct rf_core *core, uint32_t volume);
/*
 * Return why this impaired leader does not give the volume to `node`, as words that follow
 * "node N", or NULL.
 */
const char *rf_core_policy_rejection(const struct rf_core *core, uint32_t volume,
				     uint32_t node);
/* Return true if `node` is a better handover target for the volume than `other`. */
bool rf_core_is_better_target(const struct rf_core *core, uint32_t volume, uint32_t node,
			      uint32_t other);
/*
 * Return the host name that this node read from its own slot on the quorum disks while joining.
 * It identifies another host that uses the same node ID.
 */
const char *rf_core_slot_host(const struct rf_core *core);

#endif
