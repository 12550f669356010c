# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds the hosts of one lab, runs commands on them, and acts as their service manager."""
import asyncio
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Coroutine, Sequence
from pathlib import Path
from typing import Any

from fabric import QUORUM, SCRATCH, Array, Switch
from host import DiskPath, StorageHost
from lun import LIBRARIES

# All times are in seconds.
HEARTBEAT, SUSPECT, LEASE = 1, 4, 5
TICK = 0.25
PROGRESS_TIMEOUT = 45  # Anything that must happen in bounded time happens within this time.
COMMAND_TIMEOUT = 150
OVERLOAD = 1.5  # A lab that does not run for this long has itself stalled its storage and network.
FINAL_EXIT_CODES = (64, 65, 77, 78, 107)  # See RestartPreventExitStatus in ringfenced.service.

# The last command keeps the namespaces of the host.
BOOT_SCRIPT = """
echo host$0 >/proc/sys/kernel/hostname
mount -n --bind $1/lib /var/lib
mount -n --bind $1/run /run
echo ready
exec sleep infinity
"""


class Failure(Exception):
    """Ends a pair that cannot continue. The arguments are those of Cluster.report()."""


async def wait_until(condition: Callable[[], object], seconds: float = PROGRESS_TIMEOUT) -> bool:
    """Returns False if the condition has not become true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(TICK)
    return True


async def wait_for_exit(process: subprocess.Popen[bytes]) -> int:
    exited, loop, fd = asyncio.Event(), asyncio.get_running_loop(), os.pidfd_open(process.pid)
    loop.add_reader(fd, exited.set)
    try:
        await exited.wait()
    finally:
        loop.remove_reader(fd)
        os.close(fd)
    return process.wait()


def read_process_state(pid: int) -> str:
    """Returns the state letter of proc_pid_stat(5), which is "Z" also if the process no longer exists."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except OSError:
        return "Z"


def read_parent(pid: int) -> int:
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])


def send_signal(pid: int, number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


class Host:
    """A subclass adds the configuration of a pool or a volume."""

    def __init__(self, cluster: "Cluster", node: int) -> None:
        self.cluster, self.node = cluster, node
        self.storage = StorageHost(cluster.array.server, SCRATCH / str(self), node)
        self.paths = {disk: DiskPath(self.storage, lun) for disk, lun in cluster.array.luns.items()}
        self.environment = {**os.environ, "LD_PRELOAD": str(LIBRARIES / "rf-array-host.so"),
                            "RF_LAB_HOST": str(self.storage.directory)}
        self.config = cluster.directory / f"{self}.conf"
        self.log = cluster.directory / f"{self}.log"
        self.log.touch()
        self.init_pid = 0
        self.daemon_pid = 0  # Is 0 while no daemon runs.
        self.is_member = False
        self.outages: set[str] = set()  # Names the events that keep the daemon from running.
        self.log_offset = 0  # The log of the current daemon starts here.
        self.is_exit_expected = False
        self.is_dismissed = False  # An administrator has tried to stop or fence the host, and has not restarted it.

    def __str__(self) -> str:
        return f"host{self.node}"

    async def attach_disks(self) -> None:
        self.storage.record_array_test()
        for disk, path in self.paths.items():
            await self.storage.add_path(path)
            self.storage.name_device(f"run/{disk}", path)

    def boot(self) -> None:
        """Creates the namespaces. This function blocks, so it must run in another thread."""
        (self.storage.directory / "run/ringfence").mkdir()
        init = subprocess.Popen(["unshare", "-mnu", "sh", "-ec", BOOT_SCRIPT, str(self.node), self.storage.directory],
                                stdout=subprocess.PIPE)
        if not init.stdout or not init.stdout.readline():
            raise Failure("setup", f"{self} failed to boot")
        self.init_pid = init.pid
        port = f"eth{self.node}"
        subprocess.run(["ip", "link", "set", port, "netns", str(init.pid)], check=True)
        subprocess.run(["nsenter", "-n", "-t", str(init.pid), "ip", "-batch", "-"], check=True, text=True,
                       input=f"link set lo up\naddress add 10.99.0.{self.node}/24 dev {port}\nlink set {port} up\n")

    def list_entry_words(self) -> list[str]:
        """Returns the start of a command line that runs its remainder on this host."""
        return ["nsenter", "-m", "-n", "-u", "-t", str(self.init_pid)]

    def probe(self, *command: str) -> None:
        """Causes traffic on a link of the host, even if the host is powered off."""
        subprocess.Popen(["nsenter", "-n", "-t", str(self.init_pid), *command], stderr=subprocess.DEVNULL)

    def spawn(self, *command: str, **options: Any) -> subprocess.Popen[bytes]:
        with open(self.log, "ab", 0) as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options}
            return subprocess.Popen([*self.list_entry_words(), *command], process_group=0, env=self.environment,
                                    **options)

    async def run_tool(self, *arguments: str) -> tuple[int, str]:
        """Returns the exit status and the output of `ringfence`."""
        with open(os.memfd_create("output"), "r+") as file:
            process = self.spawn("ringfence", *arguments, stdout=file, stderr=file)
            try:
                status = await asyncio.wait_for(wait_for_exit(process), COMMAND_TIMEOUT)
            except TimeoutError:
                raise Failure("operation", f"`ringfence {arguments[0]}` hangs on {self}") from None
            file.seek(0)
            output = file.read().strip()
        if "--json" not in arguments or (status and not output.startswith("{")):
            self.cluster.note(f"{self}: `ringfence {' '.join(arguments)}` exited with {status}: {output}")
        return status, output

    async def administer(self, *arguments: str) -> tuple[int, str]:
        return await self.run_tool(*arguments, "--config", str(self.config))

    async def log_state(self) -> None:
        await self.run_tool("status")

    async def supervise_daemon(self) -> None:
        """Runs the daemon whenever the host has no outage."""
        self.is_member = True
        while True:
            await wait_until(lambda: not self.outages, float("inf"))
            self.log_offset = self.log.stat().st_size
            daemon = self.spawn("ringfenced", "--config", str(self.config))
            self.daemon_pid, self.is_exit_expected = daemon.pid, False
            self.cluster.note(f"{self}: the daemon starts")
            status = await wait_for_exit(daemon)
            self.daemon_pid = 0
            self.cluster.note(f"{self}: the daemon exited with {status}")
            if not self.is_exit_expected:
                if status <= 0 or status in FINAL_EXIT_CODES:
                    self.cluster.report("daemon", f"the daemon of {self} exited with {status}")
                await asyncio.sleep(1)

    def signal_daemon(self, number: int) -> int:
        """Returns the process ID of the daemon."""
        if not self.daemon_pid:
            raise Failure("no-effect", f"{self} has no daemon")
        self.is_exit_expected |= number not in (signal.SIGSTOP, signal.SIGCONT)
        self.cluster.signalled_at = time.monotonic()
        send_signal(self.daemon_pid, number)
        return self.daemon_pid

    def list_processes(self, program: str = "") -> list[int]:
        """Returns the processes of this host that run `program`, or all of them. /proc shows only this lab."""
        namespace, pids = os.readlink(f"/proc/{self.init_pid}/ns/net"), []
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/ns/net") == namespace and pid != self.init_pid and \
                        os.readlink(f"/proc/{pid}/exe").endswith(program):
                    pids.append(pid)
        return pids

    def kill_processes(self, program: str = "") -> None:
        victims = [self.daemon_pid] if self.daemon_pid else []  # A new daemon can still be running nsenter.
        victims += self.list_processes(program)
        self.is_exit_expected = True
        for number in (signal.SIGSTOP, signal.SIGKILL):  # No process may react to the exit of another.
            for pid in reversed(victims):
                send_signal(pid, number)

    @property
    def reads_quorum(self) -> bool:
        return not self.outages and self.paths[QUORUM].is_up


