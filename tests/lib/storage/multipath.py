# SPDX-License-Identifier: GPL-2.0-or-later
"""Models a device of dm-multipath (drivers/md/dm-mpath.c and dm-ioctl.c), which the kernel of a lab may lack.

Like a real table, the model opens its paths with O_EXCL. The real kernel therefore decides whether a hold works.
"""
import asyncio
import contextlib
import errno
import os
import re
import struct
from collections.abc import Callable
from pathlib import Path

from devices import DISK_BYTES, Device, Reply
from host import DiskPath, StorageHost, write_attributes
from lun import Write

# These values are from <linux/dm-ioctl.h>.
DEV_SUSPEND, DEV_STATUS, TABLE_LOAD, TABLE_STATUS, TARGET_MSG = 6, 7, 9, 12, 14
STATUS_TABLE_FLAG, ACTIVE_PRESENT_FLAG = 1 << 4, 1 << 5
HEADER = struct.Struct("=IIIiI")  # These members of struct dm_ioctl range from data_size to flags.
HEADER_OFFSET, HEADER_BYTES = 12, 312
TARGET = struct.Struct("=QQiI16s")
QUEUEING = "1 queue_if_no_path "
RETRY_SECONDS = 0.05


class Multipath(Device):
    def __init__(self, host: StorageHost, paths: list[DiskPath]) -> None:
        self.host, self.paths = host, paths
        self.sysfs = Path()
        self.table = self.inactive_table = ""
        self.claims: dict[DiskPath, int] = {}  # Holds a descriptor for each path of either table.
        self.failed: set[DiskPath] = set()
        self.requests = self.in_flight = 0
        self.is_suspended = False

    async def create(self) -> None:
        self.sysfs = await self.host.add_device(self, self.host.directory / "sys/devices/virtual")
        wwid = (self.paths[0].scsi_device / "wwid").read_text().strip().replace("naa.", "3")
        write_attributes(self.sysfs, {"dm/uuid": f"mpath-{wwid}", "dm/name": wwid, "dm/suspended": "0"})
        major = self.number.partition(":")[0]
        (self.host.directory / "has-multipath").write_text(f"Block devices:\n{major} device-mapper\n")
        self.add_all_paths()

    def list_paths(self, table: str) -> list[DiskPath]:
        return [path for path in self.paths if path.number in table.split()]

    # ---- tables ----

    def claim(self, path: DiskPath) -> None:
        if path not in self.claims:
            self.claims[path] = os.open(f"/dev/{path.name}", os.O_RDONLY | os.O_EXCL)
            (self.sysfs / "slaves" / path.name).symlink_to(path.sysfs)
            (path.sysfs / "holders" / self.name).symlink_to(self.sysfs)

    def release_unused_paths(self) -> None:
        for path in self.claims.keys() - self.list_paths(f"{self.table} {self.inactive_table}"):
            (self.sysfs / "slaves" / path.name).unlink()
            (path.sysfs / "holders" / self.name).unlink()
            os.close(self.claims.pop(path))

    def load_table(self, table: str) -> int:
        """Returns 0 or an errno value."""
        try:
            for path in self.list_paths(table):
                self.claim(path)
            self.inactive_table = table
            return 0
        except OSError as error:
            return error.errno or errno.EIO
        finally:
            self.release_unused_paths()

    def swap_table(self, on_done: Callable[[], None]) -> None:
        """Waits for the requests in flight. A new table starts with all paths active."""
        self.is_suspended = bool(self.in_flight)
        if self.is_suspended:
            asyncio.get_running_loop().call_later(RETRY_SECONDS, self.swap_table, on_done)
            return
        if self.inactive_table:
            self.table, self.inactive_table = self.inactive_table, ""
            self.failed.clear()
            self.release_unused_paths()
        on_done()

    def add_all_paths(self) -> None:
        """Loads a table with each path that can be claimed, as `multipathd reconfigure` does."""
        for path in self.paths:
            with contextlib.suppress(OSError):
                self.claim(path)
        self.use_paths(list(self.claims))

    def use_paths(self, paths: list[DiskPath]) -> None:
        members = "".join(f"{path.number} 1 " for path in paths)
        groups = f"1 1 round-robin 0 {len(paths)} 1 {members}" if members else "0 0 "
        self.load_table(f"{QUEUEING}0 {groups}")
        self.swap_table(lambda: None)

    # ---- ioctls ----

    def handle_message(self, words: list[str]) -> int:
        paths = self.list_paths(words[-1])
        if words[0] in ("queue_if_no_path", "fail_if_no_path"):
            self.table = re.sub(f"^({QUEUEING}|0 )", QUEUEING if words[0] == "queue_if_no_path" else "0 ", self.table)
        elif not paths or paths[0] not in self.list_paths(self.table):
            return errno.EINVAL
        else:
            {"fail_path": self.failed.add, "reinstate_path": self.failed.discard}[words[0]](paths[0])
        return 0

    def format_status(self) -> str:
        paths = self.list_paths(self.table)
        states = "".join(f"{path.number} {'A' if self.is_active(path) else 'F'} 0 " for path in paths)
        return f"2 0 0 0 1 1 A 0 {len(paths)} 0 {states}" if paths else "2 0 0 0 0 0 "

    def control(self, request: bytes, reply: Reply) -> None:
        command, buffer = int.from_bytes(request[:8], "little"), bytearray(request[8:])
        size, start, _, _, flags = HEADER.unpack_from(buffer, HEADER_OFFSET)

        def read_text(offset: int) -> str:
            return buffer[start + offset:].split(b"\0")[0].decode()

        def respond(error: int = 0, text: str = "") -> None:
            data = text.encode() + b"\0"
            TARGET.pack_into(buffer, HEADER_BYTES, 0, DISK_BYTES // 512, 0, TARGET.size + len(data), b"multipath")
            buffer[HEADER_BYTES + TARGET.size:HEADER_BYTES + TARGET.size + len(data)] = data
            HEADER.pack_into(buffer, HEADER_OFFSET, size, HEADER_BYTES, 1, 0, flags | ACTIVE_PRESENT_FLAG)
            reply(error, request[:8] + buffer)

        if command == TABLE_LOAD:
            respond(self.load_table(read_text(TARGET.size)))
        elif command == DEV_SUSPEND:
            self.swap_table(respond)
        elif command == TARGET_MSG:
            respond(self.handle_message(read_text(8).split()))
        elif command in (TABLE_STATUS, DEV_STATUS):
            respond(text=self.table if flags & STATUS_TABLE_FLAG else self.format_status())
        else:
            reply(errno.ENOTTY, b"")

    # ---- data ----

    def is_active(self, path: DiskPath) -> bool:
        return path not in self.failed and "loss" not in path.faults

    def dispatch(self, send: Callable[[DiskPath, Reply], None], reply: Reply) -> None:
        """Uses the paths in turn. Only a transport error moves a request to another path."""
        def complete(error: int, data: bytes) -> None:
            self.in_flight -= 1
            if error == errno.EIO:
                self.dispatch(send, reply)
            else:
                reply(error, data)

        paths = list(filter(self.is_active, self.list_paths(self.table)))
        if paths and not self.is_suspended:
            self.requests += 1
            self.in_flight += 1
            send(paths[self.requests % len(paths)], complete)
        elif self.is_suspended or self.table.startswith(QUEUEING):
            asyncio.get_running_loop().call_later(RETRY_SECONDS, self.dispatch, send, reply)
        else:
            reply(errno.EIO, b"")

    def read(self, offset: int, size: int, reply: Reply) -> None:
        self.dispatch(lambda path, complete: path.read(offset, size, complete), reply)

    def write(self, offset: int, data: bytes, reply: Reply) -> None:
        write = Write(self.host.node, offset, data, self.paths[0].lun.find_epoch(self.host.node))
        self.dispatch(lambda path, complete: path.send_write(write, complete), reply)
