/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drops the NBD server's page cache of a volume when it may be stale.
 *
 * The cache is valid only while all writes pass through this server. If this server has missed
 * an epoch, the leader of that epoch may have written through another server or another fence.
 * The cache is therefore kept only between consecutive epochs, as in an ordinary failover. It
 * has no dirty pages when it is dropped, because each epoch switch syncs the devices.
 *
 * The cache is dropped at the first I/O request of an epoch. At the time of the epoch switch, a
 * previous leader that uses another path may still be writing.
 */
#include <fcntl.h>

#include "plugin.h"

void rf_cache_init(struct rf_cache *cache)
{
	atomic_init(&cache->epoch, 0);
	cache->update_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	cache->read_lock = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
}

/*
 * Drops the cached pages of a volume. POSIX_FADV_DONTNEED skips pages that are in use
 * (mapping_evict_folio() in mm/truncate.c), so reads on the connections of earlier epochs must
 * wait during the call.
 */
static void drop_volume_pages(struct rf_volume *v)
{
	pthread_rwlock_wrlock(&v->cache.read_lock);
	for (uint32_t i = 0; i < v->devices; i++)
		posix_fadvise(v->device[i].fd, 0, 0, POSIX_FADV_DONTNEED);
	pthread_rwlock_unlock(&v->cache.read_lock);
}

void rf_cache_validate(struct rf_volume *v, uint64_t epoch)
{
	struct rf_cache *cache = &v->cache;
	uint64_t previous;

	if (atomic_load(&cache->epoch) >= epoch)
		return;
	pthread_mutex_lock(&cache->update_lock);
	previous = atomic_load(&cache->epoch);
	if (previous < epoch) {
		if (!previous || previous + 1 != epoch)
			drop_volume_pages(v);
		atomic_store(&cache->epoch, epoch);
	}
	pthread_mutex_unlock(&cache->update_lock);
}
