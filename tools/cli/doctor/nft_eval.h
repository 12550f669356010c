/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the rules of this host do to a heartbeat that arrives by multicast, or to the IGMP
 * query of a switch that asks who wants them, read from
 * `nft -j list ruleset` (libnftables-json(5)); those of iptables-nft are among them. A
 * condition that cannot be judged may hold or not, and both are gone on with: only what is
 * dropped in every case is called dropped.
 */
#ifndef RF_TOOLS_CLI_DOCTOR_NFT_EVAL_H
#define RF_TOOLS_CLI_DOCTOR_NFT_EVAL_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>

struct nft_packet {
	bool ip6;
	const char *interface; /* NULL: any but lo */
	const char *to;        /* the group */
	int port;              /* of UDP; 0: an IGMP query */
};

/* Family, table and name of the chain that drops it. False: it may pass. */
bool nft_is_packet_dropped(struct json_object *ruleset, const struct nft_packet *p, char *chain,
			   size_t chain_bytes);

#endif
