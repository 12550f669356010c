#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 1500
#
# Runs the Ansible role on containers that cannot log in to each other. The controller uses ssh and sudo.
LAB_NAME='ansible'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/controller.sh"

# write_play SERVICE-KEYS
write_play() {
	cat >"$LAB/play.yml" <<-END
		- hosts: "{{ targets }}"
		  become: true
		  gather_facts: false
		  roles: [ringfence.ha.cluster]
		  vars:
		    ringfence_packages: []
		    ringfence_volumes:
		      - {name: vol0, data: $DATA, quorum_disks: [$QUORUM], fence: expiry, profile: fast}
		      - {name: files, data: ${POOL_LUN}data2, quorum_disks: $QUORUM, fence: expiry}
		    ringfence_pools:
		      - {name: vms, data: ${POOL_LUN}data1, quorum_disks: [${POOL_LUN}quorum1], fence: expiry, profile: fast, nodes: 4}
		    ringfence_services:
		      - {name: data, volume: vol0, mounts: /srv/data, addresses: [10.99.0.20/24], $1}
	END
}

is_protected() {
	wait_until 30 first_line_is "$1" "^data runs on .*$2" || lab_fail "$1: $(first_line "$1")"
}

lab_needs git
controller_begin a b c
# The most verbose output must not contain the key either.
export ANSIBLE_VERBOSITY=4

# The first plays use the collection of the package, and the others one from a git URL.
dpkg-deb -x "$LAB_BUILD"/deb/ringfence-ansible_*.deb "$LAB/package"
export ANSIBLE_COLLECTIONS_PATH=$LAB/package/usr/share/ansible/collections
write_play 'units: app'
# The containers have no array, so this wrapper adds a finding to the plan of `init`.
on a sh -c 'mkdir -p /usr/local/bin; cat >/usr/local/bin/ringfence; chmod 755 /usr/local/bin/ringfence' <<'END'
#!/bin/sh
/usr/bin/ringfence "$@" | sed 's/\\"timing_reasons/\\"array\\": [\\"The array accepts WRITE SAME\\"], &/'
END
on a mv /usr/local/sbin/ringfence /usr/local/sbin/aside
play 'a-*,b-*' changed --check
expect_output 'vol0: The array accepts WRITE SAME'
on a sh -c 'rm /usr/local/bin/ringfence; mv /usr/local/sbin/aside /usr/local/sbin/ringfence'
expect "check mode has created a cluster" [ -z "$(read_key a)" ]
play 'a-*,b-*' changed
is_protected a 'when b takes over'
expect_output 'files: The fence is .expiry'
expect_output 'vol0: .*no fence rejects stale writes'

mkdir -p "$LAB/repository/tools/integration"
cp -r "$LAB_ROOT/tools/integration/ansible" "$LAB/repository/tools/integration/"
expect_exit 0 sh -ec "cd '$LAB/repository'; git init -q; git add .; git -c user.name=test -c user.email=test@example.org commit -qm test"
export ANSIBLE_COLLECTIONS_PATH=$LAB/galaxy
expect_exit 0 ansible-galaxy collection install "git+file://$LAB/repository#/tools/integration/ansible" </dev/null
play 'a-*,b-*' unchanged

# The new host comes first, so it must not create a second cluster.
play 'c-*,a-*,b-*' changed --check
expect "check mode has added a host" [ -z "$(read_key c)" ]
play 'c-*,a-*,b-*' changed --forks 2
expect_exit 0 on c ringfence is-leader vms
expect "c lacks the service" test -e "$(host_root c)/etc/ringfence/services/data.conf"

# A mistake in the description must leave the service running.
write_play 'units: [no-such-unit], mount_options: noatime'
play all failed
expect_output no-such-unit
is_protected a 'takes over'
write_play 'units: [app], mount_options: noatime'
play all changed -e ringfence_rotate_key=true
expect "the new option is not in use" on a findmnt -O noatime /srv/data
expect "the keys differ" [ "$(read_key a)$(read_key a)" = "$(read_key b)$(read_key c)" ]
expect "the key is unchanged" [ "$(sort -u "$LAB/keys" | wc -l)" = 2 ]
play all unchanged --check

