/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a client may open an export. A connection stays bound to the node,
 * incarnation and epoch in its signed export name. A client that reconnects with the same name
 * is checked again.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/sys/clock.h"
#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

static enum rf_refusal claim_result_to_refusal(enum rf_claim_result a)
{
	switch (a) {
	case RF_CLAIM_READ_OWNED:
		return RF_REFUSE_NONE;
	case RF_CLAIM_READ_SUPERSEDED:
		return RF_REFUSE_SUPERSEDED;
	case RF_CLAIM_READ_RELEASED:
		return RF_REFUSE_RELEASED;
	case RF_CLAIM_READ_OTHER:
		return RF_REFUSE_NOT_OWNER;
	case RF_CLAIM_READ_CLOSED:
		return RF_REFUSE_CLOSED;
	case RF_CLAIM_READ_UNREADABLE:
		break;
	}
	return RF_REFUSE_UNREADABLE;
}

static enum rf_refusal verdict_to_refusal(enum rf_epoch_lock_verdict v)
{
	switch (v) {
	case RF_EPOCH_LOCK_SAME:
	case RF_EPOCH_LOCK_NEWER:
		return RF_REFUSE_NONE;
	case RF_EPOCH_LOCK_STALE:
		return RF_REFUSE_STALE;
	case RF_EPOCH_LOCK_ALREADY_ENDED:
		return RF_REFUSE_ENDED;
	case RF_EPOCH_LOCK_OTHER_OWNER:
		break;
	}
	return RF_REFUSE_OTHER;
}

static uint64_t now_us(void)
{
	return rf_clock_ns(CLOCK_MONOTONIC) / 1000;
}

static enum rf_refusal switch_volume_epoch(struct rf_target *t, struct rf_volume *v,
					   const struct rf_owner *o,
					   enum rf_epoch_lock_state to)
{
	uint64_t start = now_us();
	int error;
	enum rf_epoch_lock_verdict verdict =
		rf_epoch_lock_switch(&v->epoch_lock, o, to, v->sync, &error);

	if (error) {
		rf_write_loss_report(t, v);
		return RF_REFUSE_SYNC;
	}
	if (verdict == RF_EPOCH_LOCK_SAME || verdict == RF_EPOCH_LOCK_NEWER)
		atomic_store(&v->last_switch_us, now_us() - start);
	return verdict_to_refusal(verdict);
}

static bool record_closed_epoch(const struct rf_target *t, const struct rf_volume *v,
				const struct rf_owner *o)
{
	int rc = rf_state_dir_write(t, v, RF_STATE_DIR_CLOSED, o, 0);

	if (rc)
		nbdkit_error("volume %s: Failed to record the end of epoch %" PRIu64
			     " in %s: %s. The server refuses the node's request to end the "
			     "epoch and revoke its write access. Check the "
			     "permissions and free space of the directory.",
			     v->name, o->epoch, t->state_dir, rf_error_text(-rc));
	return !rc;
}

/*
 * Returns the reason for refusing a client when this server has already seen a newer epoch, or
 * another owner of the client's epoch. If the quorum disks still name the client as the current
 * owner, they must have been rolled back or replaced, and the reason is
 * RF_REFUSE_DISK_ROLLBACK.
 */
static enum rf_refusal classify_stale_epoch(struct rf_target *t, struct rf_volume *v,
					    const struct rf_owner *o,
					    enum rf_epoch_lock_verdict verdict)
{
	struct rf_claim_read r;

	rf_migrate_read_claim(t, v->number, o, false, &r);
	return r.result == RF_CLAIM_READ_OWNED ? RF_REFUSE_DISK_ROLLBACK
					       : verdict_to_refusal(verdict);
}

/*
 * Decides whether an NBD client may open a volume's data. If the client presents a newer epoch,
 * the server switches the volume to that epoch, provided that the quorum disks show the
 * client's node as the epoch's owner (rule SWITCH).
 */
