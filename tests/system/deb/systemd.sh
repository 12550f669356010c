#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 240
# Tests the packages under a real systemd: the service, its notifications and its sandbox, the
# leader's target, a reload, a crash, the watchdog, an upgrade and the removal. An epoch may be
# released only after the units that are bound to the target have stopped. two-hosts.sh tests a
# bound unit on two hosts.
# See tests/CASES 17 and 28.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/units.sh"

# A name with a dash: units find it under the name that people type.
LAB_VOLUME=db-data
leader_target="ringfence-leader@$LAB_VOLUME.target"

# ---- words ----

daemon_pid() {
	property ringfenced.service MainPID
}
status_says() {
	[[ $(property ringfenced.service StatusText) =~ $1 ]]
}
restarts() {
	[ "$(property ringfenced.service NRestarts)" -gt "$1" ]
}
epoch_here() {
	in_machine ringfence --json leader "$LAB_VOLUME" | sed -n 's/^ *"epoch": *\([0-9]*\),.*/\1/p'
}
said_in_journal() {
	in_machine journalctl --no-pager -o cat -u ringfenced.service | grep -Eq -- "$1"
}
# What depends on the leadership, and lets it go only when the file is there.
let_go() {
	in_machine touch /run/let-go
}
hold() {
	in_machine rm -f /run/let-go
}
up_here() {
	must 15 "$1: this host leads" leads_here
	must 15 "$1: the target is up" unit_is "$leader_target" active
	must 15 "$1: what is bound to it is up" unit_is app.service active
}
down_here() {
	must 15 "$1: the target is down" unit_is "$leader_target" inactive
	expect "$1: what was bound to it is down" unit_is app.service inactive
}
process_status() {
	in_machine sed -n "s/^$1:[[:space:]]*//p" "/proc/$(daemon_pid)/status"
}
led() {
	leads_here || lab_is_leader 2
}
# The other node leads, whoever did: this host is a standby.
lead_there() {
	must 20 "$1: somebody leads" led
	! leads_here || must 15 "$1: a handover" in_machine ringfence handover "$LAB_VOLUME" --to 2
	must 15 "$1: node 2 leads" lab_is_leader 2
	down_here "$1"
}
# Wherever it is led now.
lead_here() {
	must 20 "$1: somebody leads" led
	leads_here || must 15 "$1: a handover back" tool 2 handover "$LAB_VOLUME" --to 1
	up_here "$1"
}
# How often what is bound has stopped: a unit that is down is soon forgotten.
stops() {
	in_machine sh -c 'wc -l </run/app-stops'
}
stopped_after() {
	[ "$(stops)" -gt "$1" ]
}
# goes_on WORDS COMMAND...: another daemon, with the same epoch; what is bound notices nothing.
goes_on() {
	local words=$1 was old
	was="$(epoch_here) $(property app.service MainPID)" old=$(daemon_pid)
	shift
	expect_exit 0 "$@"
	must 15 "$words: another daemon" eval "[[ \$(daemon_pid) != @(0|$old) ]]"
	must 15 "$words: active again" unit_is ringfenced.service active
	up_here "$words"
	expect "$words: the same epoch and process" [ "$(epoch_here) $(property app.service MainPID)" = "$was" ]
}
# dies HOW WORDS [WHOM]: its life ends, and so does what depended on it; systemd starts it again.
dies() {
	local n down
	n=$(property ringfenced.service NRestarts)
	down=$(stops)
	in_machine systemctl kill "--kill-whom=${3:-main}" "--signal=$1" ringfenced.service
	must 15 "$2: systemd starts it again" restarts "$n"
	must 15 "$2: what is bound to the target was stopped" stopped_after "$down"
	must 20 "$2: active again" unit_is ringfenced.service active
}

# ---- a machine, a first leadership ----

# Not as fast as it can: a host that builds packages beside this must not look dead.
lab_begin 2 --quorum survivors --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
units_packages
lab_target
machine_root
machine_boot "$LAB_TAG-n1"
machine_device "$LAB_AREA"
in_machine sh -c 'cd /etc && find . | sort' >"$LAB/before"

