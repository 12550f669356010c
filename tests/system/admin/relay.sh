#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# Administers hosts that cannot log in to each other with the manual's example of --relay, and checks the key
# `changed` of each command.
LAB_NAME='relay'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

EXAMPLE=$("$LAB_ROOT/tests/system/manual/example" man/ringfence.8.md relay)

# Replaces ssh in the example. The host DOWN is unreachable.
ssh() {
	[ "$1" != "${DOWN-}" ] && on "$1" "${@:3}"
}

# deliver HOST FILE
deliver() {
	on "$1" ringfence --relay <"$2"
}

compose() {
	printf '%s\n' ringfence --json "${@:2}" | jq -cRn --arg host "$1" '{$host, argv: [inputs]}'
}

# relay HOST ARGUMENT...: run ringfence with the loop of the example.
relay() {
	local message host
	message=$(compose "$@")
	eval "$(sed 1d <<<"$EXAMPLE")"
}

directly() {
	on "$1" ringfence --json "${@:2}"
}

# reports STATUS CHANGED COMMAND...: expect this exit status, and exactly one object with this value of `changed`.
reports() {
	local status=0
	"${@:3}" >"$LAB/json" 2>"$LAB/out" || status=$?
	[ "$status $(jq -sc 'map(.changed)' "$LAB/json")" = "$1 [$2]" ] ||
		lab_fail "${*:3}: Expected $1 and changed=$2, but got $status: $(grep -v '"text":' "$LAB/json" | xargs; cat "$LAB/out")"
}

# converges COMMAND...: the dry run predicts a change, the command makes it, and a repetition makes none.
converges() {
	local before
	before=$(describe_hosts)
	reports 0 true "$@" "${PLAN:---dry-run}"
	expect "the dry run of $* has changed a host" [ "$(describe_hosts)" = "$before" ]
	reports 0 true "$@"
	reports 0 false "$@"
	reports 0 false "$@" "${PLAN:---dry-run}"
}

describe_hosts() {
	local host
	for host in a b c; do
		find "$(host_root $host)/etc/ringfence" -type f -exec cksum {} + | sort
	done
}

read_key() {
	cat "$(host_root "$1")/etc/ringfence/key"
}

hosts_begin a b c
for host in a b c; do
	rm "$(host_root $host)$ROOT_KEY"
done
INIT=(init prod --data "$DATA" --quorum-disk "$QUORUM" --fence expiry --yes)
reports 0 true relay a "${INIT[@]}" --hosts a,b --profile fast
converges relay b join a
reports 0 false relay a "${INIT[@]}" --profile fast
reports 107 false relay a "${INIT[@]}" --profile san
# Without --id, the repetition would add the group that owns the new data.
SERVICE+=(--id "group:app:$(on a id -g app)")
PLAN=--check converges relay a "${SERVICE[@]}"
on b rm /etc/ringfence/services/data.conf
converges relay a "${SERVICE[@]}"

# A mistake is found before the restart, or else the previous definition returns.
started=$(on a systemctl show -p InvocationID app)
reports 1 false relay b "${SERVICE[@]}" --mount-options noatime
reports 2 false relay b "${SERVICE[@]}" --restart --mount-options noatme
reports 107 false relay b "${SERVICE[@]}" --restart --mkfs xfs
reports 107 false relay b "${SERVICE[@]}" --restart --address 10.99.0.1/24
reports 107 false relay b setup service data --mount '' --restart
reports 0 false relay b "${SERVICE[@]}" --restart
expect "the service was restarted" [ "$(on a systemctl show -p InvocationID app)" = "$started" ]
SERVICE+=(--restart --address 10.99.0.21/24 --mount-options 'nodev,nofail,commit=7')
converges relay b "${SERVICE[@]}"
expect "the new options are not in use" on a sh -ec 'findmnt -O commit=7 /srv/data; ip address | grep 10.99.0.21'
reports 1 true relay b "${SERVICE[@]}" --interface eth9 --failover none
must 60 "the previous definition runs" first_line_is a '^data runs on .*when . takes over'
for host in a b; do
	printf '[Service]\nType=oneshot\nExecStart=false\n' >"$(host_root $host)/etc/systemd/system/bad.service"
