# SPDX-License-Identifier: GPL-2.0-or-later
"""Defines the users of a volume that need no systemd."""
import asyncio
import os
import shlex
import shutil
from pathlib import Path

from cluster import wait_for_exit, wait_until
from fabric import SCRATCH
from volume_cluster import MOUNT_POINT, VOLUME, VolumeHost


class LibraryHost(VolumeHost):
    """Runs a program that uses libringfence, and starts it again whenever it exits."""

    def list_user_words(self) -> list[str]:
        return self.list_writer_words("library")

    async def start_user(self) -> None:
        async def supervise() -> None:
            while True:
                await wait_until(lambda: self.is_member and self.daemon_pid, float("inf"))
                await wait_for_exit(self.spawn(*self.list_user_words()))
                await asyncio.sleep(0.5)

        self.cluster.start_task(supervise())


class RunHost(LibraryHost):
    """Runs a script under `ringfence run`. The writer is a child of that script."""

    own_events: tuple[str, ...] = ("run", "fs")

    def list_user_words(self) -> list[str]:
        return ["ringfence", "run", VOLUME, "--", "sh", "-c", 'trap : TERM; "$@"; exit', "script",
                *self.list_writer_words("program")]


class HookHost(VolumeHost):
    has_filesystem = True
    own_events: tuple[str, ...] = ("fs",)
    starts_writer = True

    def install_user(self) -> None:
        shutil.copy(Path(__file__).with_name("mount-hook"), self.config.with_name("hooks.d"))
        writer = shlex.join(self.list_writer_words("program")) if self.starts_writer else ""
        variables = {"DATA": MOUNT_POINT, "WRITER": writer, "PATH": os.environ["PATH"], "RF_LAB_SHELLS": str(SCRATCH)}
        self.config.with_name("lab.sh").write_text(
            "".join(f"export {name}={shlex.quote(value)}\n" for name, value in variables.items()))


class MountedRunHost(RunHost, HookHost):
    """Replaces RunHost in a pair that needs a filesystem, which a hook then mounts."""

    starts_writer = False
