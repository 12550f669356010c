/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence leader` prints a volume's leader. `ringfence is-leader` tests whether this host
 * leads it.
 */
#include <stdio.h>

#include "daemon/lib/format/names.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/common/tool.h"

/*
 * Return the exit code of `ringfence leader`. A node cannot determine whether there is a leader
 * if it has not joined the cluster or cannot read the volume's claim records on the quorum
 * disks.
 */
static int leader_exit_code(const struct status_volume *v)
{
	if (v->has_leader)
		return RF_EXIT_YES;
	return v->role == RF_ROLE_JOINING || v->unreadable ? RF_EXIT_CANNOT_TELL : RF_EXIT_NO;
}

static void print_volume_json(const struct control_status *s)
{
	struct json_object *doc = out_doc();

	json_volume(doc, s, s->volume);
	out_print(doc);
}

static void print_owner(uint32_t node, const char *host, uint64_t epoch)
{
	printf("node %u (%s) epoch %llu\n", node, *host ? host : "host unknown",
	       (unsigned long long)epoch);
}

static void print_leader(const char *name, const struct status_volume *v)
{
	if (v->has_leader)
		print_owner(v->owner, v->owner_host, v->epoch);
	else if (leader_exit_code(v) == RF_EXIT_CANNOT_TELL)
		note("%s: Cannot determine the leader because %s.", name,
		     v->role == RF_ROLE_JOINING ? "this node has not joined yet"
						: "a record on the quorum disks is unreadable. "
						  "Run `ringfence verify`");
	else
		puts("no leader");
}

/*
 * Return true if the daemon rejects the request for the status by name. A daemon of release
 * 0.4.0 does so between the installation of this command and its own restart. The OCF agent and
 * the scripts of a service would take that error for the end of the leadership, so they get the
 * role and the epoch from the lease instead.
 */
static bool lacks_named_status(const char *volume)
{
	struct status_volume v;

	return control_get_volume_quiet(volume, &v) == RF_EXIT_BAD_VALUE;
}

static void print_lease_json(const struct rf_ctl_lease *lease)
{
	struct json_object *doc = out_doc();

	out_text(doc, "volume", lease->name);
	out_text(doc, "role", rf_role_name(lease->role));
	out_u64_if(doc, "epoch", lease->epoch || lease->role != RF_ROLE_JOINING, lease->epoch);
	out_print(doc);
}

static int run_leader(int argc, char **argv)
{
	struct rf_ctl_lease lease = {0};
	struct control_status s;
	int rc = lacks_named_status(argv[0]) ? control_get_lease(argv[0], &lease, false) : 0;

	(void)argc;
	if (rc)
		return rc;
	if (lease.has_leader) {
		if (tool.json)
			print_lease_json(&lease);
		else
			print_owner(lease.owner, lease.owner_host, lease.epoch);
		return RF_EXIT_YES;
	}
	rc = control_volume_status(argv[0], &s);
	if (!rc && s.volume->is_pool)
		rc = fail(RF_EXIT_BAD_VALUE,
			  "%s is a pool, which has no leader. Run `ringfence status` to see "
			  "its hosts, or `ringfence locks` to see its locks.",
			  argv[0]);
	if (!rc) {
		if (tool.json)
			print_volume_json(&s);
		else
			print_leader(argv[0], s.volume);
		rc = leader_exit_code(s.volume);
	}
	control_status_free(&s);
	return rc;
}

/*
 * Return true if this node is the active leader and its lease is valid. The role alone is not
 * sufficient, because the gate closes at the lease deadline before the daemon changes the role.
 */
static bool is_leading(uint32_t role, int64_t lease_left_ms)
{
	return role == RF_ROLE_ACTIVE && lease_left_ms > 0;
}

static int print_leadership_json(const char *volume)
{
	struct control_status s;
	int rc = control_volume_status(volume, &s);

	if (rc)
		return rc;
	print_volume_json(&s);
	rc = is_leading(s.volume->role, s.volume->lease_left_ms) ? RF_EXIT_YES : RF_EXIT_NO;
	control_status_free(&s);
	return rc;
}

static int run_is_leader(int argc, char **argv)
{
	struct rf_ctl_lease lease;
	int rc;

	(void)argc;
	rc = control_get_lease(argv[0], &lease, false);
	if (rc)
		return rc;
	if (tool.json && !lacks_named_status(argv[0]))
		return print_leadership_json(argv[0]);
	if (tool.json)
		print_lease_json(&lease);
	return is_leading(lease.role, lease.lease_left_ms) ? RF_EXIT_YES : RF_EXIT_NO;
}

const struct command_handler cmd_leader = {.run = run_leader};

const struct command_handler cmd_is_leader = {.run = run_is_leader};
