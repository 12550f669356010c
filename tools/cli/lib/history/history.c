/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the history ring of each volume and sorts its entries by epoch. The timestamps come
 * from the wall clocks of different hosts, so they are used only for display and never for
 * ordering.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "history.h"
#include "service_events.h"
#include "tools/cli/lib/disk/committed_state.h"
#include "tools/common/tool.h"

/*
 * Reads a ring from the newest epoch to older ones. Epoch E has the position E modulo the size
 * of the ring, so the positions that were read contain every entry from epoch `end - done` on.
 */
struct ring_reader {
	const struct disk_set *set;
	struct merge_reader merge;
	uint64_t end;  /* The epoch after the first position that is read. */
	uint32_t done; /* The number of positions that were read. */
};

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

static void read_ring_range(struct history *p, struct ring_reader *ring, uint32_t from,
			    uint32_t count)
{
	const struct rf_super *s = &ring->set->area.super;
	const uint64_t at = rf_geo_history(s, p->volume, from);

	merge_set_readahead(&ring->merge, at, at + (uint64_t)count * s->id.stride_bytes);
	for (uint32_t i = from; i < from + count; i++) {
		struct record r = record_locate(s, RF_KIND_HISTORY, p->volume, i, 0);
		struct rf_history *h = &p->entry[p->count];

		if (!merge_decode(&ring->merge, ring->set, &r, NULL, h, sizeof(*h)))
			p->unreadable++;
		else if (h->epoch)
			p->count++;
	}
}

/* Reads the next `count` positions of the ring, or all that remain. */
static void read_older_entries(struct history *p, struct ring_reader *ring, uint64_t count)
{
	const uint32_t size = ring->set->area.super.history;
	uint32_t left = (uint32_t)MIN(count, size - ring->done);

	while (left) {
		const uint32_t end = (uint32_t)((ring->end + size - ring->done - 1) % size) + 1;
		const uint32_t n = MIN(left, end);

		read_ring_range(p, ring, end - n, n);
		ring->done += n;
		left -= n;
	}
	qsort(p->entry, p->count, sizeof(*p->entry), compare_by_epoch);
}

/* Returns true if `p` has every entry of the ring from this epoch on. */
static bool has_entries_from(const struct history *p, const struct ring_reader *ring,
			     uint64_t epoch)
{
	if (ring->done == ring->set->area.super.history)
		return true;
	/* A delayed write or a restored snapshot can leave an outdated epoch record. */
	if (p->count && p->entry[p->count - 1].epoch > p->epoch.epoch)
		return false;
	return MAX(epoch, 1) + ring->done >= ring->end;
}

/* Returns the epoch of the newest entry that is not among the newest `last`, or 0. */
static uint64_t find_hidden_epoch(const struct history *p, uint32_t last)
{
	return last && p->count > last ? p->entry[p->count - last - 1].epoch : 0;
}

/*
 * Reads at least the newest `last` entries and the one before them, or all if `last` is 0. The
 * caller frees ring->merge.
 */
static void read_leaderships(struct history *p, struct ring_reader *ring, uint32_t last)
{
	const struct disk_set *set = ring->set;

	p->entry = check_alloc(calloc(set->area.super.history, sizeof(*p->entry)));
	merge_init(&ring->merge, set);
	merge_read_volume_name(&ring->merge, set, p->volume, p->name);
	read_history_epoch(p, &ring->merge, set);
	if (!last || !p->is_epoch_readable) {
		read_older_entries(p, ring, RF_HISTORY_MAX);
		return;
	}
	/* The position after the current epoch shows whether the epoch record is outdated. */
	ring->end = p->epoch.epoch + 2;
	read_older_entries(p, ring, last + 2ull);
	while (!has_entries_from(p, ring, find_hidden_epoch(p, last)))
		read_older_entries(p, ring, ring->done);
}

static void count_missing_epochs(struct history *p)
{
	unsigned i;

	for (i = 1; i < p->count; i++)
		p->missing_epochs += p->entry[i].epoch - p->entry[i - 1].epoch - 1;
}

/*
 * Finds the newest service records without reading the state records of spare node IDs. A node
 * writes only its own, and `ringfence change` moves the state of a removed ID to node 1.
 */
static void scan_recent_state(struct rf_newest_state *newest, const struct history_set *all,
			      const struct history *p)
{
	uint8_t nodes[sizeof(all->used_nodes)] = {0};

	if (p->epoch.owner)
		rf_bit_set(nodes, p->epoch.owner - 1, true);
	committed_state_scan(newest, &all->disks, p->volume, nodes);
	if (newest->annex.epoch >=
	    MAX(p->epoch.epoch, p->count ? p->entry[p->count - 1].epoch : 0))
		return;
	free(newest->payload);
	for (size_t i = 0; i < sizeof(nodes); i++)
		nodes[i] |= all->used_nodes[i];
	rf_bit_set(nodes, 0, true);
	/* `ringfence retire` clears the slot of a former leader. */
	for (unsigned n = 0; n < p->count; n++)
		rf_bit_set(nodes, p->entry[n].owner - 1, true);
	committed_state_scan(newest, &all->disks, p->volume, nodes);
}

