#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# keepalived is set up under systemd on a running leader, and is then reloaded and restarted. The leader
# must keep its epoch and get the address. It resigns only if keepalived stays stopped.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../services/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

lab_require_programs keepalived
LAB_MIB=128 hosts_begin

has_address() { on "$HOST" ip address show eth0 | grep -q 10.99.0.74; }
has_no_pending_resignation() { [[ $(on "$HOST" systemctl list-units --full 'run-*.service') != *WAIT* ]]; }

leader=$(on "$HOST" ringfence leader vol0)
expect_exit 0 on "$HOST" sh -ec 'cp /usr/share/ringfence/keepalived/keepalived.conf /etc/keepalived/
	ln -s /usr/share/ringfence/keepalived/leads /etc/ringfence/hooks.d/60-keepalived
	mkdir -p /etc/systemd/system/keepalived.service.d
	printf "[Service]\nKillMode=mixed\n" >/etc/systemd/system/keepalived.service.d/override.conf
	systemctl daemon-reload'
for action in start reload restart restart 'stop start'; do
	for verb in $action; do
		expect_exit 0 on "$HOST" systemctl "$verb" keepalived
	done
	must 30 "$action: the leader has the address" has_address
	must 30 "$action: the script has decided" has_no_pending_resignation
	expect "$action: the leadership has changed" [ "$(on "$HOST" ringfence leader vol0)" = "$leader" ]
done

expect_exit 0 on "$HOST" systemctl stop keepalived
has_no_pending_resignation && lab_fail "the script does not wait for keepalived to return"
must 30 "the other host leads" on "$OTHER" ringfence -q is-leader vol0
say "only a lasting stop moved the leadership"
