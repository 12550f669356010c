/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Measures disk latency, network latency and scheduling delays for `ringfence tune`. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "measure.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/common/prometheus.h"
#include "tools/common/tool.h"

/*
 * The pause between two test reads. It limits the load on a shared device, but still samples
 * the disk more often than the daemon writes heartbeats.
 */
#define READ_INTERVAL_MS 5
#define STATUS_INTERVAL_MS 100
#define PROGRESS_INTERVAL_MS 200

static void add_latency_sample(struct samples *s, uint32_t us)
{
	if (!s->us)
		s->us = check_alloc(malloc(SAMPLES_MAX * sizeof(*s->us)));
	if (s->count < SAMPLES_MAX)
		s->us[s->count++] = us;
	if (us > s->worst_us)
		s->worst_us = us;
}

static int compare_samples(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

uint32_t samples_quantile(struct samples *s, uint32_t per_mille)
{
	if (!s->count)
		return 0;
	qsort(s->us, s->count, sizeof(*s->us), compare_samples);
	return s->us[(uint64_t)(s->count - 1) * per_mille / 1000];
}

static int sample_disk_read(struct measurement *m, const struct disk *d)
{
	uint32_t us;
	int rc = disk_measure_latency(d, d->base_bytes, 1, &us);

	if (rc)
		return disk_fail_io(d, rc,
				    "Failed to read the device while measuring its latency");
	add_latency_sample(&m->reads, us);
	rf_histogram_add(&m->stalls.disk, us * 1000ull);
	return 0;
}

static int sample_daemon_status(struct measurement *m)
{
	struct control_status s;
	int rc = control_get_status_quiet(&s);

	for (unsigned i = 0; i < s.areas; i++) {
		if (!disk_is_area_selected(&s, i))
			continue;
		if (s.area[i].joined && s.area[i].write_us)
			add_latency_sample(&m->disk, s.area[i].write_us);
		if (s.area[i].joined && s.area[i].read_us)
			add_latency_sample(&m->disk, s.area[i].read_us);
	}
	for (unsigned i = 0; i < s.nodes; i++)
		if (s.node[i].rtt_us && s.node[i].net_age_ms >= 0 &&
		    s.node[i].net_age_ms < 2 * STATUS_INTERVAL_MS)
			add_latency_sample(&m->rtt, s.node[i].rtt_us);
	control_status_free(&s);
	return rc;
}

static void merge_histogram(struct rf_histogram *to, const struct rf_histogram *h, bool largest)
{
	for (unsigned i = 0; i <= RF_METRIC_BOUNDS; i++)
		if (!largest)
			to->bucket[i] += h->bucket[i];
		else if (h->bucket[i] > to->bucket[i])
			to->bucket[i] = h->bucket[i];
}

static bool is_same_metric_series(const struct rf_ctl_metric *a, const struct rf_ctl_metric *b)
{
	return a->metric == b->metric && a->node == b->node &&
	       !memcmp(a->area, b->area, sizeof(a->area));
}

/* The status has only the last operation, so its samples miss most stalls. */
static void add_slowest_operation(struct measurement *m, const struct rf_histogram *h)
{
	static const uint32_t bounds_us[] = {RF_METRIC_BOUNDS_US};

	for (unsigned i = RF_METRIC_BOUNDS; i && bounds_us[i - 1] > m->disk.worst_us; i--)
		if (h->bucket[i])
			add_latency_sample(&m->disk, bounds_us[i - 1]);
}

static void add_metric_delta(struct measurement *m, const struct rf_ctl_metric *r,
			     const struct metric_rows *before)
{
	struct rf_histogram h, old;

	memcpy(h.bucket, r->bucket, sizeof(h.bucket));
	for (unsigned i = 0; i < before->count; i++)
		if (is_same_metric_series(r, &before->row[i])) {
			memcpy(old.bucket, before->row[i].bucket, sizeof(old.bucket));
			subtract_histogram(&h, &old);
		}
	if (r->metric == RF_METRIC_LOOP_DELAY)
		merge_histogram(&m->stalls.host, &h, false);
	else if (r->metric == RF_METRIC_DISK_OPERATION)
		merge_histogram(&m->stalls.disk, &h, false);
	else
		/*
		 * Combine the per-peer histograms of heartbeat gaps by taking the maximum of
		 * each bucket. A sum would count a single network outage once for every peer.
		 */
		merge_histogram(&m->stalls.network, &h, true);
	if (r->metric == RF_METRIC_DISK_OPERATION)
		add_slowest_operation(m, &h);
	m->stalls.has_peers |= r->metric == RF_METRIC_PEER_GAP && !is_histogram_empty(&h);
}

/*
 * Uses the daemon's latency metrics if they are available. The daemon runs at real-time
 * priority, so this command's own scheduling delays are not representative.
 */
static void collect_daemon_metrics(struct measurement *m, const struct metric_rows *before)
{
	struct metric_rows now;

	m->from_daemon = before->count && !prometheus_query(&now, true);
	if (!m->from_daemon)
		return;
	m->stalls.host = (struct rf_histogram){.sum_ns = 0};
	for (unsigned i = 0; i < now.count; i++)
		if (now.row[i].metric == RF_METRIC_LOOP_DELAY ||
		    now.row[i].metric == RF_METRIC_DISK_OPERATION ||
		    now.row[i].metric == RF_METRIC_PEER_GAP)
			add_metric_delta(m, &now.row[i], before);
	prometheus_free(&now);
}

/*
 * Sleeps and records how late the process wakes up, as an estimate of the scheduling delay that
 * a daemon would see.
 */
static void sleep_and_measure_delay(struct measurement *m, int ms)
{
	uint64_t planned = rf_boot_ns() + ms * 1000000ull, now;

	poll(NULL, 0, ms);
	now = rf_boot_ns();
	rf_histogram_add(&m->stalls.host, now > planned ? now - planned : 0);
}

static void draw_progress_bar(const struct measurement *m, long long done_ms,
			      uint32_t duration_ms)
{
	char cells[31] = "";
	int full = duration_ms ? (int)(30 * done_ms / duration_ms) : 30;

	for (int i = 0; i < 30; i++)
		cells[i] = i < full ? '#' : '.';
	fprintf(stderr,
		"\r[%s] %lld of %u s  worst read %.3f ms  disk %.3f ms  network %.3f ms ",
		cells, done_ms / 1000, duration_ms / 1000, (double)m->reads.worst_us / 1000,
		(double)m->disk.worst_us / 1000, (double)m->rtt.worst_us / 1000);
}

int measure_latencies(struct measurement *m, const struct disk *disk, unsigned disks,
		      uint32_t duration_ms)
{
	bool show = isatty(STDERR_FILENO) && !tool.quiet;
	long long begin = rf_boot_ms(), now = begin, polled = 0, drawn = 0;
	struct metric_rows before;
	unsigned next = 0;
	int rc = 0;

	*m = (struct measurement){.from_daemon = false};
	prometheus_query(&before, true);
	while (!rc && (now = rf_boot_ms()) - begin < duration_ms) {
		if (now - polled >= STATUS_INTERVAL_MS) {
			polled = now;
			/*
			 * An unreachable daemon is an error only if no device was given,
			 * because there is then nothing to measure.
			 */
			if (sample_daemon_status(m) && !disks)
				rc = control_fail_unreachable(0);
		}
		if (disks && !rc)
			rc = sample_disk_read(m, &disk[next++ % disks]);
		if (show && now - drawn >= PROGRESS_INTERVAL_MS) {
			drawn = now;
			draw_progress_bar(m, now - begin, duration_ms);
		}
		sleep_and_measure_delay(m, disks ? READ_INTERVAL_MS : STATUS_INTERVAL_MS / 4);
	}
	if (show)
		fputs("\r\033[K", stderr);
	if (!rc)
		collect_daemon_metrics(m, &before);
	prometheus_free(&before);
	return rc;
}

void measure_free(struct measurement *m)
{
	free(m->reads.us);
	free(m->disk.us);
	free(m->rtt.us);
	*m = (struct measurement){.from_daemon = false};
}
