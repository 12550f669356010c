# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs Debian hosts as emulated machines in a network namespace. arrays.py provides their storage.

Each program of this directory has its own namespace, and its own directory in build/ for disks and logs.
"""
import contextlib
import json
import os
import platform
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
import uuid
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import Any, NoReturn, TypeVar

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
BUILD = Path(os.environ.get("RF_BUILD", TOP / "build"))
PROGRAM = Path(sys.argv[0]).name
WORK = BUILD / PROGRAM
NAMESPACE = Path(f"/run/netns/ringfence-san-{zlib.crc32(bytes(WORK)):08x}")
RELEASE = platform.freedesktop_os_release()["VERSION_CODENAME"]
LAN, PATH1, PATH2 = range(3)
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
GATEWAY = "192.0.2.254"
# The data LUN ends with this many bytes that are too few for a filesystem block; see probe.c.
TAIL = 1024
LUNS = {"data": (1 << 30) + TAIL, "quorum": 16 << 20}
KERNEL_OPTIONS = "net.ifnames=0 quiet"
# With this exit status, the device has reported a unit attention and has not executed the command; see sg3_utils(8).
UNIT_ATTENTION = 6
# A path can have several unit attentions pending, and each command receives one.
UNIT_ATTENTIONS_MAX = 10
# These jobs would occupy the emulated CPU at random times.
MASKED_UNITS = ("apt-daily.timer", "apt-daily-upgrade.timer", "e2scrub_reap.service", "dpkg-db-backup.timer")

Item = TypeVar("Item")


class Failure(Exception):
    """A step did not have the expected result."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def wait_until(what: str, condition: Callable[[], object], timeout: float = 300, interval: float = 1) -> None:
    deadline = time.monotonic() + timeout
    while not condition():
        require(time.monotonic() < deadline, f"Timed out after {timeout:.0f} s while waiting until {what}.")
        time.sleep(interval)


def in_parallel(action: Callable[[Item], object], items: Iterable[Item]) -> None:
    with ThreadPoolExecutor() as threads:
        list(threads.map(action, items))


def create_file(path: Path, size: int) -> None:
    with open(path, "wb") as file:
        file.truncate(size)


def read_medium(offset: int, size: int) -> bytes:
    """Read the data LUN behind the array. A negative offset counts from the end."""
    with open(WORK / "data.lun", "rb") as medium:
        medium.seek(offset, os.SEEK_END if offset < 0 else os.SEEK_SET)
        return medium.read(size)


@cache
def fetch_kernel(series: str = "") -> Path:
    """Return the directory of a kernel. The default is the series of this Debian release."""
    series = series or subprocess.check_output([TOP / "tests/vm/kernel-series"], text=True).split()[0]
    directory = Path(os.environ.get("RF_VM_DIR", TOP / "build/vm")) / series
    if not (directory / "release").exists():
        command = ["tests/vm/newest-kernel"] if series == "newest" else ["tests/vm/fetch", series]
        subprocess.run(command, cwd=TOP, check=True)
    return directory


def find_package(name: str, directory: Path = BUILD / "deb") -> Path:
    packages = list(directory.glob(f"{name}_*.deb"))
    require(packages, f"{directory} does not contain the package {name}. Run `make deb`.")
    return packages[0]


def build_image(command: str, *files: Path, release: str = RELEASE) -> None:
    """Create the system disk and the initramfs of the hosts. The script `image` describes the arguments."""
    print(f"Building the image of Debian {release}. The log is {WORK}/{release}.log.", flush=True)
    with open(WORK / f"{release}.log", "w") as log:
        subprocess.run([HERE / "image", WORK / f"{release}.img", release, fetch_kernel(), command, *files],
                       stdout=log, stderr=log, check=True)
    run(HERE / "initramfs", WORK / "host.cpio", fetch_kernel())


