/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Measures devices and network for a while, see measure.h. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "measure.h"
#include "tools/common/prometheus.h"
#include "tools/common/tool.h"

#define READ_EVERY_MS 5 /* a heartbeat is slower; we are a guest on this device */
#define LOOK_EVERY_MS 100
#define BAR_EVERY_MS 200

static void add(struct samples *s, uint32_t us)
{
	if (!s->us)
		s->us = malloc(SAMPLES_MAX * sizeof(*s->us));
	if (!s->us)
		exit(fail(RF_EXIT_AGAIN, "out of memory"));
	if (s->count < SAMPLES_MAX)
		s->us[s->count++] = us;
	if (us > s->worst_us)
		s->worst_us = us;
}

static int less(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

uint32_t samples_quantile(struct samples *s, uint32_t per_mille)
{
	if (!s->count)
		return 0;
	qsort(s->us, s->count, sizeof(*s->us), less);
	return s->us[(uint64_t)(s->count - 1) * per_mille / 1000];
}

/* ---- one of each ---- */

static int read_one(struct measured *m, const struct disk *d)
{
	uint32_t us;
	int rc = disk_measure(d, d->base_bytes, 1, &us);

	if (rc)
		return disk_failed(d, rc, "cannot be read");
	add(&m->reads, us);
	rf_histogram_add(&m->quiet.disk, us * 1000ull);
	return 0;
}

static void look_row(void *arg, const union rf_ctl_packet *row)
{
	struct measured *m = arg;

	if (row->h.kind == RF_CTL_ROW_AREA && row->area.joined) {
		if (row->area.write_us)
			add(&m->disk, row->area.write_us);
		if (row->area.read_us)
			add(&m->disk, row->area.read_us);
	}
	if (row->h.kind == RF_CTL_ROW_NODE && row->node.rtt_us && row->node.net_age_ms >= 0 &&
	    row->node.net_age_ms < 2 * LOOK_EVERY_MS)
		add(&m->rtt, row->node.rtt_us);
}

static int look(struct measured *m)
{
	struct rf_ctl_request request = {.verb = RF_CTL_STATUS};
	int rc = control_ask_quiet(&request, look_row, m);

	m->daemon |= !rc;
	return rc;
}

/* ---- what the daemon counted meanwhile ---- */

static void add_up(struct rf_histogram *to, const struct rf_histogram *h, bool largest)
{
	for (unsigned i = 0; i <= RF_METRIC_BOUNDS; i++)
		if (!largest)
			to->bucket[i] += h->bucket[i];
		else if (h->bucket[i] > to->bucket[i])
			to->bucket[i] = h->bucket[i];
}

static bool same(const struct rf_ctl_metric *a, const struct rf_ctl_metric *b)
{
	return a->metric == b->metric && a->node == b->node &&
	       !memcmp(a->area, b->area, sizeof(a->area));
}

static void take_row(struct measured *m, const struct rf_ctl_metric *r,
		     const struct prometheus *before)
{
	struct rf_histogram h, old;

	memcpy(h.bucket, r->bucket, sizeof(h.bucket));
	for (unsigned i = 0; i < before->count; i++)
		if (same(r, &before->row[i])) {
			memcpy(old.bucket, before->row[i].bucket, sizeof(old.bucket));
			needless_since(&h, &old);
		}
	if (r->metric == RF_METRIC_LOOP_DELAY)
		add_up(&m->quiet.host, &h, false);
	else if (r->metric == RF_METRIC_DISK_OPERATION)
		add_up(&m->quiet.disk, &h, false);
	else /* the peer that was silent most often */
		add_up(&m->quiet.network, &h, true);
	m->quiet.peers |= r->metric == RF_METRIC_PEER_GAP && !needless_none(&h);
}

/* It wakes with a priority that this command does not have: what it felt counts. */
static void take_daemon(struct measured *m, const struct prometheus *before)
{
	struct prometheus now;

	m->felt = before->count && !prometheus_ask(&now, true);
	if (!m->felt)
		return;
	m->quiet.host = (struct rf_histogram){.sum_ns = 0};
	for (unsigned i = 0; i < now.count; i++)
		if (now.row[i].metric == RF_METRIC_LOOP_DELAY ||
		    now.row[i].metric == RF_METRIC_DISK_OPERATION ||
		    now.row[i].metric == RF_METRIC_PEER_GAP)
			take_row(m, &now.row[i], before);
	prometheus_free(&now);
}

/* ---- for a while ---- */

/* Anything that is late here would have been late in a daemon, too. */
static void rest(struct measured *m, int ms)
{
	uint64_t planned = rf_boot_ns() + ms * 1000000ull, now;

	poll(NULL, 0, ms);
	now = rf_boot_ns();
	rf_histogram_add(&m->quiet.host, now > planned ? now - planned : 0);
}

static void bar(const struct measured *m, long long done_ms, uint32_t for_ms)
{
	char cells[31] = "";
	int full = for_ms ? (int)(30 * done_ms / for_ms) : 30;

	for (int i = 0; i < 30; i++)
		cells[i] = i < full ? '#' : '.';
	fprintf(stderr,
		"\r[%s] %lld of %u s  worst read %.3f ms  disk %.3f ms  network %.3f ms ",
		cells, done_ms / 1000, for_ms / 1000, (double)m->reads.worst_us / 1000,
		(double)m->disk.worst_us / 1000, (double)m->rtt.worst_us / 1000);
}

int measure(struct measured *m, const struct disk *disk, unsigned disks, uint32_t for_ms)
{
	bool show = isatty(STDERR_FILENO) && !tool.quiet;
	long long begin = rf_boot_ms(), now = begin, looked = 0, drawn = 0;
	struct prometheus before;
	unsigned next = 0;
	int rc = 0;

	*m = (struct measured){.daemon = false};
	prometheus_ask(&before, true);
	while (!rc && (now = rf_boot_ms()) - begin < for_ms) {
		if (now - looked >= LOOK_EVERY_MS) {
			looked = now;
			if (look(m) && !disks) /* nothing else to measure */
				rc = control_lost(0);
		}
		if (disks && !rc)
			rc = read_one(m, &disk[next++ % disks]);
		if (show && now - drawn >= BAR_EVERY_MS) {
			drawn = now;
			bar(m, now - begin, for_ms);
		}
		rest(m, disks ? READ_EVERY_MS : LOOK_EVERY_MS / 4);
	}
	if (show)
		fputs("\r\033[K", stderr);
	if (!rc)
		take_daemon(m, &before);
	prometheus_free(&before);
	return rc;
}

void measure_free(struct measured *m)
{
	free(m->reads.us);
	free(m->disk.us);
	free(m->rtt.us);
	*m = (struct measured){.daemon = false};
}
