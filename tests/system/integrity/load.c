// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * This is the application of `make check-integrity`. It does not communicate with ringfence.
 *
 *   rf-load HISTORY HOST SEED PAUSE_MS LINGER_MS OFFSET RAW EXT4 XFS
 *
 * Runs four workloads, each in a process of its own: buffered and direct I/O on the device RAW
 * from OFFSET on, and files with fsync on the devices EXT4 and XFS. A regular file in place of
 * a device is attached to a loop device first. EXT4 and XFS can also be mount points, and "-"
 * omits the workloads of an operand. After SIGTERM a workload continues for up to
 * LINGER_MS and then exits without a final fsync. The program exits when a workload does.
 *
 * Every operation is appended to HISTORY; checker.py describes the format.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* medium.py has the same layout. */
#define BLOCK_BYTES 4096
#define BLOCKS 8
#define DIRECT_OFFSET (1 << 20)

#define WORDS (BLOCK_BYTES / 8)
#define RAW_ERRORS_MAX 12 /* A raw workload stops after this many consecutive errors. */
#define MS_NS UINT64_C(1000000)

enum workload { BUFFERED, DIRECT, EXT4, XFS, WORKLOADS };

static const char *const workload_names[] = {"buffered", "direct", "ext4", "xfs"};

static enum workload workload;
static const char *mount_point; /* Is NULL unless another program mounts the filesystem. */
static int history_fd;
static int direct_fd; /* This is the device of raw_fd, opened with O_DIRECT. */
/* This bit mask marks the blocks written since the last fdatasync(). */
static unsigned dirty_blocks;
static int raw_fd;       /* A raw workload uses this device. */
static off_t raw_offset; /* Block 0 starts at this byte offset. */
static char writer[64];  /* This name identifies the current run in the history. */
static uint64_t buffer[WORDS] __attribute__((aligned(BLOCK_BYTES)));
/* SIGTERM arrived at this time. 0 means that it has not arrived. */
static volatile uint64_t sigterm_ns;

static uint64_t now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 * MS_NS + (uint64_t)t.tv_nsec;
}

static void note_sigterm(int number)
{
	(void)number;
	if (!sigterm_ns)
		sigterm_ns = now_ns();
}

/* Append one line with one write(), so that the lines of several processes do not mix. */
static void record(uint64_t time_ns, const char *operation, unsigned block, uint64_t value)
{
	char line[200];
	int n = snprintf(line, sizeof(line), "%" PRIu64 " %s %s %s %u %" PRIu64 "\n", time_ns,
			 writer, workload_names[workload], operation, block, value);

	if (write(history_fd, line, (size_t)n) != n)
		err(2, "cannot append to the history");
}

/* Record errno as the result of the pending writes. Returns false. */
static bool record_error(void)
{
	record(now_ns(), "error", 0, (uint64_t)errno);
	return false;
}

static bool is_raw(void)
{
	return workload == BUFFERED || workload == DIRECT;
}

/* Return false with errno set unless a transfer was complete. */
static bool is_complete(ssize_t bytes)
{
	if (bytes >= 0 && bytes != BLOCK_BYTES)
		errno = ENODATA;
	return bytes == BLOCK_BYTES;
}

static int open_file(unsigned block, int flags)
{
	char name[16];

	snprintf(name, sizeof(name), "%u", block);
	return open(name, flags);
}

/* Read a file into the buffer. A file that does not exist reads as zeros. */
static bool read_file(unsigned block)
{
	int fd = open_file(block, O_RDONLY);
	ssize_t bytes;

	memset(buffer, 0, sizeof(buffer));
	if (fd < 0)
		return errno == ENOENT;
	bytes = read(fd, buffer, BLOCK_BYTES);
	close(fd);
	return bytes >= 0;
}

/* Read a block and record each value in it. A filesystem workload ignores `fd`. */
static bool read_and_record(int fd, unsigned block)
{
	uint64_t begin_ns = now_ns();
	off_t at = raw_offset + (off_t)block * BLOCK_BYTES;

	if (is_raw() ? !is_complete(pread(fd, buffer, BLOCK_BYTES, at)) : !read_file(block))
		return record_error();
	for (unsigned i = 0; i < WORDS; i++)
		if (i == 0 || buffer[i] != buffer[i - 1])
			record(begin_ns, "read", block, buffer[i]);
	return true;
}

/* The cache would hide a late write of another host, so a clean block is also read directly.
 * A direct read of a dirty block would write it back. */
static bool read_block(unsigned block)
{
	bool is_clean = workload == BUFFERED && !(dirty_blocks & 1u << block);

	return read_and_record(raw_fd, block) &&
	       (!is_clean || read_and_record(direct_fd, block));
}

static bool sync_directory(void)
{
	int fd = open(".", O_RDONLY | O_DIRECTORY);
	bool ok = fd >= 0 && fsync(fd) == 0;

	if (fd >= 0)
		close(fd);
	return ok;
}

