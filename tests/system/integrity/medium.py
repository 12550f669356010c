# SPDX-License-Identifier: GPL-2.0-or-later
"""Create the images of the LUNs before a run, and read and check them after it."""
import os
import struct
import subprocess
from pathlib import Path

from checker import MEDIUM, Event

# Sizes in MiB, all different. mkfs.xfs requires 300 MiB.
LUNS = {"raw": 32, "ext4": 16, "xfs": 304, "quorum": 24}
WORKLOADS = ("buffered", "direct", "ext4", "xfs")
# load.c has the same layout.
BLOCK_BYTES = 4096
BLOCKS = 8
RAW_OFFSETS = {"buffered": 0, "direct": 1 << 20}
FSCK = {"ext4": ["e2fsck", "-f", "-n"], "xfs": ["xfs_repair", "-n", "-f"]}


def create_images(directory: Path) -> None:
    for lun, mib in LUNS.items():
        with (directory / f"{lun}.img").open("wb") as file:
            file.truncate(mib << 20)
    subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0", directory / "ext4.img"], check=True)
    subprocess.run(["mkfs.xfs", "-q", directory / "xfs.img"], check=True)


def to_reads(workload: str, block: int, data: bytes, time: int) -> list[Event]:
    values = set(struct.unpack(f"={BLOCK_BYTES // 8}Q", data[:BLOCK_BYTES].ljust(BLOCK_BYTES, b"\0")))
    return [Event(time, MEDIUM, workload, "read", block, value) for value in values]


def read_raw(directory: Path, workload: str, data_offset: int, time: int) -> list[Event]:
    with (directory / "raw.img").open("rb") as file:
        file.seek(data_offset + RAW_OFFSETS[workload])
        return [read for block in range(BLOCKS) for read in to_reads(workload, block, file.read(BLOCK_BYTES), time)]


def read_filesystem(directory: Path, workload: str, time: int) -> tuple[list[Event], list[str]]:
    """Replay the journal in a copy of the image, read the files and run fsck. Return reads and errors."""
    image, files, mount_point = (directory / f"{workload}.{suffix}" for suffix in ("copy", "files", "mount"))
    mount_point.mkdir()
    subprocess.run(["cp", "--sparse=always", directory / f"{workload}.img", image], check=True)
    errors = []
    extract = ["unshare", "--mount", "sh", "-ec", 'mount -o loop "$1" "$2"; cp -r "$2" "$3"; umount "$2"', "sh",
               str(image), str(mount_point), str(files)]
    for what, argv in ("mounting and reading", extract), (FSCK[workload][0], [*FSCK[workload], str(image)]):
        done = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        if done.returncode:
            errors.append(f"{workload}: {what} failed with status {done.returncode}:\n{done.stdout[-1500:]}")
    reads = []
    for block in range(BLOCKS):
        file = files / str(block)
        reads += to_reads(workload, block, file.read_bytes() if file.is_file() else b"", time)
    os.unlink(image)
    return reads, errors


def read_medium(directory: Path, workload: str, data_offset: int, time: int) -> tuple[list[Event], list[str]]:
    if workload in RAW_OFFSETS:
        return read_raw(directory, workload, data_offset, time), []
    return read_filesystem(directory, workload, time)
