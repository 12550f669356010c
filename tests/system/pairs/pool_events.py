# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the faults and operations of a pool. Each event verifies that it has taken effect."""
import asyncio
import random
import signal
import subprocess
import time
from pathlib import Path

from cluster import LEASE, PROGRESS_TIMEOUT, Failure, read_process_state, send_signal, wait_for_exit, wait_until
from events import (SCOPES, Change, DaemonFreeze, DaemonOutage, DaemonRestart, DaemonShutdown, Event, NetworkFault,
                    Operation, StorageFault)
from fabric import ADDED_LUN, QUORUM, REMOVED_LUN
from host import DiskPath
from lun import LIBRARIES
from pool_cluster import CLOCK_STEP, MEMBERS, PoolCluster, PoolHost
from pool_workload import Workload


class PoolEvent(Event):
    cluster: PoolCluster
    victim: PoolHost
    bystander: PoolHost

    @property
    def workload(self) -> Workload:
        return self.cluster.workload


class PoolStorageFault(PoolEvent, StorageFault):
    async def break_paths(self, paths: list[DiskPath]) -> None:
        is_quorum = self.name.startswith("quorum")
        writes_left = self.rng.randint(1, 3)

        def count_write(offset: int, is_write: bool) -> None:
            nonlocal writes_left
            writes_left -= is_write and offset >= self.cluster.lock_records_offset
            if not writes_left:
                self.inject(paths)

        if is_quorum:  # The fault interrupts an update of the lock records, if one happens soon.
            paths[0].observers.append(count_write)
            await wait_until(lambda: self.links, 4)
        self.inject(paths)
        if not is_quorum and self.kind == "stall" and self.rng.random() < 0.5:
            # An unrelated program has a dirty page on the hung LUN.
            self.victim.spawn(*f"dd if=/dev/zero of=/dev/{paths[0].name} bs=4k seek=999 count=1 status=none".split())


# ---- holders and waiters ----

class HolderFault(PoolEvent):
    """Affects the holder of an additional lock, for which another host waits."""

    needs_client = True
    holder_kind = "exclusive"

    async def prepare(self) -> None:
        self.holder = await self.workload.hold(self.victim, self.name, self.holder_kind)
        self.workload.request(self.bystander, self.name, self.holder_kind)


class HolderKill(HolderFault):
    """Kills the command of `ringfence lock`, or that tool itself."""

    holder_kind = "guest"
    is_brief = True

    async def begin(self) -> None:
        if not self.holder.is_holding:
            raise Failure("no-effect", f"{self.holder} has already ended")
        if self.victim.has_hung_lun:
            await asyncio.sleep(1.5)  # The guest submits its next write.
        pids = set(self.holder.pids)
        if self.rng.random() < 0.5:
            self.holder.pids.clear()
        self.holder.kill()
        await self.expect("the command exits", lambda: all(read_process_state(pid) == "Z" for pid in pids))


class HolderStop(HolderFault):
    async def begin(self) -> None:
        self.holder.set_suspended(True)
        await self.expect("the holder stops", lambda: read_process_state(self.holder.process.pid) == "T")

    async def finish(self) -> None:
        await wait_until(lambda: not self.victim.is_dismissed, 2 * PROGRESS_TIMEOUT)
        # An evicted host must not rejoin in this time, because the holder's session is open.
        await wait_until(self.victim.list_registered_luns, 3 * LEASE)
        await asyncio.sleep(1)
        self.holder.set_suspended(False)


class HolderFork(HolderFault):
    async def begin(self) -> None:
        self.holder.send(b"f")
        await self.expect("the holder forks", lambda: len(self.holder.pids) == 2)


class WaiterStop(PoolEvent):
    """Suspends the first of two waiters, and frees the lock."""

    needs_client = True

    async def prepare(self) -> None:
        self.holder = await self.workload.hold(self.bystander, self.name, "exclusive")
        self.waiter = self.workload.request(self.victim, self.name, "job")
        await asyncio.sleep(2)
        self.workload.request(self.bystander, self.name, "job")

    async def begin(self) -> None:
        self.waiter.set_suspended(True)
        await self.expect("the waiter stops", lambda: read_process_state(self.waiter.process.pid) == "T")
        self.holder.release()

    async def repair(self) -> None:
        self.waiter.set_suspended(False)


