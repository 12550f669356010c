/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that the NBD server does not serve stale data, confirm lost writes or execute late
 * writes.
 */
#include "lossy_medium.h"
#include "fixture.h"
#include "tcp.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define BLOCK 4096u

static char state_param[320];
static const char *const with_state[] = {state_param, NULL};

static int write_block(struct nbd_handle *h, char fill)
{
	char block[BLOCK];

	memset(block, fill, sizeof(block));
	return nbd_pwrite(h, block, sizeof(block), 0, 0);
}

static char read_byte(struct nbd_handle *h)
{
	char byte = 0;

	assert_int_equal(nbd_pread(h, &byte, 1, 0, 0), 0);
	return byte;
}

static struct nbd_handle *open_data_connection(uint64_t epoch)
{
	return lab_open(&lab, RF_CONN_DATA, 1, A, epoch);
}

static struct nbd_handle *claim_and_connect(uint64_t epoch)
{
	lab_epoch(&lab, -1, epoch, 1, A, RF_EPOCH_CLAIMED);
	lab_slot(&lab, -1, 1, A, true);
	return require_connection(open_data_connection(epoch));
}

/* ---- the page cache ---- */

/* Write to the medium without passing the server's page cache. */
static void write_behind_cache(char fill)
{
	int fd = open(lab.data, O_WRONLY | O_CLOEXEC);

	assert_int_equal(pwrite(fd, &fill, 1, 0), 1);
	close(fd);
}

static void serve_loop_device(void)
{
	static char device[32];
	char command[400];
	FILE *out;

	if (!medium_can_run())
		skip();
	snprintf(command, sizeof(command), "losetup --find --show %s", lab.data);
	out = popen(command, "r");
	assert_int_equal(fscanf(out, "%31s", device), 1);
	assert_int_equal(pclose(out), 0);
	lab.device = device;
	assert_true(lab_serve(&lab, NULL, false));
	snprintf(command, sizeof(command), "losetup --detach %s",
		 device); /* at the last close */
	assert_int_equal(system(command), 0);
}

static void test_cache_is_dropped_after_foreign_epoch(void **state)
{
	struct nbd_handle *first, *h;

	(void)state;
	serve_loop_device();
	first = claim_and_connect(1);
	assert_int_equal(write_block(first, '1'), 0);
	h = claim_and_connect(3);
	/* The previous leader still writes after the switch, and a stale client still reads. */
	assert_int_equal(read_byte(first), '1');
	write_behind_cache('2');
	assert_int_equal(read_byte(h), '2');
	nbd_close(h);

	/* Epoch 4 is shut here, but wrote elsewhere. */
	lab_epoch(&lab, -1, 4, 1, A, RF_EPOCH_CLAIMED);
	write_behind_cache('4');
	nbd_close(require_connection(lab_open(&lab, RF_CONN_SHUT, 1, A, 4)));
	h = claim_and_connect(5);
	assert_int_equal(read_byte(h), '4');
	nbd_close(h);
	nbd_close(first);
}

static void test_last_device_opens(void **state)
{
	static char paths[RF_DEVICES_MAX * 300];
	char name[RF_CONN_NAME_BYTES], *end = paths + sprintf(paths, "volume=v1:");
	struct rf_conn conn = {.kind = RF_CONN_STAT, .volume = 1, .node = 1};

	(void)state;
	for (unsigned i = 1; i <= RF_DEVICES_MAX; i++) {
		char *path = end;

		end += sprintf(path, "%s/%u", lab.dir, i);
		assert_int_equal(close(creat(path, 0600)), 0);
		assert_int_equal(truncate(path, LAB_DATA_BYTES), 0);
		*end++ = ',';
	}
	end[-1] = 0;
	assert_true(lab_serve(&lab, (const char *[]){paths, NULL}, false));
	memcpy(conn.area, rf_super_origin(&lab.super), RF_UUID_BYTES);
	rf_conn_name(name, &conn, &lab.keys);
	nbd_close(require_connection(lab_open_name(&lab, strcat(name, ".128"))));
}

/* ---- restarts ---- */

