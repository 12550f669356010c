# SPDX-License-Identifier: GPL-2.0-or-later
"""The shared LUNs, and each host's own block device for them.

A host's block device has its own page cache. Its path to the LUN can be cut, so that requests
fail, or can queue requests until it is restored.
"""
import signal
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

from medium import LUNS
from system import WORK, DmDevice, run, sectors_of, spawn, wait_for

IQN = "iqn.2026-01.test.ringfence"
PORTALS = (1, 2)  # integrity-guest.sh starts the target with these portal groups.
ARRAY = Path(__file__).resolve().parents[2] / "lib/vm/array"


class Attachment(ABC):
    """One host's block device for one LUN, from boot to power-off."""
    device: Path

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.faults: Counter[str] = Counter()
        self.state = "up"

    @abstractmethod
    def enter_state(self, state: str) -> None:
        """Switch to "up", "queue" or "cut"."""

    @abstractmethod
    def remove(self) -> None:
        """Remove the block device after power_off(), and with it the page cache."""

    def count_fault(self, state: str, change: int) -> None:
        with self.lock:
            self.faults[state] += change
            wanted = "cut" if self.faults["cut"] else "queue" if self.faults["queue"] else "up"
            if wanted != self.state:
                self.enter_state(wanted)
                self.state = wanted

    def power_off(self) -> None:
        """Fail all queued and future requests."""
        self.count_fault("cut", 1)


@contextmanager
def path_fault(attachments: list[Attachment], state: str) -> Iterator[None]:
    for attachment in attachments:
        attachment.count_fault(state, 1)
    yield
    for attachment in attachments:
        attachment.count_fault(state, -1)


class LoopAttachment(Attachment):
    """A loop device over nbdfuse and a private nbdkit, for kernels without device-mapper."""
    serial = count()

    def __init__(self, image: Path) -> None:
        super().__init__()
        directory = WORK / f"path{next(self.serial)}"
        directory.mkdir()
        self.file, self.cut_marker = directory / "disk", directory / "cut"
        self.file.touch()
        self.is_removed = False
        # The image is the medium, so flushing it to the disk of this machine would only cost time.
        self.client = spawn("paths", "nbdfuse", "-C", 1, "-P", directory / "ready", self.file, "--command",
                            "nbdkit", "-s", "--exit-with-parent", "--log=null", "--filter=error", "--filter=fua",
                            "file", image, "fuamode=discard", "error=EIO", "error-rate=100%",
                            f"error-file={self.cut_marker}")
        wait_for(f"nbdfuse on {image}", (directory / "ready").exists, 0.02)
        self.device = Path(run("losetup", "--find", "--show", "--direct-io=on", self.file))

    def enter_state(self, state: str) -> None:
        if state == "cut":
            self.cut_marker.touch()
        else:
            self.cut_marker.unlink(missing_ok=True)
        self.client.send_signal(signal.SIGSTOP if state == "queue" else signal.SIGCONT)

    def remove(self) -> None:
        with self.lock:
            if self.is_removed:
                return
            self.is_removed = True
        self.client.kill()
        self.client.wait()
        run("losetup", "--detach", self.device)


class LinearAttachment(Attachment):
    """A dm-linear device."""

    def __init__(self, name: str, lun: Path) -> None:
        super().__init__()
        self.sectors, self.table = sectors_of(lun), f"linear {lun} 0"
        self.map = DmDevice(name).create(self.sectors, self.table)
        self.device = self.map.path

    def enter_state(self, state: str) -> None:
        if "cut" in (state, self.state):
            self.map.load(self.sectors, "error" if state == "cut" else self.table)
            self.map.resume()
        if state == "queue":
            self.map.suspend()
        else:
            self.map.resume()

    def remove(self) -> None:
        wait_for(f"the last close of {self.device}", self.map.try_remove)


class MultipathAttachment(Attachment):
    """A dm-multipath device over SCSI disks. The lab does the work of multipathd."""

    def __init__(self, name: str, disks: list[Path]) -> None:
        super().__init__()
        self.disks, self.cut_disks = disks, set[Path]()
        for disk in disks:
            self.set_disk_state(disk, "running")
        table = f"multipath 1 queue_if_no_path 0 1 1 round-robin 0 {len(disks)} 1 " + " ".join(f"{d} 1" for d in disks)
        self.map = DmDevice(name).create(sectors_of(disks[0]), table, uuid=f"mpath-{name}")
        self.device = self.map.path

    @staticmethod
    def set_disk_state(disk: Path, state: str) -> None:
        attribute = Path(f"/sys/block/{disk.name}/device/state")
        if attribute.read_text() != f"{state}\n":  # writing "running" also rescans the disk
            attribute.write_text(f"{state}\n")

    def update_paths(self, state: str) -> None:
        failed = [disk for disk in self.disks if state != "up" or disk in self.cut_disks]
        self.map.message("fail_if_no_path" if state == "cut" else "queue_if_no_path")
        for disk in failed:
            self.map.message(f"fail_path {disk}")
            self.set_disk_state(disk, "offline")
        for disk in self.disks:
            if disk not in failed:
                self.set_disk_state(disk, "running")
                self.map.message(f"reinstate_path {disk}")

    def enter_state(self, state: str) -> None:
        self.update_paths(state)

    def cut_one_path(self, index: int | None) -> None:
        """Cut the path with this index, or restore it if the index is None."""
        with self.lock:
            self.cut_disks = set() if index is None else {self.disks[index]}
            if self.state == "up":
                self.update_paths("up")

    def remove(self) -> None:
        wait_for(f"the last close of {self.device}", self.map.try_remove)


