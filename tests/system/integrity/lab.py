# SPDX-License-Identifier: GPL-2.0-or-later
"""Run the cluster of one fence under faults: lab.py DIRECTORY.

tests/system/integrity/run starts this program in private namespaces or in a virtual machine. DIRECTORY
holds the images and settings.json, and receives the logs. The last line of timeline.log is
"finished" if the run was complete. Judging the history is left to the caller.
"""
import json
import signal
import sys
import threading
import time
import traceback
from pathlib import Path

from cluster import HOSTS, Cluster, Host
from faults import Faults, Step, plan_bursts
from fences import FENCES, covered_faults
from storage import DiskStorage, ImageStorage, IscsiStorage, Storage
from supervised import SupervisedHost
from system import LOGS, LabError, log, run, spawn

RETRIES = 8  # of a kind of fault that has not taken effect by the end
copy_lock = threading.Lock()


def copy_logs(directory: Path) -> None:
    """Append what is new in each log to its copy. The originals are in memory, so logging never waits."""
    with copy_lock:
        for source in LOGS.iterdir():
            with source.open("rb") as old, (directory / source.name).open("ab") as new:
                old.seek(new.tell())
                new.write(old.read())


def keep_copying_logs(directory: Path) -> None:
    while True:
        time.sleep(10)
        copy_logs(directory)


def run_burst(faults: Faults, steps: list[Step]) -> None:
    """Inject overlapping faults. When all are over, the application must write again."""
    cluster = faults.cluster
    threads = [cluster.start_thread(faults.inject, step) for step in steps]
    for thread in threads:
        thread.join()
    cluster.raise_errors()
    if any(step.kind == "change" for step in steps):
        faults.finish_change()
    cluster.wait_for_writes()
    log("recovered")


def run_faults(cluster: Cluster, fence: str, seed: int, seconds: float) -> None:
    """Run bursts until the time is over and every kind of fault has taken effect."""
    faults, kinds = Faults(cluster), covered_faults(fence)
    deadline = time.monotonic() + seconds
    untried = set(kinds)
    for steps in plan_bursts(fence, seed):
        run_burst(faults, steps)
        untried -= {step.kind for step in steps}
        if not untried and time.monotonic() > deadline:
            break
    # One fault can defeat another: a handover fails while its host is off. Repeat those alone.
    for kind, longest in kinds.items():
        for attempt in range(RETRIES):
            if kind not in faults.effective:
                log(f"repeat {kind} {attempt + 2}")
                run_burst(faults, [Step(kind, 3 * attempt, longest / 2, 0, attempt)])


def record_state(cluster: Cluster) -> None:
    """Log what helps to explain a run that cannot continue."""
    commands: list[list[object]] = [[*host.enter(), *host.tool("status")] for host in cluster.hosts if host.is_up]
    commands.append(["ps", "-eLo", "pid,stat,wchan:30,args"])
    for command in commands:
        spawn("state", "timeout", "--signal", "KILL", 10, *command).wait()


def run_lab(cluster: Cluster, fence: str, seed: int, seconds: float) -> None:
    cluster.start()
    cluster.wait_for_writes()
    log("started")
    run_faults(cluster, fence, seed, seconds)
    # Dirty pages that a standby still has would be written back sooner or later.
    active = cluster.active_host()
    for host in cluster.hosts:
        if host is not active:
            spawn("state", "sync", *host.application_devices()).wait()
    cluster.wait_for_writes()
    for machine in sorted(cluster.machines, key=lambda machine: machine is active):
        machine.power_off()
    cluster.raise_errors()


def create_storage(fence: str, directory: Path, iscsistart: Path) -> Storage:
    if not FENCES[fence].needs_vm:
        return ImageStorage(directory)
    return IscsiStorage(HOSTS, iscsistart) if "reservation" in fence else DiskStorage()


def main() -> None:
    directory = Path(sys.argv[1])
    settings = json.loads((directory / "settings.json").read_text())
    fence, seed = settings["fence"], settings["seed"]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    run("ip", "link", "set", "lo", "up")
    LOGS.mkdir(parents=True)
    threading.Thread(target=keep_copying_logs, args=(directory,), daemon=True).start()
    cluster = storage = None
    try:
        storage = create_storage(fence, directory, Path(settings["iscsistart"]))
        cluster = Cluster(fence, seed, Path(settings["build"]), Path(settings["load"]), directory / "installed",
                          storage, SupervisedHost if FENCES[fence].is_supervised else Host)
        run_lab(cluster, fence, seed, settings["seconds"])
        log("finished")
    except Exception as error:
        log(f"aborted: {error if isinstance(error, LabError) else traceback.format_exc()}")
        if cluster:
            record_state(cluster)
    finally:
        copy_logs(directory)
        # The FUSE connections and the cgroups of a container would outlast the namespaces.
        for host in cluster.hosts if cluster and cluster.fence.is_supervised else []:
            if host.is_up:
                host.power_off()
        if isinstance(storage, ImageStorage):
            storage.detach_all()


if __name__ == "__main__":
    main()
