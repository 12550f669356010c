/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the state of one node in one quorum area. This header is private to the core.
 *
 * Each struct member is owned by the source file that is named in the comment on its line. Any
 * file may read a member, but only the owner writes the member or anything that it points to.
 * Other files call the functions in the owner's header. tests/lint/core-owners enforces this.
 *
 * Event handlers only record what has happened. The *_advance() functions then make as much
 * progress as possible, and may be called at any time and repeatedly. The *_tick() functions
 * run once per heartbeat. The *_discard_disk() functions discard the results from a disk that
 * was rolled back.
 */
#ifndef RF_DAEMON_CORE_STATE_H
#define RF_DAEMON_CORE_STATE_H

#include "core.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/timing.h"

#include "admin.h"
#include "ballot.h"
#include "cache.h"
#include "campaign.h"
#include "claim.h"
#include "commit.h"
#include "declaration.h"
#include "disk_ops.h"
#include "earlier_gates.h"
#include "eviction.h"
#include "evidence.h"
#include "exclusion.h"
#include "failure_detector.h"
#include "heartbeat.h"
#include "heartbeat_send.h"
#include "holdoff.h"
#include "impairment.h"
#include "join.h"
#include "leadership.h"
#include "lease.h"
#include "lock_table.h"
#include "locks.h"
#include "maintenance.h"
#include "migrate.h"
#include "next_timeout.h"
#include "numbers.h"
#include "overwrite.h"
#include "peers.h"
#include "policy.h"
#include "readiness.h"
#include "quorum.h"
#include "resume.h"
#include "rivals.h"
#include "rollback.h"
#include "self_repair.h"
#include "sharing.h"
#include "step.h"
#include "stop.h"
#include "vacancy.h"

/*
 * A newly started daemon continues its sequence numbers at the highest number that it has read
 * from the quorum disks, plus SEQUENCE_JUMP. A disk that it could not read may hold a somewhat
 * higher number, and the jump makes the new records supersede that one too.
 */
#define SEQUENCE_JUMP (1ull << 20)

struct volume {
	uint32_t number;   /* init.c */
	bool is_candidate; /* init.c */
	/* In a pool, each volume is the host lease of this node or of another node. */
	bool is_own_lease, is_foreign_lease; /* init.c */
	struct eviction eviction;            /* eviction.c */

	/*
	 * These members track the volume's disk I/O, its election records, its leader's
	 * liveness, and the fences that the nodes use for it.
	 */
	struct volume_io io;              /* disk_ops.c */
	struct claim claim;               /* claim.c */
	struct failure_detector detector; /* failure_detector.c */
	struct local_fence local;         /* declaration.c */
	struct declarations declarations; /* declaration.c */
	struct numbers numbers;           /* numbers.c */
	struct self_repair repair;        /* self_repair.c */
	struct volume_rollback rollback;  /* rollback.c */

	/* These members are used while the node joins the quorum area. */
	struct volume_join join;     /* join.c */
	struct earlier_gate earlier; /* earlier_gates.c */

	/* These members hold the state of the volume's election. */
	struct readiness readiness;     /* readiness.c */
	struct holdoff holdoff;         /* holdoff.c */
	struct campaign campaign;       /* campaign.c */
	struct vote vote;               /* campaign.c */
	struct prevote_request request; /* campaign.c */
	struct handover handover;       /* campaign.c */
	struct ballot ballot;           /* ballot.c */

	/* These members hold the state of this node's leadership of the volume. */
	enum rf_role role;             /* leadership.c */
	struct leadership leadership;  /* leadership.c */
	struct stop stop;              /* stop.c */
	struct closing closing;        /* leadership.c */
	struct evidence evidence;      /* evidence.c */
	struct exclusion exclusion;    /* exclusion.c */
	struct rf_epoch sector_record; /* exclusion.c */
	struct lease lease;            /* lease.c */
	struct volume_vacancy vacancy; /* vacancy.c */
	struct cache_flush flush;      /* cache.c */
	struct commit commit;          /* commit.c */

	/* These members decide whether a fault of this node moves the volume. */
	struct volume_impairments impaired; /* impairment.c */
	struct policy policy;               /* policy.c */
};

