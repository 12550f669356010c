/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selects the volume of a service, and checks that this host can provide its storage. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/fence_caps.h"
#include "setup.h"
#include "tools/cli/lib/service/data_use.h"
#include "tools/cli/platform.h"

int setup_resolve_volume(struct setup *s)
{
	const char *name = s->wanted.volume;
	uint32_t i = 0, volumes = 0;

	for (uint32_t k = 0; k < s->config.volumes; k++)
		if (!s->config.volume[k].is_pool) {
			i = k;
			volumes++;
		}
	if (!*name && volumes > 1)
		return fail(RF_EXIT_USAGE,
			    "%s defines %u volumes. Select a volume with --volume.",
			    s->config_path, volumes);
	if (*name)
		i = rf_config_find_volume(&s->config, name);
	if (i == s->config.volumes)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not defined in %s.", name,
			    s->config_path);
	if (s->config.volume[i].is_pool)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s is a pool, so the service would run on all hosts at once. "
			    "Select a volume with --volume, or use `ringfence lock`.",
			    s->config.volume[i].name);
	s->volume = &s->config.volume[i];
	return setup_set_key(s, "volume", s->volume->name);
}

void setup_find_device(const struct setup *s, unsigned i, char device[PATH_MAX])
{
	const struct rf_service_mount *m = &s->wanted.mount[i];
	glob_t found;

	rf_service_mount_device(&s->wanted, m, device);
	if (!*s->wanted.vg || *m->lv || glob(strcat(device, "/*"), 0, NULL, &found))
		return;
	if (found.gl_pathc == 1)
		snprintf(device, PATH_MAX, "%s", found.gl_pathv[0]);
	globfree(&found);
}

static int check_direct_device(const struct setup *s)
{
	const struct rf_config_volume *v = s->volume;
	const struct rf_config_area *area = &s->config.area[v->area];

	if (!v->devices)
		return fail(RF_EXIT_CONFIG,
			    "Volume %s has no device in %s. Set `device` for the volume.",
			    v->name, s->config_path);
	for (uint32_t i = 0; i < area->disks; i++)
		if (!strcmp(area->disk[i], v->device))
			return fail(RF_EXIT_CONFIG,
				    "%s holds the quorum area (the leader election records) as "
				    "well as the volume's data. With fence = %s, a filesystem "
				    "on this device could overwrite those records. Use fence = "
				    "gate in the volume's configuration.",
				    v->device, v->fence);
	if (!rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
		note("Volume %s has fence = %s, which does not make the disk reject writes "
		     "from a former leader. A host that resumes after a pause, or a delayed "
		     "write, could corrupt the filesystem. Use fence = gate in the volume's "
		     "configuration.",
		     v->name, v->fence);
	return 0;
}

static int check_fences(const struct setup *s)
{
	const struct rf_config_volume *v = s->volume;

	if (!rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return rf_config_find_fence(v, RF_CAP_MAPS_DEVICE) ? 0 : check_direct_device(s);
	if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE | RF_CAP_RESERVES_DEVICE))
		return fail(RF_EXIT_CONFIG,
			    "Volume %s has fence = %s. The fence 'target' sends writes through "
			    "an NBD server, where the other listed fences cannot block them. "
			    "Use fence = target alone, or remove 'target' from the list.",
			    v->name, v->fence);
	return 0;
}

static int check_mount_sources(const struct setup *s)
{
	const struct rf_service *w = &s->wanted;
	const uint32_t devices = s->volume->devices ?: 1;

	if (!w->mounts && (s->copies || s->mkfs))
		return fail(RF_EXIT_USAGE, "--%s requires --mount.", s->mkfs ? "mkfs" : "copy");
	for (const struct rf_service_mount *m = w->mount; m < w->mount + w->mounts; m++) {
		if (*w->vg && !*m->lv && (s->mkfs || s->copies))
			return fail(RF_EXIT_USAGE,
				    "With --vg, --mkfs and --copy need the name of the logical "
				    "volume. Use --mount LV:PATH.");
		if (!*w->vg && m->device > devices)
			return fail(
				RF_EXIT_BAD_VALUE,
				"--mount %u:%s: Invalid device number. Volume %s has devices "
				"1 to %u. To mount a logical volume, add --vg.",
				m->device, m->path, w->volume, devices);
	}
	return 0;
}

/* The service file is validated without following links, which differ between the hosts. */
static int check_link_targets(const struct rf_service *w)
{
	char target[PATH_MAX];
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(w, i)); i++)
		if (realpath(directory, target) && rf_path_hides_system(target))
			return fail(RF_EXIT_BAD_VALUE,
				    "--mount %s would hide system files. Use the absolute path "
				    "of a dedicated directory, such as /srv/pg.",
				    directory);
	return 0;
}

/* Returns true if a program is in the default PATH of systemd units. See systemd.exec(5). */
static bool is_program_installed(const char *program)
{
	static const char *const dirs[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
					   "/usr/bin",        "/sbin",          "/bin"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(dirs) / sizeof(*dirs); i++) {
		snprintf(path, sizeof(path), "%s/%s", dirs[i], program);
		if (!access(path, X_OK))
			return true;
	}
	return false;
}

static int check_programs(const struct setup *s)
{
	const struct {
		bool needed;
		const char *program;
		/* The package for each enum distribution. NULL repeats the previous name. */
		const char *package[3];
	} all[] = {
		{rf_config_find_fence(s->volume, RF_CAP_USES_SERVER) &&
			 !is_program_installed("nbdfuse"),
		 "nbd-client",
		 {"nbd-client", "nbd"}},
		{s->mkfs && !strcmp(s->mkfs, "xfs"), "mkfs.xfs", {"xfsprogs"}},
		{s->mkfs && !strcmp(s->mkfs, "ext4"), "mkfs.ext4", {"e2fsprogs"}},
		{*s->wanted.vg != 0, "vgchange", {"lvm2"}},
	};
	int rc = 0;

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
		const char *const *package = all[i].package + platform_find_distribution();

		while (!*package)
			package--;
		if (all[i].needed && !is_program_installed(all[i].program))
			rc = fail(RF_EXIT_CONFIG,
				  "The service needs the program %s, which is not installed. "
				  "Install the package %s.",
				  all[i].program, *package);
	}
	return rc;
}

int setup_check_volume(const struct setup *s)
{
	return check_fences(s) ?: check_mount_sources(s) ?: check_link_targets(&s->wanted) ?: check_programs(s) ?: service_check_attachments(&s->wanted, &s->installed, &s->config);
}
