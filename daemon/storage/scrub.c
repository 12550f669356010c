/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A slow look at everything that lies on the quorum disks, see scrub.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "reopen.h"
#include "ringfence/error.h"
#include "scrub.h"

#define SLOWLY_NS 15000000000ull
#define LIMIT_NS 10000000000ull
#define SAID_MAX 8u
#define TRIES 16u /* quick ones */
#define LOOKS 3u  /* in a row, before it is said: a write may have been under way */

const char *rf_scrub_device(const struct member *p, uint32_t disk)
{
	uint32_t path = p->area.path[disk];

	return path == UINT32_MAX ? "" : p->area.disks.disk[path];
}

/* Only format writes these; else nobody does while nodes run. */
static bool constant(const struct record *r)
{
	return r->kind == RF_KIND_SUPERBLOCK || r->kind == RF_KIND_VOLUME;
}

static uint64_t beat_ns(const struct member *p)
{
	return p->area.super.timing.heartbeat_ms * RF_MS_NS;
}

/* ---- what was found ---- */

static struct rf_scrub_found *find(struct rf_scrub *s, uint64_t n, uint32_t disk)
{
	for (uint32_t i = 0; i < s->found; i++)
		if (s->list[i].disk == disk && s->list[i].n == n)
			return &s->list[i];
	return NULL;
}

void rf_scrub_text(const struct rf_scrub_found *f, char *text, size_t bytes)
{
	char name[RECORD_NAME_BYTES];
	const char *what = f->verdict == RF_SCRUB_UNREADABLE ? "the device cannot read it"
			   : f->verdict == RF_SCRUB_TORN     ? "its payload is torn"
							     : record_verdict_words(f->verdict);

	record_name(name, &f->record);
	if (f->absurd)
		snprintf(text, bytes,
			 "%s: no counting reaches its %s: stop all nodes, then `ringfence "
			 "repair --all-stopped`",
			 name, f->absurd);
	else
		snprintf(text, bytes, "%s: %s: %s", name, what, record_todo(&f->record));
}

bool rf_scrub_sure(const struct rf_scrub_found *f)
{
	return f->looks == LOOKS;
}

/* Of a disk that lost nearly everything a few lines are enough. */
static void say(const struct member *p, const struct rf_scrub_found *f)
{
	struct rf_ctl_event ev = {.event = RF_CTL_EV_DECISION, .node = p->daemon->config.node};
	uint32_t count = rf_scrub_count(p, f->disk);
	char text[400];

	if (count == SAID_MAX)
		rf_log(RF_LOG_WARNING,
		       "damaged disk=%u device=%s msg=\"more records: see "
		       "`ringfence verify`\"",
		       f->disk, rf_scrub_device(p, f->disk));
	if (count >= SAID_MAX)
		return;
	rf_scrub_text(f, text, sizeof(text));
	rf_log(RF_LOG_WARNING, "damaged disk=%u record=%s device=%s msg=\"%s\"", f->disk,
	       record_kind_name(f->record.kind), rf_scrub_device(p, f->disk), text);
	snprintf(ev.text, sizeof(ev.text), "damaged disk=%u record=%s", f->disk,
		 record_kind_name(f->record.kind));
	rf_control_event(p->daemon->control, &ev);
}

static void note_good(struct member *p, uint64_t n, uint32_t disk)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_found *f = find(s, n, disk);
	char name[RECORD_NAME_BYTES];

	if (!f)
		return;
	record_name(name, &f->record);
	if (rf_scrub_sure(f) && rf_scrub_count(p, disk) < SAID_MAX)
		rf_log(RF_LOG_INFO, "quorum disk %u: %s: %s is good again", disk,
		       rf_scrub_device(p, disk), name);
	*f = s->list[--s->found];
}

static void note_bad(struct member *p, const struct rf_scrub_found *now)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_found *f = find(s, now->n, now->disk);

	if (!f && s->found == RF_SCRUB_FOUND_MAX)
		return;
	if (!f) {
		f = &s->list[s->found++];
		*f = *now;
		rf_loop_timer(p->daemon->loop, &s->timer, rf_loop_clock_ns() + beat_ns(p));
	}
	f->verdict = now->verdict;
	f->absurd = now->absurd;
	if (f->looks < LOOKS && ++f->looks == LOOKS)
		say(p, f);
}

uint32_t rf_scrub_count(const struct member *p, uint32_t disk)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->scrub->found; i++)
		n += p->scrub->list[i].disk == disk && rf_scrub_sure(&p->scrub->list[i]);
	return n;
}

/* ---- writing what has no writer ---- */

