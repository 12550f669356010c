/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is sent for a daemon that has ended, see exit_message.h. */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "exit_message.h"
#include "ringfence/limits.h"

#define WILL_BYTES 256u /* a heartbeat without entries is half as long */

/* Of everything two: the daemon may die while it writes one, and the other is whole. */
struct rf_last_will {
	struct wills {
		atomic_uint newest; /* 1 or 2, 0 = none */
		struct will {
			size_t len;
			uint8_t datagram[WILL_BYTES];
		} copy[2];
	} area[RF_AREAS_MAX][RF_LAST_WILLS];
	atomic_uint newest_ways;
	struct ways {
		uint32_t count;
		struct rf_net_way way[RF_NET_WAYS_MAX];
	} ways[2];
	int fd[2];
	const struct rf_net *net; /* the daemon's */
};

int rf_last_will_start(struct rf_last_will **will)
{
	struct rf_last_will *w = mmap(NULL, sizeof(*w), PROT_READ | PROT_WRITE,
				      MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (w == MAP_FAILED)
		return -errno;
	w->fd[0] = w->fd[1] = -1;
	*will = w;
	return 0;
}

void rf_last_will_net(struct rf_last_will *w, const struct rf_net *net)
{
	w->net = net;
}

void rf_last_will_set(struct rf_last_will *w, unsigned area, unsigned which,
		      const uint8_t *datagram, size_t len)
{
	struct wills *of = &w->area[area][which];
	unsigned next = of->newest == 1 ? 2 : 1, next_ways = w->newest_ways == 1 ? 2 : 1;
	struct will *copy = &of->copy[next - 1];

	if (!len || len > sizeof(copy->datagram) || !w->net) {
		of->newest = 0;
		return;
	}
	rf_net_sockets(w->net, w->fd);
	w->ways[next_ways - 1].count = rf_net_ways(w->net, w->ways[next_ways - 1].way);
	w->newest_ways = next_ways;
	copy->len = len;
	memcpy(copy->datagram, datagram, len);
	of->newest = next;
}

int *rf_last_will_sockets(struct rf_last_will *w)
{
	return w->fd;
}

static void send_everywhere(struct will *w, struct ways *ways, const int fd[2])
{
	struct iovec datagram = {w->datagram, w->len};

	for (uint32_t i = 0; i < ways->count; i++) {
		struct msghdr m = rf_net_message(&ways->way[i], &datagram);

		/* a hint: whom it does not reach waits for the silence */
		(void)!sendmsg(fd[ways->way[i].to.sa.sa_family == AF_INET6], &m, MSG_NOSIGNAL);
	}
}

void rf_last_will_send(struct rf_last_will *w, unsigned area, unsigned which)
{
	struct wills *of = &w->area[area][which];

	if (of->newest)
		send_everywhere(&of->copy[of->newest - 1], &w->ways[w->newest_ways - 1], w->fd);
}
