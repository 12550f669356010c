# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the formats, the core, reservations and the control protocol on other, emulated
# processor architectures. ARCH=NAME selects one architecture.

.PHONY: check-cross-arch
check-cross-arch:
	$(rf_with_make) $(call rf_record,cross-arch,^check-cross-arch: .* cases=[1-9]) \
		tests/system/arch/run $(or $(ARCH),s390x arm64)
