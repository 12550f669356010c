#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 900
#
# Makes each mistake of sabotage-list.sh on the standby of a cluster whose fence enforces. The status
# must withdraw "Protected" exactly for the harmful ones, and must name the cause. Then tests the
# obstacles that only a real takeover reveals, and the first line during a move and a restart.
LAB_NAME='sabotage'
. "$(dirname "$0")/../../lib/lab.sh"
. "$LAB_ROOT/tests/system/services/server-options.sh"
. "$LAB_ROOT/tests/lib/service-hosts.sh"
. "$(dirname "$0")/sabotage-list.sh"

# await_status HOST PATTERN
await_status() {
	wait_until 45 status_says "$@" || lab_fail "host $1 does not report '$2': $(cat "$LAB/status")"
}

await_protection() {
	await_status "$HOST" "^data runs on machine$HOST\. Protected: machine$OTHER can take over\.( The last.*)?$"
}

swap_roles() {
	HOST=$OTHER
	OTHER=$((3 - HOST))
}

# change_standby COMMAND: a change in /etc starts the next rehearsal early, which shortens this test.
change_standby() {
	expect_exit 0 on "$OTHER" sh -ec "$1"$'\ntouch /etc/hostname'
}

move_service() {
	expect_exit 0 on "$HOST" ringfence move data
	swap_roles
}

# record_first_lines COMMAND...: collect the first lines of both hosts in $LAB/lines while COMMAND runs.
record_first_lines() {
	local n pollers=()
	: >"$LAB/lines"
	touch "$LAB/polling"
	for n in 1 2; do
		on $n timeout 60 sh -c 'while [ -e /mnt/lab/polling ]; do ringfence status --check; done' >>"$LAB/lines" 2>&1 &
		pollers+=($!)
	done
	must 30 "the status is polled" grep -q Protected "$LAB/lines"
	"$@"
	await_protection
	# The standby learns the end of a move later than the leader.
	await_status "$OTHER" "^data runs on machine$HOST\."
	rm "$LAB/polling"
	wait "${pollers[@]}"
}

LAB_MIB=64 hosts_begin
LAB_POLL_S=0.2
for n in $OTHER $HOST; do
	install_app_in "$(on_machine "$n" machine_dir)/all"
	# The job of this timer always fails, which must not count as a failure of the service.
	on "$n" sh -c 'cd /lib/systemd/system; printf "[Service]\nType=oneshot\nExecStart=false\n" >job.service
		printf "[Timer]\nOnActiveSec=1\nAccuracySec=1\n" >job.timer'
	expect_exit 0 on "$n" ringfence setup service data --mkfs ext4 --mount /srv/data --address 192.0.2.20/24 \
		--unit app --unit job.timer --set restarts=0
done
await_protection

define_mistake HARMFUL address 'added to eth0 outside' 'ip address add 192.0.2.20/24 dev eth0' 'ip address delete 192.0.2.20/24 dev eth0'
define_deletion nbdfuse 'Install the package nbdfuse' /usr/bin/nbdfuse
define_mistake HARMFUL supervisor ringfence-supervisor 'systemctl mask --now ringfence-supervisor' \
	'systemctl unmask ringfence-supervisor; systemctl start ringfence-supervisor'
for name in "${HARMFUL[@]}"; do
	say "the status reports the mistake $name"
	change_standby "${MISTAKE[$name]}"
	await_status "$OTHER" "${DIAGNOSIS[$name]}"
	await_status "$HOST" "^data runs on machine$HOST\. NOT protected: machine$OTHER "
	expect_exit 75 on "$HOST" ringfence move data
	expect_output 'Nothing was stopped'
	change_standby "${REPAIR[$name]}"
	await_protection
done

say "a change in a directory that is not watched is found too"
expect_exit 0 on "$OTHER" sh -c "${MISTAKE[program]}"
await_status "$HOST" 'would fail to start data\. app.service: /opt/app/run cannot be executed'
on "$OTHER" ringfence doctor >"$LAB/out" 2>&1
expect_output /opt/app/run
change_standby "${REPAIR[program]}"

say "a deleted guard is written again"
change_standby 'rm -r /etc/systemd/system/app.service.d; systemctl daemon-reload'
must 45 "the guard returns" on "$OTHER" sh -c 'systemctl cat app | grep ConditionPathExists=/run/ringfence-services'
await_protection

say "harmless mistakes are reported, and the standby takes over"
for name in "${HARMLESS[@]}"; do
	change_standby "${MISTAKE[$name]}"
	await_status "$OTHER" "${DIAGNOSIS[$name]}"
	change_standby "${REPAIR[$name]}"
done
for name in "${HARMLESS[@]}"; do
	change_standby "${MISTAKE[$name]}"
done
await_status "$HOST" "Protected: machine$OTHER can take over\. .* has a broken hook"
host_off "$HOST"
await_status "$OTHER" "^data runs on machine$OTHER\."
for name in "${HARMLESS[@]}"; do
	change_standby "${REPAIR[$name]}"
