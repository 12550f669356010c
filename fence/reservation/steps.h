/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What taking a device over and keeping it have in common. */
#ifndef RF_FENCE_RESERVATION_STEPS_H
#define RF_FENCE_RESERVATION_STEPS_H

#include "reservation.h"

/* Why the grace is waited; `why` is for people. */
static inline void rf_pr_doubt(struct rf_pr *p, const char *why)
{
	p->doubt = true;
	p->why = why;
}

void rf_pr_say(struct rf_pr_answer *a, enum rf_fence_result result, int error, const char *fmt,
	       ...) __attribute__((format(printf, 4, 5)));
/* A key holds the low bits only: those of another epoch must not pass for this one. */
bool rf_pr_fits(uint64_t epoch, struct rf_pr_answer *a);

/* Whatever was registered on a path, as far as it is known by now. false: the path still has
 * a registration of ours on its way, and takes nothing else. */
bool rf_pr_heard(struct rf_pr *p, unsigned path);
/* Sends the registration that rf_pr_register() or a settling will ask for: on all paths at
 * once, one that is dead does not hold up the others. */
void rf_pr_ahead(struct rf_pr *p, unsigned path, uint64_t mine);
/* One command, sent again while the target says that it was not carried out. */
enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other);
/* The first path that answers: what the target has now. */
bool rf_pr_look(struct rf_pr *p);
/* What we know of a path goes with its id: a path that was away comes back without. */
bool rf_pr_find_paths(struct rf_pr *p, struct rf_pr_answer *a);
/* Own key on one path, whatever stood there of this node. */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t mine);

/* Of the last look. */
bool rf_pr_there(const struct rf_pr *p, uint64_t key);
bool rf_pr_alone(const struct rf_pr *p, uint64_t mine);
/* May I go on? A newer key: I am stale. */
bool rf_pr_may_go_on(const struct rf_pr *p, uint64_t mine, struct rf_pr_answer *a);
/* Each older key; who is not surely aborted leaves a doubt. */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t mine);
/* I am stale: no key of ours is to stand longer than it must. */
void rf_pr_step_back(struct rf_pr *p);
void rf_pr_not_taken(const struct rf_pr *p, struct rf_pr_answer *a);

/* The keys of the last look, and its holder behind them: a target without READ FULL STATUS is
 * asked for that after the keys, and may name one that was not among them yet. */
static inline unsigned rf_pr_keys_seen(const struct rf_pr *p)
{
	return p->seen.count + p->seen.held;
}

static inline uint64_t rf_pr_key_seen(const struct rf_pr *p, unsigned i)
{
	return i < p->seen.count ? p->seen.key[i] : p->seen.holder;
}

#endif
