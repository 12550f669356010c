/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the table of obstacles. See obstacle.def. */
#include "obstacle.h"
#include "ringfence/format.h"

const struct rf_obstacle_type rf_obstacles[RF_OBSTACLE_COUNT] = {
#define OBSTACLE(id, cause, effect, health, text, remedy) \
	{cause, text, remedy, RF_EFFECT_##effect, health},
#include "obstacle.def"
};

enum rf_obstacle rf_obstacle_from_health(uint32_t health)
{
	/* A missing link also fails the health check, and is the more precise cause. */
	if (health & RF_HEALTH_SERVICE_LINK)
		health &= ~(RF_HEALTH_BARRED | RF_HEALTH_NO_LINK);
	for (enum rf_obstacle o = 0; o < RF_OBSTACLE_COUNT; o++)
		if (health & rf_obstacles[o].health)
			return o;
	return RF_OBSTACLE_NONE;
}