static void start_with_state(void)
{
	snprintf(state_param, sizeof(state_param), "state-dir=%s/state", lab.dir);
	assert_true(lab_serve(&lab, with_state, false));
}

static void stop_cleanly(void)
{
	int status;

	assert_int_equal(kill(lab.pid, SIGTERM), 0);
	LAB_WAIT(waitpid(lab.pid, &status, WNOHANG) == lab.pid);
	lab.pid = 0;
}

static void write_and_close(struct nbd_handle *h)
{
	assert_int_equal(write_block(require_connection(h), 'x'), 0);
	nbd_close(h);
}

static void test_epoch_survives_only_clean_restart(void **state)
{
	(void)state;
	start_with_state();
	write_and_close(claim_and_connect(1));
	stop_cleanly();
	start_with_state();
	stop_cleanly();
	start_with_state();
	write_and_close(open_data_connection(1));
	lab_stop(&lab);
	start_with_state();
	assert_true(lab_stat_is(&lab, "state", "ended"));
	assert_null(open_data_connection(1));
	stop_cleanly();
	start_with_state();
	assert_null(open_data_connection(1));
	write_and_close(claim_and_connect(2));
}

static void test_epoch_survives_upgrade(void **state)
{
	char path[400];
	FILE *f;

	(void)state;
	start_with_state();
	write_and_close(claim_and_connect(1));
	lab_stop(&lab);
	snprintf(path, sizeof(path), "%s/state/a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5-0.served",
		 lab.dir);
	f = fopen(path, "we");
	assert_non_null(f);
	fprintf(f, "rf-served-1 1 1 %016llx 0\n", A); /* the previous release's record */
	fclose(f);
	start_with_state();
	write_and_close(open_data_connection(1));
}

static void test_epoch_needs_record_to_resume(void **state)
{
	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	write_and_close(claim_and_connect(1));
	lab_stop(&lab);
	assert_true(lab_serve(&lab, NULL, false));
	assert_null(open_data_connection(1));
	assert_true(lab_stat_is(&lab, "state", "ended"));
	write_and_close(claim_and_connect(2));
}

/* ---- a next leader that never contacts this server ---- */

static void test_superseded_epoch_ends(void **state)
{
	struct nbd_handle *h;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	h = claim_and_connect(1);
	assert_int_equal(write_block(h, '1'), 0);
	lab_epoch(&lab, -1, 2, 2, B, RF_EPOCH_CLAIMED);
	LAB_WAIT(write_block(h, '1') == -1);
	assert_int_equal(nbd_get_errno(), ESHUTDOWN);
	nbd_close(h);
}

/* ---- reconnecting within an epoch ---- */

static uint16_t port;
static pid_t tcp_server;

static int setup_tcp(void **state)
{
	setup(state);
	port = lab_port();
	/* With more threads, nbdkit itself drops some late requests, depending on timing. */
	tcp_server = lab_background(&lab, port, "--threads=1");
	lab_epoch(&lab, -1, 1, 1, A, RF_EPOCH_CLAIMED);
	return 0;
}

static int teardown_tcp(void **state)
{
	kill(tcp_server, SIGKILL);
	return teardown(state);
}

static struct nbd_handle *connect_tcp(enum rf_conn_kind kind)
{
	char name[RF_CONN_NAME_BYTES], service[8];
	struct nbd_handle *h = nbd_create();

	lab_name(&lab, name, kind, 1, A, 1);
	snprintf(service, sizeof(service), "%u", port);
	assert_int_equal(nbd_set_export_name(h, name), 0);
	if (nbd_connect_tcp(h, "127.0.0.1", service))
		fail_msg("%s", nbd_get_error());
	return h;
}

static bool tcp_stat_contains(const char *line)
{
	struct nbd_handle *h = connect_tcp(RF_CONN_STAT);
	char text[BLOCK + 1] = "";

	assert_int_equal(nbd_pread(h, text, BLOCK, 0, 0), 0);
	nbd_close(h);
	return strstr(text, line);
}

