# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides the storage array and the network switch of a lab, which can lose, stall and delay traffic.

The array is the model of tests/lib/storage, and each network port is a tap device. This process serves both, so the
test sees every write that lands and everything that a fault hits.
"""
import asyncio
import contextlib
import fcntl
import os
import struct
from collections.abc import Sequence
from pathlib import Path

from devices import DeviceServer, Keeper
from host import Link
from lun import Lun

QUORUM = "quorum"
LUNS = ("lun1", "lun2")
ADDED_LUN, REMOVED_LUN = "lun3", "lun4"
SCRATCH = Path("/dev/shm")  # Each lab has its own, which all of its hosts can see.

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000  # These values are from <linux/if_tun.h>.


class Array:
    def __init__(self, directory: Path, luns: Sequence[Lun], keeper: Keeper) -> None:
        self.server = DeviceServer(SCRATCH / "array", keeper)
        self.luns = {lun.name: lun for lun in luns}
        for disk in self.luns:
            (directory / disk).symlink_to(f"/run/{disk}")


class Switch:
    """Forwards each frame to all other hosts. The port of node N is the interface ethN."""

    def __init__(self, nodes: range) -> None:
        self.links = {(a, b): Link() for a in nodes for b in nodes if a != b}
        self.ports = {node: os.open("/dev/net/tun", os.O_RDWR) for node in nodes}
        for node, fd in self.ports.items():
            fcntl.ioctl(fd, TUNSETIFF, struct.pack("=16sH22x", f"eth{node}".encode(), IFF_TAP | IFF_NO_PI))
            asyncio.get_running_loop().add_reader(fd, self.receive, node)

    def receive(self, sender: int) -> None:
        frame = os.read(self.ports[sender], 2048)
        for receiver in self.ports.keys() - {sender}:
            self.forward(frame, sender, receiver)

    def forward(self, frame: bytes, sender: int, receiver: int) -> None:
        def deliver(is_up: bool) -> None:
            if is_up:
                with contextlib.suppress(OSError):  # The interface is down until its host has booted.
                    os.write(self.ports[receiver], frame)

        self.links[sender, receiver].carry(deliver)
