# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# These functions list the commands that query the daemon, one per line. lab_commands lists
# those that succeed on a healthy leader. `make bench-commands` measures each command, and
# tests/e2e/command-timeouts.sh runs each one against a hung daemon.

lab_commands() {
	cat <<-END
		status
		--json status
		nodes
		leader $LAB_VOLUME
		is-leader $LAB_VOLUME
		wait $LAB_VOLUME --leader --timeout 30
		metrics
		timing --explain
		state get $LAB_VOLUME
		work list $LAB_VOLUME
		pause
		resume
		reload
		devices $LAB_VOLUME
		nbd-name $LAB_VOLUME --key-file $LAB/key
	END
}

# List the commands that change the leadership or keep running. They must also detect a hung
# daemon.
lab_commands_more() {
	cat <<-END
		resign $LAB_VOLUME
		handover $LAB_VOLUME --to 1
		events
		events --follow
		status --watch
		run $LAB_VOLUME -- true
		state put $LAB_VOLUME $LAB/key
		work begin $LAB_VOLUME job
		work end $LAB_VOLUME job
	END
}
