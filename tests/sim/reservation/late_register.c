/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Arranges the race that needs too many coincidences to be frequent at random. A host writes in
 * an epoch that began without some of its paths. Its fencer is paused just before it registers
 * the first of them, and a rival takes over. The other paths return and the map is reloaded.
 * The rival's fencer may be restarted while its abort waits for a stalled write.
 */
#include "world.h"

static void restore_paths(void *host, uint64_t arg)
{
	struct host *h = host;

	(void)arg;
	for_each_path (p, h)
		if (p->cut)
			path_restore(p, false);
}

static void fence_unaware_host(void *host, uint64_t pause)
{
	struct host *h = host;

	h->unreadable_until = now + pause + SECOND;
	supersede(&hosts[(h->number + 1) % mix.hosts], h);
}

static void pause_before_register(struct host *h)
{
	struct host *rival = &hosts[(h->number + 1) % mix.hosts];
	const uint64_t pause = draw_time(400 * MS, 1500 * MS);
	struct path *last = &h->path[mix.paths - 1];

	if (is_abort_trusted() && carries_data(last) && one_in(2))
		stall_write(last, mix.abort_ms * MS - 100 * MS);
	pause_fencer(h, pause);
	fence_unaware_host(h, pause);
	schedule_event(pause / 2, restore_paths, h, 0);
	schedule_event(pause - MS, reload_map, h, 0);
	if (one_in(2))
		schedule_event(pause + draw_time(5 * MS, 50 * MS), fencer_restart, rival, 0);
}

/* The command fails at once, and arrives after the host has repeated it and has been fenced. */
static void delay_register(struct host *h)
{
	const uint64_t fenced_in = mix.grace_ms * MS * 9 / 10;

	h->delays_command = true;
	schedule_event(fenced_in, fence_unaware_host, h, 0);
}

static bool has_new_epoch(struct host *h)
{
	supersede(h, h);
	return is_active(h);
}

void check_late_register(struct host *h)
{
	if (mix.paths < 2 || mix.array.nvme || !array_has_room())
		return;
	trace("host %u: races with a late REGISTER", h->number + 1);
	is_settled = false;
	for (unsigned i = 0; i + 1 < mix.paths; i++) {
		path_cut(&h->path[i]);
		h->path[i].is_offline = true;
	}
	/* An epoch of the rival in between removes the keys of the paths that are down. */
	supersede(&hosts[(h->number + 1) % mix.hosts], h);
	run_for(2 * SECOND + mix.abort_ms * MS);
	await(has_new_epoch, h, get_recovery_limit(), "begin an epoch without some paths");
	run_for(SECOND);
	mix.write_us = 50 * MS;
	h->before_register =
		mix.grace_ms > 700 && one_in(2) ? delay_register : pause_before_register;
	path_restore(h->path, false);
	run_for(2 * mix.check_ms * MS);
	restore_paths(h, 0);
	run_for(4 * SECOND + mix.abort_ms * MS);
}
