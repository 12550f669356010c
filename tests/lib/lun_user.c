/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-lun-user KIND NODE [LUN]
 *
 * Holds the device NODE in one way, and runs the fencer's search for the users of LUN, which
 * defaults to NODE. KIND is one of:
 *
 *   find                 hold nothing
 *   read, write, claim   hold a read-only, a writable or an exclusive descriptor
 *   thread               hold a writable descriptor that only another thread has
 *   map, ring, send      hold only a mapping, a file of an io_uring, or a descriptor in flight
 *   receive              like send, and receive the descriptor when the search first sleeps
 *   send-and-read        like send, and also hold a read-only descriptor
 *
 * Prints the user and exits with 1 if one is found. Exits with 77 if io_uring is unavailable.
 */
#include <fcntl.h>
#include <linux/io_uring.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fence/fencer/reservation/host_activity.h"

static pthread_barrier_t has_own_table;
static int pair[2];
static bool receives;

static void require(bool is_ok, const char *operation)
{
	if (is_ok)
		return;
	perror(operation);
	exit(2);
}

static void *keep_descriptors(void *arg)
{
	require(!unshare(CLONE_FILES), "unshare");
	pthread_barrier_wait(&has_own_table);
	pause();
	return arg;
}

static void pass_to_thread(void)
{
	pthread_t thread;

	pthread_barrier_init(&has_own_table, NULL, 2);
	require(!pthread_create(&thread, NULL, keep_descriptors, NULL), "pthread_create");
	pthread_barrier_wait(&has_own_table);
}

static void register_with_ring(int fd)
{
	struct io_uring_params params = {0};
	long ring = syscall(SYS_io_uring_setup, 1, &params);

	if (ring < 0)
		exit(77);
	require(!syscall(SYS_io_uring_register, ring, IORING_REGISTER_FILES, &fd, 1),
		"register");
}

static void send_to_socket(int fd)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = {0};
	struct msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};
	struct cmsghdr *header = CMSG_FIRSTHDR(&message);

	header->cmsg_level = SOL_SOCKET;
	header->cmsg_type = SCM_RIGHTS;
	header->cmsg_len = CMSG_LEN(sizeof(fd));
	memcpy(CMSG_DATA(header), &fd, sizeof(fd));
	require(!socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) && !sendmsg(pair[0], &message, 0),
		"sendmsg");
}

int __real_usleep(useconds_t us);
int __wrap_usleep(useconds_t us);

int __wrap_usleep(useconds_t us)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	struct msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};

	if (receives)
		recvmsg(pair[1], &message, MSG_DONTWAIT);
	return __real_usleep(us);
}

static void hold_device(const char *kind, const char *node)
{
	int fd = open(node, !strcmp(kind, "read")    ? O_RDONLY
			    : !strcmp(kind, "claim") ? O_RDONLY | O_EXCL
						     : O_RDWR);

	require(fd >= 0, node);
	receives = !strcmp(kind, "receive");
	if (!strcmp(kind, "send-and-read"))
		require(open(node, O_RDONLY) >= 0, node);
	if (!strcmp(kind, "thread"))
		pass_to_thread();
	else if (!strcmp(kind, "map"))
		require(mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0) != MAP_FAILED, "mmap");
	else if (!strcmp(kind, "ring"))
		register_with_ring(fd);
	else if (receives || !strncmp(kind, "send", 4))
		send_to_socket(fd);
	else
		return;
	close(fd);
}

int main(int argc, char **argv)
{
	char user[160];

	if (argc < 3)
		return 2;
	if (strcmp(argv[1], "find") != 0)
		hold_device(argv[1], argv[2]);
	if (!rf_pr_find_user(argv[argc - 1], RF_PR_USERS_DISCONNECTED, user, sizeof(user)))
		return 0;
	puts(user);
	return 1;
}
