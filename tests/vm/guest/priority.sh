# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Measures the daemon's writes to its quorum disk while all CPUs are busy. The test uses the
# disk directly, through dm-linear, and through dm-multipath. For dm-multipath, io_uring submits
# the writes from a worker thread, which must have the daemon's priority too.
. ./lib.sh
modprobe sd_mod
modprobe dm-multipath && modprobe dm-round-robin || not_ok "no dm-multipath"
modprobe scsi_debug dev_size_mb=64 delay=0 || not_ok "no scsi_debug"
found() { ls -d /sys/bus/pseudo/drivers/scsi_debug/adapter*/host*/target*/*:*/block/sd* 2>/dev/null; }
until_true 10000 found >/dev/null || not_ok "no disk of scsi_debug"
disk=/dev/$(basename "$(found)")
sectors=$(blockdev --getsz "$disk")
mkdir -p /run /var/run /tmp/pr
/bin/ip link set lo up
ringfence keygen /tmp/pr/key 2>/dev/null
# shellcheck disable=SC2046 # words are wanted
ringfence format --cluster vm --nodes 1 --volume vol --yes $(timing) "$disk" >/tmp/pr/format 2>&1 ||
	{ not_ok "format"; cat /tmp/pr/format; }
echo "0 $sectors linear $disk 0" | dmsetup create lin && dmsetup mknodes lin
echo "0 $sectors multipath 0 0 1 1 round-robin 0 1 1 $disk 1" | dmsetup create mp && dmsetup mknodes mp
tool() { chrt -r 50 timeout $((10 * SLOW)) ringfence --socket /tmp/pr/sock "$@"; }
leads() { tool is-leader vol >/dev/null 2>&1; }
# of the threads that io_uring made for the daemon: the policy, 0 = ordinary, 2 = round-robin
policies() { cat /proc/$daemon/task/*/stat 2>/dev/null | sed -n 's/.*(iou-wrk[^)]*) //p' | cut -d' ' -f39 | sort -u | tr '\n' ' '; }
# measure NAME DEVICE
measure() {
	node_conf vm 1 lo /tmp/pr/key >/tmp/pr/conf <<-END
		[volume vol]
		device = /dev/ram0
		area = $2
		fence = expiry
	END
	ringfenced --config /tmp/pr/conf --socket /tmp/pr/sock >/tmp/pr/log 2>&1 &
	daemon=$!
	until_true 20000 leads || { not_ok "$1: nobody leads"; tail /tmp/pr/log; }
	hogs=
	for i in 1 2 3 4 5 6 7 8; do
		while :; do :; done &
		hogs="$hogs $!"
	done
	: >/tmp/pr/us
	for i in $(seq 30); do
		tool --json status | tr ',' '\n' | sed -n 's/.*"write_us": *\([0-9]*\).*/\1/p' | head -n 1 >>/tmp/pr/us
		usleep 50000
	done
	workers=$(policies)
	losses=$(grep -c ' losing ' /tmp/pr/log)
	# shellcheck disable=SC2086 # words
	kill $hogs
	sort -n /tmp/pr/us | awk -v name="$1" -v workers="${workers:-none}" -v losses="$losses" '{ v[NR] = $1 }
		END { printf "# write below a busy host, %s: median_us=%d p90_us=%d max_us=%d workers=%s losses=%d\n", name, v[int((NR + 1) / 2)], v[int(NR * 0.9)], v[NR], workers, losses }'
	kill -TERM $daemon
	wait $daemon
}
measure disk "$disk"
measure dm-linear /dev/mapper/lin
measure dm-multipath /dev/mapper/mp
case $workers in
'') not_ok "dm-multipath: no worker was seen: is this kernel another one?" ;;
*0*) not_ok "dm-multipath: a worker of ordinary priority submits for the daemon" ;;
*) ok "dm-multipath: workers have the daemon's priority" ;;
esac
