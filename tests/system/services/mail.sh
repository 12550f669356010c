#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 500
# Checks the mail recipe of ringfence-hooks(7) with Debian's exim. A failure and its end must reach
# root's mailbox without a queue run, and a requested restart or move must send nothing.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

names=([1]=a [2]=b)

lab_conf_more() {
	printf '[cluster]\nhosts = a, b\n'
}

list_subjects() {
	on 1 sh -c 'grep -hs ^Subject: /var/mail/*'
	on 2 sh -c 'grep -hs ^Subject: /var/mail/*'
}

has_mail() {
	list_subjects | grep -Eq "$1"
}

LAB_MIB=64 hosts_begin --heartbeat 300ms --suspect 5s --isolation 10s --lease 10s --in-flight 10s --slot-timeout 10s
for n in 1 2; do
	on_machine $n machine_install_packages exim4-daemon-light
	on $n systemctl stop exim4 # A queue run must not deliver the mail.
	on $n sh -c 'cat >/lib/systemd/system/app.service; systemctl daemon-reload' <<<$'[Service]\nExecStart=sleep infinity'
	hosts_serve_commands $n "${names[n]}"
done
on_leader 'ringfence setup service data --mkfs ext4 --mount /srv/data --unit app --yes'
must 60 "the service is protected" on "$HOST" ringfence status --check
for n in 1 2; do
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-hooks.7.md" mail |
		on $n install -m 755 /dev/stdin /etc/ringfence/hooks.d/90-mail
done

on_leader 'ringfence restart data; ringfence stop data; ringfence start data; ringfence move data'
HOST=$OTHER
never 3 "a request has sent mail" has_mail .

on_leader 'systemctl stop app'
must 20 "the failure is delivered" has_mail "^Subject: ringfence on machine$HOST: data is DOWN \(unit-stopped\)"
expect "the mail has the remedy" on "$HOST" sh -c 'grep -q "ringfence start data" /var/mail/*'
on_leader 'ringfence start data'
must 20 "the end of the failure is delivered" has_mail "^Subject: ringfence on machine$HOST: data runs again"
# A failure that lasts is also a fault of the volume, whose end has its own mail.
never 3 "the failure or its end has sent a further mail" eval '[ "$(list_subjects | grep -vc "vol0 has recovered")" != 2 ]'

on_leader 'systemctl stop app'
must 60 "the volume is degraded" on "$HOST" sh -c 'journalctl -u ringfenced | grep cause=service-fails | tail -n 1 | grep degraded'
on_leader 'ringfence start data'
must 20 "the end of the fault is delivered" has_mail "^Subject: ringfence on machine$HOST: vol0 has recovered"
must 20 "each failure has an end" eval '[ "$(list_subjects | grep -c "data runs again")" = 2 ]'
expect "one failure is one mail: $(list_subjects)" [ "$(list_subjects | grep -c 'DOWN\|degraded')" = 2 ]
