/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Polls the storage paths through a helper process. See path_monitor.h. */
#include <unistd.h>

#include "daemon/io/helper_client.h"
#include "daemon/lib/area/withdrawn_paths.h"
#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/node/daemon.h"
#include "path_monitor.h"

#define PATH_POLL_NS 2000000000ull
#define STALL_NS 3000000000ull
/*
 * While the helper hangs, a host keeps renewing its lease without a path to a LUN. The next
 * helper must report before that host could evict one that has noticed the loss (rule
 * EVICT_OWN_IO).
 */
#define HANG_NS 4000000000ull
/* This interval adds to the failover time of a leader that loses its quorum disks. */
#define URGENT_POLL_NS (RF_PATH_POLL_MS * RF_MS_NS)
/* A device without visible paths gets some only if it is replaced, so it is polled rarely. */
#define NO_PATHS_POLL_NS 60000000000ull
/* A request key is the index of an area, or RF_AREAS_MAX plus the index of a volume. */
#define PATH_KEYS (RF_AREAS_MAX + RF_CONFIG_VOLUMES_MAX)

static_assert(RF_DISKS_MAX <= RF_DEVICES_MAX, "A reply must have space for all quorum disks");

struct path_reply {
	struct rf_path_count count[RF_DEVICES_MAX];
	bool is_device_missing;
	uint32_t
		held_devices; /* Number of devices whose only working paths the fencer holds. */
	uint32_t stalled_lun; /* The index of a pool's LUN whose I/O hangs, plus 1; 0 = none.
			       */
};

static struct {
	struct rf_helper_client client;
	struct rf_helper_slot slot[PATH_KEYS];
	struct path_reply reply;
	struct rf_path_state state[PATH_KEYS];
	/* Each entry of `state` uses a part of this array. */
	uint16_t most_working[RF_AREAS_MAX * RF_DISKS_MAX + RF_CONFIG_VOLUMES_MAX +
			      RF_CONFIG_EXTRA_DEVICES_MAX];
} path_monitor;

/* Store the names of the devices that a request key selects, and return their number. */
static uint32_t list_monitored_devices(const struct daemon *d, uint32_t key,
				       const char *name[RF_DEVICES_MAX])
{
	const struct rf_config_volume *v;
	uint32_t n = 0;

	if (key < RF_AREAS_MAX) {
		const struct rf_config_area *area = &d->area_state[key]->area.disks;

		for (; n < area->disks; n++)
			name[n] = area->disk[n];
		return n;
	}
	v = &d->config.volume[key - RF_AREAS_MAX];
	for (; n < v->devices && !rf_config_find_fence(v, RF_CAP_USES_SERVER); n++)
		name[n] = rf_config_device(&d->config, v, n);
	return n;
}

static bool is_pool_key(const struct daemon *d, uint32_t key)
{
	return key >= RF_AREAS_MAX &&
	       rf_super_is_pool(&d->volume_state[key - RF_AREAS_MAX].area_state->area.super);
}

/* Return true if a LUN has completed none of its pending requests for STALL_NS. */
static bool is_lun_stalled(const struct daemon *d, uint32_t key, uint32_t lun, const char *path)
{
	static struct lun_progress {
		uint64_t value, since_ns;
	} seen[RF_AREAS_MAX][RF_DEVICES_MAX];
	struct lun_progress *p =
		&seen[d->volume_state[key - RF_AREAS_MAX].area_state->index][lun];
	const struct lun_progress now = {rf_lun_get_progress(path), rf_boot_ns()};

	if (!now.value || now.value != p->value)
		*p = now;
	return now.since_ns - p->since_ns >= STALL_NS;
}

static void handle_path_request(struct rf_helper_server *server,
				const struct rf_helper_request *q)
{
	const char *name[RF_DEVICES_MAX];
	uint32_t devices = list_monitored_devices(server->ctx, q->key, name);
	struct path_reply *reply = server->reply;

	for (uint32_t i = 0; i < devices; i++) {
		dev_t device = rf_block_device_number(name[i]);

		if (device)
			reply->count[i] = rf_count_paths("/sys", device, rf_read_map_status);
		else if (access(name[i], F_OK))
			reply->is_device_missing = true;
		reply->held_devices += reply->count[i].total && !reply->count[i].working &&
				       rf_has_working_withdrawn_path(device);
		if (is_pool_key(server->ctx, q->key) &&
		    is_lun_stalled(server->ctx, q->key, i, name[i]))
			reply->stalled_lun = i + 1;
	}
}

static void serve_path_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_path_request, sizeof(struct path_reply));
}

void rf_path_state_update(struct rf_path_state *s, const struct rf_path_count *count,
			  const char *const *name, uint32_t devices)
{
	s->sum = (struct rf_path_count){0};
	s->degraded_device = NULL;
	s->unreachable_devices = 0;
	s->failed_devices = 0;
	for (uint32_t i = 0; i < devices; i++) {
		struct rf_path_count c = count[i];

		if (c.working > s->most_working[i])
			s->most_working[i] = c.working;
		if (c.total < s->most_working[i])
			c.total = s->most_working[i];
		s->sum.working += c.working;
		s->sum.total += c.total;
		s->sum.has_one_path_map |= c.has_one_path_map;
		s->unreachable_devices += c.total && !c.working;
		s->failed_devices += count[i].total && !c.working && !c.recovering;
		if (c.total > 1 && c.working < c.total && !s->degraded_device) {
			s->degraded_device = name[i];
			s->degraded = c;
		}
	}
}

