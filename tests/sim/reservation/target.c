/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates one logical unit with the persistent reservations of SPC-4, 5.13. A registration
 * belongs to an I_T nexus. PREEMPT removes the registrations of a key, and PREEMPT AND ABORT
 * also aborts their commands, which takes additional time. A preempted nexus gets a unit
 * attention, and the command that receives it is not executed.
 *
 * A write may stall in the back end. It cannot be cancelled then, and an abort waits for it.
 * With mix.aborts_by_key, the target behaves like the Linux target (see
 * fence/fencer/reservation/drain.c and aborts.c).
 *
 * In NVMe mode, the same rules apply per host instead of per nexus, without unit attentions.
 */
#include <stdlib.h>
#include <string.h>

#include "ringfence/reservation.h"
#include "world.h"

#define ATTENTIONS_MAX 8u
#define ALL_REGISTRANTS 7u
#define ILLEGAL_REQUEST 5
#define UNIT_ATTENTION 6
#define NO_SUCH_FIELD 0x24
#define NO_SUCH_COMMAND 0x20

struct nexus {
	struct host *host;
	unsigned port;   /* The successive sessions of a path use the same target port. */
	bool is_blocked; /* See set_port_blocked(). */
	uint64_t key;    /* This is the registered key, or 0 if none is registered. */
	uint64_t since;  /* The key was registered at this time. */
	uint64_t known;  /* The host knows that this epoch is registered. */
	/* This is the known epoch at the time when another host removed the key. */
	uint64_t taken;
	uint64_t epoch_since; /* The key got its current epoch at this time. */
	bool restored;        /* The key was registered on a held path. */
	bool registered_free; /* No reservation existed at epoch_since. */
	/* During this interval, the nexus's abort waits for a stalled write. */
	uint64_t aborts_since, aborts_until;
	unsigned attentions;
	uint8_t asc[ATTENTIONS_MAX], ascq[ATTENTIONS_MAX];
};

struct write {
	bool used, stalls;
	uint64_t lands_at;
	uint64_t tag; /* This was the holder's key when the write arrived. */
	unsigned nexus;
	struct admission admission;
	/* An aborted write is discarded unless it reaches the medium before this time. */
	uint64_t gone_at;
};

static struct {
	struct nexus nexus[NEXUS_MAX];
	unsigned count;
	int holder; /* This nexus holds the reservation. -1 means that no reservation exists. */
	unsigned type;
	bool aptpl;         /* This is the APTPL bit of the last registration. */
	bool has_lost_keys; /* A power cut has removed the keys during this run. */
	uint32_t generation;
	struct write write[WRITES_MAX];
} t;

void target_begin(void)
{
	memset(&t, 0, sizeof(t));
	t.holder = -1;
	/* The generation starts near its maximum, so that it wraps during the run. */
	t.generation = UINT32_MAX - 9;
}

static void queue_unit_attention(unsigned n, uint8_t asc, uint8_t ascq)
{
	struct nexus *x = &t.nexus[n];

	if (mix.nvme || x->attentions == ATTENTIONS_MAX)
		return;
	x->asc[x->attentions] = asc;
	x->ascq[x->attentions++] = ascq;
}

unsigned target_login(struct host *host, unsigned port)
{
	for (unsigned i = 0; mix.nvme && i < t.count; i++)
		if (t.nexus[i].host == host)
			return i;
	if (t.count == NEXUS_MAX)
		abort();
	t.nexus[t.count] = (struct nexus){.host = host, .port = port};
	queue_unit_attention(t.count, 0x29, 0); /* power on, reset, or bus device reset */
	return t.count++;
}

bool target_is_full(void)
{
	return t.count == NEXUS_MAX;
}

bool target_is_nearly_full(void)
{
	return t.count + PATHS_MAX > NEXUS_MAX;
}

bool target_lets_write(unsigned nexus)
{
	const struct nexus *x = &t.nexus[nexus];

	return t.holder < 0 || (x->key && (!x->is_blocked || t.holder == (int)nexus));
}

bool target_is_blocked(unsigned nexus)
{
	return t.nexus[nexus].key && !target_lets_write(nexus);
}

/*
 * The Linux target has one flag for all sessions of an initiator on a port. The removal of any
 * of their registrations blocks the writes of all but the holder, until the next new
 * registration (DEF_PR_REG_ACTIVE in drivers/target/target_core_pr.c).
 */
static void set_port_blocked(const struct nexus *changed, bool is_blocked)
{
	for (struct nexus *x = t.nexus; mix.aborts_by_key && x < t.nexus + t.count; x++)
		if (x->host == changed->host && x->port == changed->port)
			x->is_blocked = is_blocked;
}

