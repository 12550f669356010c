/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the role of this host from the sessions of a volume. See session.h. */
#include <errno.h>

#include "channel.h"
#include "daemon/lib/sys/clock.h"
#include "session.h"

#define QUERY_INTERVAL_MS 200
#define REFUSED_RETRY_MS 1000
/* A daemon that resumes a leadership may take this long to confirm it. */
#define RESUME_MS 60000
/*
 * If the daemon and its state holder have died, nothing has closed the fence. The services then
 * get this time to stop and unmount before the cut.
 */
#define ORPHAN_STOP_MS 3000

static void set_role(struct volume *v, enum leadership role)
{
	supervisor.has_news = true;
	if (v->role != role)
		v->role_ms = rf_boot_ms();
	v->role = role;
	v->cut_ms = 0;
}

/* A supervisor that starts during an orderly stop receives neither BEGIN nor END. */
static void on_query_packet(void *volume, const void *packet)
{
	const union rf_ctl_packet *p = packet;
	struct volume *v = volume;

	if (p && p->h.kind == RF_CTL_ROW_VOLUME && v->query_ms) {
		if (p->volume.role == RF_ROLE_ACTIVE) {
			v->epoch = p->volume.epoch;
			set_role(v, LEAD_STOPPING);
		} else if (p->volume.role != RF_ROLE_JOINING) {
			v->query_ms = 0;
			set_role(v, LEAD_NONE);
		}
	} else if (p && p->h.kind == RF_CTL_DONE) {
		channel_close(&v->query);
		supervisor.has_news = true;
	}
}

static void on_guard_reply(struct volume *v, const struct rf_ctl_done *done)
{
	supervisor.has_news = true;
	if (done->code == RF_EXIT_YES) {
		v->is_refused = false;
		if (v->role == LEAD_UNKNOWN)
			v->query_ms = rf_boot_ms();
		return;
	}
	channel_close(&v->guard);
	if (!v->is_refused)
		journal(SD_WARNING, "%s: ringfenced has refused a session: %.199s", v->name,
			done->text);
	v->is_refused = true;
	if (done->code == RF_EXIT_AGAIN)
		return;
	v->guard.retry_ms = rf_boot_ms() + REFUSED_RETRY_MS;
	set_role(v, LEAD_NONE);
}

static void on_guard_packet(void *volume, const void *packet)
{
	const union rf_ctl_packet *p = packet;
	struct volume *v = volume;

	if (!p) {
		v->is_begun = false;
		v->query_ms = 0;
		if (v->role != LEAD_NONE)
			set_role(v, LEAD_UNKNOWN);
	} else if (p->h.kind == RF_CTL_DONE) {
		on_guard_reply(v, &p->done);
	} else if (p->h.kind == RF_CTL_EVENT && p->event.event == RF_CTL_EV_BEGIN) {
		v->epoch = p->event.epoch;
		v->is_begun = true;
		v->query_ms = 0;
		set_role(v, LEAD_ACTIVE);
	} else if (p->h.kind == RF_CTL_EVENT && p->event.event == RF_CTL_EV_END) {
		set_role(v, LEAD_NONE);
	}
}

static void on_programs_packet(void *volume, const void *packet)
{
	const union rf_ctl_packet *p = packet;
	struct volume *v = volume;

	if (p && p->h.kind == RF_CTL_DONE && p->done.code != RF_EXIT_YES) {
		channel_close(&v->programs);
		v->programs.retry_ms = rf_boot_ms() + REFUSED_RETRY_MS;
	}
	if (!p || p->h.kind != RF_CTL_EVENT || p->event.event != RF_CTL_EV_END)
		return;
	channel_close(&v->programs);
	if (v->role == LEAD_ACTIVE && p->event.epoch == v->epoch)
		set_role(v, LEAD_STOPPING);
}

void session_maintain(struct volume *v)
{
	const int rc = v->guard.source ? -EAGAIN : channel_open(&v->guard, on_guard_packet, v);

	if (!rc)
		channel_send(
			&v->guard,
			(struct rf_ctl_request){.verb = RF_CTL_RUN, .node = RF_CTL_RUN_GUARD},
			v->name, NULL, 0);
	if ((rc == -ENOENT || rc == -ECONNREFUSED) && v->role != LEAD_NONE) {
		set_role(v, LEAD_NONE);
		v->cut_ms = v->role_ms + ORPHAN_STOP_MS;
	}
	/* A daemon that has not replied at all may hang, and its fence then decides. */
	if (v->role == LEAD_UNKNOWN && v->is_adopted &&
	    (v->devices.state == PART_DOWN || has_time_come(v->role_ms + RESUME_MS)) &&
	    (v->query_ms || !v->guard.source) && has_time_come(v->role_ms + REFUSED_RETRY_MS))
		set_role(v, LEAD_NONE);
	if (v->role == LEAD_ACTIVE && !v->programs.source &&
	    !channel_open(&v->programs, on_programs_packet, v))
		channel_send(&v->programs, (struct rf_ctl_request){.verb = RF_CTL_RUN}, v->name,
			     NULL, 0);
	if (!v->query_ms || v->query.source || !has_time_come(v->query_ms))
		return;
	v->query_ms = supervisor.now_ms + QUERY_INTERVAL_MS;
	if (!channel_open(&v->query, on_query_packet, v))
		channel_send(&v->query, (struct rf_ctl_request){.verb = RF_CTL_VOLUME}, v->name,
			     NULL, 0);
}

void session_release(struct volume *v)
{
	channel_send(&v->guard,
		     (struct rf_ctl_request){.verb = RF_CTL_QUIET, .epoch = v->epoch}, v->name,
		     NULL, 0);
	v->is_begun = false;
}

void session_close(struct volume *v)
{
	channel_close(&v->guard);
	channel_close(&v->programs);
	channel_close(&v->query);
	channel_close(&v->resignation);
}
