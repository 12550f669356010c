/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends netlink requests. See netlink.h. */
#include <errno.h>

#include "netlink.h"

/* netlink_recvmsg() in the kernel limits each part of a dump to this size. */
#define REPLY_BYTES 32768

void *rf_netlink_begin(struct rf_netlink_request *q, uint16_t type, uint16_t flags,
		       size_t family_bytes)
{
	*q = (struct rf_netlink_request){0};
	q->header = mnl_nlmsg_put_header(q->buffer);
	q->header->nlmsg_type = type;
	q->header->nlmsg_flags = NLM_F_REQUEST | flags;
	return mnl_nlmsg_put_extra_header(q->header, family_bytes);
}

/*
 * NLMSG_ERROR and NLMSG_DONE both begin with 0 or a negative errno value. The default handler
 * of libmnl would take a dump that has failed as complete.
 */
static int end_reply(const struct nlmsghdr *h, void *ctx)
{
	(void)ctx;
	errno = -*(const int *)mnl_nlmsg_get_payload(h);
	return errno ? MNL_CB_ERROR : MNL_CB_STOP;
}

static int read_reply(const struct mnl_socket *socket, mnl_cb_t visit, void *ctx)
{
	mnl_cb_t control[] = {[NLMSG_ERROR] = end_reply, [NLMSG_DONE] = end_reply};
	alignas(struct nlmsghdr) char reply[REPLY_BYTES];
	int rc;

	do {
		const ssize_t bytes = mnl_socket_recvfrom(socket, reply, sizeof(reply));

		if (bytes <= 0)
			return -EIO;
		rc = mnl_cb_run2(reply, (size_t)bytes, 0, 0, visit, ctx, control,
				 MNL_ARRAY_SIZE(control));
	} while (rc == MNL_CB_OK);
	return rc == MNL_CB_STOP ? 0 : -errno;
}

int rf_netlink_send(int protocol, const struct rf_netlink_request *q, mnl_cb_t visit, void *ctx)
{
	struct mnl_socket *socket = mnl_socket_open2(protocol, SOCK_CLOEXEC);
	int rc = -EIO;

	if (!socket)
		return rc;
	if (mnl_socket_sendto(socket, q->header, q->header->nlmsg_len) >= 0)
		rc = read_reply(socket, visit, ctx);
	mnl_socket_close(socket);
	return rc;
}
