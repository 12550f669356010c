/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packets of a helper, see helper_client.h. */
#include <unistd.h>

#include "helper_client.h"

static void readable(struct rf_op *op, int res, bool more)
{
	struct rf_packets *p = op->owner;
	int fd[RF_HELPER_FDS];
	ssize_t n;

	(void)res;
	(void)more;
	while ((n = rf_helper_receive(p->from, p->packet, p->bytes, fd, RF_HELPER_FDS)) > 0) {
		if (n == (ssize_t)p->bytes)
			p->take(p->owner, fd);
		for (unsigned i = 0; i < RF_HELPER_FDS; i++)
			if (fd[i] >= 0)
				close(fd[i]);
	}
	if (n == 0) {
		rf_helper_died(p->from);
		p->died(p->owner);
	} else {
		rf_loop_poll(p->loop, op, p->from->fd);
	}
}

void rf_packets_attach(struct rf_packets *p, struct rf_loop *loop)
{
	p->loop = loop;
	p->op = (struct rf_op){.done = readable, .owner = p};
	if (p->from->fd >= 0)
		rf_loop_poll(loop, &p->op, p->from->fd);
}
