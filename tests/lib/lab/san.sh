# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part builds a storage area network of three virtual machines. One runs the kernel's iSCSI
# target, and two nodes attach to it with their own initiators. An optional second target, tgtd
# on the loopback interface, lacks PREEMPT AND ABORT.
#
#   lab_use san
#   san_prepare "$series"
#   boot_all
#   start_nodes
#   check "one node writes" 60 one_writes
#   exit $failed
#
# A script on this lab prints an "ok" or "not ok" line for each check and continues after a failure.
# It may change the following variables before san_prepare.

lab_use qemu san-writers

SLOW=${RF_SAN_SLOW:-2} # This factor multiplies all durations, because emulation is slow.
SAN_NAME=san           # This is the name of the initramfs and its directory.
SAN_GUEST=sanhost      # The nodes run this script from tests/vm/guest.
SAN_NODE_MB=320        # This is the memory of a node, which must hold the initramfs twice.
SECOND=                # If this is not empty, tgtd serves the additional volume vol1.
# If this is not empty, the target persists reservations, at one disk write per command.
MEMORY=rf.memory
VOLUMES=(--volume vol0 --volume vol2)
vm_set_timing "$SLOW"

export RF_VM_NICE=${RF_VM_NICE:-0}
LAB_TIMEOUT_FACTOR=$SLOW LAB_FAULT_FACTOR=$SLOW LAB_POLL_S=0.05
TGTD_IQN=iqn.2026-01.test.ringfence:plain
SAN_REQUEST=0 # This is the sequence number of the last command that was sent to a VM.
failed=0      # A failed check sets this to 1.

# ---- preparation ----

# Start tgtd with one LUN. Return 1 if that fails.
start_tgtd() {
	local control=$((10000 + $$ % 20000))
	command -v tgtd >/dev/null || return
	tgtd -f -C $control --iscsi portal=127.0.0.1:$((RF_PORT + 9)) >"$RF_VM_DIR/log/$RF_SERIES-tgtd.log" 2>&1 &
	lab_on_exit kill -KILL $! # tgtd ignores SIGTERM.
	disown
	wait_until 10 tgtadm -C $control --lld iscsi --op new --mode target --tid 1 -T $TGTD_IQN &&
		tgtadm -C $control --lld iscsi --op new --mode logicalunit --tid 1 --lun 1 -b "$LAB_VM/plain" &&
		tgtadm -C $control --lld iscsi --op bind --mode target --tid 1 -I ALL
}

