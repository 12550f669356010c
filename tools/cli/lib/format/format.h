/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the three steps of `ringfence format`: check the devices, plan the area, and write
 * it. `ringfence change` shares the first two. Functions that return int print any error and
 * return an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_FORMAT_FORMAT_H
#define RF_TOOLS_CLI_LIB_FORMAT_FORMAT_H

#include "derive.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/common/tool.h"

/* A volume that follows an area begins at a multiple of this size. */
#define DATA_ALIGN_BYTES (1ull << 20)
#define FORMAT_HISTORY_DEFAULT 64u
/* A pool gets spare node IDs, because `ringfence change` cannot add any later. */
#define FORMAT_POOL_NODES_DEFAULT 16u
/* The host lease of node N is named POOL.N, which must fit into a volume name. */
#define FORMAT_POOL_NAME_MAX (RF_NAME_BYTES - sizeof(".128"))
/*
 * The default for --state-bytes. It is chosen so that the application's state, the record
 * header and the list of work items together fill exactly two 4096-byte blocks.
 */
#define FORMAT_STATE_DEFAULT 5088u

/* Holds the risks that the user has accepted. Each has its own option. */
struct format_overrides {
	bool data; /* Existing data may be overwritten. */
	bool busy; /* The device may be in use on this host. */
};
#define FORMAT_OPT_IGNORE_BUSY(flag)                                \
	.name = "ignore-busy", .kind = OPT_FLAG, .target = &(flag), \
	.help = "Write to a device that is mounted or otherwise in use on this host"

/* True if the nodes reach the new quorum disks only through this host, which serves them. */
extern bool format_is_storage_host;
#define FORMAT_OPT_STORAGE_HOST                                                      \
	.name = "storage-host", .kind = OPT_FLAG, .target = &format_is_storage_host, \
	.help = "Accept a mirrored, cached or thin device, because only this host opens it"

/* Describes the area to create. The members correspond to the options of `ringfence format`. */
struct format_request {
	const char *cluster, *pool, *volumes, *reserve, *profile, *quorum, *epsilon, *voters;
	struct opt_list names;
	struct rf_timing timing;
	bool given[RF_DRIFT]; /* Each entry is true if an option set that timing value. */
	uint32_t nodes, history, state_bytes;
	bool dry_run, force, ignores_busy;
	/*
	 * The facts from which to derive the timings if no profile or timing is given. With
	 * NULL, the timings are derived only if a quorum disk is on a SAN.
	 */
	const struct timing_site *site;
};
#define FORMAT_REQUEST_DEFAULTS \
	{.history = FORMAT_HISTORY_DEFAULT, .state_bytes = FORMAT_STATE_DEFAULT}

struct format_plan {
	unsigned disks;
	struct disk disk[RF_DISKS_MAX];
	/*
	 * The superblock for disk 0. The other disks differ only in disk_index, device_id and
	 * area_offset_bytes.
	 */
	struct rf_super super;
	uint64_t offset_bytes[RF_DISKS_MAX];
	/*
	 * The offset and size of the data of volume 0, if that volume is on the same device as
	 * the quorum area.
	 */
	uint64_t data_offset_bytes, data_bytes;
	const char *pool; /* The name of the pool, or NULL if the area holds volumes. */
	char names[RF_VOLUMES_MAX][RF_NAME_BYTES];
	uint8_t uuids[RF_VOLUMES_MAX][RF_UUID_BYTES];
	/*
	 * The highest measured read and write latencies. write_us is 0 until writes have been
	 * measured.
	 */
	uint32_t read_us, write_us;
	/* True if the timings are chosen from the measured latency of the disks. */
	bool is_timing_automatic;
	/*
	 * True if the timings are those of `derived`, which follow from the settings of a SAN.
	 */
	bool is_timing_derived;
	struct derived_timing derived;
	/*
	 * A message for the user that names the automatically chosen timing profile and gives
	 * the reason.
	 */
	char timing_reason[400];
	/* True for each disk that is mounted or that another program has opened exclusively. */
	bool in_use[RF_DISKS_MAX];
	struct format_overrides overrides;
};

