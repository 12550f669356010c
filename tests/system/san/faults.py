# SPDX-License-Identifier: GPL-2.0-or-later
"""The faults and operations of the demonstration. Each starts on a protected cluster and returns a remark."""
import json
import re
import time
from collections.abc import Callable

from arrays import ARRAY
from client import Client
from lab import A, B, LAN, NETWORKS, PATH1, PATH2, TAIL, WORK, Guest, read_medium, require, wait_until

CONFIG = "/etc/ringfence/ringfence.conf"
QUORUM_BY_WWN = f"/dev/disk/by-id/wwn-0x{ARRAY.wwid('quorum')[1:]}"


def wait_until_protected() -> None:
    """Wait until either host could fail. The faults of a complete run use up the handovers of one hour."""
    for host in (A, B):
        host.wait_for("ringfence status --check || ringfence status --json | grep -q 'cause.: *.handover-limit'")


def wait_until_unprotected(host: Guest) -> None:
    host.wait_for("ringfence status | head -n 1 | grep 'NOT protected'")


def read_last_sector() -> bytes:
    return read_medium(-512, 512)


class Trial:
    """The state of the cluster before one fault, and the time limits that the fault has exceeded."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.leader = client.wait_for_write()
        self.standby = B if self.leader is A else A
        self.epoch = self.leader.query("leader vol0")["epoch"]
        self.exceeded: list[str] = []

    def check_time(self, what: str, seconds: float, limit: float) -> str:
        remark = f"{what} after {seconds:.2f} s (limit {limit:.2f} s)"
        if seconds > limit:
            self.exceeded.append(remark)
        return remark

    def require_same_leader(self) -> str:
        self.client.wait_for_write()
        wait_until_protected()
        require(self.leader.query("leader vol0")["epoch"] == self.epoch, "The fault caused a failover.")
        return "no failover"

    def time_takeover(self, inject: Callable[[], object]) -> str:
        # This is the row "Crash, fence at the storage" of ringfence-timing(7): S + HB + C + one preempt.
        limit = self.standby.query("timing")["failover_target_ms"] / 1000
        self.standby.run("systemd-run --nice=-20 --service-type=exec /srv/rf-demo-probe vol0 /dev/mapper/vol0")
        before, start = read_last_sector(), time.monotonic()
        inject()
        wait_until("the standby writes", lambda: read_last_sector() != before, interval=0.01)
        remark = self.check_time("first write", time.monotonic() - start, limit)
        self.client.wait_for_write(self.standby)
        wait_until_unprotected(self.standby)
        return remark

    def reboot(self, *hosts: Guest) -> str:
        boots = [host.run("cat /proc/sys/kernel/random/boot_id").strip() for host in hosts]
        for host in hosts:
            host.attempt("systemctl reboot")
            host.disconnect()
        for host, boot in zip(hosts, boots):
            host.wait_for(f"! grep {boot} /proc/sys/kernel/random/boot_id")
        wait_until_protected()
        for host in hosts:
            shutdown = host.run("journalctl -b -1 -o cat").rpartition("System is rebooting")[2]
            require("Stopped open-iscsi" in shutdown, f"{host.name} did not log its shutdown.")
            errors = re.findall(r".*(?:Failed with result|Cannot dismantle|I/O error|unhealthy).*", shutdown)
            require(not errors, f"The shutdown of {host.name} was not clean: {errors}")
        # Only after a power failure does a node first watch its slot for the suspect timeout (ringfence-timing(7)).
        return self.check_time("joined", max(map(measure_join, hosts)), A.query("timing")["suspect_ms"] / 1000)


def read_event_uptime(host: Guest, event: str) -> float:
    """Return the uptime in seconds at which the daemon first logged an event.

    The fields with two underscores tell when journald received the entry (systemd.journal-fields(7)), which can be
    much later on a booting host. The time of sending exists only on the real-time clock.
    """
    entries = map(json.loads, host.run("journalctl -b -u ringfenced -o json").splitlines())
    entry = next(entry for entry in entries if entry["MESSAGE"].startswith(f"{event} "))
    delay = int(entry["__REALTIME_TIMESTAMP"]) - int(entry["_SOURCE_REALTIME_TIMESTAMP"])
    return (int(entry["__MONOTONIC_TIMESTAMP"]) - delay) / 1e6


def measure_join(host: Guest) -> float:
    """Return the seconds until the join, from the version line that the daemon logs after opening its storage."""
    return read_event_uptime(host, "joined") - read_event_uptime(host, "ringfenced")


def power_off_leader(trial: Trial) -> str:
    remark = trial.time_takeover(trial.leader.power_off)
    trial.leader.power_on()
    return remark


def pause_leader(trial: Trial) -> str:
    remark = trial.time_takeover(lambda: trial.leader.control("stop"))
    trial.leader.disconnect()
    trial.leader.control("cont")
    return remark


def cut_active_path(trial: Trial) -> str:
    """Cut the path that carries the leader's I/O to the quorum LUN."""
    disk = re.findall(r"status=active\n.*? (sd\w+) ", trial.leader.run("multipathd show map quorum topology"))[0]
    path = PATH1 if NETWORKS[PATH1] in trial.leader.run(f"udevadm info -q property /dev/{disk}") else PATH2
    trial.leader.cut(path)
    wait_until_unprotected(trial.standby)
    trial.leader.wait_for("[ $(multipathd show topology | grep -c 'failed faulty') -ge 2 ]")
    trial.client.wait_for_write()
    trial.leader.connect(path)
    return trial.require_same_leader()


