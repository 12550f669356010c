/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the hook runner with real scripts, including scripts that refuse to exit. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "hooks_support.h"

/* ---- order, arguments, environment ---- */

static void runs_in_order_with_full_environment(void **state)
{
	char sub[128];

	(void)state;
	snprintf(sub, sizeof(sub), "%s/v0", hooks_dir);
	assert_int_equal(mkdir(sub, 0755), 0);
	write_hook_script("20-second", 0755, "echo second");
	write_hook_script("10-first", 0755,
			  "echo \"args $*\"; env | grep RINGFENCE_ | sort; echo to-stderr >&2");
	write_hook_script("30-not-executable", 0644, "echo never");
	write_hook_script("40-backup~", 0755, "echo never");
	write_hook_script("v0/10-own", 0755, "echo own; pwd");
	start_hook_runner();
	run_hook(0, 2, "promote", 7);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_string_equal(test_env.text,
			    "line promote v0: args promote v0 leader 7\n"
			    "line promote v0: RINGFENCE_CLUSTER=prod\n"
			    "line promote v0: RINGFENCE_DEADLINE_MS=10000\n"
			    "line promote v0: RINGFENCE_DESC=node 2 leads\n"
			    "line promote v0: RINGFENCE_DEVICE=/dev/mapper/v\n"
			    "line promote v0: RINGFENCE_EPOCH=7\n"
			    "line promote v0: RINGFENCE_EVENT=promote\n"
			    "line promote v0: RINGFENCE_HOOK_API=1\n"
			    "line promote v0: RINGFENCE_LEADER=2\n"
			    "line promote v0: RINGFENCE_LEADS=1\n"
			    "line promote v0: RINGFENCE_LEASE_FD=3\n"
			    "line promote v0: RINGFENCE_NODE=hostb\n"
			    "line promote v0: RINGFENCE_NODE_ID=2\n"
			    "line promote v0: RINGFENCE_PREV_EPOCH=6\n"
			    "line promote v0: RINGFENCE_PREV_LEADER=1\n"
			    "line promote v0: RINGFENCE_PREV_ROLE=reconciling\n"
			    "line promote v0: RINGFENCE_REASON=silence\n"
			    "line promote v0: RINGFENCE_ROLE=leader\n"
			    "line promote v0: RINGFENCE_SEQUENCE=17\n"
			    "line promote v0: RINGFENCE_STATE_FILE=/proc/self/fd/20\n"
			    "line promote v0: RINGFENCE_TIMESTAMP=2023-11-14T22:13:20Z\n"
			    "line promote v0: RINGFENCE_UNIX_TIME=1700000000\n"
			    "line promote v0: RINGFENCE_VOLUME=v0\n"
			    "line promote v0: RINGFENCE_WORK_FILE=/proc/self/fd/21\n"
			    "line promote v0: to-stderr\n"
			    "line promote v0: second\n"
			    "line promote v0: own\n"
			    "line promote v0: /\n"
			    "done 2 7 0\n");
}

static void no_directory_is_no_hook(void **state)
{
	(void)state;
	rmdir(hooks_dir);
	start_hook_runner();
	run_hook(0, 1, "reconcile", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_string_equal(test_env.text, "done 1 1 0\n");
}

/* What says itself which events it is for is not started for the others. */
static void runs_a_script_for_its_events(void **state)
{
	(void)state;
	write_hook_script("10-typo", 0755, "# ringfence-events: promot\necho typo $1");
	write_hook_script("20-some", 0755, "# ringfence-events: promote lost\necho some $1");
	start_hook_runner();
	run_hook(0, 3, "demote", 1);
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 2, NULL);
	assert_string_equal(test_env.text, "line demote v0: typo demote\n"
					   "done 3 1 0\n"
					   "line promote v0: typo promote\n"
					   "line promote v0: some promote\n"
					   "done 2 1 0\n");
	test_env.text[0] = 0;
	write_hook_script("10-typo", 0644, "exit 1");
	run_hook(0, 3, "demote", 2);
	wait_for_hooks(&test_env.done, 3, NULL);
	assert_string_equal(test_env.text, "done 3 2 0\n");
	write_hook_script("20-some", 0757, "# ringfence-events: promote\necho never");
	run_hook(0, 3, "demote", 3);
	run_hook(0, 2, "promote", 3);
	wait_for_hooks(&test_env.done, 5, NULL);
	assert_true(output_contains("done 3 3 0\n"));
	assert_true(output_contains("done 2 3 126\n"));
	assert_true(output_contains("20-some is world-writable"));
}

