/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Plans a new cluster for `ringfence init`. Functions that return int print any error and
 * return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CLUSTER_INIT_PLAN_H
#define RF_TOOLS_CLI_COMMANDS_CLUSTER_INIT_PLAN_H

#include "tools/cli/lib/cluster/array_risks.h"
#include "tools/cli/lib/cluster/install.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/lib/cluster/members.h"
#include "tools/cli/lib/format/format.h"

/*
 * This file holds the UUID of the area from before the first write to a quorum disk until the
 * configuration is written. A repeated `init` may overwrite only the area with that UUID.
 */
#define INIT_PENDING_PATH INSTALL_DIRECTORY "/init-pending"

struct init_plan {
	/* The caller fills in the request. `profile` and `fence` are NULL to choose them. */
	const char *cluster, *volume, *profile;
	const struct fence_choice *fence;
	struct accepted_risks accepted;
	uint32_t port;
	uint32_t array_pause_ms; /* The value of --array-pause, or 0. */
	bool is_pool;            /* True if `volume` names a pool. */
	uint32_t nodes;          /* The value of --nodes, or 0. */
	/* The configuration of the cluster to which the volume or pool is added, or NULL. */
	const struct rf_config *existing;
	/* The area of `existing` that gets the volume, or NULL if a new area is formatted. */
	const struct rf_config_area *shared_area;
	struct member_list members; /* This host is the first member. */
	struct lun data;
	/* The devices for the quorum area. Without --quorum-disk, this is the data device. */
	struct lun *quorum;
	unsigned quorum_disks;

	/*
	 * True if an interrupted `init` on this host has begun to write the area
	 * `pending_area`.
	 */
	bool is_resumed;
	uint8_t pending_area[RF_UUID_BYTES];
	char contents[32];       /* The type of the signature on the data device, or "". */
	bool has_unchecked_host; /* A host could not report whether it uses those contents. */
	struct fence_facts facts;
	bool has_multicast;
	bool has_volume_record; /* The shared area already has a volume of this name. */
	struct format_plan format;
	char *config_text;
	struct rf_config config;
};

/* Fills in the facts that determine the lease. */
void init_inspect_storage(const struct init_plan *p, struct timing_site *site);
/* Returns the option that contradicts an existing quorum area, or NULL if none does. */
const char *init_find_area_conflict(const struct init_plan *p, const struct rf_super *super);
/* Tests the devices and completes the plan. It writes no file and no sector. */
int init_make_plan(struct init_plan *p);
/* Checks that the devices are unused, and that formatting would overwrite no data. */
int init_check_devices(struct init_plan *p);
/* Prints the plan, and adds it to the JSON result. */
void init_report_plan(const struct init_plan *p);

#endif
