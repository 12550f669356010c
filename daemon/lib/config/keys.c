/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Every key of the configuration: what it may hold, and where that goes. */
#include <stddef.h>

#include "parse.h"

const char *const rf_section_names[IN_COUNT] = {
	[IN_CLUSTER] = "cluster", [IN_NETWORK] = "network",   [IN_AUTH] = "auth",
	[IN_VOLUME] = "volume",   [IN_WATCHDOG] = "watchdog", [IN_HOOKS] = "hooks",
	[IN_HEALTH] = "health",   [IN_LOG] = "log",           [IN_TIMING] = "timing",
	[IN_RESTART] = "restart",
};

/* ---- keys ---- */

const char *const rf_watchdog_words[] = {"off", "automatic", "required", NULL};
static const char *const no_yes_words[] = {"no", "yes", NULL};
static const char *const reads_words[] = {"pass", "refuse", NULL};
static const char *const refuse_words[] = {"offline", "conflict", NULL};
static const char *const flight_words[] = {"wait", "warn", "refuse", NULL};
static const char *const crash_words[] = {"auto", "yes", "no", NULL};
static const char *const module_words[] = {"auto", "ringfence", "flakey", NULL};
static const char *const level_words[] = {"error", "warning", "info", "debug", NULL};
const char *const rf_quorum_words[] = {"majority", "survivors", NULL};

#define AT(field) offsetof(struct rf_config, field), sizeof(((struct rf_config *)0)->field)
#define VAT(field) \
	offsetof(struct rf_config_volume, field), sizeof(((struct rf_config_volume *)0)->field)
#define FACT(which) (which), 0
#define HOUR_MS 3600000u

