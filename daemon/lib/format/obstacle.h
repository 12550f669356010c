/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the reasons why a node cannot take over a volume, which obstacle.def lists. */
#ifndef RF_DAEMON_LIB_FORMAT_OBSTACLE_H
#define RF_DAEMON_LIB_FORMAT_OBSTACLE_H

#include <stdint.h>

enum rf_obstacle {
#define OBSTACLE(id, ...) RF_OBSTACLE_##id,
#include "obstacle.def"
	RF_OBSTACLE_COUNT
};

/* The consequences of an obstacle, from the mildest to the most severe. */
enum rf_obstacle_effect {
	RF_EFFECT_READY,
	RF_EFFECT_LAST_RESORT,  /* The node is chosen only by name, or if none is ready. */
	RF_EFFECT_BLOCKS,       /* No volume is handed over to the node. */
	RF_EFFECT_STOPS_LEADER, /* A leader in this state cannot serve the volume either. */
};

struct rf_obstacle_type {
	const char *cause, *text, *remedy;
	enum rf_obstacle_effect effect;
	uint32_t health;
};

/* The hidden visibility lets the core read the table without a global offset table. */
extern const struct rf_obstacle_type rf_obstacles[RF_OBSTACLE_COUNT]
	__attribute__((visibility("hidden")));

/* Return the obstacle that these RF_HEALTH_* flags show. */
enum rf_obstacle rf_obstacle_from_health(uint32_t health);

#endif
