# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts that are virtual machines. tests/vm/nodes boots the storage and runs ordinary tests with
# LAB_WHERE=vm. This part then replaces the functions that touch a node or a disk, so a test works
# unchanged if it uses only functions of the lab for that.
#
# Each node has its own kernel with a gate on top of an iSCSI LUN, and the writers write through the
# gate. The clocks of the VMs are unrelated, so a mark is the newest epoch that has written so far.
# Writes are verified against a log of everything that has reached the storage medium.
#
# The guest side of this part is tests/vm/guest/nodelib.sh.

lab_use qemu

LAB_FENCE=gate
LAB_FAULT_FACTOR=4 # LAB_TIMING is that much slower than the profile "fast".
LAB_TIMING=(--heartbeat 400ms --suspect 1500ms --lease 4s --grace 500ms --hold 800ms
	--isolation 2s --slot-timeout 4s --in-flight 4s)
# A SCSI disk can hold a write for minutes. The other nodes do not wait that long in these tests.
LAB_VOLUME_SETTING="gate-flight = warn"
LAB_AREA=/dev/mapper/low
LAB_DATA=/dev/mapper/low

# vm_run NODE SECONDS SHELL-LINE: run a command in the VM and print its output. Return its exit status,
# or 124 if the VM does not reply in time.
vm_run() {
	local end=$((SECONDS + $2)) line rc=124 fd
	exec {fd}<>"/dev/tcp/127.0.0.1/$((RF_PORT + 10 + $1))" || return 124
	printf '%s\n' ". /test/nodelib.sh; $3" >&"$fd"
	while [ $SECONDS -lt $end ] && IFS= read -r -t $((end - SECONDS)) -u "$fd" line; do
		case $line in
		'rf-end '*)
			rc=${line#rf-end }
			break
			;;
		'') ;;
		*) printf '%s\n' "$line" ;;
		esac
	done
	exec {fd}>&-
	return "$rc"
} 2>/dev/null

# ---- functions that exist only for this kind of host ----

# lab_boot NODE: start the VM of the node.
lab_boot() {
	local args
	args=$(vm_print_nic_args beat 99 "$1")
	args+=" -netdev user,id=c,restrict=on,net=10.0.9.0/24,hostfwd=tcp:127.0.0.1:$((RF_PORT + 10 + $1))-10.0.9.15:7000"
	args+=" -device virtio-net-pci,netdev=c"
	args+=" -device virtio-scsi-pci $(vm_print_disk_args "$1" disk $((RF_PORT + $1)) $RF_IQN 0)"
	args+=" -virtfs local,path=$LAB_VM/shared,mount_tag=lab,security_model=none,multidevs=remap"
	vm_boot "node$1" node "$args" --memory 512 --append "rf.node=$1 rf.lab=$LAB_VM/shared"
}

# lab_crash NODE: kill the VM, and set LAB_MARK.
lab_crash() {
	LAB_MARK=$(lab_mark)
	vm_kill "node$1"
	vm_stop "node$1" || lab_fail "the kernel of node $1 had complained"
	unset "LAB_DAEMON[$1]" "LAB_WRITER[$1]"
}

# lab_freeze NODE: pause the VM.
lab_freeze() {
	vm_monitor "node$1" stop
}

# lab_thaw NODE: resume a paused VM.
lab_thaw() {
	vm_monitor "node$1" cont
}

# vm_reset_node NODE: remove what the previous test has left in the VM, which may still be paused.
# Reboot the VM if it does not reply or cannot be cleaned.
vm_reset_node() {
	lab_thaw "$1"
	wait_until 20 vm_run "$1" 5 true && vm_run "$1" 40 node_reset && return 0
	vm_stop "node$1" || lab_fail "the kernel of node $1 had complained"
	lab_boot "$1"
	must 20 "machine of node $1 answers" vm_run "$1" 5 true
	vm_run "$1" 60 node_reset || lab_fail "machine of node $1 cannot be used"
}

# lab_expect_only_stale_epoch NODE EPOCH: fail the test unless every error on the medium is a write of
# that expired epoch which was not reported as refused.
lab_expect_only_stale_epoch() {
	local wrong
	lab_verify_writes
	[ "$(lab_count acknowledged)" -gt 0 ] 2>/dev/null || lab_fail "no verdict: $LAB_COUNTS"
	wrong=$(grep -E '^[a-z]+: ' <<<"$LAB_COUNTS" |
		grep -Ev "^stale: node=$1 epoch=$2 |^lost: offset.* epoch=$2 seq=[0-9]* stands there")
	[ -z "$wrong" ] || lab_fail "more than the limit: $wrong"
}

# ---- replacements for lab.sh and network.sh ----

