/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-lock-client SOCKET POOL: use one session of libringfence for tests and benchmarks.
 *
 * The program reads commands from standard input. It answers each with one line, which ends
 * with "ok" or with the name of an errno. MODE is the number of a mode, and 0 unlocks.
 *
 *   set NAME MODE [FLAGS]           Lock, convert or unlock.
 *   try NAME MS                     Wait at most MS for an exclusive lock.
 *   many PREFIX MODE FLAGS COUNT    Do the same for COUNT names.
 *   holders NAME [FLAGS]            Print NODE:MODE for each holder. For "*", print the count.
 *   pools                           Describe the pools.
 *   await-loss                      Wait until the session has lost its locks.
 *   fork FILE                       Print the ID of a child, which creates FILE after a loss.
 *   isolation MS                    Set the isolation timeout of the session.
 *   contend DIRECTORY               Lock and unlock in threads until DIRECTORY/stop exists.
 *   time NAME                       Print the median microseconds of a lock and an unlock.
 *   compete FILE MS COUNT           Wait for the lock FILE and hold it for MS, COUNT times.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "ringfence/ringfence.h"
#include "tools/libringfence/client.h"

#define THREADS 4
#define SAMPLES 201

static const char *socket_path, *pool;
static struct ringfence_pool *session;

static int set_mode_within(const char *name, unsigned mode, unsigned flags, int timeout_ms)
{
	struct ringfence_failure failure;
	int rc = mode ? ringfence_lock(session, name, mode, flags, timeout_ms, &failure)
		      : ringfence_unlock(session, name, timeout_ms, &failure);

	if (rc)
		warnx("%s", failure.text);
	if (rc && failure.holder.node)
		printf("%u:%u ", failure.holder.node, failure.holder.mode);
	return rc;
}

static int set_mode(const char *name, unsigned mode, unsigned flags)
{
	return set_mode_within(name, mode, flags, -1);
}

static int set_many(const char *prefix, unsigned mode, unsigned flags, unsigned count)
{
	int rc = 0;

	for (unsigned i = 0; i < count && !rc; i++) {
		char name[80];

		snprintf(name, sizeof(name), "%.32s-%032u", prefix, i);
		rc = set_mode(name, mode, flags);
	}
	return rc;
}

static int print_holders(const char *name, unsigned flags)
{
	struct ringfence_holder *h;
	int count = ringfence_pool_holders(socket_path, pool, name, flags, &h, NULL);

	if (count < 0)
		return count;
	if (!name)
		printf("%d ", count);
	for (int i = 0; name && i < count; i++)
		printf("%u:%u%s ", h[i].node, h[i].mode,
		       h[i].flags & RINGFENCE_LOCK_ORPHAN ? ":orphan" : "");
	free(h);
	return 0;
}

static int print_pools(void)
{
	struct ringfence_pool_info *p;
	int count = ringfence_pool_list(socket_path, &p, NULL);

	for (int i = 0; i < count; i++)
		printf("%s %s node=%u/%u hosts=%u current=%d ", p[i].name, p[i].fence,
		       p[i].node, p[i].nodes, p[i].hosts,
		       p[i].epoch == ringfence_pool_epoch(session));
	ringfence_pool_list_free(p, count);
	return count < 0 ? count : 0;
}

static int await_loss(void)
{
	struct pollfd fd = {.fd = ringfence_pool_fd(session), .events = POLLIN};

	do
		poll(&fd, 1, -1);
	while (ringfence_pool_check(session, NULL));
	return 0;
}

static int fork_watcher(const char *path)
{
	const pid_t pid = fork();

	if (!pid)
		_exit(await_loss() || creat(path, 0600) < 0);
	printf("%d ", (int)pid);
	return pid < 0 ? -errno : 0;
}

/* A directory with the lock's name exists while the lock is held, which reveals two holders. */
static void *contend_for_lock(void *name)
{
	do {
		if (set_mode(name, RINGFENCE_EXCLUSIVE, RINGFENCE_LOCK_WAIT))
			exit(1);
		if (mkdir(name, 0700))
			err(1, "two holders of %s", (char *)name);
		/* Hold the lock for one more request, during which the daemon may be killed. */
		if (set_mode(name, RINGFENCE_EXCLUSIVE, 0) || rmdir(name) ||
		    set_mode(name, 0, 0))
			exit(1);
	} while (access("stop", F_OK));
	return NULL;
}

