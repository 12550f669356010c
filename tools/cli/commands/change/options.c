/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Applies the options of `ringfence change` to the superblock and volumes of the new area.
 * Settings without an option keep their values. Each volume keeps its number, because gates,
 * NBD servers and export names identify a volume by number.
 */
#include "change.h"
#include "daemon/lib/area/volume_table.h"
#include "daemon/lib/format/lock_record.h"
#include "tools/cli/timing_text.h"

#include <stdio.h>
#include <string.h>

static struct rf_volume_desc *find_planned_volume(struct change *c, const char *name)
{
	for (struct rf_volume_desc *v = c->new_volumes;
	     *name && v < c->new_volumes + c->plan.super.volumes; v++)
		if (rf_volume_has_name(v, name))
			return v;
	return NULL;
}

static int fail_no_such_volume(const char *name)
{
	return fail(RF_EXIT_NO_SUCH, "The quorum area has no volume named '%s'.", name);
}

static int check_volume_name_free(struct change *c, const char *name,
				  const struct rf_volume_desc *owner)
{
	const struct rf_volume_desc *v = find_planned_volume(c, name);

	if (!is_valid_name(name))
		return fail_invalid_name("volume name", name);
	if (v && v != owner)
		return fail(
			RF_EXIT_BAD_VALUE,
			"The name '%s' is already in use. It is the name of volume '%s', or an "
			"alias that the volume kept when it was renamed. Choose another name.",
			name, v->name);
	return 0;
}

static int add_planned_volume(struct change *c, const char *name)
{
	struct rf_volume_desc *v;
	int rc = check_volume_name_free(c, name, NULL);

	if (rc)
		return rc;
	if (c->plan.super.volumes == RF_VOLUMES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "A quorum area can have at most %u volumes, including removed "
			    "volumes. Format another area for more volumes.",
			    RF_VOLUMES_MAX);
	v = &c->new_volumes[c->plan.super.volumes++];
	v->seq = 1;
	snprintf(v->name, sizeof(v->name), "%s", name);
	return format_generate_uuid(v->uuid);
}

/*
 * Marks a volume as removed by appending "(removed:N)" to its name. Such a name is invalid in a
 * configuration file, so no node can use the volume.
 */
static int remove_planned_volume(struct change *c, const char *name)
{
	struct rf_volume_desc *v = find_planned_volume(c, name);

	if (!v || !is_valid_name(name))
		return fail_no_such_volume(name);
	snprintf(v->name, sizeof(v->name), "%.40s(removed:%u)", name,
		 (unsigned)(v - c->new_volumes));
	v->former_name[0] = 0;
	return 0;
}

static int rename_planned_volume(struct change *c, const char *pair)
{
	const char *name = strchr(pair, '=');
	char old[RF_NAME_BYTES + 1];
	struct rf_volume_desc *v;
	int rc;

	if (!name)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --volume-rename '%s': expected OLD=NEW.", pair);
	snprintf(old, sizeof(old), "%.*s", (int)(name - pair), pair);
	v = find_planned_volume(c, old);
	if (!v)
		return fail_no_such_volume(old);
	rc = check_volume_name_free(c, ++name, v);
	if (rc || !strcmp(v->name, name))
		return rc;
	memcpy(v->former_name, v->name, sizeof(v->name));
	snprintf(v->name, sizeof(v->name), "%s", name);
	return 0;
}

static int grow_planned_volume(struct change *c, const char *name)
{
	struct rf_volume_desc *v = find_planned_volume(c, name);

	if (!v)
		return fail_no_such_volume(name);
	if (v->data_bytes && !v->data_offset_bytes &&
	    (!c->request->overwrites || !change_old_super(c)->changes))
		return fail(
			RF_EXIT_UNSAFE,
			"Volume '%s' cannot grow, because it would overwrite the quorum area "
			"at the end of its device. To grow the volume:\n  1. Move the quorum "
			"area to other disks with `ringfence change --disks`.\n  2. Update the "
			"`area` setting in every configuration file.\n  3. Erase the old "
			"quorum area with `ringfence wipe` on the volume's device.\n  4. "
			"Repeat `ringfence change --volume-grow` with --overwrite.",
			name);
	v->data_bytes = 0;
	return 0;
}

static int apply_volume_option(struct change *c, const struct opt_list *list,
			       int (*apply)(struct change *, const char *))
{
	int rc = 0;

	for (unsigned i = 0; i < list->count && !rc; i++)
		rc = apply(c, list->item[i]);
	return rc;
}

static int apply_volume_changes(struct change *c)
{
	int rc;

	for (uint32_t v = 0; v < change_old_super(c)->volumes; v++) {
		if (!rf_volume_table_get(&c->redirect.old_area, v, &c->old_volumes[v]))
			return fail(RF_EXIT_BAD_DATA,
				    "The descriptor of volume %u is unreadable, so the change "
				    "cannot start. Run `ringfence verify` for details.",
				    v);
		c->new_volumes[v] = c->old_volumes[v];
	}
	/*
	 * Process added volumes first, so that a new volume cannot take the name of a volume
	 * that the same command removes or renames. Running nodes look up volumes by name and
	 * would mistake the new volume for the old one.
	 */
	rc = apply_volume_option(c, &c->request->add, add_planned_volume);
	rc = rc ? rc : apply_volume_option(c, &c->request->rename, rename_planned_volume);
	rc = rc ? rc : apply_volume_option(c, &c->request->grow, grow_planned_volume);
	rc = rc ? rc : apply_volume_option(c, &c->request->remove, remove_planned_volume);
	c->plan.super.data_offset_bytes = c->new_volumes[0].data_offset_bytes;
	c->plan.super.data_bytes = c->new_volumes[0].data_bytes;
	return rc;
}

