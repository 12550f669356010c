# SPDX-License-Identifier: GPL-2.0-or-later
# Uptime at a heartbeat of 2 ms, for as long as wanted; `make check-long` includes a short run.

.PHONY: soak

soak: all
	@tests/bench/soak/run $(MINUTES)
