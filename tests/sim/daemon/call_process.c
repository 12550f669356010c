/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Simulates the daemon's library calls for clocks, processes, memory and process attributes. */
#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "calls.h"
#include "entry.h"

CALL(int, clock_gettime, clockid_t clock, struct timespec *t)
{
	uint64_t ns = clock == CLOCK_REALTIME
			      ? UNIX_START_NS + test_env->now + (uint64_t)running->wall_ns
			      : host_clock(test_env, running->host);

	t->tv_sec = (time_t)(ns / SECOND_NS);
	t->tv_nsec = (long)(ns % SECOND_NS);
	return 0;
}

CALL(int, nanosleep, const struct timespec *t, struct timespec *left)
{
	(void)left;
	process_sleep(running, (uint64_t)t->tv_sec * SECOND_NS + (uint64_t)t->tv_nsec);
	return 0;
}

CALL(int, poll, struct pollfd *fds, nfds_t count, int ms)
{
	if (ms > 0)
		process_sleep(running, (uint64_t)ms * RF_MS_NS);
	return poll(fds, count, 0);
}

/*
 * Only daemon/hooks/client.c reaches this fork(), because entry.c replaces rf_helper_start().
 */
CALL(pid_t, fork, void)
{
	return child_create(running, CHILD_RUNNER, running->pair[1], 0);
}

CALL(int, posix_spawn_file_actions_adddup2, posix_spawn_file_actions_t *actions, int from,
     int to)
{
	(void)actions;
	if (to != RF_FENCE_FD)
		abort();
	running->spawned = from;
	return 0;
}

static uint32_t volume_of(char *const *argv)
{
	for (; *argv; argv++)
		if (!strncmp(*argv, "volume=", 7))
			return (uint32_t)atoi(*argv + 7);
	return 0; /* An advisory fencer gets no volume argument. */
}

CALL(int, posix_spawnp, pid_t *pid, const char *program,
     const posix_spawn_file_actions_t *actions, const posix_spawnattr_t *attributes,
     char *const *argv, char *const *environment)
{
	(void)actions;
	(void)attributes;
	(void)environment;
	if (strcmp(program, "ringfence-fencer") != 0)
		return ENOENT;
	*pid = child_create(running, CHILD_FENCER, running->spawned, volume_of(argv));
	return 0;
}

CALL(bool, rf_kernel_lacks_syscall, char *err, size_t err_bytes)
{
	(void)err;
	(void)err_bytes;
	return false;
}

CALL(int, pidfd_open, pid_t pid, unsigned flags)
{
	int fd = dup(child_of(running, pid) ? child_of(running, pid)->fd : -1);

	(void)flags;
	descriptor_register(running, fd, KIND_OTHER);
	return fd;
}

CALL(int, pidfd_send_signal, int fd, int signal, siginfo_t *info, unsigned flags)
{
	(void)fd;
	(void)signal;
	(void)info;
	(void)flags;
	return 0;
}

CALL(int, kill, pid_t pid, int signal)
{
	struct child *c = child_of(running, pid);

	if (!c) {
		errno = ESRCH;
		return -1;
	}
	if (signal)
		child_exit(c);
	return 0;
}

CALL(pid_t, waitpid, pid_t pid, int *status, int flags)
{
	struct child *c;

	if (status)
		*status = 0;
	while ((c = child_of(running, pid)) && c->fd >= 0) {
		if (flags & WNOHANG)
			return 0;
		process_sleep(running, RF_MS_NS);
	}
	if (!c) {
		errno = ECHILD;
		return -1;
	}
	c->kind = CHILD_NONE;
	return pid;
}

/* Allocations are tracked so that they can be freed when the simulated process exits. */

struct block {
	void *at;
	size_t bytes;
	struct machine *owner;
	bool mapped, helper;
};

static struct block *blocks;
static size_t block_count, block_capacity;

static void *block_new(void *at, size_t bytes, bool mapped)
{
	if (!at)
		return NULL;
	if (block_count == block_capacity) {
		block_capacity = block_capacity ? 2 * block_capacity : 256;
		blocks = realloc(blocks, block_capacity * sizeof(*blocks));
		if (!blocks)
			abort();
	}
	blocks[block_count++] =
		(struct block){at, bytes, running, mapped, running->running_helper};
	running->memory += running->running_helper ? 0 : bytes;
	return at;
}