def cut_path_with_area_named(name: str) -> Callable[[Trial], str]:
    def inject(trial: Trial) -> str:
        for host in (trial.standby, trial.leader):
            host.run(f"sed -i 's,^area = .*,area = {name},' {CONFIG} && grep {name} {CONFIG} && "
                     "systemctl restart ringfenced")
            wait_until_protected()
        return cut_active_path(Trial(trial.client))
    return inject


def cut_leader(*networks: int) -> Callable[[Trial], str]:
    def inject(trial: Trial) -> str:
        trial.leader.disconnect()
        trial.leader.cut(*networks)
        trial.client.wait_for_write(trial.standby)
        wait_until_unprotected(trial.standby)
        trial.leader.connect(*networks)
        return "failover"
    return inject


def cut_array(seconds: int) -> None:
    ARRAY.cut(PATH1, PATH2)
    time.sleep(seconds)
    ARRAY.connect(PATH1, PATH2)


def stall_array(trial: Trial) -> str:
    cut_array(15)
    return trial.require_same_leader()


def lose_array(trial: Trial) -> str:
    cut_array(100)
    start = time.monotonic()
    trial.client.wait_for_write()
    return f"resumed {time.monotonic() - start:.1f} s after its return"


def keep_unsynced_file(inject: Callable[[Trial], object]) -> Callable[[Trial], str]:
    """Require that a file without a sync survives the event, and that the filesystem was unmounted cleanly."""
    def run(trial: Trial) -> str:
        line = f"unsynced-{trial.epoch}"
        trial.leader.run(f"echo {line} >/srv/data/note")
        inject(trial)
        trial.client.wait_for_write(trial.standby)
        trial.standby.run(f"grep -x {line} /srv/data/note")
        trial.standby.run("dmesg | grep 'XFS.*Ending' | tail -n 1 | grep 'clean mount'")
        return "unsynced file kept, clean unmount"
    return run


def kill_service(trial: Trial) -> None:
    """Kill the service until it moves. The first two failures must end with a restart on the same host."""
    for _ in range(2):
        pid = trial.leader.run("systemctl show -P MainPID my && systemctl kill -s KILL my").strip()
        trial.leader.wait_for(f"! systemctl show -P MainPID my | grep -xE '0|{pid}' && ringfence status --check")
        trial.require_same_leader()
    trial.leader.run("systemctl kill -s KILL my")


def run_failover_test(trial: Trial) -> str:
    trial.leader.run("echo tested >/srv/data/test-note")
    report = trial.standby.query("doctor --test-failover --yes")
    require(report["result"] == "passed", f"The failover test did not pass: {report}")
    (test,) = (test for host in report["hosts"] for test in host["rounds"])
    require([path["answer"] for path in test["paths"]] == ["rejected"] * 2, f"A path was not checked: {test}")
    require(test["volumes"][0]["excluded_by"] == "aborted", f"The leader was not evicted: {test}")
    for (device,) in (host["devices"] for host in report["hosts"]):
        require("LIO" in device["array"] and (device["transport"], device["paths"]) == ("iscsi", 2),
                f"The description of the storage is wrong: {device}")
    trial.leader.run("grep tested /srv/data/test-note")
    trial.standby.run("dmesg | grep 'XFS.*Ending' | tail -n 1 | grep 'clean mount'")
    return f"rejected on 2 paths, reported outage {test['outage_ms'] / 1000:.1f} s"


def grow_lun(trial: Trial) -> str:
    old_size = (WORK / "data.lun").stat().st_size
    size = 2 * old_size - TAIL
    ARRAY.control("block_resize", device="data", size=size)
    trial.leader.run("ringfence grow data")
    require(int(trial.leader.run("findmnt -bno SIZE /srv/data")) > old_size, "The filesystem did not grow.")
    for host in (A, B):
        host.wait_for(f"[ $(blockdev --getsize64 /dev/mapper/vol0) = {size} ]")
    return trial.require_same_leader()


FAULTS: dict[str, tuple[str, Callable[[Trial], str]]] = {
    "power": ("Leader powered off", power_off_leader),
    "pause": ("Leader paused", pause_leader),
    "path": ("One path cut", cut_active_path),
    "path-wwn": ("One path cut, area by WWN", cut_path_with_area_named(QUORUM_BY_WWN)),
    "storage": ("Both paths of the leader cut", cut_leader(PATH1, PATH2)),
    "stall": ("Array unreachable for 15 s", stall_array),
    "array": ("Array unreachable for 100 s", lose_array),
    "lan": ("Leader's LAN cut", keep_unsynced_file(cut_leader(LAN))),
    "reboot": ("Leader rebooted", lambda trial: trial.reboot(trial.leader)),
    "reboot-next": ("Next leader rebooted", lambda trial: trial.reboot(trial.leader)),
    "reboot-both": ("Both hosts rebooted", lambda trial: trial.reboot(A, B)),
    "grow": ("LUN grown", grow_lun),
    "move": ("Planned move", keep_unsynced_file(lambda trial: trial.standby.run("ringfence move data"))),
    "handover": ("Handover", keep_unsynced_file(lambda trial: trial.leader.run("ringfence handover vol0"))),
    "test": ("Failover test", run_failover_test),
    "service": ("Service killed three times", keep_unsynced_file(kill_service)),
}
