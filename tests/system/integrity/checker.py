# SPDX-License-Identifier: GPL-2.0-or-later
"""Check a history of reads and writes. This module knows nothing of leaders, epochs or fences.

A history has one event per line: TIME WRITER WORKLOAD OPERATION BLOCK VALUE. TIME is in
nanoseconds on one clock. A writer is one run of the application, and is sequential within a
workload. Each workload has its own blocks, which initially hold 0.

  write   the writer is about to store VALUE, which is unique, in BLOCK
  ack     all writes of the writer since its previous ack or error are durable
  error   the outcome of those writes is unknown; VALUE is the errno
  read    a read of BLOCK that began at TIME returned VALUE

The writer "medium" holds the reads of the medium after all hosts were powered off.

  1. A read returns a value that was written to that block.
  2. A read does not return a value older than a write that was acknowledged before the read
     began. An unacknowledged write may therefore land, but not over a later acknowledged one.
  3. Writers do not overlap. Once a writer has an acknowledgement, a write that an earlier writer
     begins afterwards is neither acknowledged nor read by another writer.

A read counts only if its writer later has a write acknowledged. A program that has been fenced
may read anything, because it cannot act on the result.
"""
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

MEDIUM = "medium"


class Event(NamedTuple):
    time: int
    writer: str
    workload: str
    operation: str
    block: int
    value: int


@dataclass
class Write:
    event: Event
    acked: int | None = None  # time of the acknowledgement


class Violation(NamedTuple):
    kind: str
    text: str
    events: tuple[Event, ...]  # the evidence; the first one shows the violation


class Result(NamedTuple):
    violations: list[Violation]
    acked_writes: int
    checked_reads: int
    host_changes: int  # between consecutive acknowledged writes


def parse(lines: Iterable[str]) -> list[Event]:
    return [Event(int(time), writer, workload, operation, int(block), int(value))
            for time, writer, workload, operation, block, value in map(str.split, lines)]


def host_of(writer: str) -> str:
    return writer.partition("/")[0]


def format_time(time: int) -> str:
    return f"{time / 1e9:.3f}"


def describe(event: Event) -> str:
    return f"the write of {event.writer} at {format_time(event.time)}"


def collect(events: Iterable[Event]) -> tuple[list[Write], list[Event]]:
    """Return all writes with their acknowledgements, and the reads that count."""
    writes: list[Write] = []
    reads: list[Event] = []
    pending: dict[str, list[Write]] = defaultdict(list)
    unused_reads: dict[str, list[Event]] = defaultdict(list)
    for event in events:
        if event.operation == "write":
            writes.append(Write(event))
            pending[event.writer].append(writes[-1])
        elif event.operation == "read":
            (reads if event.writer == MEDIUM else unused_reads[event.writer]).append(event)
        elif event.operation == "ack":
            for write in pending.pop(event.writer, []):
                write.acked = event.time
            reads += unused_reads.pop(event.writer, [])
        elif event.operation == "error":
            pending.pop(event.writer, None)
        else:
            raise ValueError(f"unknown operation in the history: {event}")
    return writes, reads


def check_reads(writes: list[Write], reads: list[Event]) -> Iterable[Violation]:
    """Apply rules 1 and 2 to the operations on one block."""
    by_value = {write.event.value: write.event for write in writes}
    acked = sorted((write.acked, write.event) for write in writes if write.acked is not None)
    ack_times = [time for time, _ in acked]
    newest: list[Event] = []  # for each acknowledgement, the last write begun that is acknowledged by then
    for _, event in acked:
        newest.append(newest[-1] if newest and newest[-1] > event else event)
    for read in reads:
        source = by_value.get(read.value)
        prefix = f"{read.writer} read block {read.block} at {format_time(read.time)} and found"
        count = bisect_left(ack_times, read.time)
        if read.value and not source:
            yield Violation("corrupt block", f"{prefix} {read.value}, which was never written there", (read,))
        elif count and (not source or source.time < newest[count - 1].time):
            lost = newest[count - 1]
            yield Violation("lost write", f"{prefix} {describe(source) if source else 'no data'}, "
                            f"although {describe(lost)} had been acknowledged",
                            (read, lost, source) if source else (read, lost))


def check_overlap(writes: list[Write], reads: list[Event]) -> Iterable[Violation]:
    """Apply rule 3."""
    first_ack: dict[str, tuple[int, Event] | None] = {}  # in the order of the writers' first writes
    for write in sorted(writes, key=lambda write: write.event.time):
        if not first_ack.get(write.event.writer):
            first_ack[write.event.writer] = None if write.acked is None else (write.acked, write.event)
    superseded: dict[str, tuple[int, Event] | None] = {}
    earliest = None
    for writer, ack in reversed(first_ack.items()):
        superseded[writer] = earliest
        earliest = min(filter(None, (earliest, ack)), default=None)
    readers = defaultdict(set)
    for read in reads:
        readers[read.block, read.value].add(read.writer)
    for write in writes:
        event = write.event
        successor = superseded[event.writer]
        if not successor or event.time <= successor[0]:
            continue
        if write.acked is not None or readers[event.block, event.value] - {event.writer}:
            outcome = "landed" if write.acked is None else "was acknowledged"
            yield Violation("stale write", f"{describe(event)} {outcome}, although {describe(successor[1])} "
                            "had been acknowledged before", (event, successor[1]))


def check(events: Iterable[Event]) -> Result:
    """Check the events of one workload, given in the order in which each writer recorded them."""
    writes, reads = collect(events)
    violations = list(check_overlap(writes, reads))
    for block in {read.block for read in reads}:
        violations += check_reads([write for write in writes if write.event.block == block],
                                  [read for read in reads if read.block == block])
    acked = sorted(write.event for write in writes if write.acked is not None)
    changes = sum(host_of(a.writer) != host_of(b.writer) for a, b in zip(acked, acked[1:]))
    return Result(sorted(violations, key=lambda violation: violation.events[0]), len(acked), len(reads), changes)
