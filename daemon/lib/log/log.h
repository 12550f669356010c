/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's log. It writes one line per event, with key=value fields, to standard error, the
 * journal or a file.
 *
 * Logging never blocks the event loop. Lines go into a ring buffer. The logger passes one chunk
 * at a time to an rf_log_writer and waits for rf_log_complete_write(). A line that does not fit
 * or cannot be written is dropped and counted, and the count is logged after the next
 * successful write. Until rf_log_set_async_writer() is called, lines are written synchronously.
 */
#ifndef RF_DAEMON_LIB_LOG_LOG_H
#define RF_DAEMON_LIB_LOG_LOG_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define RF_LOG_RING_BYTES 65536u
#define RF_LOG_LINE_BYTES 1024u

/* The log levels have the same values as the syslog priorities. */
enum rf_log_level {
	RF_LOG_ERR = 3,
	RF_LOG_WARNING = 4,
	RF_LOG_INFO = 6,
	RF_LOG_DEBUG = 7,
};

/*
 * Start an asynchronous write of `len` bytes to `fd`. The writer calls rf_log_complete_write()
 * when the write has finished, but never from inside this callback. `data` stays valid until
 * then. Returns 0 or -errno. After an error, the logger retries with the next line.
 */
typedef int (*rf_log_writer)(void *arg, int fd, const void *data, size_t len);

/*
 * Open the log. An empty path selects standard error, or the native journal socket if standard
 * error is connected to the journal (journal.h). Returns 0 or -errno. After an error, the
 * previous destination stays in use.
 */
int rf_log_open(const char *path, enum rf_log_level level);
/* Open a log file for appending. Returns a descriptor or -errno. */
int rf_log_open_file(const char *path);
/*
 * Switch the running log to an open file, and take ownership of `fd`. An `fd` of -1 selects
 * standard error.
 */
void rf_log_redirect(int fd, enum rf_log_level level);
const char *rf_log_level_name(enum rf_log_level level);
/*
 * Enlarge the ring buffer to at least `bytes`, if memory is available. Call this once, before
 * rf_log_set_async_writer().
 */
void rf_log_grow_ring(size_t bytes);
/*
 * Make the logger write asynchronously through the callback `start`. Pass NULL to return to
 * synchronous writes after the event loop has stopped. Wait for rf_log_is_idle() first, because
 * otherwise the lines of an unfinished write can appear twice.
 */
void rf_log_set_async_writer(rf_log_writer start, void *arg);
/*
 * Report the result of an asynchronous write: the number of bytes written, or -errno. After an
 * error, the lines of that write are dropped and counted.
 */
void rf_log_complete_write(ssize_t result);
uint64_t rf_log_lost_lines(void);

void rf_log(enum rf_log_level level, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Return true if no asynchronous write is in progress. */
bool rf_log_is_idle(void);
/* Switch the log to standard error. Call this after the log's descriptor has been closed. */
void rf_log_reset_to_stderr(void);

/* Log why the daemon cannot start, also to standard error if the log is a file. Returns `code`.
 */
int rf_log_fatal(int code, const char *text);
/*
 * Log why the daemon cannot start, and return an exit code for the negative errno `rc`. The
 * code is RF_EXIT_AGAIN for a lack of resources, after which systemd retries, and
 * RF_EXIT_CONFIG otherwise.
 */
int rf_log_fatal_errno(int rc, const char *text);
/* Return the text that one of these two functions has logged last. */
const char *rf_log_get_fatal_text(void);

#endif
