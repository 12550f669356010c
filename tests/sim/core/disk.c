/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the quorum disks, with one atomic register per stride.
 *
 * An operation has four stages, whose times are drawn at submission. The write reaches the
 * disk, the write completes, the read samples the disk, and the operation completes. Other
 * events can occur between the stages. If the operation times out, the core receives -ETIME,
 * but the remaining stages still take place.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "oracle.h"
#include "pool.h"

/* An operation shorter than this takes effect entirely at its completion. */
#define QUICK_NS 3000000ull
#define FOREVER_NS 1800000000000ull /* An operation that hangs takes half an hour. */

uint8_t *disk_cell(struct sim *w, uint32_t disk, uint64_t offset)
{
	return w->disk[disk].cells + offset / w->super.id.stride_bytes * w->cell_bytes;
}

/* Cells that hold whole strides are contiguous, so a write can fill a state half. */
static uint32_t get_write_capacity(const struct sim *w)
{
	return w->cell_bytes *
	       (w->cell_bytes == w->super.id.stride_bytes ? w->super.state_strides : 1);
}

static void put_cell(struct sim *w, uint32_t disk, uint64_t offset, const uint8_t *record)
{
	memcpy(disk_cell(w, disk, offset), record, RF_RECORD_BYTES);
}

static void format_volume(struct sim *w, uint32_t d, uint32_t v)
{
	const struct rf_super *s = &w->super;
	const struct rf_epoch epoch = {.state = RF_EPOCH_NONE};
	const struct rf_ballot ballot = {0};
	const struct rf_state state = {0};
	const struct rf_history history = {0};
	uint8_t r[RF_RECORD_BYTES];

	for (uint32_t i = 0; i < s->history; i++) {
		rf_history_encode(r, &s->id, v, i, &history);
		put_cell(w, d, rf_geo_history(s, v, i), r);
	}
	rf_epoch_encode(r, &s->id, v, &epoch);
	put_cell(w, d, rf_geo_region(s, v), r);
	for (uint32_t n = 1; n <= s->id.nodes; n++) {
		rf_ballot_encode(r, &s->id, v, n, &ballot);
		put_cell(w, d, rf_geo_ballot(s, v, n), r);
		for (uint32_t half = 0; half < 2; half++) {
			rf_state_encode(r, &s->id, v, n, half, &state);
			put_cell(w, d, rf_geo_state(s, v, n, half), r);
		}
	}
}

static void disk_format_locks(struct sim *w, uint32_t disk, uint32_t node)
{
	uint8_t r[RF_LOCK_RECORD_BYTES];

	for (uint32_t b = 0; b < w->super.lock_buckets; b++) {
		rf_lock_record_init(r, &w->super.id, b, node, 0);
		put_cell(w, disk, rf_geo_locks(&w->super, b, node), r);
	}
}

static void format_disk(struct sim *w, uint32_t d)
{
	const struct rf_super *s = &w->super;
	const struct rf_slot slot = {.state = RF_SLOT_FREE};
	const struct rf_mailbox mail = {.order = RF_ORDER_NONE};
	uint8_t r[RF_RECORD_BYTES];

	rf_super_encode(r, s, 0);
	put_cell(w, d, 0, r);
	for (uint32_t n = 1; n <= s->id.nodes; n++) {
		rf_slot_encode(r, &s->id, n, &slot);
		put_cell(w, d, rf_geo_slot(s, n), r);
		rf_mailbox_encode(r, &s->id, n, &mail);
		put_cell(w, d, rf_geo_mailbox(s, n), r);
		disk_format_locks(w, d, n);
	}
	for (uint32_t v = 0; v < s->volumes; v++)
		format_volume(w, d, v);
}

/* Formats a new area over the old one. Writes that are in flight still reach the disks. */
void disks_format(struct sim *w)
{
	w->area++;
	w->formatted = w->now;
	w->super.id.area[0] = (uint8_t)(0xa1 + w->area);
	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		memset(w->disk[d].bad, 0, w->strides);
		disk_drop_snapshot(w, d);
		format_disk(w, d);
	}
}

