/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the entries of a VALUES row, whose format struct rf_ctl_values describes. */
#ifndef RF_DAEMON_LIB_STATUS_ENTRIES_H
#define RF_DAEMON_LIB_STATUS_ENTRIES_H

#include <string.h>

#include "status_keys.h"

enum rf_entry_kind { RF_ENTRY_END, RF_ENTRY_INVALID, RF_ENTRY_OBJECT, RF_ENTRY_VALUE };

/*
 * Reads the entry at offset *at, and advances the offset. `entry->key` is the name of the
 * object or of the value. The length of a value determines which members can hold it. Otherwise
 * `number` is 0, `text` is "" and `uuid` is NULL. The pointers refer to `entries`.
 */
static inline enum rf_entry_kind rf_status_read_entry(const char *entries, size_t bytes,
						      size_t *at, struct rf_status_value *entry)
{
	const char *name_end, *value;
	uint16_t length;

	if (*at == bytes)
		return RF_ENTRY_END;
	name_end = memchr(entries + *at, 0, bytes - *at);
	if (!name_end || (size_t)(entries + bytes - name_end) <= sizeof(length))
		return RF_ENTRY_INVALID;
	memcpy(&length, name_end + 1, sizeof(length));
	value = name_end + 1 + sizeof(length);
	*entry = (struct rf_status_value){.key = entries + *at, .is_known = true, .text = ""};
	*at = (size_t)(value - entries);
	if (length == RF_CTL_BEGINS_OBJECT)
		return RF_ENTRY_OBJECT;
	if (length > bytes - *at)
		return RF_ENTRY_INVALID;
	*at += length;
	if (length == sizeof(entry->number))
		memcpy(&entry->number, value, length);
	if (length && !value[length - 1])
		entry->text = value;
	if (length == RF_UUID_BYTES)
		entry->uuid = (const uint8_t *)value;
	return RF_ENTRY_VALUE;
}

#endif