wanted="ringfence ringfence-agents"
expect_exit 0 units_install
expect "not started by its installation" unit_is ringfenced.service inactive
expect "the group" in_machine getent group ringfence
machine_configure
expect "an example of a unit" [ "$(units_bound | grep -c "=$leader_target$")" = 3 ]
{
	units_bound
	cat <<-'END'
		[Service]
		Restart=on-failure
		ExecStart=/bin/sleep infinity
		ExecStopPost=/bin/sh -c 'echo stopped >>/run/app-stops'
		ExecStop=/bin/sh -c 'until [ -e /run/let-go ]; do sleep 0.05; done'
	END
} | in_machine sh -c 'cat >/etc/systemd/system/app.service'
in_machine sh -c 'printf "#!/bin/sh\ncat /proc/self/cgroup >/run/hook-cgroup\n" \
	>/etc/ringfence/hooks.d/10-where && chmod 755 /etc/ringfence/hooks.d/10-where'
# What hooks of ordinary habits do, inside the sandbox of the service; the host sees it all.
in_machine sh -c 'cat >/etc/ringfence/hooks.d/20-habits && chmod 755 /etc/ringfence/hooks.d/20-habits' <<-'END'
	#!/bin/sh
	[ "$1" = promote ] && [ ! -e /run/habits ] || exit 0
	set -e
	ip address add 10.99.0.77/32 dev eth0
	arping -q -U -c 1 -I eth0 10.99.0.77
	mkdir -p /run/mounted
	mount -t tmpfs habits /run/mounted
	systemctl start ringfence-exporter.service
	logger -t habits "said by a hook"
	curl -sf --retry 20 --retry-connrefused -o /run/habits http://127.0.0.1:9847/metrics
END
# What only some hooks do: denied, until a file allows it.
in_machine sh -c 'cat >/etc/ringfence/hooks.d/30-chroot && chmod 755 /etc/ringfence/hooks.d/30-chroot' <<-'END'
	#!/bin/sh
	# ringfence-events: promote
	rm -f /run/chrooted
	chroot / touch /run/chrooted || :
END
more_rights=/etc/systemd/system/ringfenced.service.d
hooks_may() {
	[[ " $(property ringfenced.service CapabilityBoundingSet) " == *" cap_sys_$1 "* ]]
}
habits_seen() {
	in_machine grep -q '^ringfence_' /run/habits &&
		in_machine ip address show dev eth0 | grep -q 10.99.0.77 &&
		in_machine findmnt -t tmpfs /run/mounted &&
		in_machine journalctl --no-pager -o cat -t habits | grep -q "said by a hook"
}
expect_exit 0 in_machine systemctl enable app.service
in_machine rmdir /run/ringfence # as after `make install`: the daemon makes one for its group
in_machine touch /run/app-stops /run/let-go
expect_exit 0 in_machine systemctl enable ringfence-exporter.service
expect_exit 0 in_machine systemctl enable --now ringfenced.service
expect "READY" unit_is ringfenced.service active
up_here "at first"
must 15 "ip, arping, mount, systemctl, logger, curl work in a hook" habits_seen
must 5 "what a hook may not do, and what allows it" said_in_journal \
	'RIGHTS OF HOOKS in ringfence-hooks.7. for these drop-in files: hooks-chroot.conf hooks-modules.conf hooks-reboot.conf'
expect "no chroot" in_machine [ ! -e /run/chrooted ]
# As ringfenced(8) says; it holds from the next start on.
expect_exit 0 in_machine sh -ec "mkdir -p $more_rights
	ln -s /usr/share/ringfence/systemd/hooks-chroot.conf $more_rights/
	systemctl daemon-reload"
