/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence init`, which creates a cluster and starts its first host. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "add_section.h"
#include "tools/cli/lib/cluster/config_edit.h"
#include "daemon/lib/area/multipath.h"
#include "init_plan.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/output.h"

static struct {
	const char *hosts, *data, *volume, *pool, *fence, *profile, *join_file;
	struct opt_list quorum_disks;
	struct accepted_risks accepted;
	uint32_t port, nodes, array_pause_ms;
	bool has_array_pause, has_port, has_nodes, yes;
} options = {.port = RF_CONFIG_PORT};

static const struct opt opts[] = {
	{"hosts", "HOSTS",
	 "List all hosts as NAME[=ADDRESS],... with this host first (required for a new "
	 "cluster)",
	 OPT_TEXT, &options.hosts, NULL},
	{"data", "DEVICE", "Protect this shared device (required)", OPT_PATH, &options.data,
	 NULL},
	{"quorum-disk", "DEVICE",
	 "Store the heartbeats on this empty shared device, or on the quorum disk of another "
	 "volume (repeatable for 3 or 5 devices)",
	 OPT_PATHS, &options.quorum_disks, NULL},
	{"volume", "NAME", "Set the name of the volume; default vol0", OPT_TEXT,
	 &options.volume, NULL},
	{"pool", "NAME",
	 "Create a pool, which all hosts write at the same time, instead of a volume", OPT_TEXT,
	 &options.pool, NULL},
	{"nodes", "N", "Give the pool N node IDs, including those for later hosts; default 16",
	 OPT_U32, &options.nodes, &options.has_nodes},
	{"fence", "FENCE",
	 "Use this fence instead of the strongest safe one: 'reservation,gate', reservation, "
	 "gate or expiry",
	 OPT_TEXT, &options.fence, NULL},
	{"accept-untested-array", NULL,
	 "Use an array although no test has shown that it rejects a fenced host", OPT_FLAG,
	 &options.accepted.untested_array, NULL},
	{"accept-key-loss", NULL,
	 "Use an array although a fenced host can write after the array has restarted",
	 OPT_FLAG, &options.accepted.key_loss, NULL},
	{"profile", "NAME",
	 "Use a timing profile instead of derived timings: " RF_PROFILE_NAMES, OPT_TEXT,
	 &options.profile, NULL},
	{"array-pause", "TIME",
	 "Derive the timings for this longest I/O pause of the array, as its vendor states it",
	 OPT_SEC, &options.array_pause_ms, &options.has_array_pause},
	{"port", "PORT", "Send heartbeats to this UDP port; default 7411", OPT_U32,
	 &options.port, &options.has_port},
	{"join-file", "FILE",
	 "Write the key and the configuration to FILE, for joining without ssh", OPT_PATH,
	 &options.join_file, NULL},
	{HOSTS_OPT_SSH},
	INSTALL_OPTIONS,
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &options.yes, NULL},
	{0},
};

static int parse_pool_options(struct init_plan *p)
{
	p->is_pool = options.pool;
	p->nodes = options.nodes;
	if (!p->is_pool)
		return options.has_nodes ? fail(RF_EXIT_USAGE, "--nodes requires --pool.") : 0;
	if (options.volume)
		return fail(RF_EXIT_USAGE, "--pool and --volume cannot be used together.");
	if (!options.quorum_disks.count)
		return fail(RF_EXIT_USAGE,
			    "A pool needs a separate quorum LUN. Map an empty LUN of 64 MiB or "
			    "more to all hosts, and specify it with --quorum-disk.");
	if (options.has_nodes && (p->nodes < p->members.count || p->nodes > RF_NODES_MAX))
		return fail(RF_EXIT_BAD_VALUE, "Invalid --nodes %u: expected %u to %u.",
			    p->nodes, p->members.count, RF_NODES_MAX);
	return 0;
}

static int fail_missing_options(void)
{
	return fail(RF_EXIT_USAGE, "--hosts and --data are required. `ringfence init "
				   "--help` shows an example.");
}

