/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the guard, a process that does the blocking work for one session of a pool. It drops
 * and writes back the page cache, and follows the control group of `ringfence lock`.
 *
 * A guard outlives the daemon, because only its open descriptors keep the write errors of the
 * session. The next daemon, which may be of another release, connects to it in the directory
 * SOCKET.guards. The packets therefore keep their layouts.
 */
#ifndef RF_DAEMON_LOCKS_GUARD_H
#define RF_DAEMON_LOCKS_GUARD_H

#include <sys/un.h>

#include "daemon/lib/cache/watch.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/sys/process_tree.h"
#include "ringfence/control.h"

#define RF_GUARD_NAME "ringfence-cache"
#define RF_GUARD_PATH_BYTES 256u
/* A guard repeats its greeting at this interval while it works on a request. */
#define RF_GUARD_HEARTBEAT_S 1

/* The first packet to a new guard. It carries the guard's end of the connection. */
struct rf_guard_identity {
	uint64_t session;
	uint32_t lease_ms;
	bool has_byte; /* The session's program locks a byte of RF_CTL_SESSIONS_SUFFIX. */
	/* An earlier guard of the session is lost, and with it any write error that it has
	 * received. */
	bool is_replacement;
	char pool[RF_NAME_BYTES];
	char socket[sizeof(((struct sockaddr_un *)0)->sun_path)];
};

/* A request selects steps, which run in this order until one fails. */
#define RF_GUARD_START_JOB 0x1u /* Create the control group, and send its descriptor. */
#define RF_GUARD_CHECK_JOB 0x2u /* Fail with EBUSY while the group has a process. */
#define RF_GUARD_SETTLE 0x4u    /* Wait for the session's writes. */
#define RF_GUARD_WATCH 0x8u     /* Begin to collect write errors. */
#define RF_GUARD_DROP 0x10u     /* Drop the page cache. */
#define RF_GUARD_EXIT 0x20u     /* The session has ended. No reply follows. */
/* These flags describe the session. */
#define RF_GUARD_BUFFERED 0x100u
#define RF_GUARD_UNSUPERVISED 0x200u /* Its program has exited without confirming the stop. */
#define RF_GUARD_STOPPING 0x400u     /* The host is leaving the pool. */
#define RF_GUARD_LOST 0x800u         /* The host lease has ended. */
#define RF_GUARD_FIRST_LOCK 0x1000u  /* The session has not written yet. */
/* The last write error has reached its addressee. Until then, the guard repeats it. */
#define RF_GUARD_ERROR_SEEN 0x2000u

/* The packet ends after the last path. START_JOB can carry the client's own control group. */
struct rf_guard_request {
	uint32_t flags;
	uint32_t pid;         /* The client's process, or 0 if it is not visible. */
	uint32_t inflight_ms; /* See struct rf_lun_release. */
	uint32_t devices;
	char device[RF_DEVICES_MAX][RF_GUARD_PATH_BYTES];
};

enum rf_guard_packet : uint32_t {
	RF_GUARD_RESULT,
	RF_GUARD_GREETING, /* The packet only shows that the guard runs. */
};

struct rf_guard_reply {
	enum rf_guard_packet kind;
	uint32_t error; /* 0, or EBUSY, EREMOTEIO or ENOTSUP for a failed step. */
	uint32_t pid;   /* The guard in a greeting, and a process of the job after EBUSY. */
	char text[RF_CTL_TEXT_BYTES];
};

/* ---- guard_process.c ---- */

/* Open SOCKET.guards with O_PATH. Returns a descriptor or -1. */
int rf_guard_open_directory(const char *socket);
/* Return the address of a session's guard, which is valid while `directory` is open. */
struct sockaddr_un rf_guard_get_address(int directory, uint64_t session);
/* Fork a guard for each identity that arrives on the socket. */
void rf_guard_serve_forks(void *unused, int socket);

/* ---- guard_connect.c ---- */

/*
 * Return a nonblocking connection to the guard of a session, or -errno. If there is no guard,
 * the helper `forker` starts one, and *is_new is set. The function does not block.
 */
int rf_guard_connect(struct rf_helper *forker, const struct rf_guard_identity *identity,
		     bool *is_new);

/* ---- guard_job.c ---- */

struct rf_guard_job {
	int directory; /* SOCKET.guards, in which a link identifies the control group. */
	uint64_t session;
	int fd; /* The control group, or -1. */
	struct rf_tree tree;
	uint64_t kill_ns; /* The time at which SIGKILL follows a SIGTERM; 0 = none was sent. */
};

/*
 * Create the control group below the group `parent`, or else below that of the process `pid`.
 * Returns a new descriptor of the group, or -errno.
 */
int rf_guard_job_start(struct rf_guard_job *job, int parent, pid_t pid);
/* Return 1 if the job has a process, 0 if it has none, or -errno if that is unknown. */
int rf_guard_job_is_running(struct rf_guard_job *job);
/* Return true if a process of `ringfence lock` supervises the job. */
bool rf_guard_job_is_supervised(const struct rf_guard_job *job);
/* Send SIGTERM and later SIGKILL, or SIGKILL at once. Repeat the call until the job has ended.
 */
void rf_guard_job_stop(struct rf_guard_job *job, bool is_urgent);
void rf_guard_job_remove(struct rf_guard_job *job);

/* ---- guard_luns.c ---- */

struct rf_guard_luns {
	/* Each guard of the pool extends this file by a byte when it receives a write error. */
	int error_log;
	off_t logged_errors; /* The size of that file at the last check; -1 = not watched yet.
			      */
	struct rf_write_watch watch;
	struct rf_stack_scan scan; /* Is valid during one request. */
	bool has_marks;
	uint64_t stall_mark[RF_DEVICES_MAX]; /* See rf_lun_get_stall_mark(). */
	char write_error[RF_CTL_TEXT_BYTES]; /* Awaits RF_GUARD_ERROR_SEEN; "" = none. */
};

/* Perform the steps that concern the LUNs. Returns false with a message in `text`. */
bool rf_guard_luns_serve(struct rf_guard_luns *luns, const struct rf_guard_request *request,
			 char text[RF_CTL_TEXT_BYTES]);

#endif
