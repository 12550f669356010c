/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the configuration, which ringfence.conf(5) describes, into one struct. The struct
 * contains no pointers, and every list has a fixed limit. The parser never queries DNS.
 */
#ifndef RF_DAEMON_LIB_CONFIG_CONFIG_H
#define RF_DAEMON_LIB_CONFIG_CONFIG_H

#include <stdint.h>

#include "sections.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/codec.h"
#include "ringfence/drivers.h"

#define RF_CONFIG_PATH "/etc/ringfence/ringfence.conf"
#define RF_CONFIG_PATH_BYTES 256u
#define RF_CONFIG_VALUE_BYTES 200u
#define RF_CONFIG_FILES_MAX 64u
#define RF_CONFIG_VOLUMES_MAX 256u
/*
 * Maximum number of additional devices across all volumes of a host. The first device of a
 * volume does not count as additional.
 */
#define RF_CONFIG_EXTRA_DEVICES_MAX 256u
#define RF_CONFIG_GATE_BYTES (RF_NAME_BYTES + 12)
#define RF_CONFIG_SETTINGS_MAX 6u
#define RF_CONFIG_FENCES_MAX 2u
#define RF_CONFIG_PORT RF_WIRE_PORT_DEFAULT

struct rf_config_location {
	uint16_t file; /* The configuration file, as an index into rf_config.file. */
	uint32_t line; /* The line number, or 0 if the key was not set. */
};

/*
 * A setting for a fence driver, which is passed to the fencer process as KEY=VALUE. KEY is the
 * configuration key without its prefix. For example, nbd-uri becomes "uri".
 */
struct rf_config_setting {
	char key[24];
	char fence[16]; /* Name of the fence that uses this setting. */
	char value[RF_CONFIG_VALUE_BYTES];
};

struct rf_config_area {
	uint32_t disks;
	char disk[RF_DISKS_MAX][RF_CONFIG_PATH_BYTES];
};

/* A [volume] or [pool] section. */
struct rf_config_volume {
	char name[RF_NAME_BYTES];
	/* The section is a pool. It represents this host's own lease in the pool's area. */
	bool is_pool;
	/* Path of the first device, or "" if this host has none. */
	char device[RF_CONFIG_PATH_BYTES];
	/* Number of devices, including the first. rf_config_device() returns their paths. */
	uint32_t devices;
	/* The volume's additional devices start at this index of rf_config.extra_device. */
	uint32_t first_extra_device;
	/* A node may lead although it cannot reach this many devices. 0 requires all devices.
	 */
	uint32_t missing_devices;
	/* Counts the deliberate changes of the devices' numbers (rule DEVICE_NUMBERS). */
	uint32_t numbering;
	/* The administrator accepts an array without a test, or one that loses its keys. */
	bool accepts_untested_array, accepts_key_loss;
	char gate[RF_NAME_BYTES];
	/* Volumes with the same group name have the same leader. "" means no group. */
	char group[RF_NAME_BYTES];
	uint32_t area; /* The volume's quorum area, as an index into rf_config.area. */
	/* A node with a higher priority campaigns first. With 0, this node never campaigns. */
	uint32_t priority;
	/* The value of the key `fence`, in its standard spelling. */
	char fence[64];
	/* Number of entries in fence_name. The volume needs all of these fences. */
	uint32_t fences;
	char fence_name[RF_CONFIG_FENCES_MAX][16];
	uint32_t settings;
	struct rf_config_setting setting[RF_CONFIG_SETTINGS_MAX];
	struct rf_config_location location;
};

enum rf_config_watchdog { RF_WATCHDOG_OFF, RF_WATCHDOG_AUTOMATIC, RF_WATCHDOG_REQUIRED };

enum { RF_AFTER_CRASH_AUTO, RF_AFTER_CRASH_YES, RF_AFTER_CRASH_NO };

struct rf_config {
	char cluster[RF_NAME_BYTES];
	uint32_t node;
	bool is_node_derived; /* True if the node ID comes from `[cluster] hosts`. */
	/* The entries of `[cluster] hosts`. The host at index i has the node ID i + 1. The name
	 * of an unused ID is "". */
	uint32_t hosts;
	char host[RF_NODES_MAX][RF_HOST_BYTES];

	struct rf_net_config net;

	/*
	 * Path of the file with the cluster's secret keys. The path is never an empty string.
	 */
	char key_file[RF_CONFIG_PATH_BYTES];

	uint32_t areas, volumes;
	struct rf_config_area area[RF_AREAS_MAX];
	struct rf_config_volume volume[RF_CONFIG_VOLUMES_MAX];
	uint32_t extra_devices;
	char extra_device[RF_CONFIG_EXTRA_DEVICES_MAX][RF_CONFIG_PATH_BYTES];

	enum rf_config_watchdog watchdog;
	/* Path of the watchdog device, or "" if the watchdog is off. */
	char watchdog_device[RF_CONFIG_PATH_BYTES];

	/* A configuration reload can change all [hooks] and [health] settings. */
	struct rf_hooks_config hooks;

