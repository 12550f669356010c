/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stand-in writes the slot of its daemon: a process for each disk, since any may hang. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/pidfd.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "checkpoint.h"

enum outcome { WRITTEN, NOT_TRIED, UNKNOWN, HANGS };

/* In the process of one disk. before: the life as that disk may know it. */
static enum outcome write_slot(const struct member *p, uint32_t disk,
			       const struct rf_life *before, const uint8_t *record)
{
	const struct rf_restart_disk *on = &p->daemon->restart->disk[p->index][disk];
	const struct rf_super *s = &p->area.super;
	const uint32_t node = p->daemon->config.node;
	const off_t at = (off_t)(on->offset + rf_geo_slot(s, node));
	struct iovec io = {aligned_alloc(s->id.stride_bytes, s->id.stride_bytes),
			   s->sector_bytes};

	if (!io.iov_base || dup2(on->fd, 3) < 0)
		return NOT_TRIED;
	close_range(4, ~0u, 0);
	if (preadv(3, &io, 1, at) != (ssize_t)io.iov_len ||
	    !rf_life_slot_writable(before, s, node, disk, io.iov_base))
		return NOT_TRIED;
	memset(io.iov_base, 0, io.iov_len);
	memcpy(io.iov_base, record, RF_RECORD_BYTES);
	/* rule DURABLE */
	return pwritev2(3, &io, 1, at, RWF_DSYNC) == (ssize_t)io.iov_len ? WRITTEN : UNKNOWN;
}

static enum outcome await(pid_t pid, uint64_t until_ns)
{
	int fd = pid < 0 ? -1 : pidfd_open(pid, 0), status = 0;

	if (pid < 0)
		return NOT_TRIED;
	rf_readable_by(fd, until_ns);
	if (fd >= 0)
		close(fd);
	if (waitpid(pid, &status, WNOHANG) == pid)
		return WIFEXITED(status) ? (enum outcome)WEXITSTATUS(status) : UNKNOWN;
	kill(pid, SIGKILL); /* no write is to follow a read that comes back late */
	return HANGS;
}

/* The slot of the life as it is now. How many disks have it; -1: one hangs. */
static int write_everywhere(const struct member *p, const struct rf_life *before,
			    uint64_t until_ns)
{
	struct rf_life *life = rf_kept_life(p->daemon->restart->kept, p->index);
	pid_t pid[RF_DISKS_MAX], standin = getpid();
	bool hangs = false;
	int written = 0;

	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		pid[i] = fork();
		if (pid[i])
			continue;
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		_exit(getppid() == standin ? (int)write_slot(p, i, before, life->slot)
					   : NOT_TRIED);
	}
	for (uint32_t i = 0; i < p->area.super.disk_count; i++) {
		enum outcome how = await(pid[i], until_ns);

		if (how != NOT_TRIED)
			rf_bit_set(&life->slot_in_flight, i, how != WRITTEN);
		written += how == WRITTEN;
		hangs |= how == HANGS;
	}
	return hangs ? -1 : written;
}

bool rf_standin_say_restarting(struct daemon *d, uint32_t areas, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->members; a++) {
		struct rf_life *life = rf_kept_life(d->restart->kept, a), before = *life;
		uint64_t now = rf_boot_ns();

		if (!(areas >> a & 1) || now >= until_ns)
			continue;
		rf_life_slot_restarting(life, &d->member[a]->area.super, d->config.node,
					(uint32_t)((until_ns - now) / RF_MS_NS), rf_unix_ns());
		if (write_everywhere(d->member[a], &before, until_ns) < 0)
			return false;
	}
	return true;
}

void rf_standin_say_free(struct daemon *d, uint32_t areas, bool died, uint64_t until_ns)
{
	for (uint32_t a = 0; a < d->members; a++) {
		struct rf_life *life = rf_kept_life(d->restart->kept, a), before = *life;
		struct member *p = d->member[a];
		const struct rf_super *s = &p->area.super;

		if (!(areas >> a & 1) || !life->resumable ||
		    !rf_life_slot_free(life, s, d->config.node, died, rf_unix_ns()) ||
		    write_everywhere(p, &before, until_ns) != (int)s->disk_count)
			continue;
		if (rf_crash_marker_path(p->marker, d->socket, rf_super_origin(s),
					 d->config.node))
			rf_crash_marker_end(p->marker);
		rf_log(RF_LOG_INFO, "left node=%u area=%s", d->config.node,
		       d->config.area[a].disk[0]);
	}
}
