/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The client of the control socket (ringfence/control.h): one for the tool and
 * libringfence. It keeps nothing between two calls and says nothing by itself.
 */
#ifndef RF_TOOLS_LIBRINGFENCE_CLIENT_H
#define RF_TOOLS_LIBRINGFENCE_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/control.h"

#define RF_CTL_REPLY_TIMEOUT_MS 800 /* "within a second", with what else a busy host does */

union rf_ctl_packet {
	struct rf_ctl_head h;
	struct rf_ctl_done done;
	struct rf_ctl_daemon daemon;
	struct rf_ctl_area area;
	struct rf_ctl_volume volume;
	struct rf_ctl_node node;
	struct rf_ctl_event event;
	struct rf_ctl_data data;
	struct rf_ctl_work work;
	struct rf_ctl_metric metric;
	struct rf_ctl_change change;
	struct rf_ctl_damage damage;
	struct rf_ctl_fence fence;
	struct rf_ctl_key key;
	struct rf_ctl_device device;
	struct rf_ctl_value value;
};

/* The boot clock, on which leases count. */
uint64_t rf_ctl_now_ns(void);
/* A descriptor, or -errno; -EAGAIN: the daemon took nobody in RF_CTL_REPLY_TIMEOUT_MS. */
int rf_ctl_connect(const char *path);
int rf_ctl_connect_within(const char *path, long long timeout_ms);
/* 0 or -errno. Fills in magic and version; data goes behind the request. */
int rf_ctl_send(int fd, struct rf_ctl_request *q, const void *data, size_t bytes);
/* 1: *p is a whole packet of its kind, its texts end; 0: nothing within timeout_ms (< 0: no
 * limit); -EPROTO: of another version; -EPIPE: the connection is closed. */
int rf_ctl_receive(int fd, union rf_ctl_packet *p, long long timeout_ms);
typedef void (*rf_ctl_row)(void *arg, const union rf_ctl_packet *row);
/* Takes rows until the daemon is done. 0, or -errno as above; -ETIMEDOUT. */
int rf_ctl_read_reply(int fd, long long timeout_ms, rf_ctl_row row, void *arg,
		      struct rf_ctl_done *done);
/* What is wrong with the daemon behind `path`, and what to do. */
void rf_ctl_format_error(char *text, size_t bytes, const char *path, int error);

#endif
