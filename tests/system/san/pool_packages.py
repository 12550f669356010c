# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the examples of ringfence-pools(7) on hosts with systemd and udev."""
import json
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import lab
from arrays import ARRAY, boot_lab
from faults import measure_join, read_event_uptime
from lab import A, B, BUILD, LAN, PATH1, PATH2, WORK, find_package, require
from pool_checks import (Writer, expect_failure, expect_locked, expect_no_disruption, freeze_and_evict, list_locks,
                         map_without_lock, read_key, show, wait_until_started)


def build_image() -> None:
    packages = []
    for name in ("ringfence", "ringfence-lvm"):
        packages += [find_package(name), shutil.copy(find_package(name, BUILD / "deb-next"), WORK / f"next-{name}.deb")]
    lab.build_image("apt-get install -y --no-install-recommends jq lvm2-lockd ./ringfence_*.deb", *packages)


def run_example(name: str) -> None:
    for host, command in lab.read_setup_commands("man/ringfence-pools.7.md", name):
        print(f"{host.name}# {command}")
        output = host.run(command, typed="yes\n").removeprefix("yes\n")
        if not command.startswith("apt "):
            print(output, end="")


def boot() -> None:
    """Boot two hosts and an array."""
    boot_lab()


def create_pool() -> None:
    """Create a pool with `ringfence init` and `ringfence join`."""
    run_example("pool")
    expect_failure(A, "ringfence setup service data --mount /srv/data", "is a pool")


def create_vg() -> None:
    """Install ringfence-lvm and create a shared volume group."""
    run_example("lvm")
    for host in (A, B):
        host.run(f"lvcreate -y -L 64M -n {host.name} vg")


def check_restarts() -> None:
    """lvmlockd is killed, and the packages are upgraded, while both hosts write."""
    with expect_no_disruption(A, B):
        # The last command is the one that an upgrade of lvm2-lockd runs.
        for command in ("systemctl kill --kill-who=main -s KILL lvmlockd", "dpkg -i next-*.deb",
                        "systemctl restart lvmlockd lvmlocks"):
            pid = B.run("systemctl show -P MainPID lvmlockd").strip()
            show(B, command)
            B.wait_for(f"[ ! -e /proc/{pid} ] && systemctl is-active ringfence-lvm")
            wait_until_started(B)
            expect_locked(A, "b")
    old, new = (json.loads(host.run("ringfence --json status || :"))["daemon"]["release"] for host in (A, B))
    require(new != old, f"b still runs ringfenced {old}.")
    print(f"a runs ringfenced {old}, and b runs {new}.")


def expect_keys(lun: str, expected: int) -> None:
    count = A.count_keys(f"/dev/mapper/{lun}")
    require(count == expected, f"The LUN {lun} has {count} registered keys instead of {expected}.")


def add_lun() -> None:
    """Add a second LUN to the pool and the VG while both hosts write."""
    with expect_no_disruption(A, B):
        run_example("add-lun")
    expect_keys("data2", 4)
    show(B, "lvcreate -y -L 32M -n files vg /dev/mapper/data2 && mkfs.ext4 -q /dev/vg/files")


def remove_lun() -> None:
    """Remove the second LUN while both hosts write. The command refuses while LVM uses the LUN."""
    expect_failure(A, "ringfence change --device-remove /dev/mapper/data2 --yes", "physical volume")
    B.run("lvremove -y vg/files")
    with expect_no_disruption(A, B):
        run_example("remove-lun")
    expect_keys("data2", 0)


def add_lun_on_a() -> None:
    show(A, f"ringfence change --local --device-add /dev/disk/by-id/dm-uuid-mpath-{ARRAY.wwid('data2')}")


