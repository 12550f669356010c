/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects the distribution, routes and network interfaces that share a link. See platform.h. */
#include <dirent.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "platform.h"

#define LOWER_PREFIX "lower_"

enum distribution platform_find_distribution(void)
{
	if (!access("/usr/bin/apt-get", X_OK))
		return DISTRIBUTION_DEBIAN;
	return access("/usr/bin/zypper", X_OK) ? DISTRIBUTION_RED_HAT : DISTRIBUTION_SUSE;
}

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
