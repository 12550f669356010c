# SPDX-License-Identifier: GPL-2.0-or-later
"""Records what the writers of a volume were told, and what has happened to each epoch. See writer.c."""
import asyncio
import os
import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from fabric import SCRATCH
from lun import Lun

LEDGER = SCRATCH / "ledger"
BLOCK_BYTES = 4096
RECORD = re.compile(rb"rf-pair (\d+) (\d+)\n")  # The groups are the block and the epoch.


@dataclass
class Epoch:
    number: int
    node: int
    log_offset: int  # The log of the host had this size when the epoch began.
    synced: set[int] = field(default_factory=set)  # These blocks were acknowledged.
    unsynced: set[int] = field(default_factory=set)
    synced_at: float = 0  # A writer other than a stray one has last synced a block at this time.
    stopping_at: float = 0
    excuse: str = ""  # Tells why the unsynced blocks may be lost.
    had_write_errors: bool = False  # The LUN was full.
    lost_guard: bool = False  # The process that observes the write errors has died or hung.

    def __str__(self) -> str:
        return f"epoch {self.number} of host{self.node}"


def list_records(data: bytes) -> list[tuple[int, int]]:
    """Returns the block and the epoch of each record."""
    matches = (RECORD.match(data, offset) for offset in range(0, len(data), BLOCK_BYTES))
    return [(int(match[1]), int(match[2])) for match in matches if match]


def make_filesystem(lun: Lun) -> None:
    image = SCRATCH / "image"
    image.write_bytes(lun.medium)
    subprocess.run(["mkfs.ext4", "-qb", str(BLOCK_BYTES), "-m0", "-E", "nodiscard,lazy_itable_init=0", image],
                   check=True)
    lun.medium[:] = image.read_bytes()
    image.unlink()


def read_filesystem(lun: Lun) -> tuple[bytes, str]:
    """Returns the contents of the writers' files after a replay of the journal, and the damage that fsck finds."""
    image = SCRATCH / "image"
    image.write_bytes(lun.medium)
    check = subprocess.run(["e2fsck", "-fp", image], capture_output=True, text=True)
    files = [subprocess.run(["debugfs", "-R", f"cat /{name}", image], capture_output=True).stdout
             for name in ("synced", "unsynced")]
    return b"".join(files), " ".join((check.stdout + check.stderr).split()) if check.returncode > 1 else ""


class Ledger:
    def __init__(self, note: Callable[[str], None]) -> None:
        self.note = note
        self.epochs: dict[int, Epoch] = {}
        LEDGER.mkdir()
        (LEDGER / "counter").write_bytes(bytes(4))
        os.mkfifo(LEDGER / "events")
        self.reader = os.open(LEDGER / "events", os.O_RDWR | os.O_NONBLOCK)
        asyncio.get_running_loop().add_reader(self.reader, self.read_events)

    @property
    def newest(self) -> Epoch:
        return self.epochs[max(self.epochs)]

    def has_synced(self, since: float) -> bool:
        """Returns True if the newest epoch has served its writer after that time."""
        return bool(self.epochs) and self.newest.synced_at > since

    def begin_epoch(self, epoch: Epoch) -> None:
        self.note(f"{epoch} has a key")
        self.epochs[epoch.number] = epoch
        (LEDGER / "draft").write_text(str(epoch.number))
        (LEDGER / "draft").replace(LEDGER / f"epoch{epoch.node}")

    def close(self) -> None:
        asyncio.get_running_loop().remove_reader(self.reader)

    def read_events(self) -> None:
        for line in os.read(self.reader, 1 << 16).decode().splitlines():
            node, kind, number, event, block = line.split()
            epoch = self.epochs[int(number)]
            if event == "unsynced" and epoch is not self.newest:
                # A writer that has hung through the end of its epoch. Point 1 forbids these writes to land.
                self.note(f"host{node}: the writer ({kind}) of epoch {number}: cached block {block} too late")
            elif event in ("synced", "unsynced"):
                (epoch.synced if event == "synced" else epoch.unsynced).add(int(block))
            elif event != "failed":
                self.note(f"host{node}: the writer ({kind}) of epoch {number}: {event}")
            if kind != "stray" and event == "synced":
                epoch.synced_at = time.monotonic()
            elif kind != "stray" and event == "stopping":
                epoch.stopping_at = time.monotonic()
