# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part is the small VM lab: Debian's kernel with an initramfs from tests/vm/initramfs. It builds the
# image, and boots, waits for and stops the machines. The current directory must be the root of the
# source tree.
#
#   vm_begin 6.12
#   vm_build_initramfs --modules scsi_debug
#   vm_run_script paths 600 ""      # or vm_boot, for a machine that runs beside the test
#
# The state of each VM is stored in files, so one script can stop a VM that another script has booted.
# vm_begin exports the variables that these scripts share:
#
#   RF_SERIES     the kernel series
#   RF_VM_INITRD  the initramfs
#   RF_VM_LOGS    the directory of the logs, build/vm/log/SERIES-TEST
#   RF_MACHINES   the directory of the state files
#   RF_PORT       the first of the loopback ports that connect the VMs
#
# Environment:
#
#   RF_VM_DIR     the directory of the kernels and the logs (default: build/vm)
#   RF_VM_GATE    the gate module to use instead of building one; an empty value omits the module
#   RF_VM_APPEND  further kernel parameters
#   RF_VM_ACCEL   the value of --accel for tests/lib/vm/launch (default: tcg)
#   RF_VM_NICE    the niceness of QEMU (default: 10)
#   RF_VM_CPUS, RF_VM_MB    the default size of the VM of vm_run_script (2 CPUs, 768 MiB)

