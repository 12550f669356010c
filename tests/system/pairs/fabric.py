# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides the storage array and the network switch of a lab, which can lose, stall and delay traffic.

Each path from a host to a disk is a loop device on a file that this process serves with the protocol of fuse(4).
Each network port is a tap device. The test therefore sees every write that lands and everything that a fault hits.
"""
import asyncio
import contextlib
import errno
import fcntl
import mmap
import os
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path

QUORUM = "quorum"
LUNS = ("lun1", "lun2")
SPARE_LUN = "lun3"
DISKS = (QUORUM, *LUNS, SPARE_LUN)
DISK_BYTES = 16 << 20
SLOW_SECONDS = 0.4

# These values are from <linux/fuse.h>, <linux/loop.h> and <linux/if_tun.h>.
LOOKUP, FORGET, GETATTR, OPEN, READ, WRITE, INIT, INTERRUPT, BATCH_FORGET = 1, 2, 3, 14, 15, 16, 26, 36, 42
FUSE_BIG_WRITES, FUSE_ASYNC_DIO, FOPEN_DIRECT_IO, FUSE_ROOT_ID = 1 << 5, 1 << 15, 1, 1
LOOP_CTL_GET_FREE, LOOP_CONFIGURE, LO_FLAGS_AUTOCLEAR, LO_FLAGS_DIRECT_IO = 0x4C82, 0x4C0A, 4, 16
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000
REQUEST_HEADER = struct.Struct("=4xIQQ16x")
IO_HEADER = struct.Struct("=8xQI20x")
WRITE_BYTES_MAX = 64 << 10
CACHE_SECONDS = 3600


class Link:
    """Carries the requests of a storage path, or the frames from one host to another."""

    def __init__(self) -> None:
        self.faults: list[str] = []  # Each entry is "loss", "stall" or "slow".
        self.count = 0  # Counts the requests or frames so far.
        self.stalled: list[Callable[[bool], None]] = []

    @property
    def is_up(self) -> bool:
        return "loss" not in self.faults and "stall" not in self.faults

    def carry(self, deliver: Callable[[bool], None]) -> None:
        """Calls `deliver` now or after a stall. Its argument is False if the link is lost."""
        self.count += 1
        if "stall" in self.faults and "loss" not in self.faults:
            self.stalled.append(deliver)
        else:
            deliver(self.is_up)

    def set_fault(self, kind: str, is_on: bool) -> None:
        (self.faults.append if is_on else self.faults.remove)(kind)
        stalled, self.stalled = self.stalled, []
        for deliver in stalled:
            self.carry(deliver)


class DiskPath(Link):
    """Connects a host to a disk. A mock of sysfs gives the loop device the state and the WWID of a SCSI disk."""

    def __init__(self, node: int, disk: str) -> None:
        super().__init__()
        self.node, self.disk = node, disk
        self.device = ""
        self.state_file = Path()
        self.observers: list[Callable[[int, bool], None]] = []  # Each receives the offset, and True for a write.

    def set_fault(self, kind: str, is_on: bool) -> None:
        super().set_fault(kind, is_on)
        self.publish_state()

    def publish_state(self) -> None:
        draft = self.state_file.with_suffix(".new")
        draft.write_text("transport-offline\n" if "loss" in self.faults else "running\n")
        draft.replace(self.state_file)

    def attach(self, file: Path) -> int:
        """Returns a descriptor of a new loop device, which the kernel detaches after its last close."""
        with open("/dev/loop-control", "rb", 0) as control, open(file, "r+b", 0) as backing:
            config = struct.pack("=II52xI240x", backing.fileno(), 512, LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO)
            while True:
                self.device = f"/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
                try:
                    with open(self.device, "r+b", 0) as loop:
                        fcntl.ioctl(loop, LOOP_CONFIGURE, config)
                        return os.open(self.device, os.O_RDONLY)
                except OSError as error:  # Another lab may have taken the device.
                    if error.errno not in (errno.EBUSY, errno.ENXIO):
                        raise

    def mock_sysfs(self, run: Path) -> None:
        """Adds the device to the directory `run`, which becomes /run of the host."""
        real = Path("/sys/block", Path(self.device).name)
        mock = run / "sys" / real.name
        (mock / "device").mkdir(parents=True)
        for name in ("dev", "size", "ro", "queue", "holders", "slaves", "stat", "inflight", "uevent", "diskseq", "bdi"):
            os.symlink(f"{real}/{name}", f"{mock}/{name}")
        (mock / "device/wwid").write_text(f"naa.6{DISKS.index(self.disk) + 1:031x}\n")
        self.state_file = mock / "device/state"
        self.publish_state()
        (run / "block" / (real / "dev").read_text().strip()).symlink_to(f"/run/sys/{real.name}")
        (run / self.disk).symlink_to(self.device)


class Array:
    """Serves the disks. A LUN accepts a write only if the host has had the same key since it sent the write."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.media = {disk: mmap.mmap(-1, DISK_BYTES, mmap.MAP_PRIVATE) for disk in DISKS}
        self.paths: dict[int, DiskPath] = {}  # The keys are inode numbers.
        self.on_lun_write: Callable[[bytes], None] = lambda data: None
        self.fd = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
        os.mkdir("/run/array")
        subprocess.run(["mount", "-nict", "fuse", "-o", f"fd={self.fd},rootmode=40000,user_id=0,group_id=0",
                        "array", "/run/array"], pass_fds=[self.fd], check=True)
        asyncio.get_running_loop().add_reader(self.fd, self.serve_request)
        for disk in DISKS:
            (directory / disk).symlink_to(f"/run/{disk}")

    def export(self, path: DiskPath) -> Path:
        """Returns the file of a new path. The thread of the event loop must not access that file."""
        inode = FUSE_ROOT_ID + 1 + len(self.paths)
        self.paths[inode] = path
        return Path(f"/run/array/{inode}")

    def read_key(self, node: int, lun: str) -> bytes | None:
        """Returns the key that tests/lib/pool_fencer.c has registered, or None."""
        try:
            with open(f"{self.directory}/{lun}.key{node}", "rb", 0) as file:
                return file.read(32)
        except FileNotFoundError:
            return None

    def reply(self, unique: int, data: bytes = b"", error: int = 0) -> None:
        os.write(self.fd, struct.pack("=IiQ", 16 + len(data), -error, unique) + data)

    def serve_request(self) -> None:
        try:
            request = os.read(self.fd, WRITE_BYTES_MAX + 4096)
        except BlockingIOError:
            return
        opcode, unique, inode = REQUEST_HEADER.unpack_from(request)
        body = request[REQUEST_HEADER.size:]
        if opcode == READ:
            self.serve_read(unique, self.paths[inode], *IO_HEADER.unpack_from(body))
        elif opcode == WRITE:
            self.serve_write(unique, self.paths[inode], IO_HEADER.unpack_from(body)[0], body[IO_HEADER.size:])
        elif opcode == INIT:
            # The limits for background requests are high, so that a stalled path does not block the others.
            self.reply(unique, struct.pack("=4I2HI40x", 7, 31, 0, FUSE_BIG_WRITES | FUSE_ASYNC_DIO, 60000, 60000,
                                           WRITE_BYTES_MAX))
        elif opcode == LOOKUP:
            inode = int(body.rstrip(b"\0"))
            self.reply(unique, struct.pack("=4Q8x", inode, 0, CACHE_SECONDS, CACHE_SECONDS) + pack_attributes(inode))
        elif opcode == GETATTR:
            self.reply(unique, struct.pack("=Q8x", CACHE_SECONDS) + pack_attributes(inode))
        elif opcode == OPEN:
            self.reply(unique, struct.pack("=8xI4x", FOPEN_DIRECT_IO))
        elif opcode not in (FORGET, BATCH_FORGET, INTERRUPT):
            self.reply(unique, error=errno.ENOSYS)

    def serve_read(self, unique: int, path: DiskPath, offset: int, size: int) -> None:
        def complete(is_up: bool) -> None:
            if is_up:
                self.reply(unique, self.media[path.disk][offset:offset + size])
            else:
                self.reply(unique, error=errno.EIO)

        for observe in path.observers:
            observe(offset, False)
        if "slow" in path.faults:
            asyncio.get_running_loop().call_later(SLOW_SECONDS, path.carry, complete)
        else:
            path.carry(complete)

    def serve_write(self, unique: int, path: DiskPath, offset: int, data: bytes) -> None:
        is_lun = path.disk != QUORUM
        key = self.read_key(path.node, path.disk) if is_lun else None

        def complete(is_up: bool) -> None:
            if not is_up or (is_lun and (key is None or key != self.read_key(path.node, path.disk))):
                self.reply(unique, error=errno.EIO)
                return
            self.media[path.disk][offset:offset + len(data)] = data
            if is_lun:
                self.on_lun_write(data)
            self.reply(unique, struct.pack("=I4x", len(data)))

        for observe in path.observers:
            observe(offset, True)
        path.carry(complete)


def pack_attributes(inode: int) -> bytes:
    """Returns a struct fuse_attr."""
    return struct.pack("=2Q44x2I20x", inode, DISK_BYTES, 0o40700 if inode == FUSE_ROOT_ID else 0o100600, 1)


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
