/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's shared state. start.c initializes it, and all modules use it. State that only
 * one module needs is in that module's own structure.
 *
 * struct area_state describes this node in one quorum area, with its protocol core, disks and
 * timer. Volumes are identified by their index in the configuration. A volume's `number` is its
 * index in its area.
 *
 * A pool is one configured volume, which is this host's own lease. The leases of the other
 * hosts are "foreign leases". This node only evicts their hosts, so they have a volume_state
 * and a fencer, but no configuration index, hooks, clients or checkpoint.
 */
#ifndef RF_DAEMON_NODE_DAEMON_H
#define RF_DAEMON_NODE_DAEMON_H

#include "services.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/area/configured.h"
#include "daemon/lib/config/config.h"
#include "crash_marker.h"
#include "seen_epochs.h"
#include "daemon/io/disk.h"
#include "daemon/io/fencer_client.h"
#include "daemon/io/loop.h"
#include "daemon/net/net.h"
#include "daemon/net/aead.h"
#include "group.h"
#include "node.h"
#include "unsafe_fence.h"

struct daemon;

struct area_state {
	struct daemon *daemon;
	uint32_t index;
	struct rf_area area;
	struct rf_area_volumes volumes;
	struct rf_node *node;
	struct rf_disks *disks;
	struct rf_timer timer;
	struct rf_timing_monitor *timing;
	struct rf_heartbeat_progress *heartbeat;
	struct rf_scrub *scrub;
	struct rf_header_watch *header_watch;
	struct rf_state_reader *state_reader;
	struct rf_locks *locks; /* The lock service, or NULL unless the area is a pool. */
	/* Why the fence last refused to admit this host to the pool; "" = it was admitted. */
	char join_error[RF_FENCE_TEXT_BYTES];
	/* The disk heartbeat of this node has stopped, and that has been logged. */
	bool heartbeat_stall_logged;
	bool is_heartbeat_late; /* It has not advanced for two intervals, which is no fault yet.
				 */
	/*
	 * The message that reports a running peer that receives no multicast from this node. It
	 * is empty if there is no such peer.
	 */
	char multicast_fault[RF_CTL_TROUBLE_BYTES];
	/* The messages of the faults `local-network` and `no-network`; "" = not active. */
	char local_network_fault[RF_CTL_TROUBLE_BYTES], network_fault[RF_CTL_TROUBLE_BYTES];
	/* Bitmap of the running nodes that persistently miss this node's heartbeats. */
	uint8_t unreachable_nodes[RF_NODES_MAX / 8];
	/* The host and quorum disk of the last rival (rule ONE_AREA), for its fault message. */
	char rival_host[RF_HOST_BYTES], rival_device[RF_WIRE_DEVICE_BYTES];
	struct rf_single_path single_path;
	/*
	 * Until this CLOCK_BOOTTIME time, the daemon reports the fault that another node's
	 * datagrams use a different cluster encryption key (key_mismatch.h).
	 */
	uint64_t key_mismatch_until_ns;
	uint32_t key_mismatch_node; /* The node whose datagram was rejected last. */
	uint32_t leftover_key_node; /* A node that has left the pool with a key; 0 = none. */
	uint64_t leftover_key_incarnation; /* The incarnation of that node that has left. */
	bool has_old_sessions;             /* A session of an earlier daemon may still exist. */
	/* Start of the oldest work of a guard, for which locks wait; 0 = none. */
	uint64_t writeback_since_ns;
	const char
		*lock_leftover; /* Describes what keeps a lock after its command, or is NULL. */
	bool is_lock_table_full; /* A lock was refused, and none was released since. */
	/* The measured disk latency is too high for the timings of the area. */
	bool timings_too_short;
	bool joined, halted;
	/* The area is a pool whose host lease outlives the daemon (rule RESUME_KEPT). */
	bool is_kept;
	/* For a pool, the part that each LUN has in the digest of the list of LUNs. */
	uint64_t lun_digest[RF_DEVICES_MAX];
	bool is_spared; /* The shutdown is part of a restart, and does not leave this area. */
	/*
	 * The ID under which this daemon run joined the area (incarnation). A daemon that
	 * resumes from a restart checkpoint keeps the ID of the previous daemon.
	 */
	uint64_t incarnation;
	/*
	 * The daemon is restoring the previous daemon's state after a restart, so it sends no
	 * notifications.
	 */
	bool resuming;
	/*
	 * The previous daemon run on this host crashed, or is not known to have left the area
	 * cleanly.
	 */
	bool crashed;
	/*
	 * True if this node has left the quorum area or never wrote to it. Its slot on the
	 * quorum disks is then unused, and no disk write of this daemon can still be in flight.
	 */
	bool left_cleanly;
	/*
	 * True if this daemon may remove the persistent crash marker at a clean exit. The
	 * marker of an earlier daemon must stay until this node has joined and left.
	 */
	bool owns_persistent_marker;
	/*
	 * True while the node migrates to a new quorum area (`ringfence change`). During that
	 * time, the daemon keeps the run ID (incarnation) under which it joined the old area.
	 */
	bool is_switching;
	struct rf_old_leases old_leases;
	struct rf_seen_epochs seen_epochs;
	/*
	 * Path of the crash marker file, which exists until this node has left the area
	 * cleanly.
	 */
	char crash_marker[RF_CRASH_MARKER_BYTES];
	/* The reason why the node halted, as RF_CAUSE_*. */
	uint32_t halt_reason;
	/* Maps a volume number to its configuration index, or UINT32_MAX if not configured. */
	uint32_t config_index[RF_VOLUMES_MAX];
	/*
	 * The same map into daemon.volume_state, which also has the foreign leases of a pool.
	 */
	uint32_t state_index[RF_VOLUMES_MAX];
};

