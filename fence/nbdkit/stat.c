/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The text of the stat export: key=value lines. Never waits for a write. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "plugin.h"
#include "ringfence/error.h"

struct text {
	char *at;
	size_t room;
};

__attribute__((format(printf, 2, 3))) static void line(struct text *t, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(t->at, t->room, fmt, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= t->room)
		n = (int)t->room - 1;
	t->at += n;
	t->room -= (size_t)n;
}

static void put_area(struct text *t, const struct rf_area *a)
{
	unsigned i;

	line(t, "stat=1\narea=");
	for (i = 0; i < RF_UUID_BYTES; i++)
		line(t, "%02x", rf_super_origin(&a->super)[i]);
	line(t, "\n");
}

static void put_owner(struct text *t, struct rf_volume *v)
{
	static const char *const states[] = {"idle", "serving", "ended"};
	struct rf_latch_view view = rf_volume_view(v);

	line(t, "volume=%u\nname=%s\nstate=%s\n", v->number, v->name, states[view.state]);
	line(t, "epoch=%" PRIu64 "\nnode=%u\nincarnation=%016" PRIx64 "\n", view.owner.epoch,
	     view.owner.node, view.owner.incarnation);
	line(t, "devices=%u\nserver=%016" PRIx64 "\n", v->devices, v->identity);
	line(t, "switching=%u\n", atomic_load(&v->latch.waiting));
}

static const char *const answers[] = {
	[RF_ANSWER_OWNED] = "owned",       [RF_ANSWER_SUPERSEDED] = "superseded",
	[RF_ANSWER_RELEASED] = "released", [RF_ANSWER_OTHER] = "other",
	[RF_ANSWER_CLOSED] = "closed",     [RF_ANSWER_UNREADABLE] = "unreadable",
};

/*
 * The disk's word is worth a read when nothing is served: a joining node then asks who
 * could still come back (fence.h, REVOKE of epoch 0); and when a node asks in the name of
 * its epoch, after a refusal. What only some disks say is left out: it would read as none.
 */
static void put_disk(struct text *t, struct rf_target *target, struct rf_volume *v,
		     const struct rf_owner *asks)
{
	bool idle = rf_latch_look(&v->latch).state == RF_LATCH_IDLE;
	struct rf_claim_read r;

	/* asked every few seconds: if the start found the disks unreadable, look again */
	if (asks->epoch)
		rf_claim_now(target, v->number, asks, false, &r);
	else if (idle || atomic_load(&v->before_start) == UINT64_MAX)
		rf_claim_now(target, v->number, NULL, false, &r);
	else
		return;
	rf_volume_learn(v, &r);
	if (asks->epoch)
		line(t, "disk_says=%s\n", answers[r.answer]);
	else if (!idle)
		return;
	if (r.disks_read < r.majority)
		return;
	if (r.sector_state)
		line(t,
		     "disk_epoch=%" PRIu64 "\ndisk_node=%u\ndisk_incarnation=%016" PRIx64 "\n",
		     r.sector.epoch, r.sector.node, r.sector.incarnation);
	line(t, "disk_decided=%" PRIu64 "\ndisk_instance=%" PRIu64 "\n", r.highest_decided,
	     r.highest_instance);
}

static void put_lost(struct text *t, const struct rf_target *target, const struct rf_volume *v)
{
	int error = rf_durable_error(v->durable);
	char advice[RF_STAT_BYTES / 2];

	if (!error)
		return;
	rf_lost_advice(target, v, advice, sizeof(advice));
	line(t, "lost_writes=%s\nlost_advice=%s\n", rf_error_text(-error), advice);
}

/* The driver passes this text to the daemon, so it must fit RF_FENCE_TEXT_BYTES. */
static void put_unsafe(struct text *t, const struct rf_target *target,
		       const struct rf_volume *v)
{
	if (v->is_wrong_device)
		line(t, "unsafe=The NBD server's device is not the one that was formatted. "
			"Correct "
			"volume= there, or add accept-device= as its log shows.\n");
	else if (!target->state_dir && !rf_target_is_strict(target))
		line(t, "unsafe=The NBD server has no state-dir, so it cannot detect writes "
			"lost in "
			"a crash or power cut. Restart it with state-dir=DIR.\n");
}

static void put_refused(struct text *t, const char *prefix, const struct rf_tally *tally)
{
	unsigned i;

	line(t, "%s=%llu\n", prefix, rf_refused_total(tally));
	for (i = 1; i < RF_REFUSE_COUNT; i++) {
		unsigned long long n = atomic_load(&tally->count[i]);

		if (n)
			line(t, "%s_%s=%llu\n", prefix, rf_refusal_name(i), n);
	}
}

size_t rf_stat_text(struct rf_target *target, struct rf_volume *v, const struct rf_owner *asks,
		    char text[RF_STAT_BYTES])
{
	struct text t = {text, RF_STAT_BYTES};

	put_area(&t, &target->initial.area);
	put_owner(&t, v);
	put_lost(&t, target, v);
	put_unsafe(&t, target, v);
	if (!asks->epoch && asks->incarnation) /* RF_FENCE_PREPARE, RF_FENCE_MOVE */
		line(&t, "reaches=%d\n", rf_area_reached(target, asks->incarnation));
	put_disk(&t, target, v, asks);
	line(&t, "connections=%u\nadmitted=%llu\n", atomic_load(&v->connections),
	     atomic_load(&v->admitted));
	line(&t, "switches=%llu\nshuts=%llu\nlast_switch_us=%llu\n", atomic_load(&v->switches),
	     atomic_load(&v->shuts), atomic_load(&v->last_switch_us));
	put_refused(&t, "refused", &v->refused);
	put_refused(&t, "target_refused", &target->refused);
	memset(t.at, '\n', t.room);
	return RF_STAT_BYTES - t.room;
}