static int contend(const char *directory)
{
	static char names[THREADS][3] = {"t0", "t1", "t2", "t3"};
	pthread_t thread[THREADS];

	if (chdir(directory))
		return -errno;
	for (int i = 0; i < THREADS; i++)
		if (pthread_create(&thread[i], NULL, contend_for_lock, names[i]))
			errx(1, "pthread_create failed");
	for (int i = 0; i < THREADS; i++)
		pthread_join(thread[i], NULL);
	return 0;
}

static int compare_times(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

static int print_times(const char *name)
{
	int us[2][SAMPLES];

	for (int i = 0; i < 2 * SAMPLES; i++) {
		uint64_t start_ns = rf_ctl_now_ns();
		int rc = set_mode(name, i % 2 ? 0 : RINGFENCE_EXCLUSIVE, 0);

		if (rc)
			return rc;
		us[i % 2][i / 2] = (int)((rf_ctl_now_ns() - start_ns) / 1000);
	}
	for (int i = 0; i < 2; i++) {
		qsort(us[i], SAMPLES, sizeof(int), compare_times);
		printf("%d ", us[i][SAMPLES / 2]);
	}
	return 0;
}

/*
 * Prints the longest wait in milliseconds, and the median microseconds from the return of an
 * unlock to the next grant. The file holds the time of the last unlock, and is read at the end
 * of the next hold.
 */
static int compete(const char *path, unsigned hold_ms, unsigned count)
{
	int us[SAMPLES], fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	uint64_t longest_ns = 0;

	if (fd < 0 || !count || count > SAMPLES)
		errx(1, "%s: Invalid file or count.", path);
	for (unsigned i = 0; i < count; i++) {
		uint64_t start_ns = rf_ctl_now_ns(), granted_ns, released_ns;

		if (set_mode(path, RINGFENCE_EXCLUSIVE, RINGFENCE_LOCK_WAIT))
			exit(1);
		released_ns = granted_ns = rf_ctl_now_ns();
		if (granted_ns - start_ns > longest_ns)
			longest_ns = granted_ns - start_ns;
		usleep(hold_ms * 1000);
		if (pread(fd, &released_ns, sizeof(released_ns), 0) < 0 || set_mode(path, 0, 0))
			exit(1);
		us[i] = (int)((int64_t)(granted_ns - released_ns) / 1000);
		released_ns = rf_ctl_now_ns();
		if (pwrite(fd, &released_ns, sizeof(released_ns), 0) < 0)
			err(1, "%s", path);
	}
	qsort(us, count, sizeof(int), compare_times);
	printf("%d %d ", (int)(longest_ns / 1000000), us[count / 2]);
	return close(fd);
}

static int run_line(const char *line)
{
	char verb[16] = "", name[1024] = "";
	unsigned arg[3] = {0};

	sscanf(line, "%15s %1023s %u %u %u", verb, name, &arg[0], &arg[1], &arg[2]);
	if (!strcmp(verb, "set"))
		return set_mode(name, arg[0], arg[1]);
	if (!strcmp(verb, "try"))
		return set_mode_within(name, RINGFENCE_EXCLUSIVE, RINGFENCE_LOCK_WAIT,
				       (int)arg[0]);
	if (!strcmp(verb, "fork"))
		return fork_watcher(name);
	if (!strcmp(verb, "many"))
		return set_many(name, arg[0], arg[1], arg[2]);
	if (!strcmp(verb, "holders"))
		return print_holders(strcmp(name, "*") ? name : NULL, arg[0]);
	if (!strcmp(verb, "pools"))
		return print_pools();
	if (!strcmp(verb, "await-loss"))
		return await_loss();
	if (!strcmp(verb, "isolation")) {
		ringfence_pool_set_isolation_timeout(session, atoi(name));
		return 0;
	}
	if (!strcmp(verb, "compete"))
		return compete(name, arg[0], arg[1]);
	if (!strcmp(verb, "contend"))
		return contend(name);
	return strcmp(verb, "time") ? -ENOSYS : print_times(name);
}

int main(int argc, char **argv)
{
	struct ringfence_failure failure;
	char line[1200];

	if (argc != 3)
		errx(64, "Usage: rf-lock-client SOCKET POOL");
	socket_path = argv[1];
	pool = argv[2];
	if (ringfence_pool_open(&session, pool, socket_path, -1, &failure))
		errx(1, "%s", failure.text);
	while (fgets(line, sizeof(line), stdin)) {
		int rc = run_line(line);

		puts(rc ? strerrorname_np(-rc) : "ok");
		fflush(stdout);
	}
	ringfence_pool_close(session);
	return 0;
}
