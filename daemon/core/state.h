/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the rooms of the core share: the state of one node in one area.
 *
 * Style of the machine. Handlers of events only note facts; advance_*()
 * functions look at the facts and go as far as they can, and may be called at
 * any time, twice too. A record is "pushed": its wanted content has a version,
 * each disk remembers which version it was last given, and a disk whose record
 * is busy gets the newest content when it is free again (rule BUSY).
 */
#ifndef RF_CORE_STATE_H
#define RF_CORE_STATE_H

#include "core.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/timing.h"
#include "commit.h"
#include "disk_ops.h"
#include "exclusion.h"
#include "join.h"
#include "migrate.h"

#define DISK_BIT(d) ((uint8_t)(1u << (d)))

/* Sequences go on far above what was seen: a last write that reached only a minority of
 * disks must never look newer than what is written now, or the same. */
#define SEQUENCE_JUMP (1ull << 20)
/* Of ballots: a range for each generation (join.c). A lost generation goes on from the seconds
 * since 1970, so 2^32 of them last until 2106. */
#define SEQUENCE_BASE (1ull << 60)
#define SEQUENCE_SPAN (1ull << 28)
#define GENERATIONS (1ull << 32)

/* ---- another node, as seen ---- */

struct peer {
	uint32_t state; /* RF_SLOT_*, 0 never read, 1 unreadable */
	uint32_t health, priority, rtt_us;
	uint64_t incarnation, generation;
	uint64_t disk_seq;    /* newest sequence read from a disk, */
	uint8_t seq_disk;     /* the disk that showed it */
	uint64_t disk_seq_ns; /* and when it was first read */
	uint64_t seq;         /* newest sequence known from disk or network, */
	uint64_t moved_ns;    /* and when it was last seen to move; 0 = never */
	uint64_t first_ns;    /* first reading of this incarnation */
	uint64_t net_ns;      /* last accepted datagram of this incarnation; 0 = never */
	uint64_t died_seq;    /* it died after this one, says its host; 0 = no word */
	uint64_t restart_seq, restart_ns; /* or that it restarts, and until when */
	uint64_t asked_ns;                /* last slot read issued, */
	uint64_t read_ns;                 /* and answered */
	uint64_t clock_ns, clock_at_ns;   /* to be echoed */
	uint64_t echo_at_ns;              /* it echoed mine, 0 = never */
	uint64_t want_round_seen; /* (volume, round) of the last prevote from its slot */
	uint8_t gate_open[RF_VOLUMES_MAX / 8];
	uint8_t hears[RF_NODES_MAX / 8];
	struct rf_fenced fenced;
	uint16_t held_s;
	char host[RF_HOST_BYTES];
	bool lost_said;
	bool copied;  /* RF_CHANGE_COPIED */
	uint8_t busy; /* disks with a read of its slot in flight */
};

/* ---- a volume ---- */

enum phase { PHASE_NONE = 0, PHASE_ONE, PHASE_TWO };

struct ballot_step {
	enum phase phase;
	uint64_t id;           /* push version of the ballot of this phase */
	uint64_t number;       /* b */
	uint8_t done, failed;  /* disks */
	struct rf_ballot best; /* phase 1: of the largest bal, the value to adopt */
	uint64_t highest_mbal; /* of others, in this instance */
	uint64_t began_ns;
};

struct campaign {
	uint64_t at_ns;    /* when to begin, 0 = not planned */
	uint64_t until_ns; /* this round gives up */
	uint64_t again_ns; /* its request is repeated */
	uint64_t epoch;    /* wanted */
	uint32_t round;
	uint8_t read_done; /* disks of the region read before the ballot */
	uint8_t votes[RF_NODES_MAX / 8];
	bool mandate; /* the leader handed over to me: no prevotes needed */
	/* It is still at it: until then the claim of this epoch waits before phase 2. */
	uint64_t early_epoch, early_ns;
};

struct vote {
	uint32_t candidate; /* 0 = none */
	uint64_t epoch, until_ns;
	uint32_t round;
};

struct request { /* a prevote not yet answered */
	uint32_t candidate;
	uint64_t epoch, until_ns;
	uint32_t round, hears;
	bool by_slot;
};

