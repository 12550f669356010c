/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the devices of a new cluster, and plans its fence, quorum area and configuration. */
#include <blkid.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "add_section.h"
#include "daemon/lib/config/host_match.h"
#include "daemon/lib/inflight/flakey_limits.h"
#include "init_plan.h"
#include "tools/cli/lib/checks/gate_support.h"
#include "tools/cli/lib/fence/mailbox.h"

#define HOST_CHECK_MS 60000u

static void read_pending_area(struct init_plan *p)
{
	char *text = hosts_read_file(INIT_PENDING_PATH);
	size_t bytes = 0;

	p->is_resumed = text &&
			!sodium_hex2bin(p->pending_area, RF_UUID_BYTES, text, strlen(text), "-",
					&bytes, NULL) &&
			bytes == RF_UUID_BYTES;
	free(text);
}

/*
 * Finds the name of another host that has used the area on a device. Returns false if none has.
 */
static bool find_area_member(const char *path, struct rf_slot *slot)
{
	struct disk_set set;
	bool is_found = false;

	if (disk_set_open_any(&set, 1, (char **)&path))
		return false;
	for (uint32_t node = 1; node <= set.area.super.id.nodes && !is_found; node++)
		is_found = mailbox_read_slot(&set, node, slot) && *slot->host &&
			   !rf_host_similarity(slot->host, hosts_local()->name);
	disk_set_close(&set);
	return is_found;
}

static int check_no_foreign_area(struct disk *d, const uint8_t *own_area)
{
	struct rf_slot slot;
	int rc = disk_locate(d, RF_LOCATE_QUICK);

	if (rc || (d->found != FOUND_GOOD && d->found != FOUND_COPY) ||
	    (own_area && !memcmp(d->super.id.area, own_area, RF_UUID_BYTES)))
		return rc;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The device already holds the quorum area of cluster '%s'. Nothing was "
		    "written. To add this host to that cluster, run `ringfence join %s`. If "
		    "the cluster no longer exists, erase the area with `ringfence wipe`.",
		    d->path, d->super.cluster_name,
		    find_area_member(d->path, &slot) ? slot.host : "HOST");
}

static int check_quorum_lun(struct init_plan *p, struct lun *lun)
{
	const uint8_t *own_area = p->is_resumed ? p->pending_area : NULL;
	int rc;

	if (lun != &p->data && disk_is_same_lun(&lun->disk, &p->data.disk))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s and %s are on the same LUN. Specify a separate LUN of 16 MiB "
			    "or more with --quorum-disk.",
			    p->data.disk.path, lun->disk.path);
	for (const struct lun *other = p->quorum; other < lun; other++)
		if (disk_is_same_lun(&lun->disk, &other->disk))
			return fail(RF_EXIT_BAD_VALUE,
				    "%s and %s are on the same LUN. Use a separate LUN for "
				    "each quorum disk.",
				    other->disk.path, lun->disk.path);
	rc = check_no_foreign_area(&lun->disk, own_area);
	rc = rc
		     ?: lun_check_blank(&lun->disk, own_area,
					p->format.super.area_strides *
						p->format.super.id.stride_bytes);
	return rc ?: lun_check_unused(lun->disk.path);
}

int init_check_devices(struct init_plan *p)
{
	int rc = 0;

	for (unsigned i = 0; !p->shared_area && i < p->quorum_disks && !rc; i++)
		rc = check_quorum_lun(p, &p->quorum[i]);
	if (rc || p->quorum == &p->data)
		return rc;
	return check_no_foreign_area(&p->data.disk, NULL)
		       ?: lun_check_unused(p->data.disk.path);
}

static void read_data_contents(struct init_plan *p)
{
	blkid_probe probe = blkid_new_probe_from_filename(p->data.disk.path);
	const char *type = "";

	if (probe && !blkid_probe_enable_partitions(probe, 1) && !blkid_do_safeprobe(probe) &&
	    blkid_probe_lookup_value(probe, "TYPE", &type, NULL))
		blkid_probe_lookup_value(probe, "PTTYPE", &type, NULL);
	snprintf(p->contents, sizeof(p->contents), "%s", type);
	blkid_free_probe(probe);
}

/*
 * The first leader would reject the writes of a host that still uses the existing data, and
 * that host would lose its cache. The plan warns if a host cannot be asked.
 */
