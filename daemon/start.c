/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Building the daemon: areas, helpers, loop, nodes, network, control socket, in this
 * order. Helpers are forked before there is anything they must not inherit; after
 * this nothing is allocated and nothing is forked.
 */
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/roles/roles.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/area/grown_device.h"
#include "daemon/storage/heartbeat_progress.h"
#include "daemon/storage/reopen.h"
#include "daemon/storage/scrub.h"
#include "daemon/storage/timing_monitor.h"
#include "daemon/storage/volume_wait.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/net/exit_message.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/reload/reload.h"
#include "daemon/restart/restart.h"
#include "daemon/state/leader_state.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/storage/startup_wait.h"
#include "daemon/health/failover.h"
#include "daemon/migrate/migrate.h"

#define LOOP_ENTRIES 256u

/* ---- areas and their nodes ---- */

static void read_host(struct rf_core_config *cfg)
{
	char text[64] = "";
	FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");
	unsigned n = 0;

	gethostname(cfg->host, sizeof(cfg->host) - 1);
	rf_shown(cfg->host); /* as it will be read */
	if (f && fgets(text, sizeof(text), f))
		for (char *c = text; *c && n < 2 * RF_UUID_BYTES; c++) {
			int digit = *c >= '0' && *c <= '9'   ? *c - '0'
				    : *c >= 'a' && *c <= 'f' ? *c - 'a' + 10
							     : -1;

			if (digit >= 0) {
				cfg->boot_id[n / 2] =
					(uint8_t)(cfg->boot_id[n / 2] << 4 | digit);
				n++;
			}
		}
	if (f)
		fclose(f);
}

/* A member, and what the rooms keep of it. NULL: out of memory. */
static struct member *new_member(void)
{
	struct {
		struct member member;
		struct rf_timing_monitor timing;
		struct rf_pulse pulse;
		struct rf_scrub scrub;
		struct rf_leader_state_look look;
	} *all = calloc(1, sizeof(*all));

	if (!all)
		return NULL;
	all->member.timing = &all->timing;
	all->member.pulse = &all->pulse;
	all->member.scrub = &all->scrub;
	all->member.look = &all->look;
	return &all->member;
}

/* What an area is, once it is open: the volumes of the configuration that it has. */
static int add_member(struct daemon *d, struct member *p)
{
	for (uint32_t i = 0; i < RF_VOLUMES_MAX; i++)
		p->config_of[i] = UINT32_MAX;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		if (p->volumes.number[i] == UINT32_MAX)
			continue;
		p->config_of[p->volumes.number[i]] = i;
		d->managed[i].member = p;
		d->managed[i].number = p->volumes.number[i];
	}
	for (uint32_t i = 0; i < d->members; i++)
		if (!memcmp(d->member[i]->area.super.id.area, p->area.super.id.area,
			    RF_UUID_BYTES))
			return rf_give_up(
				RF_EXIT_CONFIG,
				"two areas of the configuration are the same area: give "
				"both volumes the same `area`");
	if (p->area.super.id.nodes > d->config.net.peers_max)
		d->config.net.peers_max = p->area.super.id.nodes;
	d->member[d->members++] = p;
	return RF_EXIT_YES;
}

static int cannot_open(int rc, const char *err)
{
	return rf_give_up(rc == -EBADMSG || rc == -EMEDIUMTYPE ? RF_EXIT_BAD_DATA
			  : rc == -EACCES || rc == -EPERM      ? RF_EXIT_PERMISSION
			  : rc == -EINVAL || rc == -ESRCH      ? RF_EXIT_CONFIG
							       : RF_EXIT_IO,
			  err);
}

/* late: it cannot be opened yet, err says why. */
static int open_area(struct daemon *d, uint32_t index, bool *late, char *err, size_t err_bytes)
{
	struct member *p = new_member();
	int rc;

	if (!p)
		return rf_give_up(RF_EXIT_AGAIN, "out of memory");
	p->daemon = d;
	p->index = index;
	p->timer = (struct rf_timer){.fire = rf_events_wake, .owner = p};
	rf_leader_state_look_open(p);
	*err = 0;
	rc = rf_area_open_configured(&p->area, &p->volumes, &d->config, index,
				     rf_replaced_for(), err, err_bytes);
	if (!rc)
		return add_member(d, p);
	free(p);
	*late = rf_area_error_is_transient(rc);
	return *late ? RF_EXIT_YES : cannot_open(rc, err);
}

