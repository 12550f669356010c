/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Network interfaces that come and go, and their carrier: rtnetlink(7). */
#ifndef RF_IO_LINKS_H
#define RF_IO_LINKS_H

#include "daemon/io/loop.h"

struct rf_links {
	struct rf_loop *loop;
	struct rf_op op;
	int fd;
	/* ifindex 0: an address changed, or it is not known what did */
	void (*noted)(void *owner, unsigned ifindex, bool carrier);
	void *owner;
};

/* 0 or -errno. `links` stays where it is. */
int rf_links_open(struct rf_links *links, struct rf_loop *loop,
		  void (*noted)(void *owner, unsigned ifindex, bool carrier), void *owner);
/* Only when the loop is closed already. */
void rf_links_close(struct rf_links *links);

#endif
