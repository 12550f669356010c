/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the control socket to the event loop. See channel.h. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "channel.h"

#define RECONNECT_MS 200

static int on_channel_input(sd_event_source *source, int fd, uint32_t events, void *channel)
{
	struct channel *c = channel;
	union daemon_packet p = {0};
	const ssize_t n = recv(fd, &p, sizeof(p), MSG_DONTWAIT);

	(void)source;
	(void)events;
	if (n < 0 && errno == EAGAIN)
		return 0;
	if (n >= (ssize_t)sizeof(p.common.h) && p.common.h.magic == RF_CTL_MAGIC &&
	    p.common.h.version == RF_CTL_VERSION) {
		c->on_packet(c->owner, &p);
		return 0;
	}
	channel_close(c);
	supervisor.has_news = true;
	c->on_packet(c->owner, NULL);
	return 0;
}

int channel_open(struct channel *c, void (*on_packet)(void *owner, const void *packet),
		 void *owner)
{
	int fd;

	if (!has_time_come(c->retry_ms))
		return -EAGAIN;
	c->retry_ms = supervisor.now_ms + RECONNECT_MS;
	fd = rf_ctl_connect_within(RF_CTL_PATH, 0);
	if (fd < 0) {
		has_time_come(c->retry_ms);
		return fd;
	}
	c->on_packet = on_packet;
	c->owner = owner;
	sd_event_add_io(supervisor.loop, &c->source, fd, EPOLLIN, on_channel_input, c);
	sd_event_source_set_io_fd_own(require_memory(c->source), true);
	/* The end of a leadership must be known before the stop of a unit is judged. */
	sd_event_source_set_priority(c->source, SD_EVENT_PRIORITY_IMPORTANT);
	return 0;
}

bool channel_send(struct channel *c, struct rf_ctl_request request, const char *volume,
		  const void *data, size_t bytes)
{
	snprintf(request.volume, sizeof(request.volume), "%s", volume);
	return c->source &&
	       !rf_ctl_send(sd_event_source_get_io_fd(c->source), &request, data, bytes);
}

void channel_close(struct channel *c)
{
	c->source = sd_event_source_disable_unref(c->source);
}
