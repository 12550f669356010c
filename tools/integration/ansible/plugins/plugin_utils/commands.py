# SPDX-License-Identifier: GPL-2.0-or-later
"""Decides which ringfence commands bring the cluster into the state that the role's variables describe.

Plan.run() yields each command and receives its result. It has no other input and no side effect, so any worker
process can find the next command by replaying the results so far.
"""
from __future__ import annotations

import json
from typing import Any, Dict, Generator, NamedTuple, Sequence

Json = Dict[str, Any]

# The role undoes only the stops and drains whose reason begins with this text.
REASON = "Ansible"
NO_SUCH_SERVICE = 105

INIT_OPTIONS = ("data", "fence", "profile", "array_pause", "nodes")
INIT_FLAGS = ("accept_untested_array", "accept_key_loss")
SETUP_OPTIONS = ("volume", "vg", "mkfs", "mount_options", "failover", "stop_timeout")
SETUP_FLAGS = ("replace_local", "drop_mount")
SETUP_LISTS = {"mounts": "mount", "addresses": "address", "units": "unit"}
# These variables set the keys of the service file through `--set`.
FILE_VALUES = ("profile", "check", "check_port", "check_interval", "check_timeout", "check_failures", "config_test",
               "start_timeout", "restarts")
FILE_LISTS = {"binds": "bind", "interface": "interface", "gateway": "gateway", "jobs": "job",
              "same_files": "same-files", "ids": "id", "prefer": "prefer", "apart": "apart"}


class Command(NamedTuple):
    host: str  # The inventory name.
    argv: list[str]


class CommandFailed(Exception):
    pass


Steps = Generator[Command, Json, None]
Call = Generator[Command, Json, Json]


def as_list(value: Any) -> list[str]:
    """Accept one value or a comma-separated text for a list, as the modules of Ansible do."""
    if isinstance(value, str):
        return [item.strip() for item in value.split(",") if item.strip()]
    if isinstance(value, Sequence):
        return [str(item) for item in value]
    return [] if value is None else [str(value)]


def as_bool(value: Any) -> bool:
    """Convert a value that the argument specification has accepted as a boolean."""
    return str(value).strip().lower() in ("y", "yes", "on", "1", "1.0", "true", "t")


def format_options(item: Json, values: Sequence[str], flags: Sequence[str] = (), prefix: str = "--") -> list[str]:
    words = [f"{prefix}{key.replace('_', '-')}={item[key]}" for key in values if item.get(key) is not None]
    return words + [prefix + key.replace("_", "-") for key in flags if as_bool(item.get(key))]


def format_lists(item: Json, names: dict[str, str], prefix: str = "--") -> list[str]:
    return [f"{prefix}{name}={value}" for key, name in names.items() for value in as_list(item.get(key))]


def format_service(service: Json) -> list[str]:
    words = format_options(service, SETUP_OPTIONS, SETUP_FLAGS) + format_lists(service, SETUP_LISTS)
    words += format_options(service, FILE_VALUES, prefix="--set=") + format_lists(service, FILE_LISTS, "--set=")
    if service.get("mounts") is not None and not as_list(service["mounts"]):
        words.append("--mount=")  # A profile would otherwise select a mount.
    if service.get("failback") is not None:
        words.append("--set=failback=" + ("yes" if as_bool(service["failback"]) else "no"))
    return words + (["--copy"] if service.get("copy_from") else [])


def format_reason(text: Any) -> str:
    return f"--reason={REASON}: {text}" if text else f"--reason={REASON}"


def is_own_reason(text: str | None) -> bool:
    return (text or "").split(":")[0] == REASON


