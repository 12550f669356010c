#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs carrier-loss.sh with a list of peers, as `ringfence init` writes it. The daemon must find the
# interface in the routing table.
LAB_NETWORK='peers = 10.99.0.1, 10.99.0.2'
. "$(dirname "$0")/carrier-loss.sh"
