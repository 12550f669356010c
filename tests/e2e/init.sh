#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests that `ringfence init` overwrites no data, chooses the fence from the array test, and can be
# repeated after an interruption.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

unconfigured_begin mkfs.ext4 strace script
etc=$LAB/a/etc/ringfence
program=ringfence
unenforced=("${INIT[@]}" --fence expiry)
mkfs.ext4 -q "$DATA"

# refuses STATUS PATTERN ARGUMENT...: expect a refusal that writes nothing.
refuses() {
	local before
	before=$(cksum "$LAB_DISKS"/*)
	expect_exit "$1" on a "$program" "${@:3}"
	expect_output "$2"
	expect "a LUN was changed by: ${*:3}" test "$before" = "$(cksum "$LAB_DISKS"/*)"
	expect "a configuration was written by: ${*:3}" test ! -e "$etc/ringfence.conf"
}

erase_cluster() {
	rm -rf "$etc"
	dd if=/dev/zero of="$QUORUM" bs=1M count=4 oflag=direct status=none
}

# ---- invalid requests ----
refuses 64 "are required" init prod
refuses 2 "whose name is a" "${INIT[@]}" --hosts b,c
refuses 2 "listed twice" "${INIT[@]}" --hosts a,b,B.example.org
refuses 2 "not a host name" "${INIT[@]}" --hosts a,10.99.0.2
refuses 2 "write c=ADDRESS" "${INIT[@]}" --hosts a,c
refuses 2 "both have the address" "${INIT[@]}" --hosts a,b=10.99.0.1
refuses 2 "same LUN" "${INIT[@]}" --data "$QUORUM"
refuses 107 "not a join file" "${INIT[@]}" --join-file /etc/hosts
refuses 107 "No enforced fence works.*--fence expiry" "${INIT[@]}" --yes
refuses 107 "did not pass the reservation test" "${INIT[@]}" --yes --fence reservation,gate
refuses 64 "Add --yes" "${unenforced[@]}"
refuses 2 "Invalid --array-pause" "${unenforced[@]}" --array-pause 601
refuses 64 "cannot be used together" "${unenforced[@]}" --array-pause 60 --profile san
refuses 0 "The lease is 185 s" "${unenforced[@]}" --array-pause 90 --dry-run
expect_output "includes the lease of 185.0 s and the grace period"
on a rm /dev/disk/by-id/dm-uuid-mpath-3601
refuses 0 "$DATA: .*uses its kernel name" "${unenforced[@]}" --data "$DATA" --dry-run
map_lun a 3601 "$DATA"
refuses 0 "NOT ENFORCED" "${unenforced[@]}" --dry-run
expect_output "contains ext4, which is kept"
expect_output "loses power.* yes .*[0-9]"
expect_exit 107 on b ringfence "${unenforced[@]}" --yes
expect_output "ringfence join a"

# ---- data is never overwritten ----
refuses 107 "contains data.*lsblk" init prod --hosts a,b --data "$QUORUM" --quorum-disk "$DATA" --fence expiry --yes
refuses 107 "contains data.*--quorum-disk" init prod --hosts a,b --data "$DATA" --yes
write_bytes "$QUORUM" 3000320 "data without a signature"
refuses 107 "contains data at byte 3000320.*blkdiscard" "${unenforced[@]}" --yes
erase_cluster
on a mkdir /run/data
expect "failed to mount the data LUN" on a mount -o ro "$DATA" /run/data
refuses 107 "mounted or in use" "${unenforced[@]}" --yes
on a umount /run/data
# The hosts share a kernel, so b needs a device of its own to be the only user of the LUN.
lab_disk mounted 16
mkfs.ext4 -q "$LAB_DEV" || lab_fail "failed to create a filesystem"
map_lun b 3601 "$LAB_DEV"
on b mkdir /run/data
expect "failed to mount the data LUN on b" on b mount "$LAB_DEV" /run/data
refuses 107 "b: .* is mounted or in use on that host" "${unenforced[@]}" --yes
on b umount /run/data
map_lun b 3601 "$DATA"
refuses 0 "is kept. No host of the cluster" "${unenforced[@]}" --dry-run
refuses 0 "is kept. Make sure that no" "${unenforced[@]}" --dry-run --ssh false
data=$(checksum_file "$DATA")

# ---- the fence follows from the array test, whose findings a script supplies ----
mkdir "$LAB/array"
cp "$LAB_BIN/ringfence" "$LAB/array"
program=$LAB/array/ringfence
array_reports() {
	printf '#!/bin/sh\nprintf "%s"\nexit %s\n' "$1" "${2-0}" >"$LAB/array/ringfence-fencer"
	chmod +x "$LAB/array/ringfence-fencer"
}
array_reports 'HOLDER abc\n'
refuses 107 "has persistent reservation keys" "${unenforced[@]}" --yes
array_reports 'KEY abc\nHOLDER 0\n'
refuses 107 "has persistent reservation keys" "${INIT[@]}" --yes
array_reports 'HOLDER 0\n' 1
refuses 75 "did not finish" "${INIT[@]}" --yes
array_reports 'HOLDER 0\n'
refuses 107 "need a LUN of their own" init prod --hosts a,b --data "$QUORUM" --yes
refuses 107 "array is untested.*--accept-untested-array" "${INIT[@]}" --yes
expect_json '.plan | (.fence | startswith("reservation")) and .placement == "whole" and .timing_reasons != [] and
	.array_tested == false and (.array[0] | contains("has not been tested"))' \
	on a "$program" "${INIT[@]}" --yes --no-start --accept-untested-array --accept-key-loss
program=ringfence
erase_cluster

# ---- a terminal gets one question ----
answer() {
	script -qec "$LAB/bin/on a ringfence ${unenforced[*]} --no-start" /dev/null <<<"$1"
}
expect_exit 1 answer n
expect "the answer no created files" test ! -e "$etc"
expect_exit 0 answer y
expect "init did not ask exactly once" test "$(grep -c 'y/N' "$LAB/out")" = 1
erase_cluster

# ---- interruptions ----
# interrupt CALLS N: kill the worker of init when it makes one of these system calls for the Nth time.
interrupt() {
	expect_exit 75 on a strace -f -o /dev/null -e "inject=$1:signal=KILL:when=$2" \
		ringfence "${unenforced[@]}" --yes --no-start
}
for point in "/^rename 1" "/^pwrite 5" "/^rename 2" "/^rename 3"; do
	# shellcheck disable=SC2086 # two arguments
	interrupt $point
	expect_json '.changes | index("area") and index("configuration")' on a ringfence "${unenforced[@]}" --yes --no-start
	expect_exit 0 on a ringfenced --check-config
	erase_cluster
done
# An interrupted init does not overwrite an area that it did not write.
interrupt /^pwrite 5
expect_exit 0 make_area "$QUORUM" --reserve whole --force
refuses 107 "already holds the quorum area of cluster 'lab'" "${unenforced[@]}" --yes
erase_cluster

touch "$LAB/a/etc/start-fails"
expect_exit 69 on a ringfence "${unenforced[@]}" --yes
expect_output "journalctl"
mv "$LAB/a/etc/"{start-fails,queries-fail}
expect_exit 69 on a ringfence "${unenforced[@]}" --yes
expect_output "ringfenced.service: Failed to query"
rm "$LAB/a/etc/queries-fail"
expect_json '.changes == ["start"] and .role == "leader" and .next == "ringfence join a"' on a ringfence "${unenforced[@]}"

# ---- the finished host ----
expect_json '.changed == false and .role == "leader"' on a ringfence "${unenforced[@]}" --yes
on a ringfence "${unenforced[@]}" --yes --join-file - | json_true -s 'length == 1 and .[0].keys' ||
	lab_fail "standard output is not a join file"
expect "the key is not private" test "$(stat -c %a "$etc/key")" = 600
expect "temporary files remain" test "$(cd "$etc" && echo *)" = "key ringfence.conf"
expect "the data LUN was changed" test "$data" = "$(checksum_file "$DATA")"
expect_exit 107 on a ringfence "${unenforced[@]}" --yes --hosts a,b,c
expect_output "--hosts does not match"
expect_exit 107 on b ringfence init prod --hosts b,a --data "$DATA" --quorum-disk "$QUORUM" --fence expiry --yes
expect_output "ringfence join a"
