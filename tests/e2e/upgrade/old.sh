# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Source this file after lab.sh, as `. old.sh COMMIT`. build_old then builds that release in the
# directory $old, unless it is already built.

commit=$1
old=$LAB_BUILD/release-$commit

build_old() {
	[ -x "$old/build/bin/ringfenced" ] && return
	mkdir -p "$old"
	git -C "$LAB_ROOT" archive "$commit" | tar -x -C "$old" || lab_skip "this clone has no $commit"
	say "building $commit"
	# Build the default variant, regardless of the variant of the current build.
	env -u RF_BUILD -u MAKEFLAGS make -C "$old" -j2 all >"$old/make.log" 2>&1 ||
		lab_fail "$commit cannot be built: $(tail -n 5 "$old/make.log")"
}
