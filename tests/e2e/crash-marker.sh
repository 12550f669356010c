#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks rule CRASHED. If a daemon crashes during its first slot write, the slot still reads
# FREE although the write may complete later. A marker file on the host must therefore make the
# next daemon wait. After a clean shutdown, the next daemon must not wait.
. "$(dirname "$0")/../lib/lab.sh"

slot() { # the stride of node 1's slot: the first behind the superblock
	dd if="$LAB_AREA" of="$LAB/slot" bs=4096 skip=1 count=1 iflag=direct status=none
}

mark() {
	compgen -G "$LAB/life-*-1" >/dev/null
}

lab_begin 1
lab_target
slot
cp "$LAB/slot" "$LAB/free"

lab_node 1
must 8 "it joins" lab_has_logged 1 ' joined '
lab_has_logged 1 ' join-wait ' && lab_fail "a first incarnation waited for an earlier one"
mark || lab_fail "an incarnation that runs has no mark beside its socket"
lab_stop_node 1
mark && lab_fail "an incarnation that left cleanly has left its mark"

line=$(lab_count_log_lines 1)
lab_node 1
must 8 "it joins again" lab_has_logged_since 1 "$line" ' joined '
lab_has_logged_since 1 "$line" ' join-wait ' && lab_fail "it waited after a clean end"
lab_kill_with_holder 1
mark || lab_fail "the mark went with an incarnation that was killed"
slot
cmp -s "$LAB/slot" "$LAB/free" && lab_fail "this is not node 1's slot: it never changed"

# as if the write that said JOINED were still under way somewhere
dd if="$LAB/free" of="$LAB_AREA" bs=4096 seek=1 count=1 oflag=direct conv=notrunc status=none
line=$(lab_count_log_lines 1)
lab_node 1
must 3 "it says that it waits" lab_has_logged_since 1 "$line" ' join-wait '
must 8 "it joins after that" lab_has_logged_since 1 "$line" ' joined '
lab_stop_node 1
mark && lab_fail "the mark of the crashed life outlived a clean end"

# An incarnation that is ended from outside has not left: its last writes may still land.
line=$(lab_count_log_lines 1)
lab_node 1
must 8 "it joins once more" lab_has_logged_since 1 "$line" ' joined '
lab_signal STOP 1 >/dev/null
lab_format "$LAB_AREA" --force
lab_signal CONT 1 >/dev/null
must 8 "it ends: this is no longer its area" lab_has_exited "${LAB_DAEMON[1]}"
mark || lab_fail "the mark went with an incarnation that did not leave"
exit 0
