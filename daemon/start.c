/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the daemon's modules in this order: areas, helper processes, event loop, protocol
 * cores, network, control socket. The helpers are forked early, so that they do not inherit the
 * later resources. All memory for normal operation is allocated here.
 */
#include <errno.h>
#include <grp.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/faults/path_monitor.h"
#include "daemon/faults/reports.h"
#include "daemon/guard/link.h"
#include "daemon/roles/roles.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/area/grown_device.h"
#include "daemon/storage/header_watch.h"
#include "daemon/storage/heartbeat_progress.h"
#include "daemon/storage/reopen.h"
#include "daemon/storage/scrub.h"
#include "daemon/storage/timing_monitor.h"
#include "daemon/storage/volume_wait.h"
#include "daemon/node/host_name.h"
#include "daemon/net/exit_message.h"
#include "daemon/lib/log/log.h"
#include "daemon/locks/locks.h"
#include "daemon/metrics/counters.h"
#include "daemon/health/network_probe.h"
#include "daemon/reload/peer_names.h"
#include "daemon/reload/reload.h"
#include "daemon/restart/restart.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "daemon/service/systemd_bus.h"
#include "daemon/stop/daemon_side.h"
#include "daemon/health/supervision.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "host_monitor.h"
#include "daemon/storage/startup_wait.h"
#include "daemon/health/failover.h"
#include "daemon/lib/inflight/transport.h"
#include "daemon/migrate/migrate.h"

#define LOOP_ENTRIES 256u
#define NO_MEMORY_TEXT "Failed to start the daemon: Cannot allocate memory"

static void read_boot_id(uint8_t *id)
{
	char text[64];

	if (rf_sysfs_read_line(text, sizeof(text), "/proc/sys/kernel/random/boot_id"))
		sodium_hex2bin(id, RF_UUID_BYTES, text, strlen(text), "-", NULL, NULL);
}

/*
 * Allocates an area_state together with the per-area state of other modules. Returns NULL if
 * memory is exhausted.
 */
static struct area_state *alloc_area_state(void)
{
	struct {
		struct area_state member;
		struct rf_timing_monitor timing;
		struct rf_heartbeat_progress pulse;
		struct rf_scrub scrub;
		struct rf_header_watch header_watch;
		struct rf_state_reader state_reader;
	} *all = calloc(1, sizeof(*all));

	if (!all)
		return NULL;
	all->member.timing = &all->timing;
	all->member.heartbeat = &all->pulse;
	all->member.scrub = &all->scrub;
	all->member.header_watch = &all->header_watch;
	all->member.state_reader = &all->state_reader;
	return &all->member;
}

/*
 * Adds an opened area to the daemon. Returns
 * RF_EXIT_YES, or an exit code if the area is configured twice.
 */
static int register_area(struct daemon *d, struct area_state *p)
{
	for (uint32_t i = 0; i < RF_VOLUMES_MAX; i++)
		p->config_index[i] = p->state_index[i] = UINT32_MAX;
	for (uint32_t i = 0; i < d->areas; i++)
		if (!memcmp(d->area_state[i]->area.super.id.area, p->area.super.id.area,
			    RF_UUID_BYTES))
			return rf_log_fatal(
				RF_EXIT_CONFIG,
				"Two volumes use the same quorum area but list different "
				"device paths for it. Give the key \"area\" the same value in "
				"all volumes of that quorum area.");
	if (p->area.super.id.nodes > d->config.net.peers_max)
		d->config.net.peers_max = p->area.super.id.nodes;
	d->area_state[d->areas++] = p;
	return RF_EXIT_YES;
}

static int fail_area_open(int rc, const char *err)
{
	return rf_log_fatal(rc == -EBADMSG || rc == -EMEDIUMTYPE ? RF_EXIT_BAD_DATA
			    : rc == -EACCES || rc == -EPERM      ? RF_EXIT_PERMISSION
			    : rc == -EINVAL || rc == -ESRCH      ? RF_EXIT_CONFIG
								 : RF_EXIT_IO,
			    err);
}

/*
 * Opens one configured quorum area and returns RF_EXIT_YES or an exit code. Storage that has
 * not appeared yet is not an error. In that case the function sets *must_wait and writes the
 * reason to `err`.
 */