done
host_on "$HOST"
swap_roles
await_protection

say "a move is not reported as an outage, and a restart of the daemon is not reported as a move"
for _ in 1 2; do
	record_first_lines move_service
	expect "no host has reported the move" grep -q 'is moving' "$LAB/lines"
	! grep -v 'runs on\|is moving' "$LAB/lines" || lab_fail "the first line was false during a move"
done
record_first_lines expect_exit 0 on "$HOST" sh -c 'systemctl restart ringfenced && systemctl daemon-reload'
! grep 'is moving\|DOWN\|cannot tell' "$LAB/lines" || lab_fail "the first line was false during a restart"

say "a failed reconcile hook is an obstacle until the administrator clears it"
hook=/etc/ringfence/hooks.d/10-fails
change_standby "printf '#!/bin/sh\nexit 1\n' >$hook; chmod 755 $hook"
on "$HOST" ringfence move data --timeout 5s >"$LAB/out" 2>&1
await_status "$HOST" "runs on machine$HOST\. NOT protected: machine$OTHER failed in its last takeover"
change_standby "rm $hook; systemctl restart ringfenced"
await_status "$OTHER" "NOT protected: machine$OTHER failed in its last takeover"
change_standby 'ringfence resume'
await_protection

say "a failed start is an obstacle until the service has run on that host"
change_standby 'echo exit 1 >>/opt/app/run'
on "$HOST" ringfence move data >"$LAB/out" 2>&1
await_status "$HOST" "runs on machine$HOST\. NOT protected: machine$OTHER failed to start a service"
change_standby 'sed -i /exit/d /opt/app/run'
move_service
await_protection
move_service
await_protection

say "a host is no standby until its filesystem is released"
expect_exit 0 on "$HOST" systemd-run --unit keeper --service-type exec unshare --mount sleep infinity
must 30 "the namespace exists" on "$HOST" sh -c 'systemctl status keeper | grep -q "(sleep)"'
hand_to "$OTHER"
swap_roles
await_status "$HOST" "NOT protected: machine$OTHER has not yet stopped data\..*still in use"
change_standby 'systemctl stop keeper'
await_protection

say "a unit that stays active without its daemon has failed"
for n in 1 2; do
	on $n sh -c 'printf "RemainAfterExit=yes\nGuessMainPID=no\n" >>/lib/systemd/system/app.service; systemctl daemon-reload'
done
on "$HOST" systemctl kill app
swap_roles
await_protection

say "the status shows the limit of handovers, and a full filesystem"
on "$HOST" systemctl kill app
swap_roles
await_status "$OTHER" "runs on machine$HOST\. NOT protected: machine$HOST would keep a failed service"
on "$HOST" sh -c 'cat /dev/zero >/srv/data/fill 2>/dev/null'
await_status "$OTHER" "NOT protected: machine$HOST has a full filesystem"
on "$HOST" systemctl kill app
await_status "$HOST" 'A filesystem of the service is full'
await_status "$HOST" 'service data: failed'
! grep 'not handed over' "$LAB/status" || lab_fail "a full filesystem calls for a handover"

say "a mount that hides the volume is a fault"
on_leader 'rm /srv/data/fill; sync -f /srv/data; ringfence start data; ringfence maintenance on --for 1h --reason test'
await_status "$HOST" 'maintenance mode disables failover'
on_leader 'mount --bind /opt /srv/data'
await_status "$HOST" '/srv/data is hidden by another mount'

say "a unit without a main process is judged by the processes that it has started"
on_leader 'umount /srv/data; ringfence maintenance off; ringfence restart data'
expect_exit 0 on "$HOST" sh -ec 'cd /lib/systemd/system
	printf "Type=oneshot\n[Unit]\nWants=worker.service\n" >>app.service
	printf "[Unit]\nPartOf=app.service\n[Service]\nExecStart=sleep infinity\n" >worker.service
	systemctl daemon-reload; systemctl restart app'
on "$HOST" systemctl kill --signal KILL worker # A unit that does its own work may not need its members.
must 30 "the process counts as a daemon" on "$HOST" pgrep --older 5 -u app sleep
await_status "$OTHER" '^data runs'
on "$HOST" systemctl kill app
await_status "$HOST" 'app.service is not running'

say "an umbrella unit is judged by its members"
expect_exit 0 on "$HOST" sh -ec 'sed -i s,=/opt/app/run,=true, /lib/systemd/system/app.service
	systemctl daemon-reload; systemctl restart app'
must 45 "the member gets a guard" on "$HOST" sh -c 'systemctl cat worker | grep ConditionPathExists=/run/ringfence-services'
on_leader 'ringfence restart data'
on "$HOST" systemctl kill --signal KILL worker
await_status "$OTHER" '^data is DOWN'
await_status "$HOST" 'worker.service is not running'
say "the status follows the rehearsal and the real takeovers"