/* Explains why this node has taken over a volume, or has given it up. */
struct rf_failover_cause {
	uint8_t node, obstacle; /* The previous leader and its enum rf_obstacle; 0 = none. */
	uint64_t epoch;         /* The epoch of the next leader; 0 = none yet. */
};

/* What this host has observed about its own ability to take over a volume. */
struct rf_takeover_record {
	/* The obstacle that the last rehearsal has found (daemon/hooks/observers.h). */
	enum rf_obstacle rehearsal;
	/* The cause of that obstacle, and a broken hook that does not affect a takeover. */
	struct rf_rehearsal_finding {
		uint64_t round_ns;
		char text[RF_CTL_TROUBLE_BYTES];
	} error, warning;
	uint64_t valid_until_ns; /* The expiry of the last complete rehearsal; 0 = none. */
	/* The step at which a real takeover failed, until it succeeds or `resume` clears it. */
	enum rf_obstacle failure;
	bool is_volume_full; /* A filesystem of this leader has no space for the next start. */
};

/* The runtime state of one configured volume. */
struct volume_state {
	struct rf_fencer
		*fencer; /* NULL for a foreign lease, which uses that of `own_lease`. */
	struct area_state *area_state;
	uint32_t number;
	/* For a foreign lease, the state of the own lease in the same pool. Otherwise NULL. */
	struct volume_state *own_lease;
	/*
	 * The capabilities (RF_FENCE_CAN_*) that the fencer process last reported in its
	 * startup message (HELLO).
	 */
	uint32_t capabilities;
	/* The fence that this node uses for the volume, as announced to the other nodes. */
	struct rf_fence fence;
	struct rf_device_numbers numbers; /* The LUN that each device number means here. */
	/*
	 * The longest time in seconds for which this host's kernel may delay a write to the
	 * volume. Other nodes wait this long after this node's lease has expired (rule HELD).
	 */
	uint16_t max_inflight_s;
	char driver[16];
	uint64_t refused;
	bool is_fencer_hung;
	/*
	 * The fencer process is responsible for flushing the page cache of the volume's
	 * devices.
	 */
	bool has_cache;
	/*
	 * True if the array or NBD server itself rejects stale writes to the volume. The flag
	 * keeps its value if the fencer process exits.
	 */
	bool fences_at_storage;
	/*
	 * The fencer process has not confirmed that the fence works, so this node may be unable
	 * to get write access.
	 */
	bool fence_unavailable;
	/* The error that makes the fence unavailable, or "" if the fencer reported none. */
	char fence_error[RF_FENCE_TEXT_BYTES];
	/* The remedy for `fence_error`, which is shown to the administrator. */
	const char *fence_advice;
	/*
	 * One error message for each safety check of the fence setup (unsafe_fence.h). A
	 * message is "" if its check passes.
	 */
	char unsafe[RF_UNSAFE_SOURCES][RF_CTL_TEXT_BYTES];
	/*
	 * The fencer process has not answered a status request in time. The delay is reported,
	 * but has no other effect.
	 */
	bool fence_status_overdue;
	/*
	 * Why the volume has no leader, as shown in the "no leader" fault. The value is
	 * RF_WAIT_NOTHING until the volume has been without a leader for longer than a normal
	 * failover takes.
	 */
	enum rf_wait_reason leaderless_reason;
	/* The role, epoch and leader that were last reported to clients and hooks. */
	enum rf_role role;
	uint64_t epoch;
	uint32_t leader;
	/*
	 * When a leadership ends, the daemon stops its `ringfence run` commands and its hooks.
	 * `cancel_epoch` is the epoch of that leadership. `control_quiet` is set once the
	 * commands have stopped, and `hooks_quiet` once the hooks have stopped.
	 */
	uint64_t cancel_epoch;
	bool control_quiet, hooks_quiet;
	/* Sequence number of the volume's hook events. */
	uint64_t sequence;
	struct rf_leader_state *state;
	/*
	 * The error message that is shown to the administrator while a data device of the
	 * volume is missing (storage/volume_wait.h). It is empty if no device is missing.
	 */
	char device_missing[RF_CTL_TEXT_BYTES];
	/*
	 * With `missing-devices`, the number of devices that the fencer cannot reach or has not
	 * fenced yet, and a bitmap of the other devices. Both are 0 until the fencer has
	 * replied.
	 */
	uint32_t missing_count;
	uint8_t present_devices[RF_DEVICES_MAX / 8];
	/*
	 * True if this node must not try to become the volume's leader, because its priority is
	 * 0 or the configured pre-campaign hook script has not yet succeeded.
	 */
	bool abstains;
	bool is_declined; /* The daemon exits for a restart, and its successor cannot resume. */
	/* In the current leadership, leader-command fails, or that or a service has failed. */
	bool is_command_failing, is_service_failing;
	/*
	 * If a failed health check requires a handover that is not possible, this text gives
	 * the reason. Otherwise it is NULL.
	 */
	const char *no_handover_reason;
	/* What is left of the last epoch and keeps this node from leading, or "". */
	char leftover[RF_CTL_TROUBLE_BYTES];
	bool is_unclean; /* The cleanup has found a user or has failed, even if that is no fault
			    yet. */
	struct rf_group_link group;
	/* Describes a failed service on this leader, or is empty. */
	char service_fault[RF_CTL_TROUBLE_BYTES];
	struct rf_local_service *first_service;
	struct rf_service_set services; /* The services of the volume on this host. */
	struct rf_expected_services expected;
	struct rf_takeover_record takeover;
	struct rf_failover_cause last_failover, given_up;
	bool is_service_starting; /* The services have not yet run in this leadership. */
	/* This node leads, but a service that should run does not. */
	bool is_service_down;
	bool is_moving;         /* An orderly stop ends the services. */
	bool is_stopping;       /* The orderly stop of this leadership has begun. */
	uint64_t role_since_ns; /* The time of the last change of `role` or `leader`. */
	/* The epoch that this node gives up on request, until the next leader runs the
	 * services. */
	struct {
		uint64_t epoch, until_ns;
	} planned_move;
};

