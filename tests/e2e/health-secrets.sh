#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that neither the process list nor the log shows the text of the commands in [health].
. "$(dirname "$0")/../lib/lab.sh"

# Each command records the arguments of its shell.
lab_conf_more() {
	cat <<-END
		[health]
		command = TOKEN=first-secret cp /proc/\$\$/cmdline $LAB/host && :
		leader-command = TOKEN=first-secret cp /proc/\$\$/cmdline $LAB/leader && :
		interval = 500ms
	END
}

hides_text() {
	local arguments
	arguments=$(tr '\0' ' ' <"$LAB/$1") && [[ $arguments == /bin/sh* && $arguments != *secret* ]]
}

lab_begin 2 --quorum survivors
lab_target
lab_nodes 1 2
must 30 "a leader" lab_find_leader
must 10 "the shell of command has no text in its arguments" hides_text host
must 10 "the shell of leader-command has no text in its arguments" hides_text leader

sed -i s/first-secret/second-secret/ "$LAB/node1.conf"
expect_exit 0 tool 1 reload
must 10 "the change is logged" lab_has_logged 1 'reload: .health. leader-command'
expect "the log shows a command" eval '! lab_has_logged 1 "(first|second)-secret" && ! lab_has_logged 1 TOKEN'