/* Send writes to block 0 without reading a reply. */
static void send_writes(struct nbd_handle *h, unsigned count)
{
	struct __attribute__((packed)) {
		uint32_t magic;
		uint16_t flags, type;
		uint64_t cookie, offset;
		uint32_t length;
		char data[BLOCK];
	} request = {
		.magic = htobe32(0x25609513), .type = htobe16(1), .length = htobe32(BLOCK)};
	int fd = nbd_aio_get_fd(h);

	memset(request.data, 'o', BLOCK);
	assert_int_equal(fcntl(fd, F_SETFL, 0), 0);
	while (count--)
		assert_int_equal(send(fd, &request, sizeof(request), 0), sizeof(request));
}

static void check_late_writes_are_refused(unsigned count)
{
	struct nbd_handle *dead = connect_tcp(RF_CONN_DATA), *h = connect_tcp(RF_CONN_DATA);

	assert_int_equal(write_block(h, 'n'), 0);
	/* A kernel sends the same stream when it retransmits for a dead client. */
	send_writes(dead, count);
	nbd_close(dead);
	LAB_WAIT(tcp_stat_contains("\nconnections=1\n"));
	assert_int_equal(read_byte(h), 'n');
	assert_true(tcp_stat_contains("\nrefused_replaced="));
	nbd_close(h);
}

static void test_late_write_is_refused(void **state)
{
	(void)state;
	check_late_writes_are_refused(1);
}

/* The end of the stream is behind more data than a default receive buffer holds. */
static void test_late_backlog_is_refused(void **state)
{
	(void)state;
	check_late_writes_are_refused(400);
}

/* The end of the old stream never arrives, and writers=many does not allow its write. */
static void test_open_connection_is_replaced(void **state)
{
	struct nbd_handle *first, *second;

	(void)state;
	assert_true(lab_serve(&lab, (const char *[]){"writers=many", NULL}, false));
	first = claim_and_connect(1);
	assert_int_equal(write_block(first, '1'), 0);
	second = require_connection(open_data_connection(1));
	assert_int_equal(write_block(second, '2'), 0);
	assert_int_equal(nbd_zero(first, BLOCK, 0, 0), -1);
	assert_int_equal(nbd_trim(first, BLOCK, 0, 0), -1);
	assert_int_equal(read_byte(second), '2');
	nbd_close(second);
	assert_int_equal(write_block(first, '3'), -1);
	assert_int_equal(read_byte(first), '2');
	nbd_close(first);
}

static struct nbd_handle *resume_connection(unsigned long long serial)
{
	char name[RF_CONN_NAME_BYTES];

	lab_name(&lab, name, RF_CONN_DATA, 1, A, 1);
	sprintf(name + strlen(name), RF_CONN_RESUME "%llx", serial);
	return lab_open_name(&lab, name);
}

/* A serial number from the future would keep every later client from writing. */
static void test_resume_needs_known_client(void **state)
{
	struct nbd_handle *first;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	first = claim_and_connect(1);
	assert_null(resume_connection(~0ull));
	assert_int_equal(write_block(first, '1'), 0);
	nbd_close(first);
}

/* Closes a connection, and returns the serial number with which its client would resume. */
static unsigned long long close_for_resume(struct nbd_handle *h)
{
	char *description = nbd_get_export_description(h);
	unsigned long long serial;

	assert_non_null(description);
	serial = strtoull(strstr(description, RF_CONN_SERIAL) + strlen(RF_CONN_SERIAL), NULL,
			  16);
	free(description);
	nbd_close(h);
	return serial + 1;
}

static void assert_cannot_write(unsigned long long serial)
{
	struct nbd_handle *h = resume_connection(serial);

	if (h)
		assert_int_equal(write_block(h, 'o'), -1);
	nbd_close(h);
}

/* A crash forgets the number of a client that has only connected. */
static void test_new_client_outdates_stored_order(void **state)
{
	struct nbd_handle *idle;

	(void)state;
	start_with_state();
	write_and_close(claim_and_connect(1));
	stop_cleanly();
	start_with_state();
	idle = require_connection(open_data_connection(1));
	lab_stop(&lab);
	nbd_close(idle);
	start_with_state();
	assert_null(open_data_connection(1));
}

