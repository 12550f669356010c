# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts that are containers with their own systemd. A container, called a machine here, runs on an
# overlay of this system or of another root directory, in its own namespaces and cgroup. It sees $LAB
# as /mnt/lab. Everything that was written to the overlay is discarded at exit.
#
#   machine_root                    # create the file system
#   machine_boot "$LAB_TAG-n1"      # boot it in the network namespace of host 1
#   in_machine systemctl status
#
# All functions act on machine 1, unless on_machine selects another one.

MACHINE_N=1                # All functions act on the machine with this number.
MACHINE_DEVICES=()         # Each machine receives these device nodes when it boots.
declare -gA MACHINE_PID    # Maps each machine to the parent of its init process.
declare -gA MACHINE_CGROUP # Maps each machine to the directory of its cgroup.

machine_dir() {
	say "$LAB_DISKS/machine$MACHINE_N"
}

# on_machine N COMMAND...: run a shell function with machine N selected.
on_machine() {
	local MACHINE_N=$1 MACHINE
	MACHINE=$(machine_dir)/all
	shift
	"$@"
}

# ---- file system ----

# machine_root [DIRECTORY]: mount an overlay of DIRECTORY (default: /), and set MACHINE to it.
machine_root() {
	local over
	over=$(machine_dir)
	mkdir "$over"
	mount -t tmpfs over "$over" || lab_skip "cannot mount here"
	LAB_MOUNTS+=("$over")
	mkdir "$over"/{upper,work,all}
	mount -t overlay -o "lowerdir=${1:-/},upperdir=$over/upper,workdir=$over/work" over "$over/all" ||
		lab_skip "cannot mount an overlay of ${1:-/} here"
	LAB_MOUNTS+=("$over/all")
	MACHINE=$over/all
	mkdir -p "$MACHINE/mnt/lab"
	rm -f "$MACHINE/var/lib/man-db/auto-update" # The update takes seconds for each package.
	# Hide the files of a ringfence installation on this system.
	rm -rf "$MACHINE"/{etc,var/lib}/ringfence
	lab_on_exit machine_stop_all
}

# in_root COMMAND...: run COMMAND in a machine that is not booted, without a network.
in_root() {
	unshare --mount --pid --net --fork --kill-child -- bash -c '
		set -e
		all=$1
		shift
		mount --make-rprivate /
		mount -t proc proc "$all/proc"
		mount --rbind /dev "$all/dev"
		mount -t tmpfs run "$all/run"
		exec chroot "$all" "$@"' in_root "$MACHINE" "$@"
}

# List the files of the machine, except the bookkeeping of dpkg, dkms, systemd and the dynamic loader.
root_files() {
	(cd "$MACHINE" && find etc usr lib var opt srv -xdev \( -path var/lib/dpkg -o -path var/cache -o \
		-path var/log -o -path var/tmp -o -path var/lib/systemd -o -path var/lib/dkms/mok.\* \) -prune -o -print) | sort
}