class ManyWaiters(PoolEvent):
    """Piles up more waiters for one lock than the daemon has sessions. They must delay no other lock."""

    needs_client = True
    COUNT = 400

    async def prepare(self) -> None:
        self.holder = await self.workload.hold(self.bystander, self.name, "exclusive")

    async def begin(self) -> None:
        command = f"ringfence lock pool0 {self.name} --wait -- true".split()
        self.waiters = [await asyncio.to_thread(self.victim.spawn, *command) for _ in range(self.COUNT)]

    async def repair(self) -> None:
        self.holder.release()

    async def finish(self) -> None:
        if not await wait_until(lambda: None not in (waiter.poll() for waiter in self.waiters), 3 * PROGRESS_TIMEOUT):
            raise Failure("G3-not-served", f"a waiter for {self.name} on {self.victim} did not get its lock")
        # A command also fails if its host is stopped or evicted, or has no daemon at its start.
        if not self.victim.has_failed and b" restarting node=" not in self.victim.log.read_bytes():
            if statuses := [waiter.returncode for waiter in self.waiters if waiter.returncode]:
                raise Failure("G4-request-failed", f"{len(statuses)} waiters failed, the first with {statuses[0]}")


# ---- processes and clocks ----

class ProcessHang(PoolEvent):
    """Suspends the fencer, or all other helper processes of the daemon."""

    needs_client = True  # A host that is powered off has no process to suspend.

    async def begin(self) -> None:
        program = "ringfence-fencer" if self.name.startswith("fencer") else "ringfenced"
        self.pids = [pid for host in self.victims for pid in host.list_processes(program) if pid != host.daemon_pid]
        for pid in self.pids:
            send_signal(pid, signal.SIGSTOP)
        await self.expect("a process stops", lambda: any(read_process_state(pid) == "T" for pid in self.pids))

    async def repair(self) -> None:
        for pid in self.pids:
            send_signal(pid, signal.SIGCONT)


class ClockStep(PoolEvent):
    """Steps the wall clocks of all hosts back and forth, while a queue forms behind a holder on the victim."""

    def __init__(self, name: str, cluster: PoolCluster, hosts: list[PoolHost], rng: random.Random) -> None:
        super().__init__(name, cluster, hosts, rng)
        for host in self.cluster.hosts:
            host.environment["LD_PRELOAD"] += f" {LIBRARIES}/rf-clockshift.so"
            host.environment["RF_CLOCKSHIFT"] = str(host.storage.directory / "clock-is-ahead")
        self.set_clocks([self.bystander])

    def set_clocks(self, ahead: list[PoolHost]) -> None:
        self.cluster.note(f"the wall clock is ahead on: {' '.join(map(str, ahead))}")
        for host in self.cluster.hosts:
            file = Path(host.environment["RF_CLOCKSHIFT"])
            file.unlink(missing_ok=True)
            if host in ahead:
                file.touch()

    async def prepare(self) -> None:
        self.holder = await self.workload.hold(self.victim, self.name, "exclusive")
        self.workload.request(self.bystander, self.name, "exclusive", 0.5)
        date = self.bystander.spawn("date", "+%s", stdout=subprocess.PIPE)
        await wait_for_exit(date)
        if float(date.communicate()[0]) < time.time() + CLOCK_STEP / 2:
            raise Failure("no-effect", f"the wall clock of {self.bystander} is not ahead")

    async def begin(self) -> None:
        for step in range(4):
            self.set_clocks(self.rng.sample(self.cluster.hosts, self.rng.randint(1, 2)))
            await asyncio.sleep(3.5)
            if step == 1 and self.victim.is_member:
                self.workload.request(self.victim, self.name, "exclusive", 0.5)

    async def repair(self) -> None:
        self.holder.release()

    async def finish(self) -> None:
        self.set_clocks([])


# ---- operations ----

class PoolOperation(PoolEvent, Operation):
    async def fence_victim(self) -> bool:
        async with self.cluster.mailbox_lock:
            return await self.administer(self.bystander, "fence", str(self.victim.node), "--wait")


class LunOperation(PoolOperation):
    async def change_list(self, host: PoolHost, lun: str, adds: bool) -> bool:
        """Runs the step of `ringfence change` for one host."""
        (host.possible_luns.add if adds else host.certain_luns.discard)(lun)
        had_daemon = host.can_renew and not host.is_dismissed
        status, self.error = await host.administer("change", "--local", "--device-add" if adds else "--device-remove",
                                                   f"{self.cluster.directory}/{lun}")
        if not status and had_daemon and host.can_renew:
            (host.certain_luns.add if adds else host.possible_luns.discard)(lun)
        return not status


class LunAdd(LunOperation):
    """Adds a LUN on one host after another. The last host follows after the repair, as after an interruption."""

    extra_luns = (ADDED_LUN,)

    async def add_on(self, hosts: list[PoolHost]) -> bool:
        for host in hosts:
            if host.is_member and not await self.change_list(host, ADDED_LUN, True):
                return False
        return True

    async def begin(self) -> None:
        await self.add_on([host for host in self.cluster.members if host is not self.bystander])

    async def attempt(self) -> bool:
        return await self.add_on(self.cluster.members)