static void skips_script_with_unmet_requirements(void **state)
{
	(void)state;
	write_hook_script("10-lacks", 0755, "# ringfence-needs: /proc/none \r\necho never");
	write_hook_script("20-has", 0755, "# ringfence-needs: /proc\necho has");
	write_hook_script("30-unclear", 0755,
			  "# ringfence-needs: /proc/none or so\necho unclear");
	start_hook_runner();
	run_hook(0, 3, "demote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_string_equal(test_env.text,
			    "line demote v0: has\nline demote v0: unclear\ndone 3 1 0\n");
}

static void reports_the_first_failure(void **state)
{
	(void)state;
	write_hook_script("10-bad", 0755, "exit 3");
	write_hook_script("20-after", 0755, "echo after; exit 4");
	start_hook_runner();
	run_hook(0, 3, "demote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("done 3 1 3\n"));
	assert_true(output_contains("10-bad exited with status 3"));
	assert_true(output_contains("line demote v0: after"));
	test_env.text[0] = 0;
	run_hook(0, 1, "reconcile", 2); /* refused: what follows is not run */
	wait_for_hooks(&test_env.done, 2, NULL);
	assert_true(output_contains("done 1 2 3\n"));
	assert_false(output_contains("after"));
}

static void serial_per_volume_parallel_over_volumes(void **state)
{
	char fifo[128], body[400];

	(void)state;
	snprintf(fifo, sizeof(fifo), "%s/fifo", dir);
	assert_int_equal(mkfifo(fifo, 0600), 0);
	/* On v0 a promote waits until v1's opens the other end: only in parallel. */
	snprintf(body, sizeof(body),
		 "echo begin; case $1$2 in promotev0) read x <%s;; promotev1) echo >%s;; esac; "
		 "echo "
		 "end",
		 fifo, fifo);
	write_hook_script("10-x", 0755, body);
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	run_hook(0, 3, "demote", 1);
	wait_for_hooks(NULL, 0, "line promote v0: begin\n");
	run_hook(1, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 3, NULL);
	assert_true(strstr(test_env.text, "promote v0: end") <
		    strstr(test_env.text, "demote v0: begin"));
	assert_true(strstr(test_env.text, "done 2 1 0") <
		    strstr(test_env.text, "demote v0: begin"));
}

/* ---- who is obeyed ---- */

static void rejects_scripts_writable_by_others(void **state)
{
	char expect[256];

	(void)state;
	write_hook_script("10-open", 0757, "echo never");
	write_hook_script("20-group", 0775, "echo never");
	write_hook_script("30-good", 0755, "echo good");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	snprintf(expect, sizeof(expect),
		 "refused: %s/10-open is world-writable (mode 0757). Run `chmod o-w` on it\n",
		 hooks_dir);
	assert_true(output_contains(expect));
	snprintf(expect, sizeof(expect),
		 "refused: %s/20-group is group-writable (mode 0775). Run `chmod g-w` on it\n",
		 hooks_dir);
	assert_true(output_contains(expect));
	assert_true(output_contains("line promote v0: good"));
	assert_false(output_contains("never"));
	assert_true(output_contains("done 2 1 126\n"));
}

static void refuses_a_foreign_owner_and_an_open_directory(void **state)
{
	char path[160], expect[256];

	(void)state;
	if (geteuid() != 0)
		skip();
	write_hook_script("10-foreign", 0755, "echo never");
	snprintf(path, sizeof(path), "%s/10-foreign", hooks_dir);
	assert_int_equal(chown(path, 65534, 65534), 0);
	assert_int_equal(rf_hooks_check_permissions(path, err, sizeof(err)), -EPERM);
	snprintf(expect, sizeof(expect), "%s is owned by uid 65534, but must be owned by root",
		 path);
	assert_string_equal(err, expect);
	assert_int_equal(chown(path, 0, 0), 0);
	assert_int_equal(rf_hooks_check_permissions(path, err, sizeof(err)), 0);
	chmod(dir, 0777); /* a directory above it */
	assert_int_equal(rf_hooks_check_permissions(path, err, sizeof(err)), -EPERM);
	snprintf(expect, sizeof(expect),
		 "%s is world-writable (mode 0777). Run `chmod o-w` on it", dir);
	assert_string_equal(err, expect);
	start_hook_runner();
	run_hook(0, 1, "reconcile", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("done 1 1 126\n"));
}

static void runs_as_the_configured_user(void **state)
{
	(void)state;
	if (geteuid() != 0)
		skip();
	snprintf(config.user, sizeof(config.user), "no-such-user-here");
	assert_int_equal(rf_hooks_start(&hooks, &config, &ops, err, sizeof(err)), -EINVAL);
	assert_string_equal(err, "[hooks] user = no-such-user-here: No such user. Create the "
				 "user or correct the configuration.");
	snprintf(config.user, sizeof(config.user), "nobody");
	write_hook_script("10-id", 0755, "id -un; id -u");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("line promote v0: nobody\n"));
	assert_false(output_contains("line promote v0: 0\n"));
}

