/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the scenario commands that act on nodes, disks, the network and gates, and those
 * that simulate an administrator.
 */
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/fence_caps.h"
#include "daemon/node/decision_text.h"
#include "scenario.h"

void advance_until(struct script *s, uint64_t at)
{
	struct sim *w = s->w;

	while (!s->failed) {
		sim_run_until(w, at);
		if (!w->violated)
			return;
		if (s->oracles || strstr(w->violation, "assertion") ||
		    (s->writes && !strncmp(w->violation, "write:", 6))) {
			s->broken = s->broken || !s->failed;
			fail(s, "%s", w->violation);
		}
		/*
		 * Ignore the violation, because the script wrote records that no node would
		 * write.
		 */
		w->violated = false;
	}
}

static uint64_t option_end_time(struct script *s)
{
	uint64_t ns = option_time(s, "for", 1800000 * RF_MS_NS);

	return s->w->now + ns;
}

/* With the fences expiry and reservation, a program uses the LUN directly. */
static void choose_direct_program(struct script *s, const char *fence, struct fault_mix *a)
{
	if (!fence || (strcmp(fence, "expiry") && strcmp(fence, "reservation")))
		return;
	a->direct = strcmp(fence, "expiry") ? DIRECT_RESERVATION : DIRECT_EXPIRY;
	a->stop_ns = option_time(s, "stop", 0);
	a->unsupervised = option_number(s, "unsupervised", 0);
	memset(a->fence, FENCE_NONE, sizeof(a->fence));
}

static void choose_pool(struct script *s, struct fault_mix *a)
{
	const char *fence = option_text(s, "pool");

	if (!fence)
		return;
	if (strcmp(fence, "expiry") && strcmp(fence, "reservation"))
		fail(s, "no such fence for a pool: %s", fence);
	fault_mix_set_pool(a, strcmp(fence, "expiry") ? DIRECT_RESERVATION : DIRECT_EXPIRY);
	a->locks = (uint32_t)option_number(s, "locks", 2);
	a->lock_buckets = (uint32_t)option_number(s, "buckets", 1);
}

/* Implements the command "cluster", which creates the cluster. README.md lists its options. */
static void cmd_cluster(struct script *s)
{
	const char *quorum = option_text(s, "quorum"), *fence = option_text(s, "fence");
	const char *writes = option_text(s, "writes"), *profile = option_text(s, "profile");
	struct rf_timing *t;
	uint32_t no_vote, bystander;
	struct fault_mix a;

	fault_mix_calm(&a, (uint32_t)option_number(s, "nodes", 3),
		       (uint32_t)option_number(s, "disks", 1),
		       (uint32_t)option_number(s, "volumes", 1));
	a.scripted = true;
	a.quorum = !quorum                       ? a.quorum
		   : !strcmp(quorum, "majority") ? (uint32_t)RF_QUORUM_MAJORITY
						 : (uint32_t)RF_QUORUM_SURVIVORS;
	t = &a.timing;
	if (profile && !rf_timing_profile(profile, t))
		fail(s, "no such profile: %s", profile);
	t->heartbeat_ms = (uint32_t)option_number(s, "heartbeat", t->heartbeat_ms);
	t->suspect_ms = (uint32_t)option_number(s, "suspect", t->suspect_ms);
	t->lease_ms = (uint32_t)option_number(s, "lease", t->lease_ms);
	t->grace_ms = (uint32_t)option_number(s, "grace", t->grace_ms);
	t->hold_ms = (uint32_t)option_number(s, "hold", t->hold_ms);
	t->inflight_ms = (uint32_t)option_number(s, "inflight", t->inflight_ms);
	t->epsilon_ppm = (uint32_t)option_number(s, "epsilon", t->epsilon_ppm);
	for (uint32_t v = 0; v < a.volumes; v++)
		a.fence[v] = fence && !strcmp(fence, "target") ? FENCE_TARGET : FENCE_GATE;
	choose_direct_program(s, fence, &a);
	if (!writes || strcmp(writes, "on"))
		a.write_every_ns = 1ull << 60;
	a.is_diskless = option_number(s, "diskless", 0);
	a.has_machine_id = option_number(s, "machine-id", 0);
	a.has_restarts = option_number(s, "restarts", 0);
	a.other_server = (uint8_t)option_number(s, "other-server", 0);
	a.declares_fences = option_number(s, "declare", 0);
	choose_pool(s, &a);
	/* A nonzero weight reserves a host for the command "twin". */
	a.weight[F_DUPLICATE_NODE] = 1;
	sim_reset(s->w, option_number(s, "seed", 1), &a);
	s->w->super.changes = (uint32_t)option_number(s, "changes", 0);
	no_vote = (uint32_t)option_number(s, "no-vote", 0);
	if (no_vote)
		rf_bit_set(s->w->super.voters, no_vote - 1, false);
	bystander = (uint32_t)option_number(s, "bystander", 0);
	if (bystander)
		s->w->host[bystander - 1].bystander = true;
	for (uint32_t i = 0; i < s->w->hosts; i++)
		s->w->host[i].base_clock_ns = 3600000 * RF_MS_NS;
	s->has_cluster = true;
}

