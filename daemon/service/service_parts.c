/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the parts of a service. The expected parts are read from the unit files and from the
 * state files of the scripts in tools/cli/lib/service/steps. This also covers edited units.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <glob.h>
#include <ifaddrs.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "service_mount.h"
#include "service_parts.h"

#define DEVICE_STATE_DIR "/run/ringfence-devices"
#define STATE_FIELD_BYTES 32u

bool service_address_parse(const char *text, struct service_address *a)
{
	const char *slash = strchr(text, '/');
	size_t digits = slash ? strspn(slash + 1, "0123456789") : 0;
	char ip[INET6_ADDRSTRLEN + 1];

	*a = (struct service_address){.family = strchr(text, ':') ? AF_INET6 : AF_INET};
	/* ip(8) would read a prefix length with a leading zero as an octal number. */
	if (!digits || digits > 3 || slash[1] == '0' || slash[1 + digits])
		return false;
	a->prefix = (unsigned)strtoul(slash + 1, NULL, 10);
	snprintf(ip, sizeof(ip), "%.*s", (int)(slash - text), text);
	return a->prefix <= (a->family == AF_INET ? 32u : 128u) &&
	       inet_pton(a->family, ip, &a->ip) == 1;
}

bool service_address_equals(const struct service_address *a, const struct service_address *b)
{
	return a->family == b->family && IN6_ARE_ADDR_EQUAL(&a->ip, &b->ip);
}

static bool is_same_ip_address(const struct sockaddr *assigned, const struct service_address *a)
{
	if (!assigned || assigned->sa_family != a->family)
		return false;
	if (a->family == AF_INET)
		return !memcmp(&((const struct sockaddr_in *)assigned)->sin_addr, &a->ip, 4);
	return IN6_ARE_ADDR_EQUAL(&((const struct sockaddr_in6 *)assigned)->sin6_addr, &a->ip);
}

int service_address_find(const struct service_address *a, char interface[IF_NAMESIZE])
{
	struct ifaddrs *all;

	*interface = 0;
	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *i = all; i; i = i->ifa_next)
		if (is_same_ip_address(i->ifa_addr, a))
			snprintf(interface, IF_NAMESIZE, "%s", i->ifa_name);
	freeifaddrs(all);
	return *interface != 0;
}

static void parse_part_addresses(char *list, struct service_part *p)
{
	p->addresses = 0;
	while (list && p->addresses < SERVICE_ADDRESSES_MAX)
		p->addresses += service_address_parse(strsep(&list, " \"'\n"),
						      &p->address[p->addresses]);
}

static void parse_part_setting(char *line, struct service_part *p)
{
	char step[16], action[16], *list = strstr(line, "ADDRESSES=");
	int end = 0;

	if (list && !strncmp(line, "Environment=", 12))
		parse_part_addresses(strchr(list, '=') + 1, p);
	if (!strcmp(line, "ExecStart=\n"))
		p->kind = PART_NONE;
	if (sscanf(line, "ExecStart=" STEPS_DIR "/%15s %15s%n", step, action, &end) != 2)
		return;
	if (!strcmp(step, "device")) {
		p->kind = PART_DEVICES;
	} else if (!strcmp(step, "address") && !strcmp(action, "announce")) {
		p->kind = PART_ADDRESSES;
	} else if (!strcmp(step, "filesystem") &&
		   sscanf(line + end, "%299s %299s", p->device, p->directory) == 2) {
		p->kind = PART_FILESYSTEM;
		p->is_read_only = service_mount_has_option(line + end, "ro");
	}
}

static void read_part_settings(const char *path, struct service_part *p)
{
	FILE *in = fopen(path, "re");
	size_t capacity = 0;
	char *line = NULL;

	if (!in)
		return;
	while (getline(&line, &capacity, in) > 0)
		parse_part_setting(line, p);
	free(line);
	fclose(in);
}

bool service_has_unit(const struct service *s, const char *unit)
{
	char name[UNIT_NAME_BYTES];

	for (unsigned i = 0; i < s->files; i++)
		if (service_file_unit(&s->file[i], name) && !strcmp(name, unit))
			return true;
	return false;
}

void service_part_load(const struct service_file *f, struct service_part *part)
{
	char pattern[PATH_MAX];
	glob_t drop_ins;

	memset(part, 0, sizeof(*part));
	if (!service_file_unit(f, part->unit) || strstr(f->path, ".d/"))
		return;
	read_part_settings(f->path, part);
	snprintf(pattern, sizeof(pattern), "%s.d/*.conf", f->path);
	if (!part->kind || glob(pattern, 0, NULL, &drop_ins))
		return;
	for (size_t i = 0; i < drop_ins.gl_pathc; i++)
		read_part_settings(drop_ins.gl_pathv[i], part);
	globfree(&drop_ins);
}

