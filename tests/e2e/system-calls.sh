#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# `ringfence --sys` reports the write errors of one file, and its time limit does not wait for dead storage.
. "$(dirname "$0")/../lib/lab.sh"

disks_begin nbdkit nbdfuse mkfs.ext4 fsfreeze ip ss

say "a flush reports an error of the storage, and still flushes the other paths"
lab_disk shared 16
healthy=$LAB_DEV
truncate -s 16M "$LAB_DISKS/failing"
lab_path 1 failing
failing=${LAB_PATH_DEV[1]}
# An open descriptor prevents the writeback at the last close.
exec 7<"$failing" 8<"$healthy"
lab_path_fail 1 write
printf cached >"$failing"
printf cached >"$healthy"
expect_exit 74 rf --sys fsync "$failing" "$LAB/missing" "$healthy"
expect_output "$failing: Failed to sync"
expect_output 'missing: Failed to sync: No such file'
expect "the healthy device is flushed" cmp -n 6 "$LAB_DISKS/shared" <(printf cached)
exec 7<&- 8<&-
lab_path_repair 1

say "a filesystem is written back"
mkdir "$LAB/mnt"
mkfs.ext4 -qF "$healthy" && mount "$healthy" "$LAB/mnt" || lab_fail "no filesystem"
echo unsynced-line >"$LAB/mnt/file"
expect_exit 0 rf --sys syncfs "$LAB/mnt"
expect "the file is on the medium" grep -qa unsynced-line "$LAB_DISKS/shared"

say "the time limit kills the whole group, and does not wait for a blocked command"
fsfreeze --freeze "$LAB/mnt"
# shellcheck disable=SC2016 # The inner shell expands the arguments.
timeout 20 "$LAB_BIN/ringfence" --sys limit 1s sh -c 'sleep 600 & echo $! >"$0/child"; echo x >"$0/mnt/file"' "$LAB" 2>"$LAB/limit"
status=$?
fsfreeze --unfreeze "$LAB/mnt"
must 10 "the filesystem is unmounted" lab_unmount "$LAB/mnt"
expect "the command ends at its own limit" grep -q 'sh timed out after 1000 ms' "$LAB/limit"
expect "the status is 124" [ $status = 124 ]
has_ended() { ! lab_is_running "$1"; }
must 10 "the grandchild is killed" has_ended "$(cat "$LAB/child")"

expect_exit 3 rf --sys limit 60 sh -c 'exit 3'
# shellcheck disable=SC2016 # The inner shell expands the variable.
expect_exit 143 rf --sys limit 60 sh -c 'kill $$'
expect_exit 127 rf --sys limit 60 "$LAB/missing"
expect_exit 64 rf --sys limit soon true
expect_exit 64 rf --sys fsync

say "a dropped address takes only its own connections with it"
cat >"$LAB/drop.py" <<'END'
import socket
import subprocess
import sys


def ip(words):
    return subprocess.check_output(["ip", *words.split()], text=True)


def connect(address):
    with socket.create_server((address, 0), family=socket.AF_INET6 if ":" in address else socket.AF_INET) as server:
        return socket.create_connection(server.getsockname()[:2], source_address=(address, 0)), server.accept()[0]


ip("link set lo up")
ip("link add near up type veth peer name far")
ip("link set far up")
for words in "192.0.2.1/24", "192.0.2.2/24", "2001:db8::1/64 nodad":
    ip(f"address add {words} dev near")
# ss(8) shows whether this kernel can destroy a socket (CONFIG_INET_DIAG_DESTROY).
probe = connect("127.0.0.1")
subprocess.run(["ss", "-Ktn", "src", "127.0.0.1"], capture_output=True)
can_destroy = any(end.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for end in probe)
other = connect("192.0.2.2")
for address, prefix in ("192.0.2.1", 24), ("2001:db8::1", 64):
    ends = connect(address)
    for _ in "present", "absent":
        subprocess.check_call([sys.argv[1], "--sys", "drop-address", f"{address}/{prefix}"])
        assert f"{address}/" not in ip("address show near"), address
    assert all(end.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for end in ends) == can_destroy, address
assert "192.0.2.2/" in ip("address show near")
other[0].send(b"x")
assert other[1].recv(1) == b"x"
END
expect_exit 0 unshare --net python3 "$LAB/drop.py" "$LAB_BUILD/bin/ringfence"
