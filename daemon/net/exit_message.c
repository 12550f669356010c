/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores and sends the exit messages, which notify the other nodes that this daemon has exited.
 */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "exit_message.h"
#include "ringfence/limits.h"

/*
 * Buffer size for the datagram that announces the daemon's exit. That datagram is a heartbeat
 * that lists no volumes, and needs about half of this size.
 */
#define EXIT_MESSAGE_BYTES 256u

/*
 * The prepared datagrams that announce the daemon's exit, in shared memory. The datagrams and
 * their destinations are double-buffered, so that one copy is intact if the daemon dies during
 * an update.
 */
struct rf_exit_messages {
	struct message_buffers {
		/*
		 * Selects the valid buffer: 1 for copy[0], 2 for copy[1], or 0 if no message is
		 * stored.
		 */
		atomic_uint newest;
		struct exit_datagram {
			size_t len;
			uint8_t datagram[EXIT_MESSAGE_BYTES];
		} copy[2];
	} area[RF_AREAS_MAX][RF_EXIT_MESSAGE_KINDS];
	atomic_uint newest_paths;
	struct path_list {
		uint32_t count;
		struct rf_net_path path[RF_NET_PATHS_MAX];
	} paths[2];
	int fd[2];
	/*
	 * Only the daemon may use the `net` pointer. The helper process that announces the
	 * daemon's exit (the state holder) shares this struct, but not the memory that `net`
	 * points to.
	 */
	const struct rf_net *net;
};

int rf_exit_message_create(struct rf_exit_messages **messages)
{
	struct rf_exit_messages *w = mmap(NULL, sizeof(*w), PROT_READ | PROT_WRITE,
					  MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (w == MAP_FAILED)
		return -errno;
	w->fd[0] = w->fd[1] = -1;
	*messages = w;
	return 0;
}

void rf_exit_message_set_net(struct rf_exit_messages *w, const struct rf_net *net)
{
	w->net = net;
}

void rf_exit_message_set(struct rf_exit_messages *w, unsigned area, unsigned kind,
			 const uint8_t *datagram, size_t len)
{
	struct message_buffers *buffers = &w->area[area][kind];
	unsigned next = buffers->newest == 1 ? 2 : 1, next_paths = w->newest_paths == 1 ? 2 : 1;
	struct exit_datagram *copy = &buffers->copy[next - 1];

	if (!len || len > sizeof(copy->datagram) || !w->net) {
		buffers->newest = 0;
		return;
	}
	rf_net_get_sockets(w->net, w->fd);
	w->paths[next_paths - 1].count =
		rf_net_get_paths(w->net, w->paths[next_paths - 1].path);
	w->newest_paths = next_paths;
	copy->len = len;
	memcpy(copy->datagram, datagram, len);
	buffers->newest = next;
}

int *rf_exit_message_sockets(struct rf_exit_messages *w)
{
	return w->fd;
}

static void send_on_all_paths(struct exit_datagram *w, struct path_list *paths, const int fd[2])
{
	struct iovec datagram = {w->datagram, w->len};

	for (uint32_t i = 0; i < paths->count; i++) {
		struct msghdr m = rf_net_make_msghdr(&paths->path[i], &datagram);

		/*
		 * Errors are ignored, because a node that misses the message detects the exit
		 * by timeout.
		 */
		(void)!sendmsg(fd[paths->path[i].to.sa.sa_family == AF_INET6], &m,
			       MSG_NOSIGNAL);
	}
}

void rf_exit_message_send(struct rf_exit_messages *w, unsigned area, unsigned kind)
{
	struct message_buffers *buffers = &w->area[area][kind];

	if (buffers->newest)
		send_on_all_paths(&buffers->copy[buffers->newest - 1],
				  &w->paths[w->newest_paths - 1], w->fd);
}
