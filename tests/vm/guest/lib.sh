# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash disable=SC2034 # variables are for those who source it
# The scripts that run inside a test VM source this library. The data is on /dev/ram0, starting
# at 1 MiB. The claim region is in the first MiB.

DEV=/dev/mapper/vol
CLUSTER=00000000-0000-0000-0000-000000000001
AREA=00000000-0000-0000-0000-000000000002
LIFE=77
SECTORS=131072
REGION=8

# All durations are multiplied by SLOW, because a debug kernel is slow.
SLOW=$(sed -n 's/.*rf.slow=\([0-9]*\).*/\1/p' /proc/cmdline)
SLOW=${SLOW:-1}

# ok and skip create /tmp/checked, so that `together` can detect a script that has checked
# nothing.
ok() { echo "ok $*" && : >/tmp/checked; }
skip() { echo "skip $*" && : >/tmp/checked; }
not_ok() { echo "not ok $*"; }

# is NAME EXPECTED ACTUAL: check that two values are equal.
is() {
	if [ "$2" = "$3" ]; then ok "$1"; else
		not_ok "$1: expected '$2', got '$3'"
		dmsetup status vol 2>/dev/null | sed 's/^/    /'
		dmesg | tail -n 2 | sed 's/^/    /'
	fi
}

# within NAME LOW HIGH ACTUAL: check that a number is in the inclusive range.
within() {
	if [ "$4" -ge "$2" ] && [ "$4" -le "$3" ]; then ok "$1 ($4)"; else not_ok "$1: $4 is not in $2..$3"; fi
}

# Print the time since boot in hundredths of a second, without starting a process.
uptime_cs() { read -r up _ </proc/uptime && echo "${up%.*}${up#*.}"; }

# until_true LIMIT_MS COMMAND...: run COMMAND every 10 ms until it succeeds or the limit is
# reached. Only the pauses count towards LIMIT_MS, because COMMAND is slow on a busy machine.
# The total time is limited to about ten times LIMIT_MS.
until_true() {
	local left=$(($1 * SLOW / 10)) end=$(($(uptime_cs) + $1 * SLOW + 100))
	shift
	while ! "$@"; do
		left=$((left - 1))
		[ $left -gt 0 ] && [ "$(uptime_cs)" -lt $end ] || return 1
		usleep 10000
	done
}

# lasts MS: let an injected fault last that long. Do not use it to wait for a result.
lasts() { usleep $(($1 * SLOW * 1000)); }

clock() { rfvm clock; }
field() { dmsetup status "${2:-vol}" | tr ' ' '\n' | sed -n "s/^$1=//p"; }
state_is() { [ "$(field state)" = "$1" ]; }
checks_are() { [ "$(field checks)" -ge "$1" ]; }
# more_checks N: wait until the gate has read the claim region N more times.
more_checks() { until_true 10000 checks_are $(($(field checks) + $1)); }
# renew_on EPOCH MS [SECONDS]: imitate a daemon that renews its grant ten times a second, even
# after errors. It runs until renew_off, or for at most SECONDS (default: 120). The results are
# written to /tmp/renewals.
renew_on() {
	rfvm renew vol $1 $LIFE $(($2 * SLOW)) 100 $((${3:-120} * SLOW)) >/tmp/renewals &
	renewer=$!
}
renew_off() {
	[ -n "$renewer" ] || return 0
	kill $renewer 2>/dev/null
	wait $renewer 2>/dev/null
	renewer=
}
# renew_while SECONDS EPOCH MS COMMAND...: renew the grant while COMMAND succeeds, for at most
# SECONDS.
renew_while() {
	local end=$(($(uptime_cs) + $1 * SLOW * 100))
	renew_on $2 $3 $1
	shift 3
	while "$@" && [ "$(uptime_cs)" -lt $end ]; do usleep 100000; done
	renew_off
}
region() { local verb=$1; shift; rfvm "$verb" /dev/ram0 $((REGION * 512)) "$@"; }
io() { rfvm io "$DEV" "$@"; }

