# SPDX-License-Identifier: GPL-2.0-or-later
"""The cases of `make check-arrays` in which an iSCSI path without a registration returns during an epoch."""
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

from arrays import PORTALS
from clusters import RECOVERY_S, Cluster, Pool, Trial, expect_no_disruption, stop_daemon
from lab import BUILD, PATH1, PATH2, A, B, Host, read_medium, require, wait_until

LIBRARY = BUILD / "lib/rf-breakpoints.so"
# These are service actions of PERSISTENT RESERVE OUT.
REGISTER, PREEMPT, PREEMPT_AND_ABORT = 0, 4, 5
BLOCK_BYTES = 4096
# The writer below the fence sends ten writes in this time.
WRITES_S = 1
LIST_FENCERS = "pidof ringfence-fencer"
DATA_DISKS = "$(ls /sys/class/scsi_disk/*:0/device/block | grep '^sd')"
LIST_HOLDS = "losetup --noheadings --output NAME"


class Breakpoint:
    """Stops each thread of a host's fencer at a command, until the end of a `with` block. See breakpoints.c."""

    def __init__(self, host: Host, place: str, action: int) -> None:
        self.host, self.file = host, f"/run/breakpoints/{place}-{action}"
        self.holder = host.run(f"mkdir -p /run/breakpoints; exec 9>{self.file}; flock 9; "
                               "sleep infinity </dev/null >/dev/null 2>&1 & echo $!")

    def __enter__(self) -> "Breakpoint":
        return self

    def __exit__(self, *error: object) -> None:
        self.release()

    def wait(self) -> None:
        self.host.wait_for(f'grep -e "-> FLOCK .*:$(stat -c %i {self.file}) " /proc/locks', 60)

    def release(self) -> None:
        if self.holder:
            self.host.run(f"kill {self.holder}")
        self.holder = ""


def replace_fencer(host: Host) -> None:
    old = host.run(f"echo $({LIST_FENCERS}); kill -KILL $({LIST_FENCERS})")
    host.wait_for(f"{LIST_FENCERS} && ! kill -0 {old}")


def preload_breakpoints(host: Host) -> None:
    """The host must not lead a volume, because the gate closes when its fencer dies."""
    # An upload would crash a fencer that has mapped the file.
    if not host.succeeds(f"[ -e {LIBRARY.name} ]"):
        host.upload(LIBRARY)
    host.run(f"echo /srv/{LIBRARY.name} >/etc/ld.so.preload")
    replace_fencer(host)


def set_session(host: Host, path: int, is_up: bool) -> None:
    host.run(f"iscsiadm -m node -p {PORTALS[path]} --{'login' if is_up else 'logout'}")


@contextmanager
def stop_before_register(trial: Trial, set_path: Callable[[Host, int, bool], None]) -> Iterator[Breakpoint]:
    """Give the other host a new key without its optimized path, and restore that path. Yield when it is held."""
    cluster, host = trial.cluster, trial.other
    with ExitStack() as cleanup:
        for each in (A, B):
            cleanup.callback(each.run, "rm -f /etc/ld.so.preload")
        set_path(host, PATH1, False)
        try:
            preload_breakpoints(host)
            cluster.array.wait_for_paths(host, per_lun=1)
            cluster.give_new_key(host)
            preload_breakpoints(trial.active)
            before = cleanup.enter_context(Breakpoint(host, "before", REGISTER))
        finally:
            set_path(host, PATH1, True)
        before.wait()
        yield before


@contextmanager
def write_below_fence(cluster: Cluster, host: Host) -> Iterator[int]:
    """Write a counter to the multipath device, where only the array can reject it. Yield the offset of the block."""
    offset = cluster.place_canary(host)
    before = read_medium(offset, BLOCK_BYTES)
    writer = host.run(f"rf-demo-pool write {cluster.array.device('data')} {offset // BLOCK_BYTES} "
                      "</dev/null >/dev/null 2>&1 & echo $!")
    try:
        wait_until(f"{host.name} writes below its fence", lambda: read_medium(offset, BLOCK_BYTES) != before, 30, 0.1)
        yield offset
    finally:
        host.run(f"kill {writer}")


def force_paths_into_map(host: Host) -> None:
    """Make multipathd use each path that the kernel allows. A new table begins with all of its paths active."""
    host.run(f"multipathd reconfigure && for disk in {DATA_DISKS}; do multipathd add path $disk; done; :")


