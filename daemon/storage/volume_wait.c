/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waiting for the devices of volumes, see volume_wait.h. A look may hang: a helper looks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "volume_wait.h"

#define AGAIN_NS 2000000000ull

struct answer {
	int32_t rc;
	char text[RF_CTL_TEXT_BYTES];
	struct rf_fence_identity list;
};

struct rf_volume_device {
	struct daemon *daemon;
	struct rf_helper_client client;
	struct answer answer;
	struct rf_helper_slot slot[]; /* by volume */
};

static int look(const struct daemon *d, uint32_t volume, char text[RF_CTL_TEXT_BYTES],
		struct rf_fence_identity *list)
{
	const struct rf_config_volume *v = &d->config.volume[volume];
	int rc;

	if (!v->device[0] || rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return 0;
	rc = rf_area_volume_devices(&d->config, v,
				    &d->managed[volume].member->volumes.desc[volume], text,
				    RF_CTL_TEXT_BYTES);
	*list = (struct rf_fence_identity){0};
	for (uint32_t i = 0; !rc && i < v->devices; i++)
		rf_device_list_add_path(list, rf_config_device(&d->config, v, i));
	return rc;
}

static void handle_device_request(struct rf_helper_server *server,
				  const struct rf_helper_request *q)
{
	struct answer *a = server->reply;

	a->rc = look(server->ctx, q->key, a->text, &a->list);
}

static void serve_device_requests(void *daemon, int socket)
{
	struct answer reply;

	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = daemon,
						   .reply = &reply,
						   .reply_bytes = sizeof(reply),
						   .handle = handle_device_request});
}

/* ---- the daemon ---- */

static void missing(struct daemon *d, uint32_t volume, const char *text)
{
	struct managed *m = &d->managed[volume];

	if (!strcmp(m->device_missing, text))
		return;
	snprintf(m->device_missing, sizeof(m->device_missing), "%s", text);
	rf_log(RF_LOG_WARNING,
	       "storage-missing: %s: this node does not campaign for it until "
	       "then",
	       text);
}

static void found(const struct rf_config_volume *v)
{
	if (v->devices > 1)
		rf_log(RF_LOG_INFO, "volume %s: its %u devices are there", v->name, v->devices);
	else
		rf_log(RF_LOG_INFO, "volume %s: its device is there: %s", v->name, v->device);
}

static void on_device_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct rf_volume_device *w = ctx;
	struct answer *a = &w->answer;
	struct daemon *d = w->daemon;
	struct managed *m = &d->managed[q->key];

	(void)fd;
	a->text[sizeof(a->text) - 1] = 0;
	if (a->rc) {
		missing(d, q->key, a->text);
		rf_helper_client_submit(&w->client, *q, AGAIN_NS);
	} else {
		m->device_missing[0] = 0;
		m->fence.id = a->list;
		found(&d->config.volume[q->key]);
		rf_volume_can(m);
	}
}

static void on_device_helper_exit(void *ctx, bool had_pending)
{
	(void)ctx;
	(void)had_pending;
	rf_log(RF_LOG_WARNING, "the helper that looks for devices of volumes died: one "
			       "that comes is not noticed until restart");
}

int rf_volume_device_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_device_reply,
						 .on_exit = on_device_helper_exit};
	char text[RF_CTL_TEXT_BYTES] = "";
	struct rf_volume_device *w;
	bool any = false;

	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (look(d, i, text, &d->managed[i].fence.id) != 0) {
			missing(d, i, text);
			any = true;
		}
	if (!any)
		return 0;
	w = d->volume_device = calloc(1, sizeof(*w) + d->config.volumes * sizeof(*w->slot));
	if (!w)
		return -ENOMEM;
	w->daemon = d;
	w->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = w,
					      .reply = &w->answer,
					      .reply_bytes = sizeof(w->answer),
					      .slot = w->slot,
					      .slots = d->config.volumes};
	return rf_helper_client_start(&w->client, "ringfence-data", serve_device_requests, d);
}

void rf_volume_device_attach(struct daemon *d)
{
	struct rf_volume_device *w = d->volume_device;

	if (!w)
		return;
	rf_helper_client_attach(&w->client, d->loop);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->managed[i].device_missing[0])
			rf_helper_client_submit(&w->client,
						(struct rf_helper_request){.key = i}, 0);
}

void rf_volume_device_stop(struct daemon *d)
{
	if (d->volume_device)
		rf_helper_client_stop(&d->volume_device->client);
	free(d->volume_device);
	d->volume_device = NULL;
}
