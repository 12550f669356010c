/* SPDX-License-Identifier: GPL-2.0-or-later */
/* KEY=VALUE parameters of drivers, by table. */
#ifndef RF_FENCE_FENCER_PARAMS_H
#define RF_FENCE_FENCER_PARAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

/* The kind is by where the value goes; nowhere: it is accepted and left alone. */
struct rf_param {
	const char *key; /* NULL ends a table */
	bool required;
	const char **text; /* not empty */
	const char **path; /* absolute */
	uint8_t *uuid;     /* RF_UUID_BYTES, from twice as many hexadecimal digits */
	uint32_t *number, min, max;
	bool (*parse)(void *ctx, const char *value); /* what else there is */
	bool given;                                  /* filled in */
};

/* What every driver is told: the volume, its area, and this node. */
#define RF_PARAMS_VOLUME_ID(area, volume, node)                                 \
	{.key = "area", .uuid = (area), .required = true},                      \
		{.key = "volume",                                               \
		 .number = (volume),                                            \
		 .max = RF_VOLUMES_MAX - 1,                                     \
		 .required = true},                                             \
	{                                                                       \
		.key = "node", .number = (node), .min = 1, .max = RF_NODES_MAX, \
		.required = true                                                \
	}

/* params: NULL at the end; texts and paths point into it. 0, or -EINVAL and a line that
 * names the bad parameter, or all that are needed. */
int rf_params_parse(const char *driver, struct rf_param *table, void *ctx, char *const *params,
		    char *err, size_t err_bytes);

#endif
