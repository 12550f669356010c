/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The successor as the options want it; what they do not name stays. */
#include "change.h"
#include "tools/cli/timing_text.h"

#include <stdio.h>
#include <string.h>

/* ---- volumes: each keeps its number, which gates, targets and export names know it by ---- */

static struct rf_volume_desc *volume_named(struct change *c, const char *name)
{
	for (struct rf_volume_desc *v = c->is; *name && v < c->is + c->plan.super.volumes; v++)
		if (!strcmp(v->name, name) || !strcmp(v->former_name, name))
			return v;
	return NULL;
}

static int no_volume(const char *name)
{
	return fail(RF_EXIT_NO_SUCH, "no volume '%s' in this area", name);
}

static int name_free(struct change *c, const char *name, const struct rf_volume_desc *for_this)
{
	const struct rf_volume_desc *v = volume_named(c, name);

	if (!is_name(name))
		return fail(RF_EXIT_BAD_VALUE,
			    "volume name '%s': wants 1 to %u of letters, digits, . _ -", name,
			    RF_NAME_BYTES - 1);
	if (v && v != for_this)
		return fail(RF_EXIT_BAD_VALUE,
			    "volume name '%s' is taken: it finds volume '%s'", name, v->name);
	return 0;
}

static int add(struct change *c, const char *name)
{
	struct rf_volume_desc *v;
	int rc = name_free(c, name, NULL);

	if (rc)
		return rc;
	if (c->plan.super.volumes == RF_VOLUMES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "at most %u volumes, removed ones included: format another area",
			    RF_VOLUMES_MAX);
	v = &c->is[c->plan.super.volumes++];
	v->seq = 1;
	snprintf(v->name, sizeof(v->name), "%s", name);
	return format_uuid(v->uuid);
}

/* No configuration can name it any more. */
static int drop(struct change *c, const char *name)
{
	struct rf_volume_desc *v = volume_named(c, name);

	if (!v || !is_name(name))
		return no_volume(name);
	snprintf(v->name, sizeof(v->name), "%.40s(removed:%u)", name, (unsigned)(v - c->is));
	v->former_name[0] = 0;
	return 0;
}

static int rename_to(struct change *c, const char *pair)
{
	const char *name = strchr(pair, '=');
	char old[RF_NAME_BYTES + 1];
	struct rf_volume_desc *v;
	int rc;

	if (!name)
		return fail(RF_EXIT_BAD_VALUE, "--volume-rename %s: wants OLD=NEW", pair);
	snprintf(old, sizeof(old), "%.*s", (int)(name - pair), pair);
	v = volume_named(c, old);
	if (!v)
		return no_volume(old);
	rc = name_free(c, ++name, v);
	if (rc || !strcmp(v->name, name))
		return rc;
	memcpy(v->former_name, v->name, sizeof(v->name));
	snprintf(v->name, sizeof(v->name), "%s", name);
	return 0;
}

static int grow(struct change *c, const char *name)
{
	struct rf_volume_desc *v = volume_named(c, name);

	if (!v)
		return no_volume(name);
	if (v->data_bytes && !v->data_offset_bytes &&
	    (!c->wish->force || !change_old(c)->changes))
		return fail(
			RF_EXIT_UNSAFE,
			"volume '%s' would grow over the area in the end of its device: move "
			"that with --disks, write the new `area` into every configuration, "
			"`ringfence wipe` the device, then grow with --force",
			name);
	v->data_bytes = 0;
	return 0;
}

static int each(struct change *c, const struct opt_list *list,
		int (*one)(struct change *, const char *))
{
	int rc = 0;

	for (unsigned i = 0; i < list->count && !rc; i++)
		rc = one(c, list->item[i]);
	return rc;
}

