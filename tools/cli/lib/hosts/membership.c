/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads this host's membership from the quorum disks. See membership.h. */
#include "daemon/lib/config/host_match.h"
#include "daemon/lib/config/last_valid.h"
#include "membership.h"
#include "tools/cli/lib/fence/mailbox.h"

static bool has_other_member(const struct rf_config *config, const struct disk_set *area)
{
	struct rf_slot slot;

	for (uint32_t node = 1; node <= area->area.super.id.nodes; node++)
		if (node != config->node &&
		    (!mailbox_read_slot(area, node, &slot) || slot.incarnation))
			return true;
	return false;
}

const char *membership_find_denial(const struct rf_config *config, const struct disk_set *area)
{
	struct mailbox_state mailbox;
	struct rf_slot slot;

	if (config->node > area->area.super.id.nodes)
		return "its node ID no longer exists";
	if (!mailbox_read_slot(area, config->node, &slot))
		return "its slot on the quorum disks is unreadable";
	/* A host that has just formatted the area is a member before its daemon starts. */
	if (!slot.incarnation)
		return slot.generation                  ? "it was retired"
		       : has_other_member(config, area) ? "it has never joined"
							: NULL;
	if (config->is_node_derived && !rf_host_similarity(slot.host, hosts_local()->name))
		return "another host has its node ID";
	mailbox_read(area, config->node, &mailbox);
	for (const struct rf_mailbox *m = mailbox.stop; m < mailbox.stop + mailbox.stops; m++)
		if (m->confirmed_off && m->incarnation == slot.incarnation &&
		    slot.order_seq < m->seq)
			return "it was retired or declared powered off";
	return NULL;
}

/* An operation would ignore the administrator's edits, or fail halfway to apply its own. */
static int check_no_config_mistake(const char *path)
{
	static struct rf_config config;
	char err[RF_CONFIG_CAUSE_BYTES];

	if (rf_config_load_in_force(&config, path, NULL, NULL, err, sizeof(err)) || !*err)
		return 0;
	return fail(RF_EXIT_CONFIG,
		    "%s\nNothing was changed. Correct the configuration, and run the command "
		    "again.",
		    err);
}

int membership_begin_operation(const struct rf_config *config)
{
	const char *denial;
	struct disk_set area;
	int rc = check_no_config_mistake(config->file[0]) ?: operation_lock();

	/* Without the key `hosts`, the user names each host. */
	if (rc || !config->hosts)
		return rc;
	rc = disk_set_open_configured(&area, config->area);
	if (rc)
		return fail(
			rc,
			"Cannot verify that this host is a member of cluster '%s'. Nothing was "
			"changed. Run the command on a host that reaches the quorum disks.",
			config->cluster);
	denial = membership_find_denial(config, &area);
	disk_set_close(&area);
	if (config->is_node_derived)
		context_set_remote(CONTEXT_CALLER, config->host[config->node - 1]);
	if (denial)
		return fail(RF_EXIT_UNSAFE,
			    "This host is not a member of cluster '%s', because %s. Nothing "
			    "was changed. Run the command on a member. To clean up this host, "
			    "run `ringfence remove %s --local`.",
			    config->cluster, denial, config->cluster);
	return 0;
}
