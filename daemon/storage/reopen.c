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

/* A request names a configured path by its key. Its value is the block device that the daemon
 * has open for that path, or 0. */
#define REQUEST_KEY(area, path) (RF_DISKS_MAX * (area) + (path))
#define REQUEST_IN_USE 0x1u /* the disk is open, so the helper only checks it */

#define TEXT_BYTES 400u

struct found {
	int32_t rc; /* 0: a descriptor travels with this */
	uint32_t disk;
	uint64_t offset;
	char text[TEXT_BYTES];
	bool is_map; /* the descriptor is the multipath map of the path that is open */
	struct rf_single_path single_path;
};

struct rf_reopen {
	struct daemon *daemon;
	struct rf_helper_client client;
	struct rf_helper_slot slot[RF_AREAS_MAX * RF_DISKS_MAX];
	struct found found;
	struct rf_timer timer;
	uint8_t failures[RF_AREAS_MAX][RF_DISKS_MAX]; /* by disk, up to GONE */
	struct trouble {
		int32_t rc; /* 0 = none */
		char text[TEXT_BYTES];
	} trouble[RF_AREAS_MAX][RF_DISKS_MAX]; /* by path */
	uint64_t look_ns;                      /* next look at those in use */
};

/* ---- the helper ---- */

/* The state of the helper: the superblock sequence that it last read from each path. */
struct seen {
	struct daemon *daemon;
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
static void keep_epochs(void *ctx, const struct rf_helper_request *q)
{
	struct member *p = ((struct seen *)ctx)->daemon->member[q->key / RF_DISKS_MAX];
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

static void handle_open_request(struct rf_helper_server *server,
				const struct rf_helper_request *q)
{
	uint32_t area = q->key / RF_DISKS_MAX, path = q->key % RF_DISKS_MAX;
	struct seen *seen = server->ctx;
	struct daemon *d = seen->daemon;
	struct found *f = server->reply;
	struct rf_dm_device map;
	bool is_path = q->value && rf_multipath_find_map("/sys", q->value, &map);
	bool keep_open = !(q->flags & REQUEST_IN_USE) || is_path;
	struct rf_area_disk disk;

	f->rc = rf_area_probe_configured(&d->member[area]->area, &d->config, path,
					 newest(seen, area), keep_open, &disk, f->text,
					 sizeof(f->text));
	f->disk = f->rc ? 0 : disk.super.disk_index;
	f->offset = disk.offset;
	f->is_map = is_path && disk.fd >= 0 &&
		    !rf_multipath_find_map("/sys", get_device_number(disk.fd), &map);
	find_single_path(d, area, &f->single_path);
	if (!f->rc)
		seen->seq[area][path] = disk.super.seq;
	server->fd[0] = disk.fd;
}

static void serve_open_requests(void *daemon, int socket)
{
	struct seen seen = {.daemon = daemon};
	struct found reply;

	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = &seen,
						   .reply = &reply,
						   .reply_bytes = sizeof(reply),
						   .handle = handle_open_request,
						   .after_reply = keep_epochs});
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
	struct rf_helper_request q = {.key = REQUEST_KEY(area, path),
				      .flags = used ? REQUEST_IN_USE : 0};
	uint32_t disk = used_as(r, area, path);
	uint64_t offset;

	if (rf_helper_client_is_pending(&r->client, q.key))
		return;
	if (used && disk != UINT32_MAX)
		q.value = get_device_number(
			rf_disks_device(r->daemon->member[area]->disks, disk, &offset));
	rf_helper_client_submit(&r->client, q, 0);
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

static void note_trouble(struct trouble *t, const struct found *f)
{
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

static void on_open_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	uint32_t area = q->key / RF_DISKS_MAX, path = q->key % RF_DISKS_MAX;
	struct rf_reopen *r = ctx;
	const struct found *f = &r->found;
	struct member *p = r->daemon->member[area];
	uint32_t used = used_as(r, area, path);

	if (f->disk >= p->area.super.disk_count)
		return;
	p->single_path = f->single_path;
	if (f->rc) {
		note_trouble(&r->trouble[area][path], f);
		if (used != UINT32_MAX &&
		    (f->rc == -ENOMEDIUM || f->rc == -ENOSPC || f->rc == -ESTALE))
			let_go(r, p->index, used);
		return;
	}
	r->trouble[area][path].rc = 0;
	if (q->flags & REQUEST_IN_USE && used != UINT32_MAX)
		rf_pulse_other(p->pulse, used, rf_loop_clock_ns());
	if (*fd < 0)
		return;
	if (!(is_gone(r, p->index, f->disk) || (f->is_map && f->disk == used)) ||
	    rf_disks_replace(p->disks, f->disk, *fd, f->offset) != 0)
		return; /* it works again; or too many requests are stuck: later */
	*fd = -1;
	rf_log(RF_LOG_INFO, "quorum disk %u opened again: %s%s", f->disk,
	       p->area.disks.disk[path], f->is_map ? ", through its multipath map" : "");
	r->failures[p->index][f->disk] = 0;
	p->area.path[f->disk] = path;
	rf_scrub_begin(p);
}

const char *rf_reopen_trouble(const struct member *p, uint32_t path)
{
	const struct trouble *t = &p->daemon->reopen->trouble[p->index][path];

	return t->rc ? t->text : NULL;
}

static void on_open_helper_exit(void *ctx, bool had_pending)
{
	struct rf_reopen *r = ctx;

	(void)had_pending;
	rf_log(RF_LOG_WARNING, "the helper that opens devices died: a quorum disk that "
			       "is lost stays lost until restart");
	r->daemon->helper_died = true;
}

int rf_reopen_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_open_reply,
						 .on_exit = on_open_helper_exit};
	struct rf_reopen *r = d->reopen = calloc(1, sizeof(*r));

	if (!r)
		return -ENOMEM;
	r->daemon = d;
	r->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = r,
					      .reply = &r->found,
					      .reply_bytes = sizeof(r->found),
					      .slot = r->slot,
					      .slots = RF_AREAS_MAX * RF_DISKS_MAX};
	for (uint32_t i = 0; i < d->members; i++)
		if (rf_scrub_open(d->member[i]) != 0)
			return -ENOMEM;
	return rf_helper_client_start(&r->client, "ringfence-open", serve_open_requests, d);
}

void rf_reopen_attach(struct daemon *d)
{
	struct rf_reopen *r = d->reopen;

	r->timer = (struct rf_timer){.fire = look, .owner = r};
	rf_helper_client_attach(&r->client, d->loop);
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
	rf_helper_client_stop(&d->reopen->client);
	free(d->reopen);
}