const struct key rf_parse_keys[] = {
	{IN_CLUSTER, "name", NAME, AT(cluster), 0, 0, NULL, NULL},
	{IN_CLUSTER, "node-id", NUMBER, AT(node), 1, RF_NODES_MAX, NULL, NULL},
	{IN_CLUSTER, "nodes", FACT_NUMBER, FACT(RF_FACT_NODES), 1, RF_NODES_MAX, NULL, NULL},
	{IN_CLUSTER, "quorum", FACT_WORD, FACT(RF_FACT_QUORUM), 0, 0, NULL, rf_quorum_words},
	{IN_NETWORK, "multicast", LIST, 0, 0, 0, 0, rf_value_group, NULL},
	{IN_NETWORK, "interface", LIST, 0, 0, 0, 0, rf_value_interface, NULL},
	{IN_NETWORK, "peers", LIST, 0, 0, 0, 0, rf_value_peer, NULL},
	{IN_NETWORK, "port", NUMBER, AT(net.port), 1, 65535, NULL, NULL},
	{IN_NETWORK, "ttl", NUMBER, AT(net.ttl), 0, 255, NULL, NULL},
	{IN_AUTH, "key-file", PATH, AT(key_file), 0, 0, NULL, NULL},
	{IN_VOLUME, "device", LIST, 0, 0, 0, 0, rf_value_device, NULL},
	{IN_VOLUME, "area", LIST, 0, 0, 0, 0, rf_value_area, NULL},
	{IN_VOLUME, "gate", NAME, VAT(gate), 0, 0, NULL, NULL},
	{IN_VOLUME, "group", NAME, VAT(group), 0, 0, NULL, NULL},
	{IN_VOLUME, "priority", NUMBER, VAT(priority), 0, 65535, NULL, NULL},
	{IN_VOLUME, "fence", TEXT, VAT(fence), 0, 0, NULL, NULL},
	{IN_VOLUME, "nbd-uri", SETTING, 0, 0, 0, 0, NULL, NULL},
	{IN_VOLUME, "gate-reads", SETTING, 0, 0, 0, 0, NULL, reads_words},
	{IN_VOLUME, "gate-refuse-as", SETTING, 0, 0, 0, 0, NULL, refuse_words},
	{IN_VOLUME, "gate-flight", SETTING, 0, 0, 0, 0, NULL, flight_words},
	{IN_VOLUME, "gate-module", SETTING, 0, 0, 0, 0, NULL, module_words},
	{IN_WATCHDOG, "mode", WORD8, AT(watchdog), 0, 0, NULL, rf_watchdog_words},
	{IN_WATCHDOG, "device", PATH, AT(watchdog_device), 0, 0, NULL, NULL},
	{IN_HOOKS, "dir", PATH, AT(hooks.dir), 0, 0, NULL, NULL},
	{IN_HOOKS, "user", NAME, AT(hooks.user), 0, 0, NULL, NULL},
	{IN_HOOKS, "timeout", DURATION, AT(hooks.timeout_ms), 10, HOUR_MS, NULL, NULL},
	{IN_HOOKS, "kill-after", DURATION, AT(hooks.kill_ms), 10, HOUR_MS, NULL, NULL},
	{IN_HOOKS, "pre-campaign", WORD8, AT(hooks.ask), 0, 0, NULL, no_yes_words},
	{IN_HEALTH, "command", TEXT, AT(hooks.health_command), 0, 0, NULL, NULL},
	{IN_HEALTH, "interval", DURATION, AT(hooks.health_interval_ms), 100, HOUR_MS, NULL,
	 NULL},
	{IN_HEALTH, "timeout", DURATION, AT(hooks.health_timeout_ms), 10, HOUR_MS, NULL, NULL},
	{IN_HEALTH, "leader-command", TEXT, AT(hooks.leader_command), 0, 0, NULL, NULL},
	{IN_HEALTH, "failures", NUMBER, AT(hooks.health_failures), 0, RF_HEALTH_FAILURES_MAX,
	 NULL, NULL},
	{IN_HEALTH, "window", DURATION, AT(hooks.health_window_ms), 100,
	 2 * RF_HEALTH_FAILURES_MAX *HOUR_MS, NULL, NULL},
	{IN_HEALTH, "start-period", DURATION, AT(hooks.health_start_ms), 100, 24 * HOUR_MS,
	 NULL, NULL},
	{IN_HEALTH, "handovers-per-hour", NUMBER, AT(hooks.health_handovers), 1,
	 RF_HEALTH_HANDOVERS_MAX, NULL, NULL},
	{IN_RESTART, "within", DURATION, AT(restart.within_ms), 0, HOUR_MS, NULL, NULL},
	{IN_RESTART, "after-crash", WORD8, AT(restart.after_crash), 0, 0, NULL, crash_words},
	{IN_RESTART, "crash-window", DURATION, AT(restart.crash_window_ms), 0, HOUR_MS, NULL,
	 NULL},
	{IN_LOG, "level", WORD8, AT(log_level), 0, 0, NULL, level_words},
	{IN_LOG, "file", PATH, AT(log_file), 0, 0, NULL, NULL},
	{IN_TIMING, "heartbeat", FACT_MS, FACT(RF_FACT_HEARTBEAT), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "suspect", FACT_MS, FACT(RF_FACT_SUSPECT), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "lease", FACT_MS, FACT(RF_FACT_LEASE), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "grace", FACT_MS, FACT(RF_FACT_GRACE), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "hold", FACT_MS, FACT(RF_FACT_HOLD), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "isolation", FACT_MS, FACT(RF_FACT_ISOLATION), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "slot-timeout", FACT_MS, FACT(RF_FACT_SLOT_TIMEOUT), 1, HOUR_MS, NULL,
	 NULL},
	{IN_TIMING, "in-flight", FACT_MS, FACT(RF_FACT_INFLIGHT), 1, HOUR_MS, NULL, NULL},
	{IN_TIMING, "drift-ppm", FACT_NUMBER, FACT(RF_FACT_EPSILON), 0, 1000000, NULL, NULL},
};
const size_t rf_parse_keys_count = sizeof(rf_parse_keys) / sizeof(*rf_parse_keys);

struct rf_config_where *rf_parse_given(struct parse *p, const struct rf_config_volume *v,
				       size_t i)
{
	size_t first = 0;

	if (rf_parse_keys[i].section != IN_VOLUME)
		return &p->given[i];
	while (rf_parse_keys[first].section != IN_VOLUME)
		first++;
	return &p->volume_given[v - p->c->volume][i - first];
}
