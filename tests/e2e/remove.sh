#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the refusals of `ringfence grow` and `ringfence remove`, and that an interrupted removal
# causes no failover and can be repeated. tests/vm/lifecycle covers gates and reservations.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_begin 3
for n in 1 2 3; do
	cp -p "$LAB/key" "$LAB/key$n"
	lab_conf $n | sed -e '/^name = /a hosts = h1, h2, h3' -e "/^key-file/s/\$/$n/" >"$LAB/node$n.conf"
done

# This replacement for ssh selects the files of the host. It fails if $LAB/broken matches the call.
cat >"$LAB/remote" <<-END
	#!/bin/bash
	! grep -qsf "$LAB/broken" <<<"\$*" || exit 255
	PATH=$LAB_BIN:\$PATH RINGFENCE_SOCKET=$LAB/node\${1#h}.sock exec sh -c "\${2//node1.conf/node\${1#h}.conf}"
END
chmod +x "$LAB/remote"
ringfence() { tool 1 "$@" --config "$LAB/node1.conf" --ssh "$LAB/remote"; }

lab_nodes 1 2 3
must 30 "a first leader" lab_find_leader
for n in 1 2 3; do must 30 "node $n knows the leader" tool $n -q leader vol0; done

expect_exit 105 ringfence grow nosuch
expect_exit 2 ringfence remove other --yes
expect_exit 64 ringfence remove lab
expect_exit 64 ringfence remove lab --step stop
expect_exit 107 ringfence remove lab --yes --step delete
expect_exit 0 ringfence remove lab --dry-run
expect_output "Erase the quorum area"
echo '^h3' >"$LAB/broken"
expect_exit 69 ringfence grow
expect_exit 69 ringfence remove lab --yes
expect_output "add .--down h3"

# Without the list of hosts, the command cannot stop the other nodes.
grep -v '^hosts' "$LAB/node1.conf" >"$LAB/alone.conf"
expect_exit 78 tool 1 grow --config "$LAB/alone.conf"
expect_exit 107 tool 1 remove lab --yes --config "$LAB/alone.conf"
for n in 1 2 3; do expect "the refusals leave node $n running" lab_is_daemon_running $n; done

echo '^h3 .*step.*stop' >"$LAB/broken"
expect_exit 69 ringfence remove lab --yes
expect_output "removal is incomplete"
must 30 "node 2 has stopped" lab_has_daemon_exited 2
for n in 1 3; do expect "node $n cannot take over" test -e "$(lab_socket $n).paused"; done

lab_kill_node 3
expect_exit 107 tool 1 remove lab --yes --config "$LAB/alone.conf"
expect_output "node 3 "
echo '^h2 .*step.*delete' >"$LAB/broken"
expect_exit 69 ringfence remove lab --yes --down h3
expect_exit 2 "$LAB_BIN/ringfence" probe "$LAB_AREA"
rm "$LAB/broken"
expect_exit 0 ringfence remove lab --yes --down h3 --json
expect_output '"changed": ?true'
expect_exit 0 tool 3 remove lab --yes --local --config "$LAB/node3.conf"
for file in "$LAB"/{key{1,2,3},node{1,2,3}.{conf,sock.paused}}; do
	expect "$file is deleted" test ! -e "$file"
done
expect_exit 0 ringfence remove lab --yes --json
expect_output '"changed": ?false'
