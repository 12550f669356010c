# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 900
# Runs three real daemons in network namespaces of one VM. Each node has its own gate and its
# own path to a shared disk. An application on each node writes through the gate, and continues
# after the leadership ends. After a series of faults, the blocks on the disk must agree with
# the writers' logs (tests/lib/write_checker.c), which all use the same clock. STOCK=1 selects
# dm-flakey gates.
. ./lib.sh
if [ -n "$STOCK" ]; then
	timing() { echo --profile san --in-flight 10s --slot-timeout 4s; }
	is_shut() { [ "$(rfvm io /dev/mapper/gate$1 write 1048576 1)" = EIO ]; }
	writes_at() { ! is_shut $1; }
	over() { dmsetup table gate$1+lease | grep -q 'flakey [^ ]* [0-9]* 0 '; }
else
	load_module
	is_shut() { [ "$(field state gate$1)" = shut ]; }
	writes_at() { [ "$(field admitted gate$1)" -gt 0 ]; }
	over() { dmsetup status gate$1 | grep -Eq 'state=(shut|closed)'; }
fi
[ -x /bin/ringfenced ] && [ -x /bin/ip ] || { skip "cluster: no ringfenced or ip in this image"; exit 0; }
ip() { /bin/ip "$@"; } # busybox would take its own
modprobe veth
modprobe bridge
mkdir -p /tmp/rf /var/run /run

restarts=$(sed -n 's/.*rf.restarts=\([0-9]*\).*/\1/p' /proc/cmdline) # make bench-restart

ip netns add b
ip -n b link add br0 type bridge mcast_snooping 0
ip -n b link set br0 up
ringfence keygen /tmp/rf/key >/tmp/rf/keygen.log 2>&1 || { not_ok "keygen"; cat /tmp/rf/keygen.log; }
# shellcheck disable=SC2046 # words are wanted
ringfence --json format --cluster vm --nodes 3 --volume vol0 --yes $(timing) /dev/ram0 >/tmp/rf/format.log 2>&1 ||
	{ not_ok "format"; cat /tmp/rf/format.log; }
offset=$(sed -n 's/.*"data_offset_bytes": \([0-9]*\).*/\1/p' /tmp/rf/format.log)

for i in 1 2 3; do
	ip netns add n$i
	ip link add eth0 netns n$i type veth peer name p$i netns b
	ip -n b link set p$i master br0 up
	ip -n n$i addr add 10.99.0.$i/24 dev eth0
	ip -n n$i link set eth0 up
	ip -n n$i link set lo up
	echo "0 1048576 linear /dev/ram0 0" | dmsetup create low$i && dmsetup mknodes low$i
	node_conf vm $i eth0 /tmp/rf/key >/tmp/rf/$i.conf <<-END
		[volume vol0]
		device = /dev/mapper/low$i
		area = /dev/mapper/low$i
		fence = gate
		gate = gate$i
		[restart]
		after-crash = $([ -n "$restarts" ] && echo yes || echo no)
		crash-window = 0
	END
done

start_node() {
	/bin/ip netns exec n$1 ringfenced --config /tmp/rf/$1.conf --socket /tmp/rf/$1.sock >>/tmp/rf/$1.log 2>&1 &
	echo $! >/tmp/rf/$1.pid
}
node_pid() { cat /tmp/rf/$1.pid; }
leads() { timeout $((2 * SLOW)) ringfence --socket /tmp/rf/$1.sock is-leader vol0 >/dev/null 2>&1; }
# sets $leader, to a node other than $1
find_leader() {
	for i in 1 2 3; do
		[ "$i" != "$1" ] && leads $i && { leader=$i; return 0; }
	done
	return 1
}
# wait_leader NAME LIMIT_MS [NOT]
wait_leader() {
	begin=$(clock)
	if until_true "$2" find_leader "$3"; then
		ok "$1: node $leader leads after $((($(clock) - begin) / 1000000)) ms"
	else
		not_ok "$1: nobody leads"
		for i in 1 2 3; do tail -n 4 /tmp/rf/$i.log; done
		dmsetup status
	fi
}
writing() { until_true 8000 writes_at $leader && ok "$1: its application writes" || not_ok "$1: its application does not write"; }
# the daemon and its helpers
children() { for p in /proc/[0-9]*; do [ "$(awk '/^PPid/{print $2}' $p/status 2>/dev/null)" = "$1" ] && echo "${p#/proc/}"; done; }

