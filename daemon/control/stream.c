/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Streams the replies whose size grows with the number of volumes and nodes. The daemon stores
 * only the number of the next step, and produces that step when the socket is writable. A
 * client that does not read therefore costs no time, and no memory beyond its socket's buffer.
 */
#include "client.h"
#include "daemon/lib/sys/helper.h"

/*
 * The kernel doubles this size (socket(7)), and reports the socket as writable while at most a
 * quarter of it is used (unix_writable() in net/unix/af_unix.c). A step thus has room for 300
 * KiB, including the overhead of its packets. The default of net.core.wmem_max permits this
 * size.
 */
#define STREAM_BUFFER_BYTES (208 << 10)

void rf_client_start_stream(struct rf_control *c, struct client *k, rf_control_step_fn *stream)
{
	k->stream = stream;
	k->step = 0;
	rf_packet_set_buffer(k->fd, STREAM_BUFFER_BYTES);
	rf_client_update_events(c, k);
}

static void send_next_step(struct rf_control *c, struct client *k)
{
	k->is_writable = false;
	if (!k->stream(c->ops.ctx, k->step++, rf_client_send_row, k)) {
		k->stream = NULL;
		rf_packet_set_buffer(k->fd, RF_CLIENT_BUFFER_BYTES);
		rf_client_send_done(k, RF_EXIT_YES, "%s", "");
	}
	rf_client_update_events(c, k);
}

bool rf_control_continue_stream(struct rf_control *c)
{
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k;

		c->last_streamed = (c->last_streamed + 1) % c->end;
		k = &c->client[c->last_streamed];
		if (k->is_writable && !k->is_disconnected) {
			send_next_step(c, k);
			return true;
		}
	}
	return false;
}
