#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that lab_suspend_process returns only when every thread has stopped. Tests that stall a path
# or the NBD server rely on that, because a thread that still runs could complete a write.
. "$(dirname "$0")/../lib/lab.sh"

# python3 can be a wrapper script, which has children before the program starts.
is_thread_spawning() {
	[ "$(ps -o nlwp= -p "$process")" -eq 2 ] && pgrep -P "$process"
}

has_stopped_thread() {
	ps -L -o state= -p "$process" | grep T
}

lab_require_programs python3 ps pgrep
lab_make_workdir "$LAB_BUILD/e2e"
mkfifo "$LAB/fifo"
# posix_spawn(3) suspends the calling thread like vfork(2), here until the child has opened the FIFO.
# That thread cannot stop, because wait_for_vfork_done() in kernel/fork.c wakes only for a fatal signal.
python3 - "$LAB/fifo" <<-'END' &
	import os, signal, sys, threading
	actions = [(os.POSIX_SPAWN_OPEN, 0, sys.argv[1], os.O_RDONLY, 0)]
	threading.Thread(target=lambda: os.posix_spawn("/bin/true", ["true"], {}, file_actions=actions)).start()
	signal.pause()
END
process=$!
LAB_PIDS+=("$process")
# The child does not outlive a failed test.
lab_on_exit pkill -KILL -P "$process"
must 10 "a thread waits for its child" is_thread_spawning

lab_suspend_process "$process" &
suspender=$!
must 10 "the main thread stops" has_stopped_thread
never 1 "lab_suspend_process returned before the second thread had stopped" lab_has_exited "$suspender"
: >"$LAB/fifo"
expect "lab_suspend_process failed" wait "$suspender"
say "lab-suspend: the helper waited for a thread that could not stop"
