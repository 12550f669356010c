/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates the key `area` after a quorum area has moved, so that the old disks can be unmapped.
 */
#include <string.h>

#include "config_steps.h"
#include "daemon/lib/area/redirect.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/cluster/config_edit.h"
#include "tools/cli/lib/cluster/install.h"
#include "tools/cli/lib/disk/default_disks.h"

/*
 * Finds the current disks of an area. Returns false unless the area has completely left
 * `listed`.
 */
static bool find_moved_disks(const struct rf_config_area *listed,
			     struct rf_config_area *current)
{
	static struct rf_redirect r;
	bool has_moved = false;

	if (rf_redirect_find_listed(&r, listed, 0) && r.progress == RF_PROGRESS_COMPLETE &&
	    __builtin_popcount(r.new_area.present) == r.new_area.super.disk_count) {
		current->disks = r.new_area.super.disk_count;
		memcpy(current->disk, r.new_area.location.path, sizeof(current->disk));
		has_moved = current->disks != listed->disks;
		for (uint32_t i = 0; i < current->disks; i++)
			has_moved |= strcmp(current->disk[i], listed->disk[i]) != 0;
	}
	rf_redirect_close(&r);
	return has_moved && current->disks;
}

int area_key_update_here(bool dry_run)
{
	const struct rf_config *c = disk_config();
	int rc = disk_require_config() ?: operation_lock();
	bool has_changed = false;

	for (uint32_t i = 0; !rc && i < c->volumes; i++) {
		const char *paths[RF_DISKS_MAX];
		struct rf_config_area current;

		if (!find_moved_disks(&c->area[c->volume[i].area], &current))
			continue;
		for (uint32_t d = 0; d < current.disks; d++)
			paths[d] = current.disk[d];
		if (!dry_run)
			rc = config_edit_list(c,
					      &(struct list_edit){.section = c->volume[i].name,
								  .is_area = true,
								  .count = current.disks,
								  .paths = paths});
		if (!rc)
			note("%s: `area` of %s %s the new quorum disks.", hosts_local()->name,
			     c->volume[i].name, dry_run ? "would name" : "now names");
		has_changed = !dry_run;
		out_note_change(dry_run);
	}
	return rc || !has_changed ? rc : install_restart_daemon();
}

void area_key_update_hosts(void)
{
	const struct rf_config *c = disk_config();
	struct host_list hosts;

	if (!c || !c->hosts)
		return;
	hosts_list(c, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++)
		if (host_run_step(h, "update the key `area`",
				  HOST_ARGV("ringfence", "change", "--json", "--local",
					    "--config", c->file[0])))
			note("%s still needs the old quorum disks. Run `ringfence change "
			     "--local` there before you unmap them.",
			     h->name);
}
