/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reopens quorum disks that were missing or have failed. See reopen.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/io/helper_client.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "heartbeat_progress.h"
#include "header_watch.h"
#include "reopen.h"
#include "scrub.h"

#define FAILURES_UNTIL_LOST                                               \
	3u /* A disk counts as lost after this many consecutive failures. \
	    */
#define REOPEN_RETRY_NS 5000000000ull
#define RECHECK_INTERVAL_NS 15000000000ull

/*
 * Builds the `key` field of a request to the helper process that reopens quorum disks. The key
 * combines the index of the area with the index of the disk's configured path. The request's
 * `value` field is the device number that the daemon has open for that path, or 0.
 */
#define REQUEST_KEY(area, path) (RF_DISKS_MAX * (area) + (path))
#define REQUEST_IN_USE 0x1u /* The daemon has the disk open, so the helper only checks it. */

#define TEXT_BYTES 400u

struct reopen_reply {
	/*
	 * 0 if the helper process ringfence-open found the quorum disk usable, or else a
	 * negative errno. On success, the reply can include an open file descriptor for the
	 * disk.
	 */
	int32_t rc;
	uint32_t disk;
	uint64_t offset;
	uint64_t seq; /* The sequence number of the superblock. */
	char text[TEXT_BYTES];
	/*
	 * True if the daemon should switch to a multipath device. The daemon has one of the
	 * underlying paths open, and this reply carries a descriptor for the multipath device.
	 */
	bool is_map;
	struct rf_single_path single_path;
};

struct rf_reopen {
	struct daemon *daemon;
	struct rf_helper_client client;
	struct rf_helper_slot slot[RF_AREAS_MAX * RF_DISKS_MAX];
	struct reopen_reply reply;
	struct rf_timer timer;
	/* The number of consecutive failures of each disk, up to FAILURES_UNTIL_LOST. */
	uint8_t failures[RF_AREAS_MAX][RF_DISKS_MAX];
	struct disk_error {
		/*
		 * The negative errno of the last check of this disk path, or 0 if the check
		 * succeeded.
		 */
		int32_t rc;
		char text[TEXT_BYTES];
	} error[RF_AREAS_MAX][RF_DISKS_MAX]; /* The last error of each configured path. */
	/* The time of the next check of the disks that are in use. */
	uint64_t next_check_ns;
};

/*
 * The private data of ringfence-open, the helper process that reopens and checks quorum disks.
 * For each disk path, it stores the sequence number of the superblock that was last read.
 */
struct superblock_seqs {
	struct daemon *daemon;
	uint64_t seq[RF_AREAS_MAX][RF_DISKS_MAX];
};

static uint64_t newest_superblock_seq(const struct superblock_seqs *seen, uint32_t area)
{
	uint64_t newest_seq = 0;

	for (uint32_t p = 0; p < RF_DISKS_MAX; p++)
		if (seen->seq[area][p] > newest_seq)
			newest_seq = seen->seq[area][p];
	return newest_seq;
}

/*
 * Flushes the highest epochs that this node has seen to the local disk, so that they survive a
 * reboot. This runs in the helper process ringfence-open, because the daemon must not block on
 * a disk.
 */
static void persist_seen_epochs(void *ctx, const struct rf_helper_request *q)
{
	struct area_state *p =
		((struct superblock_seqs *)ctx)->daemon->area_state[q->key / RF_DISKS_MAX];
	const struct rf_super *s = &p->area.super;
	char err[RF_SEEN_PATH_BYTES + 64];

	if (p->seen_epochs.volumes) {
		rf_seen_epochs_sync(&p->seen_epochs);
		return;
	}
	/*
	 * This helper process was forked before the daemon opened the local file that stores
	 * each volume's highest known epoch, so the process must open that file itself.
	 */
	rf_seen_epochs_open(&p->seen_epochs, p->daemon->socket, rf_super_origin(s),
			    p->daemon->config.node, s->volumes, err, sizeof(err));
	rf_seen_epochs_save(&p->seen_epochs);
}