static void set_scsi_status(struct pr_response *a, uint8_t status, uint8_t sense, uint8_t asc,
			    uint8_t ascq)
{
	a->status = status;
	a->sense = sense;
	a->asc = asc;
	a->ascq = ascq;
}

/*
 * Releases the reservation. For this type, that happens when its holder unregisters (SPC-4,
 * 5.13.11.2.2).
 */
static void release_reservation(void)
{
	t.holder = -1;
	for (unsigned i = 0; i < t.count; i++) {
		writers_wake(t.nexus[i].host);
		if (t.nexus[i].key)
			queue_unit_attention(i, 0x2a, 4); /* reservations released */
	}
}

/* An all-registrants reservation lasts until its last registration is removed. */
static void unregister_holder(void)
{
	for (unsigned i = 0; t.type == ALL_REGISTRANTS && i < t.count; i++)
		if (t.nexus[i].key) {
			t.holder = (int)i;
			return;
		}
	if (is_pool && !t.has_lost_keys)
		report_violation(
			"the last registrant of the pool has released the reservation");
	release_reservation();
}

static void do_register(unsigned n, const struct pr_command *o, struct pr_response *a)
{
	struct nexus *x = &t.nexus[n];

	if (o->action == OUT_REGISTER && x->key != o->key) {
		set_scsi_status(a, SAM_CONFLICT, 0, 0, 0);
		return;
	}
	if (o->aptpl && !mix.aptpl) {
		set_scsi_status(a, SAM_CHECK, ILLEGAL_REQUEST, 0x26,
				0); /* invalid field in parameter list */
		return;
	}
	/* On NVMe, a restored path shares the registration of the host's other paths. */
	a->restored_key = !x->key && o->other && !rf_pr_key_test(o->other) &&
			  x->taken == rf_pr_key_epoch(o->other) && !mix.nvme;
	if (!x->key) {
		x->since = now;
		x->restored = o->restores;
	}
	if (!rf_pr_key_same(x->key, o->other)) {
		x->epoch_since = now;
		x->registered_free = t.holder < 0;
	}
	if (!x->key != !o->other)
		set_port_blocked(x, !o->other);
	x->key = o->other;
	writers_wake(x->host);
	t.aptpl = o->aptpl || (mix.nvme && t.aptpl); /* CPTPL 0 changes nothing. */
	t.generation++;
	if (!x->key && t.holder == (int)n)
		unregister_holder();
}

static void do_reserve(unsigned n, const struct pr_command *o, struct pr_response *a)
{
	if (!o->key || t.nexus[n].key != o->key || (t.holder >= 0 && t.holder != (int)n)) {
		set_scsi_status(a, SAM_CONFLICT, 0, 0, 0);
		return;
	}
	t.holder = (int)n;
	t.type = o->type;
}

/* Abort the writes that were admitted by `key`, or all writes if `key` is 0. Return how long
 * the abort takes. */
static uint64_t abort_writes(unsigned sender, uint64_t key)
{
	uint64_t cancelled_at = now + rng_scale(&sim_rng, 50, 200 * MS), ends_at = cancelled_at;

	for (struct write *w = t.write; w < t.write + WRITES_MAX; w++) {
		bool is_victim = !key || (mix.aborts_by_key ? w->tag == key
							    : t.nexus[w->nexus].key == key);

		if (!w->used || !is_victim || w->gone_at <= now)
			continue;
		if (key && mix.aborts_by_key && mix.are_programs && w->nexus == sender)
			report_violation(
				"the target locks up: an abort of host %u selects its own "
				"write",
				t.nexus[sender].host->number + 1);
		if (w->stalls && w->lands_at >= ends_at)
			ends_at = w->lands_at + 1;
		else if (!w->stalls && w->gone_at > cancelled_at)
			w->gone_at = cancelled_at;
	}
	if (key && ends_at > cancelled_at) {
		t.nexus[sender].aborts_since = now;
		t.nexus[sender].aborts_until = ends_at;
	}
	return ends_at - now;
}

static void check_preempt_of_aborter(const struct nexus *victim)
{
	if (victim->aborts_until > now && mix.aborts_by_key)
		report_violation(
			"the target locks up: host %u is preempted while its abort is pending",
			victim->host->number + 1);
}

static void count_generation(void *who, uint64_t arg)
{
	(void)who, (void)arg;
	t.generation++;
}

/*
 * Implements PREEMPT (SPC-4, 5.13.11.2.4 and 5.13.11.2.6). The keys change atomically, but
 * aborting the commands takes time.
 */
