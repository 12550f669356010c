# SPDX-License-Identifier: GPL-2.0-or-later
"""The rooms of the tree and which of them may use which, for `structure` and `circles`.

A datum goes up this table from the disks to a decision, and down again to a fence. A room
uses the rooms named behind it, and what those use. They always stand further up here, so
that there is no way round. A name is relative to the parent directory, unless it
starts at the top of the tree. A file that many share,
or that wires a program, has a line of its own; include/ringfence is for everybody.
"""
import os

_TABLE: list[tuple[str, str]] = [
    # Shared code. fence/ and tools/ use nothing else of daemon/.
    ("daemon/lib/format", ""),
    ("daemon/lib/sys", ""),
    ("daemon/lib/cache", ""),
    ("daemon/lib", "daemon/lib/sys"),
    ("daemon/lib/status", ""),
    ("daemon/lib/log", "format"),
    ("daemon/lib/inflight", "sys"),
    ("daemon/lib/array", "sys"),
    ("daemon/lib/config", "daemon/lib sys log array"),
    ("daemon/lib/area", "config"),

    # The protocol, and the I/O that it needs
    ("daemon/core", "lib/format lib/status"),
    ("daemon/io", "lib/format lib/sys"),
    ("daemon/net", "io lib/config"),
    ("daemon/control", "core lib/sys"),
    # Runs the core. Events reach the directories below through callbacks.
    ("daemon/node", "core net lib/area"),
    # One feature each
    ("daemon/faults", "node"),
    ("daemon/watchdog", "node"),
    ("daemon/hooks", "faults"),
    ("daemon/storage", "node control"),
    ("daemon/state", "control hooks"),
    ("daemon/locks", "node control lib/cache"),
    ("daemon/metrics", "storage state watchdog locks"),
    ("daemon/restart", "state watchdog locks"),
    ("daemon/reload", "storage restart"),
    ("daemon/migrate", "restart"),
    ("daemon/health", "metrics reload"),
    ("daemon/roles", "health restart"),
    # Starts the features and connects them
    ("daemon", "roles migrate"),

    # A fence does not trust the daemon. It reads the quorum disks itself.
    ("fence/dm", ""),
    ("fence/nbdkit", "daemon/lib/area"),
    ("fence/fencer", ""),
    ("fence/fencer/cache", "fence/fencer daemon/lib/cache daemon/lib/sys"),
    ("fence/fencer/chain", "cache daemon/lib/format"),
    ("fence/fencer/gate", "cache daemon/lib/area daemon/lib/inflight"),
    ("fence/fencer/reservation", "cache daemon/lib/format daemon/lib/array"),
    ("fence/fencer/target", "fence/fencer daemon/lib daemon/lib/sys"),
    ("fence/fencer/main.c", "chain gate reservation target"),

    # The tools use the on-disk records and the control socket.
    ("tools/libringfence", "daemon/lib/cache"),
    ("tools/lvm", "libringfence daemon/lib/format daemon/lib/sys"),
    ("tools/common", "libringfence daemon/lib/format"),
    ("tools/exporter", "common"),
    ("tools/cli", "daemon/lib/config daemon/lib/status common"),
    ("tools/cli/disk", "tools/cli daemon/lib/area"),
    ("tools/cli/history", "disk"),
    ("tools/cli/fence", "disk"),
    ("tools/cli/leader", "disk"),
    ("tools/cli/pool", "leader"),
    ("tools/cli/hosts", "fence"),
    ("tools/cli/key", "hosts"),
    ("tools/cli/service", "hosts"),
    ("tools/cli/status", "service"),
    ("tools/cli/format", "fence daemon/lib/inflight"),
    ("tools/cli/doctor", "fence status hosts daemon/lib/inflight"),
    ("tools/cli/timing", "format status"),
    ("tools/cli/repair", "format history"),
    ("tools/cli/move", "leader service"),
    ("tools/cli/cluster", "doctor format key"),
    ("tools/cli/change", "cluster"),
    ("tools/cli/lifecycle", "fence service"),
    ("tools/cli/main.c", "change leader lifecycle move pool repair timing"),
]

# Files of these rooms may call each other as they like.
STEPS_OF_ONE_MACHINE: dict[str, str] = {
    "daemon/core": "each file is a step of the protocol, and a step leads to any other",
}


def _full(room: str, other: str) -> str:
    if other.startswith(("daemon/", "fence/", "tools/")):
        return other
    return f"{os.path.dirname(room) or room}/{other}"


NAMED = {room: {_full(room, other) for other in uses.split()} for room, uses in _TABLE}
ROOMS: dict[str, set[str]] = {}  # each with all that it may use, itself too
for _room, _others in NAMED.items():
    ROOMS[_room] = {_room}.union(*(ROOMS[_other] for _other in _others))


def room_of(path: str) -> str:
    return path if path in ROOMS else os.path.dirname(path)
