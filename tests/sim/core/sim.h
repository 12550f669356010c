/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A world for the real core: one process, one clock, one generator.
 *
 * Time is virtual and moves from event to event; nothing sleeps. Every choice
 * is drawn from one generator seeded by the seed that is printed first, so a
 * seed is a schedule. Which faults may meet stands in fault_mix.h;
 * what must hold whatever happens is the oracles' (oracle.h).
 */
#ifndef RF_SIM_H
#define RF_SIM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "daemon/node/decision_text.h"
#include "daemon/lib/format/timing.h"
#include "daemon/net/aead.h"
#include "daemon/node/node.h"

#include "fault_mix.h"
#include "random.h"
#include "daemon/lib/area/store.h"

#define CELL_BYTES 544u /* usually kept of a stride: a record, and 32 bytes of payload */
#define PAYLOAD_BYTES 24u
#define AREAS_MAX 7u /* formats in a run; a write carries three bits of it */
#define UNIX_START_NS 1700000000000000000ull
#define NEVER UINT64_MAX

struct world;

/* ---- the heap of things to come ---- */

enum event_kind {
	EV_WAKE = 1, /* the core asked for a tick */
	EV_OP,       /* a disk operation goes on */
	EV_PACKET,   /* a datagram arrives */
	EV_FENCE,    /* a fencer serves its oldest request */
	EV_ANSWER,   /* a fencer's answer arrives */
	EV_HOOK,     /* a hook ends */
	EV_QUIET,    /* all that ran under a leadership is gone */
	EV_WRITER,   /* the application writes */
	EV_LAST,     /* the application's last write, just before the deadline */
	EV_ARRIVE,   /* a write reaches the target */
	EV_LAND,     /* a write reaches the medium */
	EV_DIRECT,   /* a step of a program that uses the LUN directly, or of its writes */
	EV_FAULT,    /* something goes wrong */
	EV_RESUME,   /* a pause ends */
	EV_START,    /* a daemon is started */
	EV_KILL,     /* a daemon dies */
	EV_AUDIT,    /* slow oracles look around */
	EV_PHASE,    /* faults stop, or the next part of the quiet phase */
	EV_SCRIPT,   /* a scenario goes on */
	EV_REPLACE,  /* a blank disk in the place of one that died is filled */
	EV_REPAIR,   /* all nodes were stopped for so long that nothing is under way */
	EV_STANDIN,  /* what outlives a daemon looks around */
	EV_CHANGE,   /* `ringfence change` takes its next step */
	EV_SCOUT,    /* a daemon looks at the notice */
	EV_CROSS,    /* a read or write of one that crosses ends */
};

struct happening {
	uint64_t at, order;
	uint64_t b, c;
	uint32_t a, life;
	uint16_t host;
	uint8_t kind;
};

struct heap {
	struct happening *item;
	uint32_t count, capacity;
	uint64_t order;
};

void heap_push(struct heap *h, const struct happening *e);
bool heap_pop(struct heap *h, struct happening *out);
/* What was put off for a host until `then` comes at `now`. */
void heap_sooner(struct heap *h, uint32_t host, uint64_t then, uint64_t now);

/* ---- disks ---- */

struct path {                 /* from a host to a disk, or a disk itself */
	uint64_t slow_until;  /* operations take up to slow_ns */
	uint64_t stuck_until; /* operations end only then */
	uint64_t lost_until;  /* operations fail */
	uint64_t slow_ns;
	bool reads; /* lost for writes only: reads work */
	enum {
		SLOW_ALL,
		SLOW_WRITES, /* these and the next ones in scripts only */
		SLOW_READS,  /* what writes nothing, and of that: */
		SLOW_OWN,    /* own slot and mailbox */
		SLOW_CLAIMS, /* a claim region */
	} only;
	bool stale; /* what a slow read brings was true when it began (scripts only) */
};

struct disk {
	uint8_t *cells;
	uint8_t *bad; /* strides that cannot be read: 1 medium error, until it is
		       * written; 2 garbage, as long; 3 medium error for ever */
	struct path path;
	uint64_t ops;     /* submitted */
	uint8_t *copy;    /* of the cells, to be brought back; NULL = none */
	uint64_t back_ns; /* when it was */
};

