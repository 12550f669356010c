/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validates the options of `ringfence setup service` against the configuration and this host.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "spec.h"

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

static void on_spec_config_warning(void *arg, const char *line)
{
	(void)arg;
	note_verbose("%s", line);
}

void service_load_hosts(struct rf_config *config, const char *path)
{
	char err[512];

	if (!rf_config_load(config, path, on_spec_config_warning, NULL, err, sizeof(err)))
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
	char err[512];
	int rc = rf_config_load(&r->config, r->config_path, on_spec_config_warning, NULL, err,
				sizeof(err));
	const struct rf_config_volume *v;
	uint32_t i;

	if (rc)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err);
	if (!r->volume && r->config.volumes != 1)
		return fail(RF_EXIT_USAGE,
			    "%s defines %u volumes. Select a volume with --volume.",
			    r->config_path, r->config.volumes);
	i = r->volume ? rf_config_find_volume(&r->config, r->volume) : 0;
	if (i == r->config.volumes)
		return fail(RF_EXIT_NO_SUCH, "Volume '%s' is not defined in %s.", r->volume,
			    r->config_path);
	r->configured = v = &r->config.volume[i];
	r->volume = v->name;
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

	if (r->group && r->mkfs && !*source)
		return fail(RF_EXIT_USAGE, "--mkfs with --vg needs the name of the logical "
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

static bool is_path_prefix(const char *directory, const char *path)
{
	size_t n = strlen(directory);

	return !strncmp(directory, path, n) && (!path[n] || path[n] == '/');
}

static int resolve_mount(struct service_spec *r, unsigned i)
{
	const char *argument = r->mounts.item[i], *colon = strchr(argument, ':');
	const char *path = colon ? colon + 1 : argument;
	char source[LVM_NAME_MAX + 2], *directory = r->mount[i].directory;
	size_t n = strlen(path);
	int rc;

	while (n && path[n - 1] == '/')
		n--;
	/*
	 * A mount point must not contain characters that find(1) treats as wildcards or that
	 * /proc/PID/mountinfo escapes.
	 */
	rc = check_name_syntax("--mount", path, "/._-+@,=", 255);
	if (!rc && (!n || *path != '/' || strstr(path, "/..")))
		rc = fail(RF_EXIT_BAD_VALUE,
			  "--mount %s: Invalid mount point. Use an absolute path, such as "
			  "/srv/pg.",
			  argument);
	snprintf(directory, sizeof(r->mount[i].directory), "%.*s", (int)n, path);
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

/*
 * Parses ADDRESS/PREFIX into `address`. Returns AF_INET or AF_INET6, or 0 if the argument is
 * invalid.
 */
static int parse_service_address(const char *argument, struct in6_addr *address)
{
	int family = strchr(argument, ':') ? AF_INET6 : AF_INET;
	const char *slash = strchr(argument, '/');
	char text[INET6_ADDRSTRLEN + 1];
	uint64_t prefix;

	memset(address, 0, sizeof(*address));
	if (!slash || slash[1] == '0' || !parse_u64(slash + 1, 10, &prefix) ||
	    prefix > (family == AF_INET ? 32 : 128))
		return 0;
	snprintf(text, sizeof(text), "%.*s", (int)(slash - argument), argument);
	if (inet_pton(family, text, address) != 1 || IN6_IS_ADDR_UNSPECIFIED(address))
		return 0;
	return family;
}

static int resolve_unit_name(struct service_spec *r, unsigned i)
{
	static const char *const others[] = {".socket", ".target", ".timer", ".path", ".mount"};
	const char *argument = r->units.item[i], *type = strrchr(argument, '.') ?: "";

	for (size_t k = 0; k < sizeof(others) / sizeof(*others); k++)
		if (!strcmp(type, others[k]))
			return fail(RF_EXIT_BAD_VALUE,
				    "--unit %s: This unit type is not supported. Specify a "
				    ".service unit.",
				    argument);
	snprintf(r->unit[i], sizeof(r->unit[i]), "%s%s", argument,
		 strcmp(type, ".service") ? ".service" : "");
	if (strstr(r->unit[i], "@.service"))
		return fail(RF_EXIT_BAD_VALUE,
			    "--unit %s is a template unit. Specify an instance, such as "
			    "NAME@INSTANCE.service.",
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
	struct in6_addr address;

	for (unsigned i = 0; !rc && i < r->mounts.count; i++)
		rc = resolve_mount(r, i);
	for (unsigned i = 0; !rc && i < r->units.count; i++)
		rc = resolve_unit_name(r, i);
	for (unsigned i = 0; !rc && i < r->addresses.count; i++)
		if (!parse_service_address(r->addresses.item[i], &address))
			rc = fail(
				RF_EXIT_BAD_VALUE,
				"--address %s: Invalid address. Specify an IP address with its "
				"prefix length, such as 192.0.2.20/24 or 2001:db8::20/64.",
				r->addresses.item[i]);
	return rc;
}

static bool is_same_ip_address(const struct sockaddr *assigned, const char *argument)
{
	struct in6_addr address;

	if (!assigned || assigned->sa_family != parse_service_address(argument, &address))
		return false;
	if (assigned->sa_family == AF_INET)
		return !memcmp(&((const struct sockaddr_in *)assigned)->sin_addr, &address, 4);
	return IN6_ARE_ADDR_EQUAL(&((const struct sockaddr_in6 *)assigned)->sin6_addr,
				  &address);
}

int spec_check_addresses(const struct service_spec *r)
{
	struct ifaddrs *all;
	int rc = 0;

	if (getifaddrs(&all))
		return fail(RF_EXIT_IO, "Failed to list the IP addresses of this host: %m.");
	for (const struct ifaddrs *a = all; a; a = a->ifa_next)
		for (unsigned i = 0; i < r->addresses.count; i++)
			if (is_same_ip_address(a->ifa_addr, r->addresses.item[i]))
				rc = fail(RF_EXIT_UNSAFE,
					  "--address %s is already assigned to %s. A service "
					  "address moves with the leader, so this host would "
					  "lose it. Use a dedicated address for the service.",
					  r->addresses.item[i], a->ifa_name);
	freeifaddrs(all);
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
	struct in6_addr address;

	for (unsigned i = 0; i < r->addresses.count; i++)
		if (parse_service_address(r->addresses.item[i], &address) == family)
			return true;
	return false;
}

int spec_check_programs(const struct service_spec *r)
{
	const struct {
		bool needed;
		const char *program, *package;
	} all[] = {
		{true, "ringfence", "ringfence"},
		{r->data_path == DATA_PATH_NBD && !is_program_installed("nbdfuse"),
		 "nbd-client", "nbd-client"},
		{r->data_path == DATA_PATH_LUN, "dmsetup", "dmsetup"},
		{r->mkfs && !strcmp(r->mkfs, "xfs"), "mkfs.xfs", "xfsprogs"},
		{r->mkfs && !strcmp(r->mkfs, "ext4"), "mkfs.ext4", "e2fsprogs"},
		{r->group != NULL, "vgchange", "lvm2"},
		{r->addresses.count > 0, "ip", "iproute2"},
		{has_address_family(r, AF_INET), "arping", "iputils-arping"},
		{has_address_family(r, AF_INET6), "ndptool", "libndp-tools"},
	};
	char hook[PATH_MAX];
	int rc = 0;

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		if (all[i].needed && !is_program_installed(all[i].program))
			rc = fail(RF_EXIT_CONFIG,
				  "The service needs the program %s, which is not installed. "
				  "Install it (Debian package: %s).",
				  all[i].program, all[i].package);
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