static void check_single_path(const char *name, struct rf_single_path *fault)
{
	dev_t device = fault->text[0] ? 0 : rf_block_device_number(name);

	if (device &&
	    rf_multipath_is_bypassed("/sys", device, name, fault->text, sizeof(fault->text)))
		snprintf(fault->device, sizeof(fault->device), "%s", name);
}

/*
 * Finds the first quorum disk or data device of an area that is configured as a single path of
 * a multipath device. A quorum disk is reported even if the daemon has switched to the
 * multipath device, because fences and commands still open the configured path.
 */
static void find_single_path(const struct daemon *d, uint32_t area,
			     struct rf_single_path *fault)
{
	const struct rf_config_area *disks = &d->area_state[area]->area.disks;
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
	struct superblock_seqs *seen = server->ctx;
	struct daemon *d = seen->daemon;
	struct reopen_reply *f = server->reply;
	struct rf_dm_device map;
	bool is_path = q->value && rf_multipath_find_map("/sys", q->value, &map);
	bool keep_open = !(q->flags & REQUEST_IN_USE) || is_path;
	struct rf_area_disk disk;

	f->rc = rf_area_probe_configured(&d->area_state[area]->area, &d->config, path,
					 newest_superblock_seq(seen, area), keep_open, &disk,
					 f->text, sizeof(f->text));
	f->disk = f->rc ? 0 : disk.super.disk_index;
	f->offset = disk.offset;
	f->is_map = is_path && disk.fd >= 0 &&
		    !rf_multipath_find_map("/sys", get_device_number(disk.fd), &map);
	find_single_path(d, area, &f->single_path);
	if (!f->rc)
		seen->seq[area][path] = f->seq = disk.super.seq;
	server->fd[0] = disk.fd;
}

/*
 * A new helper checks the missing disks first. Without the numbers that the daemon has seen, it
 * would accept a replaced disk.
 */
static void inherit_superblock_seqs(struct superblock_seqs *seen)
{
	for (uint32_t area = 0; area < seen->daemon->areas; area++) {
		const struct rf_area *a = &seen->daemon->area_state[area]->area;

		for (uint32_t d = 0; d < a->super.disk_count; d++)
			if (a->path[d] != RF_AREA_NO_PATH)
				seen->seq[area][a->path[d]] = a->seq[d];
	}
}

static void serve_open_requests(void *daemon, int socket)
{
	struct superblock_seqs seen = {.daemon = daemon};
	struct reopen_reply reply;

	inherit_superblock_seqs(&seen);
	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = &seen,
						   .reply = &reply,
						   .reply_bytes = sizeof(reply),
						   .handle = handle_open_request,
						   .after_reply = persist_seen_epochs});
}

static bool is_disk_lost(const struct rf_reopen *r, uint32_t area, uint32_t disk)
{
	return r->failures[area][disk] >= FAILURES_UNTIL_LOST;
}

/*
 * Returns true if the configured device with the index `path` could be the missing quorum disk
 * number `disk`. A disk that was open before is expected at the same device path. A disk that
 * was never open can be at any configured path that no other disk uses.
 */
static bool path_may_be_disk(const struct rf_area *a, uint32_t path, uint32_t disk)
{
	if (a->path[disk] != UINT32_MAX)
		return a->path[disk] == path;
	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (a->path[d] == path)
			return false;
	return true;
}

/* Returns the index of the working disk that is open on a configured path, or UINT32_MAX. */
static uint32_t disk_index_of_path(const struct rf_reopen *r, uint32_t area, uint32_t path)
{
	const struct rf_area *a = &r->daemon->area_state[area]->area;

	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (a->path[d] == path && !is_disk_lost(r, area, d))
			return d;
	return UINT32_MAX;
}

