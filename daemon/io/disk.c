/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Submits direct I/O to the quorum disks of one area and enforces its deadlines. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <unistd.h>

#include "disk.h"

/* Read buffers of one size. Requests are waiting only while no buffer is free. */
struct read_pool {
	struct rf_pool buffers;
	STAILQ_HEAD(read_queue, disk_io) waiting;
};

struct disk_io {
	struct rf_disks *disks;
	struct rf_op write_op, read_op, record_op;
	struct disk_device *device;
	uint8_t *write_data, *read_data; /* NULL if the request has no such buffer. */
	struct rf_pool *write_pool;
	struct read_pool *read_pool;
	STAILQ_ENTRY(disk_io) link;
	rf_disks_done_fn done;
	uint32_t op, disk, write_len, read_len;
	uint64_t start_ns, deadline_ns;
	/* Number of operations of this request that the kernel has not completed. */
	uint8_t pending;
	/*
	 * A failed read is retried one record at a time. `retry_offset` is the number of bytes
	 * retried so far, and `lost_bytes` is how many of them were unreadable.
	 */
	uint32_t retry_offset, lost_bytes;
	uint64_t read_offset;
	bool in_use, timed_out, wrote;
	int status;
};

/*
 * An open quorum disk. Its descriptor must stay open until all of its requests have completed,
 * because the kernel looks up the descriptor of a linked read only after the write. If the
 * number were reused by then, the read could go to another disk.
 */
struct disk_device {
	int fd; /* The descriptor, or -1 if the disk is missing. */
	uint32_t in_flight;
	/*
	 * True if the disk was reopened with a new descriptor. This old descriptor is closed
	 * when its last request has completed.
	 */
	bool is_replaced;
};
#define REPLACED_DEVICES_MAX 8u

/*
 * A request that failed before submission. Its callback runs in the next round of the event
 * loop.
 */
struct rejected_request {
	rf_disks_done_fn done;
	uint32_t op, disk;
	int status;
};
#define REJECTED_MAX 512u

struct rf_disks {
	struct rf_loop *loop;
	struct rf_disks_config config;
	struct disk_device device[RF_DISKS_MAX + REPLACED_DEVICES_MAX], *current[RF_DISKS_MAX];
	unsigned memory_index;
	rf_disks_observer_fn observer;
	void *owner;
	struct read_pool read_pool[RF_DISKS_MAX][RF_READ_POOLS];
	struct rf_pool write_pool[RF_DISKS_MAX][RF_WRITE_POOLS];
	struct disk_io *request;
	uint32_t inflight;
	uint8_t *base;
	struct rf_timer timer, reject_timer;
	struct rejected_request rejected[REJECTED_MAX];
	uint32_t rejected_count;
	uint64_t submitted;
};

static void notify_observer(struct rf_disks *d, uint32_t disk, int status, bool late,
			    uint64_t took_ns)
{
	if (d->observer)
		d->observer(d->owner, disk, status, late, took_ns);
}

/*
 * Makes sure that the timeout timer fires no later than the deadline of request `r`. The timer
 * stays armed when the request completes in time. An occasional unnecessary wakeup is cheaper
 * than a search for the next deadline at every completion.
 */
static void arm_disk_deadline(struct rf_disks *d, const struct disk_io *r)
{
	if (!d->timer.at_ns || r->deadline_ns < d->timer.at_ns)
		rf_loop_set_timer(d->loop, &d->timer, r->deadline_ns);
}

static void on_disk_deadline(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_disks *d = t->owner;

	for (uint32_t i = 0; i < d->config.requests; i++) {
		struct disk_io *r = &d->request[i];

		if (!r->in_use || r->timed_out)
			continue;
		if (r->deadline_ns > now_ns) {
			arm_disk_deadline(d, r);
			continue;
		}
		/*
		 * The timed-out request cannot be reused yet, because the kernel still owns its
		 * buffer.
		 */
		r->timed_out = true;
		notify_observer(d, r->disk, -ETIME, false, 0);
		r->done(d->owner, r->op, r->disk, -ETIME, r->wrote, NULL, 0, false);
	}
}

static void release_device(struct disk_device *v)
{
	if (--v->in_flight || !v->is_replaced)
		return;
	close(v->fd);
	*v = (struct disk_device){.fd = -1};
}

