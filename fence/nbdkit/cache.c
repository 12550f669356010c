/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drops the NBD server's page cache of a volume when it may be stale.
 *
 * The cache is valid only while all writes pass through this server. If the server did not
 * serve an epoch, the leader of that epoch may have written to the device by another route. The
 * cache is therefore kept only if the new epoch directly follows the last one served, as in an
 * ordinary failover. Dropping the cache loses no data, because each epoch switch syncs the
 * devices.
 *
 * The cache is dropped at the first I/O request of the new epoch. The epoch switch itself would
 * be too early, because the previous leader may then still be writing by the other route.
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
 * Drops the cached pages of a volume. Reads on connections of earlier epochs are blocked
 * meanwhile, because POSIX_FADV_DONTNEED would skip the pages that they use
 * (mapping_evict_folio() in mm/truncate.c).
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
