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

#include "daemon/lib/format/utf8.h"
#include "journal.h"
#include "log.h"
#include "ringfence/control.h"

#define DIRECT_WRITE_TIMEOUT_MS 1000

enum form {
	STAMPED, /* time and level in words */
	LEVELS,  /* <N>: the journal reads it as the level, and has its own clock */
	ENTRIES, /* LEVELS in the ring, each line sent as an entry of the journal */
};

static char first_ring[RF_LOG_RING_BYTES];
static struct {
	int fd;
	enum rf_log_level level;
	enum form form;
	rf_log_writer start;
	void *arg;
	bool writing;
	size_t head, tail;     /* ever growing; used = head - tail */
	size_t piece;          /* bytes given to start() */
	bool is_failing;       /* the last write failed */
	uint64_t lost;         /* lines that were dropped */
	uint64_t reported;     /* of those, the number that a "lines lost" notice has covered */
	uint64_t notice_lines; /* the number in the notice that is in the ring, 0 = no notice */
	size_t notice_end;     /* the value of head behind that notice */
	char *ring;
	size_t room;                       /* a power of two */
	char entry[4 * RF_LOG_LINE_BYTES]; /* being sent */
} out = {.fd = STDERR_FILENO,
	 .level = RF_LOG_INFO,
	 .ring = first_ring,
	 .room = sizeof(first_ring)};

_Static_assert(!(RF_LOG_RING_BYTES & (RF_LOG_RING_BYTES - 1)), "head and tail may wrap");

static const char *journal_socket = RF_JOURNAL_SOCKET;

/* JOURNAL_STREAM=DEVICE:INODE names the stderr that the service manager gave us. */
static bool is_journal(int fd)
{
	const char *s = getenv("JOURNAL_STREAM");
	unsigned long long dev, ino;
	struct stat st;

	return s && sscanf(s, "%llu:%llu", &dev, &ino) == 2 && !fstat(fd, &st) &&
	       st.st_dev == dev && st.st_ino == ino;
}

int rf_log_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);

	if (fd < 0)
		return -errno;
	return fd;
}

void rf_log_journal(const char *path)
{
	journal_socket = path;
}

/* Standard error, or the way to the journal that knows fields. */
static int standard(enum form *form)
{
	int fd = is_journal(STDERR_FILENO) ? rf_journal_open(journal_socket) : -ENOTSUP;

	*form = fd >= 0 ? ENTRIES : is_journal(STDERR_FILENO) ? LEVELS : STAMPED;
	return fd >= 0 ? fd : STDERR_FILENO;
}

/* Opens /dev/null on each closed standard descriptor. Otherwise the next file that the process
 * opens, possibly a disk, would get that number and receive the log. */
static void reserve_standard_descriptors(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		/* cppcheck-suppress leakReturnValNotUsed */
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd)
			return;
}

int rf_log_open(const char *path, enum rf_log_level level)
{
	enum form form = STAMPED;
	int fd;

	reserve_standard_descriptors();
	/* A log that cannot be written must fail with EPIPE or EFBIG, not kill the process. */
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	fd = *path ? rf_log_file(path) : standard(&form);
	if (fd < 0)
		return fd;
	if (out.fd > STDERR_FILENO)
		close(out.fd);
	out.fd = fd;
	out.level = level;
	out.form = form;
	return 0;
}

void rf_log_redirect(int fd, enum rf_log_level level)
{
	out.level = level;
	if (fd < 0 && out.form == ENTRIES)
		return;
	out.form = STAMPED;
	if (fd < 0)
		fd = standard(&out.form);
	/* A write may be under way to the number we have: it names the new place then. */
	if (out.fd <= STDERR_FILENO) {
		out.fd = fd;
		return;
	}
	dup3(fd, out.fd, O_CLOEXEC);
	if (fd > STDERR_FILENO)
		close(fd);
}

void rf_log_forget(void)
{
	out.fd = STDERR_FILENO;
	out.form = STAMPED;
}

bool rf_log_idle(void)
{
	return !out.writing;
}

bool rf_log_in_file(void)
{
	return out.form == STAMPED && out.fd > STDERR_FILENO;
}

bool rf_log_wants(enum rf_log_level level)
{
	return level <= out.level;
}

