#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests `ringfence nbd-proxy` with a server on TCP. No export name may appear on a command line. A
# client must continue after a clean restart of the server, and must fail if it was replaced, if
# the server crashed, or if its epoch has ended.
. "$(dirname "$0")/../lib/lab.sh"

lab_needs nbdcopy nbdinfo nbdfuse
lab_begin 1 --quorum survivors --profile san
LAB_TARGET_ADDRESS=192.0.2.100
lab_add_address "$LAB_TAG-b" br0 192.0.2.100/24
lab_add_address "$LAB_TAG-n1" eth0 192.0.2.1/24
# nbdkit 1.32.5 can abort if several threads reply to a closed connection.
LAB_TARGET_FILTERS=--threads=1
lab_target
lab_node 1
must 60 "the node leads" lab_find_leader

proxy=(ip netns exec "$LAB_TAG-n1" "$LAB_BIN/ringfence" --socket "$(lab_socket 1)" nbd-proxy --key-file "$LAB/key")

# start_proxy NAME [OPTION...]: listen on $LAB/NAME.proxy, and set PROXY to the process ID.
start_proxy() {
	"${proxy[@]}" "${@:2}" vol0 "$LAB/$1.proxy" >>"$LAB/proxy.log" 2>&1 &
	PROXY=$!
	LAB_PIDS+=($!)
	must 30 "the proxy $1 listens" nbdinfo --size "nbd+unix:///?socket=$LAB/$1.proxy"
}
connect() { lab_mount_nbd "$LAB/$2" --unix "$LAB/$1.proxy"; }
writes() { printf '%-4096s' "$2" | dd of="$LAB/$1" bs=4096 iflag=fullblock conv=notrunc,fsync status=none; }
medium() { dd if="$LAB_AREA" bs=4096 skip=$((LAB_OFFSET / 4096)) count="$1" iflag=direct status=none; }
holds() { medium 1 | grep -aq "^$1 "; }
restart_server() {
	kill "-$1" "$LAB_TARGET"
	wait "$LAB_TARGET" 2>/dev/null
	lab_target
}

# Bad input changes nothing.
echo precious >"$LAB/file"
expect_exit 64 "${proxy[@]}" vol0
expect_exit 105 "${proxy[@]}" other "$LAB/bad.proxy"
expect_exit 110 "${proxy[@]}" --device 2 vol0 "$LAB/bad.proxy"
expect "a refusal shows no export name" eval '! grep -q rf1 "$LAB/out"'
expect_exit 2 "${proxy[@]}" vol0 "$LAB/$(printf %0108d 0)"
expect_exit 78 "${proxy[@]}" vol0 "$LAB/file"
expect "the file is intact" grep -qx precious "$LAB/file"

# A client can start the proxy itself.
head -c 4M /dev/urandom >"$LAB/random"
expect_exit 0 tool 1 run vol0 -- nbdcopy --flush -- "$LAB/random" [ "${proxy[@]}" vol0 ]
expect "the medium has the data" cmp "$LAB/random" <(medium 1024)
expect "the data is read back" cmp -n 4M "$LAB/random" <(nbdcopy -- [ "${proxy[@]}" vol0 ] - 2>/dev/null)
lab_mount_nbd "$LAB/disk" [ "${proxy[@]}" vol0 ]
expect "nbdfuse reads the data" cmp -n 4M "$LAB/random" "$LAB/disk"

# A client that gets a stop signal together with its proxy can still save its data.
start_proxy stopped
connect stopped saver
pkill -TERM --parent "$PROXY"
kill -TERM "$PROXY"
must 30 "the stopped proxy removes its socket" test ! -e "$LAB/stopped.proxy"
expect "the client writes after SIGTERM" writes saver saved
expect "the medium has the saved data" holds saved
umount "$LAB/saver"
expect "the proxy exits after its last client" wait "$PROXY"
lab_mount_nbd "$LAB/starter" [ "${proxy[@]}" vol0 ]
expect "nbdfuse has started a proxy" pkill -TERM --parent "${LAB_PIDS[-1]}"
expect "that proxy also serves after SIGTERM" writes starter started

# The socket of a killed proxy is reused, and that of a running proxy is not.
start_proxy a
kill -KILL "$PROXY"
wait "$PROXY" 2>/dev/null
start_proxy a
expect_exit 78 "${proxy[@]}" vol0 "$LAB/a.proxy"
expect "only the owner may connect" [ "$(stat -c %a "$LAB/a.proxy")" = 600 ]

# A proxy that stops leaves the socket of its replacement alone.
previous=$PROXY
rm "$LAB/a.proxy"
start_proxy a
kill -TERM "$previous"
expect "the previous proxy exits" wait "$previous"
expect "the socket of the new proxy remains" test -S "$LAB/a.proxy"

connect a old
expect "the first client writes" writes old one
tool 1 nbd-name --key-file "$LAB/key" vol0 >"$LAB/name" || lab_fail "no export name"
ps -ww -o args --pid "${LAB_PIDS[*]}" --ppid "$PROXY" >"$LAB/ps"
expect "ps shows the proxy" grep -q nbd-proxy "$LAB/ps"
expect "ps shows no export name" eval '! grep -qFf "$LAB/name" "$LAB/ps"'

ip netns exec "$LAB_TAG-n1" ss --tcp --processes --options >"$LAB/sockets"
expect "the proxy probes its idle connection" grep -q '"ringfence".*keepalive' "$LAB/sockets"

# A reader leaves the writer alone. A later writer replaces it, also across a restart.
connect a new
expect "the second client reads" grep -aqm1 '^one ' "$LAB/new"
expect "the first client still writes" writes old two
expect "the second client writes" writes new new
expect_exit 1 writes old late
restart_server TERM
expect "the second client writes after a restart" writes new newer
expect_exit 1 writes old late
expect "no late write has arrived" holds newer

start_proxy b --take-over
expect_exit 1 writes new late
expect "--take-over needs no write" holds newer

# A client that has not noticed its replacement cannot take the device back with a reconnect.
connect b idle
expect "the idle client writes once" writes idle idle
connect b reader
connect b active
expect "the active client writes" writes active active
restart_server TERM
restart_server TERM
expect_exit 1 writes idle late
expect_exit 1 writes reader late
expect "no replaced client has written after the restart" holds active
expect "the active client continues" writes active again

# The server restarts while requests are in flight. Each block is written once, so none may be lost.
head -c 4M /dev/urandom >"$LAB/random"
LAB_TARGET_FILTERS+=" --filter=delay" LAB_TARGET_PARAMS=delay-write=20ms restart_server TERM
nbdcopy --flush --request-size=4096 "$LAB/random" "nbd+unix:///?socket=$LAB/b.proxy" &
copy=$!
must 30 "the copy begins" eval 'cmp -s -n 4096 "$LAB/random" <(medium 1)'
expect "the copy still runs" kill -0 $copy
restart_server TERM
expect "the copy succeeds" wait $copy
expect "the medium has all blocks" cmp "$LAB/random" <(medium 1024)

# A crash may lose acknowledged writes, so the client must not continue, not even in the next epoch.
connect b last
expect "the third client writes" writes last last
restart_server KILL
expect_exit 1 writes last stale
must 120 "the node leads in a new epoch" nbdinfo --size -- [ "${proxy[@]}" vol0 ]
expect_exit 1 nbdinfo --size "nbd+unix:///?socket=$LAB/b.proxy"
expect "no stale write has arrived" holds last
expect "the log shows no export name" eval '! grep -q rf1 "$LAB/proxy.log"'
say "nbd-proxy: no name in ps, one writer, and no write lost in a restart"
