/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a getaddrinfo(3) that never blocks. See resolve.h. */
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>

#include "fence/fencer/driver.h"
#include "resolve.h"

#define ADDRESSES_MAX 8u
#define CACHE_TTL_MS 30000u
#define RETRY_MS 2000u /* A failed DNS lookup is retried after this delay. */

typedef int resolve_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);
/* `address_text` holds a numeric address, including the scope of a link-local address. */
typedef char address_text[64];

/* One resolver state is enough, because a fencer connects to only one server. */
static struct resolver_state {
	/* This lock protects `address`, `count`, `is_resolving` and `refresh_ms`. */
	pthread_mutex_t lock;
	char name[NI_MAXHOST];
	address_text address[ADDRESSES_MAX];
	unsigned count, selected;
	bool is_resolving;
	uint64_t refresh_ms;
	/* This eventfd signals a completed lookup. It is 0 until it is created. */
	int event_fd;
} resolver = {.lock = PTHREAD_MUTEX_INITIALIZER};

static int call_libc_getaddrinfo(const char *name, const char *service,
				 const struct addrinfo *hints, struct addrinfo **out)
{
	resolve_fn *real = (resolve_fn *)dlsym(RTLD_NEXT, "getaddrinfo");

	return real ? real(name, service, hints, out) : EAI_SYSTEM;
}

static void store_addresses(const struct addrinfo *a)
{
	resolver.count = 0;
	for (; a && resolver.count < ADDRESSES_MAX; a = a->ai_next)
		if (!getnameinfo(a->ai_addr, a->ai_addrlen, resolver.address[resolver.count],
				 sizeof(address_text), NULL, 0, NI_NUMERICHOST))
			resolver.count++;
}

static void *run_resolver_thread(void *name)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found = NULL;
	int rc = call_libc_getaddrinfo(name, NULL, &hints, &found);

	pthread_mutex_lock(&resolver.lock);
	/* If the lookup of the NBD server's host name failed, keep its cached IP addresses. */
	if (!rc)
		store_addresses(found);
	resolver.is_resolving = false;
	resolver.refresh_ms = rf_fencer_now_ms() + (rc ? RETRY_MS : CACHE_TTL_MS);
	pthread_mutex_unlock(&resolver.lock);
	if (!rc)
		freeaddrinfo(found);
	eventfd_write(resolver.event_fd, 1);
	return NULL;
}

static void refresh_addresses(const char *name)
{
	pthread_t thread;

	if (!resolver.event_fd)
		resolver.event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (strcmp(name, resolver.name) != 0)
		snprintf(resolver.name, sizeof(resolver.name), "%s", name);
	pthread_mutex_lock(&resolver.lock);
	if (!resolver.is_resolving && rf_fencer_now_ms() >= resolver.refresh_ms &&
	    !pthread_create(&thread, NULL, run_resolver_thread, resolver.name)) {
		pthread_detach(thread);
		resolver.is_resolving = true;
	}
	pthread_mutex_unlock(&resolver.lock);
}

__attribute__((visibility("default"), used)) int getaddrinfo(const char *name,
							     const char *service,
							     const struct addrinfo *hints,
							     struct addrinfo **out)
{
	struct addrinfo numeric = hints ? *hints : (struct addrinfo){0};
	address_text known = "";

	numeric.ai_flags |= AI_NUMERICHOST;
	if (!name || !call_libc_getaddrinfo(name, service, &numeric, out))
		return name ? 0 : call_libc_getaddrinfo(name, service, hints, out);
	refresh_addresses(name);
	pthread_mutex_lock(&resolver.lock);
	if (resolver.count)
		memcpy(known, resolver.address[resolver.selected % resolver.count],
		       sizeof(known));
	pthread_mutex_unlock(&resolver.lock);
	return *known ? call_libc_getaddrinfo(known, service, &numeric, out) : EAI_AGAIN;
}

void rf_resolve_select_address(unsigned address_index)
{
	resolver.selected = address_index;
}

unsigned rf_resolve_count_addresses(void)
{
	unsigned n;

	pthread_mutex_lock(&resolver.lock);
	n = resolver.count;
	pthread_mutex_unlock(&resolver.lock);
	return n;
}

bool rf_resolve_is_pending(void)
{
	return *resolver.name && !rf_resolve_count_addresses();
}

int rf_resolve_event_fd(void)
{
	return resolver.event_fd;
}

void rf_resolve_prefer_address(unsigned address_index)
{
	address_text first;

	pthread_mutex_lock(&resolver.lock);
	if (address_index && address_index < resolver.count) {
		memcpy(first, resolver.address[address_index], sizeof(first));
		memmove(resolver.address[1], resolver.address[0],
			address_index * sizeof(address_text));
		memcpy(resolver.address[0], first, sizeof(first));
	}
	pthread_mutex_unlock(&resolver.lock);
}
