#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
#
# Adds a volume on the same quorum disk, and another with its own disk, while a service runs. Each
# command must then cover both quorum areas, unless --volume selects one.
LAB_NAME='volumes'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

identity() {
	on a systemctl show -p InvocationID -p ActiveState app
	on a ringfence --json leader vol0 | jq .epoch
}

json_of() {
	on a ringfence --json "${@:2}" >"$LAB/json" 2>"$LAB/out" </dev/null || lab_fail "${*:2} has failed: $(cat "$LAB/out")"
	[ "$(jq -s length "$LAB/json")" = 1 ] && json_true "$1" <"$LAB/json" >/dev/null || lab_fail "${*:2}: expected $1: $(cat "$LAB/json")"
}

hosts_begin a b
init_command a b
expect_exit 0 on a ringfence "${INIT[@]}"
expect_exit 0 on b ringfence join a --ssh "$SSH"
# A restart must end within the lease, also on a busy machine.
slow=(--lease 5s --isolation 5s --suspect 3s --slot-timeout 5s)
expect_exit 0 on a ringfence change "${slow[@]}"
expect_exit 0 on a ringfence "${SERVICE[@]}"
expect_exit 0 on a ringfence move data --to a
before=$(identity)

# ---- the same quorum disk ----

files=(init prod --volume files --data "${POOL_LUN}data1" --quorum-disk "$QUORUM" --fence expiry --yes)
expect_exit 107 on b ringfence "${files[@]}" --profile san
expect_output 'share its timings'
expect_exit 107 on b ringfence init prod --pool vms --data "${POOL_LUN}data1" --quorum-disk "$QUORUM" --fence expiry --yes
expect_output 'only volumes can share'
expect_exit 107 on b ringfence init prod --volume files --data "${POOL_LUN}data1" --quorum-disk "$DATA" --fence expiry --yes
expect_exit 64 on b ringfence "${files[@]}" --quorum-disk "${POOL_LUN}quorum1" --quorum-disk "${POOL_LUN}quorum2"
expect_output 'exactly these disks'
json_of '.changed and .dry_run' "${files[@]}" --dry-run
json_of '.volumes | length == 1' history

expect_exit 0 on b ringfence "${files[@]}"
json_of '.changed | not' "${files[@]}"
expect "the hosts have different configurations" cmp "$(host_root a)"/etc/ringfence/ringfence.conf "$(host_root b)"/etc/ringfence/ringfence.conf
json_of '(.areas | length) == 1 and ([.volumes[] | select(.has_leader).volume] == ["vol0", "files"])' status
json_of '[.volumes[].volume] == ["vol0", "files"]' history
json_of '[.volumes[].volume] == ["files"]' history --volume files
for host in a b a; do
	expect_exit 0 on b ringfence move files --to $host
done

# This `init` was interrupted after it had changed the quorum area.
expect_exit 0 on a ringfence change --volume-add logs
expect_exit 0 on a ringfence init prod --volume logs --data "${POOL_LUN}quorum2" --quorum-disk "$QUORUM" --fence expiry --yes
expect_exit 0 on b ringfence move logs --to b

# ---- another quorum disk ----

expect_exit 0 on a ringfence init prod --volume mail --data "${POOL_LUN}data2" --quorum-disk "${POOL_LUN}quorum1" \
	--fence expiry --profile fast --yes
expect "the new volumes have disturbed the service" [ "$(identity)" = "$before" ]

for command in status nodes; do
	expect_exit 0 on a ringfence $command
	expect_output '^vol0,files,logs '
	expect_output '^mail  '
done
both='[.areas[] | .area_volumes, .exit_status] == [["vol0", "files", "logs"], 0, ["mail"], 0]'
for command in history timeline verify slots dump timing 'tune --for 1s' 'watch --once' 'repair --dry-run' change; do
	read -ra words <<<"$command"
	expect_exit 0 on a ringfence "${words[@]}"
	expect_output '^Quorum area of vol0, files, logs:$'
	expect_output '^Quorum area of mail:$'
	[ "$command" = timing ] || json_of "$both" "${words[@]}"
	json_of 'has("areas") | not' "${words[@]}" --volume mail
	expect_exit 105 on a ringfence "${words[@]}" --volume mial
done
expect "timing lacks a document" [ "$(on a ringfence --json timing | jq -sc 'map(.lease_ms)')" = '[5000,1000]' ]
json_of '[.volumes[].volume] == ["mail"]' history --volume mail
json_of '[.volumes[].volume] == ["files"]' history --volume files
expect_exit 64 on a ringfence slots --volume mail "$QUORUM"
on a timeout 2 ringfence --json watch --interval 200ms >"$LAB/json"
expect "watch has not shown both areas" json_true 'map(.volumes[0].volume) | unique | length == 2' < <(jq -s . "$LAB/json")
{
	wait_until 20 grep -qs 'area of vol0' "$LAB/terminal" && printf a
	wait_until 20 grep -q 'area of mail' "$LAB/terminal"
	printf q
} | on a script -qfc 'stty cols 200 rows 40; TERM=xterm ringfence watch' /dev/null >"$LAB/terminal"
expect "the key a has not shown the next area" grep -q 'area of mail' "$LAB/terminal"

expect_exit 0 on a sh -ec 'cd /tmp; ringfence timeline --svg chart.svg; ringfence image --to area.img
	grep -q files chart-vol0.svg; grep -q mail chart-mail.svg; ringfence verify area-vol0.img; ringfence history area-mail.img'
expect_output '^mail: '
expect_exit 64 on a ringfence timeline --svg -
expect_exit 64 on a ringfence repair --above 9 --yes

json_of '[.areas[].maintenance] == [true]' maintenance on --for 1h --reason test --volume mail
json_of '[.areas[].maintenance] == [false, true]' maintenance
json_of '[.areas[].maintenance] == [false, false]' maintenance off

json_of ".changed and $both" change "${slow[@]}" --history 16
json_of '.changed | not' change "${slow[@]}" --history 16
expect_exit 64 on a ringfence change --volume-add more
expect_output 'applies to one quorum area'
json_of '.changed' change --volume-add more --volume mail --dry-run
json_of '.changed' change --volume-rename mail=post --dry-run
json_of '[.volumes[].volume] == ["vol0", "files", "logs", "mail"] and .complete' grow
expect "the changes have disturbed the service" [ "$(identity)" = "$before" ]

# A stopped service that gets another volume must not start before its data is there.
expect_exit 0 on a ringfence stop data --unmount
expect_exit 107 on a ringfence setup service data --volume files --copy
expect_output 'would read the outdated local files'
expect_exit 0 on a ringfence setup service data --volume files
expect_output 'stays stopped'
never 3 "the service has started" eval 'runs_app a || runs_app b'
expect_exit 0 on a ringfence setup service data --volume vol0
expect_exit 0 on a ringfence start data

expect_exit 0 on a ringfence fence b --wait --volume mail
expect_exit 0 on a ringfence unfence b
expect_exit 0 on b systemctl stop ringfenced
expect_exit 0 on a ringfence retire b --yes
json_of 'all(.areas[]; .slots | map(select(.state == "joined").host) == ["a"])' slots

# A corrupt area does not hide the other one.
expect_exit 0 on a systemctl stop ringfenced
expect_exit 0 on a dd if=/dev/zero of="$QUORUM" bs=1M count=64 oflag=direct
on a ringfence --json verify >"$LAB/json" 2>"$LAB/out" && lab_fail "verify has accepted an erased area"
expect "verify has skipped the second area" json_true '[.areas[].exit_status > 0] == [true, false]' <"$LAB/json"
say "volumes: each command covers all areas"
