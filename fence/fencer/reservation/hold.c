/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Begins and ends holds through the operations of hold.h. */
#include <errno.h>

#include "hold.h"
#include "marks.h"
#include "reservation.h"

/* multipathd can add a path again between its removal and the claim. */
#define CLAIM_ATTEMPTS 3u

int rf_pr_read_hold(const struct rf_pr_holds *h, const struct rf_pr_blockdev *path,
		    uint64_t *key)
{
	return h->ops->find_claim(h->host, path, key);
}

static int claim_paths(const struct rf_pr_holds *h, const struct rf_pr_blockdev *const path[],
		       unsigned count, uint64_t key)
{
	for (unsigned i = 0; i < count; i++) {
		uint64_t recorded;
		int rc = rf_pr_read_hold(h, path[i], &recorded);

		if (rc < 0)
			return rc;
		if (!rc)
			rc = h->ops->claim(h->host, path[i], key);
		if (rc < 0 && rc != -ENXIO)
			return rc;
	}
	return 0;
}

int rf_pr_hold_paths(const struct rf_pr_holds *h, const struct rf_pr_blockdev *const path[],
		     unsigned count, uint64_t key)
{
	int rc = -EBUSY;

	for (unsigned n = 0; n < CLAIM_ATTEMPTS && rc == -EBUSY; n++)
		rc = h->ops->withdraw(h->host, path, count) ?: claim_paths(h, path, count, key);
	return rc;
}

int rf_pr_release_hold(const struct rf_pr_holds *h, const struct rf_pr_blockdev *path)
{
	uint64_t key;
	int rc = rf_pr_is_hold_marked(path) ? -EBUSY : rf_pr_read_hold(h, path, &key);

	if (rc > 0)
		rc = h->ops->unclaim(h->host, path);
	return rc ?: h->ops->restore(h->host, path);
}
