# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the hosts of lab.py without systemd, with a pool on the array's LUNs."""
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import lab
from arrays import ARRAY
from lab import HERE, PATH1, TOP, WORK, require
from pool_checks import wait_until_started

RELEASES = os.environ.get("RELEASES", "bookworm trixie").split()
IS_TUNED = os.environ.get("TIMINGS") == "tuned"
DATA, QUORUM = "/dev/mapper/data", "/dev/mapper/quorum"
LOG = "/var/log/messages"
MULTIPATH_CONF = """
defaults {
    find_multipaths no
}
overrides {
    no_path_retry queue
}
blacklist {
    devnode "^vd"
}
blacklist_exceptions {
    property ID_SERIAL
}
"""
LVM_CONF = """
global {{ use_lvmlockd = 1 thin_check_executable = "" }}
local {{ host_id = {number} }}
devices {{ global_filter = [ "a|^/dev/mapper/data$|", "a|^/dev/vdb$|", "r|.*|" ] }}
activation {{ udev_sync = 0 udev_rules = 0 monitoring = 0 }}
backup {{ backup = 0 archive = 0 }}
"""
RINGFENCE_CONF = f"""
[cluster]
name = prod
node-id = {{number}}
[network]
peers = 192.0.2.1, 192.0.2.2
[auth]
key-file = /etc/ringfence/key
[restart]
after-crash = yes
[pool pool0]
area = {QUORUM}
device = {DATA}
fence = reservation
accept-untested-array = yes
"""


class Machine(lab.DebianGuest):
    init = "/srv/pool-init"
    # The cluster network can be cut without cutting off the commands.
    network = PATH1

    def __init__(self, guest: lab.Guest, release: str) -> None:
        super().__init__(guest.name, guest.number)
        self.release = release

    def describe_boot(self) -> list[str | Path]:
        """Add /dev/vdb, an empty disk outside the pool."""
        return ["--disk", f"outside={self.file('outside')}", *super().describe_boot()]

    def spawn(self, name: str, command: str) -> None:
        self.run(f"setsid env {command} >>/var/log/{name} 2>&1 & echo $! >/tmp/{name}.pid")

    def kill(self, name: str, signal: str = "KILL") -> None:
        """Send a signal to a process of spawn(), and wait until it has exited."""
        self.run(f"pid=$(cat /tmp/{name}.pid); kill -{signal} $pid; while [ -e /proc/$pid ]; do sleep 0.05; done")

    def create_disk(self) -> None:
        super().create_disk()
        lab.create_file(self.file("outside"), 1 << 30)

    def boot(self) -> None:
        """Boot without the changes of any earlier boot, and wait until the LUNs are ready."""
        self.power_on("-snapshot")
        self.wait_for("true")
        self.write_file("/etc/multipath.conf", ARRAY.describe_multipath() + MULTIPATH_CONF)
        self.write_file("/etc/lvm/lvm.conf", LVM_CONF.format(number=self.number))
        self.write_file("/etc/ringfence/ringfence.conf", RINGFENCE_CONF.format(number=self.number))
        self.write_file("/etc/ringfence/key", (WORK / "key").read_text())
        self.spawn("multipathd", "multipathd -d")
        ARRAY.wait_for_paths(self)
        self.run("dmsetup mknodes")

    def start_lvmlockd(self, library: str = "/usr/lib/x86_64-linux-gnu/ringfence/lvm", options: str = "") -> None:
        self.spawn("lvmlockd", f"LD_LIBRARY_PATH={library} lvmlockd --foreground {options}")
        self.wait_for("lvmlockctl --info")

    def resume_lvmlockd(self) -> None:
        """Start lvmlockd again and restart the monitor, as systemd does."""
        self.kill("monitor")
        self.start_lvmlockd()
        self.spawn("monitor", "ringfence-lvm monitor")
        wait_until_started(self)

    def start_ringfence(self) -> None:
        self.spawn("ringfenced", "ringfenced")
        self.run("ringfence-lvm wait")
        self.start_lvmlockd()
        self.spawn("monitor", "ringfence-lvm monitor")

    def start_sanlock(self) -> None:
        """Start sanlock. The machines have no watchdog.

        The tuned watchdog timeout is the shortest that sanlock(8) of 3.9.5 suggests. The I/O timeout is the minimum.
        """
        if IS_TUNED:
            require(self.release != "bookworm", "sanlock 3.8.5 has a fixed watchdog timeout. Set RELEASES=trixie.")
            self.run("mkdir -p /etc/sanlock")
            self.write_file("/etc/sanlock/sanlock.conf", "watchdog_fire_timeout = 10\nio_timeout = 1\n")
        self.spawn("sanlock", "sanlock daemon -D -w 0 -U root -G root")
        self.wait_for("sanlock status")
        self.start_lvmlockd(library="", options="--sanlock-timeout 1" if IS_TUNED else "")


A, B = Machine(lab.A, RELEASES[0]), Machine(lab.B, RELEASES[-1])


def on_both(action: Callable[[Machine], object]) -> None:
    lab.in_parallel(action, (A, B))


def build_images() -> None:
    for release in sorted(set(RELEASES)):
        lab.build_image("apt-get install -y --no-install-recommends busybox lvm2-lockd sanlock ./*.deb",
                        lab.find_package("ringfence"), lab.find_package("ringfence-lvm"), HERE / "pool-init",
                        TOP / "tests/vm/guest/agent.sh", release=release)


def start() -> None:
    (WORK / "key").unlink(missing_ok=True)
    subprocess.run([lab.BUILD / "bin/ringfence", "keygen", WORK / "key"], check=True, capture_output=True)
    ARRAY.create()
    A.create_disk()
    B.create_disk()
    on_both(Machine.boot)


def save_logs() -> None:
    command = "dmesg >/var/log/kernel; tail -n 400 /var/log/*"
    on_both(lambda host: host.file("log").write_text(host.attempt(command).stdout))
