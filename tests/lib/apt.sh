# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# These functions fetch packages from other Debian suites without changing this system's apt
# configuration.

apt_codename() {
	sed -n 's/^VERSION_CODENAME=//p' /etc/os-release
}

apt_mirror() {
	# shellcheck disable=SC2016 # for apt
	apt-get indextargets --format '$(REPO_URI)' "Codename: $(apt_codename)" "Created-By: Packages" |
		sed -n 1p | grep . && return
	echo "apt has no source for $(apt_codename): add one, or run apt-get update" >&2
	return 77
}

# apt_suite DIRECTORY SUITE [COMPONENT]: set APT to options with which apt uses only that suite.
apt_suite() {
	local mirror
	mirror=$(apt_mirror) || return
	mkdir -p "$1/lists/partial" "$1/cache/archives/partial"
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $2 ${3:-main}" >"$1/sources.list"
	APT=(-o "Dir::Etc::sourcelist=$1/sources.list" -o Dir::Etc::sourceparts=/nonexistent
		-o "Dir::State::lists=$1/lists" -o "Dir::Cache=$1/cache" -o APT::Sandbox::User=root)
	apt-get "${APT[@]}" -qq update
}
