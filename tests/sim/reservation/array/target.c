/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the persistent reservations of SPC-4, 5.13. A registration belongs to an I_T
 * nexus. PREEMPT removes the registrations of a key, and PREEMPT AND ABORT also aborts their
 * commands, which takes additional time. A preempted nexus gets a unit attention, and the
 * command that receives it is not executed.
 *
 * The deviations of Linux's SCSI target are those of drivers/target/target_core_pr.c.
 */
#include <string.h>

#include "target.h"

#define NO_SUCH_FIELD 0x24
#define NO_SUCH_COMMAND 0x20
#define NO_SUCH_PARAMETER 0x26
#define INTERNAL_FAILURE 0x44

void target_init(struct target *t, const struct target_traits *traits)
{
	/* The generation starts near its maximum, so that it soon wraps. */
	*t = (struct target){.traits = *traits, .holder = -1, .generation = UINT32_MAX - 9};
}

const char *target_describe_misuse(enum target_misuse misuse)
{
	static const char *const texts[] = {
		[MISUSE_NONE] = "no misuse",
		[MISUSE_PENDING_ABORT] =
			"the target locks up: a key is preempted while its abort is pending",
		[MISUSE_OWN_WRITE] = "the target locks up: an abort selects its own write",
		[MISUSE_FULL_STATUS] = "READ FULL STATUS can crash Linux's target",
		[MISUSE_RELEASE] = "an unregistration has released the reservation",
		[MISUSE_ACTION] = "a forbidden service action of PERSISTENT RESERVE OUT",
	};

	return texts[misuse];
}

static void queue_attention(struct target *t, unsigned n, uint8_t asc, uint8_t ascq)
{
	struct target_nexus *x = &t->nexus[n];

	if (t->traits.nvme || x->attentions == ATTENTIONS_MAX)
		return;
	x->asc[x->attentions] = asc;
	x->ascq[x->attentions++] = ascq;
}

static void set_sense(struct pr_response *a, uint8_t sense, uint8_t asc, uint8_t ascq)
{
	a->status = SAM_CHECK;
	a->sense = sense;
	a->asc = asc;
	a->ascq = ascq;
}

/* A command that receives a unit attention is not executed (SAM-5, 5.14). */
static bool report_attention(struct target_nexus *x, struct pr_response *a)
{
	if (!x->attentions)
		return false;
	set_sense(a, SENSE_UNIT_ATTENTION, x->asc[0], x->ascq[0]);
	x->attentions--;
	memmove(x->asc, x->asc + 1, x->attentions);
	memmove(x->ascq, x->ascq + 1, x->attentions);
	return true;
}

static bool is_same_group(const struct target_nexus *a, const struct target_nexus *b)
{
	return a->host == b->host && a->group == b->group;
}

int target_login(struct target *t, unsigned host, unsigned group)
{
	struct target_nexus fresh = {.host = host, .group = group};

	for (unsigned i = 0; i < t->count; i++) {
		if (t->traits.nvme && t->nexus[i].host == host)
			return (int)i;
		if (is_same_group(&t->nexus[i], &fresh))
			fresh.is_admitted = t->nexus[i].is_admitted;
	}
	if (t->count == NEXUS_MAX)
		return -1;
	t->nexus[t->count] = fresh;
	queue_attention(t, t->count, 0x29, 0); /* power on, reset, or bus device reset */
	return (int)t->count++;
}

/*
 * Linux's target admits every session of the holder's initiator and portal group
 * (target_scsi3_pr_reservation_check()), and any other session by the flag DEF_PR_REG_ACTIVE
 * (core_scsi3_pr_seq_non_holder()).
 */
bool target_lets_write(const struct target *t, unsigned nexus)
{
	const struct target_nexus *x = &t->nexus[nexus];

	if (t->holder < 0)
		return true;
	return t->traits.is_lio ? x->is_admitted || is_same_group(x, &t->nexus[t->holder])
				: x->key != 0;
}

