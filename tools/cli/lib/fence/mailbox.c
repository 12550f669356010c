/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends stop and maintenance requests to a node through its mailbox, a record on each quorum
 * disk that the node's daemon reads regularly. Each write is verified by reading it back.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "mailbox.h"
#include "tools/common/tool.h"

#define READ_ATTEMPTS 3u

static void ignore_activity(const char *path, const char *what)
{
	(void)path;
	(void)what;
}

void (*mailbox_set_activity)(const char *path, const char *what) = ignore_activity;

static int check_mailbox_disk(const struct disk *d)
{
	int rc = disk_check_usable(d);

	if (rc)
		return rc;
	if (d->super.ro_compat)
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The quorum area uses features (%#" PRIx64
			    ") that this version of ringfence can read but not write. Use a "
			    "newer version.",
			    d->path, d->super.ro_compat);
	return 0;
}

static int open_mailbox_disk(struct disk_set *set, const char *path)
{
	struct disk *d = &set->disk[set->count];
	const struct disk *duplicate;
	int rc;

	mailbox_set_activity(path, "opening the device");
	rc = disk_open(d, path, O_RDWR);
	if (rc)
		return rc;
	rc = disk_locate(d, RF_LOCATE_INSPECT);
	if (!rc)
		rc = check_mailbox_disk(d);
	if (!rc && !disk_set_add(set))
		rc = fail(RF_EXIT_BAD_DATA,
			  "%s and %s belong to different quorum areas (clusters '%s' and "
			  "'%s'). Specify the disks of one area.",
			  set->disk[0].path, d->path, set->area.super.cluster_name,
			  d->super.cluster_name);
	if (rc) {
		disk_close(d);
		return rc;
	}
	duplicate = disk_set_find_duplicate(set);
	if (duplicate)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s and %s are the same quorum disk. Specify each disk only once.",
			    duplicate->duplicate_of, duplicate->path);
	return 0;
}

static const char *const *resolve_mailbox_paths(const char *const *paths, unsigned *count)
{
	for (unsigned i = 0; i < *count; i++) {
		mailbox_set_activity(paths[i], "opening the device");
		if (disk_has_change_record(paths[i]))
			return disk_resolve_paths(paths, count);
	}
	return paths;
}

int mailbox_open(struct disk_set *set, unsigned count, const char *const paths[])
{
	unsigned i;
	int rc, last = 0;

	*set = (struct disk_set){.count = 0};
	paths = resolve_mailbox_paths(paths, &count);
	for (i = 0; i < count; i++) {
		rc = open_mailbox_disk(set, paths[i]);
		if (rc)
			last = rc;
		/*
		 * Skip a disk that fails with an I/O error. Stop at any other error, such as a
		 * disk that belongs to another quorum area.
		 */
		if (rc && rc != RF_EXIT_IO)
			break;
	}
	if (i == count)
		disk_set_drop_nonmembers(set);
	if (i == count && rf_area_has_majority(&set->area))
		return disk_set_check_no_change(set);
	if (!last)
		last = fail(RF_EXIT_BAD_VALUE,
			    "Only %u of the area's %u quorum disks were specified. Specify at "
			    "least a majority.",
			    set->count, set->area.super.disk_count);
	disk_set_close(set);
	return last;
}

static uint64_t mailbox_offset(const struct disk_set *set, const struct disk *d, uint32_t node)
{
	return d->base_bytes + rf_geo_mailbox(&set->area.super, node);
}

static int read_mailbox_copy(const struct disk_set *set, const struct disk *d, uint32_t node,
			     void *buf, struct rf_mailbox *m, unsigned *verdict)
{
	int rc;

	mailbox_set_activity(d->path, "the command was reading a node's stop or maintenance "
				      "request from the quorum disk");
	rc = disk_read(d, buf, RF_RECORD_BYTES, mailbox_offset(set, d, node));
	*verdict = rc ? RECORD_IO_ERROR : rf_mailbox_decode(buf, &set->area.super.id, node, m);
	return rc;
}

void mailbox_read(const struct disk_set *set, uint32_t node, struct mailbox_state *out)
{
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_mailbox m;
	unsigned i, verdict;

	memset(out, 0, sizeof(*out));
	for (i = 0; i < set->count; i++) {
		read_mailbox_copy(set, &set->disk[i], node, buf, &m, &verdict);
		if (verdict != RF_RECORD_OK) {
			out->unreadable++;
			continue;
		}
		out->readable++;
		if (m.seq > out->seq)
			out->seq = m.seq;
		if (m.maintenance.seq > out->maintenance.seq)
			out->maintenance = m.maintenance;
		if (m.order == RF_ORDER_STOP)
			out->stop[out->stops++] = m;
		if (m.from)
			out->announcement[i] = m;
	}
	free(buf);
}

bool mailbox_read_node(const struct disk_set *set, uint32_t node, struct mailbox_state *box,
		       struct rf_slot *slot)
{
	/* A read that overlaps a write may return a torn record. */
	for (unsigned i = 0; i < READ_ATTEMPTS; i++) {
		mailbox_read(set, node, box);
		if (box->readable >= rf_area_majority(&set->area) &&
		    mailbox_read_slot(set, node, slot))
			return true;
	}
	return false;
}