static int open_area(struct daemon *d, uint32_t index, bool *must_wait, char *err,
		     size_t err_bytes)
{
	struct area_state *p = alloc_area_state();
	int rc;

	if (!p)
		return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	p->daemon = d;
	p->index = index;
	p->timer = (struct rf_timer){.fire = rf_events_on_timer, .owner = p};
	*err = 0;
	rc = rf_area_open_configured(&p->area, &p->volumes, &d->config, index,
				     rf_reexec_new_area_id(), d->silent_paths[index], err,
				     err_bytes);
	if (!rc)
		return register_area(d, p);
	free(p);
	*must_wait = rf_area_error_is_transient(rc);
	return *must_wait ? RF_EXIT_YES : fail_area_open(rc, err);
}

static void close_areas(struct daemon *d)
{
	while (d->areas) {
		struct area_state *p = d->area_state[--d->areas];

		rf_area_close(&p->area);
		free(p);
	}
}

static int wait_for_storage(struct daemon *d, const char *socket, const char *why)
{
	int code = rf_restore_checkpoint(d);

	return code || d->leaving ? code : rf_storage_wait(d, socket, why);
}

/*
 * Opens all areas, and waits without a time limit for storage that is not available yet.
 * Returns RF_EXIT_YES or an exit code.
 */
static int open_areas(struct daemon *d, const char *socket)
{
	bool must_wait = true;
	int code = RF_EXIT_YES;
	char err[512];

	if (!rf_storage_is_responding(d))
		code = wait_for_storage(d, socket, RF_STORAGE_HUNG_TEXT);
	while (must_wait && !code && !d->leaving) {
		must_wait = false;
		for (uint32_t i = 0; i < d->config.areas && !code && !must_wait; i++)
			code = open_area(d, i, &must_wait, err, sizeof(err));
		if (!must_wait)
			break;
		close_areas(d);
		code = wait_for_storage(d, socket, err);
	}
	return code;
}

/*
 * Returns true if the previous run of the daemon crashed, and creates the crash marker for this
 * run. The marker is a local file that a clean shutdown removes, so it reveals even a crash
 * that left no trace on the quorum disks (rule CRASHED).
 */
static bool begin_incarnation(struct area_state *p, const char *socket)
{
	char err[512];
	bool crashed =
		rf_crash_marker_create(p->crash_marker, socket, rf_super_origin(&p->area.super),
				       p->daemon->config.node, err, sizeof(err));

	if (err[0])
		rf_log(RF_LOG_WARNING,
		       "%s. The daemon assumes that its previous run crashed, so joining the "
		       "cluster takes longer.",
		       err);
	p->crashed = crashed;
	/*
	 * This daemon has not written to the quorum disks yet. An exit at this point counts as
	 * a clean shutdown, unless the previous run crashed.
	 */
	p->left_cleanly = !crashed;
	return crashed;
}

/*
 * Reads from a local file the highest epoch that this host has seen for each volume, and stores
 * them in `seen`. Call this after begin_incarnation(), which creates the file's directory.
 */
static void load_seen_epochs(struct area_state *p, const char *socket, uint64_t *seen)
{
	const struct rf_super *s = &p->area.super;
	char err[512];

	rf_seen_epochs_open(&p->seen_epochs, socket, rf_super_origin(s), p->daemon->config.node,
			    s->volumes, err, sizeof(err));
	if (err[0])
		rf_log(RF_LOG_WARNING,
		       "%s. The daemon continues, but at its next start it cannot detect "
		       "whether a quorum disk was rolled back to a snapshot or backup.",
		       err);
	memcpy(seen, p->seen_epochs.epoch, sizeof(p->seen_epochs.epoch));
	rf_seen_epochs_save(&p->seen_epochs);
	for (uint32_t d = 0; d < s->disk_count && p->seen_epochs.persistent_path[0]; d++)
		if (p->area.fd[d] >= 0 && p->area.offset[d] && !s->changes)
			rf_grown_save_offset(p->area.offset[d]);
}

/*
 * Memory limits for the read buffers of each quorum disk. There are three buffer sizes:
 * - Small buffers hold one or two records, such as a node's heartbeat or a volume's epoch.
 * - Medium buffers hold the election records of one volume. Elections, lease renewals and
 *   commits of application state use them.
 * - Large buffers hold the heartbeats of all nodes, or all committed application states.
 *
 * With many nodes and volumes, the limits reduce the number of concurrent reads, and further
 * reads wait for a buffer. Lease renewals always have at least 32 buffers, which is the default
 * queue depth of an iSCSI LUN (node.session.queue_depth in iscsid.conf).
 */
#define SMALL_BUDGET_BYTES (512u << 10)
#define MEDIUM_BUDGET_BYTES (4u << 20)
#define LARGE_BUDGET_BYTES (2u << 20)
#define READS_MIN 32u
#define LARGE_READS_MIN 4u

