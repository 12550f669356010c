# SPDX-License-Identifier: GPL-2.0-or-later
"""Hosts as sets of namespaces, each with its own block devices, boot ID, /run and /var/lib."""
import json
import os
import random
import signal
import subprocess
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from checker import host_of, parse
from fences import FENCES, SHORT_GRACE_MS, TIMINGS_MS
from medium import WORKLOADS
from storage import Attachment, Storage
from system import LOGS, WORK, LabError, log, run, spawn, wait_for

HOSTS = range(1, 4)
DATA_LUNS = ("raw", "ext4", "xfs")
NETWORKS = {"cluster": "10.99.0", "storage": "10.98.0"}
SERVER_ADDRESS = "10.98.0.100"
VOLUME = "vol0"
HISTORY = LOGS / "history.log"
KEY = WORK / "key"
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE)

# Runs in the new namespaces of a host. $1 is the directory that survives its reboots.
BOOT_SCRIPT = """
mount --bind "$1/boot_id" /proc/sys/kernel/random/boot_id
mount --bind "$1/lib" /var/lib
mount -t tmpfs tmpfs /run/ringfence
echo up
exec sleep infinity
"""


class Machine:
    """A host or the storage host. The lock serializes booting, powering off and starting processes."""
    init: subprocess.Popen[bytes]  # the first process of this boot

    def __init__(self, cluster: "Cluster", number: int, luns: tuple[str, ...]) -> None:
        self.cluster, self.number, self.luns = cluster, number, luns
        self.name = f"host{number}" if number else "server"
        self.home = WORK / self.name
        (self.home / "lib/ringfence").mkdir(parents=True)
        self.lock = threading.RLock()
        self.is_up = False
        self.attachments: dict[str, Attachment] = {}
        self.link_faults = dict.fromkeys(NETWORKS, 0)
        self.daemon: subprocess.Popen[bytes] | None = None
        self.daemon_holds = 0  # number of faults that keep the daemon from being restarted

    def create_namespaces(self) -> subprocess.Popen[bytes]:
        """Start the first process, which prints a line when its namespaces are ready."""
        (self.home / "boot_id").write_text(f"{uuid.uuid4()}\n")
        return subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", BOOT_SCRIPT, "sh", self.home],
                                stdout=subprocess.PIPE)

    def kill_processes(self) -> None:
        wait_for(f"the processes of {self.name} to exit", lambda: not self.send_signal(signal.SIGKILL))
        self.init.wait()

    def boot(self) -> None:
        with self.lock:
            self.attachments = {}
            for lun in self.luns:
                self.attachments[lun] = self.cluster.storage.attach(self.number, lun)
            self.init = self.create_namespaces()
            assert self.init.stdout
            with self.init.stdout as output:
                if not output.readline():
                    raise LabError(f"cannot create the namespaces of {self.name}")
            self.namespace = os.readlink(f"/proc/{self.init.pid}/ns/net")
            outside, inside, address = "", "link set lo up\n", self.number or 100
            for index, (network, prefix) in enumerate(NETWORKS.items()):
                outside += (f"link add {network}{self.number} up type veth peer name {network} "
                            f"address 02:00:00:00:0{index}:0{self.number} netns {self.init.pid}\n")
                inside += f"addr add {prefix}.{address}/24 dev {network}\nlink set {network} up\n"
            # Without ARP, a cut leaves TCP to its own timers, as a fault behind a router does.
            for peer in range(len(HOSTS) + 1):
                inside += f"neigh add {NETWORKS['storage']}.{peer or 100} lladdr 02:00:00:00:01:0{peer} dev storage\n"
            run("ip", "-batch", "-", stdin=outside + self.link_commands())
            run(*self.enter(), "ip", "-batch", "-", stdin=inside)
            self.configure()
            self.is_up = True

    def power_off(self) -> None:
        """Stop the machine without letting it send or write anything more."""
        with self.lock:
            self.is_up = False
            self.send_signal(signal.SIGSTOP)
            run("ip", "-batch", "-", stdin="".join(f"link del {network}{self.number}\n" for network in NETWORKS))
            for attachment in self.attachments.values():
                attachment.power_off()
            self.kill_processes()
            while self.attachments:
                self.attachments.popitem()[1].remove()

    def configure(self) -> None:
        """Write the configuration for the block devices of this boot."""

    def device(self, lun: str) -> Path:
        return self.attachments[lun].device

    def enter(self) -> list[str]:
        return ["nsenter", "--target", str(self.init.pid), "--net", "--mount"]

    def start(self, log_name: str, *argv: object) -> subprocess.Popen[bytes] | None:
        """Start a process on the machine. Return None if the machine is off."""
        with self.lock:
            if not self.is_up:
                return None
            process = spawn(f"{self.name}-{log_name}", *self.enter(), *argv)
            wait_for("nsenter", lambda: process.poll() is not None or self.owns(process.pid), 0.02)
            return process

    def owns(self, pid: int) -> bool:
        try:
            return os.readlink(f"/proc/{pid}/ns/net") == self.namespace
        except OSError:
            return False

    def send_signal(self, number: signal.Signals, *names: str) -> int:
        """Signal the processes of this machine, or those with one of the names. Return their number."""
        sent = 0
        # nsenter stops itself if it finds its child stopped, so children continue first.
        for pid in sorted(map(int, filter(str.isdigit, os.listdir("/proc"))), reverse=number == signal.SIGCONT):
            with suppress(ProcessLookupError, FileNotFoundError):
                if self.owns(pid) and (not names or Path(f"/proc/{pid}/comm").read_text().startswith(names)):
                    os.kill(pid, number)
                    sent += 1
        return sent

    def link_commands(self) -> str:
        return "".join(f"link set {network}{self.number} {'nomaster' if faults else f'master {network}'}\n"
                       for network, faults in self.link_faults.items())

    def count_link_fault(self, network: str, change: int) -> None:
        with self.lock:
            self.link_faults[network] += change
            if self.is_up:
                run("ip", "-batch", "-", stdin=self.link_commands())

    @contextmanager
    def link_cut(self, network: str) -> Iterator[None]:
        """Drop all packets beyond the switch port. The machine keeps its carrier."""
        self.count_link_fault(network, 1)
        yield
        self.count_link_fault(network, -1)

    def daemon_command(self) -> list[object]:
        raise NotImplementedError

    def signal_daemon(self, number: signal.Signals) -> None:
        assert self.daemon
        self.daemon.send_signal(number)

    def is_daemon_running(self) -> bool:
        return self.daemon is not None and self.daemon.poll() is None

    def supervise(self) -> None:
        """Restart what has exited, as a service manager does. Called periodically with the lock held."""
        if self.is_daemon_running() or self.daemon_holds:
            return
        if self.daemon and -self.daemon.returncode in CRASH_SIGNALS:
            raise LabError(f"the daemon of {self.name} crashed with {signal.Signals(-self.daemon.returncode).name}")
        self.daemon = self.start("daemon", *self.daemon_command())