static void read_service_records(struct history *p, const struct history_set *all,
				 uint32_t last)
{
	struct rf_newest_state newest;
	struct rf_service_log log;

	/* A pool has no services, and only a leader writes records. */
	if (rf_super_is_pool(&all->disks.area.super) || (!p->epoch.epoch && !p->count))
		return;
	if (last)
		scan_recent_state(&newest, all, p);
	else
		committed_state_scan(&newest, &all->disks, p->volume, NULL);
	log = (struct rf_service_log){.data = newest.annex.data, .bytes = newest.annex.bytes};
	p->are_events_unreadable = rf_service_log_check(&log);
	if (log.bytes && !p->are_events_unreadable)
		history_load_events(p, &log);
	free(newest.payload);
}

static void keep_newest_entries(struct history *p, uint32_t last)
{
	p->hidden_epoch = find_hidden_epoch(p, last);
	if (p->hidden_epoch) {
		if (p->request)
			memmove(p->request, p->request + p->count - last,
				last * sizeof(*p->request));
		memmove(p->entry, p->entry + p->count - last, last * sizeof(*p->entry));
		p->count = last;
	}
	p->entry = check_alloc(reallocarray(p->entry, p->count + 1, sizeof(*p->entry)));
	count_missing_epochs(p);
}

/* The lease of node 1 is always shown, so that the output is not empty. */
static bool is_shown(const struct history_set *all, const struct history *p)
{
	return all->shows_spare_leases || !rf_super_is_pool(&all->disks.area.super) ||
	       !p->volume || !p->is_epoch_readable || p->epoch.epoch || p->count ||
	       p->unreadable;
}

bool history_read(struct history *p, const struct history_set *all, uint32_t volume,
		  uint32_t last)
{
	struct ring_reader ring = {.set = &all->disks};
	uint64_t oldest;

	*p = (struct history){.volume = volume};
	read_leaderships(p, &ring, last);
	read_service_records(p, all, last);
	oldest = history_find_oldest_cause(p, find_hidden_epoch(p, last));
	while (!has_entries_from(p, &ring, oldest))
		read_older_entries(p, &ring, ring.done);
	merge_free(&ring.merge);
	history_explain_events(p);
	p->request = check_alloc(calloc(p->count + 1, sizeof(*p->request)));
	for (unsigned n = 1; n < p->count; n++)
		p->request[n] = history_find_end_request(p, p->entry[n - 1].epoch);
	keep_newest_entries(p, last);
	return is_shown(all, p);
}

void history_free(struct history *p)
{
	free(p->entry);
	free(p->event);
	free(p->request);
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
		const bool is_readable = merge_read_slot(&g, set, i, &m, &slot);

		rf_bit_set(out->used_nodes, i - 1, !is_readable || slot.incarnation);
		if (!is_readable)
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

void history_load_all(struct history_set *all, uint32_t last)
{
	all->list = check_alloc(calloc(all->volumes, sizeof(*all->list)));
	for (unsigned i = 0; i < all->volumes; i++) {
		struct ring_reader ring = {.set = &all->disks};
		struct history p = {.volume = all->volume[i]};

		read_leaderships(&p, &ring, 0);
		merge_free(&ring.merge);
		collect_entry_times(all, &p);
		keep_newest_entries(&p, last);
		if (is_shown(all, &p))
			all->list[all->count++] = p;
		else
			history_free(&p);
	}
}

const char *history_find_host(struct history_set *all, uint32_t node)
{
	if (node && !*all->host[node] && !all->list)
		history_load_all(all, 1);
	return *all->host[node] ? all->host[node] : NULL;
}

int history_open(struct history_set *all, int argc, char **argv, const char *volume)
{
	const struct rf_super *s = &all->disks.area.super;
	int rc;

	*all = (struct history_set){.shows_spare_leases = volume};
	rc = disk_set_open_available(&all->disks, argc, argv);
	if (rc)
		return rc;
	for (uint32_t v = 0; v < s->volumes; v++)
		if (is_volume_selected(&all->disks, v, volume))
			all->volume[all->volumes++] = v;
	if (!all->volumes)
		return fail(RF_EXIT_NO_SUCH,
			    "Volume '%s' does not exist in the quorum area of cluster '%s' (%u "
			    "volumes). Omit --volume to show all volumes.",
			    volume, s->cluster_name, s->volumes);
	read_slot_hosts(all, &all->disks);
	return 0;
}

void history_close(struct history_set *all)
{
	while (all->count)
		history_free(&all->list[--all->count]);
	free(all->list);
	disk_set_close(&all->disks);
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
