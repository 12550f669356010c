/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validates the options of `ringfence setup service` against the configuration and this host.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <fnmatch.h>
#include <limits.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "spec.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/platform.h"

/*
 * LVM allows these characters in names, besides letters and digits. See VALID NAMES in lvm(8).
 */
#define LVM_NAME_PUNCTUATION "+_.-"
#define LVM_NAME_MAX 127u

static int check_name_syntax(const char *what, const char *keyword, const char *punctuation,
			     size_t max_length)
{
	bool good = *keyword && *keyword != '-' && strlen(keyword) <= max_length;

	for (const char *c = keyword; good && *c; c++)
		good = isalnum((unsigned char)*c) || strchr(punctuation, *c);
	if (good)
		return 0;
	return fail(RF_EXIT_BAD_VALUE,
		    "Invalid %s '%s'. Use 1 to %zu letters, digits and the characters %s (no "
		    "dash at the start).",
		    what, keyword, max_length, punctuation);
}

int spec_check_lvm_name(const char *what, const char *name)
{
	return check_name_syntax(what, name, LVM_NAME_PUNCTUATION, LVM_NAME_MAX);
}

void service_load_hosts(struct rf_config *config, const char *path)
{
	char err[512];

	if (!rf_config_load(config, path, NULL, NULL, err, sizeof(err)))
		return;
	config->hosts = 0;
	if (!access(path, F_OK))
		note("The other hosts are unknown, because the configuration is unusable: %s",
		     err);
}

static int check_direct_device(const struct service_spec *r)
{
	const struct rf_config_volume *v = r->configured;
	const struct rf_config_area *area = &r->config.area[v->area];

	if (!v->devices)
		return fail(RF_EXIT_CONFIG,
			    "Volume %s has no device in %s. Set `device` for the volume.",
			    v->name, r->config_path);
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

static int resolve_service_volume(struct service_spec *r)
{
	int rc = hosts_load_config(&r->config, r->config_path);
	const struct rf_config_volume *v;
	uint32_t i = 0, volumes = 0;

	if (rc)
		return rc;
	for (uint32_t k = 0; k < r->config.volumes; k++)
		if (!r->config.volume[k].is_pool) {
			i = k;
			volumes++;
		}
	if (!r->volume && volumes > 1)
		return fail(RF_EXIT_USAGE,
			    "%s defines %u volumes. Select a volume with --volume.",
			    r->config_path, volumes);
	if (r->volume)
		i = rf_config_find_volume(&r->config, r->volume);
	if (i == r->config.volumes)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not defined in %s.", r->volume,
			    r->config_path);
	if (r->config.volume[i].is_pool)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s is a pool, so the service would run on all hosts at once. "
			    "Select a volume with --volume, or use `ringfence lock`.",
			    r->config.volume[i].name);
	r->configured = v = &r->config.volume[i];
	r->volume = v->name;
	snprintf(r->copy_label, sizeof(r->copy_label), "rf-copy-%u", r->config.node);
	r->devices = v->devices ?: 1;
	r->data_path = rf_config_find_fence(v, RF_CAP_USES_SERVER)   ? DATA_PATH_NBD
		       : rf_config_find_fence(v, RF_CAP_MAPS_DEVICE) ? DATA_PATH_GATE
								     : DATA_PATH_LUN;
	if (r->data_path == DATA_PATH_NBD &&
	    rf_config_find_fence(v, RF_CAP_MAPS_DEVICE | RF_CAP_RESERVES_DEVICE))
		return fail(RF_EXIT_CONFIG,
			    "Volume %s has fence = %s. The fence 'target' sends writes through "
			    "an NBD server, where the other listed fences cannot block them. "
			    "Use fence = target alone, or remove 'target' from the list.",
			    v->name, v->fence);
	return r->data_path == DATA_PATH_LUN ? check_direct_device(r) : 0;
}

/*
 * Sets the device path of mount `i`. `source` is the part of the --mount argument before the
 * colon, or "" if there is no colon. Returns an exit code.
 */