/* Starts a node and advances time by 1 ms, so that the first node started campaigns first. */
static void start_one(struct script *s, struct host *h)
{
	host_start(s->w, h);
	advance_until(s, s->w->now + RF_MS_NS);
}

static void cmd_start(struct script *s)
{
	if (s->words > 1)
		for (uint32_t i = 1; i < s->words; i++)
			start_one(s, parse_host(s, next_word(s, "a node")));
	else
		for (uint32_t i = 0; i < s->w->mix.nodes; i++)
			start_one(s, &s->w->host[i]);
}

static void cmd_start_at_once(struct script *s)
{
	for (uint32_t i = 0; i < s->w->mix.nodes; i++)
		host_start(s->w, &s->w->host[i]);
}

/* Implements "twin N", which starts a second host with the ID of node N. */
static void cmd_duplicate_node(struct script *s)
{
	struct host *h = &s->w->host[s->w->hosts - 1];

	h->id = parse_host(s, next_word(s, "a node"))->id;
	h->is_clone = option_number(s, "clone", 0);
	h->has_marker |= h->is_clone;
	h->absent = false;
	host_start(s->w, h);
}

/* Implements "format", which formats the area without stopping or restarting the daemons. */
static void cmd_format(struct script *s)
{
	operator_format(s->w);
}

static void save_last_incarnation(struct script *s, struct host *h)
{
	if (!h->is_duplicate)
		s->previous_incarnation[h->id] = h->incarnation;
}

static void cmd_kill(struct script *s)
{
	for (uint32_t i = 1; i < s->words; i++) {
		struct host *h = parse_host(s, next_word(s, "a node"));

		save_last_incarnation(s, h);
		host_kill(s->w, h);
	}
}

/* Implements "die N", which kills the daemon and lets its host send the exit message. */
static void cmd_crash(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	save_last_incarnation(s, h);
	host_kill(s->w, h);
	net_send_exit_message(s->w, h, RF_EXIT_MESSAGE_DIED);
}

static void cmd_reboot(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	save_last_incarnation(s, h);
	host_reboot(s->w, h);
}

static void pause_host(struct script *s, bool vm)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	host_pause(s->w, h, time_of(s, next_word(s, "a time")), vm);
}

static void cmd_pause(struct script *s)
{
	pause_host(s, false);
}

static void cmd_freeze(struct script *s)
{
	pause_host(s, true);
}

/* Implements "mark", after which expectations ignore all earlier decisions. */
static void cmd_mark(struct script *s)
{
	s->expecting = true;
}

static void cmd_advance(struct script *s)
{
	advance_until(s, s->w->now + time_of(s, next_word(s, "a time")));
}