/* Removes a block from the list. Blocks that the C library allocated are not in the list. */
static void block_forget(const void *at)
{
	for (size_t i = block_count; i-- > 0;) {
		if (blocks[i].at != at)
			continue;
		blocks[i].owner->memory -= blocks[i].helper ? 0 : blocks[i].bytes;
		blocks[i] = blocks[--block_count];
		return;
	}
}

void memory_free(struct machine *m, bool helper)
{
	for (size_t i = block_count; i-- > 0;) {
		if (blocks[i].owner != m || (helper && !blocks[i].helper))
			continue;
		if (blocks[i].mapped)
			munmap(blocks[i].at, blocks[i].bytes);
		else
			free(blocks[i].at);
		blocks[i] = blocks[--block_count];
	}
	m->memory = helper ? m->memory : 0;
}

CALL(void *, malloc, size_t bytes)
{
	return block_new(malloc(bytes), bytes, false);
}

CALL(void *, calloc, size_t count, size_t bytes)
{
	return block_new(calloc(count, bytes), count * bytes, false);
}

CALL(void *, aligned_alloc, size_t alignment, size_t bytes)
{
	return block_new(aligned_alloc(alignment, bytes), bytes, false);
}

CALL(void *, realloc, void *at, size_t bytes)
{
	block_forget(at);
	return block_new(realloc(at, bytes), bytes, false);
}

CALL(void, free, void *at)
{
	block_forget(at);
	free(at);
}

CALL(void *, mmap, void *at, size_t bytes, int protection, int flags, int fd, off_t offset)
{
	void *got = mmap(at, bytes, protection, flags, fd, offset);

	return got == MAP_FAILED ? got : block_new(got, bytes, true);
}

CALL(int, munmap, void *at, size_t bytes)
{
	block_forget(at);
	return munmap(at, bytes);
}

CALL(pid_t, getpid, void)
{
	return 1000 * (pid_t)(running->host->index + 1);
}

CALL(char *, getenv, const char *name)
{
	static char socket[] = "/run/notify", period[] = "20000000";

	if (!strcmp(name, "NOTIFY_SOCKET") && running->notify)
		return socket;
	return !strcmp(name, "WATCHDOG_USEC") ? period : NULL;
}

CALL(int, unsetenv, const char *name)
{
	if (!strcmp(name, "NOTIFY_SOCKET"))
		running->notify = false;
	return 0;
}

CALL(int, gethostname, char *name, size_t bytes)
{
	snprintf(name, bytes, "host%u", running->host->index + 1);
	return 0;
}

CALL(struct group *, getgrnam, const char *name)
{
	(void)name;
	return NULL;
}

CALL(struct passwd *, getpwnam, const char *name)
{
	(void)name;
	return NULL;
}

CALL(ssize_t, getrandom, void *data, size_t bytes, unsigned flags)
{
	uint8_t *at = data;

	(void)flags;
	for (size_t i = 0; i < bytes; i++)
		at[i] = (uint8_t)(rng_next(&test_env->rng) >> 24);
	return (ssize_t)bytes;
}

CALL(int, mlockall, int flags)
{
	(void)flags;
	return 0;
}

CALL(int, sched_setscheduler, pid_t pid, int policy, const struct sched_param *p)
{
	(void)pid;
	(void)policy;
	(void)p;
	return 0;
}

/* The I/O class has no effect on the simulated disks. */
CALL(long, syscall, long number, ...)
{
	if (number != SYS_ioprio_get && number != SYS_ioprio_set)
		days_unsimulated("syscall");
	return 0;
}

CALL(int, getrlimit, __rlimit_resource_t what, struct rlimit *limit)
{
	(void)what;
	*limit = (struct rlimit){RLIM_INFINITY, RLIM_INFINITY};
	return 0;
}

CALL(int, setrlimit, __rlimit_resource_t what, const struct rlimit *limit)
{
	(void)what;
	(void)limit;
	return 0;
}

CALL(int, prctl, int option, ...)
{
	(void)option;
	return 0;
}

CALL(int, sigprocmask, int how, const sigset_t *set, sigset_t *was)
{
	(void)how;
	(void)set;
	(void)was;
	return 0;
}

CALL(sighandler_t, signal, int number, sighandler_t handler)
{
	(void)number;
	(void)handler;
	return SIG_DFL;
}

CALL(void, exit, int code)
{
	running->code = code;
	process_exit(running, "exit(%d)", code);
}

CALL(void, _exit, int code)
{
	process_exit(running, "_exit(%d)", code);
}

CALL(void, abort, void)
{
	process_exit(running, "abort()");
}
