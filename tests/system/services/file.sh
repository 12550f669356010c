#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Tests the file of a service on two hosts: `ringfence service`, invalid files, the guards of the
# units, and the units that the generator writes.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

names=('' a b)
file=/etc/ringfence/services/web.conf

lab_conf_more() {
	printf '[cluster]\nhosts = a, b\n'
}

page_example() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-service.conf.5.md" "$1" | sed "s/vol0/$LAB_VOLUME/"
}

# web.service is an umbrella unit. The file does not list its worker, which the boot would start.
prepare_host() {
	hosts_serve_commands "$1" "${names[$1]}"
	on "$1" sh -ec 'cd /lib/systemd/system
		printf "%s\n" [Unit] Wants=web-worker.service [Service] Type=oneshot RemainAfterExit=yes ExecStart=true \
			[Install] WantedBy=multi-user.target >web.service
		printf "%s\n" [Unit] PartOf=web.service Before=web.service [Service] \
			"ExecStartPre=touch /srv/web/index.html" "ExecStart=sleep infinity" >web-worker.service
		printf "%s\n" [Unit] Requires=web.service After=web.service [Service] "ExecStart=sleep infinity" \
			[Install] WantedBy=multi-user.target >proxy.service
		systemctl -q enable proxy' || lab_fail "the units cannot be written"
}

worker() {
	on "$HOST" systemctl show -P InvocationID web-worker
}

is_in_state() {
	[ "$(on "$1" systemctl is-active "${@:3}" | sort -u)" = "$2" ]
}

await_protection() {
	must 60 "the service is protected" on "$HOST" ringfence status --check
}

expect_same_files() {
	expect "the files differ" [ "$(on 1 cat $file)" = "$(on 2 cat $file)" ]
}

# refused STATUS PATTERN ARGUMENT...: check that `ringfence service` changes no host.
refused() {
	local before
	before=$(on 1 cat $file; on 2 cat $file)
	expect_exit "$1" on "$OTHER" ringfence service "${@:3}"
	expect_output "$2"
	expect "${*:3} has changed a file" [ "$(on 1 cat $file; on 2 cat $file)" = "$before" ]
}

expect_no_local_start() {
	expect_exit 0 on "$OTHER" systemctl restart web web-worker
	expect "a unit runs on the standby" is_in_state "$OTHER" inactive web web-worker
	expect "a unit has written local data" on "$OTHER" test ! -e /srv/web/index.html
}

reboot_standby() {
	host_reboot "$OTHER"
	hosts_serve_commands "$OTHER" "${names[OTHER]}"
}

hosts_begin
prepare_host 1
prepare_host 2

# ---- a file from the manual creates the service ----

expect_exit 0 on "$HOST" ringfence service
expect_output 'No service is defined'
on_leader 'ringfence setup service disk --mkfs ext4 --mount /srv/disk
	ringfence stop --unmount disk
	ringfence setup --remove disk'
page_example file | on "$OTHER" ringfence service apply - || lab_fail "the example is refused"
await_protection
expect "the file was not stored as it is" [ "$(on "$HOST" cat $file)" = "$(page_example file)" ]
expect_same_files
expect_exit 0 on "$OTHER" ringfence service list
expect_output "^web +$LAB_VOLUME +/srv/web +192.0.2.20/24 +web.service"
on "$OTHER" ringfence --json service show web >"$LAB/show"
expect "the JSON is wrong" json_true '.restarts == "2" and .check_port == null and .mount == ["/srv/web"]' "$LAB/show"

# ---- changes cause no outage, and invalid ones reach no host ----

invocation=$(worker)
expect_exit 0 on "$OTHER" sh -ec "$(page_example change)"
must 10 "the new address answers" on_client arping -c 1 -w 1 -I br0 192.0.2.21
expect_exit 0 on "$HOST" env EDITOR='sed -i s/restarts.=.5/restarts=4/' ringfence service edit web
expect_same_files
expect_exit 0 on "$OTHER" ringfence service show web
expect_output '^# Restart the server'
expect_output '^restarts=4$'
expect_exit 0 on "$OTHER" ringfence --json service set web 'address += 192.0.2.21/24'
expect_output '"changed": *false'