static int resolve_mount_source(struct service_spec *r, unsigned i, const char *source)
{
	char *device = r->mount[i].device;
	uint64_t n = 1;

	if (r->group && (r->mkfs || r->copies) && !*source)
		return fail(RF_EXIT_USAGE,
			    "With --vg, --mkfs and --copy need the name of the logical "
			    "volume. Use --mount LV:PATH.");
	if (r->group) {
		snprintf(device, sizeof(r->mount[i].device), "/dev/%s%s%s", r->group,
			 *source ? "/" : "", source);
		return *source ? check_name_syntax("logical volume", source,
						   LVM_NAME_PUNCTUATION, LVM_NAME_MAX)
			       : 0;
	}
	if (*source && (!parse_u64(source, 10, &n) || !n || n > r->devices))
		return fail(RF_EXIT_BAD_VALUE,
			    "--mount %s: Invalid device number. Volume %s has devices 1 to %u. "
			    "To mount a logical volume, add --vg.",
			    r->mounts.item[i], r->volume, r->devices);
	snprintf(device, sizeof(r->mount[i].device), "/dev/ringfence/%s/%u", r->volume,
		 (unsigned)n);
	return 0;
}

bool is_path_prefix(const char *directory, const char *path)
{
	size_t n = strlen(directory);

	return !strncmp(directory, path, n) && (!path[n] || path[n] == '/');
}

/*
 * Removes "." and redundant slashes from an absolute path. Returns false if it contains "..".
 */
static bool normalize_mount_point(const char *path, char *to)
{
	*to = 0;
	while (*(path += strspn(path, "/"))) {
		size_t n = strcspn(path, "/");

		if (n == 2 && !strncmp(path, "..", 2))
			return false;
		if (n != 1 || *path != '.')
			strncat(to, path - 1, n + 1);
		path += n;
	}
	return true;
}

/* Returns true if a mount on `directory` would hide files that the host needs. */
static bool is_system_directory(const char *directory)
{
	static const char *const needed[] = {"/bin",
					     "/boot",
					     "/dev/disk",
					     "/dev/mapper",
					     "/dev/ringfence",
					     "/etc/ringfence/hooks.d",
					     SERVICES_DIR,
					     STEPS_DIR,
					     UNITS_DIR,
					     "/lib",
					     "/lib64",
					     "/run/ringfence",
					     "/run/ringfence-devices",
					     "/run/systemd",
					     "/sbin",
					     "/usr/bin",
					     "/usr/lib/systemd",
					     "/usr/lib64",
					     "/usr/libexec",
					     "/usr/local/bin",
					     "/usr/local/sbin",
					     "/usr/sbin",
					     "/usr/share/ringfence",
					     "/var/lib/ringfence"};

	for (size_t i = 0; i < sizeof(needed) / sizeof(*needed); i++)
		if (is_path_prefix(directory, needed[i]))
			return true;
	return !strcmp(directory, "/") || is_path_prefix("/proc", directory) ||
	       is_path_prefix("/sys", directory);
}

static int resolve_mount_point(const char *path, char *directory)
{
	char target[PATH_MAX];
	int rc;

	if (strchr(path, ':'))
		return fail(RF_EXIT_BAD_VALUE,
			    "--mount %s: A mount point cannot contain a colon. Use PATH, "
			    "NUMBER:PATH or LV:PATH.",
			    path);
	/*
	 * A mount point must not contain characters that find(1) treats as wildcards or that
	 * /proc/PID/mountinfo escapes.
	 */
	rc = check_name_syntax("--mount", path, "/._-+@,=", 255);
	if (rc)
		return rc;
	if (*path != '/' || !normalize_mount_point(path, directory))
		return fail(RF_EXIT_BAD_VALUE,
			    "--mount %s: Invalid mount point. Use an absolute path without "
			    "'..', such as /srv/pg.",
			    path);
	if (is_system_directory(directory) ||
	    (realpath(directory, target) && is_system_directory(target)))
		return fail(RF_EXIT_BAD_VALUE,
			    "--mount %s would hide system files. Use the absolute path of a "
			    "dedicated directory, such as /srv/pg.",
			    path);
	return 0;
}

