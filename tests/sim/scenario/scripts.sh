#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs every scenario and reports each as one TAP test.
cd "$(dirname "$0")/../../.." || exit 1
exec "$RF_BUILD/bin/rf-scenario" tests/sim/scenario/*.txt