static struct rf_pool_size size_read_pool(uint64_t bytes, uint32_t wanted, uint32_t min,
					  uint32_t budget)
{
	uint32_t limit = budget / bytes > min ? (uint32_t)(budget / bytes) : min;

	return (struct rf_pool_size){(uint32_t)bytes, wanted < limit ? wanted : limit};
}

static int create_disk_queue(struct area_state *p, struct iovec *memory)
{
	const struct rf_super *s = &p->area.super;
	const uint32_t volumes = s->volumes, stride = s->id.stride_bytes;
	/*
	 * These are the most requests of each size that can be pending on one disk. Of a
	 * volume's six small requests, one is for next_leader.c and one for
	 * handover_history.c.
	 */
	const uint32_t small = 5 + s->id.nodes + 6 * volumes;
	/* A pool adds lock writes and large lock reads, and two reads for listings and checks.
	 */
	const uint32_t locks = rf_super_is_pool(s) ? RF_CORE_LOCK_IO_MAX + 2 : 0;
	const uint32_t medium = 3 + 6 * volumes, large = 2 + 2 * volumes + locks;
	const struct rf_core_config cfg = {.super = *s};
	struct rf_disks_config disk_config = {
		.disks = s->disk_count,
		.record_bytes = stride,
		.requests = s->disk_count * (small + medium + large + locks),
		.read = {size_read_pool(2ull * stride, small, READS_MIN, SMALL_BUDGET_BYTES),
			 size_read_pool(rf_geo_region_bytes(s), medium, READS_MIN,
					MEDIUM_BUDGET_BYTES),
			 size_read_pool(rf_core_io_max(&cfg), large, LARGE_READS_MIN,
					LARGE_BUDGET_BYTES)},
		/*
		 * Every write that can be pending has a buffer. Each volume writes its ballot,
		 * epoch sector, history and state. The other buffers are for the slot and for
		 * repairs.
		 */
		.write = {{s->sector_bytes, 4 + 3 * volumes},
			  {(uint32_t)rf_geo_half_bytes(s), 2 + volumes + locks}},
	};

	memcpy(disk_config.fd, p->area.fd, sizeof(disk_config.fd));
	memcpy(disk_config.offset, p->area.offset, sizeof(disk_config.offset));
	return rf_disks_open(&p->disks, p->daemon->loop, &disk_config, p->index,
			     rf_events_observe_disk, p, memory);
}

/* Returns true if this kernel runs the initiator for every quorum disk (assumption A8). */
static bool owns_paths(const struct rf_area *area)
{
	struct rf_transport t;
	char path[32];

	for (uint32_t i = 0; i < area->super.disk_count; i++) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", area->fd[i]);
		if (rf_transport_of(path, &t) || !t.links)
			return false;
	}
	return true;
}

static int start_node(struct area_state *p, const char *socket, struct iovec *memory)
{
	struct daemon *d = p->daemon;
	const struct rf_super *s = &p->area.super;
	struct rf_core_config cfg = {.super = *s,
				     .node = d->config.node,
				     .incarnation = d->incarnation,
				     .now_ns = rf_loop_clock_ns()};
	struct rf_effect_ops ops;
	void *node_memory;

	cfg.unix_ns = rf_unix_ns();
	cfg.seed = d->incarnation ^ p->index;
	rf_host_name_read(cfg.host);
	memcpy(cfg.boot_id, d->boot_id, sizeof(cfg.boot_id));
	cfg.crashed = begin_incarnation(p, socket);
	rf_persistent_marker_create(socket, owns_paths(&p->area), &cfg);
	p->owns_persistent_marker = cfg.previous_boot != RF_BOOT_CRASHED;
	load_seen_epochs(p, socket, cfg.seen_epochs);
	cfg.priority = rf_area_priority(p);
	cfg.old_leases = p->old_leases;
	cfg.old_writes_ms = p->area.settle_ms;
	p->has_old_sessions = p->is_kept && d->sessions_fd;
	for (uint32_t i = 0; i < s->volumes; i++) {
		uint32_t volume = p->config_index[i];

		/*
		 * Register this node as a candidate for every configured volume. If the volume
		 * has priority 0, hooks/dispatch.c later keeps the node out of its elections.
		 */
		rf_bit_set(cfg.candidate, i, p->state_index[i] != UINT32_MAX);
		if (volume != UINT32_MAX &&
		    rf_leader_state_open(&d->volume_state[volume], s) != 0)
			return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	}
	node_memory = calloc(1, rf_node_bytes(&cfg));
	if (!node_memory || rf_follower_state_init(p) != 0 ||
	    create_disk_queue(p, memory) != 0 ||
	    rf_locks_open(p, rf_restart_lock_checkpoint(p), &cfg) != 0)
		return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	if (rf_migrate_protect_buffers(d, memory) != 0)
		return rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to start the daemon: madvise() could not exclude "
				    "the disk buffers from child processes.");
	rf_effects_get_ops(p, &ops);
	if (rf_aead_add_area(d->aead, s->id.area, d->config.node, s->id.nodes) != 0)
		return rf_log_fatal(RF_EXIT_CONFIG,
				    "The configuration has too many quorum areas.");
	rf_restart_restore_area(p, &cfg);
	p->incarnation = cfg.incarnation;
	p->node = rf_node_init(node_memory, &cfg, &ops);
	return RF_EXIT_YES;
}

