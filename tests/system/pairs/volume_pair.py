# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the phases of one pair on a volume."""
import asyncio
import random
import signal
from pathlib import Path

from cluster import COMMAND_TIMEOUT, Cluster, Failure, wait_until
from leftovers import LabKeeper
from pair import begin_events, end_events, plan_events
from volume_cluster import VolumeCluster, VolumeHost
from volume_commands import Move
from volume_events import EVENTS, OVERLAP
from volume_oracles import VolumeOracles, kill_leader
from volume_service import ServiceHost
from volume_users import HookHost, LibraryHost, MountedRunHost, RunHost

USERS: dict[str, type[VolumeHost]] = {"library": LibraryHost, "run": RunHost, "hooks": HookHost,
                                      "service": ServiceHost}


async def run_events(names: list[str], cluster: VolumeCluster, rng: random.Random) -> None:
    hosts = rng.sample(cluster.hosts, len(cluster.hosts))
    events = plan_events(names, EVENTS, hosts, rng)
    for host in hosts:  # An edit adds the same LUN, so the final list would depend on the order.
        host.can_remove_lun &= "device-edit" not in names
    await cluster.start(hosts[0])
    for event in events:
        await event.prepare()
    tasks = await begin_events(events)
    await asyncio.gather(asyncio.sleep(OVERLAP), *(event.await_effect() for event in events))
    await end_events(events, tasks, rng)


async def visit_both_hosts(oracles: VolumeOracles, rng: random.Random) -> None:
    """Lets each host lead again, once after a move and once after a failover, which exposes any leftover."""
    cluster = oracles.cluster
    if not await oracles.await_recovery("after the repair"):
        return
    cluster.note("MOVE")
    move = Move("the final move", cluster, cluster.hosts, rng)
    await move.begin()
    await move.finish()
    if await oracles.await_recovery("after the final move"):
        cluster.note("FAILOVER")
        await kill_leader(cluster, True)


async def shut_down(cluster: VolumeCluster) -> None:
    """Ends the last epoch in order, so that it is judged like the others."""
    cluster.note("SHUTDOWN")
    for host in cluster.members:
        host.outages.add("end")
        if host.daemon_pid:
            host.signal_daemon(signal.SIGTERM)
    if not await wait_until(lambda: not any(host.daemon_pid for host in cluster.hosts), COMMAND_TIMEOUT):
        raise Failure("operation", "a daemon does not stop")


async def run_phases(names: list[str], cluster: VolumeCluster, rng: random.Random) -> None:
    oracles = VolumeOracles(cluster)
    cluster.start_task(oracles.watch())
    await cluster.start_task(run_events(names, cluster, rng))
    if not cluster.violations:
        await cluster.start_task(visit_both_hosts(oracles, rng))
    if cluster.violations:  # The newest epoch may never end, but the others can still be judged.
        for host in cluster.members:
            cluster.excuse_host(host, "the test has ended early")
    else:
        await cluster.start_task(shut_down(cluster))
    if cluster.ledger.epochs:
        await oracles.check_medium()


async def run_volume_pair(user: str, names: list[str], rng: random.Random, directory: Path,
                          keeper: LabKeeper) -> Cluster:
    host = USERS[user]
    if host is RunHost and any(name.startswith("fs-") for name in names):
        host = MountedRunHost
    cluster = VolumeCluster(directory, host, any(EVENTS[name].extra_luns for name in names), keeper)
    await cluster.start_task(run_phases(names, cluster, rng))
    return cluster
