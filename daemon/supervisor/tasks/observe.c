/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Observes a service from its monitor process. See observe.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/gateway.h"
#include "daemon/service/checks/probe.h"
#include "daemon/service/interface.h"
#include "observe.h"
#include "processes.h"

#define PROBE_TIMEOUT_MS 500
/* A gateway is unreachable if all probes have failed for this time. */
#define GATEWAY_SILENCE_MS 3000

static void describe_silent_gateway(const struct rf_service *s, const struct rf_gateway *g,
				    struct observation *o)
{
	struct rf_gateway carrier = {0};

	strcpy(carrier.interface, g->interface);
	strcpy(o->interface, g->interface);
	o->flags |= RF_REPORT_NO_GATEWAY;
	if (rf_gateway_probe(&carrier, 0)) {
		snprintf(o->gateway_text, sizeof(o->gateway_text),
			 "The gateway %.45s of service %s does not reply on %.15s. Check the "
			 "network of this host.",
			 g->address, s->name, g->interface);
		return;
	}
	o->flags |= RF_REPORT_NO_LINK;
	snprintf(o->gateway_text, sizeof(o->gateway_text),
		 "The interface %.15s of service %s %s", g->interface, s->name,
		 if_nametoindex(g->interface) ? "has no link. Check the cable and the switch."
					      : "does not exist. If it was renamed, change "
						"`interface` of the service.");
}

/* A router may use a link-local address, which belongs to no network of the service. */
static bool is_gateway_of(const struct rf_service_address *gateway,
			  const struct rf_service_address *a, const char *interface)
{
	struct rf_service_address neighbour = *gateway;

	if (gateway->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&gateway->ip))
		return a->family == AF_INET6;
	neighbour.prefix = a->prefix;
	return gateway->family == a->family &&
	       rf_interface_is_in_network(interface, &neighbour);
}

/* An interface that goes down loses its routes, so the last one of each address is kept. */
static void update_gateway(const struct rf_service *s, const struct rf_service_address *a,
			   struct rf_gateway *g)
{
	char interface[IF_NAMESIZE], text[RF_INTERFACE_TEXT_BYTES];

	if (*s->interface)
		strcpy(g->interface, s->interface);
	else if (!rf_interface_select(a, "", interface, text))
		strcpy(g->interface, interface);
	for (const struct rf_service_address *w = s->gateway; w < s->gateway + s->gateways; w++)
		if (s->addresses == 1 || is_gateway_of(w, a, g->interface))
			snprintf(g->address, sizeof(g->address), "%.45s", w->text);
}

static void observe_gateways(const struct rf_service *s, struct observation *o)
{
	static struct rf_gateway gateway[RF_SERVICE_ITEMS_MAX];
	static long long
		silent_ms[RF_SERVICE_ITEMS_MAX]; /* Is 0 if the last probe succeeded. */

	for (unsigned i = 0; i < s->addresses; i++) {
		struct rf_gateway *g = &gateway[i];
		bool is_repeated = false;

		update_gateway(s, &s->address[i], g);
		for (unsigned k = 0; k < i; k++)
			is_repeated |= !strcmp(gateway[k].interface, g->interface) &&
				       !strcmp(gateway[k].address, g->address);
		if (is_repeated || !*g->interface ||
		    !(s->failover & RF_SERVICE_FAILOVER_NETWORK))
			continue;
		if (!*o->interface)
			strcpy(o->interface, g->interface);
		silent_ms[i] = rf_gateway_probe(g, PROBE_TIMEOUT_MS) ? 0 : silent_ms[i] ?: rf_boot_ms();
		if (silent_ms[i] && rf_boot_ms() - silent_ms[i] >= GATEWAY_SILENCE_MS &&
		    !(o->flags & RF_REPORT_NO_LINK))
			describe_silent_gateway(s, g, o);
	}
}

static void observe_filesystems(const struct rf_service *s, struct observation *o, char *text)
{
	char type[16], full[RF_STEP_TEXT_BYTES];

	o->filesystems = rf_filesystems_observe(s, text);
	if (rf_filesystems_are_full(s, full))
		o->flags |= RF_REPORT_FULL;
	for (unsigned i = 0; i < s->mounts; i++)
		if (rf_filesystems_get_type(s, i, type))
			o->flags |=
				strcmp(type, "xfs") ? RF_REPORT_USES_EXT4 : RF_REPORT_USES_XFS;
}

void observe_service(const struct task_context *c, const struct task_request *q,
		     struct observation *o, char text[RF_SERVICE_ERROR_BYTES])
{
	const struct rf_service *s = &c->service;
	char cause[RF_STEP_TEXT_BYTES] = "";

	o->devices = o->filesystems = o->addresses = RF_PART_WORKING;
	if (q->has_addresses)
		o->addresses = rf_addresses_observe(s, cause);
	if (q->has_filesystems)
		observe_filesystems(s, o, text);
	*cause = 0;
	if (q->has_devices &&
	    (o->devices = rf_devices_observe(s->volume, cause)) != RF_PART_WORKING)
		strcpy(text, cause);
	o->dead = processes_find_dead(&c->members, q->exited);
	o->has_progress = processes_make_progress(c, q->is_starting);
	o->links = rf_probe_get_links();
	observe_gateways(s, o);
}
