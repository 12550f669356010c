# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash
# Sourced by scripts that ask a fencer as the daemon would.

# start_fencer PARAMETER...: of the gate vol, with the area of `rfvm area /dev/ram0`.
start_fencer() {
	rm -f /tmp/ask && mkfifo /tmp/ask && : >/tmp/said
	rfvm fence /bin/ringfence-fencer gate name=vol disk=/dev/ram0 area=00000000000000000000000000000002 \
		node=2 volume=0 "$@" </tmp/ask >/tmp/said 2>/tmp/fencer.err 5>&- &
	asker=$!
	exec 4>/tmp/ask 7</tmp/said
	ask ""; expect "hello" "busy 0: "
	ask wait; expect "has looked at its device" "ok 0: *"
}
# The daemon is gone.
end_fencer() {
	exec 4>&- 7<&-
	wait $asker
}
answered() { IFS= read -r answer <&7; }
# asks and waits for the answer; says it in $answer
ask() {
	[ -n "$1" ] && echo "$*" >&4
	until_true 12000 answered || answer=none
}
# expect NAME PATTERN
expect() {
	# shellcheck disable=SC2254 # a pattern is wanted
	case $answer in
	$2) ok "$1" ;;
	*) not_ok "$1: '$answer' is not '$2'"; cat /tmp/fencer.err; dmesg | tail -n 1 ;;
	esac
}
