/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether an epoch may continue after a restart of the server.
 *
 * A write is acknowledged when it is in the page cache. After a power cut it may be gone. After
 * a crash of the server, a writeback error may have been reported to no process. If the epoch
 * continued, a flush by a reconnected client would succeed for data that is not on the medium.
 *
 * The `.served` file therefore marks its epoch as unsynced before the first write, and only a
 * clean shutdown with a successful sync clears the mark.
 */
#include <inttypes.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

static bool record_served(const struct rf_target *t, const struct rf_volume *v,
			  const struct rf_owner *o, int status)
{
	int rc = rf_state_dir_write(t, v, RF_STATE_DIR_SERVED, o, status);

	if (rc)
		nbdkit_error("volume %s: Failed to record epoch %" PRIu64
			     " in %s: %s. The epoch will not survive a restart of this server. "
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
		 * A failure to mark the epoch as unsynced in the `.served` file is dangerous
		 * only if the file currently marks this same epoch as synced. The epoch could
		 * then wrongly continue after a crash. If the file names an earlier epoch, a
		 * restart ends this epoch anyway.
		 */
		is_marked = record_served(t, v, o, RF_SERVED_UNSYNCED) ||
			    o->epoch != v->synced_epoch;
		if (is_marked)
			atomic_store(&v->recorded_epoch, o->epoch);
	}
	pthread_mutex_unlock(&v->record_lock);
	return is_marked;
}

bool rf_restart_allows_epoch(const struct rf_target *t, const struct rf_volume *v,
			     uint64_t epoch)
{
	if (epoch > atomic_load(&v->pre_start_epoch))
		return true;
	if (v->has_served_record)
		return epoch == v->synced_epoch;
	/*
	 * A server without state-dir, or of an earlier ringfence version, writes no `.served`
	 * file. Its epoch may still continue if the quorum area lacks the STRICT flag, so that
	 * an upgrade does not stop a service.
	 */
	return !rf_target_is_strict(t);
}

void rf_restart_prepare(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_epoch_lock_view view = rf_volume_get_view(v);

	if (view.state == RF_EPOCH_LOCK_SERVING && rf_volume_end_epoch(t, v, &view.owner))
		record_served(t, v, &view.owner, 0);
}
