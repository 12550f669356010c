/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A world for the real core: one process, one clock, one generator.
 *
 * Time is virtual and moves from event to event; nothing sleeps. Every choice
 * is drawn from one generator seeded by the seed that is printed first, so a
 * seed is a schedule. Which faults may meet stands in fault_mix.h;
 * what must hold whatever happens is the oracles' (oracle.h).
 */
#ifndef RF_TESTS_SIM_CORE_SIM_H
#define RF_TESTS_SIM_CORE_SIM_H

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
#define FORMATS_MAX 7u /* formats in a run; a write carries three bits of it */
#define UNIX_START_NS 1700000000000000000ull
#define NEVER UINT64_MAX

struct sim;

/* ---- the heap of things to come ---- */

enum event_kind {
	EV_WAKE = 1,    /* the core asked for a tick */
	EV_OP,          /* a disk operation goes on */
	EV_PACKET,      /* a datagram arrives */
	EV_FENCE,       /* a fencer serves its oldest request */
	EV_FENCE_REPLY, /* a fencer's answer arrives */
	EV_HOOK,        /* a hook ends */
	EV_QUIET,       /* all that ran under a leadership is gone */
	EV_WRITER,      /* the application writes */
	EV_LAST_WRITE,  /* the application's last write, just before the deadline */
	EV_ARRIVE,      /* a write reaches the target */
	EV_LAND,        /* a write reaches the medium */
	EV_DIRECT,      /* a step of a program that uses the LUN directly, or of its writes */
	EV_FAULT,       /* something goes wrong */
	EV_RESUME,      /* a pause ends */
	EV_START,       /* a daemon is started */
	EV_KILL,        /* a daemon dies */
	EV_AUDIT,       /* slow oracles look around */
	EV_PHASE,       /* faults stop, or the next part of the quiet phase */
	EV_SCRIPT,      /* a scenario goes on */
	EV_REPLACE,     /* a blank disk in the place of one that died is filled */
	EV_REPAIR,      /* all nodes were stopped for so long that nothing is under way */
	EV_HOLDER,      /* what outlives a daemon looks around */
	EV_CHANGE,      /* `ringfence change` takes its next step */
	EV_PREFLIGHT,   /* a daemon looks at the notice */
	EV_SWITCH_IO,   /* a read or write of one that crosses ends */
};

struct sim_event {
	uint64_t at, order;
	uint64_t b, c;
	uint32_t a, run_id;
	uint16_t host;
	uint8_t kind;
};

struct heap {
	struct sim_event *item;
	uint32_t count, capacity;
	uint64_t order;
};

void heap_push(struct heap *h, const struct sim_event *e);
bool heap_pop(struct heap *h, struct sim_event *out);
/* What was put off for a host until `then` comes at `now`. */
void heap_reschedule(struct heap *h, uint32_t host, uint64_t then, uint64_t now);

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
	uint64_t ops;         /* submitted */
	uint8_t *snapshot;    /* of the cells, to be brought back; NULL = none */
	uint64_t rollback_ns; /* when it was */
};

struct disk_op {
	struct disk_op *next; /* free list */
	uint32_t index, serial, host, run_id, core_op, disk, area_index;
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
	uint32_t verb, run_id;
	uint32_t area;
	uint64_t epoch, incarnation, deadline_ns;
};

#define FENCE_QUEUE 32u

struct stamp { /* of a write; epoch 0 = none */
	uint64_t epoch, incarnation;
};

/* A program that uses the LUN directly, and its host's cache and queue (direct_writer.c). */
struct direct {
	struct stamp program, dirty;
	bool is_running, has_pass;
	uint64_t stop_at;           /* world time; NEVER before SIGTERM */
	uint64_t deadline_ns;       /* host clock, as the program's supervisor knows it */
	uint64_t pass_deadline_ns;  /* host clock, as the fencer knows it */
	uint64_t cached_writes;     /* writes on the medium when the cache was filled */
	uint32_t queued;            /* writes that have not reached the medium */
	uint32_t cancelled_run_id;  /* the daemon that waits for the program; 0 = none */
	struct fence_request flush; /* waits for the queue; verb 0 = none */
};

struct gate {                        /* of one host and volume */
	uint32_t area;               /* that it was made for */
	uint64_t epoch, incarnation; /* of the present instance, 0 = none */
	uint64_t deadline_ns;        /* host clock; target: unused */
	uint64_t closed_epoch;       /* the highest epoch that was shut */
	bool closed, has_opener, held, draining, ticking, last_armed;
	uint32_t drain_run_id;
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
	uint32_t host, run_id, verb;
	uint64_t epoch, incarnation;
};