/* Submits `write` unless it is NULL, and then the request's read if that has a buffer. */
static void submit_request_parts(struct disk_io *r, const struct rf_disk_part *write)
{
	struct rf_disk_part read = {&r->read_op, r->read_data, r->read_len, r->read_offset};
	struct rf_disks *d = r->disks;

	r->pending = (uint8_t)(!!write + !!r->read_data);
	d->submitted += r->pending;
	rf_loop_submit_chain(d->loop, r->device->fd, d->memory_index, write,
			     r->read_data ? &read : NULL);
}

static void submit_waiting_read(struct read_pool *pool)
{
	struct disk_io *r = STAILQ_FIRST(&pool->waiting);

	if (!r || !(r->read_data = rf_pool_get(&pool->buffers)))
		return;
	STAILQ_REMOVE_HEAD(&pool->waiting, link);
	submit_request_parts(r, NULL);
}

static void enqueue_read(struct disk_io *r)
{
	STAILQ_INSERT_TAIL(&r->read_pool->waiting, r, link);
	submit_waiting_read(r->read_pool);
}

static void complete_request_part(struct disk_io *r)
{
	struct rf_disks *d = r->disks;
	bool late = r->timed_out;
	int status = r->status;
	bool good = status == 0 && r->read_len;

	if (--r->pending)
		return;
	if (good && !r->read_data) { /* The write was submitted without its read. */
		enqueue_read(r);
		return;
	}
	release_device(r->device);
	/*
	 * The callback may submit new requests, so this request and its buffer are freed only
	 * afterwards.
	 */
	notify_observer(d, r->disk, status, late, rf_loop_clock_ns() - r->start_ns);
	r->done(d->owner, r->op, r->disk, status, r->wrote, good ? r->read_data : NULL,
		good ? r->read_len : 0, late);
	if (r->read_data) {
		rf_pool_put(&r->read_pool->buffers, r->read_data);
		submit_waiting_read(r->read_pool);
	}
	r->in_use = false;
	if (!--d->inflight)
		rf_loop_set_timer(d->loop, &d->timer, 0);
}

static void on_disk_write_done(struct rf_op *op, int res, bool more)
{
	struct disk_io *r = op->owner;

	(void)more;
	rf_pool_put(r->write_pool, r->write_data);
	r->write_data = NULL;
	if (res == (int)r->write_len)
		r->wrote = true;
	else
		r->status = res < 0 ? res : -EIO; /* Treat a short write as EIO. The kernel
						     cancels the read that is linked to it. */
	complete_request_part(r);
}

/*
 * Returns true for the errors that a bad sector can cause: BLK_STS_MEDIUM, BLK_STS_PROTECTION
 * and BLK_STS_IOERR in the kernel's block/blk-core.c.
 */
static bool is_medium_error(int res)
{
	return res == -ENODATA || res == -EILSEQ || res == -EIO;
}

static uint32_t next_record_bytes(const struct disk_io *r)
{
	return MIN(r->read_len - r->retry_offset, r->disks->config.record_bytes);
}

static void read_single_record(struct disk_io *r)
{
	struct rf_disk_part read = {&r->record_op, r->read_data + r->retry_offset,
				    next_record_bytes(r), r->read_offset + r->retry_offset};

	r->disks->submitted++;
	rf_loop_submit_chain(r->disks->loop, r->device->fd, r->disks->memory_index, NULL,
			     &read);
}

static void on_record_read_done(struct rf_op *op, int res, bool more)
{
	struct disk_io *r = op->owner;
	uint32_t bytes = next_record_bytes(r);

	(void)more;
	if (is_medium_error(res)) {
		memset(r->read_data + r->retry_offset, 0, bytes);
		r->lost_bytes += bytes;
	} else if (res != (int)bytes) {
		r->status = res < 0 ? res : -EIO;
	}
	r->retry_offset += bytes;
	if (!r->status && r->retry_offset < r->read_len) {
		read_single_record(r);
		return;
	}
	if (r->lost_bytes == r->read_len)
		r->status = -EIO;
	complete_request_part(r);
}

