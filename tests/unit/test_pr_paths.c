/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the per-path threads of the reservation driver against a simulated target
 * (pr_target.h). Some paths are slow or never respond.
 */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>

#include <cmocka.h>

#include "daemon/lib/cache/page_cache.h"
#include "fence/fencer/reservation/admission.h"
#include "fence/fencer/reservation/caching.h"
#include "fence/fencer/reservation/device.h"
#include "fence/fencer/reservation/host_activity.h"
#include "fence/fencer/reservation/marks.h"
#include "fence/fencer/reservation/write_commands.h"
#include "pr_target.h"

#define PATHS 6u
#define SLOW 3u
#define MARK_FD 999
#define WAIT_MS 7000u

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t revived = PTHREAD_COND_INITIALIZER;
static bool silent[PATHS];
static bool is_first_path_slow; /* The first path answers when the last one gets a command. */
static unsigned registered;     /* path SLOW for epoch 6 */
static unsigned marks, unmarks;
static bool cannot_mark;
static dev_t map; /* The multipath device that contains the paths, or 0. */
static bool is_map_removed;
static unsigned walks[2]; /* The walks through sysfs, without and with the holders. */
static struct host h;
static struct rf_pr pr;
static struct rf_pr_result a;

/* ---- devices ---- */

int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes)
{
	(void)sysfs, (void)major, (void)minor, (void)err, (void)err_bytes;
	for (unsigned i = 0; i < PATHS; i++)
		node[i] = (struct rf_pr_blockdev){.minor = i, .diskseq = 1, .map = map};
	return PATHS;
}

int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count)
{
	(void)sysfs, (void)wwid;
	if (is_map_removed)
		node[count++] = (struct rf_pr_blockdev){.diskseq = 2};
	return count;
}

void rf_pr_read_activity(const char *sysfs, dev_t device, bool with_holders,
			 struct rf_pr_activity *activity)
{
	(void)sysfs, (void)device;
	walks[with_holders]++;
	memset(activity, 0, sizeof(*activity));
}

int rf_pr_set_read_only(const char *device, bool is_read_only)
{
	(void)device, (void)is_read_only;
	return 0;
}

bool rf_pr_find_user(const char *device, enum rf_pr_users scope, char *user, size_t user_bytes)
{
	(void)device, (void)scope, (void)user, (void)user_bytes;
	return false;
}

bool rf_pr_is_read_only(const char *device)
{
	(void)device;
	return false;
}

int __wrap_rf_array_describe(struct rf_array *array, const char *sysfs, dev_t device);
int __wrap_rf_array_describe(struct rf_array *array, const char *sysfs, dev_t device)
{
	(void)sysfs, (void)device;
	*array = t.array;
	return 0;
}

bool rf_read_through_queues(const char *device)
{
	(void)device;
	return true;
}

int rf_pr_mark_command(const struct rf_pr_blockdev *path, bool is_hold_stable)
{
	(void)path, (void)is_hold_stable;
	marks += !cannot_mark;
	return cannot_mark ? -EROFS : MARK_FD;
}

bool rf_pr_has_orphaned_mark(const struct rf_pr_blockdev *path)
{
	(void)path;
	return false;
}

bool rf_pr_is_hold_marked(const struct rf_pr_blockdev *path)
{
	(void)path;
	return false;
}

static int be_disk(struct stat *st, unsigned minor)
{
	memset(st, 0, sizeof(*st));
	st->st_mode = S_IFBLK;
	st->st_rdev = makedev(0, minor);
	return 0;
}

int __wrap_stat(const char *name, struct stat *st);
int __wrap_stat(const char *name, struct stat *st)
{
	(void)name;
	errno = ENOENT;
	return is_map_removed ? -1 : be_disk(st, 0);
}

int __wrap_open(const char *name, int flags, ...);
int __wrap_open(const char *name, int flags, ...)
{
	static int fd = 1000;

	(void)name, (void)flags;
	return fd++;
}

int __wrap_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st)
{
	return be_disk(st, (unsigned)(fd - 1000) % PATHS);
}

int __wrap_close(int fd);
int __wrap_close(int fd)
{
	unmarks += fd == MARK_FD;
	return 0;
}

/* ---- what comes of a command ---- */

static unsigned begin(const struct rf_pr_dev_path *p)
{
	pthread_mutex_lock(&lock);
	if (is_first_path_slow && p->blockdev.minor == PATHS - 1) {
		is_first_path_slow = silent[0] = false;
		pthread_cond_broadcast(&revived);
	}
	while (silent[p->blockdev.minor])
		pthread_cond_wait(&revived, &lock);
	return p->blockdev.minor;
}

enum rf_pr_status rf_pr_scsi_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other)
{
	unsigned n = begin(p);
	enum rf_pr_status s = sim_ops.run_command(&h, n, verb, own, other);

	registered += n == SLOW && other == key(1, 6);
	pthread_mutex_unlock(&lock);
	return s;
}

enum rf_pr_status rf_pr_test_write(int fd, const struct rf_pr_blockdev *path)
{
	struct rf_pr_dev_path p = {.fd = fd, .blockdev = *path};

	return rf_pr_scsi_command(&p, RF_PR_TEST_WRITE, 0, 0);
}

enum rf_pr_status rf_pr_adopt_write_cache(int fd, const struct rf_pr_blockdev *path)
{
	(void)fd, (void)path;
	return RF_PR_OK;
}

enum rf_pr_status rf_pr_scsi_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *look,
					unsigned *commands)
{
	enum rf_pr_status s = sim_ops.read_state(&h, begin(p), look, commands);

	pthread_mutex_unlock(&lock);
	return s;
}