	struct {
		uint32_t within_ms, crash_window_ms;
		/*
		 * The setting `[restart] after-crash`, as an RF_AFTER_CRASH_* value. It states
		 * whether a service manager restarts the daemon after a crash.
		 */
		uint8_t after_crash;
	} restart;

	uint8_t log_level; /* The log level, an enum rf_log_level value. */
	/* Path of the log file, or "" for standard error. */
	char log_file[RF_CONFIG_PATH_BYTES];

	uint32_t files;
	char file[RF_CONFIG_FILES_MAX][RF_CONFIG_PATH_BYTES];
};

/*
 * Receives one warning, prefixed with file and line, for each setting that is valid but risky.
 */
typedef void (*rf_config_warn_fn)(void *arg, const char *line);

/*
 * Returns the node ID of a host in `[cluster] hosts`, or 0 if the name is unknown or ambiguous.
 * Case is ignored, and a short name matches a fully qualified one.
 */
uint32_t rf_config_find_host(const struct rf_config *config, const char *name);
/* Returns the index of the named volume, or config->volumes if there is no such volume. */
uint32_t rf_config_find_volume(const struct rf_config *config, const char *name);
/* Returns the type of the section, which is "pool" or "volume". */
static inline const char *rf_config_section(const struct rf_config_volume *v)
{
	return v->is_pool ? "pool" : "volume";
}

/* Returns the pool that uses config->area[area], or NULL if that area is for volumes. */
const struct rf_config_volume *rf_config_find_pool(const struct rf_config *config,
						   uint32_t area);
/* Returns the name in the volume record on disk, which is POOL.NODE for a pool. */
const char *rf_config_record_name(const struct rf_config *c, const struct rf_config_volume *v,
				  char name[RF_NAME_BYTES]);
/*
 * The next two functions return the path of device i of a volume, and the name of the
 * device-mapper gate on top of that device. i counts from 0.
 */
const char *rf_config_device(const struct rf_config *c, const struct rf_config_volume *v,
			     uint32_t i);
const char *rf_config_gate(const struct rf_config_volume *v, uint32_t i, char *name,
			   size_t bytes);
/*
 * Returns the first of the volume's fences that has one of the RF_CAP_* bits in `caps`, or
 * NULL.
 */
const struct rf_driver_facts *rf_config_find_fence(const struct rf_config_volume *v,
						   uint32_t caps);
/* Returns true if `path` is in the volume's device list. */
bool rf_config_lists_device(const struct rf_config *c, const struct rf_config_volume *v,
			    const char *path);
/* Returns true if a persistent reservation is the only fence of the volume. */
bool rf_config_has_only_reservation(const struct rf_config_volume *v);
/* Returns the value of a fence setting of the volume, or "" if it is not set. */
const char *rf_config_setting(const struct rf_config_volume *v, const char *setting);
/*
 * Returns true if one of the volume's fences accepts the given setting. Pass the setting
 * without the fence name that precedes it in the configuration file, for example "reads" for
 * `gate-reads`.
 */
bool rf_config_has_fence_setting(const struct rf_config_volume *v, const char *setting);

/*
 * Reads `path`, then the *.conf files in the directory conf.d next to it, sorted by name.
 * Returns 0, or -errno with a message in `err`. The result is -EINVAL for invalid contents,
 * -E2BIG if a limit is exceeded, or the error from reading a file.
 */
int rf_config_load(struct rf_config *config, const char *path, rf_config_warn_fn warn,
		   void *arg, char *err, size_t err_bytes);
/*
 * Parses and validates a configuration from memory, for tests and fuzzers. `name` is the file
 * name for messages.
 */
int rf_config_parse(struct rf_config *config, const char *name, const char *text, size_t len,
		    rf_config_warn_fn warn, void *arg, char *err, size_t err_bytes);
/*
 * A setting whose value differs between the old and the new version of the configuration file.
 * is_reloadable is true if a running daemon can apply the new value.
 */
struct rf_config_key_change {
	bool is_reloadable;
	/* True if the setting changes a device list in a way that needs no failover. */
	bool is_device_change;
	char key[RF_NAME_BYTES + 40]; /* The section and key, for example "[log] level". */
	char from[RF_CONFIG_PATH_BYTES], to[RF_CONFIG_PATH_BYTES];
};
typedef void (*rf_config_change_fn)(void *arg, const struct rf_config_key_change *changed);
void rf_config_diff(const struct rf_config *old_config, const struct rf_config *new_config,
		    rf_config_change_fn change, void *arg);
/*
 * Lists the whole configuration by calling the function `key` once per setting. The function
 * receives a struct rf_config_key_change whose member `to` holds the setting's value. A setting
 * that is not set is reported with its default value, or as "none".
 */
void rf_config_show(const struct rf_config *config, rf_config_change_fn key, void *arg);
/*
 * Compares the configuration with the superblock of an area. Returns 0, or -EINVAL with a
 * message in `err` that gives both values and the remedy.
 */
int rf_config_check_superblock(const struct rf_config *config, uint32_t area,
			       const struct rf_super *super, char *err, size_t err_bytes);

#endif