for i in 1 2 3; do start_node $i; done
for i in 1 2 3; do
	until_true 8000 test -b /dev/mapper/gate$i && ok "node $i has its gate" || { not_ok "node $i has no gate"; tail -n 12 /tmp/rf/$i.log; exit 1; }
	rf-writer --socket /tmp/rf/$i.sock --volume vol0 --to /dev/mapper/gate$i --log /tmp/rf/$i.writes \
		--pause-us 5000 --stale 2>>/tmp/rf/$i.writer.log &
	echo $! >/tmp/rf/writer$i.pid
done
faults=0
cuts=0
# A fencer that was restarted is a child of ringfence-start, not of the daemon.
list_helpers() {
	for child in $(children "$(node_pid $1)"); do
		echo "$child"
		[ "$(cat "/proc/$child/comm" 2>/dev/null)" != ringfence-start ] || children "$child"
	done
}
hosts_of() { echo "$(node_pid $1) $(list_helpers $1)"; }

fault_kill() { # kill -9 of the leader's daemon and its helpers
	pids=$(hosts_of $old)
	kill -9 $pids
	wait_leader "kill -9 of daemon and fencer" 30000 $old
	start_node $old
}
fault_stop() { # they stop for longer than a lease, and go on
	pids=$(hosts_of $old)
	kill -STOP $pids
	wait_leader "SIGSTOP past the lease" 30000 $old
	is "SIGSTOP: the gate shut without its daemon" shut "$(is_shut $old && echo shut)"
	kill -CONT $pids
}
fault_orphan() { # kill -9 of the daemon alone: its fencer shuts the gate at once
	kill -9 "$(node_pid $old)"
	shut_now() { [ "$(field state gate$old)" = shut ]; }
	until_true 2000 shut_now && is "kill -9 of the daemon alone: its fencer revoked" revoked "$(field why gate$old)" ||
		not_ok "kill -9 of the daemon alone: gate$old is $(field state gate$old)"
	wait_leader "kill -9 of the daemon alone" 30000 $old
	start_node $old
}
fault_fencer() { # its fencer alone dies: the one that comes after it shuts the gate for good
	killed=
	for p in $(list_helpers $old); do
		tr '\0' ' ' <"/proc/$p/cmdline" | grep -q 'fencer gate ' && kill -9 "$p" && killed=$p
	done
	[ -n "$killed" ] || { not_ok "node $old has no fencer process"; return; }
	wait_leader "kill -9 of the fencer alone" 30000 $old
	# The new fencer drains the gate. If the application has closed the device by then, the fencer
	# also loads the table for the next epoch, whose state is "closed" (gate_begin()).
	if is_shut $old || over $old; then
		ok "kill -9 of the fencer alone: the gate rejects writes ($(field state gate$old))"
	else
		not_ok "kill -9 of the fencer alone: gate$old is $(dmsetup status gate$old)"
	fi
}
fault_freeze() { # the daemon alone stops; its fencer goes on
	pid=$(node_pid $old)
	kill -STOP $pid
	wait_leader "SIGSTOP of the daemon alone" 30000 $old
	is "SIGSTOP of the daemon alone: the gate shut" shut "$(is_shut $old && echo shut)"
	kill -CONT $pid
}
fault_stall() { # its path to the disk hangs
	dmsetup suspend --nolockfs low$old
	wait_leader "a stalled path" 30000 $old
	dmsetup resume low$old
}
fault_cut() { # no network for a while; the disk still works
	cuts=$((cuts + 1)) # who leads may lead again afterwards
	/bin/ip -n b link set p$old down
	lasts 3000 # more than isolation and a lease
	wait_leader "network cut off" 30000
	/bin/ip -n b link set p$old up
}
fault_resign() {
	timeout $((10 * SLOW)) ringfence --socket /tmp/rf/$old.sock resign vol0 >/tmp/rf/resign.log 2>&1
	wait_leader "resign" 30000 $old
}
# A fault for the leader of the moment; then somebody writes again.
inject() {
	until_true 30000 find_leader || { not_ok "$1: nobody leads before"; return; }
	old=$leader
	faults=$((faults + 1))
	fault_$1
	writing "$1"
	until_true 20000 agreed || not_ok "$1: the nodes do not agree that node $leader leads"
}
# All daemons are back, and know who leads.
agreed() {
	find_leader || return 1
	for i in 1 2 3; do
		timeout $((2 * SLOW)) ringfence --socket /tmp/rf/$i.sock leader vol0 2>/dev/null | grep -q "^node $leader " || return 1
	done
}

