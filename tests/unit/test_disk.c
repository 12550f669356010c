/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests disk requests with real direct I/O on a file. To simulate a hung device, some tests use
 * a socket pair instead, because the kernel then keeps a request pending until the test answers
 * it.
 */
#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

/* The tests count the pending requests and free the buffers, which the daemon never does. */
#include "daemon/io/disk.c"
#include "io_support.h"

#define SECTOR 4096u

struct answer {
	uint32_t op, disk;
	int status;
	bool wrote, late, another;
	size_t len;
	uint8_t first, last;
};

struct box {
	struct rf_loop *loop;
	struct rf_disks *disks;
	struct answer answer[32];
	int count, wanted;
	uint64_t at_ns;
	int peer; /* other end of the socket pair */
};

static void done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		 const uint8_t *data, size_t len, bool late)
{
	struct box *b = owner;
	struct answer *a = &b->answer[b->count++];

	*a = (struct answer){.op = op, .status = status, .wrote = wrote, .late = late};
	a->disk = disk;
	a->len = len;
	if (data && len) {
		a->first = data[0];
		a->last = data[len - 1];
	}
	b->at_ns = rf_loop_clock_ns();
}

/* Of another that numbers its operations, too. */
static void done_for_another(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			     const uint8_t *data, size_t len, bool late)
{
	struct box *b = owner;

	done(owner, op, disk, status, wrote, data, len, late);
	b->answer[b->count - 1].another = true;
}

static bool enough(void *arg)
{
	struct box *b = arg;

	return b->count >= b->wanted;
}

static bool answers(struct box *b, int count)
{
	b->wanted = count;
	return io_run(b->loop, enough, b, LIMIT_NS);
}

static void open_box(struct box *b, int fd, uint64_t offset, uint32_t small)
{
	struct rf_disks_config s = {
		.disks = 2,
		.record_bytes = SECTOR,
		.fd = {fd, -1},
		.offset = {offset},
		.requests = small + 4,
		.read = {{4 * SECTOR, small}, {8 * SECTOR, 1}, {16 * SECTOR, 1}},
		.write = {{SECTOR, small}, {2 * SECTOR, 1}}};
	struct iovec memory;

	memset(b, 0, sizeof(*b));
	b->peer = -1;
	b->loop = io_loop();
	assert_int_equal(rf_disks_open(&b->disks, b->loop, &s, 0, NULL, b, &memory), 0);
	assert_int_equal(rf_loop_register_memory(b->loop, &memory, 1), 0);
}

static void close_box(struct box *b)
{
	rf_loop_close(b->loop);
	for (uint32_t i = 0; i < RF_DISKS_MAX + REPLACED_DEVICES_MAX; i++)
		if (b->disks->device[i].fd >= 0)
			close(b->disks->device[i].fd);
	munmap(b->disks->base, buffer_pool_bytes(&b->disks->config));
	free(b->disks->request);
	free(b->disks);
	if (b->peer >= 0)
		close(b->peer);
}

static int file_of(size_t bytes)
{
	char path[] = "/var/tmp/ringfence-test-XXXXXX";
	int fd = mkostemp(path, O_CLOEXEC), direct;

	if (fd < 0) {
		perror(path);
		exit(77);
	}
	assert_int_equal(ftruncate(fd, (off_t)bytes), 0);
	direct = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
	unlink(path);
	close(fd);
	if (direct < 0) {
		printf("no direct I/O in /var/tmp\n");
		exit(77);
	}
	return direct;
}

static struct rf_disk_request chain(uint32_t op, const uint8_t *data, uint32_t data_len)
{
	return (struct rf_disk_request){.done = done,
					.op = op,
					.write_offset = SECTOR,
					.write_len = SECTOR,
					.data = data,
					.data_len = data_len,
					.read_offset = SECTOR,
					.read_len = 2 * SECTOR,
					.deadline_ns = rf_loop_clock_ns() + LIMIT_NS};
}

/* ---- a real file ---- */