/*
 * Checks that the devices may be overwritten, and plans the area. It writes nothing. Call
 * format_close() afterwards, also after an error.
 */
int format_prepare(struct format_plan *p, const struct format_request *r,
		   const char *const *paths, unsigned count);
/* Writes and verifies the planned area, without asking for confirmation. */
int format_execute(struct format_plan *p);
void format_close(struct format_plan *p);

/* Replaces automatic timings with derived ones. See format_request.site. */
void format_derive_timing(struct format_plan *p, const struct timing_site *site);

/*
 * These functions parse --drift, --voters and --quorum. If `ids` is NULL, all nodes are voters.
 */
int format_parse_drift(struct rf_timing *t, const char *text);
int format_parse_voters(struct rf_super *s, const char *ids);
int format_parse_quorum(struct rf_super *s, const char *rule);
/* Generates a random UUID and marks it as version 4, so that other tools recognize it. */
int format_generate_uuid(uint8_t uuid[RF_UUID_BYTES]);
/*
 * Computes the stride (the distance between records), the sector size and the total size of the
 * quorum area from its disks and from the maximum size of a committed state.
 */
int format_plan_geometry(struct format_plan *p, uint32_t state_bytes);

/*
 * Checks whether a device may be overwritten, and prints every reason against it. Returns 0,
 * RF_EXIT_UNSAFE, or the exit code of an error that prevented the check. Sets *in_use if the
 * device cannot be opened exclusively.
 */
int format_check_device(const struct disk *d, struct format_overrides overrides, bool *in_use);
/* Fails if the planned area would overwrite data on disk `i`, unless that is allowed. */
int format_check_blank(const struct format_plan *p, unsigned i, uint8_t place);
/*
 * Watches the node slots of an existing quorum area on `d` for four heartbeat intervals. Fails
 * if a slot changes, because its node is then running.
 */
int format_check_no_live_nodes(const struct disk *d);

/*
 * Computes the byte range that volume 0 uses for data when it shares a device with the quorum
 * area. The device has `size_bytes`, and the area starts at `offset_bytes`. The outputs are
 * left unchanged if the area was formatted to use the whole device.
 */
void format_get_data_range(const struct rf_super *super, uint64_t size_bytes,
			   uint64_t offset_bytes, uint64_t *data_offset_bytes,
			   uint64_t *data_bytes);
/*
 * Computes the geometry of the area and its offset on each disk. Fails if a disk is too small.
 */
int format_plan_layout(struct format_plan *p);
/*
 * Measures the read latency of the quorum disks, then checks that the lease and the other
 * timings are consistent with each other and with that latency.
 */
int format_plan_timing(struct format_plan *p);
/*
 * Chooses the cluster's timings (heartbeat, lease and so on) from the disk latencies measured
 * so far. Does nothing if the user specified a timing on the command line.
 */
void format_choose_default_timing(struct format_plan *p);
/*
 * Returns true if the measured disk latency `worst_us` is low enough for the planned timings.
 * If it is not, callers measure again, because a single delay on a busy host does not mean that
 * the disk is slow.
 */
bool format_is_latency_acceptable(const struct format_plan *p, uint32_t worst_us);
int format_validate_timing(const struct rf_timing *t, uint32_t worst_us);
/*
 * Print a warning if the kernel may delay a write to one of the disks, for example by retrying
 * or queueing it, for longer than `grace_ms`. Print nothing if the configuration fences all
 * of its volumes at the storage.
 */
void warn_about_inflight_time(const struct disk *disk, unsigned disks, uint32_t grace_ms);
void format_print_plan(const struct format_plan *p);

/* Writes the area with the superblocks last, then reads it back and compares it. */
int format_write_area(struct format_plan *p);

#endif
