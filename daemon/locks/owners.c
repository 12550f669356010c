/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the table of the local owners of a pool's locks. */
#include <string.h>

#include "ringfence/claim.h"
#include "owners.h"

/* Store a value after all earlier stores, so that a crash cannot expose a partial change. */
#define PUBLISH(field, value) __atomic_store_n(&(field), value, __ATOMIC_RELEASE)

static uint32_t hash_lock_name(const char *name)
{
	return rf_crc32c(name, strlen(name));
}

struct rf_lock_match rf_owners_find(struct rf_lock_owners *t, const char *name,
				    uint64_t session)
{
	struct rf_lock_match m = {.unused = t->end < RF_HOST_LOCKS_MAX ? &t->owner[t->end]
								       : NULL};
	const uint32_t hash = hash_lock_name(name);

	for (uint32_t i = t->end; i-- > 0;) {
		struct rf_lock_owner *o = &t->owner[i];

		if (o->mode == RF_MODE_NONE)
			m.unused = o;
		if (o->mode == RF_MODE_NONE || o->hash != hash || strcmp(t->name[i], name))
			continue;
		if (o->session == RF_ORPHAN)
			m.orphan = o;
		if (o->session == session && session != RF_ORPHAN)
			m.own = o;
		else
			m.other = o;
	}
	return m;
}

bool rf_owners_set(struct rf_lock_owners *t, const struct rf_ctl_lock_arg *lock)
{
	struct rf_lock_match m = rf_owners_find(t, lock->name, lock->session);
	struct rf_lock_owner *o = m.own ?: m.unused;

	if (!m.own && lock->mode == RF_MODE_NONE)
		return true;
	if (!o)
		return false;
	if (!m.own) {
		memcpy(t->name[o - t->owner], lock->name, RF_LOCK_NAME_BYTES);
		o->hash = hash_lock_name(lock->name);
		o->session = lock->session;
	}
	o->is_persistent = (lock->flags & RF_CTL_LOCK_PERSISTENT) != 0;
	PUBLISH(o->mode, lock->mode);
	if (o == t->owner + t->end)
		PUBLISH(t->end, t->end + 1);
	return true;
}

uint32_t rf_owners_reset(struct rf_lock_owners *t, uint64_t epoch)
{
	uint32_t removed = 0;

	for (uint32_t i = 0; i < t->end; i++)
		removed += t->owner[i].mode != RF_MODE_NONE;
	t->end = 0;
	PUBLISH(t->epoch, epoch);
	return removed;
}

const struct rf_lock_session *rf_owners_find_session(const struct rf_lock_owners *t,
						     uint64_t id)
{
	for (uint32_t i = 0; id != RF_ORPHAN && i < RF_CONTROL_CLIENTS_MAX; i++)
		if (t->session[i].id == id)
			return &t->session[i];
	return NULL;
}

void rf_owners_close_session(struct rf_lock_owners *t, uint32_t client,
			     void (*on_release)(void *ctx, const char *name), void *ctx)
{
	const uint64_t id = t->session[client].id;

	for (uint32_t i = 0; id && i < t->end; i++) {
		struct rf_lock_owner *o = &t->owner[i];

		if (o->mode == RF_MODE_NONE || o->session != id)
			continue;
		if (o->is_persistent) {
			PUBLISH(o->session, RF_ORPHAN);
		} else {
			PUBLISH(o->mode, RF_MODE_NONE);
			on_release(ctx, t->name[i]);
		}
	}
	PUBLISH(t->session[client].id, 0);
}

bool rf_owners_has_locks(const struct rf_lock_owners *t, uint32_t client,
			 bool counts_persistent)
{
	for (const struct rf_lock_owner *o = t->owner;
	     t->session[client].id && o < t->owner + t->end; o++)
		if (o->mode != RF_MODE_NONE && o->session == t->session[client].id &&
		    (counts_persistent || !o->is_persistent))
			return true;
	return false;
}
