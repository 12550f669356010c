# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the library that lvmlockd loads in place of sanlock's, and the monitor for shared VGs.
#
# `make install-lvm` is separate from `make install`, because it switches lvmlockd to ringfence.

LVMLIBDIR ?= $(LIBDIR)/ringfence/lvm
# The drop-in for incus.service puts this directory first in its PATH.
INCUSDIR ?= $(PREFIX)/libexec/incus
LVM_LIBRARY := $(B)/lib/lvm/libsanlock_client.so.1
lvm_entry_points := tools/lvm/sanlock_abi.c tools/lvm/monitor.c
lvm_archives := librf-lvm libringfence $(RF_LIB)

$(eval $(call rf_archive,librf-lvm,$(filter-out $(lvm_entry_points),$(call rf_sources,tools/lvm))))
$(eval $(call rf_program,ringfence-lvm,tools/lvm/monitor.c,$(lvm_archives),))
$(eval $(call rf_link,$(LVM_LIBRARY),tools/lvm/sanlock_abi.c,$(lvm_archives),))

lvm_link_flags := -shared -Wl,-z,defs,--exclude-libs,ALL,-soname,$(notdir $(LVM_LIBRARY))
$(LVM_LIBRARY):
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(call rf_link_line,$(lvm_link_flags))

RF_BUILT_EXTRA += $(LVM_LIBRARY)

.PHONY: install-lvm

install-lvm: $(LVM_LIBRARY) $(B)/bin/ringfence-lvm
	$(call rf_install,0644,$(LVMLIBDIR),$(LVM_LIBRARY))
	$(call rf_install,0755,$(LIBEXECDIR),$(B)/bin/ringfence-lvm)
	$(call rf_install_paths,$(LIBEXECDIR),lvm-setup,tools/lvm/setup,0755)
	$(call rf_install_paths,$(LIBEXECDIR),lvm-await-stops,tools/lvm/await-stops,0755)
	$(call rf_install,0755,$(INCUSDIR),tools/lvm/incus/lvchange)
	$(call rf_install_paths,$(INCUSDIR),sanlock,tools/lvm/incus/sanlock,0755)
	$(call rf_install_paths,$(DATADIR),incus.env,tools/lvm/systemd/incus.env)
	$(call rf_install_paths,$(UNITDIR),ringfence-lvm.service,tools/lvm/systemd/ringfence-lvm.service)
	$(call rf_install_paths,$(UNITDIR)/incus.service.d,ringfence-lvm.conf,tools/lvm/systemd/incus.conf)
	$(call rf_install_paths,$(UNITDIR)/lvmlockd.service.d,ringfence.conf,tools/lvm/systemd/lvmlockd.conf)
	$(call rf_install_paths,$(UNITDIR)/lvmlocks.service.d,ringfence.conf,tools/lvm/systemd/lvmlocks.conf)
