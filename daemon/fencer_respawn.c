/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fencers, and who starts them again; see fencer_respawn.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/timing.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/fatal.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/fencer_args.h"
#include "daemon/restart/restart.h"
#include "fencer_respawn.h"
#include "ringfence/error.h"
#include "ringfence/restart.h"

#define PASSED RF_HELPER_FDS /* descriptors: its socket, and itself */

struct started { /* from the helper; rc 0: both descriptors travel with it */
	uint32_t volume;
	int32_t rc;
};

struct rf_fencers {
	struct daemon *daemon;
	struct rf_helper helper;
	struct rf_packets packets;
	struct started started;
	struct rf_timer timer;
	struct {
		uint64_t again_ns; /* 0 = nothing to do */
		uint64_t started_ns;
		uint32_t wait_ms;
		bool flush_failure_logged;
		bool is_retired; /* its fencer was told to exit, to be replaced */
	} volume[RF_CONFIG_VOLUMES_MAX];
};

/* ---- the helper ---- */

static int spawn(struct daemon *d, uint32_t volume, int fd[PASSED])
{
	static struct rf_fence_args a;
	int pair[2], rc;
	pid_t pid;

	rf_fencer_args(&a, d, volume, false);
	rf_fencer_add_cache_args(&a, d, volume);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return -errno;
	rc = rf_fencer_spawn(a.argv, pair[1], &pid);
	close(pair[1]);
	fd[0] = pair[0];
	if (!rc) {
		fd[1] = pidfd_open(pid, 0);
		rc = fd[1] < 0 ? -errno : 0;
	}
	if (rc)
		close(pair[0]); /* which ends it, if it was started */
	return rc;
}

static void help(void *daemon, int socket)
{
	struct daemon *d = daemon;
	struct started b = {0};

	while (rf_helper_asked(socket, &b.volume, sizeof(b.volume))) {
		int fd[PASSED] = {-1, -1};

		while (waitpid(-1, NULL, WNOHANG) > 0) /* those of before */
			;
		b.rc = spawn(d, b.volume, fd);
		if (rf_helper_send(socket, &b, sizeof(b), fd, b.rc ? 0 : PASSED))
			return;
		for (unsigned i = 0; !b.rc && i < PASSED; i++)
			close(fd[i]);
	}
}

/* ---- the page cache ---- */

/* Call when the volume has a new fencer. The core is notified with the fencer's HELLO. */
static void reset_cache_state(struct daemon *d, uint32_t volume)
{
	struct managed *m = &d->managed[volume];

	m->has_cache = rf_fencer_has_cache(&d->config.volume[volume]) &&
		       rf_fencer_can_flush(m->fencer);
	rf_unsafe_set(m, RF_UNSAFE_CACHE, "");
}

int rf_fencers_flush(struct daemon *d, uint32_t volume, const struct rf_fence_request *request)
{
	const struct managed *m = &d->managed[volume];

	if (!request->deadline_ns)
		return rf_fencer_ask(m->fencer, request,
				     m->member->area.super.timing.lease_ms * RF_MS_NS);
	rf_fencer_hint(m->fencer, request);
	return 0;
}

void rf_fencers_flushed(struct daemon *d, uint32_t volume, const struct rf_fence_reply *reply)
{
	struct managed *m = &d->managed[volume];
	bool *was_logged = &d->fencers->volume[volume].flush_failure_logged;
	bool has_failed = reply->result == RF_FENCE_FAILED;
	struct rf_event e = {.kind = RF_EV_FENCE,
			     .fence = {.volume = m->number,
				       .verb = RF_FENCE_FLUSH,
				       .epoch = reply->epoch,
				       .result = reply->result}};

	if (has_failed && !*was_logged)
		rf_log(RF_LOG_WARNING,
		       "fencer volume=%s: The page cache of the volume was not flushed: %s. No "
		       "leadership can begin or end here until that succeeds. Check the device "
		       "and its paths.",
		       d->config.volume[volume].name, reply->text);
	*was_logged = has_failed;
	if (!has_failed && rf_unsafe_set(m, RF_UNSAFE_CACHE,
					 reply->result == RF_FENCE_BUSY ? reply->text : ""))
		rf_volume_can(m);
	if (reply->id)
		rf_member_event(m->member, &e);
}

/* ---- the daemon: the beginning ---- */

static int start_one(struct daemon *d, uint32_t i, const struct rf_fencer_ops *from)
{
	struct rf_fencer_ops ops = *from;
	struct rf_fencer_kept *kept = rf_restart_fencer(d, i);
	struct rf_fence_args a;
	char err[512];
	int rc;

	ops.owner = d;
	d->managed[i].unfit = true;
	if (kept && kept->fd >= 0)
		return rf_fencer_resume(&d->managed[i].fencer, kept, i, &ops)
			       ? rf_give_up(RF_EXIT_AGAIN, "out of memory")
			       : RF_EXIT_YES;
	rf_fencer_args(&a, d, i, !rf_restart_was_open(d, i));
	rf_fencer_add_cache_args(&a, d, i);
	rc = rf_fencer_start(&d->managed[i].fencer, a.argv, i, &ops, err, sizeof(err));
	if (rc)
		return rf_give_up_on(rc, err);
	rf_fencer_keep(d->managed[i].fencer, kept);
	return RF_EXIT_YES;
}

