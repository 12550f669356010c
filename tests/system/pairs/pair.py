# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs one pair or triple of events in a lab of its own."""
import asyncio
import itertools
import json
import random
import time
from pathlib import Path

from cluster import MEMBERS, SUSPECT, Cluster, Failure, wait_until
from devices import Keeper
from events import EVENTS, Change, DaemonRestart, Event
from oracles import RENEWAL_TIMEOUT, Oracles
from workload import Workload

OVERLAP = RENEWAL_TIMEOUT + 6  # All events last at least this long, which exceeds the timeouts for an eviction.


def plan_events(names: list[str], workload: Workload, rng: random.Random) -> list[Event]:
    """Chooses the victims and the order. Most events have the same victim as the first."""
    hosts = rng.sample(workload.cluster.hosts[:MEMBERS], MEMBERS)
    rng.shuffle(names)
    names.sort(key=lambda name: (name == "daemon-down-all", EVENTS[name].is_brief))
    if any(EVENTS[name].needs_daemon for name in names):
        names.sort(key=lambda name: not EVENTS[name].needs_client)
    events: list[Event] = []
    for name in names:
        taken = [event.victim for event in events if event.needs_daemon and EVENTS[name].needs_daemon]
        shift = rng.choice([n for n in (0, 0, 0, 0, 1, 2) if hosts[n] not in taken]) if events else 0
        events.append(EVENTS[name](name, workload, hosts[shift:] + hosts[:shift], rng))
    return events


async def begin_events(events: list[Event], rng: random.Random) -> list[asyncio.Task[None]]:
    def begin(event: Event) -> asyncio.Task[None]:
        event.cluster.note(f"BEGIN {event.name}: victims {' '.join(map(str, event.victims))}")
        return event.cluster.start_task(event.begin())

    tasks = [begin(events[0])]
    for previous, event in itertools.pairwise(events):
        if previous.needs_client or (previous.needs_daemon and event.needs_daemon):
            await asyncio.wait(tasks[-1:], timeout=2)
        elif not isinstance(previous, Change):
            await asyncio.sleep(rng.uniform(0, 2))
        elif not isinstance(event, DaemonRestart):  # The event meets any stage of the change, or its result.
            await asyncio.wait(tasks[-1:], timeout=rng.uniform(0, rng.choice((5, 30))))
        tasks.append(begin(event))
    return tasks


async def run_phases(names: list[str], oracles: Oracles, rng: random.Random) -> None:
    cluster, workload = oracles.cluster, oracles.workload
    events = plan_events(names, workload, rng)
    await cluster.start()
    cluster.start_task(oracles.watch())
    hosts = sorted(cluster.members, key=lambda host: host is not events[0].victim)
    await asyncio.gather(workload.start(hosts), *(event.prepare() for event in events))

    tasks = await begin_events(events, rng)
    await asyncio.sleep(OVERLAP - 6)
    since = time.monotonic()
    for host in filter(oracles.is_working, cluster.members):
        workload.request(host, "cron", "job")
    await asyncio.sleep(6)
    await oracles.await_progress("during the faults", since)

    for index, event in enumerate(rng.sample(events, len(events))):
        await asyncio.sleep(rng.choice((0, SUSPECT + 2)) if index else 0)
        cluster.note(f"REPAIR {event.name}")
        await event.repair()

    async def finish(event: Event, task: asyncio.Task[None]) -> None:
        await task
        await event.finish()

    await asyncio.gather(asyncio.sleep(SUSPECT), *map(finish, events, tasks))
    await oracles.await_progress("after the repair", since)

    cluster.note("DRAIN")
    workload.drain()
    for host in cluster.members:
        workload.request(host, "turns", "exclusive")
    if not await wait_until(lambda: not workload.select("idle", "waiting")):
        raise Failure("G3-not-served", f"{workload.select('idle', 'waiting')[0]} did not get its lock at the end")
    await oracles.check_end_state()


async def run_pair(pair: str, seed: int, directory: Path, keeper: Keeper) -> None:
    """Writes the outcome to result.json. The file is missing if the test itself has failed."""
    names = pair.split("+")
    extra_luns = [lun for name in names for lun in EVENTS[name].extra_luns]
    cluster = Cluster(directory, MEMBERS + ("join" in names), extra_luns, keeper)
    oracles = Oracles(Workload(cluster))
    await cluster.start_task(run_phases(names, oracles, random.Random(f"{pair} {seed}")))
    for task in cluster.tasks:
        if task.done():
            task.result()
    result = json.dumps({"violations": cluster.violations, "is_overloaded": oracles.is_overloaded})
    if cluster.queries:
        await asyncio.wait(cluster.queries, timeout=3)
    (directory / "result.json").write_text(result)
