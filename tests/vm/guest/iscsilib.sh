# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Starts the kernel's iSCSI target on the loopback interface, with one target port and no LUN.
. ./lib.sh
IQN=iqn.2026-01.test.ringfence
mkdir -p /run/lock
echo root:x:0:0::/:/bin/sh >/etc/passwd
modprobe -a sd_mod iscsi_tcp
ip link set lo up
lio start
sessions=0

# log_in HOST: open a session for the initiator of HOST. The first session is SCSI host 0.
# No iscsid runs to recover a session, so nothing in it may time out.
log_in() {
	sessions=$((sessions + 1))
	lio admit host$1
	lio tune nopin_timeout 0
	lio listen 127.0.0.$sessions:3260
	iscsistart -i $IQN:host$1 -t $IQN:array -g 1 -a 127.0.0.$sessions \
		-P 'node.conn[0].timeo.noop_out_interval=0' -P 'node.conn[0].timeo.noop_out_timeout=0' >/tmp/out 2>&1 ||
		{ not_ok "host $1 logs in: $(cat /tmp/out)"; exit 1; }
}