int rf_fencers_start(struct daemon *d, const struct rf_fencer_ops *ops)
{
	int code = RF_EXIT_YES;

	d->fencers = calloc(1, sizeof(*d->fencers));
	if (!d->fencers)
		return rf_give_up(RF_EXIT_AGAIN, "out of memory");
	d->fencers->daemon = d;
	d->fencers->helper.fd = -1;
	if (rf_helper_start(&d->fencers->helper, "ringfence-start", help, d) != 0)
		return rf_give_up(RF_EXIT_AGAIN,
				  "the helper that starts fencers cannot be forked");
	for (uint32_t i = 0; i < d->config.volumes && !code; i++)
		code = start_one(d, i, ops);
	for (uint32_t i = 0; i < d->config.volumes && !code; i++)
		reset_cache_state(d, i);
	return code;
}

/* ---- and again ---- */

static void arm(struct rf_fencers *f)
{
	uint64_t at = 0;

	for (uint32_t i = 0; i < f->daemon->config.volumes; i++) {
		uint64_t again = f->volume[i].again_ns;

		if (again && (!at || again < at))
			at = again;
	}
	rf_loop_timer(f->daemon->loop, &f->timer, at);
}

static void try_again(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_fencers *f = t->owner;

	for (uint32_t i = 0; i < f->daemon->config.volumes; i++) {
		if (!f->volume[i].again_ns || f->volume[i].again_ns > now_ns)
			continue;
		f->volume[i].again_ns = 0;
		if (f->helper.fd >= 0 && !rf_helper_ask(&f->helper, &i, sizeof(i)))
			f->volume[i].again_ns = now_ns + RF_RESTART_MAX_MS * RF_MS_NS;
	}
	arm(f);
}

/* The longer it lived, the sooner. */
static void later(struct rf_fencers *f, uint32_t volume)
{
	uint64_t now = rf_loop_clock_ns();
	uint32_t *wait = &f->volume[volume].wait_ms;

	*wait = rf_restart_wait_ms(*wait, (now - f->volume[volume].started_ns) / RF_MS_NS);
	f->volume[volume].again_ns = now + *wait * RF_MS_NS;
	arm(f);
}

void rf_fencers_replace_outdated(struct daemon *d, uint32_t volume)
{
	struct rf_fencer *fencer = d->managed[volume].fencer;

	if (rf_fencer_can_flush(fencer) || d->leaving || d->fencers->helper.fd < 0)
		return;
	rf_log(RF_LOG_INFO,
	       "fencer volume=%s: Replacing the fencer of the previous release, because its "
	       "leadership has ended.",
	       d->config.volume[volume].name);
	d->fencers->volume[volume].is_retired = true;
	rf_fencer_dismiss(fencer);
}

bool rf_fencers_died(struct daemon *d, uint32_t volume)
{
	struct rf_fencers *f = d->fencers;
	const char *name = d->config.volume[volume].name;

	if (f->helper.fd < 0) {
		rf_log(RF_LOG_ERR,
		       "fencer volume=%s: died, and so did who would start it again: nothing "
		       "can be granted, revoked or evicted; restart ringfenced",
		       name);
		return true;
	}
	later(f, volume);
	if (f->volume[volume].is_retired)
		return false;
	rf_log(RF_LOG_ERR,
	       "fencer volume=%s: died: nothing can be granted, revoked or evicted until it is "
	       "started again, in %u ms",
	       name, f->volume[volume].wait_ms);
	return true;
}

static void adopt(struct rf_fencers *f, const struct started *b, int fd[PASSED])
{
	struct daemon *d = f->daemon;
	const char *name = d->config.volume[b->volume].name;

	if (b->rc) {
		rf_log(RF_LOG_ERR, "fencer volume=%s: cannot be started again: %s", name,
		       rf_error_text(-b->rc));
		later(f, b->volume);
		return;
	}
	f->volume[b->volume].started_ns = rf_loop_clock_ns();
	rf_fencer_adopt(d->managed[b->volume].fencer, fd[0], fd[1]);
	fd[0] = fd[1] = -1;
	f->volume[b->volume].is_retired = false;
	reset_cache_state(d, b->volume);
	rf_log(RF_LOG_WARNING, "fencer volume=%s: was started again", name);
}

static void packet(void *owner, int fd[RF_HELPER_FDS])
{
	struct rf_fencers *f = owner;
	const struct started *b = &f->started;

	if (b->volume < f->daemon->config.volumes && (b->rc || fd[1] >= 0))
		adopt(f, b, fd);
}

static void died(void *owner)
{
	struct rf_fencers *f = owner;

	rf_log(RF_LOG_WARNING, "the helper that starts fencers died: one that dies "
			       "stays dead until ringfenced is restarted");
	f->daemon->helper_died = true;
}

void rf_fencers_attach(struct daemon *d)
{
	struct rf_fencers *f = d->fencers;

	f->packets = (struct rf_packets){.from = &f->helper,
					 .packet = &f->started,
					 .bytes = sizeof(f->started),
					 .take = packet,
					 .died = died,
					 .owner = f};
	f->timer = (struct rf_timer){.fire = try_again, .owner = f};
	rf_packets_attach(&f->packets, d->loop);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_attach(d->managed[i].fencer, d->loop);
}

/* First of all who would start them again. */
void rf_fencers_stop(struct daemon *d)
{
	struct rf_fencers *f = d->fencers;

	rf_helper_end(&f->helper);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_dismiss(d->managed[i].fencer);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		rf_fencer_stop(d->managed[i].fencer);
	free(f);
}
