/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rejects late writes from a client's old connection after the client has reconnected in the
 * same epoch. When a client closes its socket during a network outage, its kernel continues to
 * retransmit the queued requests. They can arrive after the reconnect, and would overwrite
 * newer data.
 *
 * A connection is "overtaken" once a connection that was opened later has written to the same
 * device. An overtaken connection is either abandoned, or is one of several working connections
 * of a multi-conn client. NBD does not identify clients, so the server distinguishes the two
 * cases by the TCP FIN that ends an abandoned connection. The next write on an overtaken
 * connection waits briefly, and is refused if a FIN arrives. With writers=one, the write is
 * refused without waiting.
 */
#include <limits.h>
#include <sys/socket.h>
#include <time.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "plugin.h"

/*
 * The wait for the client's FIN is longer than a delayed ACK or one retransmission on a local
 * network (TCP_DELACK_MAX and TCP_RTO_MIN in include/net/tcp.h).
 */
#define CLOSE_WAIT_NS 250000000u

/*
 * Replies to refused requests are spaced by this interval. nbdkit 1.32.5 can abort if two
 * threads reply to a closed socket at once (the assertion in raw_send_socket(),
 * server/connections.c).
 */
#define REPLY_SPACING_NS 10000000

void rf_writer_init(struct rf_writer *w)
{
	static atomic_ullong connections;

	w->serial = atomic_fetch_add(&connections, 1) + 1;
	w->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

/*
 * Enlarges the receive buffer of a socket. The client's FIN arrives only after all its queued
 * requests, so those requests must fit into the buffer.
 * - SO_RCVLOWAT enlarges the buffer up to net.ipv4.tcp_rmem[2] (tcp_set_rcvlowat() in
 *   net/ipv4/tcp.c). SO_RCVBUF is not used, because it is limited to net.core.rmem_max and
 *   disables autotuning.
 * - Peeking at the socket sends a window update at once (tcp_cleanup_rbuf() in net/ipv4/tcp.c).
 *   With a closed window, the client would otherwise learn of the new space only from its next
 *   window probe, after 200 ms or more.
 * - A listening socket is skipped. A client that connects meanwhile would inherit SO_RCVLOWAT
 *   (sk_clone_lock() in net/core/sock.c), and its requests would never wake the server.
 */
static void enlarge_receive_buffer(int fd)
{
	const int largest = INT_MAX, normal = 1;
	char byte;

	if (!rf_is_tcp(fd) || !rf_is_client_socket(fd) ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &largest, sizeof(largest)))
		return;
	setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &normal, sizeof(normal));
	(void)!recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
}

/*
 * Returns true if the client of the current request is still connected. nbdkit_nanosleep()
 * fails as soon as the client has closed its socket, even with unread requests pending
 * (POLLRDHUP in nbdkit's server/public.c).
 */
static bool is_client_connected(void)
{
	struct sockaddr_storage peer;
	socklen_t length = sizeof(peer);

	if (!nbdkit_peer_name((struct sockaddr *)&peer, &length) && peer.ss_family == AF_UNIX)
		return !nbdkit_nanosleep(0, 0);
	/*
	 * nbdkit does not expose the client's socket, so enlarge the buffers of all TCP
	 * sockets.
	 */
	rf_for_each_descriptor(enlarge_receive_buffer);
	return !nbdkit_nanosleep(0, CLOSE_WAIT_NS);
}

/*
 * Marks this connection as the newest writer of the device, and waits for the writes of older
 * connections that are in progress.
 */
static void register_writer(struct rf_export *e)
{
	unsigned long long newest = atomic_load(&e->device->newest_writer);

	while (newest < e->writer.serial &&
	       !atomic_compare_exchange_weak(&e->device->newest_writer, &newest,
					     e->writer.serial))
		;
	rf_epoch_lock_drain(&e->volume->epoch_lock);
	atomic_store(&e->writer.checked_serial, e->writer.serial);
}

bool rf_writer_is_checked(const struct rf_export *e, bool is_write)
{
	uint64_t checked = atomic_load(&e->writer.checked_serial);

	if (!is_write)
		return !atomic_load(&e->writer.is_replaced);
	return checked && checked >= atomic_load(&e->device->newest_writer);
}

bool rf_writer_check(struct rf_export *e)
{
	const struct timespec spacing = {.tv_nsec = REPLY_SPACING_NS};
	struct rf_writer *w = &e->writer;

	pthread_mutex_lock(&w->lock);
	if (!atomic_load(&w->checked_serial))
		register_writer(e);
	if (atomic_load(&w->is_replaced)) {
		nanosleep(&spacing, NULL);
	} else if (!rf_writer_is_checked(e, true)) {
		if (e->target->is_single_writer || !is_client_connected())
			atomic_store(&w->is_replaced, true);
		else
			atomic_store(&w->checked_serial,
				     atomic_load(&e->device->newest_writer));
	}
	pthread_mutex_unlock(&w->lock);
	return !atomic_load(&w->is_replaced);
}
