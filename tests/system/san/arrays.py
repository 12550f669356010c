# SPDX-License-Identifier: GPL-2.0-or-later
"""Exports the LUNs of lab.py through two portals with tests/lib/vm/array, and attaches the hosts to them."""
import itertools
import os
import shlex
import subprocess
import time
from pathlib import Path

from lab import (HERE, HOSTS, LUNS, NETWORKS, PATH1, PATH2, TOP, WORK, Guest, boot_new, create_file, fetch_kernel,
                 in_parallel, require, run, wait_until)
from wire import FCP_COMMAND, drop_frames

PORTALS = {path: f"{NETWORKS[path]}.10" for path in (PATH1, PATH2)}


class Array:
    """An iSCSI target. The hosts use it through open-iscsi and multipathd."""

    # This is the first argument of tests/lib/vm/array.
    kind: str
    port = 3260
    first_lun = 0
    # These options apply to each LUN. A thin LUN also accepts discards.
    lun_options: tuple[str, ...] = ("thin=yes",)
    # Each portal is in the portal group with this number.
    groups = (1, 1)
    # This shell command prints the number of working paths to all LUNs.
    count_paths = "multipathd show topology | grep -cE 'active (ready|ghost)'"
    # The target supports APTPL or PTPL.
    keeps_keys = True
    # The case `stall` pauses the array for this long.
    stall_s = 15

    def prepare(self) -> None:
        """Download and build whatever the array needs."""

    def command(self, *arguments: object) -> str:
        """Run a verb of tests/lib/vm/array, and return its output."""
        raise NotImplementedError

    def find_backing(self, lun: str) -> str:
        raise NotImplementedError

    def power_on(self) -> None:
        raise NotImplementedError

    def power_off(self) -> None:
        raise NotImplementedError

    def pause(self) -> None:
        raise NotImplementedError

    def resume(self) -> None:
        raise NotImplementedError

    def wwid(self, lun: str) -> str:
        raise NotImplementedError

    def find_number(self, lun: str) -> int:
        return self.first_lun + list(LUNS).index(lun)

    def list_initiators(self) -> list[str]:
        return list(HOSTS)

    def export(self) -> None:
        self.command("start", max(self.groups))
        self.command("admit", *self.list_initiators())
        for lun in LUNS:
            self.command("add", self.find_number(lun), self.find_backing(lun), *self.lun_options)

    def listen(self) -> None:
        for portal, group in zip(PORTALS.values(), self.groups):
            self.command("listen", f"{portal}:{self.port}", group)

    def create(self) -> None:
        """Start the array with empty LUNs."""
        for lun, size in LUNS.items():
            create_file(WORK / f"{lun}.lun", size)
        self.power_on()
        self.export()
        self.listen()

    def device(self, lun: str) -> str:
        return f"/dev/mapper/{lun}"

    def list_path_devices(self, host: Guest, lun: str) -> list[str]:
        names = host.run(f"ls /sys/block/$(basename $(realpath {self.device(lun)}))/slaves").split()
        return [f"/dev/{name}" for name in names]

    def describe_multipath(self, settings: str = "") -> str:
        """Return a multipath.conf that names the LUNs and applies `settings` to them."""
        maps = "".join(f" multipath {{\n  wwid {self.wwid(lun)}\n  alias {lun}\n{settings} }}\n" for lun in LUNS)
        return f"multipaths {{\n{maps}}}\n"

    def attach(self, host: Guest, settings: str = "") -> None:
        """Log a host in, now and at each boot."""
        host.write_file("/etc/multipath.conf", self.describe_multipath(settings))
        host.run("mkdir -p /etc/multipath")
        host.write_file("/etc/multipath/wwids", "".join(f"/{self.wwid(lun)}/\n" for lun in LUNS))
        host.run("multipathd reconfigure")
        self.log_in(host)
        self.wait_for_devices(host)

    def log_in(self, host: Guest) -> None:
        host.run("".join(f"iscsiadm -m discovery -t st -p {portal} -o new && " for portal in PORTALS.values()) +
                 "iscsiadm -m node -o update -n node.startup -v automatic && systemctl restart open-iscsi")

    def set_path(self, host: Guest, path: int, is_up: bool) -> None:
        (host.connect if is_up else host.cut)(path)

    def freeze(self, host: Guest) -> None:
        host.control("stop")

    def thaw(self, host: Guest) -> None:
        host.control("cont")
        host.disconnect()

    def wait_for_devices(self, host: Guest) -> None:
        self.wait_for_paths(host)
        host.wait_for("udevadm settle" + "".join(f" && [ -b {self.device(lun)} ]" for lun in LUNS))

    def wait_for_paths(self, host: Guest, per_lun: int = 2) -> None:
        host.wait_for(f"[ $({self.count_paths}) = {per_lun * len(LUNS)} ]")


