/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes events and time to the step that each epoch is in. See stop.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/param.h>

#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "state.h"

int rf_stop_init(struct daemon *d)
{
	d->stops = calloc(1, sizeof(*d->stops) + d->config.volumes * sizeof(*d->stops->volume));
	if (!d->stops)
		return -ENOMEM;
	d->stops->epoll = -1;
	for (uint32_t i = 0; i < d->config.volumes; i++)
		d->stops->volume[i] =
			(struct rf_volume_stop){.daemon = d, .volume = i, .link.fd = -1};
	return 0;
}

int rf_stop_open(struct daemon *d, const struct rf_stop_ops *ops)
{
	d->stops->ops = ops;
	rf_each_stop(d, s) rf_epoch_record_load(s);
	d->stops->epoll = epoll_create1(EPOLL_CLOEXEC);
	return d->stops->epoll < 0 ? -errno : d->stops->epoll;
}

void rf_stop_close(struct daemon *d)
{
	rf_each_stop(d, s) rf_epoch_guard_dismiss(s);
}

void rf_stop_on_clients_stopped(struct daemon *d, uint32_t volume)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	/* A search must begin after the last program has stopped. */
	if (s->has_clients) {
		s->done &= ~RF_GUARD_FIND_LEFTOVER;
		s->search_ns = 0;
	}
	s->awaits_clients = s->has_clients = false;
	rf_stop_wake(s);
}

void rf_stop_on_hook_done(struct daemon *d, uint32_t volume, uint32_t hook, uint64_t epoch,
			  int32_t status)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	if (epoch != s->record.epoch)
		return;
	if (hook == RF_HOOK_EVENT_PRE_DEMOTE)
		rf_sequence_on_pre_demote(s, status);
	if (hook != RF_HOOK_DEMOTE || s->step < RF_EPOCH_STEP_CLOSING || status == -ECANCELED)
		return;
	rf_cleanup_on_demoted(s, status);
	rf_stop_set_step(s, RF_EPOCH_STEP_CLEANUP);
}

static void on_watch_result(struct rf_volume_stop *s, const struct rf_guard_reply *r)
{
	if (*r->text)
		rf_log(RF_LOG_WARNING,
		       "guard volume=%s: %s A write error that another program receives may go "
		       "unnoticed. Check the devices of the volume.",
		       rf_config_of(rf_stop_volume(s))->name, r->text);
	s->record.is_watched = true;
	rf_epoch_record_save(s);
}

static void read_guard_packets(struct rf_volume_stop *s)
{
	const struct rf_stop_ops *ops = s->daemon->stops->ops;
	struct rf_guard_reply r;
	uint32_t work;

	while (rf_epoch_guard_receive(s, &r, &work)) {
		r.text[sizeof(r.text) - 1] = 0;
		if (r.kind == RF_GUARD_DEVICES_WORK && ops->on_devices_work)
			ops->on_devices_work(s->daemon, s->volume);
		else if (work & RF_GUARD_WATCH)
			on_watch_result(s, &r);
		else if (work & RF_GUARD_FIND_LEFTOVER)
			rf_cleanup_on_search(s, &r);
		else if (r.kind <= RF_GUARD_PROGRESS && rf_stop_is_orderly(s))
			rf_sequence_on_guard(s, &r, work);
	}
}

/* Returns the time of the next call. */
static uint64_t advance_epoch(struct rf_volume_stop *s, uint64_t now_ns)
{
	const bool is_leading =
		s->step == RF_EPOCH_STEP_WATCH || s->step == RF_EPOCH_STEP_LEADS;
	const bool needs_watch =
		is_leading && rf_epoch_guard_watches(s) && !(s->done & RF_GUARD_WATCH);

	rf_epoch_guard_check(s, now_ns);
	if (s->step >= RF_EPOCH_STEP_CLOSING)
		return rf_cleanup_advance(s, now_ns);
	if (rf_stop_is_orderly(s))
		return rf_sequence_advance(s, now_ns);
	if (!needs_watch)
		return UINT64_MAX;
	rf_epoch_guard_request(s, RF_GUARD_WATCH);
	return now_ns + RF_GUARD_CHECK_NS;
}

uint64_t rf_stop_serve(struct daemon *d)
{
	struct epoll_event e[RF_CONFIG_VOLUMES_MAX];
	const int n = epoll_wait(d->stops->epoll, e, RF_CONFIG_VOLUMES_MAX, 0);
	uint64_t next_ns = UINT64_MAX;

	for (int i = 0; i < n; i++)
		read_guard_packets(&d->stops->volume[e[i].data.u32]);
	rf_each_stop(d, s)
	{
		const uint64_t due_ns = advance_epoch(s, rf_loop_clock_ns());

		next_ns = MIN(next_ns, due_ns);
	}
	if (rf_guard_forker_check(d->guard_forker))
		next_ns = MIN(next_ns, rf_loop_clock_ns() + RF_GUARD_CHECK_NS);
	return next_ns;
}
