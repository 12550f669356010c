# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part creates loop devices and quorum areas, and injects disk faults.

declare -gA LAB_PATH_DEV=() # Maps each node to the device that lab_path has created.
declare -gA LAB_PATH_PID=() # Maps each node to the NBD server behind that device.
# lab_format uses these timing options, or LAB_PROFILE if there are none.
LAB_TIMING=()

# rf ARGUMENT...: run the command-line tool of this build.
rf() {
	"$LAB_BIN/ringfence" "$@"
}

# ---- devices ----

# Create a directory for backing files and print its name. Prefer memory if 256 MiB are free there.
lab_disk_dir() {
	local free
	free=$(df -k --output=avail /dev/shm 2>/dev/null | tail -n 1)
	if [ "${free:-0}" -gt 262144 ]; then
		mktemp -d "/dev/shm/ringfence-$LAB_NAME.XXXXXX"
	else
		mktemp -d "$LAB/disks.XXXXXX"
	fi
}

# lab_attach_loop FILE [LOSETUP-OPTION...]: attach a loop device until exit, and set LAB_LOOP to it.
lab_attach_loop() {
	LAB_LOOP=$(losetup -f --show "${@:2}" "$1") || lab_skip "no loop device is free"
	LAB_LOOPS+=("$LAB_LOOP")
}

# lab_detach_loop DEVICE: detach a loop device now. Another test may then allocate the same device, so
# it must not be detached again at exit.
lab_detach_loop() {
	local i
	for i in "${!LAB_LOOPS[@]}"; do
		[ "${LAB_LOOPS[i]}" != "$1" ] || unset "LAB_LOOPS[i]"
	done
	losetup -d "$1"
}

# lab_exclude_udev DEVICE: wait for a running probe of udev, and prevent further ones until exit. udevd
# reads a device, and rereads its partition table, after each close by a writer. It skips a disk that is
# locked with flock(2), and the partitions of that disk (https://systemd.io/BLOCK_DEVICE_LOCKING). The
# device stays open, so use this only if the test counts I/O, adds partitions or controls the page cache.
lab_exclude_udev() {
	local fd
	exec {fd}<"$1"
	flock --exclusive "$fd" || lab_fail "cannot lock $1"
}

# lab_disk NAME MIB [LOSETUP-OPTION...]: create a disk that is backed by $LAB_DISKS/NAME, and set
# LAB_DEV to it.
lab_disk() {
	truncate -s "${2}M" "$LAB_DISKS/$1"
	lab_attach_loop "$LAB_DISKS/$1" "${@:3}"
	LAB_DEV=$LAB_LOOP
}

# lab_write_block DEVICE NUMBER LINE: write a block of 4 KiB with direct I/O, and fail if the device does.
# The dd(1) of uutils 0.12 cannot do this, because it repeats a failed write through the page cache.
lab_write_block() {
	python3 -ISc 'import mmap, os, sys
block = mmap.mmap(-1, 4096)
block.write(sys.argv[3].encode() + b"\n")
try:
    os.pwrite(os.open(sys.argv[1], os.O_WRONLY | os.O_DIRECT), block, 4096 * int(sys.argv[2]))
except OSError as error:
    sys.exit(f"{sys.argv[1]}: {error.strerror}")' "$@"
}

# ---- quorum areas ----

# lab_run_format ARGUMENT...: run `ringfence format` on a host that has the disks.
lab_run_format() {
	"$LAB_BIN/ringfence" --json format "$@" >"$LAB/format.json" 2>"$LAB/format.log"
}