enum rf_pr_status rf_pr_scsi_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *able)
{
	(void)p, (void)able;
	return RF_PR_UNSUPPORTED;
}

enum rf_pr_status rf_pr_nvme_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other)
{
	return rf_pr_scsi_command(p, verb, own, other);
}

enum rf_pr_status rf_pr_nvme_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *look,
					unsigned *commands)
{
	return rf_pr_scsi_read_state(p, look, commands);
}

enum rf_pr_status rf_pr_nvme_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *able)
{
	return rf_pr_scsi_read_caps(p, able);
}

/* ---- the driver on them ---- */

static bool not_urgent(void)
{
	return false;
}

static void silence(unsigned first, unsigned end, bool is)
{
	pthread_mutex_lock(&lock);
	for (unsigned i = first; i < end; i++)
		silent[i] = is;
	pthread_cond_broadcast(&revived);
	pthread_mutex_unlock(&lock);
}

static int start(void **state)
{
	(void)state;
	sim_begin();
	registered = 0;
	h.paths = PATHS;
	pr = (struct rf_pr){.ops = &rf_pr_dev_ops,
			    .dev = rf_pr_dev_create("disk", not_urgent),
			    .node = 1,
			    .tag = TAG,
			    .grace_ms = 1,
			    .max_age_ms = 5000};
	rf_pr_start(&pr);
	return !pr.dev;
}

static int stop(void **state)
{
	(void)state;
	silence(0, PATHS, false);
	rf_pr_dev_free(pr.dev);
	return 0;
}

static void take_over(uint64_t epoch)
{
	do
		rf_pr_evict(&pr, 1, epoch, ORDINARY, &a);
	while (a.error == EINPROGRESS && rf_pr_pause(&pr, UINT64_MAX));
}

static uint64_t clock_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Linux thinks that they run. One after the other, with the patience that a single path gets,
 * they would take half a minute. */
static void dead_paths_do_not_block(void **state)
{
	uint64_t since = clock_ms();

	(void)state;
	silence(0, PATHS - 1, true);
	take_over(5);
	assert_int_equal(a.result, RF_FENCE_OK);
	assert_int_equal(t.key[PATHS - 1], key(1, 5));
	assert_true(clock_ms() - since < WAIT_MS);
	since = clock_ms();
	assert_false(rf_pr_monitor(&pr, &a)); /* nor later on */
	assert_true(clock_ms() - since < WAIT_MS);
	for (unsigned i = 0; i < PATHS; i++)
		assert_int_equal(rf_pr_may_use_path(&pr, i), i == PATHS - 1);
}

/* The command could be executed at any later time, so the takeover would have to wait for it.
 */
static void silent_path_gets_no_register(void **state)
{
	(void)state;
	take_over(5);
	silence(SLOW, SLOW + 1, true);
	take_over(6);
	assert_int_equal(a.result, RF_FENCE_OK);
	assert_int_equal(registered, 0);
	assert_int_equal(t.key[SLOW], 0);
	assert_true(rf_pr_must_fail_path(&pr, SLOW));
}

/* On a slow array, a path answers only after the driver has gone on to the other paths. */
static void slow_read_is_collected(void **state)
{
	(void)state;
	is_first_path_slow = true;
	silence(0, PATHS, true);
	assert_true(rf_pr_read_keys(&pr, &a));
	assert_int_equal(pr.preferred_path, 0);
}

static void registers_and_abort_are_marked(void **state)
{
	(void)state;
	marks = unmarks = 0;
	t.holder = NEXUS_MAX - 1;
	t.key[t.holder] = key(2, 4);
	t.type = RF_PR_REGISTRANTS_ONLY;
	take_over(5);
	assert_int_equal(a.result, RF_FENCE_OK);
	assert_int_equal(marks, PATHS + 1);
	assert_int_equal(unmarks, PATHS + 1);
}

static void unmarked_command_is_not_sent(void **state)
{
	(void)state;
	cannot_mark = true;
	rf_pr_evict(&pr, pr.node, 5, ORDINARY, &a);
	cannot_mark = false;
	assert_int_not_equal(a.result, RF_FENCE_OK);
	assert_int_equal(t.changes, 0);
}

static void new_path_is_found_without_its_map(void **state)
{
	uint64_t id[RF_PR_PATHS_MAX];
	char err[128];

	(void)state;
	map = makedev(253, 0);
	assert_int_equal(pr.ops->list_paths(pr.dev, id, err, sizeof(err)), PATHS);
	is_map_removed = true;
	assert_int_equal(pr.ops->list_paths(pr.dev, id, err, sizeof(err)), -ENOENT);
	rf_pr_dev_expect_new_path(pr.dev);
	assert_int_equal(pr.ops->list_paths(pr.dev, id, err, sizeof(err)), 1);
	is_map_removed = false;
	map = 0;
}

static void only_the_check_for_pending_writes_visits_the_holders(void **state)
{
	char text[200];

	(void)state;
	walks[false] = walks[true] = 0;
	assert_false(rf_pr_dev_lacks_iostats(pr.dev, text, sizeof(text)));
	assert_int_equal(walks[false], 1);
	assert_int_equal(walks[true], 0);
	assert_true(pr.ops->is_idle(pr.dev, text, sizeof(text)));
	assert_int_equal(walks[true], 1);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(dead_paths_do_not_block),
		TEST(silent_path_gets_no_register),
		TEST(slow_read_is_collected),
		TEST(registers_and_abort_are_marked),
		TEST(unmarked_command_is_not_sent),
		TEST(new_path_is_found_without_its_map),
		TEST(only_the_check_for_pending_writes_visits_the_holders),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