static void a_chain_reads_what_it_wrote(void **state)
{
	static alignas(4096) uint8_t back[SECTOR];
	uint8_t data[512];
	struct rf_disk_request q;
	struct box b;
	int fd = file_of(1 << 20);

	(void)state;
	memset(data, 0xa5, sizeof(data));
	open_box(&b, fd, 8 * SECTOR, 4);
	q = chain(7, data, sizeof(data));
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	memset(data, 0, sizeof(data)); /* it was copied */
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].op, 7);
	assert_int_equal(b.answer[0].status, 0);
	assert_true(b.answer[0].wrote);
	assert_false(b.answer[0].late);
	assert_int_equal(b.answer[0].len, 2 * SECTOR);
	assert_int_equal(b.answer[0].first, 0xa5);
	assert_int_equal(b.answer[0].last, 0);
	/* at the offset of the area, and the rest of the sector is zero */
	assert_int_equal(pread(fd, back, SECTOR, 9 * SECTOR), SECTOR);
	assert_int_equal(back[511], 0xa5);
	assert_int_equal(back[512], 0);
	assert_int_equal(rf_disks_submitted_count(b.disks), 2);
	assert_int_equal(b.disks->inflight, 0);
	close_box(&b);
}

static void beyond_the_end_is_an_error(void **state)
{
	struct rf_disk_request q = {.done = done,
				    .op = 1,
				    .read_offset = (1 << 20) - SECTOR,
				    .read_len = 2 * SECTOR,
				    .deadline_ns = rf_loop_clock_ns() + LIMIT_NS};
	struct box b;

	(void)state;
	open_box(&b, file_of(1 << 20), 0, 4);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, -EIO); /* short */
	assert_int_equal(b.answer[0].len, 0);
	close_box(&b);
}

/* Rule WRITE_THEN_READ: no read when the write failed. */
static void a_failed_write_breaks_the_chain(void **state)
{
	uint8_t data[512] = {1};
	struct rf_disk_request q = chain(1, data, sizeof(data));
	struct box b;
	int rw = file_of(1 << 20), ro;
	char self[64];

	(void)state;
	snprintf(self, sizeof(self), "/proc/self/fd/%d", rw);
	ro = open(self, O_RDONLY | O_DIRECT | O_CLOEXEC);
	assert_true(ro >= 0);
	open_box(&b, ro, 0, 4);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, -EBADF);
	assert_false(b.answer[0].wrote);
	assert_int_equal(b.answer[0].len, 0);
	close_box(&b);
	close(rw);
}

/* Whatever numbers two of them use, up to the last one: each hears of its own. */
static void equal_op_numbers_do_not_collide(void **state)
{
	static const uint32_t number[] = {1, 0x7fffffff, 0x80000000, 0x80000001, UINT32_MAX};
	struct rf_disk_request q = {.read_len = SECTOR, .deadline_ns = UINT64_MAX};
	uint32_t n = sizeof(number) / sizeof(number[0]), mine = 0, missing = 0;
	struct box b;

	(void)state;
	open_box(&b, file_of(1 << 20), 0, 2 * (uint32_t)n);
	for (uint32_t i = 0; i < 2 * n; i++) {
		q.op = number[i / 2];
		q.done = i % 2 ? done_for_another : done;
		q.disk = i == 3; /* Disk 1 is missing, so this request is rejected. */
		assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	}
	assert_true(answers(&b, 2 * (int)n));
	for (int i = 0; i < b.count; i++) {
		mine += !b.answer[i].another;
		missing += b.answer[i].status == -ENXIO && b.answer[i].another &&
			   b.answer[i].op == number[1];
	}
	assert_int_equal(mine, n);
	assert_int_equal(missing, 1);
	close_box(&b);
}