struct lease {
	uint64_t open_seq;                 /* slot sequence that first said OPEN */
	uint64_t renewed_ns[RF_DISKS_MAX]; /* time before the last good renewal */
	uint64_t deadline_ns;              /* 0 = none yet */
	uint64_t sent_ns;                  /* deadline last granted to the fence */
	uint64_t fenced_ns;                /* how long what it took lasts; 0 = for ever */
	bool granting, opened, held_said;
	bool is_loaded; /* the committed state; the work may still wait for a flush */
	bool again;     /* also a fence without deadlines must be told */
	int64_t margin_min_ns;
	uint32_t fenced; /* resumed: what the slot said of the fence that was opened, */
	uint16_t held_s; /* which need not be that of this process */
};

struct closing {
	uint32_t cause, to;
	bool revoking, drained, cancelled, quiet, undrained_said;
	bool worked;        /* hooks or users may have run under it */
	bool renews;        /* rule STOP_RENEWS */
	uint8_t hooks;      /* demote and lost hooks still running */
	uint64_t close_seq; /* slot sequence that says CLOSED, 0 = not yet */
	uint64_t since_ns, retry_ns;
	uint64_t by_epoch; /* superseded by, 0 = clean */
};

/* The last flush of the page cache that was requested (cache.c). */
struct flush {
	uint64_t epoch, retry_ns;
	enum rf_role stage;
	bool is_pending, is_done;
};

/* The newest that a disk has shown of the ballots of a volume (rollback.c). */
struct shown {
	uint64_t mine;             /* sequence of my ballot */
	uint64_t instance, seqs;   /* of the others: the largest; all sequences together */
	uint64_t mine_ns, rest_ns; /* when each was first known */
};

struct volume {
	uint32_t number;
	bool candidate, abstains, fence_fails, own_unreadable, suspected;
	uint16_t held_s;    /* this host's kernel may hold a write below the gate for so long */
	uint8_t unreadable; /* disks whose claim region has unreadable records */
	uint32_t can;       /* RF_FENCE_CAN_* of this node's fence */
	struct rf_fence fence; /* as this node declares it */
	struct earlier_gate earlier;
	uint64_t opened_epoch; /* highest epoch that another node declares to have opened */
	uint32_t blocker;      /* the node that the last claim could not exclude; 0 = none */
	enum rf_role role;

	/* what the disk said: highest epoch decided, and its owner; 0 = not known whose */
	uint64_t epoch, owner_incarnation;
	uint32_t owner, epoch_state;
	uint64_t floor; /* seen owned elsewhere: at the fence, by an earlier incarnation here */
	uint8_t behind; /* looks after which the disks did not know it: 2 = they do not */
	uint64_t instance;            /* largest instance in any ballot, */
	uint64_t voted;               /* and in any that has a value, or follows one that had */
	uint64_t seen_ns;             /* last life sign of the owner on this volume */
	uint64_t excused_ns;          /* the same, when it was none (isolation.c) */
	uint64_t hint_epoch, hint_ns; /* epoch a heartbeat named, not yet seen on disk */
	uint64_t look_ns;             /* a region read is wanted, since */
	uint8_t busy[OP_LAST + 1];    /* by purpose: disks where the kernel owns one */
	uint64_t damaged_ns;          /* last time that it could not be read whole, */
	uint64_t checked_ns;          /* and that my own ballot was looked at for it */
	uint8_t sector_seen; /* disks whose copy of the epoch sector was readable last */
	uint8_t mended_ballot, mended_sector; /* disks that got them again, till all is whole */
	uint8_t look_done;                    /* disks that answered the wanted read */
	struct shown shown[RF_DISKS_MAX];
	uint8_t join_done, own_readable; /* joining: disks whose region, own ballot was read */
	uint64_t read_retry_ns;          /* a read that failed is not repeated before */
	uint64_t holdoff_ns;
	uint8_t fruitless; /* leaderships in a row that ended before they were active */
	bool slot_open;    /* what my slot says, or is about to say, of this gate */
	uint32_t leader_said;
	uint64_t led_ns; /* since when it is that one */
	uint64_t leader_epoch_said;
	uint32_t last_cause; /* why the predecessor ended, as far as known */

