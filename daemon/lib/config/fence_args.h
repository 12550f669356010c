/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a fence driver is told at its start, as ringfence-fencer(8) lists it. */
#ifndef RF_DAEMON_LIB_CONFIG_FENCE_ARGS_H
#define RF_DAEMON_LIB_CONFIG_FENCE_ARGS_H

#include "config.h"

/* Settings, for each fence at most its name, seven facts, devices and quorum disks, and what is
 * said to all of them or by who starts one. */
#define RF_FENCE_ARGS_MAX                                                                      \
	(RF_CONFIG_SETTINGS_MAX + RF_CONFIG_FENCES_MAX * (RF_DEVICES_MAX + RF_DISKS_MAX + 8) + \
	 RF_DEVICES_MAX + 4)

struct rf_fence_args {
	char text[RF_FENCE_ARGS_MAX][RF_CONFIG_PATH_BYTES + 16];
	char *argv[RF_FENCE_ARGS_MAX + 1]; /* NULL at the end */
	unsigned count;
};

/* One word. */
void rf_fence_args_add(struct rf_fence_args *a, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* The parameters of one of the fences of a volume, which has this number in its area. */
void rf_fence_args_add_driver(struct rf_fence_args *a, const struct rf_config *c,
			      const struct rf_config_volume *v, const struct rf_driver_facts *f,
			      const struct rf_super *area, uint32_t number);

#endif
