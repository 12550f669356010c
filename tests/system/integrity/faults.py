# SPDX-License-Identifier: GPL-2.0-or-later
"""The faults, and their seeded schedule. fences.py states which of them apply to which fence.

The method of a fault returns when the fault is over. Its result is whether the fault took effect.
"""
import random
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from cluster import VOLUME, Cluster, Host, Machine
from fences import ALONE, BRIEF, TIMINGS_MS, covered_faults
from storage import MultipathAttachment, path_fault
from system import WAIT_LIMIT_S, log, wait_for

# Process names, which the kernel truncates to 15 characters.
FENCER = "ringfence-fence"
SUPERVISOR = "ringfence-super"
HELPERS = (FENCER, "ringfence-will", "ringfence-start", "ringfence-hooks")

HANDOVER_S = 20  # includes an application that is slow to stop
RETRANSMIT_GAP_S = 7.5  # just after the TCP retransmission at about 7 s; see reconnect_client

# These faults first run alone, because another fault often removes the stale cache or the old
# connection. Which request of an old connection arrives is a matter of chance.
OPENING = ("standby-reader", "reconnect-client", "reconnect-client", "reconnect-client")

# Reads the start of each device through the page cache, and keeps the devices open for $1 seconds.
READER_SCRIPT = """
exec 3<"$2" 4<"$3" 5<"$4"
dd bs=64k count=1 skip="$5" iflag=skip_bytes status=none <&3 >/dev/null
dd bs=1M count=2 status=none <&4 >/dev/null
dd bs=64k count=2 status=none <&5 >/dev/null
exec sleep "$1"
"""


class Step(NamedTuple):
    kind: str
    delay_s: float  # from the start of the burst
    seconds: float
    host_offset: int  # from the active host, which is 0
    variant: int  # chooses among the forms of a fault


def plan_bursts(fence: str, seed: int) -> Iterator[list[Step]]:
    """Yield bursts of overlapping faults. After the opening, each round contains every kind once."""
    rng = random.Random(f"{fence} {seed}")
    longest, alone = covered_faults(fence), ALONE.get(fence, set())
    yield from ([Step(kind, 1, 8, 0, rng.randrange(1 << 16))] for kind in OPENING if kind in longest)
    host_offsets = [0]  # the first round is all that a short run has, so it aims at the active host
    while True:
        kinds = rng.sample(list(longest), len(longest))
        while kinds:
            size = rng.randint(3, 5)
            steps = [Step(kind, rng.uniform(0, 6), longest[kind] * rng.uniform(0.3, 1), rng.choice(host_offsets),
                          rng.randrange(1 << 16)) for kind in kinds[:size]]
            yield [step for step in steps if step.kind not in alone]
            yield from ([step] for step in steps if step.kind in alone)
            del kinds[:size]
        host_offsets = [0, 0, 0, 1, 2]