class Plan:
    """Holds the arguments of the action, and collects the report."""

    def __init__(self, args: Json, is_check: bool) -> None:
        self.args = args
        self.is_check = is_check
        self.hosts: dict[str, Json] = args["hosts"]
        self.members = [name for name, host in self.hosts.items() if host["is_member"]]
        self.first = (self.members or list(self.hosts))[0]
        self.uncreated: list[str] = []  # The volumes and pools that check mode has not created.
        self.has_changed = False
        self.lines: list[str] = []

    def call(self, argv: list[str], host: str | None = None, tolerated: Sequence[int] = ()) -> Call:
        """Run a command, and return its JSON document."""
        host = host or self.first
        result = yield Command(host, ["ringfence", "--json", *argv])
        try:
            document: Json = json.loads(result["output"])
        except ValueError:
            document = {}
        title = f"ringfence {argv[0]} on {host}"
        plan = document.get("plan") or {}
        if plan.get("fence"):
            name = plan.get("volume") or plan.get("pool")
            self.lines.append(f"{name}: The fence is `{plan['fence']}`.")
            self.lines += [f"{name}: {finding}." for finding in plan.get("array", [])]
        self.has_changed |= bool(document.get("changed"))
        # setup describes the service even if it changes nothing.
        is_silent = argv[0] == "setup" and not result["status"] and not document.get("changed")
        if result["status"] in tolerated or is_silent:
            return document
        if result["status"] or document.get("changed"):
            self.lines.append(title + (" has failed." if result["status"] else ": changed"))
        self.lines += [line for line in result["errors"].splitlines() if ": Waiting" not in line]
        if result["status"]:
            raise CommandFailed
        return document

    def predict(self, argv: list[str], host: str) -> Json:
        self.has_changed = True
        self.lines.append(f"ringfence {' '.join(argv)} would run on {host}.")
        return {"changed": True}

    def change(self, argv: list[str], host: str | None = None, tolerated: Sequence[int] = ()) -> Call:
        """Run a command that has a form for check mode."""
        if self.is_check and not self.hosts[host or self.first]["has_program"]:
            return self.predict(argv[:1], host or self.first)
        # A dry run of setup succeeds even if the service is invalid.
        check = [] if not self.is_check else ["--check"] if argv[0] == "setup" else ["--dry-run"]
        return (yield from self.call(argv[:1] + check + argv[1:], host, tolerated))

    def request(self, argv: list[str], host: str | None = None) -> Steps:
        """Run a command that is known to change something."""
        if self.is_check:
            self.predict(argv, host or self.first)
        else:
            yield from self.call(argv, host)

    def init(self, kind: str, section: Json, options: Sequence[str] = ()) -> Steps:
        document = yield from self.change(
            ["init", "--yes", f"--{kind}={section['name']}", *options,
             *format_options(section, INIT_OPTIONS, INIT_FLAGS),
             *format_lists(section, {"quorum_disks": "quorum-disk"}), "--", str(self.args["cluster"])])
        if self.is_check and "area" in document.get("changes", []):
            self.uncreated.append(str(section["name"]))

    def format_host(self, name: str) -> str:
        host = self.hosts[name]
        return f"{host['name']}={host['address']}" if host["address"] else str(host["name"])

    def join_hosts(self) -> Steps:
        for name, host in self.hosts.items():
            if self.members and not host["is_member"] and host["address"]:
                yield from self.change(["join", "--add=" + self.format_host(name)])
        for name in self.hosts:
            if name != self.first:
                yield from self.change(["join", "--", self.hosts[self.first]["name"]], name)

    def set_up_service(self, service: Json) -> Steps:
        tail = (["--restart"] if as_bool(self.args["may_restart"]) else []) + ["--", "service", str(service["name"])]
        if service.get("state") == "absent":
            yield from self.change(["setup", "--remove", *tail], tolerated=[NO_SUCH_SERVICE])
            return
        argv = ["setup", "--reset", *format_service(service)]
        argv += ["--no-start"] if service.get("state") == "stopped" else []
        document = yield from self.change(argv + tail, service.get("copy_from"))
        # The service may have created files. The next run would record their owners, and report a change.
        if document.get("changed") and not self.is_check:
            yield from self.change(argv + tail, service.get("copy_from"))

    def set_service_state(self, service: Json, row: Json) -> Steps:
        """Stop or start a service. `row` is its entry in the status before the run, which is empty for a new one."""
        name = str(service["name"])
        wanted = "unmounted" if as_bool(service.get("unmount")) else "stopped"
        is_stopped = row.get("wanted") in ("stopped", "unmounted")
        if is_stopped and not is_own_reason(row.get("reason")):
            self.lines.append(f"{name} stays stopped, because {row.get('user') or 'an administrator'} has stopped it "
                              f"({row.get('reason') or 'no reason'}). Run `ringfence start {name}` to end that.")
        elif service.get("state") == "stopped" and row.get("wanted") != wanted:
            yield from self.request(["stop", *(["--unmount"] if wanted == "unmounted" else []),
                                     format_reason(service.get("reason")), "--", name])
        elif service.get("state") == "running" and is_stopped:
            yield from self.request(["start", "--", name])

    def set_up_services(self) -> Steps:
        services = [service for service in self.args["services"] if not self.uncreated
                    or str(service.get("volume") or self.uncreated[0]) not in self.uncreated]
        for service in services:
            if service.get("copy_from") and service["copy_from"] not in self.hosts:
                self.lines.append(f"{service['name']}: copy_from names {service['copy_from']}, which is not in the "
                                  "play. Use a name from the inventory.")
                raise CommandFailed
        # Without the status, a stop of the role could replace that of an administrator.
        needs_status = not self.is_check and any(item.get("state") in ("running", "stopped") for item in services)
        status = (yield from self.call(["status"], tolerated=() if needs_status else range(256))) if services else {}
        rows = {row["service"]: row for row in status.get("services", [])}
        for service in services:
            yield from self.set_up_service(service)
            if service.get("state") != "absent":
                yield from self.set_service_state(service, rows.get(str(service["name"]), {}))

    def admit_hosts(self) -> Steps:
        for name, host in self.hosts.items():
            # The file holds "USER" or "USER: REASON".
            is_own = is_own_reason(host["drain"].partition(": ")[2])
            if host["drain"] and host["is_drained"] not in ("", None) and not as_bool(host["is_drained"]):
                if is_own:
                    yield from self.request(["admit"], name)
                else:
                    self.lines.append(f"{name} stays drained, because an administrator has drained it "
                                      f"({host['drain']}). Run `ringfence admit` there to end that.")

    def drain_hosts(self) -> Steps:
        for name, host in self.hosts.items():
            # A repeated drain completes an interrupted one, and keeps the reason.
            if as_bool(host["is_drained"]) and not (host["drain"] and self.is_check):
                yield from self.request(["drain"] + ([] if host["drain"] else [format_reason(None)]), name)

    def run(self) -> Steps:
        if not as_bool(self.args["is_present"]):
            if self.members:
                yield from self.change(["remove", "--yes", "--", str(self.args["cluster"])])
            return
        sections = [("volume", item) for item in self.args["volumes"]] + [("pool", item) for item in self.args["pools"]]
        if not sections or not (self.members or len(self.hosts) > 1):
            self.lines.append("The play must contain all hosts of the cluster, including its existing members. Omit "
                              "--limit." if sections else "Define ringfence_volumes or ringfence_pools.")
            raise CommandFailed
        if not self.members:
            kind, section = sections.pop(0)
            yield from self.init(kind, section, ["--hosts=" + ",".join(map(self.format_host, self.hosts))])
            if self.is_check:  # The other commands have no cluster to examine.
                return
        yield from self.join_hosts()
        yield from self.admit_hosts()
        for kind, section in sections:
            yield from self.init(kind, section)
        for pool in self.args["pools"]:
            if pool.get("vg") and str(pool["name"]) not in self.uncreated:
                yield from self.change(["setup", f"--pool={pool['name']}", "--", "lvm", str(pool["vg"])])
        yield from self.set_up_services()
        yield from self.drain_hosts()
        if as_bool(self.args["rotates_key"]):
            yield from self.change(["rotate-key"])
        yield from self.report_protection()

    def report_protection(self) -> Steps:
        """Report the verdict of each volume, which names the accepted defects of an array."""
        status = yield from self.call(["status"], tolerated=range(256))
        self.lines += [f"{row['volume']}: {row['protection_text']}" for row in status.get("volumes", [])
                       if row.get("protection_text")]
