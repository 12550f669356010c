#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the notifications to the service manager: the reason and duration of a wait at startup,
# readiness, the status text, the watchdog and shutdown. Also checks the hook that controls the
# leader's systemd target, and the udev rule.
# See tests/CASES 28.
. "$(dirname "$0")/../lib/lab.sh"

. "$(dirname "$0")/../lib/notify.sh"

# First line after LINE with that pattern.
where() {
	tail -n "+$(($1 + 1))" "$LAB/heard" | grep -nE -- "$2" | head -n 1 | cut -d : -f 1
}

lab_conf_more() {
	printf '[restart]\nafter-crash = no\n'
}

lab_begin 1
notify_listen 400000
lab_target
lab_nodes 1
must 8 "READY" heard '^READY=1$'
must 8 "the leadership in words" heard '^STATUS=leader of vol0, epoch 1, margin [0-9]+ ms$'
must 5 "the watchdog" heard '^WATCHDOG=1$'
expect "only known assignments" [ -z "$(grep -vE \
	'^(READY=1|STOPPING=1|WATCHDOG=1|STATUS=[^|]*|EXTEND_TIMEOUT_USEC=[0-9]+)$' "$LAB/heard")" ]

# It dies; the next incarnation says what it waits for, is given time, and is not ready before.
lab_kill_with_holder 1
from=$(heard_lines)
lab_node 1
must 8 "a start that waits says for what" heard_since "$from" \
	'^STATUS=joining: Waiting for another [0-9]+ s\. [A-Z].*\.$'
must 8 "and asks for time" heard_since "$from" '^EXTEND_TIMEOUT_USEC=1[5-9][0-9]{6}$'
must 12 "READY of the next incarnation" heard_since "$from" '^READY=1$'
[ "$(where "$from" '^STATUS=joining')" -lt "$(where "$from" '^READY=1')" ] ||
	lab_fail "ready before it waited"
must 8 "it leads again" heard_since "$from" '^STATUS=leader of vol0, epoch 2, '

from=$(heard_lines)
lab_stop_node 1
must 3 "STOPPING" heard_since "$from" '^STOPPING=1$'
must 3 "time to leave" heard_since "$from" '^EXTEND_TIMEOUT_USEC=[0-9]+$'
expect "leaving in words" heard_since "$from" '^STATUS=shutting down'

# systemd's timer continues when the daemon executes itself, so the first keep-alive is due at once.
from=$(heard_lines)
WATCHDOG_USEC=3600000000 lab_nodes 1
must 8 "the first keep-alive" heard_since "$from" '^WATCHDOG=1$'
unset NOTIFY_SOCKET WATCHDOG_USEC

# The hook, with a systemctl that notes what it is told.
mkdir "$LAB_DISKS/bin"
cat >"$LAB_DISKS/bin/systemctl" <<-END
	#!/bin/sh
	echo "\$*" >>"$LAB/told"
END
chmod 755 "$LAB_DISKS"/bin/*
hook() {
	unshare --mount sh -c 'mount --make-rprivate / && mount -t tmpfs run /run && mkdir -p /run/systemd/system &&
		PATH=$1:$PATH exec "$2" "$3" vol0 leader 7' hook "$LAB_DISKS/bin" "$LAB_ROOT/tools/integration/systemd/50-systemd" "$1"
}
for event in reconcile promote leader-change lost demote; do
	hook $event || lab_fail "hook $event: exit $?"
done
[ "$(tr '\n' ';' <"$LAB/told")" = "--no-block start ringfence-leader@vol0.target;stop \
ringfence-leader@vol0.target;stop ringfence-leader@vol0.target;" ] ||
	lab_fail "the hook told: $(cat "$LAB/told")"

# The rule, as udev reads it.
if command -v udevadm >/dev/null; then
	sed "s,@BINDIR@,$LAB_BIN," "$LAB_ROOT/tools/integration/udev/61-ringfence.rules" >"$LAB/61-ringfence.rules"
	rule() {
		unshare --mount sh -c 'mount --make-rprivate / && mount -t tmpfs run /run && mkdir -p /run/udev/rules.d &&
			cp "$1" /run/udev/rules.d/ && udevadm test --action=add "/sys/block/$(basename "$2")"' \
			rule "$LAB/61-ringfence.rules" "$1"
	}
	rule "$LAB_AREA" >"$LAB/rule" 2>&1
	# That of systemd 257 only names the program. tests/system/deb/udev.sh has a real udevd run it.
	if ! grep -q "test mode, skipping execution of '$LAB_BIN/ringfence " "$LAB/rule"; then
		grep -q '^ *ID_FS_TYPE=ringfence_member' "$LAB/rule" || lab_fail "rule: $(tail -n 20 "$LAB/rule")"
		grep -q '^ *UDISKS_IGNORE=1' "$LAB/rule" || lab_fail "rule: $(tail -n 20 "$LAB/rule")"
	fi
	! grep -q '61-ringfence.rules.*\(nvalid\|rror\|nknown\)' "$LAB/rule" || lab_fail "$(cat "$LAB/rule")"
	lab_disk empty 8
	rule "$LAB_DEV" >"$LAB/rule" 2>&1
	! grep -q 'ringfence_member' "$LAB/rule" || lab_fail "an empty disk is a member"
else
	say "rule not tried: no udevadm (package udev)"
fi
say "service: ready, words, watchdog, time; hook; rule"
