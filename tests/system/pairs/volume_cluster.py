# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds two hosts that share a volume, and switches their power. A subclass of the host adds the volume's user."""
import asyncio
import contextlib
import fcntl
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import HEARTBEAT, PROGRESS_TIMEOUT, SUSPECT, Cluster, Failure, Host, wait_for_exit, wait_until
from devices import BLKROSET, LOOP_CLR_FD
from fabric import ADDED_LUN, LUNS, QUORUM, SCRATCH, Array
from host import DiskPath, Link
from leftovers import LabKeeper, remove_cgroup, thaw
from lun import Judge
from volume_fabric import PoweredMultipath, ThinLun
from volume_ledger import LEDGER, Epoch, Ledger, make_filesystem

VOLUME = "vol0"
VOLUME_LEASE = 8
DATA_LUN = LUNS[0]
QUORUM_DISKS = (QUORUM, f"{QUORUM}2", f"{QUORUM}3")
MOUNT_POINT = "/var/lib/data"
BLKFLSBUF = 0x1261  # This value is from <linux/fs.h>.

# The overlay only adds the mount point /etc/ringfence. The last command keeps the namespaces of the host.
POWER_ON_SCRIPT = """
mount -n --bind $0/lib /var/lib
mount -n --bind $0/run /run
mount -n --bind $0/has-multipath /proc/devices
mount -nt overlay -o lowerdir=$0/skeleton:/etc etc /etc
mount -n --bind $0/etc /etc/ringfence
echo ready
exec sleep infinity
"""


