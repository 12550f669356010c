#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests that `ringfence join` refuses a host that has the initiator identity of any member. A fake
# sysfs on each host presents the data LUN through iSCSI and the quorum LUN through NVMe.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

SESSION=devices/host1/session1/iscsi_session/session1
CONTROLLER=devices/fabrics/nvme0

set_attribute() { # HOST PATH VALUE
	mkdir -p "$(dirname "$LAB/$1/sys/$2")"
	say "$3" >"$LAB/$1/sys/$2"
}

add_disk() { # HOST DEVICE DIRECTORY PARENT
	local number=$((16#$(stat -c %t "$2"))):$((16#$(stat -c %T "$2")))
	set_attribute "$1" "$3/dev" "$number"
	ln -s "$4" "$LAB/$1/sys/$3/device"
	ln -s "../../$3" "$LAB/$1/sys/dev/block/$number"
}

present_luns() { # HOST
	local scsi=devices/host1/session1/target/1:0:0:0
	mkdir -p "$LAB/$1/sys/dev/block"
	set_attribute "$1" "$scsi/timeout" 30
	set_attribute "$1" "$SESSION/recovery_tmo" 5
	set_attribute "$1" "$SESSION/initiatorname" "iqn.2026-01.example:$1"
	add_disk "$1" "$DATA" "$scsi/block/sda" ../..
	set_attribute "$1" "$CONTROLLER/nvme0n1/queue/io_timeout" 30000
	set_attribute "$1" "$CONTROLLER/ctrl_loss_tmo" 600
	set_attribute "$1" "$CONTROLLER/hostnqn" "nqn.2026-01.example:$1"
	set_attribute "$1" "$CONTROLLER/hostid" "id-$1"
	add_disk "$1" "$QUORUM" "$CONTROLLER/nvme0n1" ..
	on "$1" mount -n --bind "$LAB/$1/sys" /sys
}

# refuses PATTERN ARGUMENT...: expect that join on c fails before it writes anything.
refuses() {
	expect_exit 107 on c ringfence join "${@:2}"
	expect_output "$1"
	expect "files were written by: join ${*:2}" test ! -e "$LAB/c/etc/ringfence"
}

unconfigured_begin
add_unconfigured_host 3 c c
map_lun c 3601 "$DATA"
map_lun c 3602 "$QUORUM"
expect_exit 0 on a ringfence "${INIT[@]}" --hosts a,b,c=10.99.0.3 --fence expiry --profile fast --yes
for host in a b c; do
	present_luns "$host"
done
on a ringfence join --export >"$LAB/early.json"
expect_exit 0 on b ringfence join a
expect "a host that has not joined is reported" test "$(grep -c unknown "$LAB/out")" = 0
on a ringfence join --export >"$LAB/current.json"

say "The session has the name of the contacted member, whatever the file contains."
mkdir "$LAB"/c/etc/{iscsi,nvme}
say "InitiatorName=iqn.2026-01.example:c" >"$LAB/c/etc/iscsi/initiatorname.iscsi"
set_attribute c "$SESSION/initiatorname" IQN.2026-01.example:a
refuses "example:a: .*same iSCSI initiator name as a,.*/etc/iscsi/initiatorname.iscsi" a
refuses "same iSCSI initiator name as a," --file "$LAB/early.json"
set_attribute c "$SESSION/initiatorname" iqn.2026-01.example:c

say "The controller has the identity of another member."
set_attribute c "$CONTROLLER/hostid" id-b
refuses "id-b: .*same NVMe host ID as b,.*/etc/nvme/hostid" a
refuses "same NVMe host ID as b," --file "$LAB/current.json"
expect_exit 0 on c ringfence join --file "$LAB/early.json" --dry-run
expect_output "b: The initiator identities of that host are unknown"

say "Endless input is refused."
for command in 'join --dry-run --file /dev/zero' 'join --dry-run --file -' --relay; do
	expect_exit 65 on c sh -c "yes [ | ringfence $command"
	expect_output "larger than 32 MiB"
done

say "A failed read is not mistaken for invalid data."
expect_exit 74 on c ringfence join --dry-run --file /etc
expect_output "/etc: Failed to read the input: Is a directory"

say "The join data lacks the identities."
jq 'del(.initiators)' "$LAB/current.json" >"$LAB/partial.json"
expect_exit 65 on c ringfence join --file "$LAB/partial.json" --dry-run
expect_output "partial.json: The join data is invalid or incomplete"
jq 'del(.initiators.b)' "$LAB/current.json" >"$LAB/partial.json"
printf '%s\n' '#!/bin/sh' "[ \$1 = a ] || exec ssh \"\$@\"" "printf '\nringfence-login\nringfence-start\n'" \
	"case \$2 in *export) cat $LAB/partial.json ;; *) exit 64 ;; esac" >"$LAB/bin/partial"
chmod +x "$LAB/bin/partial"
refuses "same NVMe host ID as b," a --ssh partial
set_attribute c "$CONTROLLER/hostid" id-c

say "The next login would use the identity of a member."
say nqn.2026-01.example:b >"$LAB/c/etc/nvme/hostnqn"
refuses "same NVMe host NQN as b,.*/etc/nvme/hostnqn" a
rm "$LAB/c/etc/nvme/hostnqn"

expect_json '.role == "standby"' on c ringfence join a
expect_json '.changed == false' on c ringfence join b