static void test_lost_order_admits_no_earlier_client(void **state)
{
	static const char *const damages[] = {"rm", "sed -i '$d'", "truncate -s -3"};
	char command[400];

	(void)state;
	start_with_state();
	nbd_close(claim_and_connect(1));
	for (size_t i = 0; i < sizeof(damages) / sizeof(*damages); i++) {
		const unsigned long long replaced =
			close_for_resume(require_connection(open_data_connection(1)));

		write_and_close(open_data_connection(1));
		stop_cleanly();
		snprintf(command, sizeof(command), "%s %s/state/*.writers", damages[i],
			 lab.dir);
		assert_int_equal(system(command), 0);
		start_with_state();
		for (int reader = 0; reader < 8; reader++)
			nbd_close(require_connection(open_data_connection(1)));
		assert_cannot_write(replaced);
		write_and_close(open_data_connection(1));
	}
}

/* A late write must not change a block that the next client has only read so far. */
static void test_take_over_in_handshake(void **state)
{
	char name[RF_CONN_NAME_BYTES];
	struct nbd_handle *first, *second;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	first = claim_and_connect(1);
	assert_int_equal(write_block(first, '1'), 0);
	lab_name(&lab, name, RF_CONN_DATA, 1, A, 1);
	nbd_close(require_connection(lab_open_name(&lab, strcat(name, RF_CONN_TAKE_OVER))));
	assert_int_equal(write_block(first, '2'), -1);
	second = require_connection(open_data_connection(1));
	assert_int_equal(read_byte(second), '1');
	assert_int_equal(write_block(second, '3'), 0);
	nbd_close(first);
	nbd_close(second);
}

static void test_single_writer(void **state)
{
	struct nbd_handle *first, *second;

	(void)state;
	assert_true(lab_serve(&lab, NULL, false));
	first = claim_and_connect(1);
	second = require_connection(open_data_connection(1));
	assert_int_equal(nbd_can_multi_conn(first), 0);
	assert_int_equal(read_byte(second), 0); /* a reader does not replace the writer */
	assert_int_equal(write_block(first, '1'), 0);
	assert_int_equal(write_block(second, '2'), 0);
	assert_int_equal(write_block(first, '3'), -1);
	assert_int_equal(nbd_flush(first, 0), -1);
	assert_int_equal(read_byte(second), '2');
	nbd_close(first);
	nbd_close(second);
}

/* The old write is already inside its system call when the client reconnects. */
static void test_new_writer_waits_for_old_write(void **state)
{
	struct nbd_handle *dead, *h;
	int64_t cookie;

	(void)state;
	assert_true(lab_serve(&lab, NULL, true));
	dead = claim_and_connect(1);
	lab_hold(&lab);
	send_writes(dead, 1);
	/*
	 * The write must start before the socket is closed. nbdkit drops a received request if
	 * another thread has read the end of the stream (protocol_recv_request_send_reply() in
	 * server/protocol.c).
	 */
	lab_wait_held(&lab);
	nbd_close(dead);
	h = require_connection(open_data_connection(1));
	cookie = nbd_aio_trim(h, BLOCK, 0, NBD_NULL_COMPLETION, 0);
	assert_int_equal(nbd_poll(h, 200), 0);
	assert_int_equal(lab_stat(&lab, "admitted"), 1);
	lab_release(&lab);
	LAB_WAIT(nbd_poll(h, 1) >= 0 && nbd_aio_command_completed(h, (uint64_t)cookie) == 1);
	assert_int_equal(read_byte(h), 0);
	nbd_close(h);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
#define TCP(f) cmocka_unit_test_setup_teardown(f, setup_tcp, teardown_tcp)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_cache_is_dropped_after_foreign_epoch),
		T(test_last_device_opens),
		T(test_epoch_survives_only_clean_restart),
		T(test_epoch_survives_upgrade),
		T(test_new_client_outdates_stored_order),
		T(test_lost_order_admits_no_earlier_client),
		T(test_epoch_needs_record_to_resume),
		T(test_superseded_epoch_ends),
		TCP(test_late_write_is_refused),
		TCP(test_late_backlog_is_refused),
		T(test_open_connection_is_replaced),
		T(test_take_over_in_handshake),
		T(test_resume_needs_known_client),
		T(test_single_writer),
		T(test_new_writer_waits_for_old_write),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