struct daemon {
	struct rf_config config;
	/* The cluster keys, in memory that helper processes do not inherit (sys/secret.h). */
	struct rf_keys *keys;
	uint64_t incarnation, started_ns;
	char host[RF_HOST_BYTES];
	uint8_t boot_id[RF_UUID_BYTES];
	/* Path of the control socket. The daemon's marker files are in the same directory. */
	const char *socket;
	struct rf_loop *loop;
	struct rf_net *net;
	struct rf_aead *aead;
	struct rf_exit_messages *exit_messages;
	struct rf_restart *restart;
	struct rf_control *control;
	struct rf_hooks *hooks;
	struct rf_reload *reload;
	struct rf_reopen *reopen;
	/*
	 * The state of the module that waits for missing data devices to appear. The pointer is
	 * NULL if all devices were present at startup.
	 */
	struct rf_volume_wait *volume_wait;
	struct rf_fencers *fencers;
	/* This array has one element per configured volume. */
	struct rf_next_leader_watch *next_leader;
	struct rf_stops *stops;
	struct rf_guard_forker *guard_forker;
	struct rf_failover *failover;
	struct rf_metrics *metrics;
	struct rf_watchdog_policy *watchdog;
	/*
	 * Interval of the keep-alives for the systemd watchdog (not the watchdog device), or 0.
	 */
	uint64_t sd_watchdog_ns;
	/* The disk heartbeat has stopped, and only a restart can recover it. */
	bool heartbeat_lost;
	/*
	 * The virtual machine was restored from a snapshot, so the state in memory must not be
	 * used.
	 */
	bool vm_rolled_back;
	struct {
		char path[RF_CRASH_MARKER_BYTES]; /* Path of the pause marker file (pause.h). */
		/* Wall-clock time at which the node was paused, or 0 if it is not paused. */
		uint64_t since_unix_ns;
		uint64_t
			drained_unix_ns; /* The same for a drain, which also pauses the node. */
	} pause;
	int signal_fd;
	int sessions_fd; /* The file RF_CTL_SESSIONS_SUFFIX, or 0 if no area is kept. */
	uint32_t areas;
	struct area_state *area_state[RF_AREAS_MAX];
	/* For each area, a bitmap of the configured disks that did not respond at startup. */
	uint8_t silent_paths[RF_AREAS_MAX];
	/* One element per configured volume, followed by one per foreign lease. */
	struct volume_state *volume_state;
	uint32_t state_count; /* The length of volume_state. */
	uint64_t received, rejected[RF_REJECT_COUNT];
	bool memory_locked, realtime, leaving;
	/* The daemon can reach systemd, whose units use the control socket of this daemon. */
	bool has_units;
	/* A helper process has exited, and only a daemon restart replaces it. */
	bool helper_died;
	bool is_reading_next_config; /* A restart waits for the list of declined volumes. */
	bool is_control_full;        /* The control server would refuse a further session. */
	/* A helper process has exited, and the daemon is trying to restart it. */
	bool is_helper_restarting;
	/* The messages of the faults that host_monitor.c detects; "" = not active. */
	char memory_fault[RF_CTL_TROUBLE_BYTES], run_fault[RF_CTL_TROUBLE_BYTES],
		name_fault[RF_CTL_TROUBLE_BYTES], config_fault[RF_CTL_TROUBLE_BYTES];
	/*
	 * Called after the protocol core has processed an event, to notify clients and hooks.
	 * `volume` is the volume that may have changed, as returned by rf_node_dispatch().
	 */
	void (*after_step)(struct area_state *area_state, uint32_t volume);
	/* Describes why clients cannot reach the services on this host, or is empty. */
	char gateway_fault[RF_CTL_TEXT_BYTES];
	/* The interface of a service, preferably one without a link, or "". */
	char service_interface[16];
	bool lacks_service_link;
};