void disks_reset(struct sim *w)
{
	w->strides = (uint32_t)rf_geo_strides(&w->super);
	w->rolled_back = false;
	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		struct disk *disk = &w->disk[d];

		disk->cells = realloc(disk->cells, (size_t)w->strides * w->cell_bytes);
		disk->bad = realloc(disk->bad, w->strides);
		if (!disk->cells || !disk->bad)
			abort();
		memset(disk->bad, 0, w->strides);
		memset(&disk->path, 0, sizeof(disk->path));
		disk_drop_snapshot(w, d);
		if (d == 0)
			format_disk(w, 0);
		else
			memcpy(disk->cells, w->disk[0].cells,
			       (size_t)w->strides * w->cell_bytes);
	}
	for (uint32_t i = 0; i < w->ops; i++)
		w->op[i]->used = false;
	w->op_free = NULL;
	for (uint32_t i = w->ops; i-- > 0;) {
		w->op[i]->next = w->op_free;
		w->op_free = w->op[i];
	}
}

static struct disk_op *alloc_disk_op(struct sim *w)
{
	struct disk_op *op = w->op_free;
	uint8_t *cells;
	uint32_t max, serial, index;

	if (!op) {
		w->op = realloc(w->op, (w->ops + 1) * sizeof(*w->op));
		op = calloc(1, sizeof(*op) + get_write_capacity(w));
		if (!w->op || !op)
			abort();
		op->data = (uint8_t *)(op + 1);
		op->index = w->ops;
		w->op[w->ops++] = op;
	} else {
		w->op_free = op->next;
	}
	cells = op->cells;
	max = op->cells_max;
	serial = op->serial + 1;
	index = op->index;
	memset(op, 0, offsetof(struct disk_op, data));
	op->cells = cells;
	op->cells_max = max;
	op->serial = serial;
	op->index = index;
	op->used = true;
	return op;
}

static void free_disk_op(struct sim *w, struct disk_op *op)
{
	op->used = false;
	op->serial++;
	op->next = w->op_free;
	w->op_free = op;
}

static uint64_t base_latency(struct sim *w)
{
	const struct fault_mix *a = &w->mix;

	if (a->scripted)
		return a->io_ns;
	return rng_range(&w->rng, a->io_ns / 8, a->io_ns);
}

/*
 * Returns the extra latency that a disk or path fault adds to an operation that starts at `at`.
 * In random runs, each part of a chain waits as if it started immediately, because changing
 * that would alter the run of every seed.
 */
static uint64_t path_extra_latency(struct sim *w, const struct path *p, uint64_t at)
{
	uint64_t extra = 0;

	if (!w->mix.scripted)
		at = w->now;
	if (p->slow_until > w->now)
		extra = w->mix.scripted ? p->slow_ns : rng_scale(&w->rng, 1000000, p->slow_ns);
	if (p->stuck_until > at)
		extra += p->stuck_until - at + rng_below(&w->rng, 1000000);
	return extra;
}

static bool path_affects_op(const struct sim *w, const struct path *p, const struct disk_op *op)
{
	switch (p->only) {
	case SLOW_WRITES:
		return op->writes;
	case SLOW_READS:
		return !op->writes;
	case SLOW_OWN:
		return !op->writes && op->read_count == 2;
	case SLOW_CLAIMS:
		return !op->writes && op->read_count == w->super.id.nodes + 1;
	case SLOW_HEAD:
		return !op->writes && op->read_stride == 0;
	default:
		return true;
	}
}

static uint64_t draw_latency(struct sim *w, struct host *h, const struct disk_op *op,
			     uint64_t at)
{
	const struct fault_mix *a = &w->mix;
	uint64_t ns = base_latency(w);

	if (path_affects_op(w, &h->path[op->disk], op))
		ns += path_extra_latency(w, &h->path[op->disk], at);
	ns += path_extra_latency(w, &w->disk[op->disk].path, at);
	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, a->io_slow_ppm))
		ns += rng_scale(&w->rng, 1000000, a->io_slow_ns);
	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, a->io_lost_ppm))
		ns += FOREVER_NS;
	return ns;
}

static bool path_fails_op(const struct sim *w, const struct path *p, const struct disk_op *op)
{
	return p->lost_until > w->now && (op->writes || !p->reads);
}

static bool op_fails(const struct sim *w, const struct host *h, const struct disk_op *op)
{
	return path_fails_op(w, &h->path[op->disk], op) ||
	       path_fails_op(w, &w->disk[op->disk].path, op);
}

