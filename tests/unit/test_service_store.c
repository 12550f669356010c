/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the last valid version of a service, its guards and its generated units, in a
 * directory. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/service/systemd/generate.h"
#include "daemon/service/systemd/sync.h"
#include "daemon/service/text_file.h"
#include "support.h"

#define DB "[service db]\nvolume = vol0\nmount = /srv/db\naddress = 192.0.2.20/24\nunit = db\n"
#define FILE_PATH RF_SERVICES_DIR "/db.conf"
#define GUARD "/etc/systemd/system/db.service.d/ringfence-db.conf"
#define REMOVAL "/etc/systemd/system/db.service.d/after-ringfence.conf"
#define READY "ConditionPathExists=" RF_SERVICES_RUN_DIR "/db/ready\n"

static char root[64], path[PATH_MAX], error[RF_SERVICE_ERROR_BYTES];
static struct rf_service_list list;

static void put(const char *file, const char *text)
{
	assert_true(rf_text_file_write(rf_service_path(path, "%s", file), text, error) >= 0);
}

static bool has_text(const char *file, const char *part)
{
	char *text;
	bool has_part;

	rf_text_file_read(rf_service_path(path, "%s", file), &text, error);
	has_part = text && strstr(text, part);
	free(text);
	return has_part;
}

static const struct rf_service_entry *load(const char *name)
{
	rf_service_list_free(&list);
	assert_int_equal(rf_service_load_all(&list, RF_SERVICE_REMEMBER, error), 0);
	return rf_service_find(&list, name);
}

static void store_and_sync(const char *text)
{
	assert_int_equal(rf_service_store("db", text, error), 0);
	assert_int_equal(rf_service_sync_units(error), 0);
}

static int create_root(void **state)
{
	(void)state;
	rf_service_root = mkdtemp(strcpy(root, "/tmp/ringfence-services-XXXXXX"));
	return !rf_service_root || mkdir(rf_service_path(path, "/run"), 0755);
}

static int remove_root(void **state)
{
	(void)state;
	rf_service_list_free(&list);
	snprintf(path, sizeof(path), "rm -r %s", root);
	return system(path);
}

static void assert_last_valid(const char *problem)
{
	const struct rf_service_entry *e = load("db");

	assert_true(e->is_usable);
	assert_string_equal(e->service.address->text, "192.0.2.20/24");
	assert_non_null(strstr(e->problem, problem));
	assert_int_equal(rf_service_sync_units(error), 0);
	assert_true(has_text(GUARD, READY));
}

static void last_valid_version_stays_in_force(void **state)
{
	(void)state;
	put(FILE_PATH, DB);
	put(FILE_PATH "~", "x");
	put(RF_SERVICES_DIR "/.#db.conf", "x");
	assert_string_equal(load("db")->problem, "");
	assert_int_equal(list.count, 1);
	put(FILE_PATH, DB "unti = a\n");
	assert_last_valid("db.conf:6: Unknown key");
	put(FILE_PATH, "");
	assert_last_valid("defines no service");
	put(FILE_PATH, "[service web]\nvolume = vol0\nunit = a\n");
	assert_last_valid("defines service web, not db");
	put(FILE_PATH, DB "check = true\n");
	assert_int_equal(chmod(rf_service_path(path, FILE_PATH), 0666), 0);
	assert_last_valid("unsafe permissions");
	assert_int_equal(unlink(rf_service_path(path, FILE_PATH)), 0);
	assert_last_valid("is missing");
	assert_int_equal(rf_service_delete("db", error), 0);
	assert_null(load("db"));
}

static void new_file_cannot_take_an_address(void **state)
{
	static const char rival[] = "[service a]\nvolume = vol0\naddress = 192.0.2.20/24\n";

	(void)state;
	store_and_sync(DB);
	assert_int_equal(rf_service_store("a", rival, error), -EINVAL);
	put(RF_SERVICES_DIR "/a.conf", rival);
	assert_false(load("a")->is_usable);
	assert_string_equal(load("db")->problem, "");
	put(FILE_PATH, "[service db]\nvolume = vol0\nunit = db\n");
	assert_string_equal(load("a")->problem, "");
}

static mode_t get_mode(const char *file)
{
	struct stat st;

	assert_int_equal(stat(rf_service_path(path, "%s", file), &st), 0);
	return st.st_mode & 0777;
}

