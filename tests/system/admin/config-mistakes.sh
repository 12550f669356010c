#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# Makes mistakes in ringfence.conf on all hosts, and restarts the daemons and the hosts. The service
# must keep running, the status must name each mistake, and its remedy must clear the fault.
LAB_NAME='config-mistakes'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

CONF=/etc/ringfence/ringfence.conf

each() {
	local host
	for host in b a; do
		expect_exit 0 on $host sh -ec "$1"
	done
}

status_has() {
	on "$1" ringfence status >"$LAB/status" 2>&1
	grep -Eq -- "$2" "$LAB/status"
}

await_mistake() {
	local host
	for host in a b; do
		wait_until 30 status_has $host "$1.*last valid configuration" || lab_fail "$host does not report '$1': $(cat "$LAB/status")"
	done
}

correct() {
	each "rm -f /etc/ringfence/conf.d/50-*; cat /etc/good.conf >$CONF; chmod 644 $CONF; ringfence reload"
	must 30 "the fault clears" eval '! status_has a config-invalid && ! status_has b config-invalid'
}

identity() {
	on a systemctl show -p InvocationID -p ActiveState app
	on a ringfence --json leader vol0 | jq .epoch
}

# survives COMMAND PATTERN: the restart follows the mistake at once, as in a playbook.
survives() {
	local before
	before=$(identity)
	each "$1; systemctl restart ringfenced"
	await_mistake "$2"
	expect "'$1' has disturbed the service" [ "$(identity)" = "$before" ]
	correct
}

hosts_begin a b
init_command a b
expect_exit 0 on a ringfence "${INIT[@]}"
expect_exit 0 on b ringfence join a --ssh "$SSH"
# A restart must end within the lease, also on a busy machine.
expect_exit 0 on a ringfence change --lease 5s --isolation 5s --suspect 3s --slot-timeout 5s
expect_exit 0 on a ringfence "${SERVICE[@]}"
expect_exit 0 on a ringfence move data --to a
each "cp $CONF /etc/good.conf; mkdir -p /etc/ringfence/conf.d"

# The files are private from the start, and a public one is restricted as soon as it has a command.
each "[ \$(stat -c %a $CONF) = 600 ]; chmod 644 $CONF; ringfence reload
	printf '[health]\ncommand = TOKEN=hidden-word true\n' | install -m 644 /dev/stdin /etc/ringfence/conf.d/50-health.conf
	ringfence reload; [ \$(stat -c %a $CONF) = 644 ]; grep -q hidden-word /var/lib/ringfence/config-last-valid
	! setpriv --reuid 65534 --regid 65534 --clear-groups grep -rqs hidden-word /etc/ringfence /var/lib/ringfence"
correct

survives "printf '[log]\nlevle = info\n' >/etc/ringfence/conf.d/50-log.conf" '50-log.conf:2: Unknown key'
survives "sed -i 's/^name = prod/name = prdo/' $CONF" "names cluster 'prdo'"
survives "sed -i 's/volume vol0/volume vol1/' $CONF" vol1
survives "sed -i 's/mpath-3601/mpath-3610/' $CONF" 'mpath-3610: .*does not exist'
survives "printf '[auth]\nkey-file = /etc/ringfence/kye\n' >>$CONF" kye
survives "printf '[hooks]\nuser = nobdy\n' >>$CONF" nobdy
survives ": >$CONF" ringfence.conf
survives "chmod 666 $CONF" 'unsafe permissions'

# A reload saves the configuration too. The status warns without a restart, and commands still work.
each "printf '[hooks]\ntimeout = 47 s\n' >>$CONF; ringfence reload; cp $CONF /etc/good.conf"
each "echo 'fence reservation' >>$CONF"
await_mistake 'Syntax error'
expect_exit 0 on a ringfence nodes
expect_output ' b .*config-invalid'
expect_exit 0 on a ringfence history
expect_exit 0 on a ringfence move data --to b
expect_exit 78 on a ringfence rotate-key
expect_output 'Syntax error'
expect_exit 78 on a ringfenced --check-config
expect_exit 0 on a ringfenced --check-config --config /var/lib/ringfence/config-last-valid
expect_output 'timeout = 47'

# Both hosts lose power.
host_off a
host_off b
host_on a
host_on b
must 90 "the service runs after the reboots" eval 'runs_app a || runs_app b'
await_mistake 'Syntax error'
correct
expect_exit 0 on a ringfence move data --to a

# Only the start of the daemon can show that this device is no watchdog. systemd then starts it again.
on b sh -c "printf '[watchdog]\nmode = required\ndevice = /dev/null\n' >>$CONF; systemctl restart ringfenced"
must 60 "b starts with the last valid configuration" status_has b 'watchdog: .*last valid configuration'
correct

# The data may have been copied to another LUN while the daemon was stopped, so the old LUN is not used.
expect_exit 1 on b sh -c "systemctl stop ringfenced; sed -i 's/mpath-3601/mpath-36data1/; s/^fence/fnece/' $CONF; systemctl start ringfenced"
expect_exit 0 on b journalctl -u ringfenced
expect_output "no longer name its data device $DATA"
expect_exit 0 on b sh -ec "cat /etc/good.conf >$CONF; systemctl start ringfenced"

# A later cluster must not inherit the copy.
expect_exit 0 on a ringfence remove prod --yes
each '! ls /var/lib/ringfence/config-*'
say "config-mistakes: no mistake has stopped the service"
