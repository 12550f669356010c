/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Logs and records that the device of a volume has lost acknowledged writes. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

void rf_write_loss_format_advice(const struct rf_target *t, const struct rf_volume *v,
				 char *text, size_t bytes)
{
	char path[RF_STATE_DIR_PATH_BYTES];

	if (v->write_loss.recorded && rf_state_dir_get_path(t, v, RF_STATE_DIR_FAILED, path))
		snprintf(text, bytes,
			 "Check the volume's device and data, remove %s, and restart "
			 "nbdkit.",
			 path);
	else
		snprintf(text, bytes,
			 "Check the volume's device and data, and restart nbdkit.");
}

static void log_write_loss(const struct rf_target *t, const struct rf_volume *v,
			   const char *when)
{
	char advice[RF_STATE_DIR_PATH_BYTES + 100];

	rf_write_loss_format_advice(t, v, advice, sizeof(advice));
	nbdkit_error("volume %s (%s): The device lost writes in epoch %" PRIu64
		     "%s: %s. All further writes to the volume are refused. %s",
		     v->name, v->path, v->write_loss.owner.epoch, when,
		     rf_error_text(-rf_sync_get_error(v->sync)), advice);
}

static void record_write_loss(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_write_loss *l = &v->write_loss;
	int rc = rf_state_dir_write(t, v, RF_STATE_DIR_FAILED, &l->owner,
				    rf_sync_get_error(v->sync));

	l->recorded = t->state_dir && !rc;
	/*
	 * The `.failed` file blocks the volume only until an administrator removes it. Record
	 * in a second file that the epoch has ended, so that the leader whose writes were lost
	 * cannot continue to write after that removal.
	 */
	if (!rc)
		rc = rf_state_dir_write(t, v, RF_STATE_DIR_CLOSED, &l->owner, 0);
	if (rc)
		nbdkit_error("volume %s: Failed to record the lost writes in %s: %s. After a "
			     "restart, this server may accept writes again without a warning. "
			     "Check the device and its data before you restart it.",
			     v->name, t->state_dir, rf_error_text(-rc));
}

void rf_write_loss_report(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_write_loss *l = &v->write_loss;

	pthread_mutex_lock(&l->lock);
	if (!l->logged) {
		l->owner = rf_epoch_lock_get_view(&v->epoch_lock).owner;
		record_write_loss(t, v);
		log_write_loss(t, v, "");
		l->logged = true;
	}
	pthread_mutex_unlock(&l->lock);
}

/*
 * The existence of the `.failed` file blocks the volume, even if the file's contents are
 * corrupt.
 */
int rf_write_loss_load(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_write_loss *l = &v->write_loss;
	int error, rc = rf_state_dir_read(t, v, RF_STATE_DIR_FAILED, &l->owner, &error);

	pthread_mutex_init(&l->lock, NULL);
	if (rc == 0 || (rc < 0 && rc != -EINVAL))
		return rc;
	rf_sync_set_error(v->sync, error < 0 ? error : -EIO);
	l->logged = true;
	l->recorded = true;
	log_write_loss(t, v, " (the loss occurred before nbdkit was restarted)");
	return 0;
}
