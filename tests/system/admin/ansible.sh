#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 1500
#
# Runs the Ansible role on containers that cannot log in to each other. The controller uses ssh and sudo.
LAB_NAME='ansible'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

# play HOSTS EXPECTED [OPTION...]: run the role. EXPECTED is changed, unchanged or failed.
play() {
	local result=unchanged start=$SECONDS
	ip netns exec "$LAB_TAG-b" ansible-playbook -vv -i "$LAB/inventory" -e "targets=$1" "${@:3}" "$LAB/play.yml" \
		</dev/null >"$LAB/out" 2>&1 || result=failed
	[ $result = failed ] || ! grep -q ' changed=[1-9]' "$LAB/out" || result=changed
	[ $result = "$2" ] || lab_fail "The play is $result instead of $2: $(grep -v '^skipping\|^task path\|^$' "$LAB/out" | tail -n 40)"
	cat "$LAB/out" >>"$LAB/all-output"
	read_key a >>"$LAB/keys"
	say "$* ($((SECONDS - start)) s)"
}

read_key() {
	cut -d ' ' -f 2 "$(host_root "$1")/etc/ringfence/key" 2>/dev/null || :
}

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
		    ringfence_pools:
		      - {name: vms, data: ${POOL_LUN}data1, quorum_disks: [${POOL_LUN}quorum1], fence: expiry, profile: fast, nodes: 4}
		    ringfence_services:
		      - {name: data, mounts: [/srv/data], addresses: [10.99.0.20/24], $1}
	END
}

is_protected() {
	wait_until 30 first_line_is "$1" "^data runs on .*$2" || lab_fail "$1: $(first_line "$1")"
}

lab_needs ansible-playbook git
hosts_begin a b c
ip -n "$LAB_TAG-b" address add 10.99.0.254/24 dev br0
for host in a b c; do
	rm "$(host_root $host)$ROOT_KEY"
	on $host usermod -s /bin/sh admin
	say "$host-in-inventory ansible_host=10.99.0.${NUMBER[$host]}"
done >"$LAB/inventory"
cat >>"$LAB/inventory" <<-END
	[all:vars]
	ansible_user=admin
	ansible_port=2222
	ansible_ssh_private_key_file=$LAB/id
	ansible_python_interpreter=/usr/bin/python3
	ansible_ssh_common_args=-o UserKnownHostsFile=/dev/null
END
export ANSIBLE_HOME=$LAB/home ANSIBLE_SSH_CONTROL_PATH_DIR=$LAB/control ANSIBLE_HOST_KEY_CHECKING=0 ANSIBLE_PIPELINING=1 \
	ANSIBLE_SSH_ARGS='-o ControlMaster=auto -o ControlPersist=5s' LC_ALL=C.UTF-8

# The first plays use the collection of the package, and the others one from a git URL.
dpkg-deb -x "$LAB_BUILD"/deb/ringfence-ansible_*.deb "$LAB/package"
export ANSIBLE_COLLECTIONS_PATH=$LAB/package/usr/share/ansible/collections
write_play 'units: [app]'
play 'a-*,b-*' changed --check
expect "check mode has created a cluster" [ -z "$(read_key a)" ]
play 'a-*,b-*' changed
is_protected a 'when b takes over'

mkdir -p "$LAB/repository/tools/integration"
cp -r "$LAB_ROOT/tools/integration/ansible" "$LAB/repository/tools/integration/"
expect_exit 0 sh -ec "cd '$LAB/repository'; git init -q; git add .; git -c user.name=test -c user.email=test@example.org commit -qm test"
export ANSIBLE_COLLECTIONS_PATH=$LAB/galaxy
expect_exit 0 ansible-galaxy collection install "git+file://$LAB/repository#/tools/integration/ansible" </dev/null
play 'a-*,b-*' unchanged

# The new host comes first, so it must not create a second cluster.
play 'c-*,a-*,b-*' changed --check
expect "check mode has added a host" [ -z "$(read_key c)" ]
play 'c-*,a-*,b-*' changed
expect_exit 0 on c ringfence is-leader vms
expect "c lacks the service" test -e "$(host_root c)/etc/systemd/system/ringfence-data.target"

# A mistake in the description must leave the service running.
write_play 'units: [no-such-unit], mount_options: noatime'
play all failed
is_protected a 'takes over'
write_play 'units: [app], mount_options: noatime'
play all changed -e ringfence_rotate_key=true
expect "the new option is not in use" on a findmnt -O noatime /srv/data
expect "the keys differ" [ "$(read_key a)$(read_key a)" = "$(read_key b)$(read_key c)" ]
expect "the key is unchanged" [ "$(sort -u "$LAB/keys" | wc -l)" = 2 ]
play all unchanged --check

expect_exit 0 on a sh -c 'grep ^[a-z] /etc/sos/extras.d/ringfence | sh -e'
expect "sosreport lacks the slots of an area" [ "$(grep -c '^NODE.*SEQ' "$LAB/out")" = 2 ]
cat "$LAB/out" >>"$LAB/all-output"

play all changed -e ringfence_cluster_present=false
expect "a key remains" [ -z "$(read_key a)$(read_key b)$(read_key c)" ]
play all unchanged -e ringfence_cluster_present=false
! grep -Ff "$LAB/keys" "$LAB/all-output" || lab_fail "The output contains a cluster key."
say "the role creates, repeats, extends, changes, rotates and removes"
