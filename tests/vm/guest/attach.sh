# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Tests `ringfence attach` and `ringfence detach`, both without a daemon and while a daemon
# leads.
. ./lib.sh
load_module
mkdir -p /run /var/run /tmp/at
/bin/ip link set lo up
ringfence keygen /tmp/at/key 2>/dev/null
# shellcheck disable=SC2046 # words are wanted
ringfence format --cluster vm --nodes 1 --volume vol --yes $(timing) /dev/ram0 >/tmp/at/format 2>&1 ||
	{ not_ok "format"; cat /tmp/at/format; }
conf() { # FENCE CLUSTER
	node_conf "$2" 1 127.0.0.9 /tmp/at/key >/tmp/at/conf <<-END
		[volume vol]
		device = /dev/ram0
		area = ${AREAS:-/dev/ram0}
		$1
	END
}
# once ATTACH-OR-DETACH VOLUME: exit code and answer
once() {
	ringfence "$1" --config /tmp/at/conf "$2" >/tmp/at/answer 2>&1
	echo "$? $(tail -n 1 /tmp/at/answer)"
}
like() { # NAME PATTERN GOT
	# shellcheck disable=SC2254 # a pattern is wanted
	case $3 in
	$2) ok "$1" ;;
	*) not_ok "$1: '$3' is not like '$2'" ;;
	esac
}

conf "fence = expiry" vm
like "a volume without a gate" "78 *requires fence = gate*" "$(once attach vol)"
conf "fence = gate" elsewhere
like "another cluster's disk" "65 *belongs to cluster 'vm'*" "$(once attach vol)"
conf "fence = gate" vm
like "no such volume" "105 *Volume 'nosuch' is not defined*" "$(once attach nosuch)"
echo "0 2048 linear /dev/ram1 0" | dmsetup create vol
like "a device that is no gate is left alone" "107 *exists and is not a ringfence gate*" "$(once attach vol)"
like "also by detach" "107 *is not a ringfence gate*" "$(once detach vol)"
dmsetup remove vol
like "nothing to detach" "0 *does not exist" "$(once detach vol)"

like "attach" "0 /dev/mapper/vol is attached. It rejects writes*" "$(once attach vol)"
is "closed" closed "$(field state)"
is "refuses writes" ENODEV "$(io write 0 1)"
is "lets reads pass" ok "$(io read 0)"
table=$(dmsetup table vol)
exec 5<"$DEV"
like "attach again changes nothing" "0 *is attached. It rejects writes*" "$(once attach vol)"
is "same instance" "$table" "$(dmsetup table vol)"
like "detach says who has it open" "1 Cannot remove gate vol, which is in use by:*process $$ (sh)*" "$(once detach vol)"
exec 5<&-
like "detach" "0 /dev/mapper/vol was removed" "$(once detach vol)"
is "gone" "" "$(dmsetup ls | grep ^vol)"

# beside a daemon
ringfenced --config /tmp/at/conf --socket /tmp/at/sock >/tmp/at/log 2>&1 &
daemon=$!
leads() { timeout $((2 * SLOW)) ringfence --socket /tmp/at/sock is-leader vol >/dev/null 2>&1; }
until_true 20000 leads && ok "the only node leads" || { not_ok "the only node does not lead"; tail /tmp/at/log; }
is "attach loads the daemon's table" "$table" "$(dmsetup table vol)"
epoch=$(field epoch)
like "attach leaves an open gate alone" "0 *already exists and serves epoch $epoch" "$(once attach vol)"
like "detach, too" "1 Cannot remove gate vol, which serves epoch $epoch. *ringfence resign*" "$(once detach vol)"
is "it is still open" "open $epoch" "$(field state) $(field epoch)"
is "and writes" ok "$(io write 0 33)"
exec 5<"$DEV"
timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock pause 5<&-
timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock resign vol 5<&-
until_true 10000 state_is shut && ok "resigned" || not_ok "resigned, but the gate is $(field state)"
like "no new instance for who has the old one open" "*still open from an older epoch. Unmount or stop its users: process $$ (sh)*" "$(once attach vol)"
exec 5<&-
like "a new instance" "0 *is attached. It rejects writes*" "$(once attach vol)"
is "never opened" "closed 0" "$(field state) $(field epoch)"
like "detach beside the daemon" "0 *was removed" "$(once detach vol)"
timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock resume
until_true 20000 leads && ok "the daemon makes it again when it leads" || { not_ok "no leader after resume"; tail /tmp/at/log; }
until_true 2000 state_is open || not_ok "open again"
kill -TERM $daemon
wait $daemon
once detach vol >/dev/null

