# SPDX-License-Identifier: GPL-2.0-or-later
# `make soak` simulates a long uptime with a heartbeat of 2 ms. `make check-long` includes a
# short run.

.PHONY: soak

soak: test-programs
	@tests/bench/soak/run $(MINUTES)
