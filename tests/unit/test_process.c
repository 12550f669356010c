/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the descriptors, signals and process groups with which children start. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/process.h"

#define SHELL(script) ((char *[]){"sh", "-c", script, NULL})

static int await_exit_code(pid_t pid)
{
	int status;

	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return rf_exit_code(status);
}

static void assert_pipe_holds(int ends[2], const char *expected)
{
	char text[32] = "";

	close(ends[1]);
	assert_int_equal(read(ends[0], text, sizeof(text) - 1), strlen(expected));
	assert_string_equal(text, expected);
	close(ends[0]);
}

static void child_has_its_name_and_only_the_listed_descriptors(void **state)
{
	char name[16] = "";
	int ends[2];
	pid_t pid;

	(void)state;
	assert_int_equal(pipe(ends), 0);
	pid = rf_fork(&(struct rf_child){
		.name = "rf-child", .fds = RF_FDS(ends[1]), .closes_other_fds = true});
	if (!pid) {
		prctl(PR_GET_NAME, name);
		for (int fd = 1; fd <= ends[1]; fd++)
			if (fcntl(fd, F_GETFD) >= 0)
				_exit(1);
		_exit(write(0, name, strlen(name)) < 0);
	}
	assert_int_equal(await_exit_code(pid), 0);
	assert_pipe_holds(ends, "rf-child");
}

static void descriptor_with_the_right_number_survives_exec(void **state)
{
	int ends[2];
	pid_t pid;

	(void)state;
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	fcntl(STDERR_FILENO, F_SETFD, FD_CLOEXEC);
	pid = rf_fork(&(struct rf_child){.fds = RF_FDS(RF_INHERIT, ends[1], STDERR_FILENO)});
	if (!pid) {
		rf_exec("sh", SHELL("test -e /proc/self/fd/2 && echo open"));
		_exit(1);
	}
	fcntl(STDERR_FILENO, F_SETFD, 0);
	assert_int_equal(await_exit_code(pid), 0);
	assert_pipe_holds(ends, "open\n");
}

static void child_with_an_invalid_descriptor_does_not_run(void **state)
{
	const pid_t pid = rf_fork(&(struct rf_child){.fds = RF_STREAMS_AND(999)});

	(void)state;
	if (!pid)
		_exit(0);
	assert_int_equal(await_exit_code(pid), RF_CHILD_SETUP_FAILED);
}

/* The parent may exit before or after the child has requested the signal. */
static void child_ends_with_its_parent(void **state)
{
	(void)state;
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	for (unsigned delay_us = 0; delay_us < 5000; delay_us += 500) {
		const pid_t parent = rf_fork(NULL);
		int status;

		if (!parent) {
			if (!rf_fork(&(struct rf_child){.death_signal = SIGKILL}))
				sleep(60);
			else if (delay_us)
				usleep(delay_us);
			_exit(0);
		}
		assert_int_equal(await_exit_code(parent), 0);
		assert_true(wait(&status) > 0);
		if (rf_exit_code(status) != RF_CHILD_SETUP_FAILED)
			assert_int_equal(rf_exit_code(status), 128 + SIGKILL);
	}
}

static void program_gets_its_descriptor_and_no_blocked_signal(void **state)
{
	sigset_t all, before;
	int ends[2];
	pid_t pid;

	(void)state;
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &before);
	assert_int_equal(rf_spawn(SHELL("echo started >&3; kill -USR1 $$"), ends[1], &pid), 0);
	sigprocmask(SIG_SETMASK, &before, NULL);
	assert_int_equal(getpgid(pid), getpgrp());
	assert_int_equal(await_exit_code(pid), 128 + SIGUSR1);
	assert_pipe_holds(ends, "started\n");
}

static void program_can_lead_a_group(void **state)
{
	pid_t pid;

	(void)state;
	assert_int_equal(rf_spawn_group(SHELL("exit 7"), &pid), 0);
	assert_int_equal(getpgid(pid), pid);
	assert_int_equal(await_exit_code(pid), 7);
	assert_int_equal(rf_spawn_group((char *[]){"/nonexistent", NULL}, &pid), -ENOENT);
}

/* clone3() refuses a directory that is no cgroup, as it does under a seccomp filter. */
static void child_enters_its_cgroup_without_clone3(void **state)
{
	char directory[] = "/tmp/rf-cgroup-XXXXXX", path[64], text[4] = "";
	pid_t pid;
	int fd;

	(void)state;
	assert_non_null(mkdtemp(directory));
	snprintf(path, sizeof(path), "%s/cgroup.procs", directory);
	fd = open(path, O_RDONLY | O_CREAT, 0600);
	pid = rf_fork(&(struct rf_child){.cgroup = directory});
	if (!pid)
		_exit(0);
	assert_int_equal(await_exit_code(pid), 0);
	assert_int_equal(read(fd, text, sizeof(text) - 1), 1);
	assert_string_equal(text, "0");
	close(fd);
	unlink(path);
	rmdir(directory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(child_has_its_name_and_only_the_listed_descriptors),
		cmocka_unit_test(descriptor_with_the_right_number_survives_exec),
		cmocka_unit_test(child_with_an_invalid_descriptor_does_not_run),
		cmocka_unit_test(child_enters_its_cgroup_without_clone3),
		cmocka_unit_test(child_ends_with_its_parent),
		cmocka_unit_test(program_gets_its_descriptor_and_no_blocked_signal),
		cmocka_unit_test(program_can_lead_a_group),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