def check_missed_key() -> None:
    """A host loses power just after it has registered on a new LUN. It loses that key too (rule EVICT_AGAIN)."""
    key = read_key(B, "/dev/mapper/data")
    path = "/dev/$(ls /sys/block/$(basename $(realpath /dev/mapper/data2))/slaves | head -n 1)"
    B.run("sync")
    B.run_sg_persist(f"--out --register -S {key:x} {path}")
    B.run_sg_persist(f"--out --reserve -T 7 -K {key:x} {path}")
    B.power_off()
    show(A, "lvchange -aey vg/b && lvchange -an vg/b")
    expect_keys("data2", 1)
    with expect_no_disruption(A):
        add_lun_on_a()
        A.wait_for("journalctl -b -u ringfenced | tac | sed '/add-devices/q' | grep host-evicted")
    expect_keys("data2", 2)
    B.power_on()
    wait_until_booted(B)
    show(B, "lvchange -aey vg/b")


def check_eviction_during_add() -> None:
    """A host is evicted although only the other host has added a LUN. A repetition completes the change."""
    add_lun_on_a()
    freeze_and_evict(B, A)
    with expect_no_disruption(A, B):
        show(B, "ringfence change --device-add /dev/mapper/data2")
    expect_keys("data2", 4)


def change_area() -> None:
    """Move the quorum area, add node IDs and change the timings while both hosts write, and then evict a host."""
    with expect_no_disruption(A, B):
        run_example("change")
    for host in (A, B):
        area = host.query("status")["areas"][0]
        require((area["nodes"], area["suspect_ms"]) == (24, 6000), f"{host.name} has the old settings: {area}")
        host.run("multipath -f quorum")  # This fails while a process has the old disk open.
    freeze_and_evict(B, A)


def add_volume() -> None:
    """Add a volume to the cluster while both hosts write to the pool."""
    with expect_no_disruption(A, B):
        run_example("add-volume")
    show(A, "ringfence handover sql --to b")
    B.wait_for("ringfence wait sql --leader --timeout 0")


def add_pool() -> None:
    """Create a cluster with a volume, and add a pool and a shared VG. The leader keeps its epoch."""
    A.run("ringfence init prod --yes --hosts a,b --volume sql --data /dev/mapper/db "
          "--quorum-disk /dev/mapper/db_quorum")
    B.run("ringfence join a")
    run_example("add-pool")
    show(B, "ringfence setup lvm vg")
    for host in (A, B):
        host.run(f"lvcreate -y -L 64M -n {host.name} vg")
        # Current LVM creates no shared VG without this setting.
        host.run("lvmconfig local/host_id | grep -x host_id=1")
    volume = A.query("status")["volumes"][0]
    require((volume["role"], volume["epoch"]) == ("active", 1), f"The volume has failed over: {volume}")
    expect_locked(A, "b")


def check_filesystem() -> None:
    """A filesystem that is mounted on an evicted host cannot write to the added LUN, even after a refresh."""
    medium = WORK / "data2.lun"
    overwrite = "dd if=/dev/urandom of=/mnt/file bs=4k count=1 oflag=direct conv=notrunc"
    B.run(f"mount /dev/vg/files /mnt && {overwrite} && sync")
    B.control("stop")
    show(A, "lvchange -aey vg/files")
    content = medium.read_bytes()
    B.control("cont")
    B.disconnect()
    B.wait_for("ringfence status | grep -q 'open LV vg-files'")
    with map_without_lock(B, "files"):
        expect_failure(B, overwrite, "dd: ")
    show(B, "umount /mnt")
    wait_until_started(B)
    require(medium.read_bytes() == content, "A write of the evicted host has landed.")
    A.run("lvchange -an vg/files")
    show(B, "lvchange -aey vg/b vg/files")


def check_slow_udev() -> None:
    """The VG starts although udev creates the node of the lvmlock LV late, as during a boot."""
    B.run("vgchange -an vg && vgchange --lockstop vg && udevadm settle && udevadm control --stop-exec-queue")
    B.run("rm -f /tmp/status; (vgchange --lockstart vg; echo $? >/tmp/status) >/dev/null 2>&1 &")
    B.wait_for("dmsetup info vg-lvmlock")
    # lvmlockd itself waits for one second.
    B.run("sleep 8; [ ! -e /dev/mapper/vg-lvmlock ] && udevadm control --start-exec-queue")
    B.wait_for("[ -s /tmp/status ]")
    B.run("grep -x 0 /tmp/status")
    show(B, "lvchange -aey vg/b")


