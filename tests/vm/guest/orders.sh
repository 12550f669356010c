# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR disable=SC2154 # node is of who sources this
# The nodes of the SAN labs source this file last. It executes the commands that the host sends
# on a dedicated serial line (see on() in tests/lib/lab/san.sh). A command can use the functions
# of this file and of the node's script. The daemon writes its log to the normal output of the
# VM.

# This hook maintains the file from which a writer (tests/vm/san.c) learns that its node leads.
mkdir -p /etc/ringfence/hooks.d
cat >/etc/ringfence/hooks.d/lead <<-'END'
	#!/bin/sh
	# ringfence-events: promote demote
	[ "$1" = promote ] && : >"/tmp/lead.$2"
	[ "$1" = demote ] && rm -f "/tmp/lead.$2"
	exit 0
END
chmod 755 /etc/ringfence /etc/ringfence/hooks.d /etc/ringfence/hooks.d/lead

begin() {
	ringfenced --config /tmp/node.conf --socket /tmp/node.sock >&9 2>&9 8>&- &
	daemon=$!
}
tool() { timeout 20 ringfence --socket /tmp/node.sock "$@"; }
# order ARGUMENT...: run a command that uses only the quorum disks, in the background. Its exit
# status is written to /tmp/order.rc.
order() {
	rm -f /tmp/order.rc
	(ringfence --json "$@" --config /tmp/node.conf >/tmp/order 2>&1; echo $? >/tmp/order.rc) &
}
doctor() { timeout 100 ringfence --socket /tmp/node.sock doctor --config /tmp/node.conf "$@"; }
# Print the process IDs of the daemon and all of its descendants.
whole() {
	cat /proc/[0-9]*/stat 2>/dev/null | sed 's/(.*)/-/' | awk -v root=$daemon '{ up[$1] = $4 }
		END { for (p in up) { for (q = p; q > 1 && q != root; q = up[q]); if (q == root) printf "%s ", p } }'
}
serve_commands "node $node"