static bool writes_epoch_record(const struct sim *w, const struct disk_op *op)
{
	for (uint32_t v = 0; v < w->super.volumes; v++)
		if (op->write_stride * (uint64_t)w->super.id.stride_bytes ==
		    rf_geo_region(&w->super, v))
			return true;
	return false;
}

static uint64_t sector_delay(struct sim *w, const struct disk_op *op)
{
	if (w->phase != PHASE_FAULTS || !w->mix.sector_slow_ppm ||
	    !writes_epoch_record(w, op) || !rng_ppm(&w->rng, w->mix.sector_slow_ppm))
		return 0;
	return rng_range(&w->rng, 0, 4ull * w->super.timing.lease_ms * RF_MS_NS);
}

/* Draws the times of the operation's four stages. */
static void schedule_op_times(struct sim *w, struct host *h, struct disk_op *op)
{
	struct rng *r = &w->rng;
	bool error = w->phase == PHASE_FAULTS && rng_ppm(r, w->mix.io_error_ppm);

	op->wrote_at = op->land = w->now;
	if (op->writes) {
		op->wrote_at = w->now + draw_latency(w, h, op, w->now) + sector_delay(w, op);
		op->land =
			w->mix.scripted ? op->wrote_at : rng_edge(r, w->now + 1, op->wrote_at);
	}
	op->end = op->wrote_at + (op->reads ? draw_latency(w, h, op, op->wrote_at) : 0);
	op->sample =
		!op->reads || w->mix.scripted ? op->end : rng_edge(r, op->wrote_at, op->end);
	if (h->path[op->disk].stale)
		op->sample = op->wrote_at;
	if (op_fails(w, h, op) || error) {
		op->status = -EIO;
		/* A failed write may still reach the disk, immediately or some time later. */
		op->dropped = w->mix.scripted || rng_below(r, 2);
		if (op->writes && !op->dropped && rng_below(r, 2))
			op->land = op->end + rng_below(r, w->super.timing.grace_ms * RF_MS_NS);
	}
}

/*
 * Sometimes kills a daemon during a state write. A state is larger than a sector, so the write
 * can then be torn.
 */
static void maybe_kill_state_writer(struct sim *w, struct host *h, const struct disk_op *op)
{
	uint64_t offset = (uint64_t)op->write_stride * w->super.id.stride_bytes;

	if (op->writes && offset >= rf_geo_state(&w->super, 0, 1, 0) &&
	    w->phase == PHASE_FAULTS && rng_ppm(&w->rng, w->mix.kill_state_ppm))
		schedule_event(w, w->now + rng_below(&w->rng, w->mix.io_ns), EV_KILL, h->index,
			       0, h->run_id, 0);
}

static void advance_op(struct sim *w, struct disk_op *op);

int disk_submit(struct sim *w, struct host *h, const struct rf_effect *e)
{
	uint32_t stride = w->super.id.stride_bytes;
	struct disk_op *op;

	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, w->mix.port_error_ppm))
		return -EAGAIN;
	op = alloc_disk_op(w);
	op->host = h->index;
	op->run_id = h->run_id;
	op->area_index = h->area_index;
	op->core_op = e->io.op;
	op->disk = e->io.disk;
	op->writes = e->io.write_len != 0;
	op->reads = e->io.read_len != 0;
	op->write_stride = (uint32_t)(e->io.write_offset / stride);
	op->read_stride = (uint32_t)(e->io.read_offset / stride);
	op->read_len = e->io.read_len;
	op->read_count = (e->io.read_len + stride - 1) / stride;
	op->data_len = MIN(e->io.data_len, get_write_capacity(w));
	if (op->writes)
		memcpy(op->data, e->io.data, op->data_len);
	op->submit = w->now;
	op->deadline = host_when(w, h, e->io.deadline_ns);
	w->counters.disk_ops += op->writes + op->reads;
	w->counters.disk_bytes += e->io.write_len + e->io.read_len;
	schedule_op_times(w, h, op);
	oracle_submit(w, h, op);
	maybe_kill_state_writer(w, h, op);
	duplicate_node_wake(w, h, op);
	if (op->end - op->submit < QUICK_NS && op->end < op->deadline)
		schedule_event(w, op->end, EV_OP, op->host, op->index, op->serial, 0);
	else
		advance_op(w, op);
	return 0;
}

