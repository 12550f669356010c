/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the history ring of each volume and sorts its entries by epoch. The timestamps come
 * from the wall clocks of different hosts, so they are used only for display and never for
 * ordering.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "history.h"
#include "service_events.h"
#include "tools/cli/lib/disk/committed_state.h"
#include "tools/common/tool.h"

static void read_history_epoch(struct history *p, struct merge_reader *g,
			       const struct disk_set *set)
{
	struct record r = record_locate(&set->area.super, RF_KIND_EPOCH, p->volume, 0, 0);

	p->is_epoch_readable = merge_decode(g, set, &r, NULL, &p->epoch, sizeof(p->epoch));
}

static int compare_by_epoch(const void *a, const void *b)
{
	uint64_t x = ((const struct rf_history *)a)->epoch;
	uint64_t y = ((const struct rf_history *)b)->epoch;

	return (x > y) - (x < y);
}

static void read_history_ring(struct history *p, struct merge_reader *g,
			      const struct disk_set *set)
{
	uint32_t i, k = set->area.super.history;

	p->entry = check_alloc(calloc(k, sizeof(*p->entry)));
	merge_set_readahead(g, rf_geo_history(&set->area.super, p->volume, 0),
			    rf_geo_history(&set->area.super, p->volume, k - 1) +
				    set->area.super.id.stride_bytes);
	for (i = 0; i < k; i++) {
		struct record r =
			record_locate(&set->area.super, RF_KIND_HISTORY, p->volume, i, 0);
		struct rf_history *h = &p->entry[p->count];

		if (!merge_decode(g, set, &r, NULL, h, sizeof(*h)))
			p->unreadable++;
		else if (h->epoch)
			p->count++;
	}
	qsort(p->entry, p->count, sizeof(*p->entry), compare_by_epoch);
}

static void count_missing_epochs(struct history *p)
{
	unsigned i;

	for (i = 1; i < p->count; i++)
		p->missing_epochs += p->entry[i].epoch - p->entry[i - 1].epoch - 1;
}

static void read_service_records(struct history *p, const struct disk_set *set)
{
	struct rf_newest_state newest = {0};
	struct rf_service_log log;

	/* A pool has no services, and only a leader writes records. */
	if (!rf_super_is_pool(&set->area.super) && (p->epoch.epoch || p->count))
		committed_state_scan(&newest, set, p->volume);
	log = (struct rf_service_log){.data = newest.annex.data, .bytes = newest.annex.bytes};
	p->are_events_unreadable = rf_service_log_check(&log);
	if (log.bytes && !p->are_events_unreadable)
		history_load_events(p, &log);
	free(newest.payload);
	p->request = check_alloc(calloc(p->count + 1, sizeof(*p->request)));
	for (unsigned n = 1; n < p->count; n++)
		p->request[n] = history_find_end_request(p, p->entry[n - 1].epoch);
}

static void free_volume_history(struct history *p)
{
	free(p->entry);
	free(p->event);
	free(p->request);
}

static void read_volume_history(struct history *p, const struct disk_set *set)
{
	struct merge_reader g;

	merge_init(&g, set);
	merge_read_volume_name(&g, set, p->volume, p->name);
	read_history_epoch(p, &g, set);
	read_history_ring(p, &g, set);
	count_missing_epochs(p);
	read_service_records(p, set);
	merge_free(&g);
}

static bool is_volume_selected(const struct disk_set *set, uint32_t v, const char *volume)
{
	struct history p = {.volume = v};
	struct merge_reader g;
	uint64_t n;

	if (!volume || (parse_u64(volume, 10, &n) && n == v))
		return true;
	merge_init(&g, set);
	merge_read_volume_name(&g, set, p.volume, p.name);
	merge_free(&g);
	return !strcmp(p.name, volume);
}

static void update_newest_time(struct history_set *out, uint64_t unix_ns)
{
	if (history_valid_time_ns(unix_ns) > out->newest_ns)
		out->newest_ns = unix_ns;
}