RF_IQN=iqn.2026-01.test.ringfence:array
VM_HOME=${RF_VM_DIR:-$PWD/build/vm}
# These options of tests/vm/initramfs add what the tests of the gate in a single VM use.
VM_GATE_TEST_IMAGE=(--programs "mkfs.ext4 e2fsck mkfs.xfs xfs_repair blkdiscard chrt"
	--modules "dm-delay dm-flakey dm-multipath dm-round-robin brd loop ext4 xfs scsi_debug sd_mod null_blk softdog
	i6300esb veth bridge bonding")

# ---- preparation ----

# vm_begin SERIES: prepare for VMs with that kernel, and download a numbered series if it is missing. Set
# LAB_VM to a temporary directory. All VMs are stopped at exit.
vm_begin() {
	tests/lib/vm/launch --check || exit
	lab_require_programs busybox cpio modprobe depmod dmsetup
	[[ $1 != [0-9]* ]] || tests/vm/fetch "$1" || exit
	[ -e "$VM_HOME/$1/vmlinuz" ] || lab_skip "needs the kernel $1; run tests/vm/$1-kernel"
	lab_make_tempdir "$VM_HOME/run"
	export LAB_VM=$LAB_TEMPDIR RF_SERIES=$1 RF_PORT=$((20000 + $$ % 20000))
	export RF_VM_INITRD=$LAB_VM/initrd RF_VM_LOGS=$VM_HOME/log/$1-$LAB_NAME RF_MACHINES=$LAB_VM/machines
	mkdir "$RF_MACHINES"
	lab_on_exit vm_stop_all
}

# vm_build_gate: build the gate module and print its path. tests/vm/newest-kernel builds the module of
# its kernel itself.
vm_build_gate() {
	if [ "$RF_SERIES" = newest ]; then
		say "${RF_MODULE_DIR:-$PWD/build/module}/newest/dm-ringfence.ko"
	else
		fence/dm/make-module "$RF_SERIES" "$VM_HOME/$RF_SERIES/headers" RF_SELFTEST=1
	fi
}

# vm_build_initramfs [INITRAMFS-OPTION...]: build an initramfs with the daemon, the tool, the fencer, the
# gate module and the test programs.
vm_build_initramfs() {
	local gate programs=("$LAB_BIN"/{ringfenced,ringfence,ringfence-fencer} "$LAB_BUILD"/vm-bin/rf*)
	gate=${RF_VM_GATE-$(vm_build_gate)} || exit 1
	tests/vm/initramfs "$RF_SERIES" "$RF_VM_INITRD" --gate "$gate" --programs "${programs[*]}" "$@" || exit 1
}

# vm_start_tgt FILE...: export the files as LUN 1, 2 and so on with tgtd, on the loopback port
# VM_TGT_PORT. Return 1 if that fails.
vm_start_tgt() {
	local file lun=0
	lab_make_tempdir /tmp/rf-tgt # The path of a socket must be short.
	export ARRAY_DIR=$LAB_TEMPDIR
	VM_TGT_PORT=$((RF_PORT + 9))
	mkdir -p "$RF_VM_LOGS"
	ln -s "$RF_VM_LOGS/tgtd.log" "$ARRAY_DIR/"
	lab_on_exit tests/lib/vm/array tgt stop
	tests/lib/vm/array tgt start && tests/lib/vm/array tgt admit node1 node2 || return 1
	for file; do
		tests/lib/vm/array tgt add $((++lun)) "$file" || return 1
	done
	tests/lib/vm/array tgt listen "127.0.0.1:$VM_TGT_PORT"
}

# vm_set_timing FACTOR: set TIMING to options of `ringfence format` that suit emulated machines.
vm_set_timing() {
	local pair
	TIMING=()
	for pair in heartbeat=250 suspect=1000 lease=3000 grace=500 hold=400 isolation=1500 slot-timeout=3000 in-flight=3000; do
		TIMING+=("--${pair%=*}" "$((${pair#*=} * $1))ms")
	done
}

# ---- booting ----

# vm_print_log_path NAME out|kernel|qemu|pid: print the path of the script output, the kernel log, QEMU's
# messages or the PID file of a VM.
vm_print_log_path() {
	echo "$RF_VM_LOGS/$1.$2"
}

# vm_boot NAME SCRIPT QEMU-ARGUMENTS [LAUNCH-OPTION...]: start a VM that runs tests/vm/guest/SCRIPT.sh.
# The logs of an earlier boot in this test are appended to NAME.earlier.*. QEMU exits when the guest resets.
vm_boot() {
	local state=$RF_MACHINES/$1 log=$RF_VM_LOGS/$1 accel=${RF_VM_ACCEL:-tcg} append qemu part
	read -rd '' -a qemu <<<"$3"
	append="panic=-1 loglevel=7 rf.script=$2"
	mkdir -p "$RF_VM_LOGS"
	for part in kernel out qemu; do
		if [ -p "$state.in" ]; then
			cat "$log.$part" >>"$log.earlier.$part"
		else
			rm -f "$log.earlier.$part"
		fi
	done
	rm -f "$state".* "$log".{kernel,pid}
	: >"$log.out"
	mkfifo "$state.in" "$state.out"
	# The subshell reaps QEMU, even if the VM outlives this script.
	(
		nice -n "${RF_VM_NICE:-10}" tests/lib/vm/launch --accel "$accel" --console "$log.kernel" --append "$append" \
			"${@:4}" --append "${RF_VM_APPEND:-}" "$VM_HOME/$RF_SERIES/vmlinuz" "$RF_VM_INITRD" \
			-no-reboot -monitor "pipe:$state" -serial "file:$log.out" "${qemu[@]}" &
		echo $! >"$log.pid"
		wait
	) </dev/null >"$log.qemu" 2>&1 &
	echo $! >"$state.job"
	must 60 "QEMU starts for the VM $1" test -s "$log.pid"
}

# vm_follow NAME SECONDS: print the output of the guest script as it arrives, until the VM exits. Kill the
# VM and return 1 if it still runs after that time.
vm_follow() {
	timeout --foreground "$2" tail -n +1 -f -s 0.2 --pid "$(cat "$(vm_print_log_path "$1" pid)")" \
		"$(vm_print_log_path "$1" out)" | sed -u 's/\r//g' &
	wait $! # Unlike a foreground command, this wait lets the traps of the lab run.
	vm_is_running "$1" || return 0
	echo "not ok $1: timed out after $2 s (logs: $RF_VM_LOGS)"
	vm_kill "$1"
	return 1
}

# vm_run_script SCRIPT SECONDS QEMU-ARGUMENTS [LAUNCH-OPTION...]: run tests/vm/guest/SCRIPT.sh to its end in
# a VM named SCRIPT, and print its output. Return 1 unless it has checked something, every check has
# passed, and the kernel has logged no warning.
vm_run_script() {
	local rc=0
	vm_boot "$1" "$1" "$3" --cpus "${RF_VM_CPUS:-2}" --memory "${RF_VM_MB:-768}" "${@:4}"
	vm_follow "$1" "$2" || rc=1
	tests/vm/scan-kernel-log "$(vm_print_log_path "$1" kernel)" || rc=1
	vm_stop "$1" >/dev/null || rc=1
	if ! vm_has_output "$1" '^rf-vm: end'; then
		echo "not ok $1: the script did not reach its end (logs: $RF_VM_LOGS)"
		sed 's/^/    /' "$(vm_print_log_path "$1" qemu)"
		rc=1
	elif ! vm_has_output "$1" '^\(ok\|skip\) '; then
		echo "not ok $1: nothing was checked (logs: $RF_VM_LOGS)"
		rc=1
	fi
	return $rc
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
	# Linux's target busy-waits for the users of a registration that it removes. With one CPU those
	# users never run, which causes a soft lockup in Linux 6.1.
	vm_boot target santarget "$args" --cpus 2 --memory 384 --append "$3"
}

is_target_ready() {
	vm_has_output target '^target listens'
}

# vm_print_nic_args ID NETWORK NUMBER: print the QEMU arguments for the interface nicID. It connects all
# VMs with the same NETWORK (10 to 99), in which NUMBER (1 to 9) must be unique.
vm_print_nic_args() {
	echo "-netdev socket,id=$1,mcast=239.255.$2.2:$RF_PORT,localaddr=127.0.0.1" \
		"-device virtio-net-pci,netdev=$1,id=nic$1,mac=52:54:00:00:$2:0$3"
}

# vm_print_disk_args NODE ID PORT IQN LUN [SCSI-ID]: print the QEMU arguments that attach an iSCSI LUN
# with the initiator name of the node.
vm_print_disk_args() {
	echo "-blockdev driver=iscsi,node-name=$2,transport=tcp,portal=127.0.0.1:$3,target=$4,lun=$5,initiator-name=iqn.2026-01.test.ringfence:node$1 -device scsi-block,drive=$2,share-rw=on${6:+,scsi-id=$6}"
}

# ---- a running VM ----

# vm_is_running NAME: succeed if the QEMU process of the VM is running.
vm_is_running() {
	[ -e "$RF_MACHINES/$1.job" ] && lab_is_running "$(cat "$(vm_print_log_path "$1" pid)")"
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
# line. The logs remain in $RF_VM_LOGS.
vm_stop_all() {
	vm_for_each vm_stop >/dev/null
}