static void written(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		    const uint8_t *data, size_t len, bool late)
{
	(void)op, (void)data, (void)len, (void)late;
	if (status && !wrote)
		rf_log(RF_LOG_WARNING, "quorum disk %u: %s cannot be written again: %s", disk,
		       rf_scrub_device(owner, disk), rf_error_text(-status));
}

/* As a whole stride: of a sector that is lost no part can be written by itself. */
static void write_again(struct member *p, const struct rf_scrub_found *f)
{
	const struct rf_super *super = &p->area.super;
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_disk_request q = {
		.done = written,
		.disk = f->disk,
		.write_offset = f->record.offset_bytes,
		.write_len = super->id.stride_bytes,
		.data_len = sizeof(raw),
		.data = raw,
		.deadline_ns = rf_loop_clock_ns() + LIMIT_NS,
	};

	if (f->record.kind == RF_KIND_SUPERBLOCK && !p->scrub->super[f->disk].seq)
		return; /* neither was good yet */
	if (f->record.kind == RF_KIND_SUPERBLOCK)
		rf_super_encode(raw, &p->scrub->super[f->disk], f->record.part);
	else
		memcpy(raw, p->scrub->volumes + f->record.volume * RF_RECORD_BYTES,
		       sizeof(raw));
	if (record_verdict(raw, super, &f->record) == RF_RECORD_OK)
		rf_disks_submit(p->disks, &q);
}

/* Something constant was just read there: it is still the disk of this area. What another
 * cluster wrote is not ours to write over. */
static void mend(struct member *p, uint32_t disk)
{
	for (uint32_t i = 0; i < p->scrub->found; i++) {
		const struct rf_scrub_found *f = &p->scrub->list[i];

		if (f->disk == disk && rf_scrub_sure(f) && constant(&f->record) &&
		    f->verdict != RF_RECORD_FOREIGN)
			write_again(p, f);
	}
}

/* ---- judging what was read ---- */

static void remember(struct member *p, const struct record *r, uint32_t disk,
		     const uint8_t *raw)
{
	if (r->kind == RF_KIND_SUPERBLOCK) { /* the newer one counts (open.c) */
		if (record_seq(raw) >= p->scrub->super[disk].seq)
			rf_super_decode(raw, &p->scrub->super[disk]);
	} else if (r->kind == RF_KIND_VOLUME)
		memcpy(p->scrub->volumes + r->volume * RF_RECORD_BYTES, raw, RF_RECORD_BYTES);
}

static bool torn(const struct rf_super *super, const struct record *r, const uint8_t *half,
		 size_t bytes)
{
	struct rf_state s;

	return r->kind == RF_KIND_STATE && bytes >= r->room_bytes &&
	       rf_state_decode(half, &super->id, r->volume, r->index, r->part, &s) ==
		       RF_RECORD_OK &&
	       !rf_state_payload_ok(half, r->room_bytes, &s);
}

/* raw: bytes from the record on, or NULL. True: good, and constant. */
static bool judge(struct member *p, uint64_t n, uint32_t disk, const uint8_t *raw, size_t bytes)
{
	const struct record record = record_at(&p->area.super, n), *r = &record;
	struct rf_scrub_found f = {.n = n, .record = record, .disk = (uint8_t)disk};

	f.verdict = !raw ? (uint8_t)RF_SCRUB_UNREADABLE
			 : (uint8_t)record_verdict(raw, &p->area.super, r);
	if (!f.verdict && torn(&p->area.super, r, raw, bytes))
		f.verdict = RF_SCRUB_TORN;
	if (!f.verdict && !constant(r))
		f.absurd = record_absurd(raw, r, NULL);
	if (f.verdict || f.absurd) {
		note_bad(p, &f);
		return false;
	}
	note_good(p, n, disk);
	remember(p, r, disk, raw);
	return constant(r) || r->kind == RF_KIND_MAILBOX;
}

static void seen(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		 const uint8_t *data, size_t len, bool late)
{
	struct member *p = owner;
	struct rf_scrub *s = p->scrub;
	uint64_t base = record_at(&p->area.super, s->from).offset_bytes;
	bool ours = false;

	(void)wrote;
	if (status != -ETIME || late)
		s->stuck &= (uint8_t) ~(1u << disk);
	/* of a disk that is away nothing can be said; a sector that is lost is an error */
	if (op != s->turn || late || (status && (status != -EIO || s->count > 1)))
		return;
	for (uint64_t n = s->from; n < s->from + s->count; n++) {
		uint64_t at = record_at(&p->area.super, n).offset_bytes - base;

		ours |= judge(p, n, disk, status ? NULL : data + at, status ? 0 : len - at);
	}
	if (ours)
		mend(p, disk);
}