uint64_t rf_log_lost(void)
{
	return out.lost;
}

/* ---- the ring ---- */

static size_t used(void)
{
	return out.head - out.tail;
}

void rf_log_room(size_t bytes)
{
	size_t room = out.room;
	char *ring;

	while (room < bytes)
		room *= 2;
	ring = room > out.room && out.ring == first_ring && !used() ? malloc(room) : NULL;
	if (!ring)
		return;
	out.ring = ring;
	out.room = room;
}

static void ring_put(const char *data, size_t len)
{
	size_t at = out.head % out.room, first = out.room - at;

	if (first > len)
		first = len;
	memcpy(out.ring + at, data, first);
	memcpy(out.ring, data + first, len - first);
	out.head += len;
}

/* A line as say_line() made it, <N> in front and its end behind, as an entry. */
static size_t entry_of(const char *line, size_t len)
{
	if (len < 4 || line[0] != '<' || line[2] != '>') /* of the time before a redirection */
		return rf_journal_entry(out.entry, sizeof(out.entry), RF_LOG_INFO, line,
					len - 1);
	return rf_journal_entry(out.entry, sizeof(out.entry), (unsigned)(line[1] - '0'),
				line + 3, len - 4);
}

/* The next line of the ring, which may lie around its end. */
static size_t next_entry(void)
{
	static char line[RF_LOG_LINE_BYTES];
	size_t n = 0;

	do
		line[n] = out.ring[(out.tail + n) % out.room];
	while (line[n++] != '\n' && n < sizeof(line) && n < used());
	out.piece = n;
	return entry_of(line, n);
}

/* What can be written at once; out.piece is what it takes of the ring. */
static const char *next_piece(size_t *bytes)
{
	size_t at = out.tail % out.room, n = out.room - at;

	if (out.form == ENTRIES) {
		*bytes = next_entry();
		return out.entry;
	}
	*bytes = out.piece = n < used() ? n : used();
	return out.ring + at;
}

static void pump(void)
{
	size_t bytes;
	const char *data;

	if (!out.start || out.writing || !used())
		return;
	data = next_piece(&bytes);
	out.writing = true;
	if (out.start(out.arg, out.fd, data, bytes) < 0)
		out.writing = false;
}

static uint64_t lines_in(size_t from, size_t n)
{
	uint64_t lines = 0;

	for (size_t i = 0; i < n; i++)
		lines += out.ring[(from + i) % out.room] == '\n';
	return lines;
}

/* Removes bytes from the ring. Returns true if they include the end of the notice. */
static bool consume(size_t bytes)
{
	bool ends_notice = out.notice_lines && out.notice_end - out.tail <= bytes;

	out.tail += bytes;
	return ends_notice;
}

static void handle_written(size_t bytes)
{
	out.is_failing = false;
	if (!consume(bytes))
		return;
	out.reported += out.notice_lines;
	out.notice_lines = 0;
}

/* Drops the piece that could not be written and counts its lines. If the journal socket failed,
 * keeps the piece and switches to standard error, which may still reach the journal. */
static void handle_write_error(void)
{
	if (out.form == ENTRIES) {
		close(out.fd);
		out.fd = STDERR_FILENO;
		out.form = LEVELS;
		return;
	}
	out.is_failing = true;
	out.lost += lines_in(out.tail, out.piece);
	if (!consume(out.piece))
		return;
	out.lost--; /* the notice is repeated later, so it is not a lost line */
	out.notice_lines = 0;
}

/* Waits for a reader that has stalled, but only once. Returns false on timeout. */
static bool wait_until_writable(void)
{
	struct pollfd p = {.fd = out.fd, .events = POLLOUT};

	return poll(&p, 1, 0) != 0 ||
	       (!out.is_failing && poll(&p, 1, DIRECT_WRITE_TIMEOUT_MS) != 0);
}

static bool write_all(const char *data, size_t len)
{
	while (len) {
		ssize_t n;

		if (!wait_until_writable())
			return false;
		/* A pipe that is writable accepts PIPE_BUF bytes without blocking. */
		n = write(out.fd, data, len < PIPE_BUF ? len : PIPE_BUF);
		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		data += n;
		len -= (size_t)n;
	}
	return true;
}