static void request_disk_probe(struct rf_reopen *r, uint32_t area, uint32_t path, bool used)
{
	struct rf_helper_request q = {.key = REQUEST_KEY(area, path),
				      .flags = used ? REQUEST_IN_USE : 0};
	uint32_t disk = disk_index_of_path(r, area, path);
	uint64_t offset;

	if (rf_helper_client_is_pending(&r->client, q.key))
		return;
	if (used && disk != UINT32_MAX)
		q.value = get_device_number(
			rf_disks_device(r->daemon->area_state[area]->disks, disk, &offset));
	rf_helper_client_submit(&r->client, q, 0);
}

/*
 * Asks the helper process ringfence-open to reopen each missing or failed disk of a quorum
 * area. Returns true if the area has such a disk.
 */
static bool probe_lost_disks(struct rf_reopen *r, uint32_t area)
{
	const struct rf_area *a = &r->daemon->area_state[area]->area;
	bool any = false;

	for (uint32_t d = 0; d < a->super.disk_count; d++) {
		if (!is_disk_lost(r, area, d))
			continue;
		any = true;
		for (uint32_t p = 0; p < a->super.disk_count; p++)
			if (path_may_be_disk(a, p, d))
				request_disk_probe(r, area, p, false);
	}
	return any;
}

static void on_reopen_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_reopen *r = t->owner;
	bool any = false, due = now_ns >= r->next_check_ns;

	for (uint32_t area = 0; area < r->daemon->areas; area++) {
		any |= probe_lost_disks(r, area);
		for (uint32_t p = 0;
		     due && p < r->daemon->area_state[area]->area.super.disk_count; p++)
			if (disk_index_of_path(r, area, p) != UINT32_MAX)
				request_disk_probe(r, area, p, true);
	}
	if (due) {
		r->next_check_ns = now_ns + RECHECK_INTERVAL_NS;
		rf_dispatch_to_all_areas(r->daemon,
					 &(struct rf_event){.kind = RF_EV_ADMIN,
							    .admin.verb = RF_ADMIN_CHECK_AREA});
	}
	rf_loop_set_timer(r->daemon->loop, t,
			  any ? now_ns + REOPEN_RETRY_NS : r->next_check_ns);
}

void rf_reopen_on_io_result(struct area_state *p, uint32_t disk, int status)
{
	struct rf_reopen *r = p->daemon->reopen;
	uint8_t *failures = &r->failures[p->index][disk];

	if (status == 0)
		*failures = 0;
	/*
	 * Do not count a timeout as a failure, because the disk may only be slow. Do not count
	 * cancelled and busy requests either, because they never reached the device.
	 */
	if (status == 0 || status == -ETIME || status == -ECANCELED || status == -EBUSY)
		return;
	if (*failures < FAILURES_UNTIL_LOST && ++*failures == FAILURES_UNTIL_LOST)
		rf_loop_set_timer(p->daemon->loop, &r->timer, rf_loop_clock_ns());
}

/*
 * Stops using a quorum disk that has become blank, too small or obsolete. A blank disk has lost
 * its Paxos promises and committed states, so reading it would give the protocol false
 * information. A disk that is too small loses writes beyond its end.
 *
 * The disk is dropped only if the other disks form a majority. Otherwise the error is only
 * logged.
 */
static void drop_invalid_disk(struct rf_reopen *r, uint32_t area, uint32_t disk)
{
	struct area_state *p = r->daemon->area_state[area];
	uint32_t others = 0;

	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		others += d != disk && !is_disk_lost(r, area, d);
	if (others > p->area.super.disk_count / 2 &&
	    rf_disks_replace(p->disks, disk, -1, 0) == 0) {
		r->failures[area][disk] = FAILURES_UNTIL_LOST;
		rf_scrub_forget_disk(p, disk);
	}
}

static void record_disk_error(struct disk_error *t, const struct reopen_reply *f)
{
	if (t->rc != f->rc)
		rf_log(RF_LOG_WARNING, "disk-missing: %s", f->text);
	t->rc = f->rc;
	memcpy(t->text, f->text, sizeof(t->text));
}

void rf_reopen_probe_hung_disks(struct area_state *p)
{
	uint64_t now = rf_loop_clock_ns();

	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		if (p->area.path[d] != UINT32_MAX &&
		    rf_heartbeat_needs_probe(p->heartbeat, d, now))
			request_disk_probe(p->daemon->reopen, p->index, p->area.path[d], true);
}