class VolumeHost(Host):
    """The process `init_pid` keeps only the network, which survives a loss of power."""

    cluster: "VolumeCluster"
    has_filesystem = False
    can_remove_lun = True
    own_events: tuple[str, ...] = ()  # The events with these first words apply only to some kinds of user.

    def __init__(self, cluster: "VolumeCluster", node: int) -> None:
        super().__init__(cluster, node)
        self.maps: dict[str, PoweredMultipath] = {}
        for disk in [disk for disk in self.paths if disk not in QUORUM_DISKS]:
            self.paths[f"{disk}b"] = DiskPath(self.storage, self.paths[disk].lun, 1)
            self.maps[disk] = PoweredMultipath(self.storage, [self.paths[disk], self.paths[f"{disk}b"]])
        self.config = self.storage.directory / "etc/ringfence.conf"
        self.cgroup = cluster.keeper.cgroup / str(self)
        self.system_pid = 0  # This process keeps the other namespaces. It is 0 while the host is off.
        self.environment["RF_LAB_SHELLS"] = str(SCRATCH)
        self.outages.add("power")

    # ---- the user of the volume ----

    def install_user(self) -> None:
        """Writes the files that the user needs before the first boot."""

    async def start_user(self) -> None:
        """Runs once, when the cluster has a leader."""

    def list_writer_words(self, kind: str) -> list[str]:
        target = MOUNT_POINT if self.has_filesystem else f"/run/{DATA_LUN}"
        return [str(shutil.which("rf-pair-writer")), kind, str(self.node), str(LEDGER), target]

    # ---- setup ----

    async def attach_disks(self) -> None:
        self.storage.record_array_test()
        for path in self.paths.values():
            await self.storage.add_path(path)
        for multipath in self.maps.values():
            await multipath.create()

    def configure(self) -> None:
        for name in ("etc/hooks.d", "skeleton/ringfence", "lib/data"):
            (self.storage.directory / name).mkdir(parents=True)
        shutil.copy(self.cluster.directory / "key", self.config.with_name("key"))
        self.config.write_text("\n".join([
            "[cluster]", "name = lab", "hosts = host1, host2",
            "[network]", f"interface = eth{self.node}", "multicast = 239.255.74.11",
            "[auth]", "key-file = /etc/ringfence/key",
            "[restart]", "after-crash = yes",
            "[hooks]", "timeout = 5s", "kill-after = 1s", "stop-timeout = 3s",
            f"[volume {VOLUME}]", f"device = /run/{DATA_LUN}",
            f"area = {', '.join(f'/run/{disk}' for disk in QUORUM_DISKS)}", "fence = reservation", ""]))
        self.install_user()

    def list_devices(self) -> list[str]:
        """Returns the kernel's names."""
        return [device.name for device in (*self.paths.values(), *self.maps.values())]

    def list_device_links(self) -> dict[str, str]:
        """Maps each name in /run to its device node."""
        return {disk: f"/dev/{self.maps.get(disk, self.paths[disk]).name}" for disk in self.cluster.array.luns}

    # ---- commands ----

    def list_cgroup_words(self) -> list[str]:
        return ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', str(self.cgroup)]

    def list_entry_words(self) -> list[str]:
        return [*self.list_cgroup_words(), "nsenter", "-m", "-n", "-u", "-t", str(self.system_pid)]

    async def administer(self, *arguments: str) -> tuple[int, str]:
        return await self.run_tool(*arguments)

    async def run_script(self, script: str) -> int:
        return await wait_for_exit(self.spawn("sh", "-ec", script))

    async def query_volume(self) -> dict[str, Any]:
        """Returns the status of the volume, which is empty if the daemon does not answer."""
        _, output = await self.run_tool("--json", "status")
        with contextlib.suppress(ValueError, LookupError):
            return dict(json.JSONDecoder().raw_decode(output)[0]["volumes"][0])
        return {}

    async def serve_shell(self) -> None:
        """Runs the commands that tests/system/services/remote-shell sends in place of ssh."""
        async def serve(client: socket.socket) -> None:
            with client:
                command, fds, _, _ = await asyncio.to_thread(socket.recv_fds, client, 1 << 16, 3)
                process = self.spawn("sh", "-c", command.decode(), stdin=fds[0], stdout=fds[1],
                                     stderr=fds[2]) if fds and self.is_member else None
                for fd in fds:
                    os.close(fd)
                status = await wait_for_exit(process) if process else -1
                with contextlib.suppress(OSError):
                    client.send(bytes([255 if status < 0 else status]))

        listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET | socket.SOCK_NONBLOCK)
        listener.bind(str(SCRATCH / f"shell-{self}"))
        listener.listen()
        while True:
            client, _ = await asyncio.get_running_loop().sock_accept(listener)
            client.setblocking(True)
            self.cluster.start_task(serve(client))

    # ---- state ----

    @property
    def peer(self) -> "VolumeHost":
        return next(host for host in self.cluster.hosts if host is not self)

    @property
    def has_quorum(self) -> bool:
        return sum(self.paths[disk].is_up and not self.cluster.luns[disk].is_full for disk in QUORUM_DISKS) > 1

    @property
    def reads_quorum(self) -> bool:
        return not self.outages and self.has_quorum

    def find_mounted_device(self) -> str:
        """Returns the kernel's name of the device on the mount point, or ""."""
        with contextlib.suppress(OSError):
            for line in Path(f"/proc/{self.system_pid}/mountinfo").read_text().splitlines():
                if line.split()[4] == MOUNT_POINT:
                    return Path("/sys/dev/block", line.split()[2]).resolve().name
        return ""

    # ---- power ----

    def list_links(self) -> list[Link]:
        return [*self.paths.values(), *self.cluster.switch.links.values()]

    async def start_system(self) -> None:
        run = self.storage.directory / "run"
        shutil.rmtree(run)
        for name in ("ringfence", "lock"):
            (run / name).mkdir(parents=True)
        for name, device in self.list_device_links().items():
            (run / name).symlink_to(device)
        system = subprocess.Popen([*self.list_cgroup_words(), "nsenter", "-n", "-u", "-t", str(self.init_pid),
                                   "unshare", "-m", "sh", "-ec", POWER_ON_SCRIPT, self.storage.directory],
                                  stdout=subprocess.PIPE)
        if not system.stdout or not await asyncio.to_thread(system.stdout.readline):
            raise Failure("setup", f"{self} failed to boot")
        self.system_pid = system.pid

    async def power_on(self) -> None:
        self.cgroup.mkdir(parents=True)
        await self.start_system()
        self.outages.discard("power")
        self.is_member = True

    def cut_power(self) -> None:
        self.cluster.note(f"{self} loses its power")
        self.cluster.excuse_host(self, "the host died")
        (self.cgroup / "cgroup.freeze").write_text("1")
        self.outages.add("power")
        self.is_member, self.is_exit_expected, self.system_pid = False, True, 0
        for multipath in self.maps.values():
            multipath.has_power = False
        for link in self.list_links():
            link.set_fault("loss", True)
        (self.cgroup / "cgroup.kill").write_text("1")

    def reset_devices(self) -> None:
        """Drops the caches, the read-only flags and the holds, as a reboot does. This function blocks."""
        devices = self.list_devices()
        for file in Path("/sys/block").glob("loop*/loop/backing_file"):
            with contextlib.suppress(OSError):  # Other labs detach their devices meanwhile.
                if os.path.basename(file.read_text().strip()) in devices:
                    with open(f"/dev/{file.parts[3]}", "rb", 0) as hold:
                        fcntl.ioctl(hold, LOOP_CLR_FD)
        for name in devices:
            with open(f"/dev/{name}", "rb", 0) as device:
                fcntl.ioctl(device, BLKROSET, bytes(4))
                fcntl.ioctl(device, BLKFLSBUF)

    async def restore_power(self) -> None:
        for device in self.list_devices():
            await asyncio.to_thread(thaw, device)
        if not await wait_until(lambda: remove_cgroup(self.cgroup)):
            raise Failure("test", f"a process of {self} has survived the loss of power")
        await asyncio.to_thread(self.reset_devices)
        for link in self.list_links():
            link.set_fault("loss", False)
        for multipath in self.maps.values():
            multipath.has_power = True
            multipath.add_all_paths()
        self.cluster.note(f"{self} boots")
        await self.power_on()