class Server(Machine):
    """The storage host of "fence = target"."""

    def daemon_command(self) -> list[object]:
        return ["nbdkit", "--foreground", "--ipaddr", SERVER_ADDRESS,
                self.cluster.build / "lib/nbdkit-ringfence-plugin.so", f"area={self.device('raw')}",
                f"key-file={KEY}", "state-dir=/var/lib/ringfence",
                f"volume={VOLUME}:{','.join(str(self.device(lun)) for lun in DATA_LUNS)}"]


class Host(Machine):
    def __init__(self, cluster: "Cluster", number: int) -> None:
        super().__init__(cluster, number, tuple(dict.fromkeys((*DATA_LUNS, cluster.area_lun))))
        self.config, self.socket = self.home / "ringfence.conf", self.home / "socket"
        self.service: subprocess.Popen[bytes] | None = None
        self.service_started = 0.0
        self.random = random.Random(f"{cluster.seed} {number}")

    def configure(self) -> None:
        self.config.write_text(self.format_config() + f"[hooks]\ndir = {WORK}/hooks\n")

    def format_config(self) -> str:
        fence = self.cluster.fence.setting
        text = (f"[cluster]\nname = lab\nnode-id = {self.number}\n[network]\ninterface = cluster\n"
                f"[auth]\nkey-file = {KEY}\n"
                "[restart]\nafter-crash = yes\nwithin = 3 s\ncrash-window = 0\n"
                f"[volume {VOLUME}]\ndevice = {', '.join(str(self.device(lun)) for lun in DATA_LUNS)}\n"
                f"area = {self.device(self.cluster.area_lun)}\nfence = {fence}\n")
        if fence == "target":
            text += f"nbd-uri = nbd://{SERVER_ADDRESS}/\n"
        if "gate" in fence:
            text += f"gate = gate{self.number}\ngate-module = ringfence\n"
        if fence == "gate":
            # The kernel knows no bound for these disks. The lab keeps within the grace period.
            text += "gate-flight = warn\n"
        return text

    def application_devices(self) -> list[Path]:
        """Return the gates if the fence has them, and else the LUNs."""
        if "gate" in self.cluster.fence.setting:
            return [Path(f"/dev/mapper/gate{self.number}{suffix}") for suffix in ("", ".2", ".3")]
        return [self.device(lun) for lun in DATA_LUNS]

    def tool(self, *argv: object) -> list[object]:
        return [self.cluster.build / "bin/ringfence", "--socket", self.socket, *argv]

    def daemon_command(self) -> list[object]:
        return [self.cluster.build / "bin/ringfenced", "--config", self.config, "--socket", self.socket]

    def service_command(self) -> list[object]:
        """Return the command that runs the application. One run in three is slow to stop."""
        cluster = self.cluster
        linger_ms = self.random.choice((0, 0, self.random.randrange(3 * TIMINGS_MS["lease"])))
        load = [cluster.load, HISTORY, self.name, self.random.randrange(1 << 24), cluster.pause_ms, linger_ms]
        if cluster.fence.setting == "target":
            command = ["unshare", "--mount", Path(__file__).with_name("with-nbd"), cluster.build / "bin/ringfence",
                       self.config, SERVER_ADDRESS, *load, 0]
        else:
            command = [*load, 0 if "gate" in cluster.fence.setting else cluster.data_offset,
                       *self.application_devices()]
        kill_after = "10s" if cluster.fence.setting == "expiry" else "2s"
        return self.tool("run", "--kill-after", kill_after, VOLUME, "--", *command)

    def supervise(self) -> None:
        super().supervise()
        self.supervise_application()

    def supervise_application(self) -> None:
        has_exited = not self.service or self.service.poll() is not None
        if has_exited and self.is_daemon_running() and time.monotonic() > self.service_started + 1:
            self.service_started = time.monotonic()
            self.service = self.start("service", *self.service_command())


