/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where each key of a configuration was given. */
#include "parse.h"

struct rf_config_where *rf_parse_given(struct parse *p, const struct rf_config_volume *v,
				       size_t i)
{
	size_t first = 0;

	if (rf_parse_keys[i].section != IN_VOLUME)
		return &p->given[i];
	while (rf_parse_keys[first].section != IN_VOLUME)
		first++;
	return &p->volume_given[v - p->c->volume][i - first];
}
