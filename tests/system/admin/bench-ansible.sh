#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 1500
#
# bench-ansible.sh COMMIT: time a playbook that changes nothing, with the role of COMMIT and with that of this tree.
# The runs alternate on one cluster of two hosts, with two volumes and two services.
LAB_NAME='bench-ansible'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/controller.sh"

controller_begin a b
mkdir -p "$LAB"/{old,new}/ansible_collections/ringfence/ha
git -C "$LAB_ROOT" archive "${1:?Name a commit.}:tools/integration/ansible" | tar -xC "$LAB/old/ansible_collections/ringfence/ha"
cp -r "$LAB_ROOT"/tools/integration/ansible/* "$LAB/new/ansible_collections/ringfence/ha"
cat >"$LAB/play.yml" <<END
- hosts: all
  become: true
  gather_facts: false
  roles: [ringfence.ha.cluster]
  vars:
    ringfence_packages: []
    ringfence_volumes:
      - {name: vol0, data: $DATA, quorum_disks: [$QUORUM], fence: expiry, profile: fast}
      - {name: files, data: ${POOL_LUN}data1, quorum_disks: [${POOL_LUN}quorum1], fence: expiry, profile: fast}
    ringfence_services:
      - {name: data, volume: vol0, mounts: [/srv/data], addresses: [10.99.0.20/24], units: [app]}
      - {name: web, volume: files, addresses: [10.99.0.21/24]}
END
ANSIBLE_COLLECTIONS_PATH=$LAB/new play all changed
for pipelining in 1 0; do
	for role in old new old new old new; do
		start=${EPOCHREALTIME//[!0-9]/}
		ANSIBLE_PIPELINING=$pipelining ANSIBLE_COLLECTIONS_PATH=$LAB/$role play all unchanged >/dev/null
		say "pipelining=$pipelining role=$role ms=$(((${EPOCHREALTIME//[!0-9]/} - start) / 1000)) tasks=$(grep -c '^TASK' "$LAB/out")"
	done
done