class Cluster:
    """A subclass creates the array and the hosts."""

    array: Array
    hosts: Sequence[Host]
    disk_groups: dict[str, tuple[str, ...]]  # Maps the first word of a storage fault to keys of Host.paths.

    def __init__(self, directory: Path, host_count: int, lease: int) -> None:
        self.directory = directory
        self.switch = Switch(range(1, host_count + 1))
        self.leases = {lease}  # Holds both lease times while a change may be in progress.
        self.signalled_at = 0.0  # A daemon was last signalled at this time.
        self.violations: dict[str, str] = {}  # Holds the first violation that each oracle has found.
        self.remarks: dict[str, str] = {}  # These findings do not fail the pair.
        self.is_overloaded = False
        self.tasks: list[asyncio.Task[None]] = []
        self.queries: list[asyncio.Task[object]] = []  # These add the state at each violation to the history.

    @property
    def members(self) -> Sequence[Host]:
        return [host for host in self.hosts if host.is_member]

    def note(self, text: str) -> None:
        """Adds a line to the history, with a timestamp like that of the daemon's log."""
        now = time.time()
        print(f"{time.strftime('%FT%T', time.gmtime(now))}.{int(now % 1 * 1000):03}Z {text}", flush=True)

    def report(self, oracle: str, text: str) -> None:
        if oracle not in self.violations:
            self.violations[oracle] = text
            self.note(f"VIOLATION {oracle}: {text}")
            self.queries += [asyncio.create_task(host.log_state()) for host in self.members if host.reads_quorum]

    async def await_tick(self) -> float:
        """Returns the elapsed time, and detects an overloaded machine."""
        before = time.monotonic()
        await asyncio.sleep(2 * TICK)
        elapsed = time.monotonic() - before
        if elapsed > 2 * TICK + OVERLOAD:
            self.note(f"the lab did not run for {elapsed:.1f} s")
            self.is_overloaded |= not self.violations
        return elapsed

    def start_task(self, work: Coroutine[None, None, None]) -> asyncio.Task[None]:
        async def run_and_report() -> None:
            try:
                await work
            except Failure as failure:
                self.report(*failure.args)

        self.tasks.append(asyncio.create_task(run_and_report()))
        return self.tasks[-1]
