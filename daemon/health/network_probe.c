/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the interfaces and routes of this host in a helper process. See network_probe.h. */
#include <errno.h>
#include <sys/mman.h>

#include "daemon/io/helper_client.h"
#include "daemon/node/daemon.h"
#include "daemon/reload/peer_names.h"
#include "network_probe.h"

#define PROBE_INTERVAL_NS 1000000000ull

struct probe_result {
	struct rf_net_finding worst;
	/* Count the destinations whose interface has a carrier, and those whose has none. */
	uint32_t links_up, links_down;
};

static struct {
	struct rf_helper_client client;
	struct rf_helper_slot slot;
	/* The helper process reads this shared memory while a request is pending. */
	struct rf_net_config *config;
	struct probe_result result;
	/* The time and the network state at the start of the last check. */
	uint64_t started_ns, net_generation;
} probe;

static void record_finding(void *arg, const struct rf_net_finding *f)
{
	struct probe_result *result = arg;
	struct rf_net_finding *worst = &result->worst;

	if (f->netif.flags & IFF_RUNNING)
		result->links_up++;
	else if (f->netif.index)
		result->links_down++;
	if (f->state <= worst->state)
		return;
	/* A problem of an interface is more specific than the missing route that it causes. */
	if (worst->netif.name[0] && !f->netif.name[0])
		worst->state = f->state;
	else
		*worst = *f;
}

static void handle_probe_request(struct rf_helper_server *server,
				 const struct rf_helper_request *q)
{
	(void)q;
	rf_net_check(probe.config, record_finding, server->reply);
}

static void serve_probe_requests(void *daemon, int socket)
{
	rf_helper_answer(daemon, socket, handle_probe_request, sizeof(struct probe_result));
}

/* The finding stays in the reply buffer, from which the next poll returns it. */
static void on_probe_reply(void *daemon, const struct rf_helper_request *q,
			   int fd[RF_HELPER_FDS])
{
	const struct daemon *d = daemon;

	(void)q;
	(void)fd;
	/*
	 * A network manager may remove the routes some seconds after the carrier was lost. The
	 * check then finds no interface, and the last result remains valid.
	 */
	if (probe.result.links_up || probe.result.links_down)
		rf_net_set_routed_carrier(d->net, probe.result.links_up);
}

bool rf_network_probe_is_current(const struct daemon *d)
{
	return rf_net_get_generation(d->net) == probe.net_generation;
}

const struct rf_net_finding *rf_network_probe_poll(const struct daemon *d, bool has_loss,
						   uint64_t now_ns)
{
	bool is_due = !rf_network_probe_is_current(d) ||
		      ((has_loss || probe.result.worst.state) &&
		       now_ns >= probe.started_ns + PROBE_INTERVAL_NS);

	if (is_due && !rf_helper_client_is_pending(&probe.client, 0)) {
		rf_peer_names_get_config(d, probe.config);
		probe.started_ns = now_ns;
		if (!rf_helper_client_submit(&probe.client, (struct rf_helper_request){0}, 0))
			probe.net_generation = rf_net_get_generation(d->net);
	}
	return &probe.result.worst;
}

int rf_network_probe_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_probe_reply};

	probe.config = mmap(NULL, sizeof(*probe.config), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (probe.config == MAP_FAILED)
		return -errno;
	probe.client = (struct rf_helper_client){.ops = &ops,
						 .ctx = d,
						 .reply = &probe.result,
						 .reply_bytes = sizeof(probe.result),
						 .slot = &probe.slot,
						 .slots = 1};
	return rf_helper_client_start(&probe.client, "ringfence-net", serve_probe_requests, d);
}

void rf_network_probe_attach(struct daemon *d)
{
	rf_helper_client_attach(&probe.client, d->loop);
}

void rf_network_probe_stop(void)
{
	rf_helper_client_stop(&probe.client);
}
