/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Quorum disks that come back, see reopen.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "heartbeat_progress.h"
#include "reopen.h"
#include "scrub.h"

#define GONE 3u /* this many failures in a row */
#define AGAIN_NS 5000000000ull
#define LOOK_NS 15000000000ull

struct ask {
	uint32_t area, path; /* indices into the configuration */
	bool used;           /* it is open: only looked at */
	dev_t device;        /* the block device that is open, 0 = none */
};

#define TEXT_BYTES 400u

struct found {
	struct ask about;
	int32_t rc; /* 0: a descriptor travels with this */
	uint32_t disk;
	uint64_t offset;
	char text[TEXT_BYTES];
	bool is_map; /* the descriptor is the multipath map of the path that is open */
	struct rf_single_path single_path;
};

struct rf_reopen {
	struct daemon *daemon;
	struct rf_helper helper;
	struct rf_packets packets;
	struct found found;
	struct rf_timer timer;
	uint8_t failures[RF_AREAS_MAX][RF_DISKS_MAX]; /* by disk, up to GONE */
	bool asked[RF_AREAS_MAX][RF_DISKS_MAX];       /* by path */
	struct trouble {
		int32_t rc; /* 0 = none */
		char text[TEXT_BYTES];
	} trouble[RF_AREAS_MAX][RF_DISKS_MAX]; /* by path */
	uint64_t look_ns;                      /* next look at those in use */
};

/* ---- the helper ---- */

/* In the helper: sequences of the superblocks it saw, by path. */
struct seen {
	uint64_t seq[RF_AREAS_MAX][RF_DISKS_MAX];
};

static uint64_t newest(const struct seen *seen, uint32_t area)
{
	uint64_t most = 0;

	for (uint32_t p = 0; p < RF_DISKS_MAX; p++)
		if (seen->seq[area][p] > most)
			most = seen->seq[area][p];
	return most;
}

/* For the next boot: the daemon itself waits for no disk. */
static void keep_epochs(struct member *p)
{
	const struct rf_super *s = &p->area.super;
	char err[RF_SEEN_PATH_BYTES + 64];

	if (p->seen.volumes) {
		rf_seen_keep(&p->seen);
		return;
	}
	/* forked before the node had begun */
	rf_seen_open(&p->seen, p->daemon->socket, rf_super_origin(s), p->daemon->config.node,
		     s->volumes, err, sizeof(err));
	rf_seen_save(&p->seen);
}

static void check_single_path(const char *name, struct rf_single_path *fault)
{
	dev_t device = fault->text[0] ? 0 : rf_block_device_number(name);

	if (device &&
	    rf_multipath_is_bypassed("/sys", device, name, fault->text, sizeof(fault->text)))
		snprintf(fault->device, sizeof(fault->device), "%s", name);
}

/* Finds the first quorum disk or data device of an area that bypasses its multipath map. Fences
 * and commands open the configured name, so a quorum disk counts even if the daemon uses its
 * map. */
static void find_single_path(const struct daemon *d, uint32_t area,
			     struct rf_single_path *fault)
{
	const struct rf_config_area *disks = &d->member[area]->area.disks;
	const struct rf_config *c = &d->config;

	for (uint32_t i = 0; i < disks->disks; i++)
		check_single_path(disks->disk[i], fault);
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0; v->area == area && i < v->devices; i++)
			check_single_path(rf_config_device(c, v, i), fault);
}

static dev_t get_device_number(int fd)
{
	struct stat st;

	return fd >= 0 && !fstat(fd, &st) && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}

static void help(void *daemon, int socket)
{
	struct daemon *d = daemon;
	struct seen seen = {0};
	struct found f;
	struct ask q;

	while (rf_helper_asked(socket, &q, sizeof(q))) {
		struct rf_dm_device map;
		bool is_path = q.device && rf_multipath_find_map("/sys", q.device, &map);
		struct rf_area_disk disk = {.use = !q.used || is_path, .fd = -1};

		memset(&f, 0, sizeof(f));
		f.about = q;
		f.rc = rf_area_find(&d->member[q.area]->area, &d->config, q.path,
				    newest(&seen, q.area), &disk, f.text, sizeof(f.text));
		f.disk = disk.disk;
		f.offset = disk.offset;
		f.is_map = is_path && disk.fd >= 0 &&
			   !rf_multipath_find_map("/sys", get_device_number(disk.fd), &map);
		find_single_path(d, q.area, &f.single_path);
		if (!f.rc)
			seen.seq[q.area][q.path] = disk.seq;
		if (rf_helper_send(socket, &f, sizeof(f), &disk.fd, disk.fd >= 0) != 0)
			return;
		if (disk.fd >= 0)
			close(disk.fd);
		keep_epochs(d->member[q.area]);
	}
}

