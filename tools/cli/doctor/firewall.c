/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * doctor: whether this host's own firewall drops heartbeats. Unicast ones pass any firewall
 * that lets answers in, since both sides send from and to the same port; those to a group
 * have to be let in by a rule.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <sys/wait.h>

#include "doctor.h"
#include "nft_eval.h"
#include "ringfence/wire.h"

static const char advice[] =
	"firewall-cmd --reload && " /* or it does not know a service that came since */
	"firewall-cmd --permanent --add-service=ringfence && firewall-cmd --reload; "
	"or ufw allow ringfence && ufw allow in proto igmp to 224.0.0.0/4";

/* NULL: not to be had, why is in `why`. */
static struct json_object *read_nft_ruleset(const char **why)
{
	FILE *f = popen("PATH=$PATH:/usr/sbin:/sbin nft -j list ruleset 2>/dev/null", "re");
	struct json_object *rules = f ? json_object_from_fd(fileno(f)) : NULL;
	int status = f ? pclose(f) : -1;

	if (rules && !status)
		return rules;
	json_object_put(rules);
	*why = WIFEXITED(status) && WEXITSTATUS(status) == 127
		       ? "no nft here to read its rules with"
		       : "`nft list ruleset` fails here: its rules are not known";
	return NULL;
}

/* Those of iptables-legacy are not among nft's. */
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
	struct nft_packet query = {false, interface, "224.0.0.1", 0}; /* RFC 2236, 3 */

	inet_ntop(a->sa.sa_family, ip6 ? (const void *)&a->in6.sin6_addr : &a->in.sin_addr, to,
		  sizeof(to));
	if (nft_is_packet_dropped(rules, &heartbeat, chain, sizeof(chain)))
		doctor_report(DOCTOR_WARN, "firewall", interface,
			      net->port == RF_WIRE_PORT_DEFAULT ? advice
								: "let that port in, and IGMP",
			      "this host drops heartbeats to %s, UDP port %u: chain %s", to,
			      net->port, chain);
	else if (!ip6 && nft_is_packet_dropped(rules, &query, chain, sizeof(chain)))
		doctor_report(
			DOCTOR_WARN, "firewall", interface, advice,
			"this host drops IGMP: where a switch asks who wants heartbeats to %s, "
			"they stop after minutes: chain %s",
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
		doctor_report(
			DOCTOR_SKIP, "firewall", NULL, NULL,
			"rules of iptables-legacy are not read: see iptables-legacy-save");
	else if (!some)
		doctor_report(DOCTOR_PASS, "firewall", NULL, NULL,
			      "no rule of this host is seen to drop heartbeats");
}
