# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the host of a service. It is a container in which systemd runs the daemon and the supervisor."""
import asyncio
import contextlib
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from cluster import PROGRESS_TIMEOUT, Failure, read_parent, read_process_state, wait_for_exit, wait_until
from fabric import SCRATCH
from lun import LIBRARIES
from volume_cluster import DATA_LUN, MOUNT_POINT, VolumeHost

MACHINE = Path(__file__).with_name("machine")
POLL_SECONDS = 0.1

# systemd shares the mounts of a real host, but not those of a container.
BOOT_SCRIPT = f"""
until systemctl is-system-running --wait 2>/dev/null | grep -Eqx 'running|degraded'; do sleep 0.2; done
mount -n --rbind /mnt/scratch {SCRATCH}
mount -n --bind $0/has-multipath /proc/devices
mount --make-rshared /
mkdir -p /dev/mapper
cp -P $0/links/* /run/
"""


class ServiceHost(VolumeHost):
    """A further loop device on the multipath device replaces the service's map. See tests/lib/loop_map.c."""

    has_filesystem = True
    own_events = ("supervisor", "fs")
    can_remove_lun = False  # One loop device replaces the maps of all LUNs, so each LUN seems to be mounted.
    map_device = ""
    needs_start = False  # systemd does not start the daemon by itself after a boot or a stop.

    async def attach_disks(self) -> None:
        await super().attach_disks()
        self.map_device = await asyncio.to_thread(self.cluster.array.server.attach_loop, self.maps[DATA_LUN].file)

    def list_devices(self) -> list[str]:
        return [*super().list_devices(), self.map_device]

    def list_writer_words(self, kind: str) -> list[str]:
        return ["/usr/bin/rf-pair-writer", *super().list_writer_words(kind)[1:]]

    def list_entry_words(self) -> list[str]:
        return [*self.list_cgroup_words(), "nsenter", "-m", "-p", "-i", "-u", "-n", "-C", "-t", str(self.system_pid)]

    def list_machine_words(self, action: str) -> list[str]:
        return [str(MACHINE), action, str(self.node), str(SCRATCH), str(self.cluster.directory)]

    def install_user(self) -> None:
        directory = self.storage.directory
        programs = Path(str(shutil.which("rf-pair-writer"))).parent
        subprocess.run([*self.list_machine_words("create"), programs], check=True)
        (directory / "links").mkdir()
        for name, device in self.list_device_links().items():
            (directory / "links" / name).symlink_to(device)
        libraries = [shutil.copy(LIBRARIES / name, directory) for name in ("rf-array-host.so", "rf-loop-map.so")]
        variables = {"LD_PRELOAD": ":".join(map(str, libraries)), "RF_LAB_HOST": str(directory),
                     "RF_MAP_DEVICE": f"/dev/{self.map_device}", "RF_MAP_STATE": "/run/data-map"}
        self.environment.update(variables, PATH="/usr/sbin:/usr/bin:/sbin:/bin")
        units = SCRATCH / f"machine{self.node}/all/lib/systemd/system"
        (units / "writer.service").write_text(
            f"[Service]\nExecStart={shlex.join(self.list_writer_words('program'))}\nTimeoutStopSec=5\n")
        for unit in ("ringfenced", "ringfence-"):  # The second name covers all units with this prefix.
            (units / f"{unit}.service.d").mkdir(exist_ok=True)
            (units / f"{unit}.service.d/lab.conf").write_text(
                "[Service]\n" + "".join(f"Environment={name}={value}\n" for name, value in variables.items()))

    async def start_system(self) -> None:
        parent = subprocess.Popen([*self.list_cgroup_words(), "nsenter", "-n", "-t", str(self.init_pid),
                                   *self.list_machine_words("boot")], stdin=subprocess.DEVNULL)

        def find_systemd() -> int:
            with contextlib.suppress(OSError, ValueError):
                pid = int(Path(f"/proc/{parent.pid}/task/{parent.pid}/children").read_text())
                return pid if Path(f"/proc/{pid}/comm").read_text() == "systemd\n" else 0
            return 0

        if not await wait_until(find_systemd):
            raise Failure("setup", f"{self} failed to boot")
        self.system_pid, self.needs_start = find_systemd(), True
        script = subprocess.Popen([*self.list_entry_words(), "timeout", str(2 * PROGRESS_TIMEOUT), "sh", "-ec",
                                   BOOT_SCRIPT, self.storage.directory])
        if await wait_for_exit(script):
            raise Failure("setup", f"systemd does not run on {self}")
        self.spawn("journalctl", "--boot", "--follow", "--no-tail", "--no-hostname", "--output=short-iso-precise")

    async def start_user(self) -> None:
        if self is not self.cluster.leader:
            return
        for _ in range(PROGRESS_TIMEOUT):
            if (await self.query_volume()).get("protected"):
                break
            await asyncio.sleep(1)
        status, output = await self.run_tool("setup", "service", "data", "--yes", "--mount", MOUNT_POINT,
                                             "--unit", "writer")
        if status:
            raise Failure("setup", output)

    def find_daemon(self) -> int:
        for file in (self.cgroup / "system.slice/ringfenced.service").glob("**/cgroup.procs"):
            for pid in map(int, file.read_text().split()):
                if Path(f"/proc/{pid}/comm").read_text() == "ringfenced\n" and read_parent(pid) == self.system_pid:
                    return pid
        return 0

    async def supervise_daemon(self) -> None:
        """Tracks the daemon that systemd runs."""
        while True:
            if self.daemon_pid and read_process_state(self.daemon_pid) == "Z":
                self.cluster.note(f"{self}: the daemon has exited")
                self.daemon_pid = 0
            if not self.daemon_pid and self.needs_start and not self.outages:
                self.needs_start = False
                self.spawn("systemctl", "start", "ringfenced")
            if not self.daemon_pid and self.is_member:
                with contextlib.suppress(OSError):
                    self.daemon_pid = self.find_daemon()
            await asyncio.sleep(POLL_SECONDS)

    def signal_daemon(self, number: int) -> int:
        """Asks systemd for a restart or a stop, as an administrator does."""
        if self.daemon_pid and number in (signal.SIGUSR2, signal.SIGTERM):
            self.needs_start |= number == signal.SIGTERM
            self.spawn("systemctl", "stop" if number == signal.SIGTERM else "restart", "ringfenced")
            return self.daemon_pid
        return super().signal_daemon(number)