static void files_are_private(void **state)
{
	static const char *const files[] = {FILE_PATH, RF_SERVICES_VALID_DIR "/db.conf",
					    FILE_PATH "~", RF_SERVICES_DIR "/invalid.conf"};
	struct rf_service_list all;

	(void)state;
	store_and_sync(DB "check = login --password secret\n");
	assert_int_equal(get_mode(files[0]), 0600);
	assert_int_equal(get_mode(files[1]), 0600);
	put(files[2], DB);
	put(files[3], "check = login --password secret");
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(chmod(rf_service_path(path, "%s", files[i]), 0644), 0);
	assert_int_equal(rf_service_load_all(&all, RF_SERVICE_REMEMBER, error), 0);
	rf_service_list_free(&all);
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(get_mode(files[i]), 0600);
}

static void guard_survives_without_any_valid_version(void **state)
{
	(void)state;
	store_and_sync(DB);
	put(FILE_PATH, "x");
	put(RF_SERVICES_VALID_DIR "/db.conf", "x");
	assert_false(load("db")->is_usable);
	assert_int_equal(rf_service_sync_units(error), 0);
	assert_true(has_text(GUARD, READY));
}

static void unit_that_leaves_needs_its_mounts(void **state)
{
	(void)state;
	put("/etc/systemd/system/db.service.d/ringfence-mine.conf", "[Unit]\n");
	store_and_sync(DB "bind = etc:/etc/db\nstop-timeout = 5 s\n");
	assert_true(has_text(GUARD, "TimeoutStopSec=5000ms\n"));
	assert_true(has_text(
		GUARD,
		"ConditionPathIsMountPoint=/srv/db\nConditionPathIsMountPoint=/etc/db\n"));
	store_and_sync("[service db]\nvolume = vol0\nmount = /srv/other\n");
	assert_false(has_text(GUARD, ""));
	assert_true(has_text(
		REMOVAL, "AssertPathIsMountPoint=/srv/db\nAssertPathIsMountPoint=/etc/db\n"));
	assert_true(has_text("/etc/systemd/system/db.service.d/ringfence-mine.conf", "[Unit]"));

	store_and_sync(DB);
	assert_false(has_text(REMOVAL, ""));
	put("/var/lib/ringfence/copying%srv%db", "");
	assert_int_equal(rf_service_delete("db", error), 0);
	assert_int_equal(rf_service_sync_units(error), 0);
	assert_false(has_text(GUARD, "") || has_text(REMOVAL, ""));
}

static void generator_writes_the_names_of_the_manual(void **state)
{
	static const char *const units[][2] = {
		{"/run/ringfence-vol0-device.service", "ExecReload=\"/s\" refresh vol0\n"},
		{"/run/ringfence-vol0-cutoff.service",
		 "BindsTo=ringfence-vol0-device.service\n"},
		{"/run/ringfence-vol0-vg-a_b.service", "ExecStart=\"/s\" up mounts db\n"},
		{"/run/ringfence-db-mount.service", "Filesystem /a of"},
		{"/run/ringfence-db-mount2.service", "Filesystem /b of"},
		{"/run/ringfence-db-address.service", "ExecStop=\"/s\" down addresses db\n"},
		{"/run/ringfence-db-announce.service",
		 "BindsTo=ringfence-db-address.service\n"},
		{"/run/ringfence-db-control.service", "PartOf=ringfence-db.target\n"},
		{"/run/ringfence-db-teardown.service", "ExecStop=-\"/s\" down service db\n"},
		{"/run/ringfence-db.target", "Requires=ringfence-db-control.service\n"},
	};
	char directory[PATH_MAX];

	(void)state;
	store_and_sync("[service db]\nvolume = vol0\nvg = a+b\nmount = x:/a y:/b\naddress = "
		       "192.0.2.20/24\n");
	load("db");
	assert_int_equal(
		rf_generate_units(&list, rf_service_path(directory, "/run"), "/s", error), 0);
	for (size_t i = 0; i < COUNT(units); i++)
		if (!has_text(units[i][0], units[i][1]))
			fail_msg("%s lacks %s", units[i][0], units[i][1]);
}

#define in_root(test) cmocka_unit_test_setup_teardown(test, create_root, remove_root)

int main(void)
{
	const struct CMUnitTest tests[] = {
		in_root(last_valid_version_stays_in_force),
		in_root(new_file_cannot_take_an_address),
		in_root(files_are_private),
		in_root(guard_survives_without_any_valid_version),
		in_root(unit_that_leaves_needs_its_mounts),
		in_root(generator_writes_the_names_of_the_manual),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