static void oversized_request_is_rejected(void **state)
{
	uint8_t data[512] = {1};
	struct rf_disk_request q = chain(1, data, sizeof(data)), bad;
	struct box b;

	(void)state;
	open_box(&b, file_of(1 << 20), 0, 1);
	bad = q;
	bad.write_len = 3 * SECTOR;
	assert_int_equal(rf_disks_submit(b.disks, &bad), -EINVAL);
	bad = q;
	bad.disk = 2;
	assert_int_equal(rf_disks_submit(b.disks, &bad), -EINVAL);
	bad = q;
	bad.data_len = SECTOR + 1;
	assert_int_equal(rf_disks_submit(b.disks, &bad), -EINVAL);
	bad = q;
	bad.read_len = 17 * SECTOR; /* no request is that large */
	assert_int_equal(rf_disks_submit(b.disks, &bad), -EINVAL);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0); /* small */
	assert_int_equal(rf_disks_submit(b.disks, &q), 0); /* large one lends itself */
	bad = q;
	bad.op = 8;
	assert_int_equal(rf_disks_submit(b.disks, &bad), 0);
	assert_int_equal(b.disks->inflight, 2);
	assert_int_equal(b.count, 0); /* The rejection is reported from the event loop. */
	assert_true(answers(&b, 3));
	for (int i = 0; i < 3; i++)
		assert_int_equal(b.answer[i].status, b.answer[i].op == 8 ? -EBUSY : 0);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 4));
	assert_int_equal(b.answer[3].status, 0);
	close_box(&b);
}

/* A device that is missing is refused, and used as soon as it is there. */
static void a_missing_device_can_come_back(void **state)
{
	uint8_t data[512] = {0x77};
	struct rf_disk_request q = chain(1, data, sizeof(data));
	struct box b;

	(void)state;
	open_box(&b, -1, 0, 4);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, -ENXIO);
	b.count = 0;
	assert_int_equal(rf_disks_replace(b.disks, 0, file_of(1 << 20), 4 * SECTOR), 0);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	/* while that is under way */
	assert_int_equal(rf_disks_replace(b.disks, 0, file_of(1 << 20), 0), 0);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, 0);
	assert_int_equal(b.answer[0].first, 0x77);
	q.write_len = q.data_len = 0;
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 2));
	assert_int_equal(b.answer[1].status, 0);
	assert_int_equal(b.answer[1].first, 0); /* another device */
	close_box(&b);
}

/* Old descriptors are closed, and too many that are stuck are refused. */
static void descriptors_do_not_pile_up(void **state)
{
	struct rf_disk_request q = {.done = done, .op = 1, .read_len = SECTOR};
	int pair[2], rc = 0, replaced = 0;
	struct box b;

	(void)state;
	open_box(&b, file_of(1 << 20), 0, 32);
	q.deadline_ns = rf_loop_clock_ns() + LIMIT_NS;
	for (int i = 0; i < 20; i++)
		assert_int_equal(rf_disks_replace(b.disks, 0, file_of(1 << 20), 0), 0);
	while (rc == 0 && replaced < 30) {
		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
		rc = rf_disks_replace(b.disks, 0, pair[0], 0);
		if (rc == 0)
			assert_int_equal(rf_disks_submit(b.disks, &q), 0);
		else
			close(pair[0]);
		if (rc == 0 && replaced++ == 0)
			b.peer = pair[1]; /* this one never answers */
		else
			close(pair[1]); /* the others end at once, when the loop runs */
	}
	assert_int_equal(rc, -EBUSY);
	assert_true(answers(&b, replaced - 1));
	assert_int_equal(rf_disks_replace(b.disks, 0, file_of(1 << 20), 0), 0);
	close_box(&b);
}

/* ---- a disk that has lost sectors: a loop device, whose file ends early ---- */

#define SHORT_SECTORS 3