/* Makes a record fail its checksum. A lock record may end before `offset`. */
static void garble_record(uint8_t *cell, size_t offset, uint8_t pattern)
{
	if (((const struct rf_disk_header *)cell)->kind == RF_KIND_LOCKS)
		offset = sizeof(struct rf_disk_locks);
	memset(cell + offset, pattern, 64);
}

static void apply_write(struct sim *w, struct disk_op *op)
{
	uint8_t *cell = w->disk[op->disk].cells + (size_t)op->write_stride * w->cell_bytes;

	op->landed = true;
	if (op->dropped)
		return;
	oracle_disk(w, op, cell);
	memcpy(cell, op->data, op->data_len);
	if (op->torn)
		garble_record(cell, 256, 0xa5);
	pool_note_write(w, &w->host[op->host], op->disk, cell, op->submit);
	if (w->disk[op->disk].bad[op->write_stride] != 3)
		w->disk[op->disk].bad[op->write_stride] = 0;
}

static void reserve_read_cells(const struct sim *w, struct disk_op *op)
{
	if (op->cells_max >= op->read_count)
		return;
	op->cells = realloc(op->cells, (size_t)op->read_count * w->cell_bytes);
	if (!op->cells)
		abort();
	op->cells_max = op->read_count;
}

static void sample_read(struct sim *w, struct disk_op *op)
{
	const struct disk *d = &w->disk[op->disk];

	uint32_t lost = 0;

	op->sampled = true;
	reserve_read_cells(w, op);
	memcpy(op->cells, d->cells + (size_t)op->read_stride * w->cell_bytes,
	       (size_t)op->read_count * w->cell_bytes);
	for (uint32_t i = 0; i < op->read_count; i++) {
		uint8_t bad = d->bad[op->read_stride + i];

		if (bad == 2)
			garble_record(op->cells + (size_t)i * w->cell_bytes, 128, 0x5a);
		else if (bad)
			memset(op->cells + (size_t)i * w->cell_bytes, 0, w->cell_bytes);
		lost += bad == 1 || bad == 3;
	}
	/*
	 * As in daemon/io/disk.c, unreadable strides read as zeros unless all strides are
	 * unreadable.
	 */
	if (lost == op->read_count && !op->status)
		op->status = -EIO;
}

static void expand_read_cells(struct sim *w, const struct disk_op *op)
{
	for (uint32_t i = 0; i < op->read_count; i++)
		memcpy(w->scratch + (size_t)i * w->super.id.stride_bytes,
		       op->cells + (size_t)i * w->cell_bytes, w->cell_bytes);
}

static void notify_core(struct sim *w, struct disk_op *op, enum rf_event_kind kind,
			int32_t status)
{
	struct host *h = &w->host[op->host];
	struct rf_event e = {.kind = kind};

	if (op->orphan || h->run_id != op->run_id || !h->alive)
		return;
	e.io.op = op->core_op;
	e.io.status = status;
	e.io.wrote = op->writes && op->wrote;
	if (status == 0 && op->reads && kind == RF_EV_IO) {
		expand_read_cells(w, op);
		oracle_read(w, h, op);
		e.io.data = w->scratch;
		e.io.len = op->read_len;
	}
	trace(w, "  io h%u n%u disk %u op %x %s%u %s%u+%u status %d%s", h->index, h->id,
	      op->disk, op->core_op, op->writes ? "W" : "", op->write_stride,
	      op->reads ? "R" : "", op->read_stride, op->read_count, status,
	      kind == RF_EV_IO_LATE ? " late" : "");
	host_event(w, h, &e);
}

static void finish_op(struct sim *w, struct disk_op *op)
{
	struct disk_op done = *op;

	/*
	 * Free the operation first, because the core may submit another one from its callback.
	 * The cells remain valid because notify_core() copies them immediately.
	 */
	if (op->writes && !op->landed && !op->orphan && op->land > w->now) {
		op->orphan = true; /* The write has failed but will still reach the disk. */
		op->reads = false;
		op->wrote_at = op->end = op->land;
		schedule_event(w, op->land, EV_OP, op->host, op->index, ++op->serial, 0);
	} else {
		free_disk_op(w, op);
	}
	notify_core(w, &done, done.late ? RF_EV_IO_LATE : RF_EV_IO, done.status);
}