class VolumeCluster(Cluster):
    hosts: list[VolumeHost]
    disk_groups = {"quorum": QUORUM_DISKS, "disk": QUORUM_DISKS[2:], "lun": (DATA_LUN, f"{DATA_LUN}b"),
                   "path": (DATA_LUN,)}

    def __init__(self, directory: Path, user: type[VolumeHost], has_spare_lun: bool, keeper: LabKeeper) -> None:
        super().__init__(directory, 2, VOLUME_LEASE)
        self.keeper, self.ledger = keeper, Ledger(self.note)
        self.luns = {disk: ThinLun(disk, Judge(False, self.report), self.note)
                     for disk in (*QUORUM_DISKS, DATA_LUN, *[ADDED_LUN] * has_spare_lun)}
        self.array = Array(directory, list(self.luns.values()), keeper)
        self.hosts = [user(self, node) for node in self.switch.ports]
        self.moves: list[tuple[Epoch, int, str]] = []  # A command has ended this epoch with this status and output.
        self.remedies: list[Callable[[], object]] = []  # Each removes an obstacle that only an administrator can.
        self.data = self.luns[DATA_LUN]
        self.data.on_command = self.find_new_epochs

    @property
    def members(self) -> list[VolumeHost]:
        return [host for host in self.hosts if host.is_member]

    @property
    def leader(self) -> VolumeHost:
        """Returns the host that has registered the newest epoch at the array."""
        return self.hosts[self.ledger.newest.node - 1]

    def find_new_epochs(self) -> None:
        for host in self.hosts:
            if (number := self.data.find_epoch(host.node)) and number not in self.ledger.epochs:
                self.ledger.begin_epoch(Epoch(number, host.node, host.log.stat().st_size))

    def excuse_host(self, host: VolumeHost, reason: str) -> None:
        """Permits the loss of the unsynced writes in the current epoch, if it belongs to the host."""
        if self.ledger.epochs and host is self.leader and not self.ledger.newest.excuse:
            self.note(f"{self.ledger.newest} may lose unsynced data, because {reason}")
            self.ledger.newest.excuse = reason

    async def apply_remedies(self) -> None:
        """Does what the status asks of an administrator."""
        while self.remedies:
            self.remedies.pop()()
        for host in self.members:
            await host.run_tool("resume")
            if (await host.query_volume()).get("trouble_cause") == "helper-died" and host.daemon_pid:
                self.note(f"{host} has lost a helper process, so its daemon is restarted")
                host.signal_daemon(signal.SIGUSR2)

    async def await_protection(self, seconds: float) -> str:
        """Returns "" when the writer works and all hosts report "Protected", or else the last obstacle."""
        since = time.monotonic()
        obstacle = "no writer has synced a block"
        while time.monotonic() < since + seconds:
            if self.ledger.has_synced(max(since, time.monotonic() - 2)):
                states = await asyncio.gather(*(host.query_volume() for host in self.hosts))
                if all(state.get("protected") for state in states):
                    return ""
                obstacle = " / ".join(str(state.get("protection_text")) for state in states)
            await asyncio.sleep(0.5)
        return obstacle

    async def start(self, first: VolumeHost) -> None:
        """Returns when the first host leads, and the volume is protected."""
        subprocess.run(["ringfence", "-q", "keygen", self.directory / "key"], check=True)
        if first.has_filesystem:
            make_filesystem(self.data)
        for host in self.hosts:
            await host.attach_disks()
            await asyncio.to_thread(host.boot)
            host.configure()
            self.start_task(host.serve_shell())
        await asyncio.gather(*(host.power_on() for host in self.hosts))
        status, output = await first.run_tool(
            *f"--json -q format --yes --cluster lab --volume {VOLUME} --nodes 2 --quorum survivors --reserve whole "
             f"--history 32 --profile fast --heartbeat {HEARTBEAT}s --suspect {SUSPECT}s --lease {VOLUME_LEASE}s "
             f"--grace 1s --hold 1s --in-flight {VOLUME_LEASE}s --isolation {2 * SUSPECT}s "
             f"--slot-timeout {SUSPECT + 2}s".split(), *(f"/run/{disk}" for disk in QUORUM_DISKS))
        if status:
            raise Failure("setup", output)
        self.start_task(first.supervise_daemon())
        if not await wait_until(lambda: self.ledger.epochs):
            raise Failure("setup", f"{first} does not lead")
        self.start_task(first.peer.supervise_daemon())
        for host in self.hosts:
            await host.start_user()
        if obstacle := await self.await_protection(PROGRESS_TIMEOUT):
            raise Failure("setup", obstacle)
