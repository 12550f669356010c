/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` check of whether the local firewall drops heartbeats.
 * Unicast heartbeats pass any firewall that accepts replies, because both nodes send from and
 * to the same port. Multicast heartbeats need an explicit rule.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <sys/wait.h>

#include "doctor.h"
#include "nft_eval.h"
#include "ringfence/wire.h"

/*
 * The suggested firewalld command contains `firewall-cmd --reload` twice. The first reload
 * makes firewalld read the definition of the ringfence service, which may have been installed
 * after firewalld started. The second activates the new rule.
 */
static const char advice[] =
	"With firewalld, run `firewall-cmd --reload && "
	"firewall-cmd --permanent --add-service=ringfence && firewall-cmd --reload`. "
	"With ufw, run `ufw allow ringfence && ufw allow in proto igmp to 224.0.0.0/4`.";

/*
 * Returns the nftables ruleset as JSON. Returns NULL and stores a message in `why` if the
 * ruleset cannot be read.
 */
static struct json_object *read_nft_ruleset(const char **why)
{
	FILE *f = popen("PATH=$PATH:/usr/sbin:/sbin nft -j list ruleset 2>/dev/null", "re");
	struct json_object *rules = f ? json_object_from_fd(fileno(f)) : NULL;
	int status = f ? pclose(f) : -1;

	if (rules && !status)
		return rules;
	json_object_put(rules);
	*why = WIFEXITED(status) && WEXITSTATUS(status) == 127
		       ? "The firewall rules were not checked, because nft is not installed."
		       : "The firewall rules were not checked, because `nft list ruleset` "
			 "failed.";
	return NULL;
}

/*
 * Returns true if iptables-legacy has tables. `nft list ruleset` does not show the rules in
 * those tables.
 */
static bool has_iptables_legacy_rules(void)
{
	FILE *f = fopen("/proc/net/ip_tables_names", "re");
	bool some = f && fgetc(f) != EOF;

	if (f)
		fclose(f);
	return some;
}

static bool check_group_dropped(const struct rf_net_config *net, struct json_object *rules,
				uint32_t group, const char *interface)
{
	const union rf_net_addr *a = &net->group[group];
	bool ip6 = a->sa.sa_family == AF_INET6;
	char to[INET6_ADDRSTRLEN], chain[256];
	struct nft_packet heartbeat = {ip6, interface, to, net->port};
	/* IGMP general queries go to this address (RFC 2236, section 3). */
	struct nft_packet query = {false, interface, "224.0.0.1", 0};

	inet_ntop(a->sa.sa_family, ip6 ? (const void *)&a->in6.sin6_addr : &a->in.sin_addr, to,
		  sizeof(to));
	if (nft_is_packet_dropped(rules, &heartbeat, chain, sizeof(chain)))
		doctor_report(DOCTOR_WARN, "firewall", interface,
			      net->port == RF_WIRE_PORT_DEFAULT
				      ? advice
				      : "Allow this UDP port and IGMP in the firewall.",
			      "The firewall of this host drops heartbeats to %s, UDP port %u, "
			      "in chain %s.",
			      to, net->port, chain);
	else if (!ip6 && nft_is_packet_dropped(rules, &query, chain, sizeof(chain)))
		doctor_report(DOCTOR_WARN, "firewall", interface, advice,
			      "The firewall of this host drops IGMP queries. A switch with "
			      "IGMP snooping stops forwarding heartbeats to %s after a few "
			      "minutes. The queries are dropped in chain %s.",
			      to, chain);
	else
		return false;
	return true;
}

void doctor_check_firewall(const struct doctor *d)
{
	const struct rf_net_config *net = &d->config.net;
	struct json_object *rules;
	const char *why = NULL;
	bool some = false;

	if (!net->groups)
		return;
	rules = read_nft_ruleset(&why);
	if (!rules) {
		doctor_report(DOCTOR_SKIP, "firewall", NULL, NULL, "%s", why);
		return;
	}
	for (uint32_t g = 0; g < net->groups; g++) {
		for (uint32_t i = 0; i < net->interfaces; i++)
			some |= check_group_dropped(net, rules, g, net->interface[i]);
		if (!net->interfaces)
			some |= check_group_dropped(net, rules, g, NULL);
	}
	json_object_put(rules);
	if (!some && has_iptables_legacy_rules())
		doctor_report(DOCTOR_SKIP, "firewall", NULL, NULL,
			      "The rules of iptables-legacy were not checked. List them with "
			      "`iptables-legacy-save`.");
	else if (!some)
		doctor_report(
			DOCTOR_PASS, "firewall", NULL, NULL,
			"The check found no firewall rule on this host that drops heartbeats.");
}
