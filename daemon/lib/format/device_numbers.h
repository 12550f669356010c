/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the numbers that two hosts give to the data devices of a volume (rule
 * DEVICE_NUMBERS). Services and programs select a device by its number.
 */
#ifndef RF_DAEMON_LIB_FORMAT_DEVICE_NUMBERS_H
#define RF_DAEMON_LIB_FORMAT_DEVICE_NUMBERS_H

#include "codec.h"

/* Describes why a node must not follow a leader. All fields are 0 if it may. */
struct rf_number_conflict {
	uint32_t node; /* The node that has declared the valid numbers. */
	/* The two numbers of one LUN. Both are 0 if the own `numbering` is outdated. */
	uint32_t own_number, valid_number;
	uint32_t numbering; /* The valid value of the key `numbering`. */
};

/*
 * Returns true if a node with the numbers `own` must not lead after a leader with the numbers
 * `valid`, and sets the two numbers in `conflict`. Appending, dropping or replacing a device is
 * no conflict, because every LUN that both lists contain keeps its number.
 */
[[nodiscard]] bool rf_device_numbers_conflict(const struct rf_device_numbers *own,
					      const struct rf_device_numbers *valid,
					      struct rf_number_conflict *conflict);
/* Returns true if two declarations are equal apart from their epochs. */
[[nodiscard]] bool rf_device_numbers_equal(const struct rf_device_numbers *a,
					   const struct rf_device_numbers *b);

#endif
