#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Checks that the programs start on a minimal Debian with only the dependencies of their package. This machine
# has all libraries, so it would hide a missing dependency. The SAN lab reuses the installation.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../../lib/apt.sh"

disks_begin debootstrap
export RF_VM_DIR=${RF_VM_DIR:-$LAB_ROOT/build/vm}
read -r series _ < <("$LAB_ROOT/tests/vm/kernel-series")
expect_exit 0 "$LAB_ROOT/tests/vm/fetch" "$series"
expect_exit 0 "$LAB_ROOT/tests/system/san/image" "$LAB/system.img" "$(apt_codename)" "$RF_VM_DIR/$series" \
	'apt-get install -y --no-install-recommends ./*.deb; ringfence --version; ringfenced --version
	ringfence-exporter --help' "$LAB_BUILD"/deb/ringfence_*.deb
expect_output '^ringfenced [0-9]'
