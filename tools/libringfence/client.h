/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Declares the client of the control socket (ringfence/control.h), which the command-line tools
 * and libringfence share. The client keeps no state between calls and prints nothing.
 */
#ifndef RF_TOOLS_LIBRINGFENCE_CLIENT_H
#define RF_TOOLS_LIBRINGFENCE_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"

/*
 * Sets how long a client waits for the daemon's reply. The timeout is somewhat below one
 * second, so that a command can report a hung daemon within a second even on a busy host.
 */
#define RF_CTL_REPLY_TIMEOUT_MS 800

union rf_ctl_packet {
	struct rf_ctl_head h;
	struct rf_ctl_done done;
	struct rf_ctl_member area;
	struct rf_ctl_lease volume;
	struct rf_ctl_peer node;
	struct rf_ctl_event event;
	struct rf_ctl_data data;
	struct rf_ctl_work work;
	struct rf_ctl_metric metric;
	struct rf_ctl_change change;
	struct rf_ctl_device device;
	struct rf_ctl_values values;
	struct rf_ctl_obstacles obstacles;
	struct rf_ctl_pool pool;
	struct rf_ctl_host host;
	struct rf_ctl_holder holder;
	struct rf_ctl_result result;
};

/* Returns the time in nanoseconds on CLOCK_BOOTTIME, the clock on which leases are measured. */
uint64_t rf_ctl_now_ns(void);
/*
 * Connects to the control socket. Returns a file descriptor or -errno. -EAGAIN means that the
 * daemon accepted no connection within RF_CTL_REPLY_TIMEOUT_MS.
 */
int rf_ctl_connect(const char *path);
int rf_ctl_connect_within(const char *path, long long timeout_ms);
/*
 * Sets the magic number and version of a request, and sends the request followed by `data`.
 * Returns 0 or -errno.
 */
int rf_ctl_send(int fd, struct rf_ctl_request *q, const void *data, size_t bytes);
/* Also passes the descriptor `passed`, unless it is -1. */
int rf_ctl_send_fd(int fd, struct rf_ctl_request *q, const void *data, size_t bytes,
		   int passed);
/*
 * Receives one packet. Returns 1 if `*p` holds a complete packet whose strings are terminated,
 * or 0 if `timeout_ms` has expired. A negative timeout means no limit. Returns -EPROTO for a
 * packet of another protocol version, and -EPIPE if the connection is closed. Of a packet of
 * an unknown kind, only the head is valid, and the caller must ignore it.
 */
int rf_ctl_receive(int fd, union rf_ctl_packet *p, long long timeout_ms);
/* Also stores a descriptor that arrives with the packet in `*passed`, unless that is NULL. */
int rf_ctl_receive_fd(int fd, union rf_ctl_packet *p, long long timeout_ms, int *passed);
typedef void (*rf_ctl_row)(void *arg, const union rf_ctl_packet *row);
/*
 * Passes each reply row to `row` until the final DONE packet arrives, and stores that packet in
 * `done`. Returns 0, -ETIMEDOUT, or an error of rf_ctl_receive().
 */
int rf_ctl_read_reply(int fd, long long timeout_ms, rf_ctl_row row, void *arg,
		      struct rf_ctl_done *done);
/*
 * Formats a message, with a recommended action, for the negative errno value `error` on the
 * control socket `path`.
 */
void rf_ctl_format_error(char *text, size_t bytes, const char *path, int error);

#endif
