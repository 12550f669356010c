# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that this build is compatible with the stored releases. See README.md.

$(eval $(call rf_program,rf-stored-vg,tests/compat/stored_vg.c tools/lvm/sanlock_abi.c,librf-lvm libringfence $(RF_LIB),))
$(B)/bin/rf-stored-vg: private LDLIBS += -Wl,--wrap=lvm_binding_find

.PHONY: check-compat
check-compat: test-programs
	@CC='$(CC) $(SANFLAGS)' tests/lib/run compat tests/compat/released-interfaces tests/compat/detects-regressions
