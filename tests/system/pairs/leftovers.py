# SPDX-License-Identifier: GPL-2.0-or-later
"""Removes what the kernel does not release when a lab ends: control groups and frozen filesystems."""
import contextlib
import functools
import os
import subprocess
import time
from pathlib import Path

from devices import Keeper

# A frozen filesystem outlives its last mount. A new mount reaches it and ignores the options (get_tree_bdev_flags() in
# fs/super.c). If the filesystem is gone, the invalid position of the superblock makes that mount fail.
THAW_SCRIPT = 'mount -nt ext4 -o sb=99999999 "$0" /mnt && fsfreeze --unfreeze /mnt'


def thaw(device: str) -> None:
    """Thaws the ext4 filesystem of a device, if it is frozen. This function blocks."""
    if Path("/sys/fs/ext4", device).exists():
        subprocess.run(["unshare", "-m", "sh", "-c", THAW_SCRIPT, f"/dev/{device}"], stderr=subprocess.DEVNULL)


@functools.cache
def find_cgroup_root() -> Path:
    """Returns the control group of this process in the unified hierarchy."""
    mount = subprocess.check_output("findmnt -fnt cgroup2 -o TARGET".split(), text=True).strip()
    return Path(mount + Path("/proc/self/cgroup").read_text().partition("0::")[2].strip())


def remove_cgroup(group: Path) -> bool:
    """Returns False if a process is left in the group."""
    for directory, _, _ in os.walk(group, topdown=False):
        with contextlib.suppress(OSError):
            os.rmdir(directory)
    return not group.exists()


class LabKeeper(Keeper):
    """The process that creates this object must close its socket, and must exit only after the lab has ended."""

    def __init__(self) -> None:
        self.owner = os.getpid()
        self.cgroup = find_cgroup_root() / f"rf-pairs-{self.owner}"  # The lab creates this group if it needs one.
        super().__init__()

    def restore(self, loops: list[int]) -> None:
        for fd in loops:  # A process cannot exit while it waits for a frozen filesystem.
            thaw(os.path.basename(os.readlink(f"/proc/self/fd/{fd}")))
        deadline = time.monotonic() + 60
        while (not remove_cgroup(self.cgroup) or os.getppid() == self.owner) and time.monotonic() < deadline:
            time.sleep(0.2)
        super().restore(loops)
