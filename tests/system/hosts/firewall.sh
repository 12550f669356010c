#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Installs the packages on one host that runs firewalld and one that runs ufw. The firewalls
# must first drop the heartbeats, and doctor must report that. After the command from
# ringfence-install(7), the heartbeats must arrive and doctor must not report the firewall.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/../deb/units.sh"

page_example() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-install.7.md" "$1"
}

# Only in the machine: this system gets no firewall.
boot_with() {
	machine_root
	mkdir -p "$LAB/$1/partial"
	expect_exit 0 apt-get -qy -o "Dir::Cache::archives=$LAB/$1" -o APT::Sandbox::User=root \
		install --download-only --reinstall --no-install-recommends "$1"
	machine_boot "$LAB_TAG-n$MACHINE_N"
	expect_exit 0 in_machine sh -c "dpkg -i /mnt/lab/$1/*.deb"
}

# What has passed the firewall is counted behind it.
count_arrivals() {
	lab_filter "$MACHINE_N" "chain behind {
		type filter hook input priority 1000
		ip saddr 10.99.0.3 ip daddr 239.255.74.11 counter comment IPv4
		ip6 saddr fd99::3 ip6 daddr ff05::7411 counter comment IPv6
		ip daddr 224.0.0.1 ip protocol igmp counter comment IGMP
	}"
}

arrives() {
	in_node "$MACHINE_N" nft list table inet cut | grep -Eq "packets [1-9].*\"$1\""
}

# expect_opened_by COMMAND
expect_opened_by() {
	local what
	expect_exit 0 in_machine sh -ec "$1"
	count_arrivals
	for what in IPv4 IPv6 IGMP; do
		must 30 "'$1' lets $what in" arrives $what
	done
}

doctor_says() {
	in_machine ringfence doctor >"$LAB/doctor" 2>&1
	grep -Eq "$1" "$LAB/doctor"
}

served_to() {
	in_node "$1" timeout 1 nbdinfo --size "nbd://10.99.0.$MACHINE_N/"
}

# run_role IS-PRESENT CHANGES: run the firewall tasks of the Ansible role.
run_role() {
	expect_exit 0 in_machine env LC_ALL=C.UTF-8 ansible-playbook -c local -i localhost, -e "ringfence_cluster_present=$1" \
		/mnt/lab/play.yml </dev/null
	expect_output " changed=$2 "
	count_arrivals
}

# try FIREWALL COMMAND...: which starts it.
try() {
	local name=$1 allow advice
	allow=$(page_example "$name")
	boot_with "$name"
	expect_exit 0 in_machine "${@:2}"
	expect_exit 0 in_machine sh -c 'dpkg -i /mnt/lab/*.deb'
	machine_configure
	expect_exit 0 in_machine systemctl start ringfenced.service
	count_arrivals
	never 2 "$name lets it in by itself" arrives '(IPv4|IPv6|IGMP)'
	must 60 "doctor names $name" doctor_says "^WARN firewall .*do not reach.* $name is active"
	advice=$(grep -A 1 '^WARN firewall' "$LAB/doctor" | cut -s -d '`' -f 2)
	expect_opened_by "$advice"
	advice=${advice//--add-/--remove-}
	expect_exit 0 in_machine sh -ec "${advice//ufw allow/ufw delete allow}"
	count_arrivals
	never 2 "$name stays open without the rules" arrives '(IPv4|IPv6|IGMP)'

	run_role true 1
	run_role true 0
	must 30 "the role opens $name" arrives IPv4
	run_role false 1
	run_role false 0

	expect_opened_by "$allow"
	must 60 "doctor finds that the heartbeats arrive" doctor_says '^PASS firewall'

	expect_exit 0 in_machine systemd-run nbdkit -f null 1M
	must 30 "a server listens" served_to "$MACHINE_N"
	never 1 "$name lets NBD in by itself" served_to 3
	expect_exit 0 in_machine sh -ec "${allow/ringfence/ringfence-target}"
	must 30 "$name lets NBD in" served_to 3
	say "$name: heartbeats, IGMP and NBD: dropped, then let in"
}

lab_begin 3
# The switch asks once a second who wants multicast, and sends it to all whatever they answer.
ip -n "$LAB_TAG-b" link set br0 type bridge mcast_query_interval 100 mcast_startup_query_interval 100 \
	mcast_snooping 1 mcast_querier 1
for i in 1 2 3; do
	bridge -n "$LAB_TAG-b" link set dev "p$i" mcast_router 2
done
cp "$LAB_BUILD"/deb/{,nbdkit-plugin-}ringfence_*.deb "$LAB/" || lab_skip "needs packages; run make deb"
cp "$LAB_ROOT/tools/integration/ansible/roles/cluster/tasks/"{probe,firewall}.yml "$LAB/"
say '[{hosts: all, gather_facts: false, vars: {ringfence_manage_firewall: true},
  tasks: [import_tasks: probe.yml, import_tasks: firewall.yml]}]' >"$LAB/play.yml"
MACHINE_DEVICES=("$LAB_AREA")
lab_target
lab_node 3
on_machine 1 try firewalld sh -c 'systemctl start firewalld && firewall-cmd --state'
on_machine 2 try ufw ufw --force enable
