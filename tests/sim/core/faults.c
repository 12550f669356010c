/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Injects random faults according to the weights of the fault mix, and clears all faults when
 * the fault phase ends.
 */
#include <string.h>

#include "oracle.h"
#include "pool.h"
#include "sim.h"

void fault_next(struct sim *w)
{
	const struct fault_mix *a = &w->mix;

	if (a->scripted || !a->fault_every_ns)
		return;
	schedule_event(w, w->now + rng_range(&w->rng, 1, 2 * a->fault_every_ns), EV_FAULT, 0, 0,
		       0, 0);
}

static enum fault draw_fault(struct sim *w)
{
	uint64_t sum = 0, at;

	for (uint32_t f = 0; f < F_COUNT; f++)
		sum += w->mix.weight[f];
	at = rng_below(&w->rng, sum);
	for (uint32_t f = 0; f < F_COUNT && sum; f++) {
		if (at < w->mix.weight[f])
			return (enum fault)f;
		at -= w->mix.weight[f];
	}
	return F_COUNT;
}

/*
 * Returns the host for the next fault. Leaders are preferred, because their faults matter most.
 */
static struct host *pick_fault_host(struct sim *w, uint32_t volume)
{
	struct host *h = host_leader(w, volume);

	if (h && rng_ppm(&w->rng, w->mix.leader_ppm))
		return h;
	return &w->host[rng_below(&w->rng, w->hosts)];
}

static uint64_t draw_fault_duration(struct sim *w)
{
	uint64_t lease = w->super.timing.lease_ms * RF_MS_NS;

	return rng_scale(&w->rng, lease / 16, 4 * lease);
}

static uint64_t draw_pause_duration(struct sim *w)
{
	return rng_scale(&w->rng, RF_MS_NS + w->mix.pause_min_ns, w->mix.pause_max_ns);
}

static void path_fault(struct sim *w, struct path *p, enum fault f)
{
	uint64_t until = w->now + draw_fault_duration(w);

	if (f == F_PATH_SLOW || f == F_DISK_SLOW) {
		p->slow_until = until;
		p->slow_ns = rng_scale(&w->rng, RF_MS_NS, w->mix.io_slow_ns);
	} else if (f == F_PATH_STUCK || f == F_DISK_STUCK) {
		p->stuck_until = until;
	} else {
		p->lost_until = until;
	}
}

static void inject_medium_error(struct sim *w)
{
	uint32_t d = (uint32_t)rng_below(&w->rng, w->super.disk_count), volume, node, half;
	uint32_t first = 1,
		 last = (uint32_t)(rf_geo_history(&w->super, 0, 0) / w->super.id.stride_bytes);
	uint32_t stride = (uint32_t)rng_range(&w->rng, first, last - 1);

	/* Prefer slots and claim regions, which are few but matter most. */
	if (rng_below(&w->rng, 2))
		stride = (uint32_t)rng_range(&w->rng, 0, w->super.id.nodes - 1) * 2 + 1;
	else if (rng_below(&w->rng, 4))
		stride = (uint32_t)rng_range(
			&w->rng, rf_geo_region(&w->super, 0) / w->super.id.stride_bytes,
			last - 1);
	oracle_stride(w, stride, &volume, &node, &half);
	/*
	 * The value 0 makes the stride readable again, so many of these errors are temporary.
	 */
	w->disk[d].bad[stride] = (uint8_t)rng_below(&w->rng, 3);
	trace(w, "disk %u stride %u %s", d, stride,
	      w->disk[d].bad[stride] ? "cannot be read" : "can be read again");
}

static void inject_link_cut(struct sim *w)
{
	uint32_t a = (uint32_t)rng_below(&w->rng, w->hosts);
	uint32_t b = (uint32_t)rng_below(&w->rng, w->hosts);

	if (a != b)
		net_cut(w, a, b, true);
	else if (!w->program)
		net_unplug(w, &w->host[a]);
}

static void inject_partition(struct sim *w)
{
	uint64_t side = rng_next(&w->rng);

	for (uint32_t a = 0; a < w->hosts; a++)
		for (uint32_t b = 0; b < w->hosts; b++)
			w->cut[a * w->hosts + b] = (side >> a % 64 & 1) != (side >> b % 64 & 1);
	trace(w, "net: two sides %llx", (unsigned long long)(side & ((1ull << w->hosts) - 1)));
}