/* Reads the first field of a file, or "" if it is empty. Returns false if it cannot be opened.
 */
__attribute__((format(printf, 2, 3))) static bool read_state_field(
	char field[STATE_FIELD_BYTES], const char *path_fmt, ...)
{
	char path[PATH_MAX];
	va_list ap;
	FILE *in;

	va_start(ap, path_fmt);
	vsnprintf(path, sizeof(path), path_fmt, ap);
	va_end(ap);
	in = fopen(path, "re");
	if (!in)
		return false;
	if (fscanf(in, "%31s", field) != 1)
		*field = 0;
	fclose(in);
	return true;
}

/* Returns the fault of device `n` of a volume, or NULL. The device is never opened. */
static const char *find_service_device_fault(const char *volume, unsigned n, const char *path)
{
	char field[STATE_FIELD_BYTES];
	struct stat st;

	if (read_state_field(field, DEVICE_STATE_DIR "/%s/%u.missing", volume, n))
		return NULL;
	if (stat(path, &st))
		return errno == ENOENT ? "is missing" : NULL;
	if (!S_ISBLK(st.st_mode))
		return "is not a block device";
	if (read_state_field(field, DEVICE_STATE_DIR "/%s/cut", volume))
		return "was cut off";
	if (read_state_field(field, "/sys/dev/block/%u:%u/size", major(st.st_rdev),
			     minor(st.st_rdev)) &&
	    !strcmp(field, "0"))
		return "is disconnected";
	if (read_state_field(field, DEVICE_STATE_DIR "/%s/%u.client", volume, n) &&
	    kill((pid_t)strtol(field, NULL, 10), 0) && errno == ESRCH)
		return "has lost its nbdfuse process";
	return NULL;
}

bool service_part_get_mount(const struct service_part *p, struct service_mount *mount)
{
	char path[PATH_MAX];
	bool is_valid;
	FILE *in;

	if (p->kind != PART_FILESYSTEM)
		return false;
	snprintf(path, sizeof(path), "/run/%.*s/mounted",
		 (int)(strlen(p->unit) - strlen(".service")), p->unit);
	in = fopen(path, "re");
	if (!in)
		return false;
	is_valid = fscanf(in, "%31s /sys/fs/%15[^/]", mount->number, mount->type) == 2;
	fclose(in);
	return is_valid;
}

bool service_part_is_full(const struct service_part *p)
{
	struct service_mount mount;

	return service_part_get_mount(p, &mount) &&
	       service_mount_is_full(mount.number, p->directory);
}

/* Returns the fault of a filesystem or a device and stores its path, or returns NULL. */
static const char *find_storage_part_fault(const char *volume, const struct service_part *p,
					   char path[PATH_MAX])
{
	char field[STATE_FIELD_BYTES];
	const char *fault = NULL;
	unsigned long devices = 1;

	if (p->kind == PART_FILESYSTEM) {
		struct service_mount mount;

		strcpy(path, p->directory);
		if (!service_part_get_mount(p, &mount))
			return NULL;
		return service_mount_find_fault(mount.number, path, p->is_read_only);
	}
	if (read_state_field(field, DEVICE_STATE_DIR "/%s/count", volume))
		devices = strtoul(field, NULL, 10);
	for (unsigned n = 1; !fault && n <= devices; n++) {
		snprintf(path, PATH_MAX, "/dev/ringfence/%s/%u", volume, n);
		fault = find_service_device_fault(volume, n, path);
	}
	return fault;
}

static bool is_service_address_lost(const struct service *s, const struct service_part *p,
				    char *text)
{
	char interface[IF_NAMESIZE], ip[INET6_ADDRSTRLEN];

	for (const struct service_address *a = p->address; a < p->address + p->addresses; a++) {
		if (service_address_find(a, interface))
			continue;
		inet_ntop(a->family, &a->ip, ip, sizeof(ip));
		snprintf(text, RF_SERVICE_TEXT_BYTES,
			 "The address %s of service %s is missing. Check the network "
			 "configuration of this host.",
			 ip, s->name);
		return true;
	}
	return false;
}

bool service_part_is_lost(const struct service *s, const struct service_part *part,
			  char text[RF_SERVICE_TEXT_BYTES])
{
	char path[PATH_MAX];
	const char *fault;

	if (part->kind == PART_ADDRESSES)
		return is_service_address_lost(s, part, text);
	fault = part->kind ? find_storage_part_fault(s->volume, part, path) : NULL;
	if (fault)
		snprintf(text, RF_SERVICE_TEXT_BYTES,
			 "%.60s %.30s. Check the kernel log, then run `systemctl restart "
			 "%.54s`.",
			 path, fault, part->unit);
	return fault != NULL;
}