# Let only static units start, so that the machine neither runs the services of this system a second
# time nor probes its hardware.
machine_mask_units() {
	local unit
	rm -rf "$MACHINE"/etc/systemd/system/*.{wants,requires}
	mkdir "$MACHINE/etc/systemd/system/multi-user.target.wants"
	for unit in systemd-udev-trigger systemd-sysctl systemd-logind systemd-binfmt console-getty \
		systemd-modules-load lvm2-monitor; do
		ln -sfn /dev/null "$MACHINE/etc/systemd/system/$unit.service"
	done
	for unit in dev-hugepages sys-kernel-debug sys-kernel-tracing sys-kernel-config; do
		ln -sfn /dev/null "$MACHINE/etc/systemd/system/$unit.mount"
	done
	rm -f "$MACHINE/usr/sbin/policy-rc.d" # Container images use it to forbid services.
	: >"$MACHINE/etc/fstab"
	: >"$MACHINE/etc/machine-id"
	echo "machine$MACHINE_N" >"$MACHINE/etc/hostname"
}

# Remove all services that ringfence does not need. systemd then starts and reloads several times faster.
machine_remove_system_units() {
	rm -f "$MACHINE"/lib/systemd/system/*.timer
	find "$MACHINE/lib/systemd/system-generators" ! -type d ! -name ringfence-generator -delete
	find "$MACHINE/lib/systemd/system" -maxdepth 1 -name '*.service' ! -name 'ringfence*' ! -name 'dbus*' \
		! -name 'systemd-journal*' ! -name 'systemd-tmpfiles*' ! -name 'dropbear*' -delete
}

# ---- booting ----

# Process 1 runs this script in the new namespaces.
machine_init='
set -e
all=$1 lab=$2
shift 2
mount --make-rprivate /
mount -t proc proc "$all/proc"
mount -t sysfs sys "$all/sys"
mount -t cgroup2 cgroup "$all/sys/fs/cgroup"
mount -t tmpfs -o mode=755 run "$all/run"
cat /proc/sys/kernel/random/uuid >"$all/run/boot_id" # The machines share a kernel, but not a boot ID.
mount --bind "$all/run/boot_id" "$all/proc/sys/kernel/random/boot_id"
mount -t tmpfs -o mode=1777 tmp "$all/tmp"
mount -t tmpfs -o mode=755 dev "$all/dev"
for node in null zero full random urandom tty "$@"; do
	cp -a "/dev/${node#/dev/}" "$all/dev/"
done
ln -s /proc/self/fd "$all/dev/fd"
mkdir "$all/dev/shm" "$all/dev/pts"
mount -t tmpfs -o mode=1777 shm "$all/dev/shm"
mount -t devpts -o newinstance,ptmxmode=666 pts "$all/dev/pts"
ln -s pts/ptmx "$all/dev/ptmx"
mount --bind "$lab" "$all/mnt/lab"
cd "$all"
mkdir -p .host
pivot_root . .host
umount -l .host
exec env -i container=lab PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --log-target=journal'

# Create the cgroup that the machine sees as the root of the unified hierarchy.
machine_make_cgroup() {
	local mounted
	mounted=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
	[ -n "$mounted" ] || lab_skip "no cgroup2 file system is mounted here"
	MACHINE_CGROUP[$MACHINE_N]=$mounted/rf-machine-$$-$MACHINE_N
	mkdir "${MACHINE_CGROUP[$MACHINE_N]}" || lab_skip "cannot make a cgroup here"
}

# Print the process ID of the machine's systemd. Return 1 if the machine is off.
machine_find_init() {
	local pid=${MACHINE_PID[$MACHINE_N]-} children
	children=$(cat "/proc/$pid/task/$pid/children") && [ -n "$children" ] &&
		say "${children% }"
}

machine_is_running() {
	[[ $(in_machine systemctl is-system-running) =~ ^(running|degraded)$ ]]
}

# machine_power_on [NETNS]: start systemd and wait until the enabled units have started. Without NETNS
# the machine has no network interfaces.
machine_power_on() {
	local net=(unshare --net) log=$LAB/machine$MACHINE_N.log
	[ -z "${1:-}" ] || net=(ip netns exec "$1")
	machine_make_cgroup
	# The process must enter the cgroup before it creates the cgroup namespace.
	bash -c 'echo $$ >"$1/cgroup.procs" && shift && exec "$@"' machine "${MACHINE_CGROUP[$MACHINE_N]}" "${net[@]}" \
		unshare --mount --pid --ipc --uts --cgroup --fork --kill-child bash -c "$machine_init" \
		machine "$MACHINE" "$LAB" "${MACHINE_DEVICES[@]}" >>"$log" 2>&1 </dev/null &
	MACHINE_PID[$MACHINE_N]=$!
	wait_until 60 machine_is_running || lab_fail "systemd does not run: $(cat "$log")"
}

# machine_boot [NETNS [HOSTNAME]]: boot the machine for the first time.
machine_boot() {
	[ -x "$MACHINE/lib/systemd/systemd" ] || lab_skip "needs systemd"
	machine_mask_units
	[ -z "${2-}" ] || say "$2" >"$MACHINE/etc/hostname"
	machine_power_on "${1-}"
}

# machine_reboot [NETNS]: shut the machine down cleanly and start it again.
machine_reboot() {
	in_machine systemctl reboot
	must 60 "machine $MACHINE_N goes down" lab_has_exited "${MACHINE_PID[$MACHINE_N]}"
	machine_power_off
	machine_power_on "$@"
}

# ---- a running machine ----

# in_machine COMMAND...: run COMMAND as root. Return 125 if the machine is off.
in_machine() {
	local first
	first=$(machine_find_init) || return 125
	nsenter -t "$first" -m -p -i -u -n -C -- env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
		LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
}

# machine_install_packages NAME...: download Debian packages on this system, and install them only in the machine.
machine_install_packages() {
	local options=(install --reinstall --no-install-recommends "$@")
	mkdir -p "$LAB/debs/partial"
	expect_exit 0 apt-get -qy -o "Dir::Cache::archives=$LAB/debs" -o Debug::NoLocking=1 --download-only "${options[@]}"
	# A compiler in /opt can replace libraries of Debian, which a unit with ExecPaths= then cannot map.
	expect_exit 0 in_machine sh -c "sed -i '\,^/opt/,d' /etc/ld.so.conf.d/*.conf && ldconfig"
	expect_exit 0 in_machine apt-get -qy -o Dir::Cache::archives=/mnt/lab/debs --no-download "${options[@]}"
}

# machine_device DEVICE: add a block device to this machine and to each machine that boots later.
machine_device() {
	MACHINE_DEVICES+=("$1")
	in_machine mknod "$1" b "$((0x$(stat -c %t "$1")))" "$((0x$(stat -c %T "$1")))"
}

# machine_configure [FILTER...]: install the configuration of the node that has the number of the
# machine. FILTER is a command that edits the output of lab_conf.
machine_configure() {
	lab_conf "$MACHINE_N" | "${@:-cat}" | sed "s,$LAB/,/mnt/lab/,g" |
		in_machine sh -c 'cat >/etc/ringfence/ringfence.conf'
}

# Suspend all processes of the machine at once, including its systemd.
machine_freeze() {
	echo 1 >"${MACHINE_CGROUP[$MACHINE_N]}/cgroup.freeze"
}

machine_thaw() {
	echo 0 >"${MACHINE_CGROUP[$MACHINE_N]}/cgroup.freeze"
}

# ---- stopping ----

machine_remove_cgroup() {
	find "${MACHINE_CGROUP[$MACHINE_N]}" -depth -type d -exec rmdir {} + 2>/dev/null
	[ ! -d "${MACHINE_CGROUP[$MACHINE_N]}" ]
}

# Kill the machine as a power failure would, and wait until all of its processes have exited.
machine_power_off() {
	local pid=${MACHINE_PID[$MACHINE_N]-}
	if [ -n "$pid" ]; then
		kill -KILL "$pid" 2>/dev/null
		wait "$pid" 2>/dev/null
		unset "MACHINE_PID[$MACHINE_N]"
	fi
	[ -z "${MACHINE_CGROUP[$MACHINE_N]-}" ] || wait_until 5 machine_remove_cgroup
}

# Copy the journal of each running machine to $LAB at exit, if that directory will be kept.
machine_save_journals() {
	local n
	[[ ! $LAB_STATUS =~ ^(0|77)$ ]] || [ -n "${LAB_KEEP-}" ] || return 0
	for n in "${!MACHINE_PID[@]}"; do
		timeout 10 nsenter -t "$(on_machine "$n" machine_find_init)" -m -p -- journalctl --no-pager \
			-o short-precise >"$LAB/machine$n.journal" 2>&1
	done
}

machine_stop_all() {
	local n
	machine_save_journals
	for n in "${!MACHINE_CGROUP[@]}"; do
		on_machine "$n" machine_power_off
	done
}
