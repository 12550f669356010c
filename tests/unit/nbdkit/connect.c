/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that the fencer connects without delay when the server's replies arrive before the
 * fencer polls for them, as happens on a busy host.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/sys/clock.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/target/nbd_client.h"
#include "tcp.h"

#define LIMIT_MS 10000

static unsigned received;

/* libnbd finds this one first, and so never has to wait. */
__attribute__((visibility("default"))) ssize_t late_recv(int fd, void *buf, size_t bytes,
							 int flags) __asm__("recv");

ssize_t late_recv(int fd, void *buf, size_t bytes, int flags)
{
	received++;
	poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, LIMIT_MS);
	return recvfrom(fd, buf, bytes, flags, NULL, NULL);
}

uint64_t rf_fencer_now_ms(void)
{
	return (uint64_t)rf_boot_ms();
}

bool rf_fencer_has_urgent_request(void)
{
	return false;
}

bool rf_fencer_has_request(void)
{
	return false;
}

static void immediate_handshake_does_not_wait(void **state)
{
	struct rf_link link = {.deadline_ms = rf_fencer_now_ms() + LIMIT_MS};
	char port[8], uri[32];
	pid_t server;

	(void)state;
	/* By TCP: on a Unix socket libnbd always returns before the handshake. */
	snprintf(port, sizeof(port), "%u", lab_port());
	snprintf(uri, sizeof(uri), "nbd://127.0.0.1:%s/", port);
	server = fork();
	if (!server)
		_exit(execlp("nbdkit", "nbdkit", "--exit-with-parent", "-i", "127.0.0.1", "-p",
			     port, "null", NULL));
	assert_true(server > 0);
	while (rf_link_connect(&link, uri) && !rf_link_should_abort(&link))
		usleep(10000); /* until it listens */
	kill(server, SIGKILL);
	waitpid(server, NULL, 0);
	assert_true(received > 0);
	assert_false(rf_link_should_abort(&link));
	rf_link_close(&link);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(immediate_handshake_does_not_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
