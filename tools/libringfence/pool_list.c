/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the libringfence functions that list pools and the holders of their locks. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pool.h"
#include "ringfence/drivers.h"
#include "ringfence/error.h"

/* Limits the wait for one part of a list that the daemon reads from the quorum disks. */
#define HOLDERS_TIMEOUT_MS 60000

static int query_pools(struct rfl_pool_call *c, struct ringfence_failure *failure)
{
	c->request.verb = RF_CTL_POOLS;
	c->until_ns = rfl_deadline_after(RFL_RESTART_TIMEOUT_MS);
	return rfl_pool_call(c, failure);
}

/* Returns the index of a pool's POOL row, or the number of rows. Its DEVICE rows follow it. */
static size_t find_pool_row(const struct rfl_pool_call *c, const char *pool)
{
	size_t i = 0;

	while (i < c->rows &&
	       (c->row[i].h.kind != RF_CTL_ROW_POOL || strcmp(c->row[i].pool.name, pool)))
		i++;
	return i;
}

static int flush_lun(struct ringfence_pool *s, size_t index, const char *path,
		     const struct rf_lun_release *release)
{
	const uint64_t mark = s->stall_mark[index];
	int rc;

	if (release) {
		const bool is_unaffected =
			mark && !release->inflight_ms && mark == rf_lun_get_stall_mark(path);

		return is_unaffected ? 0 : rf_lun_settle(path, *release);
	}
	rc = s->is_buffered ? rf_lun_cache_drop(path) : 0;
	if (!s->has_locked)
		s->stall_mark[index] = rf_lun_get_stall_mark(path);
	return rc;
}

/* The daemon is queried each time, because `ringfence reload` can add a LUN. */
int rfl_pool_flush(struct ringfence_pool *s, const struct rf_lun_release *release,
		   struct ringfence_failure *failure)
{
	struct rfl_pool_call current = {.socket = s->lease->path};
	int rc = query_pools(&current, failure);
	const struct rfl_pool_call *c = rc ? &s->at_open : &current;
	const size_t first = find_pool_row(c, s->lease->volume) + 1;

	for (size_t i = first; i < c->rows && c->row[i].h.kind == RF_CTL_ROW_DEVICE; i++) {
		const char *path = c->row[i].device.path;
		int error = flush_lun(s, (i - first) % RF_DEVICES_MAX, path, release);

		if (error)
			rc = rfl_pool_fail(
				failure, -EREMOTEIO,
				"%s: Failed to flush the page cache: %s. Buffered writes "
				"may be lost. Check the device and its paths.",
				path, rf_error_text(-error));
	}
	free(current.row);
	return rc;
}

int rfl_pool_find(struct ringfence_pool *s, const char *socket, const char *pool,
		  struct rf_ctl_pool *out, struct ringfence_failure *failure)
{
	struct rfl_pool_call *c = &s->at_open;
	size_t i;
	int rc;

	c->socket = socket;
	rc = query_pools(c, failure);
	i = find_pool_row(c, pool);
	*out = i < c->rows ? c->row[i].pool : (struct rf_ctl_pool){0};
	s->has_devices = i + 1 < c->rows && c->row[i + 1].h.kind == RF_CTL_ROW_DEVICE;
	if (rc || out->node)
		return rc;
	return rfl_pool_fail(failure, -ENODEV,
			     "Pool \"%s\" is not configured on this host. Run `ringfence "
			     "status` to list the pools.",
			     pool);
}

bool rfl_pool_is_enforced(const struct rf_ctl_pool *pool)
{
	const struct rf_driver_facts *driver = rf_driver_facts(pool->fence);

	return driver && driver->can & RF_FENCE_AT_ANY;
}