static void close_areas(struct daemon *d)
{
	while (d->members) {
		struct member *p = d->member[--d->members];

		rf_area_close(&p->area);
		free(p);
	}
}

static int await_storage(struct daemon *d, const char *socket, const char *why)
{
	int code = rf_restart_decline(d);

	return code || d->leaving ? code : rf_storage_await(d, socket, why);
}

/* All of them, however long that takes. */
static int open_areas(struct daemon *d, const char *socket)
{
	bool late = true;
	int code = RF_EXIT_YES;
	char err[512];

	if (!rf_storage_answers(d))
		code = await_storage(d, socket, RF_STORAGE_HANGS);
	while (late && !code && !d->leaving) {
		late = false;
		for (uint32_t i = 0; i < d->config.areas && !code && !late; i++)
			code = open_area(d, i, &late, err, sizeof(err));
		if (!late)
			break;
		close_areas(d);
		code = await_storage(d, socket, err);
	}
	return code;
}

/* What the disk cannot tell of an earlier incarnation, this host can (rule CRASHED). */
static bool begin_incarnation(struct member *p, const char *socket)
{
	char err[512];
	bool crashed = rf_crash_marker_begin(p->marker, socket, rf_super_origin(&p->area.super),
					     p->daemon->config.node, err, sizeof(err));

	if (err[0])
		rf_log(RF_LOG_WARNING,
		       "%s: an earlier incarnation counts as crashed, the start takes longer",
		       err);
	p->crashed = crashed;
	p->left = !crashed; /* nothing of this one was written yet */
	return crashed;
}

/* After begin_incarnation(), which makes the directory. */
static void recall_epochs(struct member *p, const char *socket, uint64_t *seen)
{
	const struct rf_super *s = &p->area.super;
	char err[512];

	rf_seen_open(&p->seen, socket, rf_super_origin(s), p->daemon->config.node, s->volumes,
		     err, sizeof(err));
	if (err[0])
		rf_log(RF_LOG_WARNING,
		       "%s: a later start will not notice a quorum disk that was put back",
		       err);
	memcpy(seen, p->seen.epoch, sizeof(p->seen.epoch));
	rf_seen_save(&p->seen);
	for (uint32_t d = 0; d < s->disk_count && p->seen.lasting[0]; d++)
		if (p->area.fd[d] >= 0 && p->area.offset[d] && !s->changes)
			rf_grown_save_offset(p->area.offset[d]);
}

/*
 * Requests that can be in flight at once. Per disk: own slot and own pair, a slot of
 * each peer; per volume: sector, history and own ballot (small); region, renewal, fresh region,
 * ballot, commit (middle); all slots and all states, and states for who asks (large). With very
 * many nodes and volumes memory bounds them: the least is one of each kind a disk for one
 * volume, and what finds no room fails with -EBUSY and is tried again with the next beat.
 */
#define MIDDLE_BUDGET_BYTES (64u << 20)
#define LARGE_BUDGET_BYTES (32u << 20)

static uint32_t bounded(uint32_t wanted, uint32_t least, uint32_t bytes, uint32_t budget)
{
	uint32_t fits = budget / bytes;

	return wanted <= fits ? wanted : fits > least ? fits : least;
}

