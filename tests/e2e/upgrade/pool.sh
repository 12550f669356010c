#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades a pool from the latest release host by host, moves it to another disk, and downgrades it.
# The state holder passes the locks on, and programs of that release must keep them.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/holders.sh
. "$(dirname "$0")/holders.sh"

build_old build/bin/rf-lock-client
lab_begin_pool 2 --lease 3s --in-flight 3s --suspect 2s --isolation 3s
lab_disk new 24
LAB_PROGRAM=('' "$old_bin/ringfenced" "$old_bin/ringfenced")
lab_start_pool 1 2
start_holders

replace_daemon 1 "$LAB_BIN"
expect_exit 0 rf change --yes --disks "$LAB_DEV" "$LAB_AREA"
replace_daemon 2 "$LAB_BIN"
replace_daemon 1 "$old_bin"
replace_daemon 2 "$old_bin"