/* It runs scripts; that makes it nobody whose scripts are obeyed. */
static void rejects_scripts_owned_by_hook_user(void **state)
{
	char path[160];

	(void)state;
	if (geteuid() != 0)
		skip();
	snprintf(config.user, sizeof(config.user), "nobody");
	write_hook_script("10-own", 0755, "echo never");
	snprintf(path, sizeof(path), "%s/10-own", hooks_dir);
	assert_int_equal(chown(path, 65534, 65534), 0);
	start_hook_runner();
	run_hook(0, 2, "reconcile", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("must be owned by root"));
	assert_false(output_contains("never"));
	assert_true(output_contains("done 1 2 126\n") || output_contains("done 2 1 126\n"));
}

/* ---- those that do not end ---- */

static void terminates_script_on_timeout(void **state)
{
	(void)state;
	config.timeout_ms = 50;
	write_hook_script("10-long", 0755,
			  "trap 'echo got TERM; exit 9' TERM; echo begin; while :; do sleep "
			  "0.01; done");
	start_hook_runner();
	run_hook(0, 1, "reconcile", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("warn reconcile v0: Timed out. Sending SIGTERM"));
	assert_true(output_contains("done 1 1 -62\n")); /* -ETIME, whatever it exits with */
}

static pid_t pid_in(const char *marker)
{
	const char *at = strstr(test_env.text, marker);

	assert_non_null(at);
	return (pid_t)atoi(at + strlen(marker));
}

static void cancel_kills_scripts_ignoring_sigterm(void **state)
{
	pid_t stubborn, grandchild;

	(void)state;
	write_hook_script(
		"10-stubborn", 0755,
		"trap '' TERM; (trap '' TERM; while :; do sleep 1; done) & echo grandchild=$!; "
		"echo pid=$$; while :; do sleep 1; done");
	start_hook_runner();
	run_hook(0, 2, "promote", 5);
	wait_for_hooks(NULL, 0, "pid=");
	stubborn = pid_in("pid=");
	grandchild = pid_in("grandchild=");
	run_hook(0, 9, "unstarted", 5); /* waits behind it: cancelled too */
	assert_int_equal(rf_hooks_cancel(hooks, 0, 5), 0);
	write_hook_script("10-stubborn", 0755, "echo calm");
	run_hook(0, 3, "demote", 5); /* asked after the cancel: runs */
	wait_for_hooks(&test_env.quiet, 1, NULL);
	assert_int_equal(kill(stubborn, 0), -1);
	assert_int_equal(kill(grandchild, 0), -1);
	assert_true(output_contains(
		"warn promote v0: The script did not exit after SIGTERM. Sending SIGKILL."));
	assert_true(output_contains("done 2 5 -125\n")); /* -ECANCELED */
	assert_true(output_contains("done 9 5 -125\n"));
	assert_false(output_contains("unstarted"));
	wait_for_hooks(&test_env.done, 3, NULL);
	assert_true(output_contains("quiet 0 5\n"));
	assert_true(strstr(test_env.text, "quiet 0 5") <
		    strstr(test_env.text, "demote v0: calm"));
	assert_true(output_contains("done 3 5 0\n"));
}