static void do_preempt(unsigned n, const struct pr_command *o, struct pr_response *a)
{
	bool found = false, holder = t.holder >= 0 && t.nexus[t.holder].key == o->other;

	for (unsigned i = 0; o->key && t.nexus[n].key == o->key && i < t.count; i++)
		if (o->other && t.nexus[i].key == o->other) {
			found = true;
			check_preempt_of_aborter(&t.nexus[i]);
		}
	if (!found) {
		set_scsi_status(a, SAM_CONFLICT, 0, 0, 0);
		return;
	}
	if (o->action == OUT_PREEMPT_ABORT && !mix.aborts_locally)
		a->takes_us = abort_writes(n, o->other);
	for (unsigned i = 0; i < t.count; i++) {
		if (t.nexus[i].key != o->other || i == n)
			continue;
		t.nexus[i].key = 0;
		set_port_blocked(&t.nexus[i], true);
		t.nexus[i].taken = t.nexus[i].known;
		queue_unit_attention(i, 0x2a, 5); /* registrations preempted */
	}
	if (mix.aborts_by_key && a->takes_us)
		schedule_event(a->takes_us, count_generation, NULL, 0);
	else
		t.generation++;
	if (holder) {
		t.holder = (int)n;
		t.type = o->type;
	}
}

static void serve_out(unsigned n, const struct pr_command *o, struct pr_response *a)
{
	switch (o->action) {
	case OUT_REGISTER:
	case OUT_REGISTER_IGNORE:
		do_register(n, o, a);
		return;
	case OUT_RESERVE:
		do_reserve(n, o, a);
		return;
	case OUT_PREEMPT_ABORT:
		if (mix.abort == ABORT_ILLEGAL)
			set_scsi_status(a, SAM_CHECK, ILLEGAL_REQUEST, NO_SUCH_FIELD, 0);
		else if (mix.abort == ABORT_VAGUE)
			set_scsi_status(a, SAM_CHECK, 0x4, 0x44,
					0); /* Internal target failure */
		else
			do_preempt(n, o, a);
		return;
	case OUT_PREEMPT:
		do_preempt(n, o, a);
		return;
	default: /* The driver must not send any other service action. */
		report_violation("service action %u of PERSISTENT RESERVE OUT", o->action);
	}
}

static void append_be(struct pr_response *a, uint64_t value, unsigned bytes)
{
	if (a->bytes + bytes > RESPONSE_BYTES)
		return;
	while (bytes--)
		a->data[a->bytes++] = (uint8_t)(value >> (8 * bytes));
}

static void put_keys(struct pr_response *a, bool full)
{
	unsigned registered = 0;

	a->keys_read_at = now;
	for (unsigned i = 0; i < t.count; i++)
		registered += t.nexus[i].key != 0;
	append_be(a, t.generation, 4);
	append_be(a, registered * (full ? 24 : 8), 4);
	for (unsigned i = 0; i < t.count; i++) {
		if (!t.nexus[i].key)
			continue;
		append_be(a, t.nexus[i].key, 8);
		if (!full)
			continue;
		append_be(a, 0, 4);
		append_be(a, t.holder == (int)i, 1);
		append_be(a, t.holder == (int)i ? t.type : 0, 1);
		append_be(a, 0, 8);
		append_be(a, 0, 2);
	}
}

static void put_holder(struct pr_response *a)
{
	append_be(a, t.generation, 4);
	append_be(a, t.holder < 0 ? 0 : 16, 4);
	if (t.holder < 0)
		return;
	append_be(a, t.type == ALL_REGISTRANTS ? 0 : t.nexus[t.holder].key, 8);
	append_be(a, 0, 5);
	append_be(a, t.type, 1);
	append_be(a, 0, 2);
}

static void serve_in(const struct pr_command *o, struct pr_response *a)
{
	switch (o->action) {
	case 0:
		put_keys(a, false);
		return;
	case 1:
		put_holder(a);
		return;
	case 2: /* REPORT CAPABILITIES */
		append_be(a, 8, 2);
		append_be(a, mix.aptpl, 1);
		append_be(a, 0x80, 1);
		append_be(a, 0xea01, 2);
		append_be(a, 0, 2);
		return;
	case 3:
		if (mix.aborts_by_key)
			report_violation("READ FULL STATUS can crash the Linux target");
		if (mix.full_status)
			put_keys(a, true);
		else
			set_scsi_status(a, SAM_CHECK, ILLEGAL_REQUEST, NO_SUCH_FIELD, 0);
		return;
	default:
		set_scsi_status(a, SAM_CHECK, ILLEGAL_REQUEST, NO_SUCH_COMMAND, 0);
	}
}