lab_begin() {
	local i
	LAB_N=$1
	shift
	lab_make_workdir "$LAB_VM/shared"
	vm_monitor target cont # A test that failed may have left the storage paused.
	for ((i = 1; i <= LAB_MACHINES; i++)); do
		vm_is_running "node$i" || lab_boot $i
	done
	for ((i = 1; i <= LAB_MACHINES; i++)); do
		vm_reset_node $i
	done
	lab_make_key "$LAB/key"
	vm_run 1 60 "node_wipe '$LAB '" || lab_fail "the disk cannot be wiped"
	lab_format "$LAB_AREA" "$@"
}

in_node() {
	local i=$1
	shift
	vm_run "$i" 60 "$(printf '%q ' "$@")"
}

# ---- replacements for daemons.sh ----

lab_socket() {
	say /tmp/node.sock
}

# The process ID stays in the VM. On the host, that number belongs to an unrelated process, which a
# test must not signal by mistake.
lab_spawn_daemon() {
	vm_run "$1" 30 "node_daemon $LAB/node$1" || lab_fail "node $1 starts no daemon"
	LAB_DAEMON[$1]=in-vm
}

lab_is_daemon_running() {
	vm_run "$1" 10 "node_signal_daemon 0"
}

lab_has_daemon_exited() {
	vm_run "$1" 10 'test -s /tmp/daemon.end'
}

lab_signal() {
	lab_mark
	vm_run "$2" 10 "node_signal_daemon $1" || lab_fail "no signal $1 to the daemon of node $2"
}

lab_signal_holder() {
	vm_run "$2" 10 "kill -$1 \$(pidof ringfence-will)"
}

lab_kill_node() {
	LAB_MARK=$(lab_signal KILL "$1")
	must 2 "the daemon of node $1 is gone" lab_has_daemon_exited "$1"
	unset "LAB_DAEMON[$1]"
}

lab_stop_node() {
	vm_run "$1" 10 "node_signal_daemon TERM"
	must 4 "the daemon of node $1 ends after TERM" lab_has_daemon_exited "$1"
	vm_run "$1" 10 'test "$(cat /tmp/daemon.end)" = 0' || lab_fail "the daemon of node $1 left with an error"
	unset "LAB_DAEMON[$1]"
}

tool() {
	local i=$1
	shift
	vm_run "$i" 30 "timeout 25 ringfence --socket /tmp/node.sock $(printf '%q ' "$@")"
}

lab_query_role() {
	vm_run "$1" 8 "timeout 5 ringfence --socket /tmp/node.sock is-leader $LAB_VOLUME" >/dev/null
}

# ---- replacements for disks.sh and nbd.sh ----

lab_run_format() {
	vm_run 1 60 "ringfence --json format $* >$LAB/format.json 2>$LAB/format.log"
}

# Each VM already has its own path.
lab_path() {
	:
}

lab_path_stall() {
	vm_run "$1" 20 'dmsetup suspend --noflush --nolockfs low' || lab_fail "node $1: suspend"
}

lab_path_resume() {
	vm_run "$1" 20 'dmsetup resume low' || lab_fail "node $1: resume"
}

lab_path_stall_for() {
	lab_path_stall "$1"
	lab_hold_fault "$2e-3"
	lab_path_resume "$1"
}

lab_path_resume_late() {
	vm_run "$1" 20 'node_no_reads && node_good' || lab_fail "node $1: the path comes back"
}

lab_path_fail() {
	vm_run "$1" 20 "node_no_${2}s" || lab_fail "node $1: no ${2}s"
}

lab_path_repair() {
	vm_run "$1" 20 node_good || lab_fail "node $1: mend"
}

lab_target() {
	:
}

# ---- replacements for writers.sh ----

lab_writer() {
	local i=$1
	shift
	vm_run "$i" 20 "node_writer $LAB/write$i --blocks $LAB_BLOCKS --pause-us 5000 $*" || lab_fail "writer of node $i"
	LAB_WRITER[$i]=in-vm
}

lab_stop_writers() {
	local i
	for i in "${!LAB_WRITER[@]}"; do
		vm_run "$i" 20 'node_signal TERM rf-writer'
		must 4 "the writer of node $i ends" vm_run "$i" 10 '! pidof rf-writer'
	done
	LAB_WRITER=()
}

lab_mark() {
	echo "$("$LAB_BIN/rf-gap" --newest "$LAB"/write[0-9]*.log):${EPOCHREALTIME//[!0-9]/}"
}

lab_gap() {
	local after
	after=$("$LAB_BIN/rf-gap" --newer "${1%:*}" "$LAB"/write[0-9]*.log) || return 1
	echo "$after about_ms=$(((${EPOCHREALTIME//[!0-9]/} - ${1#*:}) / 1000))"
}

lab_verify_writes() {
	local rc
	vm_monitor target stop # Pausing the storage completes its log.
	LAB_COUNTS=$("$LAB_BIN/rf-check" --device "$LAB_VM/disk" --offset "$LAB_OFFSET" \
		--blocks $LAB_BLOCKS --medium "$LAB_VM/medium" --mark "$LAB " "$@" "$LAB"/write[0-9]*.log 2>&1)
	rc=$?
	vm_monitor target cont
	return $rc
}
