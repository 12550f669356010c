# SPDX-License-Identifier: GPL-2.0-or-later
# The manual: compared with sources and programs, its examples run, and both counted.

.PHONY: check-manual

# The two clusters mostly wait.
check-manual: deb
	@rm -rf $(B)/manual
	$(rf_with_make) RF_SIDE_BY_SIDE=3 tests/lib/run manual $(addprefix tests/system/manual/,compare examples.sh tasks.sh)
	@sed 's/^ok [0-9]* - /  compared: /' $(B)/logs/manual/compare.log
	@tests/system/manual/count || [ $$? = 77 ]
