#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the demo passes on this host, both normally and with io_uring disabled.
set -e
tools/demo/demo
"${RF_BUILD:-$PWD/build}/bin/rf-no-uring" tools/demo/demo
