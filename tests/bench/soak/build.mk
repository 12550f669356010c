# SPDX-License-Identifier: GPL-2.0-or-later
# `make soak` simulates a long uptime with a heartbeat of 2 ms.

.PHONY: soak

soak: test-programs
	@$(call rf_record,soak,^soak: .* operations=[1-9]) tests/bench/soak/run $(MINUTES)
