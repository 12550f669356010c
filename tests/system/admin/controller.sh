# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture adds an Ansible controller to the containers of hosts.sh, which then cannot log in to each other.

. "$LAB_ROOT/tests/system/admin/hosts.sh"

# play HOSTS EXPECTED [OPTION...]: run $LAB/play.yml. EXPECTED is changed, unchanged or failed.
play() {
	local result=unchanged start=$SECONDS
	ip netns exec "$LAB_TAG-b" ansible-playbook -i "$LAB/inventory" -e "targets=$1" "${@:3}" "$LAB/play.yml" \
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

# controller_begin HOST...
controller_begin() {
	local host
	lab_needs ansible-playbook
	hosts_begin "$@"
	ip -n "$LAB_TAG-b" address add 10.99.0.254/24 dev br0
	for host; do
		rm "$(host_root "$host")$ROOT_KEY"
		on "$host" usermod -s /bin/sh admin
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
}