struct rf_core {
	/* These members do not change after rf_core_init(). */
	struct rf_core_config cfg;                           /* init.c */
	struct rf_super super;                               /* init.c */
	uint32_t nodes, volumes, disks, me;                  /* init.c */
	uint64_t incarnation;                                /* init.c */
	uint64_t hb_ns, suspect_ns, lease_ns;                /* init.c */
	uint64_t grace_ns, hold_ns, isolation_ns, expiry_ns; /* init.c */
	struct volume *volume;                               /* init.c */

	/*
	 * These members describe the event that is being processed. `now` is on the boot clock.
	 */
	uint64_t now, unix_ns; /* step.c */
	struct step step;      /* step.c */
	/* Time of the earliest timeout of any volume, or 0. */
	uint64_t volume_timeout_ns; /* next_timeout.c */

	/* These members hold the state of this node as a whole. */
	struct admin admin;   /* admin.c */
	struct join join;     /* join.c */
	struct resume resume; /* resume.c */
	/*
	 * True if the host that last ran this node ID has since rebooted, or is confirmed to be
	 * powered off.
	 */
	bool is_old_host_down;          /* earlier_gates.c */
	struct heartbeat heartbeat;     /* heartbeat.c */
	struct own_slot slot;           /* heartbeat.c */
	struct heartbeat_sender sender; /* heartbeat_send.c */
	struct maintenance maintenance; /* maintenance.c */
	/*
	 * True if this node failed to revoke its own write access to a volume or to flush the
	 * volume's page cache, so writes may still be pending.
	 */
	bool is_undrained; /* leadership.c */

	/* These members hold the state of the quorum disks. */
	struct disk_io io;          /* disk_ops.c */
	struct rollback rollback;   /* rollback.c */
	struct overwrite overwrite; /* overwrite.c */
	struct sharing sharing;     /* sharing.c */
	struct vacancy vacancy;     /* vacancy.c */
	struct rivals rivals;       /* rivals.c */
	/* True if an election record of any volume is unreadable on a quorum disk. */
	bool is_damaged;            /* self_repair.c */
	struct migration migration; /* migrate.c */

	/* These members hold the observed state of the other nodes and the network. */
	/* The state of each other node, indexed by node ID from 1. */
	struct peer *peer;                /* peers.c */
	struct last_input last_input;     /* failure_detector.c */
	struct host_impairments impaired; /* impairment.c */
	struct no_quorum no_quorum;       /* campaign.c */

	/* These members hold the locks of this node in a pool. */
	struct lock_table lock_table; /* lock_table.c */
	struct lock_queue lock_queue; /* lock_queue.c */
	struct locks locks;           /* locks.c */
};

/* Iterate over all volumes, or over the IDs of all nodes except this one. */
#define rf_each_volume(c, v) \
	for (struct volume *v = (c)->volume; v < (c)->volume + (c)->volumes; v++)
#define rf_each_other(c, j) \
	for (uint32_t j = rf_next_other_node((c), 0); j; j = rf_next_other_node((c), j))

static inline uint32_t rf_next_other_node(const struct rf_core *c, uint32_t after)
{
	uint32_t j = after + 1 == c->me ? after + 2 : after + 1;

	return j <= c->nodes ? j : 0;
}

/*
 * Return true if this node has won the volume's current epoch and has not begun to step down as
 * leader.
 */
static inline bool rf_owns_epoch(const struct volume *v)
{
	return v->role >= RF_ROLE_EXCLUDING && v->role <= RF_ROLE_ACTIVE;
}

/*
 * Convert a duration from nanoseconds to 32-bit microseconds. The result saturates at about 71
 * minutes.
 */
static inline uint32_t rf_ns_to_us(uint64_t ns)
{
	return ns / 1000 > UINT32_MAX ? UINT32_MAX : (uint32_t)(ns / 1000);
}

static inline uint64_t rf_min_u64(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static inline uint64_t rf_max_u64(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Return the age of a slot record at the wall-clock time `unix_ns`, or 0 if it is unknown. */
static inline uint64_t rf_slot_age_ns(const struct rf_slot *s, uint64_t unix_ns)
{
	return s->unix_ns && s->unix_ns < unix_ns ? unix_ns - s->unix_ns : 0;
}

/*
 * Return the sequence number for rewriting an on-disk record whose previous number is
 * unreadable. The result is derived from the wall clock and exceeds the lost number. This holds
 * because it grows faster than normal sequence numbers, even though they increase by
 * SEQUENCE_JUMP at every start of a daemon.
 */
static inline uint64_t rf_seq_after_loss(const struct rf_core *c)
{
	return c->cfg.unix_ns / 16;
}

#endif
