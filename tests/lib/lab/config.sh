# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part creates the cluster key and the configuration of a node.

LAB_SECTION=volume  # The type of the section LAB_VOLUME, which is "volume" or "pool".
LAB_VOLUME_SETTING= # This line is added to the volume section if the type of host needs it.
LAB_DEVICE=()       # Maps each node to its own data devices, which replace LAB_DATA.

# lab_make_key FILE: generate a cluster key in FILE.
lab_make_key() {
	"$LAB_BIN/ringfence" keygen "$1" >/dev/null 2>&1 || lab_fail "cannot generate the key $1"
}

# lab_conf_more NODE: print lines to append to the configuration. A test may redefine this function.
lab_conf_more() {
	:
}

# lab_conf NODE [NODE-ID]: print the configuration of a node. It depends on these variables:
#
#   LAB_AREA      the quorum disks, separated by commas
#   LAB_DATA      the data device; empty for a volume without one
#   LAB_FENCE     the fence (default: target)
#   LAB_NETWORK   a line that replaces the multicast groups
lab_conf() {
	local i=$1 dev=${LAB_DEVICE[$1]:-${LAB_PATH_DEV[$1]:-$LAB_DATA}} next_device=$'\ndevice = '
	cat <<-END
		[cluster]
		name = lab
		node-id = ${2:-$i}

		[network]
		interface = eth0
		${LAB_NETWORK:-multicast = 239.255.74.11, ff05::7411}

		[auth]
		key-file = $LAB/key

		[$LAB_SECTION $LAB_VOLUME]
		${dev:+device = ${dev//,/$next_device}}
		area = ${LAB_PATH_DEV[$1]:-$LAB_AREA}
		fence = ${LAB_FENCE:-target}
	END
	[ "${LAB_FENCE:-target}" != target ] || say "nbd-uri = $(lab_print_target_uri)"
	[ -z "$LAB_VOLUME_SETTING" ] || say "$LAB_VOLUME_SETTING"
	lab_conf_more "$i"
}
