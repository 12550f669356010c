/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Configuration: text to one struct, or one precise error.
 *
 * ringfence.conf(5) describes the file. The result holds no pointer and is
 * bounded: every list has its limit here. Addresses are numeric; nothing in
 * here asks a name server.
 */
#ifndef RF_DAEMON_LIB_CONFIG_CONFIG_H
#define RF_DAEMON_LIB_CONFIG_CONFIG_H

#include <stdbool.h>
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
#define RF_CONFIG_EXTRA_DEVICES_MAX                               \
	256u /* devices of all volumes, without the first of each \
	      */
#define RF_CONFIG_GATE_BYTES (RF_NAME_BYTES + 12)
#define RF_CONFIG_SETTINGS_MAX 5u
#define RF_CONFIG_FENCES_MAX 4u
#define RF_CONFIG_PORT RF_WIRE_PORT_DEFAULT

struct rf_config_location {
	uint16_t file; /* index into rf_config.file */
	uint32_t line; /* 0 = not given */
};

/* A fence driver's own setting, handed to the fencer as KEY=VALUE (nbd-uri: "uri"). */
struct rf_config_setting {
	char key[24];
	char fence[16]; /* whose it is */
	char value[RF_CONFIG_VALUE_BYTES];
};

struct rf_config_area {
	uint32_t disks;
	char disk[RF_DISKS_MAX][RF_CONFIG_PATH_BYTES];
};

struct rf_config_volume {
	char name[RF_NAME_BYTES];
	char device[RF_CONFIG_PATH_BYTES];         /* the first; "" = none on this host */
	uint32_t devices;                          /* with the first: rf_config_device() */
	uint16_t extra_device[RF_DEVICES_MAX - 1]; /* index into rf_config.extra_device */
	char gate[RF_NAME_BYTES];
	char group[RF_NAME_BYTES]; /* led together with the others of that; "" = none */
	uint32_t area;             /* index into rf_config.area */
	uint32_t priority;         /* 0 = never campaign here; higher first */
	char fence[64];            /* the list as given, "expiry" if none was */
	uint32_t fences;           /* the same, in the order tried: drivers, or "expiry" */
	char fence_name[RF_CONFIG_FENCES_MAX][16];
	uint32_t settings;
	struct rf_config_setting setting[RF_CONFIG_SETTINGS_MAX];
	struct rf_config_location location;
};

enum rf_config_watchdog { RF_WATCHDOG_OFF, RF_WATCHDOG_AUTOMATIC, RF_WATCHDOG_REQUIRED };

/* What the disk decides and a config may only repeat: rf_config_check_superblock(). */
enum rf_config_disk_param {
	RF_DISK_PARAM_HEARTBEAT,
	RF_DISK_PARAM_SUSPECT,
	RF_DISK_PARAM_LEASE,
	RF_DISK_PARAM_GRACE,
	RF_DISK_PARAM_HOLD,
	RF_DISK_PARAM_ISOLATION,
	RF_DISK_PARAM_SLOT_TIMEOUT,
	RF_DISK_PARAM_INFLIGHT,
	RF_DISK_PARAM_EPSILON, /* ppm */
	RF_DISK_PARAM_NODES,
	RF_DISK_PARAM_QUORUM, /* RF_QUORUM_* */
	RF_DISK_PARAM_COUNT
};

enum { RF_AFTER_CRASH_AUTO, RF_AFTER_CRASH_YES, RF_AFTER_CRASH_NO };

struct rf_config {
	char cluster[RF_NAME_BYTES];
	uint32_t node;

	struct rf_net_config net;

	char key_file[RF_CONFIG_PATH_BYTES]; /* always set */
	bool has_truncated_command; /* a line says more than is done: warned of, and no good
				       file */

