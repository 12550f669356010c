/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence devices` prints the device paths that applications must use, so that their I/O to
 * a volume passes through its fence.
 */
#include <stdio.h>

#include "daemon/lib/format/fence_caps.h"
#include "tools/common/control_client.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

static const char *device_fence_name(uint32_t at)
{
	if (at & RF_CTL_DEVICE_MISSING)
		return "missing";
	return rf_fence_kind_name(rf_fence_kind_from_can(at));
}

static void on_device_row(void *list, const union rf_ctl_packet *p)
{
	struct json_object *row;

	if (p->h.kind != RF_CTL_ROW_DEVICE)
		return;
	if (!list) {
		printf("%s %s\n", device_fence_name(p->device.at), p->device.path);
		return;
	}
	row = out_row(list);
	out_text(row, "fence", device_fence_name(p->device.at));
	out_text(row, "path", p->device.path);
}

static int run_devices(int argc, char **argv)
{
	struct json_object *doc;
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_DEVICES, argv[0]);

	(void)argc;
	if (rc || !tool.json)
		return rc ? rc : control_query(&request, on_device_row, NULL);
	doc = out_doc();
	rc = control_query(&request, on_device_row, out_array(doc, "devices"));
	if (rc)
		json_object_put(doc);
	else
		out_print(doc);
	return rc;
}

const struct command_handler cmd_devices = {.run = run_devices};