def check_global_lock() -> None:
    """`doctor` reports that no VG has the global lock, and `setup lvm` enables exactly one."""
    def is_reported(host: lab.Guest) -> bool:
        return "global-lock" in host.attempt("ringfence doctor").stdout

    require(not is_reported(A), "`ringfence doctor` misses the global lock.")
    B.run("vgcreate --shared vg-2 /dev/mapper/data2 && lvmlockctl --gl-disable vg && lvmlockctl --gl-enable vg-2")
    require("global lock" not in show(A, "ringfence setup lvm vg"), "A VG that is not started was overlooked.")
    show(B, "vgremove -y vg-2")
    expect_failure(A, "vgextend vg /dev/mapper/data2", "Global lock failed")
    show(A, "ringfence doctor | grep -A 1 'WARN.*global-lock.*No shared'")
    require(show(A, "ringfence setup lvm vg").count("global lock") == 1, "The lock was not enabled exactly once.")
    require(not is_reported(B), "The global lock is still missing.")
    show(B, "pvremove /dev/mapper/data2")


def check_isolation() -> None:
    """A host without storage and peers stops its guest although I/O hangs. It returns with or without an eviction."""
    B.run("cp /etc/multipath.conf /etc/lvm/lvmlocal.conf /tmp && "
          "printf 'overrides {\\n no_path_retry queue\\n}\\n' >>/etc/multipath.conf && multipathd reconfigure && "
          """echo 'global { lvmlockctl_kill_command = "/bin/sh /tmp/stop-guest" }' >>/etc/lvm/lvmlocal.conf""")
    B.wait_for("dmsetup table data | grep queue_if_no_path")
    for is_evicted in (False, True):
        writer = Writer(B, "b")
        B.write_file("/tmp/stop-guest", f"kill {writer.pid}; echo stopped {writer.pid} in $1 >/dev/console\n")
        start = time.monotonic()
        B.cut(LAN, PATH1, PATH2)
        lab.wait_until("b has stopped its guest",
                       lambda: f"stopped {writer.pid} in vg" in B.file("console").read_text(errors="replace"))
        print(f"b ran the kill command after {time.monotonic() - start:.0f} s.")
        if is_evicted:
            show(A, "lvchange -aey vg/b && lvchange -an vg/b")
        counter = writer.read_counter()
        B.connect(LAN, PATH1, PATH2)
        B.disconnect()
        wait_until_started(B)
        require(not is_evicted or writer.read_counter() == counter, "A queued write has landed after the eviction.")
        show(A, "lvchange -aey vg/b && lvchange -an vg/b")
        ARRAY.wait_for_paths(B)
        show(B, "lvchange -aey vg/b")
    A.run("dmsetup table vg-a | grep linear")
    B.run("cp /tmp/multipath.conf /etc && cp /tmp/lvmlocal.conf /etc/lvm && multipathd reconfigure")


@contextmanager
def keep_daemon_down(host: lab.Guest) -> Iterator[None]:
    """Kill ringfenced, and wait until the isolation timeout has passed and the monitor tests the storage."""
    count_writes = "awk '{ print $5 }' /sys/block/$(basename $(realpath /dev/mapper/vg-lvmlock))/stat"
    before = int(host.run(count_writes))
    host.run("chmod -x /usr/sbin/ringfenced && systemctl kill -s KILL ringfenced")
    host.wait_for(f"[ $({count_writes}) -gt {before + 3} ]")
    yield
    host.run("chmod +x /usr/sbin/ringfenced")
    host.wait_for("systemctl start ringfenced && ringfence wait vms --leader --timeout 0")


def check_daemon_down() -> None:
    """A guest outlasts the isolation timeout while no daemon runs, but is disconnected after an eviction."""
    with expect_no_disruption(A, B), keep_daemon_down(B):
        pass
    writer = Writer(B, "b")
    with keep_daemon_down(B):
        show(A, "lvchange -aey vg/b && lvchange -an vg/b")
        B.wait_for("dmsetup table vg-b | grep -w error")
        writer.stop()
    wait_until_started(B)
    show(B, "lvchange -aey vg/b")


def wait_until_booted(host: lab.Guest) -> None:
    host.wait_for("systemctl is-active lvmlocks")  # lvmlockd also lists a lockspace that is still starting.
    wait_until_started(host)


