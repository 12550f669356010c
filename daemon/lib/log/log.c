/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's log: formats lines and writes them through a ring buffer that never blocks. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/standard_fds.h"
#include "daemon/lib/format/utf8.h"
#include "journal.h"
#include "log.h"
#include "ringfence/control.h"

#define DIRECT_WRITE_TIMEOUT_MS 1000

enum log_format {
	FORMAT_TIMESTAMP, /* Each line starts with a timestamp and the name of the level. */
	/*
	 * Each line starts with <N>, which journald reads as the level. journald adds the time.
	 */
	FORMAT_LEVEL_PREFIX,
	/*
	 * Log lines are sent to journald in its native protocol. While a line waits in the
	 * buffer, it starts with its syslog priority, for example "<6>".
	 */
	FORMAT_JOURNAL,
};

static char initial_ring[RF_LOG_RING_BYTES];
static struct {
	int fd;
	enum rf_log_level level;
	enum log_format format;
	rf_log_writer start_write;
	void *arg;
	bool writing;
	/*
	 * Write position (head) and read position (tail) in the ring buffer. Both only
	 * increase, so head - tail is the number of buffered bytes.
	 */
	size_t head, tail;
	/* Number of buffered bytes that the current write to the log covers. */
	size_t chunk_bytes;
	bool is_failing; /* The last write to the log failed. */
	uint64_t lost;   /* Total number of log lines that were dropped instead of written. */
	/* Number of dropped lines that a "lines lost" notice has already reported. */
	uint64_t reported;
	/*
	 * After it drops lines, the logger queues a "lines lost" message. This field holds the
	 * count in that message until the message is written, and is otherwise 0.
	 */
	uint64_t notice_lines;
	/*
	 * After it drops log lines, the logger queues a "lines lost" message. This is the
	 * position in the log's ring buffer at which that message ends.
	 */
	size_t notice_end;
	char *ring;
	size_t capacity;                   /* Size of the ring in bytes, a power of two. */
	char entry[4 * RF_LOG_LINE_BYTES]; /* The journal entry that is being sent. */
} logger = {.fd = STDERR_FILENO,
	    .level = RF_LOG_INFO,
	    .ring = initial_ring,
	    .capacity = sizeof(initial_ring)};

static_assert(!(RF_LOG_RING_BYTES & (RF_LOG_RING_BYTES - 1)),
	      "the ring size must be a power of two, because head and tail can wrap");

/*
 * Return true if `fd` is connected to the journal. systemd identifies that stream in
 * JOURNAL_STREAM=DEVICE:INODE.
 */
static bool is_journal(int fd)
{
	const char *s = getenv("JOURNAL_STREAM");
	unsigned long long dev, ino;
	struct stat st;

	return s && sscanf(s, "%llu:%llu", &dev, &ino) == 2 && !fstat(fd, &st) &&
	       st.st_dev == dev && st.st_ino == ino;
}

int rf_log_open_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);

	if (fd < 0)
		return -errno;
	return fd;
}

/*
 * Return the descriptor and format for the default log output. This is the native journal
 * socket if standard error is connected to the journal, and standard error otherwise.
 */
static int open_default_output(enum log_format *form)
{
	int fd = is_journal(STDERR_FILENO) ? rf_journal_open(RF_JOURNAL_SOCKET) : -ENOTSUP;

	*form = fd >= 0                     ? FORMAT_JOURNAL
		: is_journal(STDERR_FILENO) ? FORMAT_LEVEL_PREFIX
					    : FORMAT_TIMESTAMP;
	return fd >= 0 ? fd : STDERR_FILENO;
}

int rf_log_open(const char *path, enum rf_log_level level)
{
	enum log_format form = FORMAT_TIMESTAMP;
	int fd;

	rf_reserve_standard_fds(O_RDWR);
	/* A log that cannot be written must fail with EPIPE or EFBIG, not kill the process. */
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	fd = *path ? rf_log_open_file(path) : open_default_output(&form);
	if (fd < 0)
		return fd;
	if (logger.fd > STDERR_FILENO)
		close(logger.fd);
	logger.fd = fd;
	logger.level = level;
	logger.format = form;
	return 0;
}

