#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Runs the two container examples of ringfence-install(7) with Podman and its default seccomp
# profile. Node 1 is a container, and nodes 2 and 3 are hosts. While the volume is written, the
# container leads, runs a hook, crashes, restarts and shuts down cleanly.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../../lib/apt.sh"

page_example() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-install.7.md" "$1"
}

# A Podman that asks no registry, and whose host is node 1. It builds with this system's
# network, for apt.
podman() {
	case $1 in
	build) command podman build --pull-never --network host "${@:2}" ;;
	*) nsenter "--net=/run/netns/$LAB_TAG-n1" podman "$@" ;;
	esac
}

# It knows none of this system's containers, and needs neither systemd nor higher limits.
podman_of_our_own() {
	export CONTAINERS_CONF=$LAB/containers.conf CONTAINERS_STORAGE_CONF=$LAB/storage.conf
	store=$(mktemp -d)
	cat >"$CONTAINERS_CONF" <<-END
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=1000:1000"]
		log_driver = "k8s-file"
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "none"
		pull_policy = "never"
		tmp_dir = "$store/tmp"
	END
	printf '[storage]\ndriver = "overlay"\nrunroot = "%s/run"\ngraphroot = "%s/lib"\n' "$store" "$store" \
		>"$CONTAINERS_STORAGE_CONF"
	lab_on_exit podman_clean
}

podman_clean() {
	podman logs ringfenced >"$LAB/node1.log" 2>&1
	podman rm -f -t 0 ringfenced >/dev/null 2>&1
	umount -q "$store/lib/overlay"
	rm -rf "$store"
}

# Not by `inspect`: it walks all of /dev, where other labs come and go.
state() {
	podman ps -a --format "{{.$1}}"
}

bring_here() {
	lab_is_leader 1 || { lab_find_leader && tool "$LAB_LEADER" handover "$LAB_VOLUME" --to 1; }
}

lab_needs podman runc debootstrap
lab_begin 3
base=$LAB_BUILD/roots/bare
expect_exit 0 "$LAB_ROOT/tests/system/hosts/bootstrap-root" "$(apt_codename)" "$base"
podman_of_our_own
tar -C "$base" -c . | podman import -q - "$(page_example image | sed -n 's/^FROM //p')" || lab_fail "import"
expect_exit 0 eval "$(page_example image | sed "s,build/deb,$LAB_BUILD/deb,")"

# What the page has on the host lies below $host. The target is reached through the volume.
lab_target
host=$LAB/host
mkdir -p "$host"/{etc/ringfence/hooks.d,run/ringfence}
ln "$LAB_SOCK" "$host/run/ringfence/"
ln -s "$host/run/ringfence/ringfenced.sock" "$(lab_socket 1)"
ln -s "$LAB_AREA" "$host/wwn"
cp -p "$LAB/key" "$host/etc/ringfence/"
lab_conf 1 | sed "s,$LAB/key,/etc/ringfence/key,; s,$LAB,/run/ringfence,; s,$LAB_AREA,/dev/vol0," \
	>"$host/etc/ringfence/ringfence.conf"
printf '#!/bin/sh\ntouch "/run/ringfence/$1"\n' | install /dev/stdin "$host/etc/ringfence/hooks.d/10-mark"
install "$LAB_ROOT/tools/integration/systemd/50-systemd" "$host/etc/ringfence/hooks.d/" # of a host that has the package
expect_exit 0 eval "$(page_example container | sed -E "s, /(etc|run|var)/, $host/\1/,g; s,/dev/disk/[^:]*,$host/wwn,")"
lab_nodes 2 3
lab_writers --stale

must 20 "the container leads" bring_here
must 30 "its hook has run" test -e "$host/run/ringfence/promote"
must 30 "somebody writes" lab_wrote
expect "a seccomp filter" grep -q '^Seccomp:.2' "/proc/$(state Pid)/status"
expect_exit 0 podman exec ringfenced ringfence --json status
expect "threads, locked memory" json_true '.daemon | .disk_access == "threads" and .memory_locked' "$LAB/out"
expect_exit 0 podman exec ringfenced ringfence doctor
grep -v ^PASS "$LAB/out"

mark=$("$LAB_BIN/rf-mark" 9 "$(state Pid)")
must 30 "a host writes after the crash" lab_wrote_since "$mark"
say "container killed: $LAB_GAP"
must 30 "started again, it leads" bring_here
mark=$(lab_mark)
expect_exit 0 podman stop ringfenced
expect "it has ended in order" [ "$(state ExitCode)" = 0 ]
must 30 "a host writes after the stop" lab_wrote_since "$mark"
lab_check