int rf_reopen_start(struct daemon *d)
{
	d->reopen = calloc(1, sizeof(*d->reopen));
	if (!d->reopen)
		return -ENOMEM;
	d->reopen->daemon = d;
	for (uint32_t i = 0; i < d->members; i++)
		if (rf_scrub_open(d->member[i]) != 0)
			return -ENOMEM;
	return rf_helper_start(&d->reopen->helper, "ringfence-open", help, d);
}

/* ---- the daemon ---- */

static bool is_gone(const struct rf_reopen *r, uint32_t area, uint32_t disk)
{
	return r->failures[area][disk] >= GONE;
}

/* The path that was this disk, or any that was none yet. */
static bool may_be(const struct rf_area *a, uint32_t path, uint32_t disk)
{
	if (a->path[disk] != UINT32_MAX)
		return a->path[disk] == path;
	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (a->path[d] == path)
			return false;
	return true;
}

/* The disk that a path is used as, or UINT32_MAX. */
static uint32_t used_as(const struct rf_reopen *r, uint32_t area, uint32_t path)
{
	const struct rf_area *a = &r->daemon->member[area]->area;

	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (a->path[d] == path && !is_gone(r, area, d))
			return d;
	return UINT32_MAX;
}

static void ask(struct rf_reopen *r, uint32_t area, uint32_t path, bool used)
{
	struct ask q = {.area = area, .path = path, .used = used};
	uint32_t disk = used_as(r, area, path);
	uint64_t offset;

	if (r->asked[area][path])
		return;
	if (used && disk != UINT32_MAX)
		q.device = get_device_number(
			rf_disks_device(r->daemon->member[area]->disks, disk, &offset));
	r->asked[area][path] = rf_helper_ask(&r->helper, &q, sizeof(q));
}

/* Asks for what is gone; true when something is. */
static bool ask_area(struct rf_reopen *r, uint32_t area)
{
	const struct rf_area *a = &r->daemon->member[area]->area;
	bool any = false;

	for (uint32_t d = 0; d < a->super.disk_count; d++) {
		if (!is_gone(r, area, d))
			continue;
		any = true;
		for (uint32_t p = 0; p < a->super.disk_count; p++)
			if (may_be(a, p, d))
				ask(r, area, p, false);
	}
	return any;
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_reopen *r = t->owner;
	bool any = false, due = now_ns >= r->look_ns;

	for (uint32_t area = 0; area < r->daemon->members; area++) {
		any |= ask_area(r, area);
		for (uint32_t p = 0; due && p < r->daemon->member[area]->area.super.disk_count;
		     p++)
			if (used_as(r, area, p) != UINT32_MAX)
				ask(r, area, p, true);
	}
	if (due)
		r->look_ns = now_ns + LOOK_NS;
	rf_loop_timer(r->daemon->loop, t, any ? now_ns + AGAIN_NS : r->look_ns);
}

void rf_reopen_note(struct member *p, uint32_t disk, int status)
{
	struct rf_reopen *r = p->daemon->reopen;
	uint8_t *failures = &r->failures[p->index][disk];

	if (status == 0)
		*failures = 0;
	/* slow is not gone, and what was refused here never reached the device */
	if (status == 0 || status == -ETIME || status == -ECANCELED || status == -EBUSY)
		return;
	if (*failures < GONE && ++*failures == GONE)
		rf_loop_timer(p->daemon->loop, &r->timer, rf_loop_clock_ns());
}

/*
 * A disk that is blank has no promises and no states: what it says would be believed of both.
 * One that is too short loses what is written behind its end. With a majority of others the
 * node goes on without it, as if it were gone; else it is only said.
 */
