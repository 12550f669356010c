#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# Tests the situations that random.sh cannot create: other ways to log in, a session that the move
# itself ends, a pulled cable, and hosts whose services differ.
LAB_NAME='accidents'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

# await_first_line HOST PATTERN
await_first_line() {
	wait_until 30 first_line_is "$@" || lab_fail "$1 does not report '$2': $(first_line "$1")"
}

hosts_begin a b c
init_command a b
expect_exit 0 on a ringfence "${INIT[@]}"

# On b, only the agent of the administrator has a key, and sudo removes its socket from the
# environment.
mv "$(host_root b)$ROOT_KEY" "$(host_root b)/srv/admin/key"
on b chown admin /srv/admin/key
expect_exit 0 on b setpriv --reuid admin --regid admin --init-groups --reset-env \
	ssh-agent sh -c "ssh-add /srv/admin/key && sudo ringfence join a --ssh '$SSH'"
expect_exit 0 on a ringfence "${SERVICE[@]}"
expect_exit 0 on a ringfence move data --to a

# An IPv6 address in brackets names the member. The service is copied.
for host in a c; do
	on $host ip address add "fd99::${NUMBER[$host]}/64" dev eth0 nodad
done
expect_exit 0 on c ringfence join '[fd99::1]' --ssh "$SSH"
expect "c has not received the service" test -e "$(host_root c)/etc/ringfence/services/data.conf"
expect_exit 3 on c ringfence status --check --no-such-option

# The move removes the address through which its caller has logged in.
on c timeout 60 ssh -tt -p 2222 admin@10.99.0.20 sudo ringfence move data --to b >"$LAB/session" 2>&1 </dev/null &
must 40 "the service runs on b" runs_app b
on c pkill -x ssh
wait $!
await_first_line c '^data runs on b\. '

# sudo needs a password. The message names the remedy, and on a terminal the command asks once.
say 'admin ALL=(ALL) ALL' >"$(host_root b)/etc/sudoers.d/admin"
on b usermod -p "$(openssl passwd -6 secret)" admin
expect_exit 77 on a ringfence "${SERVICE[@]}"
expect_output 'sudo refused it.*run this command on a terminal'
expect "the refused command has stopped the service" runs_app b
{
	wait_until 20 grep -q 'Password for sudo on b' "$LAB/terminal" && say secret
	wait_until 60 grep -q '^status=' "$LAB/terminal"
} | on a script -qfc "ringfence ${SERVICE[*]}; echo status=\$?" /dev/null >"$LAB/terminal"
[ "$(grep -c '^status=0\|Password\|secret' "$LAB/terminal")" = 2 ] && grep -q '^status=0' "$LAB/terminal" ||
	lab_fail "$(cat "$LAB/terminal")"

# A move needs no login. With fence = expiry, the devices must stay writable until the service has stopped.
expect_exit 0 on b sh -ec 'mkdir -p /run/systemd/system/app.service.d
	printf "%s\n" [Service] "ExecStop=sleep 1" "ExecStop=test ! -e /run/ringfence-devices/vol0/cut" \
		"ExecStop=+touch /srv/data/saved" >/run/systemd/system/app.service.d/save.conf; systemctl daemon-reload'
expect_exit 0 on a ringfence move data --to a
expect "the service could not save its state" on a test -e /srv/data/saved
expect_exit 0 on b sh -ec 'rm /run/systemd/system/app.service.d/save.conf; systemctl daemon-reload'
say 'admin ALL=(ALL) NOPASSWD: ALL' >"$(host_root b)/etc/sudoers.d/admin"

# This sudo reads the password through a buffer, like sudo-rs 0.2.6. The new key must still arrive.
# shellcheck disable=SC2016 # The script expands its arguments.
say '#!/bin/sh
[ "$2" = -S ] && dd bs=8192 count=1 of=/dev/null status=none && shift 4 && exec /usr/bin/sudo -n "$@"' >"$LAB/sudo"
on b sh -c 'mkdir -p /usr/local/bin && cat >/usr/local/bin/sudo && chmod 755 /usr/local/bin/sudo' <"$LAB/sudo"
{
	wait_until 20 grep -qs 'Password for sudo on b' "$LAB/rotation" && say secret
	wait_until 90 grep -q '^status=' "$LAB/rotation"
} | on a script -qfc 'ringfence rotate-key; echo status=$?' /dev/null >"$LAB/rotation"
[ "$(grep -c '^status=0\|Password for' "$LAB/rotation")" = 2 ] || lab_fail "$(cat "$LAB/rotation")"
on b rm /usr/local/bin/sudo

# A command without a terminal says what it waits for.
lab_filter 2 'chain in { type filter hook input priority 0; tcp dport 2222 drop; }'
expect_exit 124 on a timeout 8 ringfence "${SERVICE[@]}"
expect_output 'Waiting for ssh to log in on b'
lab_filter 2 ''

# The supervisor closes the map at the lease deadline if both the daemon and its fencer hang.
expect_exit 0 on a systemctl kill --signal STOP ringfenced
must 15 "the map is closed" on a sh -c '[ "$(blockdev --getsz /dev/data-map)" = 0 ]'
expect_exit 0 on a systemctl kill --signal CONT ringfenced
must 40 "a stops the service" on a sh -c '! systemctl -q is-active app'
await_first_line a 'when . takes over'
await_first_line a '^data runs on'
expect_exit 0 on a ringfence move data --to a

# b would win the next election. It loses that rank with a different service, and without one.
await_first_line a 'when b takes over'
expect_exit 0 on b ringfence "${SERVICE[@]}" --local --mount-options noatime
await_first_line a 'when c takes over'
expect_exit 0 on c ringfence pause
await_first_line a 'NOT protected: b has a different definition of data'
expect_exit 0 on b ringfence setup service data --local --remove
await_first_line a 'NOT protected: b lacks a service'
expect_exit 0 on c ringfence resume
expect_exit 75 on a ringfence handover vol0 --to b
expect_exit 78 on a ringfence move data --to b
expect_output 'lacks a service.*Nothing was stopped'
host_off a
must 40 "the service runs on c" runs_app c
for host in b c; do
	await_first_line $host '^(data|vol0) runs on c\. .*The last failover happened because a stopped responding\.$'
done

# The advice of the status makes b ready again.
host_on a
await_first_line c 'runs on c'
cp "$LAB/id" "$(host_root b)$ROOT_KEY"
expect_exit 0 on b ringfence join c
expect_exit 0 on c ringfence move data --to b

# The first line names the cable of a standby, and the reason for the failover of the leader.
expect_exit 0 on a systemctl stop ringfenced
expect_exit 0 on b ringfence retire a --yes
ip -n "$LAB_TAG-b" link set p3 down
await_first_line c 'eth0 of c has no link'
ip -n "$LAB_TAG-b" link set p3 up
await_first_line b 'when c takes over'
# The stop outlasts the suspect timeout, so c campaigns before b has released the volume.
expect_exit 0 on b sh -ec 'mkdir -p /run/systemd/system/app.service.d
	printf "[Service]\nExecStopPost=sleep 1\n" >/run/systemd/system/app.service.d/slow.conf; systemctl daemon-reload'
ip -n "$LAB_TAG-b" link set p2 down
must 60 "the service runs on c" runs_app c
await_first_line c '^data runs on c\. .*because b lost (its|the) network'
say "ssh with an agent, sudo with a password, a lost session, different services and cables work"
