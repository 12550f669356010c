# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture provides the assertions for tests of network faults.

# has_fault NODE CAUSE TEXT: succeed if the node reports the fault with a matching message.
has_fault() {
	# shellcheck disable=SC2016 # The variables belong to jq.
	tool "$1" --json status | json_true --arg cause "$2" --arg text "$3" \
		'(.areas[0].health | contains($cause)) and
		 (.volumes[0] | .trouble_cause == $cause and (.trouble | test($text)))'
}

# await_fault NODE CAUSE TEXT: wait for the fault, and check that it changes the verdict.
await_fault() {
	must 60 "node $1 reports $2: $3" has_fault "$@"
	! tool "$1" status --check >/dev/null || lab_fail "node $1 is protected in spite of $2"
}

# await_protection NODE...: wait until none of the nodes knows of a fault.
await_protection() {
	local i
	for i in "$@"; do
		must 60 "node $i is protected" eval "tool $i status --check >/dev/null 2>&1"
	done
}
