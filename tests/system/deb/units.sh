# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# These functions install the packages in a machine (tests/lib/lab/container.sh) and query its
# units and its daemon. The number of the machine is also its node ID.

unit_is() {
	[ "$(in_machine systemctl is-active "$1")" = "$2" ]
}

# property UNIT NAME: print the value of a unit property.
property() {
	in_machine systemctl show -P "$2" "$1"
}

leads_here() {
	in_machine ringfence -q is-leader "$LAB_VOLUME"
}

# Copy the packages to a directory that the machines can read, and set NEXT to the version of
# the upgrade packages.
units_packages() {
	local x
	for x in "$LAB_BUILD"/deb{,-next}/ringfence_*.deb; do
		[ -f "$x" ] || lab_skip "needs $x; run make check-deb"
	done
	mkdir "$LAB"/{debs,next}
	cp "$LAB_BUILD"/deb/*.deb "$LAB/debs/"
	cp "$LAB_BUILD"/deb-next/*.deb "$LAB/next/"
	NEXT=$(dpkg-deb -f "$LAB"/next/ringfence_*.deb Version)
}

# units_install [DIRECTORY]: install the current packages, or those in $LAB/DIRECTORY, with dpkg.
units_install() {
	in_machine sh -c "cd '/mnt/lab/${1:-debs}' && dpkg -i ringfence_*.deb ringfence-agents_*.deb"
}

# Print the lines from ringfenced(8) that bind a unit to the leader's target, adapted to
# LAB_VOLUME.
units_bound() {
	"$LAB_ROOT/tests/system/manual/example" man/ringfenced.8.md bound | sed "s/vol0/$LAB_VOLUME/"
}