def reboot_b() -> str:
    """Reboot b, and return the log of its shutdown. Its locks must become free without an eviction."""
    boot_id = B.run("cat /proc/sys/kernel/random/boot_id").strip()
    B.attempt("systemctl reboot")
    B.disconnect()
    lab.wait_until("b has released its locks", lambda: all(lock["node"] != B.number for lock in list_locks(A)),
                   interval=3)
    B.wait_for(f"! grep -q {boot_id} /proc/sys/kernel/random/boot_id")
    wait_until_booted(B)
    log = show(B, "journalctl -b -1 -n 20 -o cat -u ringfence-lvm -u lvmlockd -u lvmlocks")
    show(B, "lvchange -aey vg/b")
    return log


def check_reboot() -> None:
    """A host with a mounted LV shuts down cleanly, and starts the VG at boot."""
    B.run("mkfs.ext4 -qF /dev/vg/b && mount /dev/vg/b /mnt && mount --bind /mnt /media && echo text >/mnt/file")
    log = reboot_b()
    require("timed out" not in log and "by force" not in log, "The shutdown was not clean.")
    B.run("dumpe2fs -h /dev/vg/b >/tmp/super && ! grep needs_recovery /tmp/super")


def check_busy_reboot() -> None:
    """A host shuts down although a program keeps an LV open."""
    B.run("systemd-run -p DefaultDependencies=no sh -c 'exec sleep infinity </dev/vg/b'")
    B.wait_for("[ $(dmsetup info -c --noheadings -o open vg-b) = 1 ]")
    require("by force" in reboot_b(), "The open LV was not deactivated by force.")


def check_power_loss() -> None:
    """A host loses power, and starts the VG at boot although it has to watch its slot. The other host keeps writing."""
    writer = Writer(A, "a")
    B.run("sync")
    B.power_off()
    show(A, "lvchange -aey vg/b")
    B.power_on()
    wait_until_booted(B)
    inflight = B.query("timing")["inflight_ms"] / 1000
    print(f"b joined {measure_join(B):.0f} s after it had found its storage. The in-flight time is {inflight:.0f} s.")
    # A virtual machine can run twice, so only its uptime counts towards the in-flight time (rule BOOT_REMAINDER).
    uptime = read_event_uptime(B, "joined")
    require(uptime >= inflight, f"b joined at an uptime of {uptime:.1f} s, before the in-flight time had passed.")
    expect_locked(B, "b")
    writer.expect_no_errors()
    writer.stop()
    A.run("lvchange -an vg/b")
    show(B, "lvchange -aey vg/b")


def check_removal() -> None:
    """Rename and remove the VG, and remove the pool."""
    B.run("vgchange -an vg && vgchange --lockstop vg")
    A.run("vgchange -an vg")
    show(A, "vgrename vg other && vgchange --lockstart other && lvchange -aey other/a && vgremove -y other")
    require(not list_locks(A), "The removed VG still has locks.")
    show(A, "ringfence remove prod --yes")
    for lun in ("data", "data2"):
        expect_keys(lun, 0)
    for host in (A, B):
        host.run("blockdev --setrw /dev/mapper/data && dd if=/dev/zero of=/dev/mapper/data bs=2M count=1 oflag=direct")


def check_freeze() -> None:
    """A frozen host is evicted and rejoins."""
    freeze_and_evict(B, A)


STEPS: dict[str, Callable[[], None]] = {
    "boot": boot, "pool": create_pool, "setup": create_vg, "restart": check_restarts, "freeze": check_freeze,
    "power-loss": check_power_loss, "add-lun": add_lun, "filesystem": check_filesystem, "remove-lun": remove_lun,
    "missed-key": check_missed_key, "evict-add": check_eviction_during_add, "global-lock": check_global_lock,
    "isolation": check_isolation, "daemon-down": check_daemon_down, "change": change_area,
    "add-volume": add_volume, "slow-udev": check_slow_udev, "reboot": check_reboot, "busy-reboot": check_busy_reboot,
    "remove": check_removal, "add-pool": add_pool,
}
