#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 200
#
# Tests ssh settings for interactive logins, and that no fallback hides the cause of a failed login.
LAB_NAME='logins'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

hosts_begin a b
init_command a b
expect_exit 0 on a ringfence "${INIT[@]}"
expect_exit 0 on b ringfence join a --ssh "$SSH"

# The new key travels through standard input, which a terminal would echo.
for setting in 'RequestTTY force' 'RemoteCommand tmux attach'; do
	printf 'Host *\n%s\n' "$setting" >"$(host_root a)${ROOT_KEY%/*}/config"
	expect_exit 0 on a ringfence rotate-key </dev/null
	expect "the keys differ after '$setting'" cmp "$(host_root a)/etc/ringfence/key" "$(host_root b)/etc/ringfence/key"
	expect "the overridden attempt was reported: $(cat "$LAB/out")" [ "$(grep -c 'failed:' "$LAB/out")" = 0 ]
done
rm "$(host_root a)${ROOT_KEY%/*}/config"
expect_exit 0 on a ringfence rotate-key --ssh "$SSH -tt" </dev/null

# Plain ssh is tried after the stored command, and finds no server on port 22.
# shellcheck disable=SC2016 # The script expands its arguments.
on a sh -c 'cat >/usr/bin/wrapper; chmod 755 /usr/bin/wrapper; echo wrapper >/etc/ringfence/ssh-command' <<<'#!/bin/sh
shift $(($# - 2)) && exec '"$SSH"' -tt "$@"'
on a ringfence rotate-key >"$LAB/out" 2>&1 </dev/null && lab_fail "the command has used a terminal"
expect_output 'Remove -t from --ssh, and RequestTTY'
expect "the advice is about the fallback: $(cat "$LAB/out")" [ "$(grep -c 'could not connect' "$LAB/out")" = 0 ]

on a sh -c "echo '$SSH -o IdentitiesOnly=yes -i /nonexistent -o PubkeyAuthentication=no' >/etc/ringfence/ssh-command"
on a ringfence rotate-key >"$LAB/out" 2>&1 </dev/null && lab_fail "the login has worked without a key"
expect_output 'Permission denied'
expect_output '.ssh b. failed: .*Connection refused'

# The attempt without sudo comes last, and must not hide the message of sudo.
on a sh -c "echo '$SSH' >/etc/ringfence/ssh-command"
say 'admin ALL=(ALL) ALL' >"$(host_root b)/etc/sudoers.d/admin"
on a ringfence rotate-key >"$LAB/out" 2>&1 </dev/null && lab_fail "the command has worked without sudo"
expect_output 'sudo: a password is required'
say "logins: each failed login shows its cause"
