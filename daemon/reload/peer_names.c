/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resolves the host names and zones of the configured peers. See peer_names.h. */
#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>
#include <sys/mman.h>

#include "daemon/io/helper_client.h"
#include "daemon/lib/config/address.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "peer_names.h"

#define LOOKUP_INTERVAL_NS 60000000000ull
#define URGENT_LOOKUP_INTERVAL_NS 2000000000ull

struct name_lookup {
	char name[RF_NET_NAME_BYTES];
	union rf_net_addr address; /* The family is AF_UNSPEC until a lookup has succeeded. */
	int error;                 /* Result of the last lookup, as from getaddrinfo(3). */
};

static struct {
	struct rf_helper_client client;
	struct rf_helper_slot slot[RF_NET_PEERS_MAX];
	struct name_lookup reply;
	/*
	 * One entry for each configured peer, in memory that the helper process reads. A reload
	 * can change an entry during a lookup, so each reply repeats its name.
	 */
	struct name_lookup *peer;
	uint64_t lookup_ns;      /* Time at which the last round of lookups began. */
	uint64_t net_generation; /* The network state for which the zones were resolved. */
} resolver;

static void handle_lookup_request(struct rf_helper_server *server,
				  const struct rf_helper_request *q)
{
	struct name_lookup *r = server->reply;

	memcpy(r->name, resolver.peer[q->key].name, sizeof(r->name) - 1);
	r->error = rf_address_resolve(r->name, (int)q->flags, &r->address);
}

static void serve_lookup_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_lookup_request, sizeof(struct name_lookup));
}

static bool is_host_name(const struct rf_net_config *c, uint32_t i)
{
	return c->peer[i].sa.sa_family == AF_UNSPEC;
}

/* Returns the current address of peer i, with the family AF_UNSPEC if it has none. */
static union rf_net_addr get_peer_address(const struct rf_net_config *c, uint32_t i)
{
	union rf_net_addr a = is_host_name(c, i) ? resolver.peer[i].address : c->peer[i];

	a.in.sin_port = c->peer[i].in.sin_port;
	if (!is_host_name(c, i) && *c->peer_name[i]) {
		a.in6.sin6_scope_id = if_nametoindex(c->peer_name[i]);
		if (!a.in6.sin6_scope_id)
			a.sa.sa_family = AF_UNSPEC;
	}
	return a;
}

static void apply_peer_addresses(struct daemon *d)
{
	union rf_net_addr to[RF_NET_PEERS_MAX] = {0};

	for (uint32_t i = 0; i < d->config.net.peers; i++)
		to[i] = get_peer_address(&d->config.net, i);
	rf_net_set_peers(d->net, to, d->config.net.peers);
	resolver.net_generation = rf_net_get_generation(d->net);
}

static void on_lookup_reply(void *daemon, const struct rf_helper_request *q,
			    int fd[RF_HELPER_FDS])
{
	const struct name_lookup *r = &resolver.reply;
	struct name_lookup *peer = q ? &resolver.peer[q->key] : NULL;
	char text[INET6_ADDRSTRLEN];

	(void)fd;
	if (!peer || !*peer->name || strcmp(peer->name, r->name))
		return;
	if (r->error && !peer->error)
		rf_log(RF_LOG_WARNING,
		       "network: Failed to resolve the peer name %s: %s. %s Check /etc/hosts "
		       "and DNS.",
		       r->name, gai_strerror(r->error),
		       peer->address.sa.sa_family
			       ? "The last known address remains in use."
			       : "The peer receives no heartbeats until a retry succeeds.");
	if (!r->error &&
	    (peer->error || memcmp(&peer->address, &r->address, sizeof(r->address)))) {
		rf_log(RF_LOG_INFO, "network: The peer %s has the address %s.", r->name,
		       rf_address_format(&r->address, text));
		peer->address = r->address;
		apply_peer_addresses(daemon);
	}
	peer->error = r->error;
}

static void submit_lookups(const struct daemon *d)
{
	struct rf_helper_request q = {0};
	int fd[2];

	/* A name that a reload has added can use only the sockets that are already open. */
	rf_net_get_sockets(d->net, fd);
	q.flags = fd[0] < 0 ? AF_INET6 : fd[1] < 0 ? AF_INET : AF_UNSPEC;
	for (; q.key < d->config.net.peers; q.key++)
		if (is_host_name(&d->config.net, q.key))
			rf_helper_client_submit(&resolver.client, q, 0);
	resolver.lookup_ns = rf_loop_clock_ns();
}

void rf_peer_names_poll(struct daemon *d, bool is_urgent, uint64_t now_ns)
{
	const struct rf_net_config *c = &d->config.net;
	bool has_zone = false;

	for (uint32_t i = 0; i < c->peers; i++) {
		has_zone |= !is_host_name(c, i) && *c->peer_name[i];
		is_urgent |= is_host_name(c, i) && !resolver.peer[i].address.sa.sa_family;
	}
	if (has_zone && resolver.net_generation != rf_net_get_generation(d->net))
		apply_peer_addresses(d);
	if (now_ns >=
	    resolver.lookup_ns + (is_urgent ? URGENT_LOOKUP_INTERVAL_NS : LOOKUP_INTERVAL_NS))
		submit_lookups(d);
}

void rf_peer_names_reload(struct daemon *d)
{
	static struct name_lookup previous[RF_NET_PEERS_MAX];
	const struct rf_net_config *c = &d->config.net;

	memcpy(previous, resolver.peer, sizeof(previous));
	memset(resolver.peer, 0, sizeof(previous));
	for (uint32_t i = 0; i < c->peers; i++) {
		if (!is_host_name(c, i))
			continue;
		memcpy(resolver.peer[i].name, c->peer_name[i], RF_NET_NAME_BYTES);
		for (uint32_t k = 0; k < RF_NET_PEERS_MAX; k++)
			if (!strcmp(previous[k].name, c->peer_name[i]))
				resolver.peer[i] = previous[k];
	}
	apply_peer_addresses(d);
	submit_lookups(d);
}

void rf_peer_names_get_config(const struct daemon *d, struct rf_net_config *c)
{
	*c = d->config.net;
	for (uint32_t i = 0; i < c->peers; i++)
		if (is_host_name(c, i) && resolver.peer[i].address.sa.sa_family) {
			c->peer[i] = get_peer_address(c, i);
			c->peer_name[i][0] = 0;
		}
}

int rf_peer_names_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_lookup_reply};

	resolver.peer = mmap(NULL, RF_NET_PEERS_MAX * sizeof(*resolver.peer),
			     PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (resolver.peer == MAP_FAILED)
		return -errno;
	resolver.client = (struct rf_helper_client){.ops = &ops,
						    .ctx = d,
						    .reply = &resolver.reply,
						    .reply_bytes = sizeof(resolver.reply),
						    .slot = resolver.slot,
						    .slots = RF_NET_PEERS_MAX};
	return rf_helper_client_start(&resolver.client, "ringfence-dns", serve_lookup_requests,
				      d);
}

void rf_peer_names_attach(struct daemon *d)
{
	rf_helper_client_attach(&resolver.client, d->loop);
	rf_peer_names_reload(d);
}

void rf_peer_names_stop(void)
{
	rf_helper_client_stop(&resolver.client);
}
