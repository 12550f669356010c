# SPDX-License-Identifier: GPL-2.0-or-later
"""Connects a host to logical units with paths that can fail, and that sysfs shows as Fibre Channel disks.

The directory of a host contains a link for each LUN, and these subdirectories:

  sys     the parts of /sys that preload.c replaces
  files   the FUSE file of each device, by device number
  run     becomes /run
  lib     becomes /var/lib

The file has-multipath exists if the host has a multipath device, and then replaces /proc/devices.
"""
import asyncio
import collections
import errno
import zlib
from collections.abc import Callable
from pathlib import Path

from devices import Device, DeviceServer, Reply
from lun import Command, Lun, Write

SLOW_SECONDS = 0.4
REAL_ATTRIBUTES = ("dev", "size", "ro", "stat", "inflight", "uevent", "diskseq", "bdi", "mq", "queue/iostats",
                   "queue/logical_block_size", "queue/physical_block_size", "queue/scheduler", "queue/zoned")
# The fencer changes these, and a real loop device would keep its change for the next test.
QUEUE_ATTRIBUTES = {"discard_max_bytes": "0", "write_zeroes_max_bytes": "0", "max_sectors_kb": "64",
                    "write_cache": "write through"}


def write_attributes(directory: Path, attributes: dict[str, str]) -> None:
    for name, value in attributes.items():
        draft = directory / f"{name}.new"
        draft.parent.mkdir(parents=True, exist_ok=True)
        draft.write_text(f"{value}\n")
        draft.replace(directory / name)


class Link:
    """Carries the requests of a storage path, or the frames from one host to another."""

    def __init__(self) -> None:
        self.faults: list[str] = []  # Each entry is "loss", "stall" or "slow". A disk can also be "blocked".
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


class DiskPath(Link, Device):
    def __init__(self, host: "StorageHost", lun: Lun, port: int = 0) -> None:
        super().__init__()
        self.host, self.lun, self.port = host, lun, port
        self.nexus = lun.login(host.node, port)
        self.scsi_device = self.sysfs = Path()
        self.errors = 0
        self.observers: list[Callable[[int, bool], None]] = []  # Each receives the offset, and True for a write.

    def set_fault(self, kind: str, is_on: bool) -> None:
        super().set_fault(kind, is_on)
        self.publish_state()

    def publish_state(self) -> None:
        state = "transport-offline" if "loss" in self.faults else "blocked" if "blocked" in self.faults else "running"
        write_attributes(self.scsi_device, {"state": state, "ioerr_cnt": hex(self.errors)})

    def count_error(self) -> None:
        self.errors += 1
        self.publish_state()

    def carry_request(self, arrive: Callable[[bool], None], may_be_slow: bool = True) -> None:
        if may_be_slow and "slow" in self.faults:
            asyncio.get_running_loop().call_later(SLOW_SECONDS, self.carry, arrive)
        else:
            self.carry(arrive)

    def read(self, offset: int, size: int, reply: Reply) -> None:
        def arrive(is_up: bool) -> None:
            reply(0 if is_up else errno.EIO, self.lun.medium[offset:offset + size])

        for observe in self.observers:
            observe(offset, False)
        self.carry_request(arrive)

    def write(self, offset: int, data: bytes, reply: Reply) -> None:
        self.send_write(Write(self.host.node, offset, data, self.lun.find_epoch(self.host.node)), reply)

    def send_write(self, write: Write, reply: Reply) -> None:
        def complete(error: int, data: bytes) -> None:
            if error:
                self.count_error()
            reply(error, data)

        for observe in self.observers:
            observe(write.offset, True)
        self.carry(lambda is_up: self.lun.write(self.nexus, write, complete) if is_up else reply(errno.EIO, b""))

    def control(self, request: bytes, reply: Reply) -> None:
        command = Command(request)

        def respond() -> None:
            if command.has_failed:
                self.count_error()
            reply(errno.EIO if command.has_failed and command.name == "reset" else 0, command.buffer.raw)

        def arrive(is_up: bool) -> None:
            self.host.commands[command.name] += 1
            if not is_up or (self.lun.name, command.name) in self.host.refused:
                command.fail(not is_up)
                respond()
            else:
                self.lun.execute(self.nexus, command, lambda: self.host.pass_trap("after", command, respond))

        self.host.pass_trap("before", command, lambda: self.carry_request(arrive, "read" not in command.name))


