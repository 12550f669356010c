/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the calls of lvmlockd 2.03.39, built for sanlock 5, and checks each result as
 * daemons/lvmlockd/lvmlockd-sanlock.c does. A file is the lvmlock LV, and the pool is a fake.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/lvm/lockspace.h"

#define GEOMETRY 0x110u /* 512-byte sectors, and an alignment of 1 MiB. */
#define HOST_ID 7
#define LV_UUID "000000-0000-0000-0000-0000-0000-000001"

static struct ringfence_pool_info pool = {
	.name = "vms", .epoch = 5, .node = 1, .is_enforced = 1};
static struct sl_lockspace space;
static struct sl_resource lv;
static bool is_lv_held_by_b;
static unsigned exclusive_requests;

int ringfence_pool_list(const char *socket, struct ringfence_pool_info **pools,
			struct ringfence_failure *failure)
{
	(void)socket, (void)failure;
	*pools = &pool;
	return 1;
}

void ringfence_pool_list_free(struct ringfence_pool_info *pools, int count)
{
	(void)pools, (void)count;
}

int ringfence_pool_holders(const char *socket, const char *name, const char *lock,
			   unsigned flags, struct ringfence_holder **holders,
			   struct ringfence_failure *failure)
{
	(void)socket, (void)name, (void)lock, (void)flags, (void)failure;
	*holders = NULL;
	return 0;
}

int ringfence_pool_open(struct ringfence_pool **session, const char *name, const char *socket,
			int timeout_ms, struct ringfence_failure *failure)
{
	(void)session, (void)socket, (void)timeout_ms, (void)failure;
	return strcmp(name, pool.name) ? -ENODEV : 0;
}

void ringfence_pool_close(struct ringfence_pool *session)
{
	(void)session;
}

int ringfence_pool_check(struct ringfence_pool *session, struct ringfence_failure *failure)
{
	(void)session, (void)failure;
	return 1;
}

int ringfence_lock(struct ringfence_pool *session, const char *name, enum ringfence_mode mode,
		   unsigned flags, int timeout_ms, struct ringfence_failure *failure)
{
	(void)session, (void)flags, (void)timeout_ms;
	exclusive_requests += mode == RINGFENCE_EXCLUSIVE;
	*failure = (struct ringfence_failure){.holder = {.host = "b", .node = 2, .epoch = 9}};
	return is_lv_held_by_b && !strcmp(name, "lvm/vg/" LV_UUID) ? -EAGAIN : 0;
}

int ringfence_unlock(struct ringfence_pool *session, const char *name, int timeout_ms,
		     struct ringfence_failure *failure)
{
	(void)session, (void)name, (void)timeout_ms, (void)failure;
	return 0;
}

bool __wrap_lvm_device_find(const char *path, struct lvm_device *device);
bool __wrap_lvm_device_find(const char *path, struct lvm_device *device)
{
	*device = (struct lvm_device){.name = "vg-lvmlock"};
	return !strcmp(path, space.location.path);
}

bool __wrap_lvm_device_is_in_pool(void);
bool __wrap_lvm_device_is_in_pool(void)
{
	return true;
}

int __wrap_lvm_pv_check(void);
int __wrap_lvm_pv_check(void)
{
	return 0;
}

/* See lm_init_vg_sanlock() and lm_init_lv_sanlock(). tmpfs may lack direct I/O. */
static int create_vg(void **state)
{
	int fd;

	(void)state;
	space = (struct sl_lockspace){.name = "lvm_vg",
				      .host_id = HOST_ID,
				      .flags = GEOMETRY,
				      .location.path = "/var/tmp/rf-lvmlock-XXXXXX"};
	fd = mkstemp(space.location.path);
	assert_int_equal(ftruncate(fd, 2 << 20), 0);
	close(fd);
	lv = (struct sl_resource){.lockspace = "lvm_vg",
				  .name = LV_UUID,
				  .locations = 1,
				  .location = space.location};
	lv.location.offset = 1 << 20;
	exclusive_requests = 0;
	return sanlock_write_lockspace(&space, 0, 0, 10)
		       ?: sanlock_write_resource(&lv, 0, 0, 4);
}

static int remove_vg(void **state)
{
	(void)state;
	sanlock_rem_lockspace(&space, 0);
	return unlink(space.location.path);
}

/* See lm_prepare_lockspace_sanlock() and lm_add_lockspace_sanlock(). */
static void start_reports_the_local_host(void **state)
{
	struct sl_lockspace read = {.host_id = HOST_ID, .location = space.location};
	struct sl_host previous, *hosts;
	uint32_t io_timeout;
	int count;

	(void)state;
	assert_int_equal(sanlock_read_lockspace_host(&read, 0, &io_timeout, &previous), 0);
	assert_int_equal(read.flags, GEOMETRY);
	assert_int_equal(previous.generation, 0);
	assert_int_equal(sanlock_add_lockspace_timeout(&space, 0, 10), 0);
	assert_int_equal(sanlock_get_hosts(space.name, 0, &hosts, &count, SL_GET_LOCAL_HOST),
			 0);
	assert_int_equal(count, 1);
	assert_int_equal(hosts->host_id, HOST_ID);
	assert_int_not_equal(hosts->generation, 0);
	free(hosts);
	/* An exclusive request would evict a host that only pauses. */
	assert_int_equal(exclusive_requests, 0);
}

/* See lm_lock_sanlock(). */
static void conflict_names_the_holder(void **state)
{
	struct sl_host owner = {0};
	char *name = NULL;

	(void)state;
	assert_int_equal(sanlock_add_lockspace_timeout(&space, 0, 10), 0);
	is_lv_held_by_b = true;
	assert_int_equal(sanlock_acquire2(0, -1, 0, &lv, NULL, &owner, &name), -EAGAIN);
	assert_int_equal(owner.host_id, 2);
	assert_int_equal(owner.state, SL_HOST_LIVE);
	assert_string_equal(name, "b");
	free(name);
	is_lv_held_by_b = false;
	name = NULL;
	assert_int_equal(sanlock_acquire2(0, -1, 0, &lv, NULL, &owner, &name), 0);
	assert_null(name);
}

/* lm_setlockargs_supported_sanlock() refuses `persist` for a version before 4.2. */
static void reservations_of_lvm_are_refused(void **state)
{
	uint32_t version, protocol;

	(void)state;
	assert_int_equal(sanlock_version(0, &version, &protocol), 0);
	assert_true(version < 0x04020000);
	space.flags |= SL_LOCKSPACE_NO_TIMEOUT;
	assert_int_equal(sanlock_write_lockspace(&space, 0, 0, 10), -ENOTSUP);
	assert_int_equal(sanlock_set_host(&space, 1, 0, 0, &(struct sl_host){.host_id = 2}),
			 -ENOTSUP);
	assert_int_equal(sanlock_init_lockspace_host(&space, NULL, 1, 0, 2, 0), -ENOTSUP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(start_reports_the_local_host, create_vg,
						remove_vg),
		cmocka_unit_test_setup_teardown(conflict_names_the_holder, create_vg,
						remove_vg),
		cmocka_unit_test_setup_teardown(reservations_of_lvm_are_refused, create_vg,
						remove_vg),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
