/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The log: one line per fact, key=value, to stderr or a file.
 *
 * It never blocks the loop. Lines go into a ring; whoever owns the loop writes
 * it out (rf_log_start gives it one piece at a time and waits for
 * rf_log_complete_write). A line that does not fit or cannot be written is dropped and
 * counted. The count is logged after the next successful write. Before
 * rf_log_set_async_writer() lines are written directly.
 */
#ifndef RF_DAEMON_LIB_LOG_LOG_H
#define RF_DAEMON_LIB_LOG_LOG_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define RF_LOG_RING_BYTES 65536u
#define RF_LOG_LINE_BYTES 1024u

enum rf_log_level { /* syslog's numbers */
		    RF_LOG_ERR = 3,
		    RF_LOG_WARNING = 4,
		    RF_LOG_INFO = 6,
		    RF_LOG_DEBUG = 7,
};

/* Start writing len bytes to fd; call rf_log_complete_write() when it ended, never
 * from inside. Data stays valid until then. 0, or -errno: tried again with the
 * next line. */
typedef int (*rf_log_writer)(void *arg, int fd, const void *data, size_t len);

/* path "" = stderr; if that is the journal, entries with fields go to its socket instead
 * (journal.h). 0, or -errno (the old destination stays). */
int rf_log_open(const char *path, enum rf_log_level level);
/* Opens a file for it: a descriptor, or -errno. */
int rf_log_open_file(const char *path);
/* While it runs: to a file that somebody else opened (fd is taken), -1 = stderr. */
void rf_log_redirect(int fd, enum rf_log_level level);
/* Where the journal listens, before rf_log_open(): for tests. */
void rf_log_set_journal_socket(const char *path);
const char *rf_log_level_name(enum rf_log_level level);
/* A larger ring, if there is memory: once, before rf_log_set_async_writer(). */
void rf_log_grow_ring(size_t bytes);
/* From now on lines are given to start(); NULL: directly again (the loop ended). A write
 * that is under way then is made again, and its lines can stand twice: see rf_log_is_idle(). */
void rf_log_set_async_writer(rf_log_writer start, void *arg);
/* A write ended: bytes written, or -errno (those bytes are dropped and counted). */
void rf_log_complete_write(ssize_t result);
uint64_t rf_log_lost_lines(void);
/* Then nobody who waits for this program to start sees it. */
bool rf_log_is_to_file(void);
bool rf_log_is_enabled(enum rf_log_level level);

void rf_log(enum rf_log_level level, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void rf_vlog(enum rf_log_level level, const char *format, va_list ap);
bool rf_log_is_idle(void); /* no line is on its way */
void rf_log_reset_to_stderr(
	void); /* its descriptor was closed by somebody else: standard error */

/* Log why the daemon cannot start, also to standard error if the log is a file. Returns `code`.
 */
int rf_log_fatal(int code, const char *text);
/* Do the same for a negative errno. Returns RF_EXIT_AGAIN for a lack of resources, after which
 * the service manager retries, and RF_EXIT_CONFIG otherwise. */
int rf_log_fatal_errno(int rc, const char *text);

#endif