class StorageHost:
    def __init__(self, server: DeviceServer, directory: Path, node: int) -> None:
        self.server, self.directory, self.node = server, directory, node
        self.commands: collections.Counter[str] = collections.Counter()  # Counts the commands by name.
        self.refused: set[tuple[str, str]] = set()  # These commands fail on these LUNs with a hardware error.
        self.trap = ("", "")  # Commands of this name stop "before" or "after" their execution.
        self.trapped: list[Callable[[], None]] = []
        for name in ("sys/dev/block", "sys/class/block", "sys/block", "sys/hidden", "files", "run/lock",
                     "lib/ringfence"):
            (directory / name).mkdir(parents=True)

    def pass_trap(self, moment: str, command: Command, proceed: Callable[[], None]) -> None:
        if self.trap == (moment, command.name) and not command.has_failed:
            self.trapped.append(proceed)
        else:
            proceed()

    def release_trap(self) -> None:
        trapped, self.trapped, self.trap = self.trapped, [], ("", "")
        for proceed in trapped:
            proceed()

    def record_array_test(self) -> None:
        """Stores the results that `ringfence doctor --test-array` has for the model."""
        results = "preempt=yes abort=yes write=rejected write-same=rejected unmap=rejected empty-write=rejected"
        (self.directory / "lib/ringfence/arrays").write_text("".join(
            f"use={use} {results}\t{name}\n" for use in ("volume", "pool")
            for name in ("LIO-ORG 4.0", "MODEL disk 4.0")))

    async def add_device(self, device: Device, parent: Path) -> Path:
        """Attaches a device, and returns its directory in the mock of sysfs."""
        await self.server.attach(device)
        sysfs = parent / "block" / device.name
        write_attributes(sysfs / "queue", QUEUE_ATTRIBUTES)
        for name in REAL_ATTRIBUTES:
            (sysfs / name).symlink_to(f"/sys/block/{device.name}/{name}")
        for name in ("holders", "slaves"):
            (sysfs / name).mkdir()
        for link in (f"dev/block/{device.number}", f"class/block/{device.name}", f"block/{device.name}"):
            (self.directory / "sys" / link).symlink_to(sysfs)
        (self.directory / "files" / device.number).symlink_to(device.file)
        return sysfs

    async def add_path(self, path: DiskPath) -> None:
        adapter, target = self.directory / "sys/devices/host0", f"target0:0:{path.port}"
        remote = adapter / f"rport-0:0-{path.port}" / target
        address = f"0:0:{path.port}:{zlib.crc32(path.lun.name.encode())}"
        path.scsi_device = remote / address
        write_attributes(adapter, {"fc_host/host0/port_name": hex(0x2100000000000000 + self.node)})
        for name in (f"fc_transport/{target}", f"../fc_remote_ports/{remote.parent.name}"):
            write_attributes(remote, {f"{name}/port_name": hex(0x2200000000000000 + path.port)})
        write_attributes(path.scsi_device, {
            "vendor": "LIO-ORG" if path.lun.is_lio else "MODEL", "model": "disk", "rev": "4.0",
            "wwid": f"naa.6{zlib.crc32(path.lun.name.encode()):031x}",
            f"scsi_disk/{address}/provisioning_mode": "full", f"scsi_disk/{address}/max_write_same_blocks": "0",
            f"scsi_disk/{address}/cache_type": "write through"})
        path.publish_state()
        path.sysfs = await self.add_device(path, path.scsi_device)
        (path.sysfs / "device").symlink_to(path.scsi_device)

    def name_device(self, name: str, device: Device) -> None:
        (self.directory / name).symlink_to(f"/dev/{device.name}")
