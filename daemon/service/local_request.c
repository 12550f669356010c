/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the client of the supervisor's socket. See local_request.h. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "local_request.h"
#include "ringfence/control.h"

int rf_local_request_send(enum rf_local_verb verb, enum rf_service_level level,
			  const char *name)
{
	const struct sockaddr_un address = {AF_UNIX, RF_SUPERVISOR_SOCKET};
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct rf_local_request request = {.verb = verb, .level = level};
	int rc;

	if (fd < 0)
		return -errno;
	snprintf(request.name, sizeof(request.name), "%s", name);
	if (!connect(fd, (const struct sockaddr *)&address, sizeof(address)) &&
	    send(fd, &request, sizeof(request), MSG_NOSIGNAL) >= 0)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

bool rf_local_request_receive(int fd, int timeout_ms, struct rf_local_reply *reply)
{
	if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) <= 0)
		return false;
	if (recv(fd, reply, sizeof(*reply), 0) != sizeof(*reply))
		*reply = (struct rf_local_reply){.code = RF_EXIT_UNREACHABLE,
						 .text = "ringfence-supervisor has exited."};
	reply->text[sizeof(reply->text) - 1] = 0;
	return true;
}