static int short_device(void)
{
	struct loop_config config = {.info.lo_flags = LO_FLAGS_AUTOCLEAR};
	char path[32];
	int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC), file, fd, n;

	file = file_of(16 * SECTOR);
	n = control < 0 ? -1 : ioctl(control, LOOP_CTL_GET_FREE);
	snprintf(path, sizeof(path), "/dev/loop%d", n);
	fd = n < 0 ? -1 : open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
	config.fd = (uint32_t)file;
	if (fd < 0 || ioctl(fd, LOOP_CONFIGURE, &config)) {
		printf("no loop device\n");
		exit(77);
	}
	close(control);
	assert_int_equal(ftruncate(file, SHORT_SECTORS * SECTOR), 0);
	close(file);
	return fd;
}

static void unreadable_records_read_as_zeros(void **state)
{
	uint8_t data[512];
	struct rf_disk_request q;
	struct box b;

	(void)state;
	memset(data, 0xa5, sizeof(data));
	open_box(&b, short_device(), 0, 4);
	q = chain(1, data, sizeof(data));
	q.read_len = 4 * SECTOR; /* two that are there, two that are not */
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, 0);
	assert_int_equal(b.answer[0].len, 4 * SECTOR);
	assert_int_equal(b.answer[0].first, 0xa5);
	assert_int_equal(b.answer[0].last, 0);
	/* nothing there: the disk itself fails, or the way to it */
	q.op = 2;
	q.write_len = q.data_len = 0;
	q.read_offset = 8 * SECTOR;
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 2));
	assert_int_equal(b.answer[1].status, -EIO);
	assert_int_equal(b.answer[1].len, 0);
	assert_int_equal(b.disks->inflight, 0);
	close_box(&b);
}

/* ---- a device that does not answer ---- */

/* A socket has no offsets: io_uring takes 0 for that, preadv2(2) takes -1. */
static struct rf_disk_request stuck_chain(const struct box *b, uint32_t op, const uint8_t *data)
{
	struct rf_disk_request q = chain(op, data, 512);

	q.write_offset = q.read_offset =
		strcmp(rf_loop_engine_name(b->loop), "threads") ? 0 : UINT64_MAX;
	return q;
}

static void open_stuck(struct box *b, uint32_t small)
{
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	open_box(b, pair[0], 0, small);
	b->peer = pair[1];
}

/* Rule BUSY: told at the deadline, owned until the kernel lets go, then told as late. */
static void late_request_is_reported_twice(void **state)
{
	static uint8_t bytes[2 * SECTOR];
	uint8_t data[512] = {9};
	struct rf_disk_request q, other;
	struct box b;
	uint64_t began = rf_loop_clock_ns();

	(void)state;
	open_stuck(&b, 1);
	q = stuck_chain(&b, 3, data);
	q.deadline_ns = began + 50 * MS;
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 1));
	assert_true(b.at_ns >= q.deadline_ns);
	assert_int_equal(b.answer[0].op, 3);
	assert_int_equal(b.answer[0].status, -ETIME);
	assert_true(b.answer[0].wrote); /* only the read is stuck */
	assert_false(b.answer[0].late);
	assert_int_equal(b.disks->inflight, 1);

	other = q; /* The timed-out request keeps its read buffer. */
	other.op = 4;
	other.deadline_ns = rf_loop_clock_ns() + LIMIT_NS;
	assert_int_equal(rf_disks_submit(b.disks, &other), 0);
	assert_int_equal(b.disks->inflight, 2);

	memset(bytes, 0x5a, sizeof(bytes));
	assert_int_equal(write(b.peer, bytes, sizeof(bytes)), sizeof(bytes));
	assert_true(answers(&b, 2));
	assert_int_equal(b.disks->inflight, 1);
	assert_int_equal(write(b.peer, bytes, sizeof(bytes)), sizeof(bytes));
	assert_true(answers(&b, 3));
	assert_int_equal(b.answer[1].op + b.answer[2].op, 3 + 4);
	for (int i = 1; i < 3; i++) {
		assert_int_equal(b.answer[i].status, 0);
		assert_int_equal(b.answer[i].late, b.answer[i].op == 3);
		if (b.answer[i].op == 4)
			assert_int_equal(b.answer[i].first, 0x5a);
	}
	close_box(&b);
}