static void cancel_finds_detached_processes(void **state)
{
	pid_t away;

	(void)state;
	write_hook_script(
		"10-away", 0755,
		"setsid sh -c 'trap \"\" TERM; setsid sh -c \"trap \\\"\\\" TERM; echo "
		"away=\\$\\$; "
		"exec sleep 1000\" & sleep 0.2' & while :; do sleep 1; done");
	start_hook_runner();
	run_hook(0, 2, "promote", 5);
	wait_for_hooks(NULL, 0, "away=");
	away = pid_in("away=");
	assert_int_equal(rf_hooks_cancel(hooks, 0, 5), 0);
	wait_for_hooks(&test_env.quiet, 1, NULL);
	assert_int_equal(kill(away, 0), -1);
}

/* Without a cgroup, too: this process does not see where they are from here on. */
static void finds_detached_without_cgroup(void **state)
{
	char line[512], at[256], type[16];
	FILE *f;

	if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0 ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		skip();
	do {
		*at = 0;
		f = fopen("/proc/self/mounts", "re");
		while (f && !*at && fgets(line, sizeof(line), f))
			if (sscanf(line, "%*s %255s %15s", at, type) != 2 ||
			    strcmp(type, "cgroup2") != 0)
				*at = 0;
		if (f)
			fclose(f);
	} while (*at && umount2(at, MNT_DETACH) == 0);
	assert_string_equal(at, "");
	cancel_finds_detached_processes(state);
}

/* What it keeps, and a descriptor that says when the lease is lost. */
static void gets_state_work_and_lease(void **state)
{
	(void)state;
	write_hook_script(
		"10-keep", 0755,
		"trap '' TERM\n"
		"echo state=$(cat $RINGFENCE_STATE_FILE) work=$(cat $RINGFENCE_WORK_FILE)\n"
		"echo x 2>/dev/null >$RINGFENCE_STATE_FILE && echo could write\n"
		"test $1 = promote && read -r x <&$RINGFENCE_LEASE_FD; echo "
		"woken");
	start_hook_runner();
	run_hook(0, 1, "reconcile", 5);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("line reconcile v0: state= work=\n"));
	assert_int_equal(rf_hooks_set_state(hooks, 0, "blob", 4, "job\t1", 5), 0);
	assert_int_equal(rf_hooks_set_state(hooks, 1, "other", 5, "", 0), 0);
	run_hook(0, 2, "promote", 5);
	wait_for_hooks(NULL, 0, "state=blob work=job 1");
	assert_false(output_contains("could write"));
	assert_int_equal(rf_hooks_cancel(hooks, 0, 5), 0);
	wait_for_hooks(NULL, 0, "promote v0: woken");
	wait_for_hooks(&test_env.quiet, 1, NULL);
	assert_int_equal(rf_hooks_set_state(hooks, 0, "", RF_HOOKS_STATE_MAX, "x", 1),
			 -EMSGSIZE);
}

static void unreadable_state_is_not_empty(void **state)
{
	(void)state;
	write_hook_script("10-read", 0755,
			  "cat $RINGFENCE_STATE_FILE 2>/dev/null; s=$?\n"
			  "cat $RINGFENCE_WORK_FILE 2>/dev/null; echo state=$s work=$?");
	start_hook_runner();
	assert_int_equal(rf_hooks_set_state(hooks, 0, NULL, 0, "", 0), 0);
	run_hook(0, 1, "reconcile", 5);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("line reconcile v0: state=1 work=1\n"));
	assert_int_equal(rf_hooks_set_state(hooks, 0, "", 0, "", 0), 0);
	run_hook(0, 2, "promote", 5);
	wait_for_hooks(NULL, 0, "promote v0: state=0 work=0");
}