class Cluster:
    def __init__(self, fence: str, seed: int, build: Path, load: Path, installed: Path, storage: Storage,
                 host_type: type[Host]) -> None:
        self.fence, self.seed, self.build, self.load, self.storage = FENCES[fence], seed, build, load, storage
        self.installed = installed  # the result of `make install`, for hosts with systemd
        self.area_lun = "quorum" if "reservation" in fence else "raw"
        self.pause_ms = 250 if self.fence.needs_vm else 50
        self.data_offset = 0
        self.hosts = [host_type(self, number) for number in HOSTS]
        self.server = Server(self, 0, DATA_LUNS) if self.fence.setting == "target" else None
        self.machines: list[Machine] = [*self.hosts, *filter(None, [self.server])]
        self.errors: list[Exception] = []  # of background threads

    def start(self) -> None:
        HISTORY.touch()
        (WORK / "hooks").mkdir()
        Path("/run/ringfence").mkdir()
        run("ip", "-batch", "-", stdin="".join(f"link add {name} up type bridge mcast_snooping 0\n"
                                               for name in NETWORKS))
        run(self.build / "bin/ringfence", "keygen", KEY)
        for machine in self.machines:
            machine.boot()
        first, is_whole = self.hosts[0], self.area_lun == "quorum"
        timings_ms = TIMINGS_MS if self.fence.bounds_flight else {**TIMINGS_MS, "grace": SHORT_GRACE_MS}
        timings = [word for name, ms in timings_ms.items() for word in (f"--{name}", f"{ms}ms")]
        area = json.loads(run(*first.enter(), *first.tool(
            "--json", "format", "--yes", "--cluster", "lab", "--nodes", len(HOSTS), "--volume", VOLUME, *timings,
            "--history", 8, "--reserve", "whole" if is_whole else "start", first.device(self.area_lun))))
        self.data_offset = 0 if is_whole else area["volume"][0]["data_offset_bytes"]
        log(f"data-offset {self.data_offset}")
        for machine in self.machines:
            self.start_thread(self.supervise, machine)

    def start_thread(self, function: Callable[..., None], *arguments: object) -> threading.Thread:
        def run_and_report() -> None:
            try:
                function(*arguments)
            except Exception as error:
                self.errors.append(error)
        thread = threading.Thread(target=run_and_report, daemon=True)
        thread.start()
        return thread

    def raise_errors(self) -> None:
        if self.errors:
            raise self.errors[0]

    @staticmethod
    def supervise(machine: Machine) -> None:
        while True:
            with machine.lock:
                if machine.is_up:
                    machine.supervise()
            time.sleep(0.25)

    def last_acks(self) -> dict[str, tuple[float, Host]]:
        """Return the time and host of each workload's last acknowledgement near the end of the history."""
        with HISTORY.open("rb") as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - 16384))
            lines = file.read().decode().split("\n")[1:-1]
        hosts = {host.name: host for host in self.hosts}
        return {event.workload: (event.time / 1e9, hosts[host_of(event.writer)])
                for event in parse(line for line in lines if " ack " in line)}

    def active_host(self) -> Host:
        """Return the host whose application had the last acknowledgement."""
        return max(self.last_acks().values(), key=lambda ack: ack[0], default=(0, self.hosts[0]))[1]

    def wait_for_writes(self) -> None:
        """Wait until every workload has a new acknowledgement."""
        begin = time.monotonic()

        def has_progress() -> bool:
            self.raise_errors()
            return sum(when > begin for when, _ in self.last_acks().values()) == len(WORKLOADS)
        wait_for("an acknowledged write of every workload while no fault is active", has_progress, 0.3)
