# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the programs that hold and request locks, and tracks their states."""
import asyncio
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from cluster import LEASE, TICK, Failure, read_process_state, send_signal, wait_for_exit, wait_until
from fabric import LUNS
from pool_cluster import PoolCluster, PoolHost

# The default of at least 30 s would outlast the faults.
ISOLATION_TIMEOUT = 3 * LEASE


@dataclass(eq=False)
class Client:
    """Represents a session of libringfence, or a job under `ringfence lock`."""

    number: int
    host: PoolHost
    lock: str
    kind: str  # Is "exclusive" or "shared" for a session, "guest" for a job that writes to a LUN, or "job".
    process: subprocess.Popen[bytes]
    turn_seconds: float  # The client holds the lock repeatedly for this time; 0 = it keeps the lock.
    state: str = "idle"  # Is "idle", "waiting", "held" or "ended".
    pids: set[int] = field(default_factory=set)  # These processes assume that they hold the lock.
    requested_at: float = 0
    granted_at: float = 0
    resumed_at: float = 0
    is_suspended: bool = False
    writes: int = 0  # Counts the writes that have landed.

    def __str__(self) -> str:
        return f"client {self.number} ({self.kind}, {self.lock}, {self.host})"

    @property
    def is_job(self) -> bool:
        return self.kind in ("guest", "job")

    @property
    def is_holding(self) -> bool:
        return self.state == "held" and any(read_process_state(pid) != "Z" for pid in self.pids)

    def has_sent_request(self) -> bool:
        """Returns True if the daemon lists the process as a waiter."""
        status = self.host.spawn("ringfence", "status", "--json", stdout=subprocess.PIPE).communicate()[0]
        return f'"pid": {self.process.pid},'.encode() in status

    def conflicts_with(self, other: "Client") -> bool:
        return other is not self and other.lock == self.lock and not self.kind == other.kind == "shared"

    def send(self, commands: bytes) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), commands)

    def kill(self) -> None:
        """Kills the holding processes. Under `ringfence lock` that is only the command."""
        self.host.cluster.note(f"{self} is killed")
        self.state = "ended"
        for pid in self.pids or {self.process.pid}:
            send_signal(pid, signal.SIGKILL)

    def release(self) -> None:
        """Unlocks the lock of a session, and closes the session."""
        assert self.process.stdin
        self.state = "ended"
        self.send(b"u")
        self.process.stdin.close()

    def set_suspended(self, is_suspended: bool) -> None:
        self.is_suspended, self.resumed_at = is_suspended, time.monotonic()
        send_signal(self.process.pid, signal.SIGSTOP if is_suspended else signal.SIGCONT)


class Workload:
    def __init__(self, cluster: PoolCluster) -> None:
        self.cluster = cluster
        self.clients: list[Client] = []
        self.is_draining = False  # Each client ends as soon as it has its lock.
        self.on_event: Callable[[Client, str, str], None] = lambda client, event, text: None
        self.reader, self.writer = os.pipe()
        os.set_blocking(self.reader, False)
        asyncio.get_running_loop().add_reader(self.reader, self.read_events)

    def select(self, *states: str) -> list[Client]:
        return [client for client in self.clients if client.state in states]

    def request(self, host: PoolHost, lock: str, kind: str, turn_seconds: float = 0) -> Client:
        """Starts a client that waits for the lock without a limit."""
        number = len(self.clients)
        command = ["rf-pair-client", str(number), kind, lock]
        if kind in ("guest", "job"):
            device = [f"{self.cluster.directory}/{LUNS[0]}"] if kind == "guest" else []
            command = ["ringfence", "lock", "pool0", lock, "--wait", "--isolation-timeout", f"{ISOLATION_TIMEOUT}s",
                       "--", *command[:3], *device]
        process = host.spawn(*command, stdin=subprocess.PIPE, stdout=self.writer)
        client = Client(number, host, lock, kind, process, turn_seconds)
        self.clients.append(client)
        self.cluster.start_task(self.supervise(client))
        if client.is_job:
            self.handle_event(client, 0, "waiting", "")
        else:
            client.send(b"l")
        return client

    async def hold(self, host: PoolHost, lock: str, kind: str) -> Client:
        client = self.request(host, lock, kind)
        if not await wait_until(lambda: client.state == "held"):
            raise Failure("setup", f"{client} did not get a free lock")
        return client

    async def supervise(self, client: Client) -> None:
        status = await wait_for_exit(client.process)
        self.read_events()
        if status and client.state != "ended":
            client.pids.clear()
            self.handle_event(client, 0, "lost" if status == 110 else "failed", f"exit status {status}")
        await asyncio.sleep(1)
        if client.turn_seconds and client.host.is_member and not self.is_draining:
            self.request(client.host, client.lock, client.kind, client.turn_seconds)

    def read_events(self) -> None:
        try:
            lines = os.read(self.reader, 1 << 16).decode().splitlines()
        except BlockingIOError:
            return
        for line in lines:
            number, pid, event, text = line.split(" ", 3)
            self.handle_event(self.clients[int(number)], int(pid), event, text)

    def handle_event(self, client: Client, pid: int, event: str, text: str) -> None:
        if client.state == "ended":
            return
        self.cluster.note(f"{client}: {event} {text}")
        if event == "waiting":
            client.state, client.requested_at = event, time.monotonic()
        elif event == "held":
            client.state, client.granted_at, client.pids = event, time.monotonic(), {pid}
        elif event == "forked":
            client.pids.add(pid)
        else:
            client.pids.discard(pid)
            if not client.pids:
                client.state = "ended"
        self.on_event(client, event, text)
        if event == "held" and client.kind == "job":
            client.state = "ended"
        elif event == "held" and self.is_draining:
            client.kill()
        elif event == "held" and client.turn_seconds:
            asyncio.get_running_loop().call_later(client.turn_seconds, self.end_turn, client)

    def end_turn(self, client: Client) -> None:
        if client.state == "held":
            client.state = "idle"
            client.send(b"u")
            asyncio.get_running_loop().call_later(TICK, client.send, b"l")

    async def start(self, hosts: list[PoolHost]) -> None:
        """Starts the locks that every pair has.

        Each host has a lock that no other host needs, and a guest for which both other hosts wait. Overlapping
        readers on the first host take turns with a writer on each other host.
        """
        await asyncio.gather(*(self.hold(host, f"private{host.node}", "exclusive") for host in hosts))
        guests = await asyncio.gather(*(self.hold(host, f"vm{host.node}", "guest") for host in hosts))
        waiters = [self.request(host, guest.lock, "guest")
                   for guest in guests for host in hosts if host is not guest.host]
        for seconds in (1.3, 2.1, 2.9):
            self.request(hosts[0], "turns", "shared", seconds)
        for host in hosts[1:]:
            self.request(host, "turns", "exclusive", 0.5)
        if not await wait_until(lambda: all(guest.writes > 1 for guest in guests)):
            raise Failure("setup", "a guest does not write")
        # A command that finds no daemon fails, so no fault may begin before the waiters have their sessions.
        if not all(await asyncio.gather(*(wait_until(waiter.has_sent_request) for waiter in waiters))):
            raise Failure("setup", "a waiter has not requested its lock")

    def drain(self) -> None:
        self.is_draining = True
        for client in self.select("held"):
            client.kill()
