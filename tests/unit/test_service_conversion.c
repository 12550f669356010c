/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the services that release 0.4.0 has generated, and interrupts that at each change of
 * a file. tests/system/services/conversion.sh covers what happens in systemd.
 */
#include <errno.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/service/systemd/sync.h"
#include "support.h"

#define FIXTURE "tests/compat/releases/0bb833ae/services.tar.xz"
#define INTERRUPTED 99

static char root[] = "/tmp/ringfence-conversion-XXXXXX", error[RF_SERVICE_ERROR_BYTES];
static unsigned changes_left;

int __real_rename(const char *from, const char *to),
	__wrap_rename(const char *from, const char *to);
int __real_unlink(const char *path), __wrap_unlink(const char *path), __wrap_fsync(int fd);

int __wrap_rename(const char *from, const char *to)
{
	if (changes_left && !--changes_left)
		_exit(INTERRUPTED);
	return __real_rename(from, to);
}

int __wrap_unlink(const char *path)
{
	if (changes_left && !access(path, F_OK) && !--changes_left)
		_exit(INTERRUPTED);
	return __real_unlink(path);
}

int __wrap_fsync(int fd)
{
	(void)fd;
	return 0;
}

/* Runs a shell command in the root, and returns its output until the next call. */
static const char *run(const char *script)
{
	static char output[4096];
	char command[1024];
	FILE *f;

	snprintf(command, sizeof(command), "set -e; export LC_ALL=C; cd %s; %s", root, script);
	f = popen(command, "r");
	output[fread(output, 1, sizeof(output) - 1, f)] = 0;
	if (pclose(f))
		fail_msg("%s: %s", script, output);
	return output;
}

static int unpack(void **state)
{
	(void)state;
	run("rm -rf etc var run; mkdir run; tar -xf $OLDPWD/" FIXTURE);
	return 0;
}

static void assert_service(const char *name, const char *expected)
{
	struct rf_service s;
	char *text;

	assert_int_equal(rf_service_load(&s, name, error), 0);
	text = rf_service_format(&s);
	assert_string_equal(text, expected);
	assert_false(rf_service_awaits_conversion(name));
	free(text);
}

static void assert_converted(void)
{
	if (rf_service_convert_all(error))
		fail_msg("%s", error);
	assert_service("pg",
		       "[service pg]\nvolume = vol0\nmount = /srv/pg\n"
		       "mount-options = noatime,context=\"a%b$c\"\naddress = 192.0.2.20/24\n"
		       "address = 2001:db8::20/64\ninterface = eth0\nunit = pg.service\n"
		       "unit = pg.socket\njob = dump.timer\nstop-timeout = 2 min\n"
		       "failover = unit\nid = user:daemon:1\n");
	assert_service("files", "[service files]\nvolume = vol0\nmount = 2:/srv/files\n");
	assert_service("lvm", "[service lvm]\nvolume = vol1\nvg = a+b\nmount = tables:/srv/db\n"
			      "mount = log:/srv/db/log\nunit = db.service\nfailover = none\n");
	assert_string_equal(run("find etc -type f ! -name '*~' | sort; ls etc/ringfence"),
			    "etc/ringfence/services/files.conf\n"
			    "etc/ringfence/services/lvm.conf\n"
			    "etc/ringfence/services/pg.conf\n"
			    "etc/systemd/system/db.service.d/ringfence-lvm.conf\n"
			    "etc/systemd/system/dump.timer.d/ringfence-pg.conf\n"
			    "etc/systemd/system/pg.service.d/ringfence-pg.conf\n"
			    "etc/systemd/system/pg.socket.d/ringfence-pg.conf\n"
			    "hooks.d\nservices\n");
}

static void conversion_continues_after_each_interruption(void **state)
{
	unsigned count = 0;

	for (int status = 1; status; unpack(state)) {
		const pid_t pid = fork();

		count++;
		if (!pid) {
			changes_left = count;
			_exit(!!rf_service_convert_all(error));
		}
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_true(!status || WEXITSTATUS(status) == INTERRUPTED);
		/* Each unit is still guarded, and each old unit still has its scripts. */
		run("cd etc/systemd/system; for unit in db.service dump.timer pg.service "
		    "pg.socket; do "
		    "grep -qE '^(BindsTo=|ConditionPathExists=.*ready)' $unit.d/*.conf; done; "
		    "grep -rho '/etc/ringfence/steps/[a-z-]*' . | while read f; do ls "
		    "../../..$f; done");
		assert_converted();
		run("test ! -e var/lib/ringfence/edited");
	}
	assert_true(count > 40);
}

static void edited_file_is_kept(void **state)
{
	(void)state;
	run("echo Nice=1 >>etc/systemd/system/db.service.d/ringfence-lvm.conf");
	assert_converted();
	assert_string_equal(
		run("cd var/lib/ringfence/edited; grep -rl Nice=1; find . -type f | wc -l"),
		"etc/systemd/system/db.service.d/ringfence-lvm.conf\n1\n");
}

static void unreadable_service_keeps_all_old_files(void **state)
{
	(void)state;
	run("rm etc/systemd/system/ringfence-pg-mount.service; find etc | sort >before");
	assert_int_equal(rf_service_convert_all(error), -ENOENT);
	assert_non_null(strstr(error, "Service pg of release 0.4.0 is not converted"));
	assert_int_equal(rf_service_sync_units(error), 0);
	run("find etc | sort | diff before -");

	run("printf '[service pg]\\nvolume = vol0\\nunit = pg pg.socket\\njob = dump\\n' "
	    ">etc/ringfence/services/pg.conf");
	assert_int_equal(rf_service_convert_all(error), 0);
	assert_false(rf_service_awaits_conversion("pg"));
}

static void nested_mounts_stay_in_force(void **state)
{
	struct rf_service_list list;

	(void)state;
	run("sed -i 's,/srv/files,/srv/pg/files,' "
	    "etc/systemd/system/ringfence-files-mount.service");
	assert_int_equal(rf_service_convert_all(error), 0);
	assert_int_equal(rf_service_load_all(&list, 0, error), 0);
	assert_true(rf_service_find(&list, "files")->is_usable &&
		    rf_service_find(&list, "pg")->is_usable);
	assert_non_null(strstr(rf_service_find(&list, "pg")->problem, "could hide the other"));
	rf_service_list_free(&list);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(conversion_continues_after_each_interruption, unpack),
		cmocka_unit_test_setup(edited_file_is_kept, unpack),
		cmocka_unit_test_setup(unreadable_service_keeps_all_old_files, unpack),
		cmocka_unit_test_setup(nested_mounts_stay_in_force, unpack),
	};
	int failures;

	rf_service_root = mkdtemp(root);
	if (!rf_service_root)
		return 1;
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	run("rm -r $PWD");
	return failures;
}