struct disk_op {
	struct disk_op *next; /* free list */
	uint32_t index, serial, host, life, core_op, disk, site;
	uint32_t write_stride, read_stride, read_count, data_len, read_len;
	uint64_t submit, land, wrote_at, sample, end, deadline;
	bool used, writes, reads, landed, wrote, sampled, late, orphan, torn, dropped;
	int32_t status;
	uint8_t *cells; /* what was read */
	uint32_t cells_max;
	uint8_t *data; /* what is written: the last member, a new operation keeps it */
};

/* ---- datagrams ---- */

struct packet {
	struct packet *next;
	uint32_t index, uses, from, len;
	bool forged; /* by somebody who has no key */
	uint8_t data[RF_DATAGRAM_BYTES];
};

#define REPLAYS 64u

/* ---- fences ---- */

struct fence_request {
	uint32_t verb, life;
	uint32_t area;
	uint64_t epoch, incarnation, deadline_ns;
};

#define FENCE_QUEUE 32u

struct stamp { /* of a write; epoch 0 = none */
	uint64_t epoch, incarnation;
};

/* A program that uses the LUN directly, and its host's cache and queue (direct.c). */
struct direct {
	struct stamp program, dirty;
	bool is_running, has_pass;
	uint64_t stop_at;           /* world time; NEVER before SIGTERM */
	uint64_t deadline_ns;       /* host clock, as the program's supervisor knows it */
	uint64_t pass_deadline_ns;  /* host clock, as the fencer knows it */
	uint64_t cached_writes;     /* writes on the medium when the cache was filled */
	uint32_t queued;            /* writes that have not reached the medium */
	uint32_t cancelled_life;    /* the daemon that waits for the program; 0 = none */
	struct fence_request flush; /* waits for the queue; verb 0 = none */
};

struct gate {                        /* of one host and volume */
	uint32_t area;               /* that it was made for */
	uint64_t epoch, incarnation; /* of the present instance, 0 = none */
	uint64_t deadline_ns;        /* host clock; target: unused */
	uint64_t latched;            /* the highest epoch that was shut */
	bool shut, opener, held, draining, ticking, last_armed;
	uint32_t drain_life;
	uint64_t drain_epoch;
	uint32_t in_flight;
	uint64_t connection; /* target: a closed one is refused */
	uint64_t seq, free_at;
	struct fence_request queue[FENCE_QUEUE];
	uint32_t head, count;
	struct fence_request stuck; /* a grant in a fencer that outlived its daemon */
	struct direct direct;
};

#define SERVERS 2u /* NBD servers that can export the same volume */

struct target_wait {
	uint32_t host, life, verb;
	uint64_t epoch, incarnation;
};

struct target { /* of one volume: enforcement at the storage */
	uint64_t epoch, incarnation;
	uint64_t writes; /* that have reached the medium; direct.c only */
	uint32_t node, in_flight, waits;
	struct target_wait wait[16];
};

/* ---- hosts ---- */

#define STANDIN_LOOK_NS 4000000ull

struct standin {
	enum { STANDIN_SLEEPS, STANDIN_TELLS, STANDIN_WAITS, STANDIN_CLOSES } stage;
	struct rf_life *life;
	uint64_t until;     /* the end of this stage */
	uint64_t completed; /* the kernel is done with what the daemon submitted */
};

