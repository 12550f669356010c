# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture creates users and groups that are visible only to the calling script:
#
#   users_begin "$@"          # call first; restarts the script in a new mount namespace
#   as NAME COMMAND...        # runs COMMAND as NAME, with the groups of that user
#
# The user `anybody` has no supplementary group, `member` is in the group ringfence, and
# `operator` is in the group disk. `keeper` is in the group ringfence and has a copy of the key.
# The files that these users need are in $USERS_DIR, because the source tree may be accessible
# only to root.

USERS_DIR=/mnt

# Create the users. The mounts are in a private namespace, so they affect only this script.
users_begin() {
	if [ -z "${USERS_ALONE:-}" ]; then
		[ "$(id -u)" -eq 0 ] || lab_skip "needs root (users, namespaces)"
		USERS_ALONE=1 exec unshare --mount "$0" "$@"
	fi
	mount -t tmpfs -o mode=755 users $USERS_DIR || lab_skip "cannot mount here"
	{
		grep -vE '^(anybody|member|operator|keeper):' /etc/passwd
		printf '%s:x:%u:%u::/:/bin/sh\n' anybody 64001 64001 member 64002 64002 operator 64003 64003 keeper 64004 64004
	} >$USERS_DIR/passwd
	{
		grep -vE '^(anybody|member|operator|keeper|ringfence|disk):' /etc/group
		printf '%s:x:%u:%s\n' anybody 64001 '' member 64002 '' operator 64003 '' \
			keeper 64004 '' ringfence 64010 member,keeper disk 64011 operator
	} >$USERS_DIR/group
	mount --bind $USERS_DIR/passwd /etc/passwd && mount --bind $USERS_DIR/group /etc/group ||
		lab_skip "cannot make users here"
	cp "$LAB_BIN"/ringfence{,d,-exporter} "$LAB_ROOT/tests/e2e/permissions/wire" $USERS_DIR
}

as() {
	local name=$1
	shift
	setpriv --reuid="$name" --regid="$name" --init-groups --inh-caps=-all --bounding-set=-all -- "$@"
}
