# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the examples of the manual and counts them. `make lint` compares the text with the sources.

.PHONY: check-manual

# The three clusters mostly wait.
check-manual: deb test-programs
	@rm -rf $(B)/manual
	$(rf_with_make) RF_SIDE_BY_SIDE=3 tests/lib/run manual $(addprefix tests/system/manual/,examples.sh guide.sh nbd.sh)
	@tests/system/manual/count || [ $$? = 77 ]
