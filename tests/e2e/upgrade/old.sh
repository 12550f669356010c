# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture provides the latest release. Source it after lab.sh, as `. old.sh [ANOTHER-COMMIT]`.

commit=${1:-0bb833ae}
old=$LAB_BUILD/release-$commit

# build_old [GOAL...]: build the release in the directory $old, which later runs use again.
build_old() {
	local lock
	mkdir -p "$old"
	exec {lock}>"$old/lock"
	flock "$lock"
	if [ ! -e "$old/unpacked" ]; then
		git -C "$LAB_ROOT" cat-file -e "$commit^{commit}" || lab_skip "this clone has no $commit"
		git -C "$LAB_ROOT" archive "$commit" | tar -x -C "$old" || lab_fail "$commit cannot be unpacked"
		touch "$old/unpacked"
	fi
	# Build the default variant, regardless of the variant of the current build.
	env -i "PATH=$PATH" "HOME=$HOME" RF_BOOTSTRAPPED=1 make -C "$old" -j"$(nproc)" all "$@" >"$old/make.log" 2>&1 ||
		lab_fail "$commit cannot be built: $(tail -n 5 "$old/make.log")"
	exec {lock}>&-
}
