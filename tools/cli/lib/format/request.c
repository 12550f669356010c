/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validates a request for a new quorum area, and turns it into a plan. See format.h. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "format.h"
#include "tools/cli/timing_text.h"

static int add_volume_name(struct format_plan *p, const char *name)
{
	uint32_t v;

	if (!is_valid_name(name))
		return fail_invalid_name("volume name", name);
	for (v = 0; v < p->super.volumes; v++)
		if (!strcmp(p->names[v], name))
			return fail(RF_EXIT_BAD_VALUE, "The volume name '%s' is listed twice.",
				    name);
	if (p->super.volumes == RF_VOLUMES_MAX)
		return fail(RF_EXIT_BAD_VALUE, "A quorum area can have at most %u volumes.",
			    RF_VOLUMES_MAX);
	memcpy(p->names[p->super.volumes++], name, strlen(name) + 1);
	return 0;
}

static int add_named_volumes(struct format_plan *p, char *names, uint32_t count)
{
	int rc = 0;

	while (names && *names && !rc)
		rc = add_volume_name(p, next_list_item(&names));
	if (!rc && p->super.volumes != count)
		return fail(
			RF_EXIT_BAD_VALUE,
			"Invalid --volumes: the count is %u, but the number of names is %u.",
			count, p->super.volumes);
	return rc;
}

static int add_numbered_volumes(struct format_plan *p, uint32_t count)
{
	char name[RF_NAME_BYTES];
	uint32_t v;
	int rc = 0;

	for (v = 0; v < count && !rc; v++) {
		snprintf(name, sizeof(name), "vol%u", v);
		rc = add_volume_name(p, name);
	}
	return rc;
}

static int parse_volumes_option(struct format_plan *p, const struct format_request *r)
{
	char text[4096], *names;
	uint64_t count;

	if (r->volumes && strlen(r->volumes) >= sizeof(text))
		return fail(RF_EXIT_USAGE,
			    "Invalid --volumes: the list is longer than %zu bytes. Repeat "
			    "--volume NAME instead.",
			    sizeof(text) - 1);
	if (!r->volumes)
		return fail(RF_EXIT_USAGE, "No volumes were specified. Use --volume NAME, "
					   "--volumes V[:NAMES] or --pool NAME.");
	memcpy(text, r->volumes, strlen(r->volumes) + 1);
	names = strchr(text, ':');
	if (names)
		*names++ = 0;
	if (!parse_u64(text, 10, &count) || !count || count > RF_VOLUMES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --volumes '%s': expected a count of 1 to %u, optionally "
			    "followed by :NAME,NAME...",
			    r->volumes, RF_VOLUMES_MAX);
	return names ? add_named_volumes(p, names, (uint32_t)count)
		     : add_numbered_volumes(p, (uint32_t)count);
}

/* Makes the area a pool, whose volumes are the host leases of its nodes. */
static int plan_pool(struct format_plan *p, const struct format_request *r)
{
	struct rf_super *s = &p->super;

	if (r->volumes || r->names.count || r->voters)
		return fail(RF_EXIT_USAGE,
			    "--pool cannot be used with --volume, --volumes or --voters. A "
			    "pool needs a quorum area of its own, and its hosts do not vote.");
	if (s->place != RF_PLACE_WHOLE)
		return fail(RF_EXIT_USAGE,
			    "--pool cannot be used with --reserve %s, because a pool needs a "
			    "separate quorum LUN. Omit --reserve.",
			    r->reserve);
	if (s->quorum != RF_QUORUM_SURVIVORS)
		return fail(RF_EXIT_USAGE,
			    "--pool cannot be used with --quorum %s, because a pool always "
			    "uses the rule 'survivors'. Omit --quorum.",
			    r->quorum);
	if (!is_valid_name(r->pool) || strlen(r->pool) > FORMAT_POOL_NAME_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid pool name '%s': use 1 to %zu letters, digits, dots, "
			    "underscores or hyphens.",
			    r->pool, FORMAT_POOL_NAME_MAX);
	p->pool = r->pool;
	s->incompat |= RF_INCOMPAT_POOL;
	s->lock_buckets = RF_LOCK_BUCKETS_MAX;
	s->volumes = s->id.nodes;
	for (uint32_t node = 1; node <= s->id.nodes; node++)
		snprintf(p->names[rf_host_lease_of(node)], RF_NAME_BYTES, "%s.%u", r->pool,
			 node);
	return 0;
}

static int parse_volume_names(struct format_plan *p, const struct format_request *r)
{
	unsigned i;
	int rc = 0;

	if (!r->names.count)
		return parse_volumes_option(p, r);
	if (r->volumes)
		return fail(RF_EXIT_USAGE, "--volume and --volumes cannot be used together.");
	for (i = 0; i < r->names.count && !rc; i++)
		rc = add_volume_name(p, r->names.item[i]);
	return rc;
}

