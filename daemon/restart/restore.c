/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A daemon that starts takes over what the stand-in of the last one holds (checkpoint.h). */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/client.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "checkpoint.h"

#define DYING_NS (300 * RF_MS_NS) /* from a signal to the end of a process */
#define TICK_NS (500 * RF_MS_NS)
#define NONE UINT32_MAX

struct adoption {
	struct daemon *daemon;
	struct rf_helper standin;
	struct rf_kept *old; /* a copy */
	struct rf_taken taken;
	uint32_t area[RF_AREAS_MAX], volume[RF_CONFIG_VOLUMES_MAX]; /* mine, by the old index */
	bool broken; /* a descriptor did not come */
};

/* ---- finding it ---- */

/* The daemon has called listen(2), so that the credentials are its own: unix(7). */
static bool daemon_lives(int fd)
{
	struct ucred who = {0};
	socklen_t bytes = sizeof(who);
	bool lives;
	int daemon;

	getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &bytes);
	if (who.uid != geteuid())
		return true; /* nothing of another user's is taken */
	daemon = who.pid == getpid() ? -1 : pidfd_open(who.pid, 0); /* reexec.c */
	if (daemon < 0)
		return false;
	lives = !rf_readable_by(daemon, rf_boot_ns() + DYING_NS);
	close(daemon);
	return lives;
}

/* -1: none waits. That a daemon runs, the control socket will say. */
static int find_standin(const struct daemon *d)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	const char *path = rf_kept_path(d, "restart");
	int fd;

	if (strlen(path) >= sizeof(to.sun_path))
		return -1;
	strcpy(to.sun_path, path);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 ||
	    (connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 && !daemon_lives(fd)))
		return fd;
	close(fd);
	return -1;
}

/* Its next word; 0: it has ended, or this daemon is to. Its own waits have their limits. */
static uint32_t hear(struct adoption *a, struct rf_handoff *m, int *fd)
{
	static const char waits[] =
		"waiting for ringfence-will, which ends what the last daemon led";
	struct signalfd_siginfo info;

	*fd = -1;
	for (unsigned ticks = 0; !rf_readable_by(a->standin.fd, rf_boot_ns() + TICK_NS);
	     ticks++) {
		if (!ticks)
			rf_log(RF_LOG_INFO, "restart: %s", waits);
		rf_notify_status("%s", waits);
		rf_notify_extend(10000);
		while (read(a->daemon->signal_fd, &info, sizeof(info)) > 0)
			a->daemon->leaving |= info.ssi_signo != SIGHUP;
		if (a->daemon->leaving)
			return 0;
	}
	return rf_packet_try_receive(a->standin.fd, m, sizeof(*m), fd, 1) == sizeof(*m)
		       ? m->word
		       : 0;
}

static bool in_bounds(const struct rf_kept *k, size_t bytes)
{
	bool good = k->areas <= RF_AREAS_MAX && k->volumes <= RF_CONFIG_VOLUMES_MAX &&
		    sizeof(*k) + k->volumes * sizeof(*k->volume) <= bytes;

	for (uint32_t i = 0; good && i < k->areas; i++)
		good = k->area[i].volumes <= RF_VOLUMES_MAX && k->area[i].at < bytes &&
		       k->area[i].at + 2 * rf_life_bytes(k->area[i].volumes) <= bytes;
	for (uint32_t i = 0; good && i < k->volumes; i++)
		good = k->volume[i].area < k->areas &&
		       k->volume[i].number < k->area[k->volume[i].area].volumes;
	for (uint32_t i = 0; good && i < RF_CONTROL_CLIENTS_MAX; i++)
		good = k->control.seat[i].fd < 0 ||
		       k->control.seat[i].volume < (int32_t)k->volumes;
	return good;
}

static bool read_kept(struct adoption *a, int file)
{
	struct stat st;

	if (fstat(file, &st) != 0 || (size_t)st.st_size < sizeof(*a->old))
		return false;
	a->old = malloc((size_t)st.st_size);
	return a->old && pread(file, a->old, (size_t)st.st_size, 0) == st.st_size &&
	       in_bounds(a->old, (size_t)st.st_size);
}

/* ---- what fits this configuration ---- */

static bool succeeds(const struct member *p, const struct rf_kept_area *was)
{
	return p->area.is_migrating && rf_uuid_same(p->area.super.predecessor, was->id) &&
	       was->volumes <= p->area.super.volumes;
}

static void match_areas(struct adoption *a, const struct rf_kept *mine)
{
	for (uint32_t i = 0; i < a->old->areas; i++) {
		const struct rf_kept_area *was = &a->old->area[i];

		a->area[i] = NONE;
		for (uint32_t k = 0; k < mine->areas; k++)
			if ((rf_uuid_same(was->id, mine->area[k].id) &&
			     was->volumes == mine->area[k].volumes) ||
			    succeeds(a->daemon->member[k], was))
				a->area[i] = k;
		a->taken.areas |= (uint32_t)(a->area[i] != NONE) << i;
	}
}

/* A gate that is open stays with the fence that opened it. True: all keep their places. */
static bool match_volumes(struct adoption *a, const struct rf_kept *mine)
{
	bool same = true;

	for (uint32_t i = 0; i < a->old->volumes; i++) {
		const struct rf_kept_volume *was = &a->old->volume[i];
		uint32_t area = a->area[was->area];
		uint32_t k =
			area == NONE ? NONE : a->daemon->member[area]->config_of[was->number];

		if (k != NONE && rf_kept_leadership(a->old, i)->open &&
		    memcmp(was->fence, mine->volume[k].fence, sizeof(was->fence)))
			k = NONE;
		a->volume[i] = k;
		rf_bit_set(a->taken.volumes, i, k != NONE);
		same &= k == i;
	}
	return same;
}

