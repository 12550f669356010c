# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the faults and operations that pools and volumes share. Each event verifies that it has taken effect."""
import asyncio
import json
import random
import signal
import time
from collections.abc import Callable, Sequence

from cluster import LEASE, PROGRESS_TIMEOUT, Cluster, Failure, Host, read_process_state, wait_until
from fabric import QUORUM
from host import DiskPath, Link

SCOPES = {"one": 1, "two": 2, "all": None}
LONGER_LEASE = 2 * LEASE


class Event:
    """A lab calls prepare(), begin(), repair() and finish() of each of its events."""

    needs_client = False  # The event must begin while its client is still running.
    needs_daemon = False  # Two such events cannot have the same victim.
    is_brief = False  # The event begins last, because it would otherwise be over before another begins.
    extra_luns: tuple[str, ...] = ()

    def __init__(self, name: str, cluster: Cluster, hosts: Sequence[Host], rng: random.Random) -> None:
        self.name, self.cluster, self.rng = name, cluster, rng
        self.victim, self.bystander = hosts[0], hosts[-1]
        self.victims: Sequence[Host] = [*hosts, *cluster.hosts[len(hosts):]][:SCOPES.get(name.rpartition("-")[2], 1)]

    async def prepare(self) -> None:
        """Starts the clients that the event needs."""

    async def begin(self) -> None:
        """Injects the fault or runs the operation. Another event can delay the return until its repair."""

    async def await_turn(self, following: "Event", task: asyncio.Task[None]) -> None:
        """Returns when the following event is to begin. `task` runs begin() of this event."""
        if self.needs_client or (self.needs_daemon and following.needs_daemon):
            await asyncio.wait([task], timeout=2)
        else:
            await asyncio.sleep(self.rng.uniform(0, 2))

    async def await_effect(self) -> None:
        """Delays the repair of all faults."""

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
                self.cluster.hosts[a - 1].probe("bash", "-c", f"echo >/dev/udp/10.99.0.{b}/9")


class StorageFault(LinkFault):
    async def break_paths(self, paths: list[DiskPath]) -> None:
        self.inject(paths)

    async def begin(self) -> None:
        disks = self.cluster.disk_groups[self.name.split("-")[0]]
        paths = [host.paths[disk] for host in self.victims for disk in disks]
        await self.break_paths(paths)
        await asyncio.sleep(4)
        for path in paths:
            if not self.was_hit(path):
                self.victim.probe(*f"dd if=/dev/{path.name} of=/dev/null iflag=direct count=1 status=none".split())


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
    status, error = 0, ""  # The last command had this exit status and this output.

    async def attempt(self) -> bool:
        raise NotImplementedError

    async def administer(self, host: Host, *arguments: str) -> bool:
        if not host.is_member or host.is_dismissed:
            host = min(self.cluster.members, key=lambda other: other.is_dismissed)
        self.status, self.error = await host.administer(*arguments)
        if self.status and host.is_member and (self.status < 0 or not self.error):
            raise Failure("operation", f"{self.name} exited with {self.status} and no explanation")
        return not self.status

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
    async def await_turn(self, following: Event, task: asyncio.Task[None]) -> None:
        if not isinstance(following, DaemonRestart):  # The event meets any stage of the change, or its result.
            await asyncio.wait([task], timeout=self.rng.uniform(0, self.rng.choice((5, 30))))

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
