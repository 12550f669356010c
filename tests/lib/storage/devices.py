# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides block devices whose requests this process serves. Each is a loop device on a file of fuse(4)."""
import asyncio
import contextlib
import errno
import fcntl
import os
import signal
import socket
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path

DISK_BYTES = 16 << 20

# These values are from <linux/fuse.h>, <linux/loop.h> and <linux/fs.h>.
LOOKUP, FORGET, GETATTR, OPEN, READ, WRITE, INIT, INTERRUPT, IOCTL, BATCH_FORGET = 1, 2, 3, 14, 15, 16, 26, 36, 39, 42
FUSE_BIG_WRITES, FUSE_ASYNC_DIO, FOPEN_DIRECT_IO, FUSE_ROOT_ID = 1 << 5, 1 << 15, 1, 1
LOOP_CLR_FD, LOOP_CONFIGURE, LOOP_CTL_GET_FREE, LO_FLAGS_AUTOCLEAR, LO_FLAGS_DIRECT_IO = 0x4C01, 0x4C0A, 0x4C82, 4, 16
BLKROSET = 0x125D
REQUEST_HEADER = struct.Struct("=4xIQQ16x")
IO_HEADER = struct.Struct("=8xQI20x")
IOCTL_HEADER_BYTES = 32
WRITE_BYTES_MAX = 64 << 10
CACHE_SECONDS = 3600

Reply = Callable[[int, bytes], None]  # Receives 0 or an errno value, and the returned data.


class Device:
    """A subclass serves the requests, and may call `reply` later."""

    name = ""  # Is the name of the loop device, such as "loop7".
    number = ""  # Has the form "MAJOR:MINOR".
    file = Path()  # The thread of the event loop must not access this file.

    def read(self, offset: int, size: int, reply: Reply) -> None:
        raise NotImplementedError

    def write(self, offset: int, data: bytes, reply: Reply) -> None:
        raise NotImplementedError

    def control(self, request: bytes, reply: Reply) -> None:
        """Serves an ioctl of preload.c."""
        raise NotImplementedError


class Keeper:
    """Runs a process that keeps the loop devices attached until the lab has ended, however it ends.

    The read-only flag of a loop device and a hold on it outlast the lab, so that process also removes both.
    """

    def __init__(self) -> None:
        self.socket, receiver = socket.socketpair()
        if os.fork():
            receiver.close()
            return
        try:
            self.socket.close()
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                signal.signal(number, signal.SIG_IGN)
            loops: list[int] = []
            while fds := socket.recv_fds(receiver, 1, 1)[1]:
                loops += fds
            self.restore(loops)
        finally:
            os._exit(0)

    def keep(self, fd: int) -> None:
        socket.send_fds(self.socket, [b"."], [fd])

    def restore(self, loops: list[int]) -> None:
        names = {os.path.basename(os.readlink(f"/proc/self/fd/{fd}")) for fd in loops}
        for fd in loops:
            fcntl.ioctl(fd, BLKROSET, bytes(4))
        for file in Path("/sys/block").glob("loop*/loop/backing_file"):
            with contextlib.suppress(OSError):  # Other labs detach their devices meanwhile.
                if os.path.basename(file.read_text().strip()) in names:
                    with open(f"/dev/{file.parts[3]}", "rb", 0) as hold:
                        fcntl.ioctl(hold, LOOP_CLR_FD)


class DeviceServer:
    def __init__(self, mount_point: Path, keeper: Keeper) -> None:
        self.mount_point, self.keeper = mount_point, keeper
        self.devices: dict[int, Device] = {}  # The keys are inode numbers.
        self.fd = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
        mount_point.mkdir()
        subprocess.run(["mount", "-nict", "fuse", "-o", f"fd={self.fd},rootmode=40000,user_id=0,group_id=0",
                        "array", mount_point], pass_fds=[self.fd], check=True)
        asyncio.get_running_loop().add_reader(self.fd, self.serve_request)

    async def attach(self, device: Device) -> None:
        inode = FUSE_ROOT_ID + 1 + len(self.devices)
        self.devices[inode] = device
        device.file = self.mount_point / str(inode)
        device.name = await asyncio.to_thread(self.attach_loop, device.file)
        device.number = Path("/sys/block", device.name, "dev").read_text().strip()

    def attach_loop(self, file: Path) -> str:
        """Returns the name of a new loop device, which the kernel detaches after its last close."""
        with open("/dev/loop-control", "rb", 0) as control, open(file, "r+b", 0) as backing:
            config = struct.pack("=II52xI240x", backing.fileno(), 512, LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO)
            while True:
                name = f"loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
                try:
                    with open(f"/dev/{name}", "r+b", 0) as loop:
                        fcntl.ioctl(loop, LOOP_CONFIGURE, config)
                        with open(f"/dev/{name}", "rb", 0) as reader:
                            self.keeper.keep(reader.fileno())
                        return name
                except OSError as error:  # Another lab may have taken the device.
                    if error.errno not in (errno.EBUSY, errno.ENXIO):
                        raise

    def serve_request(self) -> None:
        try:
            request = os.read(self.fd, WRITE_BYTES_MAX + 4096)
        except BlockingIOError:
            return
        opcode, unique, inode = REQUEST_HEADER.unpack_from(request)
        body = request[REQUEST_HEADER.size:]

        def reply(error: int, data: bytes) -> None:
            data = b"" if error else data
            os.write(self.fd, struct.pack("=IiQ", 16 + len(data), -error, unique) + data)

        if opcode == READ:
            offset, size = IO_HEADER.unpack_from(body)
            self.devices[inode].read(offset, size, reply)
        elif opcode == WRITE:
            offset, size = IO_HEADER.unpack_from(body)
            self.devices[inode].write(offset, body[IO_HEADER.size:],
                                      lambda error, _: reply(error, struct.pack("=I4x", size)))
        elif opcode == IOCTL:
            self.devices[inode].control(body[IOCTL_HEADER_BYTES:], lambda error, data: reply(error, bytes(16) + data))
        elif opcode == INIT:
            # The limits for background requests are high, so that a stalled path does not block the others.
            reply(0, struct.pack("=4I2HI40x", 7, 31, 0, FUSE_BIG_WRITES | FUSE_ASYNC_DIO, 60000, 60000,
                                 WRITE_BYTES_MAX))
        elif opcode == LOOKUP:
            inode = int(body.rstrip(b"\0"))
            reply(0, struct.pack("=4Q8x", inode, 0, CACHE_SECONDS, CACHE_SECONDS) + pack_attributes(inode))
        elif opcode == GETATTR:
            reply(0, struct.pack("=Q8x", CACHE_SECONDS) + pack_attributes(inode))
        elif opcode == OPEN:
            reply(0, struct.pack("=8xI4x", FOPEN_DIRECT_IO))
        elif opcode not in (FORGET, BATCH_FORGET, INTERRUPT):
            reply(errno.ENOSYS, b"")


def pack_attributes(inode: int) -> bytes:
    """Returns a struct fuse_attr."""
    return struct.pack("=2Q44x2I20x", inode, DISK_BYTES, 0o40700 if inode == FUSE_ROOT_ID else 0o100600, 1)