static void let_go(struct rf_reopen *r, uint32_t area, uint32_t disk)
{
	struct member *p = r->daemon->member[area];
	uint32_t others = 0;

	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		others += d != disk && !is_gone(r, area, d);
	if (others > p->area.super.disk_count / 2 &&
	    rf_disks_replace(p->disks, disk, -1, 0) == 0) {
		r->failures[area][disk] = GONE;
		rf_scrub_forget(p, disk);
	}
}

static void note_trouble(struct rf_reopen *r, const struct found *f)
{
	struct trouble *t = &r->trouble[f->about.area][f->about.path];

	if (t->rc != f->rc)
		rf_log(RF_LOG_WARNING, "disk-missing: %s", f->text);
	t->rc = f->rc;
	memcpy(t->text, f->text, sizeof(t->text));
}

void rf_reopen_try(struct member *p)
{
	uint64_t now = rf_loop_clock_ns();

	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		if (p->area.path[d] != UINT32_MAX && rf_pulse_asks(p->pulse, d, now))
			ask(p->daemon->reopen, p->index, p->area.path[d], true);
}

static void take(struct rf_reopen *r, const struct found *f, int *fd)
{
	const char *path = r->daemon->member[f->about.area]->area.disks.disk[f->about.path];
	struct member *p = r->daemon->member[f->about.area];
	uint32_t used = used_as(r, f->about.area, f->about.path);

	r->asked[f->about.area][f->about.path] = false;
	p->single_path = f->single_path;
	if (f->rc) {
		note_trouble(r, f);
		if (used != UINT32_MAX &&
		    (f->rc == -ENOMEDIUM || f->rc == -ENOSPC || f->rc == -ESTALE))
			let_go(r, p->index, used);
		return;
	}
	r->trouble[f->about.area][f->about.path].rc = 0;
	if (f->about.used && used != UINT32_MAX)
		rf_pulse_other(p->pulse, used, rf_loop_clock_ns());
	if (*fd < 0)
		return;
	if (!(is_gone(r, p->index, f->disk) || (f->is_map && f->disk == used)) ||
	    rf_disks_replace(p->disks, f->disk, *fd, f->offset) != 0)
		return; /* it works again; or too many requests are stuck: later */
	*fd = -1;
	rf_log(RF_LOG_INFO, "quorum disk %u opened again: %s%s", f->disk, path,
	       f->is_map ? ", through its multipath map" : "");
	r->failures[p->index][f->disk] = 0;
	p->area.path[f->disk] = f->about.path;
	rf_scrub_begin(p);
}

const char *rf_reopen_trouble(const struct member *p, uint32_t path)
{
	const struct trouble *t = &p->daemon->reopen->trouble[p->index][path];

	return t->rc ? t->text : NULL;
}

static bool sane(const struct rf_reopen *r, const struct found *f)
{
	const struct daemon *d = r->daemon;

	return f->about.area < d->members &&
	       f->about.path < d->member[f->about.area]->area.super.disk_count &&
	       f->disk < d->member[f->about.area]->area.super.disk_count;
}

static void packet(void *owner, int fd[RF_HELPER_FDS])
{
	struct rf_reopen *r = owner;

	if (sane(r, &r->found))
		take(r, &r->found, &fd[0]);
}

static void died(void *owner)
{
	struct rf_reopen *r = owner;

	rf_log(RF_LOG_WARNING, "the helper that opens devices died: a quorum disk that "
			       "is lost stays lost until restart");
	r->daemon->helper_died = true;
}

void rf_reopen_attach(struct daemon *d)
{
	struct rf_reopen *r = d->reopen;

	r->packets = (struct rf_packets){.from = &r->helper,
					 .packet = &r->found,
					 .bytes = sizeof(r->found),
					 .take = packet,
					 .died = died,
					 .owner = r};
	r->timer = (struct rf_timer){.fire = look, .owner = r};
	rf_packets_attach(&r->packets, d->loop);
	for (uint32_t i = 0; i < d->members; i++) {
		for (uint32_t k = 0; k < d->member[i]->area.super.disk_count; k++)
			if (d->member[i]->area.path[k] == UINT32_MAX)
				r->failures[i][k] = GONE;
		rf_scrub_begin(d->member[i]);
	}
	rf_loop_timer(d->loop, &r->timer, rf_loop_clock_ns());
}

/* It may hang in an open: not waited for, the kernel ends it with us. */
void rf_reopen_stop(struct daemon *d)
{
	rf_helper_end(&d->reopen->helper);
	free(d->reopen);
}
