# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture builds hosts on which ringfence is installed but not configured. Each host has its own
# name, network, /etc, /run, /var/lib and /dev. ssh, systemctl and systemd are scripts that stay inside the lab.
#
# The hosts see the same two LUNs under opposite multipath aliases, and their interfaces have different
# names. The /etc of a host is $LAB/NAME/etc.

# on HOST COMMAND...: run COMMAND on a host.
on() {
	"$LAB/bin/on" "$@"
}

write_host_programs() {
	mkdir "$LAB/bin"
	cat >"$LAB/bin/on" <<END
#!/bin/bash
export PATH=$LAB/bin:$LAB_BIN:\$PATH HOST_DIR=$LAB/\$1
export DBUS_SYSTEM_BUS_ADDRESS=unixexec:path=$(python3 -c 'import sys; print(sys.executable)'),argv1=$LAB_ROOT/tests/lib/fake-systemd
exec nsenter --target "\$(cat "\$HOST_DIR/pid")" --mount --uts --net "\${@:2}"
END
	cat >"$LAB/bin/ssh" <<END
#!/bin/sh
echo "\$*" >>$LAB/ssh.log
[ -d "$LAB/\$1" ] || exit 255
echo "A login script prints this line."
exec on "\$1" sh -c "\$2"
END
	cat >"$LAB/bin/systemctl" <<'END'
#!/bin/sh
case $2 in
enable) touch /etc/enabled ;;
start | restart)
	[ ! -e /etc/start-fails ] || exit 1
	if [ "$2" = restart ]; then
		pid=$(cat "$HOST_DIR/daemon.pid")
		kill -USR2 "$pid"
		while [ -e "/proc/$pid/exe" ]; do sleep 0.01; done
	fi
	env -u DBUS_SYSTEM_BUS_ADDRESS ringfenced >>"$HOST_DIR/daemon.log" 2>&1 &
	echo $! >"$HOST_DIR/daemon.pid"
	;;
*) exit 1 ;;
esac
END
	chmod +x "$LAB"/bin/*
}

# map_lun HOST WWID DEVICE [ALIAS]: present a loop device to a host, with the links that udev creates.
map_lun() {
	# shellcheck disable=SC2046 # the major and the minor number
	on "$1" test -b "$3" || on "$1" mknod "$3" b $(stat -c "%Hr %Lr" "$3")
	on "$1" ln -sf "$3" "/dev/disk/by-id/dm-uuid-mpath-$2"
	[ -z "${4-}" ] || on "$1" ln -sf "$3" "/dev/mapper/$4"
}

# add_unconfigured_host NODE NAME HOSTNAME
add_unconfigured_host() {
	local dir=$LAB/$2
	lab_add_netns "$LAB_TAG-n$1"
	lab_connect_host "$1" "lan$1" br0 "p$1" "10.99.0.$1/24"
	in_node "$1" ip route add default dev "lan$1"
	mkdir -p "$dir"/{etc,dev}
	cp -a /etc/{passwd,group,ld.so.cache} "$dir/etc"
	say "hosts: files" >"$dir/etc/nsswitch.conf"
	# Debian maps the name of the host itself to a loopback address.
	printf '10.99.0.1 a\n10.99.0.2 b\n' | sed "s/.* $2\$/127.0.1.1 $2/" >"$dir/etc/hosts"
	# shellcheck disable=SC2016 # expanded by the inner shell
	ip netns exec "$LAB_TAG-n$1" unshare --uts bash -ec '
		printf %s "$2" >/proc/sys/kernel/hostname
		for path in /run /var/lib "$1/dev"; do mount -n -t tmpfs -o mode=755 none "$path"; done
		cp -a /dev/{null,zero,random,urandom} "$1/dev"
		mount -n --bind "$1/dev" /dev
		mount -n --bind "$1/etc" /etc
		mount -n -t cgroup2 -o "$3" cgroup2 /sys/fs/cgroup
		mkdir -p /run/systemd/system /dev/disk/by-id /dev/mapper
		echo $$ >"$1/pid"
		exec sleep infinity' - "$dir" "$3" "$(lab_cgroup_options)" &
	LAB_PIDS+=($!)
	must 30 "host $2 is ready" test -s "$dir/pid"
	lab_on_exit stop_host_daemon "$2"
}

# stop_host_daemon HOST: stop the daemon if it was started. It is not a child of this shell.
stop_host_daemon() {
	local pid
	pid=$(cat "$LAB/$1/daemon.pid" 2>/dev/null) || return 0
	rm "$LAB/$1/daemon.pid"
	kill -TERM "$pid"
	wait_until 30 test ! -e "/proc/$pid/exe" || kill -KILL "$pid"
}

# Build the hosts a and b, and set DATA and QUORUM to their LUNs and INIT to the command for a.
unconfigured_begin() {
	lab_needs jq nsenter python3 "$@"
	disks_begin
	lab_add_switch
	write_host_programs
	add_unconfigured_host 1 a a
	add_unconfigured_host 2 b B.example.org
	lab_disk data 16
	DATA=$LAB_DEV
	lab_disk quorum 4
	QUORUM=$LAB_DEV
	map_lun a 3601 "$DATA" mpatha
	map_lun a 3602 "$QUORUM" mpathb
	map_lun b 3601 "$DATA" mpathb
	map_lun b 3602 "$QUORUM" mpatha
	INIT=(init prod --hosts 'a,b' --data /dev/mapper/mpatha --quorum-disk /dev/mapper/mpathb)
}

# expect_json FILTER COMMAND...: fail unless COMMAND --json succeeds with a result that passes FILTER.
expect_json() {
	"${@:2}" --json >"$LAB/result.json" 2>"$LAB/out" </dev/null || lab_fail "exit $?: ${*:2}: $(cat "$LAB/out")"
	json_true "$1" "$LAB/result.json" >/dev/null || lab_fail "$1 is false for $(cat "$LAB/result.json")"
}