static int start_hooks(struct daemon *d)
{
	struct rf_hooks_ops ops = rf_events_hooks_ops;
	char err[512];
	int rc;

	ops.ctx = d;
	rf_hooks_set_pools(&d->config);
	rf_hooks_set_socket(d->socket);
	rc = rf_hooks_start(&d->hooks, &d->config.hooks, &ops, err, sizeof(err));
	if (!rc && rf_hooks_enable_restart(d->hooks, d->config.volumes) != 0)
		return rf_log_fatal_errno(
			-ENOMEM, "Failed to start the hook runner: Cannot allocate memory");
	return rc ? rf_log_fatal_errno(rc, err) : RF_EXIT_YES;
}

static int start_helpers(struct daemon *d, const char *config_path)
{
	int code = start_hooks(d);

	if (!code && rf_exit_message_create(&d->exit_messages) != 0)
		code = rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	/* The checkpoint can shorten a list of LUNs, which the other helpers then inherit. */
	if (!code)
		code = rf_restart_begin(d);
	if (!code && !d->leaving &&
	    (rf_guard_ensure_forker(&d->guard_forker->helper) != 0 || rf_reopen_start(d) != 0 ||
	     rf_volume_wait_start(d) != 0 || rf_host_monitor_start(d) != 0 ||
	     rf_path_monitor_start(d) != 0 || rf_reports_create(d) != 0 ||
	     rf_reload_start(d, config_path) != 0 || rf_peer_names_start(d) != 0 ||
	     rf_network_probe_start(d) != 0))
		code = rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to fork the daemon's helper processes. Check the "
				    "memory and process limits of the service.");
	if (!code && !d->leaving)
		code = rf_migrate_switch_areas(d, config_path);
	return code || d->leaving ? code : rf_fencers_start(d, &rf_events_fencer_ops);
}

static void log_network_event(void *owner, bool warning, const char *line)
{
	(void)owner;
	rf_log(warning ? RF_LOG_WARNING : RF_LOG_INFO, "network: %s", line);
}

static void on_link_change(void *owner, bool up)
{
	struct rf_event e = {.kind = RF_EV_LINK, .link.up = up};

	rf_log(up ? RF_LOG_INFO : RF_LOG_WARNING, "network: %s",
	       up ? "A heartbeat interface has a carrier again."
		  : "All heartbeat interfaces have lost their carrier. A node that is still "
		    "connected may take over this node's volumes. Check the cable and the "
		    "switch.");
	rf_dispatch_to_all_areas(owner, &e);
}

static int open_net(struct daemon *d)
{
	struct rf_net_ops ops = {.owner = d,
				 .on_datagram = rf_events_on_datagram,
				 .log = log_network_event,
				 .on_link_change = on_link_change};
	char err[512];
	int rc;

	rc = rf_net_open(&d->net, d->loop, &d->config.net, &ops, err, sizeof(err));
	if (rc)
		return rf_log_fatal_errno(rc, err);
	rf_update_duplicate_filter(d);
	rf_exit_message_set_net(d->exit_messages, d->net);
	return RF_EXIT_YES;
}

static int open_control(struct daemon *d, const char *path)
{
	struct rf_control_ops ops = rf_control_backend_ops;
	struct group *group = getgrnam("ringfence");
	char err[512];
	int rc;

	ops.ctx = d;
	ops.checkpoint = rf_restart_control_checkpoint(d);
	rc = rf_control_open(&d->control, path, group ? group->gr_gid : getgid(), &ops, err,
			     sizeof(err));
	return rc ? rf_log_fatal_errno(rc, err) : RF_EXIT_YES;
}

/* Assigns an element of d->volume_state to a volume of an area. */
static struct volume_state *link_volume(struct area_state *p, uint32_t number, uint32_t index)
{
	struct volume_state *m = &p->daemon->volume_state[index];

	p->state_index[number] = index;
	m->area_state = p;
	m->number = number;
	return m;
}

