/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares an evaluator that determines whether the firewall drops an incoming multicast
 * heartbeat or IGMP query. The input is the output of `nft -j list ruleset` (see
 * libnftables-json(5)), which includes the rules of iptables-nft. If a rule's condition cannot
 * be evaluated, the evaluator tries both cases, match and no match. A packet counts as dropped
 * only if it is dropped in every case.
 */
#ifndef RF_TOOLS_CLI_DOCTOR_NFT_EVAL_H
#define RF_TOOLS_CLI_DOCTOR_NFT_EVAL_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>

struct nft_packet {
	bool ip6;
	/* Holds the name of the input interface. NULL means any interface except lo. */
	const char *interface;
	const char *to; /* Holds the destination multicast address. */
	/* Holds the UDP destination port. 0 means that the packet is an IGMP query. */
	int port;
};

/*
 * Returns true if the ruleset certainly drops the packet, and stores the family, table and name
 * of the dropping chain in `chain`. Returns false if the packet may pass.
 */
bool nft_is_packet_dropped(struct json_object *ruleset, const struct nft_packet *p, char *chain,
			   size_t chain_bytes);

#endif
