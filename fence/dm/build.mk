# SPDX-License-Identifier: GPL-2.0-only
# Builds the kernel module. `make all` omits it, because it depends on a specific kernel.
#
#   make module [KDIR=/path/to/headers]   builds for the running kernel, or for KDIR
#   make install-dkms [DESTDIR=]          installs the sources for DKMS

KDIR ?= /lib/modules/$(shell uname -r)/build
DKMS_DIR = $(DESTDIR)/usr/src/ringfence-$(VERSION)

.PHONY: module install-dkms
module:
	$(call say,MODULE,$(KDIR))
	@fence/dm/make-module local $(KDIR) $(MODULE_ARGS)

install-dkms:
	$(call say,INSTALL,$(DKMS_DIR))
	@install -d $(DKMS_DIR)/include/ringfence
	@install -m 0644 fence/dm/*.c fence/dm/*.h fence/dm/Kbuild fence/dm/dkms.conf $(DKMS_DIR)/
	@install -m 0644 include/ringfence/*.h $(DKMS_DIR)/include/ringfence/