/*
 * Applies the --nodes and --voters options to the new superblock. Without --voters, a cluster
 * in which every node votes keeps that property, so added nodes become voters.
 */
static int apply_node_changes(struct rf_super *s, const struct change_request *request)
{
	bool all = rf_bitmap_count(s->voters, s->id.nodes) == s->id.nodes;

	if (request->has_nodes && (!request->nodes || request->nodes > RF_NODES_MAX))
		return fail(RF_EXIT_BAD_VALUE, "Invalid --nodes %u: expected 1 to %u.",
			    request->nodes, RF_NODES_MAX);
	if (request->has_nodes)
		s->id.nodes = request->nodes;
	if (request->retire && request->retire->is_replaced &&
	    request->retire->node > s->id.nodes)
		s->id.nodes = request->retire->node;
	for (uint32_t bit = all || request->voters ? 0 : s->id.nodes; bit < RF_NODES_MAX; bit++)
		rf_bit_set(s->voters, bit, false);
	if (all || request->voters)
		return format_parse_voters(s, request->voters);
	return rf_bitmap_count(s->voters, s->id.nodes)
		       ? 0
		       : fail(RF_EXIT_BAD_VALUE, "The change would remove all voters. Choose "
						 "new voters with --voters.");
}

static int apply_timing_changes(struct rf_timing *t, const struct change_request *request)
{
	int rc;

	if (request->profile && !rf_timing_profile(request->profile, t))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --profile '%s': expected " RF_PROFILE_NAMES ".",
			    request->profile);
#define X(value, member, option, name, symbol, meaning) \
	if (request->timing_given[value])               \
		t->member = request->timing.member;
	TIMING_TIMES(X)
#undef X
	/*
	 * Two timings depend on the lease. The maximum in-flight time must be at least as long
	 * as the lease. The time for which writes wait for a late lease renewal (hold_ms) must
	 * not exceed the lease. Adjust both to the new lease, unless the user has set them
	 * explicitly.
	 */
	if (!request->timing_given[RF_INFLIGHT] && t->inflight_ms < t->lease_ms)
		t->inflight_ms = t->lease_ms;
	if (!request->timing_given[RF_HOLD] && t->hold_ms > t->lease_ms)
		t->hold_ms = t->lease_ms;
	rc = format_parse_drift(t, request->epsilon);
	return rc ? rc : format_validate_timing(t, 0);
}

static int apply_cluster_changes(struct rf_super *s, const struct change_request *request)
{
	if (request->has_history &&
	    (request->history < RF_HISTORY_MIN || request->history > RF_HISTORY_MAX))
		return fail(RF_EXIT_BAD_VALUE, "Invalid --history %u: expected %u to %u.",
			    request->history, RF_HISTORY_MIN, RF_HISTORY_MAX);
	if (request->cluster && !is_valid_name(request->cluster))
		return fail_invalid_name("--cluster-rename", request->cluster);
	if (request->cluster && !request->offline)
		return fail(
			RF_EXIT_UNSAFE,
			"The cluster cannot be renamed while it runs, because every "
			"configuration contains its name. Stop all daemons and use --offline.");
	if (request->has_history)
		s->history = request->history;
	if (request->cluster)
		strncpy(s->cluster_name, request->cluster, sizeof(s->cluster_name) - 1);
	return request->quorum ? format_parse_quorum(s, request->quorum) : 0;
}

/* Gives each added node ID of a pool its host lease, which is named POOL.NODE. */
static int add_host_leases(struct change *c)
{
	const struct rf_super *s = &c->plan.super;
	const char *first = c->old_volumes[0].name;
	char name[RF_NAME_BYTES + 12];
	int rc = 0;

	if (s->id.nodes < s->volumes)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --nodes %u: A pool cannot have fewer node IDs than its "
			    "current %u.",
			    s->id.nodes, s->volumes);
	while (!rc && s->volumes < s->id.nodes) {
		snprintf(name, sizeof(name), "%.*s.%u", (int)(strlen(first) - strlen(".1")),
			 first, rf_host_of_lease(s->volumes));
		rc = add_planned_volume(c, name);
	}
	return rc;
}

int change_apply_request(struct change *c)
{
	const struct rf_super *old = change_old_super(c);
	struct rf_super *s = &c->plan.super;
	int rc;

	*s = *old;
	s->seq = 1;
	s->incompat = RF_INCOMPAT_CHANGED;
	if (rf_super_is_pool(old))
		s->incompat |= RF_INCOMPAT_POOL | RF_INCOMPAT_POOL_CHANGED;
	s->changes++;
	memcpy(s->origin, rf_super_origin(old), RF_UUID_BYTES);
	memcpy(s->predecessor, old->id.area, RF_UUID_BYTES);
	rc = format_generate_uuid(s->id.area);
	rc = rc ? rc : apply_node_changes(s, c->request);
	rc = rc ? rc : apply_timing_changes(&s->timing, c->request);
	rc = rc ? rc : apply_cluster_changes(s, c->request);
	rc = rc ? rc : apply_volume_changes(c);
	return rc || !rf_super_is_pool(old) ? rc : add_host_leases(c);
}
