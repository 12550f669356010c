/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decodes the daemon's status for the commands. Each object keeps all its values by name, from
 * which the JSON is generated. The structures below hold typed copies of the keys that commands
 * use. daemon/lib/status/status_keys.def describes the keys. A null key gives 0 or "".
 */
#ifndef RF_TOOLS_COMMON_STATUS_H
#define RF_TOOLS_COMMON_STATUS_H

#include "daemon/lib/status/findings.h"
#include "daemon/lib/status/status_keys.h"
#include "ringfence/supervision.h"

struct status_object {
	enum rf_status_object
		kind; /* RF_STATUS_OBJECT_COUNT = a kind that this tool does not know. */
	unsigned values;
	struct rf_status_value *value; /* The values that are not null. */
};

struct status_daemon {
	uint32_t pid, loop_delay_max_us;
	long long uptime_ms;
	char release[32];
	uint64_t paused_unix_ns, drained_unix_ns, log_lost;
	bool memory_locked, realtime, threads;
	uint32_t watchdog; /* RF_CTL_WATCHDOG_* */
	char watchdog_text[RF_CTL_TEXT_BYTES], watchdog_last[RF_CTL_TEXT_BYTES];
};

struct status_area {
	char cluster[RF_NAME_BYTES];
	uint8_t cluster_uuid[RF_UUID_BYTES], area_uuid[RF_UUID_BYTES];
	uint64_t incarnation;
	uint32_t node, nodes, volumes, disks, disks_good;
	bool joined;
	uint32_t heartbeat_ms, suspect_ms, lease_ms, grace_ms, hold_ms, isolation_ms;
	uint32_t slot_timeout_ms, inflight_ms, epsilon_ppm;
	uint32_t health; /* RF_HEALTH_* and RF_CTL_HEALTH_* */
	uint32_t write_us, read_us, worst_us;
	int64_t heartbeat_age_ms; /* -1 = unknown. */
	char waiting[RF_CTL_TEXT_BYTES];
};

struct status_volume {
	const struct status_object *object; /* Valid until control_status_free(). */
	char name[RF_NAME_BYTES], group[RF_NAME_BYTES];
	uint32_t area,
		volume; /* The index into control_status.area, and the number in the area. */
	uint64_t epoch, owner_incarnation, since_unix_ns;
	int64_t lease_left_ms;
	uint32_t owner;
	uint32_t role;  /* enum rf_role */
	uint32_t cause; /* RF_CAUSE_* */
	uint32_t can;   /* RF_FENCE_CAN_* */
	bool has_leader, unreadable, is_pool;
	char owner_host[RF_HOST_BYTES], driver[16];
	char weakest[RF_CTL_TEXT_BYTES], waiting[RF_CTL_TEXT_BYTES];
	char trouble_cause[RF_METRIC_LABEL_BYTES], trouble[RF_CTL_TROUBLE_BYTES];
};

/* Describes a service as its leader has reported it. Without such a report, `state` is 0. */
struct status_service {
	const struct status_object *object;
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES], host[RF_HOST_BYTES];
	enum rf_run_state state;
	enum rf_run_problem problem;
	enum rf_wanted wanted;
	uint64_t serial; /* The last request that the state reflects; 0 = none. */
	char detail[RF_SUPERVISE_TEXT_BYTES];
	/* The last failure that the daemon has seen, even if it has ended. Epoch 0 = none. */
	uint64_t failure_epoch;
	uint32_t failure_node;
	char failure[RF_SUPERVISE_TEXT_BYTES];
};

struct status_node {
	const struct status_object *object;
	char host[RF_HOST_BYTES];
	uint64_t incarnation;
	uint32_t area, node;
	uint32_t state;                  /* RF_SLOT_*; 0 = never read, 1 = unreadable. */
	uint32_t health;                 /* RF_HEALTH_* */
	int64_t net_age_ms, disk_age_ms; /* -1 = never. */
	uint32_t rtt_us, priority, hears;
	bool is_silent;
};

/* A cluster key of this host if `node` is 0, and otherwise a node that uses another key. */
struct status_key {
	uint32_t area, node, id;
	char print[24];
	char host[RF_HOST_BYTES], from[RF_CTL_ADDRESS_BYTES], text[RF_CTL_KEY_TEXT_BYTES];
};

/* Describes a process of this host that holds a lock, waits for one, or delays the host. */
struct lock_process {
	char pool[RF_NAME_BYTES], name[RF_LOCK_NAME_BYTES], command[32];
	const char *mode, *state;
	uint32_t pid;
};

/* Holds the status of the daemon. Start with zeros, and free it with control_status_free(). */
struct control_status {
	struct lock_process *lock_process; /* Only lock_processes_add() fills this array. */
	unsigned lock_processes;
	/* The objects in the order of the reply. The fences of a volume follow that volume. */
	unsigned objects;
	struct status_object *object;
	/* Copies of the reply's packets, into which the values point. */
	unsigned packets;
	char **packet;
	bool is_invalid; /* A packet was malformed. */

	struct status_daemon daemon;
	unsigned areas, volumes, nodes, damages, keys;
	struct status_area *area;
	struct status_volume *volume;
	struct status_node *node;
	struct rf_damage *damage;
	struct status_key *key;
	unsigned services;
	struct status_service *service;
	/* `ringfence status` adds one element for each standby of each service. */
	unsigned standbys;
	struct standby_report {
		const char *service, *host;
		int64_t last_run_ms; /* A Unix time; 0 = this host has seen no run. */
	} *standby;
};

/* Adds the entries of a VALUES row to the status. */
void status_add_values(struct control_status *s, const struct rf_ctl_values *row);
/* Fills the typed structures after the last row. Returns false if a row was malformed. */
bool status_decode(struct control_status *s);
/* Returns the value of a key of status_keys.def. If it is null, `number` is 0 and `text` is "".
 */
const struct rf_status_value *status_find_value(const struct status_object *object,
						const char *key);
/* Returns the service with this name, or NULL. */
const struct status_service *control_find_service(const struct control_status *s,
						  const char *name);
void control_status_free(struct control_status *s);

#endif