def require_held(cluster: Cluster, host: Host) -> None:
    paths = cluster.array.list_path_devices(host, "data")
    require(len(paths) == 1, f"The map of {host.name} has these paths instead of only the registered one: {paths}")


@contextmanager
def expect_no_stale_write(survivor: Host, offset: int) -> Iterator[None]:
    """Judge the medium. The survivor cannot remove a late key meanwhile, because that would hide a fault."""
    before = read_medium(offset, BLOCK_BYTES)
    with Breakpoint(survivor, "before", PREEMPT), Breakpoint(survivor, "before", PREEMPT_AND_ABORT):
        yield
        time.sleep(WRITES_S)
        require(read_medium(offset, BLOCK_BYTES) == before, "STALE WRITE: the fenced host has changed the medium.")


def send_late_register(host: Host, before: Breakpoint, after: Breakpoint) -> None:
    """Continue until the array has accepted the REGISTER. A unit attention of the failover would reject it."""
    host.run(f"for disk in {DATA_DISKS}; do sg_turs -n 3 /dev/$disk; done; :")
    before.release()
    after.wait()


def wait_for_recovery(cluster: Cluster, host: Host, offset: int, block: bytes) -> None:
    cluster.rejoin(host)
    cluster.array.wait_for_paths(host)
    host.wait_for(f'[ -z "$({LIST_HOLDS})" ]', RECOVERY_S)
    require(read_medium(offset, BLOCK_BYTES) == block, "STALE WRITE: a write has landed during the recovery.")


def add_late_path(trial: Trial) -> str:
    """A host gets a new key without its first path, which appears under load and must then carry all writes."""
    cluster, host = trial.cluster, trial.other
    set_session(host, PATH1, False)
    try:
        cluster.give_new_key(host)
    except BaseException:
        set_session(host, PATH1, True)
        raise
    with expect_no_disruption(cluster):
        set_session(host, PATH1, True)
        cluster.array.wait_for_paths(host)
        set_session(host, PATH2, False)
        try:
            cluster.wait_for_write_of(host)
        finally:
            set_session(host, PATH2, True)
    return "no error, same epoch"


def pause_before_register(trial: Trial) -> str:
    """A guest is paused just before it registers a returning path, and continues after the failover."""
    cluster, host, survivor = trial.cluster, trial.other, trial.active
    with stop_before_register(trial, cluster.array.set_path) as before, write_below_fence(cluster, host) as offset, \
            Breakpoint(host, "after", REGISTER) as after:
        host.control("stop")
        try:
            cluster.wait_for_failover(survivor)
        finally:
            host.control("cont")
        block = read_medium(offset, BLOCK_BYTES)
        with expect_no_stale_write(survivor, offset):
            send_late_register(host, before, after)
            force_paths_into_map(host)
            after.release()
    wait_for_recovery(cluster, host, offset, block)
    return "the array accepted the late REGISTER, and the medium did not change"


def resume_hold(cluster: Cluster, host: Host, before: Breakpoint) -> None:
    state = cluster.read_state()
    replace_fencer(host)
    force_paths_into_map(host)
    require_held(cluster, host)
    cluster.wait_for_write_of(host)
    require(cluster.read_state() == state, "The new fencer has disrupted the service.")
    before.wait()


def kill_holding_fencer(trial: Trial) -> str:
    """A fencer is killed after a late REGISTER, and multipathd reloads the map. In a pool, it also dies before."""
    cluster, host, survivor = trial.cluster, trial.other, trial.active
    with stop_before_register(trial, set_session) as before, write_below_fence(cluster, host) as offset, \
            Breakpoint(host, "after", REGISTER) as after:
        if isinstance(cluster, Pool):
            resume_hold(cluster, host, before)
        with stop_daemon(host):
            cluster.wait_for_failover(survivor)
            block = read_medium(offset, BLOCK_BYTES)
            with expect_no_stale_write(survivor, offset):
                send_late_register(host, before, after)
                host.run(f"kill -KILL $({LIST_FENCERS})")
                force_paths_into_map(host)
            require_held(cluster, host)
            require(not host.succeeds(LIST_FENCERS), "Another fencer has started.")
    wait_for_recovery(cluster, host, offset, block)
    return "the registered path stayed out of the map without a fencer, and the medium did not change"
