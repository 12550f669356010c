#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# `ringfence --sys` reports the write errors of one file, and its time limit does not wait for dead storage.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin nbdkit nbdfuse mkfs.ext4 fsfreeze

say "a flush reports an error of the storage, and still flushes the other paths"
lab_disk shared 16
healthy=$LAB_DEV
truncate -s 16M "$LAB_DISKS/failing"
lab_path 1 failing
failing=${LAB_PATH_DEV[1]}
# An open descriptor prevents the writeback at the last close.
exec 7<"$failing" 8<"$healthy"
lab_path_fail 1 write
printf cached >"$failing"
printf cached >"$healthy"
expect_exit 74 rf --sys fsync "$failing" "$LAB/missing" "$healthy"
expect_output "$failing: Failed to sync"
expect_output 'missing: Failed to sync: No such file'
expect "the healthy device is flushed" cmp -n 6 "$LAB_DISKS/shared" <(printf cached)
exec 7<&- 8<&-
lab_path_repair 1

say "a filesystem is written back"
mkdir "$LAB/mnt"
mkfs.ext4 -qF "$healthy" && mount "$healthy" "$LAB/mnt" || lab_fail "no filesystem"
echo unsynced-line >"$LAB/mnt/file"
expect_exit 0 rf --sys syncfs "$LAB/mnt"
expect "the file is on the medium" grep -qa unsynced-line "$LAB_DISKS/shared"

say "the time limit kills the whole group, and does not wait for a blocked command"
fsfreeze --freeze "$LAB/mnt"
# shellcheck disable=SC2016 # The inner shell expands the arguments.
timeout 20 "$LAB_BIN/ringfence" --sys limit 1s sh -c 'sleep 600 & echo $! >"$0/child"; echo x >"$0/mnt/file"' "$LAB" 2>"$LAB/limit"
status=$?
fsfreeze --unfreeze "$LAB/mnt"
must 10 "the filesystem is unmounted" lab_unmount "$LAB/mnt"
expect "the command ends at its own limit" grep -q 'sh timed out after 1000 ms' "$LAB/limit"
expect "the status is 124" [ $status = 124 ]
has_ended() { ! lab_is_running "$1"; }
must 10 "the grandchild is killed" has_ended "$(cat "$LAB/child")"

expect_exit 3 rf --sys limit 60 sh -c 'exit 3'
# shellcheck disable=SC2016 # The inner shell expands the variable.
expect_exit 143 rf --sys limit 60 sh -c 'kill $$'
expect_exit 127 rf --sys limit 60 "$LAB/missing"
expect_exit 64 rf --sys limit soon true
expect_exit 64 rf --sys fsync
