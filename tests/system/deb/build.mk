# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the Debian packages, checks them with lintian, and tests their installation, use and
# removal.

.PHONY: deb deb-next check-deb

# Many suites need the packages, so they are kept until a source, a program or their directory changes.
deb: all
	$(rf_with_make); export MAKE; \
	if [ -n "$$(find Makefile LICENSE README.md daemon fence include man tools $(rf_built) $(B)/deb \
		-newer $(B)/deb.built -print -quit 2>&1)" ]; then \
		tools/packaging/debian/build $(B)/deb && touch $(B)/deb.built; \
	fi

# Upgrade tests install these packages, which have a higher version number.
deb-next: deb
	$(rf_with_make) tests/system/deb/build-next-version $(B)/deb-next >$(B)/deb-next.log 2>&1 || { cat $(B)/deb-next.log; exit 1; }

# These tests start no daemon, so they are insensitive to load and can run in parallel.
PACKAGE_TESTS := \
	tests/system/deb/minimal-system.sh \
	tests/system/deb/deb.sh \
	tests/system/deb/dkms.sh

DEB_TESTS := \
	tests/system/deb/two-hosts.sh \
	tests/system/deb/make-install.sh \
	tests/system/deb/older-release.sh \
	tests/system/deb/systemd.sh \
	tests/system/deb/udev.sh \
	tests/system/deb/leader-target-unbound.sh

check-deb: deb-next test-programs
ifeq ($(rf_quick),)
	$(rf_with_make); export MAKE; RF_SIDE_BY_SIDE=2 tests/lib/run packages $(PACKAGE_TESTS); packages=$$?; \
		tests/lib/run deb $(DEB_TESTS) && exit $$packages
else
	$(rf_with_make) RF_LIMIT_FACTOR=4 tests/lib/run packages $(filter-out %/dkms.sh,$(PACKAGE_TESTS))
endif

# The short form runs while other suites use the packages, and with the processor time that they leave.
CHECK_BUILDS += deb
