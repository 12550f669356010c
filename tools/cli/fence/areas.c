/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The areas that a command deals with, see areas.h. */
#include <errno.h>
#include <string.h>

#include "areas.h"
#include "tools/cli/disk/worker.h"
#include "tools/common/tool.h"

static struct rf_config config; /* too large for the stack */

static int load_config(const char *config_path)
{
	char err[512];
	int rc = rf_config_load(&config, config_path, NULL, NULL, err, sizeof(err));

	return rc ? fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err) : 0;
}

static int open_configured(struct scenes *all, const char *config_path)
{
	int rc = load_config(config_path);

	for (uint32_t a = 0; a < config.areas && !rc; a++) {
		const char *paths[RF_DISKS_MAX];
		struct scene *s = &all->area[a];

		for (uint32_t d = 0; d < config.area[a].disks; d++)
			paths[d] = config.area[a].disk[d];
		rc = mailbox_open(&s->set, config.area[a].disks, paths);
		if (rc)
			break;
		all->count++;
		if (strcmp(config.cluster, s->set.super.cluster_name))
			rc = fail(RF_EXIT_BAD_DATA,
				  "%s: area of cluster '%s', the configuration says '%s'",
				  s->set.disk[0].path, s->set.super.cluster_name,
				  config.cluster);
	}
	return rc;
}

int scenes_open(struct scenes *all, const char *config_path, int argc, char **argv)
{
	int rc;

	mailbox_doing = worker_doing;
	if (!argc)
		return open_configured(all, config_path);
	rc = mailbox_open(&all->area[0].set, (unsigned)argc, (const char *const *)argv);
	all->count = !rc;
	return rc;
}