bool mailbox_is_fenced(const struct mailbox_state *box, const struct rf_slot *slot)
{
	for (unsigned i = 0; i < box->stops; i++)
		if (box->stop[i].incarnation == slot->incarnation)
			return true;
	return slot->state == RF_SLOT_JOINED && slot->health & RF_HEALTH_STOPPED;
}

/*
 * Returns true if the request `found`, which was read from a quorum disk, matches the request
 * `wanted`. A newer stop request for the same daemon instance also matches, because it may
 * replace an older one (rule ORDER). Any host's announcement or request replaces an
 * announcement.
 */
static bool is_request_stored(const struct rf_mailbox *wanted, const struct rf_mailbox *found)
{
	if (wanted->from)
		return found->from ||
		       (found->order == RF_ORDER_STOP && found->seq > wanted->seq);
	if (wanted->order != RF_ORDER_STOP)
		return found->order == wanted->order && found->seq == wanted->seq;
	return found->order == RF_ORDER_STOP && found->incarnation == wanted->incarnation &&
	       found->seq >= wanted->seq;
}

static bool report_mailbox_error(const struct disk *d, uint32_t node, uint64_t at,
				 const char *what, const char *why)
{
	fail(RF_EXIT_IO, "%s: Request record (mailbox) of node %u at byte %" PRIu64 ": %s: %s.",
	     d->path, node, at, what, why);
	return false;
}

/*
 * Reads a node's mailbox record from one quorum disk. Retries after I/O errors, so that an
 * intermittent path failure does not make a stored request appear lost. Returns 0 or the last
 * read error.
 */
static int read_mailbox_with_retry(const struct disk_set *set, const struct disk *d,
				   uint32_t node, void *buf, struct rf_mailbox *found,
				   unsigned *verdict)
{
	int rc = read_mailbox_copy(set, d, node, buf, found, verdict);

	for (unsigned i = 1; rc && i < READ_ATTEMPTS; i++) {
		tool_sleep_ms(set->area.super.timing.heartbeat_ms);
		rc = read_mailbox_copy(set, d, node, buf, found, verdict);
	}
	return rc;
}

static bool verify_mailbox_copy(const struct disk_set *set, const struct disk *d, uint32_t node,
				void *buf, const struct rf_mailbox *m)
{
	uint64_t at = mailbox_offset(set, d, node);
	struct rf_mailbox found;
	unsigned verdict;
	int rc = read_mailbox_with_retry(set, d, node, buf, &found, &verdict);

	if (rc)
		return report_mailbox_error(d, node, at,
					    "Failed to read the stop or maintenance request "
					    "back from the quorum disk after writing it",
					    disk_strerror(rc));
	if (verdict != RF_RECORD_OK)
		return report_mailbox_error(d, node, at,
					    "The record that was read back is invalid",
					    record_verdict_text(verdict));
	if (!is_request_stored(m, &found))
		return report_mailbox_error(
			d, node, at,
			"The record that was read back differs from the written request",
			found.order == RF_ORDER_STOP
				? "the disk holds a stop request that is addressed to a "
				  "different run of ringfenced on that node"
				: "the disk holds no stop request");
	return true;
}

static bool write_mailbox_copy(const struct disk_set *set, const struct disk *d, uint32_t node,
			       void *buf, const struct rf_mailbox *m)
{
	uint64_t at = mailbox_offset(set, d, node);
	int rc;

	memset(buf, 0, set->area.super.id.stride_bytes);
	rf_mailbox_encode(buf, &set->area.super.id, node, m);
	mailbox_set_activity(d->path, "the command was writing a node's stop or maintenance "
				      "request to the quorum disk");
	rc = disk_write(d, buf, set->area.super.sector_bytes, at);
	if (rc)
		return report_mailbox_error(d, node, at, "Failed to write the request",
					    disk_strerror(rc));
	return verify_mailbox_copy(set, d, node, buf, m);
}

unsigned mailbox_write(const struct disk_set *set, uint32_t node, const struct rf_mailbox *m)
{
	void *buf = disk_alloc_buffer(set->area.super.id.stride_bytes);
	unsigned i, good = 0;

	for (i = 0; i < set->count; i++)
		good += write_mailbox_copy(set, &set->disk[i], node, buf, m);
	free(buf);
	/*
	 * If `ringfence change` is replacing the quorum area, the node may already read only
	 * the new area. It would never see the stop or maintenance request that was just
	 * written to the old area. Return 0 in that case, so that the caller treats the request
	 * as not delivered.
	 */
	return disk_set_check_no_change(set) ? 0 : good;
}

unsigned mailbox_count_stored(const struct disk_set *set, uint32_t node,
			      const struct rf_mailbox *m)
{
	void *buf = disk_alloc_buffer(set->area.super.id.stride_bytes);
	unsigned i, good = 0;

	for (i = 0; i < set->count; i++)
		good += verify_mailbox_copy(set, &set->disk[i], node, buf, m);
	free(buf);
	return good;
}

bool mailbox_read_slot(const struct disk_set *set, uint32_t node, struct rf_slot *slot)
{
	struct merge_reader g;
	struct merged_record m;
	bool ok;

	mailbox_set_activity(set->disk[0].path,
			     "reading a node's heartbeat record from the quorum disks");
	merge_init(&g, set);
	ok = merge_read_slot(&g, set, node, &m, slot);
	merge_free(&g);
	return ok && merge_has_majority(set, &m);
}
