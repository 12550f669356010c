/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses the KEY=VALUE parameters of a fence driver according to a table. */
#ifndef RF_FENCE_FENCER_PARAMS_H
#define RF_FENCE_FENCER_PARAMS_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

/*
 * Describes one driver parameter. Set one of the destination pointers below, which also selects
 * the type of the value. A parameter without a destination is accepted and ignored.
 */
struct rf_param {
	const char *key; /* A NULL key ends the table. */
	bool required;
	/*
	 * For a string parameter, the parser stores the value in `*text`. An empty value is
	 * invalid.
	 */
	const char **text;
	/*
	 * For a path parameter, the parser stores the value in `*path`. A relative path is
	 * invalid.
	 */
	const char **path;
	/* `uuid` receives RF_UUID_BYTES bytes, given as hexadecimal digits. */
	uint8_t *uuid;
	uint32_t *number, min, max;
	/*
	 * This callback parses a parameter value that is not a string, path, UUID or number. It
	 * returns false if the value is invalid.
	 */
	bool (*parse)(void *ctx, const char *value);
	/* The parser sets `given` to true if the parameter is on the command line. */
	bool given;
};

/*
 * Expands to the entries of a struct rf_param array for the required driver parameters area=,
 * volume= and node=.
 */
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

/*
 * Parse the NULL-terminated list `params`. Stored strings point into that list. Returns 0, or
 * -EINVAL with a message that names the invalid parameter or the required parameters.
 */
int rf_params_parse(const char *driver, struct rf_param *table, void *ctx, char *const *params,
		    char *err, size_t err_bytes);

#endif
