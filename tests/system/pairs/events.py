# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the faults and operations. Each event verifies that it has taken effect."""
import asyncio
import json
import random
import signal
import time
from collections.abc import Callable, Sequence

from cluster import LEASE, MEMBERS, PROGRESS_TIMEOUT, Failure, Host, read_process_state, wait_until
from fabric import LUNS, QUORUM, SPARE_LUN
from host import Link
from workload import Workload

SCOPES = {"one": 1, "two": 2, "all": MEMBERS + 1}
DISK_GROUPS = {"quorum": (QUORUM,), "lun": LUNS[:1], "luns": LUNS}
LONGER_LEASE = 2 * LEASE


class Event:
    """A pair calls prepare(), begin(), repair() and finish() of both of its events."""

    needs_client = False  # The event must begin while its client is still running.
    needs_daemon = False  # Two such events cannot have the same victim.
    is_brief = False  # The event begins second, because it would otherwise be over before the other begins.

    def __init__(self, name: str, workload: Workload, hosts: list[Host], rng: random.Random) -> None:
        self.name, self.workload, self.cluster, self.rng = name, workload, workload.cluster, rng
        self.victim, self.bystander = hosts[0], hosts[-1]
        self.victims = (hosts + self.cluster.hosts[MEMBERS:])[:SCOPES.get(name.rpartition("-")[2], 1)]

    async def prepare(self) -> None:
        """Starts the clients that the event needs."""

    async def begin(self) -> None:
        """Injects the fault or runs the operation. The other event can delay the return until its repair."""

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


# ---- operations ----

class Operation(Event):
    """May fail with a message while a fault lasts, but must succeed when it is repeated after the repair."""

    is_done = False
    error = ""

    async def attempt(self) -> bool:
        raise NotImplementedError

    async def administer(self, host: Host, *arguments: str) -> bool:
        if not host.is_member or host.is_dismissed:
            host = next(other for other in self.cluster.members if not other.is_dismissed)
        status, self.error = await host.administer(*arguments)
        if status and host.is_member and (status < 0 or not self.error):
            raise Failure("operation", f"{self.name} exited with {status} and no explanation")
        return not status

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


class LunAdd(Operation):
    """Adds a LUN on one host after another. The last host follows after the repair, as after an interruption."""

    async def add_on(self, hosts: list[Host]) -> bool:
        for host in hosts:
            if host.is_member:
                host.has_spare_lun = True
                status, self.error = await host.administer("change", "--local", "--device-add",
                                                           f"{self.cluster.directory}/{SPARE_LUN}")
                if status:
                    return False
        return True

    async def begin(self) -> None:
        await self.add_on([host for host in self.cluster.members if host is not self.bystander])

    async def attempt(self) -> bool:
        return await self.add_on(self.cluster.members)


class Fence(Operation):
    needs_daemon = True

    async def attempt(self) -> bool:
        self.victim.is_dismissed = True
        if not await self.administer(self.bystander, "fence", str(self.victim.node), "--wait"):
            return False
        if luns := self.victim.list_registered_luns():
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
        self.victim.is_member = False
        for client in self.workload.clients:
            if client.host is self.victim:
                client.state = "ended"
        self.victim.kill_processes()
        await super().begin()

    async def attempt(self) -> bool:
        node = str(self.victim.node)
        return (await self.administer(self.bystander, "fence", node, "--wait") and
                await self.administer(self.bystander, "retire", node, "--force", "--yes"))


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
    "daemon-crash": DaemonRestart,
    "daemon-restart": DaemonRestart,
    "daemon-freeze": DaemonFreeze,
    "daemon-shutdown": DaemonShutdown,
    "daemon-down-one": DaemonOutage,
    "daemon-down-all": DaemonOutage,
    "change": Change,
    "lun-add": LunAdd,
    "fence": Fence,
    "retire": Retire,
    "join": Join,
}
