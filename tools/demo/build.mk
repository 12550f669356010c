# SPDX-License-Identifier: GPL-2.0-or-later

$(eval $(call rf_program,rf-demo-service,tools/demo/san/service.c,,))
$(eval $(call rf_program,rf-demo-probe,tools/demo/san/probe.c,libringfence,))

.PHONY: demo demo-db demo-san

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
