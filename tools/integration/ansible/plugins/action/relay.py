# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the role's commands, and carries the messages of `ringfence --relay` between the hosts.

An action can reach only the host of its own task. The task therefore runs for all hosts, and their worker processes
share one file in Ansible's private temporary directory. It holds the current message, which the worker of its host
delivers and replaces by the next. With more hosts than forks, a worker leaves so that another can start, and the role
repeats the task. The messages can contain the cluster key, so the task needs `no_log`.
"""
from __future__ import annotations

import fcntl
import json
import os
import time
from contextlib import contextmanager
from typing import Any, Iterator

from ansible import constants  # type: ignore[import]
from ansible.errors import AnsibleConnectionFailure  # type: ignore[import]
from ansible.plugins.action import ActionBase  # type: ignore[import]

from ..plugin_utils.commands import CommandFailed, Json, Plan

POLL_S = 0.01
# A worker waits this long for the worker of another host to start, or only briefly if it keeps that one from starting.
START_S = 10.0
YIELD_S = 0.2
# A worker that has sent a message stays longer, because the reply needs it again.
SENDER_S = 2.0
START_LINE = "ringfence-relay"
UNREACHABLE = 255


@contextmanager
def lock_state(path: str, hosts: list[str]) -> Iterator[Json]:
    """Yield the shared state, and store its changes."""
    with open(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "r+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        text = file.read()
        state = json.loads(text) if text else {
            "results": [], "message": None, "to": None, "report": None,
            "begun": dict.fromkeys(hosts, 0), "ended": dict.fromkeys(hosts, 0)}
        yield state
        if json.dumps(state) != text:
            file.seek(0)
            file.truncate()
            json.dump(state, file)


def find_host(hosts: dict[str, Json], name: str) -> str | None:
    """Return the inventory name for a host name of ringfence, which may be the short one."""
    exact = [key for key, host in hosts.items() if host["name"].lower() == name.lower()]
    short = [key for key, host in hosts.items() if host["name"].lower().split(".")[0] == name.lower()]
    return next(iter(exact + short), None)


def fail_message(message: Json, cause: str) -> Json:
    """Return the result of an undeliverable message. The sender of a step can then undo its changes."""
    result: Json = {"status": UNREACHABLE, "output": "", "errors": cause.strip() + "\n"}
    if "sender" in message:
        result.update(host=message["sender"], session=message["session"])
    return result


def begin_next_command(state: Json, plan: Plan) -> None:
    """Replay the results so far. Store the first message of the next command, or else the report."""
    steps = plan.run()
    try:
        command = next(steps)
        for result in state["results"]:
            command = steps.send(result)
        state.update(to=command.host, message={"host": plan.hosts[command.host]["name"], "argv": command.argv})
    except (StopIteration, CommandFailed) as end:
        state.update(message=None, report={
            "has_changed": plan.has_changed, "has_failed": isinstance(end, CommandFailed), "lines": plan.lines})


def advance(state: Json, plan: Plan, message: Json | None) -> None:
    """Make `message` the current one. Only the final result of a command has no host, and it never contains the key."""
    while message and "host" in message:
        state.update(to=find_host(plan.hosts, message["host"]), message=message)
        if state["to"]:
            return
        message = fail_message(message, f"Host {message['host']} is not in the play.")
    if message:
        state["results"].append(message)
    begin_next_command(state, plan)


class ActionModule(ActionBase):  # type: ignore[misc]
    TRANSFERS_FILES = False

    def run_relay(self, text: str, task_vars: Json) -> Json:
        """Run `ringfence --relay` on this worker's host. Return `rc`, `stdout` and `stderr`."""
        become = self._connection.become
        # A module takes several times as long, but also works if becoming root needs a terminal.
        if self._connection.has_pipelining and (not become or become.name == "sudo"):
            result: Json = self._low_level_execute_command(
                f"echo {START_LINE}; exec ringfence --relay", in_data=text.encode())
            _, has_started, result["stdout"] = result["stdout"].partition(START_LINE + "\n")
            if has_started:
                return result
        self._task.check_mode = False
        result = self._execute_module(module_name="ansible.builtin.command", task_vars=task_vars,
                                      module_args={"argv": ["ringfence", "--relay"], "stdin": text})
        return result

    def deliver(self, message: Json, task_vars: Json) -> Json:
        try:
            result = self.run_relay(json.dumps(message), task_vars)
        except AnsibleConnectionFailure:  # Its text can contain the output, and so the key.
            result = {}
        if result.get("rc") == 0:
            reply: Json = json.loads(result["stdout"])
            return reply
        return fail_message(message, result.get("stderr") or
                            f"Host {message['host']} is unreachable, or lacks ringfence.")

    def serve(self, path: str, task_vars: Json) -> None:
        """Deliver this host's messages until the plan has ended, or needs a host that has no worker."""
        args, is_check, me = self._task.args, self._task.check_mode, task_vars["inventory_hostname"]
        hosts = list(args["hosts"])
        forks = task_vars.get("ansible_forks", 1)
        patience_s = START_S if len(hosts) <= forks else YIELD_S
        active_s = time.monotonic()
        with lock_state(path, hosts) as state:
            state["begun"][me] += 1
            if not state["message"] and not state["report"]:
                advance(state, Plan(args, is_check), None)
        while not state["report"] and state["ended"][state["to"]] < state["begun"][me]:
            if state["begun"][state["to"]] >= state["begun"][me]:
                active_s = time.monotonic()
            elif time.monotonic() - active_s > patience_s:
                return
            reply = self.deliver(state["message"], task_vars) if state["to"] == me else None
            time.sleep(0 if reply else POLL_S)
            with lock_state(path, hosts) as state:
                if reply:
                    patience_s = max(patience_s, SENDER_S if forks > 1 else 0)
                    advance(state, Plan(args, is_check), reply)

    def run(self, tmp: Any = None, task_vars: Any = None) -> Json:
        super().run(tmp, task_vars)
        hosts = self._task.args["hosts"]
        path = os.path.join(constants.DEFAULT_LOCAL_TMP, "ringfence-" + next(iter(hosts.values()))["run_id"])
        failure = None
        try:
            self.serve(path, task_vars)
        except Exception as error:  # The other workers must not wait for this one, and no_log would hide the cause.
            failure = f"The role has failed on {task_vars['inventory_hostname']}: {type(error).__name__}: {error}"
        with lock_state(path, list(hosts)) as state:
            state["ended"][task_vars["inventory_hostname"]] += 1
            if failure:
                state.update(message=None, report={"has_changed": False, "has_failed": True, "lines": [failure]})
        self._remove_tmp_path(self._connection._shell.tmpdir)
        return {"changed": False, "report": state["report"]}