static int parse_init_options(struct init_plan *p, const char *cluster)
{
	unsigned disks = options.quorum_disks.count;
	struct rf_timing timing;

	p->cluster = cluster;
	p->volume = options.pool ?: options.volume ?: "vol0";
	p->profile = options.profile;
	p->accepted = options.accepted;
	p->port = options.port;
	p->array_pause_ms = options.array_pause_ms;
	if (!options.data || (!options.hosts && access(RF_CONFIG_PATH, F_OK)))
		return fail_missing_options();
	if (!is_valid_name(cluster) || !is_valid_name(p->volume))
		return fail_invalid_name("name", is_valid_name(cluster) ? p->volume : cluster);
	if (disks > RF_DISKS_MAX || (disks && disks % 2 == 0))
		return fail(RF_EXIT_USAGE, "Expected 1, 3 or 5 quorum disks, but got %u.",
			    disks);
	if (!p->port || p->port > UINT16_MAX)
		return fail(RF_EXIT_BAD_VALUE, "Invalid --port %u: expected 1 to 65535.",
			    p->port);
	if (p->profile && !rf_timing_profile(p->profile, &timing))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --profile '%s': expected " RF_PROFILE_NAMES ".",
			    p->profile);
	if (options.has_array_pause && p->profile)
		return fail(RF_EXIT_USAGE,
			    "--array-pause and --profile cannot be used together.");
	if (options.has_array_pause &&
	    (!p->array_pause_ms || p->array_pause_ms > ARRAY_PAUSE_MAX_MS))
		return fail(RF_EXIT_BAD_VALUE, "Invalid --array-pause: expected 1 ms to %u s.",
			    ARRAY_PAUSE_MAX_MS / 1000);
	if (options.fence && !(p->fence = fence_find_choice(options.fence)))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --fence '%s': expected 'reservation,gate', reservation, "
			    "gate or expiry.",
			    options.fence);
	return (options.hosts ? members_parse(&p->members, options.hosts, hosts_local()->name)
			      : 0)
		       ?: parse_pool_options(p);
}

static int open_init_devices(struct init_plan *p)
{
	static struct lun quorum[RF_DISKS_MAX];
	int rc = lun_open(&p->data, options.data);

	for (unsigned i = 0; i < options.quorum_disks.count && !rc; i++)
		rc = lun_open(&quorum[i], options.quorum_disks.item[i]);
	p->quorum = options.quorum_disks.count ? quorum : &p->data;
	p->quorum_disks = options.quorum_disks.count ?: 1;
	return rc;
}

static bool has_configured_hosts(const struct init_plan *p)
{
	for (uint32_t i = 0; i < p->members.count; i++) {
		const struct member *m = &p->members.member[i];

		if (rf_config_find_host(&p->config, m->name) != i + 1 ||
		    (*m->address && !members_is_peer(&p->config.net, m->address)))
			return false;
	}
	return true; /* Further hosts can have joined. */
}

/* Returns the argument that contradicts the existing configuration, or NULL if none does. */
static const char *find_conflicting_option(const struct init_plan *p)
{
	const struct rf_config *c = &p->config;
	const struct rf_config_volume *v = c->volume + rf_config_find_volume(c, p->volume);

	if (strcmp(c->cluster, p->cluster))
		return "the cluster name";
	if (!has_configured_hosts(p))
		return "--hosts";
	if (v == c->volume + c->volumes || v->is_pool != p->is_pool)
		return p->is_pool ? "--pool" : "--volume";
	if (rf_block_device_number(v->device) != rf_block_device_number(options.data))
		return "--data";
	if (!add_section_is_area(p, &c->area[v->area]))
		return "--quorum-disk";
	if (p->fence && p->fence != fence_find_choice(v->fence))
		return "--fence";
	if (p->accepted.untested_array && !v->accepts_untested_array)
		return "--" ACCEPT_UNTESTED_ARRAY;
	if (p->accepted.key_loss && !v->accepts_key_loss)
		return "--" ACCEPT_KEY_LOSS;
	return options.has_port && p->port != c->net.port ? "--port" : NULL;
}

