/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the state that the files of this directory share. */
#ifndef RF_DAEMON_STOP_STATE_H
#define RF_DAEMON_STOP_STATE_H

#include "daemon/guard/link.h"
#include "daemon/node/daemon.h"
#include "stop.h"

/* An epoch passes through these steps in order, and may skip any of them but the last two. */
enum rf_epoch_step : uint8_t {
	RF_EPOCH_STEP_NONE,
	RF_EPOCH_STEP_WATCH, /* The reconcile hook waits for the guard. */
	RF_EPOCH_STEP_LEADS,
	RF_EPOCH_STEP_PREPARE, /* This is the first step of the orderly stop. */
	RF_EPOCH_STEP_PROGRAMS,
	RF_EPOCH_STEP_WRITEBACK,
	RF_EPOCH_STEP_WRITTEN,
	RF_EPOCH_STEP_CLOSING, /* The gate closes, and the first demote hook runs. */
	RF_EPOCH_STEP_CLEANUP,
};

/* Holds what the next daemon must know about the last epoch in which this host has worked. */
struct rf_epoch_record {
	uint64_t epoch; /* 0 = there was none. */
	uint32_t cause; /* The RF_CAUSE_* of its end; 0 = unknown. */
	bool is_watched, is_demoted, has_leftover, is_clean;
	/* The following members describe the last orderly stop, which may be of an earlier
	 * epoch. */
	uint64_t stopped_epoch; /* 0 = there was none. */
	bool is_stop_complete, has_failed;
	char outcome[RF_CTL_TEXT_BYTES]; /* The failure, a warning, or "". */
};

struct rf_volume_stop {
	struct daemon *daemon;
	uint32_t volume;
	enum rf_epoch_step step;
	uint64_t step_ns; /* The time at which the step has begun. */
	bool is_foreign;  /* The previous state holder still ends the epoch. */
	struct rf_epoch_record record;
	uint64_t prev_epoch;
	uint32_t prev_owner;

	/* guard_client.c */
	struct rf_guard_link link;
	uint32_t done; /* The RF_GUARD_* steps that the connected guard has completed. */
	bool needs_fresh_guard, has_logged_guard;
	uint64_t probed_ns; /* The time of a probe since which the guard has sent nothing, or 0.
			     */
	uint64_t connect_ns, check_ns; /* The earliest next connection, and the next check. */

	/* sequence.c */
	bool is_planned, runs_hooks, is_hurried, awaits_clients, awaits_hook;
	/* The times at which the clients are killed, and at which the hook is left behind. */
	uint64_t clients_ns, hook_ns;
	uint64_t thaw_ns;                /* The time of the next thaw. */
	char awaited[RF_CTL_TEXT_BYTES]; /* What the guard waits for, or "". */

	/* cleanup.c */
	bool is_demoting, has_clients;
	int32_t demote_status; /* The result of the last demote hook. */
	uint64_t ended_ns;
	uint64_t save_until_ns; /* Until this time, a node that still joins writes back. */
	uint64_t search_ns, demote_ns; /* The times of the next search and the next hook. */
	uint32_t search_ms, demote_ms; /* The last delays before them; 0 = none has failed. */
	uint64_t found_ns; /* The first search that has found something; 0 = none. */
	char found[RF_CTL_TEXT_BYTES]; /* What the last search has found, or "". */

	/* daemon_side.c */
	struct rf_effect reconcile; /* The hook that waits; its epoch is 0 if none does. */
	uint64_t overdue_ns; /* The time since which a renewal is overdue; 0 = none is. */
	uint64_t probe_ns;   /* The earliest time of the next probe. */
	enum rf_role followed_role;
};

struct rf_stops {
	const struct rf_stop_ops *ops;
	int epoll; /* Covers the connections to all guards, or is -1. */
	struct rf_volume_stop volume[];
};

#define rf_each_stop(d, s)                                  \
	for (struct rf_volume_stop *s = (d)->stops->volume; \
	     s < (d)->stops->volume + (d)->config.volumes; s++)

