/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line arguments of a fence driver, which ringfence-fencer(8) lists. */
#ifndef RF_DAEMON_LIB_CONFIG_FENCE_ARGS_H
#define RF_DAEMON_LIB_CONFIG_FENCE_ARGS_H

#include "config.h"

/*
 * Maximum number of command line arguments of a fencer process. It is an upper bound on the
 * fence settings, fence names, devices and quorum disks, plus the fixed arguments.
 */
#define RF_FENCE_ARGS_MAX \
	(RF_DRIVERS(RF_DRIVER_ARGS_MAX) RF_CONFIG_SETTINGS_MAX + RF_DEVICES_MAX + 4)
#define RF_DRIVER_ARGS_MAX(name, word, can, takes, ...) \
	(RF_TAKES_DEVICE & (takes) ? RF_DEVICES_MAX : 0) + RF_DISKS_MAX + 8 +

struct rf_fence_args {
	char text[RF_FENCE_ARGS_MAX][RF_CONFIG_PATH_BYTES + 16];
	char *argv[RF_FENCE_ARGS_MAX + 1]; /* The argument vector, terminated by NULL. */
	unsigned count;
};

/* Appends one formatted argument. */
void rf_fence_args_add(struct rf_fence_args *a, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/*
 * Appends to the command line `a` the arguments that ringfence-fencer needs to operate the
 * fence `f` of a volume. `number` is the volume's index in its quorum area.
 */
void rf_fence_args_add_driver(struct rf_fence_args *a, const struct rf_config *c,
			      const struct rf_config_volume *v, const struct rf_driver_facts *f,
			      const struct rf_super *area, uint32_t number);
/*
 * Appends the arguments that give the reservation fence of a volume its gate: the gate with a
 * deadline if the configuration lists it, and otherwise the maps of the volume's service.
 */
void rf_fence_args_add_gate(struct rf_fence_args *a, const struct rf_config *c,
			    const struct rf_config_volume *v);

#endif
