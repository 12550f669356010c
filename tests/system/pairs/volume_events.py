# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the faults of a volume, and lists all of its events. Each event verifies that it has taken effect."""
import asyncio
import contextlib
import ctypes
import os
import signal
import time
from pathlib import Path

from cluster import PROGRESS_TIMEOUT, SUSPECT, TICK, Failure, read_parent, read_process_state, send_signal, wait_until
from events import Change, DaemonFreeze, DaemonRestart, DaemonShutdown, Event, NetworkFault, StorageFault
from leftovers import thaw
from volume_cluster import DATA_LUN, MOUNT_POINT, QUORUM_DISKS, VOLUME_LEASE, VolumeHost
from volume_commands import DeviceChange, DeviceEdit, Drain, Move, Reload, StopEvent, VolumeEvent
from volume_oracles import kill_leader

OVERLAP = VOLUME_LEASE + 5  # All faults last at least this long, which exceeds the lease and the hold time.
# Maps the first word of an event to the names of the processes that it affects.
PROCESSES = {
    "holder": ("ringfence-will",),
    "fencer": ("ringfence-fencer",),
    "guard": ("ringfence-cache",),
    "helper": ("ringfence-hooks", "ringfence-paths", "ringfence-host", "ringfence-open", "ringfence-data",
               "ringfence-start", "ringfence-look", "ringfence-scout", "ringfence-check", "ringfence-fork"),
    "run": ("ringfence-run",),
    "supervisor": ("ringfence-supervisor", "ringfence-mount", "ringfence-dev", "ringfence-watch", "ringfence-sync"),
    "writer": ("rf-pair-writer",),
}
COMM_BYTES = 15
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000
libc = ctypes.CDLL(None)


def find_processes(host: VolumeHost, group: str) -> list[int]:
    names, pids = {name[:COMM_BYTES] for name in PROCESSES[group]}, []
    for pid in host.list_processes():
        with contextlib.suppress(OSError):
            if Path(f"/proc/{pid}/comm").read_text().strip() in names:
                pids += [read_parent(pid), pid] if group == "run" else [pid]  # The parent is `ringfence run`.
    return pids


# ---- storage ----

class FullLun(VolumeEvent):
    """Fills the thin pool of the data LUN, or that of all quorum disks."""

    async def begin(self) -> None:
        self.luns = [self.cluster.luns[disk] for disk in (QUORUM_DISKS if "quorum" in self.name else [DATA_LUN])]
        for lun in self.luns:
            lun.is_full = True

    async def repair(self) -> None:
        if not any(lun.refusals for lun in self.luns):  # The other event has prevented all writes.
            self.cluster.note(f"{self.name} has met no write")
        for lun in self.luns:
            lun.is_full = False


class FilesystemFault(VolumeEvent):
    needs_client = True

    async def run_on_mount(self, script: str) -> tuple[VolumeHost, str]:
        """Runs the script in the leader's filesystem, as soon as one works. Returns the host and the device."""
        deadline = time.monotonic() + OVERLAP + 2 * PROGRESS_TIMEOUT
        while time.monotonic() < deadline:
            host = self.cluster.leader
            if device := host.find_mounted_device():
                if not await host.run_script(f"cd {MOUNT_POINT}; test -d lost+found; {script}"):
                    return host, device
            await asyncio.sleep(TICK)
        raise Failure("no-effect", f"{self.name}: no host has a working filesystem")


class FullFilesystem(FilesystemFault):
    async def begin(self) -> None:
        # The other event can block the script until an administrator intervenes, so no phase waits for it.
        self.filling = self.cluster.start_task(self.fill())

    async def fill(self) -> None:
        await self.run_on_mount("fallocate -l 1G filler 2>&1 | grep -q 'No space left'")

    async def empty(self) -> None:
        """Repeats the removal until a writer has succeeded, because a failover can undo it."""
        await self.filling
        since = time.monotonic()
        while True:
            await self.run_on_mount("rm -f filler")
            if await wait_until(lambda: self.cluster.ledger.has_synced(since + 1), SUSPECT):
                return

    async def repair(self) -> None:
        self.cluster.start_task(self.empty())


class FrozenFilesystem(FilesystemFault):
    """A backup freezes the filesystem and dies. The administrator thaws it only when nothing else helps."""

    async def begin(self) -> None:
        host, device = await self.run_on_mount("fsfreeze --freeze .")
        self.cluster.note(f"{host} has frozen {device}")
        self.cluster.remedies.append(lambda: self.cluster.start_task(asyncio.to_thread(thaw, device)))


# ---- hosts and programs ----

class PowerLoss(VolumeEvent):
    needs_daemon = is_brief = True

    async def begin(self) -> None:
        self.victim.cut_power()

    async def repair(self) -> None:
        await self.victim.restore_power()


class LeaderKill(VolumeEvent):
    """Cuts the power of the leader when the other faults have lasted for a lease, if the status says "Protected"."""

    is_brief = True

    async def begin(self) -> None:
        self.dead: VolumeHost | None = None
        self.is_over = asyncio.Event()
        await asyncio.sleep(OVERLAP - SUSPECT)
        leader = self.cluster.leader
        states = await asyncio.gather(*(host.query_volume() for host in self.cluster.members if not host.outages))
        if leader.is_member and leader is self.cluster.leader and any(state.get("protected") for state in states):
            self.dead = leader
            await kill_leader(self.cluster, True)
        self.is_over.set()

    async def await_effect(self) -> None:
        await self.is_over.wait()

    async def repair(self) -> None:
        if self.dead:
            await self.dead.restore_power()


