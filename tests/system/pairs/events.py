# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the faults and operations. Each event verifies that it has taken effect."""
import asyncio
import json
import random
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from cluster import (CLOCK_STEP, LEASE, MEMBERS, PROGRESS_TIMEOUT, Failure, Host, read_process_state, send_signal,
                     wait_for_exit, wait_until)
from fabric import ADDED_LUN, LUNS, QUORUM, REMOVED_LUN
from host import Link
from lun import LIBRARIES
from workload import Workload

SCOPES = {"one": 1, "two": 2, "all": MEMBERS + 1}
DISK_GROUPS = {"quorum": (QUORUM,), "lun": LUNS[:1], "luns": LUNS}
LONGER_LEASE = 2 * LEASE


class Event:
    """A lab calls prepare(), begin(), repair() and finish() of each of its events."""

    needs_client = False  # The event must begin while its client is still running.
    needs_daemon = False  # Two such events cannot have the same victim.
    is_brief = False  # The event begins last, because it would otherwise be over before another begins.
    extra_luns: tuple[str, ...] = ()

    def __init__(self, name: str, workload: Workload, hosts: list[Host], rng: random.Random) -> None:
        self.name, self.workload, self.cluster, self.rng = name, workload, workload.cluster, rng
        self.victim, self.bystander = hosts[0], hosts[-1]
        self.victims = (hosts + self.cluster.hosts[MEMBERS:])[:SCOPES.get(name.rpartition("-")[2], 1)]

    async def prepare(self) -> None:
        """Starts the clients that the event needs."""

    async def begin(self) -> None:
        """Injects the fault or runs the operation. Another event can delay the return until its repair."""

    async def repair(self) -> None:
        """Removes the fault."""

    async def finish(self) -> None:
        """Completes the operation after all faults have been repaired."""

    async def expect(self, description: str, condition: Callable[[], object]) -> None:
        if not await wait_until(condition, 3 * PROGRESS_TIMEOUT):
            raise Failure("no-effect", f"{self.name}: timed out waiting until {description}")


# ---- network and storage ----

class LinkFault(Event):
    links: Sequence[Link] = ()

    @property
    def kind(self) -> str:
        return self.name.split("-")[1]

    def inject(self, links: Sequence[Link]) -> None:
        if not self.links:
            self.links, self.counts = links, {link: link.count for link in links}
            self.cluster.note(f"{self.name} is in effect")
            for link in links:
                link.set_fault(self.kind, True)

    def was_hit(self, link: Link) -> bool:
        return link.count > self.counts[link]

    async def repair(self) -> None:
        if not self.links or not all(map(self.was_hit, self.links)):
            raise Failure("no-effect", f"{self.name}: a link had no traffic")
        for link in self.rng.sample(self.links, len(self.links)):  # Real paths do not return at the same instant.
            link.set_fault(self.kind, False)
            await asyncio.sleep(0.5 / len(self.links))


class NetworkFault(LinkFault):
    """Separates the victims from the other hosts. Two victims still hear each other, as in a rack without uplink."""

    async def begin(self) -> None:
        inside = {host.node for host in self.victims}
        links = {(a, b): link for (a, b), link in self.cluster.switch.links.items()
                 if self.name.endswith("all") or (a in inside) != (b in inside)}
        self.inject(list(links.values()))
        await asyncio.sleep(4)
        for (a, b), link in links.items():
            if not self.was_hit(link):
                self.cluster.hosts[a - 1].spawn("bash", "-c", f"echo >/dev/udp/10.99.0.{b}/9")


class StorageFault(LinkFault):
    async def begin(self) -> None:
        disks = DISK_GROUPS[self.name.split("-")[0]]
        paths = [host.paths[disk] for host in self.victims for disk in disks]
        writes_left = self.rng.randint(1, 3)

        def count_write(offset: int, is_write: bool) -> None:
            nonlocal writes_left
            writes_left -= is_write and offset >= self.cluster.lock_records_offset
            if not writes_left:
                self.inject(paths)

        if QUORUM in disks:  # The fault interrupts an update of the lock records, if one happens soon.
            paths[0].observers.append(count_write)
            await wait_until(lambda: self.links, 4)
        self.inject(paths)
        if QUORUM not in disks and self.kind == "stall" and self.rng.random() < 0.5:
            # An unrelated program has a dirty page on the hung LUN.
            self.victim.spawn(*f"dd if=/dev/zero of=/dev/{paths[0].name} bs=4k seek=999 count=1 status=none".split())
        await asyncio.sleep(4)
        for path in paths:
            if not self.was_hit(path):
                self.victim.spawn(*f"dd if=/dev/{path.name} of=/dev/null iflag=direct count=1 status=none".split())


# ---- holders and waiters ----

class HolderFault(Event):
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


class WaiterStop(Event):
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


class ManyWaiters(Event):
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


# ---- daemons ----

class DaemonRestart(Event):
    """Ends the daemon, which is restarted at once. During a change, this happens while the daemon switches areas."""

    needs_daemon = is_brief = True

    async def begin(self) -> None:
        stage, requests_left = self.rng.choice(((" restarting ", self.rng.randint(1, 100)), (" Switched to ", 1)))
        pid = 0

        def end_daemon() -> None:
            nonlocal pid
            pid = pid or self.victim.signal_daemon(signal.SIGKILL if self.name == "daemon-crash" else signal.SIGUSR2)

        def count_request(offset: int, is_write: bool) -> None:
            nonlocal requests_left
            requests_left -= not pid and stage in self.victim.log.read_text()
            if not requests_left:
                end_daemon()

        if len(self.cluster.leases) > 1:
            self.victim.paths[QUORUM].observers.append(count_request)
            await wait_until(lambda: pid, 10)
        end_daemon()
        await self.expect("the daemon exits", lambda: self.victim.daemon_pid != pid)


