/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gives up the volumes that the next daemon cannot resume. See declined.h. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "checkpoint.h"
#include "declined.h"

/* `trial` has the configuration `next`, but keeps each volume at its running position. */
static bool has_other_fence(const struct daemon *d, struct daemon *trial,
			    const struct rf_config *next, uint32_t volume)
{
	const uint32_t position = rf_config_find_volume(next, d->config.volume[volume].name);
	struct rf_saved_volume before, after;

	if (position >= next->volumes)
		return true;
	trial->config.volume[volume] = next->volume[position];
	rf_checkpoint_digest_fence(d, volume, &before);
	rf_checkpoint_digest_fence(trial, volume, &after);
	return memcmp(before.fence_digest, after.fence_digest, sizeof(after.fence_digest));
}

void rf_restart_find_declined(const struct daemon *d, const struct rf_config *next,
			      bool is_declined[RF_CONFIG_VOLUMES_MAX])
{
	struct daemon *trial = malloc(sizeof(*trial));

	if (!trial)
		return;
	*trial = *d;
	trial->config = *next;
	trial->config.volumes = MAX(next->volumes, d->config.volumes);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		is_declined[i] =
			!d->config.volume[i].is_pool &&
			(next->node != d->config.node || has_other_fence(d, trial, next, i));
	free(trial);
}

void rf_restart_decline(struct volume_state *m)
{
	m->is_declined = true;
	rf_volume_update_eligibility(m);
	rf_area_dispatch(m->area_state,
			 &(struct rf_event){.kind = RF_EV_ADMIN,
					    .admin = {.verb = RF_ADMIN_LEAVE_VOLUME,
						      .volume = m->number}});
}

enum rf_role rf_restart_follow_declined(struct daemon *d, bool is_due)
{
	enum rf_role role = RF_ROLE_FOLLOWER;

	for (struct volume_state *m = d->volume_state; m < d->volume_state + d->config.volumes;
	     m++) {
		if (is_due && !m->is_declined && m->role == RF_ROLE_RECONCILING &&
		    !rf_config_of(m)->is_pool)
			rf_restart_decline(m);
		if (m->is_declined && m->is_stopping)
			role = RF_ROLE_ACTIVE;
		else if (m->is_declined && m->role == RF_ROLE_CLOSING && role != RF_ROLE_ACTIVE)
			role = RF_ROLE_CLOSING;
	}
	return role;
}