# `listen` starts to record the uevents of gates. `told_in_order STATE/REASON...` succeeds if
# these events of epoch 5 have arrived in this order. Other events may occur between them.
listen() {
	rfvm uevents >/tmp/uevents &
	listener=$!
	until_true 3000 test -s /tmp/uevents || not_ok "listens for uevents"
}
told_in_order() {
	local state why epoch word
	while read -r word state epoch why; do
		[ "$epoch" = RINGFENCE_EPOCH=5 ] || continue
		[ "${state#*=}/${why#*=}" != "$1" ] || shift
		[ $# -gt 0 ] || return 0
	done </tmp/uevents
	return 1
}
# uevents NAME STATE/REASON...: check that these uevents arrive in order, and stop recording.
uevents() {
	local name=$1
	shift
	until_true 3000 told_in_order "$@" && ok "$name: $*" || { not_ok "$name: not $*"; cat /tmp/uevents; }
	kill $listener
}

# table [LEASE_MS CHECK_MS HOLD_MS] [REGIONS] [FEATURES]: print the device-mapper table of a
# gate.
table() {
	echo "0 $SECTORS ringfence ${DATA:-/dev/ram0} ${DATA_OFFSET:-2048} ${NODE:-2} 0 3 4096 $CLUSTER $AREA $((${1:-2000} * SLOW)) $((${2:-200} * SLOW)) $((${3:-500} * SLOW)) ${4:-1 ${CLAIM:-/dev/ram0} $REGION} $5"
}

make_gate() {
	table "$@" | dmsetup create vol && dmsetup mknodes vol
}

drop_gate() {
	dmsetup remove --retry vol || { not_ok "cannot remove the gate"; dmsetup info vol; }
}

msg() { dmsetup message vol 0 "$@" 2>/tmp/msg.err; }

# grant EPOCH MS [INCARNATION]: send a grant to the gate, and print "ok" or the error.
grant() {
	if msg grant "$1" $(($(clock) + $2 * SLOW * 1000000)) "${3:-$LIFE}"; then echo ok; else
		sed -n 's/.*failed: //p' /tmp/msg.err | head -n 1
	fi
}

own() { region epoch "$1" "${2:-2}" "${3:-$LIFE}"; }

load_module() { insmod /dm-ringfence.ko || not_ok "the module does not load"; }
unload_module() { rmmod dm_ringfence && ok "module unloads" || not_ok "module unloads"; }

# Enforce module signatures until the VM stops, as Secure Boot does. The kernel then rejects
# dm-ringfence, which is installed but unsigned, and still loads its own modules on demand.
signed_modules_only() {
	[ ! -e /sbin/modprobe ] || return 0
	ln -s /bin/busybox /sbin/modprobe
	cp /dm-ringfence.ko /lib/modules/*/
	echo "dm-ringfence.ko:" >>"/lib/modules/$(uname -r)/modules.dep"
	echo 1 >/sys/module/module/parameters/sig_enforce
	is "the kernel refuses our module" 1 "$(modprobe dm-ringfence 2>&1 | grep -c 'Key was rejected')"
}

# Print the timing options of `ringfence format` for tests with daemons. With the default SLOW
# factor, the lease is 2500 ms.
timing() {
	for t in heartbeat=125 suspect=450 lease=1250 grace=250 hold=200 isolation=600 slot-timeout=1250 in-flight=1250; do
		echo "--${t%=*} $((${t#*=} * SLOW))ms"
	done
}

# node_conf CLUSTER NODE NETWORK KEY-FILE: print the configuration of a daemon, followed by standard
# input. NETWORK is the name of an interface for multicast, or the IPv4 address of a peer.
node_conf() {
	local network="interface = $3
multicast = 239.255.74.11"
	case $3 in
	[0-9]*) network="peers = $3" ;;
	esac
	cat <<-END
		[cluster]
		name = $1
		node-id = $2
		[network]
		$network
		[auth]
		key-file = $4
	END
	cat
}

# lio VERB ARGUMENT...: control the kernel's iSCSI target (tests/lib/vm/array), and report a failure.
lio() { array lio "$@" || { not_ok "array lio $*" && false; }; }

# serve_commands NAME: print "NAME listens", and then execute the commands that the host sends on a PCI
# serial line (see on() in tests/lib/lab/san.sh). Descriptor 9 is the normal output of the VM. Without
# such a line, only wait until the VM is stopped.
serve_commands() {
	for tty in /sys/class/tty/ttyS*; do
		readlink -f $tty/device | grep -q /pci && orders=/dev/${tty##*/}
	done
	if [ -z "${orders:-}" ]; then
		echo "$1 listens"
		while :; do sleep 3600; done
	fi
	stty -F "$orders" raw -echo
	exec 8<>"$orders" 9>&1
	echo "$1 listens"
	# If a background job exits, `read` in BusyBox's ash starts again and loses the characters that it has
	# received (shell_builtin_read() in shell/shell_common.c). A subshell has no jobs.
	while line=$(read -r line <&8 && printf %s "$line"); do
		id=${line%% *}
		eval "${line#"$id"}" </dev/null >/tmp/said 2>&1 8>&-
		rc=$?
		sed "s/^/$id: /" /tmp/said
		echo "did $id $rc"
	done
}

# together SCRIPT...: run several scripts in one boot, each with empty disks.
together() {
	for script in "$@"; do
		echo "# $script began after $(($(uptime_cs) / 100)) s"
		rm -f /tmp/checked
		sh "./$script.sh" || not_ok "$script ended with $?"
		[ -e /tmp/checked ] || not_ok "$script checked nothing"
		rmmod brd && modprobe brd rd_nr=5 rd_size=524288 max_part=0 || not_ok "the RAM disks are still in use after $script"
	done
}
