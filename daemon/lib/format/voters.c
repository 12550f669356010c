/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The quorum rule and its voters, see voters.h. */
#include "voters.h"

const char *rf_voters_warning(const struct rf_super *s)
{
	uint32_t voters = rf_bitmap_count(s->voters, s->id.nodes);

	if (s->quorum != RF_QUORUM_MAJORITY || s->id.nodes < 2 || voters > 2)
		return NULL;
	if (voters == 2)
		return "two nodes vote, and quorum = majority needs both: while one is away "
		       "nobody "
		       "can take over. `ringfence format --quorum survivors` lets the other go "
		       "on; so does a third node that votes";
	return "one node alone votes: while it is away nobody can take over. Let more nodes "
	       "vote "
	       "(`ringfence format --voters`)";
}
