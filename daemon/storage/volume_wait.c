/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waiting for the devices of volumes, see volume_wait.h. A look may hang: a helper looks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_list.h"
#include "daemon/lib/area/devices.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "volume_wait.h"

#define AGAIN_NS 2000000000ull

struct answer {
	uint32_t volume;
	int32_t rc;
	char text[RF_CTL_TEXT_BYTES];
	struct rf_fence_identity list;
};

struct rf_volume_device {
	struct daemon *daemon;
	struct rf_helper helper;
	struct rf_packets packets;
	struct answer answer;
	struct rf_timer timer;
};

static int look(const struct daemon *d, uint32_t volume, char text[RF_CTL_TEXT_BYTES],
		struct rf_fence_identity *list)
{
	const struct rf_config_volume *v = &d->config.volume[volume];
	int rc;

	if (!v->device[0] || rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return 0;
	rc = rf_area_volume_devices(&d->config, v,
				    &d->managed[volume].member->area.desc[volume], text,
				    RF_CTL_TEXT_BYTES);
	*list = (struct rf_fence_identity){0};
	for (uint32_t i = 0; !rc && i < v->devices; i++)
		rf_device_list_add_path(list, rf_config_device(&d->config, v, i));
	return rc;
}

static void help(void *daemon, int socket)
{
	struct answer a = {0};

	while (rf_helper_asked(socket, &a.volume, sizeof(a.volume))) {
		memset(a.text, 0, sizeof(a.text));
		a.rc = look(daemon, a.volume, a.text, &a.list);
		if (rf_helper_send(socket, &a, sizeof(a), NULL, 0) != 0)
			return;
	}
}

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

int rf_volume_device_start(struct daemon *d)
{
	char text[RF_CTL_TEXT_BYTES] = "";
	bool any = false;

	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (look(d, i, text, &d->managed[i].fence.id) != 0) {
			missing(d, i, text);
			any = true;
		}
	if (!any)
		return 0;
	d->volume_device = calloc(1, sizeof(*d->volume_device));
	if (!d->volume_device)
		return -ENOMEM;
	d->volume_device->daemon = d;
	return rf_helper_start(&d->volume_device->helper, "ringfence-data", help, d);
}

/* ---- the daemon ---- */

static uint32_t next_missing(const struct daemon *d, uint32_t from)
{
	while (from < d->config.volumes && !d->managed[from].device_missing[0])
		from++;
	return from;
}

/* One at a time: the next one when this is answered. */
static void ask(struct rf_volume_device *w, uint32_t from)
{
	struct daemon *d = w->daemon;

	from = next_missing(d, from);
	if (w->helper.fd < 0 || next_missing(d, 0) == d->config.volumes)
		return;
	if (from == d->config.volumes || !rf_helper_ask(&w->helper, &from, sizeof(from)))
		rf_loop_timer(d->loop, &w->timer, rf_loop_clock_ns() + AGAIN_NS);
}

static void found(const struct rf_config_volume *v)
{
	if (v->devices > 1)
		rf_log(RF_LOG_INFO, "volume %s: its %u devices are there", v->name, v->devices);
	else
		rf_log(RF_LOG_INFO, "volume %s: its device is there: %s", v->name, v->device);
}

static void take(void *owner, int fd[RF_HELPER_FDS])
{
	struct rf_volume_device *w = owner;
	struct answer *a = &w->answer;
	struct daemon *d = w->daemon;
	struct managed *m;

	(void)fd;
	if (a->volume >= d->config.volumes)
		return;
	m = &d->managed[a->volume];
	a->text[sizeof(a->text) - 1] = 0;
	if (a->rc) {
		missing(d, a->volume, a->text);
	} else {
		m->device_missing[0] = 0;
		m->fence.id = a->list;
		found(&d->config.volume[a->volume]);
		rf_volume_can(m);
	}
	ask(w, a->volume + 1);
}

static void died(void *owner)
{
	(void)owner;
	rf_log(RF_LOG_WARNING, "the helper that looks for devices of volumes died: one "
			       "that comes is not noticed until restart");
}

static void again(struct rf_timer *t, uint64_t now_ns)
{
	(void)now_ns;
	ask(t->owner, 0);
}

void rf_volume_device_attach(struct daemon *d)
{
	struct rf_volume_device *w = d->volume_device;

	if (!w)
		return;
	w->packets = (struct rf_packets){.from = &w->helper,
					 .packet = &w->answer,
					 .bytes = sizeof(w->answer),
					 .take = take,
					 .died = died,
					 .owner = w};
	w->timer = (struct rf_timer){.fire = again, .owner = w};
	rf_packets_attach(&w->packets, d->loop);
	ask(w, 0);
}

void rf_volume_device_stop(struct daemon *d)
{
	if (d->volume_device)
		rf_helper_end(&d->volume_device->helper);
	free(d->volume_device);
	d->volume_device = NULL;
}
