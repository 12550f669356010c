# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs a cluster that the latest release has formatted, in which each host has either
# release. Source it after lab.sh, and call build_old before lab_begin.
# shellcheck source=tests/e2e/upgrade/old.sh
. "$LAB_ROOT/tests/e2e/upgrade/old.sh"

old_bin=$old/build/bin
old_plugin=$old/build/lib/nbdkit-ringfence-plugin.so

lab_run_format() {
	"$old_bin/ringfence" --json format "$@" >"$LAB/format.json" 2>"$LAB/format.log"
}

# A host has the command of the same release as its daemon, which lies next to it.
tool() {
	local daemon=${LAB_PROGRAM[$1]-$LAB_BIN/ringfenced}
	"${daemon%/*}/ringfence" --socket "$(lab_socket "$1")" "${@:2}"
}

# as_old COMMAND...: run a function of the lab with the programs of the release.
as_old() {
	LAB_BIN=$old_bin "$@"
}
