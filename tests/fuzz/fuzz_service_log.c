/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzzes the service records. A log that passes its check must be readable within its bounds,
 * and must stay valid under changes. A change must not alter the stop of another service.
 */
#include <stdlib.h>

#include "daemon/lib/area/service_log.h"
#include "fuzz.h"

#define SPARE_BYTES (RF_ANNEX_HEAD_BYTES + 1)

static uint32_t find_action(const struct rf_service_log *log, const char *service)
{
	struct rf_service_event stop;

	return rf_service_log_find_stop(log, service, &stop) ? stop.action : RF_ACTION_NONE;
}

static void change_log(struct rf_service_log *log, uint8_t choice)
{
	struct rf_service_event e = {.action = choice % (RF_ACTION_LAST + 1)};
	const uint32_t other = find_action(log, "other");

	memset(e.service, 'a', 1 + choice / 8 * 2);
	memset(e.text, 't', choice % sizeof(e.text));
	if (rf_service_log_add(log, &e))
		return;
	if (rf_service_log_check(log) || find_action(log, "other") != other ||
	    (rf_action_is_stop(e.action) && find_action(log, e.service) != e.action))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rf_service_log log = {malloc(size + 1), (uint32_t)size,
				     (uint32_t)size + SPARE_BYTES};
	struct rf_service_event e;

	memcpy(log.data, data, size);
	if (!rf_service_log_check(&log)) {
		for (uint32_t i = 0; rf_service_log_get_stop(&log, i, &e); i++)
			if (!rf_action_is_stop(e.action))
				abort();
		for (uint32_t at = 0; rf_service_log_next(&log, &at, &e);)
			if (e.node > RF_NODES_MAX || e.action > RF_ACTION_LAST)
				abort();
		log.data = realloc(log.data, log.capacity);
		for (size_t i = 0; i < size && i < 32; i++)
			change_log(&log, data[size - 1 - i]);
	}
	free(log.data);
	return 0;
}
