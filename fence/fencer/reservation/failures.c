/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the tracking of failures.h. The kernel does not count failed writes separately.
 * Each lost connection therefore counts, and so does each failed command except those of the
 * fencer that the array has answered.
 */
#include <errno.h>

#include "daemon/lib/sys/clock.h"
#include "device.h"
#include "failures.h"

void rf_pr_dev_track_failures(struct rf_pr_dev *d)
{
	const int rc = rf_pr_load_failures(d->name, &d->failures);

	if (rc)
		d->failures = (struct rf_pr_failures){
			.last_ms = rc == -ENOENT ? 0 : (uint64_t)rf_boot_ms()};
	d->tracks_failures = true;
}

static bool has_failed(const struct rf_pr_dev *d, const struct rf_pr_path_sample *before,
		       const struct rf_pr_failures *now)
{
	struct rf_pr_dev_path *p = rf_pr_dev_find_path(d, before->id);
	const uint32_t answered = p ? atomic_exchange(&p->answered_errors, 0) : 0;

	for (const struct rf_pr_path_sample *s = now->path; s < now->path + RF_PR_PATHS_MAX;
	     s++)
		if (s->id == before->id)
			return s->connections < before->connections ||
			       s->errors - before->errors > answered ||
			       (s->connections && s->errors == RF_PR_ERRORS_UNKNOWN);
	return before->connections;
}

void rf_pr_dev_note_failures(struct rf_pr_dev *d, const struct rf_pr_blockdev *path,
			     unsigned count)
{
	struct rf_pr_failures now = {.last_ms = d->failures.last_ms};

	if (!d->tracks_failures)
		return;
	for (unsigned i = 0; i < count; i++)
		now.path[i] = (struct rf_pr_path_sample){
			.id = rf_pr_get_path_id(&path[i]),
			.errors = path[i].errors,
			.connections = path[i].is_offline ? 0 : 1 + path[i].nvme_paths};
	for (unsigned i = 0; i < RF_PR_PATHS_MAX && d->failures.path[i].id; i++)
		if (has_failed(d, &d->failures.path[i], &now))
			now.last_ms = (uint64_t)rf_boot_ms();
	if (memcmp(&now, &d->failures, sizeof(now)))
		rf_pr_store_failures(d->name, &now);
	d->failures = now;
}