expect "one right more" eval "hooks_may chroot && ! hooks_may module && ! hooks_may boot && hooks_may admin"
must 5 "STATUS" status_says "^leader of $LAB_VOLUME, epoch 1, margin [0-9]+ ms\$"
in_machine systemctl status ringfenced.service --no-pager -n 0
explained() {
	in_machine journalctl --no-pager -x RINGFENCE_EVENT=active RINGFENCE_VOLUME="$LAB_VOLUME" RINGFENCE_EPOCH=1 |
		grep -q "Subject: This node leads volume $LAB_VOLUME in epoch 1\$"
}
must 5 "fields in the journal, and what journalctl -x says" explained
said_by() {
	in_machine journalctl --no-pager -o json RINGFENCE_EVENT=joined | jq -r '._SYSTEMD_UNIT, .SYSLOG_IDENTIFIER' |
		paste -sd ' '
}
expect "as the unit" [ "$(said_by)" = "ringfenced.service ringfenced" ]
must 5 "figures over HTTP" in_machine curl -sf -o /dev/null "http://127.0.0.1:9847/leader/$LAB_VOLUME"
# With the line ends of Windows.
in_machine sh -c 'printf "OPTIONS=\"--listen 10.99.0.1:9847\"\r\n" >/etc/default/ringfence-exporter'
expect_exit 0 in_machine systemctl restart ringfence-exporter.service
must 5 "figures from elsewhere" in_node 2 curl -sf -o /dev/null "http://10.99.0.1:9847/leader/$LAB_VOLUME"

# ---- the sandbox: closed, but not to disks, multicast, memory lock, real time ----

expect "no new privileges" [ "$(process_status NoNewPrivs)" = 1 ]
expect "a filter of system calls" [ "$(process_status Seccomp)" = 2 ]
expect "memory is locked" [ "$(process_status VmLck | tr -dc 0-9)" -gt 1000 ]
expect "hooks in a cgroup of their own" in_machine grep -q 'ringfenced.service/.' /run/hook-cgroup
expect "real time" in_machine sh -c "chrt -p $(daemon_pid) | grep -Eq 'SCHED_(RR|FIFO)'"
lab_node 2
must 10 "node 2 follows" tool 2 leader "$LAB_VOLUME"
must 5 "node 2 hears this host by multicast" eval "tool 2 metrics |
	grep -Eq '^ringfence_peer_last_seen_seconds.*node=\"1\".*source=\"network\"\\} 0'"
in_machine systemd-analyze security --no-pager ringfenced.service | tail -n 1

# ---- a leadership that ends ----

hold
# 75: node 2 cannot be handed to yet; 124: under way.
handing_over() {
	in_machine ringfence handover "$LAB_VOLUME" --to 2 --timeout 100ms >"$LAB/handover" 2>&1
	[ $? -eq 124 ]
}
must 15 "a handover begins" handing_over
must 10 "what is bound is told to stop" unit_is app.service deactivating
expect "it can still write meanwhile" leads_here
never 1 "released before what was bound to it had stopped" said_in_journal 'released volume=.* epoch=1 '
let_go
must 10 "then node 2 leads" lab_is_leader 2
down_here "handed over"

# What asks for the leader's target fails on a host that does not lead.
expect_exit 1 in_machine systemctl start app.service
expect "not on a standby" unit_is app.service inactive
lead_here "back"

# A crash while the leadership goes: not started again where it is no more.
in_machine kill -KILL "$(property app.service MainPID)"
lead_there "crashed and handed over"
never 1 "the application is back on a standby" unit_is app.service active
lead_here "after that"

# ---- reload, kill, stand still ----

before=$(daemon_pid)
in_machine sh -c 'printf "[log]\nlevel = debug\n" >/etc/ringfence/conf.d/level.conf'
expect_exit 0 in_machine systemctl reload ringfenced.service
must 5 "reloaded" said_in_journal '^reloaded applied=[1-9]'
in_machine sh -c 'printf "[log]\nlevel = shrill\n" >/etc/ringfence/conf.d/level.conf'
expect_exit 1 in_machine systemctl reload ringfenced.service
must 5 "the mistake with file and line" said_in_journal 'conf.d/level.conf:2'
in_machine rm /etc/ringfence/conf.d/level.conf
expect_exit 0 in_machine systemctl reload ringfenced.service
expect "the same daemon" [ "$(daemon_pid)" = "$before" ]
expect "which still leads" leads_here

goes_on "restarted" in_machine systemctl restart ringfenced.service
goes_on "aborted as by its watchdog" in_machine kill -ABRT "$(daemon_pid)"
dies KILL "killed right after that"
must 5 "it says why" said_in_journal '^restart-failed .*second time'
lead_there "after a crash of the daemon"
expect "what a hook has mounted stays" in_machine findmnt -t tmpfs /run/mounted
lead_here "after a restart"
must 5 "a hook may chroot now" in_machine [ -e /run/chrooted ]

