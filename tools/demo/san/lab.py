# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs two Debian hosts and an iSCSI array as emulated machines in the current network namespace."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
import uuid
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
BUILD = Path(os.environ.get("RF_BUILD", TOP / "build"))
WORK = BUILD / os.environ.get("RF_SAN_LAB", "demo-san")
NAMESPACE = Path(f"/run/netns/ringfence-san-{zlib.crc32(bytes(WORK)):08x}")
LAN, PATH1, PATH2 = range(3)
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
GATEWAY = "192.0.2.254"
# The data LUN ends with this many bytes that are too few for a filesystem block; see probe.c.
TAIL = 1024
LUNS = {"data": (1 << 30) + TAIL, "quorum": 16 << 20}
# Address randomization and CPU mitigations are slow under emulation, and a busy emulator delays timers.
KERNEL_OPTIONS = "root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet norandmaps mitigations=off no_timer_check"
# A thread of the target can spin until another one has run (__core_scsi3_free_registration() in
# drivers/target/target_core_pr.c), so the array's single CPU must be preemptible.
ARRAY_OPTIONS = "init=/srv/array-init preempt=full"
# These jobs would occupy the emulated CPU at random times.
MASKED_UNITS = ("apt-daily.timer", "apt-daily-upgrade.timer", "e2scrub_reap.service", "dpkg-db-backup.timer")


class Failure(Exception):
    """A step of the demonstration did not have the expected result."""


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def wait_until(what: str, condition: Callable[[], object], timeout: float = 300, interval: float = 1) -> None:
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"Timed out after {timeout:.0f} s while waiting until {what}.")
        time.sleep(interval)


def wwid(lun: str) -> str:
    return f"36001405{list(LUNS).index(lun) + 1:025d}"


