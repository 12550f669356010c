/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives device events (uevents) from the kernel. See uevents.h. */
#include <errno.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "uevents.h"

/* The kernel sends uevents to this netlink group. udev uses group 2. */
#define KERNEL_GROUP 1u
#define EVENT_BYTES 8192

int rf_uevents_open(void)
{
	struct sockaddr_nl a = {.nl_family = AF_NETLINK, .nl_groups = KERNEL_GROUP};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
			NETLINK_KOBJECT_UEVENT);

	if (fd >= 0 && bind(fd, (struct sockaddr *)&a, sizeof(a)) < 0) {
		close(fd);
		return -1;
	}
	return fd;
}

bool rf_uevents_drain(int fd, bool (*wanted)(const char *event, size_t bytes), bool lost)
{
	char event[EVENT_BYTES];
	bool any = false;

	for (;;) {
		struct sockaddr_nl from = {.nl_pid = 0};
		socklen_t from_bytes = sizeof(from);
		ssize_t n = recvfrom(fd, event, sizeof(event), MSG_DONTWAIT,
				     (struct sockaddr *)&from, &from_bytes);

		/* Only messages from the kernel have the sender ID 0. */
		if (n > 0)
			any |= !from.nl_pid && wanted(event, (size_t)n);
		else if (n < 0 && errno == ENOBUFS)
			any |= lost;
		else if (n == 0 || errno != EINTR)
			return any;
	}
}

bool rf_uevent_contains(const char *event, size_t bytes, const char *text, bool exact)
{
	for (size_t n, want = strlen(text); bytes; event += n, bytes -= n) {
		n = strnlen(event, bytes);
		if ((exact ? n == want : n >= want) && !memcmp(event, text, want))
			return true;
		n += n < bytes;
	}
	return false;
}
