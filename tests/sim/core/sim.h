/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the simulator that runs the real protocol core in one process with virtual time.
 *
 * Time advances from event to event, and nothing sleeps. Every random choice comes from one
 * generator, so the printed seed reproduces a run exactly. fault_mix.h defines which faults may
 * occur together, and oracle.h lists the properties that every run must satisfy.
 */
#ifndef RF_TESTS_SIM_CORE_SIM_H
#define RF_TESTS_SIM_CORE_SIM_H

#include <stdint.h>
#include <stdio.h>

#include "daemon/node/decision_text.h"
#include "daemon/lib/format/timing.h"
#include "daemon/net/aead.h"
#include "daemon/node/node.h"

#include "fault_mix.h"
#include "random.h"
#include "daemon/lib/area/store.h"

/*
 * The simulator normally stores only this much of a stride, which is one record and 32 bytes of
 * payload.
 */
#define CELL_BYTES 544u
#define PAYLOAD_BYTES 24u
/* The number of formats in a run must fit in the three bits that each write carries. */
#define FORMATS_MAX 7u
#define UNIX_START_NS 1700000000000000000ull
#define NEVER UINT64_MAX

struct sim;

enum event_kind {
	EV_WAKE = 1,    /* A timer that the core requested expires. */
	EV_OP,          /* A disk operation advances to its next stage. */
	EV_PACKET,      /* A datagram arrives. */
	EV_FENCE,       /* A fencer serves its oldest request. */
	EV_FENCE_REPLY, /* A fencer's reply arrives. */
	EV_HOOK,        /* A hook exits. */
	EV_QUIET,       /* All work that ran under a leadership has stopped. */
	EV_STOP,        /* An orderly stop advances. */
	EV_WRITER,      /* The application issues a write. */
	EV_LAST_WRITE,  /* The application issues a write just before the lease deadline. */
	EV_ARRIVE,      /* A write reaches the NBD server. */
	EV_LAND,        /* A write reaches the medium. */
	/* A program that uses the LUN directly, or one of its writes, advances. */
	EV_DIRECT,
	EV_FAULT,      /* The next fault is injected. */
	EV_RESUME,     /* A paused host resumes. */
	EV_START,      /* A daemon starts. */
	EV_KILL,       /* A daemon is killed. */
	EV_AUDIT,      /* The periodic oracle checks run. */
	EV_PHASE,      /* The fault phase or a part of the fault-free phase ends. */
	EV_SCRIPT,     /* A scenario script continues. */
	EV_REPLACE,    /* A blank replacement disk is resynchronized. */
	EV_REPAIR,     /* A repair runs, after all I/O of the stopped nodes has finished. */
	EV_HOLDER,     /* A state holder process polls. */
	EV_CHANGE,     /* `ringfence change` takes its next step. */
	EV_PREFLIGHT,  /* A daemon reads the change record. */
	EV_SWITCH_IO,  /* A read or write of a node that is switching areas completes. */
	EV_POOL,       /* The programs and the fault schedule of a pool advance. */
	EV_POOL_WRITE, /* A write under a lock reaches the array. */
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
/* Moves a host's events that were postponed until `then` to the time `now`. */
void heap_reschedule(struct heap *h, uint32_t host, uint64_t then, uint64_t now);

/* Holds the faults of one host's path to a disk, or of the disk itself. */
struct path {
	uint64_t slow_until;  /* Until this time, operations take up to slow_ns. */
	uint64_t stuck_until; /* Operations do not complete before this time. */
	uint64_t lost_until;  /* Operations fail until this time. */
	uint64_t slow_ns;
	bool reads; /* Reads still succeed while writes fail. */
	enum {
		SLOW_ALL,
		SLOW_WRITES, /* Only scenario scripts use this value and the following ones. */
		SLOW_READS,  /* Only operations without a write are slow. */
		SLOW_OWN,    /* Only reads of the node's own slot and mailbox are slow. */
		SLOW_CLAIMS, /* Only reads of a claim region are slow. */
		SLOW_HEAD,   /* Only reads that begin at the superblock are slow. */
	} only;
	/* A slow read returns the data from the time of its submission (scenarios only). */
	bool stale;
};

struct disk {
	uint8_t *cells;
	/*
	 * Marks each unreadable stride. 1 is a medium error and 2 is corrupt data, both until
	 * the next write. 3 is a permanent medium error.
	 */
	uint8_t *bad;
	struct path path;
	uint64_t ops;         /* This is the number of operations submitted. */
	uint8_t *snapshot;    /* This is a copy of the cells for a later rollback, or NULL. */
	uint64_t rollback_ns; /* This is the time of the last rollback. */
};

struct disk_op {
	struct disk_op *next; /* Links the operation into the free list. */
	uint32_t index, serial, host, run_id, core_op, disk, area_index;
	uint32_t write_stride, read_stride, read_count, data_len, read_len;
	uint64_t submit, land, wrote_at, sample, end, deadline;
	bool used, writes, reads, landed, wrote, sampled, late, orphan, torn, dropped;
	int32_t status;
	uint8_t *cells; /* Holds the data that was read. */
	uint32_t cells_max;
	/*
	 * Holds the data to write. This member must be last, because a reused operation keeps
	 * it.
	 */
	uint8_t *data;
};

struct packet {
	struct packet *next;
	uint32_t index, uses, from, len;
	bool forged; /* The sender does not have the cluster key. */
	uint8_t data[RF_DATAGRAM_BYTES];
};

#define REPLAYS 64u

struct fence_request {
	uint32_t verb, run_id;
	uint32_t area;
	uint64_t epoch, incarnation;
	union {
		uint64_t deadline_ns, evidence;
	};
};

#define FENCE_QUEUE 32u

struct stamp { /* Identifies the leadership that issued a write. Epoch 0 means no write. */
	uint64_t epoch, incarnation;
};

/* A program that uses the LUN directly, and its host's cache and queue (direct_writer.c). */
struct direct {
	struct stamp program, dirty;
	bool is_running, has_pass;
	/* The program stops at this simulator time. The value is NEVER before SIGTERM. */
	uint64_t stop_at;
	/* This is the deadline known to the program's supervisor, on the host clock. */
	uint64_t deadline_ns;
	/* This is the deadline known to the fencer, on the host clock. */
	uint64_t pass_deadline_ns;
	/* This many writes had reached the medium when the cache was filled. */
	uint64_t cached_writes;
	uint32_t queued; /* This many writes have not yet reached the medium. */
	/* Identifies the daemon that waits for the program to stop, or is 0. */
	uint32_t cancelled_run_id;
	/* This request waits for the write queue to drain. Verb 0 means no request. */
	struct fence_request flush;
};

/* The programs of one leadership, their cached writes and their orderly stop (stop.c). */
struct work {
	uint32_t area;
	uint64_t epoch;
	bool is_dirty; /* The cache holds writes that have not reached the volume. */
	bool is_lost;  /* The leadership has ended with a dirty cache. */
	bool has_stop_begun, is_stopping;
	bool awaits_daemon;    /* The writeback begins only at stop_allow_writeback(). */
	uint32_t serial;       /* Identifies the only EV_STOP that is still valid. */
	bool hangs;            /* The writeback makes no progress. */
	uint64_t programs_end; /* The programs stop at this simulator time. */
	uint64_t writeback_ns; /* The rest of the writeback takes this long. */
	uint64_t reported_ns;  /* Host clock at the start of the stop or at its last report. */
	uint64_t probed_at;    /* The data devices were last probed at this simulator time. */
};

struct gate {          /* Models the gate of one volume on one host. */
	uint32_t area; /* Identifies the area for which the gate was created. */
	/* These identify the current gate instance, or are 0 if none exists. */
	uint64_t epoch, incarnation;
	/* This deadline is on the host clock, and is unused with an NBD server. */
	uint64_t deadline_ns;
	/* This is the highest epoch for which the gate was closed. */
	uint64_t closed_epoch;
	bool closed, has_opener, held, draining, ticking, last_armed;
	uint32_t drain_run_id;
	uint64_t drain_epoch;
	uint32_t in_flight;
	/* Identifies the NBD connection. Writes on a closed connection are rejected. */
	uint64_t connection;
	uint64_t seq, free_at;
	struct fence_request queue[FENCE_QUEUE];
	uint32_t head, count;
	/* Holds a grant request that is pending in the fencer of a dead daemon. */
	struct fence_request stuck;
	struct direct direct;
	struct work work;
	/* Bit n is set while the host reports the impairment n of its device or its fence. */
	uint32_t storage_faults;
};

#define SERVERS 2u /* This many NBD servers can export the same volume. */

struct target_wait {
	uint32_t host, run_id, verb;
	uint64_t epoch, incarnation;
};

struct target { /* Models the fence of one volume at the storage. */
	uint64_t epoch, incarnation;
	/* Counts the writes that have reached the medium, for direct_writer.c only. */
	uint64_t writes;
	uint32_t node, in_flight, waits;
	struct target_wait wait[16];
};

#define HOLDER_POLL_NS 4000000ull

struct holder {
	enum { HOLDER_IDLE, HOLDER_ANNOUNCING, HOLDER_WAITING, HOLDER_CLOSING } stage;
	struct rf_core_checkpoint *checkpoint;
	uint64_t until; /* The current stage ends at this time. */
	/* By this time, the kernel has completed all writes of the dead daemon. */
	uint64_t completed;
};

struct host {
	struct sim *sim;
	uint32_t index, id;
	/* Counts daemon starts, so that events for a dead process can be dropped. */
	uint32_t run_id;
	bool alive, is_duplicate, absent, halted, joined, stopped, crashed;
	/* The persistent crash marker exists. Unlike `crashed`, it survives a reboot. */
	bool has_marker;
	uint8_t marker_boot_id[RF_UUID_BYTES]; /* The boot that has last written the marker. */
	/* This duplicate host has the same name as the host whose node ID it uses. */
	bool is_clone;
	/* The host's configuration contains no volume of the area. */
	bool bystander;
	/* These identify the areas of the current incarnation and of the crashed one. */
	uint32_t area, crashed_area;
	/* The daemon is killed at port call number kill_at of a step. 0 disables this. */
	uint32_t calls, kill_at;
	uint64_t incarnation, boot;
	/* The boot clock showed `base_clock_ns` at the simulator time `base`. */
	uint64_t base, base_clock_ns, last_ns;
	int64_t drift_ppm;
	uint64_t wall_clock_lead_ns; /* The wall clock is ahead by this time. */
	uint32_t priority;
	bool unplugged;
	bool is_impaired; /* A random impairment was reported to the core. */
	/* The daemon or machine is paused until this time. 0 means that it runs. */
	uint64_t paused_until;
	bool vm_paused;
	uint64_t wake_ns, wake_serial;
	uint64_t started, joined_at;
	struct rf_aead *aead;
	/* The host sends these encrypted messages when its daemon dies. */
	uint8_t exit_message[RF_EXIT_MESSAGES][256];
	uint32_t exit_message_len[RF_EXIT_MESSAGES];
	struct holder holder;
	/* Selects the area that the daemon and its checkpoint belong to (migrate.c). */
	uint32_t area_index;
	/* Selects the area for which `memory` and `aead` were created. */
	uint32_t built_area_index;
	bool needs_switch; /* The daemon exited to switch to the new area. */
	struct area_switch *area_switch;
	struct rf_old_leases old;
	struct path path[RF_DISKS_MAX];
	struct gate *gate;
	struct rf_node *node;
	void *memory;
	bool put_pending[RF_VOLUMES_MAX];
	uint64_t put_value[RF_VOLUMES_MAX];
	/* Holds the highest epoch seen for each volume, like daemon/node/seen_epochs.c. */
	uint64_t seen_epochs[RF_VOLUMES_MAX];
	/* Holds the part of seen_epochs that survives a reboot. */
	uint64_t persisted_epochs[RF_VOLUMES_MAX];
};

/* Defines a program that runs on each host instead of the bare core and node.c. */
struct program {
	void (*start)(struct sim *w, struct host *h);
	void (*end)(struct sim *w, struct host *h); /* Runs when the program has been killed. */
	void (*event)(struct sim *w, struct host *h, struct rf_event *e);
	void (*datagram)(struct sim *w, struct host *h, const uint8_t *data, size_t len);
	/* Runs when an operation's write has completed and its read is still pending. */
	void (*wrote)(struct sim *w, struct host *h, uint32_t op);
};

struct sim_counters {
	uint64_t events, steps, disk_ops, disk_bytes, datagrams, landed, refused;
	uint64_t kills, pauses, leaderships, puts;
	/* These count completed area changes and leaderships that moved to a new area. */
	uint64_t changes, carried;
	/* These count completed fault schedules and their contents in a pool. */
	uint64_t schedules, faults, grants, conflicts, evictions;
};

enum phase { PHASE_FAULTS, PHASE_FIND, PHASE_STEADY, PHASE_OVER };

/*
 * Limits the number of areas in a run. The superblock and disks of the selected area are in
 * struct sim.
 */
#define SIM_AREAS_MAX 6u
/* A new area may have this many more node IDs than there are hosts. */
#define MIGRATION_EXTRA_NODES 2u
struct migration {
	struct sim_area {
		struct rf_super super;
		struct disk disk[RF_DISKS_MAX];
	} areas[SIM_AREAS_MAX];
	uint32_t selected, newest;
	uint32_t stage; /* This is the RF_STAGE_* value of the change to the newest area. */
};

struct oracles; /* This structure is defined in oracle.h. */

struct sim {
	uint64_t seed, now;
	struct rng rng;
	struct fault_mix mix;
	struct rf_super super;
	enum phase phase;
	uint64_t fault_end, find_by, steady_end;
	/* Counts formats. Records from an earlier format belong to a foreign area. */
	uint32_t area;
	uint64_t formatted;
	bool rolled_back; /* A majority of the disks has been restored from snapshots. */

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
	uint8_t *cut; /* Marks failed links. The index is from * hosts + to. */
	struct target *target;
	uint8_t *scratch;
	uint64_t value; /* This is the value of the last state write. */
	/*
	 * A quorum disk is being replaced. slot_seen holds each slot's sequence number from the
	 * start of the replacement.
	 */
	bool replacing;
	uint64_t slot_seen[RF_NODES_MAX + 1];

