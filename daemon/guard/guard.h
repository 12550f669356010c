/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the guard, a process that keeps the record of one epoch of a volume, or of one
 * session of a pool, and does its blocking work. The record consists of the control groups of
 * the jobs (lib/sys/job_record.h), the stack of devices with its mounts and maps
 * (lib/cache/stack.h), and the descriptors that receive each write error (lib/cache/watch.h).
 *
 * A guard outlives the daemon, because only those descriptors keep the write errors. The state
 * holder and the next daemon, which may be of another release, connect to it in the directory
 * SOCKET.guards. The packets therefore keep their layouts.
 */
#ifndef RF_DAEMON_GUARD_GUARD_H
#define RF_DAEMON_GUARD_GUARD_H

#include <limits.h>
#include <sys/un.h>

#include "daemon/lib/cache/watch.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/lib/sys/job_record.h"
#include "daemon/service/stop/units.h"
#include "job_users.h"
#include "ringfence/control.h"

#define RF_GUARD_NAME "ringfence-cache"
#define RF_GUARD_REPLACED_TEXT                                                        \
	"The process " RF_GUARD_NAME " was replaced, so a write error may have gone " \
	"unnoticed."
#define RF_GUARD_PATH_BYTES 256u
/* A guard repeats its greeting at this interval while it works on a request. */
#define RF_GUARD_HEARTBEAT_S 1
/* The interval of RF_GUARD_SAVE. */
#define RF_GUARD_SAVE_NS 250000000ull

/* The first packet to a new guard. It carries the guard's end of the connection. */
struct rf_guard_identity {
	uint64_t session;
	uint32_t lease_ms;
	bool has_byte; /* The session's program locks a byte of RF_CTL_SESSIONS_SUFFIX. */
	/* An earlier guard of the session is lost, and with it any write error that it has
	 * received. */
	bool is_replacement;
	bool is_epoch; /* The guard serves the epochs of the volume or host lease `name`. */
	bool is_fresh; /* A guard that still has the address must not be used. */
	char name[RF_NAME_BYTES]; /* The pool or the volume. */
	char socket[sizeof(((struct sockaddr_un *)0)->sun_path)];
};

/* A request selects steps, which run in this order until one fails. */
#define RF_GUARD_START_JOB 0x1u /* Create the control group, and send its descriptor. */
#define RF_GUARD_CHECK_JOB 0x2u /* Fail with EBUSY while the group has a process. */
/* Fail with RF_CTL_IS_LEFT, RF_CTL_MAY_BE_LEFT or the next error, unless no user is left. */
#define RF_GUARD_FIND_USERS 0x40u
#define RF_GUARD_NEEDS_HOLDERS ENODATA /* Repeat the request with RF_GUARD_HAS_HOLDERS. */
#define RF_GUARD_SETTLE 0x4u           /* Wait for the session's writes. */
#define RF_GUARD_WATCH 0x8u            /* Begin to collect write errors. */
#define RF_GUARD_DROP 0x10u            /* Drop the page cache. */
#define RF_GUARD_EXIT 0x20u            /* The session has ended. No reply follows. */
/* These flags describe the session. */
#define RF_GUARD_BUFFERED 0x100u
#define RF_GUARD_UNSUPERVISED 0x200u /* Its program has exited without confirming the stop. */
#define RF_GUARD_STOPPING 0x400u     /* The host is leaving the pool. */
#define RF_GUARD_LOST 0x800u         /* The host lease has ended. */
#define RF_GUARD_FIRST_LOCK 0x1000u  /* The session has not written yet. */
/* The last write error has reached its addressee. Until then, the guard repeats it. */
#define RF_GUARD_ERROR_SEEN 0x2000u
#define RF_GUARD_SKIPS_LVS 0x4000u   /* See struct rf_job_search. */
#define RF_GUARD_HAS_HOLDERS 0x8000u /* The packet ends after the last holder. */
#define RF_GUARD_HOLDERS_MAX 2368u

