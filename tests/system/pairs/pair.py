# SPDX-License-Identifier: GPL-2.0-or-later
"""Orders, begins and ends the events of a pair or triple, and stores its result."""
import asyncio
import itertools
import json
import random
from collections.abc import Mapping, Sequence

from cluster import SUSPECT, Cluster, Host
from events import Event


def plan_events(names: list[str], table: Mapping[str, type[Event]], hosts: Sequence[Host],
                rng: random.Random) -> list[Event]:
    """Chooses the order and the victims. The first host is the victim of the first event, and of most others."""
    rng.shuffle(names)
    names.sort(key=lambda name: (name == "daemon-down-all", table[name].is_brief))
    if any(table[name].needs_daemon for name in names):
        names.sort(key=lambda name: not table[name].needs_client)
    events: list[Event] = []
    for name in names:
        taken = [event.victim for event in events if event.needs_daemon and table[name].needs_daemon]
        shifts = [n for n in (0, 0, 0, 0, *range(1, len(hosts))) if hosts[n] not in taken]
        shift = rng.choice(shifts) if events else 0
        events.append(table[name](name, hosts[0].cluster, [*hosts[shift:], *hosts[:shift]], rng))
    return events


async def begin_events(events: list[Event]) -> list[asyncio.Task[None]]:
    def begin(event: Event) -> asyncio.Task[None]:
        event.cluster.note(f"BEGIN {event.name}: victims {' '.join(map(str, event.victims))}")
        return event.cluster.start_task(event.begin())

    tasks = [begin(events[0])]
    for previous, event in itertools.pairwise(events):
        await previous.await_turn(event, tasks[-1])
        tasks.append(begin(event))
    return tasks


async def end_events(events: list[Event], tasks: list[asyncio.Task[None]], rng: random.Random) -> None:
    """Repairs the faults in any order, and then completes the operations."""
    for index, event in enumerate(rng.sample(events, len(events))):
        await asyncio.sleep(rng.choice((0, SUSPECT + 2)) if index else 0)
        event.cluster.note(f"REPAIR {event.name}")
        await event.repair()

    async def finish(event: Event, task: asyncio.Task[None]) -> None:
        await task
        await event.finish()

    await asyncio.gather(asyncio.sleep(SUSPECT), *map(finish, events, tasks))


async def store_result(cluster: Cluster) -> None:
    """Writes the outcome to result.json. The file is missing if the test itself has failed."""
    for task in cluster.tasks:
        if task.done():
            task.result()
    result = json.dumps({"violations": cluster.violations, "remarks": cluster.remarks,
                         "is_overloaded": cluster.is_overloaded})
    if cluster.queries:
        await asyncio.wait(cluster.queries, timeout=3)
    (cluster.directory / "result.json").write_text(result)
