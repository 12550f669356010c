/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detection of the faults that daemon/lib/status/fault_table.def lists. Status, the log,
 * events, hooks, metrics and the service manager all use these functions, so they always agree.
 */
#ifndef RF_DAEMON_FAULTS_FAULTS_H
#define RF_DAEMON_FAULTS_FAULTS_H

#include <stddef.h>
#include <stdint.h>

#include "daemon/core/core.h"
#include "daemon/lib/status/fault_table.h"

struct daemon;
struct area_state;
struct volume_state;

/* The description of one active fault. */
struct rf_fault_report {
	const char *cause; /* The name of the fault, as a string constant. */
	/*
	 * The device path or server address that has the fault, or "" if there is none. If it
	 * is too long, its beginning is cut off.
	 */
	char device[RF_CTL_DEVICE_BYTES];
	char text[RF_CTL_TROUBLE_BYTES]; /* The message, with the problem and the remedy. */
};

/*
 * Return the maximum delay in milliseconds until a fault is reported. This is the area's
 * suspect timeout or two seconds, whichever is longer, so that short interruptions are not
 * reported.
 */
uint32_t rf_faults_report_delay_ms(const struct area_state *area_state);
/* Return the health flag that is set while a fault is active, or 0. */
uint32_t rf_faults_get_health_flag(enum rf_fault fault);
/* Return this node's health flags in an area: RF_HEALTH_* and RF_CTL_HEALTH_*. */
uint32_t rf_faults_get_health(const struct area_state *area_state);

/* Return the active faults of a volume as a set of RF_FAULT_BIT(). */
uint64_t rf_faults_detect(const struct daemon *daemon, uint32_t volume);
/*
 * These two functions are the steps of rf_faults_detect(). The first returns the faults of a
 * quorum area, and the second adds those of one volume. A loop over many volumes can thus check
 * the area only once.
 */
uint64_t rf_faults_detect_area(const struct area_state *area_state);
uint64_t rf_faults_detect_volume(const struct volume_state *volume, uint64_t area_faults);
/* Describe a fault, which must be active on the volume. */
void rf_faults_describe(struct rf_fault_report *report, const struct daemon *daemon,
			uint32_t volume, enum rf_fault fault);

/* Get the reason why a volume has no leader. */
void rf_faults_get_wait_reason(struct rf_core_wait *wait, const struct daemon *daemon,
			       uint32_t volume);
/*
 * Format the reason why a volume has no leader. The text is empty if there is a leader.
 * `stable_text` omits times that change each second.
 */
void rf_faults_format_wait_reason(char *text, size_t bytes, const struct daemon *daemon,
				  uint32_t volume, bool stable_text);

#endif
