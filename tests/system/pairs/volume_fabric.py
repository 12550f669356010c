# SPDX-License-Identifier: GPL-2.0-or-later
"""Extends the array of a lab with thin LUNs, and with multipath devices that can lose their power."""
import errno
from collections.abc import Callable

from devices import Reply
from host import DiskPath
from lun import Command, Judge, Lun, Write
from multipath import Multipath


class ThinLun(Lun):
    """Rejects each write for which `needs_space` is true while the LUN is full."""

    def __init__(self, name: str, judge: Judge, note: Callable[[str], None]) -> None:
        super().__init__(name, judge, note)
        self.is_full = False
        self.needs_space: Callable[[Write], bool] = lambda write: True
        self.refusals = 0
        self.on_command: Callable[[], None] = lambda: None  # Runs after each command that can change a key.
        self.on_result: Callable[[Write, int], None] = lambda write, error: None  # Receives 0 or an errno value.

    def execute(self, nexus: int, command: Command, complete: Callable[[], None]) -> None:
        super().execute(nexus, command, complete)
        if "read" not in command.name:
            self.on_command()

    def write(self, nexus: int, write: Write, reply: Reply) -> None:
        def complete(error: int, data: bytes) -> None:
            self.on_result(write, error)
            reply(error, data)

        if self.is_full and self.needs_space(write):
            self.refusals += 1
            complete(errno.ENOSPC, b"")
        else:
            super().write(nexus, write, complete)


class PoweredMultipath(Multipath):
    """Fails all requests while its host is off, because the queue of a real host would vanish."""

    has_power = True

    def dispatch(self, send: Callable[[DiskPath, Reply], None], reply: Reply) -> None:
        if self.has_power:
            super().dispatch(send, reply)
        else:
            reply(errno.EIO, b"")
