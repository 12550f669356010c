/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence nbd-name`, which prints the export name that this node needs to connect
 * to the NBD server. The name is signed with the cluster key (ringfence/key.h). It identifies
 * the quorum area, volume, epoch and daemon instance (incarnation). These values come from the
 * local daemon unless options override them.
 */
#include <stdio.h>
#include <string.h>

#include "tools/cli/output.h"
#include "export_name.h"

static const char *kind_text = "data";

static const struct opt opts[] = {
	{"kind", "KIND",
	 "Select the export type: data (the volume), quorum (the quorum area), stat (server "
	 "status) or shut (ends the epoch on the server); default data",
	 OPT_TEXT, &kind_text, NULL},
	{"epoch", "E",
	 "Create the export name for this epoch instead of the epoch that this node currently "
	 "leads",
	 OPT_U64, &export_options.epoch, &export_options.epoch_given},
	{"incarnation", "HEX",
	 "Use this daemon instance ID (incarnation) instead of the local daemon's", OPT_HEX64,
	 &export_options.incarnation, &export_options.incarnation_given},
	{"node", "N", "Use this node ID instead of the local node ID", OPT_U32,
	 &export_options.node, &export_options.node_given},
	EXPORT_OPTS,
	{0},
};

static int parse_connection_kind(enum rf_conn_kind *kind)
{
	static const struct {
		const char *name;
		enum rf_conn_kind kind;
	} kinds[] = {{"data", RF_CONN_DATA},
		     {"quorum", RF_CONN_QUORUM},
		     {"stat", RF_CONN_STAT},
		     {"shut", RF_CONN_SHUT}};
	size_t i;

	for (i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (!strcmp(kinds[i].name, kind_text)) {
			*kind = kinds[i].kind;
			return 0;
		}
	return fail(RF_EXIT_BAD_VALUE,
		    "--kind %s: Invalid export type. Use data, quorum, stat or shut.",
		    kind_text);
}

static void print_export_name(const struct rf_conn *conn, const char *name)
{
	struct json_object *doc;

	if (!tool.json) {
		puts(name);
		return;
	}
	doc = out_doc();
	out_text(doc, "name", name);
	out_text(doc, "kind", kind_text);
	out_uuid(doc, "area_uuid", conn->area);
	out_int(doc, "volume", conn->volume);
	out_int(doc, "device", export_options.device);
	out_int(doc, "node", conn->node);
	out_u64(doc, "incarnation", conn->incarnation);
	out_format(doc, "incarnation_hex", "%016llx", (unsigned long long)conn->incarnation);
	out_u64(doc, "epoch", conn->epoch);
	out_print(doc);
}

static int run_nbd_name(int argc, char **argv)
{
	char name[RF_CONN_NAME_BYTES];
	struct rf_conn conn = {0};
	int rc = parse_connection_kind(&conn.kind);

	(void)argc;
	if (!rc)
		rc = export_find(argv[0], &conn, name);
	if (!rc)
		print_export_name(&conn, name);
	return rc;
}

const struct command_handler cmd_nbd_name = {.opts = opts, .run = run_nbd_name};
