/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the per-volume epoch lock, which determines the epoch that may write. */
#include <stdlib.h>
#include <string.h>

#include "epoch_lock.h"

int rf_epoch_lock_init(struct rf_epoch_lock *l)
{
	pthread_rwlockattr_t attr;
	int rc;

	memset(l, 0, sizeof(*l));
	rc = pthread_rwlockattr_init(&attr);
	if (rc)
		return -rc;
	/*
	 * The lock prefers writers so that heavy I/O cannot delay an epoch switch. New requests
	 * queue as soon as a switch waits for the lock. No thread takes the read lock twice, so
	 * this cannot deadlock.
	 */
	pthread_rwlockattr_setkind_np(&attr, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
	rc = pthread_rwlock_init(&l->lock, &attr);
	pthread_rwlockattr_destroy(&attr);
	if (rc)
		return -rc;
	rc = pthread_mutex_init(&l->view_lock, NULL);
	return -rc;
}

bool rf_owner_equal(const struct rf_owner *a, const struct rf_owner *b)
{
	return a->epoch == b->epoch && a->node == b->node && a->incarnation == b->incarnation;
}

enum rf_epoch_lock_verdict rf_epoch_lock_compare(const struct rf_epoch_lock_view *v,
						 const struct rf_owner *o)
{
	if (o->epoch < v->owner.epoch)
		return RF_EPOCH_LOCK_STALE;
	if (o->epoch > v->owner.epoch || v->state == RF_EPOCH_LOCK_IDLE)
		return RF_EPOCH_LOCK_NEWER;
	if (!rf_owner_equal(o, &v->owner))
		return RF_EPOCH_LOCK_OTHER_OWNER;
	return v->state == RF_EPOCH_LOCK_SERVING ? RF_EPOCH_LOCK_SAME
						 : RF_EPOCH_LOCK_ALREADY_ENDED;
}

bool rf_epoch_lock_enter(struct rf_epoch_lock *l, const struct rf_owner *o)
{
	/*
	 * Taking the read lock fails only if the reader count overflows. The request is then
	 * refused.
	 */
	if (pthread_rwlock_rdlock(&l->lock))
		return false;
	if (l->current.state == RF_EPOCH_LOCK_SERVING && rf_owner_equal(&l->current.owner, o))
		return true;
	pthread_rwlock_unlock(&l->lock);
	return false;
}

void rf_epoch_lock_leave(struct rf_epoch_lock *l)
{
	pthread_rwlock_unlock(&l->lock);
}

void rf_epoch_lock_drain(struct rf_epoch_lock *l)
{
	if (pthread_rwlock_wrlock(&l->lock))
		abort();
	pthread_rwlock_unlock(&l->lock);
}

struct rf_epoch_lock_view rf_epoch_lock_get_view(struct rf_epoch_lock *l)
{
	struct rf_epoch_lock_view v;

	pthread_mutex_lock(&l->view_lock);
	v = l->view;
	pthread_mutex_unlock(&l->view_lock);
	return v;
}

static void publish_epoch_view(struct rf_epoch_lock *l)
{
	pthread_mutex_lock(&l->view_lock);
	l->view = l->current;
	pthread_mutex_unlock(&l->view_lock);
}

void rf_epoch_lock_set(struct rf_epoch_lock *l, const struct rf_epoch_lock_view *v)
{
	pthread_rwlock_wrlock(&l->lock);
	l->current = *v;
	l->synced = false;
	publish_epoch_view(l);
	pthread_rwlock_unlock(&l->lock);
}

/*
 * Syncs the devices and then switches to the new owner and state. All earlier writes have
 * completed, and they must be durable before the switch is acknowledged.
 */
static enum rf_epoch_lock_verdict sync_and_switch(struct rf_epoch_lock *l,
						  const struct rf_owner *o,
						  enum rf_epoch_lock_state to,
						  struct rf_sync *d, int *error)
{
	/*
	 * Flush the volume's devices to stable storage before the epoch changes. Skip the flush
	 * if the previous epoch already ended with one, because nothing has been written since
	 * (rule SWITCH).
	 */
	*error = l->synced ? rf_sync_get_error(d) : rf_sync_all_devices(d);
	l->synced = !*error && to == RF_EPOCH_LOCK_ENDED;
	if (*error) {
		if (l->current.state == RF_EPOCH_LOCK_SERVING)
			l->current.state = RF_EPOCH_LOCK_ENDED;
	} else {
		l->current.owner = *o;
		l->current.state = to;
	}
	publish_epoch_view(l);
	return RF_EPOCH_LOCK_SAME;
}

static enum rf_epoch_lock_verdict switch_epoch_locked(struct rf_epoch_lock *l,
						      const struct rf_owner *o,
						      enum rf_epoch_lock_state to,
						      struct rf_sync *d, int *error)
{
	enum rf_epoch_lock_verdict v = rf_epoch_lock_compare(&l->current, o);

	/*
	 * A request to end an old epoch succeeds without any action. The switch to the newer
	 * epoch has already waited for the old epoch's writes.
	 */
	if (v == RF_EPOCH_LOCK_STALE && to == RF_EPOCH_LOCK_ENDED)
		return RF_EPOCH_LOCK_SAME;
	if (v == RF_EPOCH_LOCK_NEWER)
		return sync_and_switch(l, o, to, d, error);
	if ((v == RF_EPOCH_LOCK_SAME || v == RF_EPOCH_LOCK_ALREADY_ENDED) &&
	    to == RF_EPOCH_LOCK_ENDED)
		return sync_and_switch(l, o, to, d, error);
	return v;
}

enum rf_epoch_lock_verdict rf_epoch_lock_switch(struct rf_epoch_lock *l,
						const struct rf_owner *o,
						enum rf_epoch_lock_state to, struct rf_sync *d,
						int *error)
{
	enum rf_epoch_lock_verdict v;

	*error = 0;
	atomic_fetch_add(&l->waiting, 1);
	if (pthread_rwlock_wrlock(&l->lock))
		abort(); /* Without the lock, the server cannot guarantee fencing, so it must
			    stop. */
	v = switch_epoch_locked(l, o, to, d, error);
	pthread_rwlock_unlock(&l->lock);
	atomic_fetch_sub(&l->waiting, 1);
	return v;
}