struct target { /* of one volume: enforcement at the storage */
	uint64_t epoch, incarnation;
	uint64_t writes; /* that have reached the medium; direct_writer.c only */
	uint32_t node, in_flight, waits;
	struct target_wait wait[16];
};

/* ---- hosts ---- */

#define HOLDER_POLL_NS 4000000ull

struct holder {
	enum { HOLDER_IDLE, HOLDER_ANNOUNCING, HOLDER_WAITING, HOLDER_CLOSING } stage;
	struct rf_core_checkpoint *checkpoint;
	uint64_t until;     /* the end of this stage */
	uint64_t completed; /* the kernel is done with what the daemon submitted */
};

struct host {
	struct sim *sim;
	uint32_t index, id;
	uint32_t run_id; /* counts processes: events of a dead one are dropped */
	bool alive, is_duplicate, absent, halted, joined, stopped, crashed;
	bool bystander;              /* its configuration names no volume of the area */
	uint32_t area, crashed_area; /* of this life; of the one that crashed */
	uint32_t calls, kill_at;     /* die at this port call of a step; 0 = do not */
	uint64_t incarnation, boot;
	/* boot clock: at world time `base`, it showed `base_clock_ns` */
	uint64_t base, base_clock_ns, last_ns;
	int64_t drift_ppm;
	uint32_t priority;
	bool unplugged;
	uint64_t paused_until; /* daemon or whole machine; 0 = runs */
	bool vm_paused;
	uint64_t wake_ns, wake_serial;
	uint64_t started, joined_at;
	struct rf_aead *aead;
	uint8_t exit_message[RF_EXIT_MESSAGES]
			    [256]; /* sealed: for when the daemon dies on a living host */
	uint32_t exit_message_len[RF_EXIT_MESSAGES];
	struct holder holder;
	uint32_t area_index;       /* that its daemon and its life belong to: migrate.c */
	uint32_t built_area_index; /* that memory and seal were made for */
	bool needs_switch;         /* it ended in order to */
	struct area_switch *area_switch;
	struct rf_old_leases old;
	struct path path[RF_DISKS_MAX];
	struct gate *gate;
	struct rf_node *node;
	void *memory;
	bool put_pending[RF_VOLUMES_MAX];
	uint64_t put_value[RF_VOLUMES_MAX];
	uint64_t seen_epochs[RF_VOLUMES_MAX];      /* what daemon/node/seen_epochs.c keeps, */
	uint64_t persisted_epochs[RF_VOLUMES_MAX]; /* and what of it outlives the boot */
};

/* What runs on the hosts of a world, when it is not the bare core and node.c. */
struct program {
	void (*start)(struct sim *w, struct host *h);
	void (*end)(struct sim *w, struct host *h); /* it was killed */
	void (*event)(struct sim *w, struct host *h, struct rf_event *e);
	void (*datagram)(struct sim *w, struct host *h, const uint8_t *data, size_t len);
	void (*wrote)(struct sim *w, struct host *h, uint32_t op); /* its read goes on */
};

/* ---- counters ---- */

struct sim_counters {
	uint64_t events, steps, disk_ops, disk_bytes, datagrams, landed, refused;
	uint64_t kills, pauses, leaderships, puts;
	uint64_t changes, carried; /* that were finished; leaderships that crossed */
};

enum phase { PHASE_FAULTS, PHASE_FIND, PHASE_STEADY, PHASE_OVER };

/* An area and its successors. The one in view has its superblock and disks in the world. */
#define SIM_AREAS_MAX 6u
#define MIGRATION_EXTRA_NODES 2u /* ids that a successor may have beyond the hosts */
struct migration {
	struct sim_area {
		struct rf_super super;
		struct disk disk[RF_DISKS_MAX];
	} areas[SIM_AREAS_MAX];
	uint32_t selected, newest;
	uint32_t stage; /* RF_STAGE_* of the change to the newest */
};

struct oracles; /* oracle.h */

struct sim {
	uint64_t seed, now;
	struct rng rng;
	struct fault_mix mix;
	struct rf_super super;
	enum phase phase;
	uint64_t fault_end, find_by, steady_end;
	uint32_t area; /* counts formats: records of an earlier one are foreign */
	uint64_t formatted;
	bool rolled_back; /* most disks were brought back as they had been */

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