# lab_format DEVICE [OPTION|DEVICE]...: format an area for LAB_N nodes and LAB_VOLUME. Set LAB_OFFSET
# to the offset of the data in bytes.
lab_format() {
	local timing=("${LAB_TIMING[@]}")
	[ ${#timing[@]} -gt 0 ] || timing=(--profile "${LAB_PROFILE:-fast}")
	lab_run_format --cluster lab --nodes "$LAB_N" --yes "${timing[@]}" "--$LAB_SECTION" "$LAB_VOLUME" "${@:2}" "$1" ||
		lab_fail "format $1: $(cat "$LAB/format.log")"
	LAB_OFFSET=$(sed -n 's/.*"data_offset_bytes": \([0-9]*\).*/\1/p' "$LAB/format.json")
}

# make_area DEVICE... [OPTION...]: format an area for three nodes and one volume. Return the exit
# status of the tool, so that a test can expect a refusal.
make_area() {
	rf format --yes --cluster lab --nodes 3 --volume vol0 --profile fast "$@"
}

# Format three new quorum disks for a single node and append them to the array `disks`. Remove the
# configuration of node 1, so that the next lab_node writes a new one.
make_three_quorum_disks() {
	local q
	for q in 1 2 3; do
		lab_disk "quorum$q" 4
		disks+=("$LAB_DEV")
	done
	expect_exit 0 rf format --yes --cluster lab --nodes 1 --quorum survivors --volume "$LAB_VOLUME" \
		--profile fast --reserve whole "${disks[@]}"
	rm "$LAB/node1.conf"
}

# ---- contents ----

# checksum_file FILE: print the checksum and the size.
checksum_file() {
	cksum <"$1"
}

# write_bytes DEVICE OFFSET TEXT: overwrite a few bytes and flush them.
write_bytes() {
	printf '%s' "$3" | dd of="$1" bs=1 seek="$2" conv=notrunc,fsync status=none
}

# copy_record FROM-DEVICE INDEX TO-DEVICE INDEX: copy one record of 4096 bytes.
copy_record() {
	dd if="$1" of="$3" bs=4096 skip="$2" seek="$4" count=1 conv=notrunc,fsync status=none
}

# ---- path faults ----

# lab_path NODE [NAME]: give the node its own path to the disk NAME (default: shared), so that a fault
# affects only this node. The path is a loop device on top of nbdfuse and nbdkit.
lab_path() {
	local i=$1 file=${2:-shared} dir=$LAB_DISKS/path$1
	mkdir -p "$dir"
	lab_serve_nbd "$dir/sock" "$LAB/path$i.log" --filter=error file "$LAB_DISKS/$file" error=EIO \
		error-pwrite-rate=100% "error-pwrite-file=$dir/no-write" \
		error-pread-rate=100% "error-pread-file=$dir/no-read"
	LAB_PATH_PID[$i]=$LAB_NBD_PID
	lab_mount_nbd "$dir/disk" --unix "$dir/sock"
	lab_attach_loop "$dir/disk" --direct-io=on
	LAB_PATH_DEV[$i]=$LAB_LOOP
}

# lab_path_stall NODE: make all I/O on the path hang.
lab_path_stall() {
	lab_suspend_process "${LAB_PATH_PID[$1]}"
}

# lab_path_resume NODE: complete the stalled I/O.
lab_path_resume() {
	kill -CONT "${LAB_PATH_PID[$1]}"
}

# lab_path_stall_for NODE MS: make all I/O on the path hang for that long. One process at a high priority
# times the stall, because the shell of a busy machine would lengthen it.
lab_path_stall_for() {
	"${LAB_STORAGE_PRIORITY[@]}" "$LAB_BIN/rf-hold" "$2" "${LAB_PATH_PID[$1]}" >/dev/null ||
		lab_fail "cannot stall the path of node $1"
}

# lab_path_resume_late NODE: resume after a stall that was longer than the lease and the grace period. A
# gate assumes that such I/O has failed (assumption A4), so the part vm fails it. Here the NBD server
# rejects it.
lab_path_resume_late() {
	lab_path_resume "$1"
}

# lab_path_fail NODE read|write: make reads or writes fail with EIO.
lab_path_fail() {
	touch "$LAB_DISKS/path$1/no-$2"
}

# lab_path_repair NODE: undo lab_path_fail.
lab_path_repair() {
	rm -f "$LAB_DISKS/path$1/no-read" "$LAB_DISKS/path$1/no-write"
}

# lab_unmount DIRECTORY: unmount a filesystem in every mount namespace. `ip netns exec` copies all
# mounts, so a daemon of a concurrent test can keep the device busy after umount. Removing the
# mount point detaches those copies (mount_namespaces(7)).
lab_unmount() {
	umount "$1" && rmdir "$1"
}
