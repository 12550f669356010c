/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing the notice. It names its command, which writes it anew twice a second and looks at it
 * before all else that it writes: of two that begin together at most one goes on, unless one
 * stands still between a look and a write. Even then there is one successor (rule SEALED).
 */
#include "change.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/utf8.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/uio.h>
#include <unistd.h>

#define ALIVE_NS (500 * RF_MS_NS)
#define SEQUENCE_JUMP (1u << 20) /* beyond what reached a minority only */
#define RACE_MS 200u

uint64_t notice_anchor(const struct rf_area *site, uint32_t disk)
{
	return site->place[disk] == RF_PLACE_END
		       ? site->where.offset_bytes[disk] + site->where.copy_bytes
		       : 0;
}

static bool read_anchor(const struct rf_area *site, uint32_t disk, void *anchor)
{
	return pread(site->fd[disk], anchor, RF_STRIDE_MIN, (off_t)notice_anchor(site, disk)) ==
	       RF_STRIDE_MIN;
}

/* Refuses if a disk has a notice from this sequence on that is not of this command. */
static int undisturbed(struct change *c, uint64_t from_seq, uint64_t command)
{
	const struct rf_area *sites[] = {&c->route.from, &c->route.to};
	void *anchor = disk_buffer(RF_STRIDE_MIN);
	struct rf_notice n;

	for (unsigned i = 0; i < 2; i++)
		rf_each_disk (&sites[i]->store, sites[i]->present, d)
			if (!c->displaced && read_anchor(sites[i], d, anchor) &&
			    rf_notice_decode(anchor, &n) && n.seq >= from_seq &&
			    n.command != command)
				c->displaced = fail(RF_EXIT_AGAIN,
						    "another `ringfence change` is at work, on "
						    "%s: try again when it has ended",
						    n.host);
	free(anchor);
	return c->displaced ? RF_EXIT_AGAIN : 0;
}

/* Readers come to the notice by way of a superblock. In the place of a lost one: any that says
 * so. */
static void mend_anchor(const struct rf_area *site, uint32_t disk, void *anchor)
{
	struct rf_super s = site->store.super;

	if (rf_super_decode(anchor, &s) == RF_RECORD_OK || !s.changes ||
	    !site->where.offset_bytes[disk])
		return;
	s.incompat |= RF_INCOMPAT_MOVED;
	s.area_offset_bytes = 0;
	s.place = site->place[disk];
	s.device_id[0] = 0;
	memcpy(s.id.area, s.origin, RF_UUID_BYTES);
	rf_super_encode(anchor, &s, 0);
}

static bool write_on(const struct rf_area *site, const struct rf_notice *n)
{
	const struct iovec io = {disk_buffer(RF_STRIDE_MIN), RF_STRIDE_MIN};
	uint32_t good = 0;

	rf_each_disk (&site->store, site->present, d) {
		if (!read_anchor(site, d, io.iov_base))
			continue;
		mend_anchor(site, d, io.iov_base);
		rf_notice_encode(io.iov_base, n);
		if (pwritev2(site->fd[d], &io, 1, (off_t)notice_anchor(site, d), RWF_DSYNC) ==
		    RF_STRIDE_MIN)
			good |= 1u << d;
	}
	free(io.iov_base);
	return rf_store_most(&site->store, good);
}

int notice_write(struct change *c, uint32_t stage)
{
	struct rf_route *r = &c->route;
	int rc = undisturbed(c, c->first_seq, r->notice.command);
	bool from, to;

	if (rc)
		return rc;
	r->notice.stage = stage;
	r->notice.seq++;
	c->written_ns = rf_boot_ns();
	from = write_on(&r->from, &r->notice);
	to = write_on(&r->to, &r->notice);
	if (r->progress == RF_PROGRESS_COPY ? from : to)
		return 0;
	return fail(RF_EXIT_IO, "the notice cannot be written on most quorum disks: when they "
				"work again, `ringfence change --finish`");
}

int notice_keep(struct change *c)
{
	if (rf_boot_ns() - c->written_ns >= ALIVE_NS)
		return notice_write(c, c->route.notice.stage);
	return undisturbed(c, c->first_seq, c->route.notice.command);
}

int notice_await(struct change *c, uint32_t ms)
{
	uint64_t until = rf_boot_ns() + ms * RF_MS_NS;
	int rc;

	do {
		rest_ms(50);
		rc = undisturbed(c, c->route.notice.seq + 1, 0);
	} while (!rc && rf_boot_ns() < until);
	return rc;
}

int notice_take(struct change *c, uint32_t stage)
{
	const struct rf_super *s = &rf_route_site(&c->route, 0)->store.super;
	struct rf_notice *n = &c->route.notice;
	int rc;

	if (getrandom(&n->command, sizeof(n->command), 0) != sizeof(n->command))
		return fail(RF_EXIT_AGAIN, "no random numbers: %m");
	memcpy(n->id.cluster, s->id.cluster, RF_UUID_BYTES);
	memcpy(n->id.area, rf_super_origin(s), RF_UUID_BYTES);
	gethostname(n->host, sizeof(n->host) - 1);
	rf_shown(n->host);
	c->first_seq = n->seq + 1;
	/* also above all that was written before, where every notice is lost */
	n->seq = n->seq ? n->seq + SEQUENCE_JUMP : rf_unix_ns() / 16;
	rc = notice_write(c, stage);
	rest_ms(RACE_MS);
	return rc ? rc : notice_keep(c);
}
