/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Warns about a set of voters that cannot tolerate the loss of one node. See voters.h. */
#include "voters.h"

const char *rf_voters_warning(const struct rf_super *s)
{
	uint32_t voters = rf_bitmap_count(s->voters, s->id.nodes);

	if (s->quorum != RF_QUORUM_MAJORITY || s->id.nodes < 2 || voters > 2)
		return NULL;
	if (voters == 2)
		return "The cluster has two voters, and the quorum rule 'majority' requires "
		       "the votes of both nodes to elect a leader. If either node is down, no "
		       "failover is possible. Run `ringfence change --quorum survivors`, or "
		       "add a third voter.";
	return "The cluster has only one voter. If that node is down, no failover is possible. "
	       "Add more with `ringfence change --voters`.";
}