/* Converts a POOL row and the rows that belong to it. Returns false if memory ran out. */
static bool convert_pool(struct ringfence_pool_info *p, const union rfl_pool_row *row,
			 size_t rows)
{
	*p = (struct ringfence_pool_info){.epoch = row->pool.epoch,
					  .node = row->pool.node,
					  .nodes = row->pool.nodes,
					  .is_enforced = rfl_pool_is_enforced(&row->pool),
					  .device = calloc(rows, sizeof(*p->device)),
					  .host = calloc(rows, sizeof(*p->host))};
	if (!p->device || !p->host)
		return false;
	memcpy(p->name, row->pool.name, sizeof(p->name));
	memcpy(p->uuid, row->pool.uuid, sizeof(p->uuid));
	memcpy(p->fence, row->pool.fence, sizeof(p->fence));
	for (size_t i = 1; i < rows && row[i].h.kind != RF_CTL_ROW_POOL; i++)
		if (row[i].h.kind == RF_CTL_ROW_DEVICE) {
			memcpy(p->device[p->devices++], row[i].device.path, sizeof(*p->device));
		} else if (row[i].h.kind == RF_CTL_ROW_HOST) {
			struct ringfence_host *h = &p->host[p->hosts++];

			memcpy(h->name, row[i].host.name, sizeof(h->name));
			h->epoch = row[i].host.epoch;
			h->node = row[i].host.node;
			h->is_alive = row[i].host.is_alive;
		}
	return true;
}

int ringfence_pool_list(const char *socket, struct ringfence_pool_info **pools,
			struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {.socket = socket};
	int rc = query_pools(&c, failure), count = 0;
	struct ringfence_pool_info *list = rc ? NULL : calloc(c.rows + 1, sizeof(*list));
	bool is_complete = list != NULL;

	for (size_t i = 0; is_complete && i < c.rows; i++)
		if (c.row[i].h.kind == RF_CTL_ROW_POOL)
			is_complete = convert_pool(&list[count++], c.row + i, c.rows - i);
	free(c.row);
	*pools = is_complete ? list : NULL;
	if (is_complete)
		return count;
	ringfence_pool_list_free(list, count);
	return rc ? rc : rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
}

void ringfence_pool_list_free(struct ringfence_pool_info *pools, int count)
{
	for (int i = 0; pools && i < count; i++) {
		free(pools[i].device);
		free(pools[i].host);
	}
	free(pools);
}

struct ringfence_holder rfl_convert_holder(const struct rf_ctl_holder *row)
{
	struct ringfence_holder h = {.epoch = row->epoch,
				     .node = row->node,
				     .mode = row->mode,
				     .flags = row->flags,
				     .pid = row->pid};

	memcpy(h.name, row->name, sizeof(h.name));
	memcpy(h.host, row->host, sizeof(h.host));
	return h;
}

int ringfence_pool_holders(const char *socket, const char *pool, const char *name,
			   unsigned flags, struct ringfence_holder **holders,
			   struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {.socket = socket,
				  .request.verb = RF_CTL_HOLDERS,
				  .lock.flags = flags ? RF_CTL_LOCK_LOCAL : 0};
	int rc = rfl_pool_set_names(&c, pool, name, failure), count = 0;

	if (flags & ~RINGFENCE_HOLDERS_LOCAL)
		rc = rfl_pool_fail(failure, -EINVAL, "Invalid flags for the list of holders.");
	for (bool has_more = true; !rc && has_more; has_more = c.lock.cursor != 0) {
		c.until_ns = rfl_deadline_after(HOLDERS_TIMEOUT_MS);
		rc = rfl_pool_call(&c, failure);
		c.lock.cursor = c.result.cursor;
	}
	*holders = rc ? NULL : calloc(c.rows + 1, sizeof(**holders));
	for (size_t i = 0; *holders && i < c.rows; i++)
		if (c.row[i].h.kind == RF_CTL_ROW_HOLDER)
			(*holders)[count++] = rfl_convert_holder(&c.row[i].holder);
	free(c.row);
	if (rc)
		return rc;
	return *holders ? count : rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
}