struct host {
	struct world *world;
	uint32_t index, id;
	uint32_t life; /* counts processes: events of a dead one are dropped */
	bool alive, impostor, absent, halted, joined, stopped, crashed;
	bool bystander;              /* its configuration names no volume of the area */
	uint32_t area, crashed_area; /* of this life; of the one that crashed */
	uint32_t calls, kill_at;     /* die at this port call of a step; 0 = do not */
	uint64_t incarnation, boot;
	/* boot clock: at world time `base`, it showed `shown` */
	uint64_t base, shown, last_ns;
	int64_t drift_ppm;
	uint32_t priority;
	bool unplugged;
	uint64_t paused_until; /* daemon or whole machine; 0 = runs */
	bool vm_paused;
	uint64_t wake_ns, wake_serial;
	uint64_t started, joined_at;
	struct rf_seal *seal;
	uint8_t will[RF_WILLS][256]; /* sealed: for when the daemon dies on a living host */
	uint32_t will_len[RF_WILLS];
	struct standin standin;
	uint32_t site;       /* that its daemon and its life belong to: moves.c */
	uint32_t built_site; /* that memory and seal were made for */
	bool crosses;        /* it ended in order to */
	struct crossing *crossing;
	struct rf_old_leases old;
	struct path path[RF_DISKS_MAX];
	struct gate *gate;
	struct rf_node *node;
	void *memory;
	bool put_pending[RF_VOLUMES_MAX];
	uint64_t put_value[RF_VOLUMES_MAX];
	uint64_t seen[RF_VOLUMES_MAX];    /* what daemon/node/seen_epochs.c keeps, */
	uint64_t lasting[RF_VOLUMES_MAX]; /* and what of it outlives the boot */
};

/* What runs on the hosts of a world, when it is not the bare core and node.c. */
struct program {
	void (*start)(struct world *w, struct host *h);
	void (*end)(struct world *w, struct host *h); /* it was killed */
	void (*event)(struct world *w, struct host *h, struct rf_event *e);
	void (*datagram)(struct world *w, struct host *h, const uint8_t *data, size_t len);
	void (*wrote)(struct world *w, struct host *h, uint32_t op); /* its read goes on */
};

/* ---- counters ---- */

struct tally {
	uint64_t events, steps, disk_ops, disk_bytes, datagrams, landed, refused;
	uint64_t kills, pauses, leaderships, puts;
	uint64_t changes, carried; /* that were finished; leaderships that crossed */
};

enum phase { PHASE_FAULTS, PHASE_FIND, PHASE_STEADY, PHASE_OVER };

/* An area and its successors. The one in view has its superblock and disks in the world. */
#define SITES_MAX 6u
#define MOVES_MORE_NODES 2u /* ids that a successor may have beyond the hosts */
struct moves {
	struct site {
		struct rf_super super;
		struct disk disk[RF_DISKS_MAX];
	} site[SITES_MAX];
	uint32_t in_view, newest;
	uint32_t stage; /* RF_STAGE_* of the change to the newest */
};

struct oracles; /* oracle.h */

struct world {
	uint64_t seed, now;
	struct rng rng;
	struct fault_mix mix;
	struct rf_super super;
	enum phase phase;
	uint64_t fault_end, find_by, steady_end;
	uint32_t area; /* counts formats: records of an earlier one are foreign */
	uint64_t formatted;
	bool gone_back; /* most disks were brought back as they had been */

	struct heap heap;
	struct disk disk[RF_DISKS_MAX];
	uint32_t strides, cell_bytes;
	struct disk_op **op;
	struct disk_op *op_free;
	uint32_t ops;
	struct packet **packet;
	struct packet *packet_free;
	uint32_t packets;
	struct packet replay[REPLAYS];
	uint32_t replays;
	struct host *host;
	uint32_t hosts;
	uint8_t *cut; /* [from * hosts + to] */
	struct target *target;
	uint8_t *scratch;
	uint64_t value; /* last state value put */
	bool replacing; /* a quorum disk is being replaced; slots as they were then: */
	uint64_t slot_seen[RF_NODES_MAX + 1];

	struct moves moves;
	struct oracles *oracles;
	struct tally tally;
	FILE *trace;
	bool violated;
	bool outcomes;                 /* judge outcomes only */
	struct host *stepping;         /* whose core is at work */
	const struct program *program; /* NULL: the bare core */
	char violation[512];
	/* a scenario listens to what is said */
	void (*listen)(void *listener, struct host *h, const struct rf_decision *d);
	void *listener;
	void (*script)(void *listener, uint64_t arg);
};

/* ---- world.c ---- */
struct world *world_new(void);
void world_free(struct world *w);
/* Everything is forgotten, then drawn anew from the mix. */
void world_reset(struct world *w, uint64_t seed, const struct fault_mix *mix);
bool world_step(struct world *w); /* false: nothing left, or over */
void world_run(struct world *w);
void world_until(struct world *w, uint64_t at);
void after(struct world *w, uint64_t at, enum event_kind kind, uint32_t host, uint32_t a,
	   uint64_t b, uint64_t c);
