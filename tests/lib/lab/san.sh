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
SAN_GUEST=sanhost      # The nodes run this script from tests/vm/guest.
SAN_NODE_MB=320        # This is the memory of a node, which must hold the initramfs twice.
SECOND=                # If this is not empty, tgtd serves the additional volume vol1.
# If this is not empty, the target persists reservations, at one disk write per command.
MEMORY=rf.memory
VOLUMES=(--volume vol0 --volume vol2)
# These options of tests/vm/initramfs describe the image of all three VMs.
SAN_IMAGE=(--modules "virtio_scsi sd_mod dm-multipath dm-round-robin loop ext4 target_core_file iscsi_target_mod")
vm_set_timing "$SLOW"

export RF_VM_NICE=${RF_VM_NICE:-0}
LAB_TIMEOUT_FACTOR=$SLOW LAB_FAULT_FACTOR=$SLOW LAB_POLL_S=0.05
SAN_REQUEST=0 # This is the sequence number of the last command that was sent to a VM.
failed=0      # A failed check sets this to 1.

# ---- preparation ----

# san_prepare SERIES: create the disks, the quorum area for NODES nodes (default: 2), and the
# initramfs. Clear SECOND if tgtd cannot be started.
san_prepare() {
	local disk
	vm_begin "$1"
	for disk in data=64M quorum=32M second=48M plain=40M var=16M; do
		truncate -s "${disk#*=}" "$LAB_VM/${disk%=*}"
	done
	mkfs.ext4 -q "$LAB_VM/var" || exit 1
	if [ -n "$SECOND" ] && vm_start_tgt "$LAB_VM/plain"; then
		VOLUMES+=(--volume vol1)
	else
		SECOND=
	fi
	lab_make_key "$LAB_VM/key"
	rf format --cluster san --nodes "${NODES:-2}" --quorum survivors "${VOLUMES[@]}" --yes "${TIMING[@]}" \
		--reserve whole "$LAB_VM/quorum" >"$LAB_VM/format.log" 2>&1 || lab_fail "format: $(cat "$LAB_VM/format.log")"
	vm_build_initramfs "${SAN_IMAGE[@]}" --files "$LAB_VM/key"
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
	[ -z "$SECOND" ] || vm_print_disk_args "$1" plain "$VM_TGT_PORT" "$RF_IQN" 1 4
}

# boot_node NODE: start the VM of the node.
boot_node() {
	local args
	args="-device virtio-scsi-pci $(print_node_disks "$1") $(vm_print_nic_args beat 99 "$1") $(print_serial_args "$1")"
	open_command_line "$1"
	vm_boot "$1" "$SAN_GUEST" "$args" --memory "$SAN_NODE_MB" --append "rf.node=$1 ${SECOND:+rf.plain}"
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

# on NODE|target COMMAND: run a shell command in the VM (see serve_commands in tests/vm/guest/lib.sh), and
# store its output in SAN_OUTPUT. Return its exit status, or 99 if the VM does not reply.
on() {
	SAN_REQUEST=$((SAN_REQUEST + 1))
	echo "$SAN_REQUEST $2" >"$LAB_VM/c$1.in"
	wait_until 120 has_replied "$1" || { SAN_OUTPUT="no answer"; return 99; }
	SAN_OUTPUT=$(vm_read_output "$1" | sed -n "s/^$SAN_REQUEST: //p")
	return "$(vm_read_output "$1" | sed -n "s/^did $SAN_REQUEST //p")"
}

# set_storage_link NODE on|off: connect or disconnect both storage paths of the node.
set_storage_link() {
	vm_monitor target "set_link nic$1 $2"
	vm_monitor target "set_link nic$(($1 + 2)) $2"
}

# set_cluster_link NODE on|off: connect or disconnect the network that carries the heartbeats.
set_cluster_link() {
	vm_monitor "$1" "set_link nicbeat $2"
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