static int take_volumes(struct change *c)
{
	union rf_twin t;
	int rc;

	for (uint32_t v = 0; v < change_old(c)->volumes; v++) {
		if (!rf_store_get(&c->route.from.store,
				  (struct rf_place){RF_KIND_VOLUME, v, 0, 0}, &t))
			return fail(RF_EXIT_BAD_DATA,
				    "the record of volume %u cannot be read: see `ringfence "
				    "verify`",
				    v);
		c->was[v] = c->is[v] = t.volume;
	}
	/* a name that is freed is not given away in the same change: running nodes go by names
	 */
	rc = each(c, &c->wish->add, add);
	rc = rc ? rc : each(c, &c->wish->rename, rename_to);
	rc = rc ? rc : each(c, &c->wish->grow, grow);
	rc = rc ? rc : each(c, &c->wish->remove, drop);
	c->plan.super.data_offset_bytes = c->is[0].data_offset_bytes;
	c->plan.super.data_bytes = c->is[0].data_bytes;
	return rc;
}

/* ---- the superblock ---- */

/* Where all nodes voted, all do. */
static int take_nodes(struct rf_super *s, const struct wish *w)
{
	bool all = rf_map_count(s->voters, s->id.nodes) == s->id.nodes;

	if (w->has_nodes && (!w->nodes || w->nodes > RF_NODES_MAX))
		return fail(RF_EXIT_BAD_VALUE, "--nodes %u: wants 1 to %u", w->nodes,
			    RF_NODES_MAX);
	if (w->has_nodes)
		s->id.nodes = w->nodes;
	for (uint32_t bit = all || w->voters ? 0 : s->id.nodes; bit < RF_NODES_MAX; bit++)
		rf_bit_set(s->voters, bit, false);
	if (all || w->voters)
		return format_voters(s, w->voters);
	return rf_map_count(s->voters, s->id.nodes)
		       ? 0
		       : fail(RF_EXIT_BAD_VALUE, "no voter would be left: say --voters");
}

static int take_timing(struct rf_timing *t, const struct wish *w)
{
	int rc;

	if (w->profile && !rf_timing_profile(w->profile, t))
		return fail(RF_EXIT_BAD_VALUE, "--profile %s: wants " RF_PROFILE_NAMES,
			    w->profile);
#define X(value, member, option, name, symbol, meaning) \
	if (w->given[value])                            \
		t->member = w->timing.member;
	TIMING_TIMES(X)
#undef X
	/* these two are bound to the lease, and go along with it where they must */
	if (!w->given[RF_INFLIGHT] && t->inflight_ms < t->lease_ms)
		t->inflight_ms = t->lease_ms;
	if (!w->given[RF_HOLD] && t->hold_ms > t->lease_ms)
		t->hold_ms = t->lease_ms;
	rc = format_epsilon(t, w->epsilon);
	return rc ? rc : format_timing_judge(t, 0);
}

static int take_rest(struct rf_super *s, const struct wish *w)
{
	if (w->has_history && (w->history < RF_HISTORY_MIN || w->history > RF_HISTORY_MAX))
		return fail(RF_EXIT_BAD_VALUE, "--history %u: wants %u to %u", w->history,
			    RF_HISTORY_MIN, RF_HISTORY_MAX);
	if (w->cluster && !is_name(w->cluster))
		return fail(RF_EXIT_BAD_VALUE,
			    "--cluster-rename %s: wants 1 to %u of letters, digits, . _ -",
			    w->cluster, RF_NAME_BYTES - 1);
	if (w->cluster && !w->offline)
		return fail(RF_EXIT_UNSAFE, "every configuration names the cluster: stop all "
					    "daemons, and rename it with --offline");
	if (w->has_history)
		s->history = w->history;
	if (w->cluster)
		strncpy(s->cluster_name, w->cluster, sizeof(s->cluster_name) - 1);
	return w->quorum ? format_quorum(s, w->quorum) : 0;
}

int wish_take(struct change *c)
{
	const struct rf_super *old = change_old(c);
	struct rf_super *s = &c->plan.super;
	int rc;

	*s = *old;
	s->seq = 1;
	s->incompat = RF_INCOMPAT_CHANGED;
	s->changes++;
	memcpy(s->origin, rf_super_origin(old), RF_UUID_BYTES);
	memcpy(s->predecessor, old->id.area, RF_UUID_BYTES);
	rc = format_uuid(s->id.area);
	rc = rc ? rc : take_nodes(s, c->wish);
	rc = rc ? rc : take_timing(&s->timing, c->wish);
	rc = rc ? rc : take_rest(s, c->wish);
	return rc ? rc : take_volumes(c);
}
