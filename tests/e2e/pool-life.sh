#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Adds a pool to a cluster with a volume, adds and removes a data LUN, and moves the quorum area, each
# with one command. The volume keeps its epoch, a lock stays held, and all hosts get the same file.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

# new_lun WWID MIB HOST...: set LUN to the path of a new LUN on these hosts.
new_lun() {
	local host
	lab_disk "lun$1" "$2"
	LUN=/dev/disk/by-id/dm-uuid-mpath-$1
	for host in "${@:3}"; do map_lun "$host" "$1" "$LAB_DEV"; done
}

# expect_cluster PATTERN: check the state after a task. PATTERN matches the section of the pool as one line.
expect_cluster() {
	local section
	section=$(sed -n '/^\[pool/,/^$/p' "$LAB/a/etc/ringfence/ringfence.conf" | xargs)
	[[ $section =~ ^\[pool\ vms\]\ $1\ fence\ =\ expiry$ ]] || lab_fail "the section is: $section"
	expect "the hosts have different files" diff -r "$LAB"/{a,b}/etc/ringfence
	expect_exit 1 on a ringfence lock -n vms backup -- true
	expect_exit 0 lab_is_running "$holder"
	on b ringfence --json status >"$LAB/status.json"
	json_true '.volumes[0].epoch == 1 and .volumes[1].epoch == 1' "$LAB/status.json" || lab_fail "an epoch has ended"
	for host in a b; do expect_json '.changes == []' on $host ringfence reload; done
}

unconfigured_begin
expect_exit 0 on a ringfence "${INIT[@]}" --fence expiry --profile san --yes
expect_exit 0 on b ringfence join a

echo "A pool is added."
new_lun 3611 16 a b
data=$LUN
new_lun 3612 16 a
quorum=$LUN
add=(init prod --pool vms --nodes 2 --data "$data" --quorum-disk "$quorum" --fence expiry --profile fast --yes)
expect_exit 107 on a ringfence "${add[@]}" --data "$DATA"
expect_exit 74 on a ringfence "${add[@]}"
expect_output "b: The LUN $quorum is missing"
map_lun b 3612 "$LAB_DEV"
expect_json '.dry_run and .plan.pool == "vms"' on b ringfence "${add[@]}" --dry-run
expect_exit 1 grep vms "$LAB/b/etc/ringfence/ringfence.conf"
expect_json '.changed' on b ringfence "${add[@]}"
"$LAB/bin/on" b ringfence lock -n vms backup -- sleep 1000 &
holder=$!
LAB_PIDS+=("$holder")
must 60 "b holds the lock" on a sh -c 'ringfence locks | grep "^backup .* held"'
expect_json '.changed == false' on a ringfence "${add[@]}"
expect_cluster "device = $data area = $quorum"

echo "A LUN is added."
new_lun 3613 16 a
second=$LUN
expect_exit 74 on a ringfence change --device-add "$second"
expect_output "b: .*Failed to find the LUN.*"
expect_exit 107 on a ringfence change --device-add "$quorum"
expect_exit 64 on a ringfence change --device-add "$second" --nodes 4
expect_cluster "device = $data area = $quorum"
map_lun b 3613 "$LAB_DEV"
for _ in first repeated; do
	expect_json ".added == \"$second\"" on a ringfence change --device-add "$LAB_DEV"
	expect_cluster "device = $data device = $second area = $quorum"
done

echo "A pool with 128 LUNs takes no more."
sed "s|^device = $second|$(printf 'device = /dev/absent%d\\n' {1..127})|" "$LAB/a/etc/ringfence/ringfence.conf" >"$LAB/full.conf"
expect_exit 2 on a ringfence change --local --config "$LAB/full.conf" --device-add "$second" --dry-run
expect_output "maximum of 128 LUNs"

echo "A removal fails on the second host, and both hosts return to the longer list."
touch "$LAB/b/etc/start-fails"
on a ringfence change vms --device-remove "$second" --yes >"$LAB/out" 2>&1 && lab_fail "the removal has succeeded"
expect_output "The change is not complete"
rm "$LAB/b/etc/start-fails"
expect_cluster "device = $data device = $second area = $quorum"

echo "A LUN is removed."
printf LABELONE | dd of="$LAB_DEV" bs=512 seek=1 conv=fsync status=none
expect_exit 107 on b ringfence change vms --device-remove "$second" --yes
expect_output "physical volume"
dd if=/dev/zero of="$LAB_DEV" bs=4k count=1 conv=fsync status=none
expect_exit 64 on b ringfence change vms --device-remove "$second"
expect_exit 0 on b ringfence change vms --device-remove "$second" --yes
expect_exit 107 on b ringfence change vms --device-remove "$data" --yes
expect_output "only LUN"
expect_cluster "device = $data area = $quorum"

echo "The quorum area moves, and its old disk is unmapped."
new_lun 3614 24 a b
expect_exit 64 on a ringfence change --disks "$LUN" --yes
expect_output "--disks applies to one quorum area.*Select one"
expect_exit 0 on a ringfence change vms --disks "$LUN" --nodes 3 --yes
for host in a b; do on $host rm "$quorum"; done
expect_cluster "device = $data area = $LUN"
expect_exit 0 on b ringfence verify vms

echo "LVM needs reservations."
expect_exit 107 on a ringfence setup lvm vg
expect_output "LVM needs .fence = reservation"
