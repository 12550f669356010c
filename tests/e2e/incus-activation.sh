#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Runs tools/lvm/incus/lvchange against real daemons. The mock of lvm takes the lock that lvmlockd would
# take, and the mock of incus prints files. `make check-incus` runs the same queries against Incus.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"

LAB_HOST=('' a b)
VM=virtual-machines_my--project_vm--1.block
URL='/1.0/instances/vm-1?project=my-project'

create_mocks() {
	mkdir "$LAB/bin"
	cat >"$LAB/bin/lvm" <<-'END'
		#!/bin/bash
		lv=${*: -1}
		[ "$1" = lvchange ] || exec echo "  ${lv##*/}"
		echo "set lvm/vg/${lv##*/} $([ "$3" = ey ] && echo 2 || echo 1) 1" >"$LAB/lvm$NODE.in"
		read -r answer <"$LAB/lvm$NODE.out"
		[ "$answer" = ok ] || { echo "LV locked by other host" >&2; exit 5; }
	END
	cat >"$LAB/bin/ringfence" <<-END
		#!/bin/bash
		[ "\$1" != --sys ] || exec "$LAB_BIN/ringfence" "\$@"
		if [ "\$1" = locks ] && [ -e "$LAB/second-pool" ] && [ -z "\${IS_FIRST_POOL-}" ]; then
			IS_FIRST_POOL=1 "\$0" "\$@" | jq '{areas: [{locks: []}, .]}'
			exit
		fi
		[ ! -e "$LAB/\$1.fails" ] &&
			exec "$LAB_BIN/ringfence" --socket "$(lab_socket 2)" "\$1" --config "$LAB/node2.conf" "\${@:2}"
	END
	cat >"$LAB/bin/incus" <<-END
		#!/bin/sh
		case "\$2 \$3" in
		"cluster list") reply=members ;;
		"admin sql") reply=expired ;;
		"query $URL") reply=instance ;;
		"query /1.0/operations"*) reply=operations ;;
		esac
		[ ! -e "$LAB/\$reply.fails" ] && cat "$LAB/\$reply"
	END
	echo '#!/bin/sh' >"$LAB/bin/logger"
	chmod 755 "$LAB"/bin/*
}

# set_incus STATUS LOCATION [EXPIRED]: set the status of a, the member of the VM, and a member without heartbeats.
set_incus() {
	printf '%s\n' "a,$1" ab,OFFLINE b,ONLINE >"$LAB/members"
	echo "{\"location\": \"$2\"}" >"$LAB/instance"
	echo "${3-ab}" >"$LAB/expired"
}

set_operation() { # URL METADATA-KEY STATUS-CODE
	jq -n "{running: [{status_code: 103, location: \"a\"},
		{status_code: $3, location: \"a\", resources: {instances: [\"$1\"]}, metadata: {$2: \"x\"}}]}" >"$LAB/operations"
}

activate() { # NODE LV
	# shellcheck disable=SC2016 # The inner shell expands the arguments.
	env LAB="$LAB" NODE="$1" PATH="$LAB/bin:$PATH" unshare --uts sh -c 'echo "$0" >/proc/sys/kernel/hostname; exec "$@"' \
		"${LAB_HOST[$1]}" sh "$LAB_ROOT/tools/lvm/incus/lvchange" --activate sy --ignoreactivationskip "/dev/vg/$2"
}

expect_refusal() { # LV MESSAGE
	expect_exit 5 activate 2 "$1"
	expect_output "$2"
	expect "a keeps its key" lab_has_key 1
}

expect_refusal_without() { # STEP...
	for step; do
		touch "$LAB/$step.fails"
		expect_refusal $VM "Failed to activate"
		rm "$LAB/$step.fails"
	done
}

lab_begin_pool 2
lab_use_array 1 2
lab_start_pool 1 2
create_mocks
client_start lvm1 1
client_start lvm2 2
for lv in $VM containers_web custom_default_data.block; do
	expect_exit 0 activate 1 "$lv"
done

say "A planned evacuation shares an LV only during its live migration, even without the network of ringfence."
lab_cut 1
set_incus EVACUATED a
for operation in "/1.0/instances/vm-1 criu 103" "$URL fs 103" "$URL criu 400"; do
	read -r url key code <<<"$operation"
	set_operation "$url" "$key" "$code"
	expect_refusal $VM "locked by other host"
done
expect_refusal containers_web "locked by other host"
expect_exit 0 activate 2 custom_default_data.block
set_incus EVACUATED a a # The traffic of the migration delays the heartbeats of Incus.
for key in criu live_migrate_instance_progress; do
	set_operation "$URL" $key 103
	expect_exit 0 activate 2 $VM
	client_expect lvm2 "set lvm/vg/$VM 0"
done
expect_refusal_without operations instance

say "A busy member that Incus calls offline is not fenced while it still has the machine."
set_incus OFFLINE a a
expect_exit 0 activate 2 $VM
client_expect lvm2 "set lvm/vg/$VM 0"
set_operation "$URL" criu 400
expect_refusal $VM "locked by other host"

say "The member has returned after Incus has reassigned its machine."
set_incus EVACUATED b
expect_refusal $VM "locked by other host"

say "Each error refuses a restart."
set_incus EVACUATED b a
expect_refusal_without locks members instance expired fence

say "The restart waits for the eviction, but not until the victim has closed its session."
# With a second pool, the document of the locks has a list of areas (ringfence-json(7)).
touch "$LAB/second-pool"
expect_exit 0 activate 2 $VM
expect "a has lost its key" lab_has_no_key 1
expect "a still waits for its session" lab_status_is 1 '.volumes[0].role == "closing"'
