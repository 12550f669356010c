# SPDX-License-Identifier: GPL-2.0-or-later
"""The rooms of the tree and which of them may use which, for `structure` and `circles`.

A datum goes up this table from the disks to a decision, and down again to a fence. A room
uses the rooms named behind it, and what those use. They always stand further up here, so
that there is no way round. A name without a `/` is a room beside it. A file that many share,
or that wires a program, has a line of its own; include/ringfence is for everybody.
"""
import os

_TABLE: list[tuple[str, str]] = [
    # bytes, clocks, keys, lines for people
    ("daemon/format", ""),
    ("daemon/common", "format"),
    ("daemon/host", ""),
    ("daemon/log", "format"),
    ("fence/key.c", ""),
    # what the daemon is told, and what it talks to
    ("daemon/config", "common log"),
    ("daemon/area", "config common"),
    ("daemon/io", "common"),
    # decides
    ("daemon/core", "format"),
    ("daemon/control", "core common"),
    # the core in its daemon; events go up from here by callback
    ("daemon/node", "core area host io"),
    # each does one job with it
    ("daemon/watchdog", "node"),
    ("daemon/hooks", "node"),
    ("daemon/health", "node"),
    ("daemon/disks", "node control"),
    ("daemon/state", "node control hooks"),
    ("daemon/metrics", "disks state watchdog"),
    ("daemon/reload", "disks hooks fence/key.c"),
    ("daemon/restart", "state watchdog"),
    ("daemon/change", "restart fence/key.c"),
    # starts them and joins them
    ("daemon", "change health metrics reload restart"),

    # the fences trust no daemon: they read for themselves what lies on the disks
    ("fence/dm", ""),
    ("fence/flight", ""),
    ("fence/nbd", "key.c daemon/common daemon/area"),
    ("fence", ""),
    ("fence/cache", "fence daemon/common"),
    ("fence/chain", "fence cache"),
    ("fence/gate", "fence flight nbd"),
    ("fence/reservation", "fence daemon/common"),
    ("fence/target", "fence key.c daemon/common"),
    ("fence/fencer.c", "cache chain gate reservation target"),

    # the tool knows records and files, never what runs the daemon
    ("tools/lib", ""),
    ("tools", "daemon/format"),
    ("tools/disk", "tools daemon/area"),
    ("tools/history", "disk"),
    ("tools/service", "tools daemon/config"),
    ("tools/cluster", "service disk lib fence/key.c"),
    ("tools/fencing", "disk"),
    ("tools/setup", "fencing cluster daemon/io fence/flight"),
    ("tools/repair", "setup history"),
    ("tools/keys", "cluster"),
    ("tools/change", "setup"),
    ("tools/ringfence.c", "change keys repair"),
]

# Files of these rooms may call each other as they like.
STEPS_OF_ONE_MACHINE: dict[str, str] = {
    "daemon/core": "each file is a step of the protocol, and a step leads to any other",
}


def _full(room: str, other: str) -> str:
    top = room.split("/")[0]
    return other if "/" in other or other == top else f"{top}/{other}"


NAMED = {room: {_full(room, other) for other in uses.split()} for room, uses in _TABLE}
ROOMS: dict[str, set[str]] = {}  # each with all that it may use, itself too
for _room, _others in NAMED.items():
    ROOMS[_room] = {_room}.union(*(ROOMS[_other] for _other in _others))


def room_of(path: str) -> str:
    return path if path in ROOMS else os.path.dirname(path)
