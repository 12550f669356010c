/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a helper (sys/helper.h) answers, on the loop. */
#ifndef RF_IO_PACKETS_H
#define RF_IO_PACKETS_H

#include "daemon/lib/sys/helper.h"
#include "loop.h"

struct rf_packets {
	struct rf_helper *from;
	void *packet; /* where each is put; of another size than `bytes` it is passed over */
	size_t bytes;
	/* What stays in fd[] is closed afterwards: who keeps one puts -1 there. */
	void (*take)(void *owner, int fd[RF_HELPER_FDS]);
	void (*died)(void *owner); /* once; nothing can be asked any more */
	void *owner;
	/* its own: */
	struct rf_loop *loop;
	struct rf_op op;
};

/* Nothing comes from a helper that was never started. */
void rf_packets_attach(struct rf_packets *packets, struct rf_loop *loop);

#endif
