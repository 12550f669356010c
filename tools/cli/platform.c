/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects virtualization and network interfaces that share a link. See platform.h. */
#if defined(__x86_64__) || defined(__i386__)
#include <cpuid.h>
#define HAS_CPUID
#endif
#include <dirent.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "platform.h"

#define LOWER_PREFIX "lower_"
#define KVM_ADVICE \
	"The array sees only the hypervisor, so keep the hosts on separate hypervisors."

static bool first_line_contains(const char *path, const char *text)
{
	char line[128];

	return rf_sysfs_read_line(line, sizeof(line), "%s", path) && strstr(line, text);
}

enum distribution platform_find_distribution(void)
{
	if (!access("/usr/bin/apt-get", X_OK))
		return DISTRIBUTION_DEBIAN;
	return access("/usr/bin/zypper", X_OK) ? DISTRIBUTION_RED_HAT : DISTRIBUTION_SUSE;
}

/* The clouds come first, because they run on the hypervisors. cloud-init uses the same signs.
 */
const struct hypervisor *platform_find_hypervisor(const char *sysfs)
{
	static const struct {
		const char *attribute, *text;
		struct hypervisor hypervisor;
	} signs[] = {
		{"sys_vendor", "Amazon EC2", {"AWS", NULL}},
		{"chassis_asset_tag", "7783-7084-3265-9085-8269-3286-77", {"Azure", NULL}},
		{"product_name", "Google Compute Engine", {"Google Cloud", NULL}},
		{"sys_vendor",
		 "VMware",
		 {"VMware", "Use physical RDMs, and keep the hosts on separate ESXi servers."}},
		{"product_name",
		 "Virtual Machine",
		 {"Hyper-V", "Give each host its own virtual Fibre Channel ports, or use iSCSI "
			     "inside the guest."}},
		{"sys_vendor", "QEMU", {"KVM", KVM_ADVICE}},
		{"product_name", "KVM", {"KVM", KVM_ADVICE}},
		{"product_name", "OpenStack", {"KVM", KVM_ADVICE}},
	};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++) {
		snprintf(path, sizeof(path), "%s/class/dmi/id/%s", sysfs, signs[i].attribute);
		if (first_line_contains(path, signs[i].text))
			return &signs[i].hypervisor;
	}
	return NULL;
}

#ifdef HAS_CPUID
/*
 * Bit 31 of ECX in CPUID leaf 1 indicates a hypervisor, and leaf 0x40000000 holds its
 * signature. QEMU without KVM has a signature of its own (systemd, src/basic/virt.c).
 */
enum platform platform_detect(void)
{
	unsigned eax, reg[3];

	if (!__get_cpuid(1, &eax, &reg[0], &reg[1], &reg[2]) || !(reg[1] >> 31))
		return PLATFORM_BARE_METAL;
	__cpuid(0x40000000, eax, reg[0], reg[1], reg[2]);
	return memcmp(reg, "TCGTCGTCGTCG", sizeof(reg)) ? PLATFORM_VIRTUAL : PLATFORM_EMULATED;
}
#else
/* Without CPUID, only the firmware identifies a guest. Emulation cannot be distinguished. */
enum platform platform_detect(void)
{
	static const struct {
		const char *file, *text; /* An empty text matches any content. */
	} signs[] = {
		{"/sys/hypervisor/type", ""},
		{"/proc/device-tree/hypervisor/compatible", ""},
		{"/proc/device-tree/ibm,partition-name", ""},
		{"/proc/device-tree/compatible", "dummy-virt"},
		{"/proc/sysinfo", ""},
		{"/sys/class/dmi/id/product_name", "Virtual"},
	};

	for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++)
		if (first_line_contains(signs[i].file, signs[i].text))
			return PLATFORM_VIRTUAL;
	return platform_find_hypervisor("/sys") ? PLATFORM_VIRTUAL : PLATFORM_BARE_METAL;
}
#endif

static bool format_numeric_host(const struct sockaddr *address, char text[NI_MAXHOST])
{
	socklen_t bytes = address->sa_family == AF_INET ? sizeof(struct sockaddr_in)
							: sizeof(struct sockaddr_in6);

	return !getnameinfo(address, bytes, text, NI_MAXHOST, NULL, 0, NI_NUMERICHOST);
}

/* Connecting a UDP socket selects the route and the source address without sending anything. */
static bool find_source_address(const char *address, char source[NI_MAXHOST])
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
	struct sockaddr_storage local = {0};
	socklen_t bytes = sizeof(local);
	struct addrinfo *remote;
	bool found;
	int fd;

	if (getaddrinfo(address, "9", &hints, &remote))
		return false;
	fd = socket(remote->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	found = fd >= 0 && !connect(fd, remote->ai_addr, remote->ai_addrlen) &&
		!getsockname(fd, (struct sockaddr *)&local, &bytes) &&
		format_numeric_host((struct sockaddr *)&local, source);
	if (fd >= 0)
		close(fd);
	freeaddrinfo(remote);
	return found;
}

bool platform_find_route(const char *address, char interface[IF_NAMESIZE])
{
	char source[NI_MAXHOST], text[NI_MAXHOST];
	struct ifaddrs *list;
	bool found = false;

	if (!find_source_address(address, source) || getifaddrs(&list))
		return false;
	for (const struct ifaddrs *a = list; a && !found; a = a->ifa_next) {
		found = a->ifa_addr && format_numeric_host(a->ifa_addr, text) &&
			!strcmp(text, source);
		/* An IPv4 address can have a label, such as eth0:1. */
		if (found)
			snprintf(interface, IF_NAMESIZE, "%.*s", (int)strcspn(a->ifa_name, ":"),
				 a->ifa_name);
	}
	freeifaddrs(list);
	return found;
}

/* Returns true if an interface directly below `upper` shares a link with `other`. */
static bool lower_shares_link(const char *sysfs, const char *upper, const char *other)
{
	char path[PATH_MAX];
	bool is_shared = false;
	const struct dirent *e;
	DIR *d;

	snprintf(path, sizeof(path), "%s/class/net/%s", sysfs, upper);
	d = opendir(path);
	if (!d)
		return false;
	while (!is_shared && (e = readdir(d)))
		is_shared =
			!strncmp(e->d_name, LOWER_PREFIX, strlen(LOWER_PREFIX)) &&
			platform_shares_link(sysfs, e->d_name + strlen(LOWER_PREFIX), other);
	closedir(d);
	return is_shared;
}

bool platform_shares_link(const char *sysfs, const char *a, const char *b)
{
	return !strcmp(a, b) || lower_shares_link(sysfs, a, b) ||
	       lower_shares_link(sysfs, b, a);
}
