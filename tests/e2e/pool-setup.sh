#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Takes a pool through init, join, doctor, grow, retire and remove. A lock must survive all changes of
# the membership.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

unconfigured_begin
add_unconfigured_host 3 c c
add_unconfigured_host 4 d d
add_unconfigured_host 5 e e
pool=("${INIT[@]}" --pool vms --yes)

# ---- init ----
expect_exit 64 on a ringfence "${pool[@]}" --volume vol0
expect_exit 64 on a ringfence init prod --hosts a,b --data "$DATA" --pool vms
expect_exit 2 on a ringfence "${pool[@]}" --nodes 1
expect_exit 107 on a ringfence "${pool[@]}" --fence gate
expect_output "pool cannot use a gate"
expect_exit 107 on a ringfence "${pool[@]}"
expect_output "did not pass the reservation test"
pool+=(--fence expiry)
expect_exit 2 on a ringfence "${pool[@]}"
expect_output "too small"
lab_disk larger 32
QUORUM=$LAB_DEV
for host in a b c d e; do
	map_lun "$host" 3601 "$DATA" mpatha
	map_lun "$host" 3602 "$QUORUM" mpathb
done
expect_exit 0 on a ringfence "${pool[@]}" --dry-run
expect_output "pool vms for up to 16 hosts"
expect_json '.role == "member" and .plan.pool == "vms"' on a ringfence "${pool[@]}" --nodes 3 --join-file "$LAB/join"
expect_json '.role == "member" and .node == 2' on b ringfence join a

mkfifo "$LAB/release"
"$LAB/bin/on" b ringfence lock -n vms backup -- cat "$LAB/release" &
holder=$!
LAB_PIDS+=("$holder")
is_held_by_b() {
	on a ringfence locks vms --node b | grep -E '^backup +exclusive +held +2 '
}
must 60 "b holds the lock" is_held_by_b
expect_exit 105 on a ringfence locks other

# ---- a host that init did not list ----
expect_exit 78 on c ringfence join --file "$LAB/join"
expect_output "ringfence join --add c="
expect_json '.node == 3' on c ringfence join a --dry-run
expect_exit 1 grep -w c "$LAB/a/etc/ringfence/ringfence.conf"
expect_json '.role == "member" and .node == 3 and .changes[0] == "members"' on c ringfence join a
expect_json '.changed == false and .node == 3' on a ringfence join --add c=10.99.0.3
for host in b c; do
	expect "$host has different files" diff -r "$LAB"/{a,"$host"}/etc/ringfence
done
expect_json '.changed == false' on a ringfence "${pool[@]}"
expect_exit 107 on d ringfence join a
expect_output "no spare node ID"

# ---- retire and grow ----
expect_exit 107 on a ringfence retire c --yes
expect_output "has not left"
stop_host_daemon c
expect_exit 0 on a ringfence retire c --replace-with e=10.99.0.5 --yes
expect_json '.role == "member" and .node == 3' on e ringfence join b
kill -KILL "$(cat "$LAB/e/daemon.pid")"
rm "$LAB/e/daemon.pid"
must 60 "the dead host is retired" on a ringfence retire e --force --replace-with d=10.99.0.4 --yes
expect_json '.role == "member" and .node == 3' on d ringfence join b
expect_exit 0 on d ringfence lock -n vms other -- true
expect_exit 0 on a ringfence grow vms
expect_output "All hosts see the same sizes.*pvresize"

# ---- doctor ----
doctor_reports() {
	on a ringfence doctor >"$LAB/out" 2>&1
	expect_output "$1"
}
doctor_reports "PASS +locks"
expect_output "PASS +pool"
expect_output "PASS +volume"
if command -v lvm >/dev/null; then
	lab_disk outside 16
	map_lun a 3603 "$LAB_DEV"
	expect_exit 0 on a lvm vgcreate --driverloaded n guests "$DATA"
	doctor_reports "WARN +lvm +guests.*does not use its locks"
	expect_exit 0 on a lvm vgextend --driverloaded n guests "$LAB_DEV"
	doctor_reports "FAIL +lvm +guests.*$LAB_DEV, which is not in that pool"
fi
mkdir "$LAB/newer"
say LD_LIBRARY_PATH=/usr/lib/ringfence/lvm >"$LAB/a/etc/unit-environment"
printf '#!/bin/sh\necho "undefined symbol: sanlock_new" >&2; exit 127\n' >"$LAB/newer/lvmlockd"
chmod +x "$LAB"/newer/*
expect_exit 1 on a sh -c "PATH=$LAB/newer:\$PATH ringfence doctor"
expect_output "FAIL +lvm +lvmlockd.*sanlock_new"
touch "$LAB/a/etc/queries-fail"
doctor_reports "SKIP +lvm +lvmlockd.*query of its unit failed"
rm "$LAB/a/etc/"{queries-fail,unit-environment}

# ---- remove ----
for host in a b d; do
	on "$host" rmdir /run/systemd/system # The systemctl of this lab cannot stop a daemon.
done
expect_exit 74 on a ringfence remove prod --yes
expect_output "still holds locks in pool vms"
expect_exit 0 is_held_by_b
: >"$LAB/release"
expect "the holder has lost its lock" wait "$holder"
has_no_locks() {
	on a ringfence locks | grep "No lock is held"
}
must 60 "the lock is released" has_no_locks
expect_exit 0 on a ringfence remove prod --yes
rm "$LAB"/{a,b,d}/daemon.pid
expect_exit 2 rf probe "$QUORUM"
