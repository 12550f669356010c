# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part starts NBD servers and clients.

# If this is an address of the switch, lab_target listens there instead of on a Unix socket.
LAB_TARGET_ADDRESS=
# The servers stand for storage hardware, which does not compete with the hosts for a processor. At the
# normal priority, a busy machine would turn them into a disk that stalls.
LAB_STORAGE_PRIORITY=(nice -n -15)

# lab_serve_nbd ENDPOINT LOG NBDKIT-ARGUMENT...: start nbdkit, wait until it listens, and set
# LAB_NBD_PID. ENDPOINT is the absolute path of a Unix socket, or an IP address of the switch.
lab_serve_nbd() {
	local server ready
	if [[ $1 = /* ]]; then
		server=(nbdkit -f -U "$1") ready=(-S "$1")
	else
		server=(ip netns exec "$LAB_TAG-b" nbdkit -f -P "$2.pid" --ipaddr "$1") ready=(-s "$2.pid")
	fi
	rm -f "${ready[1]}"
	"${LAB_STORAGE_PRIORITY[@]}" "${server[@]}" "${@:3}" >>"$2" 2>&1 &
	LAB_NBD_PID=$!
	LAB_PIDS+=($!)
	must 30 "nbdkit listens on $1" test "${ready[@]}"
}

# lab_mount_nbd [-r] FILE SERVER...: make an export available as FILE, read-only with -r. SERVER is a
# URI or `--unix SOCKET`.
lab_mount_nbd() {
	local file=$1
	[ "$1" != -r ] || file=$2
	command -v nbdfuse >/dev/null && [ -w /dev/fuse ] || lab_skip "needs nbdfuse and /dev/fuse"
	touch "$file"
	# nbdfuse 1.14 counts a command only after it has sent it, and aborts if another thread sees the reply
	# first (wait_for_completion() in fuse/operations.c). Real-time threads on one CPU do not preempt each other.
	local cpu policy=(chrt --fifo 1)
	cpu=$(awk '{ print $39 }' /proc/self/stat)
	"${policy[@]}" true 2>/dev/null || policy=("${LAB_STORAGE_PRIORITY[@]}")
	"${policy[@]}" taskset --cpu-list "$cpu" nbdfuse "$@" >>"$LAB/fuse.log" 2>&1 &
	LAB_PIDS+=($!)
	LAB_MOUNTS+=("$file")
	must 30 "nbdfuse provides $file" test -s "$file"
}

# Start the NBD server that fences the volume. Set LAB_TARGET to its process ID and LAB_SOCK to its
# socket. LAB_TARGET_VERBOSE, LAB_TARGET_FILTERS, LAB_PLUGIN and LAB_TARGET_PARAMS change its arguments.
lab_target() {
	LAB_SOCK=$LAB/nbd.sock
	mkdir -p "$LAB/target"
	lab_serve_nbd "${LAB_TARGET_ADDRESS:-$LAB_SOCK}" "$LAB/target.log" ${LAB_TARGET_VERBOSE:+-v} \
		${LAB_TARGET_FILTERS:-} "${LAB_PLUGIN:-$LAB_BUILD/lib/nbdkit-ringfence-plugin.so}" \
		"area=$LAB_AREA" "key-file=$LAB/key" "volume=$LAB_VOLUME:$LAB_DATA" \
		"state-dir=$LAB/target" ${LAB_TARGET_PARAMS:-}
	LAB_TARGET=$LAB_NBD_PID
}

lab_print_target_uri() {
	if [ -n "$LAB_TARGET_ADDRESS" ]; then
		say "nbd://$LAB_TARGET_ADDRESS/"
	else
		say "nbd+unix:///?socket=$LAB/nbd.sock"
	fi
}
