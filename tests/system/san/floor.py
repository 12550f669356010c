# SPDX-License-Identifier: GPL-2.0-or-later
"""Moves a copy of the demonstration's service with plain commands. No cluster software can be faster.

The copy has its own LUN, address and port on the same hosts, and runs only during a measurement.
"""
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from statistics import median

from arrays import ARRAY
from client import Client
from lab import HOSTS, Host, require

LUN = "floor"
ADDRESS = ("192.0.2.21", 7001)
UNIT = f"[Service]\nExecStart=/srv/rf-demo-service /srv/floor %H {ADDRESS[1]}\n"
START = (f"mount -t xfs {ARRAY.device(LUN)} /srv/floor && ip address add {ADDRESS[0]}/24 dev eth0 && "
         f"{{ arping -q -U -c 2 -I eth0 {ADDRESS[0]} & }} && systemctl start floor")
STOP = f"systemctl stop floor && ip address delete {ADDRESS[0]}/24 dev eth0 && umount /srv/floor"
# This reservation type is "write exclusive, registrants only".
PERSIST = "--out --no-inquiry --prout-type=5"
# The unit of a position in the log of XFS is 512 bytes.
AGED_LOG_BLOCKS = 2 * 1024 * 1024 // 512


def summarize(seconds: Sequence[float]) -> str:
    return f"{median(seconds):5.1f} s ({min(seconds):.1f} to {max(seconds):.1f})"


def empty_log(host: Host, directory: str) -> None:
    """Empty the log of XFS. The recovery time grows with the log, and every run must recover as much."""
    host.run(f"fsfreeze --freeze {directory} && fsfreeze --unfreeze {directory}")


def age_log(host: Host, directory: str) -> None:
    """Write more than 2 MiB of log. Until then, a mount can take seconds, as ringfence-performance(7) explains."""
    host.run(f"mkdir {directory}/aged && cd {directory}/aged && seq -f %0255g 6000 | xargs touch && sync -f .")
    # Documentation/ABI/testing/sysfs-fs-xfs: the format of log_head_lsn is "cycle:basic block".
    name = f"$(basename $(realpath /sys/dev/block/$(mountpoint -d {directory})))"
    cycle, block = map(int, host.run(f"cat /sys/fs/xfs/{name}/log/log_head_lsn").split(":"))
    require(cycle > 1 or block > AGED_LOG_BLOCKS, f"The log of {directory} has only reached block {block}.")


class Shell:
    """A shell that is already running, so that a measurement does not include the start of an ssh session."""

    def __init__(self, host: Host) -> None:
        self.name = host.name
        self.process = subprocess.Popen([*host.ssh("-T"), "sh"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, bufsize=1)
        self.run("true")

    def run(self, command: str) -> None:
        print(f"{{ {command}; }} </dev/null >&2; echo $?", file=self.process.stdin)
        status = self.process.stdout.readline() if self.process.stdout else ""
        require(status == "0\n", f"{self.name}: `{command}` failed.")


class Floor:
    def __init__(self) -> None:
        self.client = Client(ADDRESS, is_sending=False)

    @staticmethod
    def create() -> None:
        for host in HOSTS.values():
            host.write_file("/etc/systemd/system/floor.service", UNIT)
            host.run("mkdir -p /srv/floor && systemctl daemon-reload")
        host.run(f"mkfs.xfs -q {ARRAY.device(LUN)}")

    @staticmethod
    def age(host: Host) -> None:
        host.run(f"mount -t xfs {ARRAY.device(LUN)} /srv/floor")
        age_log(host, "/srv/floor")
        host.run("umount /srv/floor")

    @contextmanager
    def serve(self, old: Host, new: Host) -> Iterator[tuple[Shell, Shell]]:
        """Run the service on `old`, and yield a shell on each host. The caller moves the service to `new`."""
        shells = Shell(old), Shell(new)
        self.client.is_sending = True
        shells[0].run(START)
        self.client.wait_for_write(old)
        empty_log(old, "/srv/floor")
        self.client.wait_for_write(old)
        yield shells
        self.client.is_sending = False
        shells[1].run(STOP)
        for shell in shells:
            shell.process.communicate()

    def measure_move(self, old: Host, new: Host) -> float:
        """Return the outage of a stop and a writeback on one host, and a start on the other."""
        with self.serve(old, new) as (old_shell, new_shell):
            start = time.monotonic()
            old_shell.run(STOP)
            new_shell.run(START)
            self.client.wait_for_write(new)
            return self.client.find_longest_gap(start)

    def measure_takeover(self, old: Host, new: Host) -> float:
        """Return the time to evict a host at the array, and to start the service on its dirty filesystem."""
        paths = {host: ARRAY.list_path_devices(host, LUN) for host in (old, new)}
        for host, devices in paths.items():
            for device in devices:
                host.run_sg_persist(f"{PERSIST} --register-ignore --param-sark={host.number} {device}")
        old.run_sg_persist(f"{PERSIST} --reserve --param-rk={old.number} {paths[old][0]}")
        as_new = f"{PERSIST} --param-rk={new.number} {paths[new][0]}"
        # This command receives any pending unit attention, so that the measured command needs no repetition.
        new.run_sg_persist(f"-k {paths[new][0]}")
        with self.serve(old, new) as (old_shell, new_shell):
            old_shell.run(f"xfs_io -x -c shutdown /srv/floor && {STOP}")
            start = time.monotonic()
            new_shell.run(f"sg_persist {as_new} --preempt-abort --param-sark={old.number} && {START}")
            self.client.wait_for_write(new)
        new.run_sg_persist(f"{as_new} --clear")
        return self.client.find_first_write(new, start) - start