	uint32_t areas, volumes;
	struct rf_config_area area[RF_AREAS_MAX];
	struct rf_config_volume volume[RF_CONFIG_VOLUMES_MAX];
	uint32_t extra_devices;
	char extra_device[RF_CONFIG_EXTRA_DEVICES_MAX][RF_CONFIG_PATH_BYTES];

	enum rf_config_watchdog watchdog;
	char watchdog_device[RF_CONFIG_PATH_BYTES]; /* "" = off */

	struct rf_hooks_config hooks; /* a running daemon takes over all of it */

	struct {
		uint32_t within_ms, crash_window_ms;
		uint8_t after_crash; /* RF_AFTER_CRASH_* */
	} restart;

	uint8_t log_level;                   /* enum rf_log_level */
	char log_file[RF_CONFIG_PATH_BYTES]; /* "" = stderr */

	struct {
		struct rf_config_location location; /* line 0 = not given */
		uint32_t value;
	} disk_param[RF_DISK_PARAM_COUNT];

	uint32_t files;
	char file[RF_CONFIG_FILES_MAX][RF_CONFIG_PATH_BYTES];
};

/* Called once for each thing that is allowed but unwise: one line, with file:line. */
typedef void (*rf_config_warn_fn)(void *arg, const char *line);

/* The volume of that name by its index; config->volumes: there is none. */
uint32_t rf_config_find_volume(const struct rf_config *config, const char *name);
/* The path of a volume's device, and the name of the gate over it. i counts from 0. */
const char *rf_config_device(const struct rf_config *c, const struct rf_config_volume *v,
			     uint32_t i);
const char *rf_config_gate(const struct rf_config_volume *v, uint32_t i, char *name,
			   size_t bytes);
/* Return the first of the volume's fences that has one of the RF_CAP_* bits `caps`, or NULL. */
const struct rf_driver_facts *rf_config_find_fence(const struct rf_config_volume *v,
						   uint32_t caps);
/* Return the cause and the remedy if the fences of `v` do not protect the same writes, or NULL.
 */
const char *rf_config_unsafe_fence(const struct rf_config_volume *v);
/* The value that a setting of one of its fences was given, or "". */
const char *rf_config_setting(const struct rf_config_volume *v, const char *setting);
/* Is this setting, such as "reads" of the gate, one of its fences'? */
bool rf_config_has_fence_setting(const struct rf_config_volume *v, const char *setting);

/*
 * Reads path, then the *.conf files of the directory conf.d beside it, sorted by
 * name. 0, or -errno and one line in err: -ENOENT, -EACCES, -EINVAL (the file
 * says something wrong; err begins with file:line), -E2BIG (a bound).
 */
int rf_config_load(struct rf_config *config, const char *path, rf_config_warn_fn warn,
		   void *arg, char *err, size_t err_bytes);
/* For tests and fuzzers: one text under the name given; same checks. */
int rf_config_parse(struct rf_config *config, const char *name, const char *text, size_t len,
		    rf_config_warn_fn warn, void *arg, char *err, size_t err_bytes);
/* One key that differs; live: a running daemon can take it over. */
struct rf_config_key_change {
	bool is_reloadable;
	char key[RF_NAME_BYTES + 40]; /* as in the file: "[log] level" */
	char from[RF_CONFIG_PATH_BYTES], to[RF_CONFIG_PATH_BYTES];
};
typedef void (*rf_config_change_fn)(void *arg, const struct rf_config_key_change *changed);
void rf_config_diff(const struct rf_config *old_config, const struct rf_config *new_config,
		    rf_config_change_fn change, void *arg);
/* Every key as it was understood, in `to`: with its default, "none" where there is none. */
void rf_config_show(const struct rf_config *config, rf_config_change_fn key, void *arg);
/*
 * The disk counts. After the superblock of an area was read: 0, or -EINVAL and
 * one line that names file:line, both values and what to do.
 */
int rf_config_check_superblock(const struct rf_config *config, uint32_t area,
			       const struct rf_super *super, char *err, size_t err_bytes);

#endif
