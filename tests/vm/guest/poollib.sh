# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Builds a pool of three hosts and two LUNs on the kernel's iSCSI target, and sends requests to
# its fencers. Host H has the paths 0 and 1 to LUN L, and the multipath map /dev/mapper/hH-L.
# The medium of LUN L is /dev/ramL. LUN 1 has a second route to it, on which a write can stall.
. ./iscsilib.sh
for m in dm-switch dm-multipath dm-round-robin loop; do modprobe $m; done
dmesg -n 3
AT=$((8 << 20)) # The test block is at this byte offset.
GRACE_MS=200
DRAINED=8 # See RF_FENCE_DRAINED.
POOL=area=00000000000000000000000000000002

make_map() { echo "0 $SECTORS $2" | dmsetup create -u "${3:-test}-$1" $1 && dmsetup mknodes $1; } # NAME TARGET [UUID]
path_dir() { echo /sys/class/scsi_device/$((2 * $1 - 2 + $3)):0:0:$2/device/block/*; } # HOST LUN PATH
path_node() { echo "/dev/$(basename "$(path_dir "$@")")"; }
# The node of a disk exists before its probe ends with this message. In Linux 6.12, a change of the queue limits
# deadlocks with the probe. queue_attr_store() (block/blk-sysfs.c) freezes the queue and then waits for the lock
# of the limits, which sd_revalidate_disk() (drivers/scsi/sd.c) holds while it sends commands.
has_path() { dmesg | grep -qF "[$(basename "$(path_dir "$@")")] Attached SCSI disk"; }
multipath_target() { # HOST LUN PATH...
	local host=$1 lun=$2 path
	shift 2
	printf 'multipath 0 0 1 1 round-robin 0 %s 1' $#
	for path in "$@"; do printf ' %s 1' "$(path_node $host $lun $path)"; done
}
use_paths() { echo "0 $SECTORS $(multipath_target "$@")" | dmsetup load h$1-$2 && dmsetup resume h$1-$2; }
# hide_path HOST LUN PATH: move a path to the map `hidden`. The hosts share one kernel, so each of their
# fencers would treat a path without a map as its own new path.
hide_path() { make_map hidden "$(multipath_target "$@")" mpath && use_paths $1 $2 $((1 - $3)); }
set_paths() { # HOST offline|running
	local lun path
	for lun in 0 1; do for path in 0 1; do echo $2 >"$(path_dir $1 $lun $path)/device/state"; done; done
}

make_map array0 "linear /dev/ram0 0"
make_map slow "linear /dev/ram1 0"
make_map array1 "switch 2 2048 0 /dev/ram1 0 /dev/mapper/slow 0"
dmsetup message array1 0 set_region_mappings 0:0 R1,3f
for host in 1 1 2 2 3 3; do log_in $host; done
lio add 0 /dev/mapper/array0
# LUN 1 has another vendor name, as on an appliance.
lio add 1 /dev/mapper/array1 vendor=OTHER
for lun in 0 1; do
	for host in 1 2 3; do
		for path in 0 1; do
			echo "0 0 $lun" >/sys/class/scsi_host/host$((2 * host - 2 + path))/scan
			until_true 5000 has_path $host $lun $path || { not_ok "host $host lacks LUN $lun"; exit 1; }
			echo 300 >"$(path_dir $host $lun $path)/device/timeout"
		done
		make_map h$host-$lun "$(multipath_target $host $lun 0 1)" mpath
	done
done

run_fencer() { # HOST
	rfvm fence /bin/ringfence-fencer reservation device=/dev/mapper/h$1-1 device=/dev/mapper/h$1-0 $POOL \
		volume=$(($1 - 1)) node=$1 pool=1 grace-ms=$GRACE_MS abort-ms=400 2>>/tmp/fencer.err
}
# start_host HOST: start the host's fencer. Descriptor 3 + HOST carries its requests.
start_host() {
	rm -f /tmp/requests$1 && mkfifo /tmp/requests$1 && : >/tmp/replies$1
	(exec 4>&- 5>&- 6>&- && run_fencer $1 </tmp/requests$1 >>/tmp/replies$1) &
	eval "fencer$1=$!; exec $((3 + $1))>/tmp/requests$1"
	until_true 20000 test -s /tmp/replies$1 && request $1 wait >/dev/null
}
stop_host() { eval "exec $((3 + $1))>&-; wait \$fencer$1"; }
request() { # HOST REQUEST: print the reply
	: >/tmp/replies$1
	echo "$2" >/tmp/requests$1
	until_true 20000 test -s /tmp/replies$1 || return
	# Each LUN reports a lost key, so skip the notifications that precede the reply.
	if [ "${3:-$2}" != wait ] && grep -q '^shut' /tmp/replies$1; then request $1 wait skip; else cat /tmp/replies$1; fi
}
evict() { request $1 "evict $3 ${4:-0} $2"; } # HOST VICTIM EPOCH [EVIDENCE]
# confirm HOST EPOCH COMMAND...: confirm the epoch as the daemon would, and run the command.
confirm() {
	echo "confirm $2" >/tmp/requests$1
	shift 2
	"$@"
}
matches() { # NAME PATTERN TEXT
	# shellcheck disable=SC2254 # a pattern is wanted
	case $3 in
	$2) ok "$1" ;;
	*) not_ok "$1: '$3' is not '$2'"; tail -n 4 /tmp/fencer.err; dmesg | tail -n 8 ;;
	esac
}
join() { matches "host $1 joins with epoch $2" "ok $2*ok $2*" "$(request $1 "evict $2" && request $1 "grant $2")"; }

# Print the number of paths, to both LUNs, on which the array accepts a write of HOST.
count_writable() {
	local lun path
	for lun in 0 1; do for path in 0 1; do rfvm io "$(path_node $1 $lun $path)" write 0 1; done; done | grep -c '^ok'
}
count_keys() { lio registrations 1 | grep -c "$IQN:host$1"; } # HOST, on LUN 1
has_keys() { [ "$(count_keys $1)" = $2 ]; }
has_mapped_paths() { dmsetup deps h$1-1 | grep -q "^$2 dep"; } # HOST COUNT, on LUN 1
read_medium() { dd if=/dev/ram1 bs=4096 skip=$((AT / 4096)) count=1 iflag=direct 2>/dev/null | head -c 1; }

is_write_stalled() { [ "$(awk '{ print $2 }' "/sys/block/dm-$(dmsetup info -c --noheadings -o minor array1)/inflight")" -gt 0 ]; }
# stall_write HOST: write "o" to the test block, and hold that write in the array's back end.
stall_write() {
	dmsetup suspend --noflush --nolockfs slow && dmsetup message array1 0 set_region_mappings 8:1
	rfvm io /dev/mapper/h$1-1 write $AT 111 >/dev/null 4>&- 5>&- 6>&- &
	stalled=$!
	until_true 20000 is_write_stalled || not_ok "no write of host $1 stalls"
	dmsetup message array1 0 set_region_mappings 8:0
}
# are_resets_pending COUNT: succeed if that many fencers wait for a reset.
are_resets_pending() {
	[ "$(for pid in $(pidof ringfence-fencer); do cat /proc/$pid/task/*/stack; done 2>/dev/null | grep -c iscsi_eh_device_reset)" = $1 ]
}
release_write() { dmsetup resume slow && wait $stalled; }

# start_load HOST...: write large blocks to both LUNs until stop_load, which checks for errors.
start_load() {
	local host lun
	: >/tmp/loading && : >/tmp/load
	for host in "$@"; do
		for lun in 0 1; do
			(
				exec 4>&- 5>&- 6>&-
				while [ -e /tmp/loading ]; do
					dd if=/dev/zero of=/dev/mapper/h$host-$lun bs=1M seek=16 count=16 oflag=direct conv=notrunc 2>/dev/null
					echo $? >>/tmp/load
				done
			) &
			loaders="${loaders:-} $!"
		done
	done
	until_true 20000 test -s /tmp/load
}
stop_load() { # NAME
	rm /tmp/loading
	wait $loaders
	loaders=
	is "$1" 0 "$(sort -u /tmp/load)"
}
