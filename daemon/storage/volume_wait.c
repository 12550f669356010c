/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for the missing data devices of volumes to appear. A helper process periodically tries
 * to open and identify the devices, because opening a device can hang.
 *
 * With `missing-devices`, disks can return or be replaced at any time. The helper therefore
 * keeps identifying the devices of such a volume.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "retry_delay.h"
#include "volume_wait.h"

#define TEXT_BYTES 512u
#define IDENTIFY_INTERVAL_NS 5000000000ull

struct device_check_reply {
	int32_t rc;
	char text[TEXT_BYTES];
	struct rf_fence_identity list;
	struct rf_device_numbers numbers;
};

struct rf_volume_wait {
	struct daemon *daemon;
	uint64_t since_ns; /* The time at which the wait began. */
	struct rf_helper_client client;
	struct device_check_reply reply;
	/* Each volume has one entry for its pending request to the helper process. */
	struct rf_helper_slot slot[];
};

static int check_volume_devices(const struct daemon *d, uint32_t volume, char text[TEXT_BYTES],
				struct rf_fence_identity *list,
				struct rf_device_numbers *numbers)
{
	const struct rf_config_volume *v = &d->config.volume[volume];
	int rc;

	*numbers = (struct rf_device_numbers){.numbering = v->numbering};
	if (!v->device[0] || rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return 0;
	rc = rf_area_check_volume_devices(
		&d->config, v, &d->volume_state[volume].area_state->volumes.desc[volume], text,
		TEXT_BYTES);
	*list = (struct rf_fence_identity){0};
	for (uint32_t i = 0; !rc && i < v->devices; i++) {
		const uint64_t before = list->device_digest;
		char id[RF_DEVICE_ID_BYTES];

		rf_device_id_of_path(id, rf_config_device(&d->config, v, i));
		rf_device_list_add(list, id);
		if (v->is_pool)
			d->volume_state[volume].area_state->lun_digest[i] =
				list->device_digest - before;
		else
			rf_device_numbers_set(numbers, i, id);
	}
	return rc;
}

static void handle_device_request(struct rf_helper_server *server,
				  const struct rf_helper_request *q)
{
	struct device_check_reply *a = server->reply;

	a->rc = check_volume_devices(server->ctx, q->key, a->text, &a->list, &a->numbers);
}

static void serve_device_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_device_request,
			 sizeof(struct device_check_reply));
}

static void set_device_missing(struct daemon *d, uint32_t volume, const char *text)
{
	struct volume_state *m = &d->volume_state[volume];

	if (!strncmp(m->device_missing, text, sizeof(m->device_missing) - 1))
		return;
	snprintf(m->device_missing, sizeof(m->device_missing), "%.*s",
		 (int)sizeof(m->device_missing) - 1, text);
	rf_log(RF_LOG_WARNING,
	       "storage-missing: %s. This node cannot %s until its devices are "
	       "available.",
	       text, d->config.volume[volume].is_pool ? "join the pool" : "lead the volume");
}

static void log_devices_present(const struct rf_config_volume *v)
{
	if (v->missing_devices)
		rf_log(RF_LOG_INFO, "%s %s: Enough data devices are available.",
		       rf_config_section(v), v->name);
	else if (v->devices > 1)
		rf_log(RF_LOG_INFO, "%s %s: All %u data devices are available.",
		       rf_config_section(v), v->name, v->devices);
	else
		rf_log(RF_LOG_INFO, "%s %s: The data device %s is available.",
		       rf_config_section(v), v->name, v->device);
}

static void on_device_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct rf_volume_wait *w = ctx;
	struct device_check_reply *a = &w->reply;
	struct daemon *d = w->daemon;
	struct volume_state *m = &d->volume_state[q->key];
	const struct rf_config_volume *v = &d->config.volume[q->key];

	(void)fd;
	a->text[sizeof(a->text) - 1] = 0;
	if (a->rc && m->device_missing[0]) {
		set_device_missing(d, q->key, a->text);
		rf_helper_client_submit(&w->client, *q, rf_storage_retry_delay_ns(w->since_ns));
		return;
	}
	if (v->missing_devices)
		rf_helper_client_submit(&w->client, *q, IDENTIFY_INTERVAL_NS);
	if (m->device_missing[0])
		log_devices_present(v);
	else if (a->rc || a->list.device_digest == m->fence.id.device_digest)
		return;
	m->device_missing[0] = 0;
	a->list.server = m->fence.id.server;
	m->fence.id = a->list;
	m->numbers = a->numbers;
	rf_volume_update_eligibility(m);
}

static bool needs_device_checks(const struct daemon *d, uint32_t volume)
{
	return d->volume_state[volume].device_missing[0] ||
	       d->config.volume[volume].missing_devices;
}

int rf_volume_wait_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_device_reply};
	char text[TEXT_BYTES] = "";
	struct rf_volume_wait *w;
	bool any = false;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct volume_state *m = &d->volume_state[i];

		if (check_volume_devices(d, i, text, &m->fence.id, &m->numbers) != 0)
			set_device_missing(d, i, text);
		any |= needs_device_checks(d, i);
	}
	if (!any)
		return 0;
	w = d->volume_wait = calloc(1, sizeof(*w) + d->config.volumes * sizeof(*w->slot));
	if (!w)
		return -ENOMEM;
	w->daemon = d;
	w->since_ns = rf_boot_ns();
	w->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = w,
					      .reply = &w->reply,
					      .reply_bytes = sizeof(w->reply),
					      .slot = w->slot,
					      .slots = d->config.volumes};
	return rf_helper_client_start(&w->client, "ringfence-data", serve_device_requests, d);
}

void rf_volume_wait_attach(struct daemon *d)
{
	struct rf_volume_wait *w = d->volume_wait;

	if (!w)
		return;
	rf_helper_client_attach(&w->client, d->loop);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (needs_device_checks(d, i))
			rf_helper_client_submit(&w->client,
						(struct rf_helper_request){.key = i}, 0);
}

void rf_volume_wait_stop(struct daemon *d)
{
	if (d->volume_wait)
		rf_helper_client_stop(&d->volume_wait->client);
	free(d->volume_wait);
	d->volume_wait = NULL;
}
