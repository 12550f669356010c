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
	if [ "$1" = "${DOWN-}" ]; then
		jq '{host: .sender, session, status: 255}'
	else
		on "$1" "${@:3}"
	fi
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
	eval "$(sed '1d; $d' <<<"$EXAMPLE")"
	jq -j .output <<<"$message"
	jq -j .errors <<<"$message" >&2
	return "$(jq .status <<<"$message")"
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
PLAN=--check converges relay a "${SERVICE[@]}" --id "group:app:$(on a id -g app)"

# Without the relay, or with an unreachable host, a command fails before its first change.
before=$(describe_hosts)
reports 69 false directly a join --add c
reports 69 false directly a rotate-key
reports 69 false directly a "${SERVICE[@]}" --mount-options noatime
DOWN=b reports 69 false relay c join a
expect_output 'b could not receive the new list'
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
eval "$EXAMPLE" >"$LAB/out"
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
converges relay a remove prod --yes
expect "b has kept its configuration" [ ! -e "$(host_root b)/etc/ringfence/ringfence.conf" ]
reports 0 true relay a "${INIT[@]}" --hosts a,b --array-pause 40
reports 0 true relay b join a
reports 0 false relay a "${INIT[@]}" --array-pause 40
reports 107 false relay a "${INIT[@]}" --array-pause 35
say "the relay replaces ssh, and each command reports whether it has changed something"