# Of three quorum disks a majority does for a new epoch, whether the third is lost or hangs.
AREAS=/dev/ram1,/dev/mapper/q2,/dev/ram3
echo "0 16384 linear /dev/ram2 0" | dmsetup create q2 && dmsetup mknodes q2
# shellcheck disable=SC2046,SC2086 # words are wanted
ringfence format --cluster vm3 --nodes 1 --volume vol --yes $(timing) $(echo $AREAS | tr , ' ') >/tmp/at/format 2>&1 ||
	{ not_ok "format of three"; cat /tmp/at/format; }
conf "fence = gate" vm3
like "attach, three disks" "0 *is attached. It rejects writes*" "$(once attach vol)"
table=$(dmsetup table vol)
dd if=/dev/mapper/q2 of=/tmp/at/lost bs=1M count=4 2>/dev/null
dd if=/dev/zero of=/dev/mapper/q2 bs=1M count=4 oflag=direct 2>/dev/null
like "attach without one of them" "0 *is attached. It rejects writes*" "$(once attach vol)"
is "a majority is there: the instance stays" "$table" "$(dmsetup table vol)"
once detach vol >/dev/null
like "attach anew without it" "0 *is attached. It rejects writes*" "$(once attach vol)"
is "it is absent" 1 "$(dmsetup table vol | grep -c ' 3 1:1 [0-9]* - 0 1:3 [0-9]*$')"
daemon_leads() { # NAME
	ringfenced --config /tmp/at/conf --socket /tmp/at/sock >/tmp/at/log 2>&1 &
	daemon=$!
	must_lead "$1"
}
must_lead() {
	until_true 20000 leads && ok "$1: leads" || { not_ok "$1: nobody leads"; tail /tmp/at/log; }
	until_true 2000 state_is open || not_ok "$1: the gate is $(field state)"
	is "$1: writes" ok "$(io write 0 34)"
}
daemon_leads "two of three"
dd if=/tmp/at/lost of=/dev/mapper/q2 bs=1M oflag=direct 2>/dev/null
kill -TERM $daemon
wait $daemon
like "all three again" "0 *is attached. It rejects writes*" "$(once attach vol)"
is "none is absent" "$table" "$(dmsetup table vol)"

conf "fence = gate
		priority = 0" vm3
ringfenced --config /tmp/at/conf --socket /tmp/at/sock >/tmp/at/log 2>&1 &
daemon=$!
joined() { timeout $((2 * SLOW)) ringfence --socket /tmp/at/sock status 2>/dev/null | grep -q ' standby '; }
until_true 20000 joined || { not_ok "a follower"; tail /tmp/at/log; }
dmsetup suspend --noflush --nolockfs q2
conf "fence = gate" vm3
timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock reload >/tmp/at/answer 2>&1 || { not_ok "reload"; cat /tmp/at/answer; }
must_lead "one of three hangs"
# This gate has a read stuck on q2, and its destructor waits for that read.
for round in 1 2; do
	epoch=$(field epoch)
	timeout $((10 * SLOW)) ringfence --socket /tmp/at/sock resign vol
	has_later_epoch() { [ "$(field epoch)" -gt "$epoch" ]; }
	until_true 20000 has_later_epoch || not_ok "no new epoch while a quorum disk hangs"
	must_lead "epoch $round after the disk began to hang"
done
dmsetup resume q2
kill -TERM $daemon
wait $daemon
once detach vol >/dev/null
dmsetup remove --retry q2
unload_module
