/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Distinguishes the quorum areas in a table by their volumes. See area_table.h. */
#include "area_table.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/lib/sys/text.h"
#include "tools/common/tool.h"

#define NAMES_MAX 3u

static void name_row_area(struct json_object *row, const struct control_status *s, size_t area)
{
	char text[(NAMES_MAX + 1) * RF_NAME_BYTES] = "";
	unsigned names = 0;

	for (const struct status_volume *v = s->volume; v < s->volume + s->volumes; v++)
		if (v->area == area && names++ <= NAMES_MAX)
			rf_append(text, sizeof(text), "%s%s", *text ? "," : "",
				  names > NAMES_MAX ? "..." : v->name);
	out_text(row, "area_name", text);
}

void area_table_print(const struct control_status *s, struct json_object *rows,
		      const struct out_col *cols, size_t count)
{
	struct out_col *all = check_alloc(calloc(count + 1, sizeof(*all)));
	const bool has_several = s->areas > 1;
	struct json_object *row;

	all[0] = (struct out_col){.title = "AREA-OF", .key = "area_name"};
	memcpy(all + has_several, cols, count * sizeof(*cols));
	for (size_t i = 0; has_several && (row = json_row_item(rows, NULL, i)); i++)
		name_row_area(row, s,
			      json_object_object_get(row, "area")
				      ? (size_t)json_row_number(row, "area")
				      : i);
	out_table(rows, all, count + has_several);
	free(all);
}
