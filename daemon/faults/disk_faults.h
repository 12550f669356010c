/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects and describes quorum disks that are overwritten, not shared, mounted or full. */
#ifndef RF_DAEMON_FAULTS_DISK_FAULTS_H
#define RF_DAEMON_FAULTS_DISK_FAULTS_H

#include <stddef.h>
#include <stdint.h>

struct area_state;
struct rf_fault_report;
struct volume_state;

/* Return the last `length` bytes of a path, because its end identifies a device best. */
const char *rf_get_path_tail(const char *path, size_t length);
bool rf_has_overwritten_disk(const struct area_state *area_state);
void rf_describe_overwritten_disk(struct rf_fault_report *report,
				  const struct volume_state *volume);
bool rf_has_unshared_peer(const struct area_state *area_state);
void rf_describe_unshared_peer(struct rf_fault_report *report,
			       const struct volume_state *volume);
/* Describe why writes to a disk fail. Return false if the error has no specific cause. */
bool rf_describe_write_error(struct rf_fault_report *report,
			     const struct area_state *area_state, uint32_t disk);

#endif