class ProcessArray(Array):
    """A target that runs as a process in the lab's namespace."""

    def command(self, *arguments: object) -> str:
        result = subprocess.run([TOP / "tests/lib/vm/array", self.kind, *map(str, arguments)], text=True,
                                env=os.environ | {"ARRAY_DIR": "."}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        require(result.returncode == 0, f"`array {self.kind} {arguments[0]}` failed: {result.stdout}")
        return result.stdout

    def find_backing(self, lun: str) -> str:
        return str(WORK / f"{lun}.lun")

    def power_on(self) -> None:
        for path, portal in PORTALS.items():
            run("ip", "address", "add", f"{portal}/32", "dev", f"switch{path}")

    def power_off(self) -> None:
        self.command("stop")
        for path, portal in PORTALS.items():
            run("ip", "address", "flush", "dev", f"switch{path}", "to", f"{portal}/32")

    def pause(self) -> None:
        self.command("pause")

    def resume(self) -> None:
        self.command("resume")


class Tgt(ProcessArray):
    kind = "tgt"
    keeps_keys = False
    first_lun = 1

    def wwid(self, lun: str) -> str:
        return f"360000000000000000e0000000001{self.find_number(lun):04x}"


class Istgt(ProcessArray):
    kind = "istgt"
    lun_options = ()

    def wwid(self, lun: str) -> str:
        number = self.find_number(lun)
        return "1FreeBSD_iSCSI_DISK_10000001" + (f"L{number}" if number else "")


class KernelArray(Guest, Array):
    """A target in the kernel of a third guest."""

    series = ""
    modules: tuple[str, ...]

    def __init__(self) -> None:
        super().__init__("array", 10)

    def prepare(self) -> None:
        run(HERE / "initramfs", WORK / f"{self.kind}.cpio", fetch_kernel(self.series), *self.modules)

    def describe_boot(self) -> list[str | Path]:
        disks = [option for lun in LUNS for option in ("--disk", f"{lun}={WORK}/{lun}.lun")]
        # A thread of LIO can spin until another one has run (__core_scsi3_free_registration() in
        # drivers/target/target_core_pr.c), so the single CPU must be preemptible.
        return [*disks, "--memory", "512", "--append", "preempt=full", fetch_kernel(self.series) / "vmlinuz",
                WORK / f"{self.kind}.cpio", "-set", "drive.data.discard=unmap", "-set", "drive.quorum.discard=unmap"]

    def command(self, *arguments: object) -> str:
        return self.run(shlex.join(["array", self.kind, *map(str, arguments)]))

    def find_backing(self, lun: str) -> str:
        return f"/dev/vd{chr(ord('b') + list(LUNS).index(lun))}"

    def power_on(self, *options: str) -> None:
        super().power_on(*options)
        wait_until("the array has booted", lambda: self.succeeds("true"), interval=0.2)

    def create(self) -> None:
        self.file("img").unlink(missing_ok=True)
        subprocess.run(["mkfs.ext4", "-q", self.file("img"), "16M"], check=True, stdout=subprocess.DEVNULL)
        super().create()

    def pause(self) -> None:
        self.control("stop")

    def resume(self) -> None:
        self.control("cont")


class Lio(KernelArray):
    kind = "lio"
    modules: tuple[str, ...] = ("iscsi_target_mod", "target_core_iblock")

    def wwid(self, lun: str) -> str:
        return f"36001405{self.find_number(lun) + 1:025d}"


class AluaLio(Lio):
    """LIO as an array with two controllers, each of which has one portal."""

    # The array announces that a transition can take this long.
    TRANSITION_S = 50
    groups = (1, 2)
    lun_options = (*Lio.lun_options, f"transition={TRANSITION_S}")

    def set_states(self, *states: str) -> None:
        for group, state in zip(self.groups, states):
            self.command("state", group, state)

    def export(self) -> None:
        super().export()
        self.set_states("optimized", "non-optimized")


class FibreChannel(Lio):
    """LIO on two Fibre Channel fabrics, which FCoE forms on the storage networks."""

    kind = "fc"
    modules = ("fcoe", "tcm_fc", "target_core_iblock")
    groups = (1, 2)
    # Taking the fabrics down, the FCoE login and multipathd's checker add up to 14 s to the hosts' outage. The sum must
    # stay below the three quarters of the lease of 35 s that a dm-flakey gate guarantees (dm-ringfence(7), "Deadline").
    stall_s = 8

    def list_initiators(self) -> list[str]:
        return [f"{host.number:02}" for host in HOSTS.values()]

    def log_in(self, host: Guest) -> None:
        """Connect a host until its next boot."""
        # FCoE expects a lossless network, but the emulated one drops frames in a long burst.
        host.write_file("/etc/udev/rules.d/40-small-requests.rules", 'ACTION=="add|change", KERNEL=="sd*[!0-9]", '
                        'ATTR{queue/max_sectors_kb}="16", ATTR{device/queue_depth}="2"\n')
        host.write_file("/srv/array", (TOP / "tests/lib/vm/array").read_text())
        host.run("udevadm control --reload && sh /srv/array fc connect eth1 eth2")

    def set_path(self, host: Guest, path: int, is_up: bool) -> None:
        """Change the carrier, because a fabric reports a lost port at once."""
        if is_up:
            host.control("set_link", name=f"n{path}", up=True)
            return
        # If a write loses its data frames, tcm_fc never frees it (ft_recv_seq() in drivers/target/tcm_fc/tfc_cmd.c),
        # and the host cannot log in again. The port therefore loses only new commands for a second.
        with drop_frames(f"iifname {host.name}{path} {FCP_COMMAND}", is_required=False):
            time.sleep(1)
            host.control("set_link", name=f"n{path}", up=False)

    def freeze(self, host: Guest) -> None:
        """The target drops a port that sends no beacons (fcoe_ctlr_vn_age()), and only a new link ends that state."""
        for path in PORTALS:
            self.set_path(host, path, False)
        super().freeze(host)

    def thaw(self, host: Guest) -> None:
        super().thaw(host)
        host.wait_for("! grep -x Online /sys/class/fc_remote_ports/*/port_state")
        for path in PORTALS:
            self.set_path(host, path, True)
        self.wait_for_paths(host)

    def set_fabrics(self, is_up: bool) -> None:
        for host, path in itertools.product(HOSTS.values(), PORTALS):
            self.set_path(host, path, is_up)

    def pause(self) -> None:
        """Take both fabrics down. After a pause of the target, Linux 6.1 panics in fc_fcp_timeout() on the hosts."""
        self.set_fabrics(False)

    def resume(self) -> None:
        self.set_fabrics(True)


class Nvmet(KernelArray):
    """The NVMe over TCP target, which has reservations since Linux 6.13. The hosts use native multipathing."""

    kind = "nvmet"
    keeps_keys = False
    series = "newest"
    modules = ("nvmet-tcp",)
    port = 4420
    first_lun = 1
    lun_options = ()
    count_paths = "grep -lx live /sys/block/nvme*c*n*/device/state | wc -l"

    def device(self, lun: str) -> str:
        return f"/dev/disk/by-id/nvme-uuid.00000000-0000-4000-8000-{self.find_number(lun):012}"

    def list_path_devices(self, host: Guest, lun: str) -> list[str]:
        return []

    def attach(self, host: Guest, settings: str = "") -> None:
        """Connect a host until its next boot."""
        host.run("modprobe nvme-tcp")
        for portal in PORTALS.values():
            host.run(f"nvme connect -t tcp -a {portal} -s {self.port} -n nqn.2026-01.test.ringfence:array")
        self.wait_for_devices(host)


# The demonstrations use this array.
ARRAY = Lio()


def boot_lab() -> None:
    """Boot new hosts and ARRAY, and log the hosts in."""
    ARRAY.create()
    boot_new(HOSTS.values())
    in_parallel(lambda host: host.run("apt-get update"), HOSTS.values())
    in_parallel(lambda host: ARRAY.attach(host), HOSTS.values())
