/* SPDX-License-Identifier: GPL-2.0-or-later */
/* getaddrinfo(3) that never waits; see resolve.h. */
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fence/fencer/driver.h"
#include "resolve.h"

#define KNOWN_MAX 8u
#define FRESH_MS 30000u
#define AGAIN_MS 2000u /* after an answer that was none */

typedef int resolve_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);
typedef char address[64]; /* as text, with the scope of a link-local one */

/* A fencer has one server. */
static struct resolver_state {
	pthread_mutex_t lock; /* of what the thread writes: known, count, asking, again_ms */
	char name[NI_MAXHOST];
	address known[KNOWN_MAX];
	unsigned count, turn;
	bool asking;
	uint64_t again_ms;
	int answered; /* eventfd; 0 = not made yet */
} names = {.lock = PTHREAD_MUTEX_INITIALIZER};

static int resolve(const char *name, const char *service, const struct addrinfo *hints,
		   struct addrinfo **out)
{
	resolve_fn *real = (resolve_fn *)dlsym(RTLD_NEXT, "getaddrinfo");

	return real ? real(name, service, hints, out) : EAI_SYSTEM;
}

/* ---- in the background ---- */

static void keep(const struct addrinfo *a)
{
	names.count = 0;
	for (; a && names.count < KNOWN_MAX; a = a->ai_next)
		if (!getnameinfo(a->ai_addr, a->ai_addrlen, names.known[names.count],
				 sizeof(address), NULL, 0, NI_NUMERICHOST))
			names.count++;
}

static void *ask(void *name)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found = NULL;
	int rc = resolve(name, NULL, &hints, &found);

	pthread_mutex_lock(&names.lock);
	if (!rc)
		keep(found); /* else what was known stays */
	names.asking = false;
	names.again_ms = rf_fencer_now_ms() + (rc ? AGAIN_MS : FRESH_MS);
	pthread_mutex_unlock(&names.lock);
	if (!rc)
		freeaddrinfo(found);
	eventfd_write(names.answered, 1);
	return NULL;
}

static void refresh(const char *name)
{
	pthread_t thread;

	if (!names.answered)
		names.answered = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (strcmp(name, names.name) != 0)
		snprintf(names.name, sizeof(names.name), "%s", name);
	pthread_mutex_lock(&names.lock);
	if (!names.asking && rf_fencer_now_ms() >= names.again_ms &&
	    !pthread_create(&thread, NULL, ask, names.name)) {
		pthread_detach(thread);
		names.asking = true;
	}
	pthread_mutex_unlock(&names.lock);
}

/* ---- what libnbd calls ---- */

__attribute__((visibility("default"), used)) int getaddrinfo(const char *name,
							     const char *service,
							     const struct addrinfo *hints,
							     struct addrinfo **out)
{
	struct addrinfo numeric = hints ? *hints : (struct addrinfo){0};
	address known = "";

	numeric.ai_flags |= AI_NUMERICHOST;
	if (!name || !resolve(name, service, &numeric, out))
		return name ? 0 : resolve(name, service, hints, out);
	refresh(name);
	pthread_mutex_lock(&names.lock);
	if (names.count)
		memcpy(known, names.known[names.turn % names.count], sizeof(known));
	pthread_mutex_unlock(&names.lock);
	return *known ? resolve(known, service, &numeric, out) : EAI_AGAIN;
}

/* ---- for who dials ---- */

void rf_names_choose(unsigned turn)
{
	names.turn = turn;
}

unsigned rf_names_known(void)
{
	unsigned n;

	pthread_mutex_lock(&names.lock);
	n = names.count;
	pthread_mutex_unlock(&names.lock);
	return n;
}

bool rf_names_wanted(void)
{
	return *names.name && !rf_names_known();
}

int rf_names_fd(void)
{
	return names.answered;
}

void rf_names_prefer(unsigned turn)
{
	address first;

	pthread_mutex_lock(&names.lock);
	if (turn && turn < names.count) {
		memcpy(first, names.known[turn], sizeof(first));
		memmove(names.known[1], names.known[0], turn * sizeof(address));
		memcpy(names.known[0], first, sizeof(first));
	}
	pthread_mutex_unlock(&names.lock);
}