void rf_log_redirect(int fd, enum rf_log_level level)
{
	logger.level = level;
	if (fd < 0 && logger.format == FORMAT_JOURNAL)
		return;
	logger.format = FORMAT_TIMESTAMP;
	if (fd < 0)
		fd = open_default_output(&logger.format);
	/*
	 * An asynchronous write may still use the log's file descriptor, so do not close it.
	 * Redirect it to the new destination with dup3() instead.
	 */
	if (logger.fd <= STDERR_FILENO) {
		logger.fd = fd;
		return;
	}
	dup3(fd, logger.fd, O_CLOEXEC);
	if (fd > STDERR_FILENO)
		close(fd);
}

void rf_log_reset_to_stderr(void)
{
	logger.fd = STDERR_FILENO;
	logger.format = FORMAT_TIMESTAMP;
}

bool rf_log_is_idle(void)
{
	return !logger.writing;
}

/* Return true if the log goes to a file, so that messages do not appear on standard error. */
static bool rf_log_is_to_file(void)
{
	return logger.format == FORMAT_TIMESTAMP && logger.fd > STDERR_FILENO;
}

uint64_t rf_log_lost_lines(void)
{
	return logger.lost;
}

static size_t ring_used_bytes(void)
{
	return logger.head - logger.tail;
}

void rf_log_grow_ring(size_t bytes)
{
	size_t capacity = logger.capacity;
	char *ring;

	while (capacity < bytes)
		capacity *= 2;
	ring = capacity > logger.capacity && logger.ring == initial_ring && !ring_used_bytes()
		       ? malloc(capacity)
		       : NULL;
	if (!ring)
		return;
	logger.ring = ring;
	logger.capacity = capacity;
}

static void ring_put(const char *data, size_t len)
{
	size_t at = logger.head % logger.capacity, first = logger.capacity - at;

	if (first > len)
		first = len;
	memcpy(logger.ring + at, data, first);
	memcpy(logger.ring, data + first, len - first);
	logger.head += len;
}

/*
 * Convert a buffered line, with its <N> prefix and newline, into a journal entry in
 * logger.entry. Returns the length of the entry.
 */
static size_t format_journal_entry(const char *line, size_t len)
{
	/*
	 * A log line normally starts with its syslog priority, such as "<6>". A line that was
	 * buffered before the log switched to the journal has no such prefix, so it is sent
	 * with the priority "info".
	 */
	if (len < 4 || line[0] != '<' || line[2] != '>')
		return rf_journal_format_entry(logger.entry, sizeof(logger.entry), RF_LOG_INFO,
					       line, len - 1);
	return rf_journal_format_entry(logger.entry, sizeof(logger.entry),
				       (unsigned)(line[1] - '0'), line + 3, len - 4);
}

/*
 * Format the next line of the ring as a journal entry and return its length. The line may wrap
 * around the end of the ring.
 */
static size_t next_journal_entry(void)
{
	static char line[RF_LOG_LINE_BYTES];
	size_t n = 0;

	do
		line[n] = logger.ring[(logger.tail + n) % logger.capacity];
	while (line[n++] != '\n' && n < sizeof(line) && n < ring_used_bytes());
	logger.chunk_bytes = n;
	return format_journal_entry(line, n);
}

/*
 * Return the data for the next write, with its length in *bytes. This also sets
 * logger.chunk_bytes to the number of ring bytes that the write covers.
 */
static const char *next_chunk(size_t *bytes)
{
	size_t at = logger.tail % logger.capacity, n = logger.capacity - at;

	if (logger.format == FORMAT_JOURNAL) {
		*bytes = next_journal_entry();
		return logger.entry;
	}
	*bytes = logger.chunk_bytes = n < ring_used_bytes() ? n : ring_used_bytes();
	return logger.ring + at;
}

