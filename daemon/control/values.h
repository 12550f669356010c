/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packs named status values into the VALUES rows of a reply (struct rf_ctl_values). */
#ifndef RF_DAEMON_CONTROL_VALUES_H
#define RF_DAEMON_CONTROL_VALUES_H

#include "daemon/lib/status/status_keys.h"
#include "server.h"

struct rf_value_writer {
	rf_control_row_fn row;
	void *client;
	struct rf_ctl_values packet; /* The entries that have not been sent yet. */
};

void rf_values_init(struct rf_value_writer *writer, rf_control_row_fn row, void *client);
/* Begins an object, to which the following values belong. */
void rf_values_begin_object(struct rf_value_writer *writer, enum rf_status_object object);
/* Adds a value, unless it is null. A full packet is sent. */
void rf_values_add(struct rf_value_writer *writer, enum rf_status_type type,
		   struct rf_status_value value);
/* Sends the remaining entries. */
void rf_values_flush(struct rf_value_writer *writer);

#endif