/* ---- reading ---- */

static uint64_t bytes_of(const struct rf_super *super, const struct record *r)
{
	/* of a state that is longer than what is read at once: the record alone */
	return r->room_bytes <= rf_geo_region_bytes(super) ? r->room_bytes
							   : super->id.stride_bytes;
}

/* As many records as one read brings. */
static void choose(struct rf_scrub *s, const struct rf_super *super, uint64_t from,
		   uint64_t most)
{
	struct record first = record_at(super, from);
	uint64_t end = first.offset_bytes;

	s->from = from;
	for (s->count = 0; s->count < most && from + s->count < record_count(super);
	     s->count++) {
		struct record r = record_at(super, from + s->count);

		if (r.offset_bytes + bytes_of(super, &r) - first.offset_bytes >
		    rf_geo_region_bytes(super))
			break;
		end = r.offset_bytes + bytes_of(super, &r);
	}
	s->bytes = (uint32_t)(end - first.offset_bytes);
}

static void read_now(struct member *p, uint32_t disks)
{
	struct rf_scrub *s = p->scrub;
	struct rf_disk_request q = {
		.done = seen,
		.op = ++s->turn,
		.read_offset = record_at(&p->area.super, s->from).offset_bytes,
		.read_len = s->bytes,
		.deadline_ns = rf_loop_clock_ns() + LIMIT_NS,
	};

	for (q.disk = 0; q.disk < p->area.super.disk_count; q.disk++)
		if ((disks & ~(uint32_t)s->stuck & 1u << q.disk) &&
		    rf_disks_submit(p->disks, &q) == 0)
			s->stuck |= (uint8_t)(1u << q.disk);
}

static void sweep(struct member *p)
{
	struct rf_scrub *s = p->scrub;

	choose(s, &p->area.super, s->next, UINT64_MAX);
	s->next += s->count;
	if (s->next == record_count(&p->area.super)) {
		s->next = 0;
		s->known = true;
	}
	read_now(p, UINT32_MAX);
}

/*
 * The record itself, in turn with something constant on its disk, which tells whether that
 * is still ours: the other superblock, and what begins the area.
 */
static void look_again(struct member *p)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_found *f = &s->list[++s->recheck % s->found];
	bool head = f->step % 2 && rf_scrub_sure(f) && constant(&f->record);

	if (head && f->step % 4 == 1 && !f->n)
		choose(s, &p->area.super, record_count(&p->area.super) - 1, 1);
	else
		choose(s, &p->area.super, head ? 0 : f->n, head ? 3 : 1);
	f->step = f->step < TRIES + 3 ? (uint8_t)(f->step + 1) : (uint8_t)TRIES;
	read_now(p, 1u << f->disk);
}

/* Something is not sure yet, or can be mended here. */
static bool busy(const struct rf_scrub *s)
{
	for (uint32_t i = 0; i < s->found; i++) {
		const struct rf_scrub_found *f = &s->list[i];

		if (f->looks < LOOKS || (constant(&f->record) && f->step < TRIES))
			return true;
	}
	return false;
}

static void tick(struct rf_timer *t, uint64_t now_ns)
{
	struct member *p = t->owner;
	struct rf_scrub *s = p->scrub;

	if (p->halted)
		return;
	if (s->found == RF_SCRUB_FOUND_MAX || (s->found && s->turn % 2))
		look_again(p);
	else
		sweep(p);
	rf_loop_timer(p->daemon->loop, t,
		      now_ns + (s->known && !busy(s) ? SLOWLY_NS : beat_ns(p)));
}

/* What it lost is not news: it is another disk next time. */
void rf_scrub_forget(struct member *p, uint32_t disk)
{
	struct rf_scrub *s = p->scrub;

	for (uint32_t i = s->found; i-- > 0;)
		if (s->list[i].disk == disk)
			s->list[i] = s->list[--s->found];
	s->super[disk].seq = 0;
}

int rf_scrub_open(struct member *p)
{
	p->scrub->timer = (struct rf_timer){.fire = tick, .owner = p};
	p->scrub->volumes = calloc(p->area.super.volumes, RF_RECORD_BYTES);
	return p->scrub->volumes ? 0 : -ENOMEM;
}

void rf_scrub_begin(struct member *p)
{
	p->scrub->known = false;
	p->scrub->next = 0;
	rf_loop_timer(p->daemon->loop, &p->scrub->timer, rf_loop_clock_ns());
}
