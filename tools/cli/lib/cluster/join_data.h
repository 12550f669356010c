/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and checks the data that a host needs to join a cluster: the configuration, the keys,
 * and the identities of the devices, quorum areas and initiators. Functions that return int
 * print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_JOIN_DATA_H
#define RF_TOOLS_CLI_LIB_CLUSTER_JOIN_DATA_H

#include "install.h"
#include "tools/cli/lib/disk/disk.h"

struct join_data {
	struct json_object *doc;
	const char *source; /* The host or the file that the data came from, for messages. */
	const char *config_text; /* This string belongs to `doc`. */
	/* The results file of the array test, or NULL. This string belongs to `doc`. */
	const char *array_results;
	struct rf_config config;
	struct rf_keys keys;
	/*
	 * True if the cluster does not list this host yet. `config` then includes it already.
	 */
	bool is_new_host;
};

/* Adds the join data of this host's cluster to `doc`. */
int join_data_export(struct json_object *doc);
/* Fails if `path` exists and is not a join file, so that no other file is overwritten. */
int join_data_check_destination(const char *path);
int join_data_write_file(const char *path);
/*
 * Fills in `data` from data->doc, and checks that the configuration lists this host or can be
 * extended with it.
 */
int join_data_parse(struct join_data *data);
/* Checks that each device path refers to the same LUN as on the host that exported the data. */
int join_data_compare_devices(const struct join_data *data);
/* Checks that the quorum areas in `config` are those of the cluster in `data`. */
int join_data_compare_areas(const struct join_data *data, const struct rf_config *config);

/*
 * Checks that this host cannot delay a write for longer than an area allows. The join data of
 * 0.4.0 permits no comparison.
 */
int join_data_compare_timeouts(const struct join_data *data, uint32_t area,
			       const struct rf_super *super);

/* Returns true if the last host with this ID has left, or is confirmed to be powered off. */
bool cluster_is_slot_spare(const struct disk_set *set, uint32_t node);
/*
 * Returns the first retired node ID that is free, or else the ID after the last entry of
 * `hosts`.
 */
uint32_t cluster_find_spare_node(const struct rf_config *config, const struct disk_set *area);
/* Opens a configured quorum area and checks it against the configuration. */
int cluster_open_area(struct disk_set *set, const struct rf_config *config, uint32_t area);

#endif