	struct migration migration;
	struct oracles *oracles;
	struct pool *pool; /* This is NULL unless the area is a pool (pool.h). */
	struct sim_counters counters;
	FILE *trace;
	bool violated;
	/* Only harmful outcomes count as violations, and broken rules alone do not. */
	bool outcomes;
	struct host *stepping;         /* This is the host whose core is currently running. */
	const struct program *program; /* If this is NULL, the hosts run the bare core. */
	char violation[512];
	/* A scenario receives each logged decision through this callback. */
	void (*listen)(void *listener, struct host *h, const struct rf_decision *d);
	void *listener;
	void (*script)(void *listener, uint64_t arg);
};

/* world.c */
struct sim *sim_new(void);
void sim_free(struct sim *w);
/* Discards all state and builds a new cluster from the seed and the fault mix. */
void sim_reset(struct sim *w, uint64_t seed, const struct fault_mix *mix);
/* Processes one event. Returns false if no event is left or the run has ended. */
bool sim_step(struct sim *w);
void sim_run(struct sim *w);
void sim_run_until(struct sim *w, uint64_t at);
void schedule_event(struct sim *w, uint64_t at, enum event_kind kind, uint32_t host, uint32_t a,
		    uint64_t b, uint64_t c);
__attribute__((format(printf, 2, 3))) void trace(struct sim *w, const char *format, ...);
__attribute__((format(printf, 3, 4))) void report_violation(struct sim *w, const char *oracle,
							    const char *format, ...);
/*
 * Reports a broken rule that has not yet caused harm. A run that checks only outcomes ignores
 * the report and continues.
 */
#define violate_rule(w, ...) ((w)->outcomes ? (void)0 : report_violation(w, __VA_ARGS__))

/* disk.c */
void disks_reset(struct sim *w);
int disk_submit(struct sim *w, struct host *h, const struct rf_effect *e);
void disk_event(struct sim *w, const struct sim_event *e);
void disks_format(struct sim *w);
/* Detaches the pending operations of a host whose daemon has died. */
void disk_orphan(struct sim *w, struct host *h);
/* Ends the writes of a dead kernel within the time that assumption A8 gives the storage. */
void disk_end_queued_writes(struct sim *w, const struct host *h);
/* Clears all disk faults at the end of the fault phase. */
void disk_clear_faults(struct sim *w);
/*
 * Lets the kernel complete the pending writes of a dead daemon. Returns the time of the last
 * completion, or NEVER if that is more than limit_ns away.
 */
/* Returns true if the kernel still has a write of a dead daemon whose state was saved. */
bool disk_has_old_write(const struct sim *w, const struct host *h);
uint64_t disk_complete_after_exit(struct sim *w, struct host *h, uint64_t limit_ns);
void disk_write_now(struct sim *w, struct host *h, uint32_t disk, uint64_t offset,
		    uint8_t *record);
uint8_t *disk_cell(struct sim *w, uint32_t disk, uint64_t offset);
void disk_copy_region(struct sim *w, uint32_t disk, uint32_t volume);

/* snapshot.c simulates the array's snapshots of a quorum disk. */
void disk_snapshot(struct sim *w, uint32_t disk);
/* Restores the disk's last snapshot, if one exists. */
void disk_rollback(struct sim *w, uint32_t disk);
void disk_erase(struct sim *w, uint32_t disk);
void disk_drop_snapshot(struct sim *w, uint32_t disk);
void fault_rollback(struct sim *w);

/* repair.c simulates the permanent loss and the repair of claim records. */
void repair_begin(struct sim *w, uint32_t volume);
void repair_end(struct sim *w, uint32_t volume);
/* Rebuilds a volume's claim region. All daemons must be stopped. */
void repair_rebuild_volume(struct sim *w, uint32_t volume, uint64_t above);

/* replace.c simulates the replacement of a failed quorum disk. */
void replace_begin(struct sim *w);
void replace_end(struct sim *w, uint32_t disk);

/* net.c */
void net_reset(struct sim *w);
void net_send(struct sim *w, struct host *h, const struct rf_effect *e);
void net_datagram(struct sim *w, struct host *h, const uint8_t *data, size_t len);
void net_event(struct sim *w, const struct sim_event *e);
/* Sends the exit message that a dead daemon had prepared, if one exists. */
void net_send_exit_message(struct sim *w, struct host *h, enum rf_exit_message which);
void net_replay(struct sim *w);
void net_forge(struct sim *w);
void net_init_host(struct sim *w, struct host *h);
/* Disconnects the host and reports the loss of carrier to its daemon. */
void net_unplug(struct sim *w, struct host *h);
void net_cut(struct sim *w, uint32_t from, uint32_t to, bool on);
void net_heal(struct sim *w);

/* gate.c and target.c */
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

/* The functions of direct_writer.c that return bool have no effect if they return false. */
void direct_describe_fence(struct sim *w, struct host *h);
void direct_start(struct sim *w, struct host *h, const struct rf_effect *promote);
bool direct_cancel(struct sim *w, struct host *h, const struct rf_effect *cancel);
/* Signals a supervised program. The others run until the work is cancelled. */
void direct_stop(struct sim *w, struct host *h, uint32_t volume);
void direct_write_back(struct sim *w, struct host *h, uint32_t volume);
void direct_set_deadline(struct sim *w, struct host *h, uint32_t volume, uint64_t deadline_ns);
bool direct_serve(struct sim *w, struct host *h, uint32_t volume,
		  const struct fence_request *r);
void direct_event(struct sim *w, const struct sim_event *e);

/* host.c */
uint64_t host_clock(const struct sim *w, const struct host *h);
/* Converts a simulator time to the host's clock. The result is valid for the current boot. */
uint64_t host_clock_at(const struct host *h, uint64_t at);
uint64_t host_when(const struct sim *w, const struct host *h, uint64_t clock_ns);
void host_start(struct sim *w, struct host *h);
void host_kill(struct sim *w, struct host *h);
void host_reboot(struct sim *w, struct host *h);
void host_pause(struct sim *w, struct host *h, uint64_t ns, bool vm);
void host_resume(struct sim *w, struct host *h);
void host_event(struct sim *w, struct host *h, struct rf_event *e);
void host_handle_event(struct sim *w, const struct sim_event *e);
/* Replaces the host's timer with one that expires at clock_ns. NEVER cancels the timer. */
void host_wake(struct sim *w, struct host *h, uint64_t clock_ns);
bool host_in_current_area(const struct sim *w, const struct host *h);
bool host_leads(const struct sim *w, const struct host *h, uint32_t volume);
struct host *host_leader(struct sim *w, uint32_t volume);

/* migrate.c and area_switch.c simulate `ringfence change`. */

struct area_store {
	struct rf_store store;
	struct sim *sim;
	uint32_t area_index;
	/* I/O takes time and can fail for this area switch. With NULL, I/O is immediate. */
	struct area_switch *area_switch;
};

struct area_store area_store(struct sim *w, uint32_t area_index, struct area_switch *x);
/* Selects an area and returns the index of the previously selected one. */
uint32_t select_area(struct sim *w, uint32_t area_index);
/* Returns the index of the newest area that is fully populated. */
uint32_t current_area(struct sim *w);
/* Returns the time at which the current faults end. */
uint64_t get_fault_end(const struct sim *w);
void migration_begin(struct sim *w);
void migration_end(struct sim *w);
void migration_event(struct sim *w, const struct sim_event *e);
/* Returns false if the host must switch to the new area before its daemon starts. */
bool migration_start_host(struct sim *w, struct host *h);
void area_switch_begin(struct sim *w, struct host *h);
void area_switch_event(struct sim *w, struct host *h);
void area_switch_kill(struct host *h);
/* Cleans up the host's area switch at the end of the run. */
void area_switch_end(struct sim *w, struct host *h);

/* holder.c */
void holder_save_checkpoint(void *host);
/* Starts the state holder process. Returns false if the incarnation cannot be resumed. */
bool holder_begin(struct sim *w, struct host *h);
void holder_event(struct sim *w, const struct sim_event *e);
void holder_revoked(struct host *h, uint32_t volume, uint64_t epoch);
void holder_await_old_io(struct sim *w, struct host *h);
/* Works like holder_end(), and limits the delay of the writes that no daemon will await. */
void holder_discard(struct sim *w, struct host *h);
void holder_end(struct host *h);

/* operator.c simulates administrators, hooks and the work under a leadership. */
int hook_start(struct sim *w, struct host *h, const struct rf_effect *e);
int cancel_start(struct sim *w, struct host *h, const struct rf_effect *e);
void operator_admin(struct sim *w, struct host *h, uint32_t verb, uint32_t volume,
		    uint32_t node);
void operator_put(struct sim *w, struct host *h, uint32_t volume);
void operator_stop(struct sim *w, uint32_t node);
void operator_format(struct sim *w);

/* stop.c */
void stop_on_work(struct host *h, uint32_t volume, uint64_t epoch);
void stop_start(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch);
void stop_allow_writeback(struct sim *w, struct host *h, uint32_t volume);
/* Probes the data devices of each volume whose renewal is overdue, as the daemon does. */
void stop_probe_devices(struct sim *w, struct host *h);
void stop_event(struct sim *w, struct host *h, const struct sim_event *e);

/* faults.c */
void fault_next(struct sim *w);
void fault_inject(struct sim *w, struct host *h, uint32_t volume, enum fault f);
void fault_event(struct sim *w);
/* Ends the faults of a host, and starts or restarts its daemon if necessary. */
void fault_heal_host(struct sim *w, struct host *h);
void fault_phase_end(struct sim *w);

/* duplicate_node.c */
void duplicate_node_toggle(struct sim *w);
void duplicate_node_wake(struct sim *w, const struct host *h, const struct disk_op *op);

/* scale.c measures how the load grows with the cluster size. */
int scale_run(void);

/* impairment.c */
void impairment_set(struct sim *w, struct host *h, uint32_t volume,
		    enum rf_impairment_kind kind, bool is_present);
void impairment_inject(struct sim *w, struct host *h, uint32_t volume);
void impairment_clear(struct sim *w, struct host *h);

#endif
