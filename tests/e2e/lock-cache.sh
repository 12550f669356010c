#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test buffered I/O under a lock. Each host has its own loop device, and thus its own page cache.
# The script keeps the devices open, which prevents the flush that Linux does at the last close.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_require_programs addpart python3
lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_disk lun 8
lab_path 1 lun
lun=('' "${LAB_PATH_DEV[1]}")
unset 'LAB_PATH_DEV[1]'
lab_exclude_udev "${lun[1]}" # A probe would lock pages of the cache while the path is stalled.
lab_attach_loop "$LAB_DISKS/lun"
lun[2]=$LAB_LOOP
lab_disk parted 8
parted=()
for node in 1 2; do
	if [ $node = 1 ]; then
		lab_path 3 parted
		lab_attach_loop "${LAB_PATH_DEV[3]}" --partscan --direct-io=on
		unset 'LAB_PATH_DEV[3]'
	else
		lab_attach_loop "$LAB_DISKS/parted" --partscan
	fi
	lab_exclude_udev "$LAB_LOOP"
	addpart "$LAB_LOOP" 1 2048 8192 || lab_fail "addpart failed to add a partition to $LAB_LOOP"
	parted[node]=${LAB_LOOP}p1
	must 5 "the partition has a device node" test -b "${parted[node]}"
	mkdir "$LAB/by-id$node"
	ln -s "$LAB_LOOP" "$LAB/by-id$node/parted"
	LAB_DATA="${lun[node]}, $LAB/by-id$node/parted" lab_conf $node >"$LAB/node$node.conf"
	sleep infinity 3<"${lun[node]}" 4<"${parted[node]}" &
	LAB_PIDS+=($!)
done
guards=$(lab_socket 1).guards
mkdir "$guards"
mount -t tmpfs -o size=64k none "$guards" || lab_skip "cannot mount a tmpfs"
LAB_MOUNTS+=("$guards")
expect_exit 1 cp /dev/zero "$guards/filler" # The guards must work while /run is full.
lab_start_pool 1 2

