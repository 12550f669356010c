# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs programs that hold the locks of a pool. lock_client.c lists their commands.

lab_use pool
declare -A CLIENT_PID CLIENT_IN CLIENT_OUT
SHARED=1 EXCLUSIVE=2 PERSISTENT=1 ADOPT=2 AWAIT=4 BUFFERED=16 LOCAL=1

# client_start CLIENT NODE: open a session on the node.
client_start() {
	local in out
	mkfifo "$LAB/$1.in" "$LAB/$1.out"
	exec {in}<>"$LAB/$1.in" {out}<>"$LAB/$1.out"
	"$LAB_BIN/rf-lock-client" "$(lab_socket "$2")" "$LAB_POOL" <&"$in" >&"$out" 2>"$LAB/$1.log" &
	CLIENT_PID[$1]=$! CLIENT_IN[$1]=$in CLIENT_OUT[$1]=$out
	LAB_PIDS+=("$!")
}

# client_kill CLIENT: kill the client, and wait for its exit.
client_kill() {
	kill -KILL "${CLIENT_PID[$1]}"
	wait "${CLIENT_PID[$1]}" 2>/dev/null
}

# client_send CLIENT COMMAND: start a command.
client_send() {
	echo "$2" >&"${CLIENT_IN[$1]}"
}

# client_receive CLIENT PATTERN: read the next answer into ANSWER, and succeed if it matches.
client_receive() {
	read -r -t $((90 * ${RF_LIMIT_FACTOR:-1})) -u "${CLIENT_OUT[$1]}" ANSWER
	[[ $ANSWER =~ ^$2$ ]]
}

# client_answers CLIENT COMMAND PATTERN: run a command, and succeed if its answer matches.
client_answers() {
	client_send "$1" "$2"
	client_receive "$1" "$3"
}

# client_expect CLIENT COMMAND [PATTERN]: fail the test unless the answer matches (default: ok).
client_expect() {
	client_answers "$1" "$2" "${3:-ok}" ||
		lab_fail "client $1: $2: expected '${3:-ok}', got '$ANSWER': $(tail -n 1 "$LAB/$1.log")"
}

# hold_lock NODE NAME [OPTION...]: start `ringfence lock`. Set HOLDER to its process ID, and
# WORKER to that of a child of its command. The command ignores SIGTERM, and ends with WORKER.
hold_lock() {
	rm -f "$LAB/worker"
	"$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" lock "${@:3}" "$LAB_POOL" "$2" \
		sh -c "trap '' TERM; sleep 1000 & echo \$! >$LAB/worker; wait" 2>>"$LAB/lock.log" &
	HOLDER=$!
	must 30 "the command runs under the lock $2" test -s "$LAB/worker"
	WORKER=$(<"$LAB/worker")
	LAB_PIDS+=("$HOLDER" "$WORKER")
}

# expect_holder_exit STATUS: wait until the last hold_lock exits with STATUS.
expect_holder_exit() {
	must 30 "ringfence lock exits" lab_has_exited "$HOLDER"
	expect_exit "$1" wait "$HOLDER"
}

print_guards() { # NODE [PGREP-OPTION]
	pgrep --exact --ns "${LAB_DAEMON[$1]}" --nslist net "${@:2}" ringfence-cache
}