static void cmd_drift(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	h->base_clock_ns = host_clock(s->w, h);
	h->base = s->w->now;
	h->drift_ppm = -(int64_t)number_of(s, next_word(s, "ppm"));
}

static void cmd_wall_clock(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	h->wall_clock_lead_ns = time_of(s, next_word(s, "a time"));
}

static void cmd_priority(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	h->priority = (uint32_t)number_of(s, next_word(s, "a priority"));
	if (h->alive)
		operator_admin(s->w, h, RF_ADMIN_PRIORITY, 0, h->priority);
}

static void isolate_host(struct script *s, struct host *h)
{
	for (uint32_t i = 0; i < s->w->hosts; i++) {
		net_cut(s->w, h->index, i, true);
		net_cut(s->w, i, h->index, true);
	}
}

/*
 * Implements "cut", which fails the links of a node ("1"), one direction of a link ("1>2"),
 * both directions ("1-2") or all links ("all").
 */
static void cmd_cut(struct script *s)
{
	for (uint32_t i = 1; i < s->words; i++) {
		char *from = (char *)next_word(s, "a node"), *sign = strpbrk(from, ">-"),
		     direction;
		struct host *a, *b;

		if (!strcmp(from, "all")) {
			memset(s->w->cut, 1, (size_t)s->w->hosts * s->w->hosts);
			continue;
		}
		if (!sign) {
			isolate_host(s, parse_host(s, from));
			continue;
		}
		direction = *sign;
		*sign = 0;
		a = parse_host(s, from);
		b = parse_host(s, sign + 1);
		net_cut(s->w, a->index, b->index, true);
		if (direction == '-')
			net_cut(s->w, b->index, a->index, true);
	}
}

static void cmd_unplug(struct script *s)
{
	net_unplug(s->w, parse_host(s, next_word(s, "a node")));
}

static void cmd_heal(struct script *s)
{
	net_heal(s->w);
}

static struct path *path_of(struct script *s)
{
	const char *who = next_word(s, "a node, or all");
	uint32_t disk = (uint32_t)option_number(s, "disk", 0);

	if (disk >= s->w->super.disk_count) {
		fail(s, "no such disk");
		disk = 0;
	}
	return !strcmp(who, "all") ? &s->w->disk[disk].path : &parse_host(s, who)->path[disk];
}

/*
 * Parses the option only=, which limits a delay to writes, to operations without a write
 * ("reads"), to reads of the node's slot and mailbox ("own"), to reads of a claim region
 * ("claims"), or to reads of the superblock ("head").
 */
static void slow_only(struct script *s, struct path *p)
{
	static const char *const what[] = {"all", "writes", "reads", "own", "claims", "head"};
	const char *only = option_text(s, "only");

	p->only = SLOW_ALL;
	for (uint32_t i = 0; only && i < sizeof(what) / sizeof(*what); i++)
		if (!strcmp(only, what[i]))
			p->only = i;
	if (only && strcmp(only, what[p->only]))
		fail(s, "only=writes, reads, own, claims or head");
}

/*
 * Implements "slow N disk=D by=TIME for=TIME", which delays each disk operation. With stale=1,
 * a read returns the data from the time of its submission.
 */
static void cmd_slow(struct script *s)
{
	struct path *p = path_of(s);

	slow_only(s, p);
	p->stale = option_number(s, "stale", 0);
	p->slow_ns = option_time(s, "by", 0);
	p->slow_until = option_end_time(s);
}

static void cmd_stick(struct script *s)
{
	struct path *p = path_of(s);

	p->stuck_until = option_end_time(s);
}

/* Implements "fail N disk=D for=TIME [only=writes]", which makes disk operations fail. */
static void cmd_fail_path(struct script *s)
{
	struct path *p = path_of(s);
	const char *only = option_text(s, "only");

	if (only && strcmp(only, "writes"))
		fail(s, "only=writes");
	p->reads = only != NULL;
	p->lost_until = option_end_time(s);
}

static void cmd_repair_path(struct script *s)
{
	struct path *p = path_of(s);

	memset(p, 0, sizeof(*p));
}

