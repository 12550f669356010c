#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# No disk command destroys data without a confirmation, data needs no signature to be protected, and
# each option overrides one risk.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin mkfs.ext4 python3

# refused STATUS PATTERN DEVICE COMMAND...: the command fails and leaves the device unchanged.
refused() {
	local before
	before=$(checksum_file "$3")
	expect_exit "$1" "${@:4}"
	expect_output "$2"
	expect "${*:4} has changed $3" [ "$(checksum_file "$3")" = "$before" ]
}

answer() { # KEY COMMAND...
	"$LAB_ROOT/tests/lib/terminal" 'see [y/N]' "key $1"$'\n' -- "$LAB_BIN/ringfence" "${@:2}" | sed -n 1p
}

superblocks() { rf --json dump --record superblock "$1" | sed -n 's/.*"offset_bytes": \([0-9]*\).*/\1/p'; }

format=(format --cluster lab --nodes 3 --volume vol0 --profile fast)

say "format protects data without a signature, wherever the area is"
for case in start:300000 end:$(((32 << 20) - 1)) whole:$((20 << 20)); do
	place=${case%:*} at=${case#*:}
	lab_disk "$place" 32
	write_bytes "$LAB_DEV" "$at" x
	refused 107 "data at byte $((at / 512 * 512))" "$LAB_DEV" rf "${format[@]}" --reserve "$place" --yes "$LAB_DEV"
	refused 107 'use --force' "$LAB_DEV" rf "${format[@]}" --reserve "$place" --yes --ignore-busy "$LAB_DEV"
	refused 64 'Add --yes' "$LAB_DEV" rf "${format[@]}" --reserve "$place" --force "$LAB_DEV"
	expect_exit 0 rf "${format[@]}" --reserve "$place" --force --yes "$LAB_DEV"
done

say "the data of the volume and the remains of an interrupted format are no obstacle"
lab_disk area 32
area=$LAB_DEV
write_bytes "$area" $((1 << 20)) volume-data
refused 64 'Add --yes' "$area" rf "${format[@]}" "$area"
refused 64 'Add --yes' "$area" rf --json "${format[@]}" "$area"
expect "format ignores a no" [ "$(answer n "${format[@]}" "$area")" = 1 ]
expect_exit 2 rf probe "$area"
expect "format ignores a yes" [ "$(answer y "${format[@]}" "$area")" = 0 ]
for offset in $(superblocks "$area"); do
	copy_record /dev/zero 0 "$area" $((offset / 4096))
done
expect_exit 2 rf probe "$area"
expect_exit 0 rf "${format[@]}" --yes "$area"

say "--force replaces an area, but not the data of its volume"
lab_disk grown 32
expect_exit 0 rf "${format[@]}" --yes "$LAB_DEV"
write_bytes "$LAB_DEV" $((1 << 20)) volume-data
write_bytes "$LAB_DEV" $(((32 << 20) - 11)) volume-data
expect_exit 0 rf "${format[@]}" --yes --force "$LAB_DEV"
larger=("${format[@]}" --history 1024 --yes --force "$LAB_DEV")
refused 107 'data at byte 1048576.*ringfence wipe' "$LAB_DEV" rf "${larger[@]}"
refused 107 'ringfence wipe' "$LAB_DEV" rf "${format[@]}" --reserve end --yes --force "$LAB_DEV"
refused 107 'ringfence wipe' "$LAB_DEV" rf "${format[@]}" --reserve whole --yes --force "$LAB_DEV"
expect_exit 0 rf wipe --yes "$LAB_DEV"
expect_exit 0 rf "${larger[@]}"

say "a smaller area does not shift the volume, and a corrupt area still protects it"
write_bytes "$LAB_DEV" $((8 << 20)) volume-data
refused 107 'data at byte 8388608.*ringfence wipe' "$LAB_DEV" rf "${format[@]}" --yes --force "$LAB_DEV"
lab_disk corrupt 32
expect_exit 0 rf "${format[@]}" --yes "$LAB_DEV"
write_bytes "$LAB_DEV" $((1 << 20)) volume-data
for offset in $(superblocks "$LAB_DEV"); do
	write_bytes "$LAB_DEV" $((offset + 100)) rot
done
refused 107 'volume of the corrupt area' "$LAB_DEV" rf "${format[@]}" --history 1024 --yes --force "$LAB_DEV"
expect_exit 0 rf "${format[@]}" --yes --force "$LAB_DEV"

say "repair, wipe and change ask before they write"
expect_exit 0 rf repair "$area"
write_bytes "$area" 100 rot
refused 64 'Add --yes' "$area" rf repair "$area"
expect_exit 0 rf repair --yes "$area"
refused 64 'Add --yes' "$area" rf wipe "$area"
refused 64 'Add --yes' "$area" rf wipe --force "$area"
new=()
for i in 0 1 2; do
	lab_disk "new$i" 8
	new+=("$LAB_DEV")
done
move=(change --offline --disks "${new[0]},${new[1]},${new[2]}")
refused 64 'Add --yes' "${new[0]}" rf "${move[@]}" "$area"
write_bytes "${new[2]}" 300000 x
refused 107 'use --overwrite' "${new[2]}" rf "${move[@]}" --yes --force "$area"
expect_exit 0 rf "${move[@]}" --yes --overwrite "$area"
expect_exit 0 rf change --offline --volume-add logs "${new[@]}"
refused 64 'Add --yes' "${new[0]}" rf change --offline --volume-remove logs "${new[@]}"
lab_disk replacement 8
refused 64 'Add --yes' "$LAB_DEV" rf repair --replace "$LAB_DEV" "${new[@]:0:2}"

say "--force does not override the use of a device"
lab_disk held 32
mkfs.ext4 -q "$LAB_DEV" 16M || lab_fail "no filesystem"
python3 -c 'import os, signal, sys
os.open(sys.argv[1], os.O_RDONLY | os.O_EXCL)
print("held", flush=True)
signal.pause()' "$LAB_DEV" >"$LAB/held" &
LAB_PIDS+=($!)
must 10 "the device is held" grep -q held "$LAB/held"
end=("${format[@]}" --reserve end --yes "$LAB_DEV")
refused 107 'use --ignore-busy' "$LAB_DEV" rf "${end[@]}" --force
refused 107 'use --force' "$LAB_DEV" rf "${end[@]}" --ignore-busy
refused 107 'in use' "$LAB_DEV" rf change --offline --disks "$LAB_DEV" --yes --force --overwrite "${new[@]}"
expect_exit 0 rf "${end[@]}" --force --ignore-busy
refused 107 'use --ignore-busy' "$LAB_DEV" rf wipe --yes --force "$LAB_DEV"
expect_exit 0 rf wipe --yes --ignore-busy "$LAB_DEV"

say "a device that this host mirrors becomes a quorum disk only on a storage host"
lab_disk mirror 16
mirror=$LAB_DEV
entry=$(realpath "/sys/class/block/${mirror##*/}")
mkdir -p "$LAB/md"/{md,slaves,holders}
cat "$entry/dev" >"$LAB/md/dev"
echo raid1 >"$LAB/md/md/level"
# on_raid ARGUMENT...: run the tool while sysfs describes the loop device as an md array.
on_raid() {
	unshare -m sh -c 'mount --bind "$0" "$1" && shift && exec "$@"' "$LAB/md" "$entry" "$LAB_BIN/ringfence" "$@"
}
three=("$LAB_DISKS"/three{1,2,3})
truncate -s 4M "${three[@]}"
expect_exit 0 rf "${format[@]}" --reserve whole --yes "${three[@]}"
reason='software RAID array.*add --storage-host'
refused 107 "$reason" "$mirror" on_raid "${format[@]}" --yes --force --ignore-busy "$mirror"
refused 107 "$reason" "$mirror" on_raid change --offline --disks "$mirror" --yes --overwrite "${three[@]}"
refused 107 "$reason" "$mirror" on_raid repair --yes --replace "$mirror" "${three[@]:1}"
expect_exit 0 on_raid change --offline --disks "$mirror" --dry-run --storage-host "${three[@]}"
expect_exit 0 on_raid repair --replace "$mirror" --dry-run --storage-host "${three[@]:1}"
expect_exit 0 on_raid "${format[@]}" --yes --storage-host "$mirror"
