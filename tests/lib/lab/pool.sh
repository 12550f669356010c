# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part replaces the lab's volume with the pool LAB_POOL, in lab_format and in lab_conf.

LAB_POOL=pool0
LAB_SECTION=pool
LAB_VOLUME=$LAB_POOL
LAB_CGROUP_OPTIONS=$(lab_cgroup_options)

# lab_begin_pool HOSTS [FORMAT-OPTION...]: call lab_begin for a pool with fence = expiry and no data
# device. The option --nodes adds spare node IDs.
lab_begin_pool() {
	lab_begin "$@"
	LAB_FENCE=expiry
	LAB_DATA=
}

# lab_is_in_pool NODE: succeed if the host lease of the node is active.
lab_is_in_pool() {
	tool "$1" wait "$LAB_POOL" --leader --timeout 0 >/dev/null 2>&1
}

# lab_start_pool NODE...: start the daemons, and wait until each one can take locks.
lab_start_pool() {
	local i
	lab_nodes "$@"
	for i in "$@"; do
		must 30 "node $i joins the pool" lab_is_in_pool "$i"
	done
}

# lab_pool_host_is OBSERVER NODE STATE: succeed if OBSERVER shows NODE in that state.
lab_pool_host_is() {
	lab_status_is "$1" ".nodes[$2 - 1].pool_state == \"$3\""
}