static inline struct volume_state *rf_stop_volume(const struct rf_volume_stop *s)
{
	return &s->daemon->volume_state[s->volume];
}

static inline const struct rf_timing *rf_stop_timing(const struct rf_volume_stop *s)
{
	return &rf_stop_volume(s)->area_state->area.super.timing;
}

static inline bool rf_stop_is_orderly(const struct rf_volume_stop *s)
{
	return s->step >= RF_EPOCH_STEP_PREPARE && s->step <= RF_EPOCH_STEP_WRITTEN;
}

/* Makes rf_stop_serve() run soon. */
static inline void rf_stop_wake(const struct rf_volume_stop *s)
{
	s->daemon->stops->ops->wake(s->daemon);
}

static inline void rf_stop_set_step(struct rf_volume_stop *s, enum rf_epoch_step step)
{
	s->step = step;
	s->step_ns = rf_loop_clock_ns();
	rf_stop_wake(s);
}

/* ---- record.c ---- */

/* A missing record is empty. An unreadable one describes an epoch that needs a cleanup. */
void rf_epoch_record_load(struct rf_volume_stop *s);
void rf_epoch_record_save(const struct rf_volume_stop *s);

/* ---- guard_client.c ---- */

/* The first program of an epoch waits at most this long for the guard. */
#define RF_EPOCH_WATCH_NS 1000000000ull

/* Returns true if a guard keeps the volume's devices open during each epoch. */
bool rf_epoch_guard_watches(const struct rf_volume_stop *s);
/* Connects to the guard, and starts one if necessary. Returns false if that has failed for now.
 */
bool rf_epoch_guard_connect(struct rf_volume_stop *s);
/* Requests steps, unless the guard has work. The caller repeats this until `done` has them. */
void rf_epoch_guard_request(struct rf_volume_stop *s, uint32_t steps);
/* Sends RF_GUARD_KILL, RF_GUARD_PROBE or RF_GUARD_THAW. */
void rf_epoch_guard_notify(struct rf_volume_stop *s, uint32_t step);
/*
 * Returns true with the guard's next packet. For a result, `work` receives the steps that it
 * belongs to.
 */
bool rf_epoch_guard_receive(struct rf_volume_stop *s, struct rf_guard_reply *reply,
			    uint32_t *work);
/* Replaces a guard that has no heartbeat. */
void rf_epoch_guard_check(struct rf_volume_stop *s, uint64_t now_ns);
/* Kills the guard in the middle of its work. */
void rf_epoch_guard_abort(struct rf_volume_stop *s);
/* Lets the guard exit. */
void rf_epoch_guard_dismiss(struct rf_volume_stop *s);

/* ---- cleanup.c ---- */

/* Begins a new record, unless the present one is of this epoch. */
void rf_epoch_enter(struct rf_volume_stop *s, uint64_t epoch);
/* Submits a leadership event of the recorded epoch. Returns 0 or -errno. */
int rf_epoch_run_hook(const struct rf_volume_stop *s, uint32_t hook, uint32_t timeout_ms);
void rf_cleanup_begin(struct rf_volume_stop *s, enum rf_epoch_step step);
void rf_cleanup_on_demoted(struct rf_volume_stop *s, int32_t status);
void rf_cleanup_on_search(struct rf_volume_stop *s, const struct rf_guard_reply *reply);
/* Returns the time of the next call. */
uint64_t rf_cleanup_advance(struct rf_volume_stop *s, uint64_t now_ns);

/* ---- sequence.c ---- */

void rf_sequence_on_guard(struct rf_volume_stop *s, const struct rf_guard_reply *reply,
			  uint32_t work);
void rf_sequence_on_pre_demote(struct rf_volume_stop *s, int32_t status);
/* Returns the time of the next call. */
uint64_t rf_sequence_advance(struct rf_volume_stop *s, uint64_t now_ns);

#endif
