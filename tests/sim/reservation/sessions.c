/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the description of the array and the path guard, and checks that sessions return
 * without errors and that an idle cluster changes no reservation. This file replaces
 * fence/fencer/reservation/path_guard.c, restrict.c and examine.c.
 */
#include <string.h>

#include "fence/fencer/driver.h"
#include "fence/fencer/reservation/inspection.h"
#include "fence/fencer/reservation/path_guard.h"
#include "fence/fencer/reservation/probe.h"
#include "fence/fencer/reservation/restrict.h"
#include "world.h"

__typeof__(rf_array_describe) __wrap_rf_array_describe;
int __wrap_rf_array_describe(struct rf_array *array, const char *sysfs, dev_t device)
{
	(void)sysfs, (void)device;
	array->target =
		rf_array_find_target(mix.aborts_by_key ? "LIO-ORG" : "", "", "", mix.nvme);
	strcpy(array->name, "simulated");
	array->is_nvme = mix.nvme;
	array->is_iscsi = mix.forgets_sessions;
	array->can_reset = mix.can_reset;
	array->drain = mix.trusts_abort ? RF_ARRAY_DRAIN_ABORT : RF_ARRAY_DRAIN_AUTO;
	return 0;
}

int rf_pr_restrict_commands(const char *sysfs, const struct rf_array *array,
			    const struct rf_pr_blockdev *path)
{
	(void)sysfs, (void)array, (void)path;
	return 0;
}

int rf_pr_restrict_device(const char *sysfs, const struct rf_array *array, dev_t number)
{
	(void)sysfs, (void)array, (void)number;
	return 0;
}

void rf_pr_inspect(struct rf_pr_inspection *n, struct rf_pr *p, bool is_first_lun)
{
	(void)n, (void)p, (void)is_first_lun;
}

void rf_pr_inspection_free(struct rf_pr_inspection *n)
{
	(void)n;
}

int rf_pr_examine(char *const *params, struct rf_fence_reply *reply)
{
	(void)params, (void)reply;
	return -1;
}

/* The holds belong to the host, because the real guard passes them to the next process. */
struct rf_pr_guard *rf_pr_guard_create(void)
{
	return (struct rf_pr_guard *)running->host;
}

static struct path *find_host_path(struct rf_pr_guard *g, const struct rf_pr_blockdev *disk)
{
	struct path *p = ((struct host *)g)->path;

	while (p->minor != disk->minor)
		p++;
	return p;
}

void rf_pr_guard_watch(struct rf_pr_guard *g, const struct rf_pr_watch *w)
{
	((struct host *)g)->is_guarded = w->guards_sessions;
	for (unsigned i = 0; i < w->count; i++) {
		struct path *p = find_host_path(g, w->path[i]);

		p->is_active_again = false;
		p->is_held |= (w->guards_sessions && p->cut) || w->needs_hold[i];
	}
}

struct rf_pr_hold rf_pr_guard_get_hold(struct rf_pr_guard *g, const struct rf_pr_blockdev *disk)
{
	const struct path *p = find_host_path(g, disk);

	return (struct rf_pr_hold){.outages = p->outages,
				   .is_held = p->is_held,
				   .is_busy = p->is_held && (p->cut || p->writes_in_transit ||
							     p->is_active_again)};
}

void rf_pr_guard_admit(struct rf_pr_guard *g, const struct rf_pr_blockdev *disk,
		       uint32_t outages)
{
	struct path *p = find_host_path(g, disk);

	if (p->outages == outages && !p->host->is_dying)
		p->is_held = false;
}

void rf_pr_guard_destroy(struct rf_pr_guard *g)
{
	((struct host *)g)->is_guarded = false;
}

void reload_map(struct host *h)
{
	trace("host %u: its map is reloaded", h->number + 1);
	for (unsigned i = 0; i < mix.paths; i++)
		h->path[i].is_active_again = h->path[i].is_held;
}

void path_cut(struct path *p)
{
	trace("host %u: path %u is cut", p->host->number + 1, p->minor);
	p->cut = true;
	p->outages += mix.forgets_sessions;
	p->is_held |= p->host->is_guarded;
}

void path_restore(void *who, uint64_t is_new_disk)
{
	struct path *p = who;

	if (!p->cut)
		return;
	trace("host %u: path %u is back%s", p->host->number + 1, p->minor,
	      is_new_disk ? ", another session and disk" : "");
	p->cut = p->is_offline = false;
	if ((!is_new_disk && !mix.forgets_sessions) || target_is_full())
		return;
	p->nexus = target_login(p->host, (unsigned)(p - p->host->path));
	target_forget_known_key(p->nexus);
	if (is_new_disk) {
		p->diskseq += 100;
		p->is_held = false;
	}
}

void check_key_loss_report(struct fiber *fiber, void *fencer)
{
	const uint32_t flags = RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS;
	char text[RF_FENCE_TEXT_BYTES] = "";
	uint32_t can;

	running = fiber;
	can = rf_driver_reservation.get_caps(fencer, text, sizeof(text));
	running = NULL;
	if ((can & flags) != (mix.aptpl ? 0 : flags))
		report_violation("the array has aptpl=%d, and a fencer reports 0x%x: %s",
				 mix.aptpl, can, text);
}

void check_idle_array(void)
{
	uint64_t before;

	/* The unit attentions of the last takeover are events, which each path checks once. */
	run_for(4 * mix.check_ms * MS + 2 * SECOND);
	before = counters.changes;
	run_for(5 * mix.check_ms * MS);
	if (counters.changes != before)
		report_violation(
			"nothing happens, and the array receives PERSISTENT RESERVE OUT");
}

void check_returning_paths(struct host *h)
{
	unsigned paths = 1 + (unsigned)rng_below(&sim_rng, mix.paths), refused = h->refused;

	if (!mix.forgets_sessions || target_is_nearly_full())
		return;
	for (unsigned i = 0; i < paths; i++) {
		path_cut(&h->path[i]);
		schedule_event(rng_scale(&sim_rng, 10 * MS, 3 * SECOND), path_restore,
			       &h->path[i], 0);
	}
	run_for(6 * SECOND + (3 * mix.check_ms + mix.grace_ms) * MS);
	for (unsigned i = 0; i < mix.paths; i++)
		if (h->path[i].is_held || !target_lets_write(h->path[i].nexus))
			report_violation("path %u of host %u has returned, but carries no data",
					 h->path[i].minor, h->number + 1);
	if (h->refused != refused || !h->is_guarded)
		report_violation("a returning path of host %u caused an error", h->number + 1);
}
