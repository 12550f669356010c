/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packs named status values into the rows of a reply. See values.h. */
#include <string.h>

#include "daemon/lib/format/assert.h"
#include "values.h"

void rf_values_init(struct rf_value_writer *w, rf_control_row_fn row, void *client)
{
	w->row = row;
	w->client = client;
	w->packet.h.kind = RF_CTL_ROW_VALUES;
	w->packet.length = 0;
}

/* The server closes the connection after a failed row, so the reply cannot appear complete. */
void rf_values_flush(struct rf_value_writer *w)
{
	if (w->packet.length)
		w->row(w->client, &w->packet,
		       offsetof(struct rf_ctl_values, entries) + w->packet.length);
	w->packet.length = 0;
}

/* Adds an entry. `value` is NULL for an entry that begins an object. */
static void add_entry(struct rf_value_writer *w, const char *name, const void *value,
		      size_t value_bytes)
{
	const uint16_t length = value ? (uint16_t)value_bytes : RF_CTL_BEGINS_OBJECT;
	const size_t name_bytes = strlen(name) + 1;
	const size_t bytes = name_bytes + sizeof(length) + value_bytes;
	char *at;

	rf_assert(bytes <= RF_CTL_VALUES_BYTES);
	if (w->packet.length + bytes > RF_CTL_VALUES_BYTES)
		rf_values_flush(w);
	at = w->packet.entries + w->packet.length;
	memcpy(at, name, name_bytes);
	memcpy(at + name_bytes, &length, sizeof(length));
	if (value)
		memcpy(at + name_bytes + sizeof(length), value, value_bytes);
	w->packet.length += (uint32_t)bytes;
}

void rf_values_begin_object(struct rf_value_writer *w, enum rf_status_object object)
{
	add_entry(w, rf_status_object_name(object), NULL, 0);
}

void rf_values_add(struct rf_value_writer *w, enum rf_status_type type,
		   struct rf_status_value v)
{
	if (!v.is_known)
		return;
	if (type == RF_STATUS_TYPE_TEXT)
		add_entry(w, v.key, v.text, strlen(v.text) + 1);
	else if (type == RF_STATUS_TYPE_UUID)
		add_entry(w, v.key, v.uuid, RF_UUID_BYTES);
	else
		add_entry(w, v.key, &v.number, sizeof(v.number));
}