/* Store the buffer durably, either in place or by replacing the file. */
static bool write_file(unsigned block)
{
	int fd = random() % 2 ? open_file(block, O_WRONLY) : -1;
	bool replaces = fd < 0, ok;
	char name[16];

	if (replaces)
		fd = open("new", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	if (fd < 0)
		return false;
	ok = is_complete(write(fd, buffer, BLOCK_BYTES)) && fsync(fd) == 0;
	if (ok) /* Drop the cached pages, so that the next read comes from the medium. */
		posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	close(fd);
	snprintf(name, sizeof(name), "%u", block);
	return ok && (!replaces || (rename("new", name) == 0 && sync_directory()));
}

/* Write a block. Its value is the time at which the write began. */
static bool write_block(unsigned block)
{
	uint64_t value = now_ns();
	off_t at = raw_offset + (off_t)block * BLOCK_BYTES;

	for (unsigned i = 0; i < WORDS; i++)
		buffer[i] = value;
	record(value, "write", block, value);
	if (is_raw() ? !is_complete(pwrite(raw_fd, buffer, BLOCK_BYTES, at))
		     : !write_file(block))
		return record_error();
	/* Buffered writes stay dirty for a while, so that an exit leaves some behind. */
	dirty_blocks |= 1u << block;
	if (workload == BUFFERED && random() % 3)
		return true;
	dirty_blocks = 0;
	if (is_raw() && fdatasync(raw_fd) != 0)
		return record_error();
	record(now_ns(), "ack", 0, 0);
	return true;
}

/* Mount in a private namespace: the kernel then unmounts when the process exits or is killed.
 */
static bool enter_filesystem(const char *device)
{
	/* Hosts share a kernel here, and XFS refuses a UUID that it has seen on another device.
	 */
	const char *options = workload == XFS ? "nouuid" : "errors=remount-ro";

	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		err(2, "cannot create a mount namespace");
	return mount(device, "/mnt", workload_names[workload], MS_NOATIME, options) == 0 &&
	       chdir("/mnt") == 0;
}

/* Attach a file to a loop device that lasts until this process exits. Returns its name. */
static const char *attach_loop(const char *file)
{
	static char name[32];
	int control = open("/dev/loop-control", O_RDWR), fd = open(file, O_RDWR);
	struct loop_config config = {
		.fd = (unsigned)fd,
		.info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO,
	};

	while (control >= 0 && fd >= 0) {
		int loop;

		snprintf(name, sizeof(name), "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
		loop = open(name, O_RDWR);
		if (loop >= 0 && ioctl(loop, LOOP_CONFIGURE, &config) == 0)
			return name;
		/* EBUSY and ENXIO mean that another process took the device first. */
		if (errno != EBUSY && errno != ENXIO)
			break;
		if (loop >= 0)
			close(loop);
	}
	err(1, "cannot attach %s to a loop device", file);
}

static bool open_device(const char *device)
{
	struct stat st;

	if (stat(device, &st) != 0)
		return false;
	if (S_ISDIR(st.st_mode)) {
		mount_point = device;
		return chdir(mount_point) == 0;
	}
	if (S_ISREG(st.st_mode))
		device = attach_loop(device);
	if (!is_raw())
		return enter_filesystem(device);
	direct_fd = open(device, O_RDWR | O_DIRECT);
	raw_fd = workload == DIRECT ? direct_fd : open(device, O_RDWR);
	return direct_fd >= 0 && raw_fd >= 0;
}

/* Run the workload until it fails or has lingered after SIGTERM. Returns the exit status. */
static int run_workload(const char *device, unsigned pause_ms, uint64_t linger_ns)
{
	unsigned errors = 0;

	if (!open_device(device)) {
		record_error();
		return 1;
	}
	for (unsigned block = 0; block < BLOCKS; block++)
		if (!read_block(block))
			return 1;
	while (!sigterm_ns || now_ns() < sigterm_ns + linger_ns) {
		unsigned block = (unsigned)random() % BLOCKS;
		/* A server looks its paths up again, so an unmount leads it to the local disk.
		 */
		bool ok = (!mount_point || chdir(mount_point) == 0) && read_block(block);

		/* Pause before the write, so that a path fault usually catches a write. */
		usleep((useconds_t)random() % (2000 * pause_ms + 1));
		errors = ok && write_block(block) ? 0 : errors + 1;
		if (errors >= (is_raw() ? RAW_ERRORS_MAX : 1))
			return 1;
	}
	return 0;
}

int main(int argc, char **argv)
{
	uint64_t linger_ns;
	int status;

	if (argc != 10)
		errx(2,
		     "usage: rf-load HISTORY HOST SEED PAUSE_MS LINGER_MS OFFSET RAW EXT4 XFS");
	history_fd = open(argv[1], O_WRONLY | O_APPEND);
	if (history_fd < 0)
		err(2, "cannot open %s", argv[1]);
	snprintf(writer, sizeof(writer), "%s/%" PRIu64, argv[2], now_ns() / MS_NS);
	linger_ns = strtoull(argv[5], NULL, 10) * MS_NS;
	signal(SIGTERM, note_sigterm);
	for (workload = BUFFERED; workload < WORKLOADS; workload++) {
		const char *operand = argv[is_raw() ? 7 : 6 + workload];
		pid_t pid;

		if (!strcmp(operand, "-"))
			continue;
		pid = fork();
		if (pid < 0)
			err(2, "cannot fork");
		if (pid > 0)
			continue;
		srandom((unsigned)atoi(argv[3]) * WORKLOADS + workload);
		raw_offset = atoll(argv[6]) + (workload == DIRECT ? DIRECT_OFFSET : 0);
		return run_workload(operand, (unsigned)atoi(argv[4]), linger_ns);
	}
	return wait(&status) > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