static enum rf_refusal open_data_export(struct rf_target *t, struct rf_volume *v,
					const struct rf_owner *o)
{
	struct rf_epoch_lock_view view = rf_volume_get_view(v);
	enum rf_epoch_lock_verdict verdict = rf_epoch_lock_compare(&view, o);
	struct rf_claim_read r;
	enum rf_refusal why;

	if (verdict == RF_EPOCH_LOCK_STALE ||
	    (verdict == RF_EPOCH_LOCK_OTHER_OWNER && view.owner.node))
		return classify_stale_epoch(t, v, o, verdict);
	if (rf_sync_get_error(v->sync))
		return RF_REFUSE_SYNC;
	if (verdict != RF_EPOCH_LOCK_NEWER)
		return verdict_to_refusal(verdict);
	rf_volume_check_claim(t, v, o, &r);
	if (r.result != RF_CLAIM_READ_OWNED)
		return claim_result_to_refusal(r.result);
	/*
	 * End the epoch if a restart of this server may have lost some of its acknowledged
	 * writes. The leader's fencer process notices that the epoch has ended, and the nodes
	 * hold a new election.
	 */
	if (!rf_restart_allows_epoch(v, o->epoch))
		return rf_volume_end_epoch(t, v, o) ? RF_REFUSE_ENDED : RF_REFUSE_SYNC;
	why = switch_volume_epoch(t, v, o, RF_EPOCH_LOCK_SERVING);
	if (why == RF_REFUSE_NONE)
		atomic_fetch_add(&v->switches, 1);
	return why;
}

struct close_record {
	const struct rf_target *target;
	const struct rf_volume *volume;
	const struct rf_owner *owner;
	bool written;
};

static void *write_close_record(void *arg)
{
	struct close_record *n = arg;

	n->written = record_closed_epoch(n->target, n->volume, n->owner);
	return NULL;
}

/*
 * Ends an epoch in two steps: sync the volume's data, and write to a file in the server's state
 * directory that the epoch has ended.
 *
 * For the epoch that is currently being served, the two steps run in parallel to shorten a
 * leader handover. A crash after the file write but before the sync is safe, because the fencer
 * then repeats its request, which syncs the data.
 */
static enum rf_refusal close_volume_epoch(struct rf_target *t, struct rf_volume *v,
					  const struct rf_owner *o, bool served)
{
	struct close_record n = {t, v, o, true};
	pthread_t thread;
	bool is_parallel = served && t->state_dir &&
			   !pthread_create(&thread, NULL, write_close_record, &n);
	enum rf_refusal why = switch_volume_epoch(t, v, o, RF_EPOCH_LOCK_ENDED);
	struct rf_epoch_lock_view view = rf_epoch_lock_get_view(&v->epoch_lock);

	if (is_parallel)
		pthread_join(thread, NULL);
	else if (why == RF_REFUSE_NONE && rf_owner_equal(&view.owner, o))
		write_close_record(&n);
	return why == RF_REFUSE_NONE && !n.written ? RF_REFUSE_SYNC : why;
}

/*
 * Handles a fencer's request to end an epoch, which it makes by opening the export named
 * "shut". The NBD handshake completes only when no write of that epoch can reach the device.
 *
 * Two cases apply to an epoch that this server has not served yet:
 * - If the quorum disks show a newer epoch, no action is needed, because the server will never
 *   accept the requested one.
 * - Otherwise the epoch is ended, so that it cannot start writing later. The quorum disks must
 *   confirm its owner first, or a client could make the server skip to an arbitrary epoch.
 */
