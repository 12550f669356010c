#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 700
# Follows a service with preferred hosts through a power failure, a drain with a reboot, a move and
# failbacks on three hosts.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

FAILBACK_S=60

settles_on() { # HOST STANDBY
	must 60 "the service runs on $1 with the standby $2: $(first_line "$1")" \
		first_line_is "$1" "^data runs on $1\. .*$2 (takes|can take) over"
}

# stays_on HOST: the service does not fail back within the time that a failback takes.
stays_on() {
	local invocation
	invocation=$(on "$1" systemctl show -P InvocationID app)
	sleep $((FAILBACK_S + 10))
	expect "the service has left $1" runs_app "$1"
	expect "the service was restarted" [ "$(on "$1" systemctl show -P InvocationID app)" = "$invocation" ]
}

hosts_begin a b c
init_command a b,c
expect_exit 0 on a ringfence "${INIT[@]}"
for host in b c; do
	expect_exit 0 on $host ringfence join a --ssh "$SSH"
done
expect_exit 0 on a ringfence "${SERVICE[@]}" --yes
expect_exit 0 on a ringfence service set data 'prefer=a, c, b'
expect_exit 0 on b ringfence rebalance
settles_on a c

# Without the list, b would take over.
host_off a
settles_on c b
host_on a
settles_on c a
expect_exit 0 on b ringfence rebalance
settles_on a c

expect_exit 0 on b ringfence service set data failback=yes
expect_exit 105 on b ringfence drain e
expect_exit 0 on b ringfence drain a --reason 'new firmware'
expect "the drain has not waited for the service" runs_app c
host_off a
host_on a
must 60 "a is still drained" on a sh -c 'ringfence status | grep "^drained since .*: new firmware"'
stays_on c

# A failback would unmount the volume under the administrator of another service.
for host in a b c; do
	on $host sh -c 'printf "[Service]\nExecStart=sleep infinity\n" >/lib/systemd/system/other.service'
done
expect_exit 0 on c ringfence setup service other --unit other --yes
expect_exit 0 on c ringfence status
expect_output '^standby a: last seen running data at'
expect_output '^standby a: This host has no record of other running there'
expect_exit 0 on c ringfence stop other
expect_exit 0 on c ringfence admit a
stays_on c
expect_exit 0 on c ringfence start other
must $((FAILBACK_S + 60)) "the service fails back" runs_app a
settles_on a c

expect_exit 0 on a ringfence move data --to b
stays_on b
expect_exit 0 on b ringfence history
for reason in rebalance drain failback; do
	expect_output "$reason"
done