/* Marks a struct rf_guard_epoch_request. Its steps run in this order, with WATCH as the third.
 */
#define RF_GUARD_EPOCH 0x80000000u
#define RF_GUARD_SAVE                                                                     \
	0x8000u /* Write back while the programs run. A guard without a daemon does so by \
		   itself. */
#define RF_GUARD_END_EPOCH 0x10000u /* Close the devices, and let the units start again. */
#define RF_GUARD_THAW 0x20000u
#define RF_GUARD_PREPARE_STOP 0x40000u /* Hold the units and the filesystems. */
#define RF_GUARD_STOP_UNITS 0x80000u
#define RF_GUARD_WRITE_BACK 0x100000u    /* Write back, and unmount the services. */
#define RF_GUARD_FIND_LEFTOVER 0x200000u /* Fail with EBUSY, and name what is left. */
/* The guard serves these two requests, and THAW alone, even during another one, and sends no
 * result. */
#define RF_GUARD_KILL 0x400000u  /* Kill all jobs and units now. */
#define RF_GUARD_PROBE 0x800000u /* Read each device. */
#define RF_GUARD_STEPS 0xffffffu
/* These flags describe the epoch. */
#define RF_GUARD_WAS_WATCHED 0x1000000u /* A guard has completed RF_GUARD_WATCH for it. */
#define RF_GUARD_HAS_UNITS 0x2000000u
#define RF_GUARD_USES_SERVER 0x4000000u
#define RF_GUARD_OWNS_DEVICES 0x8000000u /* The users of the devices belong to the epoch. */
#define RF_GUARD_ALLOWS_OPENERS 0x10000000u

struct rf_guard_epoch_request {
	uint32_t flags;
	uint32_t stall_ms; /* The writeback fails after this time without progress. */
	uint64_t epoch;
	uint64_t lease_ms;
	/* These times are on CLOCK_BOOTTIME. No program of the epoch writes before the first.
	 */
	uint64_t first_write_ns;
	uint64_t kill_ns; /* The units are killed; 0 = each has its own stop timeout. */
	/*
	 * The sizes of two argz(3) vectors, after which the packet ends. The first lists the
	 * devices, or with RF_GUARD_USES_SERVER the quorum disks. The second lists the gates.
	 */
	uint32_t devices_bytes, gates_bytes;
	char paths[2 * RF_DEVICES_MAX * RF_GUARD_PATH_BYTES];
};

static inline size_t rf_guard_epoch_request_bytes(const struct rf_guard_epoch_request *q)
{
	return offsetof(struct rf_guard_epoch_request, paths) + q->devices_bytes +
	       q->gates_bytes;
}

/* The packet ends after the last path. START_JOB can carry the client's own control group. */
struct rf_guard_request {
	uint32_t flags;
	uint32_t pid;         /* The client's process, or 0 if it is not visible. */
	uint32_t inflight_ms; /* See struct rf_lun_release. */
	uint32_t devices;
	char device[RF_DEVICES_MAX][RF_GUARD_PATH_BYTES];
	uint32_t holders;
	struct rf_other_holder holder[RF_GUARD_HOLDERS_MAX];
};

enum rf_guard_packet : uint32_t {
	RF_GUARD_RESULT,
	RF_GUARD_GREETING,     /* The packet only shows that the guard runs. */
	RF_GUARD_PROGRESS,     /* A stop advances, and the text names what it waits for. */
	RF_GUARD_DEVICES_WORK, /* A device has answered RF_GUARD_PROBE. */
};

struct rf_guard_reply {
	enum rf_guard_packet kind;
	uint32_t error; /* 0, or EBUSY, EREMOTEIO or ENOTSUP for a failed step. */
	uint32_t pid;   /* The guard in a greeting, and a process of the job after EBUSY. */
	char text[RF_CTL_TEXT_BYTES];
};

/* ---- guard_process.c ---- */

/* Return the address of a session's guard, which is valid while `directory` is open. */
struct sockaddr_un rf_guard_get_address(int directory, uint64_t session);
/* Fork a guard for each identity that arrives on the socket. */
void rf_guard_serve_forks(void *unused, int socket);