class LunRemove(LunOperation):
    """Takes the steps of `ringfence change --device-remove`, which adds the LUN again if a host fails."""

    extra_luns = (REMOVED_LUN,)

    async def begin(self) -> None:
        await self.attempt()  # A host can still join with the longer list, so the repair is followed by another run.

    async def attempt(self) -> bool:
        hosts = [host for host in self.cluster.hosts if host.is_member or (host.outages and not host.is_retired)]
        hosts.sort(key=lambda host: host is not self.victim)
        for host in hosts:
            status, self.error = await host.administer("change", "--local", "--dry-run", "--device-remove",
                                                       f"{self.cluster.directory}/{REMOVED_LUN}")
            if status:
                return False
        for index, host in enumerate(hosts):
            if not host.is_member or not await self.change_list(host, REMOVED_LUN, False):
                for changed in reversed(hosts[:index]):
                    await self.change_list(changed, REMOVED_LUN, True)
                return False
        return True


class Maintenance(PoolOperation):
    """Keeps maintenance mode on until the other faults have been repaired."""

    setting: tuple[str, ...] = ("on", "--for", "12h", "--reason", "test")

    async def attempt(self) -> bool:
        async with self.cluster.mailbox_lock:
            self.cluster.may_be_in_maintenance = True
            return await self.administer(self.bystander, "maintenance", *self.setting)

    async def begin(self) -> None:
        await super().begin()
        self.cluster.is_in_maintenance = self.is_done and all(host.can_renew for host in self.cluster.members)

    async def finish(self) -> None:
        await super().finish()
        self.setting, self.is_done, self.cluster.is_in_maintenance = ("off",), False, False
        await super().begin()
        await super().finish()
        self.cluster.may_be_in_maintenance = False


class Fence(PoolOperation):
    needs_daemon = True

    async def attempt(self) -> bool:
        self.victim.is_dismissed = True
        if not await self.fence_victim():
            return False
        late = {lun for lun, path in self.victim.paths.items() if lun != QUORUM and path.lun.has_late_key(path.nexus)}
        if luns := self.victim.list_registered_luns() - late:
            self.cluster.report("keys", f"{self.victim} has a key on {min(luns)} after `ringfence fence --wait`")
        self.victim.is_fenced = True
        return True

    async def finish(self) -> None:
        await super().finish()
        await self.expect("the daemon runs", lambda: self.victim.daemon_pid)
        pid = self.victim.signal_daemon(signal.SIGUSR2)
        await self.expect("the daemon exits", lambda: self.victim.daemon_pid != pid)
        self.victim.is_dismissed = self.victim.is_fenced = False


class Retire(PoolOperation):
    """Powers a host off, fences it and retires it."""

    needs_daemon = True

    async def begin(self) -> None:
        self.victim.outages.add(self.name)
        self.victim.is_member, self.victim.has_failed = False, True
        for client in self.workload.clients:
            if client.host is self.victim:
                client.state = "ended"
        self.victim.kill_processes()
        await super().begin()

    async def attempt(self) -> bool:
        self.victim.is_retired = await self.fence_victim() and await self.administer(
            self.bystander, "retire", str(self.victim.node), "--force", "--yes")
        return self.victim.is_retired


class Join(PoolEvent):
    """Starts the first daemon of a new host, which then competes for a lock."""

    async def begin(self) -> None:
        host = self.cluster.hosts[MEMBERS]
        self.cluster.start_task(host.supervise_daemon())
        self.workload.request(host, "turns", "exclusive", 0.5)


EVENTS: dict[str, type[Event]] = {
    **{f"{part}-{kind}-{scope}": NetworkFault if part == "net" else PoolStorageFault
       for part in ("net", *PoolCluster.disk_groups) for kind in ("loss", "stall") for scope in SCOPES},
    "quorum-slow-one": PoolStorageFault,
    "holder-kill": HolderKill,
    "holder-stop": HolderStop,
    "holder-fork": HolderFork,
    "waiter-stop": WaiterStop,
    "many-waiters": ManyWaiters,
    "daemon-crash": DaemonRestart,
    "daemon-restart": DaemonRestart,
    "daemon-freeze": DaemonFreeze,
    "daemon-shutdown": DaemonShutdown,
    "daemon-down-one": DaemonOutage,
    "daemon-down-all": DaemonOutage,
    "fencer-hang-one": ProcessHang,
    "fencer-hang-all": ProcessHang,
    "helper-hang-all": ProcessHang,
    "clock-step": ClockStep,
    "change": Change,
    "lun-add": LunAdd,
    "lun-remove": LunRemove,
    "maintenance": Maintenance,
    "fence": Fence,
    "retire": Retire,
    "join": Join,
}
