/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This outlet writes to the kernel gate /dev/mapper/VOLUME.
 *
 * A write error from a dm-ringfence gate means either that the write was rejected, or that it
 * completed too late and may be on the disk. A rejection is certain only if the gate was closed
 * before the write was submitted. A closed gate instance stays closed, and it is not replaced
 * while this process has it open. A dm-flakey gate fails only the writes that it rejects.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dm.h"
#include "outlet.h"

struct outlet {
	int fd;
	struct dm dm;
	bool closed, is_flakey;
};

const bool outlet_allows_reopen = false;

static bool is_gate_closed(struct outlet *o)
{
	const char *status;

	return dm_status(&o->dm, &status) == 0 &&
	       (!strncmp(status, "state=shut ", 11) || !strncmp(status, "state=draining ", 15));
}

static bool is_flakey_gate(struct outlet *o)
{
	const char *status;

	return dm_status(&o->dm, &status) == 0 && !*status;
}

struct outlet *outlet_open(const struct outlet_spec *spec)
{
	struct outlet *o = calloc(1, sizeof(*o));
	int r;

	if (!o)
		return NULL;
	r = dm_open(&o->dm, spec->to);
	o->fd = open(spec->to, O_WRONLY | O_DIRECT | O_CLOEXEC);
	if (o->fd >= 0 && !r) {
		o->closed = is_gate_closed(o);
		o->is_flakey = is_flakey_gate(o);
		return o;
	}
	fprintf(stderr, "rf-writer: node %u epoch %llu: %s: %s\n", spec->conn.node,
		(unsigned long long)spec->conn.epoch, spec->to, strerror(r ? -r : errno));
	outlet_close(o);
	return NULL;
}

enum outcome outlet_write(struct outlet *o, const void *block, uint64_t offset)
{
	bool was_closed = o->closed;

	if (pwrite(o->fd, block, BLOCK_BYTES, (off_t)offset) == (ssize_t)BLOCK_BYTES)
		return WROTE;
	o->closed = was_closed || is_gate_closed(o);
	return was_closed || o->is_flakey ? REFUSED : UNKNOWN;
}

void outlet_close(struct outlet *o)
{
	if (o->fd >= 0)
		close(o->fd);
	dm_close(&o->dm);
	free(o);
}