int format_parse_drift(struct rf_timing *t, const char *text)
{
	char *end;
	double v;

	if (!text)
		return 0;
	if (strchr(text, ','))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --drift '%s': use a decimal point instead of a comma, and "
			    "no thousands separator.",
			    text);
	v = strtod(text, &end);
	end += strspn(end, " ");
	/* 10.000ppm could mean 10 or 10000, and too small a drift is unsafe. */
	if (!strcmp(end, "ppm") && strchr(text, '.') &&
	    strspn(strchr(text, '.') + 1, "0123456789") == 3)
		return fail(
			RF_EXIT_BAD_VALUE,
			"Invalid --drift '%s': write ppm as a whole number without separators.",
			text);
	if (!strcmp(end, "%"))
		v *= 10000;
	else if (strcmp(end, "ppm"))
		v = -1;
	if (!(v >= 1 && v <= 100000))
		return fail(
			RF_EXIT_BAD_VALUE,
			"Invalid --drift '%s': expected 1ppm to 10%%, such as 1%% or 10000ppm.",
			text);
	t->epsilon_ppm = (uint32_t)(v + 0.5);
	return 0;
}

/*
 * Sets the timings from the command-line options. Options for single timings override the
 * values of --profile, or of the profile "san" if none is given. The timings are chosen from
 * the measured disk latency only if no timing option is given, because automatic values could
 * conflict with the user's values.
 */
static int parse_timing_options(struct format_plan *p, const struct format_request *r)
{
	struct rf_timing *t = &p->super.timing;

	if (!rf_timing_profile(r->profile ? r->profile : "san", t))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --profile '%s': expected " RF_PROFILE_NAMES ".",
			    r->profile);
	p->is_timing_automatic = !r->profile && !memchr(r->given, 1, sizeof(r->given));
#define X(value, member, option, name, symbol, meaning) \
	if (r->given[value])                            \
		t->member = r->timing.member;
	TIMING_TIMES(X)
#undef X
	return format_parse_drift(t, r->epsilon);
}

static int parse_reserve_and_quorum(struct rf_super *s, const struct format_request *r)
{
	if (!strcmp(r->reserve, "start"))
		s->place = RF_PLACE_START;
	else if (!strcmp(r->reserve, "end"))
		s->place = RF_PLACE_END;
	else if (!strcmp(r->reserve, "whole"))
		s->place = RF_PLACE_WHOLE;
	else
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --reserve '%s': expected start, end or whole.",
			    r->reserve);
	return format_parse_quorum(s, r->quorum);
}

int format_parse_quorum(struct rf_super *s, const char *rule)
{
	if (!strcmp(rule, "majority"))
		s->quorum = RF_QUORUM_MAJORITY;
	else if (!strcmp(rule, "survivors"))
		s->quorum = RF_QUORUM_SURVIVORS;
	else
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --quorum '%s': expected majority or survivors.", rule);
	return 0;
}

/*
 * Adds one item of --voters, which is N or N-M, to the voters. Returns false if the item is
 * invalid.
 */
static bool add_voter_range(struct rf_super *s, char *item)
{
	char *dash = strchr(item, '-');
	uint64_t from, to;

	if (dash)
		*dash++ = 0;
	if (!parse_u64(item, 10, &from) || !parse_u64(dash ? dash : item, 10, &to) || !from ||
	    from > to || to > s->id.nodes)
		return false;
	for (; from <= to; from++)
		rf_bit_set(s->voters, (uint32_t)from - 1, true);
	return true;
}

int format_parse_voters(struct rf_super *s, const char *ids)
{
	char all[16], *list, *rest;
	bool good = true;

	snprintf(all, sizeof(all), "1-%u", s->id.nodes);
	rest = list = check_alloc(strdup(ids ? ids : all));
	/* Reject an empty item, because the shell splits `--voters 1, 3` after the comma. */
	while (rest && good)
		good = add_voter_range(s, next_list_item(&rest));
	free(list);
	return good ? 0
		    : fail(RF_EXIT_BAD_VALUE,
			   "Invalid --voters '%s': expected node IDs up to %u, such as 1-3,5. "
			   "Separate them with commas, and leave no entry empty.",
			   ids ? ids : "", s->id.nodes);
}

static int parse_cluster_options(struct rf_super *s, const struct format_request *r)
{
	if (!r->cluster || !is_valid_name(r->cluster))
		return fail(r->cluster ? RF_EXIT_BAD_VALUE : RF_EXIT_USAGE,
			    "Missing or invalid --cluster NAME: use 1 to %u letters, digits, "
			    "dots, underscores or hyphens.",
			    RF_NAME_BYTES - 1);
	if (!r->nodes)
		return fail(RF_EXIT_USAGE, "Missing or invalid --nodes N: expected 1 to %u.",
			    RF_NODES_MAX);
	if (r->nodes > RF_NODES_MAX)
		return fail(RF_EXIT_BAD_VALUE, "Invalid --nodes %u: expected 1 to %u.",
			    r->nodes, RF_NODES_MAX);
	if (r->history < RF_HISTORY_MIN || r->history > RF_HISTORY_MAX)
		return fail(RF_EXIT_BAD_VALUE, "Invalid --history %u: expected %u to %u.",
			    r->history, RF_HISTORY_MIN, RF_HISTORY_MAX);
	memcpy(s->cluster_name, r->cluster, strlen(r->cluster) + 1);
	s->id.nodes = r->nodes;
	s->history = r->history;
	/*
	 * Store the state size in bytes for now, although the field normally counts strides
	 * (the allocation unit of the quorum area). The stride is not known until
	 * format_plan_layout() runs and converts the value.
	 */
	s->state_strides = r->state_bytes;
	return format_parse_voters(s, r->voters);
}

