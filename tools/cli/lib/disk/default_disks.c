/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the quorum disks from the configuration. See default_disks.h. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/config/last_valid.h"
#include "default_disks.h"
#include "disk.h"
#include "tools/common/control_client.h"

const char *disk_config_path, *disk_volume;

static struct {
	bool is_loaded;
	int error;
	char text[512];
	struct rf_config config;
} file;

const struct rf_config *disk_config(void)
{
	if (!file.is_loaded)
		file.error = rf_config_load_in_force(
			&file.config, disk_config_path ? disk_config_path : RF_CONFIG_PATH,
			NULL, NULL, file.text, sizeof(file.text));
	file.is_loaded = true;
	return file.error ? NULL : &file.config;
}

int disk_require_config(void)
{
	if (disk_config())
		return 0;
	return fail(file.error == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG,
		    "Failed to load the configuration. Fix it, or give the quorum disks as "
		    "arguments. Cause: %s",
		    file.text);
}

static void use_area_disks(struct rf_config_area *area, int *argc, char ***argv)
{
	static char *paths[RF_DISKS_MAX + 1];

	for (uint32_t i = 0; i < area->disks; i++)
		paths[i] = area->disk[i];
	*argc = (int)area->disks;
	*argv = paths;
}

int disk_find_pool(const char *name, const struct rf_config_volume **result)
{
	const struct rf_config *c = &file.config;
	const struct rf_config_volume *pool = NULL;
	int rc = disk_require_config();

	if (rc)
		return rc;
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++) {
		if (!v->is_pool || (name && strcmp(name, v->name)))
			continue;
		if (pool)
			return fail(RF_EXIT_USAGE,
				    "%s defines several pools, such as %s and %s. Specify one.",
				    c->file[0], pool->name, v->name);
		pool = v;
	}
	if (!pool)
		return fail(RF_EXIT_NO_SUCH,
			    "%s defines no pool%s%s. Specify a pool that `ringfence status` "
			    "lists, or create one with `ringfence init --pool`.",
			    c->file[0], name ? " named " : "", name ?: "");
	*result = pool;
	return 0;
}

int disk_use_pool(int *argc, char ***argv)
{
	const struct rf_config_volume *pool = NULL;
	int rc = disk_find_pool(*argc ? **argv : disk_volume, &pool);

	if (pool)
		use_area_disks(&file.config.area[pool->area], argc, argv);
	return rc;
}

/* Returns the volume or pool that the only argument names, unless a file has that name. */
static const struct rf_config_volume *find_named_section(int argc, char **argv)
{
	const struct rf_config *c;
	uint32_t i;

	if (argc != 1 || strchr(*argv, '/') || !access(*argv, F_OK) || !(c = disk_config()))
		return NULL;
	i = rf_config_find_volume(c, *argv);
	return i < c->volumes ? &c->volume[i] : NULL;
}

int disk_find_selected_area(uint32_t *area)
{
	const struct rf_config *c = &file.config;
	const int rc = disk_volume ? disk_require_config() : 0;
	uint32_t i;

	*area = UINT32_MAX;
	if (rc || !disk_volume)
		return rc;
	i = rf_config_find_volume(c, disk_volume);
	if (i == c->volumes)
		return fail(RF_EXIT_NO_SUCH,
			    "%s defines no volume or pool named '%s'. `ringfence status` lists "
			    "them.",
			    c->file[0], disk_volume);
	*area = c->volume[i].area;
	return 0;
}

const char *disk_select_shown_volume(const char *volume, int argc)
{
	const struct rf_config *c = volume && !argc ? disk_config() : NULL;
	const uint32_t i = c ? rf_config_find_volume(c, volume) : 0;

	/* A single area can resolve a number or a former name by itself. */
	if (c && (i < c->volumes || c->areas > 1))
		disk_volume = volume;
	return c && i < c->volumes && c->volume[i].is_pool ? NULL : volume;
}

int disk_use_configured(int *argc, char ***argv)
{
	const struct rf_config_volume *named = find_named_section(*argc, *argv);
	uint32_t area;
	int rc;

	if (*argc && disk_volume)
		return fail(RF_EXIT_USAGE, "--volume cannot be combined with DEVICE.");
	if (named)
		use_area_disks(&file.config.area[named->area], argc, argv);
	if (*argc)
		return 0;
	rc = disk_require_config() ?: disk_find_selected_area(&area);
	if (rc)
		return rc;
	if (!disk_volume && file.config.areas != 1)
		return fail(RF_EXIT_USAGE,
			    "%s defines %u quorum areas. Select one, as in --volume %s.",
			    file.config.file[0], file.config.areas, file.config.volume[0].name);
	use_area_disks(&file.config.area[disk_volume ? area : 0], argc, argv);
	return 0;
}

int disk_use_default(int *argc, char ***argv)
{
	const char *const *current;
	unsigned count;
	int rc;

	if (*argc && !disk_volume && !find_named_section(*argc, *argv))
		return 0;
	if (!*argc && !disk_config_path && !disk_config() && file.error == -ENOENT)
		return fail(RF_EXIT_USAGE, "No DEVICE was given, and " RF_CONFIG_PATH
					   " does not exist. Give the quorum disks as "
					   "arguments, or use --config.");
	rc = disk_use_configured(argc, argv);
	if (rc)
		return rc;
	count = (unsigned)*argc;
	current = disk_resolve_paths((const char *const *)*argv, &count);
	memmove(*argv, current, count * sizeof(*current));
	(*argv)[count] = NULL;
	*argc = (int)count;
	return 0;
}

int disk_use_default_or_daemon(int *argc, char ***argv)
{
	uint32_t area;
	int fd;

	if (*argc || disk_config_path)
		return disk_use_default(argc, argv);
	if (!disk_config())
		return disk_find_selected_area(&area);
	fd = control_connect(true);
	if (fd < 0)
		return disk_use_default(argc, argv);
	close(fd);
	return disk_find_selected_area(&area);
}

bool disk_is_area_selected(const struct control_status *s, uint32_t area)
{
	const struct status_volume *v =
		disk_volume ? control_find_volume(s, disk_volume) : NULL;

	return !disk_volume || (v && v->area == area);
}

const struct rf_config_volume *disk_find_user(const struct rf_config *c, const char *path)
{
	const dev_t device = rf_block_device_number(path);

	for (const struct rf_config_volume *v = c->volume; device && v < c->volume + c->volumes;
	     v++) {
		for (uint32_t i = 0; i < v->devices; i++)
			if (rf_block_device_number(rf_config_device(c, v, i)) == device)
				return v;
		for (uint32_t i = 0; i < c->area[v->area].disks; i++)
			if (rf_block_device_number(c->area[v->area].disk[i]) == device)
				return v;
	}
	return NULL;
}