/* While there is no loop. */
static void flush(void)
{
	while (used()) {
		size_t bytes;
		const char *data = next_piece(&bytes);

		if (write_all(data, bytes))
			handle_written(out.piece);
		else
			handle_write_error();
	}
}

static void emit(const char *line, size_t len)
{
	if (out.room - used() < len) {
		out.lost++;
		return;
	}
	ring_put(line, len);
}

/* ---- lines ---- */

const char *rf_log_level_word(enum rf_log_level level)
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

static size_t stamp(char *to, size_t bytes, enum rf_log_level level)
{
	struct timespec now;
	struct tm tm;
	size_t n;

	if (out.form != STAMPED)
		return (size_t)snprintf(to, bytes, "<%d>", (int)level);
	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	n = strftime(to, bytes, "%Y-%m-%dT%H:%M:%S", &tm);
	return n + (size_t)snprintf(to + n, bytes - n, ".%03ldZ %s ", now.tv_nsec / 1000000,
				    rf_log_level_word(level));
}

/* One line stays one line, whatever a peer, a disk or a hook put into it. */
static void flatten(char *s)
{
	for (char *c = s; *c; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			*c = ' ';
	rf_shown(s); /* journalctl shows lines that are not UTF-8 as "blob data" only */
}

static void say_line(enum rf_log_level level, const char *text, size_t len)
{
	char line[RF_LOG_LINE_BYTES];
	size_t n = stamp(line, sizeof(line), level);

	if (len > sizeof(line) - n - 1)
		len = sizeof(line) - n - 1;
	memcpy(line + n, text, len);
	line[n + len] = '\n';
	emit(line, n + len + 1);
}

/*
 * Logs the number of lost lines. The notice waits until a write has succeeded again. Otherwise
 * each failed notice would cause the next one, and the event loop would spin.
 */
static void report_lost_lines(void)
{
	char text[64];
	int n;

	if (out.lost == out.reported || out.is_failing || out.notice_lines ||
	    out.room - used() < RF_LOG_LINE_BYTES)
		return;
	out.notice_lines = out.lost - out.reported;
	n = snprintf(text, sizeof(text), "log: %" PRIu64 " lines lost", out.notice_lines);
	say_line(RF_LOG_WARNING, text, (size_t)n);
	out.notice_end = out.head;
}

void rf_vlog(enum rf_log_level level, const char *format, va_list ap)
{
	char text[RF_LOG_LINE_BYTES];
	int n;

	if (level > out.level)
		return;
	n = vsnprintf(text, sizeof(text), format, ap);
	if (n < 0)
		return;
	report_lost_lines();
	flatten(text);
	say_line(level, text, (size_t)n < sizeof(text) ? (size_t)n : sizeof(text) - 1);
	if (out.start)
		pump();
	else
		flush();
}

void rf_log(enum rf_log_level level, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	rf_vlog(level, format, ap);
	va_end(ap);
}

/* ---- the loop's side ---- */

void rf_log_async(rf_log_writer start, void *arg)
{
	out.start = start;
	out.arg = arg;
	if (start) {
		pump();
		return;
	}
	/* The loop has ended: what it did not write is written now. */
	out.writing = false;
	flush();
	report_lost_lines();
	flush();
}

void rf_log_written(ssize_t result)
{
	if (!out.writing)
		return;
	out.writing = false;
	if (result == -EAGAIN || result == -EINTR)
		result = 0;
	if (result < 0)
		handle_write_error();
	else if (result > 0)
		handle_written(out.form == ENTRIES || (size_t)result > out.piece
				       ? out.piece
				       : (size_t)result);
	report_lost_lines();
	if (result != 0)
		pump();
}

/* ---- failure to start ---- */

int rf_give_up(int code, const char *text)
{
	rf_log(RF_LOG_ERR, "%s", text);
	if (rf_log_in_file())
		fprintf(stderr, "ringfenced: %s\n", text);
	return code;
}

int rf_give_up_on(int rc, const char *text)
{
	bool no_room = rc == -EAGAIN || rc == -ENOMEM || rc == -ENOBUFS || rc == -EMFILE ||
		       rc == -ENFILE;

	return rf_give_up(no_room ? RF_EXIT_AGAIN : RF_EXIT_CONFIG, text);
}
