#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests that `ringfence join` verifies the LUNs and the heartbeats, and leaves a standby that can take
# over on a network without multicast.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

unconfigured_begin
etc=$LAB/b/etc/ringfence
file=$LAB/join.json

# refuses STATUS PATTERN ARGUMENT...: expect that join on b fails before it writes the configuration.
refuses() {
	expect_exit "$1" on b ringfence join "${@:3}"
	expect_output "$2"
	expect "a configuration was written by: join ${*:3}" test ! -e "$etc/ringfence.conf"
}

refuses 64 "exactly one of"
refuses 69 "ssh could not connect" nowhere
expect_output "--join-file"
printf '%s\n' '#!/bin/sh' 'echo Please login as the user admin.; echo; exit 142' >"$LAB/bin/forced"
chmod +x "$LAB/bin/forced"
refuses 74 "Please login as the user admin.$" a --ssh forced
expect_output "--join-file"
mkdir "$LAB/old"
printf '%s\n' '#!/bin/sh' "[ \$1 = --version ] || touch $LAB/old/ran" 'echo "ringfence 0.3.0 (format 1)"' >"$LAB/old/ringfence"
printf '%s\n' '#!/bin/sh' "exec on \$1 env PATH=$LAB/old:\$PATH sh -c \"\$2\"" >"$LAB/bin/to-old"
chmod +x "$LAB/old/ringfence" "$LAB/bin/to-old"
refuses 69 "a: Failed to .* release of ringfence before 0.4.0. Upgrade it" a --ssh to-old
expect "the old release has run a step" test ! -e "$LAB/old/ran"
refuses 74 "Run .ringfence init. on a first" a
expect_json '.role == "leader" and .plan.multicast and [.plan.hosts[].address] == ["10.99.0.1", "10.99.0.2"]' \
	on a ringfence "${INIT[@]}" --fence expiry --profile san --yes --join-file "$file"
expect "the join file is not private" test "$(stat -c %a "$file")" = 600
head -c 300 "$file" >"$LAB/edited.json"
refuses 65 "invalid or incomplete" --file "$LAB/edited.json"
jq '.config |= sub("hosts = a, b"; "hosts = a, c")' "$file" >"$LAB/edited.json"
refuses 78 "B.example.org.*does not match" --file "$LAB/edited.json"
jq '.config |= sub("hosts = a, b"; "node-id = 1")' "$file" >"$LAB/edited.json"
refuses 78 "sets node-id" --file "$LAB/edited.json"

# ---- longer storage timeouts than the member, for which the cluster was not formatted ----
jq '.derived_inflight_ms = [1000]' "$file" >"$LAB/edited.json"
refuses 107 "longer storage timeouts.*change --in-flight 120000ms" --file "$LAB/edited.json"

# ---- wrong LUNs ----
jq '.devices[].id = "naa.6001"' "$file" >"$LAB/edited.json"
refuses 107 "different LUN.*naa.6001" --file "$LAB/edited.json"
lab_disk other 4
other=$LAB_DEV
on b rm /dev/disk/by-id/dm-uuid-mpath-3601
refuses 74 "Failed to find the LUN" a
map_lun b 3601 "$other"
refuses 107 "different LUN.*bytes" a
map_lun b 3601 "$DATA"
map_lun b 3602 "$other"
expect_exit 0 rf format --yes --cluster prod --nodes 2 --volume vol0 --reserve whole --profile san "$other"
refuses 107 "quorum area is not the one" a
dd if="$QUORUM" of="$other" bs=1M iflag=direct oflag=direct status=none
refuses 69 "snapshot or a clone" a --timeout 1
map_lun b 3602 "$QUORUM"

mkdir "$etc"
expect_exit 0 rf keygen "$etc/key"
refuses 107 "different key" a
rm "$etc/key"
refuses 0 "Would write" --file "$file" --dry-run

# ---- a network without multicast ----
no_multicast="chain in { type filter hook input priority 0; ip daddr 224.0.0.0/4 drop; }"
lab_filter 1 "$no_multicast"
lab_filter 2 "$no_multicast"
expect_json '.changes == ["key", "configuration", "enable", "start"] and .node == 2 and .role == "standby"' \
	on b ringfence join a
expect "the hosts have different files" diff -r "$LAB/a/etc/ringfence" "$etc"
expect "the key is not private" test "$(stat -c %a "$etc/key")" = 600
expect_exit 1 grep -F "$(cut -d' ' -f2 "$etc/key")" "$LAB/ssh.log" "$LAB/result.json"
# shellcheck disable=SC2016 # expanded by the inner shell
expect_json '.changed == false and .role == "standby"' on b sh -c 'ringfence join --file - "$1" <"$0"' "$file"

# ---- no file with the key stays readable ----
# is_made_private COMMAND...: the command runs with a public copy of the join file.
is_made_private() {
	chmod 644 "$file"
	"$@" && [ "$(stat -c %a "$file")" = 600 ] && json_true .keys "$file" >/dev/null
}
export_to_file() { on a ringfence "$@" >"$file"; }
expect "init leaves its file public" is_made_private on a ringfence "${INIT[@]}" --fence expiry --yes --join-file "$file"
expect "init leaves its output public" is_made_private export_to_file "${INIT[@]}" --fence expiry --yes --join-file -
expect "the export is public" is_made_private export_to_file join --export
expect "join leaves its input public" is_made_private on b ringfence join --file "$file"

# ---- heartbeats in one direction only ----
reports_one_direction() {
	! on b ringfence join a --timeout 1 >"$LAB/out" 2>&1 &&
		grep -q "from a do not reach B" "$LAB/out" && ! grep -q "do not reach a" "$LAB/out"
}
lab_filter 2 "chain in { type filter hook input priority 0; udp dport 7411 drop; }"
must 60 "join reports the lost direction" reports_one_direction
expect_output "Allow UDP port 7411"
lab_heal 2
expect_exit 0 on b ringfence join a
expect_output "both directions"
expect_output "ringfence setup service"

stop_host_daemon a
must 60 "the standby takes over" on b ringfence is-leader vol0
