/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connections to a target, each step bounded in time. Only connect.c, which makes them, and
 * nbd_client.c know libnbd.
 */
#ifndef RF_FENCE_TARGET_NBD_CLIENT_H
#define RF_FENCE_TARGET_NBD_CLIENT_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

struct nbd_handle;

struct rf_link {
	struct nbd_handle *nbd; /* NULL: none */
	char text[160];         /* what went wrong last */
	int error;              /* and its errno */
	bool yield;             /* give up when rf_fencer_urgent() says so, */
	bool idle;              /* or when anything is asked */
	uint64_t until_ms;      /* of rf_fencer_now_ms(); set before each call below */
};

enum rf_link_result {
	RF_LINK_OK = 0,
	RF_LINK_REFUSED,     /* the target answered no */
	RF_LINK_UNREACHABLE, /* nothing was asked of it */
	RF_LINK_LOST,        /* asked, and no answer came: it may happen yet */
};

/* Connect and stay in negotiation. */
enum rf_link_result rf_link_dial(struct rf_link *l, const char *uri);
/* Has the target open an export and close it again. After REFUSED one can ask for another. */
enum rf_link_result rf_link_knock(struct rf_link *l, const char *name);
/* The text of a stat export of so many bytes. text: one more, and it must outlive the link. */
enum rf_link_result rf_link_text(struct rf_link *l, const char *name, char *text,
				 uint32_t bytes);
/* Of one that is in negotiation and was asked nothing: the server has not hung up. */
bool rf_link_quiet(const struct rf_link *l);
void rf_link_drop(struct rf_link *l);

/* ---- for connect.c: several at once ---- */
/* Its time is over, or something else is asked: the error is set. */
bool rf_link_over(struct rf_link *l);
/* Never negative, which poll(2) takes for no limit. */
int rf_link_left_ms(const struct rf_link *l);
struct pollfd rf_link_pollfd(struct nbd_handle *nbd);
/* After poll: 0, or -1 with the error set. */
int rf_link_step(struct rf_link *l, struct nbd_handle *nbd, short revents);
void rf_link_nbd_error(struct rf_link *l); /* libnbd's last one */

/* Return the identity of the server that accepted rf_link_knock() for a data export, or 0 if
 * the server is too old to have one. */
uint64_t rf_link_server_identity(const struct rf_link *l);

#endif
