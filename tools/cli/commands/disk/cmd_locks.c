/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence locks`, which reads from the quorum disks which host holds each lock.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/disk/node_slots.h"
#include "tools/cli/lib/disk/pool_read.h"
#include "tools/cli/lib/status/lock_processes.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/cli/output.h"
#include "tools/libringfence/pool.h"

static const char *wanted_name, *wanted_node;

static const struct opt opts[] = {
	{"name", "NAME", "Show only the lock with this name", OPT_TEXT, &wanted_name, NULL},
	{"node", "NODE", "Show only the locks of this node ID or host name", OPT_TEXT,
	 &wanted_node, NULL},
	{OPT_DISK_CONFIG},
	{0},
};

static const struct out_col lock_cols[] = {
	{"LOCK", "name", 0, 0},    {"MODE", "mode", 0, 0}, {"STATE", "state", 0, 0},
	{"NODE", "node", 0, true}, {"HOST", "host", 0, 0}, {"HOST-STATE", "host_state", 0, 0},
};

static const struct out_col unreadable_cols[] = {
	{"UNREADABLE-BUCKET", "bucket", 0, true},
	{"NODE", "node", 0, true},
	{"HOST", "host", 0, 0},
	{"HOST-STATE", "host_state", 0, 0},
};

struct lock_host {
	char name[RF_HOST_BYTES];
	const char *state; /* The value of HOST-STATE, or NULL until the slot has been read. */
};

/* Derives the name from a host lease, POOL.NODE. Returns NULL if no lease is readable. */
static const char *read_pool_name(struct merge_reader *g, const struct disk_set *set,
				  char name[RF_NAME_BYTES])
{
	for (uint32_t v = 0; v < set->area.super.volumes; v++) {
		char *suffix;

		merge_read_volume_name(g, set, v, name);
		suffix = strrchr(name, '.');
		if (suffix) {
			*suffix = 0;
			return name;
		}
	}
	return NULL;
}

static void read_lock_host(struct merge_reader *g, const struct disk_set *set, uint32_t node,
			   uint64_t until_ns, struct lock_host *host)
{
	struct rf_slot slot;

	host->state = "unreadable";
	if (!merge_read_slot(g, set, node, NULL, &slot))
		return;
	memcpy(host->name, slot.host, sizeof(host->name));
	if (slot.state == RF_SLOT_FREE)
		host->state = slot.generation ? "left" : "unused";
	else
		host->state = slot_is_silent(set, node, &slot, until_ns) ? "silent" : "joined";
}

static void add_lock_row(struct json_object *rows, const struct pool_lock *lock,
			 const struct lock_host *host)
{
	struct rf_lock_entry e = lock->entry;
	struct json_object *o = out_row(rows);

	if (!lock->is_unreadable) {
		out_name(o, e.name);
		out_text(o, "mode", rf_lock_mode_name(e.wanted));
		out_text(o, "state",
			 e.held == e.wanted ? "held"
			 : e.held           ? "converting"
					    : "requested");
		out_u64(o, "epoch", lock->epoch);
	}
	out_int(o, "node", lock->node);
	out_text(o, "host", *host->name ? host->name : NULL);
	out_text(o, "host_state", host->state);
	out_int(o, "bucket", lock->bucket);
}

static void print_lock_tables(struct json_object *rows, struct json_object *unreadable)
{
	bool has_locks = json_object_array_length(rows);

	if (has_locks)
		out_table(rows, lock_cols, OUT_COLUMN_COUNT(lock_cols));
	if (json_object_array_length(unreadable)) {
		if (has_locks)
			putchar('\n');
		out_table(unreadable, unreadable_cols, OUT_COLUMN_COUNT(unreadable_cols));
	} else if (!has_locks) {
		puts(wanted_name || wanted_node ? "No matching lock is held."
						: "No lock is held.");
	}
}

/* Adds the processes of this host, if its daemon serves the pool. Returns their rows or NULL.
 */
static struct json_object *add_local_processes(struct json_object *doc,
					       const struct disk_set *set, uint32_t only)
{
	struct control_status s = {0};
	struct json_object *rows = NULL;
	struct ringfence_failure failure = {};
	struct rf_ctl_pool pool;

	if (rfl_pool_identify(tool.socket, rf_super_origin(&set->area.super), &pool) &&
	    (!only || only == pool.node) &&
	    lock_processes_add(&s, pool.name, wanted_name, &failure))
		json_lock_processes(rows = out_array(doc, "processes"), &s);
	else
		out_null(doc, "processes");
	if (*failure.text)
		note("%s: Failed to list the processes of this host. %s", pool.name,
		     failure.text);
	free(s.lock_process);
	return rows;
}

/* Prints the locks of the node `only`, or of all nodes if `only` is 0. */
static int print_pool_locks(const struct disk_set *set, uint32_t only)
{
	const struct pool_locks locks = pool_read_locks(set, wanted_name);
	uint64_t until_ns = rf_boot_ns() + 2 * RF_MS_NS * set->area.super.timing.heartbeat_ms;
	struct json_object *doc = out_doc(), *rows, *unreadable, *processes;
	static struct lock_host hosts[RF_NODES_MAX + 1];
	char pool[RF_NAME_BYTES];
	struct merge_reader g;
	size_t bad;

	merge_init(&g, set);
	out_text(doc, "cluster", set->area.super.cluster_name);
	out_text(doc, "pool", read_pool_name(&g, set, pool));
	rows = out_array(doc, "locks");
	unreadable = out_array(doc, "unreadable");
	for (size_t i = 0; i < locks.count; i++) {
		const struct pool_lock *lock = &locks.list[i];

		if (only && lock->node != only)
			continue;
		if (!hosts[lock->node].state)
			read_lock_host(&g, set, lock->node, until_ns, &hosts[lock->node]);
		add_lock_row(lock->is_unreadable ? unreadable : rows, lock, &hosts[lock->node]);
	}
	merge_free(&g);
	free(locks.list);
	bad = json_object_array_length(unreadable);
	processes = add_local_processes(doc, set, only);
	if (!tool.json) {
		print_lock_tables(rows, unreadable);
		lock_processes_print(processes, false, UINT_MAX);
		fflush(stdout);
	}
	out_end(doc);
	if (!bad)
		return 0;
	return fail(RF_EXIT_BAD_DATA,
		    "The list is incomplete, because %zu lock record%s corrupt or unreadable. "
		    "A lock that is not listed may still be held. Run `ringfence repair`.",
		    bad, bad == 1 ? " is" : "s are");
}

static int list_pool_locks(struct disk_set *set)
{
	uint32_t only = 0;
	int rc;

	if (!rf_super_is_pool(&set->area.super))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The quorum area is not a pool, so it has no locks. Run "
			    "`ringfence watch` to see the leaders of its volumes.",
			    set->disk[0].path);
	if (!rf_area_has_majority(&set->area))
		return fail(RF_EXIT_IO,
			    "The locks cannot be determined from %u of %u quorum disks. "
			    "Specify a majority of the disks, or use `ringfence dump --record "
			    "locks` to see one disk's copy.",
			    disk_set_count_members(set), set->area.super.disk_count);
	disk_set_drop_nonmembers(set);
	rc = wanted_node ? slot_resolve_node(set, wanted_node, &only) : 0;
	return rc ?: print_pool_locks(set, only);
}

static int list_locks_of_area(int argc, char **argv)
{
	struct disk_set set;
	int rc = 0;

	if (!argc || (argc == 1 && !strchr(argv[0], '/')))
		rc = disk_use_pool(&argc, &argv);
	if (rc)
		return rc;
	rc = disk_set_open_available(&set, argc, argv) ?: list_pool_locks(&set);
	disk_set_close(&set);
	return rc;
}

static int run_locks(int argc, char **argv)
{
	if (wanted_name && !rf_lock_name_is_valid(wanted_name))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --name: A lock name has 1 to %u bytes and no control "
			    "characters.",
			    RF_LOCK_NAME_BYTES - 1);
	return each_area_run(list_locks_of_area, argc, argv, EACH_AREA_ONLY_POOLS);
}

const struct command_handler cmd_locks = {.opts = opts, .run = run_locks};
