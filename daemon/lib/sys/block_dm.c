/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries device-mapper with the ioctls of drivers/md/dm-ioctl.c, because only the fencer links
 * libdevmapper. See block.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "block.h"

#define REPLY_BYTES_MIN (16u << 10)
#define REPLY_BYTES_MAX (16u << 20)

/* Sends a request whose buffer has `bytes` bytes. Returns 0 or -errno. */
static int send_request(unsigned long command, struct dm_ioctl *io, uint32_t bytes)
{
	int rc, fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	io->version[0] = DM_VERSION_MAJOR;
	io->data_size = bytes;
	io->data_start = sizeof(*io);
	rc = ioctl(fd, command, io) ? -errno : 0;
	close(fd);
	return rc;
}

/* In a reply, `next` is an offset from the first target (retrieve_status()). */
static int visit_reply(const struct dm_ioctl *io, rf_dm_target_visitor visit, void *ctx)
{
	const char *data = (const char *)io + io->data_start;
	int rc = io->target_count ? 0 : -ENODATA;

	for (uint32_t i = 0, at = 0; !rc && i < io->target_count; i++) {
		const struct dm_target_spec *target = (const void *)(data + at);

		rc = visit(ctx, target->target_type, (const char *)(target + 1));
		at = target->next;
	}
	return rc;
}

int rf_dm_visit_targets(dev_t number, enum rf_dm_report report, rf_dm_target_visitor visit,
			void *ctx)
{
	for (uint32_t bytes = REPLY_BYTES_MIN; bytes <= REPLY_BYTES_MAX; bytes *= 4) {
		struct dm_ioctl *io = calloc(1, bytes);
		bool is_truncated;
		int rc;

		if (!io)
			return -ENOMEM;
		io->dev = number;
		/*
		 * Without DM_NOFLUSH_FLAG, the status of a thin pool commits its metadata. Both
		 * copies of the reply are wiped, because a dm-crypt table contains the key.
		 */
		io->flags = DM_NOFLUSH_FLAG | DM_SECURE_DATA_FLAG |
			    (report == RF_DM_TABLE ? DM_STATUS_TABLE_FLAG : 0);
		rc = send_request(DM_TABLE_STATUS, io, bytes);
		is_truncated = !rc && (io->flags & DM_BUFFER_FULL_FLAG);
		if (!rc && !is_truncated)
			rc = visit_reply(io, visit, ctx);
		explicit_bzero(io, bytes);
		free(io);
		if (!is_truncated)
			return rc;
	}
	return -ENOBUFS;
}

/* sysfs does not show the mark. __dev_status() reports it. */
int rf_dm_query_deferred_removal(const char *name)
{
	struct dm_ioctl status = {0};
	int rc;

	snprintf(status.name, sizeof(status.name), "%s", name);
	rc = send_request(DM_DEV_STATUS, &status, sizeof(status));
	if (rc)
		return rc == -ENXIO ? 0 : rc;
	return !!(status.flags & DM_DEFERRED_REMOVE);
}

int rf_dm_count_openers(dev_t number)
{
	struct dm_ioctl status = {.dev = number};

	return send_request(DM_DEV_STATUS, &status, sizeof(status)) ?: status.open_count;
}

int rf_dm_message_target(dev_t number, const char *text)
{
	struct {
		struct dm_ioctl io;
		uint64_t
			sector; /* These two members have the layout of struct dm_target_msg. */
		char text[64];
	} request = {.io.dev = number};

	if (strlen(text) >= sizeof(request.text))
		return -EINVAL;
	strcpy(request.text, text);
	return send_request(DM_TARGET_MSG, &request.io, sizeof(request));
}
