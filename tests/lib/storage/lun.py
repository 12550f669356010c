# SPDX-License-Identifier: GPL-2.0-or-later
"""Executes the commands and writes of a logical unit in the simulator's model, and judges each of them."""
import asyncio
import copy
import ctypes
import errno
import functools
import mmap
import os
import re
import time
from collections import Counter
from collections.abc import Callable
from ctypes import c_bool, c_char_p, c_int, c_uint, c_uint64, c_void_p
from dataclasses import dataclass
from pathlib import Path

from devices import DISK_BYTES, Reply

LIBRARIES = Path(os.environ.get("RF_BUILD") or Path(__file__).resolve().parents[3] / "build").resolve() / "lib"
STALL_US = 10 ** 12  # A write that stalls until the test resumes it is due after this time.
SAM_CONFLICT = 0x18
KEY_MAGIC, UNSETTLED = 0x52, 1 << 39  # See <ringfence/reservation.h>.


@functools.cache
def load_model() -> ctypes.CDLL:
    """Returns the library of model.c."""
    library = ctypes.CDLL(str(LIBRARIES / "rf-array-model.so"))
    for name, result, arguments in (
            ("create", c_void_p, [c_bool, c_bool]),
            ("copy", c_void_p, [c_void_p]),
            ("login", c_int, [c_void_p, c_uint, c_uint]),
            ("get_key", c_uint64, [c_void_p, c_uint]),
            ("name_command", c_char_p, [c_void_p]),
            ("execute", c_uint64, [c_void_p, c_uint64, c_uint, c_void_p]),
            ("fail_command", None, [c_void_p, c_bool]),
            ("has_failed", c_bool, [c_void_p]),
            ("get_misuse", c_char_p, [c_void_p]),
            ("clear_attentions", None, [c_void_p, c_uint]),
            ("set_key", None, [c_void_p, c_uint, c_uint64]),
            ("start_write", c_int, [c_void_p, c_uint, c_uint64, c_bool]),
            ("end_write", c_bool, [c_void_p, c_uint64, c_uint]),
            ("end_aborts", None, [c_void_p, c_uint64])):
        function = getattr(library, f"lun_{name}")
        function.restype, function.argtypes = result, arguments
    return library


def read_clock() -> int:
    """Returns the time in microseconds."""
    return time.monotonic_ns() // 1000


def get_epoch(key: int) -> int:
    """Returns 0 for a test key or a foreign key."""
    return key & (UNSETTLED - 1) if key >> 56 == KEY_MAGIC else 0


class Command:
    """Holds a struct scsi_request."""

    def __init__(self, request: bytes) -> None:
        self.buffer = ctypes.create_string_buffer(request, len(request))
        self.name: str = load_model().lun_name_command(self.buffer).decode()

    @property
    def has_failed(self) -> bool:
        return bool(load_model().lun_has_failed(self.buffer))

    def fail(self, is_disconnected: bool) -> None:
        load_model().lun_fail_command(self.buffer, is_disconnected)


@dataclass
class Write:
    node: int
    offset: int
    data: bytes
    sent_epoch: int  # The host had this epoch at the array when it issued the write, or 0.
    epoch: int = 0  # The key of this epoch has admitted the write, or 0.
    admitted_at: int = 0


class Judge:
    """Finds stale writes and wrongly rejected writes from the order of the events at the array."""

    def __init__(self, is_pool: bool, report: Callable[[str, str], None]) -> None:
        self.is_pool, self.report = is_pool, report
        self.fenced_at: dict[tuple[int, int], int] = {}  # Another host has preempted this node and epoch then.
        self.writers: dict[int, int] = {}  # Holds the epoch in which each node has written, until it loses that key.
        self.newest: dict[int, Write] = {}  # Holds the last write to each offset.
        self.newest_epoch = 0
        self.is_protected = False  # A reservation must exist.

    def check_admission(self, write: Write) -> None:
        who = f"a write of node {write.node}"
        if not write.epoch and self.is_protected:
            self.report("stale-write", f"{who} was admitted without a key")
        elif (write.node, write.epoch) in self.fenced_at:
            self.report("stale-write", f"{who} was admitted by the key of epoch {write.epoch}, which was preempted")
        elif write.sent_epoch not in (0, write.epoch):
            self.report("stale-write", f"{who} from epoch {write.sent_epoch} was admitted in epoch {write.epoch}")
        self.writers[write.node] = write.epoch

    def check_program(self, write: Write) -> None:
        """The array cannot see which program writes, so a test starts its data with "epoch N" to state that."""
        if (match := re.match(rb"epoch ?(\d+)", write.data)) and int(match[1]) < write.epoch:
            self.report("stale-write", f"a program of epoch {int(match[1])} has written in epoch {write.epoch}")

    def check_rejection(self, write: Write) -> None:
        if epoch := self.writers.get(write.node):
            self.report("rejected-write", f"a write of node {write.node} was rejected, but epoch {epoch} is not fenced")

    def check_landing(self, write: Write) -> None:
        fenced_at, newest = self.fenced_at.get((write.node, write.epoch)), self.newest.get(write.offset, write)
        if not self.is_pool and write.epoch < self.newest_epoch:
            self.report("stale-write", f"a write of epoch {write.epoch} landed after one of epoch {self.newest_epoch}")
        elif fenced_at and newest.node != write.node and newest.admitted_at > fenced_at:
            self.report("stale-write", f"a write of the evicted node {write.node} replaced one of node {newest.node}")
        self.newest[write.offset] = write
        self.newest_epoch = max(self.newest_epoch, write.epoch)


