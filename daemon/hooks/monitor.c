/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The service monitor process. See monitor.h. */
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/service/service_definition.h"
#include "daemon/lib/sys/file_lock.h"
#include "daemon/service/service_state.h"
#include "monitor.h"
#include "ringfence/control.h"
#include "runner.h"

#define PROBE_TIMEOUT_MS 500
/* A gateway is unreachable if all probes have failed for this time. */
#define GATEWAY_SILENCE_MS 3000
#define GATEWAYS_MAX 64u
#define LEADER_TARGET "ringfence-leader@"

/* Holds the probe results, so that a gateway of several services is probed once per round. */
static struct gateway_history {
	struct rf_gateway gateway;
	uint64_t round;
	long long silent_since_ms; /* Is 0 if the last probe succeeded. */
} gateway_history[GATEWAYS_MAX];

struct monitor_round {
	uint64_t number, query_ns;
	sd_bus *bus;
	bool has_timed_out;
	char volume[RF_NAME_BYTES]; /* Names the volume whose services are being queried. */
};

void rf_monitor_send(const struct rf_monitor_report *m)
{
	struct hook_reply r = {.kind = HOOK_MONITOR, .hook = m->finding, .epoch = m->round_ns};

	snprintf(r.from, sizeof(r.from), "%s", m->volume);
	snprintf(r.text, sizeof(r.text), "%s", m->text);
	while (!rf_runner_reply(&r))
		poll(NULL, 0, RF_MONITOR_INTERVAL_MS);
}

static void send_finding(const struct monitor_round *round, enum rf_monitor_finding finding,
			 const char *volume, const char *text)
{
	rf_monitor_send(&(struct rf_monitor_report){finding, round->query_ns, volume, text});
}

static void report_service_storage(const struct service *s, const struct monitor_round *round)
{
	char devices[sizeof("/dev/ringfence/") + RF_NAME_BYTES];
	struct service_mount mount;
	struct service_part part;

	/* The hook 40-services tests the same directory. */
	snprintf(devices, sizeof(devices), "/dev/ringfence/%s", s->volume);
	if (access(devices, F_OK))
		return;
	send_finding(round, RF_MONITOR_DEVICES, s->volume, "");
	for (unsigned i = 0; i < s->files; i++) {
		service_part_load(&s->file[i], &part);
		if (service_part_get_mount(&part, &mount))
			send_finding(round, RF_MONITOR_FILESYSTEM, s->volume, mount.type);
		if (service_part_is_full(&part))
			send_finding(round, RF_MONITOR_FULL, s->volume, "");
	}
}

static struct gateway_history *find_gateway_history(const struct rf_gateway *g)
{
	struct gateway_history *oldest = gateway_history;

	for (struct gateway_history *h = oldest; h < gateway_history + GATEWAYS_MAX; h++) {
		if (!memcmp(&h->gateway, g, sizeof(*g)))
			return h;
		if (h->round < oldest->round)
			oldest = h;
	}
	*oldest = (struct gateway_history){.gateway = *g};
	return oldest;
}

static bool is_gateway_silent(const struct rf_gateway *g, uint64_t round)
{
	struct gateway_history *h = find_gateway_history(g);

	if (h->round != round)
		h->silent_since_ms = rf_gateway_probe(g, PROBE_TIMEOUT_MS) ? 0 : h->silent_since_ms ?: rf_boot_ms();
	h->round = round;
	return h->silent_since_ms && rf_boot_ms() - h->silent_since_ms >= GATEWAY_SILENCE_MS;
}

static void check_service_host(const struct service *s, void *ctx)
{
	const struct monitor_round *round = ctx;
	char text[RF_HOOKS_LINE_BYTES];

	snprintf(text, sizeof(text), "%x", service_get_checksums(s));
	send_finding(round, RF_MONITOR_INSTALLED, s->volume, text);
	report_service_storage(s, round);
	for (const struct rf_gateway *g = s->gateway; g < s->gateway + s->gateways; g++) {
		struct rf_gateway carrier = {0};
		const bool is_silent = is_gateway_silent(g, round->number);
		bool has_link;

		strcpy(carrier.interface, g->interface);
		has_link = !is_silent || rf_gateway_probe(&carrier, 0);
		send_finding(round, has_link ? RF_MONITOR_LINK : RF_MONITOR_NO_LINK, s->volume,
			     g->interface);
		if (!is_silent)
			continue;
		if (has_link)
			snprintf(text, sizeof(text),
				 "The gateway %.45s of service %s does not reply on %.15s. "
				 "Check the network of this host.",
				 g->address, s->name, g->interface);
		else if (if_nametoindex(g->interface))
			snprintf(text, sizeof(text),
				 "The interface %.15s of service %s has no link. Check the "
				 "cable and the switch.",
				 g->interface, s->name);
		else
			snprintf(text, sizeof(text),
				 "The interface %.15s of service %s does not exist. If it was "
				 "renamed, repeat `ringfence setup service`.",
				 g->interface, s->name);
		send_finding(round, RF_MONITOR_UNREACHABLE, s->volume, text);
	}
}

