/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the libringfence functions that list pools and the holders of their locks. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pool.h"
#include "ringfence/drivers.h"

/* Limits the wait for one part of a list that the daemon reads from the quorum disks. */
#define HOLDERS_TIMEOUT_MS 60000

/* Converts a POOL row and the rows that belong to it. Returns false if memory ran out. */
static bool convert_pool(struct ringfence_pool_info *p, const union rfl_pool_row *row,
			 size_t rows)
{
	const struct rf_driver_facts *driver = rf_driver_facts(row->pool.fence);

	*p = (struct ringfence_pool_info){.epoch = row->pool.epoch,
					  .node = row->pool.node,
					  .nodes = row->pool.nodes,
					  .is_enforced =
						  driver && driver->can & RF_FENCE_AT_ANY,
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

/* Works like ringfence_pool_list(), but lists only the pool `name` unless that is NULL. */
static int list_pools(const char *socket, const char *name, struct ringfence_pool_info **pools,
		      struct ringfence_failure *failure)
{
	struct rfl_pool_call c = {.socket = socket,
				  .request.verb = RF_CTL_POOLS,
				  .until_ns = rfl_deadline_after(RFL_RESTART_TIMEOUT_MS)};
	int rc = rfl_pool_call(&c, failure), count = 0;
	struct ringfence_pool_info *list = rc ? NULL : calloc(c.rows + 1, sizeof(*list));
	bool is_complete = list != NULL;

	for (size_t i = 0; is_complete && i < c.rows; i++)
		if (c.row[i].h.kind == RF_CTL_ROW_POOL &&
		    (!name || !strcmp(c.row[i].pool.name, name)))
			is_complete = convert_pool(&list[count++], c.row + i, c.rows - i);
	free(c.row);
	*pools = is_complete ? list : NULL;
	if (is_complete)
		return count;
	ringfence_pool_list_free(list, count);
	return rc ? rc : rfl_pool_fail(failure, -ENOMEM, RFL_NO_MEMORY_TEXT);
}

int ringfence_pool_list(const char *socket, struct ringfence_pool_info **pools,
			struct ringfence_failure *failure)
{
	return list_pools(socket, NULL, pools, failure);
}

int rfl_pool_find(const char *socket, const char *name, struct ringfence_pool_info **pool,
		  struct ringfence_failure *failure)
{
	int count = list_pools(socket, name, pool, failure);

	if (count)
		return count < 0 ? count : 0;
	return rfl_pool_fail(failure, -ENODEV,
			     "Pool \"%s\" is not configured on this host. Run `ringfence "
			     "status` to list the pools.",
			     name);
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