static void read_slot_hosts(struct history_set *out, const struct disk_set *set)
{
	struct rf_slot slot;
	struct merged_record m;
	struct merge_reader g;
	uint32_t i;

	out->nodes = set->area.super.id.nodes;
	merge_init(&g, set);
	merge_set_readahead(&g, rf_geo_slot(&set->area.super, 1),
			    rf_geo_volume(&set->area.super, 0));
	for (i = 1; i <= out->nodes; i++) {
		if (!merge_read_slot(&g, set, i, &m, &slot))
			continue;
		update_newest_time(out, slot.unix_ns);
		memcpy(out->host[i], slot.host, RF_HOST_BYTES);
	}
	merge_free(&g);
}

/*
 * Collects two things from a volume's history entries: the newest timestamp, and the host names
 * of nodes whose slots contain no host name.
 */
static void collect_entry_times(struct history_set *out, const struct history *p)
{
	unsigned i;

	if (p->is_epoch_readable)
		update_newest_time(out, p->epoch.unix_ns);
	for (i = 0; i < p->count; i++) {
		const struct rf_history *h = &p->entry[i];

		update_newest_time(out, h->start_unix_ns);
		update_newest_time(out, h->end_unix_ns);
		if (!out->host[h->owner][0])
			memcpy(out->host[h->owner], h->host, RF_HOST_BYTES);
	}
}

/* Returns true for the host lease of a spare node ID. The lease of node 1 is always shown. */
static bool is_spare_host_lease(const struct disk_set *set, const struct history *p)
{
	return rf_super_is_pool(&set->area.super) && p->volume && p->is_epoch_readable &&
	       !p->epoch.epoch && !p->count && !p->unreadable;
}

static int history_read(const struct disk_set *set, const char *volume, struct history_set *out)
{
	uint32_t v;

	*out = (struct history_set){.count = 0};
	out->list = check_alloc(calloc(set->area.super.volumes, sizeof(*out->list)));
	for (v = 0; v < set->area.super.volumes; v++) {
		struct history *p = &out->list[out->count];

		if (!is_volume_selected(set, v, volume))
			continue;
		*p = (struct history){.volume = v};
		read_volume_history(p, set);
		if (!volume && is_spare_host_lease(set, p))
			free_volume_history(p);
		else
			out->count++;
	}
	read_slot_hosts(out, set);
	for (v = 0; v < out->count; v++)
		collect_entry_times(out, &out->list[v]);
	if (out->count)
		return 0;
	free(out->list);
	return fail(RF_EXIT_NO_SUCH,
		    "Volume '%s' does not exist in the quorum area of cluster '%s' (%u "
		    "volumes). Omit --volume to show all volumes.",
		    volume, set->area.super.cluster_name, set->area.super.volumes);
}

static void history_free(struct history_set *p)
{
	while (p->count)
		free_volume_history(&p->list[--p->count]);
	free(p->list);
}

static void keep_newest_entries(struct history_set *p, uint32_t n)
{
	unsigned i;

	for (i = 0; i < p->count; i++) {
		struct history *v = &p->list[i];

		if (v->count <= n)
			continue;
		v->hidden_epoch = v->entry[v->count - n - 1].epoch;
		memmove(v->request, v->request + v->count - n, n * sizeof(*v->request));
		memmove(v->entry, v->entry + v->count - n, n * sizeof(*v->entry));
		v->count = n;
		v->missing_epochs = 0;
		count_missing_epochs(v);
	}
}

int history_run(int argc, char **argv, const char *volume, uint32_t last,
		int (*output)(const struct disk_set *set, const struct history_set *all))
{
	struct history_set all;
	struct disk_set set;
	int rc = disk_set_open_available(&set, argc, argv);

	if (!rc)
		rc = history_read(&set, volume, &all);
	if (!rc) {
		keep_newest_entries(&all, last ? last : UINT32_MAX);
		rc = output(&set, &all);
		history_free(&all);
	}
	disk_set_close(&set);
	return rc;
}

bool history_read_current(const struct disk_set *set, uint32_t volume, struct rf_history *h)
{
	struct history p = {.volume = volume};
	struct merge_reader g;
	struct record r;
	bool is_valid;

	merge_init(&g, set);
	read_history_epoch(&p, &g, set);
	r = record_locate(&set->area.super, RF_KIND_HISTORY, volume,
			  (uint32_t)(p.epoch.epoch % set->area.super.history), 0);
	is_valid = p.is_epoch_readable && merge_decode(&g, set, &r, NULL, h, sizeof(*h));
	merge_free(&g);
	return is_valid && h->epoch == p.epoch.epoch;
}