	/* a handover to me, of an epoch that I have yet to see on the disk */
	uint64_t promised_epoch;
	uint32_t promised_by;
	uint64_t handover_epoch; /* the last epoch whose owner named this node, 0 = none */
	uint32_t handover_from;  /* the node that handed the volume to this node, 0 = none */

	struct campaign campaign;
	struct vote vote;
	struct request request;

	/* my ballot, as last pushed */
	struct rf_ballot mine;
	struct push ballot;
	struct ballot_step step;
	uint8_t phase2; /* disks on which my phase 2 write is durable */

	/* my epoch */
	uint64_t my_epoch;
	struct push sector;
	struct rf_epoch sector_record;
	struct exclusion *exclusion; /* by node, index 0 unused */
	struct excluding exclude;
	struct lease lease;
	struct closing closing;
	bool has_cache; /* the data can pass this host's page cache */
	struct flush flush;
	struct commit commit;
	uint8_t *payload; /* of the committed state, room for rf_geo_payload_bytes */
	uint8_t *half;    /* record and payload being written, for either half */
	struct rf_history history;
	struct push history_push;
	uint64_t mark_ns; /* when the present stage of the leadership began */
	uint64_t campaign_ns;
};

struct rf_core {
	struct rf_core_config cfg;
	struct rf_super super;
	uint32_t nodes, volumes, disks, me;
	uint64_t hb_ns, suspect_ns, lease_ns, grace_ns, hold_ns, isolation_ns, expiry_ns;
	uint64_t now, unix_ns;
	uint64_t random;

	bool halted, leaving, stopped, paused, barred;
	uint32_t health;
	uint64_t incarnation, generation;
	uint64_t seq; /* of the slot as last encoded; the version of its push is the next */
	struct join join;
	struct succession succession;
	uint64_t joined_ns;
	uint64_t awake_ns;         /* when this node last went on after a standstill */
	uint64_t sign_ns;          /* when it last learnt anything from outside */
	uint64_t doubt_ns;         /* is my slot still mine? asked since, 0 = it is */
	uint8_t doubt_seen;        /* disks that said so */
	uint8_t foreign;           /* disks that hold another area now */
	uint64_t beat_ns;          /* next heartbeat */
	uint64_t look_ns;          /* the slot is not written before it was read, or then */
	uint8_t busy[OP_LAST + 1]; /* by purpose: disks, of what concerns no volume */
	bool beat_unsent;          /* no heartbeat has told of this beat's slot write yet */
	uint64_t sent_ns, send_ns; /* the last one; one goes then at the latest, 0 = none */
	uint64_t damage_seq;       /* one more, when this is on the disks; 0 = none */
	uint32_t scan;             /* round robin over unheard nodes and echo targets */
	uint64_t order_seq, order_pending; /* last obeyed, being obeyed */
	struct rf_maintenance maintenance;
	uint64_t maintenance_until_ns;
	uint32_t order_from;   /* node that gave it, 0 = somebody's tool */
	uint64_t isolated_ns;  /* since, 0 = not */
	uint64_t unplugged_ns; /* no carrier since, 0 = there is one */
	struct push slot;
	struct rf_slot slot_record;
	uint32_t write_us, read_us, worst_us;

	uint8_t failing; /* disks where an operation failed or passed its deadline of late */
	uint64_t failed_ns[RF_DISKS_MAX];
	uint64_t slow_ns;  /* when an operation last took more than a third of the lease */
	uint8_t back;      /* disks that show older records than this one wrote (rollback.c) */
	struct peer *peer; /* by node id, index 0 unused */
	struct volume *volume;
	uint32_t ops;
	struct op *op;
	uint32_t op_hint;

	uint64_t volumes_ns;    /* no volume has a time of its own before; 0 = not joined */
	uint64_t futile_ns;     /* until then a campaign runs for which too few are there, */
	uint32_t futile_volume; /* on this one */

	/* the present step, and its effects */
	struct volume *only; /* its event is about this volume alone; NULL = about all */
	uint32_t count, count_max, say_max, says;
	struct rf_effect *queue;
	uint8_t *arena;
	size_t arena_used, arena_max;
};

/* ---- walks: all volumes; all nodes but this one, by id ---- */
#define rf_each_volume(c, v) \
	for (struct volume *v = (c)->volume; v < (c)->volume + (c)->volumes; v++)