static void on_disk_read_done(struct rf_op *op, int res, bool more)
{
	struct disk_io *r = op->owner;

	(void)more;
	if (is_medium_error(res) && !r->status && r->read_len > r->disks->config.record_bytes) {
		r->retry_offset = r->lost_bytes = 0;
		read_single_record(r);
		return;
	}
	if (res != (int)r->read_len && !r->status)
		r->status = res < 0 ? res : -EIO;
	complete_request_part(r);
}

static void complete_rejected_requests(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_disks *d = t->owner;
	uint32_t n = d->rejected_count;

	(void)now_ns;
	/*
	 * The callbacks may submit requests that also fail immediately. Those are reported in
	 * the next round of the event loop.
	 */
	for (uint32_t i = 0; i < n; i++) {
		struct rejected_request r = d->rejected[i];

		notify_observer(d, r.disk, r.status, false, 0);
		r.done(d->owner, r.op, r.disk, r.status, false, NULL, 0, false);
	}
	d->rejected_count -= n;
	memmove(d->rejected, d->rejected + n, d->rejected_count * sizeof(d->rejected[0]));
	if (d->rejected_count)
		rf_loop_set_timer(d->loop, t, rf_loop_clock_ns());
}

static int reject_disk_request(struct rf_disks *d, const struct rf_disk_request *q, int status)
{
	if (d->rejected_count == REJECTED_MAX)
		return status;
	d->rejected[d->rejected_count++] =
		(struct rejected_request){q->done, q->op, q->disk, status};
	if (!d->reject_timer.at_ns)
		rf_loop_set_timer(d->loop, &d->reject_timer, rf_loop_clock_ns());
	return 0;
}

static struct disk_io *find_free_request(struct rf_disks *d)
{
	for (uint32_t i = 0; i < d->config.requests; i++)
		if (!d->request[i].in_use)
			return &d->request[i];
	return NULL;
}

/*
 * Assigns buffers to a request. Returns false if no write buffer is free. If no read buffer is
 * free, r->read_data is NULL.
 */
static bool assign_request_buffers(struct disk_io *r, const struct rf_disk_request *q)
{
	struct rf_disks *d = r->disks;
	uint32_t size = 0;

	for (uint32_t i = 0; q->write_len && !r->write_data; i++) {
		if (i == RF_WRITE_POOLS)
			return false;
		r->write_pool = &d->write_pool[q->disk][i];
		if (q->write_len <= d->config.write[i].bytes)
			r->write_data = rf_pool_get(r->write_pool);
	}
	while (q->read_len > d->config.read[size].bytes)
		size++;
	r->read_pool = &d->read_pool[q->disk][size];
	r->read_data = q->read_len ? rf_pool_get(&r->read_pool->buffers) : NULL;
	return true;
}

int rf_disks_submit(struct rf_disks *d, const struct rf_disk_request *q)
{
	struct disk_io *r;
	uint64_t base;

	if (!q->done || q->disk >= d->config.disks ||
	    q->write_len > d->config.write[RF_WRITE_POOLS - 1].bytes ||
	    q->read_len > d->config.read[RF_READ_POOLS - 1].bytes ||
	    q->data_len > q->write_len || (!q->write_len && !q->read_len))
		return -EINVAL;
	if (d->current[q->disk]->fd < 0)
		return reject_disk_request(d, q, -ENXIO);
	r = find_free_request(d);
	if (!r || !assign_request_buffers(r, q))
		return reject_disk_request(d, q, -EBUSY);
	base = d->config.offset[q->disk];
	r->done = q->done;
	r->op = q->op;
	r->disk = q->disk;
	r->device = d->current[q->disk];
	r->device->in_flight++;
	r->write_len = q->write_len;
	r->read_len = q->read_len;
	r->start_ns = rf_loop_clock_ns();
	r->deadline_ns = q->deadline_ns;
	r->in_use = true;
	d->inflight++;
	r->timed_out = r->wrote = false;
	r->status = 0;
	r->read_offset = q->reads_device_header ? 0 : base + q->read_offset;
	if (q->write_len) {
		memcpy(r->write_data, q->data, q->data_len);
		memset(r->write_data + q->data_len, 0, q->write_len - q->data_len);
		submit_request_parts(r, &(struct rf_disk_part){&r->write_op, r->write_data,
							       q->write_len,
							       base + q->write_offset});
	} else if (r->read_data) {
		submit_request_parts(r, NULL);
	} else {
		enqueue_read(r);
	}
	arm_disk_deadline(d, r);
	return 0;
}

