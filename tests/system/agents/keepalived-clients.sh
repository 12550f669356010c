#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs keepalived with the shipped example configuration on three hosts. The test measures the
# downtime for clients when the leadership moves, and checks that two hosts never have the
# address at the same time.
# limit: 180
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/pacemaker.sh"
. "$(dirname "$0")/clients.sh"

command -v keepalived >/dev/null || lab_skip "needs keepalived; run tools/packaging/bootstrap"

pm_etc() {
	mkdir -p "$1/keepalived" "$1/ringfence/hooks.d"
	ln -s /usr/share/ringfence/keepalived/leads "$1/ringfence/hooks.d/60-keepalived"
	cp "$LAB/stage/usr/share/ringfence/keepalived/keepalived.conf" "$1/keepalived/"
}

pm_begin 3 --suspect 1s --isolation 1500ms --lease 5s --slot-timeout 1200ms --in-flight 6s
ip -n "$LAB_TAG-b" addr add 10.99.0.254/24 dev br0
for i in 1 2 3; do
	ip -n "$LAB_TAG-n$i" -oneline -tshort monitor address >"$LAB/address$i" &
	LAB_PIDS+=($!)
	chrt -p 2 $! 2>/dev/null # it reads the clock when it hears of a change
	pm_node $i ringfenced "keepalived -n -l -D" "$(clients_of $i)"
done
clients_begin 10.99.0.74
clients_try keepalived
expect "the address was on two hosts, or did not move with each fault" \
	"$LAB_ROOT/tests/system/agents/address" 10.99.0.74 handover,frozen,cut,killed "$LAB"/address?
