# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs one node of tests/vm/lifecycle. The node executes the commands that arrive on the third
# serial line until the VM is stopped.
. ./lib.sh
node=$(sed -n 's/.*rf.node=\([0-9]*\).*/\1/p' /proc/cmdline)
for m in virtio_pci virtio_scsi sd_mod virtio_net dm-multipath dm-round-robin loop dm-flakey ext4 xfs; do modprobe $m; done
load_module
mkdir -p /run /var/run /var/lib/ringfence
hostname host$node
/bin/ip addr add 10.99.0.$node/24 dev eth0
/bin/ip link set eth0 up
export RINGFENCE_SOCKET=/tmp/node.sock DM_DISABLE_UDEV=1

# link_disk TARGET NAME: create /dev/NAME for a disk of print_node_disks in tests/lib/lab/san.sh.
link_disk() {
	set -- "$2" /sys/class/scsi_disk/*:*:$1:*/device/block/*
	[ -b "/dev/${2##*/}" ] && ln -s "/dev/${2##*/}" "/dev/$1"
}
for d in 0:path-a 1:quorum 3:path-b; do
	until_true 30000 link_disk ${d%:*} ${d#*:} || not_ok "no disk $d"
done

# These scripts replace multipathd and ssh, which need a complete system. `make demo-san` runs the
# same commands with the real programs.
cat >/bin/multipathd <<-'END'
	#!/bin/sh
	table="0 $(blockdev --getsz /dev/path-a) multipath 0 0 1 1 round-robin 0 2 1 /dev/path-a 1 /dev/path-b 1"
	case "$1 $2" in
	"add map") dmsetup create -u mpath-rf "$3" --table "$table" && dmsetup mknodes "$3" ;;
	"resize map") dmsetup load "$3" --table "$table" && dmsetup resume "$3" ;;
	*) exit 1 ;;
	esac
END
cat >/bin/remote <<-'END'
	#!/bin/sh
	reply=$(echo "$2" | nc "10.99.0.${1#host}" 2222) || exit 255
	echo "$reply" | sed -n 's/^out //p'
	echo "$reply" | sed -n 's/^err //p' >&2
	exit "${reply##* }"
END
cat >/bin/serve-remote <<-'END'
	#!/bin/sh
	read -r line
	sh -c "$line" </dev/null >/tmp/out 2>/tmp/err
	status=$?
	sed 's/^/out /' /tmp/out
	sed 's/^/err /' /tmp/err
	echo "status $status"
END
chmod 755 /bin/multipathd /bin/remote /bin/serve-remote
nc -ll -p 2222 -e /bin/serve-remote &

# configure LINE...: write the key and the configuration, with these lines for the volume.
configure() {
	cp /test/key /tmp/key
	printf '%s\n' "[volume vol0]" "device = /dev/data" "area = /dev/quorum" "$@" |
		node_conf san $node eth0 /tmp/key | sed '/^name/a hosts = host1, host2' >/tmp/node.conf
}
use_multipath() { multipathd add map mp && ln -sf /dev/mapper/mp /dev/data; }
cluster() { ringfence "$@" --config /tmp/node.conf --ssh remote; }
is_gate_on() { dmsetup deps vol0+lease | grep -qF "$(printf '(%d, %d)' "0x$(stat -Lc %t "$1")" "0x$(stat -Lc %T "$1")")"; }
is_gate_unused() { dmsetup table vol0+lease | grep -q ' 0 4294967295 ' || dmsetup status vol0 | grep -q state=closed; }
has_mib() { [ "$(blockdev --getsz "$1")" = $(($2 * 2048)) ]; }
filesystem_mib() { df -m /mnt | awk 'END { print $(NF - 4) }'; }

# The writer records in /tmp/write-errors why it has stopped.
start_writer() {
	rm -f /tmp/stop
	while [ ! -e /tmp/stop ] && dd if=/test/key of=/mnt/log conv=fsync status=none; do
		usleep 200000
	done >/tmp/write-errors 2>&1 &
	writer=$!
}
stop_writer() { : >/tmp/stop && wait $writer && ! grep . /tmp/write-errors; }
. ./orders.sh
