/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements two `ringfence doctor` checks of the fences:
 * - Each node's fence must be able to stop the writes of every other node.
 * - A write that a gate device has accepted must complete or fail before another node takes
 *   over. The kernel's I/O timeouts must therefore be shorter than the time that the other
 *   nodes wait.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "doctor.h"
#include "daemon/lib/format/fence_verdict.h"
#include "ringfence/error.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "ringfence/flight.h"
#include "tools/cli/lib/disk/worker.h"
#include "tools/common/tool.h"

struct host_fence {
	uint32_t node, fenced;
	char name[RF_HOST_BYTES];
};

/* Reads the slots of all nodes. An unreadable slot does not have the state RF_SLOT_JOINED. */
static void read_all_slots(const struct disk_set *set, struct rf_slot *slot)
{
	for (uint32_t i = 1; i <= set->area.super.id.nodes; i++)
		if (!mailbox_read_slot(set, i, &slot[i]))
			slot[i].state = RF_SLOT_FREE;
}

/* Lists the type of fence that each member uses for a volume. Returns the number of entries. */
static unsigned list_host_fences(const struct rf_slot *slot, uint32_t volume,
				 struct host_fence host[RF_NODES_MAX])
{
	unsigned n = 0;

	for (uint32_t i = 1; i <= RF_NODES_MAX; i++) {
		if (slot[i].state != RF_SLOT_JOINED)
			continue;
		host[n].node = i;
		host[n].fenced = rf_fence_kinds_get(&slot[i].fenced, volume);
		memcpy(host[n].name, slot[i].host, sizeof(host[n].name));
		n += rf_fence_has(host[n].fenced, RF_CAP_DECLARED);
	}
	return n;
}

/*
 * Searches for two nodes with incompatible fences, which means that one node could not stop the
 * writes of the other in a failover. If there is such a pair, returns true and stores two
 * indexes into `host`: `*leader` for the node that would take over, and `*hung` for the node
 * that could keep writing.
 */
static bool find_incompatible_fences(const struct host_fence *host, unsigned n,
				     unsigned *leader, unsigned *hung)
{
	for (*leader = 0; *leader < n; ++*leader)
		for (*hung = 0; *hung < n; ++*hung)
			if (host[*leader].fenced != host[*hung].fenced &&
			    !rf_fenced_stops(host[*leader].fenced, host[*hung].fenced))
				return true;
	return false;
}

static void compare_host_fences(const struct rf_slot *slot, const char *name, uint32_t volume)
{
	static struct host_fence host[RF_NODES_MAX];
	unsigned n = list_host_fences(slot, volume, host), a, b;

	for (unsigned i = 0; i < n; i++)
		doctor_report(DOCTOR_PASS, "fence", name, NULL,
			      "Node %u (%s) uses this fence: %s", host[i].node, host[i].name,
			      rf_fence_kind_name(host[i].fenced));
	if (find_incompatible_fences(host, n, &a, &b))
		doctor_report(
			DOCTOR_WARN, "fence", name, "Configure the same fence on every host.",
			"If node %u hangs (fence: %s), node %u (fence: %s) cannot stop its "
			"writes when taking over, because the two fences are incompatible.",
			host[b].node, rf_fence_kind_name(host[b].fenced), host[a].node,
			rf_fence_kind_name(host[a].fenced));
}

static bool has_setting(const struct rf_config_volume *v, const char *key, const char *value)
{
	return !strcmp(rf_config_setting(v, key), value);
}

/*
 * Reports the kernel I/O timeouts that are too long, starting with the longest. A timeout is
 * too long if it can delay a write for more than `limit_ms` even without the other timeouts.
 */
static void report_timeouts(struct rf_flight *f, uint64_t limit_ms, enum doctor_verdict verdict)
{
	char text[RF_FLIGHT_TEXT_BYTES], advice[RF_FLIGHT_TEXT_BYTES];

	for (;;) {
		enum rf_flight_cause c = rf_flight_longest(f);

		if (f->part[c].ms <= limit_ms)
			return;
		rf_flight_describe_cause(f, c, text, sizeof(text));
		rf_flight_advise(f, c, advice, sizeof(advice));
		doctor_report(verdict, "grace", NULL, advice, "%s", text);
		f->part[c].ms = 0;
	}
}

/*
 * Returns true if the daemon will refuse to become leader of the volume because the kernel can
 * delay a write for too long. `f` holds the longest possible delay.
 */
static bool is_refused(const struct rf_config_volume *v, const struct rf_flight *f)
{
	return has_setting(v, "flight", "refuse") ||
	       (rf_flight_is_unbounded(f) && !has_setting(v, "flight", "warn"));
}

static void report_unbounded(const struct rf_config_volume *v, const char *device,
			     struct rf_flight *f)
{
	enum doctor_verdict verdict =
		has_setting(v, "flight", "warn") ? DOCTOR_WARN : DOCTOR_FAIL;
	char cause[RF_FLIGHT_TEXT_BYTES];
	const char *remedy = rf_flight_explain_unbounded(f, cause, sizeof(cause));