int format_generate_uuid(uint8_t uuid[RF_UUID_BYTES])
{
	if (getrandom(uuid, RF_UUID_BYTES, 0) != RF_UUID_BYTES)
		return fail(RF_EXIT_AGAIN, "Failed to get random numbers: %m");
	uuid[6] = (uint8_t)((uuid[6] & 0x0f) | 0x40);
	uuid[8] = (uint8_t)((uuid[8] & 0x3f) | 0x80);
	return 0;
}

static int generate_area_identity(struct format_plan *p)
{
	uint32_t v;
	int rc = format_generate_uuid(p->super.id.cluster);

	if (!rc)
		rc = format_generate_uuid(p->super.id.area);
	for (v = 0; v < p->super.volumes && !rc; v++)
		rc = format_generate_uuid(p->uuids[v]);
	p->super.created_unix_s = (uint64_t)time(NULL);
	p->super.seq = 1;
	p->super.compat = RF_COMPAT_HELD | RF_COMPAT_STRICT;
	return rc;
}

/* Returns the request with the defaults that differ between a pool and an area of volumes. */
static struct format_request apply_request_defaults(struct format_request r)
{
	if (!r.reserve)
		r.reserve = r.pool ? "whole" : "start";
	if (!r.quorum)
		r.quorum = r.pool ? "survivors" : "majority";
	if (!r.nodes && r.pool)
		r.nodes = FORMAT_POOL_NODES_DEFAULT;
	return r;
}

static int parse_format_options(struct format_plan *p, const struct format_request *r)
{
	int rc = parse_cluster_options(&p->super, r);

	if (!rc)
		rc = parse_reserve_and_quorum(&p->super, r);
	if (!rc)
		rc = r->pool ? plan_pool(p, r) : parse_volume_names(p, r);
	if (!rc)
		rc = parse_timing_options(p, r);
	if (!rc)
		rc = format_validate_timing(&p->super.timing, 0);
	return rc ? rc : generate_area_identity(p);
}

static int check_disk_not_repeated(const struct format_plan *p, const struct disk *d)
{
	unsigned i;

	for (i = 0; i < p->disks; i++)
		if (disk_is_same(d, &p->disk[i]))
			return fail(
				RF_EXIT_BAD_VALUE,
				"%s and %s are the same device. List each device only once.",
				p->disk[i].path, d->path);
	return 0;
}

/*
 * Opens a device read-only and checks that it may be formatted. A device that fails the checks
 * is never opened for writing.
 */
static int open_disk_to_format(struct format_plan *p, const char *path)
{
	struct disk *d = &p->disk[p->disks];
	int rc = disk_open(d, path, O_RDONLY);

	if (rc)
		return rc;
	rc = check_disk_not_repeated(p, d);
	if (!rc)
		rc = disk_locate(d, RF_LOCATE_INSPECT);
	if (!rc)
		rc = format_check_device(d, p->overrides, &p->in_use[p->disks]);
	if (!rc)
		rc = format_check_no_live_nodes(d);
	p->disks++;
	return rc;
}

int format_prepare(struct format_plan *p, const struct format_request *r,
		   const char *const *paths, unsigned count)
{
	const struct format_request complete = apply_request_defaults(*r);
	int rc;

	memset(p, 0, sizeof(*p));
	if (count != 1 && count != 3 && count != 5)
		return fail(RF_EXIT_USAGE, "Expected 1, 3 or 5 devices, but got %u.", count);
	p->super.disk_count = (uint8_t)count;
	p->overrides = (struct format_overrides){r->force, r->ignores_busy};
	rc = parse_format_options(p, &complete);
	while (p->disks < count && !rc)
		rc = open_disk_to_format(p, paths[p->disks]);
	if (!rc)
		rc = format_plan_layout(p);
	if (rc)
		return rc;
	format_derive_timing(p, r->site);
	return format_plan_timing(p);
}

int format_execute(struct format_plan *p)
{
	int rc = 0;

	/*
	 * Open each device exclusively, unless --ignore-busy has allowed a device that is in
	 * use. An exclusive open of a device that is in use would fail.
	 */
	for (unsigned i = 0; i < p->disks && !rc; i++)
		rc = disk_reopen_writable(&p->disk[i], !p->in_use[i]);
	return rc ? rc : format_write_area(p);
}

void format_close(struct format_plan *p)
{
	while (p->disks)
		disk_close(&p->disk[--p->disks]);
}