class Storage(ABC):
    @abstractmethod
    def attach(self, host: int, lun: str) -> Attachment:
        """Create a block device for a host that boots. Host 0 is the storage host."""

    @abstractmethod
    def stall(self, seconds: float) -> None:
        """Hold requests in the back end, behind any fence."""


class ImageStorage(Storage):
    """Image files, for the labs that run on this machine's kernel."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.attachments: dict[tuple[int, str], Attachment] = {}

    def attach(self, host: int, lun: str) -> Attachment:
        self.attachments[host, lun] = LoopAttachment(self.directory / f"{lun}.img")
        return self.attachments[host, lun]

    def detach_all(self) -> None:
        """Remove the loop devices, which are the only things that would outlast the namespaces."""
        for attachment in list(self.attachments.values()):
            attachment.remove()

    def stall(self, seconds: float) -> None:
        """Stall the disks of the storage host if there is one, and else those of all hosts."""
        served = [attachment for (host, _), attachment in self.attachments.items() if host == 0]
        with path_fault(served or list(self.attachments.values()), "queue"):
            time.sleep(seconds)


class BackEnd:
    """A virtio disk behind dm-switch, which can hold some requests while later ones pass."""

    def __init__(self, lun: str) -> None:
        disk = Path("/dev") / next(path.parent.name for path in Path("/sys/block").glob("vd*/serial")
                                   if path.read_text().strip() == lun)
        sectors = sectors_of(disk)
        self.slow = DmDevice(f"{lun}-slow").create(sectors, f"linear {disk} 0")
        self.switch = DmDevice(f"{lun}-back").create(sectors, f"switch 2 {sectors} 0 {disk} 0 {self.slow.path} 0")

    def select(self, index: int) -> None:
        self.switch.message(f"set_region_mappings 0:{index}")


class DiskStorage(Storage):
    """The disks of the virtual machine, attached through dm-linear."""
    CAPTURE_S = 0.5

    def __init__(self) -> None:
        self.back_ends = {lun: BackEnd(lun) for lun in LUNS}

    def attach(self, host: int, lun: str) -> Attachment:
        return LinearAttachment(f"host{host}-{lun}", self.back_ends[lun].switch.path)

    def stall(self, seconds: float) -> None:
        """Hold the requests that arrive in the first CAPTURE_S. Later requests overtake them."""
        deadline = time.monotonic() + seconds
        back_ends = [back_end for lun, back_end in self.back_ends.items() if lun != "quorum"]
        for back_end in back_ends:
            back_end.slow.suspend()
            back_end.select(1)
        time.sleep(min(seconds, self.CAPTURE_S))
        for back_end in back_ends:
            back_end.select(0)
        time.sleep(max(0, deadline - time.monotonic()))
        for back_end in back_ends:
            back_end.slow.resume()


class IscsiStorage(DiskStorage):
    """The data LUNs behind the kernel's iSCSI target. Each host has an initiator name and two sessions."""
    DATA_LUNS = [lun for lun in LUNS if lun != "quorum"]

    def __init__(self, hosts: range, iscsistart: Path) -> None:
        super().__init__()
        self.export_luns(hosts)
        self.disks: dict[tuple[int, str], list[Path]] = {(host, lun): [] for host in hosts for lun in self.DATA_LUNS}
        for host in hosts:
            for portal in PORTALS:
                self.log_in(iscsistart, host, portal)

    def export_luns(self, hosts: range) -> None:
        def lio(*arguments: object) -> None:
            run("busybox", "sh", ARRAY, "lio", *arguments)  # Its built-in commands start faster over 9p.

        lio("admit", *(f"host{host}" for host in hosts))
        lio("tune", "nopin_timeout", 0)
        for number, lun in enumerate(self.DATA_LUNS):
            lio("add", number, self.back_ends[lun].switch.path)
        for portal in PORTALS:
            for host in hosts:  # iscsistart refuses a second session to the same address
                lio("listen", f"127.0.{host}.{portal}:3260", portal)

    def log_in(self, iscsistart: Path, host: int, portal: int) -> None:
        """Create a session. No iscsid runs to recover it, so nothing in it may time out."""
        sessions = Path("/sys/class/iscsi_session")
        before = set(sessions.iterdir())
        run("env", f"LD_LIBRARY_PATH={iscsistart.parent}", iscsistart,
            "-i", f"{IQN}:host{host}", "-t", f"{IQN}:array", "-g", portal, "-a", f"127.0.{host}.{portal}",
            "-P", "node.conn[0].timeo.noop_out_interval=0", "-P", "node.conn[0].timeo.noop_out_timeout=0")
        session, = set(sessions.iterdir()) - before
        for number, lun in enumerate(self.DATA_LUNS):
            pattern = f"device/target*/*:{number}/block/*"
            wait_for(f"LUN {number} of {session.name}", lambda: any(session.glob(pattern)))
            disk, = session.glob(pattern)
            (disk / "device/timeout").write_text("600")
            self.disks[host, lun].append(Path("/dev") / disk.name)

    def attach(self, host: int, lun: str) -> Attachment:
        if lun == "quorum":
            return super().attach(host, lun)
        return MultipathAttachment(f"host{host}-{lun}", self.disks[host, lun])
