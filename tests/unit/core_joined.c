/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds a core that has already joined its cluster, without a simulated disk (see
 * core_harness.h).
 */
#include <stdlib.h>

#include "core_harness.h"

struct rf_core *core_joined(void)
{
	struct rf_core_config cfg = {
		.node = 1, .incarnation = 7, .now_ns = 100000000000, .candidate = {1}};
	struct rf_super *s = &cfg.super;
	struct rf_core *c;

	s->id.nodes = 3;
	s->id.stride_bytes = 4096;
	s->sector_bytes = 512;
	s->volumes = 1;
	s->history = RF_HISTORY_MIN;
	s->state_strides = 2;
	s->disk_count = 1;
	s->quorum = RF_QUORUM_MAJORITY;
	s->voters[0] = 7;
	assert_true(rf_timing_profile("fast", &s->timing));
	c = rf_core_init(malloc(rf_core_bytes(&cfg)), &cfg);
	c->join.stage = JOIN_DONE;
	c->volume[0].role = RF_ROLE_FOLLOWER;
	c->peer[2] =
		(struct peer){.state = RF_SLOT_JOINED, .heard_ns = c->now, .host = "san-b"};
	return c;
}