# A start that takes longer than the limit, because this life watches the slot of the
# last one, and asks for more time. A short watchdog, half of which still outlasts the lease:
# a daemon that is aborted sooner leads on.
in_machine sh -c 'mkdir /run/systemd/system/ringfenced.service.d &&
	printf "[Service]\nTimeoutStartSec=1500ms\nWatchdogSec=5\n" \
	>/run/systemd/system/ringfenced.service.d/short.conf'
expect_exit 0 in_machine systemctl daemon-reload
dies KILL "killed with all its helpers, and slow to start" all
took=$((($(property ringfenced.service ActiveEnterTimestampMonotonic) - \
	$(property ringfenced.service ExecMainStartTimestampMonotonic)) / 1000))
say "EXTEND_TIMEOUT_USEC: a start of $took ms with a limit of 1500 ms"
expect "longer than the limit" [ $took -gt 1500 ]
lead_here "after a long start"
n=$(property ringfenced.service NRestarts)
lab_hold_fault 6
expect "petted" [ "$(property ringfenced.service NRestarts)" = "$n" ]
dies STOP "standing still"
must 5 "by the watchdog" eval "in_machine journalctl --no-pager -u ringfenced.service |
	grep -q 'Watchdog timeout'"
in_machine rm -r /run/systemd/system/ringfenced.service.d
expect_exit 0 in_machine systemctl daemon-reload
lead_here "after the watchdog"

# ---- upgraded under a leadership ----

in_machine sh -c 'echo "# mine" >>/etc/ringfence/ringfence.conf && echo "# mine" >>/etc/ringfence/hooks.d/50-systemd'
old=$(daemon_pid)
epoch=$(epoch_here)
# A mistake in the configuration stops an upgrade only if the host has no last valid configuration.
in_machine sh -c 'printf "[health]\ninterval = sometimes\n" >/etc/ringfence/conf.d/health.conf'
expect_exit 0 in_machine /var/lib/dpkg/info/ringfence.postinst configure 0.4.0
expect "the daemon was restarted" [ "$(daemon_pid)" != "$old" ]
must 20 "it leads with the last valid configuration" leads_here
expect "the epoch is kept" [ "$(epoch_here)" = "$epoch" ]
old=$(daemon_pid)
expect_exit 0 in_machine rm -r /var/lib/ringfence/config-last-valid
expect_exit 0 in_machine /var/lib/dpkg/info/ringfence.postinst configure 0.4.0
grep -q 'health.conf:2: Invalid interval' "$LAB/out" || lab_fail "postinst: $(cat "$LAB/out")"
expect_exit 1 in_machine sh -c 'dpkg -i /mnt/lab/next/ringfence_*.deb'
grep -q 'health.conf:2: Invalid interval' "$LAB/out" || lab_fail "preinst: $(cat "$LAB/out")"
expect "the old program stays" in_machine cmp /usr/sbin/ringfenced "/proc/$old/exe"
expect "the old daemon goes on" [ "$(daemon_pid)" = "$old" ]
in_machine rm /etc/ringfence/conf.d/health.conf
in_machine rm /run/ringfence/ringfenced.sock.lock # Without this file, the daemon stops instead of restarting.
hold
units_install next >"$LAB/upgrade" 2>&1 </dev/null &
upgrade=$!
LAB_PIDS+=("$upgrade")
must 30 "an upgrade stops what is bound" unit_is app.service deactivating
never 1 "the epoch is released before it has stopped" said_in_journal "released volume=.* epoch=$epoch "
let_go
wait $upgrade || lab_fail "upgrade: $(cat "$LAB/upgrade")"
expect "the new daemon runs" unit_is ringfenced.service active
expect "it is another one" [ "$(daemon_pid)" != "$old" ]
must 5 "the new version" said_in_journal "ringfenced $NEXT "
expect "left in order, not run out" eval "'$LAB_BIN/ringfence' history '$LAB_AREA' >'$LAB/history' &&
	grep -Eq '^ +$epoch +1 .* shutdown ' '$LAB/history'"
