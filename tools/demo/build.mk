# SPDX-License-Identifier: GPL-2.0-or-later

$(eval $(call rf_program,rf-demo-service,tools/demo/san/service.c,,))
$(eval $(call rf_program,rf-demo-probe,tools/demo/san/probe.c,libringfence,))
$(eval $(call rf_program,rf-demo-pool,tools/demo/pool/load.c,,))

.PHONY: demo demo-db demo-san demo-pool check-pool-quick check-pool-packages

demo:
	+@$(rf_make) all
	@tools/demo/demo

demo-db:
	+@$(rf_make) all
	@tools/demo/demo-db

demo-san:
	+@$(rf_make) all
	+@$(rf_make) deb
	@tools/demo/san/demo $(STEPS)

demo-pool:
	+@$(rf_make) all
	+@$(if $(PACKAGES),$(rf_make) deb-next)
	@tools/demo/pool/demo $(STEPS)

# This suite checks no time limits, because it also runs on loaded machines.
check-pool-quick: all
	@NO_LIMITS=1 tools/demo/pool/demo boot setup conflict restart freeze

check-pool-packages: deb-next
	@PACKAGES=1 tools/demo/pool/demo