static int open_disks(struct member *p, struct iovec *memory)
{
	const struct rf_super *s = &p->area.super;
	const uint32_t disks = s->disk_count, volumes = s->volumes;
	const uint32_t write = (uint32_t)rf_geo_half_bytes(s);
	const struct rf_core_config cfg = {.super = *s};
	struct rf_disks_shape shape = {
		.disks = disks,
		.record_bytes = s->id.stride_bytes,
		.small_bytes = 2 * s->id.stride_bytes,
		/* one of a volume each for next_leader.c and health/handover_history.c */
		.small = disks * (5 + s->id.nodes + 5 * volumes),
		.middle_bytes = (uint32_t)rf_geo_region_bytes(s),
		.large_bytes = (uint32_t)rf_core_io_max(&cfg),
		.write_bytes = write,
	};

	shape.middle = bounded(disks * (2 + 5 * volumes), 7 * disks, shape.middle_bytes + write,
			       MIDDLE_BUDGET_BYTES);
	shape.large = bounded(disks * (2 * volumes + 1), 3 * disks, shape.large_bytes + write,
			      LARGE_BUDGET_BYTES);
	memcpy(shape.fd, p->area.fd, sizeof(shape.fd));
	memcpy(shape.offset, p->area.offset, sizeof(shape.offset));
	return rf_disks_open(&p->disks, p->daemon->loop, &shape, p->index, rf_events_disk_noted,
			     p, memory);
}

static int start_node(struct member *p, const char *socket, struct iovec *memory)
{
	struct daemon *d = p->daemon;
	const struct rf_super *s = &p->area.super;
	struct rf_core_config cfg = {.super = *s,
				     .node = d->config.node,
				     .incarnation = d->incarnation,
				     .now_ns = rf_loop_clock_ns()};
	struct rf_ports ports;
	void *room;

	cfg.unix_ns = rf_unix_ns();
	cfg.seed = d->incarnation ^ p->index;
	read_host(&cfg);
	cfg.crashed = begin_incarnation(p, socket);
	recall_epochs(p, socket, cfg.seen);
	cfg.priority = rf_settings_priority(p);
	cfg.old = p->old;
	for (uint32_t i = 0; i < s->volumes; i++) {
		uint32_t volume = p->config_of[i];

		if (volume == UINT32_MAX)
			continue;
		rf_bit_set(cfg.candidate, i, true); /* priority 0 abstains: hooks/dispatch.c */
		if (rf_leader_state_open(d->managed[volume].state, rf_geo_payload_bytes(s)) !=
		    0)
			return rf_give_up(RF_EXIT_AGAIN, "out of memory");
	}
	room = calloc(1, rf_node_bytes(&cfg));
	if (!room || open_disks(p, memory) != 0)
		return rf_give_up(RF_EXIT_AGAIN, "out of memory");
	if (rf_migrate_protect_buffers(d, memory) != 0)
		return rf_give_up(RF_EXIT_AGAIN, "disk buffers cannot be kept from children");
	rf_ports_get(p, &ports);
	if (rf_seal_area(d->seal, s->id.area, d->config.node, s->id.nodes) != 0)
		return rf_give_up(RF_EXIT_CONFIG, "too many areas");
	rf_restart_member(p, &cfg);
	p->incarnation = cfg.incarnation;
	p->node = rf_node_init(room, &cfg, &ports);
	return RF_EXIT_YES;
}

/* ---- helpers ---- */

static int start_hooks(struct daemon *d)
{
	struct rf_hooks_ops ops = rf_events_hooks_ops;
	char err[512];
	int rc;

	ops.world = d;
	rc = rf_hooks_start(&d->hooks, &d->config.hooks, &ops, err, sizeof(err));
	if (!rc && rf_hooks_enable_restart(d->hooks, d->config.volumes) != 0)
		return rf_give_up_on(-ENOMEM,
				     "cannot start the hook runner: Cannot allocate memory");
	return rc ? rf_give_up_on(rc, err) : RF_EXIT_YES;
}

static int start_helpers(struct daemon *d, const char *config_path)
{
	int code = start_hooks(d);

	if (!code &&
	    (rf_reopen_start(d) != 0 || rf_volume_device_start(d) != 0 ||
	     rf_reload_start(d, config_path) != 0 || rf_last_will_start(&d->will) != 0))
		code = rf_give_up(RF_EXIT_AGAIN, "the helpers cannot be forked");

	if (!code)
		code = rf_restart_begin(d);
	if (!code && !d->leaving)
		rf_change_arrive(d, config_path);
	return code || d->leaving ? code : rf_fencers_start(d, &rf_events_fencer_ops);
}

/* ---- network, control socket ---- */

