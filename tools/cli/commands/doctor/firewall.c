/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` check of the local firewall. The evidence is the traffic
 * that arrives, because a reading of the rules can miss one that drops heartbeats.
 */
#include <stdio.h>

#include "doctor.h"
#include "tools/cli/lib/hosts/hosts.h"

#define QUERY_MS 10000u

static const struct firewall {
	const char *test; /* This shell command succeeds if the firewall is active. */
	const char *finding, *advice_before_port, *advice_after_port;
} firewalls[] = {
	{"firewall-cmd --state", " The firewall firewalld is active.",
	 "Run `firewall-cmd --permanent --add-port=",
	 "/udp && firewall-cmd --permanent --add-protocol=igmp && firewall-cmd --reload`."},
	{"LC_ALL=C ufw status | grep -x 'Status: active'", " The firewall ufw is active.",
	 "Run `ufw allow ", "/udp && ufw allow in proto igmp to 224.0.0.0/4`."},
	{NULL, "", "Check that `nft list ruleset` and `iptables-save` allow UDP port ",
	 " and IGMP, here and on the sender."},
};

static const struct firewall *find_active_firewall(void)
{
	const struct firewall *f = firewalls;

	for (; f->test; f++) {
		const struct host_command query = {.argv = HOST_ARGV("sh", "-c", f->test),
						   .timeout_ms = QUERY_MS,
						   .captures_errors = true};

		if (!host_run(hosts_local(), &query, NULL))
			break;
	}
	return f;
}

void doctor_check_firewall(const struct doctor *d)
{
	const uint16_t port = d->config.net.port;
	const struct firewall *f;
	char advice[200];

	if (d->heard_node && !d->unheard_node) {
		doctor_report(DOCTOR_PASS, "firewall", NULL, NULL,
			      "The heartbeats of all running nodes reach this host.");
		return;
	}
	f = find_active_firewall();
	snprintf(advice, sizeof(advice), "%s%u%s", f->advice_before_port, port,
		 f->advice_after_port);
	if (d->unheard_node)
		doctor_report(
			DOCTOR_WARN, "firewall", NULL, advice,
			"The heartbeats of node %u do not reach UDP port %u of this host.%s",
			d->unheard_node, port, f->finding);
	else
		doctor_report(
			DOCTOR_SKIP, "firewall", NULL, NULL,
			"The firewall was not tested, because that needs ringfenced on this "
			"host and on another one.%s",
			f->finding);
}
