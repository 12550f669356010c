/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A simulated target with the odd answers that real ones were seen to give. It judges
 * writes as "write exclusive, registrants only" does, and keeps writes in flight, so
 * that an abort can be told from none.
 */
#ifndef RF_TESTS_UNIT_PR_TARGET_H
#define RF_TESTS_UNIT_PR_TARGET_H

#include "fence/fencer/reservation/reservation.h"

#define NEXUS_MAX 16u

struct target {
	uint64_t key[NEXUS_MAX]; /* registered by nexus, 0 = not */
	bool in_flight[NEXUS_MAX];
	int holder; /* nexus, -1 = none */
	unsigned type;
	/* odd ways */
	unsigned attention[NEXUS_MAX]; /* unit attentions queued */
	bool dead[NEXUS_MAX];
	bool no_abort_illegal, no_abort_check, no_full, no_pr;
	bool no_capabilities, no_type, no_aptpl;
	bool ignores_register; /* registers nothing, and says that it did */
	bool skips_key_check;  /* registers without comparing keys */
	bool ignores_preempt;  /* preempts nothing for the holder, and says that it did */
	bool has_torn_read; /* nobody had registered when the keys were read, before the holder
			     */
	uint32_t generation;
	enum rf_pr_verb false_status_verb; /* done, but this is reported */
	enum rf_pr_status false_status;
	unsigned false_status_count;
	bool hides_conflicts;   /* conflicts are reported as any error */
	uint64_t abort_ends_ms; /* an abort has no response before then */
	bool is_aborting[NEXUS_MAX];
	bool has_locked_up; /* a key was preempted while its abort was pending */
	uint64_t now_ms;
	bool urgent;
	/* something that happens just before the Nth command from now */
	unsigned commands_until_event;
	void (*injected_event)(void);
};
extern struct target t;

/* One host: nexuses first..first+paths-1. */
struct host {
	unsigned first, paths;
	uint64_t started; /* part of path ids: a path that came back is another */
	bool is_queueing, has_writes, has_orphaned_abort;
	struct rf_pr pr;
	struct rf_pr_result a;
};

/* Without paths there is no device. */
extern const struct rf_pr_ops sim_ops;
void sim_begin(void);

#define TAG 0x77
#define GRACE_MS 500u
#define ABORT_LIMIT_MS 3000u

static inline uint64_t key(uint32_t node, uint64_t epoch)
{
	return rf_pr_key(TAG, node, epoch);
}

void host_start(struct host *h, uint32_t node, unsigned first, unsigned paths);
enum rf_fence_result take_reservation(struct host *h, uint64_t epoch);
bool check_reservation(struct host *h);
bool may_write(const struct host *h);

#endif