class Guest:
    """An emulated machine with a port in each network. It runs the commands that tests/vm/guest/agent.sh receives."""

    # Commands travel on this network.
    network = LAN

    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number

    def file(self, suffix: str) -> Path:
        return WORK / f"{self.name}.{suffix}"

    def describe_boot(self) -> list[str | Path]:
        """Return the options of tests/lib/vm/launch, followed by the kernel and the initramfs."""
        raise NotImplementedError

    def power_on(self, *options: str) -> None:
        devices = ["-device", "virtio-rng-pci"]
        for n in range(len(NETWORKS)):
            devices += ["-netdev", f"tap,id=n{n},ifname={self.name}{n},script=no,downscript=no", "-device",
                        f"virtio-net-pci,netdev=n{n},romfile=,mac=52:54:00:00:{n:02}:{self.number:02}"]
        run(TOP / "tests/lib/vm/launch", "--cpu", "qemu64", "--clock", "tsc",
            "--daemonize", self.file("pid"), "--append", KERNEL_OPTIONS,
            "--console", self.file("console"), "--disk", f"system={self.file('img')}", *self.describe_boot(),
            "-uuid", str(uuid.uuid5(uuid.NAMESPACE_DNS, self.name)), "-qmp", f"unix:{self.name}.qmp,server,nowait",
            *devices, *options)

    def find_process(self) -> int | None:
        """Return the process ID of QEMU, or None if the machine is off."""
        try:
            pid = int(self.file("pid").read_text())
            return pid if str(self.file("img")) in Path(f"/proc/{pid}/cmdline").read_text() else None
        except (FileNotFoundError, ProcessLookupError):
            return None

    def power_off(self) -> None:
        if pid := self.find_process():
            os.kill(pid, signal.SIGKILL)
            wait_until(f"{self.name} is off", lambda: not self.find_process(), interval=0.01)
            self.disconnect()
        self.file("pid").unlink(missing_ok=True)

    def control(self, command: str, **arguments: object) -> Any:
        """Run a command of the QEMU Machine Protocol, and return its result."""
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(f"{self.name}.qmp")
            replies = (reply for reply in map(json.loads, monitor.makefile()) if {"return", "error"} & set(reply))
            for request in ({"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}):
                monitor.sendall(json.dumps(request).encode())
                reply = next(replies)
                require("return" in reply, f"{self.name}: QEMU rejected {command}: {reply}")
            return reply["return"]

    def cut(self, *networks: int) -> None:
        """Disconnect networks beyond the switch port, so that the guest keeps its carrier."""
        for n in networks:
            run("ip", "link", "set", f"{self.name}{n}", "nomaster")

    def connect(self, *networks: int) -> None:
        for n in networks:
            run("ip", "link", "set", f"{self.name}{n}", "master", f"switch{n}", "up")

    def disconnect(self) -> None:
        """Close any connection that is shared between commands, because it does not survive a fault of the guest."""

    def attempt(self, command: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a one-line shell command."""
        try:
            with socket.create_connection((f"{NETWORKS[self.network]}.{self.number}", 7000), timeout=30) as agent:
                agent.settimeout(900)
                agent.sendall(f"{command}\n".encode())
                lines: list[str] = []
                for line in agent.makefile(errors="replace"):
                    if line.startswith("rf-end "):
                        return subprocess.CompletedProcess(command, int(line.split()[1]), "".join(lines).strip())
                    lines.append(line)
            raise ConnectionResetError("The machine closed the connection.")
        except OSError as error:
            return subprocess.CompletedProcess(command, 255, str(error))

    def succeeds(self, command: str) -> bool:
        return self.attempt(command).returncode == 0

    def run(self, command: str, typed: str = "") -> str:
        result = self.attempt(command, typed)
        require(result.returncode == 0, f"{self.name}: `{command}` exited with {result.returncode}:\n{result.stdout}")
        return result.stdout

    def run_sg_persist(self, arguments: str) -> str:
        """Run sg_persist, and repeat it after a unit attention, which an action of another host can leave on a path."""
        for _ in range(UNIT_ATTENTIONS_MAX + 1):
            result = self.attempt(f"sg_persist {arguments}")
            if result.returncode != UNIT_ATTENTION:
                break
        require(result.returncode == 0,
                f"{self.name}: `sg_persist {arguments}` exited with {result.returncode}:\n{result.stdout}")
        return result.stdout

    def count_keys(self, device: str) -> int:
        """Return the number of registered keys on a LUN."""
        output = self.run_sg_persist(f"-k {device}")
        if not (match := re.search(r"(\d+|NO) registered reservation key", output)):
            raise Failure(f"{self.name}: sg_persist printed no number of keys for {device}:\n{output}")
        return 0 if match[1] == "NO" else int(match[1])

    def wait_for(self, command: str, timeout: float = 300) -> None:
        wait_until(f"`{command}` succeeds on {self.name}", lambda: self.succeeds(command), timeout)

    def query(self, command: str) -> Any:
        """Return the JSON output of a ringfence command, whatever its exit status is."""
        output = self.attempt(f"ringfence --json {command} 2>/dev/null").stdout
        require(output.startswith("{"), f"{self.name}: `ringfence --json {command}` printed no JSON: {output}")
        return json.loads(output)

    def write_file(self, path: str, text: str) -> None:
        escaped = shlex.quote(text.replace("\\", "\\\\").replace("\n", "\\n"))
        self.run(f"umask 077; printf %b {escaped} >{path}")


class DebianGuest(Guest):
    """A guest that boots a copy of the image of build_image()."""

    release = RELEASE
    init = "/sbin/init"

    def describe_boot(self) -> list[str | Path]:
        return ["--append", f"rf_init={self.init}", fetch_kernel() / "vmlinuz", WORK / "host.cpio"]

    def describe_files(self) -> dict[str, str]:
        """Return the settings that an administrator has made before installing ringfence."""
        links = [f"auto eth{n}\niface eth{n} inet static\n address {net}.{self.number}/24\n"
                 for n, net in enumerate(NETWORKS)]
        links[LAN] += f" gateway {GATEWAY}\n"
        return {
            "etc/hostname": f"{self.name}\n",
            "etc/hosts": "127.0.0.1 localhost\n" + "".join(f"192.0.2.{h.number} {h.name}\n" for h in HOSTS.values()),
            "etc/resolv.conf": "",
            "etc/machine-id": f"{uuid.uuid4().hex}\n",
            "etc/fstab": "/dev/vda / ext4 defaults 0 0\n",
            "etc/network/interfaces": "".join(links),
            "etc/iscsi/initiatorname.iscsi": f"InitiatorName=iqn.2026-01.test.ringfence:{self.name}\n",
            "etc/nvme/hostnqn": f"nqn.2026-01.test.ringfence:{self.name}\n",
            "etc/nvme/hostid": f"00000000-0000-4000-8000-{self.number:012}\n",
            "etc/apt/sources.list": "deb [trusted=yes] file:/srv/packages ./\n",
            "etc/systemd/system/my.service": "[Service]\nExecStart=/srv/rf-demo-service /srv/data %H\n",
        }

    def customize(self, root: Path) -> None:
        for path, text in self.describe_files().items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
        for program in ("rf-demo-service", "rf-demo-probe"):
            shutil.copy(BUILD / "bin" / program, root / "srv")
        shutil.copy(BUILD / "bin/rf-demo-pool", root / "usr/local/bin")
        for unit in MASKED_UNITS:
            (root / "etc/systemd/system" / unit).symlink_to("/dev/null")
        (root / "usr/sbin/policy-rc.d").unlink()

    def create_disk(self) -> None:
        """No other thread may start a process meanwhile, because an inherited file would keep the mount busy."""
        root = self.file("mount")
        root.mkdir(exist_ok=True)
        run("cp", "--sparse=always", WORK / f"{self.release}.img", self.file("img"))
        run("mount", "-o", "loop", self.file("img"), root)
        try:
            self.customize(root)
        finally:
            run("umount", root)


class Host(DebianGuest):
    """A Debian guest with systemd and udev. It runs commands through ssh, and has root's ssh access to its peer."""

    def customize(self, root: Path) -> None:
        super().customize(root)
        known_hosts = "* " + (root / "etc/ssh/ssh_host_ed25519_key.pub").read_text()
        for path in (self.file("known_hosts"), root / "etc/ssh/ssh_known_hosts"):
            path.write_text(known_hosts)
        (root / "root/.ssh").mkdir(exist_ok=True)
        shutil.copy(WORK / "id_ed25519", root / "root/.ssh")
        shutil.copy(WORK / "id_ed25519.pub", root / "root/.ssh/authorized_keys")

    def ssh(self, *options: str) -> list[str]:
        settings = (f"UserKnownHostsFile={self.name}.known_hosts", "LogLevel=ERROR", "BatchMode=yes",
                    "ConnectTimeout=20", "KexAlgorithms=curve25519-sha256", "ServerAliveInterval=10",
                    "ControlMaster=auto", f"ControlPath={self.name}.ssh", "ControlPersist=600")
        return ["ssh", "-F", "/dev/null", "-i", "id_ed25519", *(f"-o{setting}" for setting in settings), *options,
                f"root@{NETWORKS[self.network]}.{self.number}"]

    def disconnect(self) -> None:
        subprocess.run(self.ssh("-O", "exit"), capture_output=True)

    def attempt(self, command: str, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a shell command. If `typed` is given, the command has a terminal with that input."""
        return subprocess.run([*self.ssh("-tt" if typed else "-T"), f"cd /srv; {command}"], input=typed, timeout=600,
                              errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def save(self) -> None:
        """Store the memory of this host, and power it off. The memory is valid as long as the disk is unchanged."""
        self.disconnect()
        self.control("migrate-set-parameters", **{"max-bandwidth": 1 << 40})
        self.control("migrate", uri=f"exec:cat >{shlex.quote(str(self.file('memory')))}")
        wait_until(f"{self.name} is saved", lambda: self.control("query-migrate")["status"] == "completed",
                   interval=0.1)
        self.power_off()

    def restore(self) -> None:
        """Continue from the state of save(), which takes seconds, whereas a boot takes a minute.

        Changes of the disk are lost at the next power_off().
        """
        self.power_on("-snapshot", "-incoming", f"exec:cat {shlex.quote(str(self.file('memory')))}")
        wait_until(f"{self.name} runs", lambda: self.control("query-status")["running"], interval=0.1)
        self.wait_for("true")
        self.run(f"date -s @{time.time()}")

    def upload(self, file: Path) -> None:
        """Copy a file to /srv."""
        with open(file, "rb") as content:
            subprocess.run([*self.ssh("-T"), f"cat >/srv/{file.name}"], stdin=content, check=True)


A, B = Host("a", 1), Host("b", 2)
# A program that needs a third host adds it here before it calls main().
HOSTS = {"a": A, "b": B}


def read_setup_commands(page: str = "README.md", name: str = "san") -> Iterator[tuple[Host, str]]:
    """Yield the commands of an example, each with the host that runs it."""
    commands = subprocess.check_output([TOP / "tests/system/manual/example", page, name], text=True)
    for line in commands.splitlines():
        prompt, command = line.split("#", 1)
        for host in HOSTS.values() if prompt == "each" else (HOSTS[prompt],):
            yield host, command.strip()


def select_steps(steps: dict[str, Callable[[], None]], usage: str) -> list[str]:
    """Return the names of the steps on the command line, or all names. Exit if a name is unknown."""
    names = sys.argv[1:] or list(steps)
    if not (set(names) <= set(steps) or names[0] in ("run", "stop")):
        sys.exit(f"{usage}\n" + "\n".join(f"{name:<13} {step.__doc__}" for name, step in steps.items()))
    return names


def run_keeping_logs(action: Callable[[], None], save_logs: Callable[[], None]) -> None:
    """Save the logs after any error, because unexpected output of a host can also cause an error in the test."""
    try:
        action()
    except Exception:
        save_logs()
        raise


def run_steps(steps: dict[str, Callable[[], None]], names: list[str], save_logs: Callable[[], None]) -> None:
    for name in names:
        start = time.monotonic()
        print(f"\n== {name}: {steps[name].__doc__}")
        run_keeping_logs(steps[name], save_logs)
        print(f"ok {name} ({time.monotonic() - start:.0f} s)")
    print(f"{PROGRAM}: PASS")


def boot_new(hosts: Collection[Host]) -> None:
    """Give each host a new disk, and wait until all of them have booted."""
    def boot(host: Host) -> None:
        host.power_on()
        host.wait_for("true")

    for host in hosts:
        host.create_disk()
    in_parallel(boot, hosts)


def save_journals() -> None:
    in_parallel(lambda host: host.file("log").write_text(host.attempt("journalctl -n 3000").stdout), HOSTS.values())


def create_network() -> None:
    run("ip", "link", "set", "lo", "up")
    for n, network in enumerate(NETWORKS):
        run("ip", "link", "add", f"switch{n}", "up", "type", "bridge", "mcast_snooping", "0")
        run("ip", "link", "set", f"switch{n}", "address", f"52:54:00:00:{n:02}:fe")
        run("ip", "address", "add", f"{network}.254/24", "dev", f"switch{n}")
        for name in (*HOSTS, "array"):
            run("ip", "tuntap", "add", f"{name}{n}", "mode", "tap")
            # A disconnected port would otherwise answer ARP requests for the addresses of the switches.
            run("ip", "link", "set", f"{name}{n}", "arp", "off", "master", f"switch{n}", "up")


def destroy() -> None:
    """Kill all processes of the lab, and delete its namespace."""
    def kill_processes() -> bool:
        pids = subprocess.check_output(["ip", "netns", "pids", NAMESPACE.name]).split()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        return not pids

    if NAMESPACE.exists():
        wait_until("the processes of the lab have exited", kill_processes, interval=0.1)
        run("ip", "netns", "delete", NAMESPACE.name)
    for file in (*WORK.glob("*.pid"), *WORK.glob("*.ssh")):
        file.unlink()


def call_in_namespace(*arguments: str) -> int:
    """Run this program again in the lab's network namespace, which has no route to any other network."""
    require(NAMESPACE.exists(), "The machines are not running. Start them with KEEP=1.")
    return subprocess.call(["ip", "netns", "exec", NAMESPACE.name, sys.executable, "-u", HERE / PROGRAM, *arguments])


def dispatch(hosts: Sequence[Guest], prepare: Callable[[], None] | None, body: Callable[[], None]) -> int:
    arguments = sys.argv[1:]
    is_inside = NAMESPACE.exists() and NAMESPACE.samefile("/proc/self/ns/net")
    if arguments == ["stop"]:
        destroy()
    elif arguments[:1] == ["run"]:
        if not is_inside:
            return call_in_namespace(*arguments)
        guest = {guest.name: guest for guest in (*hosts, Guest("array", 10))}.get("".join(arguments[1:2]))
        if not guest:
            raise Failure("Name a machine and a command, as in `run a ringfence status`.")
        result = guest.attempt(" ".join(arguments[2:]))
        print(result.stdout.rstrip())
        return result.returncode
    elif is_inside:
        if prepare:
            create_network()
        body()
    else:
        try:
            if prepare:
                destroy()
                for file in WORK.glob("*.console"):
                    file.unlink()
                if not (WORK / "id_ed25519").exists():
                    run("ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", WORK / "id_ed25519")
                prepare()
                run("ip", "netns", "add", NAMESPACE.name)
            return call_in_namespace(*arguments)
        finally:
            if not os.environ.get("KEEP"):
                destroy()
    return 0


def main(hosts: Sequence[Guest], prepare: Callable[[], None] | None, body: Callable[[], None]) -> NoReturn:
    """Run `prepare`, which may use a mirror, and then `body` in a new namespace. Exit with the result.

    Without `prepare`, `body` continues on the machines that an earlier run has kept. They are kept if KEEP is set.
    The arguments `run MACHINE COMMAND` run a command on a kept machine, and `stop` powers all of them off.
    """
    try:
        require(os.geteuid() == 0, "The lab creates network devices. Run it as root.")
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        WORK.mkdir(parents=True, exist_ok=True)
        os.chdir(WORK)  # Socket paths are limited to 108 bytes, so the lab uses relative ones.
        sys.exit(dispatch(hosts, prepare, body))
    except (Failure, subprocess.SubprocessError) as error:
        sys.exit(f"{PROGRAM}: FAIL: {error}\nThe disks and logs are in {WORK}.")
    except KeyboardInterrupt:
        sys.exit(f"{PROGRAM}: The run was interrupted.")
