/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the event loop on kernels with limited or no io_uring support. The linker wraps
 * liburing to simulate these kernels.
 */
#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "daemon/lib/sys/uring_probe.h"
#include "io_support.h"

struct io_uring;
struct io_uring_params;
struct io_uring_buf_reg;

int __real_io_uring_queue_init_params(unsigned entries, struct io_uring *ring,
				      struct io_uring_params *p);
int __wrap_io_uring_queue_init_params(unsigned entries, struct io_uring *ring,
				      struct io_uring_params *p);
int __wrap_io_uring_register_buf_ring(struct io_uring *ring, struct io_uring_buf_reg *reg,
				      unsigned flags);

static int refusal; /* what the kernel says to io_uring_setup */

int __wrap_io_uring_queue_init_params(unsigned entries, struct io_uring *ring,
				      struct io_uring_params *p)
{
	return refusal ? refusal : __real_io_uring_queue_init_params(entries, ring, p);
}

/* A kernel before 5.19. */
int __wrap_io_uring_register_buf_ring(struct io_uring *ring, struct io_uring_buf_reg *reg,
				      unsigned flags)
{
	(void)ring;
	(void)reg;
	(void)flags;
	return -EINVAL;
}

static void refused_with(int rc, const char *words)
{
	struct rf_loop *l = NULL;
	char err[512] = "";

	refusal = rc;
	assert_int_equal(rf_loop_open(&l, 8, err, sizeof(err)), 0);
	refusal = 0;
	if (!strstr(err, words))
		fail_msg("no '%s' in: %s", words, err);
	assert_string_equal(rf_loop_engine_name(l), "threads");
	rf_loop_close(l);
}

static void falls_back_to_threads(void **state)
{
	(void)state;
	refused_with(-ENOSYS, "This kernel does not support io_uring");
	refused_with(-ENOMEM, "memory");
}

/* As a container runtime or SystemCallFilter= does it: the filter answers, not the kernel. */
static void filter(int error)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (uint32_t)error),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = {.len = 4, .filter = code};

	assert_int_equal(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
	assert_int_equal(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
}

static void a_seccomp_filter_is_named_not_the_sysctl(void **state)
{
	static const int errors[] = {EPERM, ENOSYS};
	struct rf_loop *l = NULL;
	char err[512] = "";
	int status;

	(void)state;
	for (int i = 0; i < 2; i++) {
		pid_t child = fork();

		if (!child) {
			filter(errors[i]);
			_exit(rf_loop_open(&l, 8, err, sizeof(err)) != 0 ||
			      !strstr(err, "seccomp filter") || strstr(err, "sysctl"));
		}
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_int_equal(status, 0);
	}
}

static void each_value_of_the_sysctl_has_its_advice(void **state)
{
	struct rf_uring_policy host = {.disabled = 2, .has_seccomp_filter = true};
	char err[512];

	(void)state;
	assert_int_equal(rf_uring_explain_error(-EPERM, &host, err, sizeof(err)), -EPERM);
	assert_non_null(strstr(err, "`sysctl kernel.io_uring_disabled=0`"));
	host.disabled = 1;
	rf_uring_explain_error(-EPERM, &host, err, sizeof(err));
	assert_non_null(strstr(err, "kernel.io_uring_group"));
	host = (struct rf_uring_policy){.disabled = 0};
	rf_uring_explain_error(-EPERM, &host, err, sizeof(err));
	assert_non_null(strstr(err, "security module"));
}

struct heard {
	int count, wrong;
};

static void got(void *owner, const uint8_t *data, size_t len)
{
	struct heard *h = owner;

	h->wrong += len && (len != 4 || memcmp(data, "data", 4));
	h->count++;
}

static bool all(void *arg)
{
	return ((struct heard *)arg)->count == 41;
}

static void receives_without_multishot(void **state)
{
	struct sockaddr_in a = {.sin_family = AF_INET,
				.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(a);
	struct heard h = {0};
	struct rf_loop *l = io_loop();
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int from = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	(void)state;
	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &len), 0);
	assert_int_equal(connect(from, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(rf_loop_receive(l, fd, got, &h), 0);
	for (int i = 0; i < 20; i++)
		assert_int_equal(send(from, "data", 4, 0), 4);
	assert_int_equal(send(from, "", 0, 0), 0);
	for (int i = 0; i < 20; i++)
		assert_int_equal(send(from, "data", 4, 0), 4);
	assert_true(io_run(l, all, &h, LIMIT_NS));
	assert_int_equal(h.wrong, 0);
	rf_loop_close(l);
	close(fd);
	close(from);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(falls_back_to_threads),
		cmocka_unit_test(a_seccomp_filter_is_named_not_the_sysctl),
		cmocka_unit_test(each_value_of_the_sysctl_has_its_advice),
		cmocka_unit_test(receives_without_multishot),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