refused 2 'Did you mean "address"' set web adress+=192.0.2.22/24
refused 0 'Warning: .* has no entry' set web address-=192.0.2.22/24
refused 105 'not defined' set www restarts=1
refused 64 'KEY=VALUE' set web
refused 0 'would change' set web restarts=1 --check
refused 1 '--restart' set web mount-options=noatime
on "$OTHER" cp /lib/systemd/system/{web-worker,extra}.service
refused 105 "${names[HOST]}: .*extra.service" set web unit+=extra
expect_exit 2 on "$HOST" env EDITOR='sed -i s/^unit/unti/' ringfence service edit web
expect_output '\.conf:6: Unknown key "unti"'
expect_exit 0 on "$HOST" grep ^unti "$(grep -o '/tmp/ringfence-[^ :]*\.conf' "$LAB/out" | tail -n 1)"

# A change does not overwrite another change that this host has missed.
expect_exit 0 on "$HOST" ringfence service set web check-failures=4 --local
must 30 "the status reports the difference" status_says "$OTHER" 'differ'
refused 107 'has another version' set web restarts=3
expect_exit 107 on "$OTHER" ringfence setup service web --set restarts=3
expect_output 'has another version of service web, which differs in the key check-failures\. No host was changed'
expect_exit 0 on "$OTHER" ringfence setup service web --set check-failures=5 --check
expect_exit 0 on "$HOST" ringfence service apply $file
expect_same_files
await_protection
expect "a change has restarted the service" [ "$(worker)" = "$invocation" ]

# ---- the units of the manual ----

parts=("ringfence-$LAB_VOLUME-device" ringfence-web-{mount,address} ringfence-web.target)
must 10 "the units are active on the leader" is_in_state "$HOST" active "${parts[@]}"
expect "a unit is active on the standby" is_in_state "$OTHER" inactive "${parts[@]}"
expect_exit 1 on "$OTHER" systemctl start ringfence-web-mount
on_leader "systemctl reload ringfence-$LAB_VOLUME-device; systemctl stop ringfence-web.target"
must 30 "the target stops all parts" is_in_state "$HOST" inactive web-worker ringfence-web-{mount,address,control}
expect_exit 1 on "$HOST" findmnt /srv/web
on_leader 'systemctl start ringfence-web.target; systemctl -q is-active web-worker'

# The scripts of a package stop a unit, and start it again only if it is enabled.
on_leader 'rm -f /usr/sbin/policy-rc.d; deb-systemd-invoke stop web.service; deb-systemd-invoke start web.service
	systemctl -q is-active web-worker'
expect_no_local_start
await_protection

# ---- an invalid file changes nothing, also after a reboot ----

invocation=$(worker)
for n in 1 2; do
	on $n sh -c "echo 'unti = x' >>$file; systemctl daemon-reload; systemctl -q enable web"
done
must 30 "the status names the line" status_says "$HOST" 'web.conf:[0-9]+: Unknown key .unti.'
expect_exit 78 on "$HOST" ringfence service show web
expect_output '^unit = web.service'
reboot_standby
must 30 "a unit that needs the service starts at boot" is_in_state "$OTHER" active proxy
expect_no_local_start
expect "an invalid file has restarted the service" [ "$(worker)" = "$invocation" ]
must 60 "the service moves with its last valid version" on "$HOST" ringfence move web
hosts_led
must 30 "the service runs" is_in_state "$HOST" active web-worker
expect_exit 0 on "$HOST" env EDITOR='sed -i /^unti/d' ringfence service edit web
await_protection

# ---- no unit starts on local data without the generator and the definition ----

expect_exit 0 on "$OTHER" sh -ec "mkdir /var/away
	mv /usr/libexec/ringfence/ringfence-generator $file /var/away; rm /var/lib/ringfence/services/web.conf"
reboot_standby
expect "a unit has started at boot" on "$OTHER" test ! -e /srv/web/index.html
on "$OTHER" systemctl start web web-worker 2>/dev/null
expect "a unit has written local data" on "$OTHER" test ! -e /srv/web/index.html
expect_exit 0 on "$OTHER" mv /var/away/ringfence-generator /usr/libexec/ringfence/
expect_exit 0 on "$HOST" ringfence service apply $file
await_protection

# ---- after the removal of the cluster ----

expect_exit 0 on "$HOST" ringfence remove lab --yes
for n in 1 2; do
	expect_exit 0 on $n sh -c '! ls /etc/ringfence/services/* /var/lib/ringfence/services/* /run/systemd/generator/ringfence-web*'
	expect "the supervisor still runs" is_in_state $n inactive ringfence-supervisor
	expect_exit 1 on $n systemctl start web-worker
	expect_output 'Assertion failed'
done
say "file: changed without an outage, invalid file survived, guards held"
