/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the identities with which the hosts log in to the array. See initiators.h.
 *
 * A SCSI target identifies a registrant by its initiator name and session ID, and two hosts can
 * choose the same session ID. An NVMe target uses only the host ID
 * (drivers/nvme/target/pr.c, nvmet_pr_find_registrant), and grants access by the host NQN.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "daemon/lib/config/host_match.h"
#include "daemon/lib/inflight/transport.h"
#include "daemon/lib/sys/clock.h"
#include "initiators.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/cli/output.h"

#define ASK_ONE_MS 10000u
/* The joining host waits 120 s for the join data, and several members may be down. */
#define ASK_ALL_MS 60000u

static const struct initiator_kind {
	const char *key, *name, *file;
	const char *prefix; /* The text that precedes the value in `file`. */
	const char *generator, *activation;
} initiator_kinds[RF_INITIATOR_KINDS] = {
	[RF_INITIATOR_ISCSI_NAME] = {"iscsi-name", "iSCSI initiator name",
				     "/etc/iscsi/initiatorname.iscsi",
				     "InitiatorName=", "iscsi-iname",
				     "log out of the array, restart iscsid and log in again"},
	[RF_INITIATOR_HOST_NQN] = {"nvme-host-nqn", "NVMe host NQN", "/etc/nvme/hostnqn", "",
				   "nvme gen-hostnqn",
				   "disconnect and reconnect the controllers"},
	[RF_INITIATOR_HOST_ID] = {"nvme-host-id", "NVMe host ID", "/etc/nvme/hostid", "",
				  "uuidgen", "disconnect and reconnect the controllers"},
};

/* iSCSI names and UUIDs are not case-sensitive. */
static bool has_identity(struct json_object *list, const char *kind, const char *value)
{
	struct json_object *row;

	for (size_t i = 0; (row = json_row_item(list, NULL, i)); i++)
		if (!strcmp(json_row_text(row, "kind"), kind) &&
		    !strcasecmp(json_row_text(row, "value"), value))
			return true;
	return false;
}

static void add_identity(struct json_object *list, const char *kind, const char *value)
{
	struct json_object *row;

	if (!*value || has_identity(list, kind, value))
		return;
	row = out_row(list);
	out_text(row, "kind", kind);
	out_text(row, "value", value);
}

/* Adds the value that the next login will use. A session keeps the value of its own login. */
static void add_configured_identity(struct json_object *list, const struct initiator_kind *kind)
{
	char *text = hosts_read_file(kind->file), *rest = text, *line;
	size_t prefix = strlen(kind->prefix);

	while ((line = strsep(&rest, "\n"))) {
		line += strspn(line, " \t");
		line[strcspn(line, " \t\r#")] = 0;
		if (!strncmp(line, kind->prefix, prefix))
			add_identity(list, kind->key, line + prefix);
	}
	free(text);
}

static void add_device_identities(struct json_object *list, const char *path)
{
	struct rf_transport t;

	rf_transport_of(path, &t);
	for (unsigned i = 0; i < t.initiators; i++) {
		const struct initiator_kind *kind = &initiator_kinds[t.initiator[i].kind];

		add_identity(list, kind->key, t.initiator[i].value);
		add_configured_identity(list, kind);
	}
}

static struct json_object *list_own_identities(const struct rf_config *c)
{
	struct json_object *list = check_alloc(json_object_new_array());

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0; i < v->devices; i++)
			add_device_identities(list, rf_config_device(c, v, i));
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t i = 0; i < c->area[a].disks; i++)
			add_device_identities(list, c->area[a].disk[i]);
	return list;
}

int initiators_print(void)
{
	static struct rf_config config;
	struct json_object *doc;
	bool is_configured;
	int rc = install_load_config(&config, &is_configured);

	if (rc)
		return rc;
	if (!is_configured)
		return fail(RF_EXIT_CONFIG,
			    "%s does not exist. Run this command on a member of the cluster.",
			    RF_CONFIG_PATH);
	doc = out_doc();
	json_object_object_add(doc, "initiators", list_own_identities(&config));
	out_print(doc);
	return 0;
}