static enum rf_refusal open_close_export(struct rf_target *t, struct rf_volume *v,
					 const struct rf_owner *o)
{
	struct rf_epoch_lock_view view = rf_volume_get_view(v);
	struct rf_claim_read r;
	enum rf_refusal why;

	if (rf_epoch_lock_compare(&view, o) == RF_EPOCH_LOCK_NEWER) {
		rf_migrate_read_claim(t, v->number, o, false, &r);
		if (r.result == RF_CLAIM_READ_SUPERSEDED)
			return RF_REFUSE_NONE;
		if (r.result != RF_CLAIM_READ_OWNED && r.result != RF_CLAIM_READ_RELEASED)
			return claim_result_to_refusal(r.result);
		/*
		 * A sync of the volume has failed earlier, so some writes were lost. They all
		 * belong to older epochs, because the epoch that the client wants to end never
		 * wrote through this server. The request to end it can therefore succeed.
		 */
		if (rf_sync_get_error(v->sync))
			return record_closed_epoch(t, v, o) ? RF_REFUSE_NONE : RF_REFUSE_SYNC;
	}
	why = close_volume_epoch(t, v, o,
				 rf_epoch_lock_compare(&view, o) == RF_EPOCH_LOCK_SAME);
	if (why == RF_REFUSE_NONE)
		atomic_fetch_add(&v->closes, 1);
	return why;
}

static struct rf_volume *find_served_volume(struct rf_target *t, uint32_t number)
{
	unsigned i;

	for (i = 0; i < t->volumes; i++)
		if (t->volume[i].number == number)
			return &t->volume[i];
	return NULL;
}

/*
 * Selects the quorum disk that a client wants to access over NBD. `number` is the disk index,
 * which the export name carries in its volume field. It is ignored if the area has only one
 * disk. Returns false if the disk is not available.
 */
static bool bind_quorum_disk(struct rf_export *e, struct rf_served_area *a, uint32_t number)
{
	e->disk = a->area.super.disk_count == 1 ? 0 : number;
	return rf_served_open_disk(a, e->disk);
}

static enum rf_refusal bind_export(struct rf_target *t, struct rf_export *e, uint32_t device)
{
	const struct rf_conn *c = &e->conn;
	struct rf_served_area *a = rf_migrate_current_area(t);

	if (memcmp(c->area, rf_super_origin(&a->area.super), RF_UUID_BYTES))
		return RF_REFUSE_AREA;
	if (c->node > a->area.super.id.nodes)
		rf_migrate_refresh_area(t);
	a = rf_migrate_current_area(t);
	e->area = &a->area;
	if (c->node > a->area.super.id.nodes)
		return RF_REFUSE_NODE;
	if (c->kind == RF_CONN_QUORUM)
		return bind_quorum_disk(e, a, c->volume) ? RF_REFUSE_NONE : RF_REFUSE_VOLUME;
	e->volume = find_served_volume(t, c->volume);
	if (!e->volume || device > e->volume->devices)
		return RF_REFUSE_VOLUME;
	e->device = &e->volume->device[device - 1];
	if (c->epoch == 0 && c->kind != RF_CONN_STAT)
		return RF_REFUSE_NODE;
	return RF_REFUSE_NONE;
}

static enum rf_refusal admit_export(struct rf_target *t, struct rf_export *e, uint32_t device)
{
	enum rf_refusal why = bind_export(t, e, device);

	if (why != RF_REFUSE_NONE)
		return why;
	if (e->conn.kind == RF_CONN_DATA)
		return open_data_export(t, e->volume, &e->owner);
	if (e->conn.kind == RF_CONN_SHUT)
		return open_close_export(t, e->volume, &e->owner);
	return RF_REFUSE_NONE;
}

static void log_rejected_open(struct rf_target *t, struct rf_export *e, enum rf_refusal why)
{
	struct rf_volume *v = e->volume;

	if (v)
		rf_reject_log(&v->refused, why, v->name, &e->conn,
			      rf_epoch_lock_get_view(&v->epoch_lock).owner.epoch);
	else
		rf_reject_log(&t->refused, why, NULL, &e->conn, 0);
}

static enum rf_refusal parse_error_to_refusal(int rc)
{
	if (rc == -ENOKEY)
		return RF_REFUSE_KEY;
	return rc == -EBADMSG ? RF_REFUSE_MAC : RF_REFUSE_NAME;
}

