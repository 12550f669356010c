# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the latest release and this tree in one cluster.

.PHONY: check-upgrade
check-upgrade: test-programs
	@RF_SIDE_BY_SIDE=2 tests/lib/run upgrade $(patsubst %,tests/e2e/upgrade/%.sh,rolling sessions agent pool evict pool-reservation \
		mixed-reservation volume-reservation server stops)
