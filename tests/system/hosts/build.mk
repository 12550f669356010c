# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the supported platforms that ringfence-install(7) lists. All targets but the first two need root
# and download their prerequisites.
#
#   make check-no-io-uring     Test without io_uring, and run the demo with and without it.
#   make check-clang           Build the product with clang.
#   make check-sysroots        Build for EL 9 and EL 10. GLIBC selects versions of the C library.
#   make check-debian-stable   Test on Debian stable, or on RELEASE. SUITES selects the suites.
#   make check-rpm             Lint, install, upgrade and remove the RPM packages.
#   make check-firewall        Test with firewalld and with ufw.
#   make check-container       Run the page's container example with Podman.
#   make check-oldest-kernel   Test a failover on Linux 5.10.

RELEASE ?= stable

.PHONY: rpm check-clang check-sysroots check-no-io-uring check-debian-stable check-rpm check-firewall check-container check-oldest-kernel

rpm:
	@tools/packaging/rpm/build $(B)/rpm

# Most of clang's warnings need no optimization, which takes most of the time.
check-clang:
	+@$(rf_make) CC=clang-22 SAN= VARIANT=$(if $(rf_quick),quick EXTRA_CFLAGS='-O0 -g0 -U_FORTIFY_SOURCE') all
	@$(call rf_record,clang,^ringfenced [0-9]) build/clang-22$(if $(rf_quick),-quick)/bin/ringfenced --version

check-sysroots:
	$(rf_with_make) $(call rf_record,sysroots,^sysroots: PASS) tests/system/hosts/sysroots $(GLIBC)

check-no-io-uring: test-programs $(addprefix $(B)/tests/,loop disk net fencer-client)
	@RF_SIDE_BY_SIDE=2 tests/lib/run no-io-uring tests/system/hosts/demo.sh tests/system/hosts/no-io-uring.sh

check-debian-stable:
	@$(call rf_record,debian-stable,^[1-9][0-9]* passed) tests/system/hosts/other-debian $(RELEASE) $(SUITES)

check-rpm: deb test-programs
	@tools/packaging/rpm/build $(B)/rpm
	@tests/lib/run rpm tests/system/hosts/rpm.sh

check-firewall: deb test-programs
	@tests/lib/run firewall tests/system/hosts/firewall.sh

check-container: deb test-programs
	@tests/lib/run container tests/system/hosts/container.sh

check-oldest-kernel: $(vm_bin) $(vm_programs) $(B)/bin/rf-no-uring
	@tests/vm/fetch 5.10 bullseye
	@RF_VM_GATE= RF_VM_APPEND=rf.slow=2 $(call rf_record,oldest-kernel,^ok ) \
		tests/vm/boot 5.10 oldest --programs $(B)/bin/rf-no-uring