/* Lists the other hosts that are in `known` or have written their slots. */
static void list_other_members(struct host_list *members, struct json_object *known,
			       const struct rf_config *config, const struct disk_set *area)
{
	struct host_list all;
	struct rf_slot slot;

	hosts_list(config, &all);
	members->count = 0;
	for (const struct host *h = all.host; h < all.host + all.count; h++)
		if (!h->is_local && h->node <= area->area.super.id.nodes &&
		    (json_object_object_get(known, h->name) ||
		     !mailbox_read_slot(area, h->node, &slot) ||
		     rf_host_similarity(h->name, slot.host)))
			members->host[members->count++] = *h;
}

static void ask_unknown_members(struct json_object *known, const struct host_list *members)
{
	const struct host_command command = {
		.argv = HOST_ARGV("ringfence", "join", "--initiators"),
		.timeout_ms = ASK_ONE_MS,
		.captures_errors = true};
	long long until_ms = rf_boot_ms() + ASK_ALL_MS;

	for (const struct host *h = members->host; h < members->host + members->count; h++) {
		struct json_object *reply = NULL, *list;

		if (!json_object_object_get(known, h->name) && rf_boot_ms() < until_ms &&
		    !host_run_json(h, &command, &reply) &&
		    json_object_object_get_ex(reply, "initiators", &list))
			json_object_object_add(known, h->name, json_object_get(list));
		json_object_put(reply);
	}
}

void initiators_export(struct json_object *doc, const struct rf_config *config,
		       const struct disk_set *area)
{
	struct json_object *known = out_object(doc, "initiators"),
			   *own = list_own_identities(config);
	bool is_listed = config->node && config->node <= config->hosts;
	struct host_list members;

	json_object_object_add(
		known, is_listed ? config->host[config->node - 1] : hosts_local()->name, own);
	if (!json_object_array_length(own))
		return;
	list_other_members(&members, known, config, area);
	ask_unknown_members(known, &members);
}

static int refuse_shared_identities(struct json_object *own, const char *host,
				    struct json_object *other)
{
	struct json_object *row;
	int rc = 0;

	for (size_t i = 0; (row = json_row_item(own, NULL, i)); i++) {
		const char *key = json_row_text(row, "kind"),
			   *value = json_row_text(row, "value");
		const struct initiator_kind *kind = initiator_kinds;

		if (!has_identity(other, key, value))
			continue;
		while (strcmp(kind->key, key))
			kind++;
		rc = fail(RF_EXIT_UNSAFE,
			  "%s: This host has the same %s as %s, so the array cannot fence only "
			  "one "
			  "of them. Nothing was changed. Write a new value from `%s` to %s on "
			  "this "
			  "host, and allow it on the array. Then %s, and repeat the command.",
			  value, kind->name, host, kind->generator, kind->file,
			  kind->activation);
	}
	return rc;
}

static int compare_with_members(struct json_object *own, struct json_object *known,
				const struct host_list *members)
{
	int rc = 0;

	for (const struct host *h = members->host; h < members->host + members->count; h++)
		if (json_object_object_get(known, h->name))
			rc = refuse_shared_identities(own, h->name,
						      json_object_object_get(known, h->name))
				     ? RF_EXIT_UNSAFE
				     : rc;
		else
			note("%s: The initiator identities of that host are unknown, so a "
			     "duplicate "
			     "cannot be detected. Check that no two hosts have the same value "
			     "in "
			     "/etc/iscsi/initiatorname.iscsi, /etc/nvme/hostnqn or "
			     "/etc/nvme/hostid.",
			     h->name);
	return rc;
}

int initiators_compare(struct json_object *doc, const struct rf_config *config,
		       const struct disk_set *area, bool may_connect)
{
	struct json_object *own = list_own_identities(config);
	struct json_object *known = json_object_object_get(doc, "initiators");
	struct host_list members = {0};
	int rc;

	if (json_object_array_length(own))
		list_other_members(&members, known, config, area);
	if (may_connect)
		ask_unknown_members(known, &members);
	rc = compare_with_members(own, known, &members);
	json_object_put(own);
	return rc;
}
