/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds what the command of `ringfence lock` has left on the LUNs of a pool (rule
 * LOCK_LEFTOVER). Holders of other locks use the same LUNs, and the kernel does not record
 * which process has created a mount or a loop device. A user therefore counts if it is newer
 * than the job and is not known to belong to another holder.
 */
#ifndef RF_DAEMON_GUARD_JOB_USERS_H
#define RF_DAEMON_GUARD_JOB_USERS_H

#include "daemon/lib/cache/users.h"

/* Describes a program of this host that has a session of the pool or waits for a lock. */
struct rf_other_holder {
	uint64_t job;        /* The session that names its control group; 0 = it has none. */
	uint32_t pid;        /* 0 = the process is not visible. */
	uint32_t is_working; /* It still runs, and holds a lock under which it may mount. */
};

struct rf_other_holders {
	const struct rf_other_holder *holder;
	uint32_t count;
};

/* The next two functions are in holders.c. */

/*
 * Returns true if a process is in the job of a holder, or is the holder or its descendant. With
 * `includes_callers`, an ancestor of the holder counts too.
 */
bool rf_holders_own_process(struct rf_other_holders holders, pid_t pid, bool includes_callers);
/*
 * Returns true if a holder has an open file or its working directory on the user's device, or
 * has that device open if it is a loop device.
 */
bool rf_holders_use_device(struct rf_other_holders holders, const struct rf_user_id *user);
/* Reads the parent and the start time in clock ticks. Returns false if the process is gone. */
bool rf_process_read_origin(pid_t pid, pid_t *parent, uint64_t *start_ticks);

struct rf_user_ids {
	struct rf_user_id *id;
	size_t count;
};

struct rf_job_users {
	int directory;   /* SOCKET.guards, in which the file `record` keeps the next members. */
	char record[32]; /* It outlasts the guard, because the next one must not start afresh.
			  */
	struct rf_job_start {
		uint64_t boot_ns;  /* 0 = unknown, so that every user is new. */
		uint64_t last_pid; /* The last process ID that was assigned; 0 = unknown. */
		uint64_t mount_namespace; /* The inode of the caller's; 0 = unknown. */
	} start;
	struct rf_user_ids older; /* The users that existed then, except for processes. */
	/* The users that the last check has found, if they all may belong to other holders. */
	struct rf_user_ids doubtful;
	struct rf_user_ids certain; /* The users that a check has found to be the job's. */
};

struct rf_job_search {
	const char *devices; /* An argz(3) vector of the LUNs. */
	size_t devices_bytes;
	const struct rf_loop_devices *loops;
	pid_t caller;         /* The process of `ringfence lock`, or 0. */
	bool skips_lvs;       /* Each logical volume has a lock of its own. */
	bool is_unsupervised; /* A descendant of the command may still run. */
	bool knows_holders;
	struct rf_other_holders holders;
};

enum rf_job_leftover : int {
	RF_LEFTOVER_NONE,
	RF_LEFTOVER_NEEDS_HOLDERS, /* Repeat the check with the list of holders. */
	RF_LEFTOVER_DOUBTFUL,      /* The user may belong to another holder. */
	RF_LEFTOVER_FOUND,
};

void rf_job_users_init(struct rf_job_users *users, int directory, uint64_t session);
/* Records the present users, before the command starts. */
void rf_job_users_begin(struct rf_job_users *users, const struct rf_job_search *search);
/* Stores the description of a leftover in `text`. A failed search counts as one. */
[[nodiscard]] enum rf_job_leftover rf_job_users_check(struct rf_job_users *users,
						      const struct rf_job_search *search,
						      char text[RF_USER_TEXT_BYTES]);
/* Deletes the record when the session has ended. */
void rf_job_users_end(const struct rf_job_users *users);

#endif