static void inject_gate_close(struct sim *w, struct host *h, uint32_t volume)
{
	struct gate *g = &h->gate[volume];

	if (!g->epoch || g->closed)
		return;
	trace(w, "gate of n%u on vol=%u shuts by itself", h->id, volume);
	g->closed = true;
	g->closed_epoch = g->epoch;
	fence_reply(w, h, h->run_id, volume, 0, g->epoch, RF_FENCE_FAILED);
}

static void inject_operator_action(struct sim *w, struct host *h, uint32_t volume, enum fault f)
{
	uint32_t node = 1 + (uint32_t)rng_below(&w->rng, w->super.id.nodes);

	switch (f) {
	case F_RESIGN:
		operator_admin(w, h, RF_ADMIN_RESIGN, volume, 0);
		break;
	case F_HANDOVER:
		operator_admin(w, h, RF_ADMIN_HANDOVER, volume, node);
		break;
	case F_OP_PAUSE:
		operator_admin(w, h, rng_below(&w->rng, 2) ? RF_ADMIN_PAUSE : RF_ADMIN_RESUME,
			       volume, 0);
		break;
	case F_SHUTDOWN:
		operator_admin(w, h, RF_ADMIN_SHUTDOWN, volume, 0);
		break;
	case F_EVICT:
		operator_admin(w, h, RF_ADMIN_EVICT, volume, node);
		break;
	case F_STOP_REQUEST:
		operator_stop(w, node);
		break;
	default:
		operator_put(w, h, volume);
	}
}

void fault_inject(struct sim *w, struct host *h, uint32_t volume, enum fault f)
{
	uint32_t disk = (uint32_t)rng_below(&w->rng, w->super.disk_count);

	switch (f) {
	case F_KILL:
		host_kill(w, h);
		break;
	case F_KILL_STEP:
		if (h->alive)
			h->kill_at = 1 + (uint32_t)rng_below(&w->rng, 6);
		break;
	case F_REBOOT:
		host_reboot(w, h);
		break;
	case F_PAUSE:
	case F_VM_PAUSE:
		host_pause(w, h, draw_pause_duration(w), f == F_VM_PAUSE);
		break;
	case F_PATH_SLOW:
	case F_PATH_STUCK:
	case F_PATH_LOST:
		path_fault(w, &h->path[disk], f);
		break;
	case F_DISK_SLOW:
	case F_DISK_STUCK:
	case F_DISK_LOST:
		path_fault(w, &w->disk[disk].path, f);
		break;
	case F_MEDIUM_ERROR:
		inject_medium_error(w);
		break;
	case F_CUT:
		inject_link_cut(w);
		break;
	case F_PARTITION:
		inject_partition(w);
		break;
	case F_NET_HEAL:
		net_heal(w);
		break;
	case F_DUPLICATE_NODE:
		duplicate_node_toggle(w);
		break;
	case F_IMPAIRMENT:
		impairment_inject(w, h, volume);
		break;
	case F_GATE_CLOSE:
		inject_gate_close(w, h, volume);
		break;
	case F_REPLAY:
		net_replay(w);
		break;
	case F_FORGE:
		net_forge(w);
		break;
	case F_FORMAT:
		operator_format(w);
		break;
	case F_ROLLBACK:
		fault_rollback(w);
		break;
	case F_REPLACE:
		replace_begin(w);
		break;
	case F_REPAIR:
		repair_begin(w, volume);
		break;
	default:
		inject_operator_action(w, h, volume, f);
	}
}

static void inject_pool_fault(struct sim *w, struct host *h, enum fault f)
{
	if (f == F_LOCK_CORRUPT)
		pool_corrupt_record(w, h, (uint32_t)rng_below(&w->rng, w->super.disk_count));
	else if (f == F_LOCK_REPEAT)
		pool_repeat_write(w, h, (uint32_t)rng_below(&w->rng, OLD_WRITES));
	else if (f != F_POOL_FENCE)
		fault_inject(w, h, rf_host_lease_of(h->id), f);
	else if (rng_below(&w->rng, 2))
		pool_host(h)->fails_evictions = true;
	else
		pool_host(h)->evict_delay_ns = draw_fault_duration(w);
	w->counters.faults++;
}