count_resumptions() { grep -c ' resumed ' /tmp/rf/$leader.log; }
has_resumed_since() { [ "$(count_resumptions)" -gt "$1" ] && leads $leader; }
# restart SIGNAL: stop the leader's daemon, and wait until its successor has resumed. The log is written
# asynchronously (daemon/lib/log/log.h), so the reply to is-leader can precede the log line.
restart() {
	resumptions=$(count_resumptions)
	kill "-$1" "$(node_pid $leader)"
	wait "$(node_pid $leader)" 2>/dev/null
	start_node $leader
	until_true 10000 has_resumed_since "$resumptions" ||
		not_ok "$1: node $leader did not resume: $(tail -n 5 /tmp/rf/$leader.log)"
}
bench_restart() {
	until_true 20000 agreed || not_ok "the nodes do not agree"
	first=$(field epoch gate$leader)
	for _ in $(seq $restarts); do
		restart USR2
		restart KILL
	done
	changed=$(($(field epoch gate$leader) - first))
	refused=$(rf-check --device /dev/ram0 --offset "$offset" --blocks 64 /tmp/rf/*.writes | sed -n 's/.* refused=\([0-9]*\).*/\1/p')
	is "bench-restart: restarts=$restarts kills=$restarts epochs_changed=$changed refused=$refused longest_write_pause_ms=$(rf-gap --pause /tmp/rf/*.writes)" \
		"0 0 $((2 * restarts))" "$changed $refused $(count_resumptions)"
}
fault_nobody_comes() { # it steps aside, and no daemon follows
	kill -USR2 "$(node_pid $old)"
	wait_leader "no next daemon" 30000 $old
	is "no next daemon: the gate shut" shut "$(field state gate$old)"
	start_node $old
}

wait_leader "start" 15000
writing "start"
if [ -n "$STOCK" ]; then
	tool() { ringfence --socket /tmp/rf/1.sock "$@"; }
	is "status says which gate it is" 1 "$(tool status | grep -c 'host gate (dm-flakey): The gate closes when the lease expires')"
	is "so does doctor" 1 "$(tool doctor --config /tmp/rf/1.conf | grep -c '^PASS *gate .*dm-flakey from the standard kernel')"
	restart USR2
	is "the gate stays open over a restart of the daemon" "1 open" \
		"$(count_resumptions) $(is_shut $leader || echo open)"
fi
minutes=$(sed -n 's/.*rf.minutes=\([0-9]*\).*/\1/p' /proc/cmdline)
if [ -n "$restarts" ]; then
	bench_restart
	inject nobody_comes
elif [ -z "$minutes" ]; then
	for f in ${FAULTS:-kill stop orphan fencer fencer fencer freeze stall cut resign}; do inject $f; done
else
	end=$(($(clock) + minutes * 60000000000))
	while [ "$(clock)" -lt $end ]; do
		case $(($(od -An -N2 -tu2 /dev/urandom) % 8)) in
		0) inject kill ;;
		1) inject stop ;;
		2) inject stall ;;
		3) inject cut ;;
		4) inject resign ;;
		5) inject orphan ;;
		6) inject freeze ;;
		7) inject fencer ;;
		esac
	done
fi

writer_gone() { ! kill -0 "$(cat /tmp/rf/writer$1.pid)" 2>/dev/null; }
for i in 1 2 3; do kill "$(cat /tmp/rf/writer$i.pid)"; done
for i in 1 2 3; do until_true 30000 writer_gone $i || not_ok "application $i does not end"; done
for i in 1 2 3; do kill -TERM "$(node_pid $i)" 2>/dev/null; done
wait
rf-check --device /dev/ram0 --offset "$offset" --blocks 64 /tmp/rf/*.writes >/tmp/rf/verdict &&
	ok "stamps and logs agree" || { not_ok "stamps and logs agree"; head -n 30 /tmp/rf/verdict; }
sum=$(tail -n 1 /tmp/rf/verdict)
count() { echo " $sum" | sed -n "s/.* $1=\([0-9]*\).*/\1/p"; }
rf-gap --changes /tmp/rf/*.writes >/tmp/rf/changes
changes=$(grep -c . /tmp/rf/changes)
echo "# $sum"
within "writes that were refused after a leadership" 1 100000000 "$(count refused)"
within "leaderships that wrote" $((faults - cuts - 1)) 100000 "$changes"
echo "# torture: failovers=$changes faults=$faults stale_writes_landed=$(count stale_landed) acknowledged_lost=$(count acknowledged_lost)"
for i in 1 2 3; do
	until_true 5000 over $i && ok "node $i ends with its gate shut or closed" || { not_ok "node $i ends with its gate shut or closed"; dmsetup status gate$i; }
	until_true 5000 ringfence --quiet detach --config /tmp/rf/$i.conf vol0 || not_ok "gate$i is still in use"
	dmsetup remove --retry low$i 2>/dev/null || not_ok "low$i is still in use"
done
[ -n "$STOCK" ] || unload_module
