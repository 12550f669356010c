# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides three hosts with Incus from Debian's backports, and a container that reports each of its writes."""
import json
import re
import shlex
import shutil
import socket
import subprocess
import tarfile
import threading
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import lab
from arrays import ARRAY
from lab import BUILD, NETWORKS, PATH1, WORK, Host, find_package, require, wait_until

HOSTS = (lab.A, lab.B, lab.HOSTS.setdefault("c", Host("c", 3)))
for member in HOSTS:
    member.network = PATH1  # The cluster network can be cut without cutting off the commands.
# For the same reason, the container reports its writes on a storage network.
RECEIVER = f"{NETWORKS[PATH1]}.254"
INITTAB = f"""
::sysinit:/bin/busybox ip address add {NETWORKS[PATH1]}.100/24 dev eth0
::sysinit:/bin/busybox ip link set eth0 up
::once:/bin/rf-demo-pool records /records {RECEIVER}
"""
INSTALL = ("sed 's/ {0} / {0}-backports /' /etc/apt/sources.list >/etc/apt/sources.list.d/backports.list; "
           "apt-get update; apt-get install -y --no-install-recommends incus-base/{0}-backports iputils-ping jq "
           "lvm2-lockd ./*.deb; rm /etc/apt/sources.list.d/backports.list; "
           "apt-get install -y --no-install-recommends --download-only -o Dir::Cache::archives=/srv/packages sanlock")


def build_container_image() -> Path:
    program = BUILD / "bin/rf-demo-pool"
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", program], text=True))
    files = {"bin/busybox": str(shutil.which("busybox")), "bin/rf-demo-pool": str(program)}
    with TemporaryDirectory() as directory, tarfile.open(WORK / "writer.tar", "w") as image:
        root = Path(directory, "rootfs")
        for name in ("dev", "etc", "proc", "sbin", "sys"):
            (root / name).mkdir(parents=True)
        for name, source in (files | {library[1:]: library for library in libraries}).items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, root / name)
        (root / "sbin/init").symlink_to("/bin/busybox")
        (root / "etc/inittab").write_text(INITTAB)
        (root / "records").touch()
        Path(directory, "metadata.yaml").write_text("architecture: x86_64\ncreation_date: 1\n")
        for name in ("metadata.yaml", "rootfs"):
            image.add(Path(directory, name), name)
    return WORK / "writer.tar"


def build_images() -> None:
    lab.build_image(INSTALL.format(lab.RELEASE), find_package("ringfence"), find_package("ringfence-lvm"),
                    build_container_image())
    ARRAY.prepare()


def query(host: Host, path: str) -> Any:
    return json.loads(host.run(f"incus query {path}"))


def form_cluster() -> None:
    """Join the hosts to one Incus cluster without a storage pool."""
    first = HOSTS[0]
    first.run("incus config set core.https_address 192.0.2.1:8443 && incus cluster enable a")
    for host in HOSTS[1:]:
        token = first.run(f"incus cluster add --quiet {host.name}").split()[-1]
        preseed = {"cluster": {"enabled": True, "server_address": f"192.0.2.{host.number}:8443",
                               "cluster_token": token}}
        host.run(f"echo {shlex.quote(json.dumps(preseed))} | incus admin init --preseed")


class Report(NamedTuple):
    time: float
    copy: str
    record: str
    is_stored: bool


class Records:
    """Receives the reports of all copies of the container."""

    def __init__(self) -> None:
        self.reports: list[Report] = []
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((RECEIVER, 7001))
        threading.Thread(target=self.receive, daemon=True).start()

    def receive(self) -> None:
        while True:
            record, result = self.socket.recv(64).decode().split()
            self.reports.append(Report(time.monotonic(), record.partition("-")[0], record, result == "stored"))

    def wait_for_write(self, unlike: str = "") -> Report:
        """Return the next stored record of any copy other than `unlike`."""
        start = len(self.reports)

        def find() -> list[Report]:
            return [report for report in self.reports[start:] if report.is_stored and report.copy != unlike]

        wait_until("the container has stored a record", find, timeout=600, interval=0.2)
        return find()[0]

    def wait_for_failure(self, copy: str) -> None:
        wait_until("a write of the old copy has failed",
                   lambda: any(report.copy == copy and not report.is_stored for report in self.reports))

    def count_late_writes(self, old: Report, new: Report) -> int:
        """Count the records that the copy `old` has stored after the copy `new`.

        A frozen host can deliver one late report of a write that completed before it froze, so that one is omitted.
        """
        late = [r for r in self.reports if r.copy == old.copy and r.is_stored and r.time > new.time]
        return max(len(late) - 1, 0)

    def verify(self, host: Host, path: str = "writer/records") -> None:
        """Check that the file contains each acknowledged record, and that the copies did not alternate."""
        stored = {report.record for report in self.reports if report.is_stored}
        lines = re.findall(r"^[0-9a-f]{8}-\d+$", host.run(f"incus file pull {path} -"), re.M)
        lost = stored - set(lines)
        require(stored and not lost, f"{len(lost)} of {len(stored)} acknowledged records are lost.")
        copies = [line[:8] for line in lines]
        changes = sum(before != after for before, after in zip(copies, copies[1:]))
        require(changes == len(set(copies)) - 1, "Two copies of the container have written alternately.")
        print(f"All {len(stored)} acknowledged records exist, and the {changes + 1} copies wrote one after another.")