class Guest:
    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number

    def file(self, suffix: str) -> Path:
        return WORK / f"{self.name}.{suffix}"

    def describe_multipath(self) -> str:
        aliases = "".join(f" multipath {{\n  wwid {wwid(lun)}\n  alias {lun}\n }}\n" for lun in LUNS)
        return f"multipaths {{\n{aliases}}}\n"

    def describe_files(self) -> dict[str, str]:
        """Return the settings that an administrator has made before installing ringfence."""
        links = [f"auto eth{n}\niface eth{n} inet static\n address {net}.{self.number}/24\n"
                 for n, net in enumerate(NETWORKS)]
        links[LAN] += f" gateway {GATEWAY}\n"
        return {
            "etc/hostname": f"{self.name}\n",
            "etc/hosts": "127.0.0.1 localhost\n192.0.2.1 a\n192.0.2.2 b\n",
            "etc/resolv.conf": "",
            "etc/machine-id": f"{uuid.uuid4().hex}\n",
            "etc/fstab": "/dev/vda / ext4 defaults 0 0\n",
            "etc/network/interfaces": "".join(links),
            "etc/iscsi/initiatorname.iscsi": f"InitiatorName=iqn.2026-01.test.ringfence:{self.name}\n",
            "etc/multipath.conf": self.describe_multipath(),
            "etc/multipath/wwids": "".join(f"/{wwid(lun)}/\n" for lun in LUNS),
            "etc/apt/sources.list": "deb [trusted=yes] file:/srv/packages ./\n",
            # QEMU loads the initramfs from outside the guest, and rebuilding it takes many minutes.
            "etc/initramfs-tools/update-initramfs.conf": "update_initramfs=no\n",
            "etc/systemd/system/my.service": "[Service]\nExecStart=/srv/rf-demo-service /srv/data %H\n",
            "etc/ssh/ssh_known_hosts": (WORK / "known_hosts").read_text(),
            "root/.ssh/authorized_keys": (WORK / "id_ed25519.pub").read_text(),
        }

    def create_disk(self) -> None:
        root = WORK / "mnt"
        root.mkdir(exist_ok=True)
        run("cp", "--sparse=always", WORK / "base.img", self.file("img"))
        run("mount", "-o", "loop", self.file("img"), root)
        try:
            for path, text in self.describe_files().items():
                (root / path).parent.mkdir(parents=True, exist_ok=True)
                (root / path).write_text(text)
            shutil.copy(WORK / "id_ed25519", root / "root/.ssh")
            for program in (HERE / "array-init", BUILD / "bin/rf-demo-service", BUILD / "bin/rf-demo-probe"):
                shutil.copy(program, root / "srv")
            for unit in MASKED_UNITS:
                (root / "etc/systemd/system" / unit).symlink_to("/dev/null")
            (root / "usr/sbin/policy-rc.d").unlink()
        finally:
            run("umount", root)
        self.file("console").write_text("")

    def find_boot_files(self) -> tuple[Path, Path]:
        return WORK / "root/vmlinuz", WORK / "root/initrd.img"

    def power_on(self) -> None:
        kernel, initrd = self.find_boot_files()
        disks, options = {"system": self.file("img")}, KERNEL_OPTIONS
        if self.name == ARRAY.name:
            disks |= {lun: WORK / f"{lun}.lun" for lun in LUNS}
            options += " " + ARRAY_OPTIONS
        devices = ["-device", "virtio-rng-pci"]
        for name, path in disks.items():
            devices += ["-drive", f"file={path},id={name},if=virtio,format=raw,cache=unsafe"]
        for n in range(len(NETWORKS)):
            devices += ["-netdev", f"tap,id=n{n},ifname={self.name}{n},script=no,downscript=no", "-device",
                        f"virtio-net-pci,netdev=n{n},romfile=,mac=52:54:00:00:{n:02}:{self.number:02}"]
        run("qemu-system-x86_64", "-accel", "tcg", "-m", "1024", "-nodefaults", "-display", "none", "-daemonize",
            "-uuid", str(uuid.uuid5(uuid.NAMESPACE_DNS, self.name)), "-pidfile", self.file("pid"),
            "-kernel", kernel, "-initrd", initrd, "-append", options,
            "-chardev", f"file,id=console,path={self.file('console')},append=on", "-serial", "chardev:console",
            "-qmp", f"unix:{self.name}.qmp,server,nowait", *devices)

    def power_off(self) -> None:
        try:
            pid = int(self.file("pid").read_text())
            if str(self.file("img")) in Path(f"/proc/{pid}/cmdline").read_text():
                os.kill(pid, signal.SIGKILL)
        except FileNotFoundError:
            return
        self.file("pid").unlink()
        self.disconnect()

    def control(self, command: str, **arguments: object) -> None:
        """Run a command of the QEMU Machine Protocol."""
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(f"{self.name}.qmp")
            replies = (reply for reply in map(json.loads, monitor.makefile()) if {"return", "error"} & set(reply))
            for request in ({"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}):
                monitor.sendall(json.dumps(request).encode())
                if error := next(replies).get("error"):
                    raise Failure(f"{self.name}: QEMU rejected {command}: {error}")

    def cut(self, *networks: int) -> None:
        """Disconnect networks beyond the switch port, so that the guest keeps its carrier."""
        for n in networks:
            run("ip", "link", "set", f"{self.name}{n}", "nomaster")

    def connect(self, *networks: int) -> None:
        for n in networks:
            run("ip", "link", "set", f"{self.name}{n}", "master", f"switch{n}", "up")

    def ssh(self, *options: str) -> list[str]:
        settings = ("UserKnownHostsFile=known_hosts", "LogLevel=ERROR", "BatchMode=yes", "ConnectTimeout=20",
                    "KexAlgorithms=curve25519-sha256", "ServerAliveInterval=10", "ControlMaster=auto",
                    f"ControlPath={self.name}.ssh", "ControlPersist=600")
        return ["ssh", "-F", "/dev/null", "-i", "id_ed25519", *(f"-o{setting}" for setting in settings), *options,
                f"root@{NETWORKS[LAN]}.{self.number}"]

    def disconnect(self) -> None:
        """Close the shared ssh connection, which does not survive a fault of the guest."""
        subprocess.run(self.ssh("-O", "exit"), capture_output=True)

    def attempt(self, command: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a shell command. If `typed` is given, the command has a terminal with that input."""
        return subprocess.run([*self.ssh("-tt" if typed else "-T"), f"cd /srv; {command}"], input=typed, timeout=600,
                              errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def succeeds(self, command: str) -> bool:
        return self.attempt(command).returncode == 0

    def run(self, command: str, typed: str = "") -> str:
        result = self.attempt(command, typed)
        if result.returncode:
            raise Failure(f"{self.name}: `{command}` exited with {result.returncode}:\n{result.stdout}")
        return result.stdout

    def wait_for(self, command: str) -> None:
        wait_until(f"`{command}` succeeds on {self.name}", lambda: self.succeeds(command), interval=2)

    def wait_for_paths(self) -> None:
        self.wait_for(f"[ $(multipathd show topology | grep -c 'active ready') = {2 * len(LUNS)} ]")


A, B, ARRAY = Guest("a", 1), Guest("b", 2), Guest("array", 10)
HOSTS = {"a": A, "b": B}


def read_setup_commands(page: str = "README.md", name: str = "san") -> Iterator[tuple[Guest, str]]:
    """Yield the commands of an example, each with the host that runs it."""
    commands = subprocess.check_output([TOP / "tests/system/manual/example", page, name], text=True)
    for line in commands.splitlines():
        prompt, command = line.split("#", 1)
        for host in (A, B) if prompt == "each" else (HOSTS[prompt],):
            yield host, command.strip()


def build_image(*command: str) -> None:
    """Create the system disk of the guests. If `command` is given, it customizes the installation."""
    print(f"Building the guest image. The log is {WORK}/image.log.")
    with open("image.log", "w") as log:
        subprocess.run([HERE / "image", WORK, *BUILD.glob("deb/ringfence_*.deb"), *command], stdout=log, stderr=log,
                       check=True)


def create_network() -> None:
    run("ip", "link", "set", "lo", "up")
    for n in range(len(NETWORKS)):
        run("ip", "link", "add", f"switch{n}", "up", "type", "bridge", "mcast_snooping", "0")
        run("ip", "link", "set", f"switch{n}", "address", f"52:54:00:00:{n:02}:fe")
        for guest in (A, B, ARRAY):
            run("ip", "tuntap", "add", f"{guest.name}{n}", "mode", "tap")
            # A disconnected port would otherwise answer ARP requests for the gateway.
            run("ip", "link", "set", f"{guest.name}{n}", "arp", "off")
            guest.connect(n)
    run("ip", "address", "add", f"{GATEWAY}/24", "dev", f"switch{LAN}")


def create_luns() -> None:
    for lun, size in LUNS.items():
        with open(WORK / f"{lun}.lun", "wb") as medium:
            medium.truncate(size)


def start() -> None:
    """Boot new machines, and log both hosts in to the array."""
    if not (WORK / "id_ed25519").exists():
        run("ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", WORK / "id_ed25519")
    (WORK / "known_hosts").write_text("* " + (WORK / "root/etc/ssh/ssh_host_ed25519_key.pub").read_text())
    create_luns()
    create_network()
    for guest in (ARRAY, A, B):
        guest.create_disk()
        guest.power_on()
    wait_until("the array is ready", lambda: b"The array is ready." in ARRAY.file("console").read_bytes())
    for host in (A, B):
        host.wait_for("true")
        host.run(f"iscsiadm -m discovery -t st -p {NETWORKS[PATH1]}.{ARRAY.number} && "
                 "iscsiadm -m node -o update -n node.startup -v automatic && systemctl restart open-iscsi")
        host.run("apt-get update")
    for host in (A, B):
        host.wait_for_paths()


def stop() -> None:
    for guest in (A, B, ARRAY):
        guest.power_off()


def destroy() -> None:
    stop()
    if NAMESPACE.exists():
        run("ip", "netns", "delete", NAMESPACE.name)


def create_namespace() -> None:
    destroy()
    run("ip", "netns", "add", NAMESPACE.name)


def is_in_namespace() -> bool:
    return NAMESPACE.exists() and NAMESPACE.samefile("/proc/self/ns/net")


def call_in_namespace(*command: str | Path) -> int:
    """Run a command in the lab's network namespace, which has no route to any other network."""
    if not NAMESPACE.exists():
        raise Failure("The machines are not running. Begin with the step `boot`.")
    return subprocess.call(["ip", "netns", "exec", NAMESPACE.name, *command])


def run_steps_in_namespace(script: Path, steps: list[str]) -> int:
    """Run a Python script in the namespace, and destroy the lab afterwards unless KEEP is set."""
    try:
        return call_in_namespace(sys.executable, "-u", script, *steps)
    finally:
        if not os.environ.get("KEEP"):
            destroy()