/*
 * Runs all stages of the operation that are due. Returns false if the operation has finished.
 */
static bool run_due_steps(struct sim *w, struct disk_op *op)
{
	if (op->writes && !op->landed && op->land <= w->now)
		apply_write(w, op);
	if (op->writes && !op->wrote && op->wrote_at <= w->now && !op->status) {
		op->wrote = true;
		if (w->program && op->reads && !op->orphan)
			w->program->wrote(w, &w->host[op->host], op->core_op);
	}
	if (op->reads && !op->sampled && op->sample <= w->now && !op->status)
		sample_read(w, op);
	return op->end > w->now;
}

static uint64_t next_moment(const struct sim *w, const struct disk_op *op, bool timed)
{
	uint64_t at = op->end;

	if (op->writes && !op->landed && op->land < at)
		at = op->land;
	if (op->writes && !op->wrote && !op->status && op->wrote_at < at)
		at = op->wrote_at;
	if (op->reads && !op->sampled && !op->status && op->sample < at)
		at = op->sample;
	if (timed && op->deadline < at)
		at = op->deadline;
	return at > w->now ? at : w->now + 1;
}

static void advance_op(struct sim *w, struct disk_op *op)
{
	struct host *h = &w->host[op->host];
	uint32_t serial = op->serial;
	bool awaited = !op->late && !op->orphan,
	     paused = h->paused_until > w->now && !op->orphan;
	uint64_t at;

	if (!run_due_steps(w, op)) {
		if (paused) /* A paused daemon receives the completion when it resumes. */
			schedule_event(w, h->paused_until, EV_OP, op->host, op->index, serial,
				       0);
		else
			finish_op(w, op);
		return;
	}
	if (awaited && !paused && op->deadline <= w->now) {
		op->late = true;
		awaited = false;
		notify_core(w, op, RF_EV_IO, -ETIME);
		if (!op->used || op->serial != serial)
			return;
	}
	at = next_moment(w, op, awaited && !paused);
	if (awaited && paused && h->paused_until < at)
		at = h->paused_until;
	schedule_event(w, at, EV_OP, op->host, op->index, serial, 0);
}

void disk_event(struct sim *w, const struct sim_event *e)
{
	struct disk_op *op = w->op[e->a];

	if (!op->used || op->serial != e->b)
		return;
	advance_op(w, op);
}

static bool may_tear(const struct sim *w, const struct disk_op *op)
{
	uint64_t offset = (uint64_t)op->write_stride * w->super.id.stride_bytes;

	/*
	 * A torn write in this situation needs an administrator (LIMITS in
	 * ringfence-change(8)).
	 */
	if (w->hosts == 1 && op->area_index && w->migration.stage == RF_STAGE_DECIDED)
		return false;
	/* A torn slot, state or lock record is repaired by its owner's next write. */
	if (offset < rf_geo_region(&w->super, 0) || offset >= rf_geo_history(&w->super, 0, 0))
		return true;
	return w->mix.torn_disk[op->disk];
}

/* Decides whether a dead process's pending write is dropped, delayed or torn. */
static void orphan_op(struct sim *w, struct disk_op *op)
{
	uint64_t bound = w->super.timing.inflight_ms * RF_MS_NS;

	op->orphan = true;
	op->reads = false;
	if (!op->writes || op->landed) {
		free_disk_op(w, op);
		return;
	}
	if (!rng_ppm(&w->rng, w->mix.delayed_write_ppm)) {
		if (!w->mix.delayed_write_ppm || rng_below(&w->rng, 2))
			op->dropped = true;
	}
	op->torn = may_tear(w, op) && rng_ppm(&w->rng, w->mix.torn_ppm);
	if (op->land > w->now + bound || rng_below(&w->rng, 2))
		op->land = w->now + rng_edge(&w->rng, 1, bound - 1);
	op->wrote_at = op->end = op->land;
	op->serial++;
	schedule_event(w, op->land, EV_OP, op->host, op->index, op->serial, 0);
}

