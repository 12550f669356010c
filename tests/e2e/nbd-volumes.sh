#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The NBD server must match each volume= parameter with the right volume and the right device: after
# volumes were removed or renamed, and when a device has another identity than the formatted one.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin
expect_exit 0 rf keygen "$LAB/key"

# Run a command with $LAB/sys in place of /sys.
with_fake_sysfs() {
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount sh -c 'mount --bind "$0" /sys && exec "$@"' "$LAB/sys" "$@"
}

# start_server PARAMETER...: start the server, and stop it as soon as it is ready.
start_server() {
	with_fake_sysfs nbdkit -U - "$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$area" "key-file=$LAB/key" \
		"state-dir=$LAB/state" "$@" --run true
}

# volume_is NUMBER PARAMETER: the last start selected this volume for the parameter.
volume_is() {
	expect "volume $1 is not $2" [ "$(readlink "$LAB"/state/*-"$1".name)" = "$2" ]
}

removed_and_renamed_volumes() {
	local parameters=("volume=old:$LAB/old" "volume=a:$LAB/a")
	lab_disk quorum 8
	area=$LAB_DEV
	truncate -s 1M "$LAB"/{old,a}
	expect_exit 0 rf format --yes --cluster lab --nodes 1 --profile fast --reserve whole --volume old --volume a "$area"
	expect_exit 0 start_server "${parameters[@]}"
	expect_exit 1 start_server "${parameters[@]}" "volume=typo:$LAB/typo"

	expect_exit 0 rf change --yes --offline --volume-remove old --volume-rename a=b "$area"
	rm "$LAB/old"
	expect_exit 0 start_server "${parameters[@]}"
	expect_output 'volume old: The quorum area has no volume of that name'

	# The second rename frees the name. The device must not become the data of the new volume.
	expect_exit 0 rf change --yes --offline --volume-rename b=c "$area"
	expect_exit 0 rf change --yes --offline --volume-add a "$area"
	expect_exit 0 start_server "${parameters[@]}"
	expect_output 'volume a: The volume was renamed to c'
	volume_is 1 "a:$LAB/a"
	expect "the new volume got the old device" [ -z "$(find "$LAB/state" -name '*-2.name')" ]

	expect_exit 0 start_server "volume=c:$LAB/a"
	volume_is 1 "c:$LAB/a"
}

# set_identity FILE VALUE
set_identity() {
	local directory
	directory=$LAB/sys/dev/block/$(stat -c %Hr:%Lr "$area")
	rm -rf "$directory"
	mkdir -p "$directory/dm"
	say "$2" >"$directory/$1"
}

device_identities() {
	lab_disk lun 16
	area=$LAB_DEV
	set_identity wwid naa.6001405aaaa
	expect_exit 0 with_fake_sysfs "$LAB_BIN/ringfence" format --yes --cluster lab --nodes 1 --profile fast \
		--volume vol0 "$area"
	expect_exit 0 start_server "volume=vol0:$area"

	set_identity dm/uuid mpath-36001405aaaa # the same LUN through multipath
	expect_exit 0 start_server "volume=vol0:$area"
	set_identity dm/uuid LVM-backing # the backing device of the LUN
	expect_exit 0 start_server "volume=vol0:$area"

	set_identity wwid naa.6001405bbbb
	expect_exit 1 start_server "volume=vol0:$area"
	expect_output 'has identity naa.6001405bbbb, but the volume was formatted on naa.6001405aaaa'
	expect_exit 0 start_server "volume=vol0:$area" accept-device=naa.6001405bbbb
}

mkdir "$LAB/sys"
removed_and_renamed_volumes
device_identities
