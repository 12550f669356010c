# SPDX-License-Identifier: GPL-2.0-or-later
"""Sends requests to the service address, and records which lines the service has acknowledged."""
import contextlib
import socket
import threading
import time
from typing import NamedTuple

from lab import HOSTS, Host, wait_until

ADDRESS = ("192.0.2.20", 7000)
INTERVAL_S = 0.25


class Ack(NamedTuple):
    line: str
    host: Host
    sent: float
    received: float


class Client:
    def __init__(self, address: tuple[str, int] = ADDRESS, is_sending: bool = True) -> None:
        self.address, self.is_sending = address, is_sending
        self.acks: list[Ack] = []
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("", 0))
        for job in (self.send_requests, self.receive_replies):
            threading.Thread(target=job, daemon=True).start()

    def send_requests(self) -> None:
        while True:
            with contextlib.suppress(OSError):
                if self.is_sending:
                    self.socket.sendto(f"{time.monotonic():.6f}".encode(), self.address)
            time.sleep(INTERVAL_S)

    def receive_replies(self) -> None:
        while True:
            line = self.socket.recv(128).decode().strip()
            sent, host = line.split()
            self.acks.append(Ack(line, HOSTS[host], float(sent), time.monotonic()))

    def wait_for_write(self, host: Host | None = None, timeout: float = 400) -> Host:
        """Wait until `host`, or any host, acknowledges a request that is sent from now on. Return that host."""
        now = time.monotonic()
        wait_until(f"{host.name if host else 'a host'} acknowledges a write",
                   lambda: self.acks and self.acks[-1].sent > now and host in (None, self.acks[-1].host),
                   timeout, 0.1)
        return self.acks[-1].host

    def find_first_write(self, host: Host, since: float) -> float:
        return next(ack.received for ack in self.acks if ack.host is host and ack.received > since)

    def find_longest_gap(self, since: float) -> float:
        times = [since] + [ack.received for ack in self.acks if ack.received > since]
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def count_lost(self, host: Host) -> int:
        """Count the acknowledged lines that are missing from the file, bypassing the host's page cache."""
        acknowledged = {ack.line for ack in self.acks}
        return len(acknowledged - set(host.run("dd if=/srv/data/lines bs=1M iflag=direct status=none").splitlines()))
