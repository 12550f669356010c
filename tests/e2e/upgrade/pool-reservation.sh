#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades a pool with reservations from the latest release host by host, and downgrades it. Each
# daemon resumes the locks from its predecessor's file, and programs of that release must keep them.
# An upgraded host evicts an old one that has lost its storage.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use array
# shellcheck source=tests/e2e/upgrade/holders.sh
. "$(dirname "$0")/holders.sh"

build_old build/bin/rf-lock-client
lab_begin_pool 3 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --slot-timeout 3s --in-flight 3s
lab_use_array 1 2 3
LAB_PROGRAM=('' "$old_bin"/ringfenced{,,})
lab_path 3
lab_start_pool 1 2 3
start_holders
as_old hold_lock 3 lock3 --kill-after 100ms

replace_daemon 1 "$LAB_BIN"
replace_daemon 2 "$LAB_BIN"
lab_expect_writes 1
lab_expect_writes 3

lab_path_stall 3
expect_exit 0 tool 1 lock -w 60 "$LAB_POOL" lock3 true
# The old release may remove its own key first. The array would then report a rejected write as a violation.
expect "node 3 has lost its key" lab_has_no_key 3
expect_holder_exit 110
lab_path_resume 3
must 60 "the old host rejoins" lab_is_in_pool 3

replace_daemon 1 "$old_bin"
replace_daemon 2 "$old_bin"
lab_expect_writes 1
