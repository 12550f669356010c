/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the NBD server as it runs in production, in the background and on TCP. The tests cover
 * keepalive for unreachable clients, graceful shutdown, and disk access after the fork.
 */
#include "tcp.h"

#include <signal.h>
#include <stdio.h>

#include "fence/nbdkit/claim_read.h"
#include "fixture.h"

#define ESTABLISHED 1u     /* net/tcp_states.h */
#define KEEPALIVE_TIMER 2u /* get_tcp4_sock() in net/ipv4/tcp_ipv4.c */

/* Of the server's end of its connections: how many are there, how many are watched? */
static void count_connections(uint16_t port, unsigned *all, unsigned *watched)
{
	FILE *f = fopen("/proc/net/tcp", "re");
	unsigned local, state, timer;
	char line[512];

	*all = *watched = 0;
	assert_non_null(f);
	while (fgets(line, sizeof(line), f)) {
		if (sscanf(line, " %*d: %*x:%x %*x:%*x %x %*x:%*x %x:", &local, &state,
			   &timer) != 3 ||
		    local != port || state != ESTABLISHED)
			continue;
		(*all)++;
		*watched += timer == KEEPALIVE_TIMER;
	}
	fclose(f);
}

static struct nbd_handle *connect_client(uint16_t port)
{
	char name[RF_CONN_NAME_BYTES], number[8];
	struct nbd_handle *h = nbd_create();

	snprintf(number, sizeof(number), "%u", port);
	lab_name(&lab, name, RF_CONN_STAT, 1, A, 0);
	assert_int_equal(nbd_set_export_name(h, name), 0);
	if (nbd_connect_tcp(h, "127.0.0.1", number))
		fail_msg("%s", nbd_get_error());
	return h;
}

/* Whose host has lost its power never says goodbye. */
static void test_keepalive(void **state)
{
	uint16_t port = lab_port();
	struct nbd_handle *h;
	unsigned all, watched;
	pid_t pid;

	(void)state;
	pid = lab_background(&lab, port, "");
	h = connect_client(port);
	LAB_WAIT((count_connections(port, &all, &watched), watched == 1));
	assert_int_equal(all, 1);
	nbd_close(h);
	assert_int_equal(kill(pid, SIGTERM), 0);
	LAB_WAIT(kill(pid, 0));
}

/* Told to end, it does not wait for clients that are idle: nobody else is served meanwhile. */
static void test_graceful_shutdown(void **state)
{
	uint16_t port = lab_port();
	char text[512];
	struct nbd_handle *h;
	pid_t pid;

	(void)state;
	pid = lab_background(&lab, port, "");
	h = connect_client(port);
	assert_int_equal(kill(pid, SIGTERM), 0);
	LAB_WAIT(kill(pid, 0));
	assert_int_equal(nbd_pread(h, text, sizeof(text), 0, 0), -1);
	nbd_close(h);
}

/* Threads that hung in a disk when the server went to the background are gone; the disk is
 * not. */
static void test_disks_usable_after_fork(void **state)
{
	struct rf_config_area paths = {0};
	struct rf_served_area area;
	struct rf_claim_read r;
	char err[512];

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(rf_area_append_path(&paths, lab.area[i], err, sizeof(err)), 0);
	assert_int_equal(rf_served_open(&area, &paths, 0, err, sizeof(err)), 0);
	for (unsigned i = 0; i < 2; i++) { /* what such threads hold */
		pthread_mutex_lock(&area.path[i].open_lock);
		atomic_store(&area.path[i].reading, 1000);
	}
	rf_claim_read_facts(&area, 0, &r);
	assert_int_equal(r.disks_read, 1);
	rf_served_reset_locks(&area);
	rf_claim_read_facts(&area, 0, &r);
	assert_true(r.disks_read >= 2);
	assert_int_equal(r.result, RF_CLAIM_READ_OTHER);
	rf_area_close(&area.area);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup_three, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {T(test_keepalive), T(test_graceful_shutdown),
					   T(test_disks_usable_after_fork)};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
