#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence rotate-key` refuses to omit a node. If it is interrupted at any step,
# the nodes must still communicate and the command must be repeatable.
# tests/system/manual/nbd.sh tests it with a real ssh.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 4 --voters 1-3 --suspect 2s --isolation 2s --lease 3s --in-flight 3s
sed -i 's/^0/254/' "$LAB/key" # ids come to their end
cp -p "$LAB/key" "$LAB/first"
lab_target
for i in 1 2 3; do
	cp -p "$LAB/key" "$LAB/own $i"
	lab_conf $i | sed "s,^key-file = .*,key-file = $LAB/own $i," >"$LAB/node$i.conf"
done
lab_nodes 1 2 3
for i in 1 2 3; do
	expect_exit 0 tool $i wait --any --timeout 20 vol0
done
leader=$(tool 1 leader vol0)

# Hosts are numbers. The connection breaks in the middle of key file number $CUT, and stays broken.
cat >"$LAB/ssh" <<END
#!/bin/bash
export PATH=$LAB_BIN:\$PATH RINGFENCE_SOCKET=$LAB/node\$1.sock
[ "\$1" != hangs ] || exec sleep 60
[ "\$(wc -l <$LAB/files)" != "\$CUT" ] || exit 255
[[ \$2 != *mktemp* ]] || echo >>$LAB/files
[ "\$(wc -l <$LAB/files)" = "\$CUT" ] || exec sh -c "\$2"
head -c -20 | sh -c "\$2"
END
rotate() {
	: >"$LAB/files"
	tool 1 rotate-key --config "$LAB/node1.conf" --ssh "bash $LAB/ssh" "$@"
}
two="2:$LAB/own 2" three="3:$LAB/own 3" storage=--storage=s:$LAB/key
all_have() {
	local file
	for file in "$LAB"/own* "$LAB/key"; do
		expect "$file is not as $1" cmp "$1" "$file"
	done
}
# unchanged EXIT WORDS ARGUMENT...
unchanged() {
	expect_exit "$1" rotate "${@:3}"
	expect_output "$2"
	all_have "$LAB/first"
}

unchanged 0 "every node is accounted for" --dry-run "$two" "$three" "$storage"
unchanged 107 "Node 3 .* would be left" "$two" "$two" "$storage"
unchanged 107 "NBD server did not accept a connection with key 255" "$two" "$three"
unchanged 69 "ssh login timed out" --timeout 1 "$two" hangs
unchanged 2 "quote" "2:/it's"
unchanged 2 "not a valid host name" -- -v
rf -q keygen --id 254 "$LAB/foreign"
unchanged 107 "differ from the keys on this host" "$two" "$three" --storage "s:$LAB/foreign"
cp -p "$LAB/first" "$LAB/copy"
unchanged 107 "rotation was rolled back" --json "$two" "$three" --storage "s:$LAB/copy"
expect_output '"changed": false'
unchanged 78 "3: The daemon did not load the keys" "$two" "3:$LAB/copy" "$storage"

# Three steps on three other hosts.
for cut in 2 4 6 7 9; do
	CUT=$cut expect_exit 74 rotate "1:$LAB/own 1" "$two" "$three" "$storage"
	expect_output "key rotation is incomplete"
	for sealer in "$LAB"/own*; do
		lacking=$(grep -LxF "$(head -n 1 "$sealer")" "$LAB"/own* "$LAB/key")
		expect "cut $cut: $lacking lacks the key of $sealer" [ -z "$lacking" ]
	done
	expect_exit 0 rotate "$two" "$three" "$storage"
	all_have "$LAB/key"
	expect "one key" [ "$(wc -l <"$LAB/key")" = 1 ]
done
expect "the same leadership" [ "$(tool 1 leader vol0)" = "$leader" ]
for i in 1 2 3; do
	expect "node $i refused datagrams" [ "$(tool $i --json status | jq '.daemon.rejected_by_reason | .key + .seal')" = 0 ]
done
opens() {
	nbdinfo --size "nbd+unix:///$(tool 1 nbd-name --kind stat --key-file "$1" vol0)?socket=$LAB_SOCK"
}
expect_exit 0 opens "$LAB/key"
expect_exit 1 opens "$LAB/first"

lab_stop_node 3
expect_exit 69 rotate "$two" "$three" "$storage"
expect_exit 107 rotate "$two" "$storage"
expect_exit 0 rotate "$two" "$storage" --without 3
must 20 "a leader" lab_find_leader
must 20 "a handover under the new key" tool "$LAB_LEADER" handover vol0
