# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes, waiting and device-mapper, for the lab."""
import ctypes
import errno
import os
import stat
import struct
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

WORK = Path("/run/lab")  # on a tmpfs that only this lab sees
LOGS = WORK / "logs"
# Limit of every wait. It is far above any timeout of the product, so that load cannot reach it.
WAIT_LIMIT_S = 180


class LabError(Exception):
    """The run cannot continue."""


def log(text: str) -> None:
    """Append to the timeline, with the clock of the history."""
    with (LOGS / "timeline.log").open("a") as file:
        file.write(f"{time.monotonic():.3f} {text}\n")


def run(*argv: object, stdin: str = "") -> str:
    """Run a command that must succeed, and return its output."""
    words = [str(word) for word in argv]
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=WAIT_LIMIT_S)
    if done.returncode:
        raise LabError(f"{' '.join(words)} exited with {done.returncode}: {done.stderr.strip()}")
    return done.stdout.strip()


def spawn(log_name: str, *argv: object) -> subprocess.Popen[bytes]:
    with (LOGS / f"{log_name}.log").open("ab", buffering=0) as file:
        words = [str(word) for word in argv]
        file.write(f"--- {time.monotonic():.3f} {' '.join(words)}\n".encode())
        return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def wait_for(what: str, condition: Callable[[], object], interval_s: float = 0.1) -> None:
    deadline = time.monotonic() + WAIT_LIMIT_S
    while not condition():
        if time.monotonic() > deadline:
            raise LabError(f"timed out after {WAIT_LIMIT_S} s waiting for {what}")
        time.sleep(interval_s)


def sysfs_of(device: Path) -> Path:
    number = device.stat().st_rdev
    return Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")


def sectors_of(device: Path) -> int:
    return int((sysfs_of(device) / "size").read_text())


class DmDevice:
    """A device-mapper device, driven by the ioctls of <linux/dm-ioctl.h>.

    Starting dmsetup in a busy emulated machine can take longer than a bounded stall may last.
    """
    CREATE, REMOVE, SUSPEND, LOAD, MESSAGE = 3, 4, 6, 9, 14
    SUSPEND_FLAG, SKIP_LOCKFS_FLAG, NOFLUSH_FLAG = 1 << 1, 1 << 10, 1 << 11
    HEADER = struct.Struct("=3I3IiIIIQ128s129s7x")

    def __init__(self, name: str) -> None:
        self.name = name
        self.path = Path("/dev/mapper") / name

    def ioctl(self, command: int, flags: int = 0, payload: bytes = b"", uuid: str = "") -> int:
        """Return the device number."""
        size = self.HEADER.size
        data = bytearray(self.HEADER.pack(4, 0, 0, size + 2048, size, command == self.LOAD, 0, flags, 0, 0, 0,
                                          self.name.encode(), uuid.encode()) + payload.ljust(2048, b"\0"))
        with open("/dev/mapper/control", "rb", buffering=0) as control:
            # Python keeps its global lock during an ioctl on a buffer of more than 1024 bytes.
            if LIBC.ioctl(control.fileno(), ctypes.c_ulong(0xC000FD00 | size << 16 | command),
                          (ctypes.c_char * len(data)).from_buffer(data)):
                error = ctypes.get_errno()
                raise OSError(error, f"device-mapper command {command}: {os.strerror(error)}", self.name)
        return int(self.HEADER.unpack_from(data)[10])

    def create(self, sectors: int, table: str, uuid: str = "") -> "DmDevice":
        number = self.ioctl(self.CREATE, uuid=uuid)
        self.load(sectors, table)
        self.resume()
        os.mknod(self.path, stat.S_IFBLK | 0o600, number)
        return self

    def load(self, sectors: int, table: str) -> None:
        target, _, parameters = table.partition(" ")
        self.ioctl(self.LOAD, payload=struct.pack("=QQiI16s", 0, sectors, 0, 0, target.encode()) + parameters.encode())

    def suspend(self) -> None:
        self.ioctl(self.SUSPEND, self.SUSPEND_FLAG | self.SKIP_LOCKFS_FLAG | self.NOFLUSH_FLAG)

    def resume(self) -> None:
        self.ioctl(self.SUSPEND, self.SKIP_LOCKFS_FLAG | self.NOFLUSH_FLAG)

    def message(self, text: str) -> None:
        self.ioctl(self.MESSAGE, payload=bytes(8) + text.encode())

    def try_remove(self) -> bool:
        """Remove the device and those stacked on it. Return False if one of them is still open."""
        if not self.path.exists():
            return True
        try:
            for holder in (sysfs_of(self.path) / "holders").iterdir():
                DmDevice((holder / "dm/name").read_text().strip()).try_remove()
            self.ioctl(self.REMOVE)
        except OSError as error:
            if error.errno == errno.EBUSY:
                return False
            raise
        self.path.unlink()
        return True


LIBC = ctypes.CDLL(None, use_errno=True)