static void on_open_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	uint32_t area = q->key / RF_DISKS_MAX, path = q->key % RF_DISKS_MAX;
	struct rf_reopen *r = ctx;
	const struct reopen_reply *f = &r->reply;
	struct area_state *p = r->daemon->area_state[area];
	uint32_t used = disk_index_of_path(r, area, path);

	if (f->disk >= p->area.super.disk_count)
		return;
	p->single_path = f->single_path;
	if (f->rc) {
		record_disk_error(&r->error[area][path], f);
		if (used != UINT32_MAX &&
		    (f->rc == -ENOMEDIUM || f->rc == -ENOSPC || f->rc == -ESTALE))
			drop_invalid_disk(r, p->index, used);
		return;
	}
	r->error[area][path].rc = 0;
	p->area.seq[f->disk] = f->seq;
	if (q->flags & REQUEST_IN_USE && used != UINT32_MAX)
		rf_heartbeat_progress_on_probe(p->heartbeat, used, rf_loop_clock_ns());
	if (*fd < 0)
		return;
	/*
	 * Switch to the newly opened file descriptor only if the quorum disk is still lost or
	 * is now reached through multipath. The switch fails while the disk has too many hung
	 * requests. A later check then retries it.
	 */
	if (!(is_disk_lost(r, p->index, f->disk) || (f->is_map && f->disk == used)) ||
	    rf_disks_replace(p->disks, f->disk, *fd, f->offset) != 0)
		return;
	*fd = -1;
	rf_log(RF_LOG_INFO,
	       f->is_map ? "quorum disk %u reopened: %s, through the disk's multipath map"
			 : "quorum disk %u reopened: %s",
	       f->disk, p->area.disks.disk[path]);
	r->failures[p->index][f->disk] = 0;
	p->area.path[f->disk] = path;
	rf_scrub_restart(p);
}

const char *rf_reopen_disk_error(const struct area_state *p, uint32_t path)
{
	const struct disk_error *t = &p->daemon->reopen->error[p->index][path];

	return t->rc ? t->text : NULL;
}

int rf_reopen_start(struct daemon *d)
{
	static const struct rf_helper_ops ops = {.on_reply = on_open_reply};
	struct rf_reopen *r = d->reopen = calloc(1, sizeof(*r));

	if (!r)
		return -ENOMEM;
	r->daemon = d;
	r->client = (struct rf_helper_client){.ops = &ops,
					      .ctx = r,
					      .reply = &r->reply,
					      .reply_bytes = sizeof(r->reply),
					      .slot = r->slot,
					      .slots = RF_AREAS_MAX * RF_DISKS_MAX};
	for (uint32_t i = 0; i < d->areas; i++)
		if (rf_scrub_open(d->area_state[i]) != 0)
			return -ENOMEM;
	return rf_helper_client_start(&r->client, "ringfence-open", serve_open_requests, d);
}

void rf_reopen_attach(struct daemon *d)
{
	struct rf_reopen *r = d->reopen;

	r->timer = (struct rf_timer){.fire = on_reopen_timer, .owner = r};
	rf_helper_client_attach(&r->client, d->loop);
	for (uint32_t i = 0; i < d->areas; i++) {
		for (uint32_t k = 0; k < d->area_state[i]->area.super.disk_count; k++)
			if (d->area_state[i]->area.path[k] == UINT32_MAX)
				r->failures[i][k] = FAILURES_UNTIL_LOST;
		rf_scrub_restart(d->area_state[i]);
		rf_header_watch_start(d->area_state[i]);
	}
	rf_loop_set_timer(d->loop, &r->timer, rf_loop_clock_ns());
}

/*
 * The helper may hang in open(2), so this function does not wait for it. The kernel kills the
 * helper when the daemon exits.
 */
void rf_reopen_stop(struct daemon *d)
{
	rf_helper_client_stop(&d->reopen->client);
	free(d->reopen);
}
