/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks setups in which a fence cannot guarantee that stale writes are rejected. See
 * unsafe_fence.h.
 */
#include <stdio.h>

#include "daemon.h"
#include "unsafe_fence.h"

bool rf_unsafe_set(struct volume_state *m, enum rf_unsafe_source source, const char *text)
{
	bool was_set = m->unsafe[source][0];

	snprintf(m->unsafe[source], sizeof(m->unsafe[source]), "%s", text);
	return was_set != (*text != 0);
}

const char *rf_unsafe_text(const struct volume_state *m)
{
	for (unsigned i = 0; i < RF_UNSAFE_SOURCES; i++)
		if (m->unsafe[i][0])
			return m->unsafe[i];
	return NULL;
}

bool rf_unsafe_is_refused(const struct volume_state *m)
{
	const char *text = rf_unsafe_text(m);

	return text && text != m->unsafe[RF_UNSAFE_MISMATCH] &&
	       text != m->unsafe[RF_UNSAFE_ARRAY];
}