/*
 * A volume may have redundant devices. In a pool, any lock may protect data on any LUN. A hold
 * that has outlasted its epoch may end only with the next one, so it must not prevent that.
 */
static bool has_lost_data(const struct volume_state *m, const struct rf_path_state *s,
			  uint32_t devices)
{
	const uint32_t held = m->role == RF_ROLE_ACTIVE ? 0 : path_monitor.reply.held_devices;

	return m->area_state->locks ? s->unreachable_devices > held
				    : devices && s->failed_devices == devices && !held;
}

/* Report to the core whether most quorum disks of an area, or the data devices, are lost. */
static void report_path_impairment(struct daemon *d, uint32_t key, uint32_t devices)
{
	struct rf_path_state *s = &path_monitor.state[key];
	const struct volume_state *m =
		key < RF_AREAS_MAX ? NULL : &d->volume_state[key - RF_AREAS_MAX];
	const bool is_lost = m ? has_lost_data(m, s, devices) : 2 * s->failed_devices > devices;
	struct rf_event e = {
		.kind = RF_EV_IMPAIRMENT,
		.impairment = {.volume = m ? m->number : RF_NO_VOLUME,
			       .kind = m ? RF_IMPAIRED_DEVICE : RF_IMPAIRED_DISKS,
			       .state.since_ns = is_lost ? rf_loop_clock_ns() : 0}};

	if (is_lost || s->is_impaired)
		rf_area_dispatch(m ? m->area_state : d->area_state[key], &e);
	s->is_impaired = is_lost;
}

static uint64_t get_path_poll_ns(const struct daemon *d, uint32_t key)
{
	if (!path_monitor.state[key].sum.total && !is_pool_key(d, key))
		return path_monitor.reply.is_device_missing ? PATH_POLL_NS : NO_PATHS_POLL_NS;
	if (key < RF_AREAS_MAX && path_monitor.state[key].is_impaired)
		return URGENT_POLL_NS;
	for (uint32_t i = 0; key < RF_AREAS_MAX && i < d->config.volumes; i++)
		if (d->volume_state[i].area_state->index == key &&
		    d->volume_state[i].role == RF_ROLE_ACTIVE)
			return URGENT_POLL_NS;
	return PATH_POLL_NS;
}

static void on_path_reply(void *daemon, const struct rf_helper_request *q,
			  int fd[RF_HELPER_FDS])
{
	struct rf_path_state *s = &path_monitor.state[q->key];
	const char *name[RF_DEVICES_MAX];
	uint32_t devices = list_monitored_devices(daemon, q->key, name);

	(void)fd;
	rf_path_state_update(s, path_monitor.reply.count, name, devices);
	s->stalled_lun = path_monitor.reply.stalled_lun
				 ? name[path_monitor.reply.stalled_lun - 1]
				 : NULL;
	report_path_impairment(daemon, q->key, devices);
	rf_helper_client_submit(&path_monitor.client, *q, get_path_poll_ns(daemon, q->key));
}

const struct rf_path_state *rf_path_monitor_get(const struct volume_state *m,
						enum rf_lun_use use)
{
	const struct area_state *p = m->area_state;

	return &path_monitor.state[use == RF_LUN_QUORUM
					   ? p->index
					   : RF_AREAS_MAX + p->config_index[m->number]];
}

int rf_path_monitor_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_path_reply,
						 .timeout_ns = HANG_NS,
						 .is_replaced_at_timeout = true};
	uint16_t *unused = path_monitor.most_working;

	for (uint32_t key = 0; key < RF_AREAS_MAX + d->config.volumes; key++) {
		path_monitor.state[key].most_working = unused;
		unused += key < RF_AREAS_MAX ? RF_DISKS_MAX
					     : d->config.volume[key - RF_AREAS_MAX].devices;
	}
	path_monitor.client =
		(struct rf_helper_client){.ops = &ops,
					  .ctx = d,
					  .reply = &path_monitor.reply,
					  .reply_bytes = sizeof(path_monitor.reply),
					  .slot = path_monitor.slot,
					  .slots = RF_AREAS_MAX + d->config.volumes};
	return rf_helper_client_start(&path_monitor.client, "ringfence-paths",
				      serve_path_requests, d);
}

void rf_path_monitor_attach(struct daemon *d)
{
	rf_helper_client_attach(&path_monitor.client, d->loop);
	for (uint32_t key = 0; key < path_monitor.client.slots; key++)
		if (key < d->areas || key >= RF_AREAS_MAX)
			rf_helper_client_submit(&path_monitor.client,
						(struct rf_helper_request){.key = key}, 0);
}

void rf_path_monitor_stop(void)
{
	rf_helper_client_stop(&path_monitor.client);
}