static void start_async_write(void)
{
	size_t bytes;
	const char *data;

	if (!logger.start_write || logger.writing || !ring_used_bytes())
		return;
	data = next_chunk(&bytes);
	logger.writing = true;
	if (logger.start_write(logger.arg, logger.fd, data, bytes) < 0)
		logger.writing = false;
}

static uint64_t count_ring_lines(size_t from, size_t n)
{
	uint64_t lines = 0;

	for (size_t i = 0; i < n; i++)
		lines += logger.ring[(from + i) % logger.capacity] == '\n';
	return lines;
}

/*
 * Remove bytes from the ring. Returns true if they include the end of the "lines lost" notice.
 */
static bool ring_consume(size_t bytes)
{
	bool ends_notice = logger.notice_lines && logger.notice_end - logger.tail <= bytes;

	logger.tail += bytes;
	return ends_notice;
}

static void handle_written(size_t bytes)
{
	logger.is_failing = false;
	if (!ring_consume(bytes))
		return;
	logger.reported += logger.notice_lines;
	logger.notice_lines = 0;
}

/*
 * Drop the chunk that could not be written and count its lines as lost. If the journal socket
 * failed, keep the chunk and switch to standard error, which may still reach the journal.
 */
static void handle_write_error(void)
{
	if (logger.format == FORMAT_JOURNAL) {
		close(logger.fd);
		logger.fd = STDERR_FILENO;
		logger.format = FORMAT_LEVEL_PREFIX;
		return;
	}
	logger.is_failing = true;
	logger.lost += count_ring_lines(logger.tail, logger.chunk_bytes);
	if (!ring_consume(logger.chunk_bytes))
		return;
	/*
	 * The logger's own "lines lost" message was among the dropped lines. Exclude that
	 * message from the count, because it is logged again later.
	 */
	logger.lost--;
	logger.notice_lines = 0;
}

/*
 * Wait until the log descriptor is writable. Returns false on timeout. The function does not
 * wait if the previous write failed, so a log reader that has stalled delays this process only
 * once.
 */
static bool wait_until_writable(void)
{
	struct pollfd p = {.fd = logger.fd, .events = POLLOUT};

	return poll(&p, 1, 0) != 0 ||
	       (!logger.is_failing && poll(&p, 1, DIRECT_WRITE_TIMEOUT_MS) != 0);
}

static bool write_all(const char *data, size_t len)
{
	while (len) {
		ssize_t n;

		if (!wait_until_writable())
			return false;
		/* A pipe that is writable accepts PIPE_BUF bytes without blocking. */
		n = write(logger.fd, data, len < PIPE_BUF ? len : PIPE_BUF);
		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		data += n;
		len -= (size_t)n;
	}
	return true;
}

/* Write all buffered lines synchronously. This is used while the event loop is not running. */
static void flush_ring(void)
{
	while (ring_used_bytes()) {
		size_t bytes;
		const char *data = next_chunk(&bytes);

		if (write_all(data, bytes))
			handle_written(logger.chunk_bytes);
		else
			handle_write_error();
	}
}

static void enqueue_line(const char *line, size_t len)
{
	if (logger.capacity - ring_used_bytes() < len) {
		logger.lost++;
		return;
	}
	ring_put(line, len);
}

const char *rf_log_level_name(enum rf_log_level level)
{
	switch (level) {
	case RF_LOG_ERR:
		return "error";
	case RF_LOG_WARNING:
		return "warning";
	case RF_LOG_INFO:
		return "info";
	default:
		return "debug";
	}
}

static size_t format_line_prefix(char *to, size_t bytes, enum rf_log_level level)
{
	struct timespec now;
	struct tm tm;
	size_t n;

	if (logger.format != FORMAT_TIMESTAMP)
		return (size_t)snprintf(to, bytes, "<%d>", (int)level);
	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	n = strftime(to, bytes, "%Y-%m-%dT%H:%M:%S", &tm);
	return n + (size_t)snprintf(to + n, bytes - n, ".%03ldZ %s ", now.tv_nsec / 1000000,
				    rf_log_level_name(level));
}