/* Each new registration sets the flag of its group, and each removal clears it. */
static void set_key(struct target *t, struct target_nexus *changed, uint64_t key)
{
	for (struct target_nexus *x = t->nexus; x < t->nexus + t->count; x++)
		if (!changed->key != !key && is_same_group(x, changed))
			x->is_admitted = key != 0;
	changed->key = key;
}

/*
 * A reservation ends when its holder unregisters. With All Registrants, it lasts until the last
 * registration is removed (SPC-4, 5.13.11.2.2).
 */
static void unregister_holder(struct target *t)
{
	for (unsigned i = 0; t->type == ALL_REGISTRANTS && i < t->count; i++)
		if (t->nexus[i].key) {
			t->holder = (int)i;
			return;
		}
	t->holder = -1;
	t->misuse = MISUSE_RELEASE;
	for (unsigned i = 0; i < t->count; i++)
		if (t->nexus[i].key)
			queue_attention(t, i, 0x2a, 4); /* reservations released */
}

static void do_register(struct target *t, unsigned n, const struct pr_command *o,
			struct pr_response *a)
{
	struct target_nexus *x = &t->nexus[n];

	if (x->key != o->key) {
		a->status = SAM_CONFLICT;
	} else if (o->aptpl && !t->traits.aptpl) {
		set_sense(a, SENSE_ILLEGAL_REQUEST, NO_SUCH_PARAMETER, 0);
	} else {
		set_key(t, x, o->other);
		/* On NVMe, CPTPL 0 changes nothing. */
		t->aptpl = o->aptpl || (t->traits.nvme && t->aptpl);
		t->generation++;
		if (!x->key && t->holder == (int)n)
			unregister_holder(t);
	}
}

static void do_reserve(struct target *t, unsigned n, const struct pr_command *o,
		       struct pr_response *a)
{
	const bool is_holder = t->holder == (int)n || t->type == ALL_REGISTRANTS;

	if (!o->key || t->nexus[n].key != o->key ||
	    (t->holder >= 0 && (!is_holder || t->type != o->type))) {
		a->status = SAM_CONFLICT;
	} else if (t->holder < 0) {
		t->holder = (int)n;
		t->type = o->type;
	}
}

/*
 * Aborts the writes of the key `o->other`, or all writes in a reset. Returns how long that
 * takes. Linux's target selects a write by the key that held the reservation when the write
 * arrived.
 */
static uint64_t abort_writes(struct target *t, uint64_t now, unsigned sender,
			     const struct pr_command *o)
{
	const uint64_t key = o->action == OUT_RESET ? 0 : o->other;
	uint64_t cancelled_at = now + o->cancel_us, ends_at = cancelled_at;

	for (struct target_write *w = t->write; w < t->write + WRITES_MAX; w++) {
		if (!w->used || w->gone_at <= now ||
		    (key && key != (t->traits.is_lio ? w->tag : t->nexus[w->nexus].key)))
			continue;
		if (key && t->traits.is_lio && w->nexus == sender && !w->is_abandoned)
			t->misuse = MISUSE_OWN_WRITE;
		if (w->stalls && w->lands_at >= ends_at)
			ends_at = w->lands_at + 1;
		else if (!w->stalls && w->gone_at > cancelled_at)
			w->gone_at = cancelled_at;
	}
	if (key && ends_at > cancelled_at)
		t->nexus[sender].aborts_until = ends_at;
	return ends_at - now;
}

/* Implements PREEMPT (SPC-4, 5.13.11.2.4 and 5.13.11.2.6). The keys change atomically. */
static void do_preempt(struct target *t, uint64_t now, unsigned n, const struct pr_command *o,
		       struct pr_response *a)
{
	const bool takes_over = t->holder >= 0 && t->nexus[t->holder].key == o->other;
	bool found = false;

