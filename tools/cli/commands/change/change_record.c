/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes the change record, which stores the progress of `ringfence change` on the quorum disks
 * and acts as a lock against a second such command.
 *
 * The record contains the ID of the command that holds the lock. The command rewrites the
 * record twice a second and verifies the ID before each of its other disk writes. If two
 * commands start together, at most one continues, unless one stalls between verifying the ID
 * and writing. Even then, only one new area can replace the old area (rule AREA_FROZEN).
 */
#include "daemon/lib/format/signature.h"
#include "change.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/utf8.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/uio.h>
#include <unistd.h>
#include "tools/cli/output.h"

#define RENEW_INTERVAL_NS (500 * RF_MS_NS)
/*
 * When `ringfence change` acquires the change record, it adds this amount to the record's
 * sequence number. The new record then counts as newest even if a disk that is currently
 * unavailable holds a later record of the previous command.
 */
#define SEQUENCE_JUMP (1u << 20)
#define RACE_MS 200u

uint64_t change_record_offset(const struct rf_area *disk_set, uint32_t disk)
{
	return disk_set->place[disk] == RF_PLACE_END
		       ? disk_set->location.offset_bytes[disk] + disk_set->location.copy_bytes
		       : 0;
}

static bool read_device_header(const struct rf_area *disk_set, uint32_t disk, void *header)
{
	return pread(disk_set->fd[disk], header, RF_STRIDE_MIN,
		     (off_t)change_record_offset(disk_set, disk)) == RF_STRIDE_MIN;
}

/*
 * Detects a concurrent `ringfence change` command. Fails if the progress record on any quorum
 * disk was written by another command and has a sequence number of at least `from_seq`.
 */
static int check_no_other_command(struct change *c, uint64_t from_seq, uint64_t command)
{
	const struct rf_area *disk_sets[] = {&c->redirect.old_area, &c->redirect.new_area};
	void *header = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_change_record n;

	for (unsigned i = 0; i < 2; i++)
		rf_for_each_disk (&disk_sets[i]->store, disk_sets[i]->present, d)
			if (!c->superseded && read_device_header(disk_sets[i], d, header) &&
			    rf_change_record_decode(header, &n) && n.seq >= from_seq &&
			    n.command != command)
				c->superseded =
					fail(RF_EXIT_AGAIN,
					     "Another `ringfence change` command is running on "
					     "host %s. Try again when it has finished.",
					     n.host);
	free(header);
	return c->superseded ? RF_EXIT_AGAIN : 0;
}

/*
 * Rebuilds an invalid superblock in the first block of a device whose quorum area has moved to
 * another offset. That block also holds the record that points to the area's current location.
 * Programs read this pointer only if the superblock has an incompatible-feature flag, so the
 * rebuilt superblock gets the flag RF_INCOMPAT_MOVED.
 */
static void repair_device_header(const struct rf_area *disk_set, uint32_t disk, void *header)
{
	struct rf_super s = disk_set->store.super;

	if (rf_super_decode(header, &s) == RF_RECORD_OK || !s.changes ||
	    !disk_set->location.offset_bytes[disk])
		return;
	s.incompat |= RF_INCOMPAT_MOVED;
	s.area_offset_bytes = 0;
	s.place = disk_set->place[disk];
	s.device_id[0] = 0;
	memcpy(s.id.area, s.origin, RF_UUID_BYTES);
	rf_super_encode(header, &s, 0);
}

/*
 * Flags the superblock of a former area in the first block. It lacks RF_INCOMPAT_MOVED if the
 * disk has failed during a change, and programs would then ignore the record.
 */
static void flag_former_area(const struct rf_change_record *n, void *header)
{
	struct rf_super s;

	if (rf_super_decode(header, &s) != RF_RECORD_OK || s.area_offset_bytes ||
	    rf_uuid_equal(s.id.area, n->to.area) ||
	    (rf_uuid_equal(s.id.area, n->from.area) && n->stage != RF_STAGE_DONE))
		return;
	s.incompat |= RF_INCOMPAT_MOVED;
	rf_super_encode(header, &s, 0);
}

static bool write_record_to_disks(const struct rf_area *disk_set,
				  const struct rf_change_record *n)
{
	const struct iovec io = {disk_alloc_buffer(RF_STRIDE_MIN), RF_STRIDE_MIN};
	uint32_t good = 0;

	rf_for_each_disk (&disk_set->store, disk_set->present, d) {
		if (!read_device_header(disk_set, d, io.iov_base))
			continue;
		repair_device_header(disk_set, d, io.iov_base);
		if (disk_set->location.offset_bytes[d] && !change_record_offset(disk_set, d))
			flag_former_area(n, io.iov_base);
		rf_change_record_encode(io.iov_base, n);
		rf_guard_add(io.iov_base);
		out_note_change(true);
		if (pwritev2(disk_set->fd[d], &io, 1, (off_t)change_record_offset(disk_set, d),
			     RWF_DSYNC) == RF_STRIDE_MIN)
			good |= 1u << d;
	}
	free(io.iov_base);
	return rf_store_is_majority(&disk_set->store, good);
}

int change_record_write(struct change *c, uint32_t stage)
{
	struct rf_redirect *r = &c->redirect;
	int rc = check_no_other_command(c, c->first_seq, r->record.command);
	bool from, to;

	if (rc)
		return rc;
	r->record.stage = stage;
	r->record.seq++;
	c->written_ns = rf_boot_ns();
	from = write_record_to_disks(&r->old_area, &r->record);
	to = write_record_to_disks(&r->new_area, &r->record);
	if (r->progress == RF_PROGRESS_COPIED ? from : to)
		return 0;
	return fail(RF_EXIT_IO, "Failed to write the change record to a majority of the quorum "
				"disks. Fix the disks, then run `ringfence change --finish`.");
}

int change_record_renew(struct change *c)
{
	if (rf_boot_ns() - c->written_ns >= RENEW_INTERVAL_NS)
		return change_record_write(c, c->redirect.record.stage);
	return check_no_other_command(c, c->first_seq, c->redirect.record.command);
}

int change_record_await_idle(struct change *c, uint32_t ms)
{
	uint64_t until = rf_boot_ns() + ms * RF_MS_NS;
	int rc;

	do {
		tool_sleep_ms(50);
		rc = check_no_other_command(c, c->redirect.record.seq + 1, 0);
	} while (!rc && rf_boot_ns() < until);
	return rc;
}

int change_record_acquire(struct change *c, uint32_t stage)
{
	const struct rf_super *s = &rf_redirect_current_area(&c->redirect, 0)->store.super;
	struct rf_change_record *n = &c->redirect.record;
	int rc;

	if (getrandom(&n->command, sizeof(n->command), 0) != sizeof(n->command))
		return fail(RF_EXIT_AGAIN, "Failed to get random numbers: %m");
	memcpy(n->id.cluster, s->id.cluster, RF_UUID_BYTES);
	memcpy(n->id.area, rf_super_origin(s), RF_UUID_BYTES);
	gethostname(n->host, sizeof(n->host) - 1);
	rf_utf8_make_printable(n->host);
	c->first_seq = n->seq + 1;
	/*
	 * The new change record needs a higher sequence number than all earlier ones. If no
	 * earlier record is readable, derive the number from the wall clock.
	 */
	n->seq = n->seq ? n->seq + SEQUENCE_JUMP : rf_unix_ns() / 16;
	rc = change_record_write(c, stage);
	tool_sleep_ms(RACE_MS);
	return rc ? rc : change_record_renew(c);
}
