/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether an epoch may continue after a restart of the NBD server.
 *
 * The server acknowledges a write as soon as the data is in the page cache. A power cut can
 * lose that data, and after a server crash a writeback error can go unnoticed. If the epoch
 * continued, the client could reconnect and flush successfully although its data is lost.
 *
 * The server therefore marks the epoch as unsynced in its `.served` file before the first
 * write. Only a clean shutdown with a successful sync clears the mark.
 */
#include <inttypes.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

static bool record_epoch(const struct rf_target *t, const struct rf_volume *v,
			 enum rf_state_dir_file kind, const struct rf_owner *o, int status)
{
	int rc = rf_state_dir_write(t, v, kind, o, status);

	if (rc)
		nbdkit_error("volume %s: Failed to record epoch %" PRIu64
			     " in %s: %s. If this server restarts, the current leader cannot "
			     "continue to write in this epoch. "
			     "Check the permissions and free space of the directory.",
			     v->name, o->epoch, t->state_dir, rf_error_text(-rc));
	return !rc;
}

bool rf_restart_mark_unsynced(const struct rf_target *t, struct rf_volume *v,
			      const struct rf_owner *o)
{
	bool is_marked = true;

	if (atomic_load(&v->recorded_epoch) >= o->epoch)
		return true;
	pthread_mutex_lock(&v->record_lock);
	if (atomic_load(&v->recorded_epoch) < o->epoch) {
		/*
		 * Before the epoch's first write, record in the volume's `.served` file that
		 * the epoch has unsynced data. The record prevents the epoch from continuing
		 * after a server crash.
		 *
		 * If the file cannot be updated, its old content decides whether the write is
		 * safe. An older epoch in the file is safe, because a restarted server then
		 * rejects the current epoch. If the file shows the current epoch as synced, the
		 * write must be refused, because the epoch would wrongly continue after a
		 * crash.
		 */
		is_marked = record_epoch(t, v, RF_STATE_DIR_SERVED, o, RF_SERVED_UNSYNCED) ||
			    o->epoch != v->synced_epoch;
		if (is_marked)
			atomic_store(&v->recorded_epoch, o->epoch);
	}
	pthread_mutex_unlock(&v->record_lock);
	return is_marked;
}

bool rf_restart_allows_epoch(const struct rf_volume *v, uint64_t epoch)
{
	return epoch > atomic_load(&v->pre_start_epoch) || epoch == v->synced_epoch;
}

void rf_restart_prepare(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_epoch_lock_view view = rf_volume_get_view(v);

	if (view.state == RF_EPOCH_LOCK_SERVING && rf_volume_end_epoch(t, v, &view.owner) &&
	    record_epoch(t, v, RF_STATE_DIR_WRITERS, &view.owner, 0))
		record_epoch(t, v, RF_STATE_DIR_SERVED, &view.owner, 0);
}
