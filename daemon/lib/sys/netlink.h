/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends netlink(7) requests with libmnl. A request can wait for a lock of the kernel. */
#ifndef RF_DAEMON_LIB_SYS_NETLINK_H
#define RF_DAEMON_LIB_SYS_NETLINK_H

#include <libmnl/libmnl.h>

struct rf_netlink_request {
	alignas(struct nlmsghdr) char buffer[256];
	struct nlmsghdr *header; /* Points to `buffer`, for mnl_attr_put(). */
};

/*
 * Begins a request. `flags` must contain NLM_F_ACK or NLM_F_DUMP, so that the reply has an end.
 * Returns the zeroed header of the protocol family, which has `family_bytes` bytes.
 */
void *rf_netlink_begin(struct rf_netlink_request *q, uint16_t type, uint16_t flags,
		       size_t family_bytes);
/*
 * Sends a request, and passes each message of the reply to `visit`, which may be NULL. Returns
 * 0 or the kernel's -errno. The result is -EINTR if the data has changed during a dump, and
 * -EIO if the socket has failed.
 */
int rf_netlink_send(int protocol, const struct rf_netlink_request *q, mnl_cb_t visit,
		    void *ctx);

#endif