	if (f->unbounded == RF_UNBOUNDED_UNREADABLE && f->ms != RF_FLIGHT_EVER && geteuid()) {
		doctor_report(DOCTOR_SKIP, "grace", v->name, "Run this command as root.", "%s",
			      cause);
		return;
	}
	doctor_report(
		verdict, "grace", v->name, remedy,
		"The kernel may delay a write in the layers below %s indefinitely, because %s. "
		"%s.",
		device, cause,
		is_refused(v, f)
			? "This node therefore refuses to become the leader of this volume, "
			  "because a delayed write could reach the disk after a failover"
			: "A stale write can reach the disk after a failover");
	if (f->unbounded == RF_UNBOUNDED_CGROUP)
		doctor_report(verdict, "grace", NULL, NULL,
			      "The cgroup I/O limit is set in %s.", f->detail);
	if (!f->unbounded || f->unbounded == RF_UNBOUNDED_TOO_LONG)
		report_timeouts(f, RF_FLIGHT_MS_MAX / RF_FLIGHT_CAUSES, verdict);
}

static void report_long_inflight(const struct rf_config_volume *v, const char *device,
				 struct rf_flight *f, const struct rf_super *super)
{
	const char *consequence = "If this host stops responding, other nodes delay the "
				  "failover until such a write can no longer be in flight";
	bool refused = is_refused(v, f);
	enum doctor_verdict verdict = refused ? DOCTOR_FAIL : DOCTOR_WARN;
	char time[32];

	if (refused)
		consequence = "This node therefore refuses to become the leader of this volume";
	else if (has_setting(v, "flight", "warn"))
		consequence = "A stale write can reach the disk after a failover";
	rf_flight_time(f->ms, time, sizeof(time));
	doctor_report(
		verdict, "grace", v->name,
		"Shorten the timeouts that are listed below, or use fence = reservation, gate.",
		"The kernel may delay a write in the layers below %s for %s, but the grace "
		"period that a failover allows for in-flight writes is %u ms. %s.",
		device, time, super->timing.grace_ms, consequence);
	report_timeouts(f, super->timing.grace_ms, verdict);
}

/*
 * Warns if a cgroup I/O limit is set on the device below a gate device. Such a limit has no
 * effect on writes through the gate, because the dm-ringfence module submits them in the root
 * cgroup.
 */
static void report_bypassed_limit(const struct rf_config_volume *v, const char *device)
{
	struct rf_flight f;

	if (!rf_flight_below_gate(device, true, &f) && f.unbounded == RF_UNBOUNDED_CGROUP)
		doctor_report(DOCTOR_WARN, "grace", v->name,
			      "Set the I/O limit on the fence's gate device (the volume's "
			      "device in /dev/mapper) instead.",
			      "The cgroup I/O limit for %s in %s does not apply to this "
			      "volume's writes, because the fence's gate device submits them "
			      "in the root cgroup.",
			      f.unbounded_device, f.detail);
}

/*
 * Checks that there is a limit on how long a write can stay in flight after it has passed the
 * gate device. This is assumption A4 in ringfence-protocol(7).
 */
static void check_in_flight_time(const struct rf_config_volume *v, const char *device,
				 const struct rf_super *super)
{
	struct rf_flight f;
	char time[32];
	int rc = rf_flight_below_gate(device, has_setting(v, "module", "flakey"), &f);

	if (rc) {
		doctor_report(DOCTOR_SKIP, "grace", v->name, NULL,
			      "Failed to read the I/O timeouts of %s: %s.", device,
			      rf_error_text(-rc));
		return;
	}
	if (rf_flight_is_unbounded(&f)) {
		report_unbounded(v, device, &f);
		return;
	}
	rf_flight_time(f.ms, time, sizeof(time));
	if (f.ms > super->timing.grace_ms)
		report_long_inflight(v, device, &f, super);
	else
		doctor_report(DOCTOR_PASS, "grace", v->name, NULL,
			      "The kernel can delay a write for at most %s in the layers below "
			      "%s. This is within the grace period of %u ms that a failover "
			      "allows for in-flight writes.",
			      time, device, super->timing.grace_ms);
	report_bypassed_limit(v, device);
}

/*
 * Returns true if a volume is fenced only by a gate device on the host. Only then must the time
 * that a write stays in flight be limited, because a fence at the storage would reject a
 * delayed write.
 */
static bool has_only_gate_fence(const struct rf_config_volume *v)
{
	return rf_config_find_fence(v, RF_CAP_MAPS_DEVICE) &&
	       !rf_config_find_fence(v, RF_CAP_ABORTS);
}

void doctor_check_fences(struct doctor *d)
{
	struct rf_slot(*slots)[RF_NODES_MAX + 1] =
		check_alloc(calloc(RF_AREAS_MAX, sizeof(*slots)));

	for (uint32_t a = 0; a < d->config.areas; a++)
		if (d->area[a].is_usable)
			read_all_slots(&d->area[a].set, slots[a]);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		uint32_t number;

		if (!d->area[v->area].is_usable)
			continue;
		if (doctor_find_volume(d, v, &number))
			compare_host_fences(slots[v->area], v->name, number);
		for (uint32_t k = 0; has_only_gate_fence(v) && k < v->devices; k++) {
			const char *device = rf_config_device(&d->config, v, k);

			worker_set_activity(device, "reading the I/O timeouts");
			check_in_flight_time(v, device, &d->area[v->area].set.area.super);
		}
	}
	free(slots);
}
