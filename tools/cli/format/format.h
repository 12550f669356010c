/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence format` in three steps: refuse, plan, write. */
#ifndef RF_TOOLS_CLI_FORMAT_FORMAT_H
#define RF_TOOLS_CLI_FORMAT_FORMAT_H

#include "tools/cli/disk/disk.h"

struct format_plan {
	unsigned disks;
	struct disk disk[RF_DISKS_MAX];
	/* Of disk 0; the others differ in disk_index, device_id, area_offset_bytes. */
	struct rf_super super;
	uint64_t offset_bytes[RF_DISKS_MAX];
	uint64_t data_offset_bytes, data_bytes; /* of volume 0 when the area is on it */
	char names[RF_VOLUMES_MAX][RF_NAME_BYTES];
	uint8_t uuids[RF_VOLUMES_MAX][RF_UUID_BYTES];
	uint32_t read_us, write_us; /* worst measured; write 0 = not measured */
	bool is_timing_automatic;   /* nobody named any: they follow from the disks */
	char timing_reason[320];    /* then: which, and why */
	bool in_use[RF_DISKS_MAX];  /* somebody holds it exclusively */
	bool force, dry_run;
};

/* Options that `change` has, too. Exit code; says why. Without ids all nodes vote. */
int format_parse_drift(struct rf_timing *t, const char *text);
int format_parse_voters(struct rf_super *s, const char *ids);
int format_parse_quorum(struct rf_super *s, const char *rule);
int format_generate_uuid(uint8_t uuid[RF_UUID_BYTES]);
/* Stride, sector and size of the area, from its disks and this largest state. */
int format_plan_geometry(struct format_plan *p, uint32_t state_bytes);

/* All reasons not to write on this device, each printed. 0, RF_EXIT_UNSAFE, or
 * what kept it from finding out. in_use is set when an exclusive open failed. */
int format_check_device(const struct disk *d, bool force, bool *in_use);
/* Do nodes write slots of the area that is there? Watches for some heartbeats. */
int format_check_no_live_nodes(const struct disk *d);

/* Where the data of volume 0 lie on a device of so many bytes, beside an area at `offset`
 * (in a volume: place is START or END). */
void format_get_data_range(const struct rf_super *super, uint64_t size_bytes,
			   uint64_t offset_bytes, uint64_t *data_offset_bytes,
			   uint64_t *data_bytes);
/* Geometry, offsets, fit. 0 or an exit code; says why. */
int format_plan_layout(struct format_plan *p);
/* Measures reads, then checks every inequality. 0 or an exit code; says why. */
int format_plan_timing(struct format_plan *p);
/* For who named no timings: what reads, and writes if they were measured, prove. */
void format_choose_default_timing(struct format_plan *p);
/* Good enough, or is it worth measuring again? One hiccup of a busy machine is not the disk. */
bool format_is_latency_acceptable(const struct format_plan *p, uint32_t worst_us);
int format_validate_timing(const struct rf_timing *t, uint32_t worst_us);
/* Print a warning if the kernel may hold a write on one of the disks for longer than
 * `grace_ms`. */
void warn_about_inflight_time(const struct disk *disk, unsigned disks, uint32_t grace_ms);
void format_print_plan(const struct format_plan *p);

/* Writes everything, superblock last, then reads all of it back. */
int format_write_area(struct format_plan *p);

#endif