printf '%s\n' 'printf "$2" | dd of="$1" conv=notrunc status=none' >"$LAB/put"
put=(sh "$LAB/put")
# expect_value NODE DEVICE VALUE: read the device under a shared lock.
expect_value() {
	expect_exit 0 tool "$1" lock -s -w 30 pool0 data head -c ${#3} "$2"
	expect_output "^$3\$"
}

say "The next holder reads the data, although its host has cached older data."
for value in first second; do
	for devices in "${lun[1]} ${lun[2]}" "${parted[1]} ${parted[2]}"; do
		expect_exit 0 tool 1 lock pool0 data "${put[@]}" "${devices% *}" $value
		expect_value 2 "${devices#* }" $value
	done
done
expect_value 2 "${lun[2]}" second
expect_exit 0 tool 1 lock pool0 data "${put[@]}" "${lun[1]}" stale
expect_exit 0 tool 2 lock --no-flush pool0 data head -c 6 "${lun[2]}"
expect_output '^second$'

say "The same holds for a loop device on the LUN, even if another namespace has attached it."
upper=() holders=()
for node in 1 2; do
	upper[node]=$(unshare --mount losetup --find --show --offset 1M "${lun[node]}")
	exec {fd}<"${upper[node]}"
	holders+=("$fd")
	losetup --detach "${upper[node]}" # This takes effect at the last close.
done
for value in first second; do
	expect_exit 0 tool 1 lock pool0 data "${put[@]}" "${upper[1]}" $value
	expect_value 2 "${upper[2]}" $value
done
for fd in "${holders[@]}"; do exec {fd}<&-; done

say "A child writes after the command has exited."
mkfifo "$LAB/go"
tool 1 lock pool0 data -c "(read line <$LAB/go; ${put[*]} ${lun[1]} child) &"
echo >"$LAB/go"
expect_value 2 "${lun[2]}" child

say "The library writes back before a downgrade, and keeps the lock if that fails."
client_start a 1
client_expect a "set data $EXCLUSIVE $BUFFERED"
"${put[@]}" "${lun[1]}" downgraded
client_expect a "set data $SHARED"
expect_value 2 "${lun[2]}" downgraded
lab_path_fail 1 write # This comes first, because a sync(2) of any program could write the page.
"${put[@]}" "${lun[1]}" lost
client_expect a "set data 0" EREMOTEIO
expect "the other guards learn of the error" test -s "$guards/pool0.errors"
expect_exit 1 tool 2 lock -n pool0 data true
client_expect a "set data 0"
expect_exit 74 tool 1 lock pool0 data "${put[@]}" "${lun[1]}" lost
expect_output "${lun[1]}: Failed to flush the page cache"

say "A failed writeback is reported even if another program has received the error."
expect_exit 74 tool 1 lock pool0 data -c "${put[*]} ${lun[1]} lost; ! sync -d ${lun[1]}"
say "The writes of the command are confirmed although a child keeps the lock."
expect_exit 74 tool 1 lock pool0 data -c "${put[*]} ${lun[1]} lost; read line <$LAB/go >/dev/null 2>&1 &"
expect_output "${lun[1]}: Failed to flush the page cache.* Buffered writes may be lost"
expect_exit 1 tool 2 lock -n pool0 data true
echo >"$LAB/go"
expect_exit 74 tool 1 lock pool0 data -c "${put[*]} ${lun[1]} lost; sleep 0.01 &"
say "The error also survives a restart of the daemon, and is reported for a partition."
# After a failed unlock, the daemon releases the lock only when its own writeback has succeeded.
client_expect a "set data $EXCLUSIVE $((BUFFERED | AWAIT))"
"${put[@]}" "${lun[1]}" lost
expect_exit 1 sync -d "${lun[1]}"
restart_daemon USR2 1
client_expect a "set data 0" EREMOTEIO
say "The replacement of a killed guard fails the release, although the client has just received an error."
print_guards 1 | xargs kill -KILL
must 30 "the guard is replaced" lab_has_logged 1 'gets a new ringfence-cache'
client_expect a "set data 0" EREMOTEIO
client_expect a "set data 0"
lab_path_repair 1
lab_path_fail 3 write
expect_exit 74 tool 1 lock pool0 data -c "${put[*]} ${parted[1]} lost; ! sync -d ${parted[1]}"
lab_path_repair 3

say "The caches are flushed although the job does not see the configured name of the LUN."
expect_exit 0 tool 2 lock pool0 data head -c 1 "${parted[2]}"
expect_exit 0 tool 1 lock pool0 data "${put[@]}" "${parted[1]}" 1
expect_exit 0 unshare --mount sh -c 'mount -t tmpfs none "$0" && exec "$@"' "$LAB/by-id2" \
	"$LAB_BIN/ringfence" --socket "$(lab_socket 2)" lock pool0 data -c \
	"${put[*]} ${parted[2]} \$((\$(head -c 1 ${parted[2]}) + 1))"
expect_value 1 "${parted[1]}" 2

say "A name that disappears under the lock does not prevent the writeback, but prevents the next grant."
expect_exit 0 tool 2 lock pool0 data -c "${put[*]} ${parted[2]} renamed; mv $LAB/by-id2/parted $LAB/by-id2/other"
expect_value 1 "${parted[1]}" renamed
expect_exit 74 tool 2 lock pool0 data touch "$LAB/ran"
expect_output 'by-id2/parted: Failed to flush the page cache: No such file'
expect "the command has not run" test ! -e "$LAB/ran"
say "A missing LUN does not keep a lock without buffered I/O."
expect_exit 0 tool 2 lock --no-flush pool0 data true
expect_exit 0 tool 1 lock -n pool0 data true
mv "$LAB/by-id2/other" "$LAB/by-id2/parted"

say "The previous device is written back if the name moves to another device under the lock."
lab_attach_loop "$LAB_DISKS/parted"
lab_exclude_udev "$LAB_LOOP"
expect_exit 0 tool 2 lock pool0 data -c "${put[*]} ${parted[2]} relinked; ln -sfn $LAB_LOOP $LAB/by-id2/parted"
expect_value 1 "${parted[1]}" relinked
ln -sfn "${parted[2]%p1}" "$LAB/by-id2/parted"

say "The lock of a killed program stays held until its pages are written."
client_expect a "set data $EXCLUSIVE $((BUFFERED | AWAIT))"
"${put[@]}" "${lun[1]}" killed
lab_path_stall 1
client_kill a
tool 2 lock -w 0.3 pool0 data true && was_free=yes
lab_status_is 1 '.processes[0] | .state == "writes-back" and .command == "ringfence-cache"' && was_named=yes
"$LAB_BIN/rf-stack" leftover "${lun[1]}" && was_searched=yes
lab_path_resume 1
expect "the search for users ends while the LUN hangs" [ -n "${was_searched-}" ]
expect "the status names the delay" [ -n "${was_named-}" ]
expect "the lock is held during the writeback" [ -z "${was_free-}" ]
expect_value 2 "${lun[2]}" killed

# Only cachestat(2) shows that a mapped page has stayed in the cache.
printf '6.5\n%s\n' "$(uname -r)" | sort -CV || exit 0
say "A page that another program has mapped is dropped too."
python3 -c 'import mmap, sys, signal
page = mmap.mmap(0, 4096, prot=mmap.PROT_READ)
print(page[0], flush=True)
signal.pause()' <"${lun[2]}" >"$LAB/mapped" &
LAB_PIDS+=($!)
must 30 "the page is mapped" test -s "$LAB/mapped"
expect_exit 0 tool 1 lock pool0 data "${put[@]}" "${lun[1]}" mapped
expect_value 2 "${lun[2]}" mapped