done
for _ in 1 2; do
	reports 1 true relay b "${SERVICE[@]}" --unit bad
	must 60 "the previous definition runs" first_line_is a '^data runs on'
done
reports 0 false relay b "${SERVICE[@]}"
must 60 "the standby can take over" first_line_is a 'when . takes over'
expect_exit 0 relay b move data --to a

# After an interrupted change, a repeated join leaves the running service alone.
reports 0 true directly a "${SERVICE[@]}" --local --address 10.99.0.22/24
reports 0 false relay a join b
reports 0 true relay a "${SERVICE[@]}"
reports 0 true relay a join --add b=10.99.0.77 --dry-run
expect_output 'already a member'

# Without the relay, or with an unreachable host, a command fails before its first change.
before=$(describe_hosts)
reports 69 false directly a join --add c
reports 69 false directly a rotate-key
reports 69 false directly a "${SERVICE[@]}" --stop-timeout 20s
DOWN=b reports 69 false relay c join a
expect_output 'b could not receive the new list'
say 'Defaults requiretty' >>"$(host_root b)/etc/sudoers.d/admin"
reports 69 false directly a rotate-key --ssh "$SSH -i /mnt/lab/id"
expect_output '!requiretty'
expect "a failed command has changed a host" [ "$(describe_hosts)" = "$before" ]
expect "the area has grown" [ "$(directly a slots --all | jq '.slots | length')" = 2 ]
# The marker of an interrupted attempt is not a change of this one.
on c touch /etc/ringfence/join-pending
DOWN=b reports 69 false relay c join a

converges relay c join a
expect "b does not list c" grep -q '^hosts.*\bc$' "$(host_root b)/etc/ringfence/ringfence.conf"

# The carrier stops after the first step. The next command must not wait for the abandoned one.
old=$(read_key a)
compose a rotate-key | on a ringfence --relay >"$LAB/abandoned"
eval "$EXAMPLE" >"$LAB/out" 2>&1
expect_output 'Step 3 of 3'
expect "the key is unchanged" [ "$(read_key a)" != "$old" ]
expect "the keys differ" [ "$(read_key a)$(read_key a)" = "$(read_key b)$(read_key c)" ]
deliver b "$LAB/abandoned" >"$LAB/late"
expect_exit 75 deliver a "$LAB/late"
say '{"host": "a", "argv": "true"}' >"$LAB/invalid"
expect_exit 65 deliver a "$LAB/invalid"
expect "a message was left behind" [ -z "$(on a ls /run/ringfence-relay)" ]

reports 0 true relay c move data --to b
reports 0 false relay c move data --to b
reports 0 false relay c grow
reports 0 true directly c pause
reports 0 false directly c pause
reports 0 true directly c resume
reports 0 false directly c resume
reports 0 false directly c reload
reports 1 false directly c resign vol0
reports 64 false directly c maintenance on
reports 0 true directly c maintenance on --for 1h --reason test
reports 0 true directly c maintenance off
reports 0 false directly c maintenance off
reports 0 false directly c repair
converges directly c change --history 32
reports 0 true directly b work begin vol0 job
reports 0 false directly b work begin vol0 job
reports 0 true directly c keygen /tmp/key
reports 107 false directly c keygen /tmp/key

expect_exit 0 on c systemctl stop ringfenced
reports 69 false directly a retire c --yes
converges relay a retire c --yes
reports 0 true relay a setup service data --mount '' --unit '' --restart --force
expect_exit 1 on b findmnt /srv/data
reports 0 true relay a "${SERVICE[@]}"
must 60 "the application runs again" runs_app b
reports 0 true relay a setup --remove data --restart
expect_exit 3 runs_app b
converges relay a remove prod --yes
expect "b has kept its configuration" [ ! -e "$(host_root b)/etc/ringfence/ringfence.conf" ]
reports 0 true relay a "${INIT[@]}" --hosts a,b --array-pause 40
reports 0 true relay b join a
reports 0 false relay a "${INIT[@]}" --array-pause 40
reports 107 false relay a "${INIT[@]}" --array-pause 35
say "the relay replaces ssh, and each command reports whether it has changed something"