/*
 * Implements "ghosts on|off", which selects whether a dead daemon's pending writes reach the
 * disk later or are dropped.
 */
static void cmd_delayed_writes(struct script *s)
{
	s->w->mix.delayed_write_ppm = strcmp(next_word(s, "on or off"), "on") ? 0 : 1000000;
}

/*
 * Implements "tears on|off", which selects whether a dead daemon's pending slot and state
 * writes are torn.
 */
static void cmd_torn_writes(struct script *s)
{
	s->w->mix.torn_ppm = strcmp(next_word(s, "on or off"), "on") ? 0 : 1000000;
}

static uint32_t disk_of(struct script *s)
{
	uint64_t disk = number_of(s, next_word(s, "a disk"));

	if (disk < s->w->super.disk_count)
		return (uint32_t)disk;
	fail(s, "no such disk");
	return 0;
}

/* Implements "snapshot DISK". A later "rollback DISK" restores that snapshot. */
static void cmd_snapshot(struct script *s)
{
	disk_snapshot(s->w, disk_of(s));
}

static void cmd_rollback(struct script *s)
{
	uint32_t disk = disk_of(s);

	if (!s->w->disk[disk].snapshot)
		fail(s, "there is no snapshot of disk %u", disk);
	disk_rollback(s->w, disk);
}

static void cmd_erase(struct script *s)
{
	disk_erase(s->w, disk_of(s));
}

static void run_admin_command(struct script *s, uint32_t verb)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s), to = (uint32_t)option_number(s, "to", 0);

	operator_admin(s->w, h, verb, volume, to);
}

static void cmd_put(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	operator_put(s->w, h, volume_of(s));
}

static void cmd_request_stop(struct script *s)
{
	operator_stop(s->w, parse_host(s, next_word(s, "a node"))->id);
}

static void cmd_health(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	struct rf_event e = {.kind = RF_EV_HEALTH};

	e.health.is_healthy = strcmp(next_word(s, "good or bad"), "good") == 0;
	host_event(s->w, h, &e);
}

/* Implements "report N CAUSE", which gives all running nodes a status report of node N. */
static void cmd_report(struct script *s)
{
	struct rf_event e = {.kind = RF_EV_OBSTACLE,
			     .obstacle.node = parse_host(s, next_word(s, "a node"))->id};
	const char *cause = next_word(s, "an obstacle");

	for (uint8_t o = 0; o < RF_OBSTACLE_COUNT && !e.obstacle.reported; o++)
		e.obstacle.reported = strcmp(rf_obstacles[o].cause, cause) ? 0 : o + 1;
	if (!e.obstacle.reported)
		fail(s, "there is no obstacle %s", cause);
	for (uint32_t n = 1; n <= s->w->super.id.nodes; n++)
		host_event(s->w, &s->w->host[n], &e);
}

/* Implements "cost N VALUE", which gives all running nodes the cost of placement on node N. */
static void cmd_cost(struct script *s)
{
	struct rf_event e = {.kind = RF_EV_PLACEMENT,
			     .placement.node = parse_host(s, next_word(s, "a node"))->id};

	e.placement.cost = (uint8_t)atoi(next_word(s, "a cost"));
	for (uint32_t n = 1; n <= s->w->super.id.nodes; n++)
		host_event(s->w, &s->w->host[n], &e);
}

/* Implements "impair N KIND on|off". */
static void cmd_impair(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	const char *name = next_word(s, "an impairment");
	bool is_present = strcmp(next_word(s, "on or off"), "off") != 0;
	enum rf_impairment_kind kind = 0;

	while (kind < RF_IMPAIRMENTS && strcmp(rf_impairment_name(kind), name))
		kind++;
	if (kind == RF_IMPAIRMENTS)
		fail(s, "unknown impairment: %s", name);
	else
		impairment_set(s->w, h, volume_of(s), kind, is_present);
}

