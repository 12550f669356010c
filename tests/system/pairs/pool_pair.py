# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the phases of one pair in a pool."""
import asyncio
import random
import time
from pathlib import Path

from cluster import Cluster, Failure, wait_until
from devices import Keeper
from pair import begin_events, end_events, plan_events
from pool_cluster import MEMBERS, PoolCluster
from pool_events import EVENTS
from pool_oracles import RENEWAL_TIMEOUT, Oracles
from pool_workload import Workload

OVERLAP = RENEWAL_TIMEOUT + 6  # All events last at least this long, which exceeds the timeouts for an eviction.


async def run_phases(names: list[str], oracles: Oracles, rng: random.Random) -> None:
    cluster, workload = oracles.cluster, oracles.workload
    events = plan_events(names, EVENTS, rng.sample(cluster.hosts[:MEMBERS], MEMBERS), rng)
    await cluster.start()
    cluster.start_task(oracles.watch())
    hosts = sorted(cluster.members, key=lambda host: host is not events[0].victim)
    await asyncio.gather(workload.start(hosts), *(event.prepare() for event in events))

    tasks = await begin_events(events)
    await asyncio.sleep(OVERLAP - 6)
    since = time.monotonic()
    for host in filter(oracles.is_working, cluster.members):
        workload.request(host, "cron", "job")
    await asyncio.sleep(6)
    await oracles.await_progress("during the faults", since)

    await end_events(events, tasks, rng)
    await oracles.await_progress("after the repair", since)

    cluster.note("DRAIN")
    workload.drain()
    for host in cluster.members:
        workload.request(host, "turns", "exclusive")
    if not await wait_until(lambda: not workload.select("idle", "waiting")):
        raise Failure("G3-not-served", f"{workload.select('idle', 'waiting')[0]} did not get its lock at the end")
    await oracles.check_end_state()


async def run_pool_pair(names: list[str], rng: random.Random, directory: Path, keeper: Keeper) -> Cluster:
    extra_luns = [lun for name in names for lun in EVENTS[name].extra_luns]
    cluster = PoolCluster(directory, MEMBERS + ("join" in names), extra_luns, keeper)
    cluster.workload = Workload(cluster)
    await cluster.start_task(run_phases(names, Oracles(cluster.workload), rng))
    return cluster