/* Rule WRITE_THEN_READ: what the peer sends before it saw the write must not satisfy the read
 * early: the read is not even submitted while the write is stuck. */
static void the_read_waits_for_the_write(void **state)
{
	static uint8_t bytes[256 * 1024];
	uint8_t data[512] = {9};
	struct rf_disk_request q;
	struct box b;
	ssize_t filled = 0, n;
	int fd[2], have = 0;

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fd), 0);
	open_box(&b, fd[0], 0, 1);
	b.peer = fd[1];
	while ((n = send(fd[0], bytes, sizeof(bytes), MSG_DONTWAIT)) > 0)
		filled += n; /* now a write has to wait */
	assert_int_equal(write(b.peer, bytes, 2 * SECTOR), 2 * SECTOR);
	q = stuck_chain(&b, 5, data);
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_false(io_run(b.loop, io_never, NULL, 50 * MS));
	assert_int_equal(b.count, 0);
	assert_int_equal(ioctl(fd[0], FIONREAD, &have), 0);
	assert_int_equal(have, 2 * SECTOR); /* nobody read yet */
	while (filled > 0 && (n = read(b.peer, bytes, sizeof(bytes))) > 0)
		filled -= n;
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].status, 0);
	assert_true(b.answer[0].wrote);
	close_box(&b);
}

/*
 * One read hangs in the only buffer. Later reads must wait in order and still time out. A
 * write, and all I/O on another disk, must proceed.
 */
static void hung_read_delays_only_reads_of_its_disk(void **state)
{
	static uint8_t bytes[2 * SECTOR];
	uint8_t data[512] = {9};
	struct rf_disk_request q;
	struct box b;

	(void)state;
	open_stuck(&b, 1);
	assert_int_equal(rf_disks_replace(b.disks, 1, file_of(1 << 20), 0), 0);
	for (uint32_t op = 1; op <= 3; op++) {
		q = stuck_chain(&b, op, data);
		if (op != 3)
			q.write_len = q.data_len = 0;
		if (op == 2)
			q.deadline_ns = rf_loop_clock_ns();
		assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	}
	assert_int_equal(rf_disks_submitted_count(b.disks), 2);
	assert_true(answers(&b, 1));
	assert_int_equal(b.answer[0].op, 2);
	assert_int_equal(b.answer[0].status, -ETIME);

	q = chain(4, data, sizeof(data));
	q.disk = 1;
	assert_int_equal(rf_disks_submit(b.disks, &q), 0);
	assert_true(answers(&b, 2));
	assert_int_equal(b.answer[1].disk, 1);
	assert_int_equal(b.answer[1].first, 9);
	assert_int_equal(read(b.peer, bytes, SECTOR), SECTOR);

	for (int op = 1; op <= 3; op++) {
		const struct answer *a = &b.answer[1 + op];

		memset(bytes, op, sizeof(bytes));
		assert_int_equal(write(b.peer, bytes, sizeof(bytes)), sizeof(bytes));
		assert_true(answers(&b, 2 + op));
		assert_int_equal(a->op, op);
		assert_int_equal(a->first, op);
		assert_int_equal(a->late, op == 2);
		assert_int_equal(a->wrote, op == 3);
	}
	assert_int_equal(b.disks->inflight, 0);
	close_box(&b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_chain_reads_what_it_wrote),
		cmocka_unit_test(beyond_the_end_is_an_error),
		cmocka_unit_test(a_failed_write_breaks_the_chain),
		cmocka_unit_test(equal_op_numbers_do_not_collide),
		cmocka_unit_test(oversized_request_is_rejected),
		cmocka_unit_test(a_missing_device_can_come_back),
		cmocka_unit_test(descriptors_do_not_pile_up),
		cmocka_unit_test(unreadable_records_read_as_zeros),
		cmocka_unit_test(late_request_is_reported_twice),
		cmocka_unit_test(the_read_waits_for_the_write),
		cmocka_unit_test(hung_read_delays_only_reads_of_its_disk),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
