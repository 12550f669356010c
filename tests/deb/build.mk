# SPDX-License-Identifier: GPL-2.0-or-later
# Debian packages: built, judged by lintian, installed, used, removed.

CHECK_LEVELS += check-deb

.PHONY: deb check-deb

deb: all
	$(rf_with_make) tools/debian/build $(B)/deb

# No daemon runs in these, so they bear each other's load.
PACKAGE_TESTS := \
	tests/deb/deb.sh \
	tests/deb/dkms.sh

DEB_TESTS := \
	tests/deb/hosts.sh \
	tests/deb/live.sh \
	tests/deb/systemd.sh \
	tests/deb/udev.sh \
	tests/deb/unbound.sh

check-deb: deb
	$(rf_with_make) tests/deb/next $(B)/deb-next >$(B)/deb-next.log 2>&1 || { cat $(B)/deb-next.log; exit 1; }
	$(rf_with_make); export MAKE; RF_SIDE_BY_SIDE=2 tests/lib/run packages $(PACKAGE_TESTS); packages=$$?; \
		tests/lib/run deb $(DEB_TESTS) && exit $$packages