class DaemonOutage(Event):
    """Kills the daemon with its helper processes, and restarts it only at the repair."""

    needs_daemon = True

    async def begin(self) -> None:
        for host in self.victims:
            host.outages.add(self.name)
            host.kill_processes("ringfenced")
        pids = {host: host.daemon_pid for host in self.victims if host.daemon_pid}
        await self.expect("the daemons exit", lambda: pids and all(host.daemon_pid != pids[host] for host in pids))

    async def repair(self) -> None:
        for host in self.victims:
            host.outages.discard(self.name)


class DaemonFreeze(DaemonOutage):
    async def begin(self) -> None:
        self.victim.outages.add(self.name)
        pid = self.victim.signal_daemon(signal.SIGSTOP)
        await self.expect("the daemon stops", lambda: read_process_state(pid) == "T")

    async def repair(self) -> None:
        if self.victim.daemon_pid:
            self.victim.signal_daemon(signal.SIGCONT)
        await super().repair()


class DaemonShutdown(DaemonOutage):
    async def begin(self) -> None:
        self.victim.outages.add(self.name)
        self.victim.is_dismissed = True
        pid = self.victim.signal_daemon(signal.SIGTERM)
        await self.expect("the daemon exits", lambda: self.victim.daemon_pid != pid)
        await asyncio.sleep(1)  # The clients report the shutdown.
        self.victim.is_dismissed = False

    async def repair(self) -> None:
        if self.victim.daemon_pid:  # The stop timeout of the service manager expires.
            self.victim.kill_processes("ringfenced")
        await super().repair()


class ProcessHang(Event):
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


class ClockStep(Event):
    """Steps the wall clocks of all hosts back and forth, while a queue forms behind a holder on the victim."""

    def __init__(self, name: str, workload: Workload, hosts: list[Host], rng: random.Random) -> None:
        super().__init__(name, workload, hosts, rng)
        for host in self.cluster.hosts:
            host.environment["LD_PRELOAD"] += f" {LIBRARIES}/rf-clockshift.so"
            host.environment["RF_CLOCKSHIFT"] = str(host.storage.directory / "clock-is-ahead")
        self.set_clocks([self.bystander])

    def set_clocks(self, ahead: list[Host]) -> None:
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

class Operation(Event):
    """May fail with a message while a fault lasts, but must succeed when it is repeated after the repair."""

    is_done = False
    error = ""

    async def attempt(self) -> bool:
        raise NotImplementedError

    async def administer(self, host: Host, *arguments: str) -> bool:
        if not host.is_member or host.is_dismissed:
            host = min(self.cluster.members, key=lambda other: other.is_dismissed)
        status, self.error = await host.administer(*arguments)
        if status and host.is_member and (status < 0 or not self.error):
            raise Failure("operation", f"{self.name} exited with {status} and no explanation")
        return not status

    async def fence_victim(self) -> bool:
        async with self.cluster.mailbox_lock:
            return await self.administer(self.bystander, "fence", str(self.victim.node), "--wait")

    async def begin(self) -> None:
        self.is_done = await self.attempt()

    async def finish(self) -> None:
        deadline = time.monotonic() + PROGRESS_TIMEOUT
        while not self.is_done:
            if time.monotonic() > deadline:
                raise Failure("operation", f"{self.name} fails after the repair: {self.error}")
            await asyncio.sleep(3)
            self.is_done = await self.attempt()


class Change(Operation):
    async def attempt(self) -> bool:
        self.cluster.leases.add(LONGER_LEASE)
        if not await self.administer(self.bystander, "change", "--yes", "--lease", f"{LONGER_LEASE}s"):
            return False
        if all(host.reads_quorum for host in self.cluster.members):
            self.cluster.leases = {LONGER_LEASE}
        return True

    async def finish(self) -> None:
        await super().finish()
        for _ in range(PROGRESS_TIMEOUT):
            _, output = await self.cluster.members[0].run_tool("--json", "status")
            areas = json.loads(output).get("areas") if output.startswith("{") else None
            if areas and areas[0]["lease_ms"] == 1000 * LONGER_LEASE:
                return
            await asyncio.sleep(1)
        raise Failure("no-effect", "the daemon does not use the new lease time")


class LunOperation(Operation):
    async def change_list(self, host: Host, lun: str, adds: bool) -> bool:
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

    async def add_on(self, hosts: list[Host]) -> bool:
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


class Maintenance(Operation):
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


class Fence(Operation):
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


class Retire(Operation):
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


class Join(Event):
    """Starts the first daemon of a new host, which then competes for a lock."""

    async def begin(self) -> None:
        host = self.cluster.hosts[MEMBERS]
        self.cluster.start_task(host.supervise_daemon())
        self.workload.request(host, "turns", "exclusive", 0.5)


EVENTS: dict[str, type[Event]] = {
    **{f"{part}-{kind}-{scope}": NetworkFault if part == "net" else StorageFault
       for part in ("net", *DISK_GROUPS) for kind in ("loss", "stall") for scope in SCOPES},
    "quorum-slow-one": StorageFault,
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