/*
 * Removes the device suffix `.N` from an export name and returns N, or 1 if there is no suffix.
 * The suffix needs no signature, because the owner of an epoch owns all devices of the volume.
 * The signature is longer than any N, so it cannot be mistaken for a suffix.
 */
static uint32_t strip_device_suffix(char *name)
{
	char *dot = strrchr(name, '.');
	size_t digits = dot ? strspn(dot + 1, "0123456789") : 0;

	if (!digits || digits > 3 || dot[1 + digits] || dot[1] == '0')
		return 1;
	*dot = 0;
	return (uint32_t)strtoul(dot + 1, NULL, 10);
}

/* Removes the suffix RF_CONN_TAKE_OVER from an export name. Returns true if it was present. */
static bool strip_take_over_suffix(char *name)
{
	char *dot = strrchr(name, '.');

	if (!dot || strcmp(dot, RF_CONN_TAKE_OVER))
		return false;
	*dot = 0;
	return true;
}

/* Removes the suffix RF_CONN_RESUME from an export name. Returns its serial number, or 0. */
static uint64_t strip_resume_suffix(char *name)
{
	char *suffix = strstr(name, RF_CONN_RESUME), *end;
	const uint64_t serial =
		suffix ? strtoull(suffix + strlen(RF_CONN_RESUME), &end, 16) : 0;

	if (!serial || *end)
		return 0;
	*suffix = 0;
	return serial;
}

/*
 * Gives a data connection its serial number, and returns the reason for a refusal. A new client
 * outdates the stored order, so an epoch that continues from a clean shutdown must no longer
 * survive a crash. The next server would give the same number to another client.
 */
static enum rf_refusal number_connection(struct rf_export *e, uint64_t serial)
{
	if (!serial && e->owner.epoch == e->volume->synced_epoch &&
	    !rf_restart_mark_unsynced(e->target, e->volume, &e->owner))
		return RF_REFUSE_SYNC;
	return rf_writer_init(e, serial) ? RF_REFUSE_NONE : RF_REFUSE_NAME;
}

struct rf_export *rf_export_open(struct rf_target *t, const char *name)
{
	struct rf_export *e = calloc(1, sizeof(*e));
	char signed_name[RF_CONN_NAME_BYTES];
	enum rf_refusal why;
	bool takes_over;
	uint64_t serial;
	uint32_t device;
	int rc;

	if (!e) {
		nbdkit_error("Failed to accept a connection: Cannot allocate memory.");
		return NULL;
	}
	e->target = t;
	snprintf(signed_name, sizeof(signed_name), "%s", name ? name : "");
	takes_over = strip_take_over_suffix(signed_name);
	serial = strip_resume_suffix(signed_name);
	device = strip_device_suffix(signed_name);
	rc = rf_key_file_verify_name(t, signed_name, &e->conn);
	if (rc) {
		rf_reject_log(&t->refused, parse_error_to_refusal(rc), NULL, NULL, 0);
		free(e);
		return NULL;
	}
	e->owner = (struct rf_owner){e->conn.epoch, e->conn.incarnation, e->conn.node};
	why = admit_export(t, e, device);
	if (why == RF_REFUSE_NONE && e->conn.kind == RF_CONN_DATA)
		why = number_connection(e, serial);
	if (why != RF_REFUSE_NONE) {
		log_rejected_open(t, e, why);
		free(e);
		return NULL;
	}
	if (e->conn.kind == RF_CONN_DATA) {
		if (takes_over)
			rf_writer_check(e);
		atomic_fetch_add(&e->volume->connections, 1);
	}
	return e;
}

void rf_export_close(struct rf_export *e)
{
	if (e->conn.kind == RF_CONN_DATA) {
		atomic_fetch_sub(&e->volume->connections, 1);
		/*
		 * Before an epoch's first write, the server must record in its state directory
		 * that unsynced data may exist. Do that when a data connection closes, so that
		 * the first write is not delayed. The fencer opens and closes one such
		 * connection before the other clients start to write.
		 */
		rf_restart_mark_unsynced(e->target, e->volume, &e->owner);
	}
	free(e);
}