#define rf_each_other(c, j) for (uint32_t j = rf_other((c), 0); j; j = rf_other((c), j))
static inline uint32_t rf_other(const struct rf_core *c, uint32_t after)
{
	uint32_t j = after + 1 == c->me ? after + 2 : after + 1;

	return j <= c->nodes ? j : 0;
}

/* For records: an hour and more is an hour and a bit. */
static inline uint32_t rf_us(uint64_t ns)
{
	return ns / 1000 > UINT32_MAX ? UINT32_MAX : (uint32_t)(ns / 1000);
}

static inline uint64_t rf_later(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* For a record whose sequence is lost: above it, though each join adds a million (join.c). */
static inline uint64_t rf_seq_beyond(const struct rf_core *c)
{
	return c->cfg.unix_ns / 16;
}

/* ---- core.c: effects ---- */
struct rf_effect *rf_emit(struct rf_core *c, enum rf_effect_kind kind);
void rf_emit_say(struct rf_core *c, const struct volume *v, enum rf_say code, uint32_t node,
		 uint64_t epoch, uint64_t a, uint64_t b);
/* About this node, and its epoch when it is about a volume. */
void rf_say_own(struct rf_core *c, const struct volume *v, enum rf_say code, uint64_t a,
		uint64_t b);
void rf_emit_send(struct rf_core *c, uint32_t to, const struct rf_msg *m);
void rf_emit_will(struct rf_core *c, enum rf_will which, const struct rf_msg *m);
/* For my epoch; for what an earlier incarnation left (epoch 0) while I have none. */
void rf_emit_fence(struct rf_core *c, enum rf_effect_kind kind, const struct volume *v,
		   uint64_t deadline_ns);
void rf_emit_hook(struct rf_core *c, struct volume *v, enum rf_hook hook);
void rf_halt(struct rf_core *c, uint32_t reason);
/* The slot, or the whole area, is not this incarnation's (any more): say why, and halt. */
void rf_over(struct rf_core *c, enum rf_say why, uint64_t a, uint64_t b);
uint32_t rf_random(struct rf_core *c, uint32_t below);

/* ---- quorum.c ---- */
static inline uint32_t rf_majority(uint32_t n) /* never reached by an empty set */
{
	return RF_RULE(MAJORITY, true) ? n / 2 + 1 : 1;
}
uint32_t rf_count(uint8_t disks);
enum rf_verdict { RF_LOST = -1, RF_PENDING = 0, RF_WON = 1 };
/* Is a majority done, out of reach, still open? One that failed may be done later. */
enum rf_verdict rf_disks_verdict(const struct rf_core *c, uint8_t done, uint8_t failed);
bool rf_most(const struct rf_core *c, uint8_t disks); /* are these a majority? */
/* The largest value that a majority of n reaches: sequences, versions, times. */
uint64_t rf_majority_reaches(const uint64_t *of, uint32_t n);

/* ---- heartbeat.c: heartbeat, own slot ---- */
void rf_heartbeat_advance(struct rf_core *c);
void rf_slot_change(struct rf_core *c); /* content changed: write as soon as possible */
void rf_slot_push(struct rf_core *c);
void rf_slot_wrote(struct rf_core *c, struct volume *v, const struct op *op,
		   const uint8_t *region);
void rf_own_read(struct rf_core *c, struct volume *v, const struct op *op, const uint8_t *read);
uint64_t rf_slot_majority(const struct rf_core *c); /* sequence durable on a majority */

/* ---- heartbeat_send.c: the datagram of the heartbeat ---- */
bool rf_announced(const struct rf_core *c, const struct volume *v); /* as led by this node */
uint64_t rf_clock_of_life(const struct rf_core *c);                 /* as heartbeats have it */
void rf_heartbeat_send(struct rf_core *c);
void rf_announce_beat(struct rf_core *c, uint64_t due_ns);
void rf_announce_suspected(struct rf_core *c, const struct volume *v); /* somebody campaigns */
void rf_announce_advance(struct rf_core *c);

/* ---- peers.c ---- */
void rf_peer_slot(struct rf_core *c, uint32_t node, uint32_t disk, const uint8_t *record);
void rf_peer_read(struct rf_core *c, uint32_t node); /* issue reads of its slot */
void rf_peer_message(struct rf_core *c, const struct rf_event *e);
bool rf_peer_hears(const struct rf_core *c, uint32_t node); /* heard on the network */
bool rf_peer_beats(const struct rf_core *c, uint32_t node); /* slot beats, or unknown */
bool rf_peer_moves(const struct rf_core *c, uint32_t node); /* beats, and did so of late */
/* It sent my clock back at its last turn: what is heard of it is no recording. */
bool rf_peer_answers(const struct rf_core *c, const struct peer *p);
void rf_peers_scan(struct rf_core *c);
void rf_peers_fill(struct rf_core *c, uint8_t *hears);
uint32_t rf_peers_rank(const struct rf_core *c, const struct volume *v);

/* ---- exit_message.c ---- */
void rf_will_make(struct rf_core *c);
bool rf_will_heard(struct rf_core *c, uint32_t from, const struct rf_msg *m); /* it was one */
void rf_will_restarts(struct rf_core *c, uint32_t node, uint64_t seq, uint64_t ns);
void rf_will_beat(struct rf_core *c);
bool rf_peer_died(const struct peer *p);
void rf_will_died(struct rf_core *c, uint32_t node, uint64_t seq);
bool rf_peer_restarts(const struct rf_core *c, const struct peer *p);

/* ---- claim.c: what claim regions teach ---- */
/* Judge one copy (NULL: it could not be read) for my epoch, or 0, and learn from it. */
enum rf_claim_verdict rf_region_judge(struct rf_core *c, struct volume *v, const struct op *op,
				      const uint8_t *region, uint64_t epoch);
void rf_region_read(struct rf_core *c, struct volume *v, const struct op *op,
		    const uint8_t *region);
void rf_region_look(struct rf_core *c, struct volume *v); /* ask for a read */
void rf_region_look_advance(struct rf_core *c, struct volume *v);
bool rf_region_whole(const struct rf_core *c, const struct volume *v);
bool rf_region_knows(const struct volume *v, uint64_t epoch); /* the disks do */
bool rf_leaderless(const struct rf_core *c, const struct volume *v);
void rf_leader_say(struct rf_core *c, struct volume *v);
void rf_decided_learn(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t owner,
		      uint64_t incarnation);

/* ---- declaration.c: the identities of the fences ---- */
void rf_declarations_learn(struct rf_core *c, struct volume *v, const uint8_t *region);
/* Fill in the fence of the epoch's owner. Returns false unless another node has it open. */
bool rf_declaration_of_leader(const struct rf_core *c, const struct volume *v,
			      struct rf_fence *fence);
void rf_declaration_advance(struct rf_core *c, struct volume *v);

/* ---- self_repair.c: records that a disk lost, while their writers live ---- */
void rf_mend_fill(struct rf_core *c, struct rf_slot *s); /* what my slot says of it */
/* A claim region could not be read whole. */
void rf_mend_region(struct rf_core *c, struct volume *v, uint32_t disk, bool sector_lost);
/* A read of its region showed nothing lost. */
void rf_mend_whole(struct volume *v);
/* What this node promised on the volume is lost. */
void rf_mend_promise(struct rf_core *c, struct volume *v);
void rf_mend_beat(struct rf_core *c);
/* Somebody could not read this region whole: is it my ballot? */
void rf_mend_look(struct rf_core *c, struct volume *v);
void rf_mend_checked(struct rf_core *c, struct volume *v, const struct op *op,
		     const uint8_t *record);

/* ---- rollback.c: quorum disks that were put back ---- */
bool rf_rollback_counts(const struct rf_core *c, uint32_t disk);
void rf_rollback_slot(struct rf_core *c, const struct op *op, const uint8_t *record);
/* Of a claim region that was read; false: this disk was put back, it counts no more. */
bool rf_rollback_region(struct rf_core *c, struct volume *v, const struct op *op,
			const uint8_t *region);
void rf_rollback_heard(struct rf_core *c, uint32_t node, uint32_t health);
/* Nothing that most disks say can be relied on: gates shut, no claim, the others hear it. */
void rf_rollback_refuse(struct rf_core *c);

/* ---- campaign.c ---- */
void rf_campaign_advance(struct rf_core *c, struct volume *v);
void rf_campaign_prevote(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			 uint32_t round, uint32_t hears, bool by_slot);
void rf_campaign_vote(struct rf_core *c, struct volume *v, uint32_t from, bool granted,
		      uint64_t epoch, uint32_t round, uint64_t known);
void rf_campaign_abandon(struct rf_core *c, struct volume *v, uint64_t wait_ns);
void rf_campaign_mandate(struct rf_core *c, struct volume *v);
void rf_campaign_name(struct rf_core *c, struct volume *v); /* my successor */
bool rf_campaign_early(const struct rf_core *c, const struct volume *v);

/* ---- maintenance.c ---- */
void rf_maintenance_read(struct rf_core *c, const struct rf_maintenance *m);
void rf_maintenance_beat(struct rf_core *c);
/* Returns true if a maintenance lasts and the last epoch was released to this node. */
bool rf_maintenance_has_handover(const struct rf_core *c, const struct volume *v);
/* Is the volume kept for another than this node? */
bool rf_maintenance_bars(const struct rf_core *c, const struct volume *v, uint32_t node);

/* ---- next_timeout.c ---- */
void rf_wake_plan(struct rf_core *c); /* at the end of a step */

/* ---- isolation.c ---- */
void rf_isolation_beat(struct rf_core *c);
void rf_isolation_sign(struct rf_core *c); /* a disk answered, a peer was heard */

/* ---- ballot.c ---- */
void rf_ballot_begin(struct rf_core *c, struct volume *v);
void rf_ballot_done(struct rf_core *c, struct volume *v, const struct op *op,
		    const uint8_t *region);
void rf_ballot_advance(struct rf_core *c, struct volume *v);

/* ---- cache.c ---- */
bool rf_cache_is_flushed(const struct volume *v); /* as far as the current role needs it */
void rf_cache_advance(struct rf_core *c, struct volume *v);
void rf_cache_flushed(struct rf_core *c, struct volume *v, uint32_t result);
void rf_cache_set_deadline(struct rf_core *c, const struct volume *v);

/* ---- lease.c ---- */
bool rf_lease_is_unenforced(const struct volume *v); /* no fence stops a late write */
bool rf_renewing(const struct volume *v);            /* my slot says OPEN and renewals run */
static inline bool rf_owning(const struct volume *v) /* the epoch is mine, and not lost */
{
	return v->role >= RF_ROLE_EXCLUDING && v->role <= RF_ROLE_ACTIVE;
}
/* The leadership has ended, but its lease is renewed until its work has stopped. */
bool rf_lease_covers_stop(const struct volume *v);
static inline bool rf_lease_is_renewed(const struct volume *v)
{
	return rf_renewing(v) || rf_lease_covers_stop(v);
}
void rf_lease_open(struct rf_core *c, struct volume *v);
void rf_lease_observe(struct rf_core *c, struct volume *v, const struct op *op,
		      const uint8_t *region);
void rf_lease_fence_said(struct rf_core *c, struct volume *v);
void rf_lease_granted(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t result);
void rf_lease_advance(struct rf_core *c, struct volume *v);

/* ---- leadership.c: from the open gate to the closed one ---- */
void rf_leadership_loaded(struct rf_core *c, struct volume *v);
void rf_leadership_hook(struct rf_core *c, struct volume *v, uint32_t hook, uint64_t epoch,
			int32_t status);
void rf_role_set(struct volume *v, enum rf_role role); /* only along its steps */
void rf_leadership_check(struct rf_core *c, struct volume *v);
void rf_leadership_superseded(struct rf_core *c, struct volume *v);
void rf_leadership_lose(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to);
/* Left in peace: it goes on being announced until its slot says closed. */
bool rf_leadership_voluntary(enum rf_cause cause);
void rf_leadership_revoked(struct rf_core *c, struct volume *v, uint64_t epoch,
			   uint32_t result);
void rf_leadership_report_drain(struct rf_core *c, struct volume *v, bool is_drained);
void rf_leadership_advance(struct rf_core *c, struct volume *v);
/* What made this node's leaderships fail may be over: it need not wait any more. */
void rf_leadership_retry(struct volume *v);

#endif