/* ---- guard_connect.c ---- */

/* Start the helper that forks the guards, unless it runs. Returns 0 or -errno. */
int rf_guard_ensure_forker(struct rf_helper *forker);
/*
 * Return a nonblocking connection to a guard, or -errno. If there is no guard,
 * the helper `forker` starts one, and *is_new is set. The function does not block.
 */
int rf_guard_connect(struct rf_helper *forker, const struct rf_guard_identity *identity,
		     bool *is_new);

/* ---- guard_job.c ---- */

struct rf_guard_job {
	int directory; /* SOCKET.guards, in which the link `record` identifies the group. */
	char record[NAME_MAX + 1], group_name[NAME_MAX + 1];
	int fd; /* The control group, or -1. */
	struct rf_tree tree;
	uint64_t kill_ns; /* The time at which SIGKILL follows a SIGTERM; 0 = none was sent. */
};

/* Describe the job of a pool's session, which may not exist yet. */
void rf_guard_job_init(struct rf_guard_job *job, int directory, uint64_t session);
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
/* Kill the jobs of a volume that have lost their supervisor, or all of them. */
void rf_guard_jobs_kill(int directory, const char *volume, bool spares_supervised);
/* Return false if no job of a volume has a process. Otherwise describe one in `text`. */
bool rf_guard_jobs_find(int directory, const char *volume, char text[RF_CTL_TEXT_BYTES]);

/* ---- guard_epoch.c ---- */

struct rf_guard_epoch {
	const char *volume;
	int directory; /* SOCKET.guards. */
	int reports;   /* A pipe that carries each struct rf_guard_reply to the first thread. */
	uint64_t epoch; /* The epoch that the following members belong to; 0 = none. */
	struct rf_write_watch watch;
	struct rf_unit_stop units;
	long long reported_ms;    /* The time of the last RF_GUARD_PROGRESS. */
	_Atomic uint64_t kill_ns; /* The first thread writes this member. */
	_Atomic bool is_probing;  /* A third thread runs, and owns `probe`. */
	bool has_thaw;
	int thaw[2]; /* A pipe whose writers are the processes of the last repeated thaw. */
	struct rf_guard_epoch_request probe;
};

/* Perform the steps of a request that can block. */
void rf_guard_epoch_serve(struct rf_guard_epoch *epoch,
			  const struct rf_guard_epoch_request *request,
			  struct rf_guard_reply *reply);
/* Begin to thaw the filesystems on the volume, unless the last such thaw still runs. */
void rf_guard_epoch_thaw(struct rf_guard_epoch *epoch,
			 const struct rf_guard_epoch_request *request);
/* Begin a probe, unless the last one still waits for a device. */
void rf_guard_epoch_probe(struct rf_guard_epoch *epoch,
			  const struct rf_guard_epoch_request *request);

/* ---- guard_luns.c ---- */

struct rf_guard_luns {
	/* Each guard of the pool extends this file by a byte when it receives a write error. */
	int error_log;
	off_t logged_errors; /* The size of that file at the last check; -1 = not watched yet.
			      */
	struct rf_write_watch watch;
	struct rf_stack_scan scan;
	bool has_scan; /* `scan` is complete, and belongs to the last grant. */
	struct rf_job_users users;
	bool has_marks;
	uint64_t stall_mark[RF_DEVICES_MAX]; /* See rf_lun_get_stall_mark(). */
	char write_error[RF_CTL_TEXT_BYTES]; /* Awaits RF_GUARD_ERROR_SEEN; "" = none. */
};

/* Perform the steps that concern the LUNs, and store any error in `reply`. */
void rf_guard_luns_serve(struct rf_guard_luns *luns, const struct rf_guard_request *request,
			 struct rf_guard_reply *reply);
/* Return true if the request has a LUN with this path. */
bool rf_guard_request_lists(const struct rf_guard_request *request, const char *path);

#endif
