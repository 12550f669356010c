#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Upgrades a pool with reservations from the latest release host by host, and downgrades it. Each
# daemon resumes the locks from its predecessor's file, and programs of that release must keep them.
# An upgraded host evicts an old one that has lost its storage.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/holders.sh
. "$(dirname "$0")/holders.sh"

build_old build/bin/rf-lock-client build/bin/rf-pool-fencer
lab_begin_pool 3 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --slot-timeout 3s --in-flight 3s
lab_use_test_fencer 1 2 3
mkdir "$LAB/old"
cp "$LAB_BIN/ringfence" "$LAB/"
cp "$old_bin"/ringfence{,d} "$LAB/old/"
cp "$old_bin/rf-pool-fencer" "$LAB/old/ringfence-fencer"
LAB_PROGRAM=('' "$LAB"/old/ringfenced{,,})
lab_path 3
lab_conf 3 | sed "s|^device = .*|device = $LAB_DATA|" >"$LAB/node3.conf"
lab_start_pool 1 2 3
start_holders
as_old hold_lock 3 lock3 --kill-after 100ms

replace_daemon 1 "$LAB"
replace_daemon 2 "$LAB"

lab_path_stall 3
expect_exit 0 tool 1 lock -w 60 "$LAB_POOL" lock3 true
expect_holder_exit 110
lab_path_resume 3
must 60 "the old host rejoins" lab_is_in_pool 3

replace_daemon 1 "$LAB/old"
replace_daemon 2 "$LAB/old"
