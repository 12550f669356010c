/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for the cached and queued writes of a session that closes while it holds locks (rule
 * LOCK_WRITEBACK). A program that unlocks does this itself, but a killed program cannot.
 *
 * One helper process serves all sessions that had closed when it started. The sessions stay in
 * the checkpoint until then, so a restarted daemon repeats the writeback.
 */
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/log/log.h"
#include "ringfence/error.h"
#include "service.h"

#define RETRY_US 100000u

/* A write error is reported only once, so this loop repeats only while a device is unusable. */
static void write_back_pool(void *locks, int socket)
{
	const struct rf_locks *l = locks;
	const struct rf_config *c = &l->area->daemon->config;
	const struct rf_config_volume *v = &c->volume[l->lease];
	struct rf_lun_release release = {.inflight_ms = l->area->area.super.timing.inflight_ms};
	struct rf_writeback_reply r = {0};

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		release.is_buffered |=
			l->writeback.state[i] && l->arbiter.owners->session[i].is_buffered;
	for (bool has_reported = false; r.device < v->devices; r.device += !r.error) {
		r.error = -rf_lun_settle(rf_config_device(c, v, r.device), release);
		if (r.error && !has_reported)
			rf_packet_send(socket, &r, sizeof(r), NULL, 0);
		has_reported = r.error != 0;
		if (r.error)
			usleep(RETRY_US);
	}
	rf_packet_send(socket, &r, sizeof(r), NULL, 0);
}

static void on_writeback_reply(void *locks, const struct rf_helper_request *request,
			       int fd[RF_HELPER_FDS])
{
	struct rf_locks *l = locks;
	const struct rf_writeback_reply *r = &l->writeback.reply;
	const struct rf_config *c = &l->area->daemon->config;
	const struct rf_config_volume *v = &c->volume[l->lease];

	(void)request;
	(void)fd;
	if (r->error)
		rf_log(RF_LOG_ERR,
		       "pool %s: Failed to write back the page cache of %s: %s. The locks of "
		       "killed programs stay held until that succeeds. Check the device and "
		       "its paths.",
		       v->name, rf_config_device(c, v, r->device), rf_error_text(r->error));
	for (uint32_t i = 0; !r->error && i < RF_CONTROL_CLIENTS_MAX; i++)
		if (l->writeback.state[i] == RF_WRITEBACK_RUNNING)
			l->writeback.state[i] = RF_WRITEBACK_DONE;
}

static void on_writeback_exit(void *locks, bool had_pending)
{
	(void)had_pending;
	rf_control_wake(((struct rf_locks *)locks)->area->daemon->control);
}

static void start_writeback(struct rf_locks *l)
{
	static const struct rf_helper_ops ops = {.on_reply = on_writeback_reply,
						 .on_exit = on_writeback_exit};
	struct rf_writeback *w = &l->writeback;

	if (!w->helper.ops) {
		w->helper = (struct rf_helper_client){.ops = &ops,
						      .ctx = l,
						      .reply = &w->reply,
						      .reply_bytes = sizeof(w->reply)};
		rf_helper_client_attach(&w->helper, l->area->daemon->loop);
	}
	if (rf_helper_client_start(&w->helper, "ringfence-sync", write_back_pool, l))
		return;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (w->state[i] == RF_WRITEBACK_NEEDED)
			w->state[i] = RF_WRITEBACK_RUNNING;
}

static bool may_have_written(const struct rf_locks *l, uint32_t client)
{
	/* When the lease ends, the fencer waits for the writes. An orphan stays held. */
	return l->area->daemon->config.volume[l->lease].devices && rf_locks_get_epoch(l) &&
	       rf_owners_has_locks(l->arbiter.owners, client,
				   l->arbiter.owners->session[client].is_buffered);
}

bool rf_writeback_is_done(struct rf_locks *l, uint32_t client)
{
	struct rf_writeback *w = &l->writeback;

	if (w->state[client] == RF_WRITEBACK_DONE || !may_have_written(l, client)) {
		w->state[client] = RF_WRITEBACK_NONE;
		return true;
	}
	if (w->state[client] == RF_WRITEBACK_NONE)
		w->state[client] = RF_WRITEBACK_NEEDED;
	if (!rf_helper_client_is_running(&w->helper))
		start_writeback(l);
	return false;
}