static bool is_old_write(const struct disk_op *op, const struct host *h)
{
	return op->used && op->host == h->index && op->run_id != h->run_id && op->writes &&
	       !op->orphan;
}

static bool op_belongs_to_host(const struct disk_op *op, const struct host *h)
{
	return op->used && op->host == h->index && op->run_id == h->run_id && !op->orphan;
}

void disk_orphan(struct sim *w, struct host *h)
{
	for (uint32_t i = 0; i < w->ops; i++) {
		struct disk_op *op = w->op[i];

		if (op_belongs_to_host(op, h) || is_old_write(op, h))
			orphan_op(w, op);
	}
}

void disk_end_queued_writes(struct sim *w, const struct host *h)
{
	uint64_t bound = w->super.timing.slot_timeout_ms * RF_MS_NS;

	for (uint32_t i = 0; i < w->ops; i++) {
		struct disk_op *op = w->op[i];

		if (!op->used || op->host != h->index || !op->orphan ||
		    op->land < w->now + bound)
			continue;
		op->wrote_at = op->end = op->land = w->now + rng_edge(&w->rng, 1, bound - 1);
		schedule_event(w, op->land, EV_OP, op->host, op->index, ++op->serial, 0);
	}
}

uint64_t disk_complete_after_exit(struct sim *w, struct host *h, uint64_t limit_ns)
{
	uint64_t completed = w->now;

	for (uint32_t i = 0; i < w->ops; i++) {
		struct disk_op *op = w->op[i];

		if (!op_belongs_to_host(op, h) || !op->writes)
			continue;
		completed = op->end > completed ? op->end : completed;
		/*
		 * The operation may have been postponed until the end of a pause, so reschedule
		 * it.
		 */
		schedule_event(w, w->now + 1, EV_OP, op->host, op->index, ++op->serial, 0);
	}
	return completed - w->now > limit_ns ? NEVER : completed;
}

bool disk_has_old_write(const struct sim *w, const struct host *h)
{
	for (uint32_t i = 0; i < w->ops; i++)
		if (is_old_write(w->op[i], h))
			return true;
	return false;
}

void disk_write_now(struct sim *w, struct host *h, uint32_t disk, uint64_t offset,
		    uint8_t *record)
{
	apply_write(w, &(struct disk_op){.host = h->index,
					 .disk = disk,
					 .write_stride =
						 (uint32_t)(offset / w->super.id.stride_bytes),
					 .data = record,
					 .data_len = RF_RECORD_BYTES});
}

static uint64_t clamp_op_time(struct sim *w, uint64_t at, uint64_t limit)
{
	return at > limit ? w->now + rng_below(&w->rng, 1000000) : at;
}

void disk_clear_faults(struct sim *w)
{
	uint64_t limit = w->now + 20 * RF_MS_NS;

	for (uint32_t area_index = 0; area_index <= w->migration.newest; area_index++) {
		uint32_t was = select_area(w, area_index);

		for (uint32_t d = 0; d < w->super.disk_count; d++) {
			memset(&w->disk[d].path, 0, sizeof(w->disk[d].path));
			memset(w->disk[d].bad, 0, w->strides);
		}
		select_area(w, was);
	}
	for (uint32_t i = 0; i < w->ops; i++) {
		struct disk_op *op = w->op[i];

		if (!op->used || op->end <= limit)
			continue;
		op->land = clamp_op_time(w, op->land, limit);
		op->wrote_at = op->wrote_at > limit ? op->land : op->wrote_at;
		op->wrote_at = op->wrote_at < op->land ? op->land : op->wrote_at;
		op->sample = op->wrote_at > w->now ? op->wrote_at : w->now;
		op->end = op->sample + 1;
		op->serial++;
		schedule_event(w, w->now + 1, EV_OP, op->host, op->index, op->serial, 0);
	}
}

/* Copies the current claim region to w->scratch, for a fence that checks claims. */
void disk_copy_region(struct sim *w, uint32_t disk, uint32_t volume)
{
	uint64_t at = rf_geo_region(&w->super, volume);

	for (uint32_t i = 0; i <= w->super.id.nodes; i++)
		memcpy(w->scratch + (size_t)i * w->super.id.stride_bytes,
		       disk_cell(w, disk, at + (uint64_t)i * w->super.id.stride_bytes),
		       RF_RECORD_BYTES);
}