/* Records which epoch the host knows to be registered after a successful REGISTER. */
void target_response_seen(unsigned n, const struct pr_command *o, const struct pr_response *a)
{
	if (o->in || o->action != OUT_REGISTER || a->status != SAM_GOOD)
		return;
	if (a->restored_key && !is_pool)
		report_violation("host %u puts back epoch %lu, which was taken away from it",
				 t.nexus[n].host->number + 1, (unsigned long)t.nexus[n].taken);
	t.nexus[n].known = o->other ? rf_pr_key_epoch(o->other) : 0;
}

void target_leave_test_key(unsigned n)
{
	t.nexus[n].key = rf_pr_key_for_test(0);
}

void target_forget_known_key(unsigned n)
{
	t.nexus[n].known = t.nexus[n].taken = 0;
}

void target_serve(unsigned n, const struct pr_command *o, struct pr_response *a)
{
	struct nexus *x = &t.nexus[n];

	memset(a, 0, offsetof(struct pr_response, data));
	a->bytes = 0;
	if (o->action == OUT_RESET) {
		a->takes_us = abort_writes(n, 0);
		for (unsigned i = 0; i < t.count; i++)
			queue_unit_attention(i, 0x29,
					     3); /* bus device reset function occurred */
		return;
	}
	/* A command that receives a unit attention is not executed (SAM-5, 5.14). */
	if (x->attentions) {
		set_scsi_status(a, SAM_CHECK, UNIT_ATTENTION, x->asc[0], x->ascq[0]);
		x->attentions--;
		memmove(x->asc, x->asc + 1, x->attentions);
		memmove(x->ascq, x->ascq + 1, x->attentions);
	} else if (o->in) {
		serve_in(o, a);
	} else {
		serve_out(n, o, a);
	}
}

static void complete_write(void *who, uint64_t arg)
{
	struct write *w = who;

	(void)arg;
	w->used = false;
	t.nexus[w->nexus].host->in_flight--;
	if (now < w->gone_at)
		oracle_landed(&w->admission);
}

bool target_write(unsigned n, uint64_t submitted, uint64_t lands_in)
{
	struct nexus *x = &t.nexus[n];
	uint64_t holder = t.holder < 0 ? 0 : t.nexus[t.holder].key;
	struct write *w = t.write;

	if (x->attentions) {
		x->attentions--;
		memmove(x->asc, x->asc + 1, x->attentions);
		memmove(x->ascq, x->ascq + 1, x->attentions);
		return false;
	}
	if (!target_lets_write(n)) {
		counters.refused++;
		x->host->refused++;
		return false;
	}
	while (w < t.write + WRITES_MAX && w->used)
		w++;
	if (w == t.write + WRITES_MAX)
		return false; /* task set full */
	*w = (struct write){.used = true,
			    .nexus = n,
			    .tag = holder,
			    .gone_at = NEVER,
			    .admission = {.host = x->host,
					  .at = now,
					  .since = x->since,
					  .submitted = submitted,
					  .epoch = x->key && !rf_pr_key_test(x->key)
							   ? rf_pr_key_epoch(x->key)
							   : 0,
					  .free = t.holder < 0,
					  .restored = x->restored,
					  .registered_free = x->registered_free}};
	/* The writes of other registrants are covered by the grace period only. */
	w->stalls = mix.stall_us && holder && (is_pool || x->key == holder) &&
		    !rng_below(&sim_rng, 4);
	w->lands_at = now + (w->stalls ? rng_edge(&sim_rng, MS, mix.stall_us) : lands_in);
	w->stalls |= lands_in > mix.grace_ms * MS;
	schedule_event(w->lands_at - now, complete_write, w, 0);
	return true;
}

void target_stall_write(struct host *h, uint64_t us)
{
	t.nexus[h->path->nexus].attentions = 0;
	h->in_flight += target_write(h->path->nexus, now, us);
}

void target_power_cut(void)
{
	for (unsigned i = 0; i < WRITES_MAX; i++)
		t.write[i].gone_at = 0;
	for (unsigned i = 0; i < t.count; i++) {
		if (!t.aptpl) {
			t.has_lost_keys = true;
			t.nexus[i].key = 0;
			target_forget_known_key(i);
		}
		t.nexus[i].attentions = 0;
		t.nexus[i].aborts_until = 0;
		queue_unit_attention(i, 0x29, 1); /* power on occurred */
	}
	if (!t.aptpl && t.holder >= 0) {
		release_reservation();
		oracle_target_forgot();
	}
}