/* Checks that the existing cluster is the requested one, and reads its timings. */
static int check_existing_cluster(const struct init_plan *p, struct rf_timing *timing)
{
	const struct rf_config *c = &p->config;
	const char *conflict = find_conflicting_option(p);
	struct disk_set set;
	int rc;

	if (conflict)
		return fail(RF_EXIT_UNSAFE,
			    "%s: This host already belongs to cluster '%s', and %s does not "
			    "match its configuration. Nothing was changed. Repeat the original "
			    "options, or start again after `ringfence remove %s`. To add a "
			    "volume or pool, specify a new name and an unused data LUN.",
			    RF_CONFIG_PATH, c->cluster, conflict, c->cluster);
	rc = cluster_open_area(&set, c, c->volume[rf_config_find_volume(c, p->volume)].area);
	if (rc)
		return rc;
	*timing = set.area.super.timing;
	conflict = init_find_area_conflict(p, &set.area.super);
	disk_set_close(&set);
	if (conflict)
		return fail(RF_EXIT_UNSAFE,
			    "%s exists, and its settings differ from %s. Nothing was changed. "
			    "Omit that option, or apply it with `ringfence change`.",
			    p->volume, conflict);
	return 0;
}

/* Generates a cluster key. If a valid key file exists, it is kept and keys->count is 0. */
static int prepare_cluster_key(const char *path, struct rf_keys *keys)
{
	char err[512];

	if (!access(path, F_OK)) {
		if (rf_keys_load(keys, path, err, sizeof(err)))
			return fail(RF_EXIT_CONFIG, "%s", err);
		keys->count = 0;
		return 0;
	}
	*keys = (struct rf_keys){.count = 1};
	if (getrandom(keys->key[0].bytes, RF_KEY_BYTES, 0) != RF_KEY_BYTES)
		return fail(RF_EXIT_AGAIN, "Failed to get random bytes for the key: %m");
	return 0;
}

static int store_array_results(const struct rf_array *array)
{
	char *text = array_test_format_results(array);
	int rc = array_test_store_results(hosts_local(), text);

	free(text);
	return rc;
}

static int confirm_and_write_area(struct init_plan *p)
{
	char uuid[37];
	int rc = prompt_for_confirmation(options.yes, p->existing ? "Add this to the cluster?"
								  : "Create this cluster?");

	if (!rc)
		operation_detach();
	/* The devices may have come into use while the question was open. */
	rc = rc ?: init_check_devices(p);
	if (p->shared_area)
		return rc ?: add_section_extend_area(p);
	if (!rc && p->facts.array.test.is_done)
		rc = store_array_results(&p->facts.array);
	out_uuid_text(uuid, p->format.super.id.area);
	rc = rc ?: install_file(INIT_PENDING_PATH, uuid, 0600, NULL);
	if (rc)
		return rc;
	install_record_change("area");
	rc = format_execute(&p->format);
	if (rc)
		return fail(rc, "Formatting did not finish. Correct the cause, and repeat "
				"`ringfence init`, not `ringfence format`.");
	install_print("Formatted and verified the quorum area.");
	return 0;
}

/*
 * Plans and writes a new cluster. The configuration comes last. Until it exists, no daemon can
 * have used the area, so a repeated command can safely format it again.
 */
static int create_cluster(struct init_plan *p, struct rf_timing *timing)
{
	struct rf_keys keys = {0};
	int rc = init_make_plan(p) ?: prepare_cluster_key(p->config.key_file, &keys);

	if (!rc) {
		init_report_plan(p);
		if (install.dry_run && p->shared_area)
			rc = add_section_extend_area(p);
		else if (install.dry_run)
			install_record_change("area");
		else
			rc = confirm_and_write_area(p);
	}
	*timing = p->format.super.timing;
	format_close(&p->format);
	if (!rc && keys.count)
		rc = install_key_file(p->config.key_file, &keys);
	explicit_bzero(&keys, sizeof(keys));
	if (!rc && p->existing)
		return config_edit_append_section(p->config_text, p->volume);
	return rc ?: install_file(RF_CONFIG_PATH, p->config_text, 0600, "configuration");
}

