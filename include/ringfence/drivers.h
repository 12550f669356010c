/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The fence drivers, and what the daemon, the tool and the fencer must know of them: nobody
 * compares names. A new driver is its files in fence/, which define rf_driver_NAME
 * (fence/fencer/driver.h), and an entry here.
 */
#ifndef RINGFENCE_DRIVERS_H
#define RINGFENCE_DRIVERS_H

#include <stddef.h>
#include <string.h>

#include "fence.h"

/* What the daemon hands to a driver, besides the numbers of area, volume and node. */
#define RF_TAKES_GATE 0x1u   /* the name of the device that it makes */
#define RF_TAKES_DEVICE 0x2u /* where the data lies: it cannot do without */
#define RF_TAKES_DISKS 0x4u  /* those of the area */
#define RF_TAKES_KEYS 0x8u   /* the file of the cluster's keys */
#define RF_TAKES_GRACE 0x10u
#define RF_TAKES_FIRST 0x80u  /* that no other fencer came before it */
#define RF_TAKES_COUNT 0x100u /* how many devices the volume has, if several */
/* Nobody but the leader can write the device: no place for an area. */
#define RF_RESERVES_DEVICE 0x20u
/* The first of its settings has no default. */
#define RF_NEEDS_SETTING 0x40u

/* Each: name, word of `fence =` (ringfence.conf(5)), RF_FENCE_CAN_* and RF_FENCE_AT_* when
 * its device offers all that it can use, what it takes, its own settings. */
/* clang-format off */
#define RF_DRIVERS(DRIVER) \
	DRIVER(none, "expiry", 0, 0) \
	DRIVER(gate, "gate", RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE, \
	       RF_TAKES_GATE | RF_TAKES_DEVICE | RF_TAKES_DISKS, \
	       "reads", "refuse-as", "flight", "module") \
	DRIVER(target, "target", \
	       RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN | RF_FENCE_CAN_EXPECT | RF_FENCE_AT_TARGET, \
	       RF_TAKES_KEYS | RF_TAKES_FIRST | RF_TAKES_COUNT | RF_NEEDS_SETTING, "uri") \
	DRIVER(reservation, "reservation", RF_FENCE_CAN_EVICT | RF_FENCE_AT_RESERVATION, \
	       RF_TAKES_DEVICE | RF_TAKES_GRACE | RF_RESERVES_DEVICE)
/* clang-format on */

#define RF_DRIVER_SETTINGS_MAX 4u

struct rf_driver_facts {
	const char *name, *word;
	__u32 can, takes;
	const char *settings[RF_DRIVER_SETTINGS_MAX + 1]; /* NULL at the end */
};

/* The facts of driver i; NULL behind the last. */
static inline const struct rf_driver_facts *rf_driver_at(size_t i)
{
#define RF_DRIVER_ROW(name, word, can, takes, ...) {#name, word, can, takes, {__VA_ARGS__}},
	static const struct rf_driver_facts rows[] = {RF_DRIVERS(RF_DRIVER_ROW)};
#undef RF_DRIVER_ROW

	return i < sizeof(rows) / sizeof(*rows) ? &rows[i] : NULL;
}

/* By its name, or by its word of `fence =`; NULL: there is none. */
static inline const struct rf_driver_facts *rf_driver_facts(const char *name)
{
	const struct rf_driver_facts *f;

	for (size_t i = 0; (f = rf_driver_at(i)); i++)
		if (!strcmp(f->name, name) || !strcmp(f->word, name))
			return f;
	return NULL;
}

#endif