class StrayWriter(VolumeEvent):
    """Starts a writer that ringfence does not control. The administrator kills it if it is an obstacle."""

    async def prepare(self) -> None:
        epoch = self.cluster.ledger.newest
        host, synced = self.cluster.leader, len(epoch.synced)
        writer = host.spawn(*host.list_writer_words("stray"))
        self.cluster.remedies.append(lambda: os.killpg(writer.pid, signal.SIGKILL) if writer.poll() is None else None)
        await self.expect("the program writes", lambda: len(epoch.synced) > synced + 2)


class DaemonCrash(DaemonRestart):
    """Kills the daemon once, or also kills its successor."""

    async def begin(self) -> None:
        await super().begin()
        if self.rng.random() < 0.5:
            await asyncio.sleep(self.rng.uniform(1, 4))
            if self.victim.daemon_pid:
                self.victim.signal_daemon(signal.SIGKILL)


class OrderlyShutdown(StopEvent, DaemonShutdown):
    needs_daemon = False  # The daemon can also crash or hang in the middle of its stop.

    async def repair(self) -> None:
        """Waits for the stop, because a service manager would extend its timeout."""
        self.victim.outages.discard(self.name)


class ProcessFault(VolumeEvent):
    """Affects a group of processes on the victim, or on the other host if only that one has them."""

    needs_client = True

    async def select_processes(self) -> list[int]:
        group, deadline = self.name.partition("-")[0], time.monotonic() + SUSPECT
        while time.monotonic() < deadline:
            for host in (self.victim, self.victim.peer):
                if pids := find_processes(host, group):
                    self.cluster.note(f"{self.name} affects the processes {pids} of {host}")
                    for epoch in list(self.cluster.ledger.epochs.values())[-1:]:
                        epoch.lost_guard |= group == "guard"
                    return pids
            await asyncio.sleep(TICK / 2)
        raise Failure("no-effect", f"{self.name}: no host has a process {' or '.join(PROCESSES[group])}")


class ProcessKill(ProcessFault):
    is_brief = True

    async def begin(self) -> None:
        pids = await self.select_processes()
        for number in (signal.SIGSTOP, signal.SIGKILL):  # No process may react to the exit of another.
            for pid in pids:
                send_signal(pid, number)


class ProcessHang(ProcessFault):
    """Stops all threads with ptrace(2). Unlike SIGSTOP, such a stop lasts after SIGCONT and ends only with SIGKILL."""

    is_over = False

    async def begin(self) -> None:
        threads = [int(task.name) for pid in await self.select_processes()
                   for task in Path(f"/proc/{pid}/task").glob("*")]
        threads = [tid for tid in threads if not libc.ptrace(PTRACE_SEIZE, tid, None, None)]
        for tid in threads:
            libc.ptrace(PTRACE_INTERRUPT, tid, None, None)
        if not threads:
            raise Failure("no-effect", f"{self.name}: no process could be stopped")
        self.cluster.start_task(self.release(threads))

    async def release(self, threads: list[int]) -> None:
        """Passes each killed thread on to its parent at once, and continues the others at the end."""
        def is_released(tid: int) -> bool:
            if read_process_state(tid) not in "ZX":
                return self.is_over and not libc.ptrace(PTRACE_DETACH, tid, None, None)
            with contextlib.suppress(OSError):  # A child of this process is left to its own waiter.
                is_child = read_parent(tid) == os.getpid()
                return is_child or bool(os.waitpid(tid, os.WNOHANG | WAIT_ALL)[0])
            return True

        while threads := [tid for tid in threads if not is_released(tid)]:
            await asyncio.sleep(TICK / 2)

    async def repair(self) -> None:
        self.is_over = True


class LastingHang(ProcessHang):
    """Is never repaired, because no administrator would notice a hung state holder."""

    async def repair(self) -> None:
        pass


EVENTS: dict[str, type[Event]] = {
    "net-loss-one": NetworkFault,
    **dict.fromkeys(("quorum-loss-one", "disk-stall-one", "path-loss-one", "lun-loss-one", "lun-stall-one"),
                    StorageFault),
    "quorum-full": FullLun,
    "lun-full": FullLun,
    "fs-full": FullFilesystem,
    "fs-frozen": FrozenFilesystem,
    "power-loss": PowerLoss,
    "leader-kill": LeaderKill,
    "stray-writer": StrayWriter,
    "writer-hang": ProcessHang,
    "daemon-crash": DaemonCrash,
    "daemon-freeze": DaemonFreeze,
    **{f"{group}-{kind}": event for group in PROCESSES if group != "writer"
       for kind, event in (("kill", ProcessKill), ("hang", ProcessHang))},
    "holder-hang": LastingHang,
    "move": Move,
    "drain": Drain,
    "daemon-restart": DaemonRestart,
    "daemon-shutdown": OrderlyShutdown,
    "reload": Reload,
    "device-edit": DeviceEdit,
    "device-change": DeviceChange,
    "change": Change,
}


def list_events(user: type[VolumeHost]) -> dict[str, type[Event]]:
    """Returns the events that apply to this kind of user."""
    absent = {"run", "supervisor", "fs"}.difference(user.own_events)
    return {name: event for name, event in EVENTS.items() if name.partition("-")[0] not in absent}
