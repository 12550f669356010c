# SPDX-License-Identifier: GPL-2.0-or-later
# Verifies the Promela models. `make check-model` is exhaustive for two nodes.

.PHONY: check-model check-model-change check-model-full

check-model:
	@tests/model/run $(if $(rf_quick),locks,standard)

check-model-full:
	@tests/model/run full

check-model-change:
	@tests/model/run change