__attribute__((format(printf, 2, 3))) void trace(struct world *w, const char *format, ...);
__attribute__((format(printf, 3, 4))) void violate(struct world *w, const char *oracle,
						   const char *format, ...);
/* A rule is broken, by its letter: nothing bad has come of it yet. A run that asks for
 * outcomes goes on. */
#define violate_rule(w, ...) ((w)->outcomes ? (void)0 : violate(w, __VA_ARGS__))

/* ---- disk.c ---- */
void disks_reset(struct world *w);
int disk_submit(struct world *w, struct host *h, const struct rf_effect *e);
void disk_event(struct world *w, const struct happening *e);
void disks_format(struct world *w);
void disk_orphan(struct world *w, struct host *h); /* its process is dead */
void disk_hurry(struct world *w);                  /* faults are over: nothing stays stuck */
/* Its process is dead, and the kernel completes what it has: by when? NEVER: not within the
 * limit, nothing was done. */
uint64_t disk_outlive(struct world *w, struct host *h, uint64_t limit_ns);
void disk_write_now(struct world *w, struct host *h, uint32_t disk, uint64_t offset,
		    uint8_t *record);
uint8_t *disk_cell(struct world *w, uint32_t disk, uint64_t offset);
void disk_copy_region(struct world *w, uint32_t disk, uint32_t volume);

/* ---- snapshot.c: what an array does to a disk ---- */
void disk_snapshot(struct world *w, uint32_t disk);
void disk_rollback(struct world *w, uint32_t disk); /* to its last snapshot, if any */
void disk_forget(struct world *w, uint32_t disk);   /* its snapshot */
void fault_rollback(struct world *w);

/* ---- repair.c: claim records that are lost for good ---- */
void repair_begin(struct world *w, uint32_t volume);
void repair_end(struct world *w, uint32_t volume);
void repair_volume(struct world *w, uint32_t volume, uint64_t above); /* nobody runs */

/* ---- replace.c: a quorum disk dies, and a blank one takes its place ---- */
void replace_begin(struct world *w);
void replace_end(struct world *w, uint32_t disk);

/* ---- net.c ---- */
void net_reset(struct world *w);
void net_send(struct world *w, struct host *h, const struct rf_effect *e);
void net_datagram(struct world *w, struct host *h, const uint8_t *data, size_t len);
void net_event(struct world *w, const struct happening *e);
void net_will(struct world *w, struct host *h, enum rf_will which); /* after its death */
void net_replay(struct world *w);
void net_forge(struct world *w);
void net_born(struct world *w, struct host *h);
void net_unplug(struct world *w, struct host *h); /* and it knows that */
void net_cut(struct world *w, uint32_t from, uint32_t to, bool on);
void net_heal(struct world *w);

/* ---- gate.c, target.c ---- */
int fence_submit(struct world *w, struct host *h, uint32_t verb, const struct rf_effect *e);
void fence_event(struct world *w, const struct happening *e);
void fence_answer(struct world *w, struct host *h, uint32_t life, uint32_t volume,
		  uint32_t verb, uint64_t epoch, uint32_t result);
void gate_writer(struct world *w, const struct happening *e, bool last);
void gate_land(struct world *w, const struct happening *e);
bool gate_admits(struct world *w, const struct host *h, uint32_t volume);
void gate_drained(struct world *w, struct host *h, uint32_t volume);
uint32_t gate_adopt(struct world *w, struct host *h, uint32_t volume,
		    const struct fence_request *r);
void gate_write(struct world *w, struct host *h, uint32_t volume, uint64_t delay);
void gate_reboot(struct world *w, struct host *h);
void gate_orphan(struct world *w, struct host *h, uint32_t volume);
void target_serve(struct world *w, struct host *h, uint32_t volume,
		  const struct fence_request *r);
