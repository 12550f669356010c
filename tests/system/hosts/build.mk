# SPDX-License-Identifier: GPL-2.0-or-later
# Other hosts than this one: what the table of ringfence-install(7) says. Only the first is a
# part of `make check-system`; the others need root, and fetch what they need.
#
#   make check-no-io-uring     where io_uring is refused; the demo both ways
#   make check-debian-stable   on the current Debian stable. RELEASE= another, SUITES= other suites
#   make check-rpm             RPM packages: linted, installed, upgraded, removed
#   make check-firewall        under a running firewalld, and ufw
#   make check-container       the page's example under Podman
#   make check-oldest-kernel   a failover on Linux 5.10

RELEASE ?= stable

.PHONY: rpm check-no-io-uring check-debian-stable check-rpm check-firewall check-container check-oldest-kernel

rpm:
	@tools/packaging/rpm/build $(B)/rpm

check-no-io-uring: all $(addprefix $(B)/tests/,loop disk net fencer-client)
	@RF_SIDE_BY_SIDE=2 tests/lib/run no-io-uring tests/system/hosts/demo.sh tests/system/hosts/no-io-uring.sh

check-debian-stable:
	@tools/packaging/bootstrap roots
	@tests/system/hosts/other-debian $(RELEASE) $(SUITES)

check-rpm: deb
	@tools/packaging/bootstrap unit lab packages rpm
	@tools/packaging/rpm/build $(B)/rpm
	@tests/lib/run rpm tests/system/hosts/rpm.sh

check-firewall: deb
	@tools/packaging/bootstrap unit lab packages
	@tests/lib/run firewall tests/system/hosts/firewall.sh

check-container: deb
	@tools/packaging/bootstrap unit lab roots container
	@tests/lib/run container tests/system/hosts/container.sh

check-oldest-kernel: $(vm_bin) $(vm_programs) $(B)/bin/rf-no-uring
	@tools/packaging/bootstrap lab vm
	@tests/vm/fetch 5.10 bullseye
	@RF_VM_PROGRAMS='$(filter $(B)/bin/%,$^)' tests/vm/initramfs 5.10 /dev/null $(B)/vm-bin
	@RF_VM_APPEND=rf.slow=2 tests/vm/boot 5.10 oldest
