# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part boots and stops virtual machines. The current directory must be the root of the
# source tree.
#
# The state of each VM is stored in files, so one script can stop a VM that another script has booted.
# vm_begin exports the variables that these scripts share:
#
#   RF_SERIES     the kernel series
#   RF_VM_DIR     the directory of the kernel, the initramfs and the logs (see tests/vm/boot)
#   RF_MACHINES   the directory of the state files
#   RF_PORT       the first of the loopback ports that connect the VMs

RF_IQN=iqn.2026-01.test.ringfence:san
VM_HOME=${RF_VM_DIR:-$PWD/build/vm} # tests/vm/fetch stores the kernels in this directory.

# ---- preparation ----

# vm_begin SERIES IMAGE: prepare for VMs that boot their own initramfs, which is named IMAGE. Set
# LAB_VM to a temporary directory. All VMs are stopped at exit.
vm_begin() {
	local f
	lab_require_programs qemu-system-x86_64
	[ -e "$VM_HOME/$1/vmlinuz" ] || lab_skip "needs a kernel of series $1; run tests/vm/fetch $1"
	export RF_SERIES=$1 RF_VM_DIR=$VM_HOME/$2
	mkdir -p "$RF_VM_DIR/log" "$RF_VM_DIR/$1"
	for f in vmlinuz modules release; do
		ln -sfn "$(readlink -f "$VM_HOME/$1/$f")" "$RF_VM_DIR/$1/$f"
	done
	lab_make_tempdir "$RF_VM_DIR/run"
	export LAB_VM=$LAB_TEMPDIR RF_MACHINES=$LAB_TEMPDIR/machines RF_PORT=$((20000 + $$ % 20000))
	mkdir "$RF_MACHINES"
	lab_on_exit vm_stop_all
}

# vm_print_module_path SERIES: print the path of the gate module for that kernel.
vm_print_module_path() {
	say "${RF_MODULE_DIR:-$PWD/build/module}/$1/dm-ringfence.ko"
}

# vm_build_initramfs SERIES [MODULE]: build an initramfs with the daemon, the tool and the fencer.
vm_build_initramfs() {
	RF_VM_PROGRAMS="$LAB_BIN/ringfenced $LAB_BIN/ringfence $LAB_BIN/ringfence-fencer" \
		tests/vm/initramfs "$1" "${2:-$(vm_print_module_path "$1")}" "$LAB_BUILD/vm-bin" || exit 1
}

# vm_set_timing FACTOR: set TIMING to options of `ringfence format` that suit emulated machines.
vm_set_timing() {
	local pair
	TIMING=()
	for pair in heartbeat=250 suspect=1000 lease=3000 grace=500 hold=400 isolation=1500 slot-timeout=3000 inflight=3000; do
		TIMING+=("--${pair%=*}" "$((${pair#*=} * $1))ms")
	done
}

# ---- booting ----

# vm_print_log_path NAME out|kernel|pid: print the path of the script output, the kernel log or the PID
# file of a VM.
vm_print_log_path() {
	local log
	read -r log <"$RF_MACHINES/$1.log" && echo "$log.$2"
}

# vm_has_launched NAME: succeed once QEMU has a PID file or tests/vm/boot has failed.
vm_has_launched() {
	[ -s "$(vm_print_log_path "$1" pid)" ] || lab_has_exited "$(cat "$RF_MACHINES/$1.job")"
}

# vm_boot NAME SCRIPT MEGABYTES KERNEL-ARGUMENTS QEMU-ARGUMENTS: start a VM that runs
# tests/vm/guest/SCRIPT.sh. This deletes the output of an earlier VM with the same name.
vm_boot() {
	local of=$RF_MACHINES/$1 cpus=1
	# Linux's target busy-waits for the users of a registration that it removes. With one CPU those
	# users never run, which causes a soft lockup in Linux 6.1.
	[ "$2" = santarget ] && cpus=2
	rm -f "$of".*
	echo "$RF_VM_DIR/log/$RF_SERIES-$2-$1" >"$of.log"
	rm -f "$(vm_print_log_path "$1" pid)"
	: >"$(vm_print_log_path "$1" out)"
	mkfifo "$of.in" "$of.out"
	RF_VM_NAME=$1 RF_VM_CPUS=$cpus RF_VM_MB=$3 RF_VM_APPEND="${RF_VM_APPEND:-} $4" RF_VM_ARGS=$5 \
		RF_VM_MONITOR="pipe:$of" tests/vm/boot "$RF_SERIES" "$2" 36000 >/dev/null 2>&1 &
	echo $! >"$of.job"
	must 60 "QEMU starts for the VM $1" vm_has_launched "$1"
}