static int resolve_mount(struct service_spec *r, unsigned i)
{
	const char *argument = r->mounts.item[i];
	const char *colon = *argument == '/' ? NULL : strchr(argument, ':');
	char source[LVM_NAME_MAX + 2], *directory = r->mount[i].directory;
	int rc = resolve_mount_point(colon ? colon + 1 : argument, directory);

	snprintf(source, sizeof(source), "%.*s", colon ? (int)(colon - argument) : 0, argument);
	rc = rc ?: resolve_mount_source(r, i, source);
	for (unsigned k = 0; !rc && k < i; k++) {
		if (!strcmp(r->mount[k].device, r->mount[i].device))
			rc = fail(RF_EXIT_BAD_VALUE,
				  "--mount %s: Another --mount option already mounts the same "
				  "device on %s. Specify a different device for each "
				  "filesystem, in the form --mount %s:%s.",
				  argument, r->mount[k].directory, r->group ? "LV" : "NUMBER",
				  directory);
		else if (is_path_prefix(directory, r->mount[k].directory))
			rc = fail(RF_EXIT_BAD_VALUE,
				  "--mount %s would hide the mount on %s, because filesystems "
				  "are mounted in the given order. List the parent directory "
				  "first.",
				  argument, r->mount[k].directory);
	}
	return rc;
}

bool is_infrastructure_unit(const char *unit)
{
	static const char *const patterns[] = {
		"ringfenced.service",
		"ringfence-@(gates|is-leader@*|is-not-leader@*).service",
		"ringfence-*-@(cutoff|device|vg-*|mount*([0-9])|address|announce).service",
		"@(multipathd|iscsi|iscsid|iscsi-shutdown|open-iscsi|nbd).service",
		"@(blk-availability|dbus|networking|NetworkManager|systemd-networkd).service",
	};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++)
		if (!fnmatch(patterns[i], unit, FNM_EXTMATCH))
			return true;
	return false;
}

static int resolve_unit_name(struct service_spec *r, unsigned i)
{
	static const char *const others[] = {".target", ".mount", ".automount", ".device",
					     ".scope",  ".slice", ".swap"};
	const char *argument = r->units.item[i], *type = strrchr(argument, '.') ?: "";

	for (size_t k = 0; k < sizeof(others) / sizeof(*others); k++)
		if (!strcmp(type, others[k]))
			return fail(
				RF_EXIT_BAD_VALUE,
				"--unit %s: This unit type is not supported. Specify the "
				".service units that `systemctl list-dependencies %s` shows.",
				argument, argument);
	snprintf(r->unit[i], sizeof(r->unit[i]), "%s%s", argument,
		 strcmp(type, ".service") && !is_activator_unit(argument) ? ".service" : "");
	if (strstr(r->unit[i], "@."))
		return fail(RF_EXIT_BAD_VALUE,
			    "--unit %s is a template unit. Specify an instance, such as "
			    "NAME@INSTANCE.service.",
			    argument);
	if (is_infrastructure_unit(r->unit[i]))
		return fail(RF_EXIT_BAD_VALUE,
			    "--unit %s: ringfence depends on this unit, so it cannot be part "
			    "of a service. Specify the unit of your application.",
			    argument);
	/* systemd.unit(5) lists the characters that are valid in a unit name. */
	return check_name_syntax("--unit", argument, ":_.-@\\", 240);
}

