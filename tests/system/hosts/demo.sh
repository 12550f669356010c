#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# The demo passes as this host is, and where io_uring is refused.
set -e
tools/demo/demo
"${RF_BUILD:-$PWD/build}/bin/rf-no-uring" tools/demo/demo
