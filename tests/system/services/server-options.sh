# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# nbdkit 1.32 can abort when several threads reply to a client that was killed, and every stop of
# a service kills nbdfuse. The tests therefore use the option that ringfence-target.service sets.

# shellcheck disable=SC2034 # lab_target passes these arguments to nbdkit.
LAB_TARGET_FILTERS=--threads=1
