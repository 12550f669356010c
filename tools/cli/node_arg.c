/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resolves an argument that names a node. See node_arg.h. */
#include "node_arg.h"
#include "tools/common/tool.h"

int node_arg_resolve(const struct rf_host_match *m, uint32_t nodes, uint32_t *node)
{
	uint64_t id;

	if (parse_u64(m->wanted, 10, &id)) {
		if (id < 1 || id > nodes)
			return fail(RF_EXIT_NO_SUCH,
				    "%s: Invalid node ID. The quorum area has nodes 1 to %u.",
				    m->wanted, nodes);
		*node = (uint32_t)id;
		return 0;
	}
	if (m->is_ambiguous)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The host name is ambiguous, because it matches several nodes. "
			    "Specify the fully qualified name or the node ID.",
			    m->wanted);
	if (!m->node || m->node > nodes)
		return fail(RF_EXIT_NO_SUCH,
			    "%s: No such host. No node has this host name. Run `ringfence "
			    "slots --all` to list the nodes.",
			    m->wanted);
	*node = m->node;
	return 0;
}

int node_arg_from_status(const struct control_status *s, uint32_t area, const char *wanted,
			 uint32_t *node)
{
	struct rf_host_match m = {.wanted = wanted};
	uint32_t highest = 0;

	for (const struct status_node *n = s->node; n < s->node + s->nodes; n++) {
		if (n->area != area)
			continue;
		rf_host_match_add(&m, n->node, n->host);
		highest = n->node > highest ? n->node : highest;
	}
	return node_arg_resolve(&m, highest, node);
}
