# SPDX-License-Identifier: GPL-2.0-or-later
"""States which directory may use which, for `structure` and `cycles`.

Each row names a layer and the layers that it may use. It may also use what those use. They must be
listed earlier, so the table has no cycles. A name is relative to the parent directory, unless it
starts at the top of the tree. A widely shared file, or the main file of a program, has its own row.
Every layer may use include/ringfence. Each directory of tools/cli/commands may use all of tools/cli/lib
and daemon/service, and nothing of another such directory.
"""
import glob
import os

_TABLE: list[tuple[str, str]] = [
    # Formats, areas, configuration and system calls
    ("daemon/lib/format", ""),
    ("daemon/lib/sys", ""),
    ("daemon/lib/cache", "sys"),
    ("daemon/lib", "daemon/lib/sys"),
    ("daemon/lib/status", ""),
    ("daemon/lib/log", "format sys"),
    ("daemon/lib/inflight", "sys"),
    ("daemon/lib/array", "sys"),
    ("daemon/lib/config", "daemon/lib sys log array"),
    ("daemon/lib/area", "config"),

    # The services of this host, which the daemon and the command both inspect and stop
    ("daemon/service", "lib/config"),
    ("daemon/service/stop", "daemon/service daemon/lib/cache"),
    ("daemon/service/checks", "daemon/service"),
    ("daemon/service/systemd", "checks stop"),
    ("daemon/generator", "service/systemd"),

    # The protocol, and the I/O that it needs
    ("daemon/core", "lib/format"),
    ("daemon/io", "lib/format lib/sys"),
    ("daemon/net", "io lib/config"),
    ("daemon/control", "core lib/status lib/sys"),
    # Runs the core. Events reach the directories below through callbacks.
    ("daemon/node", "core net lib/area"),
    # One feature each
    ("daemon/faults", "node lib/cache lib/status"),
    ("daemon/watchdog", "node lib/status"),
    ("daemon/guard", "lib/format service/stop"),
    ("daemon/hooks", "faults service/stop"),
    ("daemon/storage", "node control"),
    ("daemon/state", "control hooks"),
    ("daemon/stop", "control hooks guard"),
    ("daemon/locks", "faults control guard"),
    ("daemon/metrics", "storage state watchdog locks"),
    ("daemon/restart", "state watchdog locks stop"),
    ("daemon/reload", "storage restart"),
    ("daemon/migrate", "restart"),
    ("daemon/health", "metrics reload"),
    ("daemon/roles", "health restart"),
    # Starts the features and connects them
    ("daemon", "roles migrate daemon/lib/inflight"),

    # A fence does not trust the daemon. It reads the quorum disks itself.
    ("fence/dm", ""),
    ("fence/nbdkit", "daemon/lib/area"),
    ("fence/fencer", "daemon/lib/sys"),
    ("fence/fencer/cache", "fence/fencer daemon/lib/cache"),
    ("fence/fencer/gate", "cache daemon/lib/area daemon/lib/inflight"),
    ("fence/fencer/reservation", "gate daemon/lib/cache daemon/lib/format daemon/lib/array"),
    ("fence/fencer/target", "fence/fencer daemon/lib daemon/lib/sys"),
    ("fence/fencer/main.c", "gate reservation target"),

    # The tools use the on-disk records and the control socket.
    ("tools/libringfence", ""),
    ("daemon/service/steps", "stop tools/libringfence"),
    ("daemon/supervisor/logic", "daemon/service/steps daemon/service/checks"),
    ("daemon/supervisor/tasks", "daemon/service/steps daemon/service/systemd"),
    ("daemon/supervisor", "supervisor/logic supervisor/tasks"),
    ("tools/lvm", "libringfence daemon/lib/area"),
    ("tools/common", "libringfence daemon/lib/format daemon/lib/status daemon/lib/sys"),
    ("tools/exporter", "common"),
    ("tools/packaging", "daemon/lib/config"),
    ("tools/cli", "daemon/lib/config daemon/lib/status common"),
    # The code that commands share
    ("tools/cli/lib/disk", "tools/cli daemon/lib/area"),
    ("tools/cli/lib/run", "tools/common"),
    ("tools/cli/lib/history", "disk"),
    ("tools/cli/lib/report", "history"),
    ("tools/cli/lib/fence", "disk"),
    ("tools/cli/lib/format", "disk daemon/lib/inflight"),
    ("tools/cli/lib/hosts", "fence daemon/service"),
    ("tools/cli/lib/checks", "hosts daemon/lib/inflight"),
    ("tools/cli/lib/service", "hosts daemon/service/checks"),
    ("tools/cli/lib/status", "tools/cli"),
    ("tools/cli/lib/cluster", "checks format service"),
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

_SHARED = set().union(*(uses for layer, uses in LAYERS.items() if layer.startswith("tools/cli/lib/")))
_SHARED |= LAYERS["daemon/service/steps"] | LAYERS["daemon/service/systemd"]
_GROUPS = glob.glob("tools/cli/commands/*", root_dir=os.path.join(os.path.dirname(__file__), "../.."))
LAYERS.update({group: _SHARED | {group} for group in _GROUPS})
LAYERS["tools/cli/main.c"] = _SHARED | {"tools/cli/main.c", *_GROUPS}


def layer_of(path: str) -> str:
    return path if path in LAYERS else os.path.dirname(path)
