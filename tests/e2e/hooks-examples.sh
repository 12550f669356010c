#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The example scripts of ringfence-hooks(7) and the README work under real daemons. The test takes them
# out of the pages and changes only the address, the device and the URL.
. "$(dirname "$0")/../lib/lab.sh"

ADDRESS=10.99.0.100
LAB_FENCE=expiry

lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

# install_example NAME PATH VARIABLE=VALUE: install an example as a hook, with one setting replaced.
install_example() {
	"$LAB_ROOT/tests/system/manual/example" man/ringfence-hooks.7.md "$1" |
		sed "s,^${3%%=*}=.*,$3," >"$LAB/hooks/$2"
	grep -qxF "$3" "$LAB/hooks/$2" || lab_fail "the example $1 does not set ${3%%=*}"
	chmod 755 "$LAB/hooks/$2"
}

# start_web_server NODE: append the body of each POST request on the node's loopback to $LAB/posts.
start_web_server() {
	ip netns exec "$LAB_TAG-n$1" python3 - "$LAB/posts" <<-'END' &
		import socketserver, sys
		from http.server import BaseHTTPRequestHandler
		class Handler(BaseHTTPRequestHandler):
		    def do_POST(self):
		        with open(sys.argv[1], "ab") as posts:
		            posts.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
		        self.send_response(204)
		        self.end_headers()
		socketserver.TCPServer(("127.0.0.1", 8080), Handler).serve_forever()
	END
	LAB_PIDS+=($!)
	must 10 "the web server of node $1 listens" is_listening "$1"
}

is_listening() { in_node "$1" ss -Hltn 'sport = 8080' | grep -q .; }
has_address() { in_node "$1" ip -o address show dev eth0 | grep -qF " $ADDRESS/"; }
was_notified() { grep -q "&volume=$LAB_VOLUME&event=leader-change&text=node+$1+leads" "$LAB/posts"; }
is_filesystem_clean() { dumpe2fs -h "$LAB/filesystem" 2>/dev/null | grep -q 'state: *clean$'; }

lab_require_programs curl python3 ss mke2fs e2fsck debugfs dumpe2fs
lab_begin 2 --quorum survivors --suspect 1s --isolation 1500ms --lease 5s --slot-timeout 1200ms \
	--in-flight 6s
mkdir -m 755 "$LAB/hooks" "$LAB/hooks/$LAB_VOLUME"
install_example fsck "$LAB_VOLUME/10-fsck" "device=$LAB/filesystem"
install_example address "$LAB_VOLUME/20-address" "address=$ADDRESS/24"
install_example notify 90-notify url=http://127.0.0.1:8080/
"$LAB_ROOT/tests/system/manual/example" README.md failover | install -m 755 /dev/stdin "$LAB/hooks/60-failover"
mke2fs -q -t ext4 "$LAB/filesystem" 8M >/dev/null
debugfs -w -R 'ssv state 0' "$LAB/filesystem" 2>/dev/null
is_filesystem_clean && lab_fail "the filesystem was not marked as unclean"
: >"$LAB/posts"
start_web_server 1
start_web_server 2

lab_nodes 1 2
must 15 "a node leads" lab_find_leader
first=$LAB_LEADER
second=$((3 - first))
must 10 "the leader has the address" has_address "$first"
expect "the filesystem was checked before the promotion" is_filesystem_clean
has_address $second && lab_fail "the follower has the address"
must 10 "the script of the README has run" lab_has_logged "$first" " leads $LAB_VOLUME in epoch 1"
must 10 "the first leader is reported" was_notified "$first"

must 12 "handover" tool "$first" handover "$LAB_VOLUME" --to $second
must 10 "the new leader has the address" has_address $second
has_address "$first" && lab_fail "the old leader has kept the address"
must 10 "the new leader is reported" was_notified $second
expect "each leader is reported once" [ "$(grep -c event=leader-change "$LAB/posts")" = 2 ]
grep 'exited with status' "$LAB"/node[12].log && lab_fail "an example script failed"

# A filesystem that e2fsck cannot repair prevents the promotion.
dd if=/dev/zero of="$LAB/filesystem" bs=1M count=8 status=none
tool $second handover "$LAB_VOLUME" --to "$first" >/dev/null 2>&1
must 10 "the check fails" lab_has_logged "$first" "10-fsck exited with status 1"
never 1 "a node has the address of a corrupt volume" eval 'has_address 1 || has_address 2'
say "the address moves with the leader, changes are reported, and a corrupt filesystem stays offline"