void target_arrive(struct world *w, const struct happening *e);
/* Return the NBD server through which this host writes the volume. */
struct target *target_of(const struct world *w, const struct host *h, uint32_t volume);
void target_declare(struct world *w, struct host *h);
void target_landed(struct world *w, struct host *h, uint32_t volume);
void target_formatted(struct world *w);
void target_idle(struct world *w, struct host *h, uint32_t volume);
bool volume_at_target(const struct world *w, uint32_t volume);

/* ---- direct.c; the functions that return bool do nothing if they return false ---- */
void direct_describe_fence(struct world *w, struct host *h);
void direct_start(struct world *w, struct host *h, const struct rf_effect *promote);
bool direct_cancel(struct world *w, struct host *h, const struct rf_effect *cancel);
void direct_set_deadline(struct world *w, struct host *h, uint32_t volume,
			 uint64_t deadline_ns);
bool direct_serve(struct world *w, struct host *h, uint32_t volume,
		  const struct fence_request *r);
void direct_event(struct world *w, const struct happening *e);

/* ---- host.c ---- */
uint64_t host_clock(const struct world *w, const struct host *h);
uint64_t host_clock_at(const struct host *h, uint64_t at); /* of this boot */
uint64_t host_when(const struct world *w, const struct host *h, uint64_t clock_ns);
void host_start(struct world *w, struct host *h);
void host_kill(struct world *w, struct host *h);
void host_reboot(struct world *w, struct host *h);
void host_pause(struct world *w, struct host *h, uint64_t ns, bool vm);
void host_resume(struct world *w, struct host *h);
void host_event(struct world *w, struct host *h, struct rf_event *e);
void host_happening(struct world *w, const struct happening *e);
/* A tick when its clock shows this; NEVER: none. It replaces the last one. */
void host_wake(struct world *w, struct host *h, uint64_t clock_ns);
bool host_current(const struct world *w, const struct host *h); /* of the present area */
bool host_leads(const struct world *w, const struct host *h, uint32_t volume);
struct host *host_leader(struct world *w, uint32_t volume);

/* ---- moves.c, crossing.c: `ringfence change` ---- */

struct site_store {
	struct rf_store store;
	struct world *world;
	uint32_t site;
	struct crossing *crossing; /* whose time passes, and who may fail; NULL: nobody's */
};

struct site_store site_store(struct world *w, uint32_t site, struct crossing *x);
uint32_t site_view(struct world *w, uint32_t site); /* returns the one that was in view */
uint32_t site_current(struct world *w);             /* the newest that is founded */
void moves_begin(struct world *w);
void moves_end(struct world *w);
void moves_event(struct world *w, const struct happening *e);
bool moves_start(struct world *w, struct host *h); /* false: its life crosses first */
void crossing_begin(struct world *w, struct host *h);
void crossing_event(struct world *w, struct host *h);
void crossing_dies(struct host *h);
void crossing_end(struct world *w, struct host *h); /* the run is over */

/* ---- standin.c ---- */
void standin_keep(void *host);
bool standin_begin(struct world *w, struct host *h); /* false: there is no life to go on */
void standin_event(struct world *w, const struct happening *e);
void standin_revoked(struct host *h, uint32_t volume, uint64_t epoch);
void standin_end(struct host *h);

/* ---- operator.c: people, and what runs under a leadership ---- */
int hook_start(struct world *w, struct host *h, const struct rf_effect *e);
int cancel_start(struct world *w, struct host *h, const struct rf_effect *e);
void operator_admin(struct world *w, struct host *h, uint32_t verb, uint32_t volume,
		    uint32_t node);
void operator_put(struct world *w, struct host *h, uint32_t volume);
void operator_stop(struct world *w, uint32_t node);
void operator_format(struct world *w);

/* ---- faults.c ---- */
void fault_next(struct world *w);
void fault_strike(struct world *w, struct host *h, uint32_t volume, enum fault f);
void fault_event(struct world *w);
void faults_over(struct world *w);

/* ---- twins.c ---- */
void twin_comes_or_goes(struct world *w);
void twin_wakes(struct world *w, const struct host *h, const struct disk_op *op);

/* ---- scale.c: what growth costs ---- */
int scale_run(void);

#endif
