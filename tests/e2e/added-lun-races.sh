#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks a reload that adds a LUN while a takeover ends, while the list is edited, and while the daemon dies or
# cannot restart (rule ADD_DEVICES).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

# list_lun NODE NAME: append a LUN to the list in the node's file.
list_lun() { sed -i "/^fence = /i device = $LAB/host$1/$2" "$LAB/node$1.conf"; }
leads_in_epoch() { lab_is_leader "$1" && lab_status_is "$1" ".volumes[0].epoch == $2"; }

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 3s --isolation 6s --lease 6s --in-flight 6s --slot-timeout 6s
lab_use_array 1 2
for lun in second third fourth fifth; do lab_add_lun $lun; done
# The first takeover ends right after a reload, in the milliseconds before the daemon re-executes itself.
mkdir -m 755 "$LAB/hooks"
cat >"$LAB/hooks/wait" <<END
#!/bin/bash
[ "\$1" = reconcile ] && [ ! -e $LAB/waiting ] || exit 0
exec python3 -ISc 'import os, time
log, text = open("$LAB/node1.log"), ""
open("$LAB/waiting", "w")
while "reloaded" not in text:
    time.sleep(0.0005)
    text += log.read()
os._exit(0)'
END
chmod 755 "$LAB/hooks/wait"
{ lab_conf 1; printf '[hooks]\ndir = %s\n' "$LAB/hooks"; } >"$LAB/node1.conf"
lab_node 1

say "A takeover ends during the switch."
must 60 "the hook runs" test -e "$LAB/waiting"
list_lun 1 second
expect_exit 0 tool 1 reload
must 90 "node 1 leads in a new epoch" leads_in_epoch 1 2
lab_expect_writes 1 second
lab_expect_fenced 2 second
expect "no epoch has continued with an unreserved LUN" eval "! lab_has_logged 1 gate-failed"

say "The list is edited while a LUN is fenced."
list_lun 1 third
lab_array trap 1 before reserve
tool 1 reload --timeout 60 >"$LAB/reload.out" 2>&1 &
reload=$!
must 30 "the reload reserves the LUN" lab_array is-trapped 1
list_lun 1 fourth
lab_array release-trap 1
wait $reload
expect "the reload asks to be repeated" test $? = 75
expect "the error names the edit" grep -q 'edited during the reload' "$LAB/reload.out"
expect_exit 0 tool 1 reload --timeout 90
lab_await_key_reads 1 20
for lun in third fourth; do
	lab_expect_writes 1 $lun
	lab_expect_fenced 2 $lun
done
expect "node 1 keeps its epoch" leads_in_epoch 1 2

say "The daemon dies during the switch, and the next one reads another list."
sed -i '/^device = .*fourth$/d' "$LAB/node1.conf"
lines=$(lab_count_log_lines 1)
lab_signal_holder STOP 1
expect_exit 0 tool 1 reload
must 30 "the daemon waits for its state" lab_has_logged_since 1 "$lines" 'waiting for ringfence-will'
lab_kill_node 1
sed -i '/^device = .*third$/d' "$LAB/node1.conf"
lab_node 1
must 30 "the state holder closes the volume" lab_has_logged_since 1 "$lines" ' closed volume=.* epoch=2 '
must 90 "node 1 leads in a new epoch" leads_in_epoch 1 3
expect "each epoch was drained" eval "! lab_has_logged 1 undrained"

say "The daemon has lost its state holder."
lab_signal_holder KILL 1
must 30 "the daemon notices it" lab_has_logged 1 'ringfence-will has exited'
list_lun 1 fifth
tool 1 reload >"$LAB/reload.out" 2>&1
expect "the reload fails" test $? = 75
expect "the error names the cause" grep -q 'cannot change now because .*ringfence-will' "$LAB/reload.out"
expect "node 1 still leads" leads_in_epoch 1 3