/* Return the configuration index of volume_state[i]. A foreign lease has that of its pool. */
static inline uint32_t rf_config_index(const struct daemon *d, uint32_t i)
{
	return i < d->config.volumes
		       ? i
		       : (uint32_t)(d->volume_state[i].own_lease - d->volume_state);
}

static inline const struct rf_config_volume *rf_volume_config(const struct daemon *d,
							      uint32_t i)
{
	return &d->config.volume[rf_config_index(d, i)];
}

static inline const struct rf_config_volume *rf_config_of(const struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;

	return rf_volume_config(d, (uint32_t)(m - d->volume_state));
}

static inline bool rf_is_pool(const struct area_state *p)
{
	return rf_super_is_pool(&p->area.super);
}

/* Return true if a failed service or health check can cause a handover of the volume. */
static inline bool rf_volume_has_checks(const struct volume_state *m)
{
	return m->services.count || m->area_state->daemon->config.hooks.health_failures;
}

/* Return the state of the lease of `node` in a pool. */
static inline struct volume_state *rf_host_lease(const struct area_state *p, uint32_t node)
{
	return &p->daemon->volume_state[p->state_index[rf_host_lease_of(node)]];
}

/*
 * Return the foreign lease that follows `m` in its pool, or NULL. A loop that starts with a
 * configured volume visits that volume, or every lease of that pool.
 */
static inline struct volume_state *rf_next_foreign_lease(const struct volume_state *m)
{
	const struct area_state *p = m->area_state;
	uint32_t node = m->own_lease ? rf_host_of_lease(m->number) + 1 : 1;

	node += node == p->daemon->config.node;
	return rf_is_pool(p) && node <= p->area.super.id.nodes ? rf_host_lease(p, node) : NULL;
}

/*
 * Send an event to the protocol core of an area. This function timestamps the event, performs
 * the actions (effects) that the core requests, and then calls `after_step`.
 */
void rf_area_dispatch(struct area_state *area_state, struct rf_event *event);
void rf_dispatch_to_all_areas(struct daemon *daemon, const struct rf_event *event);
/*
 * Notify the election state machine (the protocol core) of what the volume's fence can do, and
 * of whether this node may try to become the volume's leader.
 */
void rf_volume_update_eligibility(struct volume_state *volume);
/* Get the core's current view of a volume. */
void rf_volume_core_view(const struct volume_state *volume, struct rf_core_volume *view);
/*
 * Return the longest time that a gate device can take to block all writes to its volume once
 * lease renewals stop. This is lease_ms + hold_ms + grace_ms: the lease, the time for which new
 * writes are queued, and the time for writes in flight. The result is the maximum over all
 * quorum areas.
 */
uint64_t rf_max_lease_expiry_ms(const struct daemon *daemon);
/*
 * Return the time limit for a clean shutdown. The limit is long enough for the lease to expire
 * and for the hooks then to run until their timeouts.
 */
uint64_t rf_shutdown_timeout_ms(const struct daemon *daemon);

#endif