/*
 * Creates the state of the configured volumes and of the foreign leases, whose number is known
 * only when the areas are open. Returns an exit code.
 */
static int create_volume_states(struct daemon *d)
{
	uint32_t next_foreign = d->config.volumes;

	d->state_count = d->config.volumes;
	for (uint32_t i = 0; i < d->areas; i++)
		if (rf_is_pool(d->area_state[i]))
			d->state_count += d->area_state[i]->area.super.volumes - 1;
	if (d->state_count > RF_CONFIG_VOLUMES_MAX) {
		rf_log(RF_LOG_ERR,
		       "The configuration has too many volumes and pools. A pool counts once "
		       "for each of its node IDs, which gives a total of %u. The maximum is "
		       "%u.",
		       d->state_count, RF_CONFIG_VOLUMES_MAX);
		return RF_EXIT_CONFIG;
	}
	d->volume_state = calloc(d->state_count, sizeof(*d->volume_state));
	if (!d->volume_state)
		return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct area_state *p = d->area_state[d->config.volume[i].area];
		struct volume_state *m = link_volume(p, p->volumes.number[i], i);

		p->config_index[m->number] = i;
		p->is_kept = rf_is_pool(p) &&
			     rf_config_find_fence(&d->config.volume[i], RF_CAP_ABORTS);
		m->state = calloc(1, sizeof(*m->state));
		if (!m->state)
			return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
		for (uint32_t n = 0; rf_is_pool(p) && n < p->area.super.volumes; n++)
			if (n != m->number)
				link_volume(p, n, next_foreign++)->own_lease = m;
	}
	return RF_EXIT_YES;
}

int rf_daemon_start(struct daemon *d, const char *config_path, const char *socket)
{
	static struct rf_metrics metrics;
	static struct rf_watchdog_policy policy;
	static struct rf_guard_forker guard_forker;
	struct iovec memory[RF_AREAS_MAX];
	char err[512];
	uint64_t salt;
	int code;

	d->socket = socket;
	d->after_step = rf_role_notify;
	d->metrics = &metrics;
	d->watchdog = &policy;
	d->guard_forker = &guard_forker;
	rf_host_name_read(d->host);
	read_boot_id(d->boot_id);
	d->has_units = !strcmp(socket, RF_CTL_PATH) && !access(RF_SYSTEMD_SOCKET, F_OK);
	if (rf_next_leader_init(d) != 0 || rf_stop_init(d) != 0 || rf_failover_init(d) != 0 ||
	    rf_metrics_open(d->metrics, d->config.volumes, d->config.areas) != 0 ||
	    getrandom(&d->incarnation, sizeof(d->incarnation), 0) != 8 ||
	    getrandom(&salt, sizeof(salt), 0) != 8)
		return rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	/* Avoid 0 as the ID of this daemon run (incarnation), because 0 means "none". */
	d->incarnation |= 1;
	code = open_areas(d, socket);
	if (!code && !d->leaving)
		code = create_volume_states(d);
	if (!code && !d->leaving && rf_supervision_init(d) != 0)
		code = rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	if (!code && !d->leaving)
		code = rf_host_name_check_node_id(d);
	if (!code && !d->leaving)
		code = start_helpers(d, config_path);
	if (d->leaving)
		return code;
	if (!code && rf_loop_open(&d->loop, LOOP_ENTRIES, err, sizeof(err)) != 0)
		code = rf_log_fatal(RF_EXIT_UNREACHABLE, err);
	if (!code && err[0])
		rf_log(RF_LOG_INFO, "Using threads for disk I/O: %s", err);
	if (!code && rf_aead_create(&d->aead, d->incarnation, salt) != 0)
		code = rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to initialize datagram encryption (libsodium).");
	if (!code)
		rf_aead_set_keys(d->aead, d->keys);
	for (uint32_t i = 0; i < d->areas && !code; i++)
		code = start_node(d->area_state[i], socket, &memory[i]);
	if (!code && rf_loop_register_memory(d->loop, memory, d->areas) != 0)
		code = rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to register the disk buffers with io_uring. Raise "
				    "LimitMEMLOCK in the service unit.");
	if (!code)
		code = open_net(d);
	if (!code)
		code = open_control(d, socket);
	if (!code && rf_stop_attach(d, rf_effects_run_hook) != 0)
		code = rf_log_fatal(RF_EXIT_AGAIN, NO_MEMORY_TEXT);
	/* The watchdog is opened last, so that a failed start does not leave it armed. */
	if (!code)
		code = rf_watchdog_start(d);
	return code;
}
