# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Users and groups for one script, which nobody else on the machine sees:
#
#   users_begin "$@"          # before anything else: starts the script again, alone
#   as NAME COMMAND...        # with the groups that NAME has
#
# anybody has no group, member is in ringfence, operator in disk, and keeper, a member, has a
# copy of the key. Whatever they have to reach lies in $USERS_DIR: the tree itself may lie where
# only root comes.

USERS_DIR=/mnt

# Mounts are made where nobody else sees them, so these are the script's own.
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
