/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines every configuration key with its type, its range and the field that stores it. */
#include <stddef.h>

#include "daemon/lib/array/array.h"
#include "parse.h"

const char *const rf_section_names[SECTION_COUNT] = {
	[SECTION_CLUSTER] = "cluster",   [SECTION_NETWORK] = "network",
	[SECTION_AUTH] = "auth",         [SECTION_VOLUME] = "volume",
	[SECTION_WATCHDOG] = "watchdog", [SECTION_HOOKS] = "hooks",
	[SECTION_HEALTH] = "health",     [SECTION_LOG] = "log",
	[SECTION_RESTART] = "restart",
};

const char *const rf_watchdog_mode_names[] = {"off", "automatic", "required", NULL};
static const char *const no_yes_choices[] = {"no", "yes", NULL};
static const char *const gate_reads_choices[] = {"pass", "refuse", NULL};
static const char *const gate_refuse_choices[] = {"offline", "conflict", NULL};
static const char *const gate_flight_choices[] = {"wait", "warn", "refuse", NULL};
static const char *const after_crash_choices[] = {"auto", "yes", "no", NULL};
static const char *const gate_module_choices[] = {"auto", "ringfence", "flakey", NULL};
static const char *const reservation_drain_choices[] = {RF_ARRAY_DRAIN_NAMES, NULL};
static const char *const log_level_choices[] = {"error", "warning", "info", "debug", NULL};

#define CONFIG_FIELD(field) \
	offsetof(struct rf_config, field), sizeof(((struct rf_config *)0)->field)
#define VOLUME_FIELD(field) \
	offsetof(struct rf_config_volume, field), sizeof(((struct rf_config_volume *)0)->field)
#define HOUR_MS 3600000u