static void net_said(void *owner, bool warning, const char *line)
{
	(void)owner;
	rf_log(warning ? RF_LOG_WARNING : RF_LOG_INFO, "network: %s", line);
}

static void net_link(void *owner, bool up)
{
	struct rf_event e = {.kind = RF_EV_LINK, .link.up = up};

	rf_log(up ? RF_LOG_INFO : RF_LOG_WARNING, "network: %s",
	       up ? "there is a carrier again"
		  : "no interface of the heartbeats has a carrier: whoever has one may lead "
		    "instead; look at cable and switch");
	rf_members_event(owner, &e);
}

static int open_net(struct daemon *d)
{
	struct rf_net_ops ops = {
		.owner = d, .got = rf_events_datagram, .said = net_said, .link = net_link};
	char err[512];
	int rc;

	rc = rf_net_open(&d->net, d->loop, &d->config.net, &ops, err, sizeof(err));
	if (rc)
		return rf_give_up_on(rc, err);
	rf_settings_copies(d);
	rf_last_will_net(d->will, d->net);
	return RF_EXIT_YES;
}

static int open_control(struct daemon *d, const char *path)
{
	struct rf_control_ops ops = rf_requests_control_ops;
	struct group *group = getgrnam("ringfence");
	char err[512];
	int rc;

	ops.world = d;
	ops.kept = rf_restart_control(d);
	rc = rf_control_open(&d->control, path, group ? group->gr_gid : getgid(), &ops, err,
			     sizeof(err));
	return rc ? rf_give_up_on(rc, err) : RF_EXIT_YES;
}

static struct managed *new_volumes(uint32_t count)
{
	struct managed *m = calloc(count, sizeof(*m));
	struct rf_leader_state *state = calloc(count, sizeof(*state));

	for (uint32_t i = 0; i < count && m && state; i++)
		m[i].state = &state[i];
	return state ? m : NULL;
}

int rf_start(struct daemon *d, const char *config_path, const char *socket)
{
	static struct rf_metrics metrics;
	static struct rf_policy policy;
	struct iovec memory[RF_AREAS_MAX];
	char err[512];
	uint64_t salt;
	int code;

	d->socket = socket;
	d->stepped = rf_changes_tell;
	d->metrics = &metrics;
	d->policy = &policy;
	gethostname(d->host, sizeof(d->host) - 1);
	rf_shown(d->host);
	d->managed = new_volumes(d->config.volumes);
	if (!d->managed || rf_successor_open(d) != 0 || rf_unhealthy_open(d) != 0 ||
	    rf_metrics_open(d->metrics, d->config.volumes, d->config.areas) != 0 ||
	    getrandom(&d->incarnation, sizeof(d->incarnation), 0) != 8 ||
	    getrandom(&salt, sizeof(salt), 0) != 8)
		return rf_give_up(RF_EXIT_AGAIN, "out of memory");
	d->incarnation |= 1; /* never 0 */
	code = open_areas(d, socket);
	if (!code && !d->leaving)
		code = start_helpers(d, config_path);
	if (d->leaving)
		return code;
	if (!code && rf_loop_open(&d->loop, LOOP_ENTRIES, err, sizeof(err)) != 0)
		code = rf_give_up(RF_EXIT_UNREACHABLE, err);
	if (!code && err[0])
		rf_log(RF_LOG_INFO, "threads reach the disks instead: %s", err);
	if (!code && rf_seal_open(&d->seal, d->incarnation, salt) != 0)
		code = rf_give_up(RF_EXIT_AGAIN, "libsodium cannot be used");
	if (!code)
		rf_seal_keys(d->seal, d->keys);
	for (uint32_t i = 0; i < d->members && !code; i++)
		code = start_node(d->member[i], socket, &memory[i]);
	if (!code && rf_loop_register(d->loop, memory, d->members) != 0)
		code = rf_give_up(RF_EXIT_AGAIN,
				  "disk buffers cannot be registered with io_uring: "
				  "raise LimitMEMLOCK");
	if (!code)
		code = open_net(d);
	if (!code)
		code = open_control(d, socket);
	if (!code) /* last: what does not start must not leave it armed */
		code = rf_policy_start(d);
	return code;
}
