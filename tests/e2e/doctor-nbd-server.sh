#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that doctor warns about an nbdkit that can abort, also on a server without ringfence.conf.
. "$(dirname "$0")/../lib/lab.sh"

# count_warnings VERSION SETTINGS: run doctor with this nbdkit and this /etc/default/ringfence-target.
count_warnings() {
	printf '#!/bin/sh\necho "nbdkit %s"\n' "$1" >"$LAB/bin/nbdkit"
	chmod +x "$LAB/bin/nbdkit"
	echo "$2" >"$LAB/default/ringfence-target"
	# shellcheck disable=SC2016 # expanded by the inner shell
	PATH=$LAB/bin:$PATH unshare --mount sh -c 'mount -n --bind "$0" /etc/default && exec "$@"' "$LAB/default" \
		"$LAB_BIN/ringfence" doctor --config "$LAB/absent.conf" 2>&1 | grep -c 'WARN nbd-server'
}

disks_begin
mkdir "$LAB/bin" "$LAB/default"
expect "the default is safe" [ "$(count_warnings 1.32.5 'LISTEN="--ipaddr ::1"')" = 0 ]
expect "a comment does not count" [ "$(count_warnings 1.32.5 '# LISTEN=--threads=4')" = 0 ]
expect "4 threads are reported" [ "$(count_warnings '1.32.4 (Example)' 'LISTEN="-t 4"')" = 1 ]
expect "16 threads are reported" [ "$(count_warnings 1.32.5 'LISTEN=--threads=16')" = 1 ]
expect "one thread is safe" [ "$(count_warnings 1.32.5 'LISTEN="--ipaddr ::1 --threads=1"')" = 0 ]
expect "1.34.0 is safe" [ "$(count_warnings 1.34.0 'LISTEN=--threads=16')" = 0 ]
