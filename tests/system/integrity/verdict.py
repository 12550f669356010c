# SPDX-License-Identifier: GPL-2.0-or-later
"""Decide whether a run passed, from its history, its timeline and its images."""
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from checker import Event, Result, Violation, check, format_time, parse
from fences import covered_faults
from medium import WORKLOADS, read_medium

# For each workload. An idle machine achieves several times as much in the shortest run.
MIN_ACKED_WRITES, MIN_CHECKED_READS, MIN_HOST_CHANGES = 30, 30, 2
CONTEXT_NS = 30 * 10**9  # of the timeline, before a violation
CONTEXT_EVENTS = 6  # of the history, on each side of a piece of evidence


def count_faults(timeline: Iterable[str]) -> Counter[str]:
    return Counter(words[2] for words in map(str.split, timeline) if words[1:2] == ["done"])


def find_gaps(fence: str, results: dict[str, Result], faults: Counter[str]) -> list[str]:
    """Return the reasons why too little happened for the run to show anything."""
    gaps = [f"the fault {kind} never took effect" for kind in covered_faults(fence) if not faults[kind]]
    for workload, result in results.items():
        for count, least, what in ((result.acked_writes, MIN_ACKED_WRITES, "acknowledged writes"),
                                   (result.checked_reads, MIN_CHECKED_READS, "checked reads"),
                                   (result.host_changes, MIN_HOST_CHANGES, "changes of the writing host")):
            if count < least:
                gaps.append(f"{workload}: only {count} {what}; at least {least} are required")
    return gaps


def explain(violation: Violation, events: list[Event], timeline: list[str]) -> str:
    """Return the violation with the history of its block and the faults around it."""
    first = violation.events[0]
    related = sorted(event for event in events if event.block == first.block or event.operation in ("ack", "error")
                     or event in violation.events)
    related = [event for index, event in enumerate(related)
               if event.operation in ("read", "write") or event.operation != related[index - 1].operation]
    shown = {index for evidence in map(related.index, violation.events)
             for index in range(max(0, evidence - CONTEXT_EVENTS), min(len(related), evidence + CONTEXT_EVENTS + 1))}
    lines = []
    for event in (related[index] for index in sorted(shown)):
        detail = {"ack": "", "error": f"errno {event.value}"}.get(
            event.operation, f"block {event.block} value {format_time(event.value)}")
        lines.append((event.time, f"{'>' if event in violation.events else ' '} {format_time(event.time)} "
                      f"{event.writer} {event.operation} {detail}"))
    begin = max(min(event.time for event in violation.events), first.time - 2 * CONTEXT_NS) - CONTEXT_NS
    for line in timeline:
        if line[:1].isdigit() and begin <= (time := int(float(line.split()[0]) * 1e9)) <= first.time:
            lines.append((time, f"* {line}"))
    return "\n".join([f"{first.workload}: {violation.kind}: {violation.text}",
                      *(f"  {text}" for _, text in sorted(lines))])


def read_complete_lines(path: Path) -> list[str]:
    return path.read_text().split("\n")[:-1] if path.exists() else []


def judge(fence: str, directory: Path) -> tuple[list[str], str]:
    """Return the failures of a run, and a summary of what happened in it."""
    timeline = read_complete_lines(directory / "timeline.log")
    history = parse(read_complete_lines(directory / "history.log"))
    is_finished = bool(timeline) and timeline[-1].endswith(" finished")
    failures, results = [], {}
    for workload in WORKLOADS:
        events = [event for event in history if event.workload == workload]
        if is_finished:  # otherwise the copy of the history may lack its end
            offset = next(int(line.split()[2]) for line in timeline if " data-offset " in line)
            reads, errors = read_medium(directory, workload, offset, max(event.time for event in history) + 1)
            events += reads
            failures += errors
        results[workload] = check(events)
        failures += [explain(violation, events, timeline) for violation in results[workload].violations[:1]]
    faults = count_faults(timeline)
    if is_finished:
        failures += find_gaps(fence, results, faults)
    else:
        failures.append("\n  ".join(["the run did not finish; the end of its timeline:", *timeline[-20:]]))
    summary = (f"{sum(faults.values())} faults, {max(result.host_changes for result in results.values())} "
               f"changes of host, {sum(result.acked_writes for result in results.values())} acknowledged writes, "
               f"{sum(result.checked_reads for result in results.values())} checked reads, "
               f"{sum(len(result.violations) for result in results.values())} violations")
    return failures, summary