expect "configuration kept" in_machine grep -q '^# mine' /etc/ringfence/ringfence.conf
expect "hook kept" in_machine grep -q '^# mine' /etc/ringfence/hooks.d/50-systemd
expect "no question" [ -z "$(in_machine find /etc/ringfence -name '*.dpkg-*')" ]
must 5 "the exporter is new, too" eval "in_machine readlink /proc/\$(property ringfence-exporter.service MainPID)/exe |
	grep -qx /usr/sbin/ringfence-exporter"
lead_here "after the upgrade"

# ---- a storage host: it listens where it is told to, and else for itself only ----

listens() {
	[ "$(in_machine ss -Hltn sport = :10809 | awk '{ print $4 }')" = "$1:10809" ]
}
expect_exit 0 in_machine sh -c 'dpkg -i /mnt/lab/debs/nbdkit-plugin-ringfence_*.deb && cp /mnt/lab/key /etc/ringfence/key'
# A copy of the volume: the lab's own server has the device.
in_machine truncate -s "$(blockdev --getsize64 "$LAB_DATA")" /var/lib/data
in_machine sh -c "echo 'TARGET=\"area=$LAB_AREA volume=$LAB_VOLUME:/var/lib/data\"' >/etc/default/ringfence-target"
expect_exit 0 in_machine systemctl start ringfence-target.service
must 10 "for this host" listens 127.0.0.1
in_machine sh -c "echo 'LISTEN=\"--ipaddr 10.99.0.1\"' >>/etc/default/ringfence-target"
expect_exit 0 in_machine systemctl restart ringfence-target.service
must 10 "for the storage network" listens 10.99.0.1
# A server that has no record of an epoch serves only epochs that begin after its start.
begin_epoch() {
	lead_there "$1"
	lead_here "$1"
}
begin_epoch "before it writes there"
written_there() {
	in_machine sh -ec "nbdcopy /usr/bin/ringfence nbd://10.99.0.1/\$(ringfence nbd-name $LAB_VOLUME)
		tail -c +$((LAB_OFFSET + 1)) /var/lib/data | cmp -n 100000 - /usr/bin/ringfence"
}
must 15 "the leader writes through it" written_there
server=$(property ringfence-target.service MainPID)
expect_exit 0 in_machine kill -KILL "$server"
started_again() {
	[[ $(property ringfence-target.service MainPID) != @(0|"$server") ]]
}
must 10 "killed, it is started again" started_again
must 10 "it listens again" listens 10.99.0.1
! written_there 2>/dev/null || lab_fail "an epoch survives a crash of its NBD server"
begin_epoch "after the crash"
must 15 "the next epoch writes through it" written_there
expect_exit 0 in_machine systemctl enable ringfence-target.service
expect "the gates unit is active" unit_is ringfence-gates.service active

# ---- removed, purged ----

# shellcheck disable=SC2086
expect_exit 0 in_machine dpkg -r $wanted
must 10 "node 2 leads" lab_is_leader 2
for x in ringfenced ringfence-exporter ringfence-gates; do
	expect "$x is gone" [ "$(property $x.service ActiveState)" = inactive ]
	expect "no process of $x" [ -z "$(in_machine sh -c "cat /proc/[0-9]*/comm | grep -x $x")" ]
done
down_here "removed"
# shellcheck disable=SC2086
expect_exit 0 in_machine dpkg -P $wanted
expect "the server of the other package stays enabled" in_machine systemctl -q is-enabled ringfence-target.service
expect_exit 0 in_machine dpkg -P nbdkit-plugin-ringfence
expect "the server stops with its package" unit_is ringfence-target.service inactive
in_machine rm -r /etc/ringfence /etc/default/ringfence-{exporter,target} /etc/systemd/system/app.service \
	"/etc/systemd/system/$leader_target.wants"
in_machine sh -c 'cd /etc && find . | sort' | diff "$LAB/before" - >"$LAB/left" ||
	lab_fail "left behind: $(cat "$LAB/left")"
say "systemd: ready, words, sandbox, target, kill, watchdog, upgrade, purge"
