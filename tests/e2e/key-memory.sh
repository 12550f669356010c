#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Searches process memory for the cluster key. The daemon, the fencer and nbdkit must keep the
# key in pages that are excluded from core dumps. The only other process that may contain the
# key is the helper that reloads the key file.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 1 --quorum survivors
command -v python3 >/dev/null || lab_skip "needs python3; run tools/packaging/bootstrap"
lab_target
lab_nodes 1
must 5 "node 1 leads" lab_is_leader 1

# Who has it: the name of a process, and whether the kernel leaves those pages out of a dump.
cat >"$LAB/find.py" <<'END'
import re
import sys

key = bytes.fromhex(re.findall(r"\b[0-9a-f]{64}\b", open(sys.argv[1]).read())[0])
for pid in sys.argv[2:]:
    found, dumped, begin = False, False, -1
    with open(f"/proc/{pid}/mem", "rb", 0) as mem:
        for line in open(f"/proc/{pid}/smaps"):
            area = re.match(r"([0-9a-f]+)-([0-9a-f]+) rw", line)
            if re.match(r"[0-9a-f]+-[0-9a-f]+ ", line):
                begin = int(area[1], 16) if area else -1
                end = int(area[2], 16) if area else -1
            if not line.startswith("VmFlags") or begin < 0:
                continue
            mem.seek(begin)
            try:
                content = mem.read(end - begin)
            except OSError:  # unmapped since it was listed
                continue
            if key in content:
                found = True
                dumped = dumped or " dd" not in line
    if found:
        print(open(f"/proc/{pid}/comm").read().strip(), "dumped" if dumped else "kept")
END
family() {
	local child
	say "$1"
	for child in $(cat /proc/"$1"/task/*/children); do
		family "$child"
	done
}
# shellcheck disable=SC2046
python3 "$LAB/find.py" "$LAB/key" $(family "${LAB_DAEMON[1]}") >"$LAB/found" || lab_fail "find.py"
expect "the daemon's own is in no dump" grep -qx "ringfenced kept" "$LAB/found"
expect "the fencer signs names with it, and leaves it out, too" grep -qx "ringfence-fence kept" "$LAB/found"
expect "one helper has it, too" [ "$(grep -Evc '^ringfence(d|-fence) ' "$LAB/found")" = 1 ]
expect "the one that reads the file" grep -q '^ringfence-conf ' "$LAB/found"
python3 "$LAB/find.py" "$LAB/key" "$LAB_TARGET" >"$LAB/found-there" || lab_fail "find.py"
expect "nbdkit judges names with it, and leaves it out, too" grep -qx "nbdkit kept" "$LAB/found-there"
say "in memory: $(cat "$LAB/found-there"), $(paste -sd, "$LAB/found")"
