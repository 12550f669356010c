/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Describes the simulated array to the driver. This file replaces restrict.c, inspection.c,
 * examine.c and caching.c in fence/fencer/reservation, which need sysfs.
 */
#include <string.h>

#include "fence/fencer/reservation/caching.h"
#include "fence/fencer/reservation/inspection.h"
#include "fence/fencer/reservation/probe.h"
#include "fence/fencer/reservation/restrict.h"
#include "world.h"

typeof(rf_array_describe) __wrap_rf_array_describe;
int __wrap_rf_array_describe(struct rf_array *a, const char *sysfs, dev_t device)
{
	(void)sysfs, (void)device;
	if (*a->name)
		return 0;
	a->target =
		rf_array_find_target(mix.array.is_lio ? "LIO-ORG" : "", "", "", mix.array.nvme);
	strcpy(a->name, "simulated");
	strcpy(a->wwid, "naa.1");
	a->is_nvme = mix.array.nvme;
	a->is_iscsi = mix.forgets_sessions;
	a->can_reset = mix.can_reset;
	a->drain = mix.trusts_abort ? RF_ARRAY_DRAIN_ABORT : RF_ARRAY_DRAIN_AUTO;
	if (!mix.is_tested)
		return 0;
	a->test = (struct rf_array_test){.is_done = true,
					 .can_preempt = true,
					 .has_abort = mix.array.abort == ABORT_GOOD};
	for (unsigned i = 0; i < RF_ARRAY_COMMANDS; i++)
		a->test.answer[i] = RF_ARRAY_REJECTED;
	return 0;
}

/* The array rejects MODE SENSE like a write. */
enum rf_pr_status rf_pr_adopt_write_cache(int fd, const struct rf_pr_blockdev *disk)
{
	struct path *p = &running->host->path[disk->minor];

	(void)fd;
	if (p->cut || p->diskseq != disk->diskseq)
		return RF_PR_FAILED;
	if (!target_lets_write(&lun, p->nexus))
		return RF_PR_CONFLICT;
	p->sends_flushes = true;
	return RF_PR_OK;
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
