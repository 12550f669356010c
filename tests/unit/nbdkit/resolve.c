/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how the fencer connects to an NBD server by host name, with several addresses or with
 * DNS unavailable. Also tests connections with TLS.
 */
#include "fencer_harness.h"
#include "tcp.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static struct lab lab;
static char names[320], tls[320];
static uint16_t port;
static pid_t server;

static int setup(void **state)
{
	const char *build = getenv("RF_BUILD");
	char shim[512];

	(void)state;
	lab_make(&lab, 1);
	port = lab_port();
	snprintf(names, sizeof(names), "%s/names", lab.dir);
	snprintf(tls, sizeof(tls), "%s/tls", lab.dir);
	setenv("RF_NAMES", names, 1);
	snprintf(shim, sizeof(shim), "%s/tests/nbd-no-dns.so", build ? build : "build");
	setenv("LAB_PRELOAD", shim, 1);
	return 0;
}

static void stop_server(void)
{
	if (server)
		kill(server, SIGKILL);
	LAB_WAIT(!server || kill(server, 0));
	server = 0;
}

static int teardown(void **state)
{
	char command[400];

	(void)state;
	stop_server();
	unlink(names);
	snprintf(command, sizeof(command), "rm -rf '%s'", tls);
	assert_int_equal(system(command), 0);
	lab_remove(&lab);
	return 0;
}

static void set_dns_addresses(const char *addresses)
{
	char fresh[340];
	FILE *f;

	snprintf(fresh, sizeof(fresh), "%s.new", names);
	f = fopen(fresh, "w");
	assert_non_null(f);
	fputs(addresses, f);
	fclose(f);
	assert_int_equal(rename(fresh, names), 0);
}

static struct fencer start_fencer_for_uri(const char *format, const char *more)
{
	char uri[1024] = "uri=", key[400];
	const char *argv[] = {"ringfence-fencer", "target", uri, key, AREA,
			      "volume=0",         "node=1", NULL};
	struct rf_fence_reply r;

	snprintf(uri + 4, sizeof(uri) - 4, format, port, more);
	snprintf(key, sizeof(key), "key-file=%s", lab.key);
	return spawn_fencer(argv, &r);
}

/* Accepts, and says nothing: a host that hangs. */
static int open_silent_listener(const char *address)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	inet_pton(AF_INET, address, &a.sin_addr);
	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(listen(fd, 8), 0);
	return fd;
}

/* The server's name is looked up once; then a failover needs no DNS. The first of its
 * addresses refuses, the second hangs. */
static void test_dns_unavailable(void **state)
{
	int hangs = open_silent_listener("127.0.0.3");
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	server = lab_background(&lab, port, "");
	set_dns_addresses("127.0.0.2 127.0.0.3 127.0.0.1");
	f = start_fencer_for_uri("nbd://san:%u/", "");
	do { /* A fencer that waited for the second address would report a timeout. */
		r = receive_fencer_message(&f);
		assert_int_not_equal(r.result, RF_FENCE_FAILED);
	} while (r.id != RF_FENCE_HELLO_ID || r.result != RF_FENCE_OK);

	assert_int_equal(unlink(names), 0);
	stop_server();
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, 0, 0).result, RF_FENCE_FAILED);
	server = lab_background(&lab, port, "");
	assert_int_equal(call_fencer(&f, RF_FENCE_STATUS, 1, 0, 0).result, RF_FENCE_OK);
	stop_fencer(&f);
	close(hangs);
}

/* Nothing is known yet: said, and over when somebody resolves it. */
static void test_dns_comes_late(void **state)
{
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	server = lab_background(&lab, port, "");
	f = start_fencer_for_uri("nbd://san:%u/", "");
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "Cannot reach nbd://san:"));
	set_dns_addresses("127.0.0.1");
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	stop_fencer(&f);
}

/* ---- TLS ---- */

static void run_in_tls_dir(const char *script)
{
	char command[2048];

	snprintf(command, sizeof(command), "mkdir -p '%s' && cd '%s' && { %s; } >log 2>&1", tls,
		 tls, script);
	assert_int_equal(system(command), 0);
}

static void test_certificates(void **state)
{
	char options[400];
	struct rf_fence_reply r;
	struct fencer f;

	(void)state;
	run_in_tls_dir(
		"openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=lab-ca "
		"-keyout ca-key.pem -out ca-cert.pem && "
		"openssl req -newkey rsa:2048 -nodes -subj /CN=san -keyout server-key.pem "
		"-out server.csr && echo 'subjectAltName=DNS:san' >ext && "
		"openssl x509 -req -in server.csr -CA ca-cert.pem -CAkey ca-key.pem "
		"-CAcreateserial -days 2 -extfile ext -out server-cert.pem");
	snprintf(options, sizeof(options),
		 "--tls=require --tls-certificates=\"$(realpath %s)\"", tls);
	server = lab_background(&lab, port, options);
	set_dns_addresses("127.0.0.1");
	f = start_fencer_for_uri("nbds://san:%u/?tls-certificates=%s", tls);
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	stop_fencer(&f);
	f = start_fencer_for_uri("nbds://another:%u/?tls-certificates=%s",
				 tls); /* not who it says it is */
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	stop_fencer(&f);
	f = start_fencer_for_uri("nbd://san:%u/", "");
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "nbd://san:"));
	stop_fencer(&f);
	if (!access("/etc/pki/libnbd/ca-cert.pem", R_OK))
		return; /* this host has an authority of its own */
	f = start_fencer_for_uri("nbds://san:%u/", "");
	r = wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	assert_non_null(strstr(r.text, "install /etc/pki/libnbd/ca-cert.pem"));
	stop_fencer(&f);
}

static void test_psk(void **state)
{
	char options[400], other[340];
	struct fencer f;

	(void)state;
	run_in_tls_dir("umask 077; echo "
		       "node:00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff "
		       ">keys; echo "
		       "node:ff112233445566778899aabbccddeeff00112233445566778899aabbccddeeff "
		       ">other");
	snprintf(options, sizeof(options), "--tls=require --tls-psk=\"$(realpath %s/keys)\"",
		 tls);
	server = lab_background(&lab, port, options);
	set_dns_addresses("127.0.0.1");
	snprintf(other, sizeof(other), "%s/keys", tls);
	f = start_fencer_for_uri("nbds://node@san:%u/?tls-psk-file=%s", other);
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_OK);
	stop_fencer(&f);
	snprintf(other, sizeof(other), "%s/other", tls);
	f = start_fencer_for_uri("nbds://node@san:%u/?tls-psk-file=%s", other);
	wait_for_fencer_event(&f, RF_FENCE_HELLO_ID, RF_FENCE_FAILED);
	stop_fencer(&f);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(test_dns_unavailable),
		T(test_dns_comes_late),
		T(test_certificates),
		T(test_psk),
	};

	if (!lab_can_run())
		return 77;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