static void print_join_step(const struct init_plan *p)
{
	const char *self = p->members.member[p->members.local_node - 1].name;
	const char *others = p->members.count > 2
				     ? "each other host"
				     : p->members.member[2 - p->members.local_node].name;
	char instruction[256], command[1024];
	char *operand = hosts_quote_for_shell(options.join_file ?: self);

	snprintf(instruction, sizeof(instruction),
		 options.join_file ? "copy the join file, which contains the key, and run on %s"
				   : "run on %s",
		 others);
	snprintf(command, sizeof(command), "ringfence join %s%s",
		 options.join_file ? "--file " : "", operand);
	install_print_next_step(instruction, command);
	free(operand);
}

static int start_first_host(const struct init_plan *p, const struct rf_timing *timing)
{
	int rc = 0;

	install_record_identity(&p->config);
	if (!install.dry_run) {
		unlink(INIT_PENDING_PATH);
		operation_store_ssh_command(hosts_ssh_option, false);
	}
	if (options.join_file && install.dry_run && access(RF_CONFIG_PATH, F_OK))
		install_record_change("join-file");
	else if (options.join_file)
		rc = join_data_write_file(options.join_file);
	rc = rc ?: install_start_daemon(&p->config);
	if (rc || install.dry_run)
		return rc;
	if (install.no_start && !install_is_daemon_running())
		install_print("Start ringfenced on this host before the next step.");
	else
		rc = install_wait_until_ready(&p->config, timing);
	if (!rc && p->existing)
		return add_section_to_hosts(p);
	if (!rc)
		print_join_step(p);
	return rc;
}

/* Returns true if the options describe a volume or pool that this host does not have yet. */
static bool is_new_section(const struct init_plan *p)
{
	const struct rf_config *c = &p->config;

	return c->hosts && !strcmp(c->cluster, p->cluster) && has_configured_hosts(p) &&
	       rf_config_find_volume(c, p->volume) == c->volumes &&
	       (!options.has_port || p->port == c->net.port) &&
	       !disk_find_user(c, options.data);
}

static int initialize_host(struct init_plan *p)
{
	const char *first = p->members.member[0].name;
	struct rf_timing timing;
	bool is_configured, adds;
	int rc = install_load_config(&p->config, &is_configured);

	/*
	 * With this rule, only one host formats when the same command runs on all hosts at
	 * once.
	 */
	if (!rc && !is_configured && p->members.local_node != 1)
		return fail(RF_EXIT_UNSAFE,
			    "Only the first host in --hosts creates the cluster. Nothing was "
			    "changed. After `ringfence init` has run on %s, run `ringfence "
			    "join %s` on this host.",
			    first, first);
	rc = rc ?: install_check_startable(is_configured);
	if (!rc && options.join_file)
		rc = join_data_check_destination(options.join_file);
	rc = rc ?: open_init_devices(p);
	adds = !rc && is_configured && is_new_section(p);
	if (!rc && is_configured && !adds)
		rc = check_existing_cluster(p, &timing);
	if (!rc && (adds || !options.hosts))
		rc = add_section_begin(p);
	if (!rc && (adds || !is_configured))
		rc = create_cluster(p, &timing);
	return rc ?: start_first_host(p, &timing);
}

static int run_init(int argc, char **argv)
{
	static struct init_plan plan;
	int rc = parse_init_options(&plan, argv[0]);

	(void)argc;
	if (rc)
		return rc;
	rc = install_begin();
	out_null(install.doc, "plan");
	rc = rc ?: initialize_host(&plan);
	free(plan.config_text);
	return install_end(rc);
}

const struct command_handler cmd_init = {.opts = opts, .run = run_init, .is_operation = true};
