/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Helper processes: creation, packet transport and the serving loop.
 *
 * The daemon's event loop must not block, so a helper process runs each operation that can,
 * such as opening a device or reading a file. The two processes exchange packets over a
 * SOCK_SEQPACKET socket pair. The daemon's side is in daemon/io/helper_client.h.
 */
#ifndef RF_DAEMON_LIB_SYS_HELPER_H
#define RF_DAEMON_LIB_SYS_HELPER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/*
 * Returns the path of a ringfence program. The function searches the directory of the running
 * program (for a build tree) and libexec, and returns only the name if the program is in
 * neither. The result is valid until the next call.
 */
const char *rf_helper_path(const char *name);

struct rf_helper {
	pid_t pid; /* The PID is 0 if there is no child process to reap. */
	int fd;    /* The daemon's end of the socket pair, or -1 if it is closed. */
};

/*
 * Forks a process that calls work(arg, socket) and then exits. The process inherits only the
 * standard descriptors, and the kernel kills it when the daemon exits. Returns 0 or -errno.
 */
int rf_helper_start(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		    void *arg);

#define RF_HELPER_FDS 2u /* The maximum number of descriptors in one packet. */

/* Sets the size of the send buffer. Exceeding wmem_max requires CAP_NET_ADMIN (socket(7)). */
static inline void rf_packet_set_buffer(int socket, int bytes)
{
	if (setsockopt(socket, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/* Sends a packet without blocking. Returns 0, -EAGAIN if the socket is full, or -errno. */
int rf_packet_try_send(int socket, const void *packet, size_t bytes);
/* Sends a packet with descriptors, which stay open. May block. Returns 0 or -errno. */
int rf_packet_send(int socket, const void *packet, size_t bytes, const int *fd, unsigned fds);
/* Receives a packet without blocking and returns the result of recvmsg(2). Entries of fd[] for
 * which no descriptor arrived are set to -1. */
ssize_t rf_packet_try_receive(int socket, void *packet, size_t bytes, int *fd, unsigned fds);
/* Waits for a packet. Returns false if the peer closed the socket or the packet is short. */
bool rf_packet_receive(int socket, void *packet, size_t bytes);

struct rf_helper_request {
	/* Identifies the object that the request concerns, for example by a volume index. */
	uint32_t key;
	/* Each helper defines the meaning of `flags` and `value`. */
	uint32_t flags;
	uint64_t value;
};

struct rf_helper_server;
typedef void rf_helper_handler(struct rf_helper_server *, const struct rf_helper_request *);

struct rf_helper_server {
	/*
	 * The state of a helper process's request loop. Set the members from `socket` to
	 * `after_reply` before calling rf_helper_serve().
	 */
	int socket;
	void *ctx;
	void *reply; /* The reply buffer is zeroed before each request and after each packet. */
	size_t reply_bytes;
	/*
	 * This callback handles one request. It writes the response to `reply`, and stores any
	 * descriptors to send at the start of the array `fd`.
	 */
	rf_helper_handler *handle;
	/*
	 * This optional callback runs after the reply has been sent, for slow work that must
	 * not delay the reply.
	 */
	void (*after_reply)(void *ctx, const struct rf_helper_request *request);

	/*
	 * These descriptors are sent with the reply and then closed. -1 marks an unused entry.
	 */
	int fd[RF_HELPER_FDS];
	/*
	 * True if this helper process, which runs blocking operations for the daemon, failed to
	 * send a reply on its socket.
	 */
	bool has_failed;
};

/* Calls rf_helper_serve() with a reply buffer of its own, and without `after_reply`. */
void rf_helper_answer(void *ctx, int socket, rf_helper_handler *handle, size_t reply_bytes);
/* Answers requests in order, until the daemon closes the socket or a reply cannot be sent. */
void rf_helper_serve(struct rf_helper_server *server);
/*
 * Sends the reply buffer to the daemon immediately. If a reply has several packets, the request
 * handler calls this for each packet except the last.
 */
void rf_helper_send_reply(struct rf_helper_server *server);

#endif