	struct migration migration;
	struct oracles *oracles;
	struct sim_counters counters;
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
struct sim *sim_new(void);
void sim_free(struct sim *w);
/* Everything is forgotten, then drawn anew from the mix. */
void sim_reset(struct sim *w, uint64_t seed, const struct fault_mix *mix);
bool sim_step(struct sim *w); /* false: nothing left, or over */
void sim_run(struct sim *w);
void sim_run_until(struct sim *w, uint64_t at);
void schedule_event(struct sim *w, uint64_t at, enum event_kind kind, uint32_t host, uint32_t a,
		    uint64_t b, uint64_t c);
__attribute__((format(printf, 2, 3))) void trace(struct sim *w, const char *format, ...);
__attribute__((format(printf, 3, 4))) void report_violation(struct sim *w, const char *oracle,
							    const char *format, ...);
/* A rule is broken, by its letter: nothing bad has come of it yet. A run that asks for
 * outcomes goes on. */
#define violate_rule(w, ...) ((w)->outcomes ? (void)0 : report_violation(w, __VA_ARGS__))

/* ---- disk.c ---- */
void disks_reset(struct sim *w);
int disk_submit(struct sim *w, struct host *h, const struct rf_effect *e);
void disk_event(struct sim *w, const struct sim_event *e);
void disks_format(struct sim *w);
void disk_orphan(struct sim *w, struct host *h); /* its process is dead */
void disk_clear_faults(struct sim *w);           /* faults are over: nothing stays stuck */
/* Its process is dead, and the kernel completes what it has: by when? NEVER: not within the
 * limit, nothing was done. */
uint64_t disk_complete_after_exit(struct sim *w, struct host *h, uint64_t limit_ns);
void disk_write_now(struct sim *w, struct host *h, uint32_t disk, uint64_t offset,
		    uint8_t *record);
uint8_t *disk_cell(struct sim *w, uint32_t disk, uint64_t offset);
void disk_copy_region(struct sim *w, uint32_t disk, uint32_t volume);

/* ---- snapshot.c: what an array does to a disk ---- */
void disk_snapshot(struct sim *w, uint32_t disk);
void disk_rollback(struct sim *w, uint32_t disk);      /* to its last snapshot, if any */
void disk_drop_snapshot(struct sim *w, uint32_t disk); /* its snapshot */
void fault_rollback(struct sim *w);

/* ---- repair.c: claim records that are lost for good ---- */
void repair_begin(struct sim *w, uint32_t volume);
void repair_end(struct sim *w, uint32_t volume);
void repair_rebuild_volume(struct sim *w, uint32_t volume, uint64_t above); /* nobody runs */

/* ---- replace.c: a quorum disk dies, and a blank one takes its place ---- */
void replace_begin(struct sim *w);
void replace_end(struct sim *w, uint32_t disk);

/* ---- net.c ---- */
void net_reset(struct sim *w);
void net_send(struct sim *w, struct host *h, const struct rf_effect *e);
void net_datagram(struct sim *w, struct host *h, const uint8_t *data, size_t len);
void net_event(struct sim *w, const struct sim_event *e);
void net_send_exit_message(struct sim *w, struct host *h,
			   enum rf_exit_message which); /* after its death */
void net_replay(struct sim *w);
void net_forge(struct sim *w);
void net_init_host(struct sim *w, struct host *h);
void net_unplug(struct sim *w, struct host *h); /* and it knows that */
void net_cut(struct sim *w, uint32_t from, uint32_t to, bool on);
void net_heal(struct sim *w);

/* ---- gate.c, target.c ---- */
int fence_submit(struct sim *w, struct host *h, uint32_t verb, const struct rf_effect *e);
void fence_event(struct sim *w, const struct sim_event *e);
void fence_reply(struct sim *w, struct host *h, uint32_t run_id, uint32_t volume, uint32_t verb,
		 uint64_t epoch, uint32_t result);
void gate_writer(struct sim *w, const struct sim_event *e, bool last);
void gate_land(struct sim *w, const struct sim_event *e);
bool gate_admits(struct sim *w, const struct host *h, uint32_t volume);
void gate_drained(struct sim *w, struct host *h, uint32_t volume);
uint32_t gate_adopt(struct sim *w, struct host *h, uint32_t volume,
		    const struct fence_request *r);
void gate_write(struct sim *w, struct host *h, uint32_t volume, uint64_t delay);
void gate_reboot(struct sim *w, struct host *h);
void gate_orphan(struct sim *w, struct host *h, uint32_t volume);
void target_serve(struct sim *w, struct host *h, uint32_t volume,
		  const struct fence_request *r);
void target_arrive(struct sim *w, const struct sim_event *e);
/* Return the NBD server through which this host writes the volume. */
struct target *target_of(const struct sim *w, const struct host *h, uint32_t volume);
void target_declare(struct sim *w, struct host *h);
void target_landed(struct sim *w, struct host *h, uint32_t volume);
void target_formatted(struct sim *w);
void target_idle(struct sim *w, struct host *h, uint32_t volume);
bool volume_at_target(const struct sim *w, uint32_t volume);

/* ---- direct_writer.c; the functions that return bool do nothing if they return false ---- */
void direct_describe_fence(struct sim *w, struct host *h);
void direct_start(struct sim *w, struct host *h, const struct rf_effect *promote);
bool direct_cancel(struct sim *w, struct host *h, const struct rf_effect *cancel);
void direct_set_deadline(struct sim *w, struct host *h, uint32_t volume, uint64_t deadline_ns);
bool direct_serve(struct sim *w, struct host *h, uint32_t volume,
		  const struct fence_request *r);
void direct_event(struct sim *w, const struct sim_event *e);

/* ---- host.c ---- */
uint64_t host_clock(const struct sim *w, const struct host *h);
uint64_t host_clock_at(const struct host *h, uint64_t at); /* of this boot */
uint64_t host_when(const struct sim *w, const struct host *h, uint64_t clock_ns);
void host_start(struct sim *w, struct host *h);
void host_kill(struct sim *w, struct host *h);
void host_reboot(struct sim *w, struct host *h);
void host_pause(struct sim *w, struct host *h, uint64_t ns, bool vm);
void host_resume(struct sim *w, struct host *h);
void host_event(struct sim *w, struct host *h, struct rf_event *e);
void host_handle_event(struct sim *w, const struct sim_event *e);
/* A tick when its clock shows this; NEVER: none. It replaces the last one. */
void host_wake(struct sim *w, struct host *h, uint64_t clock_ns);
bool host_in_current_area(const struct sim *w, const struct host *h); /* of the present area */
bool host_leads(const struct sim *w, const struct host *h, uint32_t volume);
struct host *host_leader(struct sim *w, uint32_t volume);

/* ---- migrate.c, area_switch.c: `ringfence change` ---- */

struct area_store {
	struct rf_store store;
	struct sim *sim;
	uint32_t area_index;
	struct area_switch
		*area_switch; /* whose time passes, and who may fail; NULL: nobody's */
};

struct area_store area_store(struct sim *w, uint32_t area_index, struct area_switch *x);
uint32_t select_area(struct sim *w, uint32_t area_index); /* returns the one that was in view */
uint32_t current_area(struct sim *w);                     /* the newest that is founded */
void migration_begin(struct sim *w);
void migration_end(struct sim *w);
void migration_event(struct sim *w, const struct sim_event *e);
bool migration_start_host(struct sim *w, struct host *h); /* false: its life crosses first */
void area_switch_begin(struct sim *w, struct host *h);
void area_switch_event(struct sim *w, struct host *h);
void area_switch_kill(struct host *h);
void area_switch_end(struct sim *w, struct host *h); /* the run is over */

/* ---- holder.c ---- */
void holder_save_checkpoint(void *host);
bool holder_begin(struct sim *w, struct host *h); /* false: there is no life to go on */
void holder_event(struct sim *w, const struct sim_event *e);
void holder_revoked(struct host *h, uint32_t volume, uint64_t epoch);
void holder_end(struct host *h);

/* ---- operator.c: people, and what runs under a leadership ---- */
int hook_start(struct sim *w, struct host *h, const struct rf_effect *e);
int cancel_start(struct sim *w, struct host *h, const struct rf_effect *e);
void operator_admin(struct sim *w, struct host *h, uint32_t verb, uint32_t volume,
		    uint32_t node);
void operator_put(struct sim *w, struct host *h, uint32_t volume);
void operator_stop(struct sim *w, uint32_t node);
void operator_format(struct sim *w);

/* ---- faults.c ---- */
void fault_next(struct sim *w);
void fault_inject(struct sim *w, struct host *h, uint32_t volume, enum fault f);
void fault_event(struct sim *w);
void fault_phase_end(struct sim *w);

/* ---- duplicate_node.c ---- */
void duplicate_node_toggle(struct sim *w);
void duplicate_node_wake(struct sim *w, const struct host *h, const struct disk_op *op);

/* ---- scale.c: what growth costs ---- */
int scale_run(void);

#endif
