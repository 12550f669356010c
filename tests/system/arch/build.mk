# SPDX-License-Identifier: GPL-2.0-or-later
# Formats, core, reservations and control protocol on other processors, emulated. ARCH= one of them.

.PHONY: check-cross-arch
check-cross-arch:
	@+tests/system/arch/run $(or $(ARCH),s390x arm64)
