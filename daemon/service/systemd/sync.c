/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Brings the guards and the generated units up to date. See sync.h. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/service/text_file.h"
#include "generate.h"
#include "guards.h"
#include "manager.h"
#include "sync.h"

static bool is_systemd_current(const char *stamp)
{
	char path[PATH_MAX], ignored[RF_SERVICE_ERROR_BYTES], *generated;
	bool is_current;

	rf_text_file_read(rf_service_path(path, "/run/systemd/generator/" RF_GENERATED_STAMP),
			  &generated, ignored);
	is_current = !strcmp(generated ?: "", stamp) &&
		     access(rf_service_path(path, RF_GUARDS_CHANGED), F_OK);
	free(generated);
	return is_current;
}

static int update_units(struct rf_manager *m, struct rf_service_list *list, char *error)
{
	char *stamp = rf_generated_stamp(list);
	int rc = 0;

	for (struct rf_service_entry *e = list->entry; e < list->entry + list->count; e++)
		e->is_usable &= !rf_service_awaits_conversion(e->service.name);
	/* A reload can reveal more units behind an umbrella unit, which need guards too. */
	for (int pass = 0; !rc && pass < 2; pass++) {
		rc = rf_guards_update(list, m->bus, error);
		if (is_systemd_current(stamp))
			break;
		rc = rf_manager_reload(m, error) ?: rc;
	}
	free(stamp);
	return rc;
}

int rf_service_sync_units(char error[RF_SERVICE_ERROR_BYTES])
{
	struct rf_service_list list = {0};
	struct rf_manager m;
	int rc = rf_manager_open(&m, error) ?: rf_service_load_all(&list, 0, error) ?: update_units(&m, &list, error);

	rf_service_list_free(&list);
	rf_manager_close(&m);
	return rc;
}
