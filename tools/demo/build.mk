# SPDX-License-Identifier: GPL-2.0-or-later

.PHONY: demo demo-db

demo:
	+@$(rf_make) test-programs
	@tools/demo/demo

demo-db:
	+@$(rf_make) test-programs
	@$(call rf_record,demo-db,^demo-db: .* PASS) tools/demo/demo-db