static int check_service_options(const struct service_spec *r)
{
	int rc = 0;

	if (!r->mounts.count && !r->addresses.count && !r->units.count && !r->group)
		return fail(RF_EXIT_USAGE, "The service has nothing to start. Specify at least "
					   "one of --vg, --mount, --address and --unit.");
	if (r->mounts.count > SPEC_ITEMS_MAX || r->addresses.count > SPEC_ITEMS_MAX ||
	    r->units.count > SPEC_ITEMS_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "Too many options. Each of --mount, --address and --unit may be "
			    "given at most %u times.",
			    SPEC_ITEMS_MAX);
	if (r->interface && !r->addresses.count)
		return fail(RF_EXIT_USAGE, "--interface requires --address.");
	if (r->mount_options && !r->mounts.count)
		return fail(RF_EXIT_USAGE, "--mount-options requires --mount.");
	if (r->gateway && !r->addresses.count)
		return fail(RF_EXIT_USAGE, "--gateway requires --address.");
	if (r->copies && !r->mounts.count)
		return fail(RF_EXIT_USAGE, "--copy requires --mount.");
	if (r->mkfs && !r->mounts.count)
		return fail(RF_EXIT_USAGE, "--mkfs requires --mount.");
	if (r->mkfs && strcmp(r->mkfs, "xfs") && strcmp(r->mkfs, "ext4"))
		return fail(RF_EXIT_BAD_VALUE,
			    "--mkfs %s: Invalid filesystem type. Use xfs or ext4.", r->mkfs);
	if (!r->stop_ms)
		return fail(RF_EXIT_BAD_VALUE, "--stop-timeout must be greater than 0.");
	if (r->group)
		rc = check_name_syntax("--vg", r->group, LVM_NAME_PUNCTUATION, LVM_NAME_MAX);
	if (!rc && r->interface)
		rc = check_name_syntax("--interface", r->interface, "_.-", IFNAMSIZ - 1);
	return rc;
}

int spec_resolve(struct service_spec *r)
{
	int rc = check_service_options(r) ?: resolve_service_volume(r);

	for (unsigned i = 0; !rc && i < r->mounts.count; i++)
		rc = resolve_mount(r, i);
	for (unsigned i = 0; !rc && i < r->units.count; i++)
		rc = resolve_unit_name(r, i);
	for (unsigned i = 0; !rc && i < r->addresses.count; i++)
		rc = spec_resolve_address(r, i);
	return rc;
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

static bool has_address_family(const struct service_spec *r, int family)
{

	for (unsigned i = 0; i < r->addresses.count; i++)
		if (r->address[i].family == family)
			return true;
	return false;
}

int spec_check_programs(const struct service_spec *r)
{
	const struct {
		bool needed;
		const char *program;
		/* The package for each enum distribution. NULL repeats the previous name. */
		const char *package[3];
	} all[] = {
		{true, "ringfence", {"ringfence"}},
		{r->data_path == DATA_PATH_NBD && !is_program_installed("nbdfuse"),
		 "nbd-client",
		 {"nbd-client", "nbd"}},
		{r->mkfs && !strcmp(r->mkfs, "xfs"), "mkfs.xfs", {"xfsprogs"}},
		{r->mkfs && !strcmp(r->mkfs, "ext4"), "mkfs.ext4", {"e2fsprogs"}},
		{r->group != NULL, "vgchange", {"lvm2"}},
		{r->addresses.count > 0, "ip", {"iproute2", "iproute", "iproute2"}},
		{has_address_family(r, AF_INET), "arping", {"iputils-arping", "iputils"}},
		{has_address_family(r, AF_INET6), "ndptool", {"libndp-tools", "libndp"}},
	};
	char hook[PATH_MAX];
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
	snprintf(hook, sizeof(hook), "%s/50-systemd", r->config.hooks.dir);
	if (access(hook, X_OK))
		rc = fail(RF_EXIT_CONFIG,
			  "%s: Cannot execute this hook script, which starts the systemd units "
			  "when this host becomes the leader: %m. Restore the script from the "
			  "ringfence package.",
			  hook);
	if (r->config.hooks.user[0] && strcmp(r->config.hooks.user, "root"))
		note("Hooks run as user %s. Make sure that this user may start and stop "
		     "ringfence-leader@%s.target.",
		     r->config.hooks.user, r->volume);
	return rc;
}
