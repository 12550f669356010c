#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 200
# At shutdown, ringfence-lvm.service must deactivate the LVs after their users have stopped, even
# if no unit is ordered after it. A script replaces its program, which needs device-mapper.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

install_file() { # PATH
	on "$OTHER" sh -c 'cat >"$0" && chmod "$1" "$0"' "$1" "${2:-644}" || lab_fail "cannot write $1"
}

# slow_unit NAME [DEPENDENCY]: install a unit that needs two seconds to stop.
slow_unit() {
	install_file "/etc/systemd/system/$1.service" <<-END
		[Unit]
		${2-}
		[Service]
		ExecStart=sleep infinity
		ExecStop=sh -c 'sleep 2; echo $1 >>/var/stopped'
	END
}

has_stopped() {
	[ "$(on "$OTHER" xargs -a /var/stopped)" = "$*" ]
}

hosts_begin
libexec=/usr/libexec/ringfence
install_file $libexec/lvm-await-stops 755 <"$LAB_ROOT/tools/lvm/await-stops"
install_file $libexec/ringfence-lvm 755 <<-'END'
	#!/bin/sh
	[ "$1" = stop ] || exec sleep infinity
	echo volumes >>/var/stopped
END
sed "s,@LIBEXECDIR@,$libexec," "$LAB_ROOT/tools/lvm/systemd/ringfence-lvm.service" |
	install_file /etc/systemd/system/ringfence-lvm.service
slow_unit database
slow_unit application After=database.service
slow_unit lvmlockd
expect_exit 0 on "$OTHER" systemctl daemon-reload
expect_exit 0 on "$OTHER" systemctl start lvmlockd ringfence-lvm database application

say "A restart of the unit deactivates nothing."
expect_exit 0 on "$OTHER" systemctl restart ringfence-lvm
expect_exit 1 on "$OTHER" test -e /var/stopped

say "At shutdown, the LVs outlive their users, and the lock manager outlives the LVs."
host_reboot "$OTHER"
expect "wrong order: $(on "$OTHER" xargs -a /var/stopped)" has_stopped application database volumes lvmlockd