# vm_boot_target NODES PATHS KERNEL-ARGUMENTS QEMU-ARGUMENTS: start the VM "target", which serves iSCSI.
# Each path of each node has its own network. The first path of node N uses the interface nicN and the
# port RF_PORT + N.
vm_boot_target() {
	local args=$4 n
	for ((n = 1; n <= $1 * $2; n++)); do
		args+=" -netdev user,id=n$n,restrict=on,net=10.0.1$n.0/24,hostfwd=tcp:127.0.0.1:$((RF_PORT + n))-10.0.1$n.15:$((3260 + (n - 1) / $1))"
		args+=" -device virtio-net-pci,netdev=n$n,id=nic$n,addr=0x1$n"
	done
	vm_boot target santarget 384 "$3" "$args"
}

is_target_ready() {
	vm_has_output target 'san serves'
}

# vm_print_disk_args NODE ID PORT IQN LUN [SCSI-ID]: print the QEMU arguments that attach an iSCSI LUN
# with the initiator name of the node.
vm_print_disk_args() {
	echo "-blockdev driver=iscsi,node-name=$2,transport=tcp,portal=127.0.0.1:$3,target=$4,lun=$5,initiator-name=iqn.2026-01.test.ringfence:node$1 -device scsi-block,drive=$2,share-rw=on${6:+,scsi-id=$6}"
}

# ---- a running VM ----

# vm_is_running NAME: succeed if the QEMU process of the VM is running.
vm_is_running() {
	[ -e "$RF_MACHINES/$1.log" ] && lab_is_running "$(cat "$(vm_print_log_path "$1" pid)")"
}

vm_has_exited() {
	! vm_is_running "$1"
}

# vm_monitor NAME COMMAND: send a command such as stop, cont or set_link to the QEMU monitor.
vm_monitor() {
	vm_is_running "$1" && echo "$2" >"$RF_MACHINES/$1.in"
}

# vm_read_output NAME: print the output of the guest script so far.
vm_read_output() {
	tr -d '\r' 2>/dev/null <"$(vm_print_log_path "$1" out)"
}

# vm_has_output NAME REGEX: succeed if a line of the output matches. `grep -q` would break the pipe,
# which is a failure under pipefail.
vm_has_output() {
	[ "$(vm_read_output "$1" | grep -c -- "$2")" -gt 0 ]
}

# vm_check_logs NAME: print the failed checks of the guest script and the warnings of its kernel.
# Return 1 if there are any.
vm_check_logs() {
	local rc=0
	if vm_has_output "$1" '^not ok'; then
		vm_read_output "$1" | sed -n "s/^not ok/&, in machine $1:/p"
		rc=1
	fi
	tests/vm/scan-kernel-log "$(vm_print_log_path "$1" kernel)" || rc=1
	return $rc
}

# ---- stopping ----

# vm_kill NAME: kill the VM as a power failure would, and wait until QEMU has exited.
vm_kill() {
	kill -9 "$(cat "$(vm_print_log_path "$1" pid)")" 2>/dev/null
	wait_until 60 vm_has_exited "$1"
}

# vm_stop NAME: kill the VM if it runs, and return the result of vm_check_logs.
vm_stop() {
	local job
	[ -e "$RF_MACHINES/$1.job" ] || return 0
	vm_is_running "$1" && vm_kill "$1"
	job=$(cat "$RF_MACHINES/$1.job")
	kill "$job" 2>/dev/null
	wait "$job" 2>/dev/null
	rm -f "$RF_MACHINES/$1.job"
	vm_check_logs "$1"
}

# vm_for_each FUNCTION: call FUNCTION with the name of each VM that vm_stop has not stopped. Return 1
# if any call fails.
vm_for_each() {
	local f rc=0
	for f in "$RF_MACHINES"/*.job; do
		[ -e "$f" ] || continue
		"$1" "$(basename "$f" .job)" || rc=1
	done
	return $rc
}

# Stop the remaining VMs at exit. This prints nothing, because the summary of a script must be its last
# line. The logs remain in $RF_VM_DIR/log.
vm_stop_all() {
	vm_for_each vm_stop >/dev/null
}
