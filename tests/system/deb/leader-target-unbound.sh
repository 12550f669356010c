#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 120
# Tests the packaged hook under a real systemd. The daemon must start and stop the leader's target
# without running the script, and wait for the bound units. The script must run if other hooks
# exist, or if the system bus refuses the request or hangs.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/units.sh"

LAB_VOLUME=db-data
target=ringfence-leader@db-data.target
hooks=/etc/ringfence/hooks.d

here() {
	must 15 "a handover to this host" tool 2 handover "$LAB_VOLUME" --to 1
	must 15 "the target is up" unit_is "$target" active
}
there() {
	must 15 "a handover to node 2" in_machine ringfence handover "$LAB_VOLUME" --to 2
	must 15 "the target is down" unit_is "$target" inactive
}
# ran WORDS: what scripts have noted since the last look.
ran() {
	RAN=$(xargs <"$LAB/ran")
	: >"$LAB/ran"
	[ "$RAN" = "$1" ]
}
# On a busy machine systemd may take too long for once.
without_a_process() {
	here && there && ran ""
}

lab_begin 2 --quorum survivors --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
units_packages
lab_target
machine_root
machine_boot "$LAB_TAG-n1"
machine_device "$LAB_AREA"
expect_exit 0 units_install
machine_configure
: >"$LAB/ran"
in_machine sed -i 's,^set -eu$,&; echo "$1" >>/mnt/lab/ran,' $hooks/50-systemd
expect_exit 0 in_machine systemctl start dbus.service
lab_node 2
must 15 "node 2 leads" lab_is_leader 2
expect_exit 0 in_machine systemctl start ringfenced.service

must 30 "nothing is bound: no script runs" without_a_process

# Started by hand, and wanted by nobody: no file tells of it. It stops when it is let.
here
expect_exit 0 in_machine systemd-run --unit app -p "BindsTo=$target" -p "After=$target" \
	-p 'ExecStop=/bin/sh -c "until [ -e /run/let-go ]; do sleep 0.05; done"' sleep infinity
in_machine ringfence handover "$LAB_VOLUME" --to 2 --timeout 0
must 15 "it is told to stop" unit_is app.service deactivating
never 2 "node 2 leads before it has stopped" lab_is_leader 2
expect "the daemon has stopped it without the script" [ ! -s "$LAB/ran" ]
in_machine touch /run/let-go
must 15 "then node 2 leads" lab_is_leader 2
must 15 "the target is down" unit_is "$target" inactive
: >"$LAB/ran"

# Scripts run in the order of their names.
in_machine install /dev/stdin $hooks/10-first <<-END
	#!/bin/sh
	# ringfence-events: demote
	systemctl is-active "$target" >>/mnt/lab/ran
END
here
: >"$LAB/ran"
there
ran "active demote" || lab_fail "beside another script: $RAN"
in_machine rm $hooks/10-first

# The release does not wait for the stop. Where that is refused, the script follows.
here
in_machine install -m 644 /dev/stdin /etc/dbus-1/system.d/no-stop.conf <<-END
	<busconfig><policy context="mandatory">
	<deny send_interface="org.freedesktop.systemd1.Manager" send_member="StopUnit"/>
	</policy></busconfig>
END
expect_exit 0 in_machine systemctl reload dbus.service
: >"$LAB/ran"
there
ran "demote" || lab_fail "when the stop is refused: $RAN"
in_machine rm /etc/dbus-1/system.d/no-stop.conf
expect_exit 0 in_machine systemctl reload dbus.service
must 30 "it is allowed again: no script runs" without_a_process

in_machine systemctl kill --signal=STOP dbus.service
here
there
ran "promote demote" || lab_fail "while the bus hangs: $RAN"
in_machine systemctl kill --signal=CONT dbus.service
must 30 "the bus is back: no script runs" without_a_process
