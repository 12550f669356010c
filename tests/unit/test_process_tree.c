/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which processes belong to a process tree, and the cost of finding them. */
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/process_tree.h"

#define NEIGHBOURS 100

static const struct rf_tree no_cgroup;
static pid_t neighbour[NEIGHBOURS];

static pid_t sleeper(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		for (;;)
			pause();
	}
	return pid;
}

static int begin(void **state)
{
	(void)state;
	for (int i = 0; i < NEIGHBOURS; i++)
		neighbour[i] = sleeper();
	return 0;
}

static int end(void **state)
{
	(void)state;
	for (int i = 0; i < NEIGHBOURS; i++) {
		kill(neighbour[i], SIGKILL);
		waitpid(neighbour[i], NULL, 0);
	}
	return 0;
}

/* Read calls of this process so far; -1: the kernel does not count them. */
static long reads(void)
{
	char line[64];
	long n = -1;
	FILE *f = fopen("/proc/self/io", "re");

	while (f && fgets(line, sizeof(line), f))
		if (sscanf(line, "syscr: %ld", &n) == 1)
			break;
	if (f)
		fclose(f);
	return n;
}

static void *thread(void *pipe_end)
{
	if (fork() == 0) {
		setsid();
		(void)!write(*(int *)pipe_end, "", 1);
	}
	for (;;) /* the thread, too: it keeps its child */
		pause();
	return NULL;
}

/* A root whose second thread started somebody who left group and session. */
static pid_t tree_with_threads(void)
{
	pthread_t one;
	int ends[2];
	pid_t root;
	char up;

	assert_int_equal(pipe(ends), 0);
	root = fork();
	if (root == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		prctl(PR_SET_CHILD_SUBREAPER, 1);
		pthread_create(&one, NULL, thread, &ends[1]);
		while (wait(NULL) < 0) /* until it has one */
			usleep(1000);
		_exit(7);
	}
	assert_int_equal(read(ends[0], &up, 1), 1);
	close(ends[0]);
	close(ends[1]);
	return root;
}

static void finds_exactly_the_descendants(void **state)
{
	pid_t root = tree_with_threads();
	int status;

	(void)state;
	rf_tree_signal(&no_cgroup, root, 0, SIGKILL);
	assert_int_equal(waitpid(root, &status, 0), root);
	assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 7); /* its child is dead */
	for (int i = 0; i < NEIGHBOURS; i++)
		assert_int_equal(waitpid(neighbour[i], NULL, WNOHANG), 0);
}

static void costs_nothing_for_the_others_on_the_host(void **state)
{
	pid_t root = tree_with_threads();
	long before = reads(), after;

	(void)state;
	rf_tree_signal(&no_cgroup, root, 0, SIGKILL);
	after = reads();
	waitpid(root, NULL, 0);
	if (before < 0)
		skip();
	assert_in_range(after - before, 1, NEIGHBOURS / 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_exactly_the_descendants),
		cmocka_unit_test(costs_nothing_for_the_others_on_the_host),
	};

	return cmocka_run_group_tests(tests, begin, end);
}
