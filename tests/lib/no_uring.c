/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-no-uring [--without CALL] COMMAND...
 *
 * Runs COMMAND with io_uring denied, as with the default seccomp filters of container runtimes
 * or with kernel.io_uring_disabled = 2. With --without, it instead simulates a kernel that
 * lacks the system call CALL.
 */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static int deny_syscall(unsigned call, unsigned error)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = {.len = sizeof(code) / sizeof(*code), .filter = code};

	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

static int disable_syscall(const char *name)
{
	if (!strcmp(name, "close_range"))
		return deny_syscall(SYS_close_range, ENOSYS);
	if (!strcmp(name, "pidfd_open"))
		return deny_syscall(SYS_pidfd_open, ENOSYS);
	if (!strcmp(name, "pidfd_send_signal"))
		return deny_syscall(SYS_pidfd_send_signal, ENOSYS);
	errno = EINVAL;
	return -1;
}

int main(int argc, char **argv)
{
	const char *call = argc > 3 && !strcmp(argv[1], "--without") ? argv[2] : NULL;
	char **command = argv + (call ? 3 : 1);

	if (argc < 2 ||
	    (call ? disable_syscall(call) : deny_syscall(SYS_io_uring_setup, EPERM)) != 0) {
		perror("rf-no-uring [--without CALL] COMMAND");
		return 2;
	}
	execvp(*command, command);
	perror(*command);
	return 127;
}
