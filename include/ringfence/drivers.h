/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Lists the fence drivers and their properties, so that the daemon, the tool and the fencer
 * never compare driver names. To add a driver, define rf_driver_NAME in fence/ (see
 * fence/fencer/driver.h) and add an entry to RF_DRIVERS.
 */
#ifndef RINGFENCE_DRIVERS_H
#define RINGFENCE_DRIVERS_H

#include <stddef.h>
#include <string.h>

#include "fence.h"

/*
 * The RF_TAKES_* flags select the arguments that the daemon passes to a driver, in addition to
 * the area, volume and node.
 */
/* The daemon passes the fence driver the name for the block device that the driver creates. */
#define RF_TAKES_GATE 0x1u
#define RF_TAKES_DEVICE 0x2u /* The driver requires the path of the data device. */
/* The daemon passes the paths of the quorum disks to the fence driver as arguments. */
#define RF_TAKES_DISKS 0x4u
#define RF_TAKES_KEYS 0x8u /* The driver takes the path of the cluster key file. */
#define RF_TAKES_GRACE 0x10u
/*
 * The daemon passes the argument `first=1` to the fence driver when it starts the volume's
 * fencer process for the first time, but not when it restarts that process.
 */
#define RF_TAKES_FIRST 0x80u
/*
 * If a volume has several data devices, the daemon passes their number to the fence driver in
 * the argument `devices=`.
 */
#define RF_TAKES_COUNT 0x100u
/*
 * The driver reserves the whole data device for the leader. The device cannot also hold a
 * quorum area, because all nodes must write to that area.
 */
#define RF_RESERVES_DEVICE 0x20u
/*
 * The configuration file must set the first of the driver's own settings in RF_DRIVERS, such as
 * `uri`, because that setting has no default.
 */
#define RF_NEEDS_SETTING 0x40u

/*
 * Each entry holds the driver's name, its value for `fence =` in ringfence.conf(5), its
 * RF_FENCE_CAN_* and RF_FENCE_AT_* flags on a fully capable device, its RF_TAKES_* flags, and
 * the names of its own settings.
 */
/* clang-format off */
#define RF_DRIVERS(DRIVER) \
	DRIVER(none, "expiry", 0, 0) \
	DRIVER(gate, "gate", RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE, \
	       RF_TAKES_GATE | RF_TAKES_DEVICE | RF_TAKES_DISKS, \
	       "reads", "refuse-as", "flight", "module") \
	DRIVER(target, "target", \
	       RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN | RF_FENCE_CAN_EXPECT | RF_FENCE_AT_TARGET, \
	       RF_TAKES_KEYS | RF_TAKES_FIRST | RF_TAKES_COUNT | RF_NEEDS_SETTING, "uri") \
	DRIVER(reservation, "reservation", \
	       RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM | RF_FENCE_AT_RESERVATION, \
	       RF_TAKES_DEVICE | RF_TAKES_GRACE | RF_RESERVES_DEVICE, "drain")
/* clang-format on */

#define RF_DRIVER_SETTINGS_MAX 4u

struct rf_driver_facts {
	const char *name, *word;
	__u32 can, takes;
	/* Names of the driver's settings, terminated by NULL. */
	const char *settings[RF_DRIVER_SETTINGS_MAX + 1];
};

/*
 * Returns the properties of the driver with index `i`, or NULL if `i` is past the last driver.
 */
static inline const struct rf_driver_facts *rf_driver_at(size_t i)
{
#define RF_DRIVER_ROW(name, word, can, takes, ...) {#name, word, can, takes, {__VA_ARGS__}},
	static const struct rf_driver_facts rows[] = {RF_DRIVERS(RF_DRIVER_ROW)};
#undef RF_DRIVER_ROW

	return i < sizeof(rows) / sizeof(*rows) ? &rows[i] : NULL;
}

/*
 * Looks up a driver by its name or by its value for `fence =`. Returns NULL if no driver
 * matches.
 */
static inline const struct rf_driver_facts *rf_driver_facts(const char *name)
{
	const struct rf_driver_facts *f;

	for (size_t i = 0; (f = rf_driver_at(i)); i++)
		if (!strcmp(f->name, name) || !strcmp(f->word, name))
			return f;
	return NULL;
}

#endif
