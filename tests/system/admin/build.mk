# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the administration of a cluster of containers, through ssh and sudo.
#
#   make check-admin QUICK=1               Run two random sequences and the tests of ssh.
#   make check-admin-mistakes              Run each mistake, and the tests of ssh and of the relay.
#   make check-admin ADMIN_SEEDS=1..200    Run these sequences in ADMIN_LABS clusters side by side.
#   make check-ansible                     Test the Ansible role.
#   make bench-ansible                     Time a repeated playbook with this role and with that of 0.4.0.

ADMIN_SEEDS ?= 1..200
ADMIN_LABS ?= 4

.PHONY: bench-ansible check-admin check-admin-mistakes check-ansible
check-admin-mistakes: test-programs
	@RF_SIDE_BY_SIDE=3 tests/lib/run admin $(addprefix tests/system/admin/,placement.sh accidents.sh sabotage.sh relay.sh \
		config-mistakes.sh logins.sh volumes.sh)

check-admin: test-programs
ifeq ($(rf_quick),)
	@seq $(subst .., ,$(ADMIN_SEEDS)) | \
		$(call rf_record,admin,^seed [0-9]+ passed) xargs -P $(ADMIN_LABS) -n 10 tests/system/admin/random.sh
else
	@RF_SIDE_BY_SIDE=2 tests/lib/run admin $(addprefix tests/system/admin/,random.sh accidents.sh)
endif

check-ansible: deb test-programs
	@tests/lib/run ansible tests/system/admin/ansible.sh

bench-ansible: test-programs
	@tests/system/admin/bench-ansible.sh 0bb833ae
