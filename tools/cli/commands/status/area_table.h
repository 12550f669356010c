/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints a table whose rows belong to quorum areas. */
#ifndef RF_TOOLS_CLI_COMMANDS_STATUS_AREA_TABLE_H
#define RF_TOOLS_CLI_COMMANDS_STATUS_AREA_TABLE_H

#include "tools/cli/output.h"
#include "tools/common/control_client.h"

/*
 * Works like out_table(). If the host has several areas, a first column names the volumes of
 * each row's area. That area is the row's key `area`, or else its position.
 */
void area_table_print(const struct control_status *s, struct json_object *rows,
		      const struct out_col *cols, size_t count);

#endif
