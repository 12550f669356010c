# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part creates the working directory of a test and releases the test's resources at exit.
#
# Only this part sets traps. Code that creates a resource adds it to one of the lists below, or
# registers a handler with lab_on_exit. At exit the lists are processed in the order in which they
# are declared here. Handlers, processes and mounts are processed newest first.

LAB_EXIT_HANDLERS=() # These quoted commands run at exit.
LAB_PIDS=()          # These processes are terminated.
LAB_LOOPS=()         # These loop devices are detached.
LAB_MOUNTS=()        # These mount points are unmounted.
LAB_NETNS=()         # These network namespaces are deleted.
LAB_TEMPDIRS=()      # These directories are removed.
LAB_WORKDIR=         # This directory is kept if the test fails.

lab_set_traps() {
	trap lab_clean EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM HUP
}

# lab_on_exit COMMAND...: run COMMAND at exit, with the exit status of the script in LAB_STATUS. A
# command that is registered twice runs once. COMMAND must not exit.
lab_on_exit() {
	local handler known
	printf -v handler '%q ' "$@"
	for known in "${LAB_EXIT_HANDLERS[@]}"; do
		[ "$known" != "$handler" ] || return 0
	done
	LAB_EXIT_HANDLERS+=("$handler")
	lab_set_traps
}

# lab_make_workdir PARENT: create the working directory and set LAB.
lab_make_workdir() {
	mkdir -p "$1"
	LAB=$(mktemp -d "$1/$LAB_NAME.XXXXXX") || lab_fail "cannot create a directory in $1"
	chmod 755 "$LAB"
	LAB_WORKDIR=$LAB
	lab_set_traps
}

# lab_make_tempdir PREFIX: create a directory that is always removed at exit, and set LAB_TEMPDIR.
lab_make_tempdir() {
	LAB_TEMPDIR=$(mktemp -d "$1.XXXXXX") || lab_fail "cannot create the directory $1.XXXXXX"
	LAB_TEMPDIRS+=("$LAB_TEMPDIR")
	lab_set_traps
}

# ---- processes ----

lab_is_running() {
	kill -0 "$1" 2>/dev/null
}

lab_has_exited() {
	! lab_is_running "$1"
}

# lab_stop_process PID: send SIGTERM, and SIGKILL if the process has not exited after two seconds.
lab_stop_process() {
	local pid=$1
	lab_is_running "$pid" || return 0
	kill -CONT "$pid" 2>/dev/null
	kill -TERM "$pid" 2>/dev/null
	wait_until 2 lab_has_exited "$pid" || kill -KILL "$pid" 2>/dev/null
	wait "$pid" 2>/dev/null
}

# lab_are_threads_stopped PID: succeed if a signal has stopped every thread of the process.
lab_are_threads_stopped() {
	[ "$(ps -L -o state= -p "$1" | sort -u)" = T ]
}

# lab_suspend_process PID: stop a process that has several threads. The kernel wakes one thread to handle
# SIGSTOP (complete_signal() in kernel/signal.c), and the other threads continue until that one runs.
lab_suspend_process() {
	kill -STOP "$1"
	must 30 "process $1 stops" lab_are_threads_stopped "$1"
}

# Resume all stopped processes, so that no process hangs in I/O that another one serves.
lab_resume_processes() {
	local pid
	for pid in "${LAB_PIDS[@]}"; do
		kill -CONT "$pid" 2>/dev/null
	done
}

# ---- exit ----

lab_release_resources() {
	local i x
	lab_resume_processes
	for ((i = ${#LAB_PIDS[@]} - 1; i >= 0; i--)); do
		lab_stop_process "${LAB_PIDS[i]}"
	done
	for x in "${LAB_LOOPS[@]}"; do
		losetup -d "$x" 2>/dev/null
	done
	for ((i = ${#LAB_MOUNTS[@]} - 1; i >= 0; i--)); do
		umount "${LAB_MOUNTS[i]}" 2>/dev/null || umount -l "${LAB_MOUNTS[i]}" 2>/dev/null
	done
	for x in "${LAB_NETNS[@]}"; do
		ip netns del "$x" 2>/dev/null
	done
	rm -rf "${LAB_TEMPDIRS[@]}"
}

# Release everything and exit with the original status. This function is the EXIT trap.
lab_clean() {
	LAB_STATUS=$?
	local handler_index
	# A child that receives a signal between fork and exec still has the traps of the script.
	[ "$BASHPID" = $$ ] || exit $LAB_STATUS
	trap '' INT TERM HUP
	trap - EXIT
	for ((handler_index = ${#LAB_EXIT_HANDLERS[@]} - 1; handler_index >= 0; handler_index--)); do
		eval "${LAB_EXIT_HANDLERS[handler_index]}"
	done
	lab_release_resources
	if [ -n "$LAB_WORKDIR" ]; then
		# The logs of an interrupted test (130, 143) are of no interest.
		if [[ $LAB_STATUS =~ ^(0|130|143)$ ]] && [ -z "${LAB_KEEP:-}" ]; then
			rm -rf "$LAB_WORKDIR"
		else
			say "logs: $LAB_WORKDIR"
		fi
	fi
	exit $LAB_STATUS
}
