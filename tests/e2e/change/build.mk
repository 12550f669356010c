# SPDX-License-Identifier: GPL-2.0-or-later
# Tests `ringfence change` with real daemons. check-e2e also runs some of these scripts.
E2E_TESTS += tests/e2e/change/live.sh tests/e2e/change/maintenance.sh tests/e2e/change/offline.sh tests/e2e/change/pool.sh
E2E_TESTS += tests/e2e/change/memory.sh tests/e2e/change/pool-absent-host.sh tests/e2e/change/pool-maintenance.sh tests/e2e/change/settle.sh \
	tests/e2e/change/returned-disk.sh

.PHONY: check-change bench-change

check-change: test-programs
	@RF_SIDE_BY_SIDE=2 tests/lib/run change \
		$(patsubst %,tests/e2e/change/%.sh,interrupted kill-at-each-write live maintenance memory pool pool-absent-host pool-crash pool-maintenance rejected-requests reports returned-disk settle offline)

bench-change: test-programs
	@tests/e2e/change/live.sh