/* Beside the events of a leadership, and not ended with it. */
static void notifications_run_in_parallel(void **state)
{
	struct rf_hooks_call c = {
		.is_notification = true, .event = "leader-change", .volume_name = "v0"};
	char body[256];

	(void)state;
	snprintf(body, sizeof(body),
		 "if test $1 = promote; then while :; do sleep 0.05; done; fi; "
		 "while ! test -e %s/go; do sleep 0.01; done; echo told",
		 dir);
	write_hook_script("10-tell", 0755, body);
	start_hook_runner();
	run_hook(0, 2, "promote", 5);
	assert_int_equal(rf_hooks_run(hooks, &c), 0);
	assert_int_equal(rf_hooks_run(hooks, &c), 0);
	assert_int_equal(rf_hooks_cancel(hooks, 0, 5), 0);
	wait_for_hooks(&test_env.quiet, 1, NULL);
	assert_int_equal(test_env.done, 1); /* the promote */
	snprintf(body, sizeof(body), "%s/go", dir);
	close(open(body, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
	wait_for_hooks(&test_env.done, 3, NULL);
	assert_true(output_contains("line leader-change v0: told\ndone 0 0 0\n"));
}

static void cancel_of_nothing_is_quiet_at_once(void **state)
{
	(void)state;
	start_hook_runner();
	assert_int_equal(rf_hooks_cancel(hooks, 3, 8), 0);
	wait_for_hooks(&test_env.quiet, 1, NULL);
	assert_string_equal(test_env.text, "quiet 3 8\n");
}

static void completes_when_process_group_exits(void **state)
{
	pid_t orphan;

	(void)state;
	config.timeout_ms = 1000; /* the script itself ends in time, on a busy host too */
	write_hook_script("10-forks", 0755,
			  "sleep 1000 >/dev/null 2>&1 & echo orphan=$!; exit 0");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(NULL, 0, "orphan=");
	orphan = pid_in("orphan=");
	assert_int_equal(kill(orphan, 0), 0);
	assert_int_equal(test_env.done, 0);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_int_equal(kill(orphan, 0), -1);
	assert_true(output_contains("warn promote v0: Timed out because background processes"));
	assert_true(output_contains("done 2 1 -62\n"));
}

/* With the line ends of Windows, as a progress bar, in UTF-16. */
static void output_of_all_programs_is_lines(void **state)
{
	(void)state;
	write_hook_script("10-says", 0755,
			  "printf 'one\\r\\n10%%\\r20%%\\rt\\000w\\000o\\000\\n\\000no end'");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_non_null(strstr(test_env.text, "line promote v0: one\nline promote v0: 10%\n"
					      "line promote v0: 20%\nline promote v0: two\n"
					      "line promote v0: no end\n"));
}

static void endless_output_is_rate_limited(void **state)
{
	unsigned lines = 0;

	(void)state;
	config.timeout_ms = 300;
	write_hook_script("10-flood", 0755, "while :; do echo yyyyyyyyyyyyyyyyyyyyyyyy; done");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 1, NULL);
	for (const char *p = test_env.text; (p = strstr(p, "yyyy\n")); p++)
		lines++;
	assert_true(lines >= 100 && lines <= 600);
}

static void nothing_survives_the_daemon(void **state)
{
	pid_t pid;

	(void)state;
	write_hook_script("10-stubborn", 0755,
			  "trap '' TERM; echo pid=$$; while :; do sleep 1; done");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(NULL, 0, "pid=");
	pid = pid_in("pid=");
	assert_int_equal(kill(pid, 0), 0);
	rf_hooks_stop(hooks);
	hooks = NULL;
	assert_int_equal(kill(pid, 0), -1);
}

static pid_t child_of_me(void)
{
	char path[64], name[32];
	pid_t found = 0;
	DIR *d = opendir("/proc");
	struct dirent *e;

	while ((e = readdir(d))) {
		FILE *f;
		int ppid = 0;

		snprintf(path, sizeof(path), "/proc/%.20s/stat", e->d_name);
		f = atoi(e->d_name) ? fopen(path, "r") : NULL;
		if (!f)
			continue;
		if (fscanf(f, "%*d (%30[^)]) %*c %d", name, &ppid) == 2 && ppid == getpid() &&
		    !strcmp(name, "ringfence-hooks"))
			found = atoi(e->d_name);
		fclose(f);
	}
	closedir(d);
	return found;
}

static void a_dead_runner_is_never_quiet(void **state)
{
	pid_t runner, pid;
	uint64_t limit = now_ms() + LIMIT_MS;

	(void)state;
	write_hook_script("10-long", 0755, "echo pid=$$; while :; do sleep 0.1; done");
	start_hook_runner();
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(NULL, 0, "pid=");
	pid = pid_in("pid=");
	runner = child_of_me();
	assert_true(runner > 0);
	kill(runner, SIGKILL);
	wait_for_hooks(&test_env.died, 1, NULL);
	assert_int_equal(test_env.quiet, 0);
	assert_int_equal(test_env.done, 0);
	assert_int_equal(rf_hooks_cancel(hooks, 0, 1), -EPIPE);
	assert_int_equal(
		poll(&(struct pollfd){.fd = rf_hooks_fd(hooks), .events = POLLIN}, 1, 0),
		0);                                   /* said once, and silent then */
	while (kill(pid, 0) == 0 && now_ms() < limit) /* its scripts go with it */
		poll(NULL, 0, 5);
	assert_int_equal(kill(pid, 0), -1);
}

static void a_new_runner_repeats_an_interrupted_event(void **state)
{
	char body[256];
	pid_t pid;

	(void)state;
	snprintf(body, sizeof(body),
		 "mkdir %s/ran 2>/dev/null || exit 0; echo pid=$$; sleep 100", dir);
	write_hook_script("10-once", 0755, body);
	start_hook_runner();
	assert_int_equal(rf_hooks_enable_restart(hooks, 1), 0);
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(NULL, 0, "pid=");
	pid = pid_in("pid=");
	kill(child_of_me(), SIGKILL);
	wait_for_hooks(NULL, 0, "restarted");
	assert_int_equal(kill(pid, 0), -1); /* the two runs do not overlap */
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_true(output_contains("restarted\ndone 2 1 0\n"));
	assert_int_equal(rf_hooks_pending_count(hooks), 0);
	assert_int_equal(test_env.died, 0);
}

static void a_new_runner_demotes_but_does_not_repeat_a_cancelled_event(void **state)
{
	struct pollfd closed = {.events = POLLRDHUP};

	(void)state;
	write_hook_script("10-long", 0755, "echo $1 pid=$$; [ $1 = demote ] || sleep 100");
	start_hook_runner();
	assert_int_equal(rf_hooks_enable_restart(hooks, 1), 0);
	run_hook(0, 2, "promote", 1);
	wait_for_hooks(NULL, 0, "pid=");
	test_env.text[0] = 0;
	kill(child_of_me(), SIGKILL);
	closed.fd = rf_hooks_fd(hooks);
	assert_int_equal(poll(&closed, 1, LIMIT_MS), 1);
	assert_int_equal(rf_hooks_cancel(hooks, 0, 1), 0);
	run_hook(0, 3, "demote", 1);
	wait_for_hooks(&test_env.done, 2, NULL);
	assert_true(
		output_contains("restarted\ndone 2 1 -125\nquiet 0 1\nline demote v0: demote"));
	assert_true(output_contains("done 3 1 0\n"));
	assert_false(output_contains("promote"));
}

static void an_event_that_always_kills_the_runner_fails(void **state)
{
	(void)state;
	write_hook_script("10-long", 0755, "echo running; sleep 100");
	start_hook_runner();
	assert_int_equal(rf_hooks_enable_restart(hooks, 1), 0);
	run_hook(0, 1, "reconcile", 1);
	for (int attempt = 0; attempt < 3; attempt++) {
		wait_for_hooks(NULL, 0, "running");
		test_env.text[0] = 0;
		kill(child_of_me(), SIGKILL);
	}
	wait_for_hooks(&test_env.done, 1, NULL);
	assert_string_equal(test_env.text, "restarted\ndone 1 1 -5\n");
}

/* The daemon dies between a request and its answer: nobody reads what is said. */
static void runner_exits_when_reply_fails(void **state)
{
	uint64_t limit = now_ms() + LIMIT_MS;
	siginfo_t ended = {0};
	pid_t runner = 0;

	(void)state;
	start_hook_runner();
	while (!runner && now_ms() < limit) /* it names itself */
		runner = child_of_me();
	assert_true(runner > 0);
	shutdown(rf_hooks_fd(hooks), SHUT_RD);
	run_hook(0, 2, "promote", 1); /* no script: answered at once */
	while (ended.si_pid == 0 && now_ms() < limit) {
		waitid(P_PID, (id_t)runner, &ended, WEXITED | WNOHANG | WNOWAIT);
		poll(NULL, 0, 5);
	}
	if (ended.si_pid != runner)
		kill(runner, SIGKILL);
	assert_int_equal(ended.si_pid, runner);
}

/* ---- CASES 25: the user's health command ---- */

static void health_reports_pass_and_fail(void **state)
{
	char flag[96];

	(void)state;
	snprintf(flag, sizeof(flag), "%s/good", dir);
	snprintf(config.health_command, sizeof(config.health_command), "test -e %s", flag);
	config.health_interval_ms = 20;
	config.health_timeout_ms = LIMIT_MS;
	start_hook_runner();
	wait_for_hooks(NULL, 0, "health 0");
	close(open(flag, O_CREAT | O_WRONLY, 0600));
	wait_for_hooks(NULL, 0, "health 1");
}

static void hung_health_check_fails(void **state)
{
	(void)state;
	snprintf(config.health_command, sizeof(config.health_command),
		 "trap '' TERM; while :; do sleep 1; done");
	config.health_interval_ms = 20;
	config.health_timeout_ms = 50;
	config.kill_ms = 60000; /* the verdict does not wait for its end */
	start_hook_runner();
	wait_for_hooks(NULL, 0, "health 0");
	assert_false(output_contains("health 1"));
	assert_int_equal(test_env.health, 1);
	kill(child_of_me(), SIGKILL);
}

/* More events at once than files may be open: the last ones wait, and none fails. */
static void low_fd_limit_only_delays_hooks(void **state)
{
	const struct rlimit few = {34, 40}, fewer = {30, 30};

	(void)state;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
	write_hook_script("10-limit", 0755, "echo files=$(ulimit -Sn)");
	start_hook_runner();
	for (uint32_t v = 0; v < 20; v++)
		run_hook(v, 2, "promote", 1);
	wait_for_hooks(&test_env.done, 20, NULL);
	assert_true(output_contains("promote v19: files=34\n")); /* not what the runner has */
	assert_false(output_contains("done 2 1 -"));
	rf_hooks_stop(hooks); /* and it hears of the daemon's end */
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &fewer), 0);
	assert_int_equal(rf_hooks_start(&hooks, &config, &ops, err, sizeof(err)), -EMFILE);
	assert_non_null(strstr(err, "open file limit is 30, but 32 descriptors are needed"));
}

