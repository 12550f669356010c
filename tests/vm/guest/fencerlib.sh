# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash
# These functions send requests to a fencer as the daemon would. Guest scripts source this file.

# start_fencer PARAMETER...: start a fencer for the gate "vol", with the quorum area that `rfvm
# area /dev/ram0` creates.
start_fencer() {
	rm -f /tmp/ask && mkfifo /tmp/ask && : >/tmp/said
	rfvm fence /bin/ringfence-fencer gate name=vol disk=/dev/ram0 area=00000000000000000000000000000002 \
		node=2 volume=0 "$@" </tmp/ask >/tmp/said 2>/tmp/fencer.err 5>&- &
	asker=$!
	exec 4>/tmp/ask 7</tmp/said
	ask ""; expect "hello" "busy 0: "
	ask wait; expect "has looked at its device" "ok 0: *"
}
# Close the connection to the fencer, as if the daemon had exited.
end_fencer() {
	exec 4>&- 7<&-
	wait $asker
}
answered() { IFS= read -r answer <&7; }
# ask REQUEST...: send a request, and store the reply in $answer, or "none" after a timeout.
ask() {
	[ -n "$1" ] && echo "$*" >&4
	until_true 12000 answered || answer=none
}
# expect NAME PATTERN: check that the last reply matches the shell pattern.
expect() {
	# shellcheck disable=SC2254 # a pattern is wanted
	case $answer in
	$2) ok "$1" ;;
	*) not_ok "$1: '$answer' is not '$2'"; cat /tmp/fencer.err; dmesg | tail -n 1 ;;
	esac
}