/* NULL, or why nothing can be taken. An idle hook runner is replaced: new program, new rights.
 */
static const char *choose(struct adoption *a, uint32_t version, int file)
{
	const struct rf_restart *r = a->daemon->restart;
	bool same;

	if (!r)
		return "the quorum disks cannot be opened now";
	if (version != RF_KEPT_VERSION)
		return "the last daemon kept it in a version that this release does not know";
	if (!read_kept(a, file))
		return "what the last daemon kept cannot be read";
	if (a->old->node != r->kept->node)
		return "the node-id is another one now";
	match_areas(a, r->kept);
	same = match_volumes(a, r->kept);
	a->taken.hooks = a->old->hooks_pending != 0;
	if (a->taken.hooks && (!same || a->old->hooks_version != rf_hooks_version()))
		return "hooks still run, for other volumes or of another release";
	return a->taken.areas ? NULL
			      : "none of its areas is configured any more, or they have moved "
				"without it";
}

/* ---- taking it ---- */

static void receive(int32_t *fd, void *adoption)
{
	struct adoption *a = adoption;
	uint32_t theirs = (uint32_t)*fd;
	struct rf_handoff m;

	*fd = -1;
	a->broken =
		a->broken || hear(a, &m, fd) != RF_HANDOFF_FD || m.index != theirs || *fd < 0;
}

static void take_volume(struct adoption *a, uint32_t i)
{
	const struct rf_kept_volume *was = &a->old->volume[i];
	const struct rf_life_volume *l = rf_kept_leadership(a->old, i);
	struct rf_kept_volume *is = &a->daemon->restart->kept->volume[a->volume[i]];
	struct managed *m = &a->daemon->managed[a->volume[i]];

	if (l->open)
		is->fencer = was->fencer;
	m->sequence = is->sequence = was->sequence;
	if (!rf_kept_life(a->old, was->area)->incarnation)
		return;
	/* nobody is told again what is so since before */
	m->leader = is->leader = was->leader;
	m->role = l->active ? RF_ROLE_ACTIVE : RF_ROLE_FOLLOWER;
}

/* The core ends it as one under which nothing runs; the stand-in answers its revoke. */
static void leave_behind(struct adoption *a, uint32_t i)
{
	struct rf_restart *r = a->daemon->restart;
	uint32_t area = a->area[a->old->volume[i].area], number = a->old->volume[i].number;
	struct rf_life_volume *l;

	if (area == NONE || !rf_kept_leadership(a->old, i)->open)
		return;
	l = &rf_kept_life(r->kept, area)->volume[number];
	l->active = l->worked = false;
	rf_bit_set(r->left[area], number, true);
	r->left_behind++;
}

static void take_life(struct adoption *a, uint32_t i)
{
	struct rf_life *life = rf_kept_life(a->daemon->restart->kept, a->area[i]);
	struct member *p = a->daemon->member[a->area[i]];

	memcpy(life, rf_kept_life(a->old, i), rf_life_bytes(a->old->area[i].volumes));
	p->crosses = life->incarnation && succeeds(p, &a->old->area[i]);
	life->resumable &= !p->crosses; /* until it has */
}

static void take(struct adoption *a)
{
	struct rf_restart *r = a->daemon->restart;
	const struct rf_kept *old = a->old;
	struct rf_kept *k = r->kept;

	k->crashed_ns = old->crashed_ns;
	k->until_ns = old->until_ns;
	k->datagrams = old->datagrams;
	k->control = old->control;
	for (uint32_t i = 0; i < old->areas; i++) {
		r->area_was[i] = a->area[i];
		if (a->area[i] != NONE)
			take_life(a, i);
	}
	for (uint32_t i = 0; i < old->volumes; i++)
		(a->volume[i] == NONE ? leave_behind : take_volume)(a, i);
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		struct rf_control_seat *s = &k->control.seat[i];

		if (s->fd >= 0 && s->volume >= 0 && a->volume[s->volume] == NONE)
			s->fd = -1;
		else if (s->fd >= 0 && s->volume >= 0)
			s->volume = (int32_t)a->volume[s->volume];
	}
	if (a->taken.hooks)
		rf_hooks_adopt(a->daemon->hooks, old->hooks, old->hooks_pending);
	r->last = a->standin;
	a->standin.fd = -1;
}

static int answer(struct adoption *a, const char *why_not)
{
	struct rf_handoff m = {.word = RF_HANDOFF_TAKE};
	int none;

	if (!why_not)
		m.taken = a->taken;
	rf_packet_try_send(a->standin.fd, &m, sizeof(m));
	if (why_not) {
		rf_log(RF_LOG_WARNING, "restart: this node joins anew: %s", why_not);
		hear(a, &m, &none); /* its end: it writes the slot before that */
		return RF_EXIT_YES;
	}
	rf_kept_each_fd(a->old, &a->taken, receive, a);
	if (a->broken || hear(a, &m, &none) != RF_HANDOFF_YOURS)
		return rf_give_up(RF_EXIT_AGAIN,
				  "restart: what the last daemon left was not passed "
				  "on in time: the next start joins anew");
	take(a);
	return RF_EXIT_YES;
}

int rf_adopt(struct daemon *d)
{
	struct adoption a = {.daemon = d, .standin.fd = find_standin(d)};
	int code = RF_EXIT_YES, file = -1;
	struct rf_handoff m;

	if (a.standin.fd >= 0 && hear(&a, &m, &file) == RF_HANDOFF_OFFER)
		code = answer(&a, choose(&a, m.index, file));
	if (file >= 0)
		close(file);
	if (a.standin.fd >= 0)
		close(a.standin.fd);
	free(a.old);
	return code;
}
