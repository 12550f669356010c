/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A volume whose device lost writes (write_loss.h). */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "state_dir.h"
#include "plugin.h"
#include "ringfence/error.h"

void rf_lost_advice(const struct rf_target *t, const struct rf_volume *v, char *text,
		    size_t bytes)
{
	char path[RF_MEMORY_PATH_BYTES];

	if (v->lost.remembered && rf_memory_path(t, v, RF_MEMORY_FAILED, path))
		snprintf(text, bytes,
			 "check the device and its data, remove %s, restart this server", path);
	else
		snprintf(text, bytes, "check the device and its data, restart this server");
}

static void tell(const struct rf_target *t, const struct rf_volume *v, const char *when)
{
	char advice[RF_MEMORY_PATH_BYTES + 100];

	rf_lost_advice(t, v, advice, sizeof(advice));
	nbdkit_error("volume %s (%s): %s: the device lost writes%s, at epoch %" PRIu64
		     ". It is refused until somebody has looked: %s",
		     v->name, v->path, rf_error_text(-rf_durable_error(v->durable)), when,
		     v->lost.owner.epoch, advice);
}

static void remember(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_lost *l = &v->lost;
	int rc = rf_memory_write(t, v, RF_MEMORY_FAILED, &l->owner,
				 rf_durable_error(v->durable));

	l->remembered = t->state_dir && !rc;
	if (!rc) /* still over when that file is gone */
		rc = rf_memory_write(t, v, RF_MEMORY_SHUT, &l->owner, 0);
	if (rc)
		nbdkit_error("volume %s: cannot write to %s: %s; a restart of this server may "
			     "forget that writes were lost",
			     v->name, t->state_dir, rf_error_text(-rc));
}

void rf_lost_note(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_lost *l = &v->lost;

	pthread_mutex_lock(&l->lock);
	if (!l->told) {
		l->owner = rf_latch_look(&v->latch).owner;
		remember(t, v);
		tell(t, v, "");
		l->told = true;
	}
	pthread_mutex_unlock(&l->lock);
}

/* That the file stands is what counts; damaged, it only says less. */
int rf_lost_begin(const struct rf_target *t, struct rf_volume *v)
{
	struct rf_lost *l = &v->lost;
	int error, rc = rf_memory_read(t, v, RF_MEMORY_FAILED, &l->owner, &error);

	pthread_mutex_init(&l->lock, NULL);
	if (rc == 0 || (rc < 0 && rc != -EINVAL))
		return rc;
	rf_durable_fail(v->durable, error < 0 ? error : -EIO);
	l->told = true;
	l->remembered = true;
	tell(t, v, " before this start");
	return 0;
}
