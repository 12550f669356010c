# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash
# Executes one request, a shell command line, on a node of tests/vm/nodes. The reply is the
# output of the command, followed by a line with its exit status.
read -r line
(eval "$line") </dev/null 2>&1
rc=$?
echo
echo "rf-end $rc"