/*
 * The failover test locks a file beside the control socket while it stops the services. Their
 * units always use the default socket.
 */
static void check_move_lock(const struct service *s, void *round)
{
	char path[sizeof(RF_CTL_PATH ".move-") + RF_NAME_BYTES];
	int fd;

	snprintf(path, sizeof(path), RF_CTL_PATH ".move-%s", s->volume);
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return;
	if (rf_file_byte_is_locked(fd, 0))
		send_finding(round, RF_MONITOR_MOVING, s->volume, "");
	close(fd);
}

static void check_service_units(const struct service *s, void *ctx)
{
	struct monitor_round *round = ctx;
	char text[RF_SERVICE_TEXT_BYTES];
	enum rf_service_state state;

	if (round->has_timed_out || strcmp(s->volume, round->volume))
		return;
	state = rf_service_query(round->bus, s, text);
	if (state == RF_SERVICE_ADDRESS_LOST)
		rf_service_restore_addresses(round->bus, s);
	if (state == RF_SERVICE_UNKNOWN)
		round->has_timed_out = true;
	else if (state == RF_SERVICE_STOPPED)
		send_finding(round, RF_MONITOR_STOPPED, s->volume, "");
	else if (state == RF_SERVICE_FAILED && s->failover & SERVICE_FAILOVER_UNIT)
		send_finding(round, RF_MONITOR_FAILED, s->volume, text);
	else if (state == RF_SERVICE_ADDRESS_LOST && s->failover)
		send_finding(round, RF_MONITOR_ADDRESS_LOST, s->volume, text);
	else if (state >= RF_SERVICE_DEGRADED)
		send_finding(round, RF_MONITOR_DEGRADED, s->volume, text);
	else if (state != RF_SERVICE_RUNNING)
		send_finding(round, RF_MONITOR_DOWN, s->volume, "");
}

static void on_leader_target(const struct rf_bus_unit *u, void *ctx)
{
	struct monitor_round *round = ctx;

	snprintf(round->volume, sizeof(round->volume), "%.*s",
		 (int)(strlen(u->name) - strlen(LEADER_TARGET ".target")),
		 u->name + strlen(LEADER_TARGET));
	if (!strcmp(u->job, "stop")) {
		send_finding(round, RF_MONITOR_TARGET_STOPPING, round->volume, "");
	} else if (!strcmp(u->active, "active")) {
		send_finding(round, RF_MONITOR_TARGET_ACTIVE, round->volume, "");
		service_for_each(check_service_units, round);
	}
}

static void run_monitor_round(uint64_t number)
{
	struct monitor_round round = {.number = number};

	service_for_each(check_service_host, &round);
	round.query_ns = rf_boot_ns();
	if (!rf_bus_connect(&round.bus, RF_BUS_DIRECT, RF_MONITOR_TIMEOUT_MS) ||
	    rf_bus_list_units(round.bus, (char *[]){LEADER_TARGET "*.target", NULL}, true,
			      on_leader_target, &round) < 0)
		round.has_timed_out = true;
	rf_bus_close(&round.bus);
	/* The test takes its lock before it stops a unit, so this test must follow the query.
	 */
	service_for_each(check_move_lock, &round);
	send_finding(&round, round.has_timed_out ? RF_MONITOR_TIMED_OUT : RF_MONITOR_COMPLETE,
		     "", "");
}

void rf_monitor_main(void)
{
	for (uint64_t number = 1; !rf_runner.daemon_gone; number++) {
		run_monitor_round(number);
		poll(NULL, 0, RF_MONITOR_INTERVAL_MS);
	}
	_exit(0);
}
