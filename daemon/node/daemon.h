/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon as a whole, as data: start.c fills it in, the rooms work on it. What belongs to
 * one room alone is that room's own struct.
 *
 * A member is this node in one area: a core with its order of duty, its disks, its timer.
 * Volumes are known by their index in the configuration; `number` is the one they have in
 * their area.
 */
#ifndef RF_DAEMON_NODE_DAEMON_H
#define RF_DAEMON_NODE_DAEMON_H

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
	struct rf_timing_monitor *timing; /* disks/ */
	struct rf_heartbeat_progress *heartbeat;
	struct rf_scrub *scrub;
	struct rf_state_reader *state_reader;       /* state/ */
	bool heartbeat_stall_logged;                /* that it stopped */
	char multicast_fault[RF_CTL_TROUBLE_BYTES]; /* by multicast, by a node that lives; "" =
						       heard */
	struct rf_single_path single_path;
	uint64_t key_mismatch_until_ns; /* a node has one, key_mismatch.h; boot clock */
	bool timings_too_short;         /* the timings are too short for what is measured */
	bool joined, halted;
	uint64_t incarnation; /* the daemon's, or one that goes on from the last daemon: */
	bool resuming;        /* then nobody is told anything until it does */
	bool crashed;         /* the incarnation before it did not leave, or may not have */
	bool left_cleanly; /* nothing of it can land: its slot says FREE, or was never written
			    */
	bool is_switching; /* its life is still that of the predecessor of the area */
	struct rf_old_leases old_leases;
	struct rf_seen_epochs seen_epochs;
	char crash_marker[RF_CRASH_MARKER_BYTES]; /* that it has not left yet */
	uint32_t halt_reason;                     /* of the halt, RF_CAUSE_* */
	uint32_t config_index[RF_VOLUMES_MAX]; /* configuration index by number; UINT32_MAX */
};

struct volume_state { /* a volume of the configuration */
	struct rf_fencer *fencer;
	struct area_state *area_state;
	uint32_t number;
	uint32_t capabilities;   /* RF_FENCE_CAN_*, from the last HELLO of the fencer */
	struct rf_fence fence;   /* as declared to the other nodes */
	uint16_t max_inflight_s; /* others wait for so long, beyond its lease: rule HELD */
	char driver[16];
	uint64_t refused;
	bool is_fencer_hung;
	bool has_cache;         /* its fencer flushes the page cache of its devices */
	bool fences_at_storage; /* what is in force refuses at the storage, or did while it
				   lived */
	bool fence_unavailable; /* has not said yet, or denies, that it would grant a claim, */
	char fence_error[RF_FENCE_TEXT_BYTES]; /* and why; "" = not said */
	const char *fence_advice;              /* what to do */
	char unsafe[RF_UNSAFE_SOURCES]
		   [RF_CTL_TEXT_BYTES];        /* see unsafe_fence.h; "" = no fault */
	bool fence_status_overdue;             /* a look at it is overdue: told, and no more */
	enum rf_wait_reason leaderless_reason; /* for longer than a failover takes: why */
	enum rf_role role;                     /* as last told */
	uint64_t epoch;
	uint32_t leader;
	/* a cancel under way: quiet only when both are */
	uint64_t cancel_epoch;
	bool control_quiet, hooks_quiet;
	uint64_t sequence; /* of hook events */
	struct rf_leader_state *state;
	char device_missing[RF_CTL_TEXT_BYTES]; /* storage/volume_wait.h; "" = it is there */
	bool abstains;           /* it was not agreed to that this node campaigns now */
	bool is_service_failing; /* [health] leader-command, in this leadership */
	const char
		*no_handover_reason; /* why, though a health check says go; NULL = none does */
	struct rf_group_link group;
};

struct daemon {
	struct rf_config config;
	struct rf_keys *keys; /* sys/secret.h: no helper has them */
	uint64_t incarnation, started_ns;
	char host[RF_HOST_BYTES];
	const char *socket; /* for control; what this host remembers lies beside it */
	struct rf_loop *loop;
	struct rf_net *net;
	struct rf_aead *aead;
	struct rf_exit_messages *exit_messages;
	struct rf_restart *restart;
	struct rf_control *control;
	struct rf_hooks *hooks;
	struct rf_reload *reload;
	struct rf_reopen *reopen;
	struct rf_volume_wait *volume_wait; /* NULL: all were there */
	struct rf_fencers *fencers;
	struct rf_next_leader_watch *next_leader; /* by configuration index */
	struct rf_failover *failover;
	struct rf_metrics *metrics;
	struct rf_watchdog_policy *watchdog; /* of the watchdog */
	uint64_t sd_watchdog_ns;             /* the service manager's, not the device */
	bool heartbeat_lost;                 /* only another incarnation has one again */
	bool vm_rolled_back; /* nothing that is remembered may be used any more */
	struct {
		char path[RF_CRASH_MARKER_BYTES]; /* of the mark, pause.h */
		uint64_t since_unix_ns;           /* 0 = not paused */
	} pause;
	int signal_fd;
	uint32_t areas;
	struct area_state *area_state[RF_AREAS_MAX];
	struct volume_state *volume_state; /* by configuration index */
	uint64_t received, rejected[RF_REJECT_COUNT];
	bool memory_locked, realtime, leaving;
	bool helper_died; /* only a restart brings it back */
	/* after each event, with what rf_node_dispatch() says: who has to hear of it? */
	void (*after_step)(struct area_state *area_state, uint32_t volume);
};

/* The way into the core: fills in the time, applies the effects, then calls `after_step`. */
void rf_area_dispatch(struct area_state *area_state, struct rf_event *event);
void rf_dispatch_to_all_areas(struct daemon *daemon, const struct rf_event *event); /* to all */
/* Tells the core what fence and user let this node do. */
void rf_volume_update_eligibility(struct volume_state *volume);
/* What the core knows of it now. */
void rf_volume_core_view(const struct volume_state *volume, struct rf_core_volume *view);
/* After which no gate of this node is open any more, by the clocks of all. */
uint64_t rf_max_lease_expiry_ms(const struct daemon *daemon);
/* What a clean end may take: a gate to expire, then every hook with its limits. */
uint64_t rf_shutdown_timeout_ms(const struct daemon *daemon);

#endif