/*
 * Implements "abstain N on|off", which forbids or allows the node to lead, as its fencer or an
 * application can.
 */
static void cmd_abstain(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	struct rf_event e = {.kind = RF_EV_CAPABILITIES};

	e.can.abstains = strcmp(next_word(s, "on or off"), "off") != 0;
	e.can.volume = volume_of(s);
	e.can.can = RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN;
	host_event(s->w, h, &e);
}

/* Implements "writes-by N KIND", which reports the host's kind of fence as its fencer would. */
static void cmd_writes_by(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	const char *word = next_word(s, "what its writes pass");
	struct rf_event e = {.kind = RF_EV_CAPABILITIES};
	struct rf_core_volume v;

	e.can.volume = volume_of(s);
	rf_core_volume(rf_node_core(h->node), e.can.volume, &v);
	e.can.can = v.can;
	while (e.can.fence.kind <= RF_FENCED_LAST &&
	       strcmp(rf_fence_kind_name(e.can.fence.kind), word))
		e.can.fence.kind++;
	if (e.can.fence.kind > RF_FENCED_LAST)
		fail(s, "no such fence: %s", word);
	else
		host_event(s->w, h, &e);
}

/*
 * Implements "holds N SECONDS", which reports the host's maximum in-flight time as its fencer
 * would.
 */
static void cmd_inflight_time(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	struct rf_event e = {.kind = RF_EV_CAPABILITIES};
	struct rf_core_volume v;

	e.can.held_s = (uint16_t)strtoul(next_word(s, "seconds"), NULL, 10);
	e.can.volume = volume_of(s);
	rf_core_volume(rf_node_core(h->node), e.can.volume, &v);
	e.can.can = v.can;
	host_event(s->w, h, &e);
}

/* Implements "fence N", which simulates `ringfence fence --wait`. */
static void cmd_fence(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	operator_stop(s->w, h->id);
	fence_begin(s, h);
}

static uint32_t parse_failure_ppm(struct script *s)
{
	return strcmp(next_word(s, "fail or work"), "fail") ? 0 : 1000000;
}

static void cmd_hooks(struct script *s)
{
	s->w->mix.hook_fail_ppm = parse_failure_ppm(s);
}

/* Implements "stops programs=TIME writeback=TIME hangs=1" for all later orderly stops. */
static void cmd_stops(struct script *s)
{
	s->w->mix.programs_stop_ns = option_time(s, "programs", 0);
	s->w->mix.writeback_ns = option_time(s, "writeback", 0);
	s->w->mix.writeback_hang_ppm = option_number(s, "hangs", 0) ? 1000000 : 0;
	s->w->mix.probes_devices = option_number(s, "probes", 0);
}

/*
 * Implements "fences fail|mute|work". A failing fence may still execute a revoke, but a mute
 * fence never does.
 */
static void cmd_fences(struct script *s)
{
	const char *how = next_word(s, "fail, mute or work");
	const char *only = option_text(s, "only");

	s->w->mix.drops_failed_revokes = !strcmp(how, "mute");
	s->w->mix.failing_verb = !only                    ? 0
				 : !strcmp(only, "evict") ? RF_FENCE_EVICT
							  : RF_FENCE_REVOKE;
	s->w->mix.fence_fail_ppm = strcmp(how, "work") ? 1000000 : 0;
	if (strcmp(how, "fail") && strcmp(how, "mute") && strcmp(how, "work"))
		fail(s, "fences fail, are mute or work");
}

/* Implements "gate-shuts N", which closes a gate without a request from the daemon. */
static void cmd_close_gate(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s);
	struct gate *g = &h->gate[volume];

	g->closed = true;
	g->closed_epoch = g->epoch;
	fence_reply(s->w, h, h->run_id, volume, 0, g->epoch, RF_FENCE_FAILED);
}

/*
 * Implements "old-lease N TIME", which gives the node's gate a lease of that length from the
 * previous quorum area.
 */