	for (unsigned i = 0; o->key && o->other && t->nexus[n].key == o->key && i < t->count;
	     i++)
		if (t->nexus[i].key == o->other) {
			found = true;
			if (t->traits.is_lio && t->nexus[i].aborts_until > now)
				t->misuse = MISUSE_PENDING_ABORT;
		}
	if (!found) {
		a->status = SAM_CONFLICT;
		return;
	}
	if (o->action == OUT_PREEMPT_ABORT && !t->traits.aborts_locally)
		a->takes_us = abort_writes(t, now, n, o);
	for (unsigned i = 0; i < t->count; i++)
		if (t->nexus[i].key == o->other && i != n) {
			set_key(t, &t->nexus[i], 0);
			queue_attention(t, i, 0x2a, 5); /* registrations preempted */
		}
	if (t->traits.is_lio && a->takes_us && !t->nexus[n].counts_at)
		t->nexus[n].counts_at = now + a->takes_us;
	else
		t->generation++;
	if (takes_over) {
		t->holder = (int)n;
		t->type = o->type;
	}
}

static void do_clear(struct target *t, unsigned n, const struct pr_command *o,
		     struct pr_response *a)
{
	if (!o->key || t->nexus[n].key != o->key) {
		a->status = SAM_CONFLICT;
		return;
	}
	for (unsigned i = 0; i < t->count; i++) {
		if (t->nexus[i].key && i != n)
			queue_attention(t, i, 0x2a, 3); /* reservations preempted */
		set_key(t, &t->nexus[i], 0);
	}
	t->holder = -1;
	t->generation++;
}

static void execute_out(struct target *t, uint64_t now, unsigned n, const struct pr_command *o,
			struct pr_response *a)
{
	const bool aborts = o->action == OUT_PREEMPT_ABORT;

	if (o->action == OUT_REGISTER) {
		do_register(t, n, o, a);
	} else if (o->action == OUT_RESERVE) {
		do_reserve(t, n, o, a);
	} else if (o->action == OUT_CLEAR) {
		do_clear(t, n, o, a);
	} else if (aborts && t->traits.abort == ABORT_ILLEGAL) {
		set_sense(a, SENSE_ILLEGAL_REQUEST, NO_SUCH_FIELD, 0);
	} else if (aborts && t->traits.abort == ABORT_VAGUE) {
		set_sense(a, SENSE_HARDWARE, INTERNAL_FAILURE, 0);
	} else if (aborts || o->action == OUT_PREEMPT) {
		do_preempt(t, now, n, o, a);
	} else if (o->action == OUT_EMPTY_WRITE || o->action == OUT_VERIFY) {
		/* Linux's target rejects a command only if it sends data. */
		if (!target_lets_write(t, n) && (!t->traits.is_lio || o->action == OUT_VERIFY))
			a->status = SAM_CONFLICT;
	} else {
		t->misuse = MISUSE_ACTION;
		set_sense(a, SENSE_ILLEGAL_REQUEST, NO_SUCH_FIELD, 0);
	}
}

static void append_be(struct pr_response *a, uint64_t value, unsigned bytes)
{
	if (a->bytes + bytes > RESPONSE_BYTES)
		return;
	while (bytes--)
		a->data[a->bytes++] = (uint8_t)(value >> (8 * bytes));
}

static void put_keys(const struct target *t, struct pr_response *a, bool full)
{
	unsigned registered = 0;

	for (unsigned i = 0; i < t->count; i++)
		registered += t->nexus[i].key != 0;
	append_be(a, t->generation, 4);
	append_be(a, registered * (full ? 24 : 8), 4);
	for (unsigned i = 0; i < t->count; i++) {
		if (!t->nexus[i].key)
			continue;
		append_be(a, t->nexus[i].key, 8);
		if (!full)
			continue;
		append_be(a, 0, 4);
		append_be(a, t->holder == (int)i, 1);
		append_be(a, t->holder == (int)i ? t->type : 0, 1);
		append_be(a, 0, 8);
		append_be(a, 0, 2);
	}
}

