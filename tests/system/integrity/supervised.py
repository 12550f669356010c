# SPDX-License-Identifier: GPL-2.0-or-later
"""Hosts that are containers with systemd, on which the installed supervisor runs the application as two services."""
import signal
import subprocess
import uuid
from contextlib import suppress
from pathlib import Path

from cluster import HISTORY, VOLUME, Cluster, Host
from fences import TIMINGS_MS
from system import LOGS, WORK, run, wait_for

BOOT = Path(__file__).with_name("boot-container")
FUSE_CONNECTIONS = WORK / "fuse"
# The device, the mount options and the operands of rf-load for each service. The hosts share a kernel, and XFS
# refuses a UUID that it has seen on another device.
SERVICES = {"ext4": (2, "noatime", f"/dev/ringfence/{VOLUME}/1 /srv/ext4 -"), "xfs": (3, "nouuid", "- - /srv/xfs")}


class SupervisedHost(Host):
    def __init__(self, cluster: Cluster, number: int) -> None:
        super().__init__(cluster, number)
        self.root, self.config = self.home / "all", Path("/etc/ringfence/ringfence.conf")
        self.cgroup: Path | None = None
        run(BOOT, "create", number, self.home, cluster.installed)
        if not FUSE_CONNECTIONS.exists():
            run("mount", "-t", "fusectl", "-o", "X-mount.mkdir", "none", FUSE_CONNECTIONS)
        units = self.root / "etc/systemd/system"
        (units / "keep-journal.service").write_text(
            "[Service]\nExecStart=journalctl --follow --boot --no-tail --output short-monotonic\n"
            f"StandardOutput=append:{LOGS}/{self.name}-journal.log\n")
        (units / "multi-user.target.wants/keep-journal.service").symlink_to("../keep-journal.service")
        for name, (device, options, operands) in SERVICES.items():
            linger_ms = self.random.choice((0, self.random.randrange(3 * TIMINGS_MS["lease"])))
            (units / f"load-{name}.service").write_text(
                f"[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=bash -c 'exec rf-load {HISTORY} {self.name} "
                f"$$RANDOM {cluster.pause_ms} {linger_ms} 0 {operands}'\n")
            (self.root / f"etc/ringfence/services/{name}.conf").write_text(
                f"[service {name}]\nvolume = {VOLUME}\nmount = {device}:/srv/{name}\nmount-options = {options}\n"
                f"unit = load-{name}.service\nstop-timeout = 2 s\nrestarts = 10\n")

    def create_namespaces(self) -> subprocess.Popen[bytes]:
        hierarchy = run("findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET")
        self.cgroup = Path(hierarchy) / f"rf-integrity-{uuid.uuid4()}"
        self.cgroup.mkdir()
        return subprocess.Popen([BOOT, "boot", str(self.number), self.home, self.cgroup, WORK,
                                 *map(self.device, self.luns)], stdout=subprocess.PIPE)

    def find_systemd(self) -> int:
        return int(Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children").read_text())

    def enter(self) -> list[str]:
        return ["nsenter", "--target", str(self.find_systemd()), "--net", "--mount", "--pid", "--ipc", "--uts",
                "--cgroup"]

    def configure(self) -> None:
        (self.root / self.config.relative_to("/")).write_text(
            self.format_config() + "[health]\nhandovers-per-hour = 30\n")
        wait_for(f"the boot of {self.name}", lambda: subprocess.run(
            [*self.enter(), "systemctl", "--quiet", "is-active", "multi-user.target"],
            stderr=subprocess.DEVNULL).returncode == 0, 0.2)

    def kill_processes(self) -> None:
        """Abort the FUSE connections first, because a killed nbdfuse would wait for its own replies."""
        for fields in map(str.split, Path(f"/proc/{self.find_systemd()}/mountinfo").read_text().splitlines()):
            if fields[4].startswith("/run/ringfence-devices/"):
                with suppress(FileNotFoundError):
                    (FUSE_CONNECTIONS / fields[2].partition(":")[2] / "abort").write_text("1")
        super().kill_processes()
        wait_for(f"the cgroup of {self.name} to empty", lambda: subprocess.run(
            ["find", str(self.cgroup), "-depth", "-type", "d", "-delete"], stderr=subprocess.DEVNULL).returncode == 0)

    def tool(self, *argv: object) -> list[object]:
        return ["ringfence", *argv]

    def daemon_command(self) -> list[object]:
        """Return a command that lasts until systemd no longer restarts the daemon."""
        return ["systemctl", "start", "--wait", "ringfenced"]

    def signal_daemon(self, number: signal.Signals) -> None:
        verb = {signal.SIGUSR2: ["restart"], signal.SIGTERM: ["stop"]}.get(
            number, ["kill", "--kill-whom=main", f"--signal={number.name}"])
        self.start("commands", "systemctl", *verb, "ringfenced")

    def supervise_application(self) -> None:
        """Leave the application to ringfence-supervisor."""