# The role sets each key of the service file, and resets those that are no longer given.
for host in a b c; do
	on $host sh -ec 'cd /lib/systemd/system; printf "[Timer]\nOnCalendar=daily\n" >dump.timer
		printf "[Service]\nType=oneshot\nExecStart=true\n" >dump.service; systemctl daemon-reload'
done
write_play "units: app, mount_options: noatime, binds: 'www:/srv/www', jobs: dump.timer, interface: eth0, ids: 'user:root:0',
          check: !unsafe 'test \"{{.State}}\" != \"\"', check_interval: 3s, check_timeout: 4s, check_failures: 5, config_test: 'true',
          same_files: /etc/hosts, start_timeout: 2min, stop_timeout: 40, restarts: 1, failover: unit, prefer: 'b, a',
          failback: 'yes', apart: [web]"
play all changed
expect_exit 0 on c cat /etc/ringfence/services/data.conf
for line in 'bind = .*www:/srv/www' 'job = dump.timer' 'interface = eth0' 'id = .*user:root:0' 'check = .*{{.State}}' \
	'check-interval = 3' 'check-timeout = 4' 'check-failures = 5' 'config-test = true' 'same-files = /etc/hosts' \
	'start-timeout = 2' 'stop-timeout = 40' 'restarts = 1' 'failover = unit' 'prefer = b' 'failback = yes' 'apart = web'; do
	expect_output "^$line"
done
must 60 "the service runs on its preferred host" runs_app b
play all unchanged --forks 1

# The role ends its own stop and drain, but not those of an administrator.
keys='units: app, drop_mount: true'
write_play "$keys, state: stopped, reason: restore"
sed -i 's/^b-in-inventory .*/& ringfence_drained=true/' "$LAB/inventory"
play all changed
expect_exit 1 on c grep 'prefer\|check' /etc/ringfence/services/data.conf
expect_exit 0 on a ringfence --json status
expect "the stop lacks its reason" json_true '.services[0] | .wanted == "stopped" and .reason == "Ansible: restore"' <"$LAB/out"
expect_exit 0 on b test -e /var/lib/ringfence/drained
play all unchanged
write_play "$keys, state: running"
sed -i s/drained=true/drained=false/ "$LAB/inventory"
play all changed --check
expect_exit 3 eval 'runs_app a || runs_app b || runs_app c'
play all changed
is_protected a 'takes over'
expect_exit 1 on b test -e /var/lib/ringfence/drained
expect_exit 0 on b ringfence drain --reason firmware
expect_exit 0 on c ringfence stop data --reason audit
play all unchanged
expect_output 'data stays stopped.*audit'
expect_output 'stays drained.*firmware'
expect_exit 3 eval 'runs_app a || runs_app b || runs_app c'
expect_exit 0 on b ringfence admit
expect_exit 0 on c ringfence start data

# Without a terminal, this sudo refuses to run, so the messages must travel in a module.
say 'Defaults requiretty' >>"$(host_root b)/etc/sudoers.d/admin"
ANSIBLE_PIPELINING=0 play all unchanged
sed -i /requiretty/d "$(host_root b)/etc/sudoers.d/admin"

expect_exit 0 on a sh -c 'grep ^[a-z] /etc/sos/extras.d/ringfence | sh -e'
expect "sosreport lacks the slots of an area" [ "$(grep -c '^NODE.*SEQ' "$LAB/out")" = 2 ]
cat "$LAB/out" >>"$LAB/all-output"

play all changed -e ringfence_cluster_present=false
expect "a key remains" [ -z "$(read_key a)$(read_key b)$(read_key c)" ]
play all unchanged -e ringfence_cluster_present=false
! grep -Ff "$LAB/keys" "$LAB/all-output" || lab_fail "The output contains a cluster key."
say "the role creates, repeats, extends, changes, stops, drains, rotates and removes"
