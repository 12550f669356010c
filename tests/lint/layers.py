# SPDX-License-Identifier: GPL-2.0-or-later
"""States which directory may use which, for `structure` and `cycles`.

Each row names a layer and the layers that it may use. It may also use what those use. They must be
listed earlier, so the table has no cycles. A name is relative to the parent directory, unless it
starts at the top of the tree. A widely shared file, or the main file of a program, has its own row.
Every layer may use include/ringfence.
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
    ("daemon/service/stop", "cache sys"),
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
    ("daemon/faults", "node lib/cache"),
    ("daemon/watchdog", "node"),
    ("daemon/hooks", "faults lib/stop"),
    ("daemon/storage", "node control"),
    ("daemon/state", "control hooks"),
    ("daemon/stop", "control hooks"),
    ("daemon/locks", "node control lib/cache"),
    ("daemon/metrics", "storage state watchdog locks"),
    ("daemon/restart", "state watchdog locks"),
    ("daemon/reload", "storage restart"),
    ("daemon/migrate", "restart"),
    ("daemon/health", "metrics reload"),
    ("daemon/roles", "health restart"),
    # Starts the features and connects them
    ("daemon", "roles migrate stop daemon/lib/inflight"),

    # A fence does not trust the daemon. It reads the quorum disks itself.
    ("fence/dm", ""),
    ("fence/nbdkit", "daemon/lib/area"),
    ("fence/fencer", "daemon/lib/sys"),
    ("fence/fencer/cache", "fence/fencer daemon/lib/cache daemon/lib/sys"),
    ("fence/fencer/chain", "cache daemon/lib/format"),
    ("fence/fencer/gate", "cache daemon/lib/area daemon/lib/inflight"),
    ("fence/fencer/reservation", "cache daemon/lib/format daemon/lib/array"),
    ("fence/fencer/target", "fence/fencer daemon/lib daemon/lib/sys"),
    ("fence/fencer/main.c", "chain gate reservation target"),

    # The tools use the on-disk records and the control socket.
    ("tools/libringfence", "daemon/lib/cache"),
    ("tools/lvm", "libringfence daemon/lib/area"),
    ("tools/common", "libringfence daemon/lib/format daemon/lib/sys"),
    ("tools/exporter", "common"),
    ("tools/packaging", "daemon/lib/config"),
    ("tools/cli", "daemon/lib/config daemon/lib/status daemon/service/stop common"),
    ("tools/cli/nbd", "tools/cli"),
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
    ("tools/cli/move", "leader status"),
    ("tools/cli/doctor", "status history key leader daemon/lib/inflight"),
    ("tools/cli/timing", "format status"),
    ("tools/cli/repair", "format history"),
    ("tools/cli/cluster", "doctor format key"),
    ("tools/cli/lifecycle", "cluster"),
    ("tools/cli/change", "lifecycle"),
    ("tools/cli/main.c", "change leader lifecycle move nbd pool repair timing"),
]

# Files of these layers may call each other as they like.
STEPS_OF_ONE_MACHINE: dict[str, str] = {
    "daemon/core": "each file is a step of the protocol, and a step leads to any other",
}


def _full(layer: str, other: str) -> str:
    if other.startswith(("daemon/", "fence/", "tools/")):
        return other
    return f"{os.path.dirname(layer) or layer}/{other}"


NAMED = {layer: {_full(layer, other) for other in uses.split()} for layer, uses in _TABLE}
LAYERS: dict[str, set[str]] = {}  # each with all that it may use, itself too
for _layer, _others in NAMED.items():
    LAYERS[_layer] = {_layer}.union(*(LAYERS[_other] for _other in _others))


def layer_of(path: str) -> str:
    return path if path in LAYERS else os.path.dirname(path)
