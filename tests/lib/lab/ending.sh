# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part gives one host a filesystem that hooks mount, and a program that writes to it without a sync.
# The mount is in the namespace of the hook runner, so ending_enter runs commands there.

# ending_install_hooks MEDIUM: install hooks in $LAB/hooks, of which demote copies the file MEDIUM to
# $LAB/at-demote. They append each event to $LAB/events. The event
# demote fails while $LAB/demote-fails exists, and leaves the mount while $LAB/demote-forgets exists.
ending_install_hooks() {
	mkdir -m 755 "$LAB/hooks" "$LAB/mnt"
	cat >"$LAB/hooks/10-mount" <<-END
		#!/bin/sh
		# ringfence-events: reconcile pre-demote demote
		echo "\$1 \$4" >>"$LAB/events"
		case \$1 in
		reconcile) mount "\$RINGFENCE_DEVICE" "$LAB/mnt" ;;
		demote)
			cp "$1" "$LAB/at-demote"
			[ -e "$LAB/demote-forgets" ] || ! mountpoint -q "$LAB/mnt" || umount "$LAB/mnt"
			[ ! -e "$LAB/demote-fails" ] || exit 3 ;;
		esac
	END
	chmod 755 "$LAB/hooks/10-mount"
}

# ending_enter NODE COMMAND...: replace this process with a command in the mount namespace of the daemon.
ending_enter() {
	exec nsenter --mount --target "${LAB_DAEMON[$1]}" "${@:2}"
}

# ending_start_program NODE: start the program under `ringfence run`, and set ENDING_LINE to a line that it
# writes when it receives SIGTERM.
ending_start_program() {
	ENDING_LINE=last-line-$RANDOM-$RANDOM
	rm -f "$LAB/runs" "$LAB/at-demote"
	(ending_enter "$1" "$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" run "$LAB_VOLUME" -- sh -c "
		trap 'echo $ENDING_LINE >>$LAB/mnt/file; exit' TERM
		touch $LAB/runs; while :; do echo line >>$LAB/mnt/file; sleep 0.1; done") 2>>"$LAB/run.log" &
	ENDING_RUN=$!
	LAB_PIDS+=("$ENDING_RUN")
	must 60 "the program runs" test -e "$LAB/runs"
}

# ending_expect_orderly EPOCH: the program's last line must be on the medium when the gate has closed.
ending_expect_orderly() {
	must 60 "demote runs for epoch $1" eval "grep -qx 'demote $1' '$LAB/events' && test -s '$LAB/at-demote'"
	expect "pre-demote has run" grep -qx "pre-demote $1" "$LAB/events"
	must 5 "the last line is on the medium" grep -qa "$ENDING_LINE" "$LAB/at-demote"
}