# san_prepare SERIES: create the disks, the quorum area for NODES nodes (default: 2), and a small
# initramfs. MODULE replaces the gate module. Clear SECOND if tgtd cannot be started.
san_prepare() {
	local module=${MODULE:-$(vm_print_module_path "$1")} disk
	vm_begin "$1" "$SAN_NAME"
	[ -e "$module" ] || fence/dm/make-module "$1" "$VM_HOME/$1/headers" RF_SELFTEST=1 >/dev/null || exit 1
	export RF_VM_MODULES=${RF_VM_MODULES:-"crc32c_generic libcrc32c virtio_blk virtio_pci virtio_net virtio_scsi sd_mod dm-mod
		dm-multipath dm-round-robin ext4 target_core_mod target_core_file iscsi_target_mod"}
	export RF_VM_TOOLS=${RF_VM_TOOLS:-"ip dmsetup blockdev"}
	for disk in data=64M quorum=32M second=48M plain=40M var=16M; do
		truncate -s "${disk#*=}" "$LAB_VM/${disk%=*}"
	done
	mkfs.ext4 -q "$LAB_VM/var" || exit 1
	if [ -n "$SECOND" ] && start_tgtd; then
		VOLUMES+=(--volume vol1)
	else
		SECOND=
	fi
	lab_make_key "$LAB_VM/key"
	rf format --cluster san --nodes "${NODES:-2}" --quorum survivors "${VOLUMES[@]}" --yes "${TIMING[@]}" \
		--reserve whole "$LAB_VM/quorum" >"$LAB_VM/format.log" 2>&1 || lab_fail "format: $(cat "$LAB_VM/format.log")"
	RF_VM_FILES=$LAB_VM/key vm_build_initramfs "$1" "$module"
}

# ---- booting and stopping ----

# open_command_line NAME: create the FIFOs of the serial line on which a VM receives commands. Both
# remain open here, so that neither side blocks when it opens them.
open_command_line() {
	local fd
	rm -f "$LAB_VM/c$1.in" "$LAB_VM/c$1.out"
	mkfifo "$LAB_VM/c$1.in" "$LAB_VM/c$1.out"
	exec {fd}<>"$LAB_VM/c$1.in"
	exec {fd}<>"$LAB_VM/c$1.out"
}

# print_serial_args NAME: print the QEMU arguments for the serial line on which the VM receives
# commands.
print_serial_args() {
	echo "-chardev pipe,id=c,path=$LAB_VM/c$1 -device pci-serial,chardev=c"
}

boot_target() {
	local args="" d
	for d in data quorum second var; do args+=" -drive file=$LAB_VM/$d,format=raw,if=virtio"; done
	open_command_line target
	vm_boot_target 2 2 "$MEMORY" "$args $(print_serial_args target)"
}

# print_node_disks NODE: print the QEMU arguments for the disks of a node. The data LUN has two paths.
# A script may redefine this function.
print_node_disks() {
	local a=$((RF_PORT + $1)) b=$((RF_PORT + $1 + 2))
	vm_print_disk_args "$1" data $a "$RF_IQN" 0 0
	vm_print_disk_args "$1" quorum $a "$RF_IQN" 1 1
	vm_print_disk_args "$1" second $a "$RF_IQN" 2 2
	vm_print_disk_args "$1" datab $b "$RF_IQN" 0 3
	[ -z "$SECOND" ] || vm_print_disk_args "$1" plain $((RF_PORT + 9)) $TGTD_IQN 1 4
}

# boot_node NODE: start the VM of the node.
boot_node() {
	local args
	args="-device virtio-scsi-pci $(print_node_disks "$1")"
	args+=" -netdev socket,id=n,mcast=239.255.99.2:$RF_PORT,localaddr=127.0.0.1"
	args+=" -device virtio-net-pci,netdev=n,id=nic,mac=52:54:00:00:01:0$1"
	open_command_line "$1"
	vm_boot "$1" "$SAN_GUEST" "$SAN_NODE_MB" "rf.node=$1 ${SECOND:+rf.plain}" "$args $(print_serial_args "$1")"
}

# is_node_ready NODE: succeed once the node has its disks and accepts commands.
is_node_ready() {
	vm_has_output "$1" "node $1 listens"
}

boot_all() {
	boot_target
	check "target serves" 150 is_target_ready || exit 1
	boot_node 1
	boot_node 2
	check "node 1 has its disks" 150 is_node_ready 1 || exit 1
	check "node 2 has its disks" 150 is_node_ready 2 || exit 1
}

# Start the daemon and the writers on both nodes.
start_nodes() {
	local n
	for n in 1 2; do on $n "begin; writers" || fail "node $n begins" "$SAN_OUTPUT"; done
}

# end_vm NAME: stop a VM, and record a failure if its logs contain errors.
end_vm() {
	vm_stop "$1" || failed=1
}

# Record a failure if the logs of any running VM contain errors.
check_all_vm_logs() {
	vm_for_each vm_check_logs || failed=1
}

# ---- commands and faults ----

# has_replied NAME: succeed once the VM has completed the last command.
has_replied() {
	vm_has_output "$1" "^did $SAN_REQUEST "
}

# on NODE COMMAND: run a shell command on the node (see tests/vm/guest/orders.sh), and store its output
# in SAN_OUTPUT. Return its exit status, or 99 if the node does not reply.
on() {
	SAN_REQUEST=$((SAN_REQUEST + 1))
	echo "$SAN_REQUEST $2" >"$LAB_VM/c$1.in"
	wait_until 120 has_replied "$1" || { SAN_OUTPUT="no answer"; return 99; }
	SAN_OUTPUT=$(vm_read_output "$1" | sed -n "s/^$SAN_REQUEST: //p")
	return "$(vm_read_output "$1" | sed -n "s/^did $SAN_REQUEST //p")"
}

# on_target COMMAND: send a command to tests/vm/guest/santarget.sh without waiting for it.
on_target() {
	echo "$1" >"$LAB_VM/ctarget.in"
}

# set_storage_link NODE on|off: connect or disconnect both storage paths of the node.
set_storage_link() {
	vm_monitor target "set_link nic$1 $2"
	vm_monitor target "set_link nic$(($1 + 2)) $2"
}

# set_cluster_link NODE on|off: connect or disconnect the network that carries the heartbeats.
set_cluster_link() {
	vm_monitor "$1" "set_link nic $2"
}

# ---- results ----

# fail NAME [REASON]: record a failure, and print the last output of both nodes.
fail() {
	local n
	echo "not ok $1${2:+: $2}"
	for n in 1 2; do
		echo "    node $n:"
		vm_read_output $n 2>/dev/null | grep -v '^write' | tail -n 8 | sed 's/^/    /'
		vm_read_output $n 2>/dev/null | grep '^write' | tail -n 3 | sed 's/^/    /'
	done
	failed=1
}

# check NAME SECONDS COMMAND...: wait until COMMAND succeeds, and print the result. Return 1 on timeout.
check() {
	local name=$1 begin=$SECONDS
	shift
	if wait_until "$@"; then
		echo "ok $name ($((SECONDS - begin)) s)"
	else
		fail "$name"
		return 1
	fi
}
