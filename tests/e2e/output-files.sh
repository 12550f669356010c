#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# No command overwrites its own input under any name, and the output file "-" is standard output.
. "$(dirname "$0")/../lib/lab.sh"
set -o pipefail

LAB_FENCE=expiry
lab_begin 1
lab_node 1
must 10 "a leader" lab_find_leader
cd "$LAB" || lab_fail "no working directory"

expect_exit 0 tool 1 metrics --textfile -
expect_output '^ringfence_is_leader'
expect_exit 107 tool 1 metrics --textfile "$(lab_socket 1)"
lab_stop_node 1

expect_exit 0 rf image --to area.img "$LAB_AREA"
expect_exit 0 rf image --force --to area.img "$LAB_AREA"
for output in - /dev/stdout; do
	rf image --to $output "$LAB_AREA" | cmp - area.img || lab_fail "image --to $output"
	[[ $(rf keygen $output) =~ ^0\ [0-9a-f]{64}$ ]] || lab_fail "keygen $output"
	[[ $(rf timeline --svg $output area.img) == *'</svg>' ]] || lab_fail "timeline --svg $output"
done

# write_secret COMMAND...: redirect the output to a file that everybody may read.
write_secret() {
	install -m 666 /dev/null secret
	"$@" >secret
	expect "$* leaves the mode $(stat -c %a secret)" [ "$(stat -c %a secret)" = 600 ]
	expect "$* has printed nothing" [ -s secret ]
}
write_secret rf keygen -
write_secret rf image --to - "$LAB_AREA"
write_secret unshare --mount sh -c 'mount -t tmpfs run /run && exec "$0" --relay' "$LAB_BIN/ringfence" \
	<<<'{"host": "a", "argv": ["true"]}'
expect_exit 64 rf --json image --to - "$LAB_AREA"
expect "a file named - was created" [ ! -e ./- ]

ln area.img hard.txt
ln -s area.img soft
mkdir conf.d
echo '# A drop-in file.' >conf.d/more.conf
lab_attach_loop "$LAB_AREA"
checksum_inputs() { cksum area.img "$LAB_AREA" node1.conf conf.d/more.conf; }
before=$(checksum_inputs)
# refused OUTPUT ARGUMENT...
refused() {
	expect_exit 107 rf image --force --to "$@"
	expect_output 'is not overwritten'
	expect_exit 107 rf timeline --svg "$@"
	expect_output 'is not overwritten'
}
for output in area.img conf.d/../area.img hard.txt soft; do
	refused $output ./area.img
done
refused "$LAB_AREA" "$LAB_AREA"
refused "$LAB_LOOP" "$LAB_AREA"
refused "$LAB_DISKS/shared" "$LAB_LOOP"
refused node1.conf --config node1.conf
refused conf.d/more.conf --config node1.conf
expect_exit 107 rf image --force --to hard ./area.img
expect "an image was written although its report was refused" [ ! -e hard ]
expect_exit 107 sh -c '"$@" 1<>area.img' - "$LAB_BIN/ringfence" timeline --svg - ./area.img
expect "an input has changed" [ "$(checksum_inputs)" = "$before" ]
truncate -s 8M one two
expect_exit 2 make_area one two ./one --reserve whole
expect_output 'are the same device'
lab_detach_loop "$LAB_LOOP"
say "all inputs are intact"
