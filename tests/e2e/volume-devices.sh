#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Adds, replaces and removes devices of a volume on all hosts, with fences that need a restart of the daemons.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/unconfigured.sh"

CONF=etc/ringfence/ringfence.conf
declare -A LUN LOOP

# new_lun NAME HOST...: create ${LUN[NAME]} on these hosts.
new_lun() {
	local host
	lab_disk "$1" 16
	LUN[$1]=/dev/disk/by-id/dm-uuid-mpath-$1 LOOP[$1]=$LAB_DEV
	for host in "${@:2}"; do map_lun "$host" "$1" "$LAB_DEV"; done
}

# expect_list NAME...: check the files and the daemons of both hosts.
expect_list() {
	local host
	expect "the hosts have different files" diff "$LAB"/{a,b}/$CONF
	expect "the list differs" [ "$(sed -n 's/^device = .*-//p' "$LAB/a/$CONF" | xargs)" = "3601${*:+ $*}" ]
	for host in a b; do
		expect_json "(.devices | length) == $# + 1" on $host ringfence devices vol0
		expect_json '.changes == []' on $host ringfence reload
	done
	expect_exit 0 on a ringfence wait vol0 --any --timeout 30
}

epoch() {
	on a ringfence --json status | jq '.volumes[0].epoch'
}

unconfigured_begin nbdkit
expect_exit 0 on a ringfence "${INIT[@]}" --fence expiry --profile san --yes
expect_exit 0 on b ringfence join a
new_lun log a
new_lun index a b
new_lun spare a b

echo "A LUN that a host lacks changes nothing."
expect_exit 74 on a ringfence change --device-add "${LUN[log]}"
expect_output "b: .*Failed to find the LUN"
expect_list

echo "The leader adds two LUNs, and its epoch continues."
map_lun b log "${LOOP[log]}"
before=$(epoch)
expect_json '.volume == "vol0" and .number == 2' on a ringfence change --device-add "${LOOP[log]}"
expect_list log
expect_json '.number == 3' on a ringfence change vol0 --device-add "${LUN[index]}"
expect_list log index
expect_json '.number == 2' on b ringfence change --device-add "${LUN[log]}"
expect "the leadership has ended" [ "$(epoch)" = "$before" ]

echo "A LUN that would get different numbers is refused."
cp "$LAB/b/$CONF" "$LAB/saved.conf"
sed -i '/mpath-index/d' "$LAB/b/$CONF"
expect_exit 107 on a ringfence change --device-add "${LUN[spare]}"
expect_output "list different devices"
cp "$LAB/saved.conf" "$LAB/b/$CONF"

echo "A number that a service mounts keeps its LUN."
mkdir -p "$LAB/b/etc/ringfence/services"
printf '[service db]\nvolume = vol0\nmount = 3:/srv/index\nunit = db\n' >"$LAB/b/etc/ringfence/services/db.conf"
expect_exit 107 on a ringfence change --device-remove "${LUN[log]}" --yes
expect_output "add --renumber"
for options in "${LUN[log]} --renumber" "${LUN[index]}" "${LUN[index]} --device-add ${LUN[spare]}"; do
	# shellcheck disable=SC2086 # The variable holds several words.
	expect_exit 107 on a ringfence change --yes --device-remove $options
	expect_output "Service db mounts device 3"
done
expect_json '.number == 2' on a ringfence change --yes --device-remove "${LUN[log]}" --device-add "${LUN[spare]}"
expect_list spare index
rm "$LAB/b/etc/ringfence/services/db.conf"

echo "An interrupted renumbering is completed by its repetition."
expect_exit 0 on b ringfence change --local --device-remove "${LUN[spare]}" --renumber
expect_exit 0 on a ringfence change --yes --device-remove "${LUN[spare]}" --renumber
expect_list index
must 30 "the renumbering ends the leadership" eval '[ "$(epoch)" = $((before + 1)) ]'
expect_exit 0 grep -x "numbering = 1" "$LAB/a/$CONF"
expect_exit 0 on a ringfence change --yes --device-remove "${LUN[index]}"
expect_list
expect "a restart has ended the leadership" [ "$(epoch)" = $((before + 1)) ]

echo "With fence = target, a device that the server lacks leaves the leader alone."
serve() {
	lab_serve_nbd "$LAB/nbd.sock" "$LAB/target.log" "$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$QUORUM" \
		"key-file=$(echo "$LAB"/a/etc/ringfence/*key)" "volume=vol0:$1" "state-dir=$LAB/target"
}
for host in a b; do stop_host_daemon $host; done
mkdir "$LAB/target"
serve "$DATA"
sed -i "s|^fence = .*|fence = target\nnbd-uri = nbd+unix:///?socket=$LAB/nbd.sock|" "$LAB"/{a,b}/$CONF
for host in a b; do
	on $host systemctl --quiet start ringfenced
	lab_on_exit stop_host_daemon $host
done
must 60 "the volume is protected" on a ringfence status --check
before=$(epoch)
expect_exit 74 on a ringfence change --device-add /dev/storage/only-log
expect_output "serves only 1 of the 2 devices"
must 30 "the volume is protected" on a ringfence status --check
expect_list
expect "the leadership has ended" [ "$(epoch)" = "$before" ]
kill "$LAB_NBD_PID"
wait "$LAB_NBD_PID"
rm -f "$LAB/nbd.sock"
serve "$DATA,${LOOP[log]}"
must 60 "the volume is protected" on a ringfence status --check
before=$(epoch)
expect_exit 0 on a ringfence change --device-add /dev/storage/only-log
expect_list log
expect "the leadership has not ended exactly once" [ "$(epoch)" = $((before + 1)) ]
expect_exit 0 on b ringfence change --device-remove /dev/storage/only-log --yes
expect_list