static size_t buffer_pool_bytes(const struct rf_disks_config *s)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < RF_READ_POOLS; i++)
		bytes += s->read[i].count * rf_pool_stride(s->read[i]);
	for (uint32_t i = 0; i < RF_WRITE_POOLS; i++)
		bytes += s->write[i].count * rf_pool_stride(s->write[i]);
	return s->disks * bytes;
}

static void init_buffer_pools(struct rf_disks *d)
{
	uint8_t *at = d->base;

	for (uint32_t disk = 0; disk < d->config.disks; disk++) {
		for (uint32_t i = 0; i < RF_READ_POOLS; i++) {
			struct read_pool *pool = &d->read_pool[disk][i];

			STAILQ_INIT(&pool->waiting);
			at = rf_pool_fill(&pool->buffers, d->config.read[i], at);
		}
		for (uint32_t i = 0; i < RF_WRITE_POOLS; i++)
			at = rf_pool_fill(&d->write_pool[disk][i], d->config.write[i], at);
	}
}

static void init_disk_requests(struct rf_disks *d)
{
	for (uint32_t i = 0; i < d->config.requests; i++) {
		struct disk_io *r = &d->request[i];

		r->disks = d;
		r->write_op = (struct rf_op){.done = on_disk_write_done, .owner = r};
		r->read_op = (struct rf_op){.done = on_disk_read_done, .owner = r};
		r->record_op = (struct rf_op){.done = on_record_read_done, .owner = r};
	}
}

int rf_disks_open(struct rf_disks **disks, struct rf_loop *loop,
		  const struct rf_disks_config *s, unsigned index,
		  rf_disks_observer_fn observer, void *owner, struct iovec *memory)
{
	struct rf_disks *d = calloc(1, sizeof(*d));
	size_t bytes = buffer_pool_bytes(s);
	uint8_t *at =
		mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (d)
		d->request = calloc(s->requests, sizeof(*d->request));
	if (!d || !d->request || at == MAP_FAILED) {
		if (at != MAP_FAILED)
			munmap(at, bytes);
		if (d)
			free(d->request);
		free(d);
		return -ENOMEM;
	}
	d->loop = loop;
	d->config = *s;
	d->memory_index = index;
	d->observer = observer;
	d->owner = owner;
	d->timer = (struct rf_timer){.fire = on_disk_deadline, .owner = d};
	d->reject_timer = (struct rf_timer){.fire = complete_rejected_requests, .owner = d};
	for (uint32_t i = 0; i < RF_DISKS_MAX + REPLACED_DEVICES_MAX; i++)
		d->device[i].fd = i < s->disks ? s->fd[i] : -1;
	for (uint32_t i = 0; i < s->disks; i++)
		d->current[i] = &d->device[i];
	d->base = at;
	*memory = (struct iovec){at, bytes};
	init_buffer_pools(d);
	init_disk_requests(d);
	*disks = d;
	return 0;
}

static bool is_current_device(const struct rf_disks *d, const struct disk_device *v)
{
	for (uint32_t i = 0; i < d->config.disks; i++)
		if (d->current[i] == v)
			return true;
	return false;
}

int rf_disks_replace(struct rf_disks *d, uint32_t disk, int fd, uint64_t offset)
{
	struct disk_device *old_device = d->current[disk], *v = NULL;

	for (uint32_t i = 0; i < RF_DISKS_MAX + REPLACED_DEVICES_MAX && !v; i++)
		if (d->device[i].fd < 0 && !is_current_device(d, &d->device[i]))
			v = &d->device[i];
	if (!old_device->in_flight)
		v = old_device;
	if (!v)
		return -EBUSY;
	if (v == old_device && old_device->fd >= 0)
		close(old_device->fd);
	old_device->is_replaced = v != old_device;
	*v = (struct disk_device){.fd = fd};
	d->current[disk] = v;
	d->config.offset[disk] = offset;
	return 0;
}

int rf_disks_device(const struct rf_disks *d, uint32_t disk, uint64_t *offset)
{
	*offset = d->config.offset[disk];
	return d->current[disk]->fd;
}

uint64_t rf_disks_submitted_count(const struct rf_disks *d)
{
	return d->submitted;
}
