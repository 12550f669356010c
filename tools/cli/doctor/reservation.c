/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` check of whether the data devices support persistent
 * reservations.
 *
 * The program ringfence-fencer runs the test, with the same code that it uses in a failover
 * (see fence/fencer/reservation/probe.c). Each line of its output is one finding, with tabs
 * between verdict, text and advice. An additional line, consisting of the word HOLDER and a
 * key, identifies the current reservation holder. This file checks that the holder is the
 * leader that the quorum disks name.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "doctor.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/sys/helper.h"
#include "ringfence/error.h"
#include "ringfence/reservation.h"
#include "tools/common/tool.h"
#include "tools/cli/disk/worker.h"

#define LINE_BYTES 1024
#define HOLDER_UNKNOWN UINT64_MAX
/* A failover that is in progress should complete within this number of seconds. */
#define TAKEOVER_S 1u

/*
 * Converts a result keyword of the reservation test, such as "PASS", to enum doctor_verdict. If
 * the volume does not use reservations (`needed` is false), warnings and failures do not matter
 * and become DOCTOR_SKIP.
 */
static enum doctor_verdict parse_probe_verdict(const char *keyword, bool needed)
{
	if (!strcmp(keyword, "PASS"))
		return DOCTOR_PASS;
	if (!strcmp(keyword, "SKIP") || !needed)
		return DOCTOR_SKIP;
	return !strcmp(keyword, "WARN") ? DOCTOR_WARN : DOCTOR_FAIL;
}

static void report_probe_line(char *line, const char *device, bool needed)
{
	char *text = strchr(line, '\t'), *advice = text ? strchr(text + 1, '\t') : NULL;

	line[strcspn(line, "\n")] = 0;
	if (!advice)
		return;
	*text++ = 0;
	*advice++ = 0;
	doctor_report(parse_probe_verdict(line, needed), "reservation", device,
		      *advice ? advice : NULL, "%s", text);
}

static void exec_reservation_probe(int out, const char *device, const char *attempt)
{
	const char *path = rf_helper_path("ringfence-fencer");
	char what[RF_CONFIG_PATH_BYTES + 16], when[32];

	snprintf(what, sizeof(what), "device=%s", device);
	snprintf(when, sizeof(when), "try=%s", attempt);
	if (dup2(out, STDOUT_FILENO) >= 0)
		execlp(path, path, "--examine", "reservation", what, when, (char *)NULL);
	fprintf(stderr,
		"ringfence: Failed to execute %s: %s. Check that ringfence is completely "
		"installed.\n",
		path, rf_error_text(errno));
	_exit(127);
}

/*
 * Runs the fencer's reservation test on `device` and reports the findings, unless `is_quiet` is
 * set. Returns the key of the reservation holder, 0 if the device is not reserved, or
 * HOLDER_UNKNOWN.
 */
static uint64_t probe_reservations(const char *device, bool needed, const char *attempt,
				   bool is_quiet)
{
	uint64_t holder = HOLDER_UNKNOWN;
	char line[LINE_BYTES];
	int fds[2], status = 0;
	FILE *in;
	pid_t pid;

	worker_set_activity(device, "testing persistent reservations");
	fflush(NULL);
	if (pipe2(fds, O_CLOEXEC) || (pid = fork()) < 0) {
		doctor_report(DOCTOR_SKIP, "reservation", device, NULL,
			      "Failed to start the reservation test: %s.",
			      rf_error_text(errno));
		return holder;
	}
	if (!pid)
		exec_reservation_probe(fds[1], device, attempt);
	close(fds[1]);
	in = fdopen(fds[0], "r");
	while (in && fgets(line, sizeof(line), in))
		if (sscanf(line, "HOLDER %" SCNx64, &holder) != 1 && !is_quiet)
			report_probe_line(line, device, needed);
	if (in)
		fclose(in);
	if (waitpid(pid, &status, 0) == pid && status)
		doctor_report(DOCTOR_FAIL, "reservation", device,
			      "Run `ringfence doctor` again.",
			      "ringfence-fencer did not complete the reservation test (wait "
			      "status 0x%x).",
			      status);
	return holder;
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

	if (leader && holder != HOLDER_UNKNOWN && !rf_pr_key_same(holder, leader)) {
		sleep(TAKEOVER_S);
		holder = probe_reservations(device, true, "no", true);
		if (read_leader_key(set, volume) != leader)
			return;
	}
	if (!leader || holder == HOLDER_UNKNOWN)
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

void doctor_check_reservations(struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		bool needed = rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE);
		const char *attempt = d->in_use ? "always" : "idle";
		const struct disk_set *set = &d->area[v->area].set;
		struct rf_volume_desc desc;
		uint32_t number;
		bool is_known = needed && d->area[v->area].is_usable &&
				disk_set_find_volume(set, v->name, &desc, &number);

		for (uint32_t k = 0; k < v->devices; k++) {
			const char *device = rf_config_device(&d->config, v, k);
			uint64_t holder = probe_reservations(device, needed,
							     needed ? attempt : "no", false);

			if (is_known)
				check_reservation_holder(set, number, device, holder);
		}
	}
}