static int check_other_hosts(struct init_plan *p)
{
	const struct host_command test = {
		.argv = HOST_ARGV("ringfence", "--sys", "unused", p->data.shared_path),
		.timeout_ms = HOST_CHECK_MS,
		.captures_errors = true};

	read_data_contents(p);
	for (uint32_t i = 1; *p->contents && i < p->members.count; i++) {
		const struct host host = {.name = p->members.member[i].name};
		struct host_output output;
		const int status = host_run(&host, &test, &output);

		host_output_free(&output);
		if (status == RF_EXIT_UNSAFE)
			return fail(RF_EXIT_UNSAFE,
				    "%s: %s is mounted or in use on that host. Nothing was "
				    "changed. "
				    "Unmount or deactivate it there, remove it from "
				    "/etc/fstab, and "
				    "run the command again.",
				    host.name, p->data.disk.path);
		p->has_unchecked_host |= status != 0;
	}
	return 0;
}

/* Runs the array test, unless its result cannot change the plan or is already known. */
static int test_array(struct init_plan *p)
{
	struct fence_facts *f = &p->facts;
	int rc = 0;

	if (!f->has_reservations || !f->has_quorum_disk ||
	    (p->fence && !p->fence->has_reservation))
		return 0;
	/* The test needs an empty LUN, so only its stored results can be used. */
	if (p->shared_area) {
		f->has_reservations = !rf_array_find_defect(&f->array);
		snprintf(f->untested_reason, sizeof(f->untested_reason),
			 "The quorum disk is in use, so run `ringfence doctor --test-array "
			 "LUN` first");
		return 0;
	}
	/* An interrupted `init` has stored its results before it began to write the area. */
	if (!p->is_resumed)
		f->array.test = (struct rf_array_test){0};
	f->has_reservations = !rf_array_find_defect(&f->array);
	if (install.dry_run)
		snprintf(f->untested_reason, sizeof(f->untested_reason),
			 "A dry run does not test the commands");
	for (unsigned i = 0; !install.dry_run && !rc && f->has_reservations &&
			     !f->array.test.is_done && i < p->quorum_disks;
	     i++)
		rc = fence_test_array(f, p->quorum[i].shared_path, p->members.member[1].name);
	return rc;
}

static int plan_cluster_fence(struct init_plan *p)
{
	const char *refusal, *defect;
	int rc = 0;

	p->facts.is_pool = p->is_pool;
	p->facts.has_quorum_disk = p->quorum != &p->data;
	for (unsigned i = 0;
	     p->facts.has_quorum_disk && !p->shared_area && i < p->quorum_disks && !rc; i++)
		rc = fence_check_no_keys(p->quorum[i].disk.path);
	rc = rc ?: fence_test_device(&p->facts, p->data.disk.path);
	rc = rc ?: test_array(p);
	if (rc)
		return rc;
	p->fence = fence_choose(&p->facts, p->fence, &refusal);
	defect = rf_array_find_defect(&p->facts.array);
	if (!p->fence && defect)
		return fail(
			RF_EXIT_UNSAFE,
			"%s: The array cannot protect a %s, because %s. Nothing was changed. "
			"Use another array%s.",
			p->data.disk.path, p->is_pool ? "pool" : "volume", defect,
			p->is_pool && !p->facts.array.target.volume_defect &&
					!p->facts.array.test.is_done
				? ", or create a volume instead of a pool"
				: "");
	return p->fence ? 0 : fail(RF_EXIT_UNSAFE, "%s: %s", p->data.disk.path, refusal);
}

static int check_array_risks(const struct init_plan *p)
{
	struct accepted_risks accepted = p->accepted;

	/* A dry run cannot test the array, and its plan states that. */
	accepted.untested_array |= install.dry_run && !p->shared_area;
	return p->fence->has_reservation
		       ? array_check_risks(&p->facts, p->data.disk.path, &accepted)
		       : 0;
}

void init_inspect_storage(const struct init_plan *p, struct timing_site *site)
{
	timing_site_init(site);
	site->array_pause_ms = p->array_pause_ms;
	timing_site_add_device(site, p->data.disk.path);
	for (unsigned i = 0; p->quorum != &p->data && i < p->quorum_disks; i++)
		timing_site_add_device(site, p->quorum[i].disk.path);
}