static void put_holder(const struct target *t, struct pr_response *a)
{
	append_be(a, t->generation, 4);
	append_be(a, t->holder < 0 ? 0 : 16, 4);
	if (t->holder < 0)
		return;
	append_be(a, t->type == ALL_REGISTRANTS ? 0 : t->nexus[t->holder].key, 8);
	append_be(a, 0, 5);
	append_be(a, t->type, 1);
	append_be(a, 0, 2);
}

static void execute_in(struct target *t, const struct pr_command *o, struct pr_response *a)
{
	switch (o->action) {
	case IN_READ_KEYS:
		put_keys(t, a, false);
		return;
	case IN_READ_RESERVATION:
		put_holder(t, a);
		return;
	case IN_REPORT_CAPABILITIES:
		append_be(a, 8, 2);
		append_be(a, t->traits.aptpl, 1);
		append_be(a, 0x80, 1);
		append_be(a, 0xea01, 2);
		append_be(a, 0, 2);
		return;
	case IN_READ_FULL_STATUS:
		if (t->traits.is_lio)
			t->misuse = MISUSE_FULL_STATUS;
		if (t->traits.full_status)
			put_keys(t, a, true);
		else
			set_sense(a, SENSE_ILLEGAL_REQUEST, NO_SUCH_FIELD, 0);
		return;
	default:
		set_sense(a, SENSE_ILLEGAL_REQUEST, NO_SUCH_COMMAND, 0);
	}
}

void target_execute(struct target *t, uint64_t now, unsigned nexus, const struct pr_command *o,
		    struct pr_response *a)
{
	memset(a, 0, offsetof(struct pr_response, data));
	t->misuse = MISUSE_NONE;
	/* Linux's target advances the generation only when an abort has ended. */
	for (struct target_nexus *x = t->nexus; x < t->nexus + t->count; x++)
		if (x->counts_at && x->counts_at <= now) {
			x->counts_at = 0;
			t->generation++;
		}
	if (!o->in && o->action == OUT_RESET) {
		a->takes_us = abort_writes(t, now, nexus, o);
		for (unsigned i = 0; i < t->count; i++)
			queue_attention(t, i, 0x29, 3); /* bus device reset function occurred */
	} else if (report_attention(&t->nexus[nexus], a)) {
		return;
	} else if (o->in) {
		execute_in(t, o, a);
	} else {
		execute_out(t, now, nexus, o, a);
	}
}

int target_start_write(struct target *t, unsigned nexus, uint64_t lands_at, bool stalls,
		       struct pr_response *a)
{
	memset(a, 0, offsetof(struct pr_response, data));
	if (report_attention(&t->nexus[nexus], a))
		return -1;
	if (!target_lets_write(t, nexus)) {
		a->status = SAM_CONFLICT;
		return -1;
	}
	for (unsigned i = 0; i < WRITES_MAX; i++)
		if (!t->write[i].used) {
			t->write[i] = (struct target_write){
				.used = true,
				.stalls = stalls,
				.nexus = nexus,
				.tag = t->holder < 0 ? 0 : t->nexus[t->holder].key,
				.lands_at = lands_at,
				.gone_at = UINT64_MAX};
			return (int)i;
		}
	a->status = SAM_TASK_SET_FULL;
	return -1;
}

bool target_end_write(struct target *t, uint64_t now, unsigned write)
{
	t->write[write].used = false;
	return now < t->write[write].gone_at;
}

bool target_power_cut(struct target *t)
{
	bool has_lost = false;

	for (unsigned i = 0; i < WRITES_MAX; i++)
		t->write[i].gone_at = 0;
	for (unsigned i = 0; i < t->count; i++) {
		struct target_nexus *x = &t->nexus[i];

		if (!t->aptpl) {
			has_lost |= x->key != 0;
			set_key(t, x, 0);
			t->holder = -1;
		}
		x->attentions = 0;
		x->aborts_until = 0;
		queue_attention(t, i, 0x29, 1); /* power on occurred */
	}
	return has_lost;
}
