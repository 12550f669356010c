# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Words about units of a machine (tests/lib/lab/container.sh) that has the packages installed,
# and the daemon of a node of the lab in it: the machine's number is the node's.

unit_is() {
	[ "$(in_machine systemctl is-active "$1")" = "$2" ]
}

# property UNIT NAME: its value.
property() {
	in_machine systemctl show -P "$2" "$1"
}

leads_here() {
	in_machine ringfence -q is-leader "$LAB_VOLUME"
}

# units_packages: NEXT is the later version. They are where the machines see them.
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

# units_install [next]: with dpkg, as any package.
units_install() {
	in_machine sh -c "cd '/mnt/lab/${1:-debs}' && dpkg -i ringfence_*.deb ringfence-agents_*.deb"
}

# units_bound: what ringfenced(8) says that a unit of the leader's has, for LAB_VOLUME.
units_bound() {
	"$LAB_ROOT/tests/system/manual/example" man/ringfenced.8.md bound | sed "s/vol0/$LAB_VOLUME/"
}