const char *init_find_area_conflict(const struct init_plan *p, const struct rf_super *super)
{
	struct derived_timing derived;
	struct timing_site site;
	struct rf_timing wanted;

	if (p->nodes && p->nodes != super->id.nodes)
		return "--nodes";
	if (p->profile && rf_timing_profile(p->profile, &wanted) &&
	    memcmp(&wanted, &super->timing, sizeof(wanted)))
		return "--profile";
	if (!p->array_pause_ms)
		return NULL;
	init_inspect_storage(p, &site);
	timing_derive(&site, &derived);
	return super->timing.lease_ms != derived.timing.lease_ms ? "--array-pause" : NULL;
}

static void inspect_cluster_site(struct init_plan *p, struct timing_site *site)
{
	char multicast[IF_NAMESIZE], unicast[IF_NAMESIZE];
	const char *peer = p->members.member[1].address;

	init_inspect_storage(p, site);
	site->lacks_abort = p->fence->has_reservation && array_lacks_abort(&p->facts.array);
	timing_site_add_heartbeat(site, peer);
	/* Do not send multicast into a network other than the one between the hosts. */
	p->has_multicast = platform_find_route(RF_WIRE_GROUP4_DEFAULT, multicast) &&
			   platform_find_route(peer, unicast) && !strcmp(multicast, unicast);
}

/* Returns the node IDs that are not retired, in the syntax of --voters. */
static const char *list_member_ids(const struct rf_config *c)
{
	static char text[4 * RF_NODES_MAX + 1];
	int used = 0;

	for (uint32_t node = 1; node <= c->hosts; node++)
		if (*c->host[node - 1])
			used += sprintf(text + used, "%s%u", used ? "," : "", node);
	return text;
}

static int plan_cluster_area(struct init_plan *p)
{
	struct format_request r = FORMAT_REQUEST_DEFAULTS;
	const char *paths[RF_DISKS_MAX] = {0};
	const bool was_quiet = tool.quiet;
	struct timing_site site;
	int rc;

	inspect_cluster_site(p, &site);
	for (unsigned i = 0; i < p->quorum_disks; i++)
		paths[i] = p->quorum[i].disk.path;
	r.cluster = p->cluster;
	r.nodes = p->existing ? p->existing->hosts : p->members.count;
	if (p->is_pool) {
		r.pool = p->volume;
		r.nodes = p->nodes ?: MAX(r.nodes, FORMAT_POOL_NODES_DEFAULT);
	} else {
		r.names = (struct opt_list){1, {p->volume}};
		r.voters = p->existing ? list_member_ids(p->existing) : NULL;
	}
	r.reserve = p->facts.has_quorum_disk ? "whole" : "start";
	r.quorum = "survivors";
	r.profile = p->profile;
	r.site = &site;
	/*
	 * init_check_devices() has shown that the devices hold nothing but the unfinished area.
	 * Suppress the notes about --force, which is not an option of this command.
	 */
	r.force = p->is_resumed;
	tool.quiet |= p->is_resumed;
	rc = format_prepare(&p->format, &r, paths, p->quorum_disks);
	tool.quiet = was_quiet;
	if (p->is_resumed)
		memcpy(p->format.super.id.area, p->pending_area, RF_UUID_BYTES);
	return rc;
}

static int plan_shared_area(struct init_plan *p)
{
	struct timing_site site;
	int rc = add_section_read_area(p);

	if (rc)
		return rc;
	/* The plan takes the times of a path and a controller failover from these values. */
	init_inspect_storage(p, &site);
	timing_derive(&site, &p->format.derived);
	if (!init_find_area_conflict(p, &p->format.super))
		return 0;
	return fail(
		RF_EXIT_UNSAFE,
		"The volumes of a quorum disk share its timings, which differ from %s. Nothing "
		"was changed. Omit that option, or use another quorum disk.",
		p->profile ? "--profile" : "--array-pause");
}

static int check_gate_limits(const struct init_plan *p)
{
	const char *why = rf_flakey_unsupported_reason(p->data.disk.path,
						       p->format.super.timing.lease_ms, false);

	if (!p->fence->has_gate || !why ||
	    gate_is_available(p->data.disk.path, p->format.super.timing.lease_ms))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The gate cannot be used, because dm-flakey %s. Install dm-ringfence "
		    "on all hosts, or change --profile or --fence.",
		    p->data.disk.path, why);
}