class Faults:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.effective: set[str] = set()
        self.stall_lock = threading.Lock()

    def inject(self, step: Step) -> None:
        time.sleep(step.delay_s)
        host = self.next_host(self.cluster.active_host(), step.host_offset)
        log(f"begin {step.kind} {host.name} {step.seconds:.1f} s variant {step.variant}")
        took_effect = getattr(self, step.kind.replace("-", "_"))(host, step)
        log(f"{'done' if took_effect else 'no-effect'} {step.kind} {host.name}")
        if took_effect:
            self.effective.add(step.kind)

    def next_host(self, host: Host, offset: int) -> Host:
        """Return the host at that offset or, if it is off, the next one that is up."""
        hosts = self.cluster.hosts
        order = [hosts[(hosts.index(host) + offset + skip) % len(hosts)] for skip in range(len(hosts))]
        return next((each for each in order if each.is_up), order[0])

    @staticmethod
    def succeeds(process: subprocess.Popen[bytes] | None) -> bool:
        return process is not None and process.wait(WAIT_LIMIT_S) == 0

    def run_tool(self, host: Host, *argv: object) -> bool:
        return self.succeeds(host.start("commands", *host.tool(*argv)))

    # Kills

    @staticmethod
    def stop_daemon(machine: Machine, number: signal.Signals, seconds: float, *helpers: str) -> bool:
        with machine.lock:
            if not (machine.is_up and machine.daemon and machine.is_daemon_running()):
                return False
            machine.daemon_holds += 1
            if helpers:
                machine.send_signal(number, *helpers)
            machine.signal_daemon(number)
        time.sleep(seconds)
        with machine.lock:
            machine.daemon_holds -= 1
        return True

    def kill_daemon(self, host: Host, step: Step) -> bool:
        return self.stop_daemon(host, signal.SIGKILL, step.seconds)

    def restart_daemon(self, host: Host, step: Step) -> bool:
        return self.stop_daemon(host, (signal.SIGUSR2, signal.SIGKILL, signal.SIGTERM)[step.variant % 3], 0)

    def kill_fencer(self, host: Host, step: Step) -> bool:
        """Kill the fencer, alone or with the daemon and its other helpers."""
        if step.variant % 2:
            return self.stop_daemon(host, signal.SIGKILL, step.seconds, *HELPERS)
        return host.send_signal(signal.SIGKILL, FENCER) > 0

    def kill_application(self, host: Host, step: Step) -> bool:
        return self.cluster.active_host().send_signal(signal.SIGKILL, "rf-load") > 0

    def kill_supervisor(self, host: Host, step: Step) -> bool:
        return host.send_signal(signal.SIGKILL, SUPERVISOR) > 0

    @staticmethod
    def power_cycle(machine: Machine, seconds: float) -> bool:
        machine.power_off()
        time.sleep(seconds)
        machine.boot()
        return True

    def kill_host(self, host: Host, step: Step) -> bool:
        return self.power_cycle(host, step.seconds)

    # Freezes

    @staticmethod
    def freeze(host: Host, seconds: float, *names: str) -> bool:
        with host.lock:
            frozen = host.send_signal(signal.SIGSTOP, *names)
        time.sleep(seconds)
        with host.lock:
            host.send_signal(signal.SIGCONT, *names)
        return frozen > 0

    def freeze_daemon(self, host: Host, step: Step) -> bool:
        return self.freeze(host, step.seconds, "ringfenced")

    def freeze_fencer(self, host: Host, step: Step) -> bool:
        """Freeze the fencer, alone or with the daemon and its other helpers."""
        return self.freeze(host, step.seconds, FENCER, *("ringfenced", *HELPERS) * (step.variant % 2))

    def freeze_supervisor(self, host: Host, step: Step) -> bool:
        return self.freeze(host, step.seconds, SUPERVISOR)

    def freeze_processes(self, host: Host, step: Step) -> bool:
        return self.freeze(host, step.seconds)

    def pause_host(self, host: Host, step: Step) -> bool:
        """Freeze all processes, and hold the I/O of the kernel as well."""
        with self.broken_paths(host, "queue", True):
            return self.freeze(host, step.seconds)

    # Network and storage

    @contextmanager
    def broken_paths(self, host: Host, state: str, includes_area: bool) -> Iterator[bool]:
        """Cut the paths to the data or make them queue. Yields whether the host was up."""
        with ExitStack() as stack:
            with host.lock:
                was_up = host.is_up
                attachments = [attachment for lun, attachment in host.attachments.items()
                               if includes_area or lun != "quorum"]
                if self.cluster.server:
                    stack.enter_context(host.link_cut("storage"))
            if includes_area or not self.cluster.server:
                stack.enter_context(path_fault(attachments, state))
            yield was_up

    @contextmanager
    def bounded_stall(self) -> Iterator[None]:
        """Keep stalls apart where the guarantee bounds the in-flight time, because they would add up."""
        if not self.cluster.fence.bounds_flight:
            yield
            return
        with self.stall_lock:
            yield
            time.sleep(TIMINGS_MS["grace"] / 1000)

    def cut_network(self, host: Host, step: Step) -> bool:
        with host.link_cut("cluster"):
            time.sleep(step.seconds)
        return True

    def cut_one_path(self, host: Host, step: Step) -> bool:
        with host.lock:
            maps = [each for each in host.attachments.values() if isinstance(each, MultipathAttachment)]
        for each in maps:
            each.cut_one_path(step.variant % 2)
        time.sleep(step.seconds)
        for each in maps:
            each.cut_one_path(None)
        return bool(maps)

    def cut_paths(self, host: Host, step: Step) -> bool:
        with self.broken_paths(host, "cut", step.variant % 3 > 0) as was_up:
            time.sleep(step.seconds)
        return was_up

    def queue_paths(self, host: Host, step: Step) -> bool:
        """Queue I/O. In one variant the volume is handed back at once when the paths return."""
        with self.bounded_stall(), self.broken_paths(host, "queue", step.variant % 3 > 0) as was_up:
            time.sleep(step.seconds)
        if step.variant % 2:
            self.move_to(host)
        return was_up

    def stall_back_end(self, host: Host, step: Step) -> bool:
        with self.bounded_stall():
            self.cluster.storage.stall(step.seconds)
        return True

    def restart_server(self, host: Host, step: Step) -> bool:
        assert self.cluster.server
        return self.stop_daemon(self.cluster.server, (signal.SIGKILL, signal.SIGTERM)[step.variant % 2],
                                step.seconds / 4)

    def reset_server(self, host: Host, step: Step) -> bool:
        """Cut the power of the storage host, which loses its page cache."""
        assert self.cluster.server
        return self.power_cycle(self.cluster.server, step.seconds / 4)

    def reconnect_client(self, host: Host, step: Step) -> bool:
        """Kill the NBD client while its requests cannot reach the server. TCP keeps retransmitting them.

        The link returns between the retransmissions at about 7 s and 13 s, so that the next client
        can write before the old requests arrive.
        """
        host = self.cluster.active_host()
        with host.link_cut("storage"):
            time.sleep(RETRANSMIT_GAP_S)
            killed = host.send_signal(signal.SIGKILL, "nbdfuse", "rf-load")
        time.sleep(RETRANSMIT_GAP_S)
        return killed > 0

    # Administration

    def move_to(self, host: Host) -> bool:
        """Request a handover. Return whether the application then wrote on that host."""
        active = self.cluster.active_host()
        if active is host or not self.run_tool(active, "handover", "--timeout", 0, "--to", host.number, VOLUME):
            return False
        deadline = time.monotonic() + HANDOVER_S
        wait_for("a handover", lambda: self.cluster.active_host() is not active or time.monotonic() > deadline, 0.3)
        return self.cluster.active_host() is host

    def handover(self, host: Host, step: Step) -> bool:
        return self.move_to(self.next_host(self.cluster.active_host(), 1 + step.variant % 2))

    def failback(self, host: Host, step: Step) -> bool:
        """Hand the volume over, and take it back when another host has written."""
        first = self.cluster.active_host()
        if not self.handover(host, step):
            return False
        time.sleep(BRIEF)
        return self.move_to(first)

    def unmount(self, host: Host, step: Step) -> bool:
        """Unmount a filesystem under the running application, which must not write to the mount point."""
        directory = ("/srv/ext4", "/srv/xfs")[step.variant % 2]
        return self.succeeds(self.cluster.active_host().start("commands", "umount", "--lazy", directory))

    def change(self, host: Host, step: Step) -> bool:
        """Change the lease. If another fault interrupts the command, finish_change() completes it."""
        lease_ms = TIMINGS_MS["lease"] + 1 + step.variant % 1000
        return self.run_tool(host, "change", "--yes", "--config", host.config, "--lease", f"{lease_ms}ms")

    def finish_change(self) -> None:
        host = self.cluster.active_host()
        self.run_tool(host, "change", "--yes", "--config", host.config, "--finish")

    def maintenance(self, host: Host, step: Step) -> bool:
        is_on = self.run_tool(host, "maintenance", "on", "--config", host.config, "--reason", "test",
                              "--for", f"{round(step.seconds)}s")
        time.sleep(step.seconds / 2)
        if step.variant % 2:
            self.run_tool(host, "maintenance", "off", "--config", host.config)
        return is_on

    def standby_reader(self, host: Host, step: Step) -> bool:
        """Read on a standby as a backup does, and hand the volume to it while the devices are open."""
        standby = self.next_host(self.cluster.active_host(), 1 + step.variant % 2)
        offset = 0 if "gate" in self.cluster.fence.setting else self.cluster.data_offset
        with standby.lock:
            reader = standby.is_up and standby.start("commands", "sh", "-ec", READER_SCRIPT, "sh", step.seconds,
                                                     *standby.application_devices(), offset)
        time.sleep(step.seconds / 2)
        self.move_to(standby)
        return self.succeeds(reader or None)