const struct config_key rf_config_keys[] = {
	{SECTION_CLUSTER, "name", TYPE_NAME, CONFIG_FIELD(cluster), 0, 0, NULL, NULL},
	{SECTION_CLUSTER, "node-id", TYPE_NUMBER, CONFIG_FIELD(node), 1, RF_NODES_MAX, NULL,
	 NULL},
	{SECTION_CLUSTER, "hosts", TYPE_LIST, 0, 0, 0, 0, rf_value_add_host, NULL},
	{SECTION_NETWORK, "multicast", TYPE_LIST, 0, 0, 0, 0, rf_value_add_group, NULL},
	{SECTION_NETWORK, "interface", TYPE_LIST, 0, 0, 0, 0, rf_value_add_interface, NULL},
	{SECTION_NETWORK, "peers", TYPE_LIST, 0, 0, 0, 0, rf_value_add_peer, NULL},
	{SECTION_NETWORK, "port", TYPE_NUMBER, CONFIG_FIELD(net.port), 1, 65535, NULL, NULL},
	{SECTION_NETWORK, "ttl", TYPE_NUMBER, CONFIG_FIELD(net.ttl), 0, 255, NULL, NULL},
	{SECTION_AUTH, "key-file", TYPE_PATH, CONFIG_FIELD(key_file), 0, 0, NULL, NULL},
	{SECTION_VOLUME, "device", TYPE_LIST, 0, 0, 0, 0, rf_value_add_device, NULL},
	{SECTION_VOLUME, "missing-devices", TYPE_NUMBER, VOLUME_FIELD(missing_devices), 0, 63,
	 NULL, NULL},
	{SECTION_VOLUME, "numbering", TYPE_NUMBER, VOLUME_FIELD(numbering), 0, 65535, NULL,
	 NULL},
	{SECTION_VOLUME, "area", TYPE_LIST, 0, 0, 0, 0, rf_value_add_area_disk, NULL},
	{SECTION_VOLUME, "gate", TYPE_NAME, VOLUME_FIELD(gate), 0, 0, NULL, NULL},
	{SECTION_VOLUME, "group", TYPE_NAME, VOLUME_FIELD(group), 0, 0, NULL, NULL},
	{SECTION_VOLUME, "priority", TYPE_NUMBER, VOLUME_FIELD(priority), 0, 65535, NULL, NULL},
	{SECTION_VOLUME, "fence", TYPE_TEXT, VOLUME_FIELD(fence), 0, 0, NULL, NULL},
	{SECTION_VOLUME, "nbd-uri", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL, NULL},
	{SECTION_VOLUME, "gate-reads", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL,
	 gate_reads_choices},
	{SECTION_VOLUME, "gate-refuse-as", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL,
	 gate_refuse_choices},
	{SECTION_VOLUME, "gate-flight", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL,
	 gate_flight_choices},
	{SECTION_VOLUME, "gate-module", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL,
	 gate_module_choices},
	{SECTION_VOLUME, "reservation-drain", TYPE_FENCE_SETTING, 0, 0, 0, 0, NULL,
	 reservation_drain_choices},
	{SECTION_VOLUME, "accept-untested-array", TYPE_CHOICE,
	 VOLUME_FIELD(accepts_untested_array), 0, 0, NULL, no_yes_choices},
	{SECTION_VOLUME, "accept-key-loss", TYPE_CHOICE, VOLUME_FIELD(accepts_key_loss), 0, 0,
	 NULL, no_yes_choices},
	{SECTION_WATCHDOG, "mode", TYPE_CHOICE, CONFIG_FIELD(watchdog), 0, 0, NULL,
	 rf_watchdog_mode_names},
	{SECTION_WATCHDOG, "device", TYPE_PATH, CONFIG_FIELD(watchdog_device), 0, 0, NULL,
	 NULL},
	{SECTION_HOOKS, "dir", TYPE_PATH, CONFIG_FIELD(hooks.dir), 0, 0, NULL, NULL},
	{SECTION_HOOKS, "user", TYPE_NAME, CONFIG_FIELD(hooks.user), 0, 0, NULL, NULL},
	{SECTION_HOOKS, "timeout", TYPE_DURATION, CONFIG_FIELD(hooks.timeout_ms), 10, HOUR_MS,
	 NULL, NULL},
	{SECTION_HOOKS, "kill-after", TYPE_DURATION, CONFIG_FIELD(hooks.kill_ms), 10, HOUR_MS,
	 NULL, NULL},
	{SECTION_HOOKS, "stop-timeout", TYPE_DURATION, CONFIG_FIELD(hooks.stop_ms), 10, HOUR_MS,
	 NULL, NULL},
	{SECTION_HOOKS, "pre-campaign", TYPE_CHOICE, CONFIG_FIELD(hooks.pre_campaign), 0, 0,
	 NULL, no_yes_choices},
	{SECTION_HEALTH, "command", TYPE_TEXT, CONFIG_FIELD(hooks.health_command), 0, 0, NULL,
	 NULL},
	{SECTION_HEALTH, "interval", TYPE_DURATION, CONFIG_FIELD(hooks.health_interval_ms), 100,
	 HOUR_MS, NULL, NULL},
	{SECTION_HEALTH, "timeout", TYPE_DURATION, CONFIG_FIELD(hooks.health_timeout_ms), 10,
	 HOUR_MS, NULL, NULL},
	{SECTION_HEALTH, "leader-command", TYPE_TEXT, CONFIG_FIELD(hooks.leader_command), 0, 0,
	 NULL, NULL},
	{SECTION_HEALTH, "failures", TYPE_NUMBER, CONFIG_FIELD(hooks.health_failures), 0,
	 RF_HEALTH_FAILURES_MAX, NULL, NULL},
	{SECTION_HEALTH, "window", TYPE_DURATION, CONFIG_FIELD(hooks.health_window_ms), 100,
	 2 * RF_HEALTH_FAILURES_MAX * HOUR_MS, NULL, NULL},
	{SECTION_HEALTH, "start-period", TYPE_DURATION, CONFIG_FIELD(hooks.health_start_ms),
	 100, 24 * HOUR_MS, NULL, NULL},
	{SECTION_HEALTH, "handovers-per-hour", TYPE_NUMBER,
	 CONFIG_FIELD(hooks.health_handovers), 1, RF_HEALTH_HANDOVERS_MAX, NULL, NULL},
	{SECTION_RESTART, "within", TYPE_DURATION, CONFIG_FIELD(restart.within_ms), 0, HOUR_MS,
	 NULL, NULL},
	{SECTION_RESTART, "after-crash", TYPE_CHOICE, CONFIG_FIELD(restart.after_crash), 0, 0,
	 NULL, after_crash_choices},
	{SECTION_RESTART, "crash-window", TYPE_DURATION, CONFIG_FIELD(restart.crash_window_ms),
	 0, HOUR_MS, NULL, NULL},
	{SECTION_LOG, "level", TYPE_CHOICE, CONFIG_FIELD(log_level), 0, 0, NULL,
	 log_level_choices},
	{SECTION_LOG, "file", TYPE_PATH, CONFIG_FIELD(log_file), 0, 0, NULL, NULL},
};
static_assert(sizeof(rf_config_keys) / sizeof(*rf_config_keys) <= RF_CONFIG_KEYS_MAX,
	      "increase RF_CONFIG_KEYS_MAX");

const size_t rf_config_keys_count = sizeof(rf_config_keys) / sizeof(*rf_config_keys);

struct rf_config_location *rf_parse_key_location(struct config_parser *p,
						 const struct rf_config_volume *v, size_t i)
{
	size_t first = 0;

	if (rf_config_keys[i].section != SECTION_VOLUME)
		return &p->key_location[i];
	while (rf_config_keys[first].section != SECTION_VOLUME)
		first++;
	return &p->volume_key_location[v - p->config->volume][i - first];
}