/*
 * Replace control characters and invalid UTF-8, so that text from a peer, a disk or a hook
 * cannot split or corrupt a log line.
 */
static void sanitize_line(char *s)
{
	for (char *c = s; *c; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			*c = ' ';
	/* journalctl shows a line with invalid UTF-8 only as "blob data". */
	rf_utf8_make_printable(s);
}

static void queue_log_line(enum rf_log_level level, const char *text, size_t len)
{
	char line[RF_LOG_LINE_BYTES];
	size_t n = format_line_prefix(line, sizeof(line), level);

	if (len > sizeof(line) - n - 1)
		len = sizeof(line) - n - 1;
	memcpy(line + n, text, len);
	line[n + len] = '\n';
	enqueue_line(line, n + len + 1);
}

/*
 * Logs the number of dropped lines, but only after a write to the log has succeeded again.
 * Otherwise the failure to write this notice would trigger another notice, and the event loop
 * would spin.
 */
static void report_lost_lines(void)
{
	char text[128];
	int n;

	if (logger.lost == logger.reported || logger.is_failing || logger.notice_lines ||
	    logger.capacity - ring_used_bytes() < RF_LOG_LINE_BYTES)
		return;
	logger.notice_lines = logger.lost - logger.reported;
	n = snprintf(text, sizeof(text),
		     "log: %" PRIu64 " lines lost because the log was too slow or not writable",
		     logger.notice_lines);
	queue_log_line(RF_LOG_WARNING, text, (size_t)n);
	logger.notice_end = logger.head;
}

void rf_log(enum rf_log_level level, const char *format, ...)
{
	char text[RF_LOG_LINE_BYTES];
	va_list ap;
	int n;

	if (level > logger.level)
		return;
	va_start(ap, format);
	n = vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	if (n < 0)
		return;
	report_lost_lines();
	sanitize_line(text);
	queue_log_line(level, text, (size_t)n < sizeof(text) ? (size_t)n : sizeof(text) - 1);
	if (logger.start_write)
		start_async_write();
	else
		flush_ring();
}

void rf_log_set_async_writer(rf_log_writer start, void *arg)
{
	logger.start_write = start;
	logger.arg = arg;
	if (start) {
		start_async_write();
		return;
	}
	/* The event loop has stopped, so write the remaining lines synchronously. */
	logger.writing = false;
	flush_ring();
	report_lost_lines();
	flush_ring();
}

void rf_log_complete_write(ssize_t result)
{
	if (!logger.writing)
		return;
	logger.writing = false;
	if (result == -EAGAIN || result == -EINTR)
		result = 0;
	if (result < 0)
		handle_write_error();
	else if (result > 0)
		handle_written(logger.format == FORMAT_JOURNAL ||
					       (size_t)result > logger.chunk_bytes
				       ? logger.chunk_bytes
				       : (size_t)result);
	report_lost_lines();
	if (result != 0)
		start_async_write();
}

static char fatal_text[512] = "The daemon failed to start. Its log names the cause.";

const char *rf_log_get_fatal_text(void)
{
	return fatal_text;
}

int rf_log_fatal(int code, const char *text)
{
	snprintf(fatal_text, sizeof(fatal_text), "%s", text);
	rf_log(RF_LOG_ERR, "%s", text);
	if (rf_log_is_to_file())
		fprintf(stderr, "ringfenced: %s\n", text);
	return code;
}

int rf_log_fatal_errno(int rc, const char *text)
{
	bool is_resource_shortage = rc == -EAGAIN || rc == -ENOMEM || rc == -ENOBUFS ||
				    rc == -EMFILE || rc == -ENFILE || rc == -ENOSPC;

	return rf_log_fatal(is_resource_shortage ? RF_EXIT_AGAIN : RF_EXIT_CONFIG, text);
}
