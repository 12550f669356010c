# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The test lab: the library that builds a cluster on one machine. Every shell test sources this
# file. The parts of the library are in tests/lib/lab/, and each part documents its functions.
#
#   . "$(dirname "$0")/lab.sh"
#   lab_begin 3             # three hosts on a bridge, a key, and a formatted loop device
#   lab_target              # the NBD server
#   lab_start_workload      # a daemon and a writer on each node; waits for a leader
#   lab_kill_node "$LAB_LEADER"
#   must 10 "another node writes" lab_wrote_since "$LAB_MARK"
#   lab_check               # no stale write has landed, and no acknowledged write is lost
#
# A test that needs only disks calls disks_begin instead of lab_begin. A test exits with 0 if it
# passes, with 77 if it cannot run on this machine, and with any other status if it fails. The lab
# removes everything that it has created when the script exits.
#
# These parts are always loaded:
#
#   assert      assertions, waiting for a condition, and prerequisites
#   cleanup     the working directory, and the release of all resources at exit
#   network     namespaces, bridges and network faults
#   disks       loop devices, quorum areas and disk faults
#   config      the cluster key and the configuration of a node
#   nbd         NBD servers and clients
#   daemons     starting, stopping and querying ringfenced
#   writers     the write workload and its verification
#
# By default a host is a network namespace. A test selects other parts with `lab_use PART...`:
#
#   container   hosts that are containers with their own systemd
#   vm          hosts that are virtual machines with a gate; LAB_WHERE=vm selects this part
#   san         two virtual machines and a storage array, for fence = reservation
#   qemu        the small VM lab, which boots and stops virtual machines; vm and san are built on it
#   array       a model of a SCSI array, for fence = reservation on hosts in namespaces
#   restart     daemon restarts without a service manager
#   ending      a filesystem with unsynced data, for tests of the end of a leadership
#   seed        quorum areas with a fixed history
#   pool        a pool instead of a volume
#
# A fixture, such as database.sh, is sourced after this file. It adds the software of one suite to
# hosts that the lab has built.
#
# Variables that the lab sets:
#
#   LAB                   the working directory, which holds configuration files and logs
#   LAB_DISKS             the directory of the backing files, in memory if possible
#   LAB_N                 the number of nodes; node IDs are 1 to LAB_N
#   LAB_AREA, LAB_DATA    the quorum disk and the data device of the volume LAB_VOLUME
#   LAB_ROOT, LAB_BUILD, LAB_BIN    the source tree, the build directory and its programs
#
# Environment:
#
#   LAB_KEEP=1            keep the working directory even if the test passes
#   RF_BUILD              the build directory
#   RF_LIMIT_FACTOR       multiply every timeout by this integer

set -u

LAB_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
LAB_BUILD=${RF_BUILD:-$LAB_ROOT/build}
LAB_NAME=${LAB_NAME:-$(basename "$0" .sh)}
LAB_BIN=$LAB_BUILD/bin
LAB_VOLUME=vol0
LAB_TAG=rf$$ # This prefix starts the name of each network namespace.
LAB_PARTS=() # This array lists the parts that are loaded.

export PATH=$PATH:/usr/sbin:/sbin

# lab_use PART...: load each part unless it is loaded already. A part is sourced inside this
# function, so it must declare associative arrays with `declare -gA`.
lab_use() {
	local part
	for part in "$@"; do
		[[ " ${LAB_PARTS[*]} " != *" $part "* ]] || continue
		LAB_PARTS+=("$part")
		[ -f "$LAB_ROOT/tests/lib/lab/$part.sh" ] || lab_fail "lab_use: the lab has no part '$part'"
		# shellcheck source=/dev/null
		. "$LAB_ROOT/tests/lib/lab/$part.sh"
	done
}

# disks_begin [PROGRAM...]: create the directories of a test that needs no network. Skip the test
# unless the programs are installed.
disks_begin() {
	lab_require_root
	lab_require_programs losetup "$@"
	lab_require_built ringfence
	lab_make_workdir "$LAB_BUILD/e2e"
	LAB_DISKS=$(lab_disk_dir)
	LAB_TEMPDIRS+=("$LAB_DISKS")
	lab_on_exit lab_stop_local_nodes
}

# lab_begin NODES [FORMAT-OPTION...]: build a cluster in which nothing runs yet. LAB_MIB is the size
# of the shared disk, and LAB_LOSETUP holds options for its loop device.
lab_begin() {
	local i
	LAB_N=$1
	shift
	lab_needs
	disks_begin
	lab_add_switch
	for ((i = 1; i <= LAB_N; i++)); do
		lab_add_host "$i"
	done
	lab_make_key "$LAB/key"
	lab_disk shared "${LAB_MIB:-32}" ${LAB_LOSETUP:-}
	LAB_AREA=$LAB_DEV
	LAB_DATA=$LAB_DEV
	lab_format "$LAB_DEV" "$@"
}

lab_use assert cleanup network disks config nbd daemons writers
[ "${LAB_WHERE:-}" != vm ] || lab_use vm