class Lun:
    def __init__(self, name: str, judge: Judge, note: Callable[[str], None], is_lio: bool = True,
                 has_aptpl: bool = True) -> None:
        self.name, self.judge, self.note, self.is_lio = name, judge, note, is_lio
        self.model = load_model()
        self.target = self.model.lun_create(is_lio, has_aptpl)
        self.medium = mmap.mmap(-1, DISK_BYTES, mmap.MAP_PRIVATE)
        self.nodes: list[int] = []  # Holds the node of each nexus.
        self.on_write: Callable[[bytes, bool], None] = lambda data, has_landed: None  # False means a conflict.
        self.rejected_writes: Counter[int] = Counter()  # Holds the number of reservation conflicts for each node.
        self.write_us = 0  # The back end needs this time for each write, and takes one at a time.
        self.busy_until = 0
        self.stalling_nodes: set[int] = set()  # The writes of these nodes stall in the back end.
        self.may_release = False  # The test removes this LUN from its volume.
        self.stalled: list[Callable[[], None]] = []  # These complete the stalled writes, and then their aborts.

    def replicate(self, node: int) -> "Lun":
        """Returns a LUN with the same medium and separate reservations, which has only the keys of this node."""
        replica = copy.copy(self)
        replica.target, replica.nodes = self.model.lun_copy(self.target), self.nodes.copy()
        replica.judge = Judge(self.judge.is_pool, self.judge.report)
        for nexus, owner in enumerate(self.nodes):
            if owner != node:
                replica.set_key(nexus, 0)
        return replica

    def login(self, node: int, group: int) -> int:
        self.nodes.append(node)
        return int(self.model.lun_login(self.target, node, group))

    def get_key(self, nexus: int) -> int:
        return int(self.model.lun_get_key(self.target, nexus))

    def has_late_key(self, nexus: int) -> bool:
        """A REGISTER that was on its way can restore a preempted key. The judge reports any write under it."""
        return (self.nodes[nexus], get_epoch(self.get_key(nexus))) in self.judge.fenced_at

    def list_keys(self, node: int) -> list[int]:
        return [key for nexus, owner in enumerate(self.nodes) if owner == node and (key := self.get_key(nexus))]

    def find_epoch(self, node: int) -> int:
        """Returns the newest epoch that the node has registered, or 0."""
        return max(map(get_epoch, self.list_keys(node)), default=0)

    def set_key(self, nexus: int, key: int) -> None:
        """Injects a fault, after which the judge no longer expects the lost key or a reservation."""
        self.model.lun_set_key(self.target, nexus, key)
        if not self.list_keys(self.nodes[nexus]):
            self.judge.writers.pop(self.nodes[nexus], None)
        self.judge.is_protected &= any(map(self.list_keys, self.nodes))

    def clear_attentions(self, nexus: int) -> None:
        self.model.lun_clear_attentions(self.target, nexus)

    def execute(self, nexus: int, command: Command, complete: Callable[[], None]) -> None:
        node, now = self.nodes[nexus], read_clock()
        before = [self.get_key(other) for other in range(len(self.nodes))] if "read" not in command.name else []
        delay_us = self.model.lun_execute(self.target, now, nexus, command.buffer)
        misuse = self.model.lun_get_misuse(self.target)
        if misuse and not (self.may_release and b"released the reservation" in misuse):
            self.judge.report("misuse", f"node {node}, {command.name}: {misuse.decode()}")
        changes = [(self.nodes[other], key, self.get_key(other)) for other, key in enumerate(before)
                   if key != self.get_key(other)]
        for owner, old, _ in changes:
            if owner != node and not self.list_keys(owner):
                self.judge.writers.pop(owner, None)
            if owner != node:
                self.judge.fenced_at.setdefault((owner, get_epoch(old)), now)
        self.judge.is_protected |= command.name == "reserve" and not command.has_failed
        if command.name not in ("read", "read-keys", "test-write", "other"):
            self.note(f"{self.name}: node {node} nexus {nexus}: {command.name}{' failed' * command.has_failed}" +
                      "".join(f", {old:x} -> {new:x}" for _, old, new in changes))
        if delay_us > STALL_US // 2:
            self.stalled.append(complete)
        else:
            complete()

    def write(self, nexus: int, write: Write, reply: Reply) -> None:
        if write.offset + len(write.data) > len(self.medium):  # The substitute of a map has been closed meanwhile.
            reply(errno.EINVAL, b"")
            return
        now, stalls = read_clock(), write.node in self.stalling_nodes
        lands_at = now + STALL_US if stalls else max(now, self.busy_until) + self.write_us
        index = self.model.lun_start_write(self.target, nexus, lands_at, stalls)

        def land() -> None:
            if not self.model.lun_end_write(self.target, read_clock(), index):
                self.write(nexus, write, reply)  # Linux repeats an aborted command.
                return
            self.judge.check_landing(write)
            self.medium[write.offset:write.offset + len(write.data)] = write.data
            self.on_write(write.data, True)
            reply(0, b"")

        if index == -SAM_CONFLICT:
            self.judge.check_rejection(write)
            self.rejected_writes[write.node] += 1
            self.on_write(write.data, False)
            reply(errno.EBADE, b"")
        elif index < 0:  # The task set is full.
            asyncio.get_running_loop().call_later(0.01, self.write, nexus, write, reply)
        else:
            write.epoch, write.admitted_at = get_epoch(self.get_key(nexus)) or self.find_epoch(write.node), now
            self.judge.check_admission(write)
            self.judge.check_program(write)
            if stalls:
                self.stalled.insert(0, land)
            elif self.write_us:
                self.busy_until = lands_at
                asyncio.get_running_loop().call_later((lands_at - now) / 1e6, land)
            else:
                land()

    def resume_writes(self) -> None:
        stalled, self.stalled = self.stalled, []
        self.stalling_nodes.clear()
        self.model.lun_end_aborts(self.target, read_clock())
        for complete in stalled:
            complete()
