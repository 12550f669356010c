/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets a test control name resolution. When preloaded into the fencer, this library resolves
 * every name to the addresses in the file $RF_NAMES. While that file is missing, the library
 * simulates a DNS server that does not answer.
 */
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

typedef int resolve_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);

__attribute__((visibility("default"))) int getaddrinfo(const char *name, const char *service,
						       const struct addrinfo *hints,
						       struct addrinfo **out)
{
	resolve_fn *real = (resolve_fn *)dlsym(RTLD_NEXT, "getaddrinfo");
	struct timespec nap = {.tv_nsec = 10000000};
	struct addrinfo numeric = *hints;
	char address[64];
	FILE *f;

	if (!name || hints->ai_flags & AI_NUMERICHOST)
		return real(name, service, hints, out);
	numeric.ai_flags |= AI_NUMERICHOST;
	while (!(f = fopen(getenv("RF_NAMES"), "re")))
		nanosleep(&nap, NULL);
	while (fscanf(f, "%63s", address) == 1)
		if (!real(address, service, &numeric, out))
			out = &(*out)->ai_next;
	fclose(f);
	return 0;
}
