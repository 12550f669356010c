/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connections to a target, each step bounded in time. Only connect.c, which makes them, and
 * nbd_client.c know libnbd.
 */
#ifndef RF_FENCE_FENCER_TARGET_NBD_CLIENT_H
#define RF_FENCE_FENCER_TARGET_NBD_CLIENT_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

struct nbd_handle;

struct rf_link {
	struct nbd_handle *nbd; /* NULL: none */
	char text[160];         /* what went wrong last */
	int error;              /* and its errno */
	bool yields_to_revoke;  /* give up when rf_fencer_has_urgent_request() says so, */
	bool yields_to_any;     /* or when anything is asked */
	uint64_t deadline_ms;   /* of rf_fencer_now_ms(); set before each call below */
};

enum rf_link_result {
	RF_LINK_OK = 0,
	RF_LINK_REFUSED,     /* the target answered no */
	RF_LINK_UNREACHABLE, /* nothing was asked of it */
	RF_LINK_NO_REPLY,    /* asked, and no answer came: it may happen yet */
};

/* Connect and stay in negotiation. */
enum rf_link_result rf_link_connect(struct rf_link *l, const char *uri);
/* Has the target open an export and close it again. After REFUSED one can ask for another. */
enum rf_link_result rf_link_probe_export(struct rf_link *l, const char *name);
/* The text of a stat export of so many bytes. text: one more, and it must outlive the link. */
enum rf_link_result rf_link_read_text(struct rf_link *l, const char *name, char *text,
				      uint32_t bytes);
/* Of one that is in negotiation and was asked nothing: the server has not hung up. */
bool rf_link_is_connected(const struct rf_link *l);
void rf_link_close(struct rf_link *l);

/* ---- for connect.c: several at once ---- */
/* Its time is over, or something else is asked: the error is set. */
bool rf_link_should_abort(struct rf_link *l);
/* Never negative, which poll(2) takes for no limit. */
int rf_link_remaining_ms(const struct rf_link *l);
struct pollfd rf_link_pollfd(struct nbd_handle *nbd);
/* After poll: 0, or -1 with the error set. */
int rf_link_handle_events(struct rf_link *l, struct nbd_handle *nbd, short revents);
void rf_link_store_nbd_error(struct rf_link *l); /* libnbd's last one */

/* Return the identity of the server that accepted rf_link_probe_export() for a data export, or
 * 0 if the server is too old to have one. */
uint64_t rf_link_server_identity(const struct rf_link *l);

#endif
