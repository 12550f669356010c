# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the recipes of ringfence-services(7) under a real systemd.

$(eval $(call rf_program,rf-profile,tests/system/services/profile_tool.c,$(RF_LIB),))

.PHONY: check-services check-services-examples check-services-stock check-services-upgrade check-services-vm check-services-zfs

check-services: test-programs
ifeq ($(rf_quick),)
	@RF_SIDE_BY_SIDE=3 tests/lib/run services tests/system/services/database.sh tests/system/services/setup.sh \
		tests/system/services/failover.sh tests/system/services/parts.sh tests/system/services/adoption.sh \
		tests/system/services/test-failover.sh tests/system/services/surroundings.sh tests/system/services/lvm-shutdown.sh tests/system/services/incus-unit.sh tests/system/services/orderly-stop.sh \
		tests/system/services/stop-accidents.sh tests/system/services/stop-own-units.sh tests/system/services/supervisor.sh \
		tests/system/services/supervisor-accidents.sh tests/system/services/restarts.sh tests/system/services/checks.sh tests/system/services/remedies.sh \
		tests/system/services/file.sh tests/system/services/setup-accidents.sh tests/system/services/stopped.sh \
		tests/system/services/request-accidents.sh tests/system/services/storage-accidents.sh tests/system/services/dependents.sh \
		tests/system/services/database-accidents.sh tests/system/services/announced-shutdown.sh tests/system/services/mount-points.sh
else
	@RF_SIDE_BY_SIDE=3 tests/lib/run services $(addprefix tests/system/services/,orderly-stop.sh database.sh setup.sh parts.sh)
endif

check-services-stock: test-programs
	@SLOW=1 tests/lib/run services-stock tests/system/services/profiles.sh tests/system/services/stock.sh tests/system/services/adoption.sh tests/system/services/mail.sh

# check-services-examples tests a container and a libvirt guest. check-services-vm tests each
# fence and LVM in a virtual machine.
check-services-examples check-services-vm: check-services-%: test-programs
	@VM=$(firstword $(VM)) tests/lib/run services-$* tests/system/services/$*.sh

check-services-zfs: test-programs
	@VM=$(firstword $(VM)) $(call rf_record,services-zfs,^ok ) tests/system/services/vm.sh zfs

check-services-upgrade: deb-next test-programs
	@tests/lib/run services-upgrade tests/system/services/upgrade.sh tests/system/services/conversion.sh