static void cmd_old_lease(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint64_t ns = time_of(s, next_word(s, "a time"));

	h->gate[0].deadline_ns = host_clock(s->w, h) + ns;
	h->old.quiesce_ms = h->old.expiry_ms =
		(uint32_t)(ns / 1000000) + s->w->super.timing.grace_ms;
	rf_bit_set(h->old.open, h->id - 1, true);
}

/*
 * Implements "write-through N delay=TIME", which issues an application write that takes that
 * long.
 */
static void cmd_write_through(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s);
	uint64_t delay = option_time(s, "delay", RF_MS_NS);

	if (gate_admits(s->w, h, volume))
		gate_write(s->w, h, volume, delay);
	else
		fail(s, "the gate of n%u is shut", h->id);
}

/* Implements "opener N on|off", which simulates a process that holds the gate device open. */
static void cmd_opener(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s);

	h->gate[volume].has_opener = strcmp(next_word(s, "on or off"), "off") != 0;
}

/*
 * Implements "oracles on|off|writes". A script turns the oracles off to write records that no
 * node would write. With "writes", stale writes are still violations.
 */
static void cmd_oracles(struct script *s)
{
	const char *which = next_word(s, "on, writes or off");

	s->oracles = strcmp(which, "off") && strcmp(which, "writes");
	s->writes = !strcmp(which, "writes");
}

static const struct {
	const char *name;
	uint32_t verb;
} operations[] = {
	{"resign", RF_ADMIN_RESIGN},     {"handover", RF_ADMIN_HANDOVER},
	{"admin-pause", RF_ADMIN_PAUSE}, {"admin-resume", RF_ADMIN_RESUME},
	{"shutdown", RF_ADMIN_SHUTDOWN}, {"leave", RF_ADMIN_LEAVE},
};

static const struct {
	const char *name;
	void (*run)(struct script *s);
} verbs[] = {
	{"cluster", cmd_cluster},
	{"start", cmd_start},
	{"start-at-once", cmd_start_at_once},
	{"twin", cmd_duplicate_node},
	{"format", cmd_format},
	{"kill", cmd_kill},
	{"die", cmd_crash},
	{"reboot", cmd_reboot},
	{"pause", cmd_pause},
	{"freeze", cmd_freeze},
	{"advance", cmd_advance},
	{"mark", cmd_mark},
	{"drift", cmd_drift},
	{"wall-clock", cmd_wall_clock},
	{"priority", cmd_priority},
	{"cut", cmd_cut},
	{"unplug", cmd_unplug},
	{"heal", cmd_heal},
	{"slow", cmd_slow},
	{"stick", cmd_stick},
	{"fail", cmd_fail_path},
	{"mend-path", cmd_repair_path},
	{"ghosts", cmd_delayed_writes},
	{"tears", cmd_torn_writes},
	{"snapshot", cmd_snapshot},
	{"erase", cmd_erase},
	{"rollback", cmd_rollback},
	{"put", cmd_put},
	{"order-stop", cmd_request_stop},
	{"health", cmd_health},
	{"impair", cmd_impair},
	{"report", cmd_report},
	{"cost", cmd_cost},
	{"abstain", cmd_abstain},
	{"writes-by", cmd_writes_by},
	{"fence", cmd_fence},
	{"holds", cmd_inflight_time},
	{"hooks", cmd_hooks},
	{"stops", cmd_stops},
	{"fences", cmd_fences},
	{"gate-shuts", cmd_close_gate},
	{"old-lease", cmd_old_lease},
	{"oracles", cmd_oracles},
	{"write-through", cmd_write_through},
	{"opener", cmd_opener},
};

bool run_action_command(struct script *s, const char *verb)
{
	for (uint32_t i = 0; i < sizeof(operations) / sizeof(*operations); i++)
		if (!strcmp(operations[i].name, verb)) {
			run_admin_command(s, operations[i].verb);
			return true;
		}
	for (uint32_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
		if (!strcmp(verbs[i].name, verb)) {
			verbs[i].run(s);
			return true;
		}
	return false;
}
