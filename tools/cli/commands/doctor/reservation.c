/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` check of whether the data devices support persistent
 * reservations, and whether the reservation holder is the leader that the quorum disks name.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "doctor.h"
#include "daemon/lib/sys/process.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/checks/array_test.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/inflight/transport.h"
#include "ringfence/error.h"
#include "ringfence/reservation.h"
#include "tools/cli/lib/disk/worker.h"

/* A failover that is in progress should complete within this number of seconds. */
#define TAKEOVER_S 1u

/* The devices of a volume are examined by up to this many processes at a time. */
#define PROBES_MAX 8u

struct device_probe {
	pid_t pid; /* The process that stores `result`; 0 = none was started. */
	bool is_done;
	struct array_probe result;
};

static void start_probe(struct device_probe *p, const char *device, bool is_pool)
{
	pid_t pid;

	fflush(NULL);
	pid = rf_fork(&(struct rf_child){.death_signal = SIGKILL});
	if (pid) {
		p->pid = pid;
		return;
	}
	array_probe_run(&p->result, device, is_pool);
	p->is_done = true;
	_exit(0);
}

/* Returns the result for device `k`, and keeps the probes of the following devices running. */
static struct array_probe *await_probe(struct device_probe *probes, const struct rf_config *c,
				       const struct rf_config_volume *v, uint32_t k)
{
	const char *device = rf_config_device(c, v, k);
	struct device_probe *p = &probes[k];

	worker_set_activity(device, "testing persistent reservations");
	for (uint32_t n = k + 1; n < v->devices && n < k + PROBES_MAX; n++)
		if (!probes[n].pid)
			start_probe(&probes[n], rf_config_device(c, v, n), v->is_pool);
	if (p->pid > 0)
		waitpid(p->pid, NULL, 0);
	if (!p->is_done)
		array_probe_run(&p->result, device, v->is_pool);
	return &p->result;
}

/* Reports the findings for a device. If the volume does not use reservations, the limitations
 * of the array become DOCTOR_SKIP. */
static void report_reservations(struct array_probe *t, const struct rf_config_volume *v,
				const char *device, uint32_t grace_ms)
{
	bool needed = rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE);

	if (needed && t->holder != ARRAY_HOLDER_UNKNOWN) {
		struct rf_array array;

		array_describe(&array, device, v);
		array_summarize(t, &array, grace_ms);
	}
	for (unsigned i = 0; i < t->findings; i++) {
		const struct array_finding *f = &t->finding[i];
		bool is_relevant = needed || t->is_incomplete || f->verdict == DOCTOR_PASS;

		doctor_report(is_relevant ? f->verdict : DOCTOR_SKIP, "reservation", device,
			      *f->advice ? f->advice : NULL, "%s", f->text);
	}
}

/*
 * Reads the current leader of a volume from the quorum disks, and returns the persistent
 * reservation key that this leader should hold. Returns 0 if the volume has no active leader
 * that uses reservations, or if the records are unreadable.
 */
static uint64_t read_leader_key(const struct disk_set *set, uint32_t volume)
{
	struct record record = record_locate(&set->area.super, RF_KIND_EPOCH, volume, 0, 0);
	uint32_t fence = RF_FENCED_UNKNOWN;
	struct rf_epoch epoch;
	struct rf_slot slot;
	struct merge_reader merge;

	merge_init(&merge, set);
	if (merge_decode(&merge, set, &record, NULL, &epoch, sizeof(epoch)) &&
	    epoch.state == RF_EPOCH_CLAIMED &&
	    merge_read_slot(&merge, set, epoch.owner, NULL, &slot) &&
	    rf_bit_get(slot.gate_open, volume))
		fence = rf_fence_kinds_get(&slot.fenced, volume);
	merge_free(&merge);
	if (!rf_fence_has(fence, RF_CAP_RESERVES_DEVICE))
		return 0;
	return rf_pr_key(rf_pr_tag(rf_super_origin(&set->area.super), volume), epoch.owner,
			 epoch.epoch);
}

static void check_reservation_holder(const struct disk_set *set, uint32_t volume,
				     const char *device, uint64_t holder)
{
	uint64_t leader = read_leader_key(set, volume);
	char found[64] = "no persistent reservation";

	if (leader && holder != ARRAY_HOLDER_UNKNOWN && !rf_pr_key_same(holder, leader)) {
		struct array_probe again;

		sleep(TAKEOVER_S);
		array_probe_run(&again, device, false);
		holder = again.holder;
		if (read_leader_key(set, volume) != leader)
			return;
	}
	if (!leader || holder == ARRAY_HOLDER_UNKNOWN)
		return;
	if (rf_pr_key_same(holder, leader)) {
		doctor_report(DOCTOR_PASS, "reservation", device, NULL,
			      "The reservation belongs to the leader, node %u.",
			      rf_pr_key_node(leader));
		return;
	}
	if (holder)
		snprintf(found, sizeof(found),
			 "a reservation with a non-leader key %016" PRIx64, holder);
	doctor_report(DOCTOR_FAIL, "reservation", device,
		      "Attach all hosts to the same LUN through targets that share persistent "
		      "reservations, or use another fence.",
		      "Node %u leads epoch %" PRIu64
		      " as the current leader, but this host sees %s on the device. A failover "
		      "to this host would therefore not fence node %u.",
		      rf_pr_key_node(leader), (uint64_t)rf_pr_key_epoch(leader), found,
		      rf_pr_key_node(leader));
}

/* Checks that this host sees the key of every host that has an open lease in the pool. */
static void check_pool_keys(const struct disk_set *set, const char *device,
			    struct array_probe *t)
{
	const struct rf_super *s = &set->area.super;
	bool has_waited = false;

	for (const uint64_t *key = t->key; key < t->key + t->keys; key++)
		if (*key & RF_PR_UNSETTLED)
			doctor_report(
				DOCTOR_WARN, "reservation", device,
				"If the warning persists, restart that host, or power it off "
				"and "
				"run `ringfence confirm-fenced`.",
				"Node %u has not completed the registration of key %016" PRIx64
				". It cannot be evicted until it does.",
				rf_pr_key_node(*key), *key);
	for (uint32_t lease = 0; lease < s->volumes; lease++) {
		uint32_t node = rf_host_of_lease(lease);
		uint64_t key = read_leader_key(set, lease);

		if (key && !has_waited && !array_probe_has_pool_key(t, s, node)) {
			has_waited = true;
			sleep(TAKEOVER_S);
			array_probe_run(t, device, true);
		}
		if (!key || t->holder == ARRAY_HOLDER_UNKNOWN ||
		    read_leader_key(set, lease) != key)
			continue;
		if (array_probe_has_pool_key(t, s, node))
			doctor_report(DOCTOR_PASS, "reservation", device, NULL,
				      "The key of node %u is registered.", node);
		else
			doctor_report(DOCTOR_FAIL, "reservation", device,
				      "List this LUN in the pool on all hosts, and attach them "
				      "through targets that share persistent reservations.",
				      "Node %u is a member of the pool, but this host does not "
				      "see its key on the device, and so cannot fence it.",
				      node);
	}
}

/* The fencer needs a loop device to hold a path while it registers that path. */
static void check_loop_driver(const char *device)
{
	const int fd = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

	if (fd >= 0)
		close(fd);
	else
		doctor_report(DOCTOR_WARN, "reservation", device,
			      "Run `modprobe loop`, and do not blacklist that module.",
			      "Failed to open /dev/loop-control: %s. A path that has lost its "
			      "key stays unused until the next epoch.",
			      rf_error_text(errno));
}

static void check_multipath(const char *device)
{
	struct rf_transport t;

	if (rf_transport_of(device, &t) || !t.is_multipath)
		return;
	check_loop_driver(device);
	if (t.portals && !t.queue_ms)
		doctor_report(DOCTOR_WARN, "reservation", device,
			      "Set `no_path_retry 12` in the `multipaths` entry of this LUN, "
			      "unless your vendor prescribes another value.",
			      "The device does not queue I/O, so a short loss of all paths "
			      "causes I/O errors.");
}

void doctor_check_reservations(struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		bool needed = rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE);
		const struct disk_set *set = &d->area[v->area].set;
		uint32_t number;
		bool is_known = needed && d->area[v->area].is_usable &&
				doctor_find_volume(d, v, &number);
		const size_t bytes = RF_DEVICES_MAX * sizeof(struct device_probe);
		struct device_probe *probes = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
						   MAP_SHARED | MAP_ANONYMOUS, -1, 0);

		check_alloc(probes == MAP_FAILED ? NULL : probes);
		for (uint32_t k = 0; k < v->devices; k++) {
			const char *device = rf_config_device(&d->config, v, k);
			struct array_probe *t = await_probe(probes, &d->config, v, k);

			report_reservations(t, v, device, set->area.super.timing.grace_ms);
			if (needed)
				check_multipath(device);
			if (is_known && v->is_pool)
				check_pool_keys(set, device, t);
			else if (is_known)
				check_reservation_holder(set, number, device, t->holder);
		}
		munmap(probes, bytes);
	}
}