static void write_network_section(FILE *out, const struct init_plan *p)
{
	fputs("\n[network]\n# The heartbeat addresses of all hosts. They work without "
	      "multicast.\n",
	      out);
	for (uint32_t i = 0; i < p->members.count; i++)
		fprintf(out, "peers = %s  # %s\n", p->members.member[i].address,
			p->members.member[i].name);
	if (p->has_multicast)
		fputs("multicast = " RF_WIRE_GROUP4_DEFAULT "\n", out);
	if (p->port != RF_CONFIG_PORT)
		fprintf(out, "port = %u\n", p->port);
}

static void write_cluster_section(FILE *out, const struct init_plan *p)
{
	size_t column = 0;

	fprintf(out,
		"# Created by `ringfence init`. This file is the same on all hosts.\n"
		"# See ringfence.conf(5).\n\n[cluster]\nname = %s\n"
		"# The position of a host in this list is its node ID. Do not reorder the "
		"list.",
		p->cluster);
	for (uint32_t i = 0; i < p->members.count; i++) {
		column += (size_t)fprintf(
			out, "%s%s", column ? ", " : "\nhosts = ", p->members.member[i].name);
		if (column > 72)
			column = 0;
	}
	fputc('\n', out);
}

static int plan_cluster_config(struct init_plan *p)
{
	char err[1024], *current = p->existing ? hosts_read_file(RF_CONFIG_PATH) : NULL;
	size_t bytes;
	FILE *out = check_alloc(open_memstream(&p->config_text, &bytes));

	if (current) {
		fputs(current, out);
	} else {
		write_cluster_section(out, p);
		write_network_section(out, p);
	}
	free(current);
	fprintf(out, "\n[%s %s]\ndevice = %s\n", p->is_pool ? "pool" : "volume", p->volume,
		p->data.shared_path);
	for (unsigned i = 0; p->facts.has_quorum_disk && i < p->quorum_disks; i++)
		fprintf(out, "area = %s\n",
			p->shared_area ? p->shared_area->disk[i] : p->quorum[i].shared_path);
	fprintf(out, "fence = %s\n", p->fence->list);
	if (p->accepted.untested_array)
		fputs(ACCEPT_UNTESTED_ARRAY " = yes\n", out);
	if (p->accepted.key_loss)
		fputs(ACCEPT_KEY_LOSS " = yes\n", out);
	if (fclose(out))
		check_alloc(NULL);
	if (rf_config_parse(&p->config, RF_CONFIG_PATH, p->config_text, bytes, NULL, NULL, err,
			    sizeof(err)))
		return fail(RF_EXIT_BAD_VALUE,
			    "The options result in an invalid configuration: %s", err);
	return 0;
}

/* The gate is named after the volume, and a multipath alias may already have that name. */
static int check_gate_name(const struct init_plan *p)
{
	char path[RF_CONFIG_PATH_BYTES];
	struct stat st;

	snprintf(path, sizeof(path), "/dev/mapper/%s", p->volume);
	if (!p->fence->has_gate || stat(path, &st))
		return 0;
	return fail(RF_EXIT_BAD_VALUE,
		    "%s already exists, but the fenced device of the volume needs that name. "
		    "Choose another name with --volume.",
		    path);
}

int init_make_plan(struct init_plan *p)
{
	int rc;

	read_pending_area(p);
	rc = p->existing ? add_section_find_area(p) : 0;
	rc = rc ?: init_check_devices(p);
	rc = rc ?: p->existing ? add_section_check_hosts(p) : members_resolve(&p->members);
	rc = rc ?: check_other_hosts(p);
	rc = rc ?: plan_cluster_fence(p);
	rc = rc ?: check_array_risks(p);
	rc = rc ?: check_gate_name(p);
	rc = rc ?: p->shared_area ? plan_shared_area(p) : plan_cluster_area(p);
	rc = rc ?: check_gate_limits(p);
	rc = rc ?: plan_cluster_config(p);
	return rc || !p->shared_area ? rc : add_section_check_timeouts(p);
}