void fault_event(struct sim *w)
{
	uint32_t volume = (uint32_t)rng_below(&w->rng, w->super.volumes);
	struct host *h = pick_fault_host(w, volume);
	enum fault f = draw_fault(w);

	/* A spare node ID has records, but no host that could fail. */
	if (w->pool && h->absent && f != F_LOCK_CORRUPT)
		h = w->host;
	/* Forged and replayed datagrams can continue after the fault phase. */
	if (w->phase != PHASE_FAULTS) {
		if (w->mix.replay_quiet) {
			if (f == F_FORGE)
				net_forge(w);
			else
				net_replay(w);
			fault_next(w);
		}
		return;
	}
	if (f != F_COUNT) {
		trace(w, "fault: %s n%u vol=%u", fault_name(f), h->id, volume);
		if (w->pool)
			inject_pool_fault(w, h, f);
		else
			fault_inject(w, h, volume, f);
	}
	fault_next(w);
}

/*
 * Returns true if the mailbox holds a stop request for the host's current incarnation. The
 * request can also be in an area to which the host has yet to switch.
 */
static bool has_stop_request(struct sim *w, const struct host *h)
{
	const uint32_t selected = w->migration.selected;
	bool is_found = false;
	struct rf_mailbox m;

	for (uint32_t area = h->area_index; area <= w->migration.newest; area++) {
		select_area(w, area);
		is_found |= rf_mailbox_decode(disk_cell(w, 0, rf_geo_mailbox(&w->super, h->id)),
					      &w->super.id, h->id, &m) == RF_RECORD_OK &&
			    m.order == RF_ORDER_STOP && m.incarnation == h->incarnation;
	}
	select_area(w, selected);
	return is_found;
}

/*
 * Returns true if the daemon needs a restart to lead again. That is the case after a stop
 * request, or if it could not read its own promises when it joined.
 */
static bool needs_restart(struct sim *w, struct host *h)
{
	struct rf_core_self self;
	struct rf_core_volume v;

	rf_core_self(rf_node_core(h->node), &self);
	if (self.health & RF_HEALTH_STOPPED || has_stop_request(w, h))
		return true;
	for (uint32_t i = 0; i < w->super.volumes && !w->pool; i++) {
		rf_core_volume(rf_node_core(h->node), i, &v);
		if (v.unreadable)
			return true;
	}
	return false;
}

static void stop_host(struct sim *w, struct host *h)
{
	h->absent = true;
	if (h->paused_until)
		host_resume(w, h);
	host_reboot(w, h);
}

void fault_heal_host(struct sim *w, struct host *h)
{
	h->absent = false;
	memset(h->path, 0, sizeof(h->path));
	h->kill_at = 0;
	if (h->is_duplicate) {
		h->absent = true;
		host_kill(w, h);
		return;
	}
	if (h->index >= w->mix.nodes - w->mix.absent) {
		h->absent = true; /* This host stays down for the rest of the run. */
		host_reboot(w, h);
		return;
	}
	if (h->paused_until)
		host_resume(w, h);
	select_area(w, h->area_index);
	if (h->alive) {
		if (needs_restart(w, h))
			host_kill(w, h);
		operator_admin(w, h, RF_ADMIN_RESUME, 0, 0);
		impairment_clear(w, h);
	}
	/* A resumed incarnation would apply the stop request. */
	if (!h->alive && has_stop_request(w, h))
		holder_discard(w, h);
	for (uint32_t v = 0; v < w->super.volumes; v++)
		h->gate[v].has_opener &= host_leads(w, h, v);
	if (!h->alive)
		host_start(w, h);
}

/*
 * Ends all faults but leaves their effects on the records. If the area was formatted under
 * running daemons or rolled back, its records may be invalid. In that case all daemons are
 * stopped, pending writes complete, and the area is formatted again.
 */
void fault_phase_end(struct sim *w)
{
	uint64_t bound = w->super.timing.inflight_ms * RF_MS_NS;
	bool again = w->phase == PHASE_FAULTS && (w->area || w->rolled_back);

	if (w->phase != PHASE_FAULTS) {
		operator_format(w);
	} else {
		trace(w, "faults are over");
		net_heal(w);
		disk_clear_faults(w);
	}
	w->phase = PHASE_FIND;
	w->fault_end = w->now;
	w->find_by = w->now + oracle_live_bound(w) + (again ? bound : 0);
	for (uint32_t i = 0; i < w->hosts && !again; i++)
		fault_heal_host(w, &w->host[i]);
	for (uint32_t i = 0; i < w->hosts && again; i++)
		stop_host(w, &w->host[i]);
	if (again)
		schedule_event(w, w->now + bound, EV_PHASE, 0, 0, 0, 0);
}
