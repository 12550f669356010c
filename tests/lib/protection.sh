# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Waits for protection verdicts. Source this file after lab.sh.

# has_protection_cause NODE CAUSE: succeed if the verdict has this cause ("none" if the volume is
# protected), and the exit status of `status --check` agrees.
has_protection_cause() {
	tool "$1" --json status --check >"$LAB/protection" 2>&1
	json_true --arg cause "$2" --argjson status $? \
		'(.volumes[0].protection_cause // "none") == $cause and ($status == 0) == ($cause == "none")' <"$LAB/protection"
}

# await_protection_cause CAUSE: wait until every running daemon reports this cause.
await_protection_cause() {
	local node
	for node in "${!LAB_DAEMON[@]}"; do
		wait_until 60 has_protection_cause "$node" "$1" ||
			lab_fail "node $node does not report the cause $1: $(tool "$node" status)"
	done
}