int main(void)
{
#define HOOK(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
		HOOK(runs_in_order_with_full_environment),
		HOOK(no_directory_is_no_hook),
		HOOK(runs_a_script_for_its_events),
		HOOK(skips_script_with_unmet_requirements),
		HOOK(reports_the_first_failure),
		HOOK(serial_per_volume_parallel_over_volumes),
		HOOK(rejects_scripts_writable_by_others),
		HOOK(refuses_a_foreign_owner_and_an_open_directory),
		HOOK(runs_as_the_configured_user),
		HOOK(rejects_scripts_owned_by_hook_user),
		HOOK(terminates_script_on_timeout),
		HOOK(cancel_kills_scripts_ignoring_sigterm),
		HOOK(cancel_finds_detached_processes),
		HOOK(gets_state_work_and_lease),
		HOOK(unreadable_state_is_not_empty),
		HOOK(notifications_run_in_parallel),
		HOOK(cancel_of_nothing_is_quiet_at_once),
		HOOK(completes_when_process_group_exits),
		HOOK(output_of_all_programs_is_lines),
		HOOK(endless_output_is_rate_limited),
		HOOK(nothing_survives_the_daemon),
		HOOK(a_dead_runner_is_never_quiet),
		HOOK(a_new_runner_repeats_an_interrupted_event),
		HOOK(a_new_runner_demotes_but_does_not_repeat_a_cancelled_event),
		HOOK(an_event_that_always_kills_the_runner_fails),
		HOOK(runner_exits_when_reply_fails),
		HOOK(health_reports_pass_and_fail),
		HOOK(hung_health_check_fails),
		HOOK(finds_detached_without_cgroup), /* the last but one: */
		HOOK(low_fd_limit_only_delays_hooks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
