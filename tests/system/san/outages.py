# SPDX-License-Identifier: GPL-2.0-or-later
"""The events of bench-outage. Each starts on a protected cluster, and yields its outages with their floors."""
import re
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from client import INTERVAL_S, Client
from faults import Trial, cut_active_path, measure_join, wait_until_protected
from floor import Floor, empty_log
from lab import A, B, LAN, Host, read_setup_commands, require

# Each phase of a failover ends with the last journal line of the new leader that matches its pattern.
# The journal stamps a line when it reads it, so the lines of two programs can appear in the wrong order.
PHASES = {
    "decide": r"ringfenced\S* decided ",
    "fence": r"ringfenced\S* active ",
    "device": r"vol0: Opened the devices",
    "mount": r"data: Mounted ",
}
# A session fails after the interval and the timeout of its ping (iscsid.conf), and multipathd then waits
# for fast_io_fail_tmo (multipath.conf(5)). Each is 5 s by default.
ISCSI_TIMEOUTS_S = 15
SHORT_TIMEOUTS_S = 4
# The outage of these events should not exceed this multiple of its floor.
GOALS = {"ringfence move": 1.5, "The leader reboots": 1.5, "The LAN cable is pulled": 2.0, "The leader is paused": 1.2,
         "The leader loses power": 1.2}


class Sample(NamedTuple):
    title: str
    outage: float
    floor: float
    phases: dict[str, float] = {}


def read_journal_times(host: Host, patterns: dict[str, str]) -> dict[str, float]:
    """Return the time of the last journal line that matches each pattern, on the clock of this machine."""
    boot = min(-float(host.run("read up _ </proc/uptime; echo $up")) + time.monotonic() for _ in range(3))
    journal = host.run("journalctl -b -n 400 -o short-monotonic")
    host.file("journal").write_text(journal)
    times = {}
    for name, pattern in patterns.items():
        stamps = re.findall(rf"^\[ *([\d.]+)\] .*{pattern}", journal, re.M)
        require(stamps, f"Host {host.name} did not log `{pattern}`.")
        times[name] = boot + float(stamps[-1])
    return times


class Bench:
    def __init__(self) -> None:
        self.client, self.floor = Client(), Floor()
        self.suspect = float(A.query("timing")["suspect_ms"]) / 1000

    def measure(self, event: str) -> Iterator[Sample]:
        wait_until_protected()
        yield from EVENTS[event](self, Trial(self.client))
        require(self.client.count_lost(self.client.wait_for_write()) == 0, "Acknowledged writes were lost.")

    def measure_floor(self, trial: Trial, is_orderly: bool) -> float:
        self.client.is_sending = False
        hosts = trial.leader, trial.standby
        floor = self.floor.measure_move(*hosts) if is_orderly else self.suspect + self.floor.measure_takeover(*hosts)
        self.client.is_sending = True
        return floor

    def fail_over(self, title: str, trial: Trial, inject: Callable[[], object], is_orderly: bool) -> Sample:
        floor = self.measure_floor(trial, is_orderly)
        trial.leader.run("sync")
        empty_log(trial.leader, "/srv/data")
        require(self.client.wait_for_write() is trial.leader, "The service moved without a fault.")
        start = time.monotonic()
        inject()
        self.client.wait_for_write(trial.standby)
        end = self.client.find_first_write(trial.standby, start)
        begin = max(ack.received for ack in self.client.acks if ack.received < end)
        phases = {name: at - begin for name, at in read_journal_times(trial.standby, PHASES).items()}
        return Sample(title, end - begin, floor, phases)


def move(bench: Bench, trial: Trial) -> Iterator[Sample]:
    yield bench.fail_over("ringfence move", trial, lambda: trial.leader.run("ringfence move data"), True)


def power(bench: Bench, trial: Trial) -> Iterator[Sample]:
    yield bench.fail_over("The leader loses power", trial, trial.leader.power_off, False)
    start = time.monotonic()
    trial.leader.power_on()
    wait_until_protected()
    require(bench.client.wait_for_write() is trial.standby, "The service moved to the host that returned.")
    yield Sample("It returns", bench.client.find_longest_gap(start), INTERVAL_S)
    yield Sample("Its wait to be a standby", measure_join(trial.leader), bench.suspect)


def pause(bench: Bench, trial: Trial) -> Iterator[Sample]:
    yield bench.fail_over("The leader is paused", trial, lambda: trial.leader.control("stop"), False)
    trial.leader.disconnect()
    trial.leader.control("cont")


def reboot(bench: Bench, trial: Trial) -> Iterator[Sample]:
    def inject() -> None:
        trial.leader.attempt("systemctl reboot")
        trial.leader.disconnect()

    boot = trial.leader.run("cat /proc/sys/kernel/random/boot_id").strip()
    yield bench.fail_over("The leader reboots", trial, inject, True)
    trial.leader.wait_for(f"! grep {boot} /proc/sys/kernel/random/boot_id")


def cable(bench: Bench, trial: Trial) -> Iterator[Sample]:
    def plug(is_up: bool) -> None:
        trial.leader.disconnect()
        trial.leader.control("set_link", name=f"n{LAN}", up=is_up)

    yield bench.fail_over("The LAN cable is pulled", trial, lambda: plug(False), True)
    plug(True)
    # Within the recovery time of rule COMMON_FAULT, the next round would count as a part of this outage.
    wait_until_protected()
    time.sleep(trial.leader.query("timing")["isolation_ms"] / 1000)


def both(bench: Bench, trial: Trial) -> Iterator[Sample]:
    """Measure from the moment when the daemon of the only host has found its storage."""
    floor = bench.measure_floor(trial, False)
    for host in (A, B):
        host.run("sync")
    empty_log(trial.leader, "/srv/data")
    start = time.monotonic()
    for host in (A, B):
        host.power_off()
    trial.standby.power_on()
    bench.client.wait_for_write(trial.standby)
    opened = read_journal_times(trial.standby, {"opened": r"ringfenced\S* ringfenced "})["opened"]
    yield Sample("One of two hosts returns", bench.client.find_first_write(trial.standby, start) - opened, floor)
    trial.leader.power_on()
    wait_until_protected()


def path(bench: Bench, trial: Trial) -> Iterator[Sample]:
    start = time.monotonic()
    cut_active_path(trial)
    yield Sample("One path fails", bench.client.find_longest_gap(start), ISCSI_TIMEOUTS_S)


def short_path(bench: Bench, trial: Trial) -> Iterator[Sample]:
    """Cut a path with the shorter timeouts of the example. They stay in effect, so this event is the last."""
    if not A.succeeds("grep -x 1 /sys/class/iscsi_session/*/recovery_tmo"):
        for host, command in read_setup_commands("man/ringfence-reservation.7.md", "short-timeouts"):
            host.run(command)
        trial.reboot(A, B)
        trial = Trial(bench.client)
    start = time.monotonic()
    cut_active_path(trial)
    yield Sample("The same, short timeouts", bench.client.find_longest_gap(start), SHORT_TIMEOUTS_S)


EVENTS = {event.__name__: event for event in (move, pause, cable, path, reboot, power, both, short_path)}
